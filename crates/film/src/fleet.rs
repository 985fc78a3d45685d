//! Joins the frames in which many replicas do the same, so that a tick of twelve takes about as long to watch as a
//! tick of two.
//!
//! Nothing is reordered. A fault, a move by hand, a new tick and a second holder each begin a new segment of frames.
//! Within a segment, the picture is kept after the last frame of each phase, and when the most jobs run at once. One
//! click on Step all counts as one phase, so that its caption tells all that it has done.

use std::collections::{BTreeMap, BTreeSet};

use domain::machine::TaskState;

use crate::{Frame, FrameChange, MessageVerb, ReplicaSnapshot, StageConfig, WireMessage, caption};

/// This many replicas are a fleet.
pub const MIN_FLEET_SIZE: usize = 4;

/// How a step moves the replicas. A move by hand shares no frame with the move before, however soon it follows.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum StepScope {
    /// One move of one replica.
    Single,
    /// One move each of several replicas.
    Several,
    Other,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum FleetPhase {
    Waking,
    Asking,
    Working,
    Paying,
    Leaving,
    StepAll,
}

/// Merges each group of frames into one. A frame whose index is in `merge_boundaries` is not merged with earlier ones.
pub(crate) fn merge_frames(
    config: &StageConfig,
    frames: Vec<Frame>,
    merge_boundaries: &BTreeMap<usize, StepScope>,
) -> Vec<Frame> {
    let ends = group_end_indices(&frames, merge_boundaries);
    let mut merged: Vec<Frame> = Vec::new();
    let mut group = Vec::new();
    for (index, frame) in frames.into_iter().enumerate() {
        group.push(frame);
        if ends.contains(&index) {
            if let Some(frame) = merged.last().and_then(|before| merge_group(config, before, &group)) {
                group = vec![frame];
            }
            merged.append(&mut group);
        }
    }
    merged
}

fn group_end_indices(frames: &[Frame], merge_boundaries: &BTreeMap<usize, StepScope>) -> BTreeSet<usize> {
    let mut ends = BTreeSet::from([0]);
    let mut segment = FrameSegment::default();
    for (index, (before, frame)) in (1..).zip(frames.iter().zip(frames.iter().skip(1))) {
        let is_next_holder =
            segment.last_frame_by_phase.contains_key(&FleetPhase::Paying) && has_new_grant(before, frame);
        if merge_boundaries.contains_key(&index) || before.ticks.len() != frame.ticks.len() || is_next_holder {
            ends.extend(segment.end());
        }
        let running = [before, frame].map(Frame::running);
        let is_step_all = merge_boundaries
            .range(..=index)
            .next_back()
            .is_some_and(|(_, step_scope)| *step_scope == StepScope::Several);
        match phase_of(frame, segment.phase) {
            Some(_) if is_step_all => segment.add(index, FleetPhase::StepAll, running),
            None if is_step_all && frame.change == FrameChange::GivesUp => {
                segment.add(index, FleetPhase::StepAll, running)
            }
            Some(phase) => segment.add(index, phase, running),
            None => ends.extend(segment.end().chain([index])),
        }
    }
    ends.extend(segment.end());
    ends
}

#[derive(Default)]
struct FrameSegment {
    /// The phase of the latest frame.
    phase: Option<FleetPhase>,
    last_frame_by_phase: BTreeMap<FleetPhase, usize>,
    max_running_jobs: usize,
    /// The frame in which the running jobs rose to `max_running_jobs`, if they overlap.
    peak_frame: Option<usize>,
}

impl FrameSegment {
    /// Takes the number of running jobs before the frame, and in it.
    fn add(&mut self, index: usize, phase: FleetPhase, [running_before, running]: [usize; 2]) {
        let is_still_at_peak =
            phase == FleetPhase::StepAll && self.peak_frame.is_some() && running == self.max_running_jobs;
        if running > self.max_running_jobs.max(running_before).max(1) || is_still_at_peak {
            self.max_running_jobs = running;
            self.peak_frame = Some(index);
        }
        self.phase = Some(phase);
        self.last_frame_by_phase.insert(phase, index);
    }

    /// Returns the indices of the frames to keep, and begins the next segment.
    fn end(&mut self) -> impl Iterator<Item = usize> + use<> {
        let FrameSegment { last_frame_by_phase, peak_frame, .. } = std::mem::take(self);
        last_frame_by_phase.into_values().chain(peak_frame)
    }
}

fn has_new_grant(before: &Frame, frame: &Frame) -> bool {
    before.replicas.iter().zip(&frame.replicas).any(|(old, new)| new.has_grant && !old.has_grant)
}

/// `None` if the frame must stand by itself.
fn phase_of(frame: &Frame, previous: Option<FleetPhase>) -> Option<FleetPhase> {
    let replica = frame.who.first().and_then(|name| frame.replica(name));
    let was_inside = |replica: &ReplicaSnapshot| replica.has_grant || replica.path.contains(&TaskState::Running);
    let closing_phase = if replica.is_some_and(was_inside) { FleetPhase::Leaving } else { FleetPhase::Asking };
    Some(match frame.change {
        FrameChange::Due if previous.is_none() && !replica?.is_retry => FleetPhase::Waking,
        FrameChange::Due | FrameChange::FleetMove => FleetPhase::Asking,
        FrameChange::Sent(verb) | FrameChange::Replied(verb, _) | FrameChange::TimedOut(verb) => match verb {
            MessageVerb::Auxiliary(_) if verb.anchor().is_none() => return None,
            MessageVerb::Look | MessageVerb::Acquire | MessageVerb::Rescue | MessageVerb::Auxiliary(_) => {
                FleetPhase::Asking
            }
            MessageVerb::MarkSending => FleetPhase::Working,
            MessageVerb::Pay => FleetPhase::Paying,
            MessageVerb::Complete | MessageVerb::Release => closing_phase,
        },
        FrameChange::Starts | FrameChange::Checked => FleetPhase::Working,
        FrameChange::MarksDone | FrameChange::Ends => closing_phase,
        FrameChange::StoreChanged => previous?,
        _ => return None,
    })
}

/// One frame for the whole group. `None` if its frames tell it better, as they do for a single replica.
fn merge_group(config: &StageConfig, before: &Frame, group: &[Frame]) -> Option<Frame> {
    let last = group.last()?;
    let movers: BTreeSet<&String> = group.iter().flat_map(|frame| &frame.who).collect();
    if (movers.len() < 2 || group.len() < 2) && group.iter().all(|frame| frame.change != FrameChange::FleetMove) {
        return None;
    }
    let in_transit = group.iter().flat_map(|frame| &frame.messages).filter(|message| !message.is_stuck);
    let latest: BTreeMap<_, &WireMessage> =
        in_transit.map(|message| ((&message.replica, message.to), message)).collect();
    let stuck = last.messages.iter().filter(|message| message.is_stuck);
    let mut frame = Frame {
        seq: group.first()?.seq,
        change: FrameChange::FleetMove,
        who: movers.into_iter().cloned().collect(),
        messages: latest.into_values().chain(stuck).cloned().collect(),
        ..last.clone()
    };
    frame.caption = caption::fleet::of(config, before, group, &frame);
    Some(frame)
}
