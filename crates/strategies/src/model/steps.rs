//! The steps of the model: which ones are possible in a state, and what each one does.
//!
//! If several counterexamples are equally short, the order of the step list decides which one is found. Replicas act
//! before time passes. Starting an attempt, sending an effect and timing out are listed last, in that order.

use std::collections::BTreeMap;

use domain::action::Direction;
use domain::ids::{At, Endpoint, Slot, Token};

use super::command::ModelCommand;
use super::rules::{ModelRules, NodeFault};
use super::world::{
    AttemptStage, CLOSE, LOCK, MessageId, ModelMessage, ModelReplica, ModelStep, NAMES, Observations, World,
};
use crate::contract::{EffectAnswer, Input, Reply, Strategy, WorkEnd};

impl<S> ModelRules<'_, S>
where
    S: Strategy<Op: ModelCommand>,
{
    /// The step that a replica can take immediately, if any. Finishing the work is not such a step, because the work
    /// may take any time.
    pub fn immediate_step(&self, world: &World<S>, replica_index: usize) -> Option<ModelStep> {
        let replica = &world.replicas[replica_index];
        match replica.position {
            _ if !replica.is_alive => None,
            _ if replica.strategy.next_timer().is_some_and(|at| at <= world.now) => {
                Some(ModelStep::Timer(replica_index))
            }
            AttemptStage::AtEnter { .. } => Some(ModelStep::Enter(replica_index)),
            AttemptStage::AtEffect { .. } => Some(ModelStep::SendEffect(replica_index)),
            _ if replica.unanswered.iter().any(|(.., until)| *until <= world.now) => {
                Some(ModelStep::TimedOut(replica_index))
            }
            _ => None,
        }
    }

    /// Whether both attempts have ended and no effect is in flight, so that nothing relevant can follow.
    fn is_finished(&self, world: &World<S>) -> bool {
        world.replicas.iter().all(|replica| !replica.is_alive || replica.outcome.is_some())
            && !world.in_flight.values().any(|message| matches!(message, ModelMessage::Effect { .. }))
    }

    fn inject_fault(&self, world: &mut World<S>) -> Option<()> {
        let (node, by_ms) = match self.bounds.fault? {
            NodeFault::LosesKeys { node, away_ms } => {
                world.offline_node = (away_ms > 0).then(|| (Endpoint::Redis(node), world.now.plus(away_ms)));
                (node, None)
            }
            NodeFault::Jumps { node, by_ms } => (node, Some(by_ms)),
            NodeFault::FailsOver { node } => return self.fail_over(world, Endpoint::Redis(node)),
        };
        world.faults += 1;
        let had_keys = S::Op::inject_fault(&mut world.store, Endpoint::Redis(node), by_ms);
        S::Op::drop_expired(&mut world.store, world.now);
        had_keys.then_some(())
    }

    /// Promotes the node's standby, and gives it a new, empty standby. Messages on the old connections are lost.
    fn fail_over(&self, world: &mut World<S>, node: Endpoint) -> Option<()> {
        world.faults += 1;
        let standby = world.standby.replace(Default::default())?;
        let lost = |message: &ModelMessage<S::Op>| match message {
            ModelMessage::Command { to: at, .. } | ModelMessage::Reply { from: at, .. } => *at == node,
            ModelMessage::Effect { .. } | ModelMessage::Close { .. } => false,
        };
        world.in_flight.retain(|_, message| !lost(message));
        S::Op::promote(&mut world.store, standby, node).then_some(())
    }

    /// Whether time may pass. With [`Bounds::no_delays`](super::rules::Bounds::no_delays), all messages must arrive
    /// first.
    fn may_time_pass(&self, world: &World<S>) -> bool {
        !self.bounds.no_delays || world.in_flight.is_empty()
    }

    pub fn initial_world(&self) -> World<S> {
        let replica = |strategy: &S| ModelReplica {
            strategy: strategy.clone(),
            is_alive: true,
            has_fired: false,
            is_inside: false,
            position: AttemptStage::Nowhere,
            taken_slot: None,
            unanswered: Vec::new(),
            awaits_effect_reply: false,
            outcome: None,
            plans_retry: false,
        };
        World {
            now: At(0),
            store: Default::default(),
            standby: matches!(self.bounds.fault, Some(NodeFault::FailsOver { .. })).then(Default::default),
            replicas: self.strategies.iter().map(replica).collect(),
            in_flight: BTreeMap::new(),
            sinks: Default::default(),
            observed: Observations::default(),
            deaths: 0,
            faults: 0,
            offline_node: None,
        }
    }

    pub fn possible_steps(&self, world: &World<S>, steps: &mut Vec<ModelStep>) {
        if self.is_finished(world) {
            return;
        }
        if self.bounds.no_pauses
            && let Some(step) = (0..NAMES.len()).find_map(|replica_index| self.immediate_step(world, replica_index))
        {
            return steps.push(step);
        }
        let is_for_offline_node = |message: &ModelMessage<S::Op>| match (message, world.offline_node) {
            (ModelMessage::Command { to, .. }, Some((node, _))) => *to == node,
            _ => false,
        };
        steps.extend(
            world
                .in_flight
                .iter()
                .filter(|(_, message)| !is_for_offline_node(message))
                .map(|(at, _)| ModelStep::Arrive(*at)),
        );
        let live_replicas = || world.replicas.iter().enumerate().filter(|(_, replica)| replica.is_alive);
        for (replica_index, replica) in live_replicas() {
            match replica.position {
                AttemptStage::AtEnter { .. } => steps.push(ModelStep::Enter(replica_index)),
                AttemptStage::Working => steps.push(ModelStep::Finish(replica_index)),
                AttemptStage::Nowhere | AttemptStage::AtEffect { .. } => {}
            }
            if replica.strategy.next_timer().is_some_and(|at| at <= world.now) {
                steps.push(ModelStep::Timer(replica_index));
            }
        }
        if world.faults == 0 && self.bounds.fault.is_some() {
            steps.push(ModelStep::Fault);
        }
        if world.standby.as_ref().is_some_and(|standby| *standby != world.store) {
            steps.push(ModelStep::CatchUp);
        }
        for (replica_index, replica) in live_replicas() {
            if world.deaths < self.bounds.deaths && replica.has_fired && replica.outcome.is_none() {
                steps.push(ModelStep::Die(replica_index));
            }
        }
        if world.now.0 < self.bounds.last_moment * self.bounds.moment_ms
            && world.replicas[0].has_fired
            && self.may_time_pass(world)
        {
            steps.push(ModelStep::Time);
        }
        for (replica_index, replica) in live_replicas() {
            // Replica A always starts its attempt first, at time 0. The replicas are symmetric, so starting with B
            // would only add mirror images of the same states.
            if !replica.has_fired && (replica_index == 0 || world.replicas[0].has_fired) {
                steps.push(ModelStep::Fire(replica_index));
            }
        }
        for (replica_index, replica) in live_replicas() {
            if matches!(replica.position, AttemptStage::AtEffect { .. }) {
                steps.push(ModelStep::SendEffect(replica_index));
            }
            if replica.unanswered.iter().any(|(.., until)| *until <= world.now) {
                steps.push(ModelStep::TimedOut(replica_index));
            }
            if replica.awaits_effect_reply && !self.bounds.no_delays {
                steps.push(ModelStep::EffectTimedOut(replica_index));
            }
        }
    }

    /// Applies a step to `world`. Returns `None` if the step is impossible or changes nothing. The caller must then
    /// discard `world`.
    pub fn take_step(&self, world: &mut World<S>, step: ModelStep) -> Option<()> {
        match step {
            ModelStep::Time => self.set_clock(world, world.now.plus(self.bounds.moment_ms)),
            ModelStep::Fault => self.inject_fault(world)?,
            ModelStep::CatchUp => world.standby = Some(world.store.clone()),
            ModelStep::Fire(replica_index) => {
                world.replicas[replica_index].has_fired = true;
                let slot = Slot { schedule: LOCK.to_owned(), fire_ms: 0 };
                let token = Token(format!("token of {}", NAMES[replica_index]));
                let due =
                    Input::Due { attempt: self.attempt(replica_index), slot, lock: LOCK.to_owned(), token, jitter: 0 };
                self.feed(world, replica_index, due);
            }
            ModelStep::Timer(replica_index) => self.feed(world, replica_index, Input::Timer),
            ModelStep::Enter(replica_index) => {
                let AttemptStage::AtEnter { not_after } = world.replicas[replica_index].position.clone() else {
                    return None;
                };
                if not_after.is_none_or(|until| world.now < until) {
                    self.enter(world, replica_index);
                } else {
                    world.replicas[replica_index].position = AttemptStage::Nowhere;
                    self.feed(world, replica_index, Input::EnterRefused { attempt: self.attempt(replica_index) });
                }
            }
            ModelStep::Finish(replica_index) => {
                world.replicas[replica_index].position = AttemptStage::Nowhere;
                self.feed(
                    world,
                    replica_index,
                    Input::WorkEnded { attempt: self.attempt(replica_index), how: WorkEnd::Done },
                );
            }
            ModelStep::SendEffect(replica_index) => {
                let AttemptStage::AtEffect { epoch, .. } = world.replicas[replica_index].position.clone() else {
                    return None;
                };
                world.replicas[replica_index].position = AttemptStage::Nowhere;
                world.replicas[replica_index].awaits_effect_reply = true;
                let id = MessageId { replica: replica_index, direction: Direction::Request, command: None };
                world.in_flight.insert(id, ModelMessage::Effect { epoch });
                self.feed(world, replica_index, Input::EffectSent { attempt: self.attempt(replica_index) });
            }
            ModelStep::Arrive(id) => {
                let message = world.in_flight.remove(&id)?;
                self.arrive(world, id, message);
            }
            ModelStep::TimedOut(replica_index) => {
                let overdue =
                    world.replicas[replica_index].unanswered.iter().position(|(.., until)| *until <= world.now)?;
                let (command, sent, _) = world.replicas[replica_index].unanswered.remove(overdue);
                let reply_id =
                    MessageId { replica: replica_index, direction: Direction::Reply, command: Some(command) };
                world.in_flight.remove(&reply_id);
                self.feed(world, replica_index, Input::Reply { command, sent, reply: Reply::Unknown });
            }
            ModelStep::EffectTimedOut(replica_index) => {
                world.replicas[replica_index].awaits_effect_reply = false;
                let answer = EffectAnswer::Unknown;
                self.feed(world, replica_index, Input::EffectAnswered { attempt: self.attempt(replica_index), answer });
            }
            ModelStep::Die(replica_index) => {
                world.deaths += 1;
                let replica = &mut world.replicas[replica_index];
                (replica.is_alive, replica.is_inside, replica.awaits_effect_reply) = (false, false, false);
                replica.position = AttemptStage::Nowhere;
                replica.unanswered.clear();
                world.drop_replies(replica_index);
                let other = &world.replicas[1 - replica_index];
                let is_waiting =
                    other.has_fired && other.outcome.is_none() && !world.observed.granted[1 - replica_index];
                world.observed.pending_takeover = is_waiting.then_some((1 - replica_index, world.now));
                if let Some(session) = S::Op::LOCK_SESSION.filter(|_| self.bounds.death_closes_connections) {
                    let id = MessageId { replica: replica_index, direction: Direction::Request, command: Some(CLOSE) };
                    world.in_flight.insert(id, ModelMessage::Close { session });
                }
            }
        }
        Some(())
    }

    /// Moves the clock to `now`, and forgets what has expired by then.
    pub fn set_clock(&self, world: &mut World<S>, now: At) {
        world.now = now;
        world.observed.votes.retain(|_, until| *until > now);
        S::Op::drop_expired(&mut world.store, now);
        if let Some(standby) = &mut world.standby {
            S::Op::drop_expired(standby, now);
        }
        world.offline_node = world.offline_node.filter(|(_, until)| *until > now);
    }
}
