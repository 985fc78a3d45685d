//! The strategy `none` uses no lock, so every replica runs every slot that it receives. It is the baseline for the
//! other strategies.

use super::{Anchor, EpochSource, LockAt, LockScope, StrategyInfo};

pub const INFO: StrategyInfo = StrategyInfo {
    name: "none",
    text: "No coordination: every replica whose timer fires runs the job.",
    variants: &[],
    scope: LockScope::Schedule,
    has_lease: false,
    epochs: EpochSource::None,
    lock_at: LockAt::Nowhere,
    uses: &[],
    transitions: &[
        ("idle", "slot due", "entering"),
        ("entering", "entered", "working"),
        ("entering", "entered, though cancelled", "stopping"),
        ("entering", "cancelled", "idle"),
        ("working", "work done", "effecting"),
        ("working", "cancelled", "stopping"),
        ("working", "handler failed", "leaving"),
        ("stopping", "handler stopped", "leaving"),
        ("effecting", "effect sent", "effect sent"),
        ("effecting", "cancelled", "leaving"),
        ("effect sent", "answered, or attempt cancelled", "leaving"),
        ("leaving", "left", "idle"),
        ("leaving", "left before the sink answered", "settling"),
        ("settling", "effect answered", "idle"),
    ],
    commands: &[],
    short_commands: &[],
    listings: &[(
        None,
        &[
            (Anchor::Work, "var total = sumInvoices();"),
            (Anchor::Pay, "bank.pay(total);"),
            (Anchor::Audit, "audit.record(outcome);"),
        ],
    )],
};
