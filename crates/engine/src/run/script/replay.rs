//! Turns the actions of a live session into scenario steps that have the same effect in a new run, under any strategy.
//! The replay adapts the actions as follows:
//!
//! - A fault on a replica becomes a fault on the replica with the same role, such as the lock's holder (see
//!   `domain::role`).
//! - The recorded time between two moves becomes a step. Where a log has no such record, as in a run on timers,
//!   the scenario waits for a lease that expired before the next action, and for work that ended.
//! - Single-stepping becomes "advance to this gate", because the number of gates depends on the strategy.

use std::collections::{BTreeMap, BTreeSet};

use domain::action::{Action, Advance, Fire, Milestone, Role, RoleStep, Wait};
use domain::event::{CommandName, Event, Kind, LoggedWhy, Why};
use domain::ids::{AttemptId, Gate, Slot};
use domain::machine::LockState;
use domain::role::{Roles, lease_end_us};
use domain::setup::{Gated, Setup, SetupChange};
use scenario::LIMIT_MS;

use crate::run::move_list::MAX_TIME_MS;

/// A replay inserts a wait between two actions only if they were at least this far apart. Shorter gaps need no wait,
/// because executing an action takes time anyway.
const MIN_GAP_US: u64 = 20_000;
/// A safety margin added to each generated wait, because the replay may be slower than the original run.
const WAIT_MARGIN_US: u64 = 50_000;
/// How long a replay waits for a replica to reach its next gate. This is needed after an `advance` without `until`,
/// which returns immediately.
const NEXT_GATE_WAIT_US: u64 = 300_000;

/// Builds the steps that replay a log. `events` must be sorted by time. `setup` is the set-up before the first event.
/// The steps in `refused` are omitted.
pub(super) fn steps(events: &[&Event], setup: &Setup, refused: &BTreeSet<u32>) -> Vec<Action> {
    let mut writer = StepWriter {
        events,
        setup: setup.clone(),
        roles: Roles::default(),
        assigned_roles: BTreeMap::new(),
        last_action_end_us: events.first().map_or(0, |event| event.at_us),
        last_progress_us: 0,
        needs_wait_for_gate: false,
        steps: Vec::new(),
        can_merge: false,
    };
    let mut timers = timers(events);
    for (event_index, event) in events.iter().enumerate() {
        match &event.kind {
            // Measure the first wait from when the replicas are ready, so that it excludes their start-up time.
            Kind::Ready if writer.steps.is_empty() => writer.last_action_end_us = event.at_us,
            Kind::StepBegan { step, action } if !refused.contains(step) => writer.emit_action(event_index, action),
            Kind::TimePassed { action } => {
                // The action stands for all that time, so nothing else must wait for it.
                writer.last_action_end_us = event.at_us;
                if writer.needs_wait_for_gate && !matches!(action, Action::PassTime { .. }) {
                    writer.steps.push(Action::Wait(Wait::Ms(NEXT_GATE_WAIT_US / 1000)));
                }
                writer.emit_action(event_index, action);
            }
            Kind::StepEnded { .. } => writer.last_action_end_us = event.at_us,
            Kind::SlotDue { slot, by_timer: true, .. } => {
                // Every replica logs its own `slot_due` event. Emit a single `fire` step for all of them.
                if let Some(to) = timers.remove(slot) {
                    let to = Some(to.into_iter().collect());
                    writer.emit_action(
                        event_index,
                        &Action::Fire(Fire { schedule: slot.schedule.clone(), to, again: false }),
                    );
                }
            }
            _ => {}
        }
        writer.push(event);
    }
    writer.steps
}

/// Maps each slot fired by a timer to the replicas that ran it. Omits replicas that only reported the slot as missed.
fn timers<'a>(events: &[&'a Event]) -> BTreeMap<&'a Slot, BTreeSet<String>> {
    let is_missed = |kind: &'a Kind| match kind {
        Kind::Finished { attempt, why: LoggedWhy::Known(Why::Missed), .. } => Some(attempt),
        _ => None,
    };
    let missed: BTreeSet<&AttemptId> = events.iter().filter_map(|event| is_missed(&event.kind)).collect();
    let mut fired = BTreeSet::new();
    let mut timers: BTreeMap<&Slot, BTreeSet<String>> = BTreeMap::new();
    for event in events {
        if let Kind::SlotDue { slot, attempt, by_timer: true, .. } = &event.kind
            && !missed.contains(attempt)
        {
            timers.entry(slot).or_default().insert(attempt.replica.clone());
        }
        // A scenario can fire a slot again only if it is the latest slot. So if the log fires an older slot again, omit
        // the newer slots that timers fired in between.
        if let Kind::SlotFired { slot, .. } = &event.kind
            && (!fired.insert(slot) || timers.contains_key(slot))
        {
            timers.retain(|other, _| other.schedule != slot.schedule || other.fire_ms <= slot.fire_ms);
        }
    }
    timers
}

/// Walks through a log, and collects the scenario steps that replay it.
struct StepWriter<'a> {
    events: &'a [&'a Event],
    setup: Setup,
    roles: Roles,
    /// The replicas that already have a `role` step, each with the attempt on which its role is based.
    assigned_roles: BTreeMap<String, Option<AttemptId>>,
    /// When the latest action ended in the original run.
    last_action_end_us: u64,
    /// When any lock attempt last made progress in the original run.
    last_progress_us: u64,
    /// Whether the last emitted step takes effect asynchronously, and so needs a wait after it.
    needs_wait_for_gate: bool,
    steps: Vec<Action>,
    /// Whether the last emitted step is an `advance` that can be merged with the same replica's next `advance`.
    can_merge: bool,
}

impl StepWriter<'_> {
    fn push(&mut self, event: &Event) {
        self.roles.push(event);
        match &event.kind {
            Kind::Set { setup, .. } => self.setup = Setup::clone(setup),
            Kind::CatalogChanged { catalog } => self.setup.schedules.clone_from(catalog),
            Kind::SlotDue { .. }
            | Kind::Granted { .. }
            | Kind::Entered { .. }
            | Kind::Left { .. }
            | Kind::Finished { .. }
            | Kind::EffectSettled { .. } => self.last_progress_us = event.at_us,
            _ => {}
        }
    }

    /// Emits the steps that replay an action. `event_index` is the index of the action's first event.
    fn emit_action(&mut self, event_index: usize, action: &Action) {
        let at_us = self.events[event_index].at_us;
        let action = match action {
            // Skip recorded `role` steps (such as "B is the holder"), because the replay generates its own.
            Action::Role(_) => return,
            // Skip `time` actions, which set the clock. Any slot that fired as a result gets its own `fire` step.
            Action::Time(_) => return,
            // Skip the slots of a deleted schedule, because a `fire` step for them would fail. The log can contain such
            // a slot if a replica missed the deletion.
            Action::Fire(fire) if self.setup.catalog().iter().all(|schedule| schedule.name != fire.schedule) => return,
            // Skip waits for a lock to be held, because `advance` already waits for that.
            Action::Wait(Wait::Lock { states, .. }) if *states == [LockState::Held] => return,
            // Skip an `advance` to the `acquire` gate. Replicas stop there anyway, and the strategy `none` does
            // not have that gate.
            Action::Advance(Advance { until: Some(Gate::Send(Some(command))), .. })
                if *command == CommandName::Acquire =>
            {
                return;
            }
            Action::Set(change) => {
                // Omit changes to the timer settings, because the replay fires all slots with `fire` steps.
                let change = SetupChange { cron: None, every_s: None, ..change.clone() };
                if change == SetupChange::default() {
                    return;
                }
                Action::Set(change)
            }
            Action::PassTime { ms } => {
                let earlier = self.steps.pop_if(|last| matches!(last, Action::PassTime { .. }));
                let earlier_ms = if let Some(Action::PassTime { ms }) = earlier { ms } else { 0 };
                Action::PassTime { ms: ms.saturating_add(earlier_ms).min(MAX_TIME_MS) }
            }
            Action::Advance(Advance { replica, until: None, .. }) if replica.len() == 1 => {
                return self.emit_single_step(event_index, &replica[0]);
            }
            Action::Step { replica, until: None } => {
                Action::Step { replica: replica.clone(), until: self.milestone_of(event_index, replica) }
            }
            other => other.clone(),
        };
        let roles: Vec<RoleStep> = action.victims().iter().filter_map(|name| self.role_step_for(name)).collect();
        // A `role` step that looks for a holder or a waiter blocks until there is one, so no timed wait is needed
        // before that step.
        self.emit_waits_until(at_us, roles.iter().any(|role_step| role_step.is != Role::Idle));
        self.steps.extend(roles.into_iter().map(Action::Role));
        self.steps.push(action);
        self.last_action_end_us = at_us;
        (self.can_merge, self.needs_wait_for_gate) = (false, false);
    }

    /// Builds a `role` step, so that `name` refers to the replica that has the same role in the replay. Returns `None`
    /// if the step was already emitted, if all replicas are idle, or if the moves decide who gets which role.
    fn role_step_for(&mut self, name: &str) -> Option<RoleStep> {
        let progress = self.roles.active_attempt(name, None);
        let attempt = progress.map(|(attempt, _)| attempt.clone());
        let schedule = progress.and_then(|(_, progress)| progress.schedule()).map(str::to_owned);
        let is = self.roles.role(name, None);
        let all_idle = self.setup.replicas.iter().all(|name| self.roles.role(name, None) == Role::Idle);
        if all_idle || self.setup.is_in_lockstep() || self.assigned_roles.get(name) == Some(&attempt) {
            return None;
        }
        self.assigned_roles.insert(name.to_owned(), attempt);
        Some(RoleStep { replica: name.to_owned(), is, schedule, limit_ms: LIMIT_MS })
    }

    /// Emits `wait` steps for any lease expiry or work that happened between the previous action and `at_us`.
    fn emit_waits_until(&mut self, at_us: u64, role_is_awaited: bool) {
        let last_action_end_us = self.last_action_end_us;
        if at_us.saturating_sub(last_action_end_us) < MIN_GAP_US {
            return;
        }
        let expired = self.find_expired_lease(last_action_end_us, at_us);
        if let Some((name, _)) = &expired {
            // Identify the holder with a `role` step before waiting for its lease to expire. A killed holder needs no
            // such step, because it was identified before the kill.
            if self.roles.role(name, None) == Role::Holder {
                let role_step = self.role_step_for(name);
                self.steps.extend(role_step.map(Action::Role));
            }
            let limit_ms = LIMIT_MS + self.setup.of_replica(name).lease_ms;
            self.steps.push(Action::Wait(Wait::Lease { replica: name.clone(), limit_ms }));
        }
        let expiry_us = expired.map(|(_, expiry_us)| expiry_us);
        let from_us = expiry_us.unwrap_or(last_action_end_us);
        let wait_us = match self.setup.gated {
            // After an `advance` without `until`, give the replica a moment to reach its next gate.
            Gated::Yes(_) if self.needs_wait_for_gate => NEXT_GATE_WAIT_US.min(at_us - last_action_end_us),
            Gated::Yes(_) => 0,
            Gated::No if role_is_awaited || self.last_progress_us <= from_us => 0,
            Gated::No => (self.last_progress_us - from_us + WAIT_MARGIN_US).min(at_us - from_us),
        };
        if wait_us >= 1000 {
            self.steps.push(Action::Wait(Wait::Ms(wait_us / 1000)));
        }
    }

    /// Finds a replica whose lease expired between `since_us` and `at_us`, and returns its name and the expiry time.
    /// Under the strategy `none`, several replicas can match. One that was hit by a fault is preferred.
    fn find_expired_lease(&self, since_us: u64, at_us: u64) -> Option<(String, u64)> {
        let expired = self.setup.replicas.iter().flat_map(|name| {
            let setup = self.setup.of_replica(name);
            self.roles.attempts(name).filter_map(move |(attempt, progress)| {
                let expiry_us =
                    lease_end_us(progress, &setup).filter(|expiry_us| (since_us..at_us).contains(expiry_us))?;
                let was_hit = self.assigned_roles.get(name) == Some(&Some(attempt.clone()));
                Some((was_hit, expiry_us, name))
            })
        });
        expired.max().map(|(_, expiry_us, name)| (name.clone(), expiry_us))
    }

    /// Where a single `step` has taken the replica, if that is a place which every strategy has.
    fn milestone_of(&self, event_index: usize, name: &str) -> Option<Milestone> {
        let mut milestone = None;
        for event in &self.events[event_index + 1..] {
            match &event.kind {
                Kind::StepEnded { step: 1.., .. } => break,
                Kind::GatePassed { attempt, gate: Gate::Done } if attempt.replica == name => return None,
                Kind::GateReached { attempt, gate, .. } if attempt.replica == name => {
                    milestone = match gate {
                        Gate::Effect => Some(Milestone::Effect),
                        Gate::Leave => Some(Milestone::Leave),
                        Gate::Done => Some(Milestone::Done),
                        Gate::Send(_) | Gate::Enter | Gate::Check => None,
                    };
                }
                _ => {}
            }
        }
        milestone
    }

    /// Emits the `advance` step that replays the learner's single-stepping of replica `name`.
    fn emit_single_step(&mut self, event_index: usize, name: &str) {
        let at_us = self.events[event_index].at_us;
        let mut passed = None;
        let mut reached = None;
        for event in &self.events[event_index + 1..] {
            match &event.kind {
                Kind::StepBegan { .. } => break,
                Kind::GatePassed { attempt, gate } if attempt.replica == name => {
                    passed.get_or_insert(gate);
                }
                Kind::GateReached { attempt, gate, .. } if attempt.replica == name && passed.is_some() => {
                    reached.get_or_insert(gate);
                }
                _ => {}
            }
        }
        let until = match (passed, reached) {
            // Emit no step if the replica did not move, or if it only moved past the gate `done`. The next
            // `advance` moves past `done` anyway.
            (None, _) => return,
            (Some(Gate::Done), None) if !self.setup.retry => return,
            // Advance without a target gate, because the gates before `acquire` differ between strategies.
            (_, None) | (Some(Gate::Done), _) => None,
            (_, Some(Gate::Send(Some(command)))) if *command == CommandName::Acquire => None,
            // Stop before the next store command, whatever its name. Strategies name their release commands
            // differently.
            (_, Some(Gate::Send(_))) => Some(Gate::Send(None)),
            (_, Some(gate)) => Some(gate.clone()),
        };
        self.emit_waits_until(at_us, false);
        let limit_ms = LIMIT_MS + self.setup.of_replica(name).work_ms;
        let stops_before_command = matches!(until, Some(Gate::Send(_)));
        match self.steps.last_mut() {
            // Merge consecutive `advance` steps of the same replica into one.
            Some(Action::Advance(last))
                if self.can_merge && !stops_before_command && until.is_some() && last.replica == [name] =>
            {
                last.until.clone_from(&until);
            }
            _ => {
                let replica = vec![name.to_owned()];
                self.steps.push(Action::Advance(Advance { replica, until: until.clone(), limit_ms }));
            }
        }
        self.needs_wait_for_gate = until.is_none();
        self.can_merge = until.is_some() && !stops_before_command;
    }
}

#[cfg(test)]
mod tests {
    use domain::event::Source;

    use super::*;

    #[test]
    fn timer_slots_between_a_slot_and_its_repetition_are_omitted() {
        let slot = |fire_ms| Slot { schedule: "settle".to_owned(), fire_ms };
        let due = |fire_ms| Kind::SlotDue {
            attempt: "A.1.1".parse().unwrap(),
            slot: slot(fire_ms),
            lock: String::new(),
            by_timer: true,
        };
        let again = Kind::SlotFired { slot: slot(1), lock: String::new(), to: Vec::new() };
        let events = [due(1), due(2), again, due(3)].map(|kind| Event {
            seq: 0,
            at_us: 0,
            until_us: None,
            source: Source::Runner,
            kind,
        });
        assert_eq!(timers(&events.each_ref()).keys().map(|slot| slot.fire_ms).collect::<Vec<_>>(), [1, 3]);
    }
}
