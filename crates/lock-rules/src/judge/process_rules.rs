//! Checks the rules that each process must follow, whatever the others do: it stays alive, answers neither too early
//! nor too late, does not flood the store, and is silent about a lock that it has released.
//!
//! ```text
//!  0 s  A asks for a busy lock, with a wait_ms of 4 s
//!  2 s  a refusal before now is too early, unless a fault has struck A
//! 12 s  twice the wait and 4 s more: on a healthy link, the answer is overdue
//! 21 s  9 s more for a client's own retries: it is overdue even if the store answers with nothing but errors
//! ```

use domain::action::ANSWER_LIMIT_MS;
use domain::ids::Endpoint;

use super::{Breach, LockOperation, LockSymptom, MAX_SLEEP_US, SETTLE_US};
use crate::acquisition::LockAcquisition;
use crate::plan::{LEASE_MS, MAX_LEASE_MS};
use crate::transcript::{AdapterProcess, LinkState, LockCall, StoreMessage, Transcript, micros};

/// How long an acquire may take beyond twice its `wait_ms`.
const MAX_WAIT_OVERRUN_US: u64 = 4_000_000;
/// Any waiter may give up this long before its limit, and a patient one earlier. Many count tries with random pauses.
const EARLY_REFUSAL_MARGIN_US: u64 = 1_200_000;
/// A little less than the time for which a script waits for an answer.
const HANG_TIMEOUT_US: u64 = ANSWER_LIMIT_MS * 900;
/// A holder floods the store if it sends more requests a second than this, in each of several slices of time in a row.
/// The rate must stay below the 100 a second that a full log keeps.
pub(crate) const FLOOD_RATE: u64 = 50;
const FLOOD_SLICES: u64 = 4;
const FLOOD_SLICE_US: u64 = 500_000;

pub(super) fn breaches(transcript: &Transcript, acquisitions: &[LockAcquisition]) -> Vec<Breach> {
    let check_acquisition = |acquisition| {
        [
            early_refusal(acquisition),
            late_answer(acquisition),
            stale_grant(acquisition),
            flood(acquisition),
            activity_after_release(acquisition),
        ]
    };
    let hangs = transcript.calls.iter().map(|call| hang(transcript, call));
    let crashes = transcript.processes.iter().map(|process| crash(transcript, process));
    acquisitions.iter().flat_map(check_acquisition).chain(hangs).chain(crashes).flatten().collect()
}

/// Finds an acquire that gave up long before its `wait_ms` had passed.
fn early_refusal(acquisition: &LockAcquisition) -> Option<Breach> {
    let call = acquisition.acquire;
    let end_us = call.end_us();
    let unused_us = (call.sent_us + call.wait_us()).saturating_sub(end_us);
    let tolerance_us = (call.wait_us() / 2).clamp(EARLY_REFUSAL_MARGIN_US, MAX_SLEEP_US).max(call.wait_us() / 4);
    let is_early = unused_us > tolerance_us;
    // An error may stem from any earlier fault, also from one of another replica.
    let is_faultless = acquisition.transcript.injected_faults.first().is_none_or(|injected| injected.at_us > end_us);
    let gave_up = call.reported_success() == Some(false) || (call.is_error() && is_faultless);
    (is_early && gave_up && !acquisition.previous_may_remain && acquisition.is_fault_free_until(end_us))
        .then(|| Breach::new(LockSymptom::GivesUpEarly, call, call))
}

/// Finds an acquire that was still waiting long after its `wait_ms` had passed.
fn late_answer(acquisition: &LockAcquisition) -> Option<Breach> {
    let transcript = acquisition.transcript;
    let call = acquisition.acquire;
    let mut due_us = transcript.began_us(call) + 2 * call.wait_us() + MAX_WAIT_OVERRUN_US;
    if call.wait_us() == 0 || transcript.finished_us(call) <= due_us {
        return None;
    }
    if !acquisition.has_healthy_links(due_us) {
        due_us += HANG_TIMEOUT_US;
        if transcript.finished_us(call) <= due_us || !met_only_errors(acquisition, due_us) {
            return None;
        }
    }
    if let Some(breach) = wait_in_store(transcript, call, due_us) {
        return Some(breach);
    }
    Some(Breach { at_us: due_us, ..Breach::new(LockSymptom::ExceedsWaitLimit, call, call) })
}

/// Whether the store kept failing during the acquire, while nothing held up its requests.
fn met_only_errors(acquisition: &LockAcquisition, until_us: u64) -> bool {
    let faults = acquisition.transcript.link_faults_of(acquisition.replica(), acquisition.acquire.sent_us, until_us);
    !faults.is_empty()
        && faults.iter().all(|fault| fault.state == LinkState::Failing)
        && !acquisition.had_connection_reset_by(until_us)
}

/// Finds a grant whose `valid_until_ms` had already passed when it arrived, although its lease had just begun.
fn stale_grant(acquisition: &LockAcquisition) -> Option<Breach> {
    let call = acquisition.acquire;
    let grant = acquisition.grant()?;
    let is_stale = grant.valid_until_us? <= grant.at_us && acquisition.has_healthy_links(grant.at_us);
    (is_stale && grant.at_us < acquisition.start_us() + acquisition.lease_us / 2)
        .then(|| Breach::new(LockSymptom::ExpiredOnArrival, call, call))
}

/// Finds a holder whose library keeps sending requests at a high rate, although its links are healthy.
fn flood(acquisition: &LockAcquisition) -> Option<Breach> {
    let grant = acquisition.grant()?;
    // A very short lease needs more renewals.
    let max_per_second = FLOOD_RATE.max(FLOOD_RATE * micros(LEASE_MS) / acquisition.lease_us.max(1));
    let background_requests: Vec<&StoreMessage> =
        acquisition.background_messages(grant.at_us, acquisition.relied_until_us()).collect();
    let count_before = |at_us: u64| background_requests.partition_point(|message| message.at_us < at_us) as u64;
    let is_flooded = |from_us: u64| {
        count_before(from_us + FLOOD_SLICE_US) - count_before(from_us) > max_per_second * FLOOD_SLICE_US / 1_000_000
    };
    for first in &background_requests {
        let until_us = first.at_us + FLOOD_SLICES * FLOOD_SLICE_US;
        let is_sustained = (0..FLOOD_SLICES).all(|slice| is_flooded(first.at_us + slice * FLOOD_SLICE_US));
        if is_sustained && !acquisition.fault_times().overlaps(first.at_us, until_us) {
            let breach = Breach::new(LockSymptom::Floods, acquisition.acquire, acquisition.acquire);
            // A slow machine can only lower the rate.
            return Some(
                Breach { operation: LockOperation::Renew, at_us: until_us, seq: first.seq, ..breach }.proved_if(true),
            );
        }
    }
    None
}

/// Finds a library that is still busy with a lock that it has released.
fn activity_after_release(acquisition: &LockAcquisition) -> Option<Breach> {
    let release = acquisition.releases().find(|call| call.answer.is_some() && !call.is_error())?;
    let end_us = release.end_us();
    let breach_after_release = |symptom, at_us, seq| Breach { at_us, seq, ..Breach::new(symptom, release, release) };
    // If the release found the lock gone, a report that crosses its answer is true.
    let from_us = end_us + if release.reported_success() == Some(false) { SETTLE_US } else { 0 };
    if let Some(loss) = acquisition.losses.iter().find(|loss| loss.at_us >= from_us) {
        let is_proved = release.reported_success() == Some(true) && acquisition.is_fault_free_until(loss.at_us);
        return Some(
            breach_after_release(LockSymptom::ReportsLossAfterRelease, loss.at_us, loss.seq).proved_if(is_proved),
        );
    }
    let quiet_us = acquisition.fault_times().next_gap_start_us(end_us, SETTLE_US) + SETTLE_US;
    let mut late_requests =
        acquisition.background_messages(quiet_us, quiet_us + 2 * acquisition.lease_us.min(micros(MAX_LEASE_MS)));
    let message = late_requests.find(|message| acquisition.transcript.mentions_lock(message, &release.lock))?;
    // After a failure, a client may repeat its clean-up or restore its watches at any time.
    let has_failed = acquisition.had_connection_reset_by(message.at_us)
        || acquisition.process().error_replies.overlaps(acquisition.acquire.sent_us, message.at_us)
        || acquisition.fault_times().overlaps(quiet_us, message.at_us);
    (!has_failed && !acquisition.previous_may_remain)
        .then(|| breach_after_release(LockSymptom::SendsAfterRelease, message.at_us, message.seq))
}

/// Finds a call that did not answer, although its link had long been healthy.
fn hang(transcript: &Transcript, call: &LockCall) -> Option<Breach> {
    let limit_us = call.sent_us + call.wait_us();
    let finished_us = transcript.finished_us(call);
    if finished_us <= limit_us + HANG_TIMEOUT_US {
        return None;
    }
    let due_us =
        transcript.fault_times_of(&call.replica).next_gap_start_us(limit_us, HANG_TIMEOUT_US) + HANG_TIMEOUT_US;
    if finished_us <= due_us {
        return None;
    }
    let is_waiter = call.wait_us() > 0 && !transcript.is_disturbed(call);
    let symptom = if is_waiter { LockSymptom::ExceedsWaitLimit } else { LockSymptom::Hangs };
    let unanswered = call.answer.is_none().then(|| Breach { at_us: due_us, ..Breach::new(symptom, call, call) });
    wait_in_store(transcript, call, due_us).or(unanswered)
}

/// Explains a call that is overdue at `due_us`, if Postgres has kept its request waiting for as long as another replica
/// was held up.
pub(super) fn wait_in_store(transcript: &Transcript, call: &LockCall, due_us: u64) -> Option<Breach> {
    let is_waiting = |message: &&StoreMessage| {
        message.to == Endpoint::Postgres && message.at_us + MAX_SLEEP_US / 2 < due_us && message.replied_us() > due_us
    };
    let request = transcript.messages_of(call).find(is_waiting)?;
    let mut others = transcript.all_fault_times().filter(|(replica, _)| **replica != call.replica);
    let (replica, fault_time) = others.find_map(|(replica, fault_times)| {
        let ongoing_faults = fault_times.overlapping(due_us, due_us);
        let fault_time = ongoing_faults.iter().find(|span| span.from_us < request.at_us + SETTLE_US)?;
        Some((replica, fault_time))
    })?;
    Some(Breach {
        operation: LockOperation::Acquire,
        replica: replica.clone(),
        from_us: fault_time.from_us,
        at_us: due_us,
        seq: request.seq,
        ..Breach::new(LockSymptom::WaitsInStore, call, call)
    })
}

fn crash(transcript: &Transcript, process: &AdapterProcess) -> Option<Breach> {
    let crash = process.death.filter(|death| death.is_crash)?;
    let call = &transcript.calls[*process.calls.last()?];
    Some(Breach { at_us: crash.at_us, seq: crash.seq, ..Breach::new(LockSymptom::Crashes, call, call) }.proved_if(true))
}
