//! The data that pages are rendered from; the server loads it. A run is also embedded into its page, so that the
//! browser starts from the same state without another request.

use borsh::{BorshDeserialize, BorshSerialize};
use locks::event::{EndReason, Event, Whose};
use serde::{Deserialize, Serialize};

use crate::stage::Stage;
use crate::stage::view::sessions;

/// A run as a page shows it: its state, and what the reader may do with it.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct RunPage {
    pub id: String,
    /// The state after the event [`Stage::seq`]. The browser streams the events after it.
    pub stage: Stage,
    /// Whether the run continues. Only then is there an event stream.
    pub live: bool,
    /// Whether the reader may act on the run.
    pub owner: bool,
    /// The event that is shown first, unless the address names one. `None`: the end of the run.
    pub at: Option<u64>,
    pub heading: Heading,
}

/// What is shown above the stage.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub enum Heading {
    None,
    /// A notice that the previous lab was closed because no page showed it.
    NewLab {
        previous_run: String,
    },
    /// Title, strategies and verdict of a run that has ended.
    Verdict,
    /// The steps of a graded schedule of the homework. Such a run has no replicas, so most of the stage is hidden.
    Homework(Vec<sessions::Step>),
}

impl RunPage {
    /// Compute a page from the whole log of a run.
    pub fn new<'a>(id: String, events: impl Iterator<Item = &'a Event> + Clone, live: bool, owner: bool) -> RunPage {
        let mut stage = Stage::default();
        events.clone().for_each(|event| stage.push(event));
        if live {
            return RunPage { id, stage, live, owner, at: None, heading: Heading::None };
        }
        let at = stage.opening(events.clone());
        let heading = sessions::steps(events).map_or(Heading::Verdict, Heading::Homework);
        RunPage { id, stage, live, owner, at, heading }
    }
}

/// One of two runs that are compared, with its state at its end.
#[derive(Clone, Debug)]
pub struct ComparedRun {
    pub id: String,
    pub stage: Stage,
}

/// The moves of a run, as a link to `/lab/moves` contains them.
#[derive(Clone, Debug)]
pub struct MovesPage {
    /// The set-up, in the format of a scenario file.
    pub setup: String,
    /// The moves, encoded as in the address.
    pub moves: String,
    /// One short description per move.
    pub lines: Vec<String>,
}

/// One line of the list of runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunLine {
    pub id: String,
    /// The name of the run's scenario, or `live`.
    pub name: String,
    pub title: String,
    /// Every strategy and guard that the run used, in order, as text.
    pub strategy: String,
    /// Start time, in milliseconds since the Unix epoch.
    pub began_ms: i64,
    pub events: u64,
    /// `None` while the run is live.
    pub ended: Option<EndReason>,
    /// The judge's figures. `None` if the run is not judged yet, or if it is a schedule of the homework in which no
    /// critical section was entered.
    pub counted: Option<Counted>,
    /// Whether the current version of the judge has judged this run.
    pub judged: bool,
}

/// The figures of a run in the list of runs.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Counted {
    pub overlaps: u32,
    /// The highest number of accepted effects of any slot.
    pub effects_per_slot: u32,
}

/// Why a page cannot be shown.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
#[error("{title}: {detail}")]
pub struct PageProblem {
    /// What happened, in a few words.
    pub title: String,
    /// Details, and what to do.
    pub detail: String,
    /// Who caused the problem, such as the reader or the lab.
    pub whose: Whose,
}

/// The id of the element that holds a page's embedded data.
pub(crate) const EMBEDDED: &str = "stage-data";

/// Embed a run for [`embedded`]. The type `text/plain` keeps the browser from executing the element.
#[cfg(feature = "ssr")]
pub(crate) fn embed(page: &RunPage) -> String {
    format!("<script type=\"text/plain\" id=\"{EMBEDDED}\">{}</script>", locks::packed::pack_text(page))
}

/// Read the run that this page embeds.
#[cfg(feature = "hydrate")]
pub(crate) fn embedded() -> Option<RunPage> {
    let text = leptos::prelude::document().get_element_by_id(EMBEDDED)?.text_content()?;
    locks::packed::unpack_text(&text).ok()
}
