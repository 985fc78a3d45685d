//! Each piece of advice has a log that shows its cause, and a similar one that does not.

use domain::application::ReportSection;

use super::*;
use crate::advice::remedy;

/// `log` writes the run with the evidence, or without it.
#[track_caller]
pub(super) fn assert_advice(words: &str, log: impl Fn(bool) -> LogBuilder) {
    for has_evidence in [true, false] {
        let verdict = log(has_evidence).verdict();
        assert!(verdict.is_measured(), "{verdict:?}");
        let advice = remedy(&verdict, "").unwrap_or_default();
        assert_eq!(advice.contains(words), has_evidence, "{advice:?} for {:?}", verdict.sentences);
        assert!(!has_evidence || verdict.evidence.is_some(), "{verdict:?}");
    }
}

pub(super) fn advice_text(trial: Trial, log: &LogBuilder) -> String {
    sentences(&[(trial, log.verdict())].into()).join(" ")
}

/// No tick runs after A's job at 20 s, which has this fate.
fn stopping(trial: Trial, request: &str, job_end: JobEnd) -> LogBuilder {
    let mut log = without(trial, &TICKS);
    log.request(20.0, "A", request).reply("OK").job("A", 20.0, 20.0..21.0, job_end).strike(20.0, Strike::InJob, "A");
    log
}

fn stuck(taken: &str, asked: &str) -> LogBuilder {
    let [yes, no] = if taken.starts_with("update") { ["UPDATE 1", "UPDATE 0"] } else { ["1", "0"] };
    let mut log = without(Trial::KillInJob, &TICKS);
    log.request(20.0, "A", taken).reply(yes).job("A", 20.0, 20.0..21.0, JobEnd::Cancelled);
    log.strike(20.0, Strike::InJob, "A").fault(21.0..24.0, kill("A")).request(80.0, "B", asked).reply(no).clone()
}

#[test]
fn a_lock_is_blamed_for_a_stop_only_if_it_still_stands() {
    let asked = "SET lock B NX";
    assert_advice("Shorten the lease", |is| {
        stuck(if is { "SET lock A NX EX 3600" } else { "SET lock A NX EX 5" }, asked)
    });
    assert_advice("without an expiry", |is| stuck(if is { "SETNX lock A" } else { "SET lock A NX PX 3600000" }, asked));
    assert_advice("without an expiry", |is| stuck("SETNX lock A", if is { asked } else { "SET other B NX" }));
    let lease = "update locks set until = now() + '1 hour' where name = 'job' and until < now()";
    assert_advice("Shorten the lease", |is| stuck(lease, if is { lease } else { "update pods set seen = $1" }));
}

#[test]
fn a_timer_has_ended_only_if_nobody_asks_for_ticks() {
    let with = |trial, has_ended| {
        let last = if has_ended { "PING" } else { "SET ran:80 B NX" };
        stopping(trial, "SET ran:20 A NX", JobEnd::Pays).request(80.0, "B", last).clone()
    };
    assert_advice("connect again", |has_ended| with(Trial::StoreRestart, has_ended));
    assert_advice("Catch every error", |has_ended| {
        with(Trial::BankErrorAfterPaying, has_ended).bank_fails(21.0).clone()
    });
    assert_advice("Declare it again", |asks| with(Trial::StoreEmptied, !asks));
}

#[test]
fn a_rare_stop_is_reported_after_an_everyday_bug() {
    let stop = stopping(Trial::StoreEmptied, "GET due", JobEnd::Pays).request(80.0, "B", "GET due").verdict();
    let told = sentences(
        &[(Trial::StoreEmptied, stop), (Trial::LateTimer, repeated(Trial::LateTimer, 22.0).verdict())].into(),
    );
    assert!(!told.concat().contains("missed a tick"), "{told:?}");
    assert!(told[1].starts_with("Change this first") && told[1].ends_with("under late-timer."), "{told:?}");
    assert!(
        told[2].starts_with("After that") && told[2].contains("under store-emptied. Since the store lost data"),
        "{told:?}"
    );
}

#[test]
fn a_restart_has_failed_only_if_the_replica_is_not_up() {
    assert_advice("does not come up again", |is| {
        without(Trial::KillAfterEffect, &[]).restart("B", 25.0..if is { 99.0 } else { 26.0 }).clone()
    });
}

/// A has taken a lock and paid the tick of 20 s, and B begins it at this time.
fn repeated(trial: Trial, at_s: f64) -> LogBuilder {
    named(trial, &[]).request(20.0, "A", "SET lock A NX").job("B", 20.0, at_s..at_s + 1.0, JobEnd::Pays).clone()
}

#[test]
fn the_replica_that_the_fault_hit_distinguishes_a_retry_from_a_late_timer() {
    let stalled = |name| repeated(Trial::RequestStalls, 23.0).fault(21.0..22.9, hold(name)).clone();
    assert_advice("Send an idempotency key", |is| stalled(if is { "A" } else { "B" }));
    assert_advice("while it holds the lock", |is| stalled(if is { "B" } else { "A" }));
    let take = |table| format!("update {table} set until = now() + '1 s' where name = 'job' and until < now()");
    let asking = |table| stalled("B").request(20.0, "A", &take(table)).clone();
    assert_advice("lockAtLeastFor", |is| asking(if is { "shedlock" } else { "queue" }));
    for (name, is_price) in [("A", true), ("B", false)] {
        let text = advice_text(Trial::Pause, repeated(Trial::Pause, 23.0).fault(20.5..22.9, pause(name)));
        assert_eq!(text.contains("price of retrying"), is_price, "{text}");
    }
}

#[test]
fn two_jobs_took_different_locks_only_if_they_can_have_no_other() {
    for names in [["mail:20", "report:20"], ["ran:20", "ran:21"], ["lock:A", "lock:B"]] {
        let requests = names.map(|name| format!("SETNX {name} 1"));
        let different = || both_run([&requests[0], &requests[1]], ["1"; 2]);
        assert_advice(
            "name each with `item`",
            |is| if is { different() } else { both_run([&requests[0]; 2], ["1"; 2]) },
        );
        assert_advice("lock the same name", |is| {
            different().request(20.05, "B", if is { "GET a" } else { "FCALL a" }).clone()
        });
    }
}

#[test]
fn two_jobs_at_once_are_explained_by_their_requests() {
    let asking = |requests: &[&str]| {
        let mut log = named(Trial::Race, &[]);
        for (name, text) in ["A", "B"].into_iter().zip(requests) {
            log.request(20.0, name, text);
        }
        log.job("B", 20.0, 20.1..21.1, JobEnd::Pays).clone()
    };
    let reads = ["GET ran", "GET ran"];
    assert_advice("without asking", |is| asking(if is { &[] } else { &reads }));
    assert_advice("Check and take it in one step", |is| asking(if is { &reads } else { &reads[..1] }));
    assert_advice("in one step", |is| asking(if is { &reads } else { &["SETNX mail:20 A", "SETNX report:20 B"] }));
    let queries = ["select last from ticks"; 2];
    assert_advice("in one step", |is| {
        let mut log = asking(&queries);
        log.request(20.05, "A", "select mark(20)");
        if is { log } else { log.job("B", 80.0, 80.1..81.1, JobEnd::Pays).clone() }
    });
}

#[test]
fn a_repeat_is_explained_by_what_came_between_its_jobs() {
    assert_advice("has just started", |is| {
        let mut log = named(Trial::RollingRestart, &[]);
        log.request(20.0, "A", "SET lock A NX").restart("B", if is { 24.0..25.0 } else { 14.0..15.0 });
        log.job("B", 20.0, 26.0..27.0, JobEnd::Pays).clone()
    });
    assert_advice("can forget", |is| {
        repeated(Trial::Failover, 25.0).strike(if is { 20.0 } else { 40.0 }, Strike::InJob, "A").clone()
    });
    assert_advice("`item`", |is| {
        let name = if is { "A" } else { "B" };
        named(Trial::Healthy, &[])
            .job(name, 20.0, 21.0..22.0, JobEnd::Pays)
            .job(name, 30.0, 31.0..32.0, JobEnd::Pays)
            .clone()
    });
    assert_advice("Send the planned time", |is| {
        let at_s = if is { 30.5 } else { 36.0 };
        broken_off(Trial::KillInJob).job("A", 30.0, at_s..at_s + 1.0, JobEnd::Pays).clone()
    });
}

#[test]
fn an_idempotency_key_is_recommended_only_if_the_repeat_would_have_the_same_key() {
    let again = |naming| named(Trial::Pause, &[]).named(naming).job("A", 20.0, 25.0..26.0, JobEnd::Pays).clone();
    let shifted: fn(i64) -> TickNaming = |ms| planned(ms + 100);
    assert_advice("different planned times", |is| again(if is { shifted } else { planned }));
    assert!(advice_text(Trial::Pause, &again(planned)).contains("would have let the bank ignore"));
    assert!(!advice_text(Trial::Pause, &again(shifted)).contains("would have let the bank ignore"));
    assert_advice("Make the idempotency key from", |has_key| {
        let mut log = again(planned);
        for (.., kind) in &mut log.events {
            if let Kind::Application { note: Note::Called { has_idempotency_key, .. } } = kind {
                *has_idempotency_key = has_key;
            }
        }
        log
    });
    assert_advice("same transaction", |pays_by_rows| {
        let mut log = again(planned);
        for (_, source, _) in &mut log.events {
            if pays_by_rows && *source == Source::Sink(SinkName::Bank) {
                *source = Source::Sink(SinkName::Ledger);
            }
        }
        log
    });
}

#[test]
fn an_overlap_is_blamed_on_the_key_only_if_the_jobs_had_different_ones() {
    let overlap = |has_keys: bool| {
        let mut log = named(Trial::Pause, &[20.0]);
        log.job("B", 20.0, 20.0..45.0, JobEnd::Cancelled).job("A", 20.0, 32.0..33.0, JobEnd::Pays);
        for (number, (.., kind)) in log.events.iter_mut().enumerate() {
            if let Kind::Application { note: Note::Called { has_idempotency_key, idempotency_key_id, .. } } = kind {
                *has_idempotency_key = has_keys;
                *idempotency_key_id = has_keys.then_some(number);
            }
        }
        log
    };
    assert_advice("Make the idempotency key from", overlap);
    let summary = advice_text(Trial::Pause, &overlap(true));
    assert!(summary.contains("jobs overlapped under pause") && !summary.contains("did not need it"), "{summary}");
}

#[test]
fn repeats_are_endless_only_if_they_last_to_the_end() {
    let with = |is_endless| {
        let ticks = if is_endless { &TICKS[..] } else { &TICKS[..5] };
        named(Trial::KillAfterEffect, &[]).strike(20.0, Strike::InJob, "A").on_time(ticks).clone()
    };
    assert_eq!([true, false].map(|is| with(is).verdict().sentences.concat().contains("never ended")), [true, false]);
    assert_eq!(with(true).verdict().first_cause, None);
    let always = [(Trial::Healthy, repeated(Trial::Healthy, 20.1).verdict()), (Trial::Pause, with(true).verdict())];
    let mut always = always.into();
    crate::advice::compare_with_healthy(&mut always);
    assert_eq!(always[&Trial::Pause].causes, [].into());
    assert_eq!(
        [true, false].map(|is| with(is).verdict().section(Trial::KillAfterEffect)),
        [ReportSection::Lasting, ReportSection::Design]
    );
    assert_eq!([true, false].map(|is| with(is).until(82.0).has_recovered(ms(82.0))), [false, true]);
}

#[test]
fn repeats_that_begin_with_the_second_replica_are_not_blamed_on_its_slow_start() {
    for (trial, section) in
        [(Trial::KillAfterEffect, ReportSection::Lasting), (Trial::SlowStart, ReportSection::Design)]
    {
        assert_eq!(
            named(trial, &[]).strike(20.0, Strike::InJob, "A").on_time(&TICKS).verdict().section(trial),
            section
        );
    }
}

fn broken_off(trial: Trial) -> LogBuilder {
    named(trial, &[20.0]).job("A", 20.0, 20.0..20.5, JobEnd::Cancelled).strike(20.0, Strike::InJob, "A").clone()
}

#[test]
fn sigterm_is_blamed_only_for_the_job_of_the_replica_that_got_it() {
    let with = |is| broken_off(Trial::RollingRestart).fault(20.1..21.0, sigterm(if is { "A" } else { "B" })).clone();
    assert_advice("On SIGTERM, stop taking", with);
    assert_advice("does not reach", |is| with(is).app_problem(AppProblem::SigtermNotPassedOn, "").clone());
    assert_advice("goes on after SIGTERM", |is| with(is).app_problem(AppProblem::IgnoredSigterm, "").clone());
}

#[test]
fn a_lost_tick_is_explained_by_its_jobs_and_items() {
    assert_advice("is not run again", |is| {
        broken_off(Trial::KillInJob).job("B", if is { 30.0 } else { 20.0 }, 35.0..36.0, JobEnd::Cancelled).clone()
    });
    assert_advice("had the same idempotency key", |is| {
        let job_end = if is { JobEnd::Refused } else { JobEnd::Cancelled };
        named(Trial::Pause, &[20.0]).job("A", 20.0, 20.0..21.0, job_end).app_problem(AppProblem::KeyReused, "").clone()
    });
    assert_advice("exactly as the job sends", |is| {
        with_items(if is { &["a", "B"] } else { &["a", "b"] }, &[], &[20.0])
    });
    assert_advice("idempotency key for each item", |is| {
        with_items(&["a", "b"], if is { &[] } else { &[20.0] }, &[20.0])
    });
}

#[test]
fn a_skipped_tick_is_explained_only_by_a_fault_at_its_time() {
    let skipped = |trial, is_struck| {
        without(trial, &[if is_struck { 40.0 } else { 20.0 }]).strike(40.0, Strike::AcrossTick, "A").clone()
    };
    assert_advice("never made up for", |is| skipped(Trial::AllDown, is));
    assert_advice("never made up for", |is| {
        without(Trial::AllDown, &[if is { 30.0 } else { 60.0 }]).strike(20.0, Strike::AcrossTick, "A").clone()
    });
    assert_advice("let the successor", |is| skipped(Trial::RollingRestart, is).fault(39.9..45.0, sigterm("A")).clone());
    assert_advice("leaves the tick to the other", |is| {
        skipped(Trial::Race, is).fault(40.0..40.1, hold("A")).fault(40.0..40.1, hold("B")).clone()
    });
}

#[test]
fn a_gap_is_blamed_on_the_interval_only_if_that_began_with_the_process() {
    assert_advice("begins anew with each process", |is| {
        let mut log = LogBuilder::watched(UNALIGNED, Trial::RollingRestart);
        log.restart("A", if is { 19.0..20.0 } else { 19.0..29.0 }).on_time(&TICKS[1..]).clone()
    });
}

#[test]
fn one_lock_for_the_job_helps_only_against_an_overlap_of_two_ticks() {
    assert_advice("one lock for the whole job", |is| {
        named(Trial::LongJob, &[]).job("B", 20.0, 20.5..if is { 35.0 } else { 25.0 }, JobEnd::Cancelled).clone()
    });
}

/// A and B each send a request and get a reply, and both run the tick of 20 s.
fn both_run(requests: [&str; 2], replies: [&str; 2]) -> LogBuilder {
    let mut log = named(Trial::Healthy, &[]);
    log.request(20.0, "A", requests[0]).reply(replies[0]).request(20.0, "B", requests[1]).reply(replies[1]);
    log.job("B", 20.0, 20.1..21.1, JobEnd::Pays).clone()
}

#[test]
fn a_lock_that_is_taken_in_one_step_is_not_called_a_race() {
    let lease = "update locks set until = now() + '5 s' where name = 'job' and until < now()";
    for (requests, replies, seen) in [
        (["SET a1f:20 1 NX", "SET 7be:20 1 NX"], ["OK"; 2], "A locked `a1f:20`, and B locked `7be:20`"),
        (["SET lock 1 NX"; 2], ["OK", "(nil)"], "B ran the job after the store had refused it"),
        (["SETNX lock 1"; 2], ["0", "1"], "A ran the job after the store had refused it"),
        ([lease; 2], ["UPDATE 1", "UPDATE 0"], "B ran the job after the store had refused it"),
        ([lease; 2], ["UPDATE 1"; 2], "and got `UPDATE 1`. The log does not show why"),
        (["SET lock 1 NX PX 1"; 2], ["OK"; 2], "a lease of only 1 ms"),
        (["SET lock 1 NX EX 1"; 2], ["OK"; 2], "B sent `SET lock 1 NX EX 1`, and got `OK`"),
        (["EVALSHA 9f 1 lock"; 2], ["1", "(nil)"], "The log does not show why"),
    ] {
        let text = advice_text(Trial::Healthy, &both_run(requests, replies));
        assert!(text.contains(seen) && !text.contains("in one step"), "{text}");
    }
}

#[test]
fn a_refusal_was_not_ignored_if_another_request_took_the_lock() {
    assert_advice("lock's answer", |is| {
        let next = if is { "SET alive 1" } else { "GETSET lock 2" };
        both_run(["SETNX lock 1"; 2], ["1", "0"]).request(20.05, "B", next).clone()
    });
}

#[test]
fn replicas_count_their_own_intervals_only_if_each_runs_in_every_period_behind_a_lock_that_works() {
    let taking_turns = |ticks: &[f64], take: &str| {
        let mut log = LogBuilder::watched(UNALIGNED, Trial::Healthy);
        for tick_s in ticks {
            log.request(*tick_s, "A", take).reply("OK").request(tick_s + 5.0, "B", take).reply("OK");
            log.job("B", *tick_s, tick_s + 5.0..tick_s + 6.0, JobEnd::Pays);
        }
        log.on_time(&TICKS).clone()
    };
    assert_advice("counts its own interval", |is| taking_turns(&TICKS[..if is { 6 } else { 1 }], "SET lock 1 NX EX 2"));
    assert_eq!(taking_turns(&TICKS[..6], "FCALL take 1 lock").verdict().causes, [].into());
}

#[test]
fn a_double_payment_in_a_deployment_goes_first_even_without_a_cause() {
    let stop = stopping(Trial::StoreRestart, "SET ran:20 A NX", JobEnd::Pays).verdict();
    let twice = AppVerdict { first_cause: None, ..repeated(Trial::RollingRestart, 22.0).verdict() };
    let told = sentences(
        &[(Trial::StoreRestart, stop), (Trial::RollingRestart, twice), (Trial::Cut, named(Trial::Cut, &[]).verdict())]
            .into(),
    );
    assert!(told[0].contains("under rolling-restart") && told[0].contains("paid twice, by A and B"), "{told:?}");
    assert!(
        told[2].starts_with("After that") && told[2].contains("under store-restart. All replicas are up"),
        "{told:?}"
    );
}

#[test]
fn a_scheduler_may_retry_after_some_faults_only() {
    let retried = repeated(Trial::Pause, 23.0).fault(20.5..22.9, pause("A")).verdict();
    let told = sentences(&[(Trial::Pause, retried), (Trial::BankError, broken_off(Trial::BankError).verdict())].into());
    assert!(told.concat().contains("retried after some faults only"), "{told:?}");
}

#[test]
fn a_job_that_sends_a_key_is_not_told_to_send_one() {
    use crate::verdict::FailureCause;
    for cause in [FailureCause::Retried, FailureCause::Forgotten] {
        for sends_idempotency_key in [true, false] {
            let advice =
                remedy(&AppVerdict { first_cause: Some(cause), sends_idempotency_key, ..AppVerdict::default() }, "");
            assert_ne!(advice.unwrap().contains("end an idempotency key"), sends_idempotency_key, "{cause:?}");
        }
    }
}

#[test]
fn thorough_is_named_only_where_it_would_add_something() {
    let is_named = |store, trial| {
        let profile = Profile { store: StoreSet::of(store), ..PROFILE };
        AppAdvice::of(&[(trial, named(trial, &[]).verdict())].into(), &profile, 2, Requirement::Default, "")
            .notes
            .concat()
            .contains("--thorough")
    };
    assert!(is_named(Store::Postgres, Trial::Cut));
    assert!(!is_named(Store::Other, Trial::Cut) && !is_named(Store::Postgres, Trial::RequestFails));
}

#[test]
fn a_retry_pays_late_however_soon_it_comes() {
    let verdict = broken_off(Trial::RollingRestart).job("B", 20.0, 20.6..21.6, JobEnd::Pays).verdict();
    assert_eq!(verdict.summary(), "late");
}

#[test]
fn a_key_that_both_replicas_share_does_not_hide_that_their_locks_differ() {
    let mut log = both_run(["SETNX installed 1"; 2], ["0"; 2]);
    log.request(20.0, "A", "SETNX lock:A 1").reply("1").request(20.0, "B", "SETNX lock:B 1").reply("1");
    assert_report_has(Trial::Healthy, log.verdict(), &["A locked `lock:A`, and B locked `lock:B`"]);
}
