//! Cuts a run down for the gallery. Store commands and output are nearly all of a log, and stay only for the ticks around
//! the fault. Jobs and faults stay throughout, so that the excerpt gets the same verdict as the run.

use std::collections::{BTreeMap, BTreeSet};

use domain::application::Note;
use domain::event::{Event, Kind};

use crate::history::History;
use crate::verdict::AppVerdict;

/// Keeps at most about `max_details` requests, replies and lines of output: those nearest to what the worst tick shows.
pub fn cut<'a>(log: &[&'a Event], max_details: usize) -> Vec<&'a Event> {
    let Some(history) = History::of(log.iter().copied()) else { return log.to_vec() };
    let distances = distances_ms(log, &history);
    let mut sorted_distances_ms: Vec<i64> = distances.iter().flatten().copied().collect();
    sorted_distances_ms.sort_unstable();
    let max_distance_ms =
        sorted_distances_ms.get(max_details).copied().unwrap_or(i64::MAX).min(history.profile.period_ms());
    let kept = log.iter().zip(distances).filter(|(_, distance)| distance.is_none_or(|ms| ms < max_distance_ms));
    kept.map(|(event, _)| *event).collect()
}

/// How far each event is from the nearest key moment. `None` for an event that must stay.
fn distances_ms(log: &[&Event], history: &History) -> Vec<Option<i64>> {
    let key_moments_ms = find_key_moments_ms(log, history);
    let mut seen_links = BTreeSet::new();
    let mut distance_by_request = BTreeMap::new();
    let mut distances = Vec::new();
    for event in log {
        let at_ms = history.wall_ms(event.at_us);
        let distance = key_moments_ms.iter().map(|moment| (moment - at_ms).abs()).min();
        distances.push(match &event.kind {
            // The first request of a link proves that its store is used. A reply stays if its request does.
            Kind::AdapterTraffic { connection, nth, .. } => {
                let distance_unless_first = distance.filter(|_| !seen_links.insert(&event.source));
                *distance_by_request.entry((connection, nth)).or_insert(distance_unless_first)
            }
            Kind::Application { note: Note::Output { .. } } => distance,
            _ => None,
        });
    }
    distances
}

/// When the worst tick was due, its jobs began, paid and ended, and faults began and ended meanwhile.
fn find_key_moments_ms(log: &[&Event], history: &History) -> Vec<i64> {
    let verdict = AppVerdict::of(history);
    let tick = verdict.worst_tick.or(verdict.ticks.first().map(|tick| tick.slot.fire_ms)).unwrap_or(history.now_ms);
    let mut key_moments_ms = vec![tick];
    for job in history.jobs().iter().filter(|job| job.tick_ms == tick) {
        key_moments_ms.extend(job.paid_ms.iter().copied().chain(job.ended_ms).chain([job.began_ms]));
    }
    let period_ms = history.profile.period_ms();
    let around = tick - period_ms..=key_moments_ms.iter().copied().fold(tick + period_ms, i64::max);
    let faults = log.iter().filter(|event| matches!(event.kind, Kind::FaultBegan { .. } | Kind::FaultEnded { .. }));
    key_moments_ms.extend(faults.map(|event| history.wall_ms(event.at_us)).filter(|ms| around.contains(ms)));
    key_moments_ms
}
