use super::*;
use crate::check::flaw;
use crate::verdict::AppVerdict;

#[track_caller]
fn assert_flaw(history: &History, words: &str) {
    let found = flaw(history).unwrap_or_default();
    assert!(found.contains(words), "{found:?}");
    assert_eq!(AppVerdict::of(history).summary(), "inconclusive");
}

#[test]
fn an_application_that_never_completes_a_job_is_told_why() {
    let started = || LogBuilder::started(PROFILE, Trial::Healthy);
    let up = || LogBuilder::up(PROFILE, Trial::Healthy);
    assert_flaw(&started().until(70.0), "A and B neither talked to a store");
    assert_flaw(&started().app_problem(AppProblem::Exited, "A exited.").until(9.0), "does not start");
    assert_flaw(&up().until(40.0), "never calls the job");
    assert_flaw(&up().on_time(&[10.0]).until(10.5), "must follow");
    assert_flaw(&up().job("A", 0.0, 20.0..21.0, JobEnd::Pays).until(40.0), "in the past");
}

#[test]
fn a_request_that_always_fails_is_quoted_in_place_of_the_lock() {
    let flaw_after = |replies: [&str; 2]| {
        let mut log = LogBuilder::up(PROFILE, Trial::Healthy);
        for (at_s, reply) in [10.0, 13.0].into_iter().zip(replies) {
            log.request(at_s, "A", "insert into work_rows select id from sellers where is_active").reply(reply);
            log.request(at_s + 0.1, "A", "update shedlock set lock_until = now()").reply("UPDATE 1");
        }
        flaw(&log.until(40.0)).unwrap()
    };
    let error = "error: column is_active does not exist";

    let found = flaw_after([error, error]);
    assert!(found.contains("from sellers") && found.contains(error) && !found.contains("lock"), "{found}");
    for replies in [["INSERT 0 1", error], ["error: duplicate key value"; 2]] {
        assert!(!flaw_after(replies).contains("fails each time"), "{replies:?}");
    }
}

#[test]
fn a_job_that_ran_without_its_store_bypasses_the_links() {
    let profile = Profile { store: domain::application::StoreSet::of(Store::Postgres), ..PROFILE };
    assert_flaw(&LogBuilder::up(profile, Trial::Cut).on_time(&[10.0]).until(12.0), "JDBC_DATABASE_URL");
}

#[test]
fn a_period_that_differs_from_the_manifest_is_a_flaw() {
    let with = |ticks: &[f64]| LogBuilder::watched(PROFILE, Trial::Healthy).on_time(ticks).until(45.0);
    assert_eq!(flaw(&with(&[20.0, 30.0, 40.0])), None);
    assert_flaw(&with(&[15.0, 20.0, 25.0, 30.0]), "about every 5 s");
    assert_flaw(&with(&[15.0, 20.0, 25.0, 30.0]), "or the scheduler runs each tick twice");
    assert_flaw(&with(&[18.0, 26.1, 34.0, 42.0]), "about every 8 s");
    assert_eq!(flaw(&with(&[23.0, 31.0, 40.5])), None, "a job that is less late each time");
    assert_flaw(&with(&[25.0, 40.0]), "about every 15 s");
    assert_flaw(&with(&[21.0, 32.0, 43.0]), "aligned = false");
    assert_flaw(&with(&[21.0, 32.0, 43.0]), "the scheduler falls behind");
    assert_flaw(&with(&[]), "not again");
}

#[test]
fn a_job_that_sends_its_planned_times_is_not_asked_for_them() {
    let mut log = LogBuilder::up(PROFILE, Trial::Healthy).named(planned);
    log.on_time(&[10.0]).note(11.5, Note::Watching).note(11.5, Note::Healed).on_time(&[15.0, 20.0, 25.0, 30.0]);
    assert_flaw(&log.until(45.0), "about every 5 s, but `period_s` is 10. Either one of them is set wrongly");
}

#[test]
fn catching_up_at_the_start_is_not_taken_for_a_wrong_period() {
    let mut log = LogBuilder::up(PROFILE, Trial::Healthy);
    log.job("A", 10.0, 18.5..19.5, JobEnd::Pays).note(19.6, Note::Watching).note(19.6, Note::Healed);
    assert_eq!(flaw(&log.on_time(&[20.0, 30.0, 40.0]).until(45.0)), None);
}

#[test]
fn replicas_that_each_keep_the_period_repeat_the_job_and_have_no_flaw() {
    let mut log = LogBuilder::watched(PROFILE, Trial::Healthy);
    for tick_s in [20.0, 30.0, 40.0] {
        log.on_time(&[tick_s]).job("B", tick_s, tick_s + 4.0..tick_s + 5.0, JobEnd::Pays);
    }
    assert_eq!(AppVerdict::of(&log.until(46.0)).summary(), "twice");
}

#[test]
fn planned_times_show_a_period_that_is_only_a_little_shorter() {
    let with = |ticks: &[f64]| {
        let mut log = LogBuilder::up(PROFILE, Trial::Healthy).named(planned);
        log.on_time(ticks).note(11.5, Note::Watching).note(11.5, Note::Healed).until(45.0)
    };
    assert_flaw(&with(&[10.0, 18.0, 26.0, 34.0]), "about every 8 s");
    assert_eq!(flaw(&with(&[10.0, 20.0, 30.0, 40.0])), None);
}

#[test]
fn a_replica_in_another_time_zone_is_a_flaw() {
    let mut log = LogBuilder::watched(PROFILE, Trial::Pause).named(planned);
    log.on_time(&[20.0, 30.0]).job("B", 20.0 - 3600.0, 20.0..21.0, JobEnd::Pays);
    assert_flaw(&log.until(35.0), "B sent a `slot` that lay 3600 s in the past");
}

#[test]
fn a_constant_key_is_a_flaw() {
    let mut log = LogBuilder::up(PROFILE, Trial::Healthy).named(|_| TickNaming::Key);
    for at_s in [10.0, 20.0, 30.0] {
        log.job("A", 10.0, at_s..at_s + 1.0, JobEnd::Pays);
    }
    assert_flaw(&log.note(11.5, Note::Watching).until(35.0), "the same `key`");
}

#[test]
fn a_lock_that_is_refused_in_every_period_is_a_finding_and_no_flaw() {
    let asking = |times_s: [f64; 3], first_reply| {
        let mut log = LogBuilder::up(PROFILE, Trial::Healthy);
        for (at_s, reply) in times_s.into_iter().zip([first_reply, "UPDATE 0", "UPDATE 0"]) {
            log.request(at_s, "A", "update locks set until = 1").reply(reply);
        }
        log.note(35.0, Note::Output { text: "sync is locked".to_owned() }).until(40.0)
    };
    let refused = asking([10.0, 20.0, 30.0], "UPDATE 0");
    assert_eq!(flaw(&refused), None);
    assert_report_has(
        Trial::Healthy,
        AppVerdict::of(&refused),
        &["never paid", "got `UPDATE 0`", "sync is locked", "row may be missing"],
    );
    assert_flaw(&asking([10.0, 11.0, 12.0], "UPDATE 0"), "`sync is locked`. Either its scheduler");
    assert_flaw(&asking([10.0, 20.0, 30.0], "UPDATE 1"), "and got `UPDATE 1`");
}

#[test]
fn early_jobs_get_a_note_unless_all_may_name_the_next_tick() {
    let early = |at_s: f64| named(Trial::Healthy, &[30.0]).job("A", 30.0, at_s..at_s + 1.0, JobEnd::Pays).verdict();
    assert_report_has(Trial::Healthy, early(29.25), &["paid once", "1 job began early, up to 750 ms"]);
    assert_report_has(Trial::Healthy, early(22.5), &["paid once", "up to 7.5 s before the tick"]);
    assert_eq!(early(29.99).early, None);
    let mut log = LogBuilder::up(PROFILE, Trial::Healthy).named(planned);
    for at_s in [10.1, 20.1, 30.1] {
        log.job("A", at_s + 9.9, at_s..at_s + 1.0, JobEnd::Pays);
    }
    assert_flaw(&log.note(11.5, Note::Watching).until(35.0), "runs the job that early, or");
}

#[test]
fn a_lock_that_outlasts_the_period_is_not_taken_for_another_period() {
    for (paid, label) in [(&[30.0, 50.0, 70.0][..], "never paid"), (&[], "stopped")] {
        let mut log = LogBuilder::watched(PROFILE, Trial::Healthy);
        log.on_time(paid).request(10.0, "A", "SETNX lock 1").reply("1");
        for tick_s in TICKS {
            log.request(tick_s, "A", "SETNX lock 1").reply(if paid.contains(&tick_s) { "1" } else { "0" });
        }
        assert_report_has(Trial::Healthy, log.verdict(), &[label, "At 00:00:20, nobody got the lock", "still stands"]);
    }
}

#[test]
fn a_request_that_failed_before_the_refusals_is_quoted() {
    let mut log = LogBuilder::up(PROFILE, Trial::Healthy);
    log.request(10.0, "A", "insert into locks values ('mail')").reply("error: no such table");
    for (at_s, reply) in [(10.0, "error: no such table"), (20.0, "UPDATE 0"), (30.0, "UPDATE 0")] {
        log.request(at_s, "A", "update locks set until = 1").reply(reply);
    }
    assert_report_has(
        Trial::Healthy,
        AppVerdict::of(&log.until(36.0)),
        &["never paid", "`insert into locks", "FAILED"],
    );
}

#[test]
fn a_leader_that_runs_no_job_is_a_finding_but_a_claim_of_each_tick_is_not() {
    let mut leader = LogBuilder::up(PROFILE, Trial::Healthy);
    for at_s in (2..36).map(f64::from) {
        leader.request(at_s, "A", "update peers set node = $1 -- web").reply("UPDATE 1");
        leader.request(at_s, "A", "update peers set node = $1 -- worker").reply("UPDATE 0");
    }
    let parts = ["never paid", "kept the lock all the time", "-- worker`, and got `UPDATE 0`"];
    assert_report_has(Trial::Healthy, AppVerdict::of(&leader.until(36.0)), &parts);

    let mut claims = LogBuilder::up(PROFILE, Trial::Healthy);
    for at_s in [10.0, 20.0, 30.0] {
        claims.request(at_s, "A", &format!("SET ran:{at_s} A NX")).reply("OK");
        claims.request(at_s, "B", &format!("SET ran:{at_s} B NX")).reply("(nil)");
    }
    assert_flaw(&claims.until(36.0), "never calls the job");
}
