//! A fake driver for unit tests of strategies. It has no gates: a test supplies the inputs, and checks
//! the strategy's outputs.

use std::collections::BTreeSet;

pub(super) use domain::guard::Guard;
pub(super) use domain::ids::{At, AttemptId, CommandId, Endpoint, Slot, Token};
pub(super) use domain::machine::Outcome;
pub(super) use domain::setup::Setup;
pub(super) use domain::strategy::*;

pub(super) use crate::*;

/// State transitions as `(from, to)` pairs.
pub(super) type Transitions = BTreeSet<(&'static str, &'static str)>;

pub(super) struct FakeDriver<S: Strategy> {
    pub strategy: S,
    pub now: At,
    /// All transitions that the strategy has made.
    pub transitions: Transitions,
    /// Every command that the strategy has sent, with its id and send time.
    pub sent: Vec<(CommandId, At, S::Op)>,
    /// The number of attempts started so far, which is also the number of the current attempt.
    pub attempts: u32,
}

pub(super) fn attempt(n: u32) -> AttemptId {
    AttemptId { replica: "A".to_owned(), incarnation: 1, n }
}

/// The set-up of most tests: a lease of 3000 ms and a margin of 50 ms. Tests start at 1000 ms.
pub(super) fn setup() -> Setup {
    Setup { strategy: "pg-lease".into(), ..Setup::default() }
}

pub(super) fn granted(epoch: i64) -> Reply {
    Reply::Rows { affected: 1, row: vec![Param::Int(epoch)] }
}

pub(super) fn ok() -> Reply {
    Reply::Redis(Param::Text("OK".to_owned()))
}

pub(super) fn nil() -> Reply {
    Reply::Redis(Param::Null)
}

pub(super) fn count(n: i64) -> Reply {
    Reply::Redis(Param::Int(n))
}

pub(super) fn rows(affected: u64) -> Reply {
    Reply::Rows { affected, row: Vec::new() }
}

impl<S: Strategy> FakeDriver<S> {
    pub fn new(setup: &Setup, variant: Option<&'static str>) -> Self {
        Self::on_host("host-a", setup, variant)
    }

    pub fn on_host(host: &str, setup: &Setup, variant: Option<&'static str>) -> Self {
        let strategy = S::new(setup, variant, host);
        FakeDriver { strategy, now: At(1000), transitions: Transitions::new(), sent: Vec::new(), attempts: 0 }
    }

    /// Send an input to the strategy, and check that the transition it makes is in the strategy's table.
    pub fn feed(&mut self, input: Input) -> Vec<Output<S::Op>> {
        let from = self.strategy.state();
        let out = self.strategy.on(self.now, input.clone());
        let to = self.strategy.state();
        if from != to {
            assert!(S::info().on(from, to).is_some(), "{from} -> {to} on {input:?} is not in the table");
            self.transitions.insert((from, to));
        }
        for output in &out {
            if let Output::Send { command, op, .. } = output {
                self.sent.push((*command, self.now, op.clone()));
            }
        }
        out
    }

    /// Tells the strategy that a slot is due, which starts a new attempt.
    pub fn due(&mut self) -> Vec<Output<S::Op>> {
        let token = Token(format!("token-{}", self.attempts + 1));
        self.due_with(token, 7)
    }

    pub fn due_with(&mut self, token: Token, jitter: u16) -> Vec<Output<S::Op>> {
        self.attempts += 1;
        let slot = Slot { schedule: "s".to_owned(), fire_ms: i64::from(self.attempts) };
        self.feed(Input::Due { attempt: attempt(self.attempts), slot, lock: "s".to_owned(), token, jitter })
    }

    /// Replies to the strategy's latest command.
    pub fn reply(&mut self, reply: Reply) -> Vec<Output<S::Op>> {
        let (command, sent, _) = self.sent.last().expect("a command was sent").clone();
        self.feed(Input::Reply { command, sent, reply })
    }

    pub fn at(&mut self, now: u64) -> &mut Self {
        self.now = At(now);
        self
    }

    pub fn fire_timer(&mut self) -> Vec<Output<S::Op>> {
        self.feed(Input::Timer)
    }

    /// Advances the clock to the strategy's next timer and fires the timer.
    pub fn fire_next_timer(&mut self) -> Vec<Output<S::Op>> {
        self.now = self.strategy.next_timer().expect("the strategy has a timer");
        self.fire_timer()
    }

    pub fn entered(&mut self) -> Vec<Output<S::Op>> {
        self.feed(Input::Entered { attempt: attempt(self.attempts) })
    }

    pub fn work_ended(&mut self, how: WorkEnd) -> Vec<Output<S::Op>> {
        self.feed(Input::WorkEnded { attempt: attempt(self.attempts), how })
    }

    pub fn effect_sent(&mut self) -> Vec<Output<S::Op>> {
        self.feed(Input::EffectSent { attempt: attempt(self.attempts) })
    }

    pub fn answered(&mut self, answer: EffectAnswer) -> Vec<Output<S::Op>> {
        self.feed(Input::EffectAnswered { attempt: attempt(self.attempts), answer })
    }

    pub fn left(&mut self) -> Vec<Output<S::Op>> {
        self.feed(Input::Left { attempt: attempt(self.attempts) })
    }

    pub fn cancel(&mut self) -> Vec<Output<S::Op>> {
        self.feed(Input::Cancel { attempt: attempt(self.attempts) })
    }

    /// Starts an attempt, grants the lock on the first command, and enters the critical section.
    pub fn enter_at_once(&mut self) -> &mut Self {
        self.due();
        self.reply(granted(1));
        self.entered();
        assert_eq!(self.strategy.state(), "working");
        self
    }

    pub fn last_command(&self) -> WireCommand {
        self.sent.last().expect("a command was sent").2.wire()
    }
}

/// Formats a strategy's outputs as short strings for assertions.
pub(super) fn short<O: Op>(outputs: &[Output<O>]) -> Vec<String> {
    let format_output = |output: &Output<O>| match output {
        Output::Send { op, retry, .. } => format!("send {}{}", op.wire().name, if *retry { " again" } else { "" }),
        Output::Discard { .. } => "discard".to_owned(),
        Output::Enter { not_after, .. } => format!("enter until {}", format_deadline(*not_after)),
        Output::Extended { not_after, .. } => format!("extended until {}", not_after.0),
        Output::Takes { slot, .. } => format!("take {slot}"),
        Output::Stop { .. } => "stop".to_owned(),
        Output::Effect { not_after, .. } => format!("effect until {}", format_deadline(*not_after)),
        Output::Leave { forced: true, why, .. } => format!("leave at once: {why}"),
        Output::Leave { not_after, why, .. } => format!("leave until {}: {why}", format_deadline(*not_after)),
        Output::Finish { outcome, why, .. } => format!("{}: {why}", outcome.name()),
    };
    outputs.iter().map(format_output).collect()
}

fn format_deadline(at: Option<At>) -> String {
    at.map_or_else(|| "ever".to_owned(), |at| at.0.to_string())
}
