//! The transitions that all recipe strategies share.
//!
//! A *recipe* is a strategy that only supplies its store commands, and runs them on a state machine that all recipes
//! share. A row of the table is (source state, event, target state).

/// Builds a strategy's transition table. `granted` and `busy` are the labels of the transitions for a granted and a
/// busy lock. An optional first argument adds the transitions of a lock that is bound to a connection (`session`) or
/// that expires (`lease`).
macro_rules! transitions {
    (session, $granted:literal, $busy:literal) => {
        $crate::strategy::recipe::transitions!(
            $granted,
            $busy,
            ("acquiring", "busy, refused or no answer", "idle"),
            ("acquiring", "lock not acquired in time, or attempt cancelled", "releasing"),
            ("waiting", "cancelled", "idle"),
            ("publishing", "publishing the epoch failed, or attempt cancelled", "releasing"),
            ("publishing", "session lost", "idle"),
            ("entering", "idle limit reached, or attempt cancelled", "releasing"),
            ("entering", "refused, and session lost", "idle"),
            ("leaving", "left", "releasing"),
            ("leaving", "left; connection already lost", "idle"),
            ("leaving", "left before the sink answered", "settling"),
            ("settling", "effect answered: release the lock", "releasing")
        )
    };
    (lease, $granted:literal, $busy:literal $(, $extra_rows:expr)*) => {
        $crate::strategy::recipe::transitions!(
            $granted,
            $busy,
            ("acquiring", "lock not acquired in time, or attempt cancelled", "releasing"),
            ("waiting", "gave up, or attempt cancelled", "releasing"),
            ("publishing", "publishing the epoch failed, or attempt cancelled", "releasing"),
            ("entering", "grant expired, or attempt cancelled", "releasing"),
            ("leaving", "left", "releasing")
            $(, $extra_rows)*
        )
    };
    ($granted:literal, $busy:literal $(, $extra_rows:expr)*) => {
        &[
            ("idle", "slot due", "acquiring"),
            ("acquiring", $granted, "entering"),
            ("acquiring", $busy, "waiting"),
            ("acquiring", "granted; the guard needs an epoch", "publishing"),
            ("waiting", "time to look again", "acquiring"),
            ("publishing", "epoch published", "entering"),
            ("entering", "entered", "working"),
            ("entering", "entered, though cancelled or lost", "stopping"),
            ("working", "work done", "effecting"),
            ("working", "grant expired, or attempt cancelled", "stopping"),
            ("working", "handler failed", "leaving"),
            ("stopping", "handler stopped", "leaving"),
            ("effecting", "effect sent", "effect sent"),
            ("effecting", "grant expired, or attempt cancelled", "leaving"),
            ("effect sent", "answered, grant expired, or attempt cancelled", "leaving"),
            ("releasing", "answered, or gave up", "idle"),
            ("releasing", "finished before the sink answered", "settling"),
            ("settling", "effect answered", "idle"),
            $($extra_rows),*
        ]
    };
}
pub(super) use transitions;
