//! A model of the lab with two replicas, their stores, a sink, and the messages in flight. The replicas run a real
//! strategy and compete for the same slot. The sink uses the real guards.
//!
//! Every step may happen late or never, which models pauses, crashes and lost messages. In a pause, time passes while a
//! replica takes no step. A crash is an endless pause.
//!
//! Only the Redis nodes that both replicas reach matter for mutual exclusion, so the others are simplified: an
//! unreachable node refuses every command, and a node that only one replica reaches replies at once. The simplification
//! hides no violation, because late replies are still explored on the shared nodes, and a lost reply only costs the
//! replica a vote.

use domain::action::Direction;
use domain::event::CommandName;
use domain::guard::{SinkState, first_rejecting};
use domain::ids::{AttemptId, Endpoint};
use domain::machine::Outcome;
use domain::setup::{Handler, Setup};
use domain::strategy::{LockAt, pg_row_lock};

use super::command::{LockChange, ModelCommand};
use super::world::{AttemptStage, CLOSE, GUARDS, LOCK, MessageId, ModelMessage, NAMES, World};
use crate::contract::{EffectAnswer, Input, Op, Output, Param, Reply, Strategy, WorkEnd};

/// Performs what the replicas and the stores of a [`World`] do.
pub struct ModelRules<'a, S> {
    /// The initial state machine of each replica.
    pub strategies: &'a [S; 2],
    /// The run's settings. The rules read only those for the lease, the handler and retries.
    pub setup: &'a Setup,
    /// The Redis nodes that each replica can reach. An empty list means all nodes.
    pub reachable_nodes: [&'static [u8]; 2],
}

impl<S> ModelRules<'_, S>
where
    S: Strategy<Op: ModelCommand>,
{
    pub fn attempt(&self, replica_index: usize) -> AttemptId {
        AttemptId { replica: NAMES[replica_index].to_owned(), incarnation: 1, n: 1 }
    }

    /// How many stores must grant the lock.
    pub fn quorum(&self) -> usize {
        match S::info().lock_at {
            LockAt::Keys { quorum, .. } => usize::from(quorum),
            _ => 1,
        }
    }

    /// How long a grant by a store is valid.
    fn grant_ms(&self) -> u64 {
        match S::info().lock_at {
            LockAt::RowLock => self.setup.lease_ms * pg_row_lock::IDLE_LIMIT_LEASES,
            _ => self.setup.lease_ms,
        }
    }

    fn can_reach(&self, replica_index: usize, to: Endpoint) -> bool {
        match to {
            Endpoint::Redis(node) => {
                self.reachable_nodes[replica_index].is_empty() || self.reachable_nodes[replica_index].contains(&node)
            }
            _ => true,
        }
    }

    /// Feeds an input to the strategy of replica `replica_index`, and performs the resulting outputs. Entering the
    /// critical section and sending the effect are left to later steps.
    pub fn feed(&self, world: &mut World<S>, replica_index: usize, input: Input) {
        let now = world.now;
        for output in world.replicas[replica_index].strategy.on(now, input) {
            self.perform(world, replica_index, output);
        }
    }

    fn perform(&self, world: &mut World<S>, replica_index: usize, output: Output<S::Op>) {
        let now = world.now;
        let attempt = self.attempt(replica_index);
        let replica = &mut world.replicas[replica_index];
        match output {
            Output::Send { command, to, op, .. } if !self.can_reach(replica_index, to) => {
                let refusal = if op.wire().name == CommandName::Acquire { Param::Null } else { Param::Int(0) };
                self.feed(world, replica_index, Input::Reply { command, sent: now, reply: Reply::Redis(refusal) });
            }
            Output::Send { command, to, op, .. } if !self.can_reach(1 - replica_index, to) => {
                let reply = self.execute(world, replica_index, to, &op);
                self.feed(world, replica_index, Input::Reply { command, sent: now, reply });
            }
            Output::Send { command, to, session, op, timeout_ms, retry, .. } => {
                replica.unanswered.push((command, now, now.plus(timeout_ms)));
                let id = MessageId { replica: replica_index, direction: Direction::Request, command: Some(command) };
                world.in_flight.insert(id, ModelMessage::Command { op, to, session, sent: now, retry });
            }
            // Commands that were already sent may still arrive, but their replies are lost with the connection.
            Output::Discard { session: closed } => {
                world.in_flight.retain(|id, message| {
                    let lost = matches!(message, ModelMessage::Reply { session, .. } if *session == closed);
                    id.replica != replica_index || !lost
                });
                if S::Op::LOCK_SESSION == Some(closed) {
                    let id = MessageId { replica: replica_index, direction: Direction::Request, command: Some(CLOSE) };
                    world.in_flight.insert(id, ModelMessage::Close { session: closed });
                }
            }
            Output::Enter { epoch, not_after, .. } => {
                replica.position = AttemptStage::AtEnter { not_after };
                world.observed.pending_takeover = None;
                world.observed.latest_holder = Some(replica_index);
                world.observed.granted[replica_index] = true;
                world.observed.newest_epoch = world.observed.newest_epoch.max(epoch);
            }
            Output::Extended { .. } => {}
            Output::Takes { slot, .. } => replica.taken_slot = Some(slot),
            Output::Stop { .. }
                if replica.position == AttemptStage::Working && self.setup.handler == Handler::Cooperative =>
            {
                replica.position = AttemptStage::Nowhere;
                self.feed(world, replica_index, Input::WorkEnded { attempt, how: WorkEnd::Stopped });
            }
            Output::Stop { .. } => {}
            Output::Effect { epoch, not_after, within, .. } if not_after.is_none_or(|until| now < until) => {
                replica.position = AttemptStage::AtEffect { epoch, within };
            }
            Output::Effect { .. } => self.feed(world, replica_index, Input::EffectRefused { attempt }),
            Output::Leave { .. } => {
                replica.is_inside = false;
                self.feed(world, replica_index, Input::Left { attempt });
            }
            Output::Finish { outcome, why, .. } => {
                replica.plans_retry = self.setup.retry && outcome == Outcome::Skipped && why.is_worth_a_retry();
                replica.outcome = Some(outcome);
                replica.unanswered.clear();
                world.drop_replies(replica_index);
            }
        }
    }

    /// Moves replica `replica_index` into its critical section, and records any violation. The caller must have checked
    /// the grant's deadline.
    pub fn enter(&self, world: &mut World<S>, replica_index: usize) {
        world.observed.sections_overlapped |= world.inside() > 0;
        let has_votes = world.observed.votes_for(replica_index, world.now) >= self.quorum();
        world.observed.entered_without_lock |=
            !S::Op::holds(&world.store, NAMES[replica_index], world.now).unwrap_or(has_votes);
        world.replicas[replica_index].is_inside = true;
        world.replicas[replica_index].position = AttemptStage::Working;
        self.feed(world, replica_index, Input::Entered { attempt: self.attempt(replica_index) });
    }

    /// Runs a command on a store, and records how the command changed the lock.
    fn execute(&self, world: &mut World<S>, replica_index: usize, at: Endpoint, op: &S::Op) -> Reply {
        let now = world.now;
        let reply = op.execute(&mut world.store, world.standby.as_ref(), now);
        let until = now.plus(self.grant_ms());
        let observed = &mut world.observed;
        let has_vote = |voter: usize| observed.votes.get(&(voter, at)).is_some_and(|until| *until > now);
        let is_foreign = has_vote(1 - replica_index) && !has_vote(replica_index) && S::Op::LOCK_SESSION.is_none();
        match op.lock_change(&reply) {
            LockChange::Granted => {
                observed.votes.insert((replica_index, at), until);
                let other_votes = observed.votes_for(1 - replica_index, now);
                if observed.votes_for(replica_index, now) >= self.quorum() && other_votes >= self.quorum() {
                    observed.grants_overlapped = true;
                    observed.wide_grants_overlapped |= other_votes > self.quorum();
                }
            }
            LockChange::Extended | LockChange::Released if is_foreign => observed.foreign_change = true,
            LockChange::Extended => drop(observed.votes.insert((replica_index, at), until)),
            LockChange::Released => drop(observed.votes.remove(&(replica_index, at))),
            LockChange::None => {}
        }
        reply
    }

    /// Delivers the job's write (effect) to every modelled sink. Each accepts or rejects it by its own guard, with
    /// the same code as the real bank service.
    fn deliver_effect(&self, world: &mut World<S>, id: MessageId, epoch: Option<u64>) {
        let current_epoch = S::Op::epoch(&world.store, LOCK);
        let stale = match epoch {
            Some(_) => epoch < world.observed.newest_epoch,
            None => world.observed.latest_holder != Some(id.replica),
        };
        for (sink, guard) in world.sinks.iter_mut().zip(GUARDS) {
            let seen = SinkState { highest_epoch: sink.highest_epoch, current_epoch, effects_of_slot: sink.effects };
            if first_rejecting(guard.as_slice(), epoch, &seen).is_none() {
                sink.effects += 1;
                sink.highest_epoch = sink.highest_epoch.max(epoch);
                sink.stale += u32::from(stale);
            }
        }
        // Deliver the sink's reply at once. Delaying it would find nothing new, because the model can already delay the
        // request.
        if std::mem::take(&mut world.replicas[id.replica].awaits_effect_reply) {
            let answer = EffectAnswer::Accepted;
            self.feed(world, id.replica, Input::EffectAnswered { attempt: self.attempt(id.replica), answer });
        }
    }

    pub fn arrive(&self, world: &mut World<S>, id: MessageId, message: ModelMessage<S::Op>) {
        let replica_index = id.replica;
        match message {
            ModelMessage::Command { op, .. } if !op.can_arrive(&world.store, world.now) => {}
            ModelMessage::Command { op, to, session, sent, .. } => {
                let reply = self.execute(world, replica_index, to, &op);
                if world.replicas[replica_index].unanswered.iter().any(|(command, ..)| Some(*command) == id.command) {
                    let reply_id = MessageId { direction: Direction::Reply, ..id };
                    world.in_flight.insert(reply_id, ModelMessage::Reply { reply, from: to, session, sent });
                }
            }
            ModelMessage::Effect { epoch } => self.deliver_effect(world, id, epoch),
            // Commands that were sent earlier on this connection are lost with it.
            ModelMessage::Close { session: closed } => {
                world.in_flight.retain(|id, message| {
                    let lost = matches!(message, ModelMessage::Command { session, .. } if *session == closed);
                    id.replica != replica_index || !lost
                });
                S::Op::close_connection(&mut world.store, NAMES[replica_index]);
                world.observed.votes.retain(|(voter, _), _| *voter != replica_index);
            }
            ModelMessage::Reply { reply, sent, .. } => {
                let Some(command) = id.command else { return };
                world.replicas[replica_index].unanswered.retain(|(unanswered, ..)| *unanswered != command);
                self.feed(world, replica_index, Input::Reply { command, sent, reply });
            }
        }
    }
}
