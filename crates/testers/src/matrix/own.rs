//! Adapts the matrix scripts to user-supplied locks ("own locks"). The lab does not know which commands or tables such
//! a lock uses, so the adapted scripts wait for network traffic instead.

use std::sync::Arc;

use domain::action::{Action, NodeAction, PostgresAction};
use domain::event::{Event, Kind, Reply};
use domain::guard::Guard;
use domain::strategy::StrategyInfo;
use domain::strategy::own::{AdapterProfile, INFO};
use scenario::{Scenario, Step};

use super::faults::{LockLocation, script};

/// Extra time for each `advance` step, so that a hanging adapter is detected before the step times out.
const EXTRA_LIMIT_MS: u64 = 20_000;

/// Returns the scripts that replace a fault's usual one, if `info` describes a user-supplied lock. The lock must
/// withstand all of them.
pub(super) fn scripts(fault: &str, info: &StrategyInfo) -> Option<&'static [&'static str]> {
    let is_quorum = LockLocation::of(info) == LockLocation::Quorum;
    Some(match fault {
        _ if info.name != INFO.name => return None,
        "two-at-once" => &[script!("two-at-once"), script!("two-at-once.own"), script!("two-at-once.own-first")],
        "pause-while-acquiring" => &[script!("pause-while-acquiring.own"), script!("pause-while-acquiring.own-reply")],
        "late-effect" => &[script!("late-effect.own")],
        "lost-reply-to-acquire" => &[
            script!("lost-reply-to-acquire.own-reset"),
            script!("lost-reply-to-acquire.own-first"),
            script!("lost-reply-to-acquire.own"),
        ],
        "lost-reply-to-release" => &[script!("lost-reply-to-release.own")],
        "node-memory-loss" if is_quorum => &[script!("node-memory-loss.own-quorum")],
        "clock-jump" if is_quorum => &[script!("clock-jump.own-quorum")],
        _ => return None,
    })
}

/// Why the lab cannot measure a user-supplied lock with this scenario, or `None` if it can.
pub(super) fn obstacle(scenario: &Scenario, profile: &AdapterProfile) -> Option<&'static str> {
    if scenario.setup.guard.iter().copied().any(Guard::needs_epoch) && !profile.has_fence {
        return Some("this check needs fencing tokens, but the adapter reports no fence");
    }
    let shifts_a_clock = scenario.setup.replica.values().any(|replica| replica.clock_shift_ms.is_some());
    shifts_a_clock.then_some("this fault shifts a replica's clock, which the lab cannot do for a user-supplied lock")
}

pub(super) fn adapt(scenario: &mut Scenario) {
    // Keep only the first schedule. The scenarios use no other, and each one costs an adapter process per replica.
    scenario.setup.schedules = domain::catalog::defaults()[..1].to_vec();
    for mut step in std::mem::take(&mut scenario.steps) {
        if let Action::Advance(advance) = &mut step.action {
            advance.limit_ms += EXTRA_LIMIT_MS;
        }
        let breaks_connections = matches!(
            step.action,
            Action::Node(NodeAction::Start(_) | NodeAction::Wipe(_))
                | Action::Failover(_)
                | Action::Postgres(PostgresAction::Restart)
        );
        scenario.steps.push(step);
        // Restart replica B, so that it reconnects to the store. Otherwise B could fail on a dead connection, which
        // would look as if the lock had kept it out.
        if breaks_connections {
            scenario.steps.extend(
                [Action::Kill, Action::Start].map(|action| Step { span: 0..0, action: action(vec!["B".to_owned()]) }),
            );
        }
    }
}

/// Whether an adapter failed before the first fault. If so, the other replica may have had no competitor for the lock,
/// and the run does not show how the lock handles the fault.
pub(super) fn failed_without_fault(events: &[Arc<Event>]) -> bool {
    let mut healthy = events.iter().take_while(|event| !matches!(event.kind, Kind::FaultBegan { .. }));
    healthy.any(|event| matches!(event.kind, Kind::AdapterFailed { .. }))
}

/// Whether the script timed out waiting for an adapter before the first fault, but the adapter answered later. The
/// remaining steps then ran out of order, so the run is inconclusive.
pub(super) fn was_only_slow(events: &[Arc<Event>]) -> bool {
    let healthy = events.iter().take_while(|event| !matches!(event.kind, Kind::FaultBegan { .. }));
    healthy.enumerate().any(|(index, event)| {
        let Kind::AdapterFailed { name, hangs: true, .. } = &event.kind else { return false };
        events[index..].iter().any(|later| match &later.kind {
            Kind::Answered { attempt: Some(attempt), reply: Reply::Adapter { .. }, .. } => {
                attempt.replica == *name && attempt.incarnation == 1
            }
            _ => false,
        })
    })
}
