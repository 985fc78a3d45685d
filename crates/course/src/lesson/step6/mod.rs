//! Lesson step 6 shows which faults each strategy withstands, and which it does not.

mod scenes;

use super::{Check, DONE_ONLY, Evaluation, LessonStep, MatrixAnswer, Proof, Task};

const MIN_STRATEGIES_PER_FAULT: usize = 5;

pub(super) const STEP: LessonStep = LessonStep {
    number: 6,
    text: include_str!("text.md"),
    scripts: &[
        ("meet", include_str!("meet.toml")),
        ("race-both", include_str!("quiet-night.toml")),
        ("all-up", include_str!("quiet-night.toml")),
        ("two-down", include_str!("two-down.toml")),
        ("race-after", include_str!("race-after.toml")),
        ("quorum-of-three", include_str!("quorum-of-three.toml")),
        ("quorum-of-four", include_str!("quorum-of-four.toml")),
        ("pause-while-acquiring", include_str!("pause-while-acquiring.toml")),
        ("split-two", include_str!("split-two.toml")),
        ("split-three", include_str!("split-three.toml")),
        ("split-retry", include_str!("split-retry.toml")),
        ("row-lock-cut", include_str!("row-lock-cut.toml")),
    ],
    tasks: TASKS,
    required: &["g", "h", "j", "p", "f"],
    scenes: scenes::SCENES,
    stage: &[],
};

const TASKS: &[Task] = &[
    Task::of_check("a", &["one", "two", "three"], Check::Matrix(three_faults_measured))
        .with_hints(&["no-race", "too-few"]),
    Task::of_scenes("b", &["three", "four"]),
    Task::of_scenes("c", &["acquiring", "holding"]),
    Task::of_scenes("d", &["unbounded", "bounded"]),
    Task::of_scenes("e", &["lease", "claim", "key", "node"]),
    Task::of_scenes("f", &["race"]),
    Task::of_scenes("g", &["calm"]),
    Task::of_puzzle("h", "same-version").on_tab("version"),
    Task::of_scenes("j", DONE_ONLY),
    Task::of_puzzle("p", "forgetful-node"),
];

/// Checks that the learner ran three faults of the matrix, each against at least [`MIN_STRATEGIES_PER_FAULT`]
/// strategies.
fn three_faults_measured(cells: &[MatrixAnswer]) -> Evaluation {
    let mut scripts: Vec<&str> = cells.iter().map(|cell| cell.script.as_str()).collect();
    scripts.sort_unstable();
    scripts.dedup();
    let is_measured = |script: &&&str| {
        let measured_cells =
            cells.iter().filter(|cell| cell.script == **script && cell.guard == "none" && cell.covered.is_some());
        measured_cells.map(|cell| &cell.strategy).collect::<std::collections::BTreeSet<_>>().len()
            >= MIN_STRATEGIES_PER_FAULT
    };
    let measured_fault_count = scripts.iter().filter(is_measured).count();
    let marks = ["one", "two", "three"].into_iter().take(measured_fault_count);
    let hint = (measured_fault_count < 3).then_some(if measured_fault_count == 0 { "no-race" } else { "too-few" });
    Evaluation { proved: marks.map(|mark| Proof::new(mark, 0)).collect(), hint }
}
