use crate::lesson::test_log::*;

fn script(strategy: &str, replicas: &[&str]) -> Log {
    let replicas = replicas.iter().map(|name| (*name).to_owned()).collect();
    Log::new("lesson/5/pause", Setup { strategy: strategy.into(), replicas, ..Setup::default() })
}

fn pause_a() -> Fault {
    Fault::Pause { process: ProcessName::Replica("A".to_owned()) }
}

/// A is paused past its lease. Meanwhile B gets the lock and finishes. Then A is resumed.
fn paused_past_lease(a_has_entered: bool) -> Log {
    let mut log = script("pg-lease", &["A", "B"]);
    log.due(10, "A.1.1", 1).granted(20, "A.1.1", &[Endpoint::Postgres]).store_reports(
        21,
        LockState::Held,
        Some("A.1.1"),
    );
    if a_has_entered {
        log.entered(22, "A.1.1");
    }
    log.process(30, "A.1.0", ProcessState::Stopped).fault(31, 1, pause_a(), true);
    log.due(40, "B.1.1", 1).store_reports(3020, LockState::Expired, None);
    log.granted(3030, "B.1.1", &[Endpoint::Postgres]).store_reports(3031, LockState::Held, Some("B.1.1"));
    log.entered(3040, "B.1.1").settled(3050, "B.1.1", 1, EffectAnswer::Accepted).left(3060, "B.1.1");
    log.finished(3070, "B.1.1", 1, Outcome::Executed);
    log.process(3100, "A.1.0", ProcessState::Continued).fault(3101, 1, pause_a(), false);
    log
}

#[test]
fn a_holder_paused_before_entering_stays_out() {
    let mut log = paused_past_lease(false);
    assert_eq!(log.hint("5b"), "not-over");
    log.finished(3110, "A.1.1", 1, Outcome::Skipped).closed(3120);
    assert_eq!(log.proved("5b"), ["enter"]);
}

#[test]
fn a_holder_paused_after_its_last_check_sends_a_stale_effect() {
    let mut log = paused_past_lease(true);
    log.settled(3110, "A.1.1", 1, EffectAnswer::Accepted).left(3120, "A.1.1");
    log.finished(3130, "A.1.1", 1, Outcome::Executed).closed(3140);
    assert_eq!(log.proved("5b"), ["effect"]);
}

#[test]
fn a_stale_effect_that_a_guard_rejects_does_not_count() {
    let mut log = paused_past_lease(true);
    log.settled(3110, "A.1.1", 1, EffectAnswer::Rejected(Guard::CurrentEpoch)).left(3120, "A.1.1");
    log.finished(3130, "A.1.1", 1, Outcome::Failed).closed(3140);
    assert_eq!(log.hint("5b"), "nothing-new");
}

#[test]
fn a_pause_must_hit_the_holder_and_outlast_its_lease() {
    let mut log = script("pg-lease", &["A", "B"]);
    assert_eq!(log.hint("5b"), "not-paused");
    log.fault(10, 1, pause_a(), true);
    assert_eq!(log.hint("5b"), "not-hit");
    log.due(20, "A.1.1", 1)
        .granted(30, "A.1.1", &[])
        .store_reports(31, LockState::Held, Some("A.1.1"))
        .entered(32, "A.1.1");
    log.fault(40, 2, pause_a(), true).fault(90, 2, pause_a(), false);
    assert_eq!(log.hint("5b"), "not-expired");
}

#[test]
fn observed_lock_states_are_collected() {
    let mut log = script("pg-lease", &["A", "B"]);
    assert_eq!(log.check("5a").hint, Some("free"));
    log.store_reports(10, LockState::Held, Some("A.1.1")).finished(20, "A.1.1", 1, Outcome::Lost);
    assert_eq!(log.proved("5a"), ["held", "lost"]);
    assert_eq!(log.check("5a").hint, Some("free"));
    log.store_reports(30, LockState::Free, None);
    assert_eq!(log.check("5a").hint, Some("expired"));
}

const STORE: [Endpoint; 1] = [Endpoint::Redis(1)];

/// A works past its lease and releases while B holds the lock. `released_rows`: how many rows the release changed.
fn late_release(strategy: &str, released_rows: u64) -> Log {
    let mut log = script(strategy, &["A", "B", "C"]);
    for (n, attempt) in ["A.1.1", "B.1.1", "C.1.1"].into_iter().enumerate() {
        log.due(10 + n as u64, attempt, 1);
    }
    log.granted(20, "A.1.1", &STORE).entered(21, "A.1.1").granted(3030, "B.1.1", &STORE).entered(3031, "B.1.1");
    log.left(3040, "A.1.1").command(3041, "A.1.1", "release", Reply::Rows { affected: released_rows, row: Vec::new() });
    log.finished(3050, "A.1.1", 1, Outcome::Executed);
    log
}

#[test]
fn a_release_without_owner_check_lets_c_in() {
    let mut log = late_release("pg-lease/no-owner-check", 1);
    assert_eq!(log.hint("5c"), "under-way");
    log.granted(3060, "C.1.1", &[]).entered(3061, "C.1.1").left(3080, "B.1.1").left(3090, "C.1.1");
    log.finished(3081, "B.1.1", 1, Outcome::Executed).finished(3091, "C.1.1", 1, Outcome::Executed).closed(4000);
    assert_eq!(log.proved("5c"), ["broken"]);
}

#[test]
fn a_release_with_owner_check_keeps_c_out() {
    let mut log = late_release("pg-lease", 0);
    log.finished(3060, "C.1.1", 1, Outcome::Skipped).left(3080, "B.1.1");
    log.finished(3081, "B.1.1", 1, Outcome::Executed).closed(4000);
    assert_eq!(log.proved("5c"), ["mended"]);
}
