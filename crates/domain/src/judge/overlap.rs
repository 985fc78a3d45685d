//! Finds overlaps: two attempts at the same job that are in their critical sections at once. Lock names do not matter.
//!
//! A critical section is a half-open interval. It ends when the attempt leaves, its process exits, or the run ends.
//! Pausing a replica does not end it.

use std::collections::BTreeMap;

use super::facts::AttemptFacts;
use super::{FactsView, Finding, Job, display_names};
use crate::ids::AttemptId;
use crate::log_model::Moment;

/// Caps the number of reported overlaps, which can grow quadratically in an imported log. The lab's own runs stay below
/// the cap.
pub(super) const MAX_OVERLAPS: usize = 30_000;

/// A critical section whose exact start and end are uncertain. It lasted at least from `start.until_us` to
/// `earliest_end_us`.
struct SectionSpan<'a> {
    id: &'a AttemptId,
    lock: &'a str,
    start: Moment,
    earliest_end_us: u64,
    latest_end_us: u64,
}

/// How long a critical section is assumed to last if its end is not logged yet.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OpenSections {
    /// The critical section lasts until the replica's latest event, or until the end of the log if the replica is
    /// paused or waiting at a gate.
    UntilLastReport,
    /// The section lasts up to and including the latest time in the log.
    UntilNow,
}

pub(super) fn find(view: &FactsView, open: OpenSections) -> Vec<Finding> {
    let mut by_schedule: BTreeMap<&str, Vec<SectionSpan>> = BTreeMap::new();
    for (id, attempt) in view.attempts() {
        let (Some(lock), Some(start)) = (attempt.lock.as_deref(), attempt.entered) else { continue };
        let (earliest_end_us, latest_end_us) = end_bounds_us(view, id, attempt, start, open);

        let section = SectionSpan { id, lock, start, earliest_end_us, latest_end_us };
        by_schedule.entry(Job::of_lock(lock).schedule).or_default().push(section);
    }

    let mut found = Vec::new();
    for (_, mut sections) in by_schedule {
        sections.sort_by_key(|section| (section.start.at_us, section.start.seq));

        // Group the open critical sections by slot, to save comparisons. A slot's lock conflicts only with locks for
        // the same slot or for the whole schedule.
        let mut open_by_slot: BTreeMap<Option<i64>, Vec<&SectionSpan>> = BTreeMap::new();
        for section in &sections {
            if found.len() >= MAX_OVERLAPS {
                break;
            }

            let slot = Job::of_lock(section.lock).fire_ms;
            let mut collect_overlaps = |others: &mut Vec<&SectionSpan>| {
                others.retain(|other| other.latest_end_us > section.start.at_us);
                let remaining_capacity = MAX_OVERLAPS.saturating_sub(found.len());
                found.extend(others.iter().filter_map(|other| intersect(other, section)).take(remaining_capacity));
            };
            match slot {
                None => open_by_slot.values_mut().for_each(collect_overlaps),
                Some(_) => {
                    for slot in [None, slot] {
                        if let Some(others) = open_by_slot.get_mut(&slot) {
                            collect_overlaps(others);
                        }
                    }
                }
            }

            open_by_slot.entry(slot).or_default().push(section);
        }
    }

    found.retain(|finding: &Finding| finding.until_us >= view.findings_since_us);
    found.sort_by_key(|finding| (finding.from_us, finding.last_event_seq()));
    found
}

/// When a section ended: the earliest and the latest possible time, in microseconds.
fn end_bounds_us(
    view: &FactsView,
    id: &AttemptId,
    attempt: &AttemptFacts,
    start: Moment,
    open: OpenSections,
) -> (u64, u64) {
    let facts = view.facts;
    let process = facts.processes.of_attempt(id);

    let logged_end = attempt.left.or(process.and_then(|process| process.gone)).or(facts.ended);
    if let Some(end) = logged_end {
        return (end.at_us, end.until_us);
    }

    if open == OpenSections::UntilNow {
        let end_us = facts.now_us.saturating_add(1);
        return (end_us, end_us);
    }

    // A replica that is paused or waits at a gate cannot have left its critical section. Any other replica may
    // have left since its latest event, because its `left` event may still be in flight.
    let is_held_up = attempt.gates > 0 || process.is_some_and(|process| process.is_stopped);
    let last_event_us = process.map_or(start.at_us, |process| process.last_event_us);
    let earliest_end_us = if is_held_up { facts.now_us } else { last_event_us };
    (earliest_end_us.max(start.at_us), facts.now_us.max(start.at_us))
}

/// The overlap of two critical sections, if any. `b` must not start before `a`.
fn intersect(a: &SectionSpan, b: &SectionSpan) -> Option<Finding> {
    let from_us = b.start.at_us;
    let until_us = a.latest_end_us.min(b.latest_end_us);
    if until_us <= from_us {
        return None;
    }

    let certain = a.earliest_end_us.min(b.earliest_end_us) > a.start.until_us.max(b.start.until_us);

    let (first, second) = display_names(a.id, b.id);
    let ms = until_us.saturating_sub(from_us) / 1000;
    let duration = if ms == 0 { "less than 1 ms".to_owned() } else { format!("{ms} ms") };
    let verb = if certain { "were both" } else { "may both have been" };
    let job = if a.lock == b.lock { a.lock } else { Job::of_lock(a.lock).schedule };
    let text = format!("{first} and {second} {verb} running {job} for {duration}");

    Some(Finding { events: vec![a.start.seq, b.start.seq], certain, from_us, until_us, text })
}
