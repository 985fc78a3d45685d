//! Turns a run's log into the frames that the stage shows. Each frame is the log folded up to one visible change, so
//! that a learner can follow a run that took a third of a second.
//!
//! | module | what it holds |
//! |---|---|
//! | `scenery` | what stays the same during a run: the listing, the kind of store, the bank's checks |
//! | `frame` | what the stage shows at one moment |
//! | `order` | puts causes before their results |
//! | `director` | decides which events begin a frame, and which only complete one |
//! | `replicas`, `store`, `wires` | update one part of the picture from events |
//! | `pills`, `caption` | commands, replies and changes in words |
//! | `names` | the lesson's titles of strategies and guards |
//! | `show` | one run, or several that advance together |
//! | [`turns`] | what each replica can do next in a run that the learner steps by hand |
//!
//! The course and the browser both need these types. They have their own crate, so that the browser needs no course.

mod caption;
mod director;
mod frame;
mod names;
mod order;
mod pills;
mod replicas;
mod scenery;
mod show;
mod store;
mod summary;
pub mod turns;
mod wires;

pub use frame::{
    Answer, AuditRow, Bank, Change, Claim, ClaimState, Frame, Health, Message, Node, Payment, Replica, Store, Tenant,
    Verb,
};
use locks::event::{Event, Kind};
use locks::setup::Setup;
pub use names::{LESSON_STRATEGIES, guard_title, strategy_title};
pub use pills::{AMOUNT, euros, seconds, time_of_day};
pub use scenery::{Line, Scenery, StoreKind};
pub use show::{Beat, Cut, Moment, Part, Picture, Reel, Show};
pub use summary::{Cost, RunResult};

/// The frames of a run, up to its latest event.
#[derive(Clone, Debug, PartialEq)]
pub struct Film {
    pub scenery: Scenery,
    /// Never empty: the first frame shows the second before the tick.
    pub frames: Vec<Frame>,
    /// How many steps of the scenario's script have ended.
    pub steps: u32,
    pub is_over: bool,
}

impl Film {
    /// The opening frame of a run that has not begun. `tick_ms` is the time at which its first tick will fire.
    pub fn before(setup: &Setup, tick_ms: i64) -> Film {
        director::Director::new(setup, tick_ms).finish()
    }

    /// Folds a log into frames. Returns `None` if the log does not begin with its run's set-up.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Option<Film> {
        let events: Vec<&Event> = events.into_iter().collect();
        let Kind::Began { setup, wall_ms, .. } = &events.first()?.kind else { return None };
        let scripted_ms = events.iter().find_map(|event| match event.kind {
            Kind::TimeSet { time_ms } => Some(time_ms),
            _ => None,
        });
        let mut director = director::Director::new(setup, scripted_ms.unwrap_or(*wall_ms));
        for (at_us, event) in order::in_order(events) {
            director.apply(at_us, event);
        }
        Some(director.finish())
    }

    /// Returns the index of the first frame that satisfies the predicate `is`.
    pub fn first(&self, is: impl Fn(&Frame) -> bool) -> Option<usize> {
        self.frames.iter().position(is)
    }

    /// Whether two replicas were running the job at the same time.
    pub fn has_overlap(&self) -> bool {
        self.frames.iter().any(|frame| frame.running() > 1)
    }
}
