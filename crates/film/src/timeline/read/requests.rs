//! Marks the requests of a job that get stuck on a link, and remembers who has asked for a renewal.

use std::collections::{BTreeMap, BTreeSet};

use domain::action::Direction;
use domain::event::{CommandName, Event, Kind};
use domain::ids::{AttemptId, Endpoint};

use super::TimelineReader;
use crate::WorkloadKind;
use crate::in_flight::blocks;
use crate::timeline::MarkKind;
use crate::timeline::label::{Label, Request};

#[derive(Default)]
pub(super) struct RequestTracker {
    /// The attempt and the kind of each request that has a mark. A replica that tries again gets no second mark.
    marked_as_stuck: BTreeSet<(AttemptId, Request)>,
    /// When each replica's latest renewal was answered. `None` while it is on its way.
    renewal_answered_ms: BTreeMap<String, Option<i64>>,
}

impl RequestTracker {
    /// The replica whose renewal can have arrived since then, if there is exactly one.
    pub fn only_renewer(&self, since_ms: i64) -> Option<&str> {
        let mut renewers = self.renewal_answered_ms.iter().filter(|(_, ms)| ms.is_none_or(|ms| ms >= since_ms));
        let (replica, _) = renewers.next()?;
        renewers.next().is_none().then_some(replica)
    }
}

impl TimelineReader<'_> {
    pub(super) fn handle_request_event(&mut self, event: &Event) {
        let Some(id) = event.kind.attempt().filter(|_| self.config.workload == WorkloadKind::Jobs) else { return };
        let is_blocked = |to: &Endpoint| blocks(&self.model.active_faults, &id.replica, *to, Direction::Request);
        // A quorum lock can do without some of its nodes.
        let is_cut_off = |to: &Endpoint| is_blocked(to) && self.config.stores.iter().all(is_blocked);
        let stuck_request = match &event.kind {
            Kind::EffectSent { within: None, .. } => is_blocked(&Endpoint::Bank).then_some(Request::Payment),
            Kind::Sent { command, .. } if command.name == CommandName::Release => {
                is_cut_off(&command.to).then_some(Request::Release)
            }
            Kind::Sent { command, .. } if command.name == CommandName::Renew => {
                self.requests.renewal_answered_ms.insert(id.replica.clone(), None);
                // A skip can put a renewal off until its lease has ended. It is then not the reason for that.
                (is_cut_off(&command.to) && !self.jobs.is_without_lock(id)).then_some(Request::Renewal)
            }
            Kind::Answered { name, .. } if *name == CommandName::Renew => {
                self.requests.renewal_answered_ms.insert(id.replica.clone(), Some(self.now_ms));
                None
            }
            _ => None,
        };
        if let Some(request) = stuck_request
            && self.requests.marked_as_stuck.insert((id.clone(), request))
        {
            self.begin_in_replica_lane(&id.replica, MarkKind::Note, Label::Stuck(request));
        }
    }
}
