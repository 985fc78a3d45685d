//! Formats store commands, effects and their replies for the Commands tab.

use domain::event::{Param, Reply};

use crate::run::state::RunProjection;
use crate::run::state::command_log::{CommandRecord, CommandReply, CommandRoute};
use crate::ui::words;

/// One row of the Commands tab: a request and its reply.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct CommandRow {
    /// The `seq` of the event that logged the request.
    pub seq: u64,
    pub at_us: u64,
    /// What the command is for, such as `acquire`.
    pub purpose: String,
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
    /// The round-trip time. Empty if the reply is pending.
    pub latency: String,
    /// The state of the lock strategy's state machine when the command was sent.
    pub machine: String,
    /// How the attempt's `TaskState` changed after the command, as `from → to`. Empty if it did not change.
    pub task: String,
}

/// The latest commands, oldest first.
pub fn command_rows(run: &RunProjection, schedule: Option<&str>) -> Vec<CommandRow> {
    let is_wanted = |row: &&CommandRecord| {
        schedule.is_none_or(|schedule| row.lock_or_schedule.is_empty() || schedule_of(row) == schedule)
    };
    run.command_log.rows.iter().filter(is_wanted).map(command_row).collect()
}

fn schedule_of(row: &CommandRecord) -> &str {
    row.lock_or_schedule.split('@').next().unwrap_or(&row.lock_or_schedule)
}

fn command_row(row: &CommandRecord) -> CommandRow {
    CommandRow {
        seq: row.seq,
        at_us: row.at_us,
        purpose: row.name.clone(),
        replica: row.replica.clone(),
        to: if row.route == CommandRoute::ReplicaToAdapter {
            "adapter".to_owned()
        } else {
            film::endpoint_title(row.to).to_string()
        },
        text: row.text.clone(),
        params: params(&row.params),
        result: row.answer.as_ref().map_or_else(|| "unanswered".to_owned(), |(what, _)| result(what)),
        latency: row.answer.as_ref().map(|(_, took)| words::fine_ms(*took)).unwrap_or_default(),
        machine: domain::strategy::label_in_words(&row.machine),
        task: match row.task {
            Some((from, to)) => format!("{} → {}", from.name(), to.name()),
            None => String::new(),
        },
    }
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
        Param::Text(text) if text.bytes().all(|byte| byte.is_ascii_hexdigit()) => words::token(text),
        Param::Text(text) => text.clone(),
        Param::Key(lock) => format!("{}{lock}", Param::KEY),
        Param::Bool(is) => is.to_string(),
        Param::Time(us) => format!("{} (replica’s clock)", words::clock(us.div_euclid(1000))),
        Param::WallClock => "this replica's clock".to_owned(),
    }
}

/// Format the reply of a store or sink.
pub fn result(what: &CommandReply) -> String {
    match what {
        CommandReply::Sink(answer) => words::answer(answer),
        CommandReply::Store(Reply::Rows { affected: 1, row }) if row.is_empty() => "1 row".to_owned(),
        CommandReply::Store(Reply::Rows { affected, row }) if row.is_empty() => format!("{affected} rows"),
        CommandReply::Store(Reply::Rows { affected, row }) => {
            let rows = if *affected > 1 { format!("{affected} rows") } else { "1 row".to_owned() };
            format!("{rows} ({})", row.iter().map(param_words).collect::<Vec<_>>().join(", "))
        }
        CommandReply::Store(Reply::Redis(Param::Null)) => "(nil)".to_owned(),
        CommandReply::Store(Reply::Redis(param)) => param_words(param),
        CommandReply::Store(Reply::Adapter { line, .. }) => line.clone(),
        CommandReply::Store(Reply::Busy) => "busy".to_owned(),
        CommandReply::Store(Reply::Refused { code, message }) => format!("refused {code}: {message}"),
        CommandReply::Store(Reply::NotSent) => "not sent".to_owned(),
        CommandReply::Store(Reply::Unknown) => "no answer in time".to_owned(),
    }
}
