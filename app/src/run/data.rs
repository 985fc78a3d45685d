//! The data that pages are rendered from; the server loads it. A run is also embedded into its page, so that the
//! browser starts from the same state without another request.

use borsh::{BorshDeserialize, BorshSerialize};
use domain::capability::MissingCapabilities;
use domain::event::EndReason;
use domain::outcome::Summary;
use domain::packed::{pack_text, unpack_text};
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::heading::RunHeading;
use super::state::RunProjection;
use crate::ui::outcome::Chip;

/// The data of a run's page: the run's state and the user's permissions.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct RunPage {
    pub id: String,
    /// The run's state up to and including event number [`RunProjection::seq`]. The browser receives later events by stream.
    pub state: RunProjection,
    /// Whether the run is still in progress. Only live runs have an event stream.
    pub live: bool,
    /// Whether the user may rename the run, and send actions to it while it is live.
    pub owner: bool,
    pub heading: RunHeading,
    /// An [`InitialFrame`](super::presentation::InitialFrame) as JSON.
    pub initial_frame: String,
    /// Set if the learner's previous run was closed, and this one has taken over its set-up.
    pub previous_run: Option<PreviousRun>,
    /// Whether a watcher can go on to the present lab of the run's owner.
    pub has_successor: bool,
    /// What this server lacks for some set-ups, such as a store that is not installed.
    pub lacks: MissingCapabilities,
}

/// In JSON, the page is one string in the packed form, which the browser decodes faster.
impl Serialize for RunPage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(&pack_text(self))
    }
}

impl<'de> Deserialize<'de> for RunPage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<RunPage, D::Error> {
        let text = <String as Deserialize>::deserialize(deserializer)?;
        unpack_text(&text).map_err(serde::de::Error::custom)
    }
}

#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct PreviousRun {
    pub id: String,
    /// `None` if the learner has ended the run.
    pub idle: Option<IdleEnd>,
}

/// Why the server closed an idle lab, and how many of its moves the next one has made again.
#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct IdleEnd {
    pub reason: IdleReason,
    pub moves: usize,
    pub repeated: usize,
}

#[derive(Clone, Copy, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub enum IdleReason {
    PlaceNeeded,
    Abandoned,
}

/// The verdict on a run of a user's application, ready to show.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct AppResult {
    pub summary: String,
    pub tone: Tone,
    pub outcome: Option<Summary>,
    /// What `/systems` and its recordings show in place of the outcome, where "Never paid" would mislead.
    pub chip: Option<Chip>,
    /// What stands beside the outcome.
    pub details: Vec<String>,
    pub is_inconclusive: bool,
    pub sentences: String,
    pub remarks: Vec<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub enum Tone {
    Good,
    Bad,
    /// Inconclusive, or not applicable.
    Open,
}

#[cfg(feature = "ssr")]
impl AppResult {
    pub fn of(verdict: &scheduler_rules::verdict::AppVerdict) -> AppResult {
        let tone = match (verdict.is_measured(), verdict.is_good()) {
            (false, _) => Tone::Open,
            (true, true) => Tone::Good,
            (true, false) => Tone::Bad,
        };
        AppResult {
            summary: verdict.summary(),
            tone,
            outcome: verdict.outcome.clone(),
            chip: None,
            details: verdict.details(),
            is_inconclusive: verdict.has(scheduler_rules::verdict::FindingKind::Inconclusive),
            sentences: verdict.sentences.join(" "),
            remarks: verdict.remarks.clone(),
        }
    }
}

#[cfg(feature = "ssr")]
impl RunPage {
    /// Compute a page from the whole log of a run.
    pub fn new(id: String, log: &[domain::event::Event], live: bool, owner: bool) -> RunPage {
        let state = RunProjection::of(log);
        let heading = RunHeading::of(log, &state);
        // A live puzzle's run is driven only by its board, so its own page shows it read-only.
        let is_live_puzzle = |first: &domain::event::Event| matches!(&first.kind, domain::event::Kind::Began { tag, .. } if live && course::lesson::puzzle::is_tag(tag.as_deref()));
        let owner = owner && !log.first().is_some_and(is_live_puzzle);
        let initial_frame =
            serde_json::to_string(&super::presentation::InitialFrame::of(log, &state, &heading.subject))
                .unwrap_or_default();
        RunPage { id, state, live, owner, heading, initial_frame, ..RunPage::default() }
    }
}

/// One side of a comparison: a run's id and final state.
#[derive(Clone, Debug)]
pub struct ComparedRun {
    pub id: String,
    pub state: RunProjection,
    pub outcome: Option<Summary>,
    /// The job that the timeline shows.
    pub job: String,
    pub timeline: film::timeline::Timeline,
}

#[cfg(feature = "ssr")]
impl ComparedRun {
    pub fn new(id: String, log: &[domain::event::Event], outcome: Option<Summary>) -> ComparedRun {
        let mut state = RunProjection::of(log);
        let (job, timeline) = super::presentation::timeline_of_run(log, &state);

        // As in the list of runs.
        if state.verdict().lab_failure.is_some() {
            state.ended = Some(EndReason::LabFailed);
        }
        ComparedRun { id, state, outcome, job, timeline }
    }
}

/// The learner's moves in step-by-step mode, for undo and replay.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MoveHistory {
    /// The number of moves since the run began or was reset. Undone moves do not count.
    pub moves: usize,
    /// The URL that replays the moves.
    pub address: String,
    /// Whether the lab accepts that URL. It refuses too many moves, for example.
    pub can_replay: bool,
    /// The most recently undone move. A new move clears it.
    pub taken_back: String,
    /// Why a replay may differ from what the learner saw.
    pub warning: Option<String>,
}

/// The data of the `/lab/moves` page: the user's moves in a step-by-step run, decoded from the URL.
#[derive(Clone, Debug)]
pub struct MovesPage {
    /// The run's settings, in the format of a scenario file.
    pub setup: String,
    /// The user's moves, still encoded as in the URL.
    pub moves: String,
    /// The view of the stage that the link names, if any.
    pub view: String,
    /// One short description per move.
    pub lines: Vec<String>,
}

/// The data of the waiting page, which a learner sees while all lab instances are in use.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct QueuePage {
    /// The learner's position in the waiting queue, starting at 1. It is 0 while the learner's lab is starting.
    pub position: usize,
    pub labs: usize,
    /// The URL path that the waiting page requests once a lab becomes available.
    pub path: String,
    /// The form fields to post to `path`. If there are none, the request is a GET.
    pub fields: Vec<(String, String)>,
}

/// A regression test, ready to download.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct TestFile {
    pub name: String,
    pub text: String,
}

/// The result of the model checker's search for one kind of violation, such as a double payment.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct SearchReport {
    /// A sentence that says what the model checker found, or how far it searched without finding anything.
    pub summary: String,
    pub moves: Vec<String>,
    /// Sentences that describe the limits of the search. They are the same for every kind of violation.
    pub scope: Vec<String>,
    /// The replay of the counterexample on real stores. `None` if the model checker found no counterexample.
    pub real_run: Option<RealRun>,
}

/// The result of replaying the model checker's counterexample against real stores.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct RealRun {
    /// `None` if the run could not start.
    pub id: Option<String>,
    pub confirms: bool,
    /// A sentence that says what happened in the run, according to its log.
    pub verdict: String,
}

pub const MAX_NAME_CHARS: usize = 100;

/// One line of the list of runs.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunLine {
    pub id: String,
    /// The name of the run's scenario, or `live` for an interactive run.
    pub name: String,
    pub title: String,
    /// The lesson step, exercise, failure matrix cell or strategy comparison that the run belongs to.
    pub tag: Option<String>,
    /// The names of all locking strategies and guards that the run used, in order of use.
    pub strategy: String,
    /// Start time, in milliseconds since the Unix epoch.
    pub began_ms: i64,
    pub events: u64,
    /// Why the run ended. `None` while the run is live.
    pub ended: Option<EndReason>,
    /// The metrics computed from the event log. `None` if the log has not been checked yet. Also `None` for a homework
    /// run without critical sections.
    pub counted: Option<RunMetrics>,
    /// `None` if no tick of the run has an outcome.
    pub outcome: Option<Summary>,
    /// Whether the run's verdict comes from the current version of the log checker (the judge).
    pub judged: bool,
    /// How many replicas the run had, with those that were added.
    pub replicas: usize,
    /// Whether the run comes from a file.
    pub imported: bool,
}

impl RunLine {
    /// As in "24 replicas, imported".
    pub fn facts(&self) -> String {
        let noun = if self.replicas == 1 { "replica" } else { "replicas" };
        format!("{} {noun}{}", self.replicas, if self.imported { ", imported" } else { "" })
    }
}

/// The metrics that the run list shows for each run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunMetrics {
    pub overlaps: u32,
    /// The most effects (such as payments) that were accepted for one job occurrence. More than 1 means a duplicate.
    pub effects_per_slot: u32,
}
