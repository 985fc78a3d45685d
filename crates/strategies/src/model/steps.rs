//! The first state of the model, and the steps that both the search and the checks in `tests/model` take.

use std::collections::BTreeMap;

use domain::action::Direction;
use domain::ids::{At, Endpoint};

use super::command::ModelCommand;
use super::rules::ModelRules;
use super::world::{AttemptStage, CLOSE, MessageId, ModelMessage, ModelReplica, Observations, World};
use crate::contract::{Input, Strategy, WorkEnd};

impl<S> ModelRules<'_, S>
where
    S: Strategy<Op: ModelCommand>,
{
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
            standby: None,
            replicas: self.strategies.iter().map(replica).collect(),
            in_flight: BTreeMap::new(),
            sinks: Default::default(),
            observed: Observations::default(),
            deaths: 0,
            faults: 0,
            offline_node: None,
        }
    }

    /// Lets a replica enter its critical section, unless its deadline has passed. Returns `None` if it is not about to
    /// enter.
    pub fn try_enter(&self, world: &mut World<S>, replica_index: usize) -> Option<()> {
        let AttemptStage::AtEnter { not_after } = world.replicas[replica_index].position.clone() else {
            return None;
        };
        if not_after.is_none_or(|until| world.now < until) {
            self.enter(world, replica_index);
        } else {
            world.replicas[replica_index].position = AttemptStage::Nowhere;
            self.feed(world, replica_index, Input::EnterRefused { attempt: self.attempt(replica_index) });
        }
        Some(())
    }

    pub fn finish_work(&self, world: &mut World<S>, replica_index: usize) {
        world.replicas[replica_index].position = AttemptStage::Nowhere;
        self.feed(world, replica_index, Input::WorkEnded { attempt: self.attempt(replica_index), how: WorkEnd::Done });
    }

    /// Kills a replica. The stores notice its death only if `closes_connections` is set.
    pub fn kill(&self, world: &mut World<S>, replica_index: usize, closes_connections: bool) {
        world.deaths += 1;
        let replica = &mut world.replicas[replica_index];
        (replica.is_alive, replica.is_inside, replica.awaits_effect_reply) = (false, false, false);
        replica.position = AttemptStage::Nowhere;
        replica.unanswered.clear();
        world.drop_replies(replica_index);
        let other = &world.replicas[1 - replica_index];
        let is_waiting = other.has_fired && other.outcome.is_none() && !world.observed.granted[1 - replica_index];
        world.observed.pending_takeover = is_waiting.then_some((1 - replica_index, world.now));
        if let Some(session) = S::Op::LOCK_SESSION.filter(|_| closes_connections) {
            let id = MessageId { replica: replica_index, direction: Direction::Request, command: Some(CLOSE) };
            world.in_flight.insert(id, ModelMessage::Close { session });
        }
    }

    /// Makes a Redis node lose its keys or, with `jump_ms`, lets its clock jump. Returns `None` if the node had no keys.
    pub fn disturb_node(&self, world: &mut World<S>, node: u8, jump_ms: Option<u64>) -> Option<()> {
        world.faults += 1;
        let had_keys = S::Op::inject_fault(&mut world.store, Endpoint::Redis(node), jump_ms);
        S::Op::drop_expired(&mut world.store, world.now);
        had_keys.then_some(())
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
