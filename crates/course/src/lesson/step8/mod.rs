//! Step 8: compare guards, choose a strategy and a guard for production, and answer the quiz.

mod scenes;
#[cfg(test)]
mod tests;

use domain::guard::Guard;

use super::{Check, DONE_ONLY, Evaluation, LessonStep, MatrixAnswer, Proof, Record, Task};

/// The number of matrix cells that must be predicted before they are measured.
const MIN_PREDICTED: usize = 12;
/// The number of correct answers needed to pass the quiz.
const MIN_CORRECT: usize = 5;
/// The faults that the learner's production set-up must withstand.
const REQUIRED_FAULTS: [&str; 4] = ["crash-while-holding", "pause-past-lease", "work-longer-than-lease", "cut-off"];

pub(super) const STEP: LessonStep = LessonStep {
    number: 8,
    minutes: 6,
    text: include_str!("text.md"),
    scripts: &[
        ("stale-first", include_str!("stale-first.toml")),
        ("stale-then-crash", include_str!("stale-then-crash.toml")),
    ],
    tasks: TASKS,
    required: &["d", "f", "p"],
    formerly_required: &[&["a", "b", "c", "d"], &["b", "d", "e"]],
    scenes: scenes::SCENES,
};

const TASKS: &[Task] = &[
    Task {
        id: "a",
        marks: DONE_ONLY,
        hints: &["nothing-said", "nothing-run", "too-few"],
        check: Check::Matrix(predicted),
    },
    Task {
        id: "b",
        marks: &["none", "max-seen", "current-epoch", "unique-slot"],
        hints: &["not-fired", "under-way", "other-order", "next"],
        check: Check::Log(stale_effect_first),
    },
    Task {
        id: "c",
        marks: DONE_ONLY,
        hints: &["no-guard", "incomplete", "not-covered"],
        check: Check::Matrix(covers_required_faults),
    },
    Task { id: "d", marks: DONE_ONLY, hints: &["unanswered", "too-few"], check: Check::Quiz(quiz) },
    Task::of_scenes("e", &["token", "crash"]),
    Task::of_scenes("f", &["token"]),
    Task::of_puzzle("p", "late-payment"),
];

/// Checks that the learner predicted enough matrix cells before measuring them. Wrong predictions count too.
fn predicted(cells: &[MatrixAnswer]) -> Evaluation {
    let predicted = cells.iter().filter(|cell| cell.predicted_first && cell.covered.is_some()).count();
    match predicted {
        MIN_PREDICTED.. => Evaluation::proves(super::DONE, 0),
        0 if cells.iter().all(|cell| !cell.predicted_first) => Evaluation::hint("nothing-said"),
        0 => Evaluation::hint("nothing-run"),
        _ => Evaluation::hint("too-few"),
    }
}

/// Checks that the stale payment of the former holder A reached the bank before B's payment. The task needs one such
/// run for each [`Guard`], and one run with no guard.
fn stale_effect_first(record: &Record) -> Evaluation {
    let attempts = record.newest();
    let of = |replica: &str| attempts.iter().find(|attempt| attempt.replica == replica);
    let (Some(a), Some(b)) = (of("A"), of("B")) else { return Evaluation::hint("not-fired") };
    let (Some(_), Some((_, end)), Some(slot)) = (a.finished, b.finished, &a.slot) else {
        return Evaluation::hint("under-way");
    };
    // The task requires that A's payment reaches the bank before B's, but after B got the lock.
    let first = record.settled.iter().filter(|settled| settled.slot == *slot).min_by_key(|settled| settled.at.at_us);
    let granted = b.granted.as_ref().map_or(u64::MAX, |grant| grant.at.at_us);
    let is_stale_first = first.is_some_and(|settled| settled.attempt.replica == "A" && settled.at.at_us > granted);
    let mark = match a.setup.guard[..] {
        _ if a.setup.guard != b.setup.guard => return Evaluation::hint("next"),
        [] => "none",
        [Guard::MaxSeen] => "max-seen",
        [Guard::CurrentEpoch] => "current-epoch",
        [Guard::UniqueSlot] => "unique-slot",
        _ => return Evaluation::hint("next"),
    };
    if !is_stale_first || record.hits("A").next().is_none() {
        return Evaluation::hint("other-order");
    }
    Evaluation { proved: vec![Proof::new(mark, end.seq)], hint: Some("next") }
}

/// Checks that the failure matrix has a combination of strategy and [`Guard`] that withstood all [`REQUIRED_FAULTS`].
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

fn quiz(right_answers: usize) -> Evaluation {
    match right_answers {
        MIN_CORRECT.. => Evaluation::proves(super::DONE, 0),
        0 => Evaluation::hint("unanswered"),
        _ => Evaluation::hint("too-few"),
    }
}
