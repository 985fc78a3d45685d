//! The deadlines on clocks that the lab cannot move: those of jobs, and of the leases and sessions that a store ends when
//! their client is silent. Repeated time brings them closer, and the lab must then enforce them itself.
//!
//! *Repeated time* is time that passed between two of the learner's moves, and that a replay skips instead of waiting.

use std::collections::BTreeMap;

use domain::action::Action;
use domain::event::{CommandName, Event, Kind, Param, ProcessName, ProcessState, StoreCommand};
use domain::ids::{AttemptId, Endpoint};
use domain::setup::Setup;
use domain::situation::Situation;
use domain::strategy::etcd_lease::{GRANT, RENEW};
use domain::strategy::pg_row_lock::{NO_BOUND, idle_limit_ms};

use crate::protocol::session::SessionName;

/// What ends at a deadline.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeadlineTarget {
    Job(AttemptId),
    /// With the lease's id.
    EtcdLease(String),
    ZooKeeperSession(AttemptId),
    /// With the session's application name.
    PostgresSession(String),
}

impl DeadlineTarget {
    pub fn store(&self) -> Option<Endpoint> {
        match self {
            DeadlineTarget::Job(_) => None,
            DeadlineTarget::EtcdLease(_) => Some(Endpoint::Etcd),
            DeadlineTarget::ZooKeeperSession(_) => Some(Endpoint::ZooKeeper),
            DeadlineTarget::PostgresSession(_) => Some(Endpoint::Postgres),
        }
    }
}

#[derive(Clone, Debug)]
pub struct Deadline {
    attempt: AttemptId,
    pub set_us: u64,
    length_us: u64,
    /// The time that was repeated since the deadline was set. Without any, it needs no help.
    pub repeated_us: u64,
}

impl Deadline {
    pub fn at_us(&self) -> u64 {
        self.set_us.saturating_add(self.length_us.saturating_sub(self.repeated_us))
    }

    fn restart(&mut self, at_us: u64) {
        self.set_us = at_us;
        self.repeated_us = 0;
    }
}

#[derive(Clone, Debug, Default)]
pub struct Deadlines(BTreeMap<DeadlineTarget, Deadline>);

impl Deadlines {
    pub fn iter(&self) -> impl Iterator<Item = (&DeadlineTarget, &Deadline)> {
        self.0.iter()
    }

    /// When the attempt's lease ends, if that is earlier than etcd thinks.
    pub fn of_etcd_lease(&self, attempt: &AttemptId) -> Option<u64> {
        let (_, deadline) = self.iter().find(|(target, deadline)| {
            matches!(target, DeadlineTarget::EtcdLease(_)) && deadline.attempt == *attempt
        })?;
        (deadline.repeated_us > 0).then(|| deadline.at_us())
    }

    pub(super) fn set(&mut self, target: DeadlineTarget, attempt: &AttemptId, set_us: u64, length_us: u64) {
        self.0.insert(target, Deadline { attempt: attempt.clone(), set_us, length_us, repeated_us: 0 });
    }

    pub(super) fn push(&mut self, event: &Event, setup: &Setup, situation: &Situation) {
        match &event.kind {
            Kind::TimeRepeated { ms } => {
                for deadline in self.0.values_mut() {
                    deadline.repeated_us = deadline.repeated_us.saturating_add(ms.saturating_mul(1000));
                }
            }
            Kind::Sent { attempt: Some(attempt), command, .. }
                if !super::holds_requests(situation, &attempt.replica, command.to) =>
            {
                self.apply_command(attempt, command, event.at_us, setup);
            }
            Kind::EffectSent { attempt, within: Some(session), .. } => {
                if let Some(deadline) = self.0.get_mut(&postgres_session(attempt, session)) {
                    deadline.restart(event.at_us);
                }
            }
            Kind::WorkEnded { attempt, .. } => _ = self.0.remove(&DeadlineTarget::Job(attempt.clone())),
            Kind::Process { process: ProcessName::Replica(name), state: ProcessState::Gone, .. } => {
                self.0.retain(|target, _| !matches!(target, DeadlineTarget::Job(attempt) if attempt.replica == *name));
            }
            // After a restart, etcd and ZooKeeper give each client its full time again.
            Kind::Process { process: ProcessName::Store(store), state: ProcessState::Started, .. } => {
                let store_deadlines = self.0.iter_mut().filter(|(target, _)| target.store() == Some(*store));
                store_deadlines.for_each(|(_, deadline)| deadline.restart(event.at_us));
            }
            Kind::StepBegan { action: Action::Reset, .. } => self.0.clear(),
            _ => {}
        }
    }

    /// Sets, restarts or removes the deadline of the lease or session that the command uses.
    fn apply_command(&mut self, attempt: &AttemptId, command: &StoreCommand, at_us: u64, setup: &Setup) {
        let ends_lease = matches!(command.name.known(), Some(CommandName::Release | CommandName::Rollback));
        let target = match (command.to, command.params.first()) {
            (Endpoint::Etcd, Some(Param::Text(id)))
                if ends_lease || [GRANT, RENEW].contains(&command.text.as_str()) =>
            {
                DeadlineTarget::EtcdLease(id.clone())
            }
            (Endpoint::ZooKeeper, _) => DeadlineTarget::ZooKeeperSession(attempt.clone()),
            (Endpoint::Postgres, _) if command.binding.is_some() => postgres_session(attempt, &command.session),
            _ => return,
        };
        let replica_setup = setup.of_replica(&attempt.replica);
        if ends_lease
            || replica_setup.strategy.own().is_some()
            || replica_setup.strategy.variant.as_deref() == Some(NO_BOUND)
        {
            self.0.remove(&target);
            return;
        }
        let length_ms = match command.to {
            Endpoint::Etcd => replica_setup.lease_ms.next_multiple_of(1000),
            Endpoint::Postgres => idle_limit_ms(replica_setup.lease_ms),
            _ => replica_setup.lease_ms,
        };
        self.set(target, attempt, at_us, length_ms.saturating_mul(1000));
    }
}

fn postgres_session(attempt: &AttemptId, session: &str) -> DeadlineTarget {
    let AttemptId { replica, incarnation, .. } = attempt.clone();
    DeadlineTarget::PostgresSession(SessionName { replica, incarnation, session: session.to_owned() }.to_string())
}
