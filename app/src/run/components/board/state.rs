//! The state of a board. It sends the requests from the stage's queue, and hands the events of each answer to the stage.

use std::time::Duration;

use domain::packed::unpack_text;
use leptos::prelude::*;
use serde_json::json;

use crate::run::components::view_state::{Notice, PendingRequest, PuzzleConnection, QueuedRequest, ViewState};
use crate::run::puzzle::{PuzzleCommand, PuzzleState};
use crate::stage::player::PlayMode;
use crate::stage::run_status::RunStatus;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::client::{performance_ms, reveal, sleep};

/// How often a board asks for what has happened without a move, such as a timeout.
const POLL_INTERVAL: Duration = Duration::from_secs(2);
/// After this long without a command, the board lets its session close. That makes room for others, and happens well
/// before a lease would run out by itself. The next move opens another session.
const IDLE_TIMEOUT_MS: f64 = 120_000.0;
const HIDDEN_TAB_RECHECK_MS: i32 = 500;

#[derive(Clone, Copy)]
pub(super) struct PuzzleBoard {
    id: StoredValue<String>,
    pub stage: ViewState,
    /// The server's latest answer.
    pub latest: RwSignal<PuzzleState>,
    /// The latest answer whose last frame the stage has reached. Results come from here, so that none is given away.
    pub shown: Memo<PuzzleState>,
    /// Why the server's session is not ready yet. `None` unless a request is waiting for the session.
    wait_status: RwSignal<Option<RunStatus>>,
    last_command_ms: StoredValue<f64>,
}

impl PuzzleBoard {
    pub fn new(id: &str) -> PuzzleBoard {
        let latest = RwSignal::new(PuzzleState::default());
        // The stage needs `send`, and `send` needs the board that holds the stage, so the board is filled in below.
        let board_cell = StoredValue::new(None::<PuzzleBoard>);
        let send = Callback::new(move |request| -> PendingRequest {
            let board = board_cell.get_value().expect("a board exists before it sends anything");
            Box::pin(board.send_and_apply(request))
        });
        let stage = ViewState::of_puzzle(PuzzleConnection { latest, send });
        let shown = Memo::new(move |previous: Option<&PuzzleState>| match (previous, latest.get()) {
            (Some(previous), latest_state) if !stage.player.is_at_end() && previous.run == latest_state.run => {
                previous.clone()
            }
            (Some(previous), latest_state) if !stage.player.is_at_end() => PuzzleState {
                goal: latest_state.goal,
                round: latest_state.round,
                goal_status: Default::default(),
                ..previous.clone()
            },
            (_, latest_state) => latest_state,
        });
        let board = PuzzleBoard {
            id: StoredValue::new(id.to_owned()),
            stage,
            latest,
            shown,
            wait_status: RwSignal::new(None),
            last_command_ms: StoredValue::new(0.0),
        };
        board_cell.set_value(Some(board));
        board
    }

    /// Call this in the browser only.
    pub fn connect(self) {
        self.stage.player.start();
        Effect::new(move |_| self.stage.sync_playhead());
        self.send(PuzzleCommand::Look);
        self.send(PuzzleCommand::Open);
        let poll = move || {
            let is_in_use =
                performance_ms() - self.last_command_ms.get_value() < IDLE_TIMEOUT_MS && !document().hidden();
            if is_in_use && self.stage.requests.read_untracked().is_empty() {
                self.send(PuzzleCommand::Look);
            }
        };
        if let Ok(timer) = set_interval_with_handle(poll, POLL_INTERVAL) {
            on_cleanup(move || timer.clear());
        }
    }

    pub fn send(self, command: PuzzleCommand) {
        self.stage.enqueue(QueuedRequest::Puzzle(command));
    }

    pub fn is_at_rest(self) -> bool {
        !self.stage.is_busy() && self.stage.player.is_at_end()
    }

    /// What the learner is waiting for.
    pub fn busy_text(self) -> Option<String> {
        let text = match (self.stage.requests.read().pending().next()?, self.wait_status.get()) {
            (_, Some(status @ RunStatus::InLine(_))) => return status.notice(),
            (request, None) if request.is_move() => return None,
            (QueuedRequest::Undo(_), _) => "Taking that move back …",
            (QueuedRequest::Puzzle(PuzzleCommand::ShowMe), _) => "Playing the moves on fresh stores …",
            _ => "Starting the replicas …",
        };
        Some(text.to_owned())
    }

    async fn send_and_apply(self, request: QueuedRequest) -> Result<(), Notice> {
        let (command, count) = match &request {
            QueuedRequest::Puzzle(command) => (command, 1),
            QueuedRequest::Undo(count) => (&PuzzleCommand::Undo, *count),
            // A puzzle sends none of these.
            QueuedRequest::Load | QueuedRequest::Start(_) | QueuedRequest::Move(..) | QueuedRequest::Press(_) => {
                return Ok(());
            }
        };
        let Some(answer) = self.post_until_ready(&request, command, count).await else { return Ok(()) };
        if !request.is_poll() {
            self.last_command_ms.set_value(performance_ms());
        }
        self.wait_status.set(None);
        untrack(|| self.apply_answer(answer?, command))
    }

    /// Asks until the session is ready. Returns `None` if the board has been removed meanwhile.
    async fn post_until_ready(
        self,
        request: &QueuedRequest,
        mut command: &PuzzleCommand,
        count: usize,
    ) -> Option<Result<PuzzleState, Notice>> {
        loop {
            // A learner has one session, and a hidden tab must not take it from the one in use.
            while document().hidden() {
                sleep(HIDDEN_TAB_RECHECK_MS).await;
            }
            let id = self.id.try_get_value()?;
            let run = self.stage.id.get_untracked();
            let path = format!("/api/puzzles/{id}?run={run}&after={}&count={count}", self.stage.last_seq());
            let answer = http::json("POST", &path, RequestBody::Json(&json!(command).to_string())).await;
            match answer {
                _ if self.id.is_disposed() => return None,
                Ok(PuzzleState { wait: Some(status), .. }) if !request.is_poll() => self.wait_status.set(Some(status)),
                answer => return Some(answer),
            }
            if request.is_start() {
                command = &PuzzleCommand::Open;
            }
        }
    }

    fn apply_answer(self, mut answer: PuzzleState, command: &PuzzleCommand) -> Result<(), Notice> {
        let Some(run) = answer.run.clone() else {
            if self.latest.read().run.is_none() {
                self.stage.player.update(answer.idle.take().unwrap_or_default());
                self.latest.set(answer);
            }
            return Ok(());
        };
        let events = unpack_text(&std::mem::take(&mut answer.events)).map_err(|_| ViewState::unreadable_log())?;
        let stage = self.stage;
        if run != stage.id.get() {
            stage.replace_run(&run, events);
        } else {
            if matches!(command, PuzzleCommand::Move(_)) {
                stage.follow_end();
            }
            stage.extend(events);
            stage.advance_film();
        }
        if matches!(command, PuzzleCommand::ShowMe | PuzzleCommand::FollowUp) && !answer.moves.is_empty() {
            stage.player.jump(stage.frame_of(answer.opening_seq).unwrap_or(0));
            stage.player.play_mode.set(PlayMode::Reading);
            reveal(".pz");
        }
        stage.moves.write().moves = answer.moves.len();
        if *self.latest.read() != answer {
            self.latest.set(answer);
        }
        Ok(())
    }
}
