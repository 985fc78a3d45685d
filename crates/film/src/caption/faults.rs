//! The captions of faults.

use domain::action::Direction;
use domain::event::{Fault, ProcessName};
use domain::ids::Endpoint;
use domain::machine::TaskState;
use domain::strategy::Anchor;

use super::{CaptionContext, capitalized, join_names};
use crate::in_flight::link_of;
use crate::short_text::span;
use crate::{StoreKind, WorkloadKind, endpoint_title};

impl CaptionContext<'_> {
    /// The caption of the frame in which a fault begins.
    pub(super) fn fault_start_caption(&self, fault: &Fault) -> String {
        let name = self.name;
        let (near_end, far_end) = self.link_ends();
        capitalized(&match fault {
            Fault::Pause { process: ProcessName::Replica(_) } => self.pause_caption(),
            Fault::Kill { process: ProcessName::Replica(_) } if self.replica.is_draining => {
                format!("{name} cannot finish within the grace period, so the deployment kills it.")
            }
            Fault::Kill { process: ProcessName::Replica(_) } | Fault::Restart { process: ProcessName::Replica(_) } => {
                self.crash_caption()
            }
            Fault::Pause { process: ProcessName::Store(store) } => {
                format!("{} freezes, and answers nobody.", self.title(*store))
            }
            Fault::Kill { process: ProcessName::Store(store @ Endpoint::Redis(_)) } => {
                format!("{} crashes, and its keys were only in memory.", self.title(*store))
            }
            Fault::Kill { process: ProcessName::Store(store) } => format!("{} crashes.", self.title(*store)),
            Fault::Restart { process: ProcessName::Store(store) } => {
                format!("{} restarts, which ends all its connections.", self.title(*store))
            }
            Fault::Cut { .. } => format!("The network cuts {near_end} off from {far_end}, and neither side is told."),
            Fault::Delay { ms, jitter_ms: 0, .. } => {
                format!("Messages between {near_end} and {far_end} now take {} longer.", span(*ms))
            }
            Fault::Delay { ms, jitter_ms, .. } => {
                format!(
                    "Messages between {near_end} and {far_end} now take up to {} longer.",
                    span(ms.saturating_add(*jitter_ms))
                )
            }
            Fault::Hold { endpoint, .. } if endpoint.primary().is_some() => {
                format!("Messages between {near_end} and {far_end} start to get stuck.")
            }
            Fault::Hold { direction: Direction::Request, .. } => {
                format!("Requests from {near_end} to {far_end} are about to get stuck.")
            }
            Fault::Hold { direction: Direction::Reply, .. } => {
                format!("Replies from {far_end} to {near_end} are about to get stuck.")
            }
            Fault::LoseReply { .. } => format!("The next reply from {far_end} to {near_end} will get lost."),
            Fault::ErrorReply { error, .. } => format!("{near_end}’s request to {far_end} fails with {error}."),
            Fault::Clock { shift_ms, .. } => {
                let side = if *shift_ms < 0 { "behind" } else { "ahead" };
                format!("{name}’s clock is now {} {side}.", span(shift_ms.unsigned_abs()))
            }
            Fault::NodeClock { node, shift_ms } => {
                let (side, when) = if *shift_ms < 0 { ("back", "later") } else { ("ahead", "sooner") };
                let jump = span(shift_ms.unsigned_abs());
                format!("The clock of {} jumps {jump} {side}, so its keys expire {when}.", self.title(*node))
            }
            Fault::Failover { node } => {
                let is_standby_lagging =
                    self.previous_frame.faults.iter().filter_map(link_of).any(|(_, to)| to.primary() == Some(*node));
                let risk = if is_standby_lagging { ", which may not have seen the latest writes" } else { "" };
                format!("{} fails over to its standby{risk}.", self.title(*node))
            }
            Fault::Terminate { .. } => {
                format!("Postgres ends {name}’s sessions, and rolls back whatever they had open.")
            }
        })
    }

    pub(super) fn fault_end_caption(&self, fault: &Fault) -> String {
        let (near_end, far_end) = self.link_ends();
        capitalized(&match fault {
            Fault::Kill { process: ProcessName::Store(store @ Endpoint::Redis(_)) } if self.is_quorum() => {
                format!("{} is back, but empty.", self.title(*store))
            }
            Fault::Pause { process } | Fault::Kill { process } | Fault::Restart { process } => match process {
                ProcessName::Store(store) => format!("{} is back{}.", self.title(*store), self.lock_status_in(*store)),
                ProcessName::Replica(name) => format!("{name} is back."),
            },
            Fault::Hold { direction, .. } => {
                let message_kind = if *direction == Direction::Reply { "replies" } else { "requests" };
                format!("The network no longer holds back {message_kind} between {near_end} and {far_end}.")
            }
            Fault::Delay { .. } => format!("The delay between {near_end} and {far_end} ends."),
            Fault::Cut { .. } => {
                format!("The network between {near_end} and {far_end} works again.")
            }
            Fault::LoseReply { .. } => format!("The reply from {far_end} never reaches {near_end}."),
            Fault::Clock { replica, .. } => format!("{replica}’s clock is right again."),
            Fault::Failover { node } => format!("The standby has taken over{}.", self.lock_status_in(*node)),
            Fault::NodeClock { .. } | Fault::Terminate { .. } | Fault::ErrorReply { .. } => {
                self.fault_start_caption(fault)
            }
        })
    }

    /// The name of a store or of the bank within a sentence.
    pub(super) fn title(&self, endpoint: Endpoint) -> String {
        match endpoint {
            Endpoint::Redis(node)
                if self.config.stores.len() > 1 && self.config.workload != WorkloadKind::Application =>
            {
                format!("node {node}")
            }
            Endpoint::Redis(node @ 2..) => format!("Redis node {node}"),
            _ => endpoint_title(endpoint).to_owned(),
        }
    }

    /// Names both ends of the links that the frame's faults are on.
    fn link_ends(&self) -> (String, String) {
        let mut endpoints: Vec<Endpoint> =
            self.frame.changed_faults.iter().filter_map(link_of).map(|(_, to)| to).collect();
        endpoints.sort();
        endpoints.dedup();
        if let Some(primary) = endpoints.first().and_then(|end| end.primary()) {
            return (self.title(primary), "its standby".to_owned());
        }
        // An application is also cut off from the stores that it does not use.
        if self.config.workload == WorkloadKind::Application
            && endpoints.iter().any(|end| self.config.stores.contains(end))
        {
            endpoints.retain(|end| self.config.stores.contains(end));
        }
        let redis_node_count = endpoints.iter().filter(|end| matches!(end, Endpoint::Redis(_))).count();
        let title = |end: &Endpoint| match redis_node_count == usize::from(Endpoint::REDIS_NODES) {
            true => endpoint_title(*end).to_owned(),
            false => self.title(*end),
        };
        let mut titles: Vec<String> = endpoints.iter().map(title).collect();
        titles.dedup();
        (join_names(&self.frame.who), join_names(&titles))
    }

    /// What has become of the lock, if it is in this store and the lab can read it.
    fn lock_status_in(&self, store: Endpoint) -> String {
        let is_known =
            self.config.stores == [store] && !matches!(self.config.store, StoreKind::Catalog | StoreKind::Hidden);
        match self.frame.store.holder() {
            _ if !is_known => String::new(),
            Some(holder) => format!(", and {} still has the lock", holder.replica),
            None => ", and nobody has the lock".to_owned(),
        }
    }

    fn pause_caption(&self) -> String {
        let name = self.name;
        match self.replica.marker {
            _ if self.config.workload != WorkloadKind::Jobs || self.replica.state() == TaskState::Skipped => {
                format!("{name} is paused.")
            }
            _ if self.replica.state().is_final() => format!("{name} is paused now, with its job already behind it."),
            Some(Anchor::Pay) if self.replica.note(Anchor::Pay).is_none() => {
                format!("Just before the next line, {name}’s whole JVM pauses, as in a long garbage collection.")
            }
            Some(Anchor::Pay | Anchor::Release) if self.config.has_lock() => {
                format!("{name} pauses just before it can release the lock.")
            }
            Some(Anchor::Work | Anchor::Check) if self.config.has_line(Anchor::Check) => {
                format!("{name}’s whole JVM pauses, with its check still ahead.")
            }
            _ => format!("{name}’s whole JVM pauses."),
        }
    }

    fn crash_caption(&self) -> String {
        let name = self.name;
        let has_paid = self
            .frame
            .bank
            .accepted()
            .any(|payment| payment.replica == name && Some(payment.tick) == self.replica.tick);
        match self.replica.marker {
            _ if self.replica.state() == TaskState::Executed => {
                format!("{name} crashes, with its job already behind it.")
            }
            _ if has_paid => format!("{name} crashes after paying, before it can finish."),
            Some(Anchor::Pay) => format!("{name} crashes just before it pays."),
            _ => format!("{name} crashes."),
        }
    }
}
