//! The data of the finale's pages, ready to show.
//!
//! In the finale, the learner turns on *switches*, each of which changes the job's code. Every setting is tested by six
//! *nights*, which are runs with one incident each.

use std::collections::BTreeMap;

use domain::incident::Incident;
use domain::outcome::{Summary, TickOutcome};
use film::{Animation, Tally};
use serde::{Deserialize, Serialize};

use crate::homework::data::StoryForm;
use crate::lesson::scenes::data::{RouteStop, StepProgress};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FinaleMainPage {
    pub steps: Vec<StepProgress>,
    /// Set if the learner has come by the short route.
    pub route: Option<RouteStop>,
    /// The address and the title of each stop of that route.
    pub route_stops: Vec<(String, String)>,
    pub goal: GoalLine,
    pub switches: Vec<SwitchLine>,
    pub code: Vec<CodeLine>,
    pub nights: Vec<NightLine>,
    /// The address that sets the switches back to a fix.
    pub fix_path: String,
    /// Whether the server had made or begun these runs before the learner asked for them.
    pub is_reused: bool,
    /// How many nights are paid exactly once.
    pub score: usize,
    pub fix_status: FixStatus,
    pub headline: String,
    pub comment: String,
    /// The hints that the learner has asked for.
    pub hints: Vec<String>,
    pub has_more_hints: bool,
    /// Whether "Show me" has made the last change.
    pub is_change_by_show_me: bool,
    /// The question that a switch has asked, until it is answered.
    pub question: Option<QuestionLine>,
    /// The name of the latest answer, if it was wrong and has left the question open.
    pub wrong_answer: Option<String>,
    /// What the page says to the latest answer.
    pub reply: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QuestionLine {
    /// The name of the switch that waits for the answer.
    pub switch: String,
    pub text: String,
    /// The name and the label of each answer.
    pub answers: Vec<(String, String)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GoalLine {
    pub label: String,
    pub title: String,
    pub detail: String,
    pub is_reached: bool,
    pub is_last: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum FixStatus {
    Running,
    Inconclusive,
    Broken,
    /// The extra goal is reached if at most `allowed` nights have a repeated payment.
    Fixed {
        repeats: usize,
        allowed: usize,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SwitchLine {
    pub name: String,
    pub number: u8,
    pub title: String,
    pub short_title: String,
    pub detail: String,
    pub is_on: bool,
    pub is_allowed: bool,
    pub is_latest: bool,
    /// Whether a question comes before the switch goes on.
    pub asks_first: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct CodeLine {
    pub text: String,
    /// The number of the switch whose lines begin here.
    pub number: Option<u8>,
    /// Whether the last flip has added or changed the line.
    pub is_new: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NightLine {
    pub night: Incident,
    pub detail: String,
    pub path: String,
    pub status: NightStatus,
    /// The outcome before the last flip, if that was another one.
    pub previous_outcome: Option<TickOutcome>,
    pub cause: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum NightStatus {
    Running,
    Measured {
        run: String,
        last_event: u64,
        summary: Summary,
        tally: Tally,
    },
    /// Contains the reason.
    Inconclusive(String),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NightPage {
    pub steps: Vec<StepProgress>,
    /// The address of the switches, set as in this night.
    pub back: String,
    pub facts: Vec<(String, String)>,
    pub nights: Vec<NightLine>,
    pub shown: NightLine,
    pub animation: Animation,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NewJobPage {
    pub steps: Vec<StepProgress>,
    pub story: StoryForm,
    pub headline: String,
    pub comment: String,
    /// Offered after a failure.
    pub hint: Option<String>,
    pub progress: NewJobProgress,
}

/// What the server stores about a learner's latest try at the finale's last job.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct NewJobProgress {
    /// The value of each of the story's fields, by its name.
    pub choice: BTreeMap<String, String>,
    pub result: Option<NewJobResult>,
    /// The id of the run that shows the result.
    pub run: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum NewJobResult {
    Passed,
    Failed { why: String, observed: String },
}

impl NightStatus {
    pub fn tally(&self) -> Option<Tally> {
        let NightStatus::Measured { tally, .. } = self else { return None };
        Some(*tally)
    }

    pub fn summary(&self) -> Option<&Summary> {
        let NightStatus::Measured { summary, .. } = self else { return None };
        Some(summary)
    }
}
