//! Says what a test has tried and what it has not, so that "no finding" is not read as more than it is.

use domain::action::StoreError;
use domain::ids::Endpoint;
use domain::strategy::own::AdapterProfile;
use lock_rules::lasting::LastingCondition;
use lock_rules::transcript::FaultKind;
use testers::lock_test::{LockTestResults, Options, RunSource};

/// What the protocol has no words for, and the faults that the test never plays.
const NEVER_TESTED: [&str; 4] = [
    "threads that share a lock object, and acquiring a lock that the process holds already",
    "a wait without a time limit",
    "clocks that differ or jump",
    "a paused process, and a store that restarts or fails over; `aegis matrix` tries these",
];

pub(super) fn tried(options: &Options, results: &LockTestResults) -> Vec<String> {
    let mut lines = vec![counted(results.runs, "scripted run", "scripted runs")];
    if results.histories > 0 {
        let histories = counted(results.histories, "generated history", "generated histories");
        lines.push(format!("{histories} (--seed {} --budget {})", options.seed, options.budget.as_secs()));
    }
    let names = counted(results.names, "lock name", "lock names");
    lines.push(format!("{} in all, on up to {names} in one run", counted(results.calls, "call", "calls")));
    if !results.faults.is_empty() {
        let faults = results.faults.iter().map(|(kind, count)| format!("{} {count}", kind.name()));
        lines.push(format!("faults that struck: {}", Vec::from_iter(faults).join(", ")));
    }
    if !results.conditions.is_empty() {
        let names: Vec<_> = results.conditions.iter().map(|condition| condition.name()).collect();
        lines.push(format!("conditions of ten leases: {}", names.join(", ")));
    }
    if results.restarts > 0 {
        let restarts = counted(results.restarts, "restart", "restarts");
        lines.push(format!("{restarts} of an adapter that did not reconnect after a reset; a lock need not reconnect"));
    }
    lines
}

pub(super) fn not_tried(profile: &AdapterProfile, options: &Options, results: &LockTestResults) -> Vec<String> {
    let mut lines = Vec::new();
    if options.only == Some(RunSource::History) {
        lines.push("a scripted strike at each request".to_owned());
    }
    if results.histories == 0 {
        lines.push("generated histories".to_owned());
    }
    if results.missed > 0 {
        lines.push(format!("{} whose request the library did not send", counted(results.missed, "strike", "strikes")));
    }
    let is_untried = |kind: &FaultKind| can_strike(*kind, profile) && !results.faults.contains_key(kind);
    let untried_faults: Vec<_> = FaultKind::ALL.into_iter().filter(is_untried).map(name_with_condition).collect();
    if !untried_faults.is_empty() {
        lines.push(format!("faults that never struck: {}", untried_faults.join(", ")));
    }
    let is_missing = |condition: &LastingCondition| {
        condition.is_possible_on(profile.info().uses) && !results.conditions.contains(condition)
    };
    let untried_conditions: Vec<_> =
        LastingCondition::ALL.into_iter().filter(is_missing).map(LastingCondition::name).collect();
    if !untried_conditions.is_empty() {
        lines.push(format!("conditions of ten leases: {}", untried_conditions.join(", ")));
    }
    if !can_strike(FaultKind::ErrorReply, profile) {
        lines.push("error replies, which the test has only for Redis and Postgres".to_owned());
    }
    if !profile.can_cancel {
        lines.push(r#"cancelled calls, because the answer to hello lacks "cancel":true"#.to_owned());
    }
    if !profile.several_locks {
        lines.push(r#"two locks in one process, because the answer to hello lacks "several_locks":true"#.to_owned());
    }
    lines.extend(NEVER_TESTED.map(str::to_owned));
    lines
}

fn name_with_condition(kind: FaultKind) -> String {
    match kind {
        FaultKind::ScriptsForgotten => format!("{} (only for a lock that sends EVALSHA)", kind.name()),
        _ => kind.name().to_owned(),
    }
}

fn can_strike(kind: FaultKind, profile: &AdapterProfile) -> bool {
    match kind {
        FaultKind::Cancel => profile.can_cancel,
        FaultKind::ErrorReply => profile.uses.iter().any(|store| !StoreError::of(*store).is_empty()),
        FaultKind::ScriptsForgotten => profile.uses.contains(&Endpoint::Redis(1)),
        _ => true,
    }
}

pub(super) fn counted(count: usize, singular: &str, plural: &str) -> String {
    format!("{count} {}", if count == 1 { singular } else { plural })
}
