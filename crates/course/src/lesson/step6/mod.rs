//! Lesson step 6 shows which faults each strategy withstands, and which it does not.

mod scenes;
#[cfg(test)]
mod tests;

use domain::event::{CommandName, Fault, ProcessName};
use domain::ids::Endpoint;

use super::record::{AttemptRecord, Span};
use super::{Check, DONE_ONLY, Evaluation, LessonStep, MatrixAnswer, Proof, Record, TOO_LATE, Task};

/// The learner must measure each fault under at least this many strategies.
const MIN_RESULTS: usize = 5;
/// The time within which B must get the row lock after the holder is disconnected. Only checked in the run with an idle
/// timeout.
const MAX_TAKEOVER_US: u64 = 4_000_000;

pub(super) const STEP: LessonStep = LessonStep {
    number: 6,
    minutes: 7,
    text: include_str!("text.md"),
    scripts: &[
        ("claim-by-hand", include_str!("claim-by-hand.toml")),
        ("meet", include_str!("meet.toml")),
        ("race-both", include_str!("meet.toml")),
        ("race-after", include_str!("race-after.toml")),
        ("race-before", include_str!("../step5/holder-dies.toml")),
        ("quorum-of-three", include_str!("quorum-of-three.toml")),
        ("quorum-of-four", include_str!("quorum-of-four.toml")),
        ("pause-while-acquiring", include_str!("pause-while-acquiring.toml")),
        ("row-lock-cut", include_str!("row-lock-cut.toml")),
    ],
    tasks: TASKS,
    required: &["f", "g", "h", "p"],
    formerly_required: &[&["a", "b", "c", "d"], &["e", "f"]],
    scenes: scenes::SCENES,
};

const TASKS: &[Task] = &[
    Task { id: "a", marks: &["one", "two", "three"], hints: &["no-race", "too-few"], check: Check::Matrix(races) },
    Task {
        id: "b",
        marks: &["three", "four"],
        hints: &["not-fired", "no-loss", "paused", "other-nodes", "under-way", "next"],
        check: Check::Log(node_loses_key),
    },
    Task {
        id: "c",
        marks: &["acquiring", "holding"],
        hints: &["not-fired", "not-paused", "short", "under-way", "next"],
        check: Check::Log(pause_past_lease),
    },
    Task {
        id: "d",
        marks: &["unbounded", "bounded"],
        hints: &["not-fired", "not-cut", "nobody-waits", "not-healed", "next"],
        check: Check::Log(cut_row_lock),
    },
    Task::of_scenes("e", &["lease", "claim", "key", "node"]),
    Task::of_scenes("f", &["race", "earlier"]),
    Task::of_scenes("g", &["calm"]),
    Task { id: "h", marks: DONE_ONLY, hints: &["under-way", TOO_LATE], check: Check::Log(both_try_to_claim) },
    Task::of_puzzle("p", "forgetful-node"),
];

/// Checks that the learner ran three faults of the matrix, each against at least [`MIN_RESULTS`] strategies.
fn races(cells: &[MatrixAnswer]) -> Evaluation {
    let mut scripts: Vec<&str> = cells.iter().map(|cell| cell.script.as_str()).collect();
    scripts.sort_unstable();
    scripts.dedup();
    let is_measured = |script: &&&str| {
        let lines =
            cells.iter().filter(|cell| cell.script == **script && cell.guard == "none" && cell.covered.is_some());
        lines.map(|cell| &cell.strategy).collect::<std::collections::BTreeSet<_>>().len() >= MIN_RESULTS
    };
    let raced = scripts.iter().filter(is_measured).count();
    let marks = ["one", "two", "three"].into_iter().take(raced);
    let hint = (raced < 3).then_some(if raced == 0 { "no-race" } else { "too-few" });
    Evaluation { proved: marks.map(|mark| Proof::new(mark, 0)).collect(), hint }
}

/// Checks that both replicas read the slot's row while it was due, and that both then tried to claim it.
fn both_try_to_claim(record: &Record) -> Evaluation {
    let answers = |name: CommandName| -> Vec<u64> {
        let answer =
            |attempt: &AttemptRecord| attempt.commands(name).find_map(|one| Some(one.answered.as_ref()?.1.seq));
        record.newest().into_iter().filter_map(answer).collect()
    };
    let looks = answers(CommandName::Look);
    match answers(CommandName::Acquire)[..] {
        [one, other] => Evaluation::proves(super::DONE, one.max(other)),
        [claim] if looks.iter().filter(|look| **look < claim).count() < 2 => Evaluation::hint(TOO_LATE),
        _ => Evaluation::hint("under-way"),
    }
}

/// Returns the Redis nodes that lost their data or had a clock jump while A was in its critical section.
fn lost_nodes<'a>(record: &'a Record, a: &'a AttemptRecord) -> impl Iterator<Item = Endpoint> + 'a {
    let inside = move |span: &&Span| {
        let (entered, left) = (a.entered.map(|at| at.at_us), a.left.map_or(u64::MAX, |at| at.at_us));
        entered.is_some_and(|entered| entered <= span.began.at_us) && span.began.at_us < left
    };
    record.faults.iter().filter(inside).filter_map(|span| match &span.what {
        Fault::Kill { process: ProcessName::Store(node) } | Fault::NodeClock { node, .. } => Some(*node),
        _ => None,
    })
}

/// The replica's attempt at the newest slot.
fn attempt_of<'a>(record: &'a Record, replica: &str) -> Option<&'a AttemptRecord> {
    record.newest().into_iter().find(|attempt| attempt.replica == replica)
}

/// Checks a run in which a Redis node loses A's key. If A had locked only three nodes, B must get the lock. If A had
/// locked four, B must not get it.
fn node_loses_key(record: &Record) -> Evaluation {
    let (Some(a), Some(b)) = (attempt_of(record, "A"), attempt_of(record, "B")) else {
        return Evaluation::hint("not-fired");
    };
    let nodes = a.granted.as_ref().map_or(&[][..], |grant| &grant.nodes);
    let lost: Vec<Endpoint> = lost_nodes(record, a).collect();
    if lost.is_empty() {
        return Evaluation::hint("no-loss");
    }
    if record.faults.iter().any(|span| matches!(&span.what, Fault::Pause { process: ProcessName::Replica(_) })) {
        return Evaluation::hint("paused");
    }
    if lost.len() != 1 || !nodes.contains(&lost[0]) || !a.is_under("redlock") || !b.is_under("redlock") {
        return Evaluation::hint("other-nodes");
    }
    let left = a.left.map_or(u64::MAX, |at| at.at_us);
    let granted = b.granted.as_ref().filter(|grant| grant.at.at_us < left).map(|grant| grant.at.seq);
    match (nodes.len(), granted, b.finished) {
        (3, Some(event), _) => Evaluation::proves("three", event),
        (4, None, Some((_, at))) => Evaluation::proves("four", at.seq),
        (3 | 4, None, None) => Evaluation::hint("under-way"),
        _ => Evaluation::hint("next"),
    }
}

/// Checks that A stayed paused until its lease expired. The task needs two runs: one pauses A during the acquisition,
/// the other while A holds the lock.
fn pause_past_lease(record: &Record) -> Evaluation {
    let Some(a) = attempt_of(record, "A").filter(|a| a.is_under("redlock")) else {
        return Evaluation::hint("not-fired");
    };
    let paused =
        |span: &&Span| matches!(&span.what, Fault::Pause { process: ProcessName::Replica(name) } if name == "A");
    let Some(pause) = record.faults.iter().find(paused) else { return Evaluation::hint("not-paused") };
    let Some(ended) = pause.ended else { return Evaluation::hint("under-way") };
    // Measure from A's lock request, because the lease starts there, shortly before the pause. The lease can therefore
    // expire even during a pause that is shorter than the lease.
    let requests = a.commands(CommandName::Acquire).filter_map(|command| command.sent).map(|at| at.at_us);
    let asked = requests.filter(|asked| *asked < pause.began.at_us).max();
    if ended.at_us < asked.unwrap_or(pause.began.at_us) + a.setup.lease_ms * 1000 {
        return Evaluation::hint("short");
    }
    let Some((_, end)) = a.finished else { return Evaluation::hint("under-way") };
    let asking = asked.is_some()
        && a.commands(CommandName::Acquire)
            .all(|command| command.answered.as_ref().is_none_or(|(_, at)| at.at_us > pause.began.at_us));
    let passed = a
        .commands(CommandName::Acquire)
        .filter(|command| command.passed.is_some_and(|at| at.at_us < ended.at_us))
        .count();
    if asking && passed >= 3 && a.entered.is_none() {
        return Evaluation::proves("acquiring", end.seq);
    }
    let holding = a.entered.is_some_and(|at| at.at_us < pause.began.at_us);
    match record.overlaps().first() {
        Some(finding) if holding => Evaluation::proves("holding", record.shown_at(finding)),
        _ => Evaluation::hint("next"),
    }
}

/// Checks that A was cut off from Postgres while B waited for A's row lock. The task needs one run with an idle timeout
/// and one without.
fn cut_row_lock(record: &Record) -> Evaluation {
    let (Some(a), b) = (attempt_of(record, "A"), attempt_of(record, "B")) else { return Evaluation::hint("not-fired") };
    let setup = record.setup_of([Some(a), b].into_iter().flatten());
    let Some(strategy) = setup.map(|setup| &setup.strategy).filter(|name| name.strategy == "pg-row-lock") else {
        return Evaluation::hint("not-fired");
    };
    let cut =
        |span: &&Span| matches!(&span.what, Fault::Cut { replica, endpoint: Endpoint::Postgres } if replica == "A");
    let inside = |at_us: u64| {
        a.entered.is_some_and(|entered| entered.at_us < at_us) && a.left.is_none_or(|left| left.at_us > at_us)
    };
    let Some(cut) = record.faults.iter().find(cut).filter(|span| inside(span.began.at_us)) else {
        return Evaluation::hint("not-cut");
    };
    let Some(b) = b else { return Evaluation::hint("nobody-waits") };
    let granted = b.granted.as_ref().map(|grant| grant.at);
    match (strategy.variant.as_deref(), granted, cut.ended) {
        (None, Some(granted), _)
            if granted.at_us > cut.began.at_us && granted.at_us <= cut.began.at_us + MAX_TAKEOVER_US =>
        {
            Evaluation::proves("bounded", granted.seq)
        }
        (Some("no-bound"), granted, Some(healed)) if granted.is_none_or(|at| at.at_us > healed.at_us) => {
            match b.finished.filter(|_| granted.is_none()) {
                Some((_, end)) => Evaluation::proves("unbounded", end.seq),
                None => Evaluation::proves("unbounded", healed.seq),
            }
        }
        (Some("no-bound"), None, None) => Evaluation::hint("not-healed"),
        _ => Evaluation::hint("next"),
    }
}
