//! The rules and warnings for conditions that last, each beside the nearest log that it must accept.

use domain::action::{Action, LinkSet, Request, StoreError};
use domain::event::{Fault, Kind, Source};
use domain::ids::{At, Endpoint};
use domain::strategy::own::AdapterProfile;

use super::log::*;
use crate::judge::{LockOperation, LockSymptom};
use crate::lasting::LastingCondition;
use crate::plan;
use crate::warning::{self, WarningTopic};

fn links() -> LinkSet {
    LinkSet { replica: vec!["A".into()], endpoint: vec![NODE] }
}

fn failing(log: LogBuilder) -> LogBuilder {
    log.step(Action::ErrorReply { links: links(), error: StoreError::Busy, nth: None, lasts: true }).error_reply("A")
}

fn topics(log: LogBuilder) -> Vec<WarningTopic> {
    warning::all(&log.transcript()).into_iter().map(|warning| warning.topic).collect()
}

#[test]
fn a_holder_without_a_deadline_must_hear_of_its_loss_during_the_fault() {
    for fault in [LogBuilder::cut, failing] {
        let taken_over = |holder: LogBuilder| fault(holder).sleep(2100).call("B", LONG, GRANTED);
        assert_eq!(
            taken_over(holding(RENEWS)).sleep(2900).lost().verdict(),
            Some((LockSymptom::SilentDuringFault, LockOperation::Renew))
        );
        assert_eq!(taken_over(holding(RENEWS)).sleep(1900).lost().sleep(9000).verdict(), None);
        assert_eq!(taken_over(holding(GRANTED)).sleep(9000).verdict(), None);
        let with_deadline = LogBuilder::default().send("A", SHORT).answer_until("A", SHORT, RENEWS, Some(At(1900)));
        assert_eq!(taken_over(with_deadline).sleep(9000).verdict(), None);
        let passed_by = taken_over(holding(RENEWS)).call("B", Request::Release, RELEASED).sleep(9000);
        assert_eq!(passed_by.clone().verdict(), None);
        assert_eq!(
            passed_by.call("C", LONG, GRANTED).sleep(2900).verdict(),
            Some((LockSymptom::SilentDuringFault, LockOperation::Renew))
        );
    }
}

#[test]
fn renewals_must_keep_up_with_a_link_that_is_a_little_slow() {
    let verdict = |ms, reply| {
        let slow = holding(RENEWS).fault(Fault::Delay { replica: "A".into(), endpoint: NODE, ms, jitter_ms: 0 });
        let renewed = slow.repeat(9, |log| log.sleep(1000).sends_to_store("A", "EVAL job"));
        renewed.exchange("A", NODE, "EVAL job", reply).lost().verdict()
    };
    assert_eq!(verdict(50, "0"), Some((LockSymptom::RenewalsFallBehind, LockOperation::Renew)));
    assert_eq!(verdict(50, "1"), None);
    assert_eq!(verdict(500, "0"), None);
}

#[test]
fn errors_do_not_excuse_an_endless_wait() {
    let brief = Request::Acquire { lease_ms: 2000, wait_ms: 1000, renew: false };
    let verdict = |log: LogBuilder, ms| log.polls("A", brief, ms, ERROR).verdict();
    assert_eq!(
        verdict(failing(LogBuilder::default()), 19_000),
        Some((LockSymptom::ExceedsWaitLimit, LockOperation::Acquire))
    );
    assert_eq!(verdict(failing(LogBuilder::default()), 9000), None);
    assert_eq!(verdict(failing(LogBuilder::default()).cut(), 19_000), None);
    let let_go = failing(LogBuilder::default()).step(Action::LetGo { links: links(), what: None });
    let healthy = let_go.add(Source::Runner, Kind::StepEnded { step: 1, problem: None }).sleep(2000);
    assert_eq!(verdict(healthy, 9000), Some((LockSymptom::ExceedsWaitLimit, LockOperation::Acquire)));
}

#[test]
fn a_flood_is_fast_and_sustained_and_on_a_healthy_link() {
    let verdict = |log: LogBuilder, count, pause_ms| {
        log.repeat(count, |log| log.sends_to_store("A", "EVAL job").sleep(pause_ms)).sleep(3000).verdict()
    };
    assert_eq!(verdict(holding(RENEWS).error_reply("A"), 200, 13), Some((LockSymptom::Floods, LockOperation::Renew)));
    assert_eq!(verdict(holding(RENEWS), 200, 23), None);
    assert_eq!(verdict(holding(RENEWS), 600, 0), None);
    assert_eq!(verdict(failing(holding(RENEWS)), 200, 13), None);
}

#[test]
fn refusals_by_a_healthy_majority_are_a_warning() {
    let without = |nodes: u8| {
        let connected = LogBuilder::default().exchange("A", Endpoint::Redis(2), "PING", "PONG");
        (1..=nodes)
            .fold(connected, |log, node| log.fault(Fault::Cut { replica: "A".into(), endpoint: Endpoint::Redis(node) }))
    };
    let refused = |log: LogBuilder| log.call("A", SHORT, REFUSED).sleep(4000);
    assert_eq!(topics(without(2).repeat(2, refused)), [WarningTopic::SilentMinority]);
    assert_eq!(without(2).repeat(2, refused).verdict(), None);
    assert_eq!(topics(without(1).send("A", SHORT).sleep(6000)), [WarningTopic::SilentMinority]);
    assert_eq!(topics(refused(without(2))), []);
    assert_eq!(topics(without(3).repeat(2, refused)), []);
    assert_eq!(topics(without(2).call("B", LONG, GRANTED).repeat(2, refused)), []);
}

#[test]
fn a_traceback_is_a_warning_and_other_output_is_none() {
    let written = |text: &str| {
        topics(text.lines().fold(holding(GRANTED), |log, line| log.by("A", Kind::AdapterOutput { text: line.into() })))
    };
    for (text, error) in [
        ("Traceback (most recent call last):\n  File \"a.py\", line 3\nKeyError: 7", "KeyError"),
        ("java.io.IOException: closed\n at a.B.run(B.java:3)\n at a.C.run(C.java:9)", "java.io.IOException"),
        ("a.Lost: lock\n at a.B.run(B.java:3)\nCaused by: a.Closed\n at a.C.run(C.java:9)", "a.Lost"),
        (
            "Traceback (most recent call last):\n  File \"a.py\", line 3\nTimeoutError: timed out\n\n\
             During handling of the above exception, another exception occurred:\n\n\
             Traceback (most recent call last):\n  File \"a.py\", line 5\nLockError: lost",
            "LockError",
        ),
        ("TypeError: no function\n    at /srv/a.js:3:9", "TypeError"),
        ("goroutine 7 [running]:\nmain.renew()\n /srv/a.go:3", "goroutine  [running]:"),
    ] {
        assert_eq!(written(text), [WarningTopic::Traceback { error: error.into() }]);
    }
    assert_eq!(written("Error: connection closed\n  at 12:00, retrying\nat most 3 tries (default)"), []);
}

#[test]
fn a_condition_counts_as_tried_only_if_it_met_a_holder() {
    let baseline = holding(RENEWS).transcript();
    let scripted_runs =
        plan::strikes(&AdapterProfile { uses: vec![NODE], ..AdapterProfile::default() }, [&baseline; 4]).unwrap();
    let tried = |log: LogBuilder| {
        let transcript = log.transcript();
        Vec::from_iter(scripted_runs.iter().filter_map(|scripted_run| scripted_run.condition_in(&transcript)))
    };
    assert_eq!(tried(holding(RENEWS).cut()), [LastingCondition::LongCut]);
    assert_eq!(tried(holding(RENEWS).kill()), [LastingCondition::LongHold]);
    assert_eq!(tried(holding(RENEWS).lost().kill()), []);
}
