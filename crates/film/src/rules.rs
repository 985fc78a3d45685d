//! The three habits of a job that decide how a fault ends: whether it checks its lease, renews it, and retries.

use serde::{Deserialize, Serialize};

use crate::{Scenery, StoreKind};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Rules {
    pub checks: bool,
    pub renews: bool,
    pub retries: bool,
}

/// One sentence about runs that are shown together, in three parts. The middle one says what the job does, and the
/// last what it leaves out. `None` if no run has a lock.
pub fn rules_in_words(runs: &[&Scenery]) -> Option<[String; 3]> {
    let locks: Vec<&Scenery> = runs.iter().copied().filter(|run| run.has_lock()).collect();
    let leases: Vec<&Scenery> =
        locks.iter().copied().filter(|run| run.has_lease && run.store != StoreKind::Claim).collect();
    let first = locks.first()?;
    let lock = match first.store {
        _ if !leases.is_empty() => "its lease",
        StoreKind::Claim => "its claim",
        _ => "its lock",
    };
    let checked = if leases.is_empty() { &locks } else { &leases };
    let count =
        |runs: &[&Scenery], does: fn(Rules) -> bool| (runs.iter().filter(|run| does(run.rules)).count(), runs.len());
    let checks = count(checked, |rules| rules.checks);
    let renews = count(&leases, |rules| rules.renews);
    let lease = if (checks.0 == 0) == (renews.0 == 0) { "it" } else { lock };
    let mut done = Vec::new();
    let mut left_out = Vec::new();
    for (counts, does, to_do) in [
        (checks, format!("checks {lock}"), format!("check {lock}")),
        (renews, format!("renews {lease}"), format!("renew {lease}")),
        (count(&locks, |rules| rules.retries), "retries a tick".to_owned(), "retry a tick".to_owned()),
    ] {
        match counts {
            (_, 0) => {}
            (0, _) => left_out.push(to_do),
            (some, all) if some < all => done.push(format!("{does} in {some} of {all} runs")),
            _ => done.push(does),
        }
    }
    let rest = match (done.is_empty(), joined(&left_out, "or")) {
        _ if left_out.is_empty() => ".".to_owned(),
        (true, left_out) => format!("doesn’t {left_out}."),
        (false, left_out) => format!(", but doesn’t {left_out}."),
    };
    Some(["This job ".to_owned(), joined(&done, "and"), rest])
}

fn joined(parts: &[String], joint: &str) -> String {
    match parts {
        [first @ .., last] if !first.is_empty() => format!("{} {joint} {last}", first.join(", ")),
        _ => parts.concat(),
    }
}

#[cfg(test)]
mod tests {
    use domain::setup::{Handler, Setup};

    use super::*;

    fn sentence<const N: usize>(setups: [Setup; N]) -> String {
        let runs = setups.map(|setup| Scenery::of(&setup));
        rules_in_words(&runs.each_ref()).unwrap_or_default().concat()
    }

    #[test]
    fn the_sentence_says_where_runs_differ() {
        let under = |strategy: &str| Setup { strategy: strategy.into(), ..Setup::by_hand() };
        let careless = |renew| Setup { handler: Handler::Stubborn, retry: false, renew, ..under("pg-lease") };
        assert_eq!(sentence([under("none")]), "");
        assert_eq!(sentence([under("pg-claim")]), "This job checks its claim and retries a tick.");
        assert_eq!(
            sentence([under("pg-lease")]),
            "This job checks its lease and retries a tick, but doesn’t renew its lease."
        );
        assert_eq!(sentence([careless(false)]), "This job doesn’t check its lease, renew it or retry a tick.");
        assert_eq!(
            sentence([careless(false), careless(true)]),
            "This job renews its lease in 1 of 2 runs, but doesn’t check its lease or retry a tick."
        );
    }
}
