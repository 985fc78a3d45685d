//! Strikes at each store request of an adapter's call. The lab cannot know which request checks, takes or frees a lock,
//! so it counts them in a run without faults, and then plays the script once for each.
//!
//! A script asks for this with `nth` in its `hold` step, which comes when A waits at the gate before the call.

use std::collections::BTreeMap;
use std::sync::Arc;

use domain::action::{Action, Advance, Direction};
use domain::event::{Event, Kind, Reply, Source};
use domain::ids::Gate;
use domain::strategy::own;
use scenario::{Scenario, Step};

/// The most requests of one call at which the matrix strikes.
pub(super) const MAX_STRUCK_REQUESTS: u64 = 20;
const FINISH_TIMEOUT_MS: u64 = 35_000;

fn is_numbered_hold(step: &Step) -> bool {
    matches!(step.action, Action::Hold { nth: Some(_), .. })
}

pub(super) fn strikes_at_each_request(scenario: &Scenario) -> bool {
    scenario.steps.iter().any(is_numbered_hold)
}

/// The script up to its fault, followed by the undisturbed rest of A's attempt.
pub(super) fn baseline_scenario(scenario: &Scenario) -> Scenario {
    let mut steps: Vec<Step> = scenario.steps.iter().take_while(|step| !is_numbered_hold(step)).cloned().collect();
    let limit_ms = FINISH_TIMEOUT_MS + scenario.setup.of_replica("A").work_ms;
    let finish = Advance { replica: vec!["A".to_owned()], until: Some(Gate::Done), limit_ms };
    steps.push(Step { span: 0..0, action: Action::Advance(finish) });
    Scenario { steps, ..scenario.clone() }
}

/// Counts the requests of the first call in a baseline run's last step. With several nodes, the busiest one counts.
pub(super) fn count(events: &[Arc<Event>]) -> u64 {
    let mut sorted: Vec<&Event> = events.iter().map(Arc::as_ref).collect();
    sorted.sort_by(|one, other| one.order().cmp(&other.order()));
    let last_step = sorted.iter().rposition(|event| matches!(event.kind, Kind::StepBegan { .. })).unwrap_or(0);
    let begins_call =
        |event: &Event| matches!(&event.kind, Kind::Sent { command, .. } if own::is_session(&command.session));
    let ends_call = |event: &Event| matches!(event.kind, Kind::Answered { reply: Reply::Adapter { .. }, .. });
    let mut count_by_endpoint = BTreeMap::new();
    for event in
        sorted[last_step..].iter().skip_while(|event| !begins_call(event)).take_while(|event| !ends_call(event))
    {
        if let (Kind::AdapterTraffic { direction: Direction::Request, .. }, Source::Link { replica, endpoint }) =
            (&event.kind, &event.source)
            && replica == "A"
        {
            *count_by_endpoint.entry(*endpoint).or_insert(0) += 1;
        }
    }
    count_by_endpoint.into_values().max().unwrap_or(0)
}

/// Whether A's call ended before the request at which the fault was to strike. A library that connects in the
/// background may send its handshake inside the first call in one run, and before it in the next.
pub(super) fn call_was_shorter(events: &[Arc<Event>]) -> bool {
    let mut in_fault = events.iter().skip_while(|event| !matches!(event.kind, Kind::FaultBegan { .. }));
    in_fault.any(|event| matches!(event.kind, Kind::Answered { reply: Reply::Adapter { .. }, .. }))
        && !events.iter().any(|event| matches!(event.kind, Kind::AdapterTraffic { is_held: true, .. }))
}

/// The script with its fault at request `number`, counted from 1.
pub(super) fn with_fault_at_request(scenario: &Scenario, number: u64) -> Scenario {
    let mut scenario = scenario.clone();
    for step in &mut scenario.steps {
        if let Action::Hold { nth: Some(nth), .. } = &mut step.action {
            *nth = number;
        }
    }
    scenario
}

#[cfg(test)]
mod tests {
    use domain::event::{CommandName, Fault};
    use domain::ids::{CommandId, Endpoint};

    use super::*;

    fn event(kind: Kind) -> Arc<Event> {
        Arc::new(Event { seq: 1, at_us: 1, until_us: None, source: Source::Runner, kind })
    }

    #[test]
    fn call_is_shorter_only_if_it_ends_during_the_hold_and_nothing_was_held() {
        let direction = Direction::Request;
        let what = Fault::Hold { replica: "A".to_owned(), endpoint: Endpoint::Postgres, direction };
        let hold = event(Kind::FaultBegan { fault: 1, what });
        let held = event(Kind::AdapterTraffic { connection: 1, nth: 1, direction, text: String::new(), is_held: true });
        let answer = event(Kind::Answered {
            attempt: None,
            lock: String::new(),
            command: CommandId(1),
            name: CommandName::Acquire.into(),
            reply: Reply::Adapter { line: String::new(), valid_until: None },
            took_us: 1,
        });
        assert!(call_was_shorter(&[hold.clone(), answer.clone()]));
        assert!(!call_was_shorter(&[answer.clone(), hold.clone()]), "that answer ended an earlier call");
        assert!(!call_was_shorter(&[hold, held, answer]));
    }
}
