//! Judges every answer of a history against the contract of a lock, name by name. A call takes effect at some moment
//! between its request and its answer, and an answer is wrong only if no such moment justifies it. The rules know
//! nothing of the script that made the calls.
//!
//! | module | judges |
//! |---|---|
//! | `holders` | whether two replicas held the lock at once; `blame` finds the request that caused it |
//! | `losses` | what a holder was told about the end of its lock |
//! | `waiters` | each refusal and each wait, against the times in which the lock may have been taken |
//! | `process_rules` | what each process must do on its own: answer in time, and send no needless requests |

mod blame;
mod breach;
mod holders;
mod losses;
mod occupancy;
mod process_rules;
mod waiters;

use std::collections::BTreeMap;

pub use self::breach::{Breach, BreachHarm, Certainty, LockOperation, LockSymptom};
pub(crate) use self::process_rules::FLOOD_RATE;
use self::waiters::Waiters;
use crate::acquisition::{self, LockAcquisition};
use crate::transcript::{LockCall, Transcript};

/// How long after the end of a lease the lock may still be taken, or a loss still be unreported.
pub(crate) const GRACE_US: u64 = 700_000;
/// How long a waiter may sleep while the lock is free. It allows for a slow poll.
const MAX_SLEEP_US: u64 = 3_000_000;
/// How long after a call its last requests may still be sent.
pub(crate) const SETTLE_US: u64 = 300_000;

/// The verdict on a scenario file.
pub struct ScenarioVerdict {
    pub breaches: Vec<Breach>,
    /// Whether the last acquire was refused after an expiry, but too hastily to tell whether the lock was free.
    pub ends_in_doubt: bool,
}

impl ScenarioVerdict {
    /// A renewal that answers "held" justifies later refusals, so the log cannot show whose lease it has extended.
    pub fn may_hide_extension(&self) -> bool {
        self.breaches.iter().any(|breach| breach.symptom == LockSymptom::RenewsLostLock)
    }
}

/// The breach that explains a run best. Later ones usually follow from the first.
pub fn first_breach(transcript: &Transcript) -> Option<Breach> {
    // An adapter that misreports every release must not hide what its library does.
    let is_minor = |breach: &Breach| {
        matches!(breach.symptom, LockSymptom::ReleasesLostLock | LockSymptom::ReportsOwnReleaseAsLoss)
    };
    breaches(transcript).into_iter().min_by_key(|breach| (!breach.is_conclusive(), is_minor(breach), breach.certainty))
}

/// Every breach of a run, the earliest first.
pub fn breaches(transcript: &Transcript) -> Vec<Breach> {
    let acquisitions = acquisition::all(transcript);
    let mut acquisitions_by_lock: BTreeMap<&str, Vec<&LockAcquisition>> = BTreeMap::new();
    for acquisition in &acquisitions {
        acquisitions_by_lock.entry(&acquisition.acquire.lock).or_default().push(acquisition);
    }
    let mut all_breaches = process_rules::breaches(transcript, &acquisitions);
    all_breaches.extend(acquisitions_by_lock.values().flat_map(|acquisitions| holders::breaches(acquisitions)));
    all_breaches.extend(Waiters::new(transcript, &acquisitions).breaches());
    assess_and_sort(all_breaches, transcript)
}

/// Like [`breaches`], but takes the last acquire as the author's test of whether the lock is free, however short its wait.
pub fn scenario(transcript: &Transcript) -> ScenarioVerdict {
    let mut breaches = breaches(transcript);
    let acquisitions = acquisition::all(transcript);
    let waiters = Waiters::new(transcript, &acquisitions);
    let last_refusal =
        waiters.last_refusal().filter(|last_refusal| breaches.iter().all(|breach| breach.seq != last_refusal.seq));
    let ends_in_doubt = last_refusal.is_some() && !waiters.store_knows_lease();
    breaches.extend(last_refusal.filter(|_| !ends_in_doubt));
    ScenarioVerdict { breaches: assess_and_sort(breaches, transcript), ends_in_doubt }
}

/// Drops the breaches after the run's end, marks those that a slow machine can explain, and sorts the rest by time.
fn assess_and_sort(mut breaches: Vec<Breach>, transcript: &Transcript) -> Vec<Breach> {
    // After the last step, the processes are stopped in any order.
    breaches.retain(|breach| breach.at_us <= transcript.end_us || breach.symptom == LockSymptom::Crashes);
    for breach in breaches.iter_mut().filter(|breach| !breach.is_proved()) {
        let from_us = breach.from_us.saturating_sub(GRACE_US);
        let until_us = breach.at_us + GRACE_US;
        let is_near = |call: &LockCall| call.sent_us <= until_us && transcript.finished_us(call) >= from_us;
        if transcript.lags.overlaps(from_us, until_us) || transcript.slow_starts().any(is_near) {
            breach.certainty = Certainty::SlowMachine;
        }
    }
    breaches.sort_by_key(|breach| (breach.at_us, breach.certainty, breach.symptom));
    breaches.dedup_by_key(|breach| (breach.seq, breach.symptom));
    breaches
}
