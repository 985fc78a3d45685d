//! Step 3 shows that checking a lock and acquiring it in two separate commands is a race condition. A single atomic
//! command is safe.

mod scenes;
#[cfg(test)]
mod tests;

use domain::event::{CommandName, Param, Reply};
use domain::machine::{Outcome, TaskState};

use super::{Check, DONE_ONLY, Evaluation, LessonStep, NOT_CLOSED, Record, TOO_LATE, Task};
use crate::lesson::record::AttemptRecord;

const VARIANT: &str = "redis-set-nx/look-then-take";
const STRATEGY: &str = "redis-set-nx";

pub(super) const STEP: LessonStep = LessonStep {
    number: 3,
    minutes: 4,
    text: include_str!("text.md"),
    scripts: &[
        ("look-alone", include_str!("look-alone.toml")),
        ("look-then-take", include_str!("look-then-take.toml")),
        ("order-aabb", include_str!("order-aabb.toml")),
        ("order-abab", include_str!("order-abab.toml")),
        ("order-abba", include_str!("order-abba.toml")),
        ("order-baab", include_str!("order-baab.toml")),
        ("order-baba", include_str!("order-baba.toml")),
        ("order-bbaa", include_str!("order-bbaa.toml")),
    ],
    tasks: TASKS,
    required: &["b", "c"],
    formerly_required: &[&["a", "b", "c"], &["a", "b", "c", "d"]],
    scenes: scenes::SCENES,
};

const TASKS: &[Task] = &[
    Task {
        id: "a",
        marks: DONE_ONLY,
        hints: &["not-fired", "under-way", "not-executed"],
        check: Check::Log(complete_attempt),
    },
    Task {
        id: "b",
        marks: DONE_ONLY,
        hints: &["other-lock", "fault", "one-alone", "nobody-looked", TOO_LATE, "both-looked"],
        check: Check::Log(both_enter),
    },
    Task {
        id: "c",
        marks: DONE_ONLY,
        hints: &["other-lock", "one-alone", "not-both", TOO_LATE, NOT_CLOSED],
        check: Check::Log(only_one_enters),
    },
    Task::of_scenes("d", &["orders"]),
];

/// Checks that an attempt went through every state from `Due` to `Executed` and released its lock.
fn complete_attempt(record: &Record) -> Evaluation {
    use TaskState::{Acquiring, Due, Executed, Releasing, Running};
    for attempt in record.attempts.values() {
        let released = attempt.commands(CommandName::Release).find_map(|release| match &release.answered {
            Some((Reply::Redis(Param::Int(1)), at)) => Some(*at),
            _ => None,
        });
        if let (true, Some(_), Some((Outcome::Executed, end))) =
            (attempt.path.ends_with(&[Due, Acquiring, Running, Releasing, Executed]), released, attempt.finished)
        {
            return Evaluation::proves(super::DONE, end.seq);
        }
    }
    Evaluation::hint(match record.newest().first() {
        None => "not-fired",
        Some(attempt) if attempt.finished.is_none() => "under-way",
        Some(_) => "not-executed",
    })
}

/// Checks that the `look-then-take` variant let both replicas into their critical sections at once, without any fault.
fn both_enter(record: &Record) -> Evaluation {
    let attempts = record.newest();
    if !all_used(record, &attempts, VARIANT) {
        return Evaluation::hint("other-lock");
    }
    if !record.faults.is_empty() {
        return Evaluation::hint("fault");
    }
    // The learner may have switched strategies during the run. Ignore overlaps that involve another strategy.
    let has_attempt_under_other_lock = |from_us: u64, until_us: u64| {
        record.attempts.values().filter(|one| !one.is_under(VARIANT)).any(|one| {
            let left = one.left.map_or(u64::MAX, |at| at.at_us);
            one.entered.is_some_and(|at| at.at_us < until_us) && left > from_us
        })
    };
    if let Some(finding) =
        record.overlaps().iter().find(|finding| !has_attempt_under_other_lock(finding.from_us, finding.until_us))
    {
        return Evaluation::proves(super::DONE, record.shown_at(finding));
    }
    if attempts.len() < 2 {
        return Evaluation::hint("one-alone");
    }
    let found_free = |attempt: &AttemptRecord| {
        attempt.commands(CommandName::Look).any(|look| is_nil(&look.answered.as_ref().map(|(reply, _)| reply)))
    };
    let found_taken = |attempt: &AttemptRecord| {
        attempt
            .commands(CommandName::Look)
            .any(|look| look.answered.as_ref().is_some_and(|(reply, _)| !is_nil(&Some(reply))))
    };
    let have_both_looked = attempts.iter().all(|attempt| found_free(attempt));
    let took_early =
        |attempt: &AttemptRecord| !have_both_looked && attempt.commands(CommandName::Acquire).next().is_some();
    Evaluation::hint(if attempts.iter().any(|one| found_taken(one) || took_early(one) || one.left.is_some()) {
        TOO_LATE
    } else if have_both_looked {
        "both-looked"
    } else {
        "nobody-looked"
    })
}

/// Whether all `attempts` used `strategy`. If there are no attempts, whether `strategy` is currently selected.
fn all_used(record: &Record, attempts: &[&AttemptRecord], strategy: &str) -> bool {
    record.setup_of(attempts.iter().copied()).is_some_and(|setup| setup.strategy.to_string() == strategy)
}

fn is_nil(reply: &Option<&Reply>) -> bool {
    matches!(reply, Some(Reply::Redis(Param::Null)))
}

/// Checks that the atomic `SET NX` granted the lock to one replica and refused the other.
fn only_one_enters(record: &Record) -> Evaluation {
    if !all_used(record, &record.newest(), STRATEGY) {
        return Evaluation::hint("other-lock");
    }
    let mut hint = "one-alone";
    for (slot, _) in record.slots() {
        let attempts = record.of_slot(slot);
        if attempts.len() < 2 || !all_used(record, &attempts, STRATEGY) {
            continue;
        }
        let is_released = attempts.iter().any(|attempt| attempt.commands(CommandName::Release).next().is_some());
        hint = if is_released { TOO_LATE } else { "not-both" };
        let granted = attempts.iter().filter(|attempt| attempt.granted.is_some());
        let mut answers =
            attempts.iter().flat_map(|one| one.commands(CommandName::Acquire)).map(|one| one.answered.as_ref());
        if granted.count() != 1 || !answers.any(|answer| is_nil(&answer.map(|(reply, _)| reply))) {
            continue;
        }
        hint = NOT_CLOSED;
        if record.is_closed(slot) && record.verdict().overlaps.is_empty() {
            let end = attempts.iter().filter_map(|attempt| attempt.finished).map(|(_, at)| at.seq).max();
            return Evaluation::proves(super::DONE, end.unwrap_or_default());
        }
    }
    Evaluation::hint(hint)
}
