use domain::guard::Guard::{self, CurrentEpoch, MaxSeen, UniqueSlot};
use domain::harm::Harm;
use domain::ids::SinkName::{self, Bank, Ledger};
use domain::setup::{Handler, Setup};
use domain::strategy;
use scenario::Scenario;

use super::*;

fn setup(strategy: &str, guard: &[Guard], sink: SinkName) -> Setup {
    Setup { strategy: strategy.into(), guard: guard.to_vec(), sink, ..Setup::live() }
}

fn counterexample(setup: &Setup, harm: Harm) -> Option<Counterexample> {
    search(&SearchScope::of(setup).unwrap(), harm, &|_| false).unwrap().counterexample
}

#[test]
fn a_paused_holder_is_the_shortest_path_to_two_holders() {
    assert_eq!(
        counterexample(&setup("pg-lease", &[], Bank), Harm::TwoHolders).unwrap().moves,
        [
            "A gets the tick, takes the lock, does the work and is about to pay.",
            "A is paused for longer than the lease.",
            "B gets the tick, takes the lock, does the work, pays and finishes.",
            "A wakes up, makes a second payment and finishes.",
        ]
    );
}

#[test]
fn strategy_variant_guard_and_sink_decide_which_harm_is_possible() {
    // For each of `Harm::ALL`: the number of moves in the shortest counterexample, or 0 if there is none.
    for (setup, expected) in [
        (setup("none", &[], Bank), [2, 3, 0]),
        (setup("none", &[UniqueSlot], Bank), [0, 0, 0]),
        (setup("none", &[CurrentEpoch], Bank), [0, 0, 2]),
        (setup("pg-lease", &[MaxSeen], Bank), [2, 5, 3]),
        (setup("pg-lease", &[CurrentEpoch], Bank), [2, 0, 3]),
        (setup("pg-claim", &[], Bank), [0, 0, 4]),
        (setup("pg-claim/effect-before-key", &[], Bank), [3, 4, 4]),
        (setup("pg-row-lock", &[], Bank), [2, 4, 3]),
        (setup("pg-row-lock", &[], Ledger), [2, 0, 3]),
        (setup("pg-row-lock/no-row", &[], Ledger), [2, 3, 5]),
        (setup("pg-skip-locked", &[], Bank), [3, 4, 0]),
        (setup("pg-skip-locked", &[], Ledger), [0, 0, 0]),
        (setup("pg-skip-locked/reads-before-lock", &[], Ledger), [3, 0, 0]),
        (setup("k8s-lease", &[], Bank), [0, 0, 3]),
    ] {
        let moves = Harm::ALL
            .map(|harm| counterexample(&setup, harm).map(|counterexample| counterexample.moves).unwrap_or_default());
        assert_eq!(
            moves.each_ref().map(Vec::len),
            expected,
            "{} {:?} {}: {moves:#?}",
            setup.strategy,
            setup.guard,
            setup.sink
        );
    }
}

#[test]
fn work_longer_than_the_lease_is_lost_without_a_fault_unless_the_lease_is_renewed() {
    let long = Setup { lease_ms: 20_000, work_ms: 60_000, ..setup("pg-lease", &[], Bank) };
    assert!(SearchScope::of(&long).unwrap().describe().concat().contains("lease 3000 ms, work 6000 ms"));
    assert!(counterexample(&long, Harm::Lost).unwrap().moves.iter().all(|text| text.contains("stops working")));
    assert!(
        counterexample(&Setup { renew: true, ..long }, Harm::Lost).unwrap().moves.contains(&"A crashes.".to_owned())
    );
}

#[test]
fn a_handler_that_blocks_its_renewals_pays_late_only_if_it_is_stubborn() {
    let long = |handler| Setup { handler, renew: true, work_ms: 3000, ..setup("pg-lease", &[], Bank) };
    assert!(counterexample(&long(Handler::Blocking), Harm::Double).is_none());
    let moves = counterexample(&long(Handler::BlockingStubborn), Harm::TwoHolders).unwrap().moves;
    assert!(!moves.concat().contains("paused"), "the lease ends without a fault: {moves:#?}");
}

#[test]
fn a_kept_lock_is_paid_twice_only_by_a_replica_that_comes_after_the_minimum() {
    let keeping = |strategy| Setup { lock_at_least_ms: 1000, ..setup(strategy, &[], Bank) };
    for strategy in ["pg-lease", "redis-set-nx", "redlock"] {
        let found = counterexample(&keeping(strategy), Harm::Double).unwrap();
        assert_eq!(found.moves.len(), 3, "{strategy}: {:#?}", found.moves);
        assert_eq!(found.scenario.setup.lock_at_least_ms, 1000);
    }
    assert!(matches!(SearchScope::of(&keeping("pg-advisory")), Err(SearchError::Minimum(_))));
}

#[test]
fn a_shared_session_gives_two_holders_without_a_fault() {
    let moves = |strategy| counterexample(&setup(strategy, &[], Bank), Harm::TwoHolders).unwrap().moves;
    assert!(moves("pg-advisory").concat().contains("paused"));
    let shared = moves("pg-advisory/shared-session");
    assert_eq!(shared.len(), 3, "{shared:#?}");
    assert!(!shared.concat().contains("paused"), "{shared:#?}");
}

#[test]
fn every_strategy_and_variant_has_a_counterexample_that_is_a_valid_scenario() {
    for info in strategy::ALL {
        let variants = info.variants.iter().map(|variant| format!("{}/{}", info.name, variant.name));
        for name in variants.chain([info.name.to_owned()]) {
            let ways = Harm::ALL.map(|harm| counterexample(&setup(&name, &[], Bank), harm));
            assert!(ways.iter().any(Option::is_some), "{name}");
            for text in ways.into_iter().flatten().map(|counterexample| counterexample.scenario.to_toml()) {
                Scenario::parse(&text).expect(&text);
            }
        }
    }
}

#[test]
fn a_stopped_search_claims_only_the_depth_that_it_finished() {
    let scope = SearchScope::of(&setup("pg-lease", &[], Bank)).unwrap();
    let summary = search(&scope, Harm::TwoHolders, &|states| states > 0).unwrap().summary();
    assert!(summary.contains("up to 1 moves; longer sequences were not checked"), "{summary}");
}

#[test]
fn extreme_times_give_a_valid_scenario() {
    for (lease_ms, work_ms) in [(51, 0), (51, u64::MAX), (u64::MAX, 0), (u64::MAX, u64::MAX)] {
        for name in ["pg-lease", "pg-advisory"] {
            let text = counterexample(&Setup { lease_ms, work_ms, ..setup(name, &[], Bank) }, Harm::Lost)
                .unwrap()
                .scenario
                .to_toml();
            Scenario::parse(&text).expect(&text);
        }
    }
}

#[test]
fn a_retry_saves_the_tick_of_a_dead_holder_unless_its_claim_is_in_doubt() {
    let retrying = |strategy| Setup { retry: true, ..setup(strategy, &[], Bank) };
    let lost = |setup: &Setup| counterexample(setup, Harm::Lost).map(|found| found.moves).unwrap_or_default();
    assert_eq!(lost(&setup("pg-lease", &[], Bank)).len(), 3);
    assert_eq!(lost(&retrying("pg-lease")), [""; 0]);
    assert!(lost(&retrying("pg-claim")).concat().contains("B retries the tick"));
}

#[test]
fn a_retry_repeats_a_payment_only_if_the_tick_was_not_marked() {
    let leader = Setup { retry: true, ..setup("k8s-lease", &[], Bank) };
    let found = counterexample(&leader, Harm::Double).unwrap();
    let retry = found.moves.iter().position(|text| text.contains("retries")).unwrap();
    assert!(!found.moves[..retry].concat().contains("pays and finishes"), "{:#?}", found.moves);
    assert!(Scenario::parse(&found.scenario.to_toml()).unwrap().setup.retry);
}
