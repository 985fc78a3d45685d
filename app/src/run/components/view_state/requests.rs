//! Loads the log, and sends the learner's moves. Loading, starting again and Undo replace what the page knows, so
//! later clicks wait for them in order. Only a failed Undo drops clicks, and none reaches a run that it was not meant for.

use std::collections::VecDeque;

use domain::action::Action;
use domain::event::Event;
use domain::lack::Lack;
use domain::packed::unpack_events;
use domain::setup::Setup;
use leptos::prelude::*;
use leptos::task::spawn_local;
use serde_json::{Value, json};

use super::{Notice, Stream, ViewState};
use crate::run::puzzle::Click;
use crate::run::state::history::History;
use crate::run::state::menu::Start;
use crate::run::state::{RunState, controls};
use crate::theatre::player::Pace;
use crate::ui::client::http::{self, Body};
use crate::ui::client::query_parameter;

/// The most events that the server sends in one answer.
const EVENTS_PER_REQUEST: usize = 5000;

#[derive(Clone)]
pub(super) enum Request {
    Load,
    Start(Box<Start>),
    Undo,
    /// A route of the run, and the body to post.
    Move(&'static str, Value),
}

pub(super) fn chosen_setup(run: &RunState, requests: &VecDeque<Request>) -> Setup {
    let mut setup = Setup { replicas: run.replicas.keys().cloned().collect(), ..run.setup.clone() };
    for request in requests {
        if let Request::Start(start) = request {
            start.preview(&mut setup);
        }
    }
    setup
}

impl ViewState {
    pub(crate) fn load(self) {
        self.request(Request::Load);
    }

    pub(crate) fn start(self, start: Start) {
        self.request(Request::Start(Box::new(start)));
    }

    pub(crate) fn lack_of(self, start: &Start) -> Option<Lack> {
        start.lack(&self.setup.read(), &self.lacks.read_value())
    }

    pub(crate) fn undo(self) {
        if self.moves.read_untracked().moves > 0 {
            self.moves.write().moves -= 1;
            self.request(Request::Undo);
            self.show_undos();
        }
    }

    /// Shows where the Undos at the head of the queue will lead.
    fn show_undos(self) {
        let count =
            self.requests.read_untracked().iter().take_while(|request| matches!(request, Request::Undo)).count();
        self.show_before(count);
    }

    /// Send an action to the run. Its results arrive on the event stream. A refusal is shown as a notice.
    pub(crate) fn act(self, action: Value) {
        self.why_not.set(None);
        if let Some(rules) = self.rules {
            rules.make_move.run(Click::Act(action));
        } else if self.owner {
            self.request(Request::Move("actions", action));
        }
    }

    pub(crate) fn make(self, action: &Action) {
        self.act(controls::request(action));
    }

    /// Posts to a route that acts on the job on the stage.
    pub(crate) fn act_on_job(self, route: &'static str) {
        self.request(Request::Move(route, json!({ "schedule": self.schedule.get_untracked() })));
    }

    pub(crate) fn next_tick(self) {
        self.act(json!({ "fire": { "schedule": self.schedule.get_untracked() } }));
    }

    pub(crate) fn is_busy(self) -> bool {
        !self.requests.read().is_empty()
    }

    pub(crate) fn is_starting(self) -> bool {
        matches!(self.requests.read().front(), Some(Request::Start(_)))
    }

    /// What the learner is waiting for.
    pub(crate) fn busy_text(self) -> Option<&'static str> {
        let requests = self.requests.read();
        let has_move = requests.iter().any(|request| matches!(request, Request::Move(..)));
        match requests.front()? {
            Request::Start(_) => Some("Starting the replicas …"),
            Request::Undo => has_move.then_some("Your move waits until the stores have gone back too …"),
            Request::Load | Request::Move(..) => None,
        }
    }

    fn request(self, request: Request) {
        let is_idle = self.requests.read_untracked().is_empty();
        self.notice.set(None);
        self.why_not.set(None);
        if is_idle && matches!(request, Request::Move(..)) {
            return spawn_local(self.send(request));
        }
        self.requests.write().push_back(request);
        if is_idle {
            spawn_local(async move {
                while let Some(request) = self.requests.with_untracked(|requests| requests.front().cloned()) {
                    let is_undo = matches!(request, Request::Undo);
                    self.send(request).await;
                    self.requests.write().pop_front();
                    if is_undo {
                        self.show_undos();
                        self.count_moves();
                    }
                }
            });
        }
    }

    async fn send(self, request: Request) {
        let result = match request {
            Request::Load => self.catch_up().await.map(|()| self.open()),
            Request::Start(start) => self.start_again(&start).await,
            Request::Undo => self.take_back().await,
            Request::Move(route, body) => {
                self.follow();
                let run = self.id.get_untracked();
                let sent = http::send("POST", &self.api(route), Body::Json(&body.to_string())).await.map(drop);
                // A new start breaks off the move, and that is what the learner asked for.
                let is_replaced = untrack(|| self.is_starting() || self.id.get() != run);
                if is_replaced { Ok(()) } else { sent }
            }
        };
        if let Err(notice) = result {
            self.notice.set(Some(notice));
        }
        self.count_moves();
    }

    /// Goes to the moment that the page's address names.
    fn open(self) {
        self.project(self.focus.get_untracked());
        self.player.jump(usize::MAX);
        let is_known = |name: &String| self.peek(|run| run.catalog.iter().any(|job| job.name == *name));
        if let Some(job) = query_parameter("schedule").filter(is_known) {
            self.show_job(&job);
        }
        let breach = self.subject.read_value().first_breach().map(|breach| breach.seq);
        if let Some(seq) = query_parameter("at").and_then(|seq| seq.parse().ok()).or(breach) {
            self.seek(seq);
        } else if query_parameter("play").is_some() {
            self.player.rewind(Pace::Reading);
        }
    }

    async fn take_back(self) -> Result<(), Notice> {
        let undone = http::send("POST", &self.api("back"), Body::Empty).await;
        if undone.is_err() {
            // Later clicks were meant for a position that has not come about.
            self.requests.write().truncate(1);
        }
        undone.and(self.catch_up().await)
    }

    async fn start_again(self, start: &Start) -> Result<(), Notice> {
        let answer: Value = http::json("POST", "/api/lab/start", Body::Json(&json!(start).to_string())).await?;
        let id = answer["run"].as_str().unwrap_or_default();
        self.replace_run(id, events_after(id, 0).await?);
        if matches!(start, Start::Incident(_)) {
            self.player.rewind(Pace::Quick);
        }
        // The address may name the previous run, or one of its events.
        _ = window()
            .history()
            .and_then(|history| history.replace_state_with_url(&wasm_bindgen::JsValue::NULL, "", Some("/lab")));
        Ok(())
    }

    /// Shows the present of another run.
    pub(crate) fn replace_run(self, id: &str, events: Vec<Event>) {
        self.id.set(id.to_owned());
        self.live.set(RunState::default());
        self.history.set_value(History::default());
        self.filmed_seq.set_value(0);
        self.moves.write().moves = 0;
        self.stream.set(Stream::Open);
        self.log_complete.set(true);
        self.extend(events);
        self.title.set(self.peek(|run| run.title.clone()));
        self.follow();
    }

    pub(crate) fn unreadable_log() -> Notice {
        Notice {
            title: "The log cannot be read".to_owned(),
            detail: "This page may come from an older version of the server. Reload the page.".to_owned(),
        }
    }

    /// Fetches the events that the page does not have yet. The next batch is on its way while one is folded.
    async fn catch_up(self) -> Result<(), Notice> {
        let id = self.id.get_untracked();
        let mut next = Some(events_after(&id, self.history.with_value(History::len)));
        while let Some(batch) = next {
            let events = batch.await?;
            next = events.get(EVENTS_PER_REQUEST - 1).map(|last| events_after(&id, last.seq));
            self.extend(events);
        }
        self.log_complete.set(true);
        Ok(())
    }

    /// Asks the server which moves can be undone, because the log does not say that.
    pub(crate) fn count_moves(self) {
        if !self.owner || !self.is_by_hand.get_untracked() {
            return;
        }
        let moment = move || (self.id.get_untracked(), self.peek(|run| run.steps));
        let is_undoing = move || self.requests.read_untracked().iter().any(|request| matches!(request, Request::Undo));
        let asked_at = moment();
        spawn_local(async move {
            // A failure needs no notice: the event stream reports a lost connection.
            let answer = http::json::<Option<_>>("GET", &self.api("moves"), Body::Empty).await;
            if let Some(moves) = answer.ok().filter(|_| moment() == asked_at && !is_undoing()) {
                self.moves.set(moves.unwrap_or_default());
            }
        });
    }
}

fn events_after(id: &str, after: u64) -> impl Future<Output = Result<Vec<Event>, Notice>> + use<> {
    let path = format!("/api/runs/{id}/log?after={after}&limit={EVENTS_PER_REQUEST}&packed=true");
    let answer = http::get_ahead(&path);
    async { unpack_events(&answer.await?).map_err(|_| ViewState::unreadable_log()) }
}
