//! Hides the type of a strategy and of its commands, so that the driver is compiled once for all strategies.

use domain::ids::At;
use strategies::{Input, Op, Output, SessionSpec, Strategy, WireCommand};

/// What the driver needs to know of an [`Op`].
pub(super) struct AnyOp {
    pub(super) wire: WireCommand,
    pub(super) needs_same_connection: bool,
}

/// The methods of [`Strategy`] that the driver calls.
pub(super) trait AnyStrategy {
    fn sessions(&self) -> Vec<SessionSpec>;
    fn on(&mut self, now: At, input: Input) -> Vec<Output<AnyOp>>;
    fn state(&self) -> &'static str;
    fn next_timer(&self) -> Option<At>;
    fn set_wall_clock(&mut self, wall_us: i64);
    fn awaits_reply(&self) -> bool;
}

impl<S: Strategy> AnyStrategy for S {
    fn sessions(&self) -> Vec<SessionSpec> {
        Strategy::sessions(self)
    }

    fn on(&mut self, now: At, input: Input) -> Vec<Output<AnyOp>> {
        Strategy::on(self, now, input).into_iter().map(with_any_op).collect()
    }

    fn state(&self) -> &'static str {
        Strategy::state(self)
    }

    fn next_timer(&self) -> Option<At> {
        Strategy::next_timer(self)
    }

    fn set_wall_clock(&mut self, wall_us: i64) {
        Strategy::set_wall_clock(self, wall_us);
    }

    fn awaits_reply(&self) -> bool {
        Strategy::awaits_reply(self)
    }
}

fn with_any_op(output: Output<impl Op>) -> Output<AnyOp> {
    match output {
        Output::Send { command, attempt, to, session, op, timeout_ms, retry } => {
            let op = AnyOp { wire: op.wire(), needs_same_connection: op.needs_same_connection() };
            Output::Send { command, attempt, to, session, op, timeout_ms, retry }
        }
        Output::Discard { session } => Output::Discard { session },
        Output::Takes { attempt, slot } => Output::Takes { attempt, slot },
        Output::Enter { attempt, token, epoch, not_after, nodes } => {
            Output::Enter { attempt, token, epoch, not_after, nodes }
        }
        Output::Extended { attempt, not_after } => Output::Extended { attempt, not_after },
        Output::Stop { attempt } => Output::Stop { attempt },
        Output::Effect { attempt, epoch, not_after, within } => Output::Effect { attempt, epoch, not_after, within },
        Output::Leave { attempt, not_after, forced, why } => Output::Leave { attempt, not_after, forced, why },
        Output::Finish { attempt, outcome, why } => Output::Finish { attempt, outcome, why },
    }
}
