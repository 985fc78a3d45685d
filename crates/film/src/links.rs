//! Describes the network in a lesson animation: which connections are cut, are slow, or hold messages back.

use std::collections::{BTreeMap, BTreeSet};

use locks::action::Direction;
use locks::event::{Fault, Kind};
use locks::ids::Endpoint;

#[derive(Clone, Debug, Default)]
pub(super) struct LinkState {
    /// The active network faults, by fault number. Each is described by a phrase, such as "A cannot reach", and an
    /// endpoint.
    faults: BTreeMap<u32, (String, Endpoint)>,
    was_disturbed: bool,
}

impl LinkState {
    pub(super) fn has_fault(&self) -> bool {
        !self.faults.is_empty()
    }

    pub(super) fn apply(&mut self, kind: &Kind) {
        match kind {
            Kind::FaultBegan { fault, what } => {
                self.faults.extend(describe(what).map(|described| (*fault, described)));
                self.was_disturbed |= !self.faults.is_empty();
            }
            Kind::FaultEnded { fault, .. } => drop(self.faults.remove(fault)),
            _ => {}
        }
    }

    /// Describes the active network faults. Returns `None` if the run has had none so far. If `has_nodes` is set, the
    /// text says "node 2" instead of "the store".
    pub(super) fn lane(&self, has_nodes: bool) -> Option<String> {
        let mut grouped: BTreeMap<&str, BTreeSet<Endpoint>> = BTreeMap::new();
        for (what, endpoint) in self.faults.values() {
            grouped.entry(what).or_default().insert(*endpoint);
        }
        let facts: Vec<String> = grouped.iter().map(|(what, to)| format!("{what} {}", names(to, has_nodes))).collect();
        self.was_disturbed.then(|| if facts.is_empty() { "all links work".to_owned() } else { facts.join(", ") })
    }
}

/// Returns a network fault's description and endpoint, or `None` for other faults.
fn describe(fault: &Fault) -> Option<(String, Endpoint)> {
    Some(match fault {
        Fault::Hold { replica, endpoint, direction: Direction::Request } => {
            (format!("holds back {replica}'s requests to"), *endpoint)
        }
        Fault::Hold { replica, endpoint, direction: Direction::Reply } => {
            (format!("holds back answers to {replica} from"), *endpoint)
        }
        Fault::Cut { replica, endpoint } => (format!("{replica} cannot reach"), *endpoint),
        Fault::Delay { endpoint, .. } => ("delays messages to".to_owned(), *endpoint),
        _ => return None,
    })
}

fn names(endpoints: &BTreeSet<Endpoint>, has_nodes: bool) -> String {
    if has_nodes && (1..=Endpoint::REDIS_NODES).all(|node| endpoints.contains(&Endpoint::Redis(node))) {
        return "all nodes".to_owned();
    }
    let name = |endpoint: &Endpoint| match endpoint {
        Endpoint::Bank => "the bank".to_owned(),
        Endpoint::Redis(node) if has_nodes => format!("node {node}"),
        _ => "the store".to_owned(),
    };
    let mut names: Vec<String> = endpoints.iter().map(name).collect();
    names.dedup();
    names.join(" and ")
}
