//! Step 1: without a lock, every replica runs every slot of the shared schedule.

use super::{DONE_ONLY, LessonStep, Scene, Task};

pub(super) const STEP: LessonStep = LessonStep {
    number: 1,
    text: include_str!("text.md"),
    scripts: &[("both", include_str!("both.toml"))],
    tasks: TASKS,
    required: &["b", "d"],
    scenes: SCENES,
    stage: &[],
};

// In `Scene::new`, "b/done" says that the scene proves the subgoal (mark) `done` of task `b`.
const SCENES: &[Scene] = &[Scene::new("two", &["b/done"])];

const TASKS: &[Task] = &[Task::of_scenes("b", DONE_ONLY), Task::of_puzzle("d", "ignored-payment").on_tab("key")];
