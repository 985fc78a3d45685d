//! Turns a run's log into the frames that the stage shows. Each frame is the log folded up to one visible change, so
//! that a learner can follow a run that took a third of a second.
//!
//! | module | what it holds |
//! |---|---|
//! | `focus`, `excerpt`, `index` | which job or tick a film shows, and the events that it needs |
//! | `clock`, `tick_name` | the time on the stage, and what a tick is called |
//! | `config` | what stays the same during a run: the job's code, the kind of store, the bank's checks |
//! | `frame`, `message`, `journal` | what the stage shows at one moment |
//! | `cards` | which two replicas have a card |
//! | `order` | puts causes before their results |
//! | `builder` | decides which events begin a frame, and which only update one |
//! | `fleet` | joins the frames in which many replicas do the same |
//! | `outline`, `tally` | where a replica is in its lock's machine, and what a tick has cost |
//! | `replicas`, `store`, `in_flight` | update one part of the picture from events |
//! | `short_text`, `caption`, `outcome_sentence` | commands, replies, changes and outcomes in words |
//! | `names` | the titles of locks, stores and the bank's checks |
//! | `short_names` | what a replica is called where its name has no room |
//! | `animation` | one run, or several that advance together |
//! | [`timeline`] | what happened when, in lanes on the stage's clock |
//! | [`lease_choice`] | the leases that step 5 offers |
//! | `moves` | a learner's moves on the timeline, and what came of each |
//!
//! The course and the browser both need these types. They have their own crate, so that the browser needs no course.

mod animation;
mod app_fault;
mod builder;
mod caption;
mod cards;
mod clock;
mod config;
mod excerpt;
mod fleet;
mod focus;
mod frame;
mod in_flight;
mod index;
mod journal;
pub mod lease_choice;
mod message;
mod moves;
mod names;
mod order;
mod outcome_sentence;
mod outline;
mod replicas;
mod short_names;
mod short_text;
mod store;
mod summary;
mod tally;
#[cfg(test)]
mod tests;
mod tick_name;
pub mod timeline;

use std::collections::BTreeMap;

pub use animation::{Animation, AnimationStep, PictureKind, StageElement, SyncMoment, SyncPoint, Track};
pub use app_fault::AppFault;
use builder::FilmBuilder;
pub use clock::StageClock;
pub use config::{JobBehaviour, ListingLine, StageConfig, StoreKind, WorkloadKind};
use domain::event::{Event, Kind, in_force};
use domain::judge::Judge;
use domain::log_model::RunClock;
use domain::outcome::TickResult;
use domain::setup::Setup;
use excerpt::{LogExcerpt, covers};
pub use fleet::MIN_FLEET_SIZE;
pub use focus::Focus;
pub use frame::{
    AuditRow, BankRefusal, BankSnapshot, ClaimSnapshot, ClaimState, Frame, FrameChange, Health, LearnerScriptCall,
    LockHolder, LockWait, NodeSnapshot, PaymentSnapshot, ReplicaSnapshot, StoreSnapshot,
};
pub use in_flight::link_of;
pub use index::LogIndex;
pub use journal::{JournalEntry, JournalEntryKind, ProgramJournal, Tail};
pub use message::{KeepReason, MessageAnswer, MessageVerb, WireMessage};
pub use names::{endpoint_title, guard_title, lock_title, strategy_title};
pub use outline::MachineOutline;
pub use short_names::short_name;
pub use short_text::{AMOUNT, euros, rounded_span, seconds, span, time_of_day};
pub use summary::{SceneResult, StrategyCost};
pub use tally::Tally;
pub use tick_name::TickName;
use timeline::Timeline;

/// The frames of one job or one tick of a run, up to its latest event.
#[derive(Clone, Debug, PartialEq)]
pub struct Film {
    pub config: StageConfig,
    /// Never empty: the first frame shows the moment before the tick.
    pub frames: Vec<Frame>,
    pub timeline: Timeline,
    /// The statement with which each replica has written its latest audit row, with its values.
    pub audit_statements: BTreeMap<String, String>,
    /// How many steps of the scenario's script have ended.
    pub steps: u32,
    pub is_over: bool,
    clock: StageClock,
}

impl Film {
    /// The opening frame of a run that has not begun. `tick_ms` is the time at which its first tick will fire.
    pub fn before(setup: &Setup, tick_ms: i64) -> Film {
        let config = StageConfig::of(setup);
        let focus = Focus::Job(config.schedule.clone());
        FilmBuilder::build(LogExcerpt::before(setup, &config.schedule), focus, StageClock::before(tick_ms), &[])
    }

    /// Judges a short run, and films its first job. Returns `None` if the log does not begin with its run's set-up.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Option<Film> {
        let log: Vec<&Event> = events.into_iter().collect();
        let mut judge = Judge::default();
        log.iter().for_each(|event| judge.push(event));
        let log = in_force(&log);
        Film::of_part(log, judge.clock(), &Focus::first_job(log), &judge.verdict().ticks)
    }

    /// Films a part of a log of any length. `results` are the judge's.
    pub fn focused(log: &[Event], focus: &Focus, results: &[TickResult]) -> Option<Film> {
        Film::indexed(log, &LogIndex::of(log), focus, results)
    }

    /// Like [`Film::focused`], for a caller that films one log many times.
    pub fn indexed(log: &[Event], index: &LogIndex, focus: &Focus, results: &[TickResult]) -> Option<Film> {
        Film::of_part(&index.part_with(log, focus.ticks()), &index.clock, focus, results)
    }

    fn of_part(log: &[&Event], clock: &RunClock, focus: &Focus, results: &[TickResult]) -> Option<Film> {
        let excerpt = LogExcerpt::of_ticks(log, focus.job(), focus.ticks())?;
        let clock = StageClock::of(clock, &excerpt);
        let mut film = FilmBuilder::build(excerpt, focus.clone(), clock, results);

        // The bank's chip speaks for all ticks of the film, so it is good only if each of them has an outcome.
        let last = film.frames.last_mut()?;
        let is_shown = |result: &&TickResult| covers(focus, &result.slot) && last.ticks.contains(&result.slot.fire_ms);
        if results.iter().filter(is_shown).any(|result| result.outcome.is_none()) {
            last.bank.outcome.take_if(|outcome| outcome.is_good());
        }
        Some(film)
    }

    /// The index of the frame that the event `seq` began, or else of the one that was shown when it happened.
    pub fn frame_at(&self, log: &[Event], seq: u64) -> usize {
        let event = |seq: u64| log.binary_search_by_key(&seq, |event| event.seq).ok().map(|index| &log[index]);
        let time_us = |seq: u64| event(seq).map(|event| event.until_us.unwrap_or(event.at_us));
        let own_frame = match event(seq).map(|event| &event.kind) {
            // Several faults can share a frame.
            Some(Kind::FaultBegan { what, .. }) => {
                self.frames.iter().rposition(|frame| frame.seq <= seq && frame.changed_faults.contains(what))
            }
            _ => self.first(|frame| frame.seq == seq),
        };
        let event_us = time_us(seq).unwrap_or(u64::MAX);
        own_frame.or_else(|| self.frames.iter().rposition(|frame| time_us(frame.seq) <= Some(event_us))).unwrap_or(0)
    }

    /// What the stage's clock reads at a time of the log.
    pub fn time_ms(&self, at_us: u64) -> i64 {
        self.clock.ms(at_us)
    }

    /// Returns the index of the first frame that satisfies the predicate.
    pub fn first(&self, predicate: impl Fn(&Frame) -> bool) -> Option<usize> {
        self.frames.iter().position(predicate)
    }

    /// Leaves out frames. The timeline shows their marks with the next frame that stays. The last one always does.
    pub fn keep_frames(&mut self, should_keep: impl Fn(usize, &Frame) -> bool) {
        let last = self.frames.len() - 1;
        let kept_indices: Vec<usize> =
            (0..=last).filter(|index| *index == last || should_keep(*index, &self.frames[*index])).collect();
        for mark in &mut self.timeline.marks {
            mark.frame = kept_indices.partition_point(|index| *index < mark.frame);
        }
        let frames = std::mem::take(&mut self.frames).into_iter().enumerate();
        self.frames =
            frames.filter(|(index, _)| kept_indices.binary_search(index).is_ok()).map(|(_, frame)| frame).collect();
    }

    /// Whether two replicas were running the job at the same time.
    pub fn has_overlap(&self) -> bool {
        self.frames.iter().any(|frame| frame.running() > 1)
    }
}
