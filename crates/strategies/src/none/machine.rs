//! The state machine of the strategy `none`, which runs the critical section without taking a lock.

use domain::event::Why;
use domain::ids::{At, AttemptId};
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::none::INFO;

use crate::contract::{Input, Op, Output, Reply, SessionSpec, Strategy, WireCommand};
use crate::critical_section::{CriticalSection, HeldLock, end_after_answer};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct NoLock {
    attempt: Option<(AttemptId, CriticalSection)>,
}

/// `none` sends no commands, so this type has no values.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum NoCommand {}

impl Op for NoCommand {
    type Store = ();
    fn wire(&self) -> WireCommand {
        match *self {}
    }
    fn apply(&self, _: &mut (), _: At) -> Reply {
        match *self {}
    }
}

impl Strategy for NoLock {
    type Op = NoCommand;

    fn info() -> &'static StrategyInfo {
        &INFO
    }

    fn new(_: &Setup, _: Option<&'static str>, _: &str) -> Self {
        NoLock { attempt: None }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        Vec::new()
    }

    fn on(&mut self, now: At, input: Input) -> Vec<Output<NoCommand>> {
        let mut out = Vec::new();
        match (self.attempt.take(), input) {
            (None, Input::Due { attempt, .. }) => {
                let no_grant = HeldLock { token: None, epoch: None, not_after: None, nodes: Vec::new() };
                let section = CriticalSection::enter(attempt.clone(), no_grant, false, &mut out);
                self.attempt = Some((attempt, section));
            }
            (current, Input::Due { attempt, .. }) => {
                out.push(Output::Finish { attempt, outcome: Outcome::Skipped, why: Why::AnotherAttempt });
                self.attempt = current;
            }
            (Some((attempt, mut section)), input) if input.attempt().is_none_or(|id| *id == attempt) => {
                let end = match (section.exit(), &input) {
                    (Some(_), Input::EffectAnswered { answer, .. }) => Some(end_after_answer(answer)),
                    _ => {
                        section.on(now, &input, &mut out);
                        section.exit().flatten()
                    }
                };
                match end {
                    Some((outcome, why)) => out.push(Output::Finish { attempt, outcome, why }),
                    None => self.attempt = Some((attempt, section)),
                }
            }
            (current, _) => self.attempt = current,
        }
        out
    }

    fn state(&self) -> &'static str {
        match &self.attempt {
            None => "idle",
            Some((_, section)) if section.exit().is_some() => "settling",
            Some((_, section)) => section.state(),
        }
    }

    fn next_timer(&self) -> Option<At> {
        None
    }
}
