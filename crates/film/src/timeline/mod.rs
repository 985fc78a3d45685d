//! What happened when: a lane for each replica and one for the lock, on the stage's clock.
//!
//! A [`Timeline`] is a list of marks, read from the same events as a film. A mark never changes once it is in the list:
//! a later mark ends a bar, or gives it a new label. So the picture at any moment needs only the marks up to that moment,
//! and a page that must not know the ending does not get the others.
//!
//! | module | what it does |
//! |---|---|
//! | `read` | makes the marks from a log |
//! | [`label`], `words` | what a mark says, as values and in English |
//! | `window` | chooses the ticks of a long run that a timeline shows |
//! | `items` | joins the marks into points and bars, and tells them as a list |
//! | `lanes` | lets the replicas of a fleet that do the same share a lane |
//! | `columns` | lines up the marks of several runs |
//! | `axis` | gives each column its place, and the axis its times |
//! | `drawing` | puts the points and bars into their lanes |
//! | `labels` | finds room for their words |

mod axis;
mod columns;
mod drawing;
mod items;
pub mod label;
mod labels;
mod lanes;
mod read;
mod window;
mod words;

pub use columns::Alignment;
pub use drawing::{Drawing, LANE_HEIGHT, LaneName, Shape, TimelineStack, Zoom};
pub use items::TimelineItem;
use label::{Label, PaidTick};
pub use labels::{LabelPlacement, TextAnchor, TimelineLabel, text_width};
pub use lanes::NAME_CHARS;
pub(crate) use read::read;
use serde::{Deserialize, Serialize};
pub use window::{TickIndex, TickWindow};

use crate::TickName;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timeline {
    pub replicas: Vec<String>,
    /// The name of the lock's lane. `None` if the lab does not see the lock.
    pub store: Option<String>,
    /// In order of time.
    pub marks: Vec<Mark>,
    /// How far the bars reach that have not ended.
    pub end_ms: i64,
    /// The time on the stage's clock from which all times count. `None` if they are times of day.
    pub zero_ms: Option<i64>,
    /// How many ticks of the job lie before the first one that is shown, and how many after the last.
    pub ticks_left_out: (usize, usize),
}

/// The beginning, a change or the end of an [`TimelineItem`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mark {
    /// The event by which the lab knows of it.
    pub seq: u64,
    /// The first frame of the film that shows it. Always 0 in a [`TickWindow`], which spans several films.
    pub frame: usize,
    /// The time on the stage's clock. After a [`MarkKind::ClockSet`] it runs on, as if the clock had not been set.
    pub time_ms: i64,
    pub item: usize,
    pub edge: ItemEdge,
    pub lane: Lane,
    pub kind: MarkKind,
    pub label: Label,
    /// How many replicas of a shared lane have this point, if there are several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub shared_by: Option<usize>,
    /// When a hold's lease ends, or the time that the clock was set to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_ms: Option<i64>,
    /// The replica that a hold or a move belongs to.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub holder: Option<String>,
    /// Whether it really lies before the start of the timeline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_earlier: bool,
}

impl Mark {
    /// Ways to name its item, the longest first. If there are none, those of the item's earlier marks stay.
    pub fn words(&self) -> Vec<String> {
        let mut words = self.label.words();
        if let Some(count) = self.shared_by {
            words.iter_mut().for_each(|text| *text += &format!(" ×{count}"));
        }
        words
    }
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ItemEdge {
    #[default]
    Begins,
    Changes,
    Ends,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Lane {
    /// The ticks, and whatever concerns the whole run.
    #[default]
    Top,
    Lock,
    Replica(String),
}

/// What kind of thing an item is. Its name is a class in the style sheet.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum MarkKind {
    /// A job. Under a lock test, the time from a caller's acquire to its release.
    Job,
    /// A job for a tick that has been tried before. It looks like any other, so it always gets its words.
    Retry,
    /// The part of a job after its lock has ended, or has passed to another replica.
    Unlocked,
    /// Several jobs run at once.
    Overlap,
    Wait,
    Pause,
    /// A replica has no process.
    Down,
    Hold,
    /// A claim that nobody runs again, because it may have been paid.
    Doubt,
    /// A fault that lasts, other than a replica's pause or crash.
    Fault,
    Tick,
    Unpaid,
    /// A replica gets a tick later than the others.
    Late,
    Skip,
    Paid,
    PaidAgain,
    /// The bank has ignored or refused a payment.
    Refused,
    /// The job has noticed in time that its lock is gone, and does not pay.
    Stopped,
    Crash,
    /// A fault that has no duration.
    InstantFault,
    Renewal,
    Expiry,
    Release,
    /// A hold has ended with neither a release by its holder nor an expiry.
    Loss,
    Breach,
    ClockSet,
    #[default]
    Note,
    /// A learner's move in a puzzle.
    Move,
}

impl MarkKind {
    pub fn is_job(self) -> bool {
        matches!(self, MarkKind::Job | MarkKind::Retry)
    }

    /// Whether such an item lasts until a mark ends it.
    pub fn is_bar(self) -> bool {
        use MarkKind::*;
        matches!(self, Job | Retry | Unlocked | Overlap | Wait | Pause | Down | Hold | Doubt | Fault)
    }
}

/// How far a film has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TimelinePosition {
    pub until: Until,
    pub time_ms: i64,
    /// Whether the picture ends here. Otherwise it is whole, and a line shows the position.
    pub hides_rest: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Until {
    Frame(usize),
    Event(u64),
}

impl Until {
    fn includes(self, mark: &Mark) -> bool {
        match self {
            Until::Frame(frame) => mark.frame <= frame,
            Until::Event(seq) => mark.seq <= seq,
        }
    }
}

impl Timeline {
    pub fn start_ms(&self) -> i64 {
        self.marks.first().map_or(self.end_ms, |mark| mark.time_ms)
    }

    pub fn span_ms(&self) -> u64 {
        self.end_ms.abs_diff(self.start_ms())
    }

    /// Whether the same was done to both runs, whatever their locks made of it.
    pub fn has_same_ticks_and_faults(&self, other: &Timeline) -> bool {
        self.ticks_and_faults().eq(other.ticks_and_faults())
    }

    fn ticks_and_faults(&self) -> impl Iterator<Item = (MarkKind, &Lane)> {
        let begun = self.marks.iter().filter(|mark| mark.edge == ItemEdge::Begins).map(|mark| (mark.kind, &mark.lane));
        begun.filter(|(kind, _)| matches!(kind, MarkKind::Tick | MarkKind::Pause | MarkKind::Crash | MarkKind::Fault))
    }

    /// Removes what a later frame shows. `time_ms` is the time of this one.
    pub(crate) fn end_at(&mut self, frame: usize, time_ms: i64) {
        self.marks.retain(|mark| mark.frame <= frame);
        self.end_ms = self.marks.last().map_or(time_ms, |mark| mark.time_ms.max(time_ms));
    }

    /// Counts all times from the first tick, so that runs of different days can share an axis.
    pub fn count_from_zero(&mut self) {
        let start_ms = self.first_tick_ms().unwrap_or(self.start_ms());
        for mark in &mut self.marks {
            mark.time_ms = mark.time_ms.saturating_sub(start_ms);
            mark.until_ms = mark.until_ms.map(|ms| ms.saturating_sub(start_ms));
        }
        self.end_ms = self.end_ms.saturating_sub(start_ms);
        self.zero_ms = Some(self.zero_ms.unwrap_or(0).saturating_add(start_ms));
    }

    /// Names the first tick after the time for which it was planned, although a late timer has fired it.
    pub fn name_first_tick(&mut self, planned_ms: i64) {
        let mut first = None;
        for mark in &mut self.marks {
            let name = match &mut mark.label {
                Label::Tick(name) | Label::Unpaid(name) => name,
                Label::Paid(payment) => match &mut payment.tick {
                    PaidTick::Latest(name) | PaidTick::Earlier(name) => name,
                    PaidTick::Obvious | PaidTick::NotShown => continue,
                },
                _ => continue,
            };
            if *first.get_or_insert(*name) == *name {
                *name = TickName::At(planned_ms);
            }
        }
    }

    fn first_tick_ms(&self) -> Option<i64> {
        self.marks.iter().find(|mark| mark.kind == MarkKind::Tick).map(|mark| mark.time_ms)
    }

    /// Marks the event at which a user's lock broke a promise. `time_ms` is that event's time on the stage.
    pub fn add_breach(&mut self, promise: domain::promise::Promise, seq: u64, time_ms: i64) {
        let time_ms = time_ms.clamp(self.start_ms(), self.end_ms.max(self.start_ms()));
        let item = self.marks.iter().map(|mark| mark.item + 1).max().unwrap_or(0);
        let mark =
            Mark { seq, time_ms, item, kind: MarkKind::Breach, label: Label::Breach(promise), ..Mark::default() };
        self.marks.insert(self.marks.partition_point(|other| (other.time_ms, other.seq) <= (time_ms, seq)), mark);
    }

    /// What the clock reads at a time of a mark. The two differ once the clock has been set.
    fn reading_ms(&self, time_ms: i64) -> i64 {
        let set = self.marks.iter().rfind(|mark| mark.kind == MarkKind::ClockSet && mark.time_ms <= time_ms);
        let shift_ms = set.and_then(|mark| Some(mark.until_ms?.saturating_sub(mark.time_ms)));
        time_ms.saturating_add(shift_ms.unwrap_or(0))
    }
}
