//! The state of a search. The search advances the modelled replicas from one gate to the next, as a
//! scenario does. Messages arrive at once, except for commands that wait at a closed gate. Time passes only while a
//! replica works, waits or is paused.

use domain::event::CommandName;
use domain::guard::{SinkState, first_rejecting};
use domain::ids::{At, Gate, Slot, Token};
use domain::setup::Setup;
use domain::strategy::LockAt;

use super::scope::{MAX_WAIT_MS, grant_ms};
use super::script::ScriptActivity;
use crate::contract::{EffectAnswer, Input, Op, Reply, Strategy};
use crate::model::command::ModelCommand;
use crate::model::rules::ModelRules;
use crate::model::world::{AttemptStage, LOCK, MessageId, ModelMessage, NAMES, World};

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
    pub retrying_replica: Option<usize>,
    pub is_marked_done: bool,
    /// The replica that has paid, and stands at the gate `leave` without having set the mark. The model has no such gate,
    /// so the only move from here is that replica's crash.
    pub paid_but_unmarked: Option<usize>,
    /// The number of the most recently fired slot.
    pub slot: i64,
    pub payments: u32,
    highest_epoch: Option<u64>,
    /// The uncommitted payment of each replica, if any. The inner `Option` is the payment's epoch.
    uncommitted_payments: [Option<Option<u64>>; 2],
    /// Whether both replicas were in their critical sections at the same time, before the first payment was made.
    pub had_two_holders: bool,
    /// What happened in the current move. Empty between moves.
    pub activities: Vec<ScriptActivity>,
}

impl<S: Strategy<Op: ModelCommand>> SearchState<S> {
    pub fn new(rules: &ModelRules<S>) -> Self {
        SearchState {
            world: rules.initial_world(),
            paused: [false; 2],
            has_paused: false,
            retrying_replica: None,
            is_marked_done: false,
            paid_but_unmarked: None,
            slot: 0,
            payments: 0,
            highest_epoch: None,
            uncommitted_payments: [None; 2],
            had_two_holders: false,
            activities: Vec::new(),
        }
    }

    pub fn fault_count(&self) -> usize {
        usize::from(self.world.deaths + self.world.faults) + usize::from(self.has_paused)
    }

    /// Tells replica `replica_index` that the current slot is due, which starts an attempt.
    pub fn fire(&mut self, rules: &ModelRules<S>, replica_index: usize) {
        let replica = &mut self.world.replicas[replica_index];
        let token = Token(format!(
            "token {}{} of {}",
            self.slot,
            if replica.has_fired { "b" } else { "a" },
            NAMES[replica_index]
        ));
        (replica.has_fired, replica.outcome) = (true, None);
        replica.plans_retry = false;
        let slot = slot(self.slot);
        let lock = S::info().scope.lock_of(&slot);
        rules.feed(
            &mut self.world,
            replica_index,
            Input::Due { attempt: rules.attempt(replica_index), slot, lock, token, jitter: 0 },
        );
        self.deliver_ungated(rules);
    }

    pub fn resume(&mut self, rules: &ModelRules<S>, replica_index: usize) {
        self.paused[replica_index] = false;
        self.pass_time(rules, self.world.now);
    }

    pub fn crash(&mut self, rules: &ModelRules<S>, replica_index: usize) {
        // Drop the commands that are held at a gate: the replica crashes before it sends them.
        self.world.in_flight.retain(|id, _| id.replica != replica_index);
        rules.kill(&mut self.world, replica_index, true);
        self.deliver_ungated(rules);
    }

    /// The gate at which replica `replica_index` is stopped, if any.
    pub fn gate(&self, rules: &ModelRules<S>, replica_index: usize) -> Option<Gate> {
        let replica = &self.world.replicas[replica_index];
        match replica.position {
            _ if replica.outcome.is_some() => Some(Gate::Done),
            AttemptStage::AtEnter { .. } => Some(Gate::Enter),
            AttemptStage::AtEffect { .. } => Some(Gate::Effect),
            _ => closed_gate(rules, &self.world.in_flight[self.commands_at_gate(replica_index).first()?]),
        }
    }

    /// Advances the clock until replica `replica_index` stops at a gate. Returns `None` if it never does.
    pub fn reach_gate(&mut self, rules: &ModelRules<S>, replica_index: usize) -> Option<Gate> {
        let limit = self.world.now.plus(2 * MAX_WAIT_MS);
        for _ in 0..MAX_STEPS {
            if let Some(gate) = self.gate(rules, replica_index) {
                return Some(gate);
            }
            if self.activities.last() != Some(&ScriptActivity::Waits) {
                self.activities.push(ScriptActivity::Waits);
            }
            self.pass_time(rules, self.next_timer(rules, replica_index).filter(|at| *at <= limit)?);
        }
        None
    }

    /// Resumes replica `replica_index` from its gate. Returns `None` if its next statement would block on the other
    /// replica's open transaction.
    pub fn pass_gate(&mut self, rules: &ModelRules<S>, replica_index: usize) -> Option<()> {
        // A guarded payment holds database locks until its transaction ends, so it blocks the other replica's payment.
        let is_ledger_locked = self.uncommitted_payments[1 - replica_index].is_some() && !rules.setup.guard.is_empty();
        match self.world.replicas[replica_index].position {
            AttemptStage::AtEnter { .. } => self.work(rules, replica_index)?,
            AttemptStage::AtEffect { .. } if is_ledger_locked => return None,
            AttemptStage::AtEffect { epoch, within } => self.pay(rules, replica_index, epoch, within.is_some()),
            _ if is_ledger_locked
                && self.gate(rules, replica_index) == Some(Gate::Send(Some(CommandName::Publish))) =>
            {
                return None;
            }
            _ => self.commands_at_gate(replica_index).into_iter().for_each(|id| self.deliver(rules, id)),
        }
        self.deliver_ungated(rules);
        Some(())
    }

    fn work(&mut self, rules: &ModelRules<S>, replica_index: usize) -> Option<()> {
        let is_working = |state: &Self| state.world.replicas[replica_index].position == AttemptStage::Working;
        rules.try_enter(&mut self.world, replica_index)?;
        self.had_two_holders |= self.world.inside() == 2 && self.payments == 0;
        let end = self.world.now.plus(rules.setup.work_ms);
        while is_working(self) && self.world.now < end {
            self.pass_time(
                rules,
                self.next_timer(rules, replica_index).map_or(end, |at| at.max(self.world.now.plus(1)).min(end)),
            );
        }
        if is_working(self) {
            let Setup { work_ms, lease_ms, .. } = *rules.setup;
            let is_long = S::info().lock_at != LockAt::Nowhere && work_ms >= grant_ms(S::info(), lease_ms);
            self.activities.push(if is_long { ScriptActivity::WorksLong } else { ScriptActivity::Works });
            rules.finish_work(&mut self.world, replica_index);
        }
        if !self.world.replicas[replica_index].is_inside {
            self.activities.push(ScriptActivity::GivesUp);
        }
        Some(())
    }

    /// Delivers replica `replica_index`'s payment to the simulated sink. Unlike the sinks in `crate::model`, this one
    /// applies the configured guards, reports rejections to the replica, and supports transactions.
    fn pay(&mut self, rules: &ModelRules<S>, replica_index: usize, epoch: Option<u64>, is_in_session: bool) {
        let paid_slot = self.world.replicas[replica_index].taken_slot.clone().unwrap_or_else(|| slot(self.slot));
        let current_epoch = S::Op::epoch(&self.world.store, &S::info().scope.lock_of(&paid_slot));
        let sink_state = SinkState { highest_epoch: self.highest_epoch, current_epoch, effects_of_slot: self.payments };
        let (answer, activity) = match first_rejecting(&rules.setup.guard, epoch, &sink_state) {
            _ if is_in_session && !self.has_session(replica_index) => {
                (EffectAnswer::Unknown, ScriptActivity::CannotPay)
            }
            Some(guard) => (EffectAnswer::Rejected(guard), ScriptActivity::IsRejected(guard)),
            None if paid_slot != slot(0) => (EffectAnswer::Accepted, ScriptActivity::Pays),
            None if is_in_session && S::Op::HAS_TRANSACTION => {
                self.uncommitted_payments[replica_index] = Some(epoch);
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
        self.world.replicas[replica_index].position = AttemptStage::Nowhere;
        rules.feed(&mut self.world, replica_index, Input::EffectSent { attempt: rules.attempt(replica_index) });
        rules.feed(
            &mut self.world,
            replica_index,
            Input::EffectAnswered { attempt: rules.attempt(replica_index), answer },
        );
    }

    fn count_payment(&mut self, epoch: Option<u64>) {
        self.payments += 1;
        self.is_marked_done = true;
        self.highest_epoch = self.highest_epoch.max(epoch);
    }

    fn has_session(&self, replica_index: usize) -> bool {
        S::Op::has_session(&self.world.store, NAMES[replica_index], self.world.now)
    }

    /// When replica `replica_index`'s next timer is due. `None` if there is none, or if the replica is dead, paused or
    /// blocked.
    fn next_timer(&self, rules: &ModelRules<S>, replica_index: usize) -> Option<At> {
        let replica = &self.world.replicas[replica_index];
        let is_blocked = rules.setup.handler.blocks() && replica.position == AttemptStage::Working;
        replica.strategy.next_timer().filter(|_| replica.is_alive && !self.paused[replica_index] && !is_blocked)
    }

    /// Moves the clock to `end`, and fires the timers on the way.
    pub fn pass_time(&mut self, rules: &ModelRules<S>, end: At) {
        for _ in 0..MAX_STEPS {
            let timers = (0..NAMES.len())
                .filter_map(|replica_index| Some((self.next_timer(rules, replica_index)?, replica_index)));
            let Some((at, replica_index)) = timers.min().filter(|(at, _)| *at <= end) else { break };
            self.set_clock(rules, at);
            let (was_inside, held_commands) =
                (self.world.replicas[replica_index].is_inside, self.commands_at_gate(replica_index));
            rules.feed(&mut self.world, replica_index, Input::Timer);
            // When a replica leaves its critical section, cancel its commands that are still held at a gate.
            if was_inside && !self.world.replicas[replica_index].is_inside {
                held_commands.into_iter().for_each(|id| self.fail_command(rules, id, Reply::NotSent));
            }
            self.deliver_ungated(rules);
        }
        self.set_clock(rules, end);
    }

    fn set_clock(&mut self, rules: &ModelRules<S>, at: At) {
        let (now, had_session) = (at.max(self.world.now), [0, 1].map(|replica_index| self.has_session(replica_index)));
        rules.set_clock(&mut self.world, now);
        for (replica_index, had_session) in had_session.into_iter().enumerate() {
            self.world.replicas[replica_index].strategy.set_wall_clock(now.0 as i64 * 1000);
            if let Some(session) = S::Op::LOCK_SESSION.filter(|_| had_session && !self.has_session(replica_index)) {
                rules.feed(&mut self.world, replica_index, Input::SessionLost { session });
            }
        }
        self.deliver_ungated(rules);
    }

    fn commands_at_gate(&self, replica_index: usize) -> Vec<MessageId> {
        self.world.in_flight.keys().copied().filter(|id| id.replica == replica_index).collect()
    }

    fn deliver_ungated(&mut self, rules: &ModelRules<S>) {
        for _ in 0..MAX_STEPS {
            let next = self.world.in_flight.iter().find(|(_, message)| closed_gate(rules, message).is_none());
            let Some((&id, _)) = next else { break };
            self.deliver(rules, id);
        }
        self.uncommitted_payments = [0, 1]
            .map(|replica_index| self.uncommitted_payments[replica_index].filter(|_| self.has_session(replica_index)));
    }

    fn deliver(&mut self, rules: &ModelRules<S>, id: MessageId) {
        let Some(mut message) = self.world.in_flight.remove(&id) else { return };
        if let ModelMessage::Command { op, sent, .. } = &mut message {
            if !op.can_arrive(&self.world.store, self.world.now) {
                return self.fail_command(rules, id, Reply::Unknown);
            }
            *sent = self.world.now;
            if let Some(epoch) = self.uncommitted_payments[id.replica].take_if(|_| op.commits()) {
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
    fn fail_command(&mut self, rules: &ModelRules<S>, id: MessageId, reply: Reply) {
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
