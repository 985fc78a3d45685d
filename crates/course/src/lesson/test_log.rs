//! Builds small event logs for the tests of the lesson steps.

pub(super) use super::RunRecord;
use super::record::SCHEDULE;
use domain::action::Direction;
pub(super) use domain::event::{EffectAnswer, Fault, Kind, Param, ProcessName, Reply};
use domain::event::{EndReason, Source};
pub(super) use domain::guard::Guard;
pub(super) use domain::ids::Endpoint;
pub(super) use domain::machine::{LockState, Outcome, TaskState};
pub(super) use domain::setup::Setup;
pub(super) use domain::test_log::{TestLog, by};

pub(super) trait LessonLog {
    /// Starts a log at time 0, with all replicas ready. `tag` says which lesson run this is, such as
    /// `lesson/3/look-then-take`.
    fn new(tag: &str, setup: Setup) -> Self;
    fn ready(&mut self, ms: u64, of: &str) -> &mut Self;
    /// Logs a command's full round trip: the replica sends it, the link forwards request and reply, and the reply
    /// arrives.
    fn command(&mut self, ms: u64, attempt: &str, name: &str, reply: Reply) -> &mut Self;
    fn fault(&mut self, ms: u64, fault: u32, what: Fault, begins: bool) -> &mut Self;
    fn closed(&mut self, ms: u64) -> &mut Self;
}

impl LessonLog for TestLog {
    fn new(tag: &str, setup: Setup) -> Self {
        let mut log = TestLog { job: SCHEDULE, ..TestLog::default() };
        log.began("live", Some(tag), setup.clone());
        for name in &setup.replicas {
            log.ready(0, &format!("{name}.1.0"));
        }
        log
    }

    fn ready(&mut self, ms: u64, of: &str) -> &mut Self {
        self.add(ms, by(of), Kind::Ready)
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
}
