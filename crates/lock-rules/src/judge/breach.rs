//! What the checker finds: how a promise was broken, by which call, and how certain that is.

use domain::action::Request;
use domain::promise::Promise;

use crate::transcript::LockCall;

/// The way in which a promise was broken. If two happen at the same moment, the one that is listed first explains the
/// other.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum LockSymptom {
    /// A renewal answered "held" after another replica had got the lock.
    RenewsLostLock,
    /// Another replica got the lock within the lease that a renewal had confirmed.
    RenewalDoesNotLast,
    /// A slow call reported a deadline that lay beyond its real lease.
    LateDeadline,
    ExpiredOnArrival,
    /// The library's own renewals came too late on a link that was only a little slow.
    RenewalsFallBehind,
    /// A library that renews by itself did not report a loss, although its link had long been healthy.
    SilentLoss,
    /// It did not report a loss for as long as a fault kept it from the store.
    SilentDuringFault,
    OverwritesOthersLock,
    FreesOthersLock,
    ExtendsOthersLease,
    /// A failing renewal gave the lock away before it had told its caller.
    FailedRenewalFreesLock,
    TwoHolders,
    SendsAfterRelease,
    /// A holder sent far more requests than renewing needs.
    Floods,
    ReportsLossAfterRelease,
    /// The lock was not free after a release.
    NotReleased,
    /// The lock was not free one lease after its holder had died or given up.
    DoesNotExpire,
    /// A library kept the lock alive after a call had failed.
    KeptAfterFailure,
    MissesWakeUp,
    ExceedsWaitLimit,
    /// A call outlasted its limit, because Postgres made it wait for a replica that was held up.
    WaitsInStore,
    /// Redis had forgotten its scripts, and the library did not load them again.
    MissesScripts,
    RefusedWhileFree,
    Hangs,
    Crashes,
    /// An undisturbed waiter gave up long before its limit.
    GivesUpEarly,
    /// Without any fault, a holder was told within its lease that the lock is gone.
    ReportsHeldLockAsLost,
    /// A release answered `true` after another replica had got the lock.
    ReleasesLostLock,
    /// A release repeated a request that the store had run, and then answered `false` within the lease.
    ReportsOwnReleaseAsLoss,
}

/// What a breach can do to a job, the worst first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum BreachHarm {
    RunsTwice,
    DoesNotRun,
    RunsLate,
    /// The job runs as it should, but there are wrong reports or needless requests.
    Noise,
}

/// The operation of a lock that has the bug. Renewals by the library itself count as `Renew`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum LockOperation {
    Acquire,
    Renew,
    Release,
}

/// How certain a breach is, the most certain first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Certainty {
    /// The order of events proves it. No delay of any process explains it away.
    ProvedByOrder,
    /// It depends on a time limit, and the machine was fast enough at that time.
    TimeLimit,
    /// It depends on a time limit, and the machine was too slow at that time.
    SlowMachine,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Breach {
    pub symptom: LockSymptom,
    pub operation: LockOperation,
    /// The replica whose lock misbehaved.
    pub replica: String,
    /// The replica that suffered from it. If there is none, the same as `replica`.
    pub other: String,
    /// When the events that lead to the breach begin.
    pub from_us: u64,
    pub at_us: u64,
    /// The event that shows it.
    pub seq: u64,
    pub lock: String,
    pub certainty: Certainty,
    /// The event that began the call which is to blame.
    pub(crate) blamed_seq: u64,
}

impl LockSymptom {
    pub fn harm(self) -> BreachHarm {
        match (self.promise(), self) {
            (_, LockSymptom::ReleasesLostLock | LockSymptom::ReportsOwnReleaseAsLoss) | (Promise::Quiet, _) => {
                BreachHarm::Noise
            }
            (
                _,
                LockSymptom::ReportsHeldLockAsLost | LockSymptom::ExpiredOnArrival | LockSymptom::ExtendsOthersLease,
            )
            | (Promise::Freed | Promise::Recovers, _) => BreachHarm::DoesNotRun,
            (Promise::OneHolder | Promise::HandsOff | Promise::Truthful, _) => BreachHarm::RunsTwice,
            (Promise::WakesUp, _) => BreachHarm::RunsLate,
        }
    }

    pub fn promise(self) -> Promise {
        match self {
            LockSymptom::TwoHolders | LockSymptom::FailedRenewalFreesLock => Promise::OneHolder,
            LockSymptom::OverwritesOthersLock | LockSymptom::FreesOthersLock | LockSymptom::ExtendsOthersLease => {
                Promise::HandsOff
            }
            LockSymptom::RenewsLostLock
            | LockSymptom::RenewalDoesNotLast
            | LockSymptom::LateDeadline
            | LockSymptom::ExpiredOnArrival
            | LockSymptom::RenewalsFallBehind
            | LockSymptom::SilentLoss
            | LockSymptom::SilentDuringFault
            | LockSymptom::ReportsHeldLockAsLost
            | LockSymptom::ReportsOwnReleaseAsLoss
            | LockSymptom::ReleasesLostLock => Promise::Truthful,
            LockSymptom::NotReleased | LockSymptom::DoesNotExpire | LockSymptom::KeptAfterFailure => Promise::Freed,
            LockSymptom::SendsAfterRelease | LockSymptom::Floods | LockSymptom::ReportsLossAfterRelease => {
                Promise::Quiet
            }
            LockSymptom::MissesWakeUp
            | LockSymptom::ExceedsWaitLimit
            | LockSymptom::WaitsInStore
            | LockSymptom::GivesUpEarly => Promise::WakesUp,
            LockSymptom::MissesScripts | LockSymptom::RefusedWhileFree | LockSymptom::Hangs | LockSymptom::Crashes => {
                Promise::Recovers
            }
        }
    }
}

impl LockOperation {
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub(crate) fn of(call: &LockCall) -> LockOperation {
        match call.request {
            Request::Acquire { .. } => LockOperation::Acquire,
            Request::Renew { .. } => LockOperation::Renew,
            Request::Release | Request::Cancel => LockOperation::Release,
        }
    }
}

impl Breach {
    /// Equal for breaches that have the same cause. A client that does not recover does so in every call.
    pub fn cause(&self) -> (Promise, Option<LockOperation>) {
        let promise = self.symptom.promise();
        (promise, Some(self.operation).filter(|_| promise != Promise::Recovers))
    }

    pub fn is_proved(&self) -> bool {
        self.certainty == Certainty::ProvedByOrder
    }

    /// Whether the breach counts, which it does not if a slow machine can explain it.
    pub fn is_conclusive(&self) -> bool {
        self.certainty != Certainty::SlowMachine
    }

    pub(super) fn proved_if(self, is_proved: bool) -> Breach {
        Breach { certainty: if is_proved { Certainty::ProvedByOrder } else { Certainty::TimeLimit }, ..self }
    }

    /// A breach by `call`, which shows in the answer to `shown_by`.
    pub(super) fn new(symptom: LockSymptom, call: &LockCall, shown_by: &LockCall) -> Breach {
        Breach {
            symptom,
            operation: LockOperation::of(call),
            replica: call.replica.clone(),
            other: shown_by.replica.clone(),
            from_us: call.sent_us.min(shown_by.sent_us),
            at_us: shown_by.end_us(),
            seq: shown_by.answer.as_ref().map_or(shown_by.seq, |answer| answer.seq),
            lock: shown_by.lock.clone(),
            certainty: Certainty::TimeLimit,
            blamed_seq: call.seq,
        }
    }
}
