//! Lesson step 2 compares three ways to protect a job: claim each scheduler tick, lock the job's handler, or reject
//! duplicate payments. For each way, the learner runs three fixed interleavings (`m1` to `m3`). The step ends with
//! a fleet of twelve.

use film::{Film, Frame, PictureKind, SceneResult, StageElement};

use super::scene::{self, ExpectedEnding, QuestionStop};
use super::{DONE_ONLY, LessonStep, RunRecord, Scene, StageOption, Task};

/// The subgoals of task `a`: one for each way to protect the job, under each interleaving.
const COMPARISON_MARKS: &[&str] =
    &["tick-m1", "tick-m2", "tick-m3", "handler-m1", "handler-m2", "handler-m3", "effect-m1", "effect-m2", "effect-m3"];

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
    formerly_required: &[&["a", "b", "c"], &["a", "b"], &["d", "e"], &["d", "e", "f"]],
    scenes: SCENES,
    stage: &[StageOption::HideLockDetails],
};

// In `Scene::new`, "a/done" says that the scene proves the subgoal (mark) `done` of task `a`.
const SCENES: &[Scene] = &[
    Scene { picture: PictureKind::SchedulerMap, ..Scene::new("way", &["g/done"]) },
    lock_placement_scene("both", &["a/tick-m1", "a/handler-m1", "a/effect-m1"]),
    Scene {
        stop: Some(QuestionStop { run: 1, at: second_run_has_begun, look: StageElement::Bank }),
        ..lock_placement_scene("again", &["a/tick-m2", "a/handler-m2", "a/effect-m2", "b/done"])
    },
    Scene {
        result: summarize_overlap,
        ..lock_placement_scene("next", &["a/tick-m3", "a/handler-m3", "a/effect-m3", "d/next"])
    },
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

const fn lock_placement_scene(id: &'static str, proves: &'static [&'static str]) -> Scene {
    Scene { picture: PictureKind::LockPlacements, ..Scene::new(id, proves) }
}

/// A has paid, and B is running the same tick.
fn second_run_has_begun(frame: &Frame) -> bool {
    frame.bank.has_paid("A") && frame.replica("B").is_some_and(|b| b.is_running)
}

/// Sums up a run by whether it had an overlap, which is the scene's question. The payments become the note.
fn summarize_overlap(film: &Film, record: &RunRecord) -> SceneResult {
    let is_harm = film.has_overlap();
    let words = if is_harm { "ran side by side" } else { "kept apart" };
    SceneResult {
        words: words.to_owned(),
        note: scene::payments(film, record).words,
        is_harm,
        ..SceneResult::default()
    }
}

const TASKS: &[Task] = &[
    Task::of_scenes("a", COMPARISON_MARKS),
    Task::of_scenes("b", DONE_ONLY),
    Task::of_scenes("c", &["m1", "m2", "m3"]),
    Task::of_scenes("d", &["next"]),
    Task::of_puzzle("e", "taking-turns"),
    Task::of_scenes("f", &["lock", "key", "both", "neither"]),
    Task::of_scenes("g", DONE_ONLY),
];
