//! The checker on seeded simulations: no correct design has a breach, and every planted bug has one.

use domain::promise::Promise;

use super::simulation::{MachineLoad, simulate};
use super::store::{Bug, LockDesign};
use crate::judge::{self, Breach};

/// More seeds make a longer search: `AEGIS_SEEDS=5000 cargo test -p lock-rules`.
fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("AEGIS_SEEDS").map_or(15, |count| count.parse().unwrap())
}

fn assert_no_design_has(machine: MachineLoad, is_false_alarm: fn(&Breach) -> bool) {
    use LockDesign::*;
    let mut alarms = Vec::new();
    for design in [Lease, Watchdog, Session, Fair, Quorum, RequestersLease, Watched] {
        alarms.extend(seeds().find_map(|seed| {
            let transcript = simulate(design, None, machine, seed, 60);
            let breach = judge::breaches(&transcript).into_iter().find(is_false_alarm)?;
            Some(format!("{design:?}, seed {seed}: {breach:?}\n{}", breach.excerpt(&transcript).join("\n")))
        }));
    }
    assert!(alarms.is_empty(), "{}", alarms.join("\n\n"));
}

#[test]
fn a_correct_lock_has_no_breach() {
    assert_no_design_has(MachineLoad::Idle, |_| true);
}

#[test]
fn a_correct_lock_has_no_proved_breach_even_under_load() {
    assert_no_design_has(MachineLoad::Overloaded, Breach::is_proved);
}

#[test]
fn each_planted_bug_breaks_its_promise() {
    for (design, bug, promise) in [
        (LockDesign::Lease, Bug::ShortLease, Promise::OneHolder),
        (LockDesign::Session, Bug::ErrorIsGrant, Promise::OneHolder),
        (LockDesign::Quorum, Bug::OneNodeIsEnough, Promise::OneHolder),
        (LockDesign::Lease, Bug::BlindRelease, Promise::HandsOff),
        (LockDesign::Lease, Bug::ReleaseAlwaysTrue, Promise::Truthful),
        (LockDesign::Lease, Bug::RenewalRevives, Promise::Truthful),
        (LockDesign::Watchdog, Bug::HidesLoss, Promise::Truthful),
        (LockDesign::Watched, Bug::NoExpiry, Promise::Freed),
        (LockDesign::RequestersLease, Bug::ReleaseKeepsLock, Promise::Freed),
        (LockDesign::Watchdog, Bug::RenewalAdds, Promise::Freed),
        (LockDesign::Watchdog, Bug::RenewsAfterRelease, Promise::Quiet),
        (LockDesign::Fair, Bug::GivesUp, Promise::WakesUp),
        (LockDesign::Lease, Bug::SleepsThrough, Promise::WakesUp),
    ] {
        let mut found =
            (0..100).filter_map(|seed| judge::first_breach(&simulate(design, Some(bug), MachineLoad::Idle, seed, 60)));
        assert!(found.any(|breach| breach.symptom.promise() == promise), "{bug:?}");
    }
}

#[test]
fn old_faults_do_not_hide_a_later_breach() {
    let transcript = simulate(LockDesign::Lease, Some(Bug::ReleaseKeepsLock), MachineLoad::Idle, 1, 3600);
    assert!(judge::breaches(&transcript).iter().any(|breach| breach.at_us > transcript.end_us / 10 * 9));
}
