//! Decides what the state machine diagram highlights: each replica's current state, and the selected replica's path.

use domain::event::ProcessState;
use domain::strategy::{self, StrategyInfo, Variant};

use super::graph::END;
use super::trace::{AttemptPath, MachineTrace, TakenTransition};
use crate::ui::{hue, words};

#[derive(Clone, Debug, PartialEq)]
pub struct Positions {
    trace: MachineTrace,
    /// The replica whose path is highlighted. Empty if the run has no replica.
    pub selected: String,
    /// The strategy of the selected replica. `None` without a replica, or if this build does not contain the strategy.
    pub strategy: Option<&'static str>,
}

impl Positions {
    /// Selects the replica named `chosen`. Falls back to the replica that most recently entered its critical section.
    pub fn new(trace: MachineTrace, chosen: &str) -> Positions {
        let selected = trace.highlighted_replica(chosen);
        let strategy = selected.and_then(|name| strategy::info(&trace.strategy(name).strategy)).map(|info| info.name);
        Positions { selected: selected.unwrap_or_default().to_owned(), strategy, trace }
    }

    fn info(&self) -> Option<&'static StrategyInfo> {
        strategy::info(self.strategy?)
    }

    fn initial_state(&self) -> &'static str {
        self.info().and_then(|info| info.transitions.first()).map_or("", |row| row.0)
    }

    fn path(&self) -> Option<&AttemptPath> {
        self.trace.by_replica.get(&self.selected)?.attempt_path.as_ref()
    }

    /// Returns the key that identifies the replica's current state in the diagram.
    fn state_of(&self, replica: &str) -> &str {
        self.trace.by_replica.get(replica).map_or("", |replica_trace| replica_trace.key(self.initial_state()))
    }

    fn uses_this_machine(&self, replica: &str) -> bool {
        self.strategy == Some(&self.trace.strategy(replica).strategy)
    }

    pub fn replicas(&self) -> Vec<String> {
        self.trace.by_replica.keys().cloned().collect()
    }

    /// Returns the replicas that are in state `key`, excluding dead ones.
    pub fn replicas_in(&self, key: &str) -> Vec<String> {
        let living = self
            .trace
            .by_replica
            .iter()
            .filter(|(_, replica_trace)| replica_trace.process != Some(ProcessState::Gone))
            .map(|(name, _)| name);
        living.filter(|name| self.state_of(name) == key && self.uses_this_machine(name)).cloned().collect()
    }

    /// Looks up the transition `from` → `to` in the selected replica's path.
    pub fn taken(&self, from: &str, to: &str) -> Option<&TakenTransition> {
        self.path()?.took(from, to)
    }

    /// The CSS class of a transition: taken, possible next, or neither.
    pub fn transition_class(&self, from: &str, to: &str) -> &'static str {
        match self.taken(from, to) {
            Some(_) => "sm-e took",
            None if from == self.state_of(&self.selected) => "sm-e next",
            None => "sm-e",
        }
    }

    /// The CSS class of a state: current, visited, or neither.
    pub fn state_class(&self, key: &str) -> String {
        if key == self.state_of(&self.selected) {
            return format!("sm-s lit rep-line c-{}", hue(&self.selected));
        }
        let is_passed = self.path().is_some_and(|path| path.moves.iter().any(|taken| taken.from == key));
        if is_passed { "sm-s took" } else { "sm-s" }.to_owned()
    }

    /// The state of a replica in words, such as `working, stopped`.
    pub fn status(&self, replica: &str) -> String {
        let state = match self.state_of(replica) {
            END => "idle again",
            key => key,
        };
        let status = match self.trace.by_replica.get(replica).and_then(|replica_trace| replica_trace.process) {
            Some(ProcessState::Gone) => "crashed".to_owned(),
            Some(ProcessState::Stopped) => format!("{state}, paused"),
            _ => state.to_owned(),
        };
        if self.uses_this_machine(replica) {
            status
        } else {
            format!("{status} under {}", self.trace.strategy(replica))
        }
    }

    /// Returns the legend text, which says which replica and job occurrence the highlighted path belongs to.
    pub fn legend(&self) -> String {
        match self.path() {
            Some(path) => format!("The path of {} for tick {}.", self.selected, words::clock(path.slot.fire_ms)),
            None => "No job has been triggered on this replica yet.".to_owned(),
        }
    }

    /// The variant of the strategy that the selected replica uses, if any.
    pub fn variant(&self) -> Option<&'static Variant> {
        self.info()?.variant(&self.trace.strategy(&self.selected).variant?)
    }
}
