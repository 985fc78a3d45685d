//! The transitions that all lease strategies share.
//!
//! A row is (source state, event, target state).

/// Builds a transition table from the rows that all lease strategies share, plus the given rows.
macro_rules! transitions {
    ($($extra_rows:expr),* $(,)?) => {
        &[
            ("idle", "slot due", "acquiring"),
            ("acquiring", "granted in time", "entering"),
            ("acquiring", "busy: try again later", "waiting"),
            ("acquiring", "busy, refused or not sent", "idle"),
            ("acquiring", "no reply, granted too late, or attempt cancelled", "releasing"),
            ("waiting", "time to try again", "acquiring"),
            ("waiting", "cancelled", "idle"),
            ("entering", "entered", "working"),
            ("entering", "entered, though cancelled", "stopping"),
            ("entering", "grant expired, or attempt cancelled", "releasing"),
            ("working", "work done", "effecting"),
            ("working", "grant expired, or attempt cancelled", "stopping"),
            ("working", "handler failed", "leaving"),
            ("stopping", "handler stopped", "leaving"),
            ("effecting", "effect sent", "effect sent"),
            ("effecting", "grant expired, or attempt cancelled", "leaving"),
            ("effect sent", "answered, grant expired, or attempt cancelled", "leaving"),
            ("leaving", "left", "releasing"),
            ("releasing", "lock released, already lost, or no answer in time", "idle"),
            ("releasing", "finished before the sink answered", "settling"),
            ("settling", "effect answered", "idle"),
            $($extra_rows),*
        ]
    };
}

/// The transition table of a lease strategy whose store generates the epochs.
pub const TRANSITIONS: &[(&str, &str, &str)] = transitions!();

/// The transition table of a lease strategy that takes its epochs from a Postgres sequence.
pub const MINTING_TRANSITIONS: &[(&str, &str, &str)] = transitions!(
    ("idle", "slot due; the guard needs an epoch", "minting"),
    ("minting", "an epoch was drawn", "acquiring"),
    ("minting", "no epoch, or attempt cancelled", "idle"),
    ("waiting", "time to try again, with a new epoch", "minting"),
    ("acquiring", "granted in time: publish the epoch", "publishing"),
    ("publishing", "epoch published", "entering"),
    ("publishing", "publishing the epoch failed, or attempt cancelled", "releasing"),
    ("releasing", "answered, or gave up: try again later", "waiting"),
);
