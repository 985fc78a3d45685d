//! Which machine the stage shows, and where each replica is in it.

use domain::machine::TaskState::{
    self, Acquiring, Due, Executed, Failed, Lost, Releasing, Running, Scheduled, Skipped,
};
use film::{Frame, Outline, Replica, Scenery};

use crate::stage::chart::{Marker, Point};

const NOT_DUE: &str = "Not yet due";
const FIRES: &str = "the timer fires";

pub(crate) const TASK_ARROWS: [(TaskState, &str, TaskState); 8] = [
    (Scheduled, FIRES, Due),
    (Due, "asks for the lock", Acquiring),
    (Acquiring, "the lock is busy", Skipped),
    (Acquiring, "gets it", Running),
    (Running, "leaves the job", Releasing),
    (Releasing, "saw its lease was over,\nand didn’t pay", Lost),
    (Releasing, "paid", Executed),
    (Releasing, "the job or its\npayment failed", Failed),
];
const ARROWS_WITHOUT_LOCK: [(TaskState, &str, TaskState); 6] = [
    (Scheduled, FIRES, Due),
    (Due, "starts the job, without asking anybody", Running),
    (Due, "never starts", Skipped),
    (Running, "returns, after it has paid", Executed),
    (Running, "the job or its\npayment failed", Failed),
    (Running, "is stopped", Lost),
];

/// A machine in two columns. A replica that pays goes down the first, and the second has the ways out.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Machine {
    /// Each state with its column and row.
    pub states: Vec<(&'static str, Point)>,
    pub arrows: Vec<(&'static str, &'static str, &'static str)>,
    /// How many of the first rows the whole fleet is expected in.
    pub crowded_rows: i32,
}

impl Machine {
    pub(super) fn of(scenery: &Scenery, frame: &Frame) -> Machine {
        if let Some(outline) = scenery.outline() {
            return Machine::of_outline(outline);
        }
        if scenery.has_lock() {
            let way = [Scheduled, Due, Acquiring, Running, Releasing, Executed];
            return Machine::of_task(&way, &[(Skipped, 2), (Lost, 4), (Failed, 5)], &TASK_ARROWS, 3);
        }
        // Without a lock the ways out are rare, so they take no room until they are used.
        let mut exits = vec![(Skipped, 1), (Failed, 2), (Lost, 3)];
        exits.retain(|(exit, _)| frame.replicas.iter().any(|replica| replica.state() == *exit));
        Machine::of_task(&[Scheduled, Due, Running, Executed], &exits, &ARROWS_WITHOUT_LOCK, 4)
    }

    fn of_outline(outline: &Outline) -> Machine {
        let states = outline.states.iter().map(|&(name, (column, row), _)| (name, (column, row + 1)));
        let first_exit = states.clone().find(|(_, (column, _))| *column == 1);
        Machine {
            states: [(NOT_DUE, (0, 0))].into_iter().chain(states).collect(),
            arrows: [&[(NOT_DUE, FIRES, outline.first())], outline.arrows].concat(),
            crowded_rows: first_exit.map_or(0, |(_, (_, row))| row + 1),
        }
    }

    fn of_task(
        way: &[TaskState],
        exits: &[(TaskState, i32)],
        arrows: &[(TaskState, &'static str, TaskState)],
        crowded_rows: i32,
    ) -> Machine {
        let way = way.iter().zip(0..).map(|(state, row)| (state.name(), (0, row)));
        Machine {
            states: way.chain(exits.iter().map(|(state, row)| (state.name(), (1, *row)))).collect(),
            arrows: arrows.iter().map(|(from, label, to)| (from.name(), *label, to.name())).collect(),
            crowded_rows,
        }
    }

    pub(super) fn cell(&self, state: &str) -> Option<Point> {
        self.states.iter().find(|(name, _)| *name == state).map(|(_, cell)| *cell)
    }

    pub(super) fn rows(&self) -> i32 {
        self.states.iter().map(|(_, (_, row))| row + 1).max().unwrap_or(0)
    }

    pub(super) fn markers(&self, scenery: &Scenery, frame: &Frame) -> Vec<Marker> {
        let has_overlap = frame.running() > 1;
        let marker = |replica: &Replica| {
            let mut path = path(scenery, replica);
            path.retain(|state| self.cell(state).is_some());
            // A replica that died in an earlier tick has no part in this one, unless the store still counts on it.
            if !replica.is_alive()
                && replica.tick < frame.ticks.len().checked_sub(1)
                && !frame.store.is_held_by(&replica.name)
            {
                path.truncate(1);
            }
            // A retry needs no timer. It takes the arrow that leads back, if there is one.
            if replica.is_retry && path.len() > 1 {
                let back = self.arrows.iter().skip(1).find(|(.., to)| *to == path[1] && replica.tries > 1);
                path.splice(..1, back.map(|(from, ..)| *from));
            }
            Marker {
                replica: replica.name.clone(),
                path,
                tries: replica.tries,
                is_overlapping: has_overlap && replica.is_running,
            }
        };
        frame.present(scenery).into_iter().map(marker).collect()
    }
}

fn path(scenery: &Scenery, replica: &Replica) -> Vec<&'static str> {
    if let Some(outline) = scenery.outline() {
        return [vec![NOT_DUE], outline.path(replica)].concat();
    }
    // Without a lock, a replica that waits before its first line has not begun the job.
    let states =
        if scenery.has_lock() || replica.path.is_empty() { replica.shown_path() } else { replica.path.clone() };
    states.into_iter().map(TaskState::name).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_dead_holder_leaves_its_state_with_the_next_tick() {
        let scenery = Scenery::of(&domain::setup::Setup::by_hand());
        let dead = Replica { health: film::Health::Crashed, tick: Some(0), route: vec![0, 2], ..Replica::default() };
        for (ticks, state) in [(vec![1], "Holding"), (vec![1, 2], NOT_DUE)] {
            let frame = Frame { replicas: vec![dead.clone()], ticks, ..Frame::default() };
            assert_eq!(Machine::of(&scenery, &frame).markers(&scenery, &frame)[0].path.last(), Some(&state));
        }
    }
}
