//! Step 1: without a lock, every replica runs every slot of the shared schedule.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use domain::guard::Guard;
use domain::ids::{Gate, Slot};
use domain::setup::Setup;
use film::{Frame, Part};

use super::record::Moment;
use super::{Check, DONE_ONLY, Evaluation, LessonStep, Record, Scene, TOO_LATE, Task};

pub(super) const STEP: LessonStep = LessonStep {
    number: 1,
    minutes: 3,
    text: include_str!("text.md"),
    scripts: &[
        ("key-by-hand", include_str!("key-by-hand.toml")),
        ("alone", include_str!("alone.toml")),
        ("both", include_str!("both.toml")),
    ],
    tasks: TASKS,
    required: &["b", "d"],
    formerly_required: &[&["a", "b", "c"]],
    scenes: SCENES,
};

const SCENES: &[Scene] = &[
    Scene::new("one", &["a"]),
    Scene::new("two", &["b"]).stops(nobody_has_paid, Part::Replica(1)),
    Scene::by_hand("key", &["d"], &[("A", Gate::Effect), ("B", Gate::Done), ("A", Gate::Done)]),
    Scene::new("checked", &["c"]),
];

/// Whether both replicas are in their critical sections and neither has paid yet.
fn nobody_has_paid(frame: &Frame) -> bool {
    frame.running() == 2 && frame.bank.payments.is_empty()
}

const TASKS: &[Task] = &[
    Task {
        id: "a",
        marks: DONE_ONLY,
        hints: &["not-alone", "waiting"],
        check: Check::Log(single_replica_settles_once),
    },
    Task {
        id: "b",
        marks: DONE_ONLY,
        hints: &["alone", "stopped", "locked", "guarded", "waiting"],
        check: Check::Log(two_replicas_settle_one_slot),
    },
    Task {
        id: "c",
        marks: DONE_ONLY,
        hints: &["alone", "stopped", "locked", "no-guard", "too-few"],
        check: Check::Log(guard_rejects_duplicates),
    },
    Task { id: "d", marks: DONE_ONLY, hints: &["under-way", TOO_LATE], check: Check::Log(bank_ignores_a) },
];

/// Checks that a single replica paid a slot exactly once.
fn single_replica_settles_once(record: &Record) -> Evaluation {
    let is_settled_once = |(slot, _): &&(&Slot, Moment)| {
        record.setup.replicas.len() == 1 && record.is_closed(slot) && record.accepted(slot).count() == 1
    };
    match record.slots().iter().find(is_settled_once) {
        Some((slot, _)) => Evaluation::proves(super::DONE, last_settled_event(record, slot)),
        None if record.alive().len() > 1 => Evaluation::hint("not-alone"),
        None => Evaluation::hint("waiting"),
    }
}

/// Checks that two replicas without a lock both paid the same slot.
fn two_replicas_settle_one_slot(record: &Record) -> Evaluation {
    for (slot, _) in record.slots() {
        let has_no_lock = record.of_slot(slot).iter().all(|attempt| attempt.is_under("none"));
        let by: BTreeSet<&str> = record.accepted(slot).map(|settled| settled.attempt.replica.as_str()).collect();
        if has_no_lock && by.len() > 1 {
            return Evaluation::proves(super::DONE, last_settled_event(record, slot));
        }
    }
    Evaluation::hint(wrong_setting(record).unwrap_or(if setup_of_newest_slot(record).guard.is_empty() {
        "waiting"
    } else {
        "guarded"
    }))
}

/// Checks that several replicas worked on one slot, and that the bank accepted one payment and rejected the duplicates.
fn guard_rejects_duplicates(record: &Record) -> Evaluation {
    let is_guarded = |(slot, _): &(&Slot, Moment)| {
        let attempts = record.of_slot(slot);
        let worked = attempts.iter().filter(|attempt| attempt.entered.is_some()).count();
        let has_no_lock = attempts.iter().all(|attempt| attempt.is_under("none"));
        has_no_lock
            && worked > 1
            && record.is_closed(slot)
            && record.accepted(slot).count() == 1
            && record.rejected(slot, Guard::UniqueSlot).count() > 0
    };
    let slots = record.slots();
    match slots.iter().find(|slot| is_guarded(slot)) {
        Some((slot, _)) => Evaluation::proves(super::DONE, last_settled_event(record, slot)),
        None if setup_of_newest_slot(record).guard.contains(&Guard::UniqueSlot) => {
            Evaluation::hint(wrong_setting(record).unwrap_or("too-few"))
        }
        None => Evaluation::hint(wrong_setting(record).unwrap_or("no-guard")),
    }
}

/// Checks that the bank took B's payment, and ignored A's as a repeat.
fn bank_ignores_a(record: &Record) -> Evaluation {
    match record.settled.iter().find(|settled| settled.attempt.replica == "A") {
        Some(settled) if settled.answer.is_ignored_repeat() => Evaluation::proves(super::DONE, settled.at.seq),
        Some(_) => Evaluation::hint(TOO_LATE),
        None => Evaluation::hint("under-way"),
    }
}

/// Returns the set-up under which the newest slot ran. Later changes apply only from the next slot.
fn setup_of_newest_slot(record: &Record) -> &Setup {
    record.setup_of(record.newest()).unwrap_or(&record.setup)
}

/// Returns a hint if something prevents two replicas from working on the same slot.
fn wrong_setting(record: &Record) -> Option<&'static str> {
    if record.alive().len() < 2 {
        Some("alone")
    } else if record.is_any_stopped() {
        Some("stopped")
    } else if setup_of_newest_slot(record).strategy.to_string() != "none" {
        Some("locked")
    } else {
        None
    }
}

/// Returns the sequence number of the last event in which the bank accepted or rejected a payment for `slot`.
fn last_settled_event(record: &Record, slot: &Slot) -> u64 {
    record
        .settled
        .iter()
        .filter(|settled| settled.slot == *slot)
        .map(|settled| settled.at.seq)
        .max()
        .unwrap_or_default()
}
