use domain::action::Fire;
use domain::event::{CommandName, Source};
use domain::ids::{AttemptId, Gate, Slot, Token};
use domain::machine::Outcome;
use domain::setup::{Gated, SetupChange};
use domain::test_log;

use super::*;
use crate::run::ActionError;

/// Builds a log from events with times in milliseconds.
#[derive(Default)]
struct LogBuilder {
    written: test_log::TestLog,
    step: u32,
}

fn slot() -> Slot {
    Slot { schedule: "send-digests".to_owned(), fire_ms: 5000 }
}

fn attempt(replica: &str) -> AttemptId {
    AttemptId { replica: replica.to_owned(), incarnation: 1, n: 1 }
}

impl LogBuilder {
    fn new(setup: Setup) -> LogBuilder {
        let mut log = LogBuilder::default();
        log.written.began("live", None, setup);
        log
    }

    fn record(&mut self, at_ms: u64, kind: Kind) {
        self.written.add(at_ms, Source::Runner, kind);
    }

    fn act(&mut self, at_ms: u64, text: &str) {
        self.step += 1;
        self.act_as(self.step, at_ms, text);
    }

    fn act_as(&mut self, step: u32, at_ms: u64, text: &str) {
        self.record(at_ms, Kind::StepBegan { step, action: action(text) });
        self.record(at_ms, Kind::StepEnded { step, problem: None });
    }

    fn due(&mut self, at_ms: u64, replica: &str, by_timer: bool) {
        let lock = "send-digests".to_owned();
        self.record(at_ms, Kind::SlotDue { attempt: attempt(replica), slot: slot(), lock, by_timer });
    }

    fn granted(&mut self, at_ms: u64, replica: &str, until_ms: u64) {
        let (lock, token) = ("send-digests".to_owned(), Token(String::new()));
        let trusted_until_us = Some(until_ms * 1000);
        let attempt = attempt(replica);
        self.record(at_ms, Kind::Granted { attempt, lock, token, epoch: None, trusted_until_us, nodes: Vec::new() });
    }

    fn finished(&mut self, at_ms: u64, replica: &str, outcome: Outcome) {
        self.record(
            at_ms,
            Kind::Finished { attempt: attempt(replica), slot: slot(), outcome, why: String::new().into() },
        );
    }

    /// Logs that the learner stepped a replica from gate `passed` to gate `reached`.
    fn step(&mut self, at_ms: u64, replica: &str, passed: Gate, reached: Gate) {
        self.act(at_ms, &format!("advance = {{ replica = \"{replica}\" }}"));
        let of = attempt(replica);
        self.record(at_ms, Kind::GatePassed { attempt: of.clone(), gate: passed });
        self.record(
            at_ms + 1,
            Kind::GateReached { attempt: of, gate: reached, text: String::new(), params: Vec::new() },
        );
    }

    fn scenario(&self) -> Scenario {
        of_log(&self.written.events.iter().cloned().map(Arc::new).collect::<Vec<_>>())
    }

    /// Returns the replay steps generated from this log. Also checks that the generated TOML parses.
    fn steps(&self) -> Vec<String> {
        let scenario = self.scenario();
        if !scenario.steps.is_empty() {
            let text = scenario.to_toml();
            Scenario::parse(&text).unwrap_or_else(|problems| panic!("{text}\n{problems:#?}"));
        }
        scenario.steps.iter().map(|step| scenario::action::to_toml_inline(&step.action)).collect()
    }
}

fn action(text: &str) -> Action {
    let (name, value) = text.split_once(" = ").unwrap();
    // Some actions are only valid after another one, such as `resume` after `pause`.
    let file = "name = \"x\"\ntitle = \"x\"\n[setup]\nreplicas = [\"A\", \"B\", \"C\"]\n";
    let fire = "[[step]]\nfire = { schedule = \"send-digests\" }\n";
    let before = match name {
        "resume" => format!("[[step]]\npause = {value}\n"),
        _ => String::new(),
    };
    let text = format!("{file}{fire}{before}[[step]]\n{text}\n");
    Scenario::parse(&text).unwrap_or_else(|problems| panic!("{text}{problems:#?}")).steps.pop().unwrap().action
}

fn live() -> Setup {
    Setup { strategy: "pg-lease".into(), ..Setup::live() }
}

const FIRE: &str = "fire = { schedule = \"send-digests\" }";
const FIRED: &str = "fire = { schedule = \"send-digests\", to = [\"A\", \"B\", \"C\"] }";
const B_HOLDS: &str = "role = { replica = \"B\", is = \"holder\", schedule = \"send-digests\" }";

#[test]
fn a_fault_becomes_one_on_the_same_role_and_only_expired_leases_cause_a_wait() {
    let mut log = LogBuilder::new(live());
    // The first slot fires after 9 idle seconds, which the replay must not wait for.
    for name in ["C", "B", "A"] {
        log.due(9_000, name, true);
    }
    log.granted(9_002, "B", 10_502);
    log.finished(9_003, "A", Outcome::Skipped);
    log.finished(9_003, "C", Outcome::Skipped);
    log.act(9_200, "pause = \"B\"");
    log.act(60_000, FIRE);
    log.act(75_000, "resume = \"B\"");
    let lease = "wait = { lease = \"B\", limit_ms = 6500 }";
    assert_eq!(log.steps(), [FIRED, B_HOLDS, "pause = \"B\"", lease, FIRE, "resume = \"B\""]);
}

#[test]
fn a_pause_that_was_shorter_than_the_lease_causes_no_wait() {
    let mut log = LogBuilder::new(live());
    log.act(100, FIRE);
    log.due(101, "B", false);
    log.granted(102, "B", 1_602);
    log.act(300, "pause = \"B\"");
    log.act(1_300, "resume = \"B\"");
    assert_eq!(log.steps(), [FIRE, B_HOLDS, "pause = \"B\"", "resume = \"B\""]);
}

#[test]
fn the_scenario_waits_for_work_that_ended_between_two_steps() {
    let mut log = LogBuilder::new(live());
    log.act(100, FIRE);
    log.due(101, "B", false);
    log.granted(102, "B", 1_602);
    log.finished(450, "B", Outcome::Executed);
    log.act(20_000, "pause = \"A\"");
    assert_eq!(log.steps(), [FIRE, "wait = { ms = 400 }", "pause = \"A\""], "no replica has a role after its work");
}

#[test]
fn moves_that_were_taken_back_are_left_out() {
    let mut log = LogBuilder::new(Setup { gated: Gated::Yes(Vec::new()), lease_ms: 600_000, ..live() });
    let (acquire, enter) = (Gate::Send(Some(CommandName::Acquire)), Gate::Enter);
    log.act(1_000, FIRE);
    log.due(1_001, "A", false);
    log.due(1_001, "B", false);
    log.step(9_000, "A", acquire.clone(), enter.clone());
    // An undo is logged as a reset followed by the remaining actions. The replay must omit the internal `elapse` (step
    // number 0) that the undo adds.
    log.act(20_000, "reset = true");
    log.act(21_000, FIRE);
    log.act_as(0, 21_100, "elapse = { ms = 8000 }");
    log.due(21_200, "A", false);
    log.due(21_200, "B", false);
    // After the undo, B acquires the lock before A.
    log.step(40_000, "B", acquire.clone(), enter.clone());
    log.step(59_000, "B", enter, Gate::Effect);
    log.step(70_000, "A", acquire, Gate::Done);
    let limit = "limit_ms = 5350";
    let steps = log.steps();
    assert_eq!(steps.len(), 3, "{steps:?}");
    assert_eq!(steps[0], FIRE);
    assert_eq!(steps[1], format!("advance = {{ replica = \"B\", until = \"effect\", {limit} }}"));
    assert_eq!(steps[2], format!("advance = {{ replica = \"A\", until = \"done\", {limit} }}"));
}

#[test]
fn changes_of_the_set_up_before_a_reset_are_kept() {
    let mut log = LogBuilder::new(live());
    let change = SetupChange { lease_ms: Some(900), ..SetupChange::default() };
    log.act(10, "add = \"D\"");
    log.act(20, "set = { lease_ms = 900 }");
    log.record(20, Kind::Set { change, setup: Box::new(Setup { lease_ms: 900, ..live() }) });
    log.act(30, "reset = true");
    log.act(40, FIRE);
    let scenario = log.scenario();
    assert_eq!((scenario.setup.lease_ms, scenario.setup.replicas.concat()), (900, "ABCD".to_owned()));
    assert_eq!(log.steps(), [FIRE]);
}

#[test]
fn refused_actions_are_left_out() {
    let mut log = LogBuilder::new(live());
    log.record(0, Kind::StepBegan { step: 1, action: Action::Kill(vec!["Z".to_owned()]) });
    log.record(0, Kind::StepEnded { step: 1, problem: Some(ActionError::NothingFired.problem()) });
    assert_eq!(log.steps(), [""; 0]);
}

#[test]
fn a_saved_session_has_no_timers() {
    let mut log = LogBuilder::new(Setup { cron: true, ..live() });
    log.act(0, "set = { every_s = 2 }");
    log.act(0, "set = { lease_ms = 900, every_s = 2 }");
    let scenario = log.scenario();
    assert!(scenario.timed && !scenario.setup.cron);
    assert_eq!(log.steps(), ["set = { lease_ms = 900 }"]);
    let fire = Fire { schedule: "send-digests".to_owned(), to: None, again: false };
    assert_eq!(action(FIRE), Action::Fire(fire));
}
