//! What a mark says, as values. `words` puts them into English when the timeline is drawn.

use domain::action::StoreError;
use domain::event::{Fault, LoggedWhy};
use domain::ids::Endpoint;
use domain::promise::Promise;
use domain::setup::StrategyName;
use serde::{Deserialize, Serialize};

use crate::{ClaimState, TickName, WorkloadKind};

/// A length is `None` while its bar lasts, or if it is too short to name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Label {
    /// The item keeps the label of its earlier marks, if they have one.
    #[default]
    Unchanged,
    Remark(Remark),

    // The top lane.
    Tick(TickName),
    Unpaid(TickName),
    /// No replica of an application has begun the tick.
    LeftOut(TickName),
    /// One tick speaks for so many that a lock has kept out.
    SkippedTicks(u64),
    Overlap(usize),
    NewLock(StrategyName),
    ClockSet {
        time_ms: i64,
        is_back: bool,
    },
    Slept(u64),
    Breach(Promise),
    /// A learner's move: its number from 1, its replica, and the text of its button.
    Move(usize, Option<String>, String),

    // A replica's lane.
    Job {
        workload: WorkloadKind,
        is_retry: bool,
        ms: Option<u64>,
    },
    Wait(WaitFor, Option<u64>),
    Pause(Option<PlaceInJob>, Option<u64>),
    Down(Option<u64>),
    TickLate(u64),
    TimerLate(u64),
    Skip(SkipKind, LoggedWhy),
    /// An acquire has said no, although the store has no lock.
    SkipWhileFree(SkipKind),
    SkipWhileClaimed(SkipKind),
    Paid(PaymentLabel),
    /// The bank has refused a payment, with this fencing token if it is shown.
    Refused(Refusal, Option<u64>),
    /// The job ends without its payment, or without the bank's answer if it has sent one.
    GivesUp {
        reason: StopReason,
        has_sent: bool,
    },
    Stuck(Request),
    ErrorReply(StoreName, StoreError),
    /// A request of a user's lock arrives late. The text is its first word.
    LateCommand(String),
    /// A call to a user's lock has returned. `lock` is set if it is not the one that the timeline follows.
    Call {
        name: String,
        lock: Option<String>,
        reply: String,
    },

    // The lock's lane.
    Hold(HoldLabel),
    HoldEnd(HoldEnd),
    ExtendedBy(String),
    RowStays(ClaimState),
    Fault(FaultLabel),
    ClockJump(StoreName, i64),
    OutsideCommand(StoreName),
}

/// The labels that have no values.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Remark {
    NewSetup,
    TimersStop,
    TimersStart,
    SameTickLater,
    WithoutLock,
    FindsDoneMark,
    WritesDoneMark,
    NoAnswer,
    NoAnswerNoDoneMark,
    RepeatIgnored,
    CleansUp,
    ReleasesUnused,
    Renewed,
    KeptForMinimum,
    Crashes,
    Exits,
    Joins,
    UpAgain,
    AskedToShutDown,
    AskedToLeave,
    Cancelled,
    SessionsEnded,
    ScriptsLost,
    KeysLost,
    ConnectionsReset,
    LongJob,
    PaymentLost,
    BankFailsBeforePaying,
    BankFailsAfterPaying,
    AdapterFails,
    CallsRelease,
    CancelsCall,
    ToldOfLoss,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WaitFor {
    Lock,
    /// One more heartbeat from the silent owner of a claim.
    Heartbeat,
    HeartbeatInRetry,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PlaceInJob {
    Asking,
    BeforeCheck,
    AfterCheck,
    BeforePaying,
    BeforeRelease,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum SkipKind {
    AtOnce,
    AfterWaiting,
    InRetry,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
pub enum StopReason {
    #[strum(to_string = "its lease is over")]
    LeaseOver,
    #[strum(to_string = "its time is up")]
    TimeUp,
    #[strum(to_string = "it has lost the lock")]
    LockLost,
    #[strum(to_string = "the job fails")]
    JobFails,
    #[strum(to_string = "cancelled")]
    Cancelled,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum Request {
    Payment,
    Renewal,
    Release,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Refusal {
    TooOld,
    NotCurrent,
    Unchecked,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PaymentLabel {
    pub tick: PaidTick,
    pub is_again: bool,
    pub fencing_token: Option<u64>,
    /// How long the payment was on its way.
    pub transit_ms: Option<u64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PaidTick {
    /// The latest tick, where no other could be meant.
    Obvious,
    Latest(TickName),
    Earlier(TickName),
    NotShown,
}

/// A hold is the time for which one replica has a lock.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct HoldLabel {
    /// `None` if the lab cannot tell whose token the store has.
    pub holder: Option<String>,
    pub form: LockForm,
    pub claim: Option<ClaimState>,
    /// The most nodes that have had the holder's key, and the number of nodes.
    pub votes: Option<(usize, u8)>,
    /// The length of the lease. `None` if it has none, or began before the timeline.
    pub lease_ms: Option<u64>,
    /// The length that is left of the lease, if somebody has shortened it.
    pub shortened_lease_ms: Option<u64>,
    pub has_no_expiry: bool,
    /// After how long Postgres ends the holder's session if it is idle.
    pub idle_limit_ms: Option<u64>,
    pub fencing_token: Option<u64>,
    pub renewals: usize,
    pub is_released: bool,
}

/// What a lock is in its store.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum LockForm {
    #[default]
    Lock,
    /// The lab cannot read it.
    Hidden,
    Claim,
    #[strum(to_string = "row lock")]
    RowLock,
    #[strum(to_string = "advisory lock")]
    Advisory,
    #[strum(to_string = "queue entry")]
    QueueEntry,
    Key,
    Keys,
    Lease,
}

/// Why a hold has ended. The names are those of replicas.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum HoldEnd {
    Released,
    GivenBack,
    Expired,
    /// A released lock was kept for its minimum time, and that is over.
    MinimumOver,
    OwnerSilent(String),
    TakenOver,
    PassesTo(String),
    FreedBy(String),
    OverwrittenBy(String),
    Lost(StoreFault),
    MajorityLost(StoreFault),
    SessionEnded,
    Gone,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, strum::Display)]
#[strum(serialize_all = "lowercase")]
pub enum StoreFault {
    Outage,
    Restart,
    Failover,
    #[strum(to_string = "clock jump")]
    ClockJump,
}

/// A fault that lasts. Faults of one kind on several links of a replica share a label.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultLabel {
    pub fault: Fault,
    /// The stores that it strikes, or the far ends of its links.
    pub targets: Vec<StoreName>,
    /// How many stores the lock has.
    pub store_count: usize,
    pub loss: Option<DataLoss>,
    pub has_ended: bool,
    pub ms: Option<u64>,
}

/// What a store forgets in a crash.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum DataLoss {
    AllKeys,
    KeyOf(String),
}

/// A store or the bank. A Redis that is one of several goes by its number.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StoreName {
    Node(u8),
    Other(Endpoint),
}
