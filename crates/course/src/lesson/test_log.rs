//! Builds small event logs for the tests of the lesson steps, and checks lesson tasks against them.

use super::record::SCHEDULE;
pub(super) use super::{Check, Evaluation, Record, step};
use domain::action::Direction;
pub(super) use domain::event::{EffectAnswer, Fault, Kind, Param, ProcessName, ProcessState, Reply};
use domain::event::{EndReason, Source};
pub(super) use domain::guard::Guard;
pub(super) use domain::ids::Endpoint;
pub(super) use domain::machine::{LockState, Outcome, TaskState};
pub(super) use domain::setup::{Setup, SetupChange};
pub(super) use domain::test_log::{Log, by, id};

pub(super) trait LessonLog {
    /// Starts a log at time 0, with all replicas ready. `tag` says which lesson run this is, such as
    /// `lesson/3/look-then-take`.
    fn new(tag: &str, setup: Setup) -> Self;
    fn ready(&mut self, ms: u64, of: &str) -> &mut Self;
    fn set(&mut self, ms: u64, change: SetupChange) -> &mut Self;
    /// Logs a command's full round trip: the replica sends it, the link forwards request and reply, and the reply
    /// arrives.
    fn command(&mut self, ms: u64, attempt: &str, name: &str, reply: Reply) -> &mut Self;
    fn fault(&mut self, ms: u64, fault: u32, what: Fault, begins: bool) -> &mut Self;
    fn closed(&mut self, ms: u64) -> &mut Self;
    /// Checks a task against this log. `1a` is task a of step 1.
    fn check(&self, task: &str) -> Evaluation;
    /// Asserts that the log meets no subgoal of `task`, and returns the hint that the learner would see.
    fn hint(&self, task: &str) -> &'static str;
    /// Returns the subgoals of `task` that the log meets. Asserts that each one cites an event that is in the log.
    fn proved(&self, task: &str) -> Vec<&'static str>;
}

impl LessonLog for Log {
    fn new(tag: &str, setup: Setup) -> Self {
        let mut log = Log { job: SCHEDULE, ..Log::default() };
        log.began("live", Some(tag), setup.clone());
        for name in &setup.replicas {
            log.ready(0, &format!("{name}.1.0"));
        }
        log
    }

    fn ready(&mut self, ms: u64, of: &str) -> &mut Self {
        self.add(ms, by(of), Kind::Ready)
    }

    fn set(&mut self, ms: u64, change: SetupChange) -> &mut Self {
        let latest = self.events.iter().rev().find_map(|event| match &event.kind {
            Kind::Began { setup, .. } | Kind::Set { setup, .. } => Some(setup),
            _ => None,
        });
        let mut setup = latest.unwrap().clone();
        setup.apply(&change);
        self.add(ms, Source::Runner, Kind::Set { change, setup })
    }

    fn command(&mut self, ms: u64, attempt: &str, name: &str, reply: Reply) -> &mut Self {
        let sent = self.sent(ms, attempt, name, Endpoint::Redis(1));
        self.passed(ms, attempt, &sent, Direction::Request).passed(ms, attempt, &sent, Direction::Reply);
        self.answered(ms, attempt, sent, reply)
    }

    fn fault(&mut self, ms: u64, fault: u32, what: Fault, begins: bool) -> &mut Self {
        let kind = if begins { Kind::FaultBegan { fault, what } } else { Kind::FaultEnded { fault, what } };
        self.add(ms, Source::Runner, kind)
    }

    fn closed(&mut self, ms: u64) -> &mut Self {
        self.add(ms, Source::Runner, Kind::Ended { why: EndReason::Closed })
    }

    fn check(&self, task: &str) -> Evaluation {
        let (number, letter) = task.split_at(1);
        let task = step(number.parse().unwrap()).unwrap().task(letter).unwrap();
        let Check::Log(check) = task.check else { panic!("task {letter} of step {number} does not use `Check::Log`") };
        check(&Record::of(&self.events))
    }

    fn hint(&self, task: &str) -> &'static str {
        let Evaluation { proved, hint } = self.check(task);
        assert_eq!(proved, []);
        hint.expect("the check of an unfinished task must return a hint")
    }

    fn proved(&self, task: &str) -> Vec<&'static str> {
        let proved = self.check(task).proved;
        assert!(proved.iter().all(|proof| (1..=self.events.len() as u64).contains(&proof.event)), "{proved:?}");
        proved.into_iter().map(|proof| proof.mark).collect()
    }
}
