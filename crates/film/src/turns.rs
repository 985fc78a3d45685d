//! Manual stepping in the lesson. Each step lets one replica send one command, either to the lock store or to the
//! simulated bank that the job writes to.

use std::collections::BTreeMap;

use locks::action::{Action, Advance};
use locks::event::{EffectAnswer, Event, Kind, Param, Reply};
use locks::ids::Gate;
use serde::{Deserialize, Serialize};

/// The time limit of one step. It is long enough for a busy machine.
const STEP_LIMIT_MS: u64 = 10_000;

/// A replica's status during manual stepping: its latest reply and its next command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Turn {
    pub replica: String,
    /// The latest reply that this replica received, as a sentence. Empty before the first reply.
    pub heard: String,
    /// A description of the replica's next step, such as "take the lock".
    pub next: String,
    /// The command of the next step. Empty if it is too long to show.
    pub command: String,
    /// The gate at which the replica will stop next. `None` if its attempt has finished.
    pub until: Option<Gate>,
}

impl Turn {
    /// Returns the action that advances the replica to its next gate, or `None` if its attempt has finished.
    pub fn action(&self) -> Option<Action> {
        let until = Some(self.until.clone()?);
        Some(Action::Advance(Advance { replica: vec![self.replica.clone()], until, limit_ms: STEP_LIMIT_MS }))
    }
}

/// Returns the latest reply and the next command of each replica on which the job has fired.
pub fn turns<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<Turn> {
    let mut turns: BTreeMap<&str, Turn> = BTreeMap::new();
    for event in events {
        match &event.kind {
            Kind::GateReached { attempt, gate, text, params } => {
                let send = |name: &str| Some(Gate::Send(Some(name.to_owned())));
                let (next, command, until) = match gate {
                    Gate::Send(Some(name)) if name == "look" => {
                        ("look at the lock", command(text, params), send("acquire"))
                    }
                    Gate::Send(Some(name)) if name == "acquire" => {
                        ("take the lock", command(text, params), Some(Gate::Effect))
                    }
                    Gate::Effect => ("pay", String::new(), send("release")),
                    Gate::Send(Some(name)) if name == "release" => {
                        ("give the lock back", String::new(), Some(Gate::Done))
                    }
                    Gate::Done => ("nothing, it has finished", String::new(), None),
                    _ => continue,
                };
                let turn = turns.entry(&attempt.replica).or_default();
                let heard = std::mem::take(&mut turn.heard);
                *turn = Turn { replica: attempt.replica.clone(), heard, next: next.to_owned(), command, until };
            }
            Kind::Answered { attempt: Some(attempt), name, reply: Reply::Redis(reply), .. } => {
                if let Some((turn, heard)) = turns.get_mut(&*attempt.replica).zip(answer(name, reply)) {
                    turn.heard = heard.to_owned();
                }
            }
            Kind::EffectAnswered { attempt, answer: EffectAnswer::Accepted, .. } => {
                turns.entry(&attempt.replica).and_modify(|turn| turn.heard = "The bank took the payment.".to_owned());
            }
            _ => {}
        }
    }
    turns.into_values().collect()
}

/// Returns the run's first event and all events since the latest reset. Older events do not count, because the lesson
/// undoes a step by resetting the run and replaying the steps before it.
pub fn since_reset<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<&'a Event> {
    let mut current = Vec::new();
    for event in events {
        if matches!(event.kind, Kind::StepBegan { action: Action::Reset, .. }) {
            current.truncate(1);
        }
        current.push(event);
    }
    current
}

fn answer(command: &str, reply: &Param) -> Option<&'static str> {
    Some(match (command, reply) {
        ("look", Param::Null) => "GET answered nil: the lock is free.",
        ("look", _) => "GET found a token: the lock is taken.",
        ("acquire", Param::Null) => "SET answered nil: the lock is taken.",
        ("acquire", _) => "SET answered OK.",
        ("release", Param::Int(0)) => "The release answered 0: not your lock.",
        ("release", _) => "The release answered 1: given back.",
        _ => return None,
    })
}

/// Formats a Redis command for display by filling in its placeholders. Keys and tokens are shortened.
fn command(text: &str, params: &[Param]) -> String {
    let word = |word: &str| {
        let number = word.strip_prefix('$').and_then(|number| number.parse::<usize>().ok());
        match number.and_then(|number| params.get(number.checked_sub(1)?)) {
            Some(Param::Int(value)) => value.to_string(),
            Some(Param::Key(_)) => "lock".to_owned(),
            Some(Param::Text(key)) if key.contains(Param::KEY) => "lock".to_owned(),
            Some(Param::Text(token)) => token.chars().take(4).chain(['…']).collect(),
            _ => word.to_owned(),
        }
    };
    text.split_whitespace().map(word).collect::<Vec<_>>().join(" ")
}
