//! An animation is what the player moves through, step by step. It has one track of frames for each run. Different runs
//! have different frames, so they advance together from one sync point, such as "A pays", to the next.

use std::collections::BTreeMap;

use domain::event::{CommandName, Fault};
use domain::machine::TaskState;
use domain::strategy::Anchor;
use serde::de::value::StrDeserializer;
use serde::{Deserialize, Serialize};

use crate::timeline::{Timeline, TimelinePosition, Until};
use crate::{Film, Frame, FrameChange, Health, MessageAnswer, MessageVerb, StageConfig, seconds, time_of_day};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Animation {
    pub tracks: Vec<Track>,
    pub steps: Vec<AnimationStep>,
}

/// The frames of one run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Track {
    pub config: StageConfig,
    pub frames: Vec<Frame>,
    #[serde(default)]
    pub timeline: Timeline,
    /// As in [`Film`].
    #[serde(default)]
    pub audit_statements: BTreeMap<String, String>,
}

/// One position of the scrubber.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct AnimationStep {
    /// The index of the frame that each track shows.
    pub frames: Vec<usize>,
    pub caption: String,
    /// The index of the sync point, if the animation was made from sync points.
    pub sync_point: usize,
    /// The only track that moves, in an animation whose runs take turns.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub turn: Option<usize>,
}

/// A moment at which the runs of an animation meet, and the caption that is shown there.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyncPoint {
    pub moment: SyncMoment,
    /// The replica that the moment is about. Empty if it is about none.
    pub replica: String,
    /// The index of the only run that moves. `None` if all move together.
    pub run: Option<usize>,
    pub caption: String,
    /// If the scene is a test, the statements that bring the moment about.
    pub code: Vec<String>,
}

/// Something that happens in a run, whatever its strategy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum SyncMoment {
    /// Nothing moves, and only the caption is new.
    Start,
    Due,
    /// The run's next command, whoever sends it, has been answered.
    Reply,
    Asks,
    Answered,
    /// Each node that the replica has reached shows its key. The lab may read a node well after it has answered.
    HasNodes,
    Runs,
    /// The replica has skipped the tick.
    #[serde(rename = "stays-out")]
    Skips,
    Renews,
    /// A renewal gets stuck on its way.
    #[serde(rename = "unheard")]
    RenewalStuck,
    /// The replica asks again, and the lock is still taken.
    #[serde(rename = "retries-in-vain")]
    RetryRefused,
    /// A store has gone down.
    Down,
    /// A store is back after a restart.
    Restarted,
    /// The replica has passed its last check.
    Ready,
    Pays,
    Settled,
    /// The tick has its done mark.
    Marked,
    Ends,
    Paused,
    Resumed,
    Crashed,
    /// The network cuts the replica off.
    CutOff,
    /// A deployment asks the replica to leave.
    Drains,
    TimeSkips,
    Expired,
    End,
}

/// How a scene draws its runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum PictureKind {
    /// One stage for a single run, and a stack of timelines for several.
    #[default]
    Stages,
    /// Like `TimelinesWithStores`, for the votes of a quorum lock's nodes.
    Votes,
    /// The map of the scheduler, through which the tick of one run travels.
    SchedulerMap,
    /// That map, with a timeline for each place of the lock.
    LockPlacements,
    /// Each run as the list of its commands.
    CommandLists,
    /// The learner builds a test, and it runs under two locks.
    Test,
    /// The learner picks one run at a time with switches, and the results fill a table.
    Switches,
    /// A stack of timelines, each with its store's card.
    TimelinesWithStores,
    /// A stack of timelines. Each run can then be played in the state machine of its lock.
    Overview,
    /// The learner answers in the place of the lock's store, and then sees a stack of timelines.
    Partition,
    /// Like `Switches`, with a whole fleet in the lock's state machine.
    Fleet,
    /// All commands of a tick beside all its data. A switch chooses the lock's store.
    Flow,
    /// A run in the state machines. A switch adds the retry to the code.
    Crash,
    /// The learner chooses a lease, and two nights run with it.
    Lease,
}

impl PictureKind {
    /// How many runs the learner starts with one setting of the switches. `None` if all runs start together.
    pub fn runs_per_setting(self) -> Option<usize> {
        match self {
            PictureKind::Switches | PictureKind::Fleet | PictureKind::Flow | PictureKind::Crash => Some(1),
            PictureKind::Lease => Some(2),
            _ => None,
        }
    }

    /// Whether the learner chooses what runs.
    pub fn has_switches(self) -> bool {
        self.runs_per_setting().is_some()
    }
}

/// A part of the stage that a question points at.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StageElement {
    /// The replica with this index.
    Replica(usize),
    Store,
    Node(u8),
    /// The first replica's wire to the store.
    Wire,
    Bank,
}

impl SyncMoment {
    /// Reads a moment's name, such as `pays`.
    pub fn named(name: &str) -> Option<SyncMoment> {
        SyncMoment::deserialize(StrDeserializer::<serde::de::value::Error>::new(name)).ok()
    }
}

impl From<Film> for Track {
    fn from(film: Film) -> Track {
        let Film { config, frames, timeline, audit_statements, .. } = film;
        Track { config, frames, timeline, audit_statements }
    }
}

impl Animation {
    /// Shows one run frame by frame.
    pub fn of(film: Film) -> Animation {
        let step = |(index, frame): (usize, &Frame)| AnimationStep {
            frames: vec![index],
            caption: frame.caption.clone(),
            ..AnimationStep::default()
        };
        let steps = film.frames.iter().enumerate().map(step).collect();
        Animation { tracks: vec![film.into()], steps }
    }

    /// Shows the opening of one run, jumps to a sync point, and goes on frame by frame. The sync point's caption sums
    /// up what was left out. If the sync point never happens, nothing is left out.
    pub fn starting_at(film: Film, sync_point: &SyncPoint) -> Animation {
        let start = sync_point.frame_in(&film, 0);
        let mut animation = Animation::of(film);
        match start {
            None => animation.end_at(0),
            Some(0) => {}
            Some(start) => {
                animation.steps[start].caption.clone_from(&sync_point.caption);
                animation.steps.drain(1..start);
            }
        }
        animation
    }

    /// Makes one step for each sync point. A run that never reaches a sync point stands still during that step, and a
    /// step in which all runs stand still is left out, unless it is a start or an end. The animation ends at the first
    /// sync point that a run may still reach.
    pub fn together(films: Vec<Film>, sync_points: &[SyncPoint]) -> Animation {
        let mut steps: Vec<AnimationStep> = Vec::new();
        for (index, sync_point) in sync_points.iter().enumerate() {
            let current_frame = |track: usize| steps.last().map_or(0, |step| step.frames[track]);
            let track_moves = |track: usize| sync_point.run.is_none_or(|run| run == track);
            let next_frame = |(track, film)| {
                if track_moves(track) {
                    sync_point.frame_in(film, current_frame(track))
                } else {
                    Some(current_frame(track))
                }
            };
            let frames = films.iter().enumerate().map(next_frame);
            let Some(frames) = frames.collect::<Option<Vec<_>>>() else { break };
            let is_reached = (0..films.len())
                .any(|track| track_moves(track) && sync_point.is_shown_in(&films[track].frames[frames[track]]));
            if sync_point.moment == SyncMoment::Expired && !is_reached {
                continue;
            }
            if matches!(sync_point.moment, SyncMoment::Start | SyncMoment::End)
                || steps.last().is_none_or(|step| step.frames != frames)
            {
                steps.push(AnimationStep {
                    frames,
                    caption: sync_point.caption.clone(),
                    sync_point: index,
                    turn: sync_point.run,
                });
            }
        }
        let tracks = films.into_iter().map(Track::from).collect();
        let mut animation = Animation { tracks, steps };
        animation.end_at(animation.last_step());
        animation
    }

    pub fn last_step(&self) -> usize {
        self.steps.len().saturating_sub(1)
    }

    /// Removes everything after this step, so that the page does not even receive it.
    pub fn end_at(&mut self, step: usize) {
        self.steps.truncate(step + 1);
        for (track, frame) in self.tracks.iter_mut().zip(self.steps.last().map_or(&[][..], |step| &step.frames)) {
            if let [shown, _, ..] = track.frames.get(*frame..).unwrap_or_default() {
                track.timeline.end_at(*frame, shown.time_ms);
            }
            track.frames.truncate(frame + 1);
        }
    }

    /// How far a track's timeline has come at a step.
    pub fn position(&self, track: usize, step: usize) -> Option<TimelinePosition> {
        let frame = *self.steps.get(step.min(self.last_step()))?.frames.get(track)?;
        let Track { frames, timeline, .. } = self.tracks.get(track)?;
        let time_ms = frames.get(frame)?.time_ms.saturating_sub(timeline.zero_ms.unwrap_or(0));
        let time_ms = if frame + 1 == frames.len() { timeline.end_ms } else { time_ms };
        Some(TimelinePosition { until: Until::Frame(frame), time_ms, hides_rest: true })
    }

    /// The track whose clock a page shows at a step, and what it reads. That is the track on the stage, or else the one
    /// whose turn it is, or else the one that has come furthest.
    pub fn now(&self, step: usize, track_on_stage: Option<usize>) -> Option<(usize, String)> {
        let AnimationStep { frames, turn, .. } = self.steps.get(step)?;
        let time_ms = |track: &usize| {
            let Track { frames: track_frames, timeline, .. } = self.tracks.get(*track)?;
            Some(track_frames.get(*frames.get(*track)?)?.time_ms.saturating_sub(timeline.zero_ms.unwrap_or(0)))
        };

        let track = track_on_stage.or(*turn).or_else(|| (0..frames.len()).max_by_key(time_ms))?;
        let time_ms = time_ms(&track)?;
        let counts_from_zero = self.tracks[track].timeline.zero_ms.is_some();
        Some((track, if counts_from_zero { seconds(time_ms) } else { time_of_day(time_ms) }))
    }

    /// The first step at which a track has reached a frame.
    pub fn step_of(&self, track: usize, frame: usize) -> usize {
        self.steps.iter().position(|step| step.frames.get(track) >= Some(&frame)).unwrap_or(self.last_step())
    }

    /// The latest frame up to a step in which a command has reached the lock's store.
    pub fn last_command(&self, track: usize, step: usize) -> Option<&Frame> {
        let last = *self.steps.get(step.min(self.last_step()))?.frames.get(track)?;
        self.tracks.get(track)?.frames.get(..=last)?.iter().rfind(|frame| frame.commands().next().is_some())
    }

    /// The frame that a track shows at a step. If the track stands still, its messages have arrived and are gone.
    pub fn frame(&self, track: usize, step: usize) -> Option<Frame> {
        let index = |step: usize| self.steps.get(step)?.frames.get(track).copied();
        let step = step.min(self.last_step());
        let mut frame = self.tracks.get(track)?.frames.get(index(step)?)?.clone();
        if step.checked_sub(1).and_then(index) == index(step) {
            frame.messages.retain(|message| message.is_stuck);
        }
        Some(frame)
    }
}

impl SyncPoint {
    /// Finds the sync point's frame, from index `from` on. `None` while the run may still get there.
    fn frame_in(&self, film: &Film, from: usize) -> Option<usize> {
        let last = film.frames.len().saturating_sub(1);
        let first = if self.moment == SyncMoment::Reply { from + 1 } else { from };
        match (first..=last).find(|index| self.is_shown_in(&film.frames[*index])) {
            _ if self.moment == SyncMoment::End => film.is_over.then_some(last),
            // The last frame of a live run may still be completed.
            Some(index) => (index < last || index == 0 || film.is_over).then_some(index),
            // Time also passes for a lock that does not expire, beside one that does.
            None if self.moment == SyncMoment::Expired => {
                let is_only_waiting = |change| {
                    matches!(change, FrameChange::TimeSkips(_) | FrameChange::Replied(MessageVerb::Auxiliary(_), _))
                };
                let later_frames = film.frames.iter().skip(from + 1);
                film.is_over.then(|| from + later_frames.take_while(|frame| is_only_waiting(frame.change)).count())
            }
            None => film.is_over.then_some(from),
        }
    }

    fn is_shown_in(&self, frame: &Frame) -> bool {
        let is_about_replica = frame.who.contains(&self.replica);
        let replica = frame.replica(&self.replica);
        match self.moment {
            SyncMoment::Start => true,
            SyncMoment::Due => is_about_replica && frame.change == FrameChange::Due,
            SyncMoment::Reply => matches!(frame.change, FrameChange::Replied(..)),
            SyncMoment::Asks => {
                is_about_replica
                    && matches!(frame.change, FrameChange::Sent(MessageVerb::Acquire | MessageVerb::Rescue))
            }
            SyncMoment::Answered => {
                is_about_replica
                    && matches!(frame.change, FrameChange::Replied(MessageVerb::Acquire | MessageVerb::Rescue, _))
            }
            SyncMoment::HasNodes => {
                let stuck = frame.messages.iter().filter(|message| message.is_stuck && message.replica == self.replica);
                frame.store.votes(&self.replica) + stuck.count() == frame.store.nodes.len()
            }
            SyncMoment::Runs => replica.is_some_and(|replica| replica.is_running),
            SyncMoment::Skips => replica.is_some_and(|replica| replica.state() == TaskState::Skipped),
            SyncMoment::Renews => {
                is_about_replica
                    && matches!(frame.change, FrameChange::Replied(MessageVerb::Auxiliary(CommandName::Renew), _))
            }
            SyncMoment::RenewalStuck => {
                is_about_replica && frame.change == FrameChange::Sent(MessageVerb::Auxiliary(CommandName::Renew))
            }
            SyncMoment::RetryRefused => {
                is_about_replica
                    && frame.change == FrameChange::Replied(MessageVerb::Acquire, MessageAnswer::No)
                    && replica.is_some_and(|replica| replica.is_retry)
            }
            SyncMoment::Down => matches!(frame.change, FrameChange::StoreDown(_)),
            SyncMoment::Restarted => matches!(frame.change, FrameChange::StoreBack(_)),
            SyncMoment::Drains => is_about_replica && frame.change == FrameChange::Drains,
            SyncMoment::Ready => replica.is_some_and(|replica| replica.note(Anchor::Check).is_some()),
            SyncMoment::Pays => is_about_replica && frame.change == FrameChange::Sent(MessageVerb::Pay),
            SyncMoment::Settled => {
                is_about_replica && matches!(frame.change, FrameChange::Replied(MessageVerb::Pay, _))
            }
            SyncMoment::Marked => !frame.store.done_marks.is_empty(),
            SyncMoment::Ends => replica.is_some_and(|replica| replica.state().is_final()),
            SyncMoment::Paused => replica.is_some_and(|replica| replica.is_paused()),
            SyncMoment::Resumed => is_about_replica && frame.change == FrameChange::Resumed,
            SyncMoment::Crashed => replica.is_some_and(|replica| replica.health == Health::Crashed),
            SyncMoment::CutOff => is_about_replica && matches!(frame.changed_faults.first(), Some(Fault::Cut { .. })),
            SyncMoment::TimeSkips => matches!(frame.change, FrameChange::TimeSkips(_)),
            SyncMoment::Expired => frame.change == FrameChange::Expired,
            SyncMoment::End => false,
        }
    }
}
