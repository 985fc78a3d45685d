//! The state that all components of a run's page share.
//!
//! The stage moves from frame to frame, and the drawer from event to event. Each follows the other.
//!
//! | module | what it holds |
//! |---|---|
//! | `playback` | makes the film from the log, and chooses the frame on the stage |
//! | `playhead` | chooses the event that the drawer shows |
//! | `queue` | keeps the learner's clicks in order |
//! | `requests` | sends them, and loads the log |
//!
//! The *film* is the series of frames that the stage shows. The *focus* is the job or tick that the film is about, and
//! the *playhead* is the event that the drawer shows.

use std::pin::Pin;

use domain::capability::MissingCapabilities;
use domain::event::Event;
use domain::outcome::TickResult;
use domain::setup::Setup;
use domain::tool::PuzzleTool;
use film::{Animation, Film, Focus};
use leptos::prelude::*;

use super::drawer::Tab;
use super::menu::Menu;
pub(super) use super::stream::StreamStatus;
use crate::run::data::{MoveHistory, RunPage};
use crate::run::heading::Subject;
use crate::run::presentation::{InitialFrame, OutcomeLine};
use crate::run::puzzle::PuzzleState;
use crate::run::state::RunProjection;
use crate::run::state::history::SeekableLog;
use crate::stage::ViewChoice;
use crate::stage::player::{AnimationPlayer, PlayMode};
pub(crate) use crate::ui::client::http::Notice;
use crate::ui::memo;

mod playback;
mod playhead;
mod queue;
mod requests;
#[cfg(test)]
mod tests;

pub(super) use queue::QueuedRequest;
use queue::RequestQueue;

/// The moment of the run that the drawer shows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Playhead {
    /// The playhead is at the run's latest event, and follows new events as they arrive.
    End,
    /// At the event with this number.
    At(u64),
}

pub(super) type PendingRequest = Pin<Box<dyn Future<Output = Result<(), Notice>>>>;

/// The puzzle's latest state, and the function that sends its requests.
#[derive(Clone, Copy)]
pub(super) struct PuzzleConnection {
    pub latest: RwSignal<PuzzleState>,
    pub send: Callback<QueuedRequest, PendingRequest>,
}

/// Holds only handles, so it is `Copy`.
#[derive(Clone, Copy)]
pub(super) struct ViewState {
    /// Changes when the lab starts again.
    pub id: RwSignal<String>,
    pub title: RwSignal<String>,
    /// Whether the user may send actions to the run.
    pub is_owner: bool,
    pub can_rename: bool,
    pub missing_capabilities: StoredValue<MissingCapabilities>,
    pub subject: StoredValue<Subject>,
    /// The run's state after its latest event. Finished runs use this field too.
    live: RwSignal<RunProjection>,
    /// The run's state at the playhead. `None` while the playhead is at the end of the run.
    playhead_state: RwSignal<Option<RunProjection>>,
    history: StoredValue<SeekableLog>,
    /// Whether the whole log is in memory.
    pub is_log_complete: RwSignal<bool>,
    pub stream: RwSignal<StreamStatus>,

    pub player: AnimationPlayer,
    pub view: ViewChoice,
    pub focus: RwSignal<Focus>,
    /// The name of the job on the stage.
    pub schedule: Memo<String>,
    film: RwSignal<Option<Film>>,
    /// The last event that the film knows.
    filmed_seq: StoredValue<u64>,
    /// The frame that belongs to the playhead.
    frame_of_playhead: StoredValue<Option<usize>>,
    pub outcome_line: RwSignal<Option<OutcomeLine>>,

    /// `None` while the drawer is closed.
    pub tab: RwSignal<Option<Tab>>,
    pub playhead: RwSignal<Playhead>,
    /// Whether the drawer shows all jobs, and not only the one on the stage.
    pub shows_all_schedules: RwSignal<bool>,
    /// The replica that keyboard shortcuts act on.
    pub selected_replica: RwSignal<Option<String>>,
    pub menu: RwSignal<Option<Menu>>,
    /// The notice to show, such as the reason why the last action was rejected.
    pub notice: RwSignal<Option<Notice>>,
    /// Why the button that was pressed last is disabled. A finger cannot hover to find that out.
    pub disabled_reason: RwSignal<Option<String>>,
    pub requests: RwSignal<RequestQueue>,
    /// The run's set-up, with the choices that are still on their way to the server.
    pub setup: Memo<Setup>,
    pub is_by_hand: Memo<bool>,
    pub moves: RwSignal<MoveHistory>,
    /// `None` unless the stage belongs to a puzzle.
    pub puzzle: Option<PuzzleConnection>,
}

impl ViewState {
    pub(super) fn new(page: RunPage, initial_frame: InitialFrame) -> ViewState {
        let run = page.state;
        let history = StoredValue::new(SeekableLog::with_capacity(run.seq as usize));
        let title = RwSignal::new(run.title.clone());
        let live = RwSignal::new(run);
        let focus = RwSignal::new(initial_frame.focus);
        let requests = RwSignal::new(RequestQueue::default());
        let player =
            AnimationPlayer::new(initial_frame.animation, if page.live { PlayMode::Live } else { PlayMode::Paused });
        ViewState {
            id: RwSignal::new(page.id),
            title,
            is_owner: page.owner && page.live,
            can_rename: page.owner,
            missing_capabilities: StoredValue::new(page.lacks),
            subject: StoredValue::new(page.heading.subject),
            live,
            playhead_state: RwSignal::new(None),
            history,
            is_log_complete: RwSignal::new(false),
            stream: RwSignal::new(if page.live { StreamStatus::Open } else { StreamStatus::None }),
            player,
            view: ViewChoice::new(player),
            focus,
            schedule: memo(move || focus.read().job().to_owned()),
            film: RwSignal::new(None),
            filmed_seq: StoredValue::new(0),
            frame_of_playhead: StoredValue::new(None),
            outcome_line: RwSignal::new(initial_frame.outcome_line),
            tab: RwSignal::new(None),
            playhead: RwSignal::new(Playhead::End),
            shows_all_schedules: RwSignal::new(false),
            selected_replica: RwSignal::new(None),
            menu: RwSignal::new(None),
            notice: RwSignal::new(None),
            disabled_reason: RwSignal::new(None),
            requests,
            setup: memo(move || requests::chosen_setup(&live.read(), &requests.read())),
            is_by_hand: memo(move || live.read().is_gated()),
            moves: RwSignal::default(),
            puzzle: None,
        }
    }

    /// An empty stage. Its board gives it a run with [`ViewState::replace_run`].
    pub(super) fn of_puzzle(puzzle: PuzzleConnection) -> ViewState {
        let page = RunPage { live: true, owner: true, ..RunPage::default() };
        let initial_frame =
            InitialFrame { focus: Focus::Job(String::new()), animation: Animation::default(), outcome_line: None };
        ViewState { puzzle: Some(puzzle), ..ViewState::new(page, initial_frame) }
    }

    pub(super) fn offers(self, tool: PuzzleTool) -> bool {
        match self.puzzle {
            Some(puzzle) => puzzle.latest.read_untracked().tools.contains(&tool),
            // The lab has these faults in its menus.
            None => !matches!(tool, PuzzleTool::LoseMessage | PuzzleTool::RestartNode),
        }
    }

    /// Read the run's state at the playhead, and subscribe the caller to changes.
    pub(super) fn with_playhead_state<R>(self, read: impl FnOnce(&RunProjection) -> R) -> R {
        match self.playhead_state.read().as_ref() {
            Some(run) => read(run),
            None => self.with_live(read),
        }
    }

    /// Like [`ViewState::with_playhead_state`], but reads the run's latest state regardless of the playhead.
    pub(super) fn with_live<R>(self, read: impl FnOnce(&RunProjection) -> R) -> R {
        read(&self.live.read())
    }

    /// Like [`ViewState::with_live`], but does not subscribe the caller to changes.
    pub(super) fn with_live_untracked<R>(self, read: impl FnOnce(&RunProjection) -> R) -> R {
        read(&self.live.read_untracked())
    }

    /// The owner of a live run gets the latest state, because edits apply there. Everyone else gets the state at the
    /// playhead.
    pub(super) fn with_setup<R>(self, read: impl FnOnce(&RunProjection) -> R) -> R {
        if self.is_owner { self.with_live(read) } else { self.with_playhead_state(read) }
    }

    pub(super) fn with_ticks<R>(self, read: impl FnOnce(&[TickResult]) -> R) -> R {
        read(self.subject.read_value().ticks(&self.live.read()))
    }

    /// Read the events that have been fetched so far.
    pub(super) fn with_log<R>(self, read: impl FnOnce(&[Event]) -> R) -> R {
        self.live.track();
        self.is_log_complete.track();
        read(self.history.read_value().events())
    }

    pub(super) fn state_at(self, seq: u64) -> RunProjection {
        self.history.read_value().at(seq)
    }

    pub(super) fn is_live(self) -> bool {
        self.stream.get() != StreamStatus::None
    }

    /// Appends events to the log. Those that it has already are ignored.
    pub(super) fn extend(self, events: Vec<Event>) {
        self.rewind_to(u64::MAX);
        if events.last().is_some_and(|event| event.seq > self.last_seq()) {
            self.live.write().extend(&events);
            if self.with_live_untracked(|run| run.ended.is_some()) {
                self.stream.set(StreamStatus::None);
            }
        }
        self.history.update_value(|history| events.into_iter().for_each(|event| history.push(event)));
    }

    /// Shows the run as it was before its latest `count` actions, while the server undoes them. 0 shows the present.
    pub(super) fn show_before(self, count: usize) {
        let seq = self.history.read_value().seq_before(count);
        self.rewind_to(seq.unwrap_or(u64::MAX));
        self.follow_end();
    }

    fn rewind_to(self, seq: u64) {
        let history = self.history.read_value();
        if self.is_log_complete.get_untracked()
            && self.last_seq() <= history.len()
            && self.last_seq() != seq.min(history.len())
        {
            self.live.set(history.at(seq));
        }
    }

    /// The number of the last event of the run.
    pub(super) fn last_seq(self) -> u64 {
        self.with_live_untracked(|run| run.seq)
    }

    /// The address of one of the run's routes in the API.
    pub(super) fn api_path(self, route: &str) -> String {
        format!("/api/runs/{}/{route}", self.id.get_untracked())
    }
}

/// Returns the `ViewState` from the Leptos context.
pub(super) fn view_state() -> ViewState {
    expect_context()
}
