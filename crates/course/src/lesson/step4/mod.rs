//! Step 4 shows the rows and keys that a replica writes for one slot, and what a replica can conclude from a timeout.

use film::{Frame, PictureKind, StageElement};

use super::{DONE_ONLY, LessonStep, Scene, Task};

pub(super) const STEP: LessonStep = LessonStep {
    number: 4,
    text: include_str!("text.md"),
    scripts: &[
        ("flow", include_str!("../step2/way.toml")),
        ("restart", include_str!("restart.toml")),
        ("late-request", include_str!("late-request.toml")),
        ("lost-answer", include_str!("lost-answer.toml")),
    ],
    tasks: TASKS,
    required: &["g", "f", "p"],
    scenes: SCENES,
    stage: &[],
};

// In `Scene::new`, "g/done" says that the scene proves the subgoal (mark) `done` of task `g`.
const SCENES: &[Scene] = &[
    Scene { picture: PictureKind::Flow, ..Scene::new("flow", &["g/done"]) },
    Scene { picture: PictureKind::TimelinesWithStores, ..Scene::new("stores", &["f/stores"]) }
        .stops(a_has_lock, StageElement::Store),
    Scene::new("request", &["c/done"]),
    Scene::new("payment", &["d/done"]),
];

fn a_has_lock(frame: &Frame) -> bool {
    frame.replica("A").is_some_and(|a| a.has_grant)
}

const TASKS: &[Task] = &[
    Task::of_scenes("c", DONE_ONLY),
    Task::of_scenes("d", DONE_ONLY),
    Task::of_scenes("f", &["stores"]),
    Task::of_scenes("g", DONE_ONLY),
    Task::of_puzzle("p", "lost-message"),
];
