//! Says what a step of a test case does, and what the reply was.

use std::collections::BTreeMap;

use course::homework::sql::{AFTER_READ_GATE, BEFORE_WRITE_GATE, plain_text};
use course::homework::test_case::ExerciseSettings;
use course::homework::trace;
use domain::action::{Action, Wait};
use domain::event::{Param, Reply};
use domain::ids::Endpoint;
use serde_json::Value;

use super::{StepKind, StepLine};

/// What a step does, as far as that decides how its events are read.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum StepVerb {
    Begin,
    End,
    Set,
    Run,
    RunUntilRead,
    RunUntilWrite,
    /// A step of the grader itself.
    Outside,
}

impl StepVerb {
    /// What it means that the grader has found the statement blocked.
    pub fn blocked_description(self) -> Option<&'static str> {
        match self {
            StepVerb::Run => Some("waits for a row that the other replica has locked"),
            StepVerb::RunUntilRead => Some("is held up in the middle of the statement"),
            StepVerb::RunUntilWrite => Some("is held up before it writes"),
            StepVerb::Begin | StepVerb::End | StepVerb::Set | StepVerb::Outside => None,
        }
    }
}

pub(super) fn step(action: &Action, settings: &ExerciseSettings) -> (StepVerb, StepLine) {
    let (kind, action) = match action {
        Action::Session(fields) => return session_step(fields, settings),
        Action::Wait(Wait::Ms(ms)) | Action::Elapse { ms } => {
            // A case adds a millisecond to be sure that a lease is over.
            let time = film::rounded_span(*ms);
            let verb = if matches!(time.as_str(), "1 s" | "1 min" | "1 h") { "passes" } else { "pass" };
            (StepKind::Time, format!("{time} {verb}"))
        }
        Action::Sql(sql) => (StepKind::Request, trace::note(sql).unwrap_or(sql).to_owned()),
        Action::Redis { command, .. } if command.starts_with("DEL") => {
            (StepKind::Request, "releases the lock".to_owned())
        }
        Action::Redis { .. } => (StepKind::Request, "asks for the lock".to_owned()),
        other => (StepKind::Request, scenario::action::to_toml_inline(other)),
    };
    (StepVerb::Outside, StepLine { kind, action, ..StepLine::default() })
}

fn session_step(fields: &BTreeMap<String, Value>, settings: &ExerciseSettings) -> (StepVerb, StepLine) {
    let field = |name: &str| fields.get(name).and_then(Value::as_str).unwrap_or_default();
    let is_sql = settings.endpoint == Endpoint::Postgres;
    let run_description = if is_sql { "runs your statement" } else { "runs your script" };
    let setting = fields.get("set").and_then(Value::as_object).and_then(|set| set.iter().next());
    let set_description =
        setting.map(|(name, value)| format!("sets {name} to {}", argument_text(value))).unwrap_or_default();
    let (verb, kind, action) = match (field("do"), field("until")) {
        ("begin", _) => (StepVerb::Begin, StepKind::Session, "begins a transaction"),
        ("commit", _) => (StepVerb::End, StepKind::Request, "commits"),
        ("rollback", _) => (StepVerb::End, StepKind::Crash, "crashes, and its transaction rolls back"),
        ("answer", _) if is_sql => (StepVerb::Run, StepKind::Reply, "gets its reply"),
        ("answer", _) => (StepVerb::Run, StepKind::Request, "runs the rest of your scripts"),
        ("pass", _) => (StepVerb::Run, StepKind::Request, "goes on"),
        ("send", _) if fields.contains_key("own") => {
            (StepVerb::Run, StepKind::Request, trace::note(field("sql")).unwrap_or(field("sql")))
        }
        ("send", AFTER_READ_GATE) => (StepVerb::RunUntilRead, StepKind::Request, run_description),
        ("send", BEFORE_WRITE_GATE) => (StepVerb::RunUntilWrite, StepKind::Request, run_description),
        ("send" | "submit", _) => (StepVerb::Run, StepKind::Request, run_description),
        _ => (StepVerb::Set, StepKind::Session, set_description.as_str()),
    };
    let values = fields.get("with").and_then(Value::as_array).into_iter().flatten().map(argument_text);
    let arguments = settings.arguments.iter().map(|name| (*name).to_owned()).zip(values).collect();
    let replica = Some(field("replica").to_owned());
    (verb, StepLine { replica, kind, action: action.to_owned(), arguments, ..StepLine::default() })
}

fn argument_text(value: &Value) -> String {
    match value.get("clock_ms").and_then(Value::as_i64) {
        Some(0) => "on time".to_owned(),
        Some(ms) => format!("{} {}", film::span(ms.unsigned_abs()), if ms > 0 { "ahead" } else { "behind" }),
        None => quoted(&plain_text(value)),
    }
}

/// Adds quotes if it would otherwise be hard to see where the text begins and ends.
pub(super) fn quoted(text: &str) -> String {
    if text.is_empty() || text.contains(' ') { format!("'{text}'") } else { text.to_owned() }
}

pub(super) fn reply(reply: &Reply) -> String {
    let values = |row: &[Param]| row.iter().map(value).collect::<Vec<_>>().join(", ");
    match reply {
        Reply::Rows { affected: 0, row } if row.is_empty() => "no row".to_owned(),
        Reply::Rows { affected, row } if row.is_empty() => format!("no values ({affected} affected)"),
        Reply::Rows { affected: 0 | 1, row } => format!("row ({})", values(row)),
        Reply::Rows { affected, row } => format!("{affected} rows, first ({})", values(row)),
        Reply::Redis(Param::Null) => "nil".to_owned(),
        Reply::Redis(Param::Text(text)) => format!("'{text}'"),
        Reply::Redis(param) => value(param),
        Reply::Refused { code, message } => format!("error {code}: {message}"),
        _ => "no reply".to_owned(),
    }
}

/// Formats a parameter value. The grader's sandbox logs only strings, integers and nulls.
fn value(param: &Param) -> String {
    match param {
        Param::Text(text) => text.clone(),
        Param::Int(number) => number.to_string(),
        _ => "null".to_owned(),
    }
}
