//! Lesson step 5 shows that a replica can believe that it holds a lock after it has lost it, and what the bank then
//! accepts.

mod scenes;
#[cfg(test)]
mod tests;

use domain::machine::{LockState, Outcome};

use super::record::{AttemptRecord, Span};
use super::{Check, Evaluation, LessonStep, Proof, Record, Task};

const STATES: &[&str] = &["free", "held", "expired", "executed", "skipped", "lost"];

pub(super) const STEP: LessonStep = LessonStep {
    number: 5,
    minutes: 7,
    text: include_str!("text.md"),
    scripts: &[
        ("deploy-waits", include_str!("deploy-waits.toml")),
        ("deploy-kills", include_str!("deploy-kills.toml")),
        ("long-job", include_str!("long-job.toml")),
        ("long-job-renewed", include_str!("long-job-renewed.toml")),
        ("short-work", include_str!("short-work.toml")),
        ("holder-dies", include_str!("holder-dies.toml")),
        ("long-work", include_str!("long-work.toml")),
        ("pause-at-enter", include_str!("pause-at-enter.toml")),
        ("pause-at-effect", include_str!("pause-at-effect.toml")),
        ("late-release", include_str!("late-release.toml")),
    ],
    tasks: TASKS,
    required: &["d", "e", "p"],
    formerly_required: &[&["a", "b", "c"], &["b", "d"]],
    scenes: scenes::SCENES,
};

const TASKS: &[Task] = &[
    Task { id: "a", marks: STATES, hints: STATES, check: Check::Log(every_state) },
    Task {
        id: "b",
        marks: &["enter", "effect"],
        hints: &["not-paused", "not-hit", "not-expired", "not-granted", "not-over", "nothing-new"],
        check: Check::Log(pause_past_lease),
    },
    Task {
        id: "c",
        marks: &["broken", "mended"],
        hints: &["not-fired", "under-way", "no-harm", "still-harm"],
        check: Check::Log(late_release),
    },
    Task::of_scenes("d", &["dies", "release"]),
    Task::of_scenes("e", &["renew"]),
    Task::of_puzzle("p", "pay-twice"),
];

/// Completes one subgoal for each lock state (free, held, expired) and each outcome (executed, skipped, lost) that
/// occurs in the run.
fn every_state(record: &Record) -> Evaluation {
    let mut proved = Vec::new();
    for (mark, state) in [("free", LockState::Free), ("held", LockState::Held), ("expired", LockState::Expired)] {
        if let Some(at) = record.first_reported(state, 0) {
            proved.push(Proof::new(mark, at.seq));
        }
    }
    for (mark, wanted) in [("executed", Outcome::Executed), ("skipped", Outcome::Skipped), ("lost", Outcome::Lost)] {
        let end = record.attempts.values().find_map(|one| one.finished.filter(|(outcome, _)| *outcome == wanted));
        if let Some((_, at)) = end {
            proved.push(Proof::new(mark, at.seq));
        }
    }
    let hint = STATES.iter().copied().find(|state| proved.iter().all(|proof| proof.mark != *state));
    Evaluation { proved, hint }
}

/// Checks that A stayed paused until its lease expired and B got the lock. The task needs two runs: one pauses A before
/// its last lease check (the mark `enter`), the other after it.
fn pause_past_lease(record: &Record) -> Evaluation {
    if record.faults.is_empty() {
        return Evaluation::hint("not-paused");
    }
    let mut hint = "not-hit";
    for pause in record.hits("A") {
        match proof_of_pause(record, pause) {
            Ok(proof) => return Evaluation { proved: vec![proof], hint: None },
            Err(missing) => hint = missing,
        }
    }
    Evaluation::hint(hint)
}

/// Checks one pause of replica A. Returns the subgoal that the pause completes, or the id of a hint about what is
/// missing.
fn proof_of_pause(record: &Record, pause: &Span) -> Result<Proof, &'static str> {
    let until = pause.ended.map_or(u64::MAX, |ended| ended.at_us);
    let within = |at_us: u64| at_us > pause.began.at_us && at_us < until;
    let expired = record.first_reported(LockState::Expired, pause.began.at_us).filter(|at| within(at.until_us));
    let newer = |attempt: &&AttemptRecord| {
        attempt.replica != "A" && attempt.granted.as_ref().is_some_and(|grant| within(grant.at.at_us))
    };
    // A lock may be `Expired` too briefly for that state to be logged, so use `expired` only to choose a hint. A grant
    // to another replica already proves that the lease expired.
    let hint = if expired.is_some() { "not-granted" } else { "not-expired" };
    let other = record.attempts.values().find(newer).ok_or(hint)?;
    let paused = |attempt: &&AttemptRecord| attempt.replica == "A" && attempt.slot == other.slot;
    let own = record.attempts.values().find(paused).ok_or("not-hit")?;
    let slot = own.slot.as_ref().ok_or("not-hit")?;
    let (_, end) = own.finished.ok_or("not-over")?;
    let effects: Vec<_> = record.accepted(slot).collect();
    let has_sent = record.settled.iter().any(|settled| settled.attempt.replica == "A");
    let inside = own.entered.is_some_and(|entered| entered.at_us < pause.began.at_us);
    if !has_sent && effects.len() == 1 && record.is_closed(slot) {
        return Ok(Proof::new("enter", end.seq));
    }
    let stale = record.verdict().stale_effects.iter().filter(|finding| finding.certain).count();
    if inside && effects.len() == 2 && stale > 0 && !record.overlaps().is_empty() {
        return Ok(Proof::new("effect", effects.last().map_or(end.seq, |settled| settled.at.seq)));
    }
    Err("nothing-new")
}

/// Checks a run in which A releases the lock after B has taken it over. The task needs two runs: one with an owner
/// check, and one in which A frees B's lock.
fn late_release(record: &Record) -> Evaluation {
    let setup = record.setup_of(record.attempts.values());
    let name = setup.map(|setup| setup.strategy.to_string()).unwrap_or_default();
    let of = |replica: &str| record.attempts.values().find(|attempt| attempt.replica == replica);
    let (Some(a), Some(b), Some(c)) = (of("A"), of("B"), of("C")) else { return Evaluation::hint("not-fired") };
    if a.finished.is_none() || (c.entered.is_none() && c.finished.is_none()) {
        return Evaluation::hint("under-way");
    }
    let foreign = record.verdict().foreign_releases.into_iter().filter(|finding| finding.certain);
    let foreign: Vec<u64> = foreign.filter_map(|finding| finding.events.last().copied()).collect();
    let inside_of_b = |at_us: u64| {
        let (entered, left) = (b.entered.map(|at| at.at_us), b.left.map(|at| at.at_us));
        entered.is_some_and(|entered| entered < at_us) && left.is_none_or(|left| at_us < left)
    };
    let c_got_in = c.entered.is_some_and(|entered| inside_of_b(entered.at_us));
    match (name.as_str(), foreign.first()) {
        ("pg-lease/no-owner-check", Some(event)) if c_got_in => Evaluation::proves("broken", *event),
        ("pg-lease/no-owner-check", _) => Evaluation::hint("no-harm"),
        ("pg-lease", None) if !c_got_in && b.entered.is_some() => {
            Evaluation::proves("mended", a.finished.map_or(0, |(_, at)| at.seq))
        }
        _ => Evaluation::hint("still-harm"),
    }
}
