//! Reads from the log why a tick came to harm. Advice follows only from these causes, so harm whose cause the log does
//! not show gets none.
//!
//! ```text
//! 20.0  A runs the tick, and pays          20.0  A runs the tick, and pays
//! 21.0  A's last request goes through      21.0  the lab stalls A's last request
//! 23.0  B runs the tick again              23.0  B runs the tick again
//!       FinishedTick: keep a record              Retried: send an idempotency key
//! ```

mod misses;
pub(super) mod releases;
mod repeats;
mod stops;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::findings::{JudgedRun, TickFinding};

/// In the order in which the causes of one run are best removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FailureCause {
    /// No job ever began, and the store refused the request of each period.
    NeverGranted,
    /// An advisory lock stayed held, because its unlock came on another connection.
    OtherConnection,
    /// The store refused the holder's release, and the lock stayed held.
    ReleaseRefused,
    /// The store answered the holder's release with an error, and the lock stayed held.
    ReleaseError,
    /// The holder's release was never committed.
    ReleaseNotCommitted,
    /// One connection had taken an advisory lock twice, and unlocked it only once.
    LockedTwice,
    /// A release freed the lock of a running job that was not its own.
    FreedOthersLock,
    /// A job's own release came before its payment.
    ReleasedEarly,
    /// The holder sent no release after its job, although the lock relies on one.
    NeverReleased,
    /// The lease or the minimum hold of a job that had ended kept all replicas from the next tick.
    StillLocked,
    /// The others keep asking for a lock that a dead replica took with an expiry.
    LongLease,
    /// Like `LongLease`, for a lock that never got an expiry.
    NoExpiry,
    /// After an error of the bank, the replicas are up but no longer ask for ticks.
    JobErrorEndsTimer,
    /// Like `JobErrorEndsTimer`, after an error of the store.
    StoreErrorEndsTimer,
    /// The store has lost data, and the replicas still talk to it but find nothing to run.
    ScheduleLost,
    /// Ticks were paid once before the fault, and are all repeated at the end of the run.
    EndlessRepeats,
    /// A replica that had been up did not come up after its restart.
    FailedRestart,
    /// Without a fault, each tick has more payments than it has payers.
    SeveralPayments,
    /// Two replicas ran a tick, and neither had asked a store.
    NoLock,
    /// The two jobs of a tick took different locks.
    OtherLock,
    /// A replica ran the job after the store had refused it.
    IgnoredRefusal,
    /// The first job's claim expired within a second.
    TinyLease,
    /// Its lease had already ended when it was taken.
    LeaseInPast,
    /// Two replicas checked and took a tick in separate steps, and both began it within a moment.
    BothTook,
    /// Without alignment, two replicas each run the job once in every period.
    OwnInterval,
    /// A retry could not be told from the next tick.
    CurrentTime,
    /// A process that had just started ran a tick that was finished.
    CatchUp,
    /// A replica paid a tick that another had finished undisturbed.
    FinishedTick,
    /// The two payments of a tick came with different values of `slot`.
    OtherSlot,
    /// Both payments of a tick had an idempotency key.
    OtherKey,
    /// Two jobs ran one tick at once with different idempotency keys, although only one of them paid.
    KeysDiffer,
    /// Two rows of one tick were committed.
    RowRepeated,
    /// The store lost data between the two jobs of a tick.
    Forgotten,
    /// A tick was run again after a fault had ended its job, or made it look dead.
    Retried,
    SigtermNotPassedOn,
    IgnoredSigterm,
    /// A job ended unpaid after SIGTERM.
    JobCutShort,
    KeyReused,
    /// `aegis.toml` lists an item that the job never paid.
    UnknownItem,
    /// Some items of a tick were paid, and others were not.
    PartlyPaid,
    /// Several replicas wrote at the same moment, and none began the tick.
    BothYielded,
    /// A gap ended a whole period after the start of the process that ended it.
    IntervalFromStart,
    /// A tick was skipped while one replica was being replaced and another was up.
    NoHandover,
    /// A job was broken off, and nobody began its tick again.
    NotRetried,
    /// Nobody began a tick during or after a fault, although later ticks ran.
    NotMadeUp,
    /// A job began while another was running, whose lease had not been renewed.
    LeaseRanOut,
    /// A job began while another was running, and they had no lock in common.
    TicksOverlap,
}

impl FailureCause {
    /// Whether its evidence or its remedy makes sense only for a job that has ticks.
    fn needs_ticks(self) -> bool {
        use FailureCause::*;
        matches!(
            self,
            StillLocked
                | SeveralPayments
                | OtherLock
                | OwnInterval
                | CurrentTime
                | CatchUp
                | FinishedTick
                | OtherSlot
                | UnknownItem
                | PartlyPaid
                | BothYielded
                | IntervalFromStart
                | NoHandover
                | NotMadeUp
                | TicksOverlap
        )
    }

    pub(crate) fn is_wrong_release(self) -> bool {
        matches!(
            self,
            FailureCause::OtherConnection
                | FailureCause::ReleaseRefused
                | FailureCause::ReleaseNotCommitted
                | FailureCause::LockedTwice
                | FailureCause::FreedOthersLock
                | FailureCause::ReleasedEarly
        )
    }
}

/// A cause, with a sentence that says what the log shows of it.
pub(crate) type CauseEvidence = (FailureCause, String);

/// All causes that the log shows for these findings, each with its evidence.
pub(super) fn find_all(run: &JudgedRun, findings: &[TickFinding]) -> BTreeMap<FailureCause, String> {
    let mut causes = BTreeMap::new();
    for (cause, sentence) in
        [stops::find_causes(run, findings), repeats::find_causes(run, findings), misses::find_causes(run, findings)]
            .concat()
    {
        causes.entry(cause).or_insert(sentence);
    }
    causes.extend(repeats::keys_differ(run, findings));
    causes.retain(|cause, _| !(run.history.profile.is_poller && cause.needs_ticks()));
    causes
}

/// Which of `all_causes` to remove first: a wrong release, or else one of the worst harm. The remedy for a skipped tick
/// would not help against a double payment in the same run.
pub(super) fn first_to_remove(
    run: &JudgedRun,
    findings: &[TickFinding],
    all_causes: &BTreeMap<FailureCause, String>,
) -> Option<FailureCause> {
    let worst_findings = findings.chunk_by(|one, other| one.kind.outcome() == other.kind.outcome()).next()?;
    let causes_of_worst = find_all(run, worst_findings);
    // The ticks that a lock skips during a long job matter less than the end of that lock.
    if run.overlapping_ticks().is_some() && causes_of_worst.keys().eq([&FailureCause::NotMadeUp]) {
        return all_causes.keys().copied().find(|cause| *cause != FailureCause::NotMadeUp);
    }
    let is_relevant = |cause: &FailureCause| {
        causes_of_worst.contains_key(cause) || cause.is_wrong_release() || *cause == FailureCause::CurrentTime
    };
    // One run cannot show whether its fault began endless repeats, let alone how.
    all_causes.keys().copied().find(is_relevant).filter(|cause| *cause != FailureCause::EndlessRepeats)
}
