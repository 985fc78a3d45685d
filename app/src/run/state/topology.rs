//! The faults that wires, stores and clocks have at present. The menus offer what can change them.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use domain::action::Direction;
use domain::event::{Event, Fault, Kind, ProcessName, ProcessState};
use domain::ids::Endpoint;

use super::replica::Process;

/// The faults of one network link.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Link {
    pub is_cut: bool,
    pub delay_ms: u64,
    pub holds_requests: bool,
    pub holds_replies: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Topology {
    /// By replica and endpoint. A link to a standby begins at its primary, and has that store's name.
    links: BTreeMap<(String, Endpoint), Link>,
    /// The stores that the log has mentioned.
    stores: BTreeMap<Endpoint, Process>,
    /// How far each replica's clock is shifted, in milliseconds.
    clocks: BTreeMap<String, i64>,
    /// Whether the lab manages the stores' processes. Shared external stores log no process events.
    pub has_own_stores: bool,
}

impl Topology {
    pub fn link(&self, replica: &str, endpoint: Endpoint) -> Link {
        self.links.get(&(replica.to_owned(), endpoint)).copied().unwrap_or_default()
    }

    pub fn process(&self, endpoint: Endpoint) -> Process {
        self.stores.get(&endpoint).copied().unwrap_or(Process::Running)
    }

    pub fn standby_of(&self, primary: Endpoint) -> Option<Endpoint> {
        self.stores.keys().copied().find(|store| store.primary() == Some(primary))
    }

    pub fn clock(&self, replica: &str) -> i64 {
        self.clocks.get(replica).copied().unwrap_or_default()
    }

    pub(super) fn push_of_runner(&mut self, event: &Event) {
        match &event.kind {
            Kind::Process { process: ProcessName::Store(endpoint), state, .. } => {
                let process = match state {
                    ProcessState::Started | ProcessState::Continued => Process::Running,
                    ProcessState::Stopped => Process::Stopped,
                    ProcessState::Gone => Process::Dead,
                };
                self.stores.insert(*endpoint, process);
                self.has_own_stores = true;
            }
            Kind::FaultBegan { what, .. } => self.push_fault(what, true),
            Kind::FaultEnded { what, .. } => self.push_fault(what, false),
            _ => {}
        }
    }

    fn push_fault(&mut self, what: &Fault, begins: bool) {
        match what {
            Fault::Cut { replica, endpoint } => self.link_mut(replica, *endpoint).is_cut = begins,
            Fault::Delay { replica, endpoint, ms, .. } => {
                self.link_mut(replica, *endpoint).delay_ms = if begins { *ms } else { 0 };
            }
            Fault::Hold { replica, endpoint, direction } => match direction {
                Direction::Request => self.link_mut(replica, *endpoint).holds_requests = begins,
                Direction::Reply => self.link_mut(replica, *endpoint).holds_replies = begins,
            },
            Fault::Clock { replica, shift_ms } => {
                self.clocks.insert(replica.clone(), if begins { *shift_ms } else { 0 });
            }
            Fault::Kill { process: ProcessName::Store(endpoint) } if !self.has_own_stores => {
                self.stores.insert(*endpoint, if begins { Process::Dead } else { Process::Running });
            }
            _ => {}
        }
    }

    fn link_mut(&mut self, replica: &str, endpoint: Endpoint) -> &mut Link {
        self.links.entry((replica.to_owned(), endpoint)).or_default()
    }
}
