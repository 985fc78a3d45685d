//! Loads the log, and sends the learner's clicks from the queue, for the lab and for puzzles.

use std::sync::Arc;

use domain::action::Action;
use domain::capability::MissingCapability;
use domain::event::{Event, in_force};
use domain::packed::unpack_events;
use domain::setup::Setup;
use leptos::prelude::*;
use leptos::task::spawn_local;
use serde_json::{Value, json};

use super::queue::{QueuedRequest, RequestQueue, ResultHandler};
use super::{Notice, StreamStatus, ViewState};
use crate::run::puzzle::{PuzzleCommand, PuzzleMove};
use crate::run::state::controls::ActionOrReason;
use crate::run::state::history::SeekableLog;
use crate::run::state::menu::Start;
use crate::run::state::{RunProjection, controls};
use crate::stage::StageView;
use crate::stage::badges::capitalized;
use crate::stage::player::PlayMode;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::client::{query_parameter, replace_address};

/// The most events that the server sends in one answer.
const EVENTS_PER_REQUEST: usize = 5000;

/// Returns the run's set-up as it will be once the queued restarts have been sent.
pub(super) fn chosen_setup(run: &RunProjection, requests: &RequestQueue) -> Setup {
    let mut setup = Setup { replicas: run.replicas.keys().cloned().collect(), ..run.setup.clone() };
    for request in requests.pending() {
        if let QueuedRequest::Start(start) = request {
            start.preview(&mut setup);
        }
    }
    setup
}

impl ViewState {
    pub(crate) fn load(self) {
        self.enqueue(QueuedRequest::Load);
    }

    pub(crate) fn restart_lab(self, start: Start) {
        self.enqueue(QueuedRequest::Start(Box::new(start)));
    }

    pub(crate) fn missing_capability_for(self, start: &Start) -> Option<MissingCapability> {
        start.missing_capability(&self.setup.read(), &self.missing_capabilities.read_value())
    }

    pub(crate) fn can_undo(self) -> bool {
        self.is_by_hand.get() && self.requests.read().moves_after(self.moves.read().moves) > 0
    }

    pub(crate) fn undo(self) {
        if self.can_undo() {
            self.enqueue(QueuedRequest::Undo(1));
            self.show_undos();
        }
    }

    /// Shows where the Undos at the head of the queue will lead.
    fn show_undos(self) {
        let moves = self.requests.read_untracked().leading_undos();
        self.show_before(match self.puzzle {
            Some(puzzle) => puzzle.latest.read_untracked().action_counts.iter().rev().take(moves).sum(),
            None => moves,
        });
    }

    /// Send an action to the run. Its results arrive on the event stream. A refusal is shown as a notice.
    pub(crate) fn act(self, action: Value) {
        if self.is_owner {
            self.enqueue(self.move_request(action));
        }
    }

    fn move_request(self, action: Value) -> QueuedRequest {
        match self.puzzle {
            Some(_) => QueuedRequest::Puzzle(PuzzleCommand::Move(PuzzleMove::Act(action))),
            None => QueuedRequest::Move("actions", action, None),
        }
    }

    /// Uses a control once the earlier clicks have had their effect, so that it does the same on a slow link as on a fast one.
    pub(crate) fn press(self, control: impl Fn(&RunProjection) -> ActionOrReason + Send + Sync + 'static) {
        if self.is_owner {
            self.enqueue(QueuedRequest::Press(Arc::new(control)));
        }
    }

    pub(crate) fn act_and_report(self, action: Value, report: ResultHandler) {
        self.enqueue(QueuedRequest::Move("actions", action, Some(report)));
    }

    pub(crate) fn send_puzzle_move(self, puzzle_move: PuzzleMove) {
        self.enqueue(QueuedRequest::Puzzle(PuzzleCommand::Move(puzzle_move)));
    }

    pub(crate) fn send_action(self, action: &Action) {
        self.act(controls::request(action));
    }

    /// Posts to a route that acts on the job on the stage.
    pub(crate) fn act_on_job(self, route: &'static str) {
        self.enqueue(QueuedRequest::Move(route, json!({ "schedule": self.schedule.get_untracked() }), None));
    }

    pub(crate) fn next_tick(self) {
        self.act(json!({ "fire": { "schedule": self.schedule.get_untracked() } }));
    }

    pub(crate) fn is_busy(self) -> bool {
        self.requests.read().pending().next().is_some()
    }

    pub(crate) fn is_starting(self) -> bool {
        self.requests.read().pending().next().is_some_and(QueuedRequest::is_start)
    }

    /// Whether the page is about to replace what it knows, so that streamed events have to wait.
    pub(crate) fn is_replacing_log(self) -> bool {
        self.requests.read().pending().next().is_some_and(|request| !request.is_move())
    }

    /// What the learner is waiting for.
    pub(crate) fn busy_text(self) -> Option<&'static str> {
        let requests = self.requests.read();
        let has_move = requests.pending().any(QueuedRequest::is_move);
        match requests.pending().next()? {
            QueuedRequest::Start(_) => Some("Starting the replicas …"),
            QueuedRequest::Undo(_) => has_move.then_some("Your move is waiting for the stores to finish the Undo …"),
            QueuedRequest::Load | QueuedRequest::Move(..) | QueuedRequest::Press(_) | QueuedRequest::Puzzle(_) => None,
        }
    }

    pub(crate) fn enqueue(self, request: QueuedRequest) {
        if !request.is_poll() {
            self.notice.set(None);
            self.disabled_reason.set(None);
        }
        self.requests.write().push(request);
        self.send_next();
    }

    fn send_next(self) {
        let moves = self.moves.read_untracked().moves;
        let Some((request_number, mut request)) = self.requests.write().begin(moves) else { return };
        if let QueuedRequest::Press(control) = &request {
            match self.with_live_untracked(control.as_ref()) {
                Ok(action) => request = self.move_request(controls::request(&action)),
                Err(reason) => {
                    self.disabled_reason.set(Some(capitalized(&reason) + "."));
                    self.requests.write().finish(request_number);
                    self.send_next();
                    if self.requests.read_untracked().leading_undos() > 0 {
                        // The reason belongs to a position that is being taken back.
                        self.disabled_reason.set(None);
                        self.show_undos();
                    }
                    return;
                }
            }
        }
        let response = match self.puzzle {
            Some(puzzle) => puzzle.send.run(request),
            None => Box::pin(self.send(request)),
        };
        spawn_local(async move {
            let result = response.await;
            // A puzzle's board may have been removed meanwhile.
            if let Some(request) = self.requests.try_update(|requests| requests.finish(request_number)).flatten() {
                untrack(|| self.finish_request(&request, result));
            }
        });
    }

    fn finish_request(self, request: &QueuedRequest, mut result: Result<(), Notice>) {
        let has_failed = result.is_err() && !request.is_poll();
        let shows_past = matches!(request, QueuedRequest::Undo(_)) || self.requests.read().leading_undos() > 0;
        match (&mut result, request) {
            (Err(notice), _) if has_failed && self.requests.write().drop_moves_after_failure() => {
                notice.title.push_str(", so your later clicks were not sent");
            }
            (Ok(()), _) if request.is_move() && self.puzzle.is_none() => self.moves.write().moves += 1,
            _ => {}
        }
        if let QueuedRequest::Move(_, _, Some(report)) = request {
            report(result);
        } else if has_failed {
            self.notice.set(result.err());
        }
        if shows_past || (has_failed && matches!(request, QueuedRequest::Start(_))) {
            self.show_undos();
        }
        self.send_next();
        self.refresh_move_history();
    }

    async fn send(self, request: QueuedRequest) -> Result<(), Notice> {
        match request {
            QueuedRequest::Load => self.load_all().await,
            QueuedRequest::Start(start) => self.post_restart(&start).await,
            QueuedRequest::Undo(count) => self.undo_moves(count).await,
            QueuedRequest::Move(route, body, _) => self.post_move(route, &body).await,
            // The board sends the one, and the other has become a move by now.
            QueuedRequest::Puzzle(_) | QueuedRequest::Press(_) => Ok(()),
        }
    }

    async fn load_all(self) -> Result<(), Notice> {
        self.fetch_new_events().await?;
        self.seek_to_linked_moment();
        if self.is_owner && self.is_by_hand.get_untracked() {
            let moves: Option<_> = http::json("GET", &self.api_path("moves"), RequestBody::Empty).await?;
            self.moves.set(moves.unwrap_or_default());
        }
        Ok(())
    }

    async fn post_move(self, route: &str, body: &Value) -> Result<(), Notice> {
        self.follow_end();
        let is_still_latest = self.latest_request_check();
        http::send("POST", &self.api_path(route), RequestBody::Json(&body.to_string())).await?;
        // The next click is judged by the log, so that must have this move, even if the stream lags.
        if is_still_latest() {
            // The move stands even if this fails.
            _ = self.fetch_new_events().await;
        }
        Ok(())
    }

    /// Returns a test that fails once another request has been sent, as when a new start overtakes a move.
    fn latest_request_check(self) -> impl Fn() -> bool {
        let number = self.requests.read_untracked().last_sent_number;
        move || self.requests.read_untracked().last_sent_number == number
    }

    /// Goes to the moment that the page's address names.
    fn seek_to_linked_moment(self) {
        self.update_film(self.focus.get_untracked());
        self.player.jump(usize::MAX);
        let is_known = |name: &String| self.with_live_untracked(|run| run.catalog.iter().any(|job| job.name == *name));
        if let Some(job) = query_parameter("schedule").filter(is_known) {
            self.show_job(&job);
        }
        let breach = self.subject.read_value().first_breach().map(|breach| breach.seq);
        if let Some(seq) = query_parameter("at").and_then(|seq| seq.parse().ok()).or(breach) {
            self.seek(seq);
            self.notice.set(missing_event_notice(self.history.read_value().events(), seq));
        } else if query_parameter("play").is_some() {
            self.player.rewind(PlayMode::Reading);
        }
    }

    async fn undo_moves(self, count: usize) -> Result<(), Notice> {
        let is_still_latest = self.latest_request_check();
        let answer: Value =
            http::json("POST", &self.api_path(&format!("back?count={count}")), RequestBody::Empty).await?;
        if is_still_latest() {
            self.fetch_new_events().await?;
        }
        if is_still_latest() {
            self.moves.write().moves = answer["left"].as_u64().unwrap_or_default() as usize;
            if let Some(warning) = answer["warning"].as_str() {
                let title = "After this Undo, the lease may not be exactly as it was".to_owned();
                self.notice.set(Some(Notice { title, detail: warning.to_owned() }));
            }
        }
        Ok(())
    }

    async fn post_restart(self, start: &Start) -> Result<(), Notice> {
        let body = start.body(self.with_live_untracked(|run| run.replicas.len()));
        let answer: Value = http::json("POST", "/api/lab/start", RequestBody::Json(&body.to_string())).await?;
        let id = answer["run"].as_str().unwrap_or_default();
        self.replace_run(id, events_after(id, 0).await?);
        if matches!(start, Start::Incident(_)) {
            self.player.rewind(PlayMode::Quick);
        }
        // Whoever asks for a fleet wants to see all of it.
        if matches!(start, Start::Replicas(film::MIN_FLEET_SIZE..)) {
            self.view.chosen.update(|view| _ = view.take_if(|view| *view == StageView::Code));
        }
        // The address may name the previous run, or one of its events.
        replace_address(&StageView::link(self.view.chosen.get_untracked(), "/lab"));
        Ok(())
    }

    /// Shows the present of another run.
    pub(crate) fn replace_run(self, id: &str, events: Vec<Event>) {
        self.id.set(id.to_owned());
        self.live.set(RunProjection::default());
        self.history.set_value(SeekableLog::default());
        self.filmed_seq.set_value(0);
        self.moves.set(Default::default());
        self.stream.set(StreamStatus::Open);
        self.is_log_complete.set(true);
        self.extend(events);
        self.title.set(self.with_live_untracked(|run| run.title.clone()));
        self.follow_end();
    }

    pub(crate) fn unreadable_log() -> Notice {
        Notice {
            title: "The log cannot be read".to_owned(),
            detail: "This page may come from an older version of the server. Reload the page.".to_owned(),
        }
    }

    /// Fetches the events that the page does not have yet. The next batch is on its way while one is folded.
    async fn fetch_new_events(self) -> Result<(), Notice> {
        let id = self.id.get_untracked();
        let is_still_latest = self.latest_request_check();
        let mut next = Some(events_after(&id, self.history.with_value(SeekableLog::len)));
        while let Some(batch) = next {
            let events = batch.await?;
            if !is_still_latest() {
                return Ok(());
            }
            next = events.get(EVENTS_PER_REQUEST - 1).map(|last| events_after(&id, last.seq));
            self.extend(events);
        }
        self.is_log_complete.set(true);
        Ok(())
    }

    /// Asks the server which moves can be undone, because the log does not say that.
    pub(crate) fn refresh_move_history(self) {
        if !self.is_owner || self.puzzle.is_some() || untrack(|| !self.is_by_hand.get() || self.is_busy()) {
            return;
        }
        let moment = move || (self.id.get_untracked(), self.with_live_untracked(|run| run.steps));
        let is_still_latest = self.latest_request_check();
        let asked_at = moment();
        spawn_local(async move {
            // A failure needs no notice: the event stream reports a lost connection.
            let answer = http::json::<Option<_>>("GET", &self.api_path("moves"), RequestBody::Empty).await;
            if let Some(moves) = answer.ok().filter(|_| moment() == asked_at && is_still_latest()) {
                self.moves.set(moves.unwrap_or_default());
            }
        });
    }
}

/// Says why the stage cannot show the event that a link names.
fn missing_event_notice(log: &[Event], seq: u64) -> Option<Notice> {
    let (title, detail) = if (1..in_force(log).first()?.seq).contains(&seq) {
        (
            "This link is older than the run’s last Undo",
            "Undo replayed the remaining moves, so the stage shows them from the beginning.",
        )
    } else if seq > log.last()?.seq {
        ("This run has no such event", "The stage shows its last one. Check the number after “at=” in the link.")
    } else {
        return None;
    };
    Some(Notice { title: title.to_owned(), detail: detail.to_owned() })
}

fn events_after(id: &str, after: u64) -> impl Future<Output = Result<Vec<Event>, Notice>> + use<> {
    let path = format!("/api/runs/{id}/log?after={after}&limit={EVENTS_PER_REQUEST}&packed=true");
    let answer = http::get_ahead(&path);
    async { unpack_events(&answer.await?).map_err(|_| ViewState::unreadable_log()) }
}
