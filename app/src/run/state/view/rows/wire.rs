//! Formats store commands, effects and their replies for the inspector's Wire tab.

use locks::event::{EffectAnswer, Param, Reply};

use crate::run::state::RunState;
use crate::run::state::wire::{Route, WireReply, WireRow};
use crate::ui::words;

/// One row of the Wire tab: a request and its reply.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct WireLine {
    /// The `seq` of the event that logged the request.
    pub seq: u64,
    /// Seconds since the start of the run.
    pub at: String,
    /// The replica that sent the command.
    pub replica: String,
    /// The store or sink that received the command.
    pub to: String,
    /// The command as it was sent.
    pub text: String,
    /// The values of the command's parameters.
    pub params: String,
    /// The formatted reply.
    pub result: String,
    /// Whether the reply is pending.
    pub open: bool,
    /// The round-trip time, or the time waited so far if the reply is pending.
    pub latency: String,
    /// The state of the lock strategy's state machine when the command was sent.
    pub machine: String,
    /// How the attempt's `TaskState` changed after the command, as `from → to`. Empty if it did not change.
    pub task: String,
    /// Whether the row shows the event at the current playback position.
    pub current: bool,
}

/// The latest `max` rows for the Wire tab, newest first.
pub fn wire(stage: &RunState, schedule: Option<&str>, now_us: u64, max: usize) -> Vec<WireLine> {
    let is_wanted =
        |row: &&WireRow| schedule.is_none_or(|schedule| row.about.is_empty() || schedule_of(row) == schedule);
    stage.wire.rows.iter().rev().filter(is_wanted).take(max).map(|row| wire_line(stage, row, now_us)).collect()
}

fn schedule_of(row: &WireRow) -> &str {
    row.about.split('@').next().unwrap_or(&row.about)
}

fn wire_line(stage: &RunState, row: &WireRow, now_us: u64) -> WireLine {
    let took = row.answer.as_ref().map_or(now_us.saturating_sub(row.at_us), |(_, took)| *took);
    WireLine {
        seq: row.seq,
        at: words::seconds(row.at_us.saturating_sub(stage.origin_us)),
        replica: row.replica.clone(),
        to: if row.route == Route::ReplicaToAdapter { "adapter".to_owned() } else { row.to.to_string() },
        text: row.text.clone(),
        params: params(&row.params),
        result: row.answer.as_ref().map_or_else(|| "unanswered".to_owned(), |(what, _)| result(what)),
        open: row.answer.is_none(),
        latency: words::fine_ms(took),
        machine: row.machine.clone(),
        task: match row.task {
            Some((from, to)) => format!("{} → {}", from.name(), to.name()),
            None => String::new(),
        },
        current: row.seq == stage.seq,
    }
}

/// A command, followed by the values of its parameters as a comment.
pub fn command(text: &str, list: &[Param]) -> String {
    let list = params(list);
    if list.is_empty() { text.to_owned() } else { format!("{text} -- {list}") }
}

fn params(params: &[Param]) -> String {
    let parts: Vec<String> =
        params.iter().enumerate().map(|(i, param)| format!("${} = {}", i + 1, param_words(param))).collect();
    parts.join(", ")
}

fn param_words(param: &Param) -> String {
    match param {
        Param::Null => "null".to_owned(),
        Param::Int(n) => n.to_string(),
        Param::Text(text) => words::token(text),
        Param::Key(lock) => format!("{}{lock}", Param::KEY),
        Param::Bool(is) => is.to_string(),
        Param::Time(us) => words::clock(us.div_euclid(1000)),
        Param::WallClock => "this replica's clock".to_owned(),
    }
}

/// Format the reply of a store or sink.
pub fn result(what: &WireReply) -> String {
    match what {
        WireReply::Sink(answer) => answer_words(answer),
        WireReply::Store(Reply::Rows { affected: 1, row }) if row.is_empty() => "1 row".to_owned(),
        WireReply::Store(Reply::Rows { affected, row }) if row.is_empty() => format!("{affected} rows"),
        WireReply::Store(Reply::Rows { row, .. }) => row.iter().map(param_words).collect::<Vec<_>>().join(", "),
        WireReply::Store(Reply::Redis(Param::Null)) => "(nil)".to_owned(),
        WireReply::Store(Reply::Redis(param)) => param_words(param),
        WireReply::Store(Reply::Adapter { line, .. }) => line.clone(),
        WireReply::Store(Reply::Busy) => "busy".to_owned(),
        WireReply::Store(Reply::Refused { code, message }) => format!("refused {code}: {message}"),
        WireReply::Store(Reply::NotSent) => "not sent".to_owned(),
        WireReply::Store(Reply::Unknown) => "no answer in time".to_owned(),
    }
}

pub(super) fn answer_words(answer: &EffectAnswer) -> String {
    match answer {
        EffectAnswer::Accepted => "accepted".to_owned(),
        EffectAnswer::Rejected(guard) => format!("rejected by {guard}"),
        EffectAnswer::GuardUnreachable(guard) => format!("rejected: {guard} got no answer"),
        EffectAnswer::Unknown => "no answer in time".to_owned(),
    }
}
