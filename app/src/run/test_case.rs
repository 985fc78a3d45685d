//! Formats a homework test case that ran in the grader's sandbox. The step list, the Wire tab and the table rows all
//! use the same terms. They never shorten values, because a failure often depends on one character of a token.

use borsh::{BorshDeserialize, BorshSerialize};
#[cfg(feature = "ssr")]
use locks::event::{Event, Kind, RunKind};
use locks::event::{Param, Reply};
use locks::ids::Endpoint;
use serde::{Deserialize, Serialize};

use super::state::RunState;
use super::state::view::rows::{self, Sheet, WireLine};
#[cfg(feature = "ssr")]
use super::state::view::sessions;
use super::state::wire::{WireReply, WireRow};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct StepLine {
    /// The sequence number of the step's last event. At that event, the inspector shows the step's reply and the
    /// changes that the step made.
    pub seq: u64,
    /// The replica that performed this step. `None` if the grader performed it.
    pub replica: Option<String>,
    pub action: String,
    pub replies: Vec<String>,
    pub changes: Vec<String>,
    /// The rule that this step broke.
    pub violation: Option<String>,
}

/// Extracts the steps of a homework test case from its events. Returns `None` for any other kind of run.
#[cfg(feature = "ssr")]
pub fn steps<'a>(events: impl Iterator<Item = &'a Event> + Clone) -> Option<Vec<StepLine>> {
    let steps = sessions::steps(events.clone())?;
    let mut events = events.filter(|event| !matches!(event.kind, Kind::Ended { .. })).peekable();
    let lines =
        steps.into_iter().map(|sessions::SessionStep { mut seq, session, action, changes, violation, .. }| {
            let (began, mut command, mut replies) = (seq, "", Vec::new());
            while let Some(event) =
                events.next_if(|event| event.seq <= began || !matches!(event.kind, Kind::StepBegan { .. }))
            {
                seq = event.seq;
                match &event.kind {
                    Kind::Sent { command: sent, .. } => command = &sent.text,
                    Kind::Answered { reply, .. } => replies.push(reply_text(command, reply)),
                    Kind::Outsider { answer, .. } => replies.push(answer.clone()),
                    _ => {}
                }
            }
            StepLine { seq, replica: session, action, replies, changes, violation }
        });
    Some(lines.collect())
}

/// If the run is part of grading a homework exercise, returns that exercise's slug. `first` is the run's first event.
#[cfg(feature = "ssr")]
pub(crate) fn exercise_of(first: &Event) -> Option<String> {
    let Kind::Began { tag: Some(tag), .. } = &first.kind else { return None };
    RunKind::Homework.subject(Some(tag))?.split('/').next().map(str::to_owned)
}

/// The latest `max` commands, newest first. Parameters have the names that the exercise uses.
pub(crate) fn wire(stage: &RunState, now_us: u64, max: usize) -> Vec<WireLine> {
    let mut lines = rows::wire(stage, None, now_us, max);
    for (line, row) in lines.iter_mut().zip(stage.wire.rows.iter().rev()) {
        line.params = parameters(row);
        if let Some((WireReply::Store(reply), _)) = &row.answer {
            line.result = reply_text(&row.text, reply);
        }
    }
    lines
}

/// The tables and Redis keys of the grader's sandbox. Empty tables, such as the unused audit table, are left out.
pub(crate) fn sheets(stage: &RunState) -> Vec<Sheet> {
    let mut sheets = rows::sheets(stage, None);
    sheets.retain(|sheet| !sheet.rows.is_empty());
    let key_rows = sheets.iter_mut().filter(|sheet| sheet.table == "keys").flat_map(|sheet| &mut sheet.rows);
    for ((_, cells), key) in key_rows.zip(stage.tables.keys.values().flat_map(|keys| keys.values())) {
        if let [_, value, ..] = cells.as_mut_slice() {
            value.text.clone_from(&key.value);
        }
    }
    sheets
}

fn parameters(row: &WireRow) -> String {
    let named = row.params.iter().enumerate().map(|(index, param)| match (row.to, index) {
        (Endpoint::Redis(_), 0) => format!("KEYS[1] = '{}'", value(param)),
        (Endpoint::Redis(_), _) => format!("ARGV[{index}] = '{}'", value(param)),
        _ => format!("${} = '{}'", index + 1, value(param)),
    });
    named.collect::<Vec<_>>().join(", ")
}

fn reply_text(command: &str, reply: &Reply) -> String {
    let values = |row: &[Param]| row.iter().map(value).collect::<Vec<_>>().join(", ");
    match reply {
        Reply::Rows { .. } if matches!(command, "begin" | "commit" | "rollback") || command.starts_with("set ") => {
            "done".to_owned()
        }
        Reply::Rows { affected: 0, row } if row.is_empty() => "no row".to_owned(),
        Reply::Rows { affected, row } if row.is_empty() => format!("no row ({affected} written)"),
        Reply::Rows { affected: 0 | 1, row } => format!("row ({})", values(row)),
        Reply::Rows { affected, row } => format!("{affected} rows, first ({})", values(row)),
        Reply::Redis(Param::Null) => "nil".to_owned(),
        Reply::Redis(Param::Text(text)) => format!("'{text}'"),
        Reply::Redis(param) => value(param),
        Reply::Refused { code, message } => format!("{code}: {message}"),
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
