//! Step 8: see what a partition costs, compare guards, choose a strategy and a guard for production, and answer the quiz.

mod scenes;
#[cfg(test)]
mod tests;

use super::{Check, DONE_ONLY, Evaluation, LessonStep, MatrixAnswer, Task};

/// The number of matrix cells that must be predicted before they are measured.
const MIN_PREDICTED_CELLS: usize = 12;
/// The number of correct answers needed to pass the quiz, which allows one miss.
const MIN_CORRECT_ANSWERS: usize = 3;
/// The number of questions under More, which all have to be solved.
const EXTRA_QUESTION_COUNT: usize = 2;
/// The faults that the learner's production set-up must withstand.
const REQUIRED_FAULTS: [&str; 4] = ["crash-while-holding", "pause-past-lease", "work-longer-than-lease", "cut-off"];

pub(super) const STEP: LessonStep = LessonStep {
    number: 8,
    text: include_str!("text.md"),
    scripts: &[
        ("night-healthy", include_str!("night-healthy.toml")),
        ("night-dead", include_str!("night-dead.toml")),
        ("night-cut", include_str!("night-cut.toml")),
        ("night-cut-dead", include_str!("night-cut-dead.toml")),
        ("row", include_str!("row.toml")),
        ("cut-alive", include_str!("night-cut.toml")),
        ("cut-dead", include_str!("night-cut-dead.toml")),
        ("stale-first", include_str!("stale-first.toml")),
        ("stale-then-crash", include_str!("stale-then-crash.toml")),
    ],
    tasks: TASKS,
    required: &["h", "g", "f", "p", "d"],
    scenes: scenes::SCENES,
    stage: &[],
};

const TASKS: &[Task] = &[
    Task::of_check("a", DONE_ONLY, Check::Matrix(enough_cells_predicted)).with_hints(&[
        "nothing-said",
        "nothing-run",
        "too-few",
    ]),
    Task::of_scenes("b", &["none", "max-seen", "current-epoch", "unique-slot"]),
    Task::of_check("c", DONE_ONLY, Check::Matrix(covers_required_faults)).with_hints(&[
        "no-guard",
        "incomplete",
        "not-covered",
    ]),
    Task::of_check("d", DONE_ONLY, Check::Quiz(|correct_answers| evaluate_quiz(correct_answers, MIN_CORRECT_ANSWERS)))
        .with_hints(&["unanswered", "too-few"]),
    Task::of_scenes("e", &["token", "crash"]),
    Task::of_scenes("f", &["token"]),
    Task::of_scenes("g", DONE_ONLY),
    Task::of_scenes("h", DONE_ONLY),
    Task::of_scenes("i", &["lives", "gone"]),
    Task::of_puzzle("p", "late-payment"),
    Task::of_check("q", DONE_ONLY, Check::Quiz(|correct_answers| evaluate_quiz(correct_answers, EXTRA_QUESTION_COUNT)))
        .with_hints(&["unanswered", "too-few"]),
];

/// Checks that the learner predicted enough matrix cells before measuring them. Wrong predictions count too.
fn enough_cells_predicted(cells: &[MatrixAnswer]) -> Evaluation {
    let predicted_count = cells.iter().filter(|cell| cell.predicted_first && cell.covered.is_some()).count();
    match predicted_count {
        MIN_PREDICTED_CELLS.. => Evaluation::proves(super::DONE, 0),
        0 if cells.iter().all(|cell| !cell.predicted_first) => Evaluation::hint("nothing-said"),
        0 => Evaluation::hint("nothing-run"),
        _ => Evaluation::hint("too-few"),
    }
}

/// Checks that the failure matrix has a combination of strategy and guard that withstood all [`REQUIRED_FAULTS`].
fn covers_required_faults(cells: &[MatrixAnswer]) -> Evaluation {
    let is_guarded = |cell: &&MatrixAnswer| {
        cell.guard != "none" && cell.strategy != "none" && REQUIRED_FAULTS.contains(&cell.script.as_str())
    };
    let mut hint = "no-guard";
    for cell in cells.iter().filter(is_guarded) {
        let has_same_setup = |other: &&MatrixAnswer| other.guard == cell.guard && other.strategy == cell.strategy;
        let covered = |script: &str| cells.iter().filter(has_same_setup).find(|other| other.script == script)?.covered;
        let results: Vec<Option<bool>> = REQUIRED_FAULTS.iter().map(|script| covered(script)).collect();
        if results.iter().all(|covered| *covered == Some(true)) {
            return Evaluation::proves(super::DONE, 0);
        }
        let is_complete = results.iter().all(Option::is_some);
        hint = if is_complete { "not-covered" } else { "incomplete" };
    }
    Evaluation::hint(hint)
}

fn evaluate_quiz(correct_answers: usize, needed: usize) -> Evaluation {
    match correct_answers {
        _ if correct_answers >= needed => Evaluation::proves(super::DONE, 0),
        0 => Evaluation::hint("unanswered"),
        _ => Evaluation::hint("too-few"),
    }
}
