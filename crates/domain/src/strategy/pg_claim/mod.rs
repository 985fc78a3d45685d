//! `pg-claim`: an optimistic claim per slot. A replica reads the slot's row and claims it with a compare-and-set on the
//! row's version. Replicas never wait for each other.
//!
//! Heartbeats keep a claim alive. Another replica takes over ("rescues") a claim only after seeing an overdue heartbeat
//! twice, one heartbeat interval apart. After a store outage every heartbeat is overdue, and this delay lets live
//! holders send a new one.
//!
//! Before sending the effect, the replica writes the slot's idempotency key (state `sending`). If the replica then
//! dies, the effect may have arrived, so the slot ends as `doubtful` and never runs again. Each claim and rescue
//! increments the row's version, which is also the epoch. The holder's later updates all check that version.

use super::{Anchor, Commands, EpochSource, LockAt, LockScope, StrategyInfo, Variant};
use crate::ids::{CommandName, Endpoint};

pub mod sql;

pub const CLAIMS_BY_ID: &str = "claims-by-id";
pub const RESCUES_LIVE: &str = "rescues-live";
pub const UNCHECKED_COMPLETE: &str = "unchecked-complete";
pub const EFFECT_BEFORE_KEY: &str = "effect-before-key";

pub const COMMANDS: Commands = &[
    (CommandName::Look, sql::LOOK),
    (CommandName::Acquire, sql::CLAIM),
    (CommandName::Rescue, sql::RESCUE),
    (CommandName::Renew, sql::RENEW),
    (CommandName::Key, sql::KEY),
    (CommandName::Complete, sql::COMPLETE),
    (CommandName::Release, sql::RELEASE),
];

pub const INFO: StrategyInfo = StrategyInfo {
    name: "pg-claim",
    text: "One row per tick, claimed by a compare-and-set on its version. A heartbeat keeps the claim alive. If the \
           heartbeat stops, another replica takes the claim over with a higher fencing token.",
    variants: &[
        Variant::broken(
            CLAIMS_BY_ID,
            "The claim checks neither the row's version nor its state: if two replicas both see that the tick \
             is due, both claim it.",
        )
        .with_commands(&[(CommandName::Acquire, sql::CLAIM_BY_ID)]),
        Variant::broken(
            RESCUES_LIVE,
            "A claim is taken over as soon as its heartbeat is overdue. So after an outage of the \
             store, jobs that are still running are started a second time.",
        ),
        Variant::broken(
            UNCHECKED_COMPLETE,
            "Completing a tick does not check the owner: a replica whose claim was taken over also completes \
             the tick, so it is completed twice.",
        )
        .with_commands(&[(CommandName::Complete, sql::COMPLETE_ANY)]),
        Variant::broken(
            EFFECT_BEFORE_KEY,
            "The row is not marked before the payment is sent: if the replica dies after sending it, the \
             tick looks as if nothing had been done, and runs again.",
        )
        .with_commands(&[(CommandName::Complete, sql::COMPLETE_WITHOUT_KEY)]),
        super::SYNC_STANDBY,
    ],
    scope: LockScope::Slot,
    has_lease: true,
    epochs: EpochSource::Granted,
    lock_at: LockAt::SlotRow,
    uses: &[Endpoint::Postgres],
    transitions: &[
        ("idle", "slot due", "looking"),
        ("looking", "slot is free, or its holder seems dead", "acquiring"),
        ("looking", "another replica has the slot, or the read failed", "waiting"),
        ("looking", "slot not claimable, the read failed, or attempt cancelled", "idle"),
        ("waiting", "time to look again", "looking"),
        ("waiting", "cancelled", "idle"),
        ("acquiring", "claimed in time", "entering"),
        ("acquiring", "another replica claimed it first: check again later", "waiting"),
        ("acquiring", "no answer", "looking it up"),
        ("acquiring", "claimed too late, or attempt cancelled", "releasing"),
        ("acquiring", "claim failed, or the slot must not run again", "idle"),
        ("looking it up", "own claim found in time", "entering"),
        ("looking it up", "own claim expired, or attempt cancelled", "releasing"),
        ("looking it up", "own claim not confirmed", "idle"),
        ("entering", "entered", "working"),
        ("entering", "entered, though cancelled", "stopping"),
        ("entering", "grant expired, or attempt cancelled", "releasing"),
        ("working", "work done", "keying"),
        ("working", "work done (broken variant: no idempotency key)", "effecting"),
        ("working", "grant expired, or attempt cancelled", "stopping"),
        ("working", "handler failed", "leaving"),
        ("stopping", "handler stopped", "leaving"),
        ("keying", "key written", "effecting"),
        ("keying", "claim lost, claim expired, or attempt cancelled", "leaving"),
        ("effecting", "effect sent", "effect sent"),
        ("effecting", "grant expired, or attempt cancelled", "leaving"),
        ("effect sent", "answered, grant expired, or attempt cancelled", "leaving"),
        ("leaving", "left after the sink answered", "completing"),
        ("leaving", "left before the sink answered", "settling"),
        ("leaving", "left without an effect", "releasing"),
        ("settling", "effect answered", "completing"),
        ("settling", "effect rejected", "releasing"),
        ("completing", "slot completed, ended by another replica, or no reply", "idle"),
        ("releasing", "released, taken over by another replica, or no reply", "idle"),
    ],
    commands: COMMANDS,
    short_commands: &[
        (CommandName::Look, "INSERT INTO slot_claims … ON CONFLICT … DO NOTHING … SELECT state, version, …"),
        (CommandName::Acquire, "UPDATE slot_claims SET state = 'claimed', … WHERE … version = $5 AND state = 'due' …"),
        (CommandName::Rescue, "UPDATE slot_claims SET state = … WHERE … version = $5 AND … heartbeat_at + …"),
        (CommandName::Key, "UPDATE slot_claims SET state = 'sending' WHERE … version = $2 AND state = 'claimed'"),
        (CommandName::Complete, "UPDATE slot_claims SET state = $2, … WHERE … version = $3 …"),
        (CommandName::Release, "UPDATE slot_claims SET state = 'due', … WHERE … version = $2 …"),
    ],
    listings: &[(
        None,
        &[
            (Anchor::Look, "var row = claims.read(tick);"),
            (Anchor::Acquire, "if (!claims.take(row)) return;"),
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Check, "if (claims.markSending(row))"),
            (Anchor::Pay, "  bank.pay(total);"),
            (Anchor::Release, "claims.markDone(row);"),
        ],
    )],
};
