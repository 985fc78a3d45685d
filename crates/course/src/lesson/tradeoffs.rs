//! The texts of the screen that compares the lesson's five locks with each other, and with none. Its outcomes come from the failure matrix.

use domain::incident::Incident;

pub struct LockTradeoffs {
    pub strategy: &'static str,
    pub needs: &'static str,
    pub costs: &'static str,
    pub used_by: &'static str,
    /// What a good outcome depends on, where it would promise too much by itself, or why a bad one came about.
    pub caveats: &'static [(Incident, &'static str)],
    /// The conditions that come first if B asks again.
    pub retry_caveats: &'static [(Incident, &'static str)],
}

/// A question that the table raises.
pub struct TradeoffNote {
    pub question: &'static str,
    pub answer: &'static str,
}

/// Together, these tell each lock from every other.
pub const INCIDENTS: [Incident; 8] = [
    Incident::WakeTogether,
    Incident::LateTimer,
    Incident::CrashBeforePaying,
    Incident::CrashAfterPaying,
    Incident::LongPause,
    Incident::NetworkPartition,
    Incident::StoreRestarts,
    Incident::StoreFailsOver,
];

/// The column that the table points at.
pub const KEY_INCIDENT: Incident = Incident::NetworkPartition;

/// The cells that the learner predicts before the table fills, in the order of the lesson's questions.
pub const GUESSED_CELLS: [(&str, Incident); 3] = [
    ("pg-lease", Incident::StoreRestarts),
    ("pg-claim", Incident::CrashBeforePaying),
    ("redlock", Incident::NetworkPartition),
];

pub const WITH_RETRY: &str = "Look at the partition: every lease lets B in and pays twice, and the row lock keeps B out, even if A is dead, until its limit.";
pub const WITHOUT_RETRY: &str =
    "This is the job from step 1 plus a lock. It pays twice less often, and loses ticks instead.";
pub const CAPTION: &str = "Unlike in its scene, the row lock here ends after 30 idle minutes. In a failover, the \
    store’s standby takes over without knowing about A’s lock. Dashed outcomes have a caveat.";
/// Stands below an outcome that is good without Retry, and bad with it.
pub const NOBODY_ASKED: &str = "nobody retries";

const ONE_NODE_CAVEAT: &str = "only 1 of 5 fails";

pub const LOCKS: [LockTradeoffs; 6] = [
    LockTradeoffs {
        strategy: "none",
        needs: "Nothing",
        costs: "Every replica runs every tick.",
        used_by: "Plain @Scheduled",
        caveats: &[(Incident::CrashBeforePaying, "B runs anyway")],
        retry_caveats: &[],
    },
    LockTradeoffs {
        strategy: "pg-lease",
        needs: "One committed row per job",
        costs: "After a crash, everybody waits out the lease.",
        used_by: "ShedLock on SQL, and similarly Kubernetes.",
        caveats: &[(Incident::LateTimer, "released at once")],
        retry_caveats: &[],
    },
    LockTradeoffs {
        strategy: "pg-claim",
        needs: "One committed row per tick",
        costs: "A crash can lose a tick until somebody checks.",
        used_by: "db-scheduler, but it reruns crashed jobs.",
        caveats: &[(Incident::NetworkPartition, "A can’t write “sending”")],
        retry_caveats: &[
            (Incident::CrashBeforePaying, "A had written “sending”"),
            (Incident::NetworkPartition, "never, if A dies in “sending”"),
        ],
    },
    LockTradeoffs {
        strategy: "pg-row-lock",
        needs: "An open transaction",
        costs: "It ties up a connection, and blocks for hours without a time limit.",
        used_by: "Quartz and Airflow, but only while scheduling.",
        caveats: &[(Incident::StoreRestarts, "transaction lost"), (Incident::NetworkPartition, "if A survives")],
        retry_caveats: &[(Incident::LongPause, "if within its limit")],
    },
    LockTradeoffs {
        strategy: "redis-set-nx",
        needs: "One Redis key per job",
        costs: "After a crash, everybody waits out the lease.",
        used_by: "ShedLock on Redis. Sidekiq’s unique jobs are similar.",
        caveats: &[],
        retry_caveats: &[],
    },
    LockTradeoffs {
        strategy: "redlock",
        needs: "Five independent Redis nodes",
        costs: "The same wait, and five times the commands.",
        used_by: "Redisson, which has deprecated it.",
        caveats: &[(Incident::StoreRestarts, ONE_NODE_CAVEAT), (Incident::StoreFailsOver, ONE_NODE_CAVEAT)],
        retry_caveats: &[],
    },
];

pub const NOTES: [TradeoffNote; 4] = [
    TradeoffNote {
        question: "Must every tick be paid?",
        answer: "Take the database lease with Retry, and a key that makes the bank ignore its repeats.",
    },
    TradeoffNote {
        question: "No key, as with mails, and a duplicate is worse than a miss?",
        answer: "Take the claim, which pays twice only in a failover.",
    },
    TradeoffNote {
        question: "Can your job tolerate a rare miss or repeat?",
        answer: "Take the database lease without Retry. That is plain ShedLock.",
    },
    TradeoffNote {
        question: "Does it work through rows, such as invoices or an outbox?",
        answer: "Don’t lock the job. Claim each row.",
    },
];
