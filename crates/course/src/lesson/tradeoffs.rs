//! The texts of the screen that compares the lesson's five locks. Its outcomes come from the failure matrix.

use domain::incident::Incident;

pub struct Lock {
    pub strategy: &'static str,
    pub needs: &'static str,
    pub costs: &'static str,
    pub used_by: &'static str,
    /// What a good outcome depends on, where it would promise too much by itself.
    pub caveats: &'static [(Incident, &'static str)],
}

/// A question that the table raises. Its answer has code between backticks.
pub struct Note {
    pub question: &'static str,
    pub answer: &'static str,
}

/// Together, these tell each lock from every other.
pub const INCIDENTS: [Incident; 5] = [
    Incident::CrashBeforePaying,
    Incident::CrashAfterPaying,
    Incident::NetworkPartition,
    Incident::StoreRestarts,
    Incident::StoreFailsOver,
];

pub const CAPTION: &str = "Retry is on, and the bank checks nothing. In the partition, A still pays. In a failover, a \
    standby takes over that lacks the latest writes. Each outcome opens in the matrix.";

pub const LOCKS: [Lock; 5] = [
    Lock {
        strategy: "pg-lease",
        needs: "One committed row per job",
        costs: "After a crash, everybody waits out the lease.",
        used_by: "ShedLock on SQL. Kubernetes’ leases are similar.",
        caveats: &[],
    },
    Lock {
        strategy: "pg-claim",
        needs: "One committed row per tick",
        costs: "After a crash, somebody may have to ask the bank.",
        used_by: "db-scheduler, but it reruns crashed jobs.",
        caveats: &[],
    },
    Lock {
        strategy: "pg-row-lock",
        needs: "An open transaction",
        costs: "Each running job ties up a connection.",
        used_by: "Quartz and Airflow, but only while scheduling.",
        caveats: &[(Incident::NetworkPartition, "stuck if A dies")],
    },
    Lock {
        strategy: "redis-set-nx",
        needs: "One Redis key per job",
        costs: "After a crash, everybody waits out the lease.",
        used_by: "ShedLock on Redis. Sidekiq’s unique jobs are similar.",
        caveats: &[],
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
    },
];

pub const NOTES: [Note; 2] = [
    Note {
        question: "Database lease or Redis key?",
        answer: "Both expire, but only the database lease survives a restart, because our Redis keeps nothing on \
                 disk. An append-only file with `appendfsync always` would save the key, but slow every write.",
    },
    Note {
        question: "And a row lock in a partition?",
        answer: "Postgres can’t tell whether A is dead, so by default it keeps the lock for hours. That’s safe, but \
                 nobody takes over. With a time limit, it’s a lease again, and can pay twice.",
    },
];
