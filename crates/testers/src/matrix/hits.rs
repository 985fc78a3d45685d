//! Determines from the event log which replicas were hit by faults. Runs of one scenario under several strategies are
//! comparable only if each fault hits a replica in the same role, such as the lock holder.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use domain::action::{Action, Advance, Role};
use domain::event::{Event, Fault, Kind, ProcessName};
use domain::ids::{AttemptId, Gate};
use domain::log_model::Attempt;
use domain::role::Roles;
use domain::strategy::{self, LockAt};

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Hits {
    /// One text per fault, for example `paused B, the holder`.
    faults: Vec<String>,
    /// Replicas that the script tried to advance into the critical section, but that did not get the lock.
    locked_out: BTreeSet<String>,
    /// Set to an error message if no replica had the role that a fault targets, such as lock holder.
    pub no_target: Option<String>,
    /// Set to an explanation if the holder released the lock just before the fault took effect.
    pub too_late: Option<String>,
}

impl Hits {
    pub fn of(events: &[Arc<Event>]) -> Hits {
        let mut sorted: Vec<&Event> = events.iter().map(Arc::as_ref).collect();
        sorted.sort_by(|one, other| one.order().cmp(&other.order()));
        let mut reader = HitsReader::default();
        sorted.into_iter().for_each(|event| reader.push(event));
        reader.hits
    }

    /// Describes in one line which replicas were hit by faults or failed to get the lock. Returns `None` if there were
    /// none.
    pub fn summary(&self) -> Option<String> {
        let locked_out = self.locked_out.iter().map(|name| format!("{name} was kept out"));
        let all: Vec<String> = self.faults.iter().cloned().chain(locked_out).collect();
        (!all.is_empty()).then(|| all.join("; "))
    }
}

#[derive(Default)]
struct HitsReader {
    hits: Hits,
    roles: Roles,
    /// Whether the current strategy uses a lock.
    has_lock: bool,
    /// The action of the scenario step that is in progress.
    current_action: Option<Action>,
    attempts: BTreeMap<AttemptId, Attempt>,
    /// Lock holders that the current step is about to pause or kill. Each is moved to `stopped_holders` when its fault
    /// begins.
    targeted_holders: Vec<AttemptId>,
    /// Holders that were paused or killed, with the time at which their process had certainly stopped.
    stopped_holders: Vec<(AttemptId, u64)>,
}

impl HitsReader {
    fn push(&mut self, event: &Event) {
        match &event.kind {
            Kind::Began { setup, .. } | Kind::Set { setup, .. } => {
                let info = strategy::info(&setup.strategy.strategy);
                self.has_lock = info.is_some_and(|info| info.lock_at != LockAt::Nowhere);
            }
            Kind::StepBegan { action, .. } => {
                self.record_fault(action);
                self.current_action = Some(action.clone());
            }
            Kind::StepEnded { problem, .. } => match self.current_action.take() {
                Some(Action::Role(_)) => self.hits.no_target = problem.as_ref().map(|problem| problem.text.clone()),
                Some(Action::Advance(Advance { replica, until: Some(until), .. })) => {
                    self.record_locked_out(&replica, &until)
                }
                _ => {}
            },
            Kind::FaultBegan { what: Fault::Pause { process } | Fault::Kill { process }, .. } => {
                let ProcessName::Replica(name) = process else { return };
                let until_us = event.until_us.unwrap_or(event.at_us);
                let targeted_holders = self.targeted_holders.extract_if(.., |attempt| attempt.replica == *name);
                self.stopped_holders.extend(targeted_holders.map(|attempt| (attempt, until_us)));
            }
            Kind::Left { attempt, .. } => {
                let until_us =
                    self.stopped_holders.iter().find(|(holder, _)| holder == attempt).map(|(_, until_us)| *until_us);
                if self.targeted_holders.contains(attempt) || until_us.is_some_and(|until_us| event.at_us <= until_us) {
                    let replica = &attempt.replica;
                    let text = format!("{replica} released the lock just before the fault took effect");
                    self.hits.too_late.get_or_insert(text);
                }
            }
            _ => {}
        }
        self.roles.push(event);
        if let Some(id) = event.kind.attempt() {
            self.attempts.entry(id.clone()).or_default().apply(event);
        }
    }

    fn record_fault(&mut self, action: &Action) {
        let Some((verb, names)) = action.describe().victims else { return };
        for name in names {
            let role = match self.roles.role(name, None) {
                Role::Holder if self.has_lock => "the holder",
                Role::Holder => "working without a lock",
                Role::Waiter => "who was waiting",
                Role::Idle => "who was idle",
            };
            let text = format!("{verb} {name}, {role}");
            if !self.hits.faults.contains(&text) {
                self.hits.faults.push(text);
            }
            let attempt_state =
                self.roles.active_attempt(name, None).filter(|(_, attempt_state)| attempt_state.held_us().is_some());
            if matches!(action, Action::Pause(_) | Action::Kill(_)) {
                self.targeted_holders.extend(attempt_state.map(|(attempt, _)| attempt.clone()));
            }
        }
    }

    /// Records in `locked_out` the replicas that the scenario tried to advance into the critical section, but that did
    /// not get the lock.
    fn record_locked_out(&mut self, names: &[String], until: &Gate) {
        if !matches!(until, Gate::Enter | Gate::Effect | Gate::Leave) {
            return;
        }
        for name in names {
            let newest = self.attempts.iter().rfind(|(id, _)| id.replica == *name);
            if newest.is_some_and(|(_, attempt)| attempt.held_us().is_none()) {
                self.hits.locked_out.insert(name.clone());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use domain::event::{Blame, Problem, Source};
    use domain::ids::{Slot, Token};
    use domain::machine::Outcome;
    use domain::setup::Setup;

    use super::*;

    fn attempt(replica: &str) -> AttemptId {
        AttemptId { replica: replica.to_owned(), incarnation: 1, n: 1 }
    }

    fn event(at_us: u64, until_us: Option<u64>, kind: Kind) -> Arc<Event> {
        Arc::new(Event { seq: at_us, at_us, until_us, source: Source::Runner, kind })
    }

    /// Builds a log in which B gets the lock at 10 µs, and a pause takes effect on B between 20 and 30 µs.
    fn paused(strategy: &str) -> Vec<Arc<Event>> {
        let setup = Box::new(Setup { strategy: strategy.into(), ..Setup::default() });
        let slot = Slot { schedule: "send-digests".to_owned(), fire_ms: 1 };
        let due = |name| Kind::SlotDue {
            attempt: attempt(name),
            slot: slot.clone(),
            lock: "send-digests".to_owned(),
            by_timer: false,
        };
        let granted = Kind::Granted {
            attempt: attempt("B"),
            lock: "send-digests".to_owned(),
            token: Token(String::new()),
            epoch: None,
            trusted_until_us: None,
            nodes: Vec::new(),
        };
        let process = ProcessName::Replica("B".to_owned());
        vec![
            event(1, None, Kind::Set { change: domain::setup::SetupChange::default(), setup }),
            event(2, None, due("A")),
            event(3, None, due("B")),
            event(10, None, granted),
            event(19, None, Kind::StepBegan { step: 1, action: Action::Pause(vec!["B".to_owned()]) }),
            event(20, Some(30), Kind::FaultBegan { fault: 1, what: Fault::Pause { process } }),
            event(31, None, Kind::StepEnded { step: 1, problem: None }),
        ]
    }

    fn left(at_us: u64) -> Arc<Event> {
        let lock = "send-digests".to_owned();
        event(at_us, None, Kind::Left { attempt: attempt("B"), lock, why: String::new().into() })
    }

    #[test]
    fn summary_names_the_role_of_the_replica_that_was_hit() {
        assert_eq!(Hits::of(&paused("pg-lease")).summary().unwrap(), "paused B, the holder");
        assert_eq!(Hits::of(&paused("none")).summary().unwrap(), "paused B, working without a lock");
        assert_eq!(Hits::of(&[]).summary(), None);
    }

    #[test]
    fn holder_that_released_before_it_stopped_was_hit_too_late() {
        let with = |at_us| Hits::of(&[paused("pg-lease"), vec![left(at_us)]].concat()).too_late;
        assert!(with(25).unwrap().contains("B released the lock"));
        assert_eq!(with(99), None, "released after it was resumed");
    }

    #[test]
    fn replica_that_did_not_get_the_lock_was_kept_out() {
        let advance = |name: &str, until| {
            Action::Advance(Advance { replica: vec![name.to_owned()], until: Some(until), limit_ms: 1 })
        };
        let mut log = paused("pg-lease");
        for (at_us, name) in [(40, "A"), (50, "B")] {
            log.push(event(at_us, None, Kind::StepBegan { step: 2, action: advance(name, Gate::Effect) }));
            log.push(event(at_us + 1, None, Kind::StepEnded { step: 2, problem: None }));
        }
        assert_eq!(Hits::of(&log).summary().unwrap(), "paused B, the holder; A was kept out");
        let slot = Slot { schedule: "send-digests".to_owned(), fire_ms: 1 };
        let (attempt, outcome) = (attempt("A"), Outcome::Skipped);
        log.insert(7, event(35, None, Kind::Finished { attempt, slot, outcome, why: String::new().into() }));
        assert!(Hits::of(&log).summary().unwrap().ends_with("A was kept out"), "also when it gave up");
    }

    #[test]
    fn fault_without_a_target_is_reported() {
        let casting =
            domain::action::RoleStep { replica: "B".to_owned(), is: Role::Waiter, schedule: None, limit_ms: 5 };
        let text = "nobody waited".to_owned();
        let log = [
            event(1, None, Kind::StepBegan { step: 1, action: Action::Role(casting) }),
            event(2, None, Kind::StepEnded { step: 1, problem: Some(Problem { whose: Blame::Fault, text }) }),
        ];
        assert_eq!(Hits::of(&log).no_target.unwrap(), "nobody waited");
    }
}
