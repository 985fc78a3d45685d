//! The SQL of `pg-lease` and its variants. A row whose token is null is free. A row whose `expires_at` has passed is
//! expired.

/// Takes the lock if it is free or has expired, and increments the epoch. If the statement blocks on another
/// transaction, it sees that transaction's changes afterwards.
///
/// The update reads the clock again, because the times in `excluded` were computed before blocking. The insert cannot
/// do that. So if it blocks on a concurrent insert that rolls back, its lease is shortened by the wait. This is safe:
/// the holder measures its lease from when it sent the statement, which is even earlier.
macro_rules! acquire {
    (now: $now:literal, extra_condition: $extra_condition:literal) => {
        concat!(
            "with granted as (\n",
            "  insert into locks as held (name, token, owner, granted_at, expires_at)\n",
            "  values ($1::text, $2::text, $3::text, ",
            $now,
            ",\n",
            "          ",
            $now,
            " + $4::bigint * interval '1 millisecond')\n",
            "  on conflict (name) do update\n",
            "     set token = excluded.token,\n",
            "         owner = excluded.owner,\n",
            "         granted_at = ",
            $now,
            ",\n",
            "         expires_at = ",
            $now,
            " + $4::bigint * interval '1 millisecond'\n",
            "   where held.token is null\n",
            "      or held.expires_at <= ",
            $now,
            $extra_condition,
            "\n",
            "  returning name\n",
            ")\n",
            "insert into lock_epochs as published (name, epoch)\n",
            "select name, 1 from granted\n",
            "on conflict (name) do update\n",
            "   set epoch = published.epoch + 1\n",
            "returning epoch"
        )
    };
}

/// Extends the lease, unless it has expired. Another replica may take an expired lock at any time.
///
/// The statement may have to wait for another transaction's row lock. If that transaction leaves the row unchanged,
/// Postgres computes the expiry from the time before the wait, so the lease ends early. This is safe, because the
/// holder measures its lease from an even earlier time: when it sent the statement.
macro_rules! renew {
    (now: $now:literal, lease: $lease:literal, owner_check: $owner_check:literal) => {
        concat!(
            "update locks\n",
            "   set expires_at = ",
            $now,
            " + ",
            $lease,
            "::bigint * interval '1 millisecond'\n",
            " where name = $1::text\n",
            $owner_check,
            "   and expires_at > ",
            $now
        )
    };
}

/// Releases the lock, but only if this replica still holds it. Changes no row if another replica has taken the lock, or
/// if the lease has expired.
macro_rules! release {
    (now: $now:literal, owner_check: $owner_check:literal) => {
        concat!(
            "update locks\n",
            "   set token = null,\n",
            "       expires_at = ",
            $now,
            "\n",
            " where name = $1::text\n",
            $owner_check,
            "   and expires_at > ",
            $now
        )
    };
}

pub const ACQUIRE_REENTRANT: &str =
    acquire!(now: "clock_timestamp()", extra_condition: "\n      or held.token = excluded.token");
pub const ACQUIRE: &str = acquire!(now: "clock_timestamp()", extra_condition: "");
pub const ACQUIRE_REPLICA: &str = acquire!(now: "$5::timestamptz", extra_condition: "");
pub const RENEW: &str = renew!(now: "clock_timestamp()", lease: "$3", owner_check: "   and token = $2::text\n");
pub const RENEW_REPLICA: &str = renew!(now: "$4::timestamptz", lease: "$3", owner_check: "   and token = $2::text\n");
pub const RENEW_ANY: &str = renew!(now: "clock_timestamp()", lease: "$2", owner_check: "");
pub const RELEASE: &str = release!(now: "clock_timestamp()", owner_check: "   and token = $2::text\n");
pub const RELEASE_REPLICA: &str = release!(now: "$3::timestamptz", owner_check: "   and token = $2::text\n");
pub const RELEASE_ANY: &str = release!(now: "clock_timestamp()", owner_check: "");

// These statements simulate a column without a time zone: sessions in different zones disagree about the expiry time.
pub const ACQUIRE_ZONE_LESS: &str =
    acquire!(now: "(clock_timestamp()::timestamp at time zone 'UTC')", extra_condition: "");
pub const RENEW_ZONE_LESS: &str = renew!(
    now: "(clock_timestamp()::timestamp at time zone 'UTC')",
    lease: "$3",
    owner_check: "   and token = $2::text\n"
);
pub const RELEASE_ZONE_LESS: &str =
    release!(now: "(clock_timestamp()::timestamp at time zone 'UTC')", owner_check: "   and token = $2::text\n");

// Statements for the variants `host-token` and `no-owner-check`, used when the replica's clock measures the lease.
pub const ACQUIRE_REENTRANT_REPLICA: &str =
    acquire!(now: "$5::timestamptz", extra_condition: "\n      or held.token = excluded.token");
pub const RENEW_ANY_REPLICA: &str = renew!(now: "$3::timestamptz", lease: "$2", owner_check: "");
pub const RELEASE_ANY_REPLICA: &str = release!(now: "$2::timestamptz", owner_check: "");
