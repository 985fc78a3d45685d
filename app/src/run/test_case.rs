//! The steps of a homework test case that ran in the grader's sandbox. Values are never shortened, because a failure
//! often depends on one character of a token.

use borsh::{BorshDeserialize, BorshSerialize};
#[cfg(feature = "ssr")]
use domain::event::{Event, Kind, Param, Reply};
use serde::{Deserialize, Serialize};

#[cfg(feature = "ssr")]
use super::state::view::sessions;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct StepLine {
    /// The sequence number of the step's last event.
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
                    Kind::Outsider { to, answer, .. } if *to != domain::ids::Endpoint::Bank => {
                        replies.push(answer.clone())
                    }
                    _ => {}
                }
            }
            StepLine { seq, replica: session, action, replies, changes, violation }
        });
    Some(lines.collect())
}

#[cfg(feature = "ssr")]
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
#[cfg(feature = "ssr")]
fn value(param: &Param) -> String {
    match param {
        Param::Text(text) => text.clone(),
        Param::Int(number) => number.to_string(),
        _ => "null".to_owned(),
    }
}
