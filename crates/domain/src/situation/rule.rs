//! What each action needs, and what stands in its way.

use super::predict::{ALIVE, RUNNING, replica_transition, store_transition};
use super::{Situation, Status};
use crate::action::{Action, Direction, LinkSet, NodeAction};
use crate::ids::Endpoint;
use crate::setup::{Gated, Setup, restart_delay_ms};

const ANY_STATUS: &[Status] = &[Status::Running, Status::Paused, Status::Killed];

/// Why an action is not possible.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error("there is no replica {name}; choose from {}", known.join(", "))]
    NoReplica { name: String, known: Vec<String> },
    #[error("{0} has left the run")]
    Removed(String),
    #[error("there is already a replica {0}; choose another name")]
    Exists(String),
    /// The action does not fit a replica in this state.
    #[error("{} {}", .0, status_message(*.1))]
    Replica(String, Status),
    #[error("{} {}", .0, status_message(*.1))]
    Store(Endpoint, Status),
    #[error("on timers, replicas move by themselves; choose By hand to step them")]
    NoGates,
    #[error("{0} has no running attempt to cancel; fire a tick first")]
    NoJob(String),
    #[error("no tick of {0} has been fired yet; fire one first")]
    NeverFired(String),
    #[error("{0} has no tick; fire the next one")]
    NoTick(String),
    #[error("the link of {0} to {1} is not cut")]
    NotCut(String, Endpoint),
    #[error("the link of {0} to {1} holds nothing back")]
    NotHeld(String, Endpoint),
}

fn status_message(status: Status) -> &'static str {
    match status {
        Status::Running => "is already running",
        Status::Paused => "is paused; resume it first",
        Status::Killed => "is not running; start it first",
    }
}

impl Obstacle {
    /// Whether the action merely has nothing to do. In a file that is a mistake, but a live session lets it pass.
    pub fn is_harmless(&self) -> bool {
        matches!(self, Obstacle::NoTick(_) | Obstacle::NotCut(..) | Obstacle::NotHeld(..))
    }
}

impl Situation {
    /// Everything that stands in the way of an action. It is possible if there is nothing.
    pub fn obstacles(&self, action: &Action, setup: &Setup) -> Vec<Obstacle> {
        let mut check = ObstacleCheck { situation: self, setup, obstacles: Vec::new() };
        check.check_action(action);
        check.obstacles
    }
}

/// Collects the obstacles to one action. Each `require_` method adds an obstacle if its requirement is not met.
struct ObstacleCheck<'a> {
    situation: &'a Situation,
    setup: &'a Setup,
    obstacles: Vec<Obstacle>,
}

impl ObstacleCheck<'_> {
    fn check_action(&mut self, action: &Action) {
        let situation = self.situation;
        if let Some((names, transition)) = replica_transition(action) {
            self.require_replicas(names, transition.from);
        }
        if let Some((store, transition)) = store_transition(action) {
            self.require_store(store, transition.from);
        }
        if let Some(links) = action.links() {
            self.require_replicas(&links.replica, ANY_STATUS);
        }
        match action {
            Action::Fire(fire) => {
                if fire.again && !situation.fired_schedules.contains(&fire.schedule) {
                    self.obstacles.push(Obstacle::NeverFired(fire.schedule.clone()));
                }
                self.require_replicas(fire.to.as_deref().unwrap_or_default(), ALIVE);
            }
            Action::Advance(_) | Action::Step { .. } | Action::StepEach { .. } if self.setup.gated == Gated::No => {
                self.obstacles.push(Obstacle::NoGates);
            }
            Action::Advance(advance) => advance.replica.iter().for_each(|name| self.require_tick(name)),
            Action::Step { replica, .. } => self.require_tick(replica),
            Action::StepEach { replica, .. } => replica.iter().for_each(|name| self.require_tick(name)),
            Action::Cancel(names) => {
                for name in names {
                    if self.require_replica(name, ALIVE) && situation.replicas[name].running_attempts == Some(0) {
                        self.obstacles.push(Obstacle::NoJob(name.clone()));
                    }
                }
            }
            Action::Add(names) => {
                let taken = names.iter().filter(|name| situation.replica(name).is_some());
                self.obstacles.extend(taken.cloned().map(Obstacle::Exists));
            }
            Action::Remove(names) => self.require_replicas(names, ANY_STATUS),
            Action::Drain(drain) => self.require_replicas(&drain.replica, RUNNING),
            Action::Clock { replica, .. } => self.require_replicas(replica, ALIVE),
            Action::Call(call) => _ = self.require_replica(&call.replica, RUNNING),
            Action::Role(role) => _ = self.require_replica(&role.replica, RUNNING),
            Action::Session(fields) => {
                if let Some(name) = fields.get("replica").and_then(|name| name.as_str()) {
                    self.require_replica(name, ALIVE);
                }
            }
            Action::TerminateBackend(names) => {
                self.require_replicas(names, ALIVE);
                self.require_store(Endpoint::Postgres, RUNNING);
            }
            Action::Schedule(update) => {
                self.require_replicas(update.to.as_deref().unwrap_or_default(), ALIVE);
                self.require_store(Endpoint::Postgres, RUNNING);
            }
            // The period is part of the catalog in Postgres.
            Action::Set(change) if change.every_s.is_some() => self.require_store(Endpoint::Postgres, RUNNING),
            Action::Sql(_) => self.require_store(Endpoint::Postgres, RUNNING),
            Action::Redis { node, .. } => self.require_store(*node, RUNNING),
            Action::Failover(Endpoint::Redis(node)) => self.require_store(Endpoint::RedisReplica(*node), RUNNING),
            Action::Heal { links, .. } if self.obstacles.is_empty() => self.require_cut(links),
            Action::LetGo { links, what } if self.obstacles.is_empty() => self.require_hold(links, *what),
            Action::PassLease if self.setup.strategy_names().any(|name| name.own().is_some()) => {}
            Action::Elapse { .. } | Action::PassLease => self.require_stores_for_time_skip(),
            Action::Node(NodeAction::Start(Endpoint::Redis(_)))
                if self.setup.is_in_lockstep() && restart_delay_ms(self.setup) > 0 =>
            {
                self.require_stores_for_time_skip();
            }
            Action::Chaos { .. } => {
                situation.names().for_each(|name| _ = self.require_replica(name, RUNNING));
                Endpoint::of_replicas().for_each(|store| self.require_store(store, RUNNING));
            }
            _ => {}
        }
    }

    /// Records an obstacle unless the replica exists and has one of the `allowed` states. Returns whether it has.
    fn require_replica(&mut self, name: &str, allowed: &[Status]) -> bool {
        let situation = self.situation;
        let name = name.to_owned();
        self.obstacles.push(match situation.replica(&name) {
            Some(status) if allowed.contains(&status) => return true,
            Some(status) => Obstacle::Replica(name, status),
            None if situation.was_removed(&name) => Obstacle::Removed(name),
            None => Obstacle::NoReplica { name, known: situation.names().map(str::to_owned).collect() },
        });
        false
    }

    fn require_replicas(&mut self, names: &[String], allowed: &[Status]) {
        for name in names {
            self.require_replica(name, allowed);
        }
    }

    fn require_store(&mut self, store: Endpoint, allowed: &[Status]) {
        let status = self.situation.store(store);
        if !allowed.contains(&status) {
            self.obstacles.push(Obstacle::Store(store, status));
        }
    }

    fn require_tick(&mut self, name: &str) {
        // On a scripted clock, the replicas' timers fire.
        if self.require_replica(name, RUNNING)
            && !self.situation.replicas[name].has_tick
            && self.setup.start_time.is_none()
        {
            self.obstacles.push(Obstacle::NoTick(name.to_owned()));
        }
    }

    fn require_cut(&mut self, links: &LinkSet) {
        let uncut = links.each().into_iter().find(|(from, to)| !self.situation.link(from, *to).is_cut);
        self.obstacles.extend(uncut.map(|(from, to)| Obstacle::NotCut(from, to)));
    }

    fn require_hold(&mut self, links: &LinkSet, what: Option<Direction>) {
        for (from, to) in links.each() {
            let link = self.situation.link(&from, to);
            let holds = match what {
                Some(Direction::Request) => link.holds_requests,
                Some(Direction::Reply) => link.holds_replies,
                None => link.holds_requests || link.holds_replies || link.has_error_reply,
            };
            if !holds {
                self.obstacles.push(Obstacle::NotHeld(from, to));
            }
        }
    }

    /// Time is skipped in all stores or in none.
    fn require_stores_for_time_skip(&mut self) {
        self.require_store(Endpoint::Postgres, RUNNING);
        for node in 1..=Endpoint::REDIS_NODES {
            // A killed Redis node has lost its keys, so it has no expiries to move.
            self.require_store(Endpoint::Redis(node), &[Status::Running, Status::Killed]);
        }
        for store in self.setup.coordinators() {
            self.require_store(store, RUNNING);
        }
    }
}
