//! Step 4 shows the rows and keys that a replica writes for one slot, and what a replica can conclude from a timeout.

use film::{Detail, Film, Frame, RunResult, Status};
use locks::event::EffectAnswer;
use locks::guard::Guard;

use super::record::{AttemptRecord, Command};
use super::scene::{self, Stop};
use super::{Check, DONE_ONLY, Evaluation, LessonStep, Record, Scene, Task};

pub(super) const STEP: LessonStep = LessonStep {
    number: 4,
    summary: "A message gets lost. What does the sender know?",
    text: include_str!("text.md"),
    stages: &[
        ("clean-slot", include_str!("clean-slot.toml")),
        ("lost-reply", include_str!("lost-reply.toml")),
        ("late-request", include_str!("late-request.toml")),
        ("lost-answer", include_str!("lost-answer.toml")),
    ],
    tasks: TASKS,
    scenes: SCENES,
};

const SCENES: &[Scene] = &[
    Scene { result: answers, detail: Detail::Epochs, ..Scene::new("clean", &["a"]) },
    Scene { stop: Some(Stop { at: timed_out_but_granted, look: "A" }), result: answers, ..Scene::new("reply", &["b"]) },
    Scene { result: answers, ..Scene::new("request", &["c"]) },
    Scene { result: answers, ..Scene::new("payment", &["d"]) },
];

/// Whether A's request has timed out although the store granted A the lock.
fn timed_out_but_granted(frame: &Frame) -> bool {
    frame.is_holder("A") && frame.replica("A").is_some_and(|a| a.status == Status::NoAnswer)
}

/// Summarizes whether one of A's requests timed out, and whether that request succeeded anyway.
fn answers(film: &Film, record: &Record) -> RunResult {
    let with_status =
        |status: Status| film.frames.iter().find(|frame| frame.replica("A").is_some_and(|a| a.status == status));
    let held = |frame: &Frame| frame.store.as_ref().is_some_and(|store| !store.holders.is_empty());
    let note = match (with_status(Status::NoAnswer), with_status(Status::NoAnswerFromBank)) {
        (Some(frame), _) if held(frame) => "A got no reply, but had the lock",
        (Some(_), _) if film.frames.iter().any(held) => "A got no reply, and got the lock later",
        (None, Some(frame)) if frame.bank.paid_by("A").next().is_some() => "A got no reply, but had paid",
        (None, None) => "every answer came",
        _ => "A got no reply",
    };
    RunResult { note: note.to_owned(), ..scene::payments(film, record) }
}

const TASKS: &[Task] = &[
    Task {
        id: "a",
        marks: DONE_ONLY,
        hints: &["not-fired", "under-way", "no-epochs", "out-of-order"],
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
];

/// Checks that an attempt did the following in order: get a new epoch (`mint`), acquire the lock, publish the epoch,
/// pay, and release the lock. The payment must carry the published epoch.
fn complete_slot(record: &Record) -> Evaluation {
    if record.attempts.is_empty() {
        return Evaluation::hint("not-fired");
    }
    let mut hint = "under-way";
    for (id, attempt) in record.attempts.iter().filter(|(_, attempt)| attempt.finished.is_some()) {
        hint = "no-epochs";
        let sent = |name: &str| attempt.commands(name).find_map(|command| command.sent).map(|at| at.at_us);
        let (Some(mint), Some(acquire), Some(publish), Some(release)) =
            (sent("mint"), sent("acquire"), sent("publish"), sent("release"))
        else {
            continue;
        };
        hint = "out-of-order";
        let settled = record.settled.iter().find(|settled| settled.attempt == *id);
        if let Some(settled) = settled.filter(|settled| settled.answer == EffectAnswer::Accepted) {
            let in_order =
                mint < acquire && acquire < publish && publish < settled.at.at_us && settled.at.at_us < release;
            if in_order && attempt.epoch().is_some() && settled.epoch == attempt.epoch() {
                return Evaluation::proves(super::DONE, settled.at.seq);
            }
        }
    }
    Evaluation::hint(hint)
}

/// Returns A's newest attempt and the `acquire` command that timed out. Fails with a hint id if either is missing.
fn unanswered_acquire(record: &Record) -> Result<(&AttemptRecord, &Command), &'static str> {
    let own = record.attempts.values().rev().find(|attempt| attempt.replica == "A").ok_or("not-fired")?;
    let command = own.commands("acquire").find(|command| command.is_unknown()).ok_or("answered")?;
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
        let later_readings = record.lock_readings.iter().filter(|reading| reading.at.at_us >= passed.at_us);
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
