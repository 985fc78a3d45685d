//! Which part of a run a film shows, and where in the log its ticks begin.

use std::collections::HashSet;
use std::ops::Range;

use domain::action::Action;
use domain::event::{Event, Kind, in_force};
use domain::ids::Slot;
use domain::judge::Job;
use domain::outcome::TickResult;
use serde::{Deserialize, Serialize};

use crate::LogIndex;
use crate::excerpt::attempt_of;

/// A script with more ticks than this opens at one of them.
const MAX_TICKS_SHOWN_TOGETHER: usize = 4;

/// The part of a run that a film shows.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Focus {
    /// Every tick of this job since the last reset.
    Job(String),
    /// One tick, until its last attempt ends or the job's next tick fires, whichever is later.
    Tick(Slot),
}

impl Focus {
    /// Where a stored run opens: at its first worst tick, or at that tick's job if the run is a short script.
    pub fn opening(log: &[Event], results: &[TickResult]) -> Focus {
        let log: Vec<&Event> = in_force(log).iter().collect();
        let range = range_between_resets(&log, log.len());
        let ticks = first_events(&log, range.clone(), |_| true);
        let slots: HashSet<&Slot> = ticks.iter().map(|(_, slot)| *slot).collect();
        let results_since_reset = results.iter().rev().filter(|result| slots.contains(&result.slot));
        let Some(worst) = results_since_reset.max_by_key(|result| (result.outcome, result.notes.len())) else {
            return Focus::first_job(&log);
        };
        let needs_single_tick = |event: &&Event| match &event.kind {
            Kind::SlotDue { by_timer, .. } => *by_timer && ticks.len() > 1,
            Kind::Set { change, .. } => change.strategy.is_some(),
            _ => false,
        };
        match ticks.len() > MAX_TICKS_SHOWN_TOGETHER || log[range].iter().any(needs_single_tick) {
            true => Focus::Tick(worst.slot.clone()),
            false => Focus::Job(worst.slot.schedule.clone()),
        }
    }

    /// The focus that shows the event `seq`. Stays as close to `current` as it can.
    pub fn at(log: &[Event], seq: u64, current: &Focus) -> Focus {
        let job = Focus::job_of_event(log, seq).unwrap_or(current.job());
        Focus::of_job_at(log, &LogIndex::of(log), seq, job, current)
    }

    pub fn job_of_event(log: &[Event], seq: u64) -> Option<&str> {
        let event_index = log.binary_search_by_key(&seq, |event| event.seq).ok()?;
        let job_of_tick = tick_of_last_event(&log[..=event_index]).map(|slot| slot.schedule.as_str());
        job_of_tick.or(job_of(&log[event_index].kind).map(|job| job.schedule))
    }

    /// The focus that shows what `job` was doing at the event `seq`, which may belong to another job.
    pub fn of_job_at(log: &[Event], index: &LogIndex, seq: u64, job: &str, current: &Focus) -> Focus {
        let Ok(event_index) = log.binary_search_by_key(&seq, |event| event.seq) else { return current.clone() };
        if matches!(current, Focus::Job(_)) && !log[event_index..].iter().any(is_reset) {
            return Focus::Job(job.to_owned());
        }
        let latest_tick = || {
            let main_events = index.without_details(log);
            let range = range_between_resets(&main_events, main_events.partition_point(|event| event.seq < seq));
            let ticks = first_events(&main_events, range, |slot| slot.schedule == job);
            ticks.iter().rfind(|(first, _)| main_events[*first].seq <= seq).or(ticks.first()).map(|(_, slot)| *slot)
        };
        let tick_of_event = tick_of_last_event(&log[..=event_index]).filter(|slot| slot.schedule == job);
        tick_of_event.or_else(latest_tick).map_or_else(|| Focus::Job(job.to_owned()), |slot| Focus::Tick(slot.clone()))
    }

    pub fn job(&self) -> &str {
        match self {
            Focus::Job(name) => name,
            Focus::Tick(slot) => &slot.schedule,
        }
    }

    /// The tick in focus. Empty if it is the whole job.
    pub(crate) fn ticks(&self) -> &[Slot] {
        match self {
            Focus::Job(_) => &[],
            Focus::Tick(slot) => std::slice::from_ref(slot),
        }
    }

    /// The job that has the first tick, or else the lock of the last call, or else the first job in the catalog.
    pub(crate) fn first_job(log: &[&Event]) -> Focus {
        let first_fired_job = log.iter().find_map(|event| slot_of(&event.kind)).map(|slot| slot.schedule.clone());
        let first_catalog_job = || match &log.first()?.kind {
            Kind::Began { setup, .. } | Kind::Undone { setup, .. } => {
                setup.catalog().into_iter().next().map(|job| job.name)
            }
            _ => None,
        };
        let last_called_lock = || {
            log.iter().rev().find_map(|event| match &event.kind {
                Kind::StepBegan { action: Action::Call(call), .. } => Some(call.lock.clone()),
                _ => None,
            })?
        };
        Focus::Job(first_fired_job.or_else(last_called_lock).or_else(first_catalog_job).unwrap_or_default())
    }
}

/// The tick that the last of these events names, or that its attempt is about.
fn tick_of_last_event(events: &[Event]) -> Option<&Slot> {
    let last = &events.last()?.kind;
    slot_of(last).or_else(|| {
        let attempt = attempt_of(last)?;
        events.iter().rev().find_map(|event| slot_of(&event.kind).filter(|_| event.kind.attempt() == Some(attempt)))
    })
}

fn is_reset(event: &Event) -> bool {
    matches!(event.kind, Kind::StepBegan { action: Action::Reset, .. })
}

/// The indices of the events between the two resets around `index`. What a reset itself does is left out.
pub(crate) fn range_between_resets(log: &[&Event], index: usize) -> Range<usize> {
    let end = log[index..].iter().copied().position(is_reset).map_or(log.len(), |offset| index + offset);
    let start = log[..index].iter().copied().rposition(is_reset).map_or(0, |reset| {
        let ended = log[reset..end].iter().position(|event| matches!(event.kind, Kind::StepEnded { .. }));
        ended.map_or(end, |offset| reset + offset)
    });
    start..end
}

/// Each wanted tick within `range`, with the index of its first event.
pub(crate) fn first_events<'a>(
    log: &[&'a Event],
    range: Range<usize>,
    is_wanted: impl Fn(&Slot) -> bool,
) -> Vec<(usize, &'a Slot)> {
    let mut seen = HashSet::new();
    let tick_events = range.filter_map(|index| Some((index, slot_of(&log[index].kind)?)));
    let mut ticks: Vec<_> = tick_events.filter(|(_, slot)| is_wanted(slot)).collect();
    ticks.dedup_by_key(|(_, slot)| *slot);
    ticks.retain(|(_, slot)| seen.insert(*slot));
    ticks
}

/// The tick that an event names. A later segment of a log may have only the end of an attempt.
pub(crate) fn slot_of(kind: &Kind) -> Option<&Slot> {
    match kind {
        Kind::SlotFired { slot, .. }
        | Kind::SlotDue { slot, .. }
        | Kind::SlotTaken { slot, .. }
        | Kind::EffectSent { slot, .. }
        | Kind::EffectSettled { slot, .. }
        | Kind::Finished { slot, .. } => Some(slot),
        _ => None,
    }
}

/// The job whose lock a command or a reading is about.
pub(crate) fn job_of(kind: &Kind) -> Option<Job<'_>> {
    match kind {
        Kind::Sent { lock, .. } | Kind::Answered { lock, .. } | Kind::StoreSays { lock, .. } => {
            Some(Job::of_lock(lock))
        }
        Kind::Row { key, .. } if crate::store::claim_state(kind).is_some() => Some(Job::of_lock(key)),
        _ => None,
    }
}
