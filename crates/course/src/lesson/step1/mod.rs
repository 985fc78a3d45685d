//! Step 1: without a lock, every replica runs every slot of the shared schedule.

use super::{DONE_ONLY, LessonStep, Scene, Task};

pub(super) const STEP: LessonStep = LessonStep {
    number: 1,
    text: include_str!("text.md"),
    scripts: &[("alone", include_str!("alone.toml")), ("both", include_str!("both.toml"))],
    tasks: TASKS,
    required: &["b", "d"],
    formerly_required: &[&["a", "b", "c"]],
    scenes: SCENES,
    stage: &[],
};

// In `Scene::new`, "a/done" says that the scene proves the subgoal (mark) `done` of task `a`.
const SCENES: &[Scene] =
    &[Scene::new("one", &["a/done"]), Scene::new("two", &["b/done"]), Scene::new("checked", &["c/done"])];

const TASKS: &[Task] = &[
    Task::of_scenes("a", DONE_ONLY),
    Task::of_scenes("b", DONE_ONLY),
    Task::of_scenes("c", DONE_ONLY),
    Task::of_puzzle("d", "ignored-payment"),
];
