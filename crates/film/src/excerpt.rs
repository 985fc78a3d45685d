//! Picks the events that a film needs. This only scans the log, so the cost of a film hardly grows with its run.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::discriminant;
use std::ops::Range;

use domain::action::Action;
use domain::application::Note;
use domain::event::{EffectAnswer, Event, Kind, Param, ProcessName, ProcessState, Reply};
use domain::ids::{AttemptId, Slot};
use domain::setup::Setup;
use domain::strategy::own;

use crate::focus::{first_events, job_of, range_between_resets, slot_of};
use crate::order::MAX_LAG_US;
use crate::{Focus, WorkloadKind};

/// The events of a log that belong to one film, and the set-up under which they happened.
pub(crate) struct LogExcerpt<'a> {
    pub job: &'a str,
    /// The set-up under which the film's first tick fired.
    pub first_setup: Setup,
    /// The set-up under which the film's last tick fired.
    pub setup: Setup,
    /// Earlier events that have left something on the stage. They make the opening frame.
    pub lead_in: Vec<&'a Event>,
    pub events: Vec<&'a Event>,
    /// Whether the film opens after an earlier tick.
    pub follows_earlier_tick: bool,
}

/// Tells the events of a film from those of other jobs and ticks.
struct EventFilter<'a> {
    job: &'a str,
    /// Successive ticks of the job. Empty for all of them.
    ticks: &'a [Slot],
    /// Sorted by number first, so that looking up an attempt of another tick rarely compares names.
    attempts: BTreeSet<(u32, &'a AttemptId)>,
    lock_key_suffix: String,
    /// The last event that shows the run going on. The processes that exit after it do so because the run ends.
    last_activity_seq: u64,
}

impl<'a> LogExcerpt<'a> {
    /// The excerpt of a run that has not begun.
    pub fn before(setup: &Setup, job: &'a str) -> LogExcerpt<'a> {
        let (first_setup, setup) = (setup.clone(), setup.clone());
        LogExcerpt { job, first_setup, setup, lead_in: Vec::new(), events: Vec::new(), follows_earlier_tick: false }
    }

    /// Picks the events of successive ticks of a job. Without any, picks those of all its ticks since the last reset.
    pub fn of_ticks(log: &[&'a Event], job: &'a str, selected_ticks: &'a [Slot]) -> Option<LogExcerpt<'a>> {
        let position = |slot: &Slot| log.iter().position(|event| slot_of(&event.kind) == Some(slot));
        let (first, last) = (selected_ticks.first().and_then(position), selected_ticks.last().and_then(position));
        let range = range_between_resets(log, first.unwrap_or(log.len()));
        let ticks = first_events(log, range.clone(), |slot| slot.schedule == job);
        let setup_at = |selected_ticks: Option<usize>, tick: Option<&(usize, &Slot)>| {
            setup_after(&log[..selected_ticks.or(tick.map(|(index, _)| *index)).unwrap_or(log.len())])
        };
        let setup = setup_at(last, ticks.last())?;
        let mut filter = EventFilter::new(log, range.clone(), job, selected_ticks, &setup);
        let window = first.zip(last).map_or(range.clone(), |ends| filter.event_range(log, range.clone(), ends, &ticks));
        let earlier = &log[range.start..window.start];
        filter.attempts.extend(unfinished_attempts(earlier, job).into_iter().map(|id| (id.n, id)));
        let kept_across_reset = log[..range.start].iter().copied().filter(|event| outlasts_a_reset(&event.kind));
        Some(LogExcerpt {
            lead_in: kept_across_reset.chain(filter.still_visible(earlier)).collect(),
            events: log[window].iter().copied().filter(|event| filter.includes(event)).collect(),
            follows_earlier_tick: !earlier.is_empty(),
            job,
            first_setup: setup_at(first, ticks.first())?,
            setup,
        })
    }

    pub fn workload(&self) -> WorkloadKind {
        let is_call = |event: &&Event| matches!(event.kind, Kind::StepBegan { action: Action::Call(_), .. });
        let has_ticks = self.events.iter().any(|event| slot_of(&event.kind).is_some());
        match self.setup.application {
            Some(_) => WorkloadKind::Application,
            None if !has_ticks && self.events.iter().any(is_call) => WorkloadKind::Calls,
            None => WorkloadKind::Jobs,
        }
    }
}

impl<'a> EventFilter<'a> {
    fn new(log: &[&'a Event], range: Range<usize>, job: &'a str, ticks: &'a [Slot], setup: &Setup) -> EventFilter<'a> {
        let selected_events = log[range]
            .iter()
            .filter(|event| slot_of(&event.kind).is_some_and(|slot| is_tick_selected(job, ticks, slot)));
        let shows_activity = |event: &&&Event| {
            matches!(
                event.kind,
                Kind::StepEnded { .. } | Kind::SlotFired { .. } | Kind::Process { state: ProcessState::Started, .. }
            )
        };
        let own_key = setup.profile(&setup.strategy).and_then(|profile| profile.key_of(job));
        EventFilter {
            job,
            ticks,
            attempts: selected_events.filter_map(|event| event.kind.attempt()).map(|id| (id.n, id)).collect(),
            lock_key_suffix: own_key.unwrap_or_else(|| format!("{}{job}", Param::KEY)),
            last_activity_seq: log.iter().rfind(shows_activity).map_or(0, |event| event.seq),
        }
    }

    /// The events of the ticks that begin at the indices from `first` to `last`. A job's first tick also has what came
    /// before it.
    fn event_range(
        &self,
        log: &[&Event],
        range: Range<usize>,
        (first, last): (usize, usize),
        ticks: &[(usize, &Slot)],
    ) -> Range<usize> {
        let start = if ticks.iter().any(|(index, _)| *index < first) {
            start_of_tick(log, first).max(range.start)
        } else {
            range.start
        };
        let next = ticks.iter().map(|(index, _)| *index).find(|index| *index > last);
        let next = next.map_or(range.end, |next| start_of_tick(log, next).max(last + 1));
        let is_about_selected_attempt = |event: &&Event| match &event.kind {
            // A link can name the previous attempt on its connection, so it counts only for what it has held back.
            Kind::LinkPassed { kept_us: ..MAX_LAG_US, .. } => false,
            kind => attempt_of(kind).is_some_and(|attempt| self.includes_attempt(attempt)),
        };
        start..log[next..range.end].iter().rposition(is_about_selected_attempt).map_or(next, |offset| next + offset + 1)
    }

    fn includes_attempt(&self, attempt: &AttemptId) -> bool {
        self.attempts.contains(&(attempt.n, attempt))
    }

    fn includes(&self, event: &Event) -> bool {
        match (&event.kind, attempt_of(&event.kind)) {
            (Kind::Strategy { attempt: None, .. } | Kind::LinkPassed { attempt: None, .. }, ..) => false,
            // The payments of other ticks raise the highest fencing token that the bank has seen.
            (Kind::EffectSettled { slot, .. }, ..) => slot.schedule == self.job,
            (_, Some(attempt)) => self.includes_attempt(attempt),
            // A card lists all calls of its replica, because one for another lock may be what breaks this one.
            (Kind::Answered { reply: Reply::Adapter { .. }, .. }, ..) => true,
            (Kind::Sent { command, .. }, ..) if own::is_session(&command.session) => true,
            (Kind::SlotFired { slot, .. }, ..) => is_tick_selected(self.job, self.ticks, slot),
            (Kind::Key { key, .. }, ..) => key.ends_with(&self.lock_key_suffix),
            (Kind::Process { state: ProcessState::Gone, .. }, ..) => event.seq < self.last_activity_seq,
            (kind, _) => job_of(kind).is_none_or(|job| {
                let is_wanted = |ms| self.ticks.is_empty() || self.ticks.iter().any(|slot| slot.fire_ms == ms);
                job.schedule == self.job && job.fire_ms.is_none_or(is_wanted)
            }),
        }
    }

    /// Those of the `earlier` events that still show: faults, unfinished attempts, and the latest of each reading.
    fn still_visible(&self, earlier: &[&'a Event]) -> Vec<&'a Event> {
        let mut seen_readings = Vec::new();
        let is_visible = |event: &&'a Event| match &event.kind {
            kind if attempt_of(kind).is_some_and(|attempt| self.includes_attempt(attempt)) => true,
            Kind::StoreSays { .. } | Kind::Key { .. } | Kind::EffectSettled { answer: EffectAnswer::Accepted, .. } => {
                let reading = (discriminant(&event.kind), &event.source);
                let is_latest = !seen_readings.contains(&reading) && self.includes(event);
                seen_readings.extend(is_latest.then_some(reading));
                is_latest
            }
            Kind::AdapterTraffic { .. } | Kind::Application { .. } => true,
            kind => outlasts_a_reset(kind),
        };
        let mut visible: Vec<&Event> = earlier.iter().rev().copied().filter(is_visible).collect();
        visible.reverse();
        visible
    }
}

/// The attempts that an excerpt of these ticks may follow: their own, and those that earlier ticks have left unfinished.
pub(crate) fn attempts_around<'a>(log: &[&'a Event], ticks: &[Slot]) -> Vec<&'a AttemptId> {
    let is_own = |event: &Event| slot_of(&event.kind).is_some_and(|slot| ticks.contains(slot));
    let Some(first) = log.iter().copied().position(is_own) else { return Vec::new() };
    let own = log[first..].iter().copied().filter(|event| is_own(event)).filter_map(|event| event.kind.attempt());
    own.chain(unfinished_attempts(&log[..start_of_tick(log, first)], &ticks[0].schedule)).collect()
}

/// The index at which a tick's events begin. That is `first`, unless a fault for this tick was injected earlier.
fn start_of_tick(log: &[&Event], first: usize) -> usize {
    let fire_ms = slot_of(&log[first].kind).map(|slot| slot.fire_ms);
    let targets_tick = |event: &&Event| matches!(event.kind, Kind::Application { note: Note::Strike { tick_ms, .. } } if Some(tick_ms) == fire_ms);
    log[..first].iter().position(targets_tick).unwrap_or(first)
}

pub(crate) fn covers(focus: &Focus, slot: &Slot) -> bool {
    is_tick_selected(focus.job(), focus.ticks(), slot)
}

fn is_tick_selected(job: &str, ticks: &[Slot], slot: &Slot) -> bool {
    if ticks.is_empty() { slot.schedule == job } else { ticks.contains(slot) }
}

/// The attempt that an event of any source is about.
pub(crate) fn attempt_of(kind: &Kind) -> Option<&AttemptId> {
    match kind {
        Kind::Audited { attempt, .. }
        | Kind::RetryPlanned { attempt, .. }
        | Kind::RetryDropped { attempt, .. }
        | Kind::Application { note: Note::BankFailed { attempt, .. } | Note::RowLost { attempt, .. } }
        | Kind::FoundDone { attempt, .. }
        | Kind::MarkedDone { attempt, .. } => Some(attempt),
        Kind::LinkPassed { attempt, .. } => attempt.as_ref(),
        kind => kind.attempt(),
    }
}

fn outlasts_a_reset(kind: &Kind) -> bool {
    matches!(kind, Kind::Process { .. } | Kind::FaultBegan { .. } | Kind::FaultEnded { .. })
}

/// The attempts at a job that have not finished, and whose replica has not been started again.
fn unfinished_attempts<'a>(events: &[&'a Event], job: &str) -> Vec<&'a AttemptId> {
    let mut unfinished = BTreeSet::new();
    let mut incarnations = BTreeMap::new();
    for event in events {
        match &event.kind {
            Kind::SlotDue { attempt, slot, .. } if slot.schedule == job => _ = unfinished.insert(attempt),
            Kind::Finished { attempt, .. } => _ = unfinished.remove(attempt),
            Kind::Process { process: ProcessName::Replica(name), incarnation, .. } => {
                incarnations.insert(name, *incarnation);
            }
            _ => {}
        }
    }
    unfinished
        .into_iter()
        .filter(|id| incarnations.get(&id.replica).is_none_or(|latest| *latest <= id.incarnation))
        .collect()
}

fn setup_after(events: &[&Event]) -> Option<Setup> {
    let (Kind::Began { setup: first, .. } | Kind::Undone { setup: first, .. }) = &events.first()?.kind else {
        return None;
    };
    let mut current = Setup::clone(first);
    for event in events {
        match &event.kind {
            // Replicas come and go with their processes.
            Kind::Set { setup, .. } => current = Setup { replicas: current.replicas, ..Setup::clone(setup) },
            Kind::CatalogChanged { catalog } => current.schedules.clone_from(catalog),
            _ => {}
        }
    }
    Some(current)
}
