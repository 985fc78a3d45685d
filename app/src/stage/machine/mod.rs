//! The state machines of the stage: that of a task, of a strategy, and of the lock in the store. Each is drawn small on
//! a card, or large in the view "State machine". The tab Machine has a strategy's whole machine.
//!
//! | module | what it holds |
//! |---|---|
//! | this one | the states and arrows, and where each replica is |
//! | `layout` | places them in the room that there is |
//! | `chart` | draws the states and arrows, and a small machine |
//! | `marker` | moves a marker along the arrows |
//! | `plot` | draws a large machine, whose markers the learner can select |
//! | `whole` | draws a strategy's whole machine |

mod chart;
mod layout;
mod marker;
mod plot;
mod whole;

use domain::machine::LockState::{Expired, Free, Held};
use domain::machine::TaskState::{
    self, Acquiring, Due, Executed, Failed, Lost, Releasing, Running, Scheduled, Skipped,
};
use domain::strategy::StrategyInfo;
use film::{ClaimState, Frame, MachineOutline, ReplicaSnapshot, StageConfig};

pub(super) use self::chart::small;
pub(crate) use self::marker::Marker;
pub(super) use self::plot::plot;
pub(crate) use self::whole::whole;

const TIMER_FIRES_LABEL: &str = "the timer fires";
const JOB_FAILS_LABEL: &str = "the job or its payment failed";

const TASK_TRANSITIONS_WITH_LOCK: [(TaskState, &str, TaskState); 8] = [
    (Scheduled, TIMER_FIRES_LABEL, Due),
    (Due, "asks for the lock", Acquiring),
    (Acquiring, "the lock is busy, or no answer", Skipped),
    (Acquiring, "gets it", Running),
    (Running, "leaves the job", Releasing),
    (Releasing, "paid", Executed),
    (Releasing, "saw its lease was over, and didn’t pay", Lost),
    (Releasing, JOB_FAILS_LABEL, Failed),
];
const TASK_TRANSITIONS_WITHOUT_LOCK: [(TaskState, &str, TaskState); 6] = [
    (Scheduled, TIMER_FIRES_LABEL, Due),
    (Due, "starts the job, without asking anybody", Running),
    (Due, "never starts", Skipped),
    (Running, "returns, after it has paid", Executed),
    (Running, JOB_FAILS_LABEL, Failed),
    (Running, "is stopped", Lost),
];

/// Where an arrow begins, its label, and where it ends.
pub(crate) type LabelledTransition = (&'static str, &'static str, &'static str);

#[derive(Clone, Debug, PartialEq)]
pub(super) struct MachineDefinition {
    /// The states in the order in which they follow each other if all goes well.
    main_path: Vec<&'static str>,
    /// The other states, in the order of those that lead to them.
    exits: Vec<&'static str>,
    arrows: Vec<LabelledTransition>,
}

impl MachineDefinition {
    /// Takes the states from the arrows, of which the first begins the main path.
    fn new(arrows: Vec<LabelledTransition>, is_exit: impl Fn(&str) -> bool) -> MachineDefinition {
        let mut machine = MachineDefinition { main_path: vec![arrows[0].0], exits: Vec::new(), arrows };
        for (.., state) in machine.arrows.clone() {
            match machine.has_state(state) {
                true => {}
                false if is_exit(state) => machine.exits.push(state),
                false => machine.main_path.push(state),
            }
        }
        machine
    }

    /// The machine that the replicas move in. Without an `outline`, that is the task's.
    pub(super) fn of_replicas(
        outline: Option<&MachineOutline>,
        config: &StageConfig,
        frame: &Frame,
    ) -> MachineDefinition {
        if let Some(outline) = outline {
            return MachineDefinition::new(
                [&[(Scheduled.name(), TIMER_FIRES_LABEL, outline.first())], outline.arrows].concat(),
                MachineOutline::is_exit,
            );
        }
        let exits = [Skipped, Lost, Failed];
        let mut arrows = TASK_TRANSITIONS_WITH_LOCK.to_vec();
        if !config.has_lock() {
            // Without a lock the exit states are rare, so they take no room until they are used.
            arrows = TASK_TRANSITIONS_WITHOUT_LOCK.to_vec();
            arrows
                .retain(|(.., to)| !exits.contains(to) || frame.replicas.iter().any(|replica| replica.state() == *to));
        }
        let arrows = arrows.into_iter().map(|(from, label, to)| (from.name(), label, to.name()));
        MachineDefinition::new(arrows.collect(), |state| exits.map(TaskState::name).contains(&state))
    }

    pub(super) fn of_lock(can_expire: bool, is_renewed: bool) -> MachineDefinition {
        let mut arrows = vec![(Free, "acquire", Held), (Held, "release", Free)];
        if can_expire {
            arrows.extend([(Held, "time is up", Expired), (Expired, "take over", Held)]);
            arrows.extend(is_renewed.then_some((Held, "renew", Held)));
        }
        MachineDefinition::new(
            arrows.into_iter().map(|(from, label, to)| (from.name(), label, to.name())).collect(),
            |_| false,
        )
    }

    pub(super) fn of_claim() -> MachineDefinition {
        use ClaimState::{Claimed, Done, Doubtful, Due, Failed, Sending};
        let arrows = [(Due, Claimed), (Claimed, Sending), (Sending, Done), (Sending, Doubtful), (Sending, Failed)];
        let arrows = arrows.map(|(from, to)| (from.name(), "", to.name()));
        MachineDefinition::new(arrows.into(), |state| [Doubtful.name(), Failed.name()].contains(&state))
    }

    /// All states of a strategy, in an order in which an arrow leads back only to close a loop.
    fn of_strategy(info: &StrategyInfo) -> MachineDefinition {
        let mut machine =
            MachineDefinition { main_path: Vec::new(), exits: Vec::new(), arrows: info.transitions.to_vec() };
        if let Some((first, ..)) = info.transitions.first() {
            machine.put_before_successors(first, &mut Vec::new());
        }
        machine
    }

    fn put_before_successors(&mut self, state: &'static str, seen: &mut Vec<&'static str>) {
        seen.push(state);

        // A table names the usual successor first. It is visited last, and so ends up nearest.
        for (from, _, to) in self.arrows.clone().into_iter().rev() {
            if from == state && !seen.contains(&to) {
                self.put_before_successors(to, seen);
            }
        }
        self.main_path.insert(0, state);
    }

    fn has_state(&self, state: &str) -> bool {
        self.main_path.contains(&state) || self.exits.contains(&state)
    }

    /// Where a replica is in a machine that was made with the same `outline`.
    pub(super) fn marker(
        &self,
        outline: Option<&MachineOutline>,
        config: &StageConfig,
        frame: &Frame,
        replica: &ReplicaSnapshot,
    ) -> Marker {
        let mut path: Vec<&'static str> = match outline {
            Some(outline) => [vec![Scheduled.name()], outline.path(replica)].concat(),
            None if config.has_lock() || replica.path.is_empty() => {
                replica.shown_path().into_iter().map(TaskState::name).collect()
            }
            // Without a lock, a replica that waits before its first line has not begun the job.
            None => replica.path.iter().map(|state| state.name()).collect(),
        };
        path.retain(|state| self.has_state(state));
        // A replica that died in an earlier tick has no part in this one, unless the store still counts on it.
        if !replica.is_alive()
            && replica.tick < frame.ticks.len().checked_sub(1)
            && !frame.store.is_held_by(&replica.name)
        {
            path.truncate(1);
        }
        // A retry needs no timer. It takes the arrow that leads back, if there is one.
        if replica.is_retry && path.len() > 1 {
            let retry_arrow = self.arrows.iter().skip(1).find(|(.., to)| *to == path[1] && replica.tries > 1);
            path.splice(..1, retry_arrow.map(|(from, ..)| *from));
        }
        let is_overlapping = replica.is_running && frame.running() > 1;
        Marker { replica: replica.name.clone(), path, has_looped: false, tries: replica.tries, is_overlapping }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dead_holder_leaves_its_state_with_the_next_tick() {
        let config = StageConfig::of(&domain::setup::Setup::by_hand());
        let dead = ReplicaSnapshot {
            health: film::Health::Crashed,
            tick: Some(0),
            route: vec![0, 2],
            ..ReplicaSnapshot::default()
        };
        for (ticks, state) in [(vec![1], "Running"), (vec![1, 2], "Scheduled")] {
            let frame = Frame { ticks, ..Frame::default() };
            let machine = MachineDefinition::of_replicas(config.outline(), &config, &frame);
            assert_eq!(machine.marker(config.outline(), &config, &frame, &dead).path.last(), Some(&state));
        }
    }
}
