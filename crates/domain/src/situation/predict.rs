//! What an action will make of a situation. The part of an action that is impossible changes nothing.

use super::{LinkFaults, ReplicaSituation, Situation, Status};
use crate::action::{Action, Direction, Drain, LinkSet, NodeAction, PostgresAction};
use crate::ids::Endpoint;

/// What an action does to a process.
#[derive(Clone, Copy)]
pub(super) struct Transition {
    /// The states in which the action is possible.
    pub from: &'static [Status],
    to: Status,
}

pub(super) const RUNNING: &[Status] = &[Status::Running];
pub(super) const ALIVE: &[Status] = &[Status::Running, Status::Paused];

const PAUSE: Transition = Transition { from: RUNNING, to: Status::Paused };
const RESUME: Transition = Transition { from: &[Status::Paused], to: Status::Running };
const KILL: Transition = Transition { from: ALIVE, to: Status::Killed };
const START: Transition = Transition { from: &[Status::Killed], to: Status::Running };
const WIPE: Transition = Transition { from: ALIVE, to: Status::Running };
const KEEP_RUNNING: Transition = Transition { from: RUNNING, to: Status::Running };

pub(super) fn replica_transition(action: &Action) -> Option<(&[String], Transition)> {
    match action {
        Action::Pause(names) => Some((names, PAUSE)),
        Action::Resume(names) => Some((names, RESUME)),
        Action::Kill(names) => Some((names, KILL)),
        Action::Start(names) => Some((names, START)),
        _ => None,
    }
}

pub(super) fn store_transition(action: &Action) -> Option<(Endpoint, Transition)> {
    Some(match *action {
        Action::Node(NodeAction::Pause(node)) => (node, PAUSE),
        Action::Node(NodeAction::Resume(node)) => (node, RESUME),
        Action::Node(NodeAction::Kill(node)) => (node, KILL),
        Action::Node(NodeAction::Start(node)) => (node, START),
        Action::Node(NodeAction::Wipe(node)) => (node, WIPE),
        Action::Node(NodeAction::ScriptFlush(node) | NodeAction::ClockShift { clock_shift: node, .. }) => {
            (node, KEEP_RUNNING)
        }
        Action::Postgres(PostgresAction::Pause) => (Endpoint::Postgres, PAUSE),
        Action::Postgres(PostgresAction::Resume) => (Endpoint::Postgres, RESUME),
        Action::Postgres(PostgresAction::Kill) => (Endpoint::Postgres, KILL),
        Action::Postgres(PostgresAction::Start) => (Endpoint::Postgres, START),
        Action::Postgres(PostgresAction::Restart) => (Endpoint::Postgres, KEEP_RUNNING),
        _ => return None,
    })
}

impl Situation {
    pub fn predict(&mut self, action: &Action) {
        if let Some((names, transition)) = replica_transition(action) {
            for name in names {
                if self.replica(name).is_some_and(|status| transition.from.contains(&status)) {
                    self.set_status(name, transition.to);
                }
            }
        }
        if let Some((store, transition)) = store_transition(action)
            && transition.from.contains(&self.store(store))
        {
            self.stores.insert(store, transition.to);
        }
        match action {
            Action::Fire(fire) => {
                self.fired_schedules.insert(fire.schedule.clone());
                for (name, replica) in &mut self.replicas {
                    let is_recipient = fire.to.as_ref().is_none_or(|to| to.contains(name));
                    replica.has_tick |= is_recipient && replica.status != Status::Killed;
                }
            }
            Action::Add(names) => {
                for name in names {
                    self.set_status(name, self.replica(name).unwrap_or_default());
                }
            }
            Action::Remove(names) | Action::Drain(Drain { replica: names, .. }) => {
                names.iter().for_each(|name| self.remove(name));
            }
            Action::Cut(links) => self.change_links(links, |link| link.is_cut = true),
            Action::Heal { links, .. } => self.change_links(links, |link| link.is_cut = false),
            Action::Hold { links, what, .. } => self.change_links(links, |link| link.set_hold(*what, true)),
            Action::ErrorReply { links, .. } => self.change_links(links, |link| link.has_error_reply = true),
            Action::LetGo { links, what: Some(what) } => self.change_links(links, |link| link.set_hold(*what, false)),
            Action::LetGo { links, what: None } => self.change_links(links, |link| {
                link.set_hold(Direction::Request, false);
                link.set_hold(Direction::Reply, false);
                link.has_error_reply = false;
            }),
            Action::Failover(store) => {
                // A Redis node and its standby swap places, whereas Postgres gets a new standby.
                if let Endpoint::Redis(node) = store {
                    self.stores.insert(Endpoint::RedisReplica(*node), self.store(*store));
                }
                self.stores.insert(*store, Status::Running);
            }
            Action::Reset => {
                self.replicas.values_mut().for_each(|replica| *replica = ReplicaSituation::default());
                self.fired_schedules.clear();
                self.stores.clear();
                self.links.clear();
            }
            // That includes `chaos`, which heals every fault that it injects.
            _ => {}
        }
    }

    fn change_links(&mut self, links: &LinkSet, change: impl Fn(&mut LinkFaults)) {
        for (from, to) in links.each() {
            change(self.link_mut(&from, to));
        }
    }
}
