//! The checker on seeded simulations: no correct design has a breach, and every planted bug has one.

use domain::promise::Promise;

use super::simulation::{Machine, simulate};
use super::store::{Bug, Design};
use crate::judge::{self, Breach};

/// More seeds make a longer search: `AEGIS_SEEDS=5000 cargo test -p lock-rules`.
fn seeds() -> std::ops::Range<u64> {
    0..std::env::var("AEGIS_SEEDS").map_or(15, |count| count.parse().unwrap())
}

fn assert_no_design_has(machine: Machine, is_false_alarm: fn(&Breach) -> bool) {
    use Design::*;
    let mut alarms = Vec::new();
    for design in [Lease, Watchdog, Session, Fair, Quorum, AskersLease, Watched] {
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
    assert_no_design_has(Machine::Idle, |_| true);
}

#[test]
fn no_load_proves_a_breach_of_a_correct_lock() {
    assert_no_design_has(Machine::Overloaded, Breach::is_proved);
}

#[test]
fn each_planted_bug_breaks_its_promise() {
    for (design, bug, promise) in [
        (Design::Lease, Bug::ShortLease, Promise::OneHolder),
        (Design::Session, Bug::ErrorIsGrant, Promise::OneHolder),
        (Design::Quorum, Bug::OneNodeIsEnough, Promise::OneHolder),
        (Design::Lease, Bug::BlindRelease, Promise::HandsOff),
        (Design::Lease, Bug::ReleaseAlwaysTrue, Promise::Truthful),
        (Design::Lease, Bug::RenewalRevives, Promise::Truthful),
        (Design::Watchdog, Bug::HidesLoss, Promise::Truthful),
        (Design::Watched, Bug::NoExpiry, Promise::Freed),
        (Design::AskersLease, Bug::ReleaseKeepsLock, Promise::Freed),
        (Design::Watchdog, Bug::RenewalAdds, Promise::Freed),
        (Design::Watchdog, Bug::RenewsAfterRelease, Promise::Quiet),
        (Design::Fair, Bug::GivesUp, Promise::WakesUp),
        (Design::Lease, Bug::SleepsThrough, Promise::WakesUp),
    ] {
        let mut found =
            (0..100).filter_map(|seed| judge::first_breach(&simulate(design, Some(bug), Machine::Idle, seed, 60)));
        assert!(found.any(|breach| breach.symptom.promise() == promise), "{bug:?}");
    }
}

#[test]
fn old_faults_do_not_blind_the_checker() {
    let transcript = simulate(Design::Lease, Some(Bug::ReleaseKeepsLock), Machine::Idle, 1, 3600);
    assert!(judge::breaches(&transcript).iter().any(|breach| breach.at_us > transcript.end_us / 10 * 9));
}
