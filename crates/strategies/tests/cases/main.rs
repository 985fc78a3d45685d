//! Replays real-world failures of distributed locks on a model of the store. Each case checks the verdict for the
//! correct strategy, and for a broken variant (variant) that the case must expose. The scenario files run the same cases
//! on real processes.

mod lab;

use domain::judge::Verdict;
use domain::machine::Outcome;
use domain::setup::{Handler, ReplicaSetup, Setup};
use lab::{ModelLab, StopPoint, setup};

/// Returns the counts of overlaps, stale effects and releases by a non-owner, and the maximum effects per slot.
fn figures(verdict: &Verdict) -> [usize; 4] {
    let certain = |findings: &[domain::judge::Finding]| {
        assert!(findings.iter().all(|finding| finding.certain), "{findings:?}");
        findings.len()
    };
    [
        certain(&verdict.overlaps),
        certain(&verdict.stale_effects),
        certain(&verdict.foreign_releases),
        verdict.most_effects() as usize,
    ]
}

fn lab_with_replicas(setup: &Setup) -> ModelLab {
    let mut lab = ModelLab::default();
    for name in &setup.replicas {
        lab.add(name, setup);
    }
    lab
}

/// Replica A works for longer than its lease while replica B waits for the lock.
fn work_past_lease(setup: Setup) -> ModelLab {
    let mut lab = lab_with_replicas(&setup);
    lab.elapse(1000);
    lab.fire("A", 1, StopPoint::Working);
    lab.elapse(500);
    lab.fire("B", 2, StopPoint::Working);
    lab.elapse(3000);
    lab
}

fn stubborn(strategy: &str) -> Setup {
    Setup { handler: Handler::Stubborn, acquire_timeout_ms: 20_000, ..setup(strategy) }
}

#[test]
fn c01_work_past_the_lease_overlaps_but_releases_no_foreign_lock() {
    let mut lab = work_past_lease(stubborn("pg-lease"));
    lab.finish("A");
    lab.finish("B");
    let verdict = lab.end();
    assert_eq!(figures(&verdict), [1, 1, 0, 1]);
    assert_eq!(verdict.outcomes["A"], [Outcome::Executed]);
}

#[test]
fn c01_a_cooperative_handler_stops_and_a_renewed_lease_lasts() {
    for (renew, outcome) in [(false, Outcome::Lost), (true, Outcome::Executed)] {
        let mut lab = work_past_lease(Setup { renew, handler: Handler::Cooperative, ..stubborn("pg-lease") });
        lab.finish("A");
        lab.elapse(200);
        lab.finish("B");
        let verdict = lab.end();
        assert_eq!(figures(&verdict), [0, 0, 0, 1], "renew: {renew}");
        assert_eq!(verdict.outcomes["A"], [outcome]);
        assert_eq!(verdict.outcomes["B"], [Outcome::Executed]);
    }
}

#[test]
fn c02_a_clock_that_is_ahead_overlaps_only_with_the_replicas_clock() {
    for (strategy, overlaps) in [("pg-lease", 0), ("pg-lease/replica-clock", 1)] {
        let setup = setup(strategy);
        let mut lab = ModelLab::default();
        lab.add("A", &setup);
        lab.add_with("B", &setup, |b| b.with_clock_ahead(4000));
        lab.elapse(1000);
        lab.fire("A", 1, StopPoint::Working);
        lab.fire("B", 1, StopPoint::Working);
        lab.elapse(10);
        assert_eq!(lab.end().overlaps.len(), overlaps, "{strategy}");
    }
}

#[test]
fn c04_a_lock_does_not_prevent_a_second_effect_of_a_slot() {
    let mut lab = lab_with_replicas(&setup("pg-lease"));
    lab.fire("A", 1, StopPoint::Nowhere);
    lab.elapse(300);
    lab.fire("B", 1, StopPoint::Nowhere);
    assert_eq!(figures(&lab.end()), [0, 0, 0, 2]);
}

#[test]
fn c09_c10_a_late_release_frees_a_foreign_lock_only_without_the_owner_check() {
    // Without the owner check, A's late release frees B's lock and C enters. B's release then frees C's lock.
    for (strategy, overlaps, foreign) in [("pg-lease", 1, 0), ("pg-lease/no-owner-check", 2, 2)] {
        let mut lab = work_past_lease(stubborn(strategy));
        lab.finish("A");
        lab.elapse(10);
        lab.fire("C", 3, StopPoint::Working);
        lab.elapse(10);
        lab.finish("B");
        let verdict = lab.end();
        assert_eq!(verdict.overlaps.len(), overlaps, "{strategy}: {:?}", verdict.overlaps);
        assert_eq!(verdict.foreign_releases.len(), foreign, "{strategy}: {:?}", verdict.foreign_releases);
    }
}

#[test]
fn c11_two_processes_with_one_host_name_overlap_only_with_the_host_token() {
    for (strategy, overlaps) in [("pg-lease", 0), ("pg-lease/host-token", 1)] {
        let host = ReplicaSetup { host: Some("worker".to_owned()), ..ReplicaSetup::default() };
        let replica = [("A".to_owned(), host.clone()), ("B".to_owned(), host)].into();
        let mut lab = lab_with_replicas(&Setup { replica, renew: true, ..setup(strategy) });
        lab.fire("A", 1, StopPoint::Working);
        lab.fire("B", 1, StopPoint::Working);
        lab.elapse(5000);
        let verdict = lab.end();
        assert_eq!(verdict.overlaps.len(), overlaps, "{strategy}");
        let held = verdict.outcomes["B"] == [Outcome::Open];
        assert_eq!(held, overlaps > 0, "{strategy}: B gets the lock only with the same token as A");
    }
}

#[test]
fn c12_a_timeout_is_not_a_grant() {
    for (strategy, overlaps) in [("pg-lease", 0), ("pg-lease/timeout-as-granted", 1)] {
        let mut lab = lab_with_replicas(&setup(strategy));
        lab.cut("A", true);
        lab.fire("A", 1, StopPoint::Working);
        lab.fire("B", 1, StopPoint::Working);
        lab.elapse(500);
        lab.finish("B");
        lab.elapse(6000);
        let verdict = lab.end();
        assert_eq!(figures(&verdict)[0], overlaps, "{strategy}");
        assert_eq!(verdict.outcomes["B"], [Outcome::Executed]);
        if overlaps == 0 {
            assert_eq!(verdict.outcomes["A"], [Outcome::Skipped]);
        }
    }
}

#[test]
fn c17_a_holder_that_cannot_reach_the_store_stops() {
    for (strategy, overlaps, outcome) in [("pg-lease", 0, Outcome::Lost), ("pg-lease/leads-on", 1, Outcome::Open)] {
        let mut lab = lab_with_replicas(&Setup { renew: true, acquire_timeout_ms: 20_000, ..setup(strategy) });
        lab.fire("A", 1, StopPoint::Working);
        lab.elapse(1500);
        lab.fire("B", 2, StopPoint::Working);
        lab.cut("A", true);
        lab.elapse(10_000);
        let verdict = lab.end();
        assert_eq!(verdict.overlaps.len(), overlaps, "{strategy}");
        assert_eq!(verdict.outcomes["A"], [outcome]);
        assert_eq!(verdict.outcomes["B"], [Outcome::Open], "B took over the lock and renews it");
    }
}

#[test]
fn a_pause_after_the_last_check_overlaps_under_any_lease() {
    let mut lab = lab_with_replicas(&Setup { acquire_timeout_ms: 20_000, ..setup("pg-lease") });
    lab.fire("A", 1, StopPoint::Effect);
    lab.pause("A", true);
    lab.fire("B", 1, StopPoint::Nowhere);
    lab.elapse(4000);
    lab.pause("A", false);
    lab.finish("A");
    let verdict = lab.end();
    assert_eq!(figures(&verdict), [1, 1, 0, 2]);
    assert_eq!(verdict.outcomes["A"], [Outcome::Executed]);
}
