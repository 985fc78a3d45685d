//! Orders events for the stage.
//!
//! The observer sees changes in a store with a short lag. In timestamp order, a replica would seem to start working
//! before the store granted the lock. To avoid that, each observation is moved in front of the reply that told the
//! replica about the change.

use std::collections::HashMap;
use std::mem::discriminant;

use domain::action::Action;
use domain::event::{CommandName, Event, Kind, ProcessState, Source};
use domain::machine::{LockState, TaskState};

use crate::ClaimState;
use crate::store::claim_state;

/// The longest expected lag between a replica learning of a change and the observer logging it.
pub(crate) const MAX_LAG_US: u64 = 500_000;
/// Timers that fire within this time of each other fire together.
const TIMER_SPREAD_US: u64 = 100_000;

/// Pairs each event with its display time, and sorts the events by that time.
pub(super) fn in_order<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<(u64, &'a Event)> {
    let is_exit = |event: &Event| matches!(event.kind, Kind::Process { state: ProcessState::Gone, .. });
    let log_time_us =
        |event: &Event| event.until_us.filter(|_| is_store_reading(event) || is_exit(event)).unwrap_or(event.at_us);
    let mut timed: Vec<(u64, &Event)> = events.into_iter().map(|event| (log_time_us(event), event)).collect();
    timed.sort_by_key(|(at_us, event)| (*at_us, event.seq));
    align_simultaneous_ticks(&mut timed);
    move_readings_before_replies(&mut timed);
    move_results_behind_causes(&mut timed);
    timed
}

/// Moves each reading of a store in front of the reply that told a replica about the same change.
fn move_readings_before_replies(timed: &mut [(u64, &Event)]) {
    let confirmed_grants = confirmed_grants(timed);
    // Iterate backwards, so that no observation is displayed later than the next one of the same store and event kind.
    // The map holds the display time of that next observation.
    let mut next_reading_us = HashMap::new();
    for index in (0..timed.len()).rev() {
        let (at_us, event) = timed[index];
        if let (true, Source::Store(store)) = (is_store_reading(event), &event.source) {
            let recent = timed[..index].iter().rev().take_while(|(before_us, _)| at_us - before_us <= MAX_LAG_US);
            // What the store says after a skip of time was not true before it.
            let recent = recent.take_while(|(_, event)| {
                !matches!(
                    event.kind,
                    Kind::StepBegan { action: Action::Elapse { .. }, .. }
                        | Kind::TimeRepeated { .. }
                        | Kind::Slept { .. }
                )
            });
            let grant = confirmed_grants.get(&event.seq).copied();
            let answer = grant.or_else(|| reply_for_reading(event, recent.map(|(_, event)| *event)));
            let shown_us = next_reading_us.entry((*store, discriminant(&event.kind))).or_insert(at_us);
            *shown_us = answer.map_or(at_us, |answer| answer.at_us.saturating_sub(1)).min(*shown_us);
            timed[index].0 = *shown_us;
        }
    }
    timed.sort_by_key(|(at_us, _)| *at_us);
}

/// Moves each decision of the bank right behind its payment, and each audit row right behind the end of its attempt.
fn move_results_behind_causes(timed: &mut [(u64, &Event)]) {
    for index in 0..timed.len() {
        let so_far = &timed[..=index];
        if let Some(cause_index) = undisturbed_payment_index(so_far).or_else(|| audited_attempt_end_index(so_far)) {
            timed[index].0 = timed[cause_index].0;
            timed[cause_index + 1..=index].rotate_right(1);
        }
    }
}

/// Shows the replicas that get a tick together at one time, although one may act before the other has logged the tick.
/// Nothing moves in front of an earlier event of its own replica.
fn align_simultaneous_ticks(timed: &mut [(u64, &Event)]) {
    let mut fired_us = HashMap::new();
    let mut first_timer_us = HashMap::new();
    let mut due_us = HashMap::new();
    let mut latest_us = HashMap::new();
    for (at_us, event) in timed.iter_mut() {
        let event = *event;
        let shared_us = match &event.kind {
            Kind::SlotFired { slot, to, .. } => {
                fired_us.extend(to.iter().map(|replica| ((slot, replica), *at_us)));
                None
            }
            Kind::SlotDue { slot, by_timer: true, .. } => {
                Some(*first_timer_us.entry(slot).or_insert(*at_us)).filter(|us| *at_us - us <= TIMER_SPREAD_US)
            }
            Kind::SlotDue { slot, attempt, .. } => {
                fired_us.remove(&(slot, &attempt.replica)).filter(|us| *at_us - us <= MAX_LAG_US)
            }
            Kind::Task { to: TaskState::Due, attempt, .. } => due_us.remove(attempt),
            _ => None,
        };
        let latest_us = latest_us.entry(event.replica()).or_insert(0);
        *at_us = shared_us.unwrap_or(*at_us).max(*latest_us);
        *latest_us = *at_us;
        if let Kind::SlotDue { attempt, .. } = &event.kind {
            due_us.insert(attempt, *at_us);
        }
    }
    timed.sort_by_key(|(at_us, _)| *at_us);
}

/// Finds the grant that the first reading of each holder confirms, by the reading's `seq`. Both name the attempt, so they
/// belong together however late the observer is on a busy machine.
fn confirmed_grants<'a>(timed: &[(u64, &'a Event)]) -> HashMap<u64, &'a Event> {
    // An attempt's grant, or `None` once it has been read as the holder.
    let mut unconfirmed = HashMap::new();
    let mut confirmed = HashMap::new();
    for (_, event) in timed {
        match &event.kind {
            Kind::Granted { attempt, .. } => _ = unconfirmed.entry(attempt).or_insert(Some(*event)),
            Kind::StoreSays { state: LockState::Held, owner: Some(owner), .. } => {
                confirmed.extend(unconfirmed.insert(owner, None).flatten().map(|grant| (event.seq, grant)));
            }
            _ => {}
        }
    }
    confirmed
}

/// If the last event is the bank's decision on a payment, returns the index of the event that sent the payment.
///
/// The caller shows the decision right after that event. A replica whose lease has expired releases the lock without
/// waiting for the bank, and would otherwise seem to pay after its release.
///
/// Returns `None` if the order matters: the payment was delayed, or the state of another replica, the lock or a fault
/// changed between the two events.
fn undisturbed_payment_index(timed: &[(u64, &Event)]) -> Option<usize> {
    let ((settled_us, settled), before) = timed.split_last()?;
    let Kind::EffectSettled { attempt, .. } = &settled.kind else { return None };
    let must_keep_order = |event: &Event| match &event.source {
        Source::Replica { name, .. } => *name != attempt.replica || matches!(event.kind, Kind::EffectSent { .. }),
        _ => {
            is_store_reading(event)
                || matches!(event.kind, Kind::EffectSettled { .. } | Kind::FaultBegan { .. } | Kind::FaultEnded { .. })
        }
    };
    let index = before.iter().rposition(|(_, event)| must_keep_order(event))?;
    let (sent_us, event) = before[index];
    let is_send = matches!(&event.kind, Kind::EffectSent { attempt: sender, within: None, .. } if sender == attempt);
    (is_send && settled_us - sent_us <= MAX_LAG_US).then_some(index)
}

/// If the last event reports a row of the audit table, returns the index of the event that ended that row's attempt.
fn audited_attempt_end_index(timed: &[(u64, &Event)]) -> Option<usize> {
    let ((audited_us, audited), before) = timed.split_last()?;
    let Kind::Audited { attempt: audited, .. } = &audited.kind else { return None };
    let mut recent = before.iter().enumerate().rev().take_while(|(_, (at_us, _))| audited_us - at_us <= MAX_LAG_US);
    let end =
        recent.find(|(_, (_, event))| matches!(&event.kind, Kind::Finished { attempt, .. } if attempt == audited));
    end.map(|(index, _)| index)
}

fn is_store_reading(event: &Event) -> bool {
    matches!(event.kind, Kind::StoreSays { .. } | Kind::Key { .. }) || claim_state(&event.kind).is_some()
}

/// `reading` is the observer's report of a change in the store. Finds the reply that told a replica about that same
/// change. `recent` yields the events before `reading`, newest first.
fn reply_for_reading<'a>(reading: &Event, mut recent: impl Iterator<Item = &'a Event>) -> Option<&'a Event> {
    match (&reading.kind, &reading.source) {
        // The log has no grant if the reply was lost, or if a script's call took the lock.
        (Kind::StoreSays { state: LockState::Held, owner: Some(owner), .. }, _) => {
            let owner_events: Vec<&Event> = recent.filter(|event| event.replica() == Some(&owner.replica)).collect();
            let grant = owner_events
                .iter()
                .find(|event| matches!(&event.kind, Kind::Granted { attempt, .. } if attempt == owner));
            let renewal = latest_reply(owner_events.iter().copied(), &[CommandName::Renew]);
            renewal.or(grant.copied()).or_else(|| latest_reply(owner_events.into_iter(), &[CommandName::Acquire]))
        }
        (Kind::Key { value: Some(value), .. }, Source::Store(node)) => recent.find(|event| match &event.kind {
            Kind::Granted { token, nodes, .. } => token.0 == *value && nodes.contains(node),
            _ => false,
        }),
        (Kind::StoreSays { state: LockState::Free, .. }, _) => {
            latest_reply(recent, &[CommandName::Release, CommandName::Complete, CommandName::Rescue])
        }
        (Kind::Key { value: None, .. }, _) => latest_reply(recent, &[CommandName::Release]),
        (row, _) => match claim_state(row)? {
            ClaimState::Due => latest_reply(recent, &[CommandName::Look, CommandName::Release]),
            ClaimState::Claimed | ClaimState::Doubtful => {
                latest_reply(recent, &[CommandName::Acquire, CommandName::Rescue])
            }
            ClaimState::Sending => latest_reply(recent, &[CommandName::Key]),
            ClaimState::Done | ClaimState::Failed => latest_reply(recent, &[CommandName::Complete]),
        },
    }
}

/// Finds the reply to the latest command with one of these names. `None` if that command is still unanswered.
fn latest_reply<'a>(mut recent: impl Iterator<Item = &'a Event>, names: &[CommandName]) -> Option<&'a Event> {
    let latest = recent.find(|event| match &event.kind {
        Kind::Sent { command, .. } => names.iter().any(|wanted_name| command.name == *wanted_name),
        Kind::Answered { name, .. } => names.iter().any(|wanted_name| name == wanted_name),
        _ => false,
    });
    latest.filter(|event| matches!(event.kind, Kind::Answered { .. }))
}
