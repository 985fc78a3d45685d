//! Checks a run's verdict and events against the scenario's expectations. Returns one result per expectation. A failed
//! result names the first event that violated the expectation, if there is one.

use std::collections::BTreeMap;
use std::fmt;

use domain::action::EventPattern;
use domain::event::{EffectAnswer, Event, Kind};
use domain::ids::{AttemptId, Slot};
use domain::judge::{Finding, Verdict};
use domain::machine::Outcome;
use serde::{Deserialize, Serialize};

use super::{AtOnce, Bound, Expect, ExpectEvent};
use crate::narrate::{readable_slots, sentence};
use crate::toml_text;

/// The result of one expectation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectationResult {
    /// What was checked, such as `overlaps`.
    pub what: String,
    pub expected: String,
    pub observed: String,
    /// True only if the log proves that the expectation holds.
    pub holds: bool,
    /// True if the log does not show whether the expectation holds.
    #[serde(default)]
    pub undecided: bool,
    /// The `seq` of the first event that violated the expectation. `None` if the expectation holds or no single event
    /// is to blame.
    pub first_event: Option<u64>,
}

impl ExpectationResult {
    /// What was checked, in the words of the pages. `what` keeps its keys, because readers of the JSON report rely on
    /// them.
    pub fn title(&self) -> &str {
        match self.what.as_str() {
            "effects per slot" => "payments per tick",
            "stale effects" => "payments by a former holder",
            "missed slots" => "ticks never paid",
            key => key,
        }
    }
}

impl Expect {
    /// Check all expectations against a finished run. `verdict` must be the final verdict of `events`.
    pub fn check(&self, verdict: &Verdict, events: &[Event]) -> Vec<ExpectationResult> {
        let mut results = Vec::new();
        let findings = [
            ("overlaps", self.overlaps, &verdict.overlaps),
            ("stale effects", self.stale_effects, &verdict.stale_effects),
            ("foreign releases", self.foreign_releases, &verdict.foreign_releases),
        ];
        for (what, bound, found) in findings {
            results.extend(bound.map(|bound| check_findings(what, bound, found)));
        }
        results.extend(self.effects_per_slot.map(|bound| check_effects(bound, verdict, events)));
        results.extend(self.missed_slots.map(|bound| check_missed(bound, verdict, events)));
        results.extend(self.takeover_ms.map(|bound| check_takeovers(bound, &verdict.takeover_ms)));
        for (replica, expected) in &self.outcomes {
            results.push(check_outcomes(replica, expected, &verdict.outcomes, events));
        }
        results.extend(self.event.iter().map(|expected| check_events(expected, events)));
        results
    }
}

/// Returns the first item that makes the count exceed `bound.max`, if any.
fn first_excess<T>(bound: Bound, items: &[T]) -> Option<&T> {
    items.get(usize::try_from(bound.max?).ok()?)
}

fn check_findings(what: &str, bound: Bound, found: &[Finding]) -> ExpectationResult {
    let certain: Vec<_> = found.iter().filter(|finding| finding.certain).collect();
    let undecided = found.len() - certain.len();
    let mut observed = certain.len().to_string();
    if undecided > 0 {
        observed += &format!(" (and {undecided} undecided)");
    }
    if let Some(first) = certain.first() {
        observed += &format!(": {}", readable_slots(&first.text));
    }
    let (min_count, max_count) = (certain.len() as u64, found.len() as u64);
    let holds = (min_count..=max_count).all(|count| bound.holds(count));
    ExpectationResult {
        what: what.to_owned(),
        expected: bound.to_string(),
        observed,
        holds,
        undecided: !holds && (min_count..=max_count).any(|count| bound.holds(count)),
        first_event: first_excess(bound, &certain).and_then(|finding| finding.events.last().copied()),
    }
}

fn check_effects(bound: Bound, verdict: &Verdict, events: &[Event]) -> ExpectationResult {
    let most = u64::from(verdict.most_effects());
    let mut accepted_by_slot: BTreeMap<&Slot, Vec<u64>> = BTreeMap::new();
    for event in sorted_by_time(events) {
        if let Kind::EffectSettled { slot, answer: EffectAnswer::Accepted, .. } = &event.kind {
            accepted_by_slot.entry(slot).or_default().push(event.seq);
        }
    }
    let first_event = accepted_by_slot.values().filter_map(|seqs| first_excess(bound, seqs)).min().copied();
    ExpectationResult {
        what: "effects per slot".to_owned(),
        expected: bound.to_string(),
        observed: most.to_string(),
        holds: bound.holds(most),
        undecided: false,
        first_event,
    }
}

fn check_missed(bound: Bound, verdict: &Verdict, events: &[Event]) -> ExpectationResult {
    let missed = &verdict.missed_slots;
    let count = missed.len() as u64;
    // A count that was cut proves only that a limit was reached.
    let undecided = verdict.has_unlisted_slots && bound.max.map_or(count < bound.min, |max| count <= max);
    let first_firing_seq = |missed: &Slot| {
        let fires_slot = |event: &&Event| match &event.kind {
            Kind::SlotFired { slot, .. } | Kind::SlotDue { slot, .. } => slot == missed,
            _ => false,
        };
        events.iter().find(fires_slot).map(|event| event.seq)
    };
    ExpectationResult {
        what: "missed slots".to_owned(),
        expected: bound.to_string(),
        observed: verdict.missed_in_words(),
        holds: bound.holds(count) && !undecided,
        undecided,
        first_event: first_excess(bound, missed).and_then(first_firing_seq),
    }
}

/// Checks that every lock takeover took a time within `bound`. Fails if there was no takeover, because nothing was
/// tested then.
fn check_takeovers(bound: Bound, takeovers: &[Option<u64>]) -> ExpectationResult {
    let format_ms = |ms: &Option<u64>| ms.map_or_else(|| "none".to_owned(), |ms| format!("{ms} ms"));
    ExpectationResult {
        what: "takeover".to_owned(),
        expected: format!("{bound} ms"),
        observed: match takeovers {
            [] => "no fault hit a lock holder".to_owned(),
            _ => takeovers.iter().map(format_ms).collect::<Vec<_>>().join(", "),
        },
        holds: !takeovers.is_empty() && takeovers.iter().all(|ms| ms.is_some_and(|ms| bound.holds(ms))),
        undecided: false,
        first_event: None,
    }
}

fn check_outcomes(
    replica: &str,
    expected: &[Outcome],
    found: &BTreeMap<String, Vec<Outcome>>,
    events: &[Event],
) -> ExpectationResult {
    let observed = found.get(replica).map_or(&[][..], |outcomes| &outcomes[..]);
    let first_difference = (0..expected.len().max(observed.len())).find(|at| expected.get(*at) != observed.get(*at));
    let list = |outcomes: &[Outcome]| match outcomes {
        [] => "none".to_owned(),
        _ => outcomes.iter().map(|outcome| outcome.name()).collect::<Vec<_>>().join(", "),
    };
    ExpectationResult {
        what: format!("outcomes of {replica}"),
        expected: list(expected),
        observed: list(observed),
        holds: first_difference.is_none(),
        undecided: false,
        first_event: first_difference.and_then(|at| last_event_of_attempt(replica, at, events)),
    }
}

/// Returns the `seq` of the last event of the replica's attempt number `at`, counted from 0 in slot order. That event
/// is `finished`, or `slot_due` if the attempt never finished.
fn last_event_of_attempt(replica: &str, at: usize, events: &[Event]) -> Option<u64> {
    let mut attempts: BTreeMap<(i64, &Slot, &AttemptId), u64> = BTreeMap::new();
    for event in events {
        if let Kind::SlotDue { attempt, slot, .. } | Kind::Finished { attempt, slot, .. } = &event.kind
            && attempt.replica == replica
        {
            attempts.insert((slot.fire_ms, slot, attempt), event.seq);
        }
    }
    attempts.into_values().nth(at)
}

fn check_events(expected: &ExpectEvent, events: &[Event]) -> ExpectationResult {
    let mut matching = sorted_by_time(events);
    matching.retain(|event| expected.event.matches(event));
    let count = matching.len() as u64;
    let mut expected_text = expected.count.to_string();
    let mut observed = count.to_string();

    let mut too_late = None;
    if let Some(ms) = expected.within_ms {
        let first_us = matching.first().map_or(0, |event| event.at_us);
        let last_us = matching.last().map_or(0, |event| event.at_us);
        too_late = matching.iter().find(|event| event.at_us - first_us > ms.saturating_mul(1000));
        expected_text += &format!(" within {ms} ms");
        observed += &format!(" within {} ms", (last_us - first_us) / 1000);
    }

    let group = expected.at_once.as_ref().map_or(Vec::new(), |at_once| largest_group(at_once, &matching));
    let (mut group_holds, mut group_excess) = (true, None);
    if let Some(AtOnce { ms, by, count }) = &expected.at_once {
        let by = by.as_deref().map_or(String::new(), |field| format!(" by {field}"));
        group_holds = count.holds(group.len() as u64);
        if !group_holds {
            group_excess = first_excess(*count, &group);
        }
        expected_text += &format!(", {count} of them within any {ms} ms{by}");
        observed += &format!(", {} within {ms} ms{by}", group.len());
    }

    if count < expected.count.min {
        observed += &nearest_event_hint(expected, events);
    }
    let first_event = first_excess(expected.count, &matching).or(too_late).or(group_excess);
    ExpectationResult {
        what: format!("event {}", pattern_in_words(&expected.event)),
        expected: expected_text,
        observed,
        holds: expected.count.holds(count) && too_late.is_none() && group_holds,
        undecided: false,
        first_event: first_event.map(|event| event.seq),
    }
}

/// Returns the largest group of events that fall within `window.ms` milliseconds. Events without the field
/// `window.by` are ignored.
fn largest_group<'a>(window: &AtOnce, events: &[&'a Event]) -> Vec<&'a Event> {
    let time_us = |event: &Event| match &window.by {
        None => Some(event.at_us),
        Some(field) => serde_json::to_value(&event.kind).ok()?.get(field)?.as_u64().map(|ms| ms.saturating_mul(1000)),
    };
    let mut timed: Vec<(u64, &Event)> = events.iter().filter_map(|event| Some((time_us(event)?, *event))).collect();
    timed.sort_by_key(|(time_us, _)| *time_us);
    let group_starting_at = |start: usize| {
        let in_window =
            timed[start..].iter().take_while(|(time_us, _)| time_us - timed[start].0 < window.ms.saturating_mul(1000));
        &timed[start..start + in_window.count()]
    };
    let largest = (0..timed.len()).map(group_starting_at).max_by_key(|group| group.len()).unwrap_or_default();
    largest.iter().map(|(_, event)| *event).collect()
}

/// Describes the event that best matches the pattern, as a hint when an expected event is missing.
fn nearest_event_hint(expected: &ExpectEvent, events: &[Event]) -> String {
    let mut best: Option<(usize, &Event)> = None;
    for event in sorted_by_time(events).into_iter().filter(|event| !expected.event.matches(event)) {
        if let Some(score) =
            expected.event.match_score(event).filter(|score| best.is_none_or(|(best_score, _)| *score > best_score))
        {
            best = Some((score, event));
        }
    }
    match best {
        Some((_, event)) => {
            let description = sentence(event, &events[0]);
            format!("; nearest is event {}: {description}{}", event.seq, differences(&expected.event, event))
        }
        None if expected.event.replica.is_none() && expected.event.fields.is_empty() => String::new(),
        None => format!("; the log has no other event of kind `{}`", expected.event.kind),
    }
}

/// Describes a pattern, with its values as the scenario file has them.
fn pattern_in_words(pattern: &EventPattern) -> String {
    let of_replica = pattern.replica.as_ref().map_or(String::new(), |replica| format!(" of {replica}"));
    let fields = pattern.fields.iter().map(|(field, value)| format!("{field} = {}", toml_text::json(value)));
    let fields = fields.collect::<Vec<_>>().join(", ");
    format!("{}{of_replica}{}{fields}", pattern.kind, if fields.is_empty() { "" } else { " with " })
}

/// Names the fields in which an event differs from a pattern, with the values that would match it.
fn differences(pattern: &EventPattern, event: &Event) -> String {
    let written = serde_json::to_value(&event.kind).unwrap_or_default();
    let mut found = Vec::new();
    for (field, value) in &pattern.fields {
        let fields = BTreeMap::from([(field.clone(), value.clone())]);
        if !(EventPattern { kind: pattern.kind.clone(), replica: None, fields }).matches(event) {
            found.push(match written.get(field) {
                Some(value) => format!("{field} = {}", toml_text::json(value)),
                None => format!("no {field}"),
            });
        }
    }
    if found.is_empty() { String::new() } else { format!("; it has {}", found.join(", ")) }
}

/// Sorts the events by time, in the same order as the judge does.
fn sorted_by_time(events: &[Event]) -> Vec<&Event> {
    let mut sorted: Vec<&Event> = events.iter().collect();
    sorted.sort_by(|a, b| a.order().cmp(&b.order()));
    sorted
}

impl fmt::Display for Bound {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.min, self.max) {
            (min, Some(max)) if min == max => write!(f, "{max}"),
            (0, Some(max)) => write!(f, "at most {max}"),
            (min, Some(max)) => write!(f, "{min} to {max}"),
            (min, None) => write!(f, "at least {min}"),
        }
    }
}

#[cfg(test)]
mod tests;
