//! The texts of the screen that compares the lesson's five locks. Its outcomes come from the failure matrix.

use domain::incident::Incident;

pub struct Lock {
    pub strategy: &'static str,
    pub needs: &'static str,
    pub costs: &'static str,
    pub used_by: &'static str,
    /// What a good outcome depends on, where it would promise too much by itself.
    pub caveats: &'static [(Incident, &'static str)],
    /// Further conditions, which matter only if B asks again.
    pub retry_caveats: &'static [(Incident, &'static str)],
}

/// A question that the table raises. Its answer has code between backticks.
pub struct Note {
    pub question: &'static str,
    pub answer: &'static str,
}

/// Together, these tell each lock from every other.
pub const INCIDENTS: [Incident; 7] = [
    Incident::LateTimer,
    Incident::LongPause,
    Incident::CrashBeforePaying,
    Incident::CrashAfterPaying,
    Incident::NetworkPartition,
    Incident::StoreRestarts,
    Incident::StoreFailsOver,
];

pub const WITH_RETRY: &str = "B asks again for an unfinished tick. That’s your own retry, which ShedLock lacks.";
pub const WITHOUT_RETRY: &str = "Nobody asked again after being turned away, as with ShedLock alone.";
pub const CAPTION: &str = "The bank checks nothing. In a failover, a standby without the latest writes takes over. A dashed \
    outcome has a condition.";

pub const LOCKS: [Lock; 5] = [
    Lock {
        strategy: "pg-lease",
        needs: "One committed row per job",
        costs: "After a crash, everybody waits out the lease.",
        used_by: "ShedLock on SQL. Kubernetes’ leases are similar.",
        caveats: &[],
        retry_caveats: &[],
    },
    Lock {
        strategy: "pg-claim",
        needs: "One committed row per tick",
        costs: "After a crash, somebody may have to ask the bank.",
        used_by: "db-scheduler, but it reruns crashed jobs.",
        caveats: &[],
        retry_caveats: &[(Incident::NetworkPartition, "unless A dies in “sending”")],
    },
    Lock {
        strategy: "pg-row-lock",
        needs: "An open transaction",
        costs: "Each running job ties up a connection.",
        used_by: "Quartz and Airflow, but only while scheduling.",
        caveats: &[],
        retry_caveats: &[
            (Incident::LongPause, "if within its limit"),
            (Incident::NetworkPartition, "if A and its session live"),
        ],
    },
    Lock {
        strategy: "redis-set-nx",
        needs: "One Redis key per job",
        costs: "After a crash, everybody waits out the lease.",
        used_by: "ShedLock on Redis. Sidekiq’s unique jobs are similar.",
        caveats: &[],
        retry_caveats: &[],
    },
    Lock {
        strategy: "redlock",
        needs: "Five independent Redis nodes",
        costs: "It’s the same wait, and five times the commands.",
        used_by: "Redisson, which has deprecated it.",
        caveats: &[
            (Incident::StoreRestarts, "if A had 4 or 5 nodes"),
            (Incident::StoreFailsOver, "if A had 4 or 5 nodes"),
        ],
        retry_caveats: &[],
    },
];

pub const NOTES: [Note; 2] = [
    Note {
        question: "Database lease or Redis key?",
        answer: "Only the database lease survives a restart. `appendfsync always` would save the key, but slow every write.",
    },
    Note {
        question: "And the row lock?",
        answer: "A silent holder can block it for hours. With a time limit it’s a lease again, and can pay twice.",
    },
];
