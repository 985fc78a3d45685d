//! What has happened to the store during this tick. Its row or key alone would not tell why it now looks as it does.

use domain::event::{Fault, ProcessName};
use domain::ids::Endpoint;
use film::{Cast, ClaimState, Frame, Scenery, StoreKind, time_of_day};
use leptos::prelude::*;

use crate::ui::icons::Icon;
use crate::ui::reactive;

/// The card has room for this many lines.
const LINES: usize = 2;

/// An icon's name, and a few words.
type Line = (&'static str, String);

pub(crate) fn view(lines: Memo<Vec<Line>>) -> AnyView {
    let line = |(name, text): Line| view! { <p class="st-past"><Icon name />{text}</p> };
    reactive(move || lines.get().into_iter().map(line).collect_view())
}

pub(crate) fn lines(scenery: &Scenery, frame: &Frame) -> Vec<Line> {
    let store = &frame.store;
    let mut lines = Vec::new();
    if store.claims.last().is_some_and(|claim| claim.state() == ClaimState::Doubtful) {
        lines.push(("help", "Doubtful: it may have been paid".to_owned()));
    } else if let Some((owner, at_ms)) = &store.expired {
        let what = if scenery.store == StoreKind::Claim { "claim" } else { "lease" };
        let when = if scenery.cast == Cast::Calls { String::new() } else { format!(" at {}", time_of_day(*at_ms)) };
        lines.push(("clock", format!("{owner}’s {what} expired{when}")));
    }
    lines.extend(frame.past_faults.iter().rev().find_map(|fault| of_fault(scenery, frame, fault)));
    if let Some(owner) = &store.lost_session {
        lines.push(("open", format!("{owner}’s lock ended with its session")));
    }
    if let Some((releaser, owner)) = &store.foreign_release {
        lines.push(("open", format!("{releaser}’s release freed {owner}’s lock")));
    }
    lines.split_off(lines.len().saturating_sub(LINES))
}

fn of_fault(scenery: &Scenery, frame: &Frame, fault: &Fault) -> Option<Line> {
    let (store, icon, what) = match fault {
        Fault::Kill { process: ProcessName::Store(Endpoint::Redis(_)) } if !frame.store.nodes.is_empty() => {
            return restarted_nodes(frame);
        }
        Fault::Kill { process: ProcessName::Store(store @ Endpoint::Redis(_)) } => {
            (*store, "power", "restarted, and lost its keys")
        }
        Fault::Kill { process: ProcessName::Store(store) } | Fault::Restart { process: ProcessName::Store(store) } => {
            let what = match scenery.store {
                StoreKind::LeaseRow | StoreKind::Claim => "restarted, and kept its rows",
                _ => "restarted",
            };
            (*store, "power", what)
        }
        Fault::Pause { process: ProcessName::Store(store) } => (*store, "snow", "was paused"),
        Fault::Failover { node } => (*node, "redo", "failed over to its standby"),
        Fault::NodeClock { node, .. } => (*node, "clock", "had a clock jump"),
        Fault::Terminate { replica, .. } if scenery.stores.contains(&Endpoint::Postgres) => {
            return Some(("cut", format!("It ended {replica}’s sessions")));
        }
        // The wire to a node has no room to say so beside a message.
        Fault::Cut { replica, endpoint: Endpoint::Redis(_) } if !frame.store.nodes.is_empty() => {
            return Some(("cut", format!("{replica} was cut off for a while")));
        }
        _ => return None,
    };
    let name = match store {
        _ if !scenery.stores.contains(&store) || frame.is_down(store) => return None,
        _ if scenery.stores.len() == 1 => "It".to_owned(),
        Endpoint::Redis(number) if !frame.store.nodes.is_empty() => format!("Node {number}"),
        _ => film::endpoint_title(store).to_owned(),
    };
    Some((icon, format!("{name} {what}")))
}

/// Names the nodes that have lost a key in their restart, or else those that had none to lose.
fn restarted_nodes(frame: &Frame) -> Option<Line> {
    let is_back = |number: u8| {
        let store = Endpoint::Redis(number);
        frame.past_faults.contains(&Fault::Kill { process: ProcessName::Store(store) }) && !frame.is_down(store)
    };
    let back = || (1..).zip(&frame.store.nodes).filter(|(number, _)| is_back(*number));
    let has_loss = back().any(|(_, node)| node.forgot.is_some());
    let numbers: Vec<String> =
        back().filter(|(_, node)| node.forgot.is_some() == has_loss).map(|(number, _)| number.to_string()).collect();
    let text = match numbers.as_slice() {
        [] => return None,
        [one] if has_loss => format!("Node {one} restarted, and lost its key"),
        [one] => format!("Node {one} was down"),
        all if has_loss => format!("Nodes {} lost their keys", all.join(", ")),
        all => format!("Nodes {} were down", all.join(", ")),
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
            let scenery = Scenery::of(&Setup { strategy: strategy.into(), ..Setup::by_hand() });
            assert_eq!(lines(&scenery, &frame), [("power", words.to_owned())]);
        }
    }
}
