//! Without a cause, the report states what it saw, and prescribes nothing.

use domain::application::{AppPhase, TargetStatus};

use super::advice::advice_text;
use super::releases::{ADVISORY, KEY, blocked, overlap};
use super::*;

#[track_caller]
fn assert_states(trial: Trial, log: &LogBuilder, facts: &[&str]) -> String {
    let text = advice_text(trial, log);
    assert!(facts.iter().all(|fact| text.contains(fact)) && !text.contains("Change this"), "{facts:?} in {text}");
    text
}

#[test]
fn the_diagnose_link_is_prefilled_with_what_the_run_has_shown() {
    let quote = "At 00:00:30, B sent `select pg_try_advisory_lock(7)`";
    assert_states(Trial::LongJob, &overlap(ADVISORY), &[quote, "/diagnose?symptom=twice "]);
    let unknown = blocked(KEY).request(21.1, "A", "EVALSHA 5f 2 job queue").clone();
    let quote = "At 00:00:21, A sent `EVALSHA 5f 2 job queue`";
    assert_states(Trial::Healthy, &unknown, &[quote, "/diagnose?symptom=never&missing=all "]);
    assert_states(Trial::LateTimer, &named(Trial::LateTimer, &[40.0]), &["/diagnose?symptom=never&missing=one "]);
}

#[test]
fn the_request_that_was_struck_is_quoted_whole_however_many_others_there_are() {
    let struck = format!("select claim({}) -- job", "'a long argument', ".repeat(20));
    let mut log = named(Trial::RequestFails, &TICKS);
    let strike =
        Strike::Request { phase: AppPhase::Tick, text: "select claim(?, ?…".to_owned(), is_after_job: false };
    log.strike(20.0, strike, "A").request(20.0, "A", &struck).request(20.0, "B", &struck).reply("f");
    log.note(20.01, Note::Target { target: TargetStatus::Struck }).request(80.0, "B", &struck).reply("f");
    for name in 'a'..='z' {
        log.request(15.0, "B", &format!("GET {name}")).reply("1");
    }
    let text = assert_states(Trial::RequestFails, &log, &[&format!("struck at 00:00:20, when A sent `{struck}`.")]);
    assert_eq!(text.matches("\n    At ").count(), 8);
}

#[test]
fn repeats_are_folded_and_the_report_says_who_goes_on_after_the_job() {
    let mut log = named(Trial::BankError, &TICKS);
    log.job("A", 20.0, 20.0..21.0, JobEnd::Cancelled).request(30.0, "B", "EVALSHA 9f 1 job 3000 b").reply("2997");
    log.request(40.0, "B", "EVALSHA 9f 1 job 3000 b").reply("2027");
    for second in 21..=81 {
        log.request(f64::from(second), "A", "EVALSHA 6a 1 job 3000 a").reply("1");
    }
    let text = assert_states(
        Trial::BankError,
        &log,
        &[
            "The last job ran on A, and ended unpaid at 00:00:21.",
            "A went on sending requests until the run ended. B sent no request after 00:00:40.",
            "and got `1`. It sent 60 more like it, the last at 00:01:21.",
        ],
    );
    assert_eq!(text.matches("EVALSHA").count(), 2);
}

#[test]
fn replicas_that_send_the_same_values_may_use_one_name() {
    for (owner, is_same) in [("worker", true), ("other", false)] {
        let mut log = named(Trial::Healthy, &[]);
        for (name, owner) in [("A", "worker"), ("B", owner)] {
            log.request(20.0, name, &format!("update roles set seen = now() where owner = $1 -- {owner}"))
                .reply("UPDATE 1");
        }
        log.job("B", 20.0, 20.1..21.1, JobEnd::Pays);
        let text = assert_states(Trial::Healthy, &log, &["?symptom=twice&process=other "]);
        assert_eq!(text.contains("both use one name"), is_same);
    }
}

#[test]
fn a_queued_command_is_quoted_with_the_reply_to_its_transaction() {
    let mut log = named(Trial::Healthy, &[]);
    for (name, reply) in [("A", "1 1"), ("B", "0 1")] {
        log.connection += 1;
        log.request(20.0, name, "MULTI").reply("OK").request(20.0, name, "SETNX job 1").reply("QUEUED");
        log.request(20.0, name, "EXPIRE job 9").reply("QUEUED").request(20.0, name, "EXEC").reply(reply);
    }
    log.job("B", 20.0, 20.1..21.1, JobEnd::Pays);
    assert_states(Trial::Healthy, &log, &["B sent `SETNX job 1`, and got `QUEUED, then from EXEC: 0 1`"]);
}
