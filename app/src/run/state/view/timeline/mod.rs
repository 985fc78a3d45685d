//! The timeline of a run, drawn as horizontal lanes. The top lane shows due jobs and faults. Below it, each replica's
//! lane shows when the replica believes that it holds the lock. The remaining lanes show the holder according to the
//! store, the jobs' side effects, and overlapping critical sections. New events never move existing shapes, so a live
//! run only has to scroll.

use std::collections::BTreeMap;

use domain::judge::Job;

use crate::run::state::RunState;
use crate::run::state::track::{Section, Span};

mod background;
mod marks;
mod mini;
mod overlap;
mod scale;
mod table;

pub use background::{background, scheduled};
pub use marks::{Mark, marks};
pub use mini::mini;
pub use overlap::{Overlap, overlap_periods};
pub use scale::{Scale, Segment};
pub use table::{TableRow, table};

/// Initial scale of the timeline, in pixels per second.
pub const DEFAULT_ZOOM: f64 = 420.0;
/// The lowest zoom of the timeline. At this zoom, one minute fits on a phone's screen.
pub const MIN_ZOOM: f64 = 3.0;
/// Height of the axis, in pixels.
pub const AXIS_HEIGHT: f64 = 18.0;
/// Height of the top row, which shows due slots, faults and set-up changes.
pub const CAUSES_HEIGHT: f64 = 22.0;
/// Height of a replica's lane if one schedule is shown.
pub const REPLICA_HEIGHT: f64 = 32.0;
/// Height of a replica's lane if all schedules are shown.
pub const REPLICA_HEIGHT_ALL: f64 = 44.0;
/// Height of the sink's lane, and of the store's lane if one schedule is shown.
pub const STORE_HEIGHT: f64 = 28.0;
/// Height of the store's lane if all schedules are shown.
pub const STORE_HEIGHT_ALL: f64 = 36.0;
pub const JUDGE: f64 = 22.0;

/// The schedules that the timeline shows.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ShownSchedules {
    One(String),
    /// All schedules. Each lane of the timeline is split into one row per schedule.
    All(Vec<String>),
}

impl ShownSchedules {
    /// The index of a schedule's row within each lane. `None` if the schedule is not shown.
    pub fn row(&self, schedule: &str) -> Option<usize> {
        match self {
            ShownSchedules::One(one) => (one == schedule).then_some(0),
            ShownSchedules::All(all) => all.iter().position(|one| one == schedule),
        }
    }

    /// A label prefix such as `settle-invoices: `. Empty if the timeline shows only one schedule.
    fn prefix(&self, schedule: &str) -> String {
        if self.is_all() { format!("{schedule}: ") } else { String::new() }
    }

    pub fn is_all(&self) -> bool {
        matches!(self, ShownSchedules::All(_))
    }
}

/// The schedule that a lock belongs to.
fn schedule_of(lock: &str) -> &str {
    Job::of_lock(lock).schedule
}

/// The vertical layout of the timeline's lanes, in pixels from the top.
#[derive(Clone, Debug, PartialEq)]
pub struct Lanes {
    /// Each replica's name, with the y position of its lane.
    pub replicas: Vec<(String, f64)>,
    /// Height of a replica's lane.
    pub replica_height: f64,
    /// The y position of the lane that shows the lock's holder according to the store.
    pub store: f64,
    pub store_height: f64,
    /// The y position of the lane that shows side effects.
    pub sink: f64,
    /// Top of the row that contains the overlap labels.
    pub judge: f64,
    /// Height of the whole picture.
    pub height: f64,
}

impl Lanes {
    pub fn new(run: &RunState, shown: &ShownSchedules) -> Lanes {
        let replica_height = if shown.is_all() { REPLICA_HEIGHT_ALL } else { REPLICA_HEIGHT };
        let store_height = if shown.is_all() { STORE_HEIGHT_ALL } else { STORE_HEIGHT };
        let mut y = AXIS_HEIGHT + CAUSES_HEIGHT;
        let mut replicas = Vec::new();
        for name in run.replicas.keys() {
            replicas.push((name.clone(), y));
            y += replica_height;
        }
        let store = y;
        let sink = store + store_height;
        let judge = sink + STORE_HEIGHT;
        Lanes { replicas, replica_height, store, store_height, sink, judge, height: judge + JUDGE }
    }

    fn of(&self, replica: &str) -> Option<f64> {
        self.replicas.iter().find(|(name, _)| name == replica).map(|(_, y)| *y)
    }
}

/// The periods in which the shown schedules were active. The timeline can collapse the idle gaps between them.
pub fn busy(run: &RunState, shown: &ShownSchedules, now_us: u64) -> Vec<(u64, u64)> {
    let track = &run.track;
    let until = |span: Span| (span.0, span.1.unwrap_or(now_us).max(span.0));
    let mut busy = Vec::new();
    let seen = |schedule: &str| shown.row(schedule).is_some();
    busy.extend(track.sections.iter().filter(|s| seen(&s.schedule)).map(|s| until(s.span)));
    busy.extend(track.waits.iter().filter(|w| seen(&w.schedule)).map(|w| until(w.span)));
    busy.extend(track.holds.iter().filter(|h| seen(schedule_of(&h.lock))).map(|h| until(h.span)));
    let effects = track.effects.iter().filter(|effect| seen(&effect.slot.schedule));
    busy.extend(effects.map(|effect| (effect.sent_us.unwrap_or(effect.at_us), effect.at_us)));
    let flights = track.flights.iter().filter(|flight| seen(&flight.slot.schedule) && !flight.settled);
    busy.extend(flights.map(|flight| until((flight.sent_us, None))));
    let causes = track.causes.iter().filter(|cause| cause.schedule.as_deref().is_none_or(seen));
    busy.extend(causes.map(|cause| (cause.at_us, cause.at_us)));
    busy
}

/// The scale of the timeline at the time `now_us`, for a view of this width.
pub fn scale(run: &RunState, shown: &ShownSchedules, now_us: u64, px_per_s: f64, width: f64) -> Scale {
    Scale::new(&busy(run, shown, now_us), run.origin_us, now_us, px_per_s, width / 10.0)
}

/// The zoom at which the whole run is in a view of this width, left of a playhead at `head`. It lies between the lowest
/// zoom and the initial one.
pub fn fitting_zoom(run: &RunState, shown: &ShownSchedules, width: f64, head: f64) -> f64 {
    std::iter::successors(Some(DEFAULT_ZOOM), |zoom| Some(zoom * 0.8))
        .take_while(|zoom| *zoom > MIN_ZOOM)
        .find(|zoom| scale(run, shown, run.at_us, *zoom, width).x(run.at_us) <= head)
        .unwrap_or(MIN_ZOOM)
}

/// Critical sections of the shown schedules, in order of their start.
fn sections<'a>(run: &'a RunState, shown: &'a ShownSchedules) -> impl Iterator<Item = &'a Section> {
    run.track.sections.iter().filter(|section| shown.row(&section.schedule).is_some())
}

/// Map each slot (one firing of a schedule) to the `seq` of its latest side effect.
fn last_of_slot(run: &RunState) -> BTreeMap<&domain::ids::Slot, u64> {
    run.track.effects.iter().map(|effect| (&effect.slot, effect.seq)).collect()
}
