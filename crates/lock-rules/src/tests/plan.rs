//! The plan that follows from the baseline runs.

use domain::action::{Action, Request, Wait};
use domain::ids::Endpoint;
use domain::promise::Promise;
use domain::strategy::own::AdapterProfile;
use scenario::Scenario;

use super::log::*;
use crate::judge::first_breach;
use crate::plan::{self, LeaseTooLong, ScriptedRun, StrikeMoment, target_requests};

#[test]
fn target_requests_are_capped_for_long_calls_and_polling_loops() {
    let numbers = |commands: &[&str], is_loop| {
        target_requests(commands, is_loop).iter().map(|target| target.nth).collect::<Vec<_>>()
    };
    assert_eq!(numbers(&["SET"; 9], false), [4, 5, 6, 7, 8, 9]);
    assert_eq!(numbers(&["SET", "SUBSCRIBE", "SET", "SET", "SET", "SET"], true), [1, 2, 3, 4]);
}

#[test]
fn every_planned_run_is_a_valid_scenario_file() {
    for (grant, nodes) in [(GRANTED, 1), (RENEWS, 1), (GRANTED, 5)] {
        let used = |log: LogBuilder| {
            log.call("A", SHORT, grant).call("A", RENEW, HELD).sends_to_store("A", "EVALSHA").call(
                "A",
                Request::Release,
                RELEASED,
            )
        };
        let mut baseline = used(used(LogBuilder::default())).transcript();
        baseline.messages.iter_mut().for_each(|message| message.to = Endpoint::Redis(nodes));
        let profile = AdapterProfile {
            uses: (1..=nodes).map(Endpoint::Redis).collect(),
            can_cancel: true,
            ..AdapterProfile::default()
        };
        let strikes = plan::strikes(&profile, [&baseline; 4]).unwrap();
        assert!(strikes.len() > 30, "{}", strikes.len());
        assert_eq!(
            strikes.iter().any(|scripted_run| scripted_run.title().contains("on 3 of the five nodes")),
            nodes == 5
        );
        for scripted_run in plan::baseline_runs().iter().chain(&strikes) {
            let scenario = scripted_run.scenario("own/mine".into(), &[Promise::Freed]);
            let read = Scenario::parse(&scenario.to_toml())
                .unwrap_or_else(|problems| panic!("{}: {problems:?}", scripted_run.title()));
            assert!(read.steps.iter().map(|step| &step.action).eq(&scripted_run.steps()), "{}", scripted_run.title());
            assert_eq!(read.expect, scenario.expect);
        }
    }
}

#[test]
fn a_library_that_renews_by_itself_must_report_a_loss_before_it_is_asked() {
    let baseline = holding(RENEWS).transcript();
    let strikes =
        plan::strikes(&AdapterProfile { uses: vec![NODE], ..AdapterProfile::default() }, [&baseline; 4]).unwrap();
    let steps =
        strikes.iter().find(|scripted_run| scripted_run.title().contains("B had come and gone")).unwrap().steps();
    let asked = steps.iter().position(|step| matches!(step, Action::Call(call) if call.request == RENEW)).unwrap();
    assert!(matches!(steps[asked - 1], Action::Wait(Wait::Ms(2700..))), "{steps:?}");
}

#[test]
fn a_lease_that_is_too_long_to_wait_for_is_refused() {
    let baseline = holding(r#"{"granted":true,"lease_ms":30000}"#).transcript();
    assert_eq!(plan::strikes(&AdapterProfile::default(), [&baseline; 4]), Err(LeaseTooLong { lease_ms: 30_000 }));
}

/// The plan for a lock that can be renewed, and that answers with `renewing` if it is asked to renew by itself.
fn planned(renewing: &str) -> Vec<ScriptedRun> {
    let baseline_of = |grant| {
        let used =
            |log: LogBuilder| log.call("A", SHORT, grant).call("A", RENEW, HELD).call("A", Request::Release, RELEASED);
        LogBuilder::default().repeat(2, used).transcript()
    };
    let plain = baseline_of(GRANTED);
    let profile = AdapterProfile { uses: vec![NODE], ..AdapterProfile::default() };
    plan::strikes(&profile, [&plain, &baseline_of(renewing), &plain, &plain]).unwrap()
}

#[test]
fn waiters_are_also_struck_with_the_watchdog_on() {
    for moment in [StrikeMoment::Wait, StrikeMoment::GiveUp] {
        let is_wanted = |scripted_run: &ScriptedRun| {
            scripted_run.renew && scripted_run.strike().is_some_and(|strike| strike.moment == moment)
        };
        assert!(planned(RENEWS).iter().any(is_wanted));
        assert!(!planned(GRANTED).iter().any(is_wanted));
    }
}

#[test]
fn a_sentence_describes_only_what_really_happened() {
    let transcript = holding(GRANTED).polls("B", WAITS, 1000, REFUSED).kill().call("A", RENEW, HELD).transcript();
    let breach = first_breach(&transcript).unwrap();
    for scripted_run in planned(GRANTED).iter().chain(&plan::baseline_runs()) {
        let sentence = scripted_run.sentence(&breach, &transcript);
        assert_eq!(sentence, "Without any fault, B's acquire gave up long before wait_ms had passed.");
    }
}

#[test]
fn a_sentence_says_that_b_came_and_went_only_if_it_got_the_lock() {
    let description = "A was cut off until B had come and gone";
    let scripted_run = planned(GRANTED).into_iter().find(|scripted_run| scripted_run.title() == description).unwrap();
    for answer in [GRANTED, REFUSED] {
        let healed = holding(GRANTED).cut().sleep(2100).call("B", LONG, answer).heal(false);
        let transcript = healed.call("A", Request::Release, RELEASED).lost().transcript();
        let sentence = scripted_run.sentence(&first_breach(&transcript).unwrap(), &transcript);
        assert_eq!(sentence.starts_with(description), answer == GRANTED, "{sentence}");
    }
}
