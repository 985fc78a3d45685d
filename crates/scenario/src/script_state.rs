//! Simulates a scenario's steps to find impossible actions, such as resuming a replica that is not paused. It tracks
//! process states, network faults and fired schedules. Only a real run can tell whether a replica is stopped at a
//! gate.

use std::collections::{BTreeMap, BTreeSet};

use domain::action::{
    Action, Advance, Assert, CatalogUpdate, Direction, Fire, Links, NodeAction, PostgresAction, Role, RoleStep, Wait,
};
use domain::event::CommandName;
use domain::ids::{Endpoint, Gate};
use domain::setup::{Gated, Setup, SetupChange};

use super::read::hints::{hint, list};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ImpossibleStep {
    /// The word in the scenario step that the error points to. If `None`, the error points to the action's name.
    pub(super) about: Option<String>,
    pub(super) what: String,
    /// The valid alternatives, shown as a hint below the error. May be empty.
    pub(super) allowed: String,
    /// Whether the action is impossible regardless of the earlier steps.
    is_always: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Status {
    Running,
    Paused,
    Killed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Change {
    Pause,
    Resume,
    Kill,
    Start,
}

impl Status {
    /// The state after a change, or why the change is impossible.
    fn after(self, change: Change) -> Result<Status, &'static str> {
        match (change, self) {
            (Change::Pause, Status::Running) => Ok(Status::Paused),
            (Change::Pause, Status::Paused) => Err("is paused already"),
            (Change::Resume, Status::Paused) => Ok(Status::Running),
            (Change::Resume, Status::Running) => Err("is not paused"),
            (Change::Kill, Status::Running | Status::Paused) => Ok(Status::Killed),
            (Change::Start, Status::Killed) => Ok(Status::Running),
            (Change::Start, Status::Running | Status::Paused) => Err("was not killed"),
            (Change::Pause | Change::Resume | Change::Kill, Status::Killed) => Err("is killed"),
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct ScriptState {
    setup: Setup,
    replicas: BTreeMap<String, Status>,
    removed: BTreeSet<String>,
    /// The replicas that have received a slot since they last started.
    has_slot: BTreeSet<String>,
    fired: BTreeSet<String>,
    stores: BTreeMap<Endpoint, Status>,
    cut: BTreeSet<(String, Endpoint)>,
    held: BTreeSet<(String, Endpoint, Direction)>,
    /// The links with an `error_reply` that `let_go` may withdraw.
    failing: BTreeSet<(String, Endpoint)>,
    /// Whether an earlier step failed to parse or named an unknown replica. The simulated state may then differ from
    /// what the scenario's author intended.
    pub(super) is_uncertain: bool,
    problems: Vec<ImpossibleStep>,
}

impl ScriptState {
    pub(super) fn new(setup: &Setup) -> ScriptState {
        ScriptState {
            setup: setup.clone(),
            replicas: setup.replicas.iter().map(|name| (name.clone(), Status::Running)).collect(),
            removed: BTreeSet::new(),
            has_slot: BTreeSet::new(),
            fired: BTreeSet::new(),
            stores: BTreeMap::new(),
            cut: BTreeSet::new(),
            held: BTreeSet::new(),
            failing: BTreeSet::new(),
            is_uncertain: false,
            problems: Vec::new(),
        }
    }

    /// Applies an action and returns the reasons why it is impossible, if any. The simulation continues either way, so
    /// that later steps are checked too. Errors that may be caused by an earlier error are omitted.
    pub(super) fn apply(&mut self, action: &Action) -> Vec<ImpossibleStep> {
        let was_uncertain = self.is_uncertain;
        match action {
            Action::Fire(fire) => self.fire(fire),
            Action::Advance(advance) => self.advance(advance),
            Action::Step { replica, .. } => {
                self.advance(&Advance { replica: vec![replica.clone()], until: None, limit_ms: crate::LIMIT_MS })
            }
            Action::Wait(Wait::Ms(_)) => {}
            Action::Wait(Wait::Lock { .. }) => self.check_fired(),
            Action::Wait(Wait::Blocked { replica, .. } | Wait::Lease { replica, .. }) => self.check_known(replica),
            Action::Wait(Wait::Answer { replica }) => self.check_known(replica),
            Action::Call(call) => self.check_alive(std::slice::from_ref(&call.replica)),
            Action::Wait(Wait::Event { event, .. }) => {
                if let Some(name) = &event.replica {
                    self.check_known(name);
                }
            }
            Action::Assert(Assert::Lock(_)) => self.check_fired(),
            Action::Assert(Assert::Holder(name)) => {
                self.check_fired();
                self.check_known(name);
            }
            Action::Assert(Assert::Sql { .. } | Assert::Redis { .. }) => {}
            Action::Pause(names) => self.change(names, Change::Pause),
            Action::Resume(names) => self.change(names, Change::Resume),
            Action::Kill(names) => self.change(names, Change::Kill),
            Action::Start(names) => self.change(names, Change::Start),
            Action::Cancel(names) | Action::TerminateBackend(names) => self.check_alive(names),
            Action::Clock { replica, .. } => self.check_alive(replica),
            Action::Add(names) => self.add(names),
            Action::Remove(names) => self.remove(names),
            Action::Drain(drain) => self.drain(&drain.replica),
            Action::Set(change) => self.set(change),
            Action::Cut(links) => {
                self.check_exist(&links.replica);
                self.cut.extend(links.each());
            }
            Action::Heal { links, .. } => self.heal(links),
            Action::Delay { links, .. } | Action::LoseReply(links) => self.check_exist(&links.replica),
            Action::Hold { links, what, .. } => {
                self.check_exist(&links.replica);
                self.held.extend(links.each().into_iter().map(|(name, endpoint)| (name, endpoint, *what)));
            }
            Action::ErrorReply { links, .. } => {
                self.check_exist(&links.replica);
                self.failing.extend(links.each());
            }
            Action::LetGo { links, what } => self.let_go(links, *what),
            Action::Node(node) => self.node(node),
            Action::Failover(node) => self.failover(*node),
            Action::Postgres(PostgresAction::Restart) => self.store(Endpoint::Postgres, None),
            Action::Postgres(PostgresAction::Kill) => self.store(Endpoint::Postgres, Some(Change::Kill)),
            Action::Postgres(PostgresAction::Start) => self.store(Endpoint::Postgres, Some(Change::Start)),
            Action::Postgres(PostgresAction::Pause) => self.store(Endpoint::Postgres, Some(Change::Pause)),
            Action::Postgres(PostgresAction::Resume) => self.store(Endpoint::Postgres, Some(Change::Resume)),
            Action::Session(session) => {
                if let Some(name) = session.get("replica").and_then(|name| name.as_str()) {
                    self.check_alive(&[name.to_owned()]);
                }
            }
            Action::Role(role) => self.role(role),
            Action::Reset => self.reset(),
            Action::Schedule(update) => self.update_catalog(update),
            Action::Time(_) => self.time(),
            // These actions leave the simulated state unchanged. That includes `chaos`, which heals every fault it
            // injects.
            Action::Elapse { .. }
            | Action::PassLease
            | Action::Chaos { .. }
            | Action::Sql(_)
            | Action::Redis { .. } => {}
        }
        let problems = std::mem::take(&mut self.problems);
        problems.into_iter().filter(|problem| problem.is_always || !was_uncertain).collect()
    }

    /// Whether there is or was a replica with this name.
    pub(super) fn knows(&self, name: &str) -> bool {
        self.replicas.contains_key(name) || self.removed.contains(name)
    }

    /// Reports an error if there has never been a replica called `name`.
    fn check_known(&mut self, name: &str) {
        if !self.removed.contains(name) {
            self.status(name);
        }
    }

    fn add_problem(&mut self, about: &str, what: String, allowed: impl Into<String>) {
        let (about, allowed) = (Some(about.to_owned()), allowed.into());
        self.problems.push(ImpossibleStep { about, what, allowed, is_always: false });
    }

    /// Returns a replica's process state. Reports an error if the replica does not exist.
    fn status(&mut self, name: &str) -> Option<Status> {
        let status = self.replicas.get(name).copied();
        if status.is_none() {
            let was_removed = self.removed.contains(name);
            let what = match was_removed {
                true => format!("`{name}` was removed"),
                false => format!("no replica is called `{name}`{}", hint(name, self.names())),
            };
            let (about, allowed) = (Some(name.to_owned()), list(self.names()));
            self.problems.push(ImpossibleStep { about, what, allowed, is_always: !was_removed });
            self.is_uncertain |= !was_removed;
        }
        status
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.replicas.keys().map(String::as_str)
    }

    fn check_exist(&mut self, names: &[String]) {
        for name in names {
            self.status(name);
        }
    }

    fn check_alive(&mut self, names: &[String]) {
        for name in names {
            if self.status(name) == Some(Status::Killed) {
                self.add_problem(name, format!("`{name}` is killed"), "`start` it first");
            }
        }
    }

    fn update_catalog(&mut self, update: &CatalogUpdate) {
        self.check_alive(update.to.as_deref().unwrap_or_default());
        if let Err(error) = self.setup.change_catalog(&update.changes) {
            self.add_problem("schedule", error.to_string(), "");
        } else if let Err(error) = crate::cron::check(&self.setup.schedules) {
            self.add_problem("schedule", error.to_string(), "");
        }
    }

    fn time(&mut self) {
        if self.setup.start_time.is_none() {
            self.add_problem("time", "`time` needs a scripted clock".to_owned(), "`start_time` in `[setup]`");
        }
    }

    fn check_schedule(&mut self, name: &str) {
        let catalog = self.setup.catalog();
        let names = || catalog.iter().map(|schedule| schedule.name.as_str());
        if names().all(|known| known != name) {
            self.add_problem(name, format!("no schedule is called `{name}`{}", hint(name, names())), list(names()));
        }
    }

    fn fire(&mut self, fire: &Fire) {
        self.check_schedule(&fire.schedule);
        if fire.again && !self.fired.contains(&fire.schedule) {
            let what = format!("`{}` cannot be fired again, because it was never fired", fire.schedule);
            self.add_problem("again", what, "`fire` the schedule without `again` first");
        }
        let to = match &fire.to {
            Some(to) => {
                self.check_alive(to);
                to.clone()
            }
            None => {
                let up: Vec<String> = self
                    .replicas
                    .iter()
                    .filter(|(_, status)| **status != Status::Killed)
                    .map(|(name, _)| name.clone())
                    .collect();
                if up.is_empty() {
                    self.add_problem(&fire.schedule, "cannot fire a tick, as no replica is running".to_owned(), "");
                }
                up
            }
        };
        self.has_slot.extend(to);
        self.fired.insert(fire.schedule.clone());
    }

    fn advance(&mut self, advance: &Advance) {
        if self.setup.gated == Gated::No {
            self.problems.push(ImpossibleStep {
                about: None,
                what: "this run has no gates".to_owned(),
                allowed: "set `gated = true` in `[setup]`, or use `wait` instead of `advance`".to_owned(),
                is_always: true,
            });
            // Pretend that gates are enabled, so that later steps do not repeat this error.
            self.setup.gated = Setup::default().gated;
            return;
        }
        if let Some(gate @ Gate::Send(Some(command))) = &advance.until
            && *command != CommandName::Release
            && !self.setup.gated.closed_at(gate, false)
        {
            let what = format!("gate `{gate}` is disabled in this set-up, so no replica stops there");
            self.add_problem(&gate.to_string(), what, format!("`gated = [\"{command}\"]` in `[setup]`"));
        }
        for name in &advance.replica {
            match self.status(name) {
                Some(Status::Paused) => {
                    self.add_problem(name, format!("`{name}` is paused, so it cannot advance"), "`resume` it first");
                }
                Some(Status::Killed) => self.add_problem(name, format!("`{name}` is killed"), "`start` it first"),
                Some(Status::Running) if !self.has_slot.contains(name) && self.setup.start_time.is_none() => {
                    self.add_problem(
                        name,
                        format!("replica `{name}` cannot advance, because no tick was fired for it"),
                        "`fire` first",
                    );
                }
                _ => {}
            }
        }
    }

    fn check_fired(&mut self) {
        // On a scripted clock, the replicas' timers fire.
        if self.fired.is_empty() && self.setup.start_time.is_none() {
            let what =
                "this step checks the lock of the most recently fired tick, but no tick was fired yet".to_owned();
            self.add_problem("lock", what, "`fire` first");
        }
    }

    /// Checks a `role` step, which gives a name to the replica that has a certain role. Fails if that name currently
    /// refers to a paused or killed replica.
    fn role(&mut self, role: &RoleStep) {
        if let Some(name) = &role.schedule {
            self.check_schedule(name);
        }
        if role.is != Role::Idle && self.fired.is_empty() && self.setup.start_time.is_none() {
            let wanted_role = role.is.name();
            let what = format!("no replica can have the role `{wanted_role}` yet, because no tick has been fired");
            self.add_problem("is", what, "`fire` first");
        }
        match self.status(&role.replica) {
            Some(Status::Paused) => {
                let what =
                    format!("`role` cannot reassign the name `{}`, because that replica is paused", role.replica);
                self.add_problem(&role.replica, what, "`resume` the replica first, or name another one");
            }
            Some(Status::Killed) => {
                self.add_problem(&role.replica, format!("`{}` is killed", role.replica), "`start` it first");
            }
            Some(Status::Running) | None => {}
        }
    }

    fn change(&mut self, names: &[String], change: Change) {
        for name in names {
            let Some(status) = self.status(name) else { continue };
            match status.after(change) {
                Ok(status) => {
                    self.replicas.insert(name.clone(), status);
                }
                Err(why) => {
                    let possible: Vec<String> = self
                        .replicas
                        .iter()
                        .filter(|(_, status)| status.after(change).is_ok())
                        .map(|(name, _)| name.clone())
                        .collect();
                    self.add_problem(name, format!("`{name}` {why}"), list(possible.iter().map(String::as_str)));
                }
            }
            if change == Change::Kill {
                self.has_slot.remove(name);
            }
        }
    }

    fn add(&mut self, names: &[String]) {
        for name in names {
            if self.replicas.contains_key(name) {
                self.add_problem(name, format!("there is a replica `{name}` already"), "another name");
                continue;
            }
            if self.replicas.len() >= Setup::MAX_REPLICAS {
                self.add_problem(name, "too many replicas".to_owned(), format!("{} at most", Setup::MAX_REPLICAS));
            }
            self.removed.remove(name);
            self.replicas.insert(name.clone(), Status::Running);
        }
    }

    fn remove(&mut self, names: &[String]) {
        for name in names {
            if self.status(name).is_none() {
                continue;
            }
            self.replicas.remove(name);
            self.has_slot.remove(name);
            self.cut.retain(|(of, _)| of != name);
            self.held.retain(|(of, _, _)| of != name);
            self.failing.retain(|(of, _)| of != name);
            self.removed.insert(name.clone());
        }
    }

    fn drain(&mut self, names: &[String]) {
        for name in names {
            let (state, remedy) = match self.replicas.get(name) {
                Some(Status::Paused) => ("paused", "`resume` it first, or `remove` it"),
                Some(Status::Killed) => ("killed", "`start` it first, or `remove` it"),
                Some(Status::Running) | None => continue,
            };
            self.add_problem(name, format!("`{name}` is {state}, so it cannot finish its job"), remedy);
        }
        self.remove(names);
    }

    fn set(&mut self, change: &SetupChange) {
        let was_valid = self.setup.check_minimum().is_ok();
        self.setup.apply(change);
        if let Err(error) = self.setup.check_minimum()
            && was_valid
        {
            let about = if change.lock_at_least_ms.is_some() { "lock_at_least_ms" } else { "set" };
            self.add_problem(about, error.to_string(), error.remedy());
        }
        if self.setup.cron && self.setup.gated != Gated::No {
            self.add_problem(
                "cron",
                "timers (`cron = true`) do not work while replicas wait for `advance` steps".to_owned(),
                "`gated = false` in `[setup]`",
            );
        }
        if self.setup.margin_ms >= self.setup.lease_ms {
            let about = if change.margin_ms.is_some() { "margin_ms" } else { "lease_ms" };
            let (margin_ms, lease_ms) = (self.setup.margin_ms, self.setup.lease_ms);
            let what = format!("`margin_ms` {margin_ms} is not below `lease_ms` {lease_ms}");
            self.add_problem(about, what, "a margin below the lease");
        }
    }

    fn heal(&mut self, links: &Links) {
        self.check_exist(&links.replica);
        for link in links.each() {
            if !self.cut.remove(&link) && self.link_exists(&link) && self.problems.is_empty() {
                let cut = self.cut.iter().map(|(name, endpoint)| format!("{name} to {endpoint}")).collect::<Vec<_>>();
                self.add_problem(
                    &link.1.to_string(),
                    format!("the link of `{}` to {} is not cut", link.0, link.1),
                    cut.join(", "),
                );
            }
        }
    }

    /// Whether the network link exists. A link between a store and its standby always does. A link between a replica
    /// and a store exists until that replica is removed.
    fn link_exists(&self, (name, endpoint): &(String, Endpoint)) -> bool {
        self.replicas.contains_key(name) || endpoint.primary().is_some()
    }

    fn let_go(&mut self, links: &Links, what: Option<Direction>) {
        self.check_exist(&links.replica);
        for (name, endpoint) in links.each() {
            let mut has_released = what.is_none() && self.failing.remove(&(name.clone(), endpoint));
            for way in [Direction::Request, Direction::Reply] {
                has_released |= what.is_none_or(|what| what == way) && self.held.remove(&(name.clone(), endpoint, way));
            }
            if !has_released && self.link_exists(&(name.clone(), endpoint)) {
                let what =
                    what.map_or("nothing", |way| if way == Direction::Request { "no request" } else { "no reply" });
                self.add_problem(
                    &endpoint.to_string(),
                    format!("the link of `{name}` to {endpoint} holds {what}"),
                    "`hold` first",
                );
            }
        }
    }

    fn node(&mut self, node: &NodeAction) {
        match node {
            NodeAction::Kill(node) => self.store(*node, Some(Change::Kill)),
            NodeAction::Start(node) => self.store(*node, Some(Change::Start)),
            NodeAction::Pause(node) => self.store(*node, Some(Change::Pause)),
            NodeAction::Resume(node) => self.store(*node, Some(Change::Resume)),
            NodeAction::Wipe(node)
            | NodeAction::ScriptFlush(node)
            | NodeAction::ClockShift { clock_shift: node, .. } => self.store(*node, None),
        }
    }

    /// Simulates a failover. Afterwards `node` counts as running even if it was killed, because its standby replaces
    /// it.
    fn failover(&mut self, node: Endpoint) {
        if self.stores.get(&node) == Some(&Status::Paused) {
            self.add_problem(
                &node.to_string(),
                format!("{node} is paused"),
                "resume or kill the store before the failover",
            );
        }
        self.stores.insert(node, Status::Running);
    }

    fn reset(&mut self) {
        self.replicas.values_mut().for_each(|status| *status = Status::Running);
        self.has_slot.clear();
        self.fired.clear();
        self.stores.clear();
        self.cut.clear();
        self.held.clear();
        self.failing.clear();
    }

    /// Applies a change to a store's state. If no change is given, only checks that the store is running.
    fn store(&mut self, store: Endpoint, change: Option<Change>) {
        let status = self.stores.get(&store).copied().unwrap_or(Status::Running);
        let next = match change {
            Some(change) => status.after(change),
            None if status == Status::Running => Ok(Status::Running),
            None => Err("is not running"),
        };
        match next {
            Ok(status) => {
                self.stores.insert(store, status);
            }
            Err(why) => self.add_problem(&store.to_string(), format!("{store} {why}"), ""),
        }
    }
}
