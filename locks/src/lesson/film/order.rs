//! Orders events for a lesson animation.
//!
//! The observer sees a change in a store with a short lag. In timestamp order, a replica would seem to work before the
//! store granted the lock. So each observation is moved before the reply that reported the same change to the replica.

use std::collections::BTreeMap;

use crate::event::{Event, Kind, Source};
use crate::machine::LockState;

/// The observer watches the store, and may log a change after a replica has already seen it in a reply. This is the
/// longest lag that is expected.
const MAX_LAG_US: u64 = 500_000;

/// Pairs each event with its display time, and sorts the events by that time.
pub(super) fn in_order<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<(u64, &'a Event)> {
    let time = |event: &Event| event.until_us.filter(|_| is_reading(event)).unwrap_or(event.at_us);
    let mut timed: Vec<(u64, &Event)> = events.into_iter().map(|event| (time(event), event)).collect();
    timed.sort_by_key(|(at_us, event)| (*at_us, event.seq));
    // The loop runs backwards. For each store and event kind, this map holds the display time of the next later
    // observation. An earlier observation is never shown after that time, so the observations stay in order.
    let mut next_reading_us = BTreeMap::new();
    for index in (0..timed.len()).rev() {
        let (at_us, event) = timed[index];
        if let (true, Source::Store(store)) = (is_reading(event), &event.source) {
            let recent = timed[..index].iter().rev().take_while(|(before_us, _)| at_us - before_us <= MAX_LAG_US);
            let answer = answer_behind(event, recent.map(|(_, event)| *event));
            let shown_us = next_reading_us.entry((*store, matches!(event.kind, Kind::Key { .. }))).or_insert(at_us);
            *shown_us = answer.map_or(at_us, |answer| answer.at_us.saturating_sub(1)).min(*shown_us);
            timed[index].0 = *shown_us;
        }
    }
    timed.sort_by_key(|(at_us, _)| *at_us);
    for index in 0..timed.len() {
        if let Some(sent) = undisturbed_send(&timed[..=index]) {
            timed[index].0 = timed[sent].0;
            timed[sent + 1..=index].rotate_right(1);
        }
    }
    timed
}

/// If the last event is the bank's decision on a payment, returns the index of the event that sent the payment.
///
/// The caller moves the decision to just after that event. Otherwise a replica with an expired lease would seem to pay
/// after its release, because it does not wait for the bank.
///
/// Returns `None` if the decision must stay in place: the payment was delayed, or another replica, the lock or a fault
/// changed between the two events.
fn undisturbed_send(timed: &[(u64, &Event)]) -> Option<usize> {
    let ((settled_us, settled), before) = timed.split_last()?;
    let Kind::EffectSettled { attempt, .. } = &settled.kind else { return None };
    let matters = |event: &Event| match &event.source {
        Source::Replica { name, .. } => *name != attempt.replica || matches!(event.kind, Kind::EffectSent { .. }),
        _ => {
            is_reading(event)
                || matches!(event.kind, Kind::EffectSettled { .. } | Kind::FaultBegan { .. } | Kind::FaultEnded { .. })
        }
    };
    let index = before.iter().rposition(|(_, event)| matters(event))?;
    let (sent_us, event) = before[index];
    let is_send = matches!(&event.kind, Kind::EffectSent { attempt: sender, .. } if sender == attempt);
    (is_send && settled_us - sent_us <= MAX_LAG_US).then_some(index)
}

fn is_reading(event: &Event) -> bool {
    matches!(event.kind, Kind::StoreSays { .. } | Kind::Key { .. })
}

/// `reading` is the observer's report of a grant or release. Finds the earlier event in which a replica learned of the
/// same grant or release. `recent` yields the events before `reading`, newest first.
fn answer_behind<'a>(reading: &Event, mut recent: impl Iterator<Item = &'a Event>) -> Option<&'a Event> {
    match (&reading.kind, &reading.source) {
        (Kind::StoreSays { state: LockState::Held, owner: Some(owner), .. }, _) => {
            recent.find(|event| matches!(&event.kind, Kind::Granted { attempt, .. } if attempt == owner))
        }
        (Kind::Key { value: Some(value), .. }, Source::Store(node)) => recent.find(|event| {
            matches!(&event.kind, Kind::Granted { token, nodes, .. } if token.to_string() == *value && nodes.contains(node))
        }),
        (Kind::StoreSays { state: LockState::Free, .. } | Kind::Key { value: None, .. }, _) => {
            let latest = recent.find(|event| match &event.kind {
                Kind::Sent { command, .. } => command.name == "release",
                Kind::Answered { name, .. } => name == "release",
                _ => false,
            });
            latest.filter(|event| matches!(event.kind, Kind::Answered { .. }))
        }
        _ => None,
    }
}
