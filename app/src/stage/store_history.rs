//! What has happened to the store during this tick. Its row or key alone would not tell why it now looks as it does.

use domain::event::{Fault, ProcessName};
use domain::ids::Endpoint;
use film::{ClaimState, Frame, StageConfig, StoreKind, WorkloadKind, time_of_day};

/// An icon's name, and a few words.
type HistoryLine = (&'static str, String);

/// The one thing that matters most. The timeline has the rest.
pub(super) fn line(config: &StageConfig, frame: &Frame) -> Option<HistoryLine> {
    let store = &frame.store;
    let endpoint = config.stores.first().copied().unwrap_or(Endpoint::Postgres);
    if config.stores.len() <= 1 && frame.is_down(endpoint) {
        return Some(("power", "It is down".to_owned()));
    }
    if config.stores.len() <= 1 && frame.is_frozen(endpoint) {
        return Some(("snow", "It is paused".to_owned()));
    }
    if frame.faults.iter().filter_map(film::link_of).any(|(_, to)| to.primary() == Some(endpoint)) {
        return Some(("cut", "Its standby falls behind".to_owned()));
    }
    if store.claims.last().is_some_and(|claim| claim.state() == ClaimState::Doubtful) {
        return Some(("help", "Doubtful: a person has to ask the bank".to_owned()));
    }
    if let Some((releaser, owner)) = &store.foreign_release {
        return Some(("open", format!("{releaser}’s release freed {owner}’s lock")));
    }
    if let Some(owner) = &store.lost_session {
        return Some(("open", format!("{owner}’s lock ended with its session")));
    }
    if let Some(line) = frame.past_faults.iter().rev().find_map(|fault| line_for_fault(config, frame, fault)) {
        return Some(line);
    }
    if let Some(previous_holder) = store.overwritten.as_ref().filter(|_| config.store == StoreKind::PlainKey) {
        return Some((
            "open",
            format!("{}’s owner token {} was overwritten", previous_holder.replica, previous_holder.token),
        ));
    }
    let (owner, at_ms) = store.expired.as_ref()?;
    let expired_thing = if config.store == StoreKind::Claim { "claim" } else { "lease" };
    let time_suffix =
        if config.workload == WorkloadKind::Calls { String::new() } else { format!(" at {}", time_of_day(*at_ms)) };
    Some(("clock", format!("{owner}’s {expired_thing} expired{time_suffix}")))
}

fn line_for_fault(config: &StageConfig, frame: &Frame, fault: &Fault) -> Option<HistoryLine> {
    let (store, icon, event_text) = match fault {
        Fault::Kill { process: ProcessName::Store(Endpoint::Redis(_)) } if !frame.store.nodes.is_empty() => {
            return restarted_nodes(frame);
        }
        Fault::Kill { process: ProcessName::Store(store @ Endpoint::Redis(_)) } => {
            (*store, "power", "restarted, and lost its keys")
        }
        Fault::Kill { process: ProcessName::Store(store) } | Fault::Restart { process: ProcessName::Store(store) } => {
            let event_text = match config.store {
                StoreKind::LeaseRow | StoreKind::Claim => "restarted, and kept its rows",
                _ => "restarted",
            };
            (*store, "power", event_text)
        }
        Fault::Pause { process: ProcessName::Store(store) } => (*store, "snow", "was paused"),
        Fault::Failover { node } => (*node, "redo", "failed over to its standby"),
        Fault::NodeClock { node, .. } => (*node, "clock", "had a clock jump"),
        Fault::Terminate { replica, .. } if config.stores.contains(&Endpoint::Postgres) => {
            return Some(("cut", format!("It ended {replica}’s sessions")));
        }
        // The wire to a node has no room to say so beside a message.
        Fault::Cut { replica, endpoint: Endpoint::Redis(_) } if !frame.store.nodes.is_empty() => {
            return Some(("cut", format!("{replica} was cut off for a while")));
        }
        _ => return None,
    };
    let name = match store {
        _ if !config.stores.contains(&store) || frame.is_down(store) => return None,
        _ if config.stores.len() == 1 => "It".to_owned(),
        Endpoint::Redis(number) if !frame.store.nodes.is_empty() => format!("Node {number}"),
        _ => film::endpoint_title(store).to_owned(),
    };
    Some((icon, format!("{name} {event_text}")))
}

/// Names the nodes that have lost a key in their restart, or else those that had none to lose.
fn restarted_nodes(frame: &Frame) -> Option<HistoryLine> {
    let has_restarted = |number: u8| {
        let store = Endpoint::Redis(number);
        frame.past_faults.contains(&Fault::Kill { process: ProcessName::Store(store) }) && !frame.is_down(store)
    };
    let restarted = || (1..).zip(&frame.store.nodes).filter(|(number, _)| has_restarted(*number));
    let has_loss = restarted().any(|(_, node)| node.lost_key_of.is_some());
    let numbers: Vec<String> = restarted()
        .filter(|(_, node)| node.lost_key_of.is_some() == has_loss)
        .map(|(number, _)| number.to_string())
        .collect();
    let text = match numbers.as_slice() {
        [] => return None,
        [number] if has_loss => format!("Node {number} restarted, and lost its key"),
        [number] => format!("Node {number} was down"),
        numbers if has_loss => format!("Nodes {} lost their keys", numbers.join(", ")),
        numbers => format!("Nodes {} were down", numbers.join(", ")),
    };
    Some(("power", text))
}

#[cfg(test)]
mod tests {
    use domain::setup::Setup;

    use super::*;

    #[test]
    fn a_store_says_what_its_restart_has_left() {
        let past_faults = vec![
            Fault::Kill { process: ProcessName::Store(Endpoint::Redis(1)) },
            Fault::Restart { process: ProcessName::Store(Endpoint::Postgres) },
        ];
        let frame = Frame { past_faults, ..Frame::default() };
        for (strategy, words) in [
            ("redis-set-nx", "It restarted, and lost its keys"),
            ("pg-lease", "It restarted, and kept its rows"),
            ("pg-row-lock", "It restarted"),
        ] {
            let config = StageConfig::of(&Setup { strategy: strategy.into(), ..Setup::by_hand() });
            assert_eq!(line(&config, &frame), Some(("power", words.to_owned())));
        }
    }
}
