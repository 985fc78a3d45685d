//! In lesson step 5 the job gains a retry, a renewal and a check. The step then shows that a replica can still believe
//! that it holds a lock after it has lost it, and what the bank then accepts.

use film::PictureKind;

use super::scene::ExpectedEnding;
use super::{DONE_ONLY, LessonStep, Scene, Task, lease_choice, scene};

pub(super) const STEP: LessonStep = LessonStep {
    number: 5,
    text: include_str!("text.md"),
    scripts: &[
        ("crash-alone", include_str!("crash-alone.toml")),
        ("crash-retry", include_str!("crash-retry.toml")),
        ("deploy-waits", include_str!("deploy-waits.toml")),
        ("deploy-kills", include_str!("deploy-kills.toml")),
        ("pause-at-enter", include_str!("pause-at-enter.toml")),
        ("pause-at-effect", include_str!("pause-at-effect.toml")),
        ("late-release", include_str!("late-release.toml")),
    ],
    tasks: TASKS,
    required: &["f", "g", "h", "p", "d"],
    scenes: SCENES,
    stage: &[],
};

// In `Scene::new`, "f/never" says that the scene proves the subgoal (mark) `never` of task `f`.
const SCENES: &[Scene] = &[
    Scene {
        picture: PictureKind::Crash,
        goals: &[&[ExpectedEnding::Missed], &[ExpectedEnding::Once]],
        ..Scene::new("crash", &["f/never", "f/late"])
    },
    Scene {
        picture: PictureKind::Lease,
        result: lease_choice::result,
        goals: lease_choice::GOALS,
        ..Scene::new("lease", &["g/short", "g/long", "g/renewed"])
    },
    Scene::new("deploy", &[]),
    Scene::new("early", &["h/done"]),
    Scene { result: scene::entries, ..Scene::new("release", &["c/broken", "d/release"]) },
    Scene { result: scene::entries, ..Scene::new("owner", &["c/mended"]) },
];

const TASKS: &[Task] = &[
    Task::of_scenes("c", &["broken", "mended"]),
    Task::of_scenes("d", &["release"]),
    Task::of_scenes("f", &["never", "late"]),
    Task::of_scenes("g", &["short", "long", "renewed"]),
    Task::of_scenes("h", DONE_ONLY),
    Task::of_puzzle("p", "pay-twice"),
];
