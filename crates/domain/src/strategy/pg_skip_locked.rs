//! `pg-skip-locked`: a table as a queue. Every replica inserts a row for the slot, and the primary key prevents
//! duplicates. Then each replica locks the oldest due row that is still unlocked, in a transaction that stays open
//! during the work. The commit marks the row as `done`. The transaction has the same idle limit as under `pg-row-lock`.

use super::recipe::transitions;
use super::{Anchor, EpochSource, LockAt, LockScope, StrategyInfo, Variant, epochs};
use crate::ids::{CommandName, Endpoint};

pub const LIMIT_IN_SUBQUERY: &str = "limit-in-subquery";
pub const READS_BEFORE_LOCK: &str = "reads-before-lock";

/// Inserts the slot's row. Checks for the row first, because `on conflict` alone would wait for a transaction that is
/// working on the row.
pub const ENSURE: &str = "\
insert into slot_jobs (slot, schedule, fire_ms)
select $1::text, $2::text, $3::bigint
 where not exists (select from slot_jobs where slot = $1::text)
on conflict (slot) do nothing";
pub const BEGIN: &str = "begin isolation level read committed";
pub const ACQUIRE: &str = "\
update slot_jobs set state = 'done'
 where slot = (select slot from slot_jobs
                where schedule = $1::text and state = 'due'
                order by fire_ms limit 1 for update skip locked)
returning slot";
/// Checks that the connection is alive, which means that the transaction is still open.
pub const CONFIRM: &str = "select 1";
pub const COMMIT: &str = "commit";
pub const ROLLBACK: &str = "rollback";

pub const ACQUIRE_IN_SUBQUERY: &str = "\
update slot_jobs set state = 'done'
 where slot in (select slot from slot_jobs
                 where schedule = $1::text and state = 'due'
                 order by fire_ms limit 1 for update skip locked)
returning slot";
pub const LOOK: &str =
    "select slot from slot_jobs where schedule = $1::text and state = 'due' order by fire_ms limit 1";
pub const ACQUIRE_CHOSEN: &str = "\
update slot_jobs set state = 'done'
 where slot = (select slot from slot_jobs where slot = $1::text for update skip locked)
returning slot";

pub const INFO: StrategyInfo = StrategyInfo {
    name: "pg-skip-locked",
    text: "A table as a queue: each replica takes the oldest due row with FOR UPDATE SKIP LOCKED, and commits it as \
           done after the work. If the transaction is not committed, the tick is due again.",
    variants: &[
        Variant::broken(
            LIMIT_IN_SUBQUERY,
            "The update selects its row with IN (subquery) instead of = (subquery). This variant forces a query \
             plan that repeats the LIMIT 1 subquery for each row: all due ticks are marked as done, but the job \
             runs for only one of them.",
        )
        .with_commands(&[(CommandName::Acquire, ACQUIRE_IN_SUBQUERY)]),
        Variant::broken(
            READS_BEFORE_LOCK,
            "The tick is chosen first and locked afterwards, without checking its state again: a tick that \
             was finished in between runs again.",
        )
        .with_commands(&[(CommandName::Look, LOOK), (CommandName::Acquire, ACQUIRE_CHOSEN)]),
    ],
    scope: LockScope::Slot,
    has_lease: false,
    epochs: EpochSource::Minted,
    lock_at: LockAt::JobRow,
    uses: &[Endpoint::Postgres],
    transitions: transitions!(session, "a due row is locked", "no due row is free"),
    commands: &[
        (CommandName::Ensure, ENSURE),
        (CommandName::Begin, BEGIN),
        (CommandName::Acquire, ACQUIRE),
        (CommandName::Confirm, CONFIRM),
        (CommandName::Release, COMMIT),
        (CommandName::Rollback, ROLLBACK),
        (CommandName::Mint, epochs::MINT),
        (CommandName::Publish, epochs::PUBLISH),
    ],
    short_commands: &[(CommandName::Acquire, "UPDATE slot_jobs SET state = 'done' WHERE … FOR UPDATE SKIP LOCKED) …")],
    listings: &[(
        None,
        &[
            (Anchor::Acquire, "var tx = jobs.lockNextDue();"),
            (Anchor::Skip, "if (tx == null) return;"),
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Check, "if (tx.isAlive())"),
            (Anchor::Pay, "  bank.pay(total);"),
            (Anchor::Release, "tx.commit();"),
        ],
    )],
};
