//! Lesson step 2 compares three ways to protect a job: claim each scheduler tick, lock the job's handler, or reject
//! duplicate payments. For each way, the learner runs three fixed interleavings (`m1` to `m3`).

#[cfg(test)]
mod tests;

use domain::guard::Guard;
use domain::ids::{Gate, Slot};
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::strategy::{self, LockScope};
use film::{Film, Frame, Part, Picture, RunResult};

use super::record::{AttemptRecord, SCHEDULE};
use super::scene::{self, Stop};
use super::{Check, DONE_ONLY, Evaluation, LessonStep, Proof, Record, Scene, TOO_LATE, Task};

const CELLS: &[&str] =
    &["tick-m1", "tick-m2", "tick-m3", "handler-m1", "handler-m2", "handler-m3", "effect-m1", "effect-m2", "effect-m3"];

pub(super) const STEP: LessonStep = LessonStep {
    number: 2,
    minutes: 4,
    text: include_str!("text.md"),
    scripts: &[
        ("lock-by-hand", include_str!("lock-by-hand.toml")),
        ("m1", include_str!("m1.toml")),
        ("m2", include_str!("m2.toml")),
        ("m3", include_str!("m3.toml")),
    ],
    tasks: TASKS,
    required: &["d", "e"],
    formerly_required: &[&["a", "b", "c"], &["a", "b"]],
    scenes: SCENES,
};

const SCENES: &[Scene] = &[
    places("both", &["a", "d"]),
    Scene::by_hand("turn", &["e"], &[("A", Gate::Done), ("B", Gate::Done)]),
    Scene { stop: Some(Stop { run: 1, at: second_run_has_begun, look: Part::Bank }), ..places("again", &["a", "b"]) },
    Scene { result: side_by_side, ..places("next", &["a", "d"]) },
    Scene::new("combined", &["c"]),
];

const fn places(id: &'static str, tasks: &'static [&'static str]) -> Scene {
    Scene { picture: Picture::Places, ..Scene::new(id, tasks) }
}

/// A has paid, and B is running the same tick.
fn second_run_has_begun(frame: &Frame) -> bool {
    frame.bank.has_paid("A") && frame.replica("B").is_some_and(|b| b.is_running)
}

/// Sums up a run by whether it had an overlap, which is the scene's question. The payments become the note.
fn side_by_side(film: &Film, record: &Record) -> RunResult {
    let is_harm = film.has_overlap();
    let words = if is_harm { "ran side by side" } else { "kept apart" };
    RunResult { words: words.to_owned(), note: scene::payments(film, record).words, is_harm, outcome: None }
}

const TASKS: &[Task] = &[
    Task {
        id: "a",
        marks: CELLS,
        hints: &["not-fired", "under-way", "mixed", "other-boundary", "next"],
        check: Check::Log(boundary_cell),
    },
    Task {
        id: "b",
        marks: DONE_ONLY,
        hints: &["not-fired", "no-lock", "fault", "once", "side-by-side"],
        check: Check::Log(settled_twice_under_lock),
    },
    Task {
        id: "c",
        marks: &["m1", "m2", "m3"],
        hints: &["not-fired", "under-way", "mixed", "together", "twice", "next"],
        check: Check::Log(no_overlap_or_duplicate),
    },
    Task::of_scenes("d", &["both", "next"]),
    Task { id: "e", marks: DONE_ONLY, hints: &["under-way", TOO_LATE], check: Check::Log(granted_in_turn) },
];

/// Returns what the set-up protects: `tick` for a claim on each slot, `handler` for a lock around the work, or `effect`
/// for a duplicate check in the bank.
fn boundary(setup: &Setup) -> Option<&'static str> {
    let unique = setup.guard == [Guard::UniqueSlot];
    match (setup.strategy.to_string().as_str(), setup.guard.is_empty(), unique) {
        ("pg-claim", true, _) => Some("tick"),
        ("pg-lease", true, _) => Some("handler"),
        ("none", _, true) => Some("effect"),
        _ => None,
    }
}

/// Returns the name of the run's scenario (`m1`, `m2` or `m3`) and the run's set-up. Fails with a hint id unless all
/// attempts have finished under the same set-up.
fn finished_moves(record: &Record) -> Result<(&str, &Setup), &'static str> {
    if record.attempts.len() < 2 {
        return Err("not-fired");
    }
    if record.attempts.values().any(|attempt| attempt.finished.is_none()) {
        return Err("under-way");
    }
    // The run does not count if the strategy or guard changed between attempts.
    let setup = record.setup_of(record.attempts.values()).ok_or("mixed")?;
    Ok((record.script().split('@').next().unwrap_or_default(), setup))
}

/// Completes the subgoal that matches this run. A subgoal's name combines what the set-up protects with the scenario's
/// name, as in `tick-m1`.
fn boundary_cell(record: &Record) -> Evaluation {
    let (moves, setup) = match finished_moves(record) {
        Ok(finished) => finished,
        Err(hint) => return Evaluation::hint(hint),
    };
    let Some(boundary) = boundary(setup) else { return Evaluation::hint("other-boundary") };
    let cell = format!("{boundary}-{moves}");
    match CELLS.iter().copied().find(|mark| **mark == cell) {
        Some(mark) => Evaluation { proved: vec![Proof::new(mark, last_finished_event(record))], hint: Some("next") },
        None => Evaluation::hint("other-boundary"),
    }
}

fn last_finished_event(record: &Record) -> u64 {
    record.attempts.values().filter_map(|attempt| attempt.finished).map(|(_, at)| at.seq).max().unwrap_or_default()
}

/// Whether two attempts of the schedule were in their critical sections at the same time, whatever lock they used.
fn has_concurrent_attempts(record: &Record) -> bool {
    let is_of_schedule = |attempt: &&AttemptRecord| attempt.slot.as_ref().is_some_and(|slot| slot.schedule == SCHEDULE);
    let span = |attempt: &AttemptRecord| {
        let entered = attempt.entered?.at_us;
        Some((entered, attempt.left.map_or(u64::MAX, |left| left.at_us)))
    };
    let spans: Vec<(u64, u64)> = record.attempts.values().filter(is_of_schedule).filter_map(span).collect();
    spans.iter().enumerate().any(|(n, a)| spans[..n].iter().any(|b| a.0 < b.1 && b.0 < a.1))
}

/// Whether one lock covers all slots of the schedule.
fn locks_schedule(Setup { strategy, .. }: &Setup) -> bool {
    let info = strategy::info(&strategy.strategy).filter(|info| info.name != "none");
    strategy.variant.is_none() && info.is_some_and(|info| info.scope == LockScope::Schedule)
}

/// Checks that two replicas paid the same slot one after the other, although the lock prevented any overlap.
fn settled_twice_under_lock(record: &Record) -> Evaluation {
    if record.attempts.is_empty() {
        return Evaluation::hint("not-fired");
    }
    let slots = record.slots();
    let under_lock = |slot: &&Slot| record.setup_of(record.of_slot(slot)).is_some_and(locks_schedule);
    let locked: Vec<&Slot> = slots.into_iter().map(|(slot, _)| slot).filter(under_lock).collect();
    if locked.is_empty() {
        return Evaluation::hint("no-lock");
    }
    if !record.faults.is_empty() {
        return Evaluation::hint("fault");
    }
    if !record.overlaps().is_empty() {
        return Evaluation::hint("side-by-side");
    }
    for slot in locked {
        let mut inside: Vec<(u64, Option<u64>)> = record
            .of_slot(slot)
            .iter()
            .filter_map(|attempt| Some((attempt.entered?.at_us, attempt.left.map(|left| left.at_us))))
            .collect();
        inside.sort_unstable();
        let in_turn = matches!(inside[..], [(_, Some(left)), (entered, _)] if left < entered);
        let accepted: Vec<u64> = record.accepted(slot).map(|settled| settled.at.seq).collect();
        if let (true, [_, second]) = (in_turn, &accepted[..]) {
            return Evaluation::proves(super::DONE, *second);
        }
    }
    Evaluation::hint("once")
}

/// Checks that the learner's set-up prevented both concurrent attempts and duplicate payments.
fn no_overlap_or_duplicate(record: &Record) -> Evaluation {
    let (moves, setup) = match finished_moves(record) {
        Ok(finished) => finished,
        Err(hint) => return Evaluation::hint(hint),
    };
    if has_concurrent_attempts(record) {
        return Evaluation::hint("together");
    }
    let has_lock_and_guard = setup.guard == [Guard::UniqueSlot] && locks_schedule(setup);
    if record.slots().iter().any(|(slot, _)| record.accepted(slot).count() > 1) {
        return Evaluation::hint("twice");
    }
    // Only a set-up that passes all three scenarios completes a subgoal. For example, a lock per slot passes `m1` and
    // `m2` but fails `m3`, so it completes no subgoal.
    match ["m1", "m2", "m3"].into_iter().find(|mark| *mark == moves) {
        Some(mark) if has_lock_and_guard => {
            Evaluation { proved: vec![Proof::new(mark, last_finished_event(record))], hint: Some("next") }
        }
        _ => Evaluation::hint("next"),
    }
}

/// Checks that both replicas got the lock for the same slot.
fn granted_in_turn(record: &Record) -> Evaluation {
    let attempts = record.newest();
    let grants: Vec<u64> = attempts.iter().filter_map(|attempt| Some(attempt.granted.as_ref()?.at.seq)).collect();
    match grants[..] {
        [one, other] => Evaluation::proves(super::DONE, one.max(other)),
        _ if attempts.iter().any(|attempt| attempt.outcome() == Some(Outcome::Skipped)) => Evaluation::hint(TOO_LATE),
        _ => Evaluation::hint("under-way"),
    }
}
