//! Makes frames from faults. A link that holds messages back gets no frame until a message is stuck on it.

use locks::event::{Fault, ProcessName, ProcessState};
use locks::ids::Endpoint;

use super::Director;
use crate::{Change, Health, Node, Replica};

impl Director {
    pub(super) fn begin_fault(&mut self, number: u32, fault: &Fault) {
        self.wires.begin_fault(number, fault);
        match fault {
            Fault::Kill { process: ProcessName::Replica(name) } => {
                let replica = self.replica(name);
                replica.health = Health::Crashed;
                replica.is_running = false;
                replica.next = None;
                self.wires.forget(name);
                self.begin_frame(Change::Crashed, Some(name), None);
            }
            Fault::Kill { process: ProcessName::Store(store) }
            | Fault::Restart { process: ProcessName::Store(store) } => {
                match self.node(*store) {
                    Some(node) => {
                        let forgot = node.tenant.take().map(|tenant| tenant.replica);
                        *node = Node { is_down: true, forgot, ..Node::default() };
                    }
                    None => self.now.store.is_down = true,
                }
                self.begin_frame(Change::StoreDown(*store), None, None);
            }
            Fault::Cut { endpoint: Endpoint::PostgresReplica | Endpoint::RedisReplica(_), .. } => {}
            Fault::Cut { replica, endpoint } => {
                self.replica(replica).cut_from.push(*endpoint);
                self.join_frame(Change::Cut, replica, None);
            }
            Fault::Failover { .. } => self.begin_frame(Change::FailedOver, None, None),
            _ => {}
        }
    }

    pub(super) fn end_fault(&mut self, number: u32, fault: &Fault) {
        let late = self.wires.end_fault(number);
        match fault {
            Fault::Kill { process: ProcessName::Store(store) }
            | Fault::Restart { process: ProcessName::Store(store) } => {
                match self.node(*store) {
                    Some(node) => node.is_down = false,
                    None => self.now.store.is_down = false,
                }
                self.begin_frame(Change::StoreBack(*store), None, None);
            }
            Fault::Cut { endpoint: Endpoint::PostgresReplica | Endpoint::RedisReplica(_), .. } => {}
            Fault::Cut { replica, endpoint } => {
                self.replica(replica).cut_from.retain(|other| other != endpoint);
                self.join_frame(Change::Healed, replica, late);
            }
            Fault::Hold { replica, .. } if late.is_some() => self.join_frame(Change::ArrivesLate, replica, late),
            _ => {}
        }
    }

    /// An exit alone changes nothing, because all processes exit when the run ends. Only a kill is a crash.
    pub(super) fn change_process(&mut self, process: &ProcessName, state: ProcessState) {
        let ProcessName::Replica(name) = process else { return };
        let since_ms = self.now.time_ms;
        let replica = self.replica(name);
        let change = match (state, replica.health) {
            (ProcessState::Stopped, Health::Up) => {
                replica.health = Health::Paused { since_ms };
                Change::Paused
            }
            (ProcessState::Continued, Health::Paused { .. }) => {
                replica.health = Health::Up;
                Change::Resumed
            }
            (ProcessState::Started, Health::Crashed) => {
                *replica = Replica { name: name.clone(), ..Replica::default() };
                Change::Restarted
            }
            _ => return,
        };
        self.begin_frame(change, Some(name), None);
    }

    /// The node of a quorum lock, or `None` if the lock has a single store.
    fn node(&mut self, store: Endpoint) -> Option<&mut Node> {
        let Endpoint::Redis(number) = store else { return None };
        self.now.store.nodes.get_mut(usize::from(number).checked_sub(1)?)
    }
}
