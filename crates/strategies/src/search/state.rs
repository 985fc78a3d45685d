//! The state of a search. The search advances the modelled replicas from one gate to the next, as a
//! scenario does. Messages arrive at once, except for commands that wait at a closed gate. Time passes only while a
//! replica works, waits or is paused.

use domain::event::CommandName;
use domain::guard::{SinkState, rejects};
use domain::ids::{At, Gate, Slot, Token};
use domain::setup::Setup;
use domain::strategy::LockAt;

use super::scope::{MAX_WAIT_MS, grant_ms};
use super::script::ScriptActivity;
use crate::contract::{EffectAnswer, Input, Op, Reply, Strategy};
use crate::model::command::ModelCommand;
use crate::model::rules::ModelRules;
use crate::model::world::{AttemptStage, LOCK, MessageId, ModelMessage, ModelStep, NAMES, World};

/// The iteration limit of the simulation loops. Without it, a replica that keeps retrying could hang the search.
const MAX_STEPS: usize = 10_000;

/// The slot with the given number. The search counts only the payments of slot 0.
fn slot(number: i64) -> Slot {
    Slot { schedule: LOCK.to_owned(), fire_ms: number }
}

#[derive(Clone, Hash)]
pub(super) struct SearchState<S: Strategy> {
    pub world: World<S>,
    pub paused: [bool; 2],
    pub has_paused: bool,
    /// The replica that has retried the slot.
    pub retrier: Option<usize>,
    pub is_marked_done: bool,
    /// The replica that has paid, and stands at the gate `leave` without having set the mark. The model has no such gate,
    /// so the only move from here is that replica's crash.
    pub before_mark: Option<usize>,
    /// The number of the most recently fired slot.
    pub slot: i64,
    pub payments: u32,
    highest_epoch: Option<u64>,
    /// The uncommitted payment of each replica, if any. The inner `Option` is the payment's epoch.
    uncommitted: [Option<Option<u64>>; 2],
    /// Whether both replicas were in their critical sections at the same time, before the first payment was made.
    pub had_two_holders: bool,
    /// What happened in the current move. Empty between moves.
    pub activities: Vec<ScriptActivity>,
}

impl<S: Strategy<Op: ModelCommand>> SearchState<S> {
    pub fn new(rules: &ModelRules<S>) -> Self {
        SearchState {
            world: rules.first_world(),
            paused: [false; 2],
            has_paused: false,
            retrier: None,
            is_marked_done: false,
            before_mark: None,
            slot: 0,
            payments: 0,
            highest_epoch: None,
            uncommitted: [None; 2],
            had_two_holders: false,
            activities: Vec::new(),
        }
    }

    pub fn faults(&self) -> usize {
        usize::from(self.world.deaths + self.world.faults) + usize::from(self.has_paused)
    }

    /// Tells replica `r` that the current slot is due, which starts an attempt.
    pub fn fire(&mut self, rules: &ModelRules<S>, r: usize) {
        let replica = &mut self.world.replicas[r];
        let token = Token(format!("token {}{} of {}", self.slot, if replica.fired { "b" } else { "a" }, NAMES[r]));
        (replica.fired, replica.outcome) = (true, None);
        replica.plans_retry = false;
        let slot = slot(self.slot);
        let lock = S::info().scope.lock_of(&slot);
        rules.feed(&mut self.world, r, Input::Due { attempt: rules.attempt(r), slot, lock, token, jitter: 0 });
        self.deliver_ungated(rules);
    }

    pub fn resume(&mut self, rules: &ModelRules<S>, r: usize) {
        self.paused[r] = false;
        self.pass_time(rules, self.world.now);
    }

    pub fn crash(&mut self, rules: &ModelRules<S>, r: usize) -> Option<()> {
        // Drop the commands that are held at a gate: the replica crashes before it sends them.
        self.world.in_flight.retain(|id, _| id.replica != r);
        rules.take_step(&mut self.world, ModelStep::Die(r))?;
        self.deliver_ungated(rules);
        Some(())
    }

    /// The gate at which replica `r` is stopped, if any.
    pub fn gate(&self, rules: &ModelRules<S>, r: usize) -> Option<Gate> {
        let replica = &self.world.replicas[r];
        match replica.position {
            _ if replica.outcome.is_some() => Some(Gate::Done),
            AttemptStage::AtEnter { .. } => Some(Gate::Enter),
            AttemptStage::AtEffect { .. } => Some(Gate::Effect),
            _ => closed_gate(rules, &self.world.in_flight[self.commands_at_gate(r).first()?]),
        }
    }

    /// Advances the clock until replica `r` stops at a gate. Returns `None` if it never does.
    pub fn reach_gate(&mut self, rules: &ModelRules<S>, r: usize) -> Option<Gate> {
        let limit = self.world.now.plus(2 * MAX_WAIT_MS);
        for _ in 0..MAX_STEPS {
            if let Some(gate) = self.gate(rules, r) {
                return Some(gate);
            }
            if self.activities.last() != Some(&ScriptActivity::Waits) {
                self.activities.push(ScriptActivity::Waits);
            }
            self.pass_time(rules, self.timer(rules, r).filter(|at| *at <= limit)?);
        }
        None
    }

    /// Resumes replica `r` from its gate. Returns `None` if its next statement would block on the other replica's
    /// open transaction.
    pub fn pass_gate(&mut self, rules: &ModelRules<S>, r: usize) -> Option<()> {
        // A guarded payment holds database locks until its transaction ends, so it blocks the other replica's payment.
        let is_ledger_locked = self.uncommitted[1 - r].is_some() && !rules.setup.guard.is_empty();
        match self.world.replicas[r].position {
            AttemptStage::AtEnter { .. } => self.work(rules, r)?,
            AttemptStage::AtEffect { .. } if is_ledger_locked => return None,
            AttemptStage::AtEffect { epoch, within } => self.pay(rules, r, epoch, within.is_some()),
            _ if is_ledger_locked && self.gate(rules, r) == Some(Gate::Send(Some(CommandName::Publish))) => {
                return None;
            }
            _ => self.commands_at_gate(r).into_iter().for_each(|id| self.deliver(rules, id)),
        }
        self.deliver_ungated(rules);
        Some(())
    }

    fn work(&mut self, rules: &ModelRules<S>, r: usize) -> Option<()> {
        let is_working = |state: &Self| state.world.replicas[r].position == AttemptStage::Working;
        rules.take_step(&mut self.world, ModelStep::Enter(r))?;
        self.had_two_holders |= self.world.inside() == 2 && self.payments == 0;
        let end = self.world.now.plus(rules.setup.work_ms);
        while is_working(self) && self.world.now < end {
            self.pass_time(rules, self.timer(rules, r).map_or(end, |at| at.max(self.world.now.plus(1)).min(end)));
        }
        if is_working(self) {
            let Setup { work_ms, lease_ms, .. } = *rules.setup;
            let is_long = S::info().lock_at != LockAt::Nowhere && work_ms >= grant_ms(S::info(), lease_ms);
            self.activities.push(if is_long { ScriptActivity::WorksLong } else { ScriptActivity::Works });
            rules.take_step(&mut self.world, ModelStep::Finish(r))?;
        }
        if !self.world.replicas[r].inside {
            self.activities.push(ScriptActivity::GivesUp);
        }
        Some(())
    }

    /// Delivers replica `r`'s payment to the simulated sink. Unlike the sinks in `crate::model`, this one
    /// applies the configured guards, reports rejections to the replica, and supports transactions.
    fn pay(&mut self, rules: &ModelRules<S>, r: usize, epoch: Option<u64>, is_in_session: bool) {
        let own = self.world.replicas[r].taken.clone().unwrap_or_else(|| slot(self.slot));
        let current_epoch = S::Op::epoch(&self.world.store, &S::info().scope.lock_of(&own));
        let seen = SinkState { highest_epoch: self.highest_epoch, current_epoch, effects_of_slot: self.payments };
        let (answer, activity) = match rejects(&rules.setup.guard, epoch, &seen) {
            _ if is_in_session && !self.has_session(r) => (EffectAnswer::Unknown, ScriptActivity::CannotPay),
            Some(guard) => (EffectAnswer::Rejected(guard), ScriptActivity::IsRejected(guard)),
            None if own != slot(0) => (EffectAnswer::Accepted, ScriptActivity::Pays),
            None if is_in_session && S::Op::HAS_TRANSACTION => {
                self.uncommitted[r] = Some(epoch);
                (EffectAnswer::Accepted, ScriptActivity::PaysInTransaction)
            }
            None => {
                self.count_payment(epoch);
                (
                    EffectAnswer::Accepted,
                    if self.payments > 1 { ScriptActivity::PaysAgain } else { ScriptActivity::Pays },
                )
            }
        };
        self.is_marked_done |= answer.is_ignored_repeat();
        self.activities.push(activity);
        self.world.replicas[r].position = AttemptStage::Nowhere;
        rules.feed(&mut self.world, r, Input::EffectSent { attempt: rules.attempt(r) });
        rules.feed(&mut self.world, r, Input::EffectAnswered { attempt: rules.attempt(r), answer });
    }

    fn count_payment(&mut self, epoch: Option<u64>) {
        self.payments += 1;
        self.is_marked_done = true;
        self.highest_epoch = self.highest_epoch.max(epoch);
    }

    fn has_session(&self, r: usize) -> bool {
        S::Op::has_session(&self.world.store, NAMES[r], self.world.now)
    }

    /// When replica `r`'s next timer is due. `None` if there is none, or if the replica is dead, paused or blocked.
    fn timer(&self, rules: &ModelRules<S>, r: usize) -> Option<At> {
        let replica = &self.world.replicas[r];
        let is_blocked = rules.setup.handler.blocks() && replica.position == AttemptStage::Working;
        replica.strategy.next_timer().filter(|_| replica.alive && !self.paused[r] && !is_blocked)
    }

    /// Moves the clock to `end`, and fires the timers on the way.
    pub fn pass_time(&mut self, rules: &ModelRules<S>, end: At) {
        for _ in 0..MAX_STEPS {
            let timers = (0..NAMES.len()).filter_map(|r| Some((self.timer(rules, r)?, r)));
            let Some((at, r)) = timers.min().filter(|(at, _)| *at <= end) else { break };
            self.set_clock(rules, at);
            let (was_inside, waiting) = (self.world.replicas[r].inside, self.commands_at_gate(r));
            rules.feed(&mut self.world, r, Input::Timer);
            // When a replica leaves its critical section, cancel its commands that are still held at a gate.
            if was_inside && !self.world.replicas[r].inside {
                waiting.into_iter().for_each(|id| self.fail(rules, id, Reply::NotSent));
            }
            self.deliver_ungated(rules);
        }
        self.set_clock(rules, end);
    }

    fn set_clock(&mut self, rules: &ModelRules<S>, at: At) {
        let (now, had_session) = (at.max(self.world.now), [0, 1].map(|r| self.has_session(r)));
        rules.set_clock(&mut self.world, now);
        for (r, had_session) in had_session.into_iter().enumerate() {
            self.world.replicas[r].strategy.set_wall_clock(now.0 as i64 * 1000);
            if let Some(session) = S::Op::LOCK_SESSION.filter(|_| had_session && !self.has_session(r)) {
                rules.feed(&mut self.world, r, Input::SessionLost { session });
            }
        }
        self.deliver_ungated(rules);
    }

    fn commands_at_gate(&self, r: usize) -> Vec<MessageId> {
        self.world.in_flight.keys().copied().filter(|id| id.replica == r).collect()
    }

    fn deliver_ungated(&mut self, rules: &ModelRules<S>) {
        for _ in 0..MAX_STEPS {
            let next = self.world.in_flight.iter().find(|(_, message)| closed_gate(rules, message).is_none());
            let Some((&id, _)) = next else { break };
            self.deliver(rules, id);
        }
        self.uncommitted = [0, 1].map(|r| self.uncommitted[r].filter(|_| self.has_session(r)));
    }

    fn deliver(&mut self, rules: &ModelRules<S>, id: MessageId) {
        let Some(mut message) = self.world.in_flight.remove(&id) else { return };
        if let ModelMessage::Command { op, sent, .. } = &mut message {
            if !op.can_arrive(&self.world.store, self.world.now) {
                return self.fail(rules, id, Reply::Unknown);
            }
            *sent = self.world.now;
            if let Some(epoch) = self.uncommitted[id.replica].take_if(|_| op.commits()) {
                self.count_payment(epoch);
                self.activities.push(ScriptActivity::Commits);
            }
            // The search assumes instant replication, so `confirm` sees a standby that is up to date.
            self.world.standby = (op.wire().name == CommandName::Confirm).then(|| self.world.store.clone());
        }
        rules.arrive(&mut self.world, id, message);
        self.world.standby = None;
    }

    /// Fails a command with `reply`, without delivering the command to its store.
    fn fail(&mut self, rules: &ModelRules<S>, id: MessageId, reply: Reply) {
        self.world.in_flight.remove(&id);
        if let Some(command) = id.command {
            let input = Input::Reply { command, sent: self.world.now, reply };
            rules.feed(&mut self.world, id.replica, input);
        }
    }
}

fn closed_gate<S: Strategy>(rules: &ModelRules<S>, message: &ModelMessage<S::Op>) -> Option<Gate> {
    let ModelMessage::Command { op, retry, .. } = message else { return None };
    Some(Gate::Send(Some(op.wire().name.to_owned()))).filter(|gate| rules.setup.gated.closed_at(gate, *retry))
}
