//! The steps of the model: which ones are possible in a state, and what each one does.
//!
//! If several counterexamples are equally short, the order of the step list decides which one is found. Replicas act
//! before time passes. Starting an attempt, sending an effect and timing out are listed last, in that order.

use domain::action::Direction;
use domain::ids::{Endpoint, Slot, Token};
use strategies::model::command::ModelCommand;
use strategies::model::world::{AttemptStage, LOCK, MessageId, ModelMessage, NAMES, World};
use strategies::{EffectAnswer, Input, Reply};

use crate::lab::{ModelCheck, NodeFault};
use crate::report::Checkable;

/// A step of the model. The numbers are indexes into [`World::replicas`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ModelStep {
    /// The clock advances by `Bounds::moment_ms`.
    Time,
    /// The job becomes due on this replica, which starts an attempt.
    Fire(usize),
    Timer(usize),
    Enter(usize),
    /// The replica's job handler finishes its work.
    Finish(usize),
    SendEffect(usize),
    Arrive(MessageId),
    TimedOut(usize),
    EffectTimedOut(usize),
    Die(usize),
    /// The store fault that is configured for this check occurs.
    Fault,
    /// The Redis standby catches up with its primary.
    CatchUp,
}

impl<S: Checkable> ModelCheck<S> {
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
        self.rules().disturb_node(world, node, by_ms)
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

    /// Whether time may pass. With [`Bounds::no_delays`](crate::bounds::Bounds::no_delays), all messages must arrive
    /// first.
    fn may_time_pass(&self, world: &World<S>) -> bool {
        !self.bounds.no_delays || world.in_flight.is_empty()
    }

    pub fn initial_world(&self) -> World<S> {
        let standby = matches!(self.bounds.fault, Some(NodeFault::FailsOver { .. })).then(Default::default);
        World { standby, ..self.rules().initial_world() }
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
        let rules = self.rules();
        match step {
            ModelStep::Time => rules.set_clock(world, world.now.plus(self.bounds.moment_ms)),
            ModelStep::Fault => self.inject_fault(world)?,
            ModelStep::CatchUp => world.standby = Some(world.store.clone()),
            ModelStep::Fire(replica_index) => {
                world.replicas[replica_index].has_fired = true;
                let slot = Slot { schedule: LOCK.to_owned(), fire_ms: 0 };
                let token = Token(format!("token of {}", NAMES[replica_index]));
                let due =
                    Input::Due { attempt: rules.attempt(replica_index), slot, lock: LOCK.to_owned(), token, jitter: 0 };
                rules.feed(world, replica_index, due);
            }
            ModelStep::Timer(replica_index) => rules.feed(world, replica_index, Input::Timer),
            ModelStep::Enter(replica_index) => rules.try_enter(world, replica_index)?,
            ModelStep::Finish(replica_index) => rules.finish_work(world, replica_index),
            ModelStep::SendEffect(replica_index) => {
                let AttemptStage::AtEffect { epoch, .. } = world.replicas[replica_index].position.clone() else {
                    return None;
                };
                world.replicas[replica_index].position = AttemptStage::Nowhere;
                world.replicas[replica_index].awaits_effect_reply = true;
                let id = MessageId { replica: replica_index, direction: Direction::Request, command: None };
                world.in_flight.insert(id, ModelMessage::Effect { epoch });
                rules.feed(world, replica_index, Input::EffectSent { attempt: rules.attempt(replica_index) });
            }
            ModelStep::Arrive(id) => {
                let message = world.in_flight.remove(&id)?;
                rules.arrive(world, id, message);
            }
            ModelStep::TimedOut(replica_index) => {
                let overdue =
                    world.replicas[replica_index].unanswered.iter().position(|(.., until)| *until <= world.now)?;
                let (command, sent, _) = world.replicas[replica_index].unanswered.remove(overdue);
                let reply_id =
                    MessageId { replica: replica_index, direction: Direction::Reply, command: Some(command) };
                world.in_flight.remove(&reply_id);
                rules.feed(world, replica_index, Input::Reply { command, sent, reply: Reply::Unknown });
            }
            ModelStep::EffectTimedOut(replica_index) => {
                world.replicas[replica_index].awaits_effect_reply = false;
                let answer = EffectAnswer::Unknown;
                rules.feed(
                    world,
                    replica_index,
                    Input::EffectAnswered { attempt: rules.attempt(replica_index), answer },
                );
            }
            ModelStep::Die(replica_index) => rules.kill(world, replica_index, self.bounds.death_closes_connections),
        }
        Some(())
    }
}
