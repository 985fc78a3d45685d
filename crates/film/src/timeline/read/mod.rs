//! Makes the marks of a timeline from the events of a film, in the order and at the times in which the stage shows them.
//!
//! | module | the marks that it makes |
//! |---|---|
//! | `attempts` | ticks, skips, retries and payments |
//! | `jobs` | the bars of jobs, their overlaps, and their parts without the lock |
//! | `holds` | the lock's lane, from what the lab has read in the store |
//! | `faults` | pauses, crashes, link faults and failing stores |
//! | `requests` | the payments, renewals and releases that get stuck |
//! | `calls` | the calls to a user's lock |
//!
//! An item is a point or a bar. The lead-in is the earlier events whose effects still show when the timeline begins.

mod attempts;
mod calls;
mod faults;
mod holds;
mod jobs;
mod requests;

use std::collections::{BTreeMap, BTreeSet};

use domain::action::Action;
use domain::event::{Event, Kind, Source};
use domain::log_model::RunModel;
use domain::outcome::TickResult;
use domain::setup::{Setup, SetupChange};

use super::label::{Label, Remark};
use super::{ItemEdge, Lane, Mark, MarkKind, Timeline};
use crate::excerpt::LogExcerpt;
use crate::order::in_order;
use crate::short_text::whole_seconds_ms;
use crate::{Frame, StageClock, StageConfig, StoreKind, WorkloadKind};

/// Shorter times are mostly noise, so no label names them.
const MIN_LABELLED_MS: u64 = 1000;

struct TimelineReader<'a> {
    timeline: Timeline,
    clock: &'a StageClock,
    setup: Setup,
    config: StageConfig,
    model: RunModel,
    /// The event that is being read, the frame that shows it, and its time.
    seq: u64,
    frame: usize,
    now_ms: i64,
    /// `false` during the lead-in, of which only the bars stay that have not ended.
    is_recording: bool,
    item_count: usize,
    attempts: attempts::AttemptTracker,
    jobs: jobs::JobTracker,
    holds: holds::HoldTracker,
    faults: faults::FaultTracker,
    requests: requests::RequestTracker,
    calls: calls::CallTracker,
}

/// An item that later marks can change or end.
#[derive(Clone, Debug)]
struct ItemHandle {
    item: usize,
    lane: Lane,
    kind: MarkKind,
    since_ms: i64,
}

/// `events` are those of the excerpt, in the stage's order. `frames` is empty if no film goes with the timeline.
pub(crate) fn read(
    excerpt: &LogExcerpt,
    events: &[(u64, &Event)],
    clock: &StageClock,
    frames: &[Frame],
    results: &[TickResult],
) -> Timeline {
    let mut reader = TimelineReader::new(excerpt, clock);
    excerpt.lead_in.iter().chain(&excerpt.events).for_each(|event| reader.holds.note_tokens(event));
    for (at_us, event) in in_order(excerpt.lead_in.iter().copied()) {
        reader.apply(clock.ms(at_us), event);
    }
    // How long a script takes to set up its first tick is noise.
    let earliest_ms = if clock.is_scripted { clock.origin_ms } else { i64::MIN };
    let lead_in_marks = reader.end_lead_in();
    let mut latest_ms = earliest_ms;
    let is_end = |event: &Event| matches!(event.kind, Kind::BrokenOff { .. } | Kind::Ended { .. });
    let (run_events, events_after_end) =
        events.split_at(events.iter().position(|(_, event)| is_end(event)).unwrap_or(events.len()));
    for ((at_us, event), frame) in run_events.iter().zip(frame_index_per_event(run_events, frames)) {
        reader.frame = frame;
        latest_ms = clock.ms(*at_us).max(latest_ms);
        reader.apply(latest_ms, event);
    }
    // What happens after the end of a run comes too late for the stage, except for a payment that was on its way.
    reader.frame = frames.len().saturating_sub(1);
    for (_, event) in events_after_end.iter().filter(|(_, event)| matches!(event.kind, Kind::EffectSettled { .. })) {
        reader.apply(latest_ms, event);
    }
    reader.mark_unpaid(results);
    reader.finish(lead_in_marks)
}

/// The index of the frame that shows each event. A reading that stands just before its reply waits for that.
fn frame_index_per_event(events: &[(u64, &Event)], frames: &[Frame]) -> Vec<usize> {
    let frame_by_seq: BTreeMap<u64, usize> =
        frames.iter().enumerate().rev().map(|(index, frame)| (frame.seq, index)).collect();
    let mut frame = 0;
    let mut frame_indices = Vec::with_capacity(events.len());
    // Time that passes by itself has no frame. What happens after it must not show in the frame before it.
    let mut has_time_passed = false;
    for (_, event) in events {
        if let Some(first) = frame_by_seq.get(&event.seq).filter(|first| **first > frame) {
            (frame, has_time_passed) = (*first, false);
        }
        has_time_passed |= matches!(event.kind, Kind::TimeRepeated { .. });
        frame_indices.push(if has_time_passed && frame + 1 < frames.len() { frame + 1 } else { frame });
    }
    for index in (1..events.len()).rev() {
        let (at_us, event) = events[index - 1];
        if matches!(event.source, Source::Store(_))
            && events[index].0.abs_diff(at_us) <= 1
            && !frame_by_seq.contains_key(&event.seq)
        {
            frame_indices[index - 1] = frame_indices[index];
        }
    }
    frame_indices
}

/// The lab stops the timers by itself when nobody looks, which is no new set-up to a learner.
fn change_label(change: &SetupChange) -> Label {
    let is_only_timers = *change == SetupChange { cron: change.cron, ..SetupChange::default() };
    match (&change.strategy, change.cron) {
        (Some(name), _) => Label::NewLock(name.clone()),
        (None, Some(false)) if is_only_timers => Label::Remark(Remark::TimersStop),
        (None, Some(true)) if is_only_timers => Label::Remark(Remark::TimersStart),
        _ => Label::Remark(Remark::NewSetup),
    }
}

impl<'a> TimelineReader<'a> {
    fn new(excerpt: &LogExcerpt, clock: &'a StageClock) -> TimelineReader<'a> {
        let config = StageConfig::of_job(&excerpt.first_setup, excerpt.job, excerpt.workload());
        let store = match (config.workload, config.store) {
            (WorkloadKind::Application, _) | (WorkloadKind::Calls, StoreKind::Hidden) => None,
            _ if excerpt.first_setup.strategy != excerpt.setup.strategy => Some("Lock".to_owned()),
            (_, StoreKind::Catalog) => Some("No lock".to_owned()),
            (_, StoreKind::Nodes(nodes)) => Some(format!("{nodes} × Redis")),
            (_, StoreKind::Hidden) => Some("Lock".to_owned()),
            _ => Some(config.store_name.clone()),
        };
        let replicas = excerpt.setup.replicas.clone();
        TimelineReader {
            timeline: Timeline {
                replicas,
                store,
                zero_ms: (config.workload == WorkloadKind::Calls).then_some(0),
                ..Timeline::default()
            },
            clock,
            setup: excerpt.first_setup.clone(),
            config,
            model: RunModel::default(),
            seq: 0,
            frame: 0,
            now_ms: clock.origin_ms,
            is_recording: false,
            item_count: 0,
            attempts: Default::default(),
            jobs: Default::default(),
            holds: Default::default(),
            faults: Default::default(),
            requests: Default::default(),
            calls: Default::default(),
        }
    }

    fn apply(&mut self, time_ms: i64, event: &Event) {
        self.seq = event.seq;
        self.now_ms = time_ms;
        self.model.apply(event);

        self.handle_fault_event(event);
        self.handle_hold_event(event);
        self.handle_request_event(event);
        match self.config.workload {
            WorkloadKind::Calls => self.handle_call_event(event),
            WorkloadKind::Jobs | WorkloadKind::Application => self.handle_attempt_event(event),
        }
        match &event.kind {
            Kind::Set { setup, change } => {
                if setup.strategy != self.setup.strategy {
                    self.forget_holds();
                }
                self.setup.clone_from(setup);
                self.config = StageConfig::of_job(setup, &self.config.schedule, self.config.workload);
                if self.attempts.has_tick() {
                    self.begin_item(Lane::Top, MarkKind::Note, change_label(change));
                }
            }
            Kind::TimeSet { time_ms } if event.source == Source::Runner && self.attempts.has_tick() => {
                self.set_clock(*time_ms)
            }
            Kind::Slept { ms, skipped_ms } => {
                let began_ms = self.now_ms.saturating_sub_unsigned(*skipped_ms);
                self.backdated(began_ms, |reader| _ = reader.begin_item(Lane::Top, MarkKind::Note, Label::Slept(*ms)));
                self.timeline.end_ms = self.now_ms;
            }
            Kind::StepBegan { action: Action::Elapse { .. }, .. } | Kind::TimeRepeated { .. } => {
                self.timeline.end_ms = self.now_ms;
            }
            _ => {}
        }
    }

    fn set_clock(&mut self, time_ms: i64) {
        let is_back = time_ms < self.timeline.reading_ms(self.now_ms);
        self.begin_item(Lane::Top, MarkKind::ClockSet, Label::ClockSet { time_ms, is_back });
        self.last_mark().until_ms = Some(time_ms);
    }

    /// Ends the lead-in. Returns the number of marks that it has left.
    fn end_lead_in(&mut self) -> usize {
        let marks = &mut self.timeline.marks;
        let ended: BTreeSet<usize> =
            marks.iter().filter(|mark| mark.edge == ItemEdge::Ends).map(|mark| mark.item).collect();
        marks.retain(|mark| mark.kind.is_bar() && !ended.contains(&mark.item));
        self.is_recording = true;
        self.timeline.end_ms = i64::MIN;
        marks.len()
    }

    /// The first `lead_in_marks` marks come from the lead-in, and move up to the first of the others.
    fn finish(mut self, lead_in_marks: usize) -> Timeline {
        let marks = &mut self.timeline.marks;
        let start_ms = marks.get(lead_in_marks).map_or(self.clock.origin_ms, |mark| mark.time_ms);
        for mark in &mut marks[..lead_in_marks] {
            mark.is_earlier = mark.time_ms.saturating_add_unsigned(MIN_LABELLED_MS) <= start_ms;
            mark.time_ms = start_ms;
        }
        marks.iter_mut().for_each(|mark| mark.time_ms = mark.time_ms.max(start_ms));
        marks.sort_by_key(|mark| mark.time_ms);
        let last_ms = marks.iter().rfind(|mark| mark.edge != ItemEdge::Changes).map_or(start_ms, |mark| mark.time_ms);
        let is_open_bar = |item: &super::TimelineItem| {
            matches!(item.kind, MarkKind::Job | MarkKind::Retry | MarkKind::Pause | MarkKind::Wait | MarkKind::Hold)
                && item.last.is_none()
        };
        let end_ms = if self.timeline.items().iter().any(is_open_bar) { self.now_ms } else { self.timeline.end_ms };
        self.timeline.end_ms = end_ms.max(last_ms);
        self.timeline
    }

    /// The lane of a replica, which gets one if it is new.
    fn lane(&mut self, replica: &str) -> Lane {
        if !self.timeline.replicas.iter().any(|name| name == replica) {
            self.timeline.replicas.push(replica.to_owned());
        }
        Lane::Replica(replica.to_owned())
    }

    /// Adds a point, or begins a bar.
    fn begin_item(&mut self, lane: Lane, kind: MarkKind, label: Label) -> ItemHandle {
        let handle = ItemHandle { item: self.item_count, lane, kind, since_ms: self.now_ms };
        self.item_count += 1;
        self.push_mark(&handle, ItemEdge::Begins, label);
        handle
    }

    fn begin_in_replica_lane(&mut self, replica: &str, kind: MarkKind, label: Label) -> ItemHandle {
        let lane = self.lane(replica);
        self.begin_item(lane, kind, label)
    }

    fn remark(&mut self, replica: &str, kind: MarkKind, remark: Remark) {
        self.begin_in_replica_lane(replica, kind, Label::Remark(remark));
    }

    fn change_item(&mut self, handle: &ItemHandle, label: Label) {
        self.push_mark(handle, ItemEdge::Changes, label);
    }

    fn end(&mut self, handle: &ItemHandle, label: Label) {
        self.push_mark(handle, ItemEdge::Ends, label);
    }

    /// How long a bar has lasted, if that is worth naming. Tenths of a second would differ from run to run.
    fn length_ms(&self, handle: &ItemHandle) -> Option<u64> {
        let ms = self.clock.story_ms(handle.since_ms, self.now_ms);
        if ms < MIN_LABELLED_MS {
            return None;
        }
        Some(whole_seconds_ms(ms))
    }

    fn push_mark(&mut self, handle: &ItemHandle, edge: ItemEdge, label: Label) {
        self.timeline.marks.push(Mark {
            seq: self.seq,
            frame: self.frame,
            time_ms: self.now_ms.max(handle.since_ms),
            item: handle.item,
            edge,
            lane: handle.lane.clone(),
            kind: handle.kind,
            label,
            ..Mark::default()
        });
    }

    fn last_mark(&mut self) -> &mut Mark {
        let last = self.timeline.marks.len() - 1;
        &mut self.timeline.marks[last]
    }

    /// Makes marks at an earlier time, for something that the lab has learnt only now.
    fn backdated(&mut self, time_ms: i64, make: impl FnOnce(&mut Self)) {
        let now_ms = self.now_ms;
        self.now_ms = time_ms.min(now_ms);
        make(self);
        self.now_ms = now_ms;
    }
}
