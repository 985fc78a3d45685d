//! A release is blamed only if the log shows what it did, and the advice fits the kind of lock.

use super::advice::{advice_text, assert_advice};
use super::*;
use crate::verdict::FailureCause;

/// The requests of a lock, each with its replies for yes and for no.
#[derive(Clone, Copy)]
pub(super) struct LockRequests<'a> {
    pub take: [&'a str; 3],
    pub release: [&'a str; 3],
}

pub(super) const KEY: LockRequests =
    LockRequests { take: ["SET job 7 NX PX 60000", "OK", "(nil)"], release: ["DEL job", "1", "0"] };
const COMPARE_AND_DELETE: &str =
    "EVAL if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end return 0 1 job 7";
const SCRIPT: LockRequests = LockRequests { release: [COMPARE_AND_DELETE, "1", "0"], ..KEY };
pub(super) const ADVISORY: LockRequests = LockRequests {
    take: ["select pg_try_advisory_lock(7)", "t", "f"],
    release: ["select pg_advisory_unlock(7)", "t", "f"],
};
const ROW: LockRequests = LockRequests {
    take: ["insert into locks (name) values ('job')", "INSERT 0 1", "error: duplicate key"],
    release: ["delete from locks where name = 'job'", "DELETE 1", "DELETE 0"],
};
const SHEDLOCK: LockRequests = LockRequests {
    take: [
        "update shedlock set lock_until = now() + '9 s' where name = 'job' and lock_until <= now()",
        "UPDATE 1",
        "UPDATE 0",
    ],
    release: ["update shedlock set lock_until = '2027-01-01 00:00:23' where name = 'job'", "UPDATE 1", "UPDATE 0"],
};

impl LogBuilder {
    pub(super) fn asks(
        &mut self,
        at_s: f64,
        name: &str,
        [text, yes, no]: [&str; 3],
        succeeds: bool,
    ) -> &mut LogBuilder {
        self.request(at_s, name, text).reply(if succeeds { yes } else { no })
    }
}

/// A's job of 20 s is still running when B gets the lock for the next tick.
pub(super) fn overlap(lock: LockRequests) -> LogBuilder {
    let mut log = named(Trial::LongJob, &[20.0, 30.0]);
    log.asks(20.0, "A", lock.take, true).job("A", 20.0, 20.1..35.0, JobEnd::Pays);
    log.asks(30.0, "B", lock.take, true).job("B", 30.0, 30.1..31.0, JobEnd::Pays).clone()
}

/// After A's job of 20 s, everybody is refused.
pub(super) fn blocked(lock: LockRequests) -> LogBuilder {
    let mut log = named(Trial::Healthy, &TICKS[1..]);
    for tick_s in TICKS {
        log.asks(tick_s, "A", lock.take, tick_s == 20.0).asks(tick_s, "B", lock.take, false);
    }
    log
}

#[test]
fn the_release_of_a_refused_replica_is_blamed_only_if_it_freed_the_lock() {
    for lock in [KEY, SCRIPT, ROW] {
        for name in ["A", "B"] {
            assert_advice("only if it was granted", |is| {
                overlap(lock).asks(25.0, name, lock.take, false).asks(25.1, name, lock.release, is).clone()
            });
        }
    }
}

#[test]
fn clearing_the_lock_of_a_silent_holder_is_no_wrong_release() {
    assert_advice("only if it was granted", |is| {
        let at_s = if is { 25.0 } else { 29.9 };
        overlap(KEY).asks(at_s, "B", KEY.take, false).asks(at_s, "B", KEY.release, true).clone()
    });
    assert_advice("only while it is still yours", |is| {
        let mut log = named(Trial::Pause, &[30.0]);
        log.job("B", 20.0, 21.5..if is { 30.3 } else { 22.0 }, JobEnd::Cancelled);
        log.asks(30.0, "A", KEY.take, true).job("A", 30.0, 30.1..33.0, JobEnd::Pays).asks(30.4, "B", KEY.release, true);
        log.asks(31.0, "B", KEY.take, true).job("B", 30.0, 31.1..32.0, JobEnd::Pays).clone()
    });
}

#[test]
fn a_release_is_early_only_before_the_payment() {
    for lock in [KEY, SCRIPT, ADVISORY, ROW, SHEDLOCK] {
        assert_advice("before the work ends", |is| {
            let mut log = overlap(lock);
            log.asks(20.01, "B", lock.take, false).asks(if is { 20.05 } else { 35.1 }, "A", lock.release, true).clone()
        });
    }
}

#[test]
fn an_early_release_explains_a_repeat_only_during_the_work() {
    assert_advice("before the work ends", |is| {
        let at_s = if is { 20.2 } else { 23.0 };
        let mut log = named(Trial::LateTimer, &[]);
        log.asks(20.0, "A", KEY.take, true).asks(20.1, "A", KEY.release, true).asks(at_s, "B", KEY.take, true);
        log.job("B", 20.0, at_s..at_s + 1.0, JobEnd::Pays).clone()
    });
}

#[test]
fn a_lock_that_only_guards_the_claim_may_be_released_before_the_job() {
    assert_advice("before the work ends", |is| {
        let name = if is { "B" } else { "A" };
        overlap(ADVISORY)
            .request(20.02, name, "update ticks set last = 1797")
            .asks(20.05, "A", ADVISORY.release, true)
            .clone()
    });
}

#[test]
fn a_script_that_is_known_only_by_its_hash_is_neither_a_release_nor_the_lack_of_one() {
    let short = LockRequests { take: ["SET job 7 NX PX 5000", "OK", ""], ..KEY };
    for lock in [KEY, short] {
        let verdict = overlap(lock).request(22.0, "A", "EVALSHA 5f 1 job 7").reply("1").verdict();
        assert_eq!(verdict.causes, [].into());
    }
}

#[test]
fn a_renewal_that_is_too_short_is_no_release() {
    assert_eq!(overlap(KEY).request(22.0, "A", "PEXPIRE job 6").reply("1").verdict().causes, [].into());
}

#[test]
fn an_unlock_that_freed_nothing_does_not_explain_a_second_holder() {
    let mut log = LogBuilder { connection: 2, ..overlap(ADVISORY) };
    assert_eq!(log.asks(35.1, "A", ADVISORY.release, false).verdict().causes, [].into());
}

#[test]
fn a_stored_function_may_have_renewed_the_lease() {
    assert_advice("outlasts its lease", |is| {
        overlap(SHEDLOCK).request(22.0, "A", if is { "update invoices set n = 1" } else { "select keep(1)" }).clone()
    });
}

#[test]
fn a_job_that_is_still_running_has_not_been_retried() {
    let repeated = |take: &str| {
        let mut log = named(Trial::LongJob, &[20.0]);
        log.request(12.0, "A", take).reply("OK").request(19.5, "A", "EXPIRE job 3").reply("1");
        log.job("A", 20.0, 20.0..45.0, JobEnd::Pays).strike(20.0, Strike::InJob, "A");
        log.request(22.6, "B", take).reply("OK").job("B", 20.0, 22.7..23.7, JobEnd::Pays).verdict().causes
    };
    assert_eq!(repeated("SET job 7 NX EX 9"), [FailureCause::LeaseRanOut].into());
    assert_eq!(repeated("FCALL take 1 job"), [].into());
}

#[test]
fn a_key_whose_expiry_failed_is_named_without_a_kill() {
    assert_advice("one SET with NX and EX", |is| {
        let mut log = named(Trial::RequestFails, &TICKS);
        log.request(20.0, "A", "SETNX job 1").reply("1").request(
            20.0,
            "A",
            if is { "EXPIRE job 3" } else { "EXPIRE job 900" },
        );
        log.request(80.0, "B", "SETNX job 1").reply("0").clone()
    });
}

#[test]
fn only_a_lease_that_has_run_out_is_to_be_renewed() {
    let short = LockRequests { take: ["SET job 7 NX PX 5000", "OK", ""], ..KEY };
    assert_advice("Renew the lease", |is| overlap(if is { short } else { KEY }));
    assert_advice("lockAtMostFor", |is| overlap(if is { SHEDLOCK } else { short }));
    assert_advice("One failed renewal silently ends", |is| overlap(if is { SHEDLOCK } else { short }));
}

#[test]
fn a_job_that_spring_cut_short_gets_the_properties_that_suit_its_store() {
    let on_redis = LockRequests { take: ["SET job-lock:default:job 7 NX PX 60000", "OK", ""], ..KEY };
    let cut_short = |lock: LockRequests| {
        let mut log = named(Trial::RollingRestart, &[20.0]);
        log.asks(20.0, "A", lock.take, true).job("A", 20.0, 20.1..20.5, JobEnd::Cancelled);
        log.strike(20.0, Strike::InJob, "A").fault(20.2..21.0, sigterm("A")).clone()
    };
    assert_advice("await-termination=true", |is| cut_short(if is { SHEDLOCK } else { on_redis }));
    assert_advice("ThreadPoolTaskScheduler", |is| cut_short(if is { on_redis } else { KEY }));
}

#[test]
fn an_unlock_on_another_connection_is_quoted() {
    let unlocked = |is_other| {
        let mut log = LogBuilder { connection: 1 + u64::from(is_other), ..blocked(ADVISORY) };
        log.asks(21.1, "A", ADVISORY.release, false).clone()
    };
    assert_advice("on the connection that locked", unlocked);
    let text = advice_text(Trial::Healthy, &unlocked(true));
    assert!(text.contains("`select pg_advisory_unlock(7)`, and got `f`") && !text.contains(" lease"), "{text}");
}

#[test]
fn a_refused_release_counts_only_if_it_is_that_of_the_holder() {
    for lock in [KEY, SCRIPT, ROW] {
        assert_advice("does not recognise", |is| {
            blocked(lock).asks(21.1, if is { "A" } else { "B" }, lock.release, false).clone()
        });
        assert_advice("does not recognise", |is| {
            blocked(lock).asks(if is { 21.1 } else { 30.1 }, "A", lock.release, false).clone()
        });
    }
}

#[test]
fn a_release_that_leaves_its_lock_held_gets_the_advice_for_what_it_did() {
    assert_eq!(blocked(KEY).request(21.1, "A", "DEL ob").reply("0").verdict().causes, [].into());
    assert_advice("with an error", |is| {
        blocked(ADVISORY).request(21.1, "A", ADVISORY.release[0]).reply(if is { "error: aborted" } else { "t" }).clone()
    });
    assert_advice("Take it once", |is| {
        blocked(ADVISORY).asks(20.0, "A", ADVISORY.take, is).asks(21.1, "A", ADVISORY.release, true).clone()
    });
    assert_advice("Commit its transaction", |is| {
        blocked(ROW)
            .request(21.1, "A", "begin")
            .asks(21.1, "A", ROW.release, true)
            .request(21.2, "A", if is { "select 1" } else { "commit" })
            .clone()
    });
}

#[test]
fn the_lock_of_a_transaction_is_released_by_its_commit() {
    let lock = LockRequests { take: ["select pg_try_advisory_xact_lock(7)", "t", "f"], ..ADVISORY };
    assert_advice("ends with its transaction", |is| {
        overlap(lock).request(19.99, "A", "begin").request(if is { 20.05 } else { 35.1 }, "A", "commit").clone()
    });
}

#[test]
fn a_short_lock_is_not_blamed_while_the_job_keeps_another() {
    let mut log = overlap(LockRequests { take: ["SET outer 7 NX PX 5000", "OK", ""], ..KEY });
    log.asks(20.01, "A", KEY.take, true).asks(20.02, "A", KEY.release, true).asks(30.01, "B", KEY.take, true);
    assert_eq!(log.verdict().causes, [FailureCause::LeaseRanOut].into());
}

#[test]
fn a_stop_is_explained_by_the_last_job_that_began() {
    for (trial, cause) in [(Trial::BankError, FailureCause::NeverReleased), (Trial::KillInJob, FailureCause::NoExpiry)]
    {
        let mut log = named(trial, &TICKS);
        log.job("A", 20.0, 20.1..21.0, JobEnd::Cancelled).strike(20.0, Strike::InJob, "A");
        if trial == Trial::KillInJob {
            log.fault(21.0..24.0, kill("A"));
        }
        for tick_s in TICKS {
            log.asks(tick_s, "A", ROW.take, tick_s == 20.0);
        }
        assert_eq!(log.verdict().first_cause, Some(cause));
    }
}

#[test]
fn the_advice_for_a_lock_that_still_stands_fits_its_kind() {
    let minimum = blocked(SHEDLOCK).asks(21.1, "A", SHEDLOCK.release, true).clone();
    let cases = [
        (blocked(KEY), "less than a period"),
        (blocked(ADVISORY), "Unlock it on that"),
        (blocked(ROW), "Release it when"),
        (minimum, "lockAtLeastFor"),
    ];
    for (log, own) in &cases {
        let text = advice_text(Trial::Healthy, log);
        assert!(cases.iter().all(|(_, words)| text.contains(words) == (words == own)), "{text}");
    }
}

#[test]
fn a_minimum_hold_that_blocks_all_jobs_but_the_first_is_named() {
    let first = ["insert into shedlock (locked_by, name) values ('a', 'job')", "INSERT 0 1", ""];
    for mut log in [LogBuilder::up(PROFILE, Trial::Healthy).on_time(&[10.0]).clone(), without(Trial::Healthy, &TICKS)] {
        log.asks(10.0, "A", first, true).asks(11.1, "A", SHEDLOCK.release, true);
        for tick_s in TICKS {
            log.asks(tick_s, "A", SHEDLOCK.take, false);
        }
        assert_report_has(Trial::Healthy, log.verdict(), &["Keep lockAtLeastFor below"]);
    }
}

#[test]
fn an_expired_lease_is_reported_before_the_skipped_ticks() {
    let mut log = named(Trial::LongJob, &TICKS[..3]);
    log.asks(20.0, "A", SHEDLOCK.take, true).job("A", 20.0, 20.1..45.0, JobEnd::Pays).strike(20.0, Strike::InJob, "A");
    log.asks(40.0, "B", SHEDLOCK.take, true).job("B", 40.0, 40.1..41.0, JobEnd::Pays);
    assert_eq!(log.verdict().first_cause, Some(FailureCause::LeaseRanOut));
}

#[test]
fn the_cause_of_a_skipped_tick_is_no_remedy_for_a_double_payment() {
    let mut log = named(Trial::AllDown, &[40.0]);
    log.strike(40.0, Strike::AcrossTick, "A").request(60.0, "A", "FCALL take").job("B", 60.0, 60.1..61.1, JobEnd::Pays);
    assert_eq!((log.verdict().causes, log.verdict().first_cause), ([FailureCause::NotMadeUp].into(), None));
}

#[test]
fn a_pass_names_the_lock_that_each_tick_leaks() {
    for leaks in [true, false] {
        let mut log = named(Trial::Healthy, &[]);
        for tick_s in TICKS {
            log.connection = 1;
            log.request(tick_s, "A", &format!("select pg_try_advisory_lock({tick_s})")).reply("t");
            log.connection += u64::from(leaks);
            log.asks(tick_s + 1.1, "A", [&format!("select pg_advisory_unlock({tick_s})"), "t", "f"], !leaks);
        }
        assert!(log.verdict().is_good());
        assert_eq!(advice_text(Trial::Healthy, &log).contains("freed nothing"), leaks);
    }
}
