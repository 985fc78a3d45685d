//! Step 4 shows the rows and keys that a replica writes for one slot, and what a replica can conclude from a timeout.

#[cfg(test)]
mod tests;

use domain::event::{CommandName, EffectAnswer};
use domain::guard::Guard;
use film::{Change, Frame, Part, Verb};

use super::record::{AttemptRecord, Command};
use super::{Check, DONE_ONLY, Evaluation, LessonStep, Record, Scene, Task};

pub(super) const STEP: LessonStep = LessonStep {
    number: 4,
    minutes: 4,
    text: include_str!("text.md"),
    scripts: &[
        ("clean-slot", include_str!("clean-slot.toml")),
        ("round-trip", include_str!("clean-slot.toml")),
        ("lost-reply", include_str!("lost-reply.toml")),
        ("late-request", include_str!("late-request.toml")),
        ("lost-answer", include_str!("lost-answer.toml")),
    ],
    tasks: TASKS,
    required: &["f", "p"],
    formerly_required: &[&["a", "b", "c", "d"], &["a", "b", "c", "d", "e"]],
    scenes: SCENES,
};

const SCENES: &[Scene] = &[
    Scene::new("stores", &["f"]),
    Scene::new("clean", &["a"]),
    Scene::new("rows", &["e"]),
    Scene::new("reply", &["b"]).stops(has_timed_out, Part::Wire),
    Scene::new("request", &["c"]),
    Scene::new("payment", &["d"]),
];

fn has_timed_out(frame: &Frame) -> bool {
    frame.shows(Change::TimedOut(Verb::Acquire), "A")
}

const TASKS: &[Task] = &[
    Task {
        id: "a",
        marks: DONE_ONLY,
        hints: &["not-fired", "under-way", "out-of-order"],
        check: Check::Log(complete_slot),
    },
    Task {
        id: "b",
        marks: DONE_ONLY,
        hints: &["not-fired", "answered", "not-there", "entered"],
        check: Check::Log(lost_reply),
    },
    Task {
        id: "c",
        marks: DONE_ONLY,
        hints: &["not-fired", "answered", "not-yet", "in-time", "entered"],
        check: Check::Log(late_request),
    },
    Task {
        id: "d",
        marks: DONE_ONLY,
        hints: &["not-fired", "answered", "not-again", "not-rejected", "twice"],
        check: Check::Log(lost_effect_answer),
    },
    Task::of_scenes("e", &["rows"]),
    Task::of_scenes("f", &["stores"]),
    Task::of_puzzle("p", "lost-message"),
];

/// Checks that an attempt acquired the lock, paid and released the lock, in this order.
fn complete_slot(record: &Record) -> Evaluation {
    if record.attempts.is_empty() {
        return Evaluation::hint("not-fired");
    }
    let mut hint = "under-way";
    for (id, attempt) in record.attempts.iter().filter(|(_, attempt)| attempt.finished.is_some()) {
        hint = "out-of-order";
        let sent = |name: CommandName| attempt.commands(name).find_map(|command| command.sent).map(|at| at.at_us);
        let settled = record.settled.iter().find(|settled| settled.attempt == *id);
        if let Some(settled) = settled.filter(|settled| settled.answer == EffectAnswer::Accepted) {
            let paid_us = settled.at.at_us;
            if sent(CommandName::Acquire).is_some_and(|us| us < paid_us)
                && sent(CommandName::Release).is_some_and(|us| us > paid_us)
            {
                return Evaluation::proves(super::DONE, settled.at.seq);
            }
        }
    }
    Evaluation::hint(hint)
}

/// Returns A's newest attempt and the `acquire` command that timed out. Fails with a hint id if either is missing.
fn unanswered_acquire(record: &Record) -> Result<(&AttemptRecord, &Command), &'static str> {
    let own = record.attempts.values().rev().find(|attempt| attempt.replica == "A").ok_or("not-fired")?;
    let command = own.commands(CommandName::Acquire).find(|command| command.is_unknown()).ok_or("answered")?;
    Ok((own, command))
}

/// Checks that the store granted the lock to A, but A timed out without receiving the reply.
fn lost_reply(record: &Record) -> Evaluation {
    let (own, command) = match unanswered_acquire(record) {
        Ok(found) => found,
        Err(hint) => return Evaluation::hint(hint),
    };
    let timed_out_us = command.answered.as_ref().map_or(0, |(_, at)| at.at_us);
    let passed = command.passed.filter(|at| at.at_us < timed_out_us);
    let held = passed.and_then(|passed| {
        // A reading takes time. It may begin before the request passes the link, and still see its result.
        let later_readings = record.lock_readings.iter().filter(|reading| !reading.at.is_before(&passed));
        later_readings
            .filter(|reading| reading.owner.as_ref().is_some_and(|owner| owner.replica == "A"))
            .map(|reading| reading.at)
            .next()
    });
    match held {
        None => Evaluation::hint("not-there"),
        Some(_) if own.entered.is_some() => Evaluation::hint("entered"),
        Some(held) => {
            Evaluation::proves(super::DONE, held.seq.max(command.answered.as_ref().map_or(0, |(_, at)| at.seq)))
        }
    }
}

/// Checks that A's lock request reached the store only after A had timed out.
fn late_request(record: &Record) -> Evaluation {
    let (own, command) = match unanswered_acquire(record) {
        Ok(found) => found,
        Err(hint) => return Evaluation::hint(hint),
    };
    let timed_out_us = command.answered.as_ref().map_or(0, |(_, at)| at.at_us);
    match command.passed {
        None => Evaluation::hint("not-yet"),
        Some(passed) if passed.at_us <= timed_out_us => Evaluation::hint("in-time"),
        Some(_) if own.entered.is_some() => Evaluation::hint("entered"),
        Some(passed) => Evaluation::proves(super::DONE, passed.seq),
    }
}

/// Checks that the bank accepted a payment whose sender timed out, and rejected a second payment for the same slot.
fn lost_effect_answer(record: &Record) -> Evaluation {
    if record.attempts.is_empty() {
        return Evaluation::hint("not-fired");
    }
    let mut hint = "answered";
    for (id, attempt) in &record.attempts {
        let (Some(EffectAnswer::Unknown), Some(slot)) = (&attempt.effect_answer, &attempt.slot) else {
            continue;
        };
        let accepted: Vec<_> = record.accepted(slot).collect();
        hint = match accepted.len() {
            2.. => "twice",
            _ if record.of_slot(slot).len() < 2 => "not-again",
            _ => "not-rejected",
        };
        if let (true, Some(rejected)) =
            (accepted.len() == 1 && accepted[0].attempt == *id, record.rejected(slot, Guard::UniqueSlot).last())
        {
            return Evaluation::proves(super::DONE, rejected.at.seq);
        }
    }
    Evaluation::hint(hint)
}
