//! Finds the impossible steps of a scenario, such as resuming a replica that is not paused. [`Situation`] decides about
//! processes and links, and this module words its findings for a file. It also checks the names and settings that only
//! a file can get wrong. Only a real run can tell whether a replica is stopped at a gate.

use domain::action::{Action, Advance, Assert, CatalogUpdate, Direction, Role, RoleStep, Wait};
use domain::event::CommandName;
use domain::ids::Gate;
use domain::setup::{Gated, Setup, SetupChange};
use domain::situation::{Obstacle, Situation, Status};

use super::read::hints::{hint, list};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ImpossibleStep {
    /// The word in the scenario step that the error points to. If `None`, the error points to the action's name.
    pub(super) highlighted_word: Option<String>,
    pub(super) what: String,
    /// The valid alternatives, shown as a hint below the error. May be empty.
    pub(super) allowed: String,
    /// Whether the action is impossible regardless of the earlier steps.
    is_unconditional: bool,
}

#[derive(Clone, Debug)]
pub(super) struct ScriptState {
    setup: Setup,
    situation: Situation,
    /// Whether an earlier step failed to parse or named an unknown replica. The simulated state may then differ from
    /// what the scenario's author intended.
    pub(super) is_uncertain: bool,
    problems: Vec<ImpossibleStep>,
}

impl ScriptState {
    pub(super) fn new(setup: &Setup) -> ScriptState {
        ScriptState {
            setup: setup.clone(),
            situation: Situation::new(setup),
            is_uncertain: false,
            problems: Vec::new(),
        }
    }

    /// Applies an action and returns the reasons why it is impossible, if any. The simulation continues either way, so
    /// that later steps are checked too. Errors that may be caused by an earlier error are omitted.
    pub(super) fn apply(&mut self, action: &Action) -> Vec<ImpossibleStep> {
        let was_uncertain = self.is_uncertain;
        match action {
            Action::Fire(fire) => self.check_schedule(&fire.schedule),
            Action::Advance(advance) => self.check_gate(advance),
            Action::Wait(Wait::Lock { .. }) | Action::Assert(Assert::Lock(_)) => self.check_fired(),
            Action::Wait(Wait::Blocked { replica, .. } | Wait::Lease { replica, .. } | Wait::Answer { replica }) => {
                self.check_known(replica);
            }
            Action::Wait(Wait::Event { event, .. }) => event.replica.iter().for_each(|name| self.check_known(name)),
            Action::Assert(Assert::Holder(name)) => {
                self.check_fired();
                self.check_known(name);
            }
            Action::Add(names) => self.check_replica_limit(names),
            Action::Set(change) => self.apply_setup_change(change),
            Action::Role(role) => self.check_role(role),
            Action::Schedule(update) => self.update_catalog(update),
            Action::Time(_) => self.check_scripted_clock(),
            _ => {}
        }
        for obstacle in self.situation.obstacles(action, &self.setup) {
            self.report_obstacle(action, obstacle);
        }
        self.situation.predict(action);
        let problems = std::mem::take(&mut self.problems);
        problems.into_iter().filter(|problem| problem.is_unconditional || !was_uncertain).collect()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.situation.names()
    }

    /// Whether there is or was a replica with this name.
    pub(super) fn knows(&self, name: &str) -> bool {
        self.situation.replica(name).is_some() || self.situation.was_removed(name)
    }

    fn report_obstacle(&mut self, action: &Action, obstacle: Obstacle) {
        match obstacle {
            Obstacle::NoReplica { name, .. } => self.check_known(&name),
            Obstacle::Removed(name) => self.add_problem(&name, format!("`{name}` was removed"), list(self.names())),
            Obstacle::Exists(name) => {
                self.add_problem(&name, format!("there is a replica `{name}` already"), "another name");
            }
            Obstacle::Replica(name, status) => self.report_wrong_status(action, &name, status),
            Obstacle::Store(store, status) => {
                let (state, remedy) = match status {
                    Status::Running => ("is running", "`pause` or `kill` it first"),
                    Status::Paused => ("is paused", "`resume` it first"),
                    Status::Killed => ("is killed", "`start` it first"),
                };
                self.add_problem(&store.to_string(), format!("{store} {state}"), remedy);
            }
            Obstacle::NoGates => {
                self.problems.push(ImpossibleStep {
                    highlighted_word: None,
                    what: "this run has no gates".to_owned(),
                    allowed: "set `gated = true` in `[setup]`, or use `wait` instead of `advance`".to_owned(),
                    is_unconditional: true,
                });
                // Pretend that gates are enabled, so that later steps do not repeat this error.
                self.setup.gated = Setup::default().gated;
            }
            Obstacle::NeverFired(schedule) => {
                let what = format!("`{schedule}` cannot be fired again, because it was never fired");
                self.add_problem("again", what, "`fire` the schedule without `again` first");
            }
            Obstacle::NoTick(name) | Obstacle::NoJob(name) => {
                let what = format!("replica `{name}` cannot advance, because no tick was fired for it");
                self.add_problem(&name, what, "`fire` first");
            }
            Obstacle::NotCut(from, to) => {
                let cut = self.situation.links().filter(|(.., link)| link.is_cut);
                let cut: Vec<String> = cut.map(|(from, to, _)| format!("{from} to {to}")).collect();
                self.add_problem(&to.to_string(), format!("the link of `{from}` to {to} is not cut"), cut.join(", "));
            }
            Obstacle::NotHeld(from, to) => {
                let what = match action {
                    Action::LetGo { what: Some(Direction::Request), .. } => "no request",
                    Action::LetGo { what: Some(Direction::Reply), .. } => "no reply",
                    _ => "nothing",
                };
                self.add_problem(&to.to_string(), format!("the link of `{from}` to {to} holds {what}"), "`hold` first");
            }
        }
    }

    fn report_wrong_status(&mut self, action: &Action, name: &str, status: Status) {
        let can_take_action = |other: &&str| {
            self.situation.obstacles(&action.clone().renamed(|_| (*other).to_owned()), &self.setup).is_empty()
        };
        let possible_replicas = || list(self.names().filter(can_take_action));
        let (state, remedy) = match (action, status) {
            (Action::Start(_), _) => ("was not killed", possible_replicas()),
            (Action::Pause(_), Status::Paused) => ("is paused already", possible_replicas()),
            (Action::Pause(_) | Action::Resume(_) | Action::Kill(_), Status::Killed) => {
                ("is killed", possible_replicas())
            }
            (Action::Drain(_), Status::Paused) => {
                ("is paused, so it cannot finish its job", "`resume` it first, or `remove` it".to_owned())
            }
            (Action::Drain(_), _) => {
                ("is killed, so it cannot finish its job", "`start` it first, or `remove` it".to_owned())
            }
            (Action::Role(_), Status::Paused) => {
                ("is paused, so `role` cannot reassign its name", "`resume` it first, or name another one".to_owned())
            }
            (_, Status::Running) => ("is not paused", possible_replicas()),
            (_, Status::Paused) => ("is paused, so it cannot advance", "`resume` it first".to_owned()),
            (_, Status::Killed) => ("is killed", "`start` it first".to_owned()),
        };
        self.add_problem(name, format!("`{name}` {state}"), remedy);
    }

    /// Reports an error if there has never been a replica called `name`.
    fn check_known(&mut self, name: &str) {
        if !self.knows(name) {
            let what = format!("no replica is called `{name}`{}", hint(name, self.names()));
            let allowed = list(self.names());
            self.problems.push(ImpossibleStep {
                highlighted_word: Some(name.to_owned()),
                what,
                allowed,
                is_unconditional: true,
            });
            self.is_uncertain = true;
        }
    }

    fn check_replica_limit(&mut self, names: &[String]) {
        for name in names.iter().skip(Setup::MAX_REPLICAS.saturating_sub(self.names().count())) {
            self.add_problem(name, "too many replicas".to_owned(), format!("{} at most", Setup::MAX_REPLICAS));
        }
    }

    fn check_gate(&mut self, advance: &Advance) {
        if let Some(gate @ Gate::Send(Some(command))) = &advance.until
            && *command != CommandName::Release
            && self.setup.gated != Gated::No
            && !self.setup.gated.closed_at(gate, false)
        {
            let what = format!("gate `{gate}` is disabled in this set-up, so no replica stops there");
            self.add_problem(&gate.to_string(), what, format!("`gated = [\"{command}\"]` in `[setup]`"));
        }
    }

    fn check_role(&mut self, role: &RoleStep) {
        if let Some(name) = &role.schedule {
            self.check_schedule(name);
        }
        if role.is != Role::Idle && !self.situation.has_fired() && self.setup.start_time.is_none() {
            let wanted_role = role.is.name();
            let what = format!("no replica can have the role `{wanted_role}` yet, because no tick has been fired");
            self.add_problem("is", what, "`fire` first");
        }
    }

    fn add_problem(&mut self, highlighted_word: &str, what: String, allowed: impl Into<String>) {
        let (highlighted_word, allowed) = (Some(highlighted_word.to_owned()), allowed.into());
        self.problems.push(ImpossibleStep { highlighted_word, what, allowed, is_unconditional: false });
    }

    fn update_catalog(&mut self, update: &CatalogUpdate) {
        if let Err(error) = self.setup.change_catalog(&update.changes) {
            self.add_problem("schedule", error.to_string(), "");
        } else if let Err(error) = crate::cron::check(&self.setup.schedules) {
            self.add_problem("schedule", error.to_string(), "");
        }
    }

    fn check_scripted_clock(&mut self) {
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

    fn check_fired(&mut self) {
        // On a scripted clock, the replicas' timers fire.
        if !self.situation.has_fired() && self.setup.start_time.is_none() {
            let what =
                "this step checks the lock of the most recently fired tick, but no tick was fired yet".to_owned();
            self.add_problem("lock", what, "`fire` first");
        }
    }

    fn apply_setup_change(&mut self, change: &SetupChange) {
        let was_valid = self.setup.check_minimum().is_ok();
        self.setup.apply(change);
        if let Err(error) = self.setup.check_minimum()
            && was_valid
        {
            let highlighted_word = if change.lock_at_least_ms.is_some() { "lock_at_least_ms" } else { "set" };
            self.add_problem(highlighted_word, error.to_string(), error.remedy());
        }
        if self.setup.cron && self.setup.gated != Gated::No {
            self.add_problem(
                "cron",
                "timers (`cron = true`) do not work while replicas wait for `advance` steps".to_owned(),
                "`gated = false` in `[setup]`",
            );
        }
        if self.setup.margin_ms >= self.setup.lease_ms {
            let highlighted_word = if change.margin_ms.is_some() { "margin_ms" } else { "lease_ms" };
            let (margin_ms, lease_ms) = (self.setup.margin_ms, self.setup.lease_ms);
            let what = format!("`margin_ms` {margin_ms} is not below `lease_ms` {lease_ms}");
            self.add_problem(highlighted_word, what, "a margin below the lease");
        }
    }
}
