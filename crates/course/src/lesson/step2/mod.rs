//! Lesson step 2 compares three ways to protect a job: claim each scheduler tick, lock the job's handler, or reject
//! duplicate payments. The step ends with a fleet of twelve.

use film::{Film, PictureKind, SceneResult};

use super::scene::{self, ExpectedEnding};
use super::{DONE_ONLY, LessonStep, RunRecord, Scene, StageOption, Task};

pub(super) const STEP: LessonStep = LessonStep {
    number: 2,
    text: include_str!("text.md"),
    scripts: &[
        ("way", include_str!("way.toml")),
        ("m1", include_str!("m1.toml")),
        ("m2", include_str!("m2.toml")),
        ("m3", include_str!("m3.toml")),
        ("late", include_str!("late.toml")),
        ("together-lease", include_str!("together-lease.toml")),
    ],
    tasks: TASKS,
    required: &["g", "d", "e", "f"],
    scenes: SCENES,
    stage: &[StageOption::HideLockDetails],
};

// In `Scene::new`, "g/done" says that the scene proves the subgoal (mark) `done` of task `g`.
const SCENES: &[Scene] = &[
    Scene { picture: PictureKind::SchedulerMap, ..Scene::new("way", &["g/done"]) },
    Scene { picture: PictureKind::LockPlacements, result: summarize_overlap, ..Scene::new("next", &["d/next"]) },
    Scene {
        picture: PictureKind::Fleet,
        result: scene::costs,
        goals: &[
            &[ExpectedEnding::Counts { jobs: 3, payments: 3 }],
            &[ExpectedEnding::Counts { jobs: 12, payments: 1 }],
            &[ExpectedEnding::Counts { jobs: 3, payments: 1 }],
            &[ExpectedEnding::Counts { jobs: 12, payments: 12 }],
        ],
        ..Scene::new("fleet", &["f/lock", "f/key", "f/both", "f/neither"])
    },
    Scene::new("combined", &["c/m1", "c/m2", "c/m3"]),
];

/// Sums up a run by whether it had an overlap, which is the scene's question. The payments become the note.
fn summarize_overlap(film: &Film, record: &RunRecord) -> SceneResult {
    let is_harm = film.has_overlap();
    let words = if is_harm { "two writers" } else { "one writer" };
    SceneResult {
        words: words.to_owned(),
        note: scene::payments(film, record).words,
        is_harm,
        ..SceneResult::default()
    }
}

const TASKS: &[Task] = &[
    Task::of_scenes("c", &["m1", "m2", "m3"]),
    Task::of_scenes("d", &["next"]),
    Task::of_puzzle("e", "taking-turns").on_tab("turn"),
    Task::of_scenes("f", &["lock", "key", "both", "neither"]),
    Task::of_scenes("g", DONE_ONLY),
];
