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
    pub fn own_step(&self, world: &World<S>, r: usize) -> Option<ModelStep> {
        let replica = &world.replicas[r];
        match replica.position {
            _ if !replica.alive => None,
            _ if replica.strategy.next_timer().is_some_and(|at| at <= world.now) => Some(ModelStep::Timer(r)),
            AttemptStage::AtEnter { .. } => Some(ModelStep::Enter(r)),
            AttemptStage::AtEffect { .. } => Some(ModelStep::SendEffect(r)),
            _ if replica.unanswered.iter().any(|(.., until)| *until <= world.now) => Some(ModelStep::TimedOut(r)),
            _ => None,
        }
    }

    /// Whether both attempts have ended and no effect is in flight, so that nothing relevant can follow.
    fn is_finished(&self, world: &World<S>) -> bool {
        world.replicas.iter().all(|replica| !replica.alive || replica.outcome.is_some())
            && !world.in_flight.values().any(|message| matches!(message, ModelMessage::Effect { .. }))
    }

    fn fault(&self, world: &mut World<S>) -> Option<()> {
        let (node, by_ms) = match self.bounds.fault? {
            NodeFault::LosesKeys { node, away_ms } => {
                world.away = (away_ms > 0).then(|| (Endpoint::Redis(node), world.now.plus(away_ms)));
                (node, None)
            }
            NodeFault::Jumps { node, by_ms } => (node, Some(by_ms)),
            NodeFault::FailsOver { node } => return self.fail_over(world, Endpoint::Redis(node)),
        };
        world.faults += 1;
        let disturbed = S::Op::inject_fault(&mut world.store, Endpoint::Redis(node), by_ms);
        S::Op::drop_expired(&mut world.store, world.now);
        disturbed.then_some(())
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

    pub fn first_world(&self) -> World<S> {
        let replica = |strategy: &S| ModelReplica {
            strategy: strategy.clone(),
            alive: true,
            fired: false,
            inside: false,
            position: AttemptStage::Nowhere,
            taken: None,
            unanswered: Vec::new(),
            effect_open: false,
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
            away: None,
        }
    }

    pub fn possible_steps(&self, world: &World<S>, steps: &mut Vec<ModelStep>) {
        if self.is_finished(world) {
            return;
        }
        if self.bounds.no_pauses
            && let Some(step) = (0..NAMES.len()).find_map(|r| self.own_step(world, r))
        {
            return steps.push(step);
        }
        let is_away = |message: &ModelMessage<S::Op>| match (message, world.away) {
            (ModelMessage::Command { to, .. }, Some((node, _))) => *to == node,
            _ => false,
        };
        steps.extend(
            world.in_flight.iter().filter(|(_, message)| !is_away(message)).map(|(at, _)| ModelStep::Arrive(*at)),
        );
        let alive = || world.replicas.iter().enumerate().filter(|(_, replica)| replica.alive);
        for (r, replica) in alive() {
            match replica.position {
                AttemptStage::AtEnter { .. } => steps.push(ModelStep::Enter(r)),
                AttemptStage::Working => steps.push(ModelStep::Finish(r)),
                AttemptStage::Nowhere | AttemptStage::AtEffect { .. } => {}
            }
            if replica.strategy.next_timer().is_some_and(|at| at <= world.now) {
                steps.push(ModelStep::Timer(r));
            }
        }
        if world.faults == 0 && self.bounds.fault.is_some() {
            steps.push(ModelStep::Fault);
        }
        if world.standby.as_ref().is_some_and(|standby| *standby != world.store) {
            steps.push(ModelStep::CatchUp);
        }
        for (r, replica) in alive() {
            if world.deaths < self.bounds.deaths && replica.fired && replica.outcome.is_none() {
                steps.push(ModelStep::Die(r));
            }
        }
        if world.now.0 < self.bounds.last_moment * self.bounds.moment_ms
            && world.replicas[0].fired
            && self.may_time_pass(world)
        {
            steps.push(ModelStep::Time);
        }
        for (r, replica) in alive() {
            // Replica A always starts its attempt first, at time 0. The replicas are symmetric, so starting with B
            // would only add mirror images of the same states.
            if !replica.fired && (r == 0 || world.replicas[0].fired) {
                steps.push(ModelStep::Fire(r));
            }
        }
        for (r, replica) in alive() {
            if matches!(replica.position, AttemptStage::AtEffect { .. }) {
                steps.push(ModelStep::SendEffect(r));
            }
            if replica.unanswered.iter().any(|(.., until)| *until <= world.now) {
                steps.push(ModelStep::TimedOut(r));
            }
            if replica.effect_open && !self.bounds.no_delays {
                steps.push(ModelStep::EffectTimedOut(r));
            }
        }
    }

    /// Applies a step to `world`. Returns `None` if the step is impossible or changes nothing. The caller must then
    /// discard `world`.
    pub fn take_step(&self, world: &mut World<S>, step: ModelStep) -> Option<()> {
        match step {
            ModelStep::Time => self.set_clock(world, world.now.plus(self.bounds.moment_ms)),
            ModelStep::Fault => self.fault(world)?,
            ModelStep::CatchUp => world.standby = Some(world.store.clone()),
            ModelStep::Fire(r) => {
                world.replicas[r].fired = true;
                let slot = Slot { schedule: LOCK.to_owned(), fire_ms: 0 };
                let token = Token(format!("token of {}", NAMES[r]));
                let due = Input::Due { attempt: self.attempt(r), slot, lock: LOCK.to_owned(), token, jitter: 0 };
                self.feed(world, r, due);
            }
            ModelStep::Timer(r) => self.feed(world, r, Input::Timer),
            ModelStep::Enter(r) => {
                let AttemptStage::AtEnter { not_after } = world.replicas[r].position.clone() else { return None };
                if not_after.is_none_or(|until| world.now < until) {
                    self.enter(world, r);
                } else {
                    world.replicas[r].position = AttemptStage::Nowhere;
                    self.feed(world, r, Input::EnterRefused { attempt: self.attempt(r) });
                }
            }
            ModelStep::Finish(r) => {
                world.replicas[r].position = AttemptStage::Nowhere;
                self.feed(world, r, Input::WorkEnded { attempt: self.attempt(r), how: WorkEnd::Done });
            }
            ModelStep::SendEffect(r) => {
                let AttemptStage::AtEffect { epoch, .. } = world.replicas[r].position.clone() else { return None };
                world.replicas[r].position = AttemptStage::Nowhere;
                world.replicas[r].effect_open = true;
                let id = MessageId { replica: r, direction: Direction::Request, command: None };
                world.in_flight.insert(id, ModelMessage::Effect { epoch });
                self.feed(world, r, Input::EffectSent { attempt: self.attempt(r) });
            }
            ModelStep::Arrive(id) => {
                let message = world.in_flight.remove(&id)?;
                self.arrive(world, id, message);
            }
            ModelStep::TimedOut(r) => {
                let late = world.replicas[r].unanswered.iter().position(|(.., until)| *until <= world.now)?;
                let (command, sent, _) = world.replicas[r].unanswered.remove(late);
                let back = MessageId { replica: r, direction: Direction::Reply, command: Some(command) };
                world.in_flight.remove(&back);
                self.feed(world, r, Input::Reply { command, sent, reply: Reply::Unknown });
            }
            ModelStep::EffectTimedOut(r) => {
                world.replicas[r].effect_open = false;
                let answer = EffectAnswer::Unknown;
                self.feed(world, r, Input::EffectAnswered { attempt: self.attempt(r), answer });
            }
            ModelStep::Die(r) => {
                world.deaths += 1;
                let replica = &mut world.replicas[r];
                (replica.alive, replica.inside, replica.effect_open) = (false, false, false);
                replica.position = AttemptStage::Nowhere;
                replica.unanswered.clear();
                world.drop_replies(r);
                let other = &world.replicas[1 - r];
                let waits = other.fired && other.outcome.is_none() && !world.observed.granted[1 - r];
                world.observed.awaits_lock_of_dead = waits.then_some((1 - r, world.now));
                if let Some(session) = S::Op::LOCK_SESSION.filter(|_| self.bounds.closes) {
                    let id = MessageId { replica: r, direction: Direction::Request, command: Some(CLOSE) };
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
        world.away = world.away.filter(|(_, until)| *until > now);
    }
}
