//! Shows a graded homework run as a list of steps, each with its replies and data changes. Such a run consists of
//! database sessions in a sandbox, so there are no critical sections to draw.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use course::homework::trace;
use domain::action::{Action, Wait};
use domain::event::{Event, Kind, Param, Reply, RunKind, Source};
use domain::ids::Endpoint;
use serde_json::Value;

/// One step of a grading run, with its results.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct SessionStep {
    /// The `seq` of the event that began this step of the grading run.
    pub seq: u64,
    /// The name of the database client that ran the step. `None` if the grader ran the step itself.
    pub session: Option<String>,
    pub action: String,
    pub answers: Vec<String>,
    pub changes: Vec<String>,
    /// The exercise rule that the submission violated in this step, if any.
    pub violation: Option<String>,
}

/// The steps of a run. `None` if the run does not belong to the homework.
pub fn steps<'a>(events: impl Iterator<Item = &'a Event>) -> Option<Vec<SessionStep>> {
    let mut steps = Vec::<SessionStep>::new();
    let mut clock_offset_ms = 0;
    for event in events {
        let at_ms = (event.at_us / 1000).cast_signed();
        match (&event.kind, steps.last_mut()) {
            (Kind::Began { tag, wall_ms, .. }, _) => {
                RunKind::Homework.subject(tag.as_deref())?;
                clock_offset_ms = wall_ms.saturating_sub(at_ms);
            }
            // What the grader finds while it waits belongs to the statement that it waits for.
            (Kind::StepBegan { action: Action::Wait(Wait::Blocked { .. }), .. }, _) => {}
            (Kind::StepBegan { action, .. }, _) => steps.push(step(event.seq, action)),
            (Kind::Answered { reply, .. }, Some(step)) => step.answers.push(answer(reply)),
            (Kind::Outsider { to: Endpoint::Bank, answer, .. }, Some(step)) => step.changes.push(answer.clone()),
            (Kind::Outsider { answer, .. }, Some(step)) => {
                step.answers.push(answer.clone());
                if let Source::Replica { name, .. } = &event.source {
                    step.session = Some(name.clone());
                }
            }
            (Kind::Row { table, key, row }, Some(step)) => {
                step.changes.push(row_change(table, key, row.as_ref(), at_ms.saturating_add(clock_offset_ms)));
            }
            (Kind::Key { key, value, pttl_ms }, Some(step)) => {
                step.changes.push(key_change(key, value.as_deref(), *pttl_ms));
            }
            (Kind::Trouble { problem }, Some(step)) => step.violation = Some(problem.text.clone()),
            // A run with real replicas (only they log `SlotDue`) is shown as a timeline, not as a list of steps.
            (Kind::SlotDue { .. }, _) => return None,
            _ => {}
        }
    }
    (!steps.is_empty()).then_some(steps)
}

fn step(seq: u64, action: &Action) -> SessionStep {
    let (session, action) = match action {
        Action::Session(fields) => session_action(fields),
        Action::Wait(Wait::Ms(ms)) => (None, format!("waits {ms} ms")),
        Action::Elapse { ms } => (None, format!("fast-forwards every lease by {ms} ms")),
        Action::Sql(sql) => (None, trace::note(sql).unwrap_or(sql).to_owned()),
        Action::Redis { command, .. } => (None, command.clone()),
        other => (None, scenario::action::to_toml_inline(other)),
    };
    SessionStep { seq, session, action, answers: Vec::new(), changes: Vec::new(), violation: None }
}

fn session_action(fields: &BTreeMap<String, Value>) -> (Option<String>, String) {
    let text = |name: &str| fields.get(name).and_then(Value::as_str).unwrap_or_default();
    let with = fields.get("with").and_then(Value::as_array).map_or(&[][..], Vec::as_slice);
    let with = with.iter().map(param).collect::<Vec<_>>().join(", ");
    let what = match text("do") {
        "begin" => "begins a transaction".to_owned(),
        "commit" => "commits".to_owned(),
        "rollback" => "rolls back".to_owned(),
        "answer" => "gets the reply to the request that it sent earlier".to_owned(),
        "pass" => "passes the gate".to_owned(),
        "submit" => format!("runs the submitted code with {with}"),
        "send" if fields.contains_key("own") => {
            trace::note(text("sql")).map_or_else(|| format!("sends {}", text("sql")), str::to_owned)
        }
        "send" if fields.contains_key("until") => {
            let gate = text("until");
            format!("sends the submitted code with {with}, and the code pauses at gate {gate}")
        }
        "send" => format!("sends the submitted code with {with}"),
        _ => match fields.get("set").and_then(Value::as_object).and_then(|set| set.iter().next()) {
            Some((name, value)) => format!("sets {name} to {}", param(value)),
            None => String::new(),
        },
    };
    (Some(text("replica").to_owned()), what)
}

fn param(value: &Value) -> String {
    match value {
        Value::String(text) => text.clone(),
        Value::Object(clock) => match clock.get("clock_ms").and_then(Value::as_i64) {
            Some(0) => "its clock".to_owned(),
            Some(ms) => format!("its clock, {ms:+} ms off"),
            None => value.to_string(),
        },
        other => other.to_string(),
    }
}

fn answer(reply: &Reply) -> String {
    match reply {
        Reply::Rows { row, .. } if row.is_empty() => "no row".to_owned(),
        Reply::Rows { row, .. } => format!("row {}", row.iter().map(shown_param).collect::<Vec<_>>().join(", ")),
        Reply::Redis(param) => shown_param(param),
        Reply::Refused { code, message } => format!("{code}: {message}"),
        _ => "none".to_owned(),
    }
}

fn shown_param(param: &Param) -> String {
    match param {
        Param::Null => "nil".to_owned(),
        Param::Int(number) => number.to_string(),
        Param::Text(text) => text.clone(),
        other => format!("{other:?}"),
    }
}

fn row_change(table: &str, key: &str, row: Option<&BTreeMap<String, Value>>, now_ms: i64) -> String {
    let Some(row) = row else { return format!("{table} {key}: deleted") };
    let columns = row.iter().map(|(name, value)| {
        let text = param(value);
        format!("{name} {}", trace::relative_time(&text, now_ms).unwrap_or(text))
    });
    format!("{table} {key}: {}", columns.collect::<Vec<_>>().join(", "))
}

fn key_change(key: &str, value: Option<&str>, pttl_ms: i64) -> String {
    match (value, pttl_ms) {
        (None, _) => format!("{key} does not exist"),
        (Some(value), -1) => format!("{key} = {value}, without expiry"),
        (Some(value), ms) => format!("{key} = {value}, expires in {ms} ms"),
    }
}
