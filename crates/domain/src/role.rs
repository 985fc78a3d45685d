//! Computes each replica's role (holder, waiter or idle) from the event log. When the lab replays a recorded fault in
//! another run, it picks the target by role, because a different replica may hold the lock there.

use std::collections::{BTreeMap, BTreeSet};

use crate::action::Role;
use crate::event::{Event, Kind, ProcessName, ProcessState};
use crate::ids::AttemptId;
use crate::log_model::Attempt;
use crate::setup::Setup;
use crate::strategy;

/// Returns the time at which the attempt's lease expires. For a lock without a lease, returns the grant time plus
/// `setup.lease_ms`.
pub fn lease_end_us(attempt: &Attempt, setup: &Setup) -> Option<u64> {
    let has_lease = strategy::info(&setup.strategy.strategy).is_some_and(|info| info.has_lease);
    let nominal_end_us = attempt.held_us()?.saturating_add(setup.lease_ms.saturating_mul(1000));
    Some(attempt.trusted_until_us().filter(|_| has_lease).unwrap_or(nominal_end_us))
}

/// Tracks each replica's role (holder, waiter or idle) as events are added.
#[derive(Clone, Debug, Default)]
pub struct Roles {
    /// The attempts that hold a lock or wait for it.
    attempts: BTreeMap<AttemptId, Attempt>,
    /// The holders whose process was killed. The store may keep their lock until the lease expires.
    killed: BTreeSet<AttemptId>,
}

impl Roles {
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Roles {
        let mut roles = Roles::default();
        events.into_iter().for_each(|event| roles.push(event));
        roles
    }

    pub fn push(&mut self, event: &Event) {
        match &event.kind {
            Kind::SlotDue { attempt, .. } | Kind::SlotTaken { attempt, .. } => {
                self.attempts.entry(attempt.clone()).or_default().apply(event);
            }
            Kind::Finished { attempt, .. } => drop(self.attempts.remove(attempt)),
            Kind::Process { process: ProcessName::Replica(name), state: ProcessState::Gone, .. } => {
                self.attempts.retain(|attempt, progress| attempt.replica != *name || progress.held_us().is_some());
                self.killed.extend(self.attempts.keys().filter(|attempt| attempt.replica == *name).cloned());
            }
            kind => {
                if let Some(progress) = kind.attempt().and_then(|attempt| self.attempts.get_mut(attempt)) {
                    progress.apply(event);
                }
            }
        }
    }

    /// All attempts of a replica, including those of its killed processes.
    pub fn attempts<'a, 'n>(
        &'a self,
        replica: &'n str,
    ) -> impl Iterator<Item = (&'a AttemptId, &'a Attempt)> + use<'a, 'n> {
        self.attempts.iter().filter(move |(attempt, _)| attempt.replica == replica)
    }

    /// Finds the replica's attempt that holds or awaits the lock of `schedule`, or any lock if `schedule` is `None`.
    /// Prefers the attempt with the most recent grant.
    pub fn active_attempt(&self, replica: &str, schedule: Option<&str>) -> Option<(&AttemptId, &Attempt)> {
        let live_attempts = self.attempts(replica).filter(|(attempt, _)| !self.killed.contains(attempt));
        live_attempts
            .filter(|(_, progress)| schedule.is_none() || progress.schedule() == schedule)
            .max_by_key(|(_, progress)| progress.held_us())
    }

    /// Returns the replica's role for the lock of `schedule`, or for any lock if `schedule` is `None`.
    pub fn role(&self, replica: &str, schedule: Option<&str>) -> Role {
        match self.active_attempt(replica, schedule) {
            Some((_, progress)) if progress.held_us().is_some() => Role::Holder,
            Some(_) => Role::Waiter,
            None => Role::Idle,
        }
    }

    /// Whether the replica has `role` and a fault can be injected now. A holder qualifies only once it has entered its
    /// critical section. If it were paused earlier, it would never enter, and the run would miss the case under test.
    pub fn is_target(&self, replica: &str, schedule: Option<&str>, role: Role) -> bool {
        let is_entering = |progress: &Attempt| {
            progress.granted.is_some() && progress.at_enter_us.is_none() && progress.entered.is_none()
        };
        self.role(replica, schedule) == role
            && !self.active_attempt(replica, schedule).is_some_and(|(_, progress)| is_entering(progress))
    }

    /// If `attempt` is waiting for a lock, returns the attempt that holds this lock.
    pub fn blocking_holder(&self, attempt: &AttemptId) -> Option<&AttemptId> {
        let waiting = self.attempts.get(attempt).filter(|progress| progress.held_us().is_none())?;
        let holds_same_lock = |(other, progress): &(&AttemptId, &Attempt)| {
            *other != attempt && progress.lock == waiting.lock && progress.held_us().is_some()
        };
        self.attempts.iter().find(holds_same_lock).map(|(other, _)| other)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::event::Source;
    use crate::ids::{Gate, Slot};
    use crate::machine::Outcome;

    fn under(strategy: &str) -> Setup {
        Setup { strategy: strategy.into(), lease_ms: 5, ..Setup::default() }
    }

    fn event(at_us: u64, kind: Kind) -> Event {
        Event { seq: at_us, at_us, until_us: None, source: Source::Runner, kind }
    }

    fn slot() -> Slot {
        Slot { schedule: "send-digests".to_owned(), fire_ms: 1 }
    }

    fn due(at_us: u64, attempt: &str) -> Event {
        let (attempt, lock) = (attempt.parse().unwrap(), "send-digests".to_owned());
        event(at_us, Kind::SlotDue { attempt, slot: slot(), lock, by_timer: false })
    }

    fn granted(at_us: u64, attempt: &str, trusted_until_us: Option<u64>) -> Event {
        let kind = Kind::Granted {
            attempt: attempt.parse().unwrap(),
            lock: "send-digests".to_owned(),
            token: crate::ids::Token("t".to_owned()),
            epoch: None,
            trusted_until_us,
            nodes: Vec::new(),
        };
        event(at_us, kind)
    }

    #[test]
    fn replica_is_the_holder_from_the_grant_to_the_end_of_its_attempt() {
        let mut log = vec![due(1, "A.1.1"), due(2, "B.1.1"), granted(3, "B.1.1", Some(9))];
        let roles = Roles::of(&log);
        let is = |roles: &Roles| ["A", "B", "C"].map(|name| roles.role(name, Some("send-digests")));
        assert_eq!(is(&roles), [Role::Waiter, Role::Holder, Role::Idle]);
        assert_eq!(roles.role("B", Some("settle-invoices")), Role::Idle, "the lock of another schedule");
        assert_eq!(roles.blocking_holder(&"A.1.1".parse().unwrap()).unwrap().replica, "B");
        let (attempt, outcome) = ("B.1.1".parse().unwrap(), Outcome::Executed);
        log.push(event(4, Kind::Finished { attempt, slot: slot(), outcome, why: String::new().into() }));
        assert_eq!(is(&Roles::of(&log)), [Role::Waiter, Role::Idle, Role::Idle]);
    }

    #[test]
    fn holder_is_a_target_only_once_it_has_entered_or_waits_at_a_gate() {
        let attempt: AttemptId = "A.1.1".parse().unwrap();
        let entered = Kind::Entered { attempt: attempt.clone(), lock: "send-digests".to_owned(), epoch: None };
        let waits = Kind::GateReached { attempt, gate: Gate::Enter, text: String::new(), params: Vec::new() };
        for next in [entered, waits] {
            let mut roles = Roles::of(&[due(1, "A.1.1"), granted(2, "A.1.1", Some(9))]);
            assert_eq!(Role::ALL.map(|role| roles.is_target("A", None, role)), [false; 3]);
            roles.push(&event(3, next));
            assert_eq!(Role::ALL.map(|role| roles.is_target("A", None, role)), [true, false, false]);
        }
    }

    #[test]
    fn without_a_lock_every_replica_inside_is_a_holder() {
        let entered = |at_us, attempt: &str| {
            let (attempt, lock) = (attempt.parse().unwrap(), "send-digests".to_owned());
            event(at_us, Kind::Entered { attempt, lock, epoch: None })
        };
        let roles = Roles::of(&[due(1, "A.1.1"), due(1, "B.1.1"), entered(2, "A.1.1"), entered(3, "B.1.1")]);
        assert_eq!([roles.role("A", None), roles.role("B", None)], [Role::Holder; 2]);
        let (_, progress) = roles.active_attempt("A", None).unwrap();
        assert_eq!(lease_end_us(progress, &under("none")), Some(5_002), "the time that a lease would have taken");
    }

    #[test]
    fn killed_replica_is_idle_but_its_lease_remains() {
        let gone = Kind::Process {
            process: ProcessName::Replica("A".to_owned()),
            pid: 1,
            incarnation: 1,
            state: ProcessState::Gone,
        };
        let roles = Roles::of(&[due(1, "A.1.1"), granted(2, "A.1.1", Some(9)), event(3, gone)]);
        assert_eq!(roles.role("A", None), Role::Idle);
        let (_, progress) = roles.attempts("A").next().unwrap();
        assert_eq!(lease_end_us(progress, &under("pg-lease")), Some(9));
        assert_eq!(
            lease_end_us(progress, &under("pg-row-lock")),
            Some(5_002),
            "a row lock's time limit is not a lease"
        );
    }
}
