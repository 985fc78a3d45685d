//! What each action needs, and what stands in its way.

use super::predict::{ALIVE, RUNNING, of_replicas, of_store};
use super::{Situation, Status};
use crate::action::{Action, Direction, LinkSet, NodeAction};
use crate::ids::Endpoint;
use crate::setup::{Gated, Setup, restart_delay_ms};

const ANY: &[Status] = &[Status::Running, Status::Paused, Status::Killed];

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
    #[error("{} {}", .0, in_words(*.1))]
    Replica(String, Status),
    #[error("{} {}", .0, in_words(*.1))]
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

fn in_words(status: Status) -> &'static str {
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
        let mut needs = ObstacleCheck { situation: self, setup, unmet: Vec::new() };
        needs.of(action);
        needs.unmet
    }
}

struct ObstacleCheck<'a> {
    situation: &'a Situation,
    setup: &'a Setup,
    unmet: Vec<Obstacle>,
}

impl ObstacleCheck<'_> {
    fn of(&mut self, action: &Action) {
        let situation = self.situation;
        if let Some((names, transition)) = of_replicas(action) {
            self.replicas(names, transition.from);
        }
        if let Some((store, transition)) = of_store(action) {
            self.store(store, transition.from);
        }
        if let Some(links) = action.links() {
            self.replicas(&links.replica, ANY);
        }
        match action {
            Action::Fire(fire) => {
                if fire.again && !situation.fired.contains(&fire.schedule) {
                    self.unmet.push(Obstacle::NeverFired(fire.schedule.clone()));
                }
                self.replicas(fire.to.as_deref().unwrap_or_default(), ALIVE);
            }
            Action::Advance(_) | Action::Step { .. } | Action::StepEach { .. } if self.setup.gated == Gated::No => {
                self.unmet.push(Obstacle::NoGates);
            }
            Action::Advance(advance) => advance.replica.iter().for_each(|name| self.tick(name)),
            Action::Step { replica, .. } => self.tick(replica),
            Action::StepEach { replica, .. } => replica.iter().for_each(|name| self.tick(name)),
            Action::Cancel(names) => {
                for name in names {
                    if self.replica(name, ALIVE) && situation.replicas[name].attempts == Some(0) {
                        self.unmet.push(Obstacle::NoJob(name.clone()));
                    }
                }
            }
            Action::Add(names) => {
                let taken = names.iter().filter(|name| situation.replica(name).is_some());
                self.unmet.extend(taken.cloned().map(Obstacle::Exists));
            }
            Action::Remove(names) => self.replicas(names, ANY),
            Action::Drain(drain) => self.replicas(&drain.replica, RUNNING),
            Action::Clock { replica, .. } => self.replicas(replica, ALIVE),
            Action::Call(call) => _ = self.replica(&call.replica, RUNNING),
            Action::Role(role) => _ = self.replica(&role.replica, RUNNING),
            Action::Session(fields) => {
                if let Some(name) = fields.get("replica").and_then(|name| name.as_str()) {
                    self.replica(name, ALIVE);
                }
            }
            Action::TerminateBackend(names) => {
                self.replicas(names, ALIVE);
                self.store(Endpoint::Postgres, RUNNING);
            }
            Action::Schedule(update) => {
                self.replicas(update.to.as_deref().unwrap_or_default(), ALIVE);
                self.store(Endpoint::Postgres, RUNNING);
            }
            // The period is part of the catalog in Postgres.
            Action::Set(change) if change.every_s.is_some() => self.store(Endpoint::Postgres, RUNNING),
            Action::Sql(_) => self.store(Endpoint::Postgres, RUNNING),
            Action::Redis { node, .. } => self.store(*node, RUNNING),
            Action::Failover(Endpoint::Redis(node)) => self.store(Endpoint::RedisReplica(*node), RUNNING),
            Action::Heal { links, .. } if self.unmet.is_empty() => self.cuts(links),
            Action::LetGo { links, what } if self.unmet.is_empty() => self.holds(links, *what),
            Action::PassLease if self.setup.strategy_names().any(|name| name.own().is_some()) => {}
            Action::Elapse { .. } | Action::PassLease => self.skip_of_time(),
            Action::Node(NodeAction::Start(Endpoint::Redis(_)))
                if self.setup.is_in_lockstep() && restart_delay_ms(self.setup) > 0 =>
            {
                self.skip_of_time();
            }
            Action::Chaos { .. } => {
                situation.names().for_each(|name| _ = self.replica(name, RUNNING));
                Endpoint::of_replicas().for_each(|store| self.store(store, RUNNING));
            }
            _ => {}
        }
    }

    /// Returns whether the need is met.
    fn replica(&mut self, name: &str, wanted: &[Status]) -> bool {
        let situation = self.situation;
        let name = name.to_owned();
        self.unmet.push(match situation.replica(&name) {
            Some(status) if wanted.contains(&status) => return true,
            Some(status) => Obstacle::Replica(name, status),
            None if situation.was_removed(&name) => Obstacle::Removed(name),
            None => Obstacle::NoReplica { name, known: situation.names().map(str::to_owned).collect() },
        });
        false
    }

    fn replicas(&mut self, names: &[String], wanted: &[Status]) {
        for name in names {
            self.replica(name, wanted);
        }
    }

    fn store(&mut self, store: Endpoint, wanted: &[Status]) {
        let status = self.situation.store(store);
        if !wanted.contains(&status) {
            self.unmet.push(Obstacle::Store(store, status));
        }
    }

    fn tick(&mut self, name: &str) {
        // On a scripted clock, the replicas' timers fire.
        if self.replica(name, RUNNING) && !self.situation.replicas[name].has_tick && self.setup.start_time.is_none() {
            self.unmet.push(Obstacle::NoTick(name.to_owned()));
        }
    }

    fn cuts(&mut self, links: &LinkSet) {
        let whole = links.each().into_iter().find(|(from, to)| !self.situation.link(from, *to).is_cut);
        self.unmet.extend(whole.map(|(from, to)| Obstacle::NotCut(from, to)));
    }

    fn holds(&mut self, links: &LinkSet, what: Option<Direction>) {
        for (from, to) in links.each() {
            let link = self.situation.link(&from, to);
            let holds = match what {
                Some(Direction::Request) => link.holds_requests,
                Some(Direction::Reply) => link.holds_replies,
                None => link.holds_requests || link.holds_replies || link.may_fail,
            };
            if !holds {
                self.unmet.push(Obstacle::NotHeld(from, to));
            }
        }
    }

    /// Time is skipped in all stores or in none.
    fn skip_of_time(&mut self) {
        self.store(Endpoint::Postgres, RUNNING);
        for node in 1..=Endpoint::REDIS_NODES {
            // A killed Redis node has lost its keys, so it has no expiries to move.
            self.store(Endpoint::Redis(node), &[Status::Running, Status::Killed]);
        }
        for store in self.setup.coordinators() {
            self.store(store, RUNNING);
        }
    }
}
