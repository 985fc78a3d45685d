//! Checks the expectation `promises` of a scenario. The rules are in the crate `lock-rules`.
//!
//! A *promise* is a guarantee that a user's lock should give, such as that a dead holder's lock is freed. A *breach* is
//! a place in the log where the lock broke a promise. A promise is *undecided* if the run can neither confirm nor
//! refute it.

use domain::event::Event;
use domain::promise::Promise;
use lock_rules::transcript::Transcript;
use lock_rules::{judge, warning};
use scenario::ExpectationResult;

pub(super) fn check(promises: &[Promise], events: &[Event]) -> Vec<ExpectationResult> {
    if promises.is_empty() {
        return Vec::new();
    }
    let transcript = Transcript::of(events);
    let verdict = judge::scenario(&transcript);
    let warning = warning::all(&transcript).into_iter().next();
    let check_promise = |promise: &Promise| {
        let breaches = verdict.breaches.iter().filter(|breach| breach.symptom.promise() == *promise);
        let breach = breaches.min_by_key(|breach| !breach.is_conclusive());
        let why_undecided = match breach {
            Some(breach) if !breach.is_conclusive() => Some("the machine was too slow for this run"),
            None if transcript.is_cut_short => Some("a step that the rules do not know, such as a fault of the store"),
            None if !transcript.has_calls() => Some("no `call` step"),
            None if verdict.ends_in_doubt && *promise == Promise::Freed => Some(
                "a last acquire that gave up too soon to tell; give it the holder's lease_ms, and a wait_ms of three leases",
            ),
            // If the file also expects `truthful`, that fails it.
            None if *promise == Promise::HandsOff
                && verdict.may_hide_extension()
                && !promises.contains(&Promise::Truthful) =>
            {
                Some("a renewal that answered \"held\" for a lost lock, which breaks `truthful`; mend that first")
            }
            _ => None,
        };
        ExpectationResult {
            what: format!("promise {}", promise.name()),
            expected: "kept".to_owned(),
            observed: match (why_undecided, breach) {
                (Some(why_undecided), _) => why_undecided.to_owned(),
                (None, Some(breach)) => format!("that {}", breach.consequence()),
                (None, None) => match &warning {
                    // A warning belongs to no promise, so it is shown once, with the last.
                    Some(warning) if promises.last() == Some(promise) => format!("kept. Warning: {}", warning.sentence),
                    _ => "kept".to_owned(),
                },
            },
            holds: breach.is_none() && why_undecided.is_none(),
            undecided: why_undecided.is_some(),
            first_event: breach.map(|breach| breach.seq),
        }
    };
    promises.iter().map(check_promise).collect()
}
