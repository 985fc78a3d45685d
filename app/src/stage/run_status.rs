//! How far a run has got that the server plays for a page.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunStatus {
    /// The server is busy with other learners' runs. Contains the position in the line, from 1.
    InLine(usize),
    /// The stores and replicas are being started.
    Starting,
    /// The scenario is still running, so more frames will follow.
    Playing,
    /// The run stops for a question. The server withholds the remaining frames until it is answered or skipped.
    Stopped,
    /// The run has finished, and its result can be saved.
    Ended,
    /// The run cannot be used. Contains the reason.
    Failed(String),
}

impl RunStatus {
    /// How often a page should ask for news, or `None` if nothing changes until the learner acts.
    pub(crate) fn poll_ms(&self) -> Option<f64> {
        match self {
            RunStatus::InLine(_) => Some(1000.0),
            RunStatus::Starting | RunStatus::Playing => Some(500.0),
            _ => None,
        }
    }

    pub(crate) fn has_begun(&self) -> bool {
        !matches!(self, RunStatus::InLine(_) | RunStatus::Starting)
    }

    /// Says why there is nothing to see yet, or nothing more.
    pub(crate) fn notice(&self) -> Option<String> {
        Some(match self {
            RunStatus::InLine(1) => "The lab is busy with other runs, and yours is next.".to_owned(),
            RunStatus::InLine(place) => {
                format!("The lab is busy with other runs. You’re number {place} in line.")
            }
            RunStatus::Starting => "We’re starting fresh stores and replicas for you.".to_owned(),
            RunStatus::Failed(why) => why.clone(),
            _ => return None,
        })
    }
}
