//! Handlers of the main pages. They load the data and choose the status. `app` renders the HTML.

use app::data::{ComparedRun, Heading, MovesPage, PageProblem, RunPage};
use app::stage::Stage;
use app::{Page, document};
use axum::extract::{Path, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{MethodRouter, get};
use axum::{Form, Router};
use locks::action::Action;
use locks::event::Whose;
use locks::setup::{Gated, Setup};
use serde::Deserialize;

use super::App;
use super::headers::PAGE_POLICY;
use super::learner::Learner;
use super::live::only_in_files;
use super::problem::ApiError;
use super::runs::readable;
use crate::run::decisions;
use crate::run::log::Log;

/// The lease of a step-by-step session. It is long, because learners think before each step.
const STEPPING_LEASE_MS: u64 = 600_000;

/// The store timeout of a step-by-step session. It is long, so that a slow store does not change the result.
const STEPPING_TIMEOUT_MS: u64 = 2_000;

pub fn router() -> Router<App> {
    Router::new()
        .route("/", get(async || show(Page::Start)))
        .route("/lab", get(lab).post(change_session))
        .route("/lab/moves", get(moves).post(play_moves))
        .route("/runs", get(runs))
        .route("/runs/compare", get(compare))
        .route("/runs/{id}", get(run))
}

/// Returns the handler that renders the 404 page.
pub fn fallback(app: &App) -> MethodRouter {
    get(async || answer(StatusCode::NOT_FOUND, Page::Missing)).with_state(app.clone())
}

/// Show the learner's live session, and start one if there is none.
async fn lab(State(app): State<App>, learner: Learner) -> Response {
    match app.sessions.open(&learner.0).await {
        Ok(live) => {
            let mut page = opened(live.id().to_owned(), &live.log(), true);
            if let Some(left) = app.sessions.take_suspended(&learner.0) {
                page.heading = Heading::NewLab { previous_run: left };
            }
            show(Page::Run(Box::new(page)))
        }
        Err(error) => problem(error.into()),
    }
}

#[derive(Deserialize)]
struct SessionForm {
    /// Whether the session runs step by step, with every replica waiting at each gate.
    gated: bool,
}

/// Switch between a session that runs continuously and one that the learner steps through. The new session keeps
/// strategy, guard, handler and sink. The old session is saved as a run.
async fn change_session(State(app): State<App>, learner: Learner, Form(form): Form<SessionForm>) -> Response {
    // Use a separate task, so that the old session is closed completely even if the client disconnects.
    let change = tokio::spawn(async move { set_gated(&app, &learner, form.gated).await });
    match change.await.map_err(ApiError::lab) {
        Ok(Ok(())) => Redirect::to("/lab").into_response(),
        Ok(Err(error)) | Err(error) => problem(error),
    }
}

async fn set_gated(app: &App, learner: &Learner, gated: bool) -> Result<(), ApiError> {
    let mut setup = Setup::live();
    if let Some(live) = app.sessions.find(&learner.0, None) {
        let now = live.setup();
        if (now.gated != Gated::No) == gated {
            return Ok(());
        }
        live.close().await;
        let Setup { strategy, guard, handler, sink, .. } = now;
        setup = Setup { strategy, guard, handler, sink, ..setup };
    }
    if gated {
        setup = Setup { gated: Gated::Yes(Vec::new()), cron: false, lease_ms: STEPPING_LEASE_MS, ..setup };
        setup.store_timeout_ms = STEPPING_TIMEOUT_MS;
        setup.node_timeout_ms = STEPPING_TIMEOUT_MS;
    }
    app.sessions.open_with(&learner.0, setup).await?;
    Ok(())
}

/// The set-up and moves of a step-by-step session, as encoded in a URL.
#[derive(Deserialize)]
struct Moves {
    /// The set-up in the syntax of scenario files.
    #[serde(default)]
    setup: String,
    #[serde(rename = "do", default)]
    moves: String,
}

impl Moves {
    fn read(&self) -> Result<(Setup, Vec<Action>), ApiError> {
        let (setup, actions) = decisions::parse_address(&self.setup, &self.moves).map_err(ApiError::Bad)?;
        match actions.iter().find_map(only_in_files) {
            Some(why) => Err(ApiError::Bad(why.to_owned())),
            None => Ok((setup, actions)),
        }
    }
}

/// Shows a confirmation page that lists the moves, because replaying them ends the learner's current session.
async fn moves(Query(query): Query<Moves>) -> Response {
    match query.read() {
        Ok((_, actions)) => {
            let lines = actions.iter().map(decisions::short_form).collect();
            show(Page::Moves(MovesPage { setup: query.setup, moves: query.moves, lines }))
        }
        Err(error) => problem(error),
    }
}

/// Replays the moves in a new live session. The learner's previous session is saved as a run.
async fn play_moves(State(app): State<App>, learner: Learner, Form(form): Form<Moves>) -> Response {
    let (setup, actions) = match form.read() {
        Ok(read) => read,
        Err(error) => return problem(error),
    };
    // Use a separate task, so that the old session is closed completely and the new one opened even if the client
    // disconnects.
    let change = tokio::spawn(async move {
        if let Some(live) = app.sessions.find(&learner.0, None) {
            live.close().await;
        }
        let live = app.sessions.open_with(&learner.0, setup).await?;
        tokio::spawn(async move { live.play_moves(actions).await });
        Ok::<(), ApiError>(())
    });
    match change.await.map_err(ApiError::lab) {
        Ok(Ok(())) => Redirect::to("/lab").into_response(),
        Ok(Err(error)) | Err(error) => problem(error),
    }
}

async fn run(State(app): State<App>, Path(id): Path<String>, learner: Learner) -> Response {
    match app.sessions.get(&id) {
        Some(live) if live.owner() == learner.0 => show(run_page(id, &live.log(), true)),
        Some(_) => problem(ApiError::LiveElsewhere),
        None => match app.run_store.log(&id).await {
            Ok(log) => show(run_page(id, &log, false)),
            Err(error) => problem(error.into()),
        },
    }
}

/// Compares two runs. If the URL names only one run, shows a list from which to pick the second.
async fn compare(State(app): State<App>, Query(query): Query<Vec<(String, String)>>, learner: Learner) -> Response {
    let ids: Vec<String> = query.into_iter().filter(|(name, _)| name == "run").map(|(_, id)| id).collect();
    let shown = async {
        match ids.as_slice() {
            [one] => {
                let others = app.run_store.list(&learner.0).await?;
                Ok(Page::CompareWith(Box::new(compared(&app, one, &learner).await?), others))
            }
            [a, b] => {
                let runs = [compared(&app, a, &learner).await?, compared(&app, b, &learner).await?];
                Ok(Page::Compare(Box::new(runs)))
            }
            _ => Err(ApiError::Bad(format!("Select exactly two runs to compare. You selected {}.", ids.len()))),
        }
    };
    shown.await.map_or_else(problem, show)
}

async fn compared(app: &App, id: &str, learner: &Learner) -> Result<ComparedRun, ApiError> {
    let log = readable(app, id, learner).await?;
    let stage = Stage::of(log.after(0).iter().map(|event| &**event));
    Ok(ComparedRun { id: id.to_owned(), stage })
}

async fn runs(State(app): State<App>, learner: Learner) -> Response {
    match app.run_store.list(&learner.0).await {
        Ok(runs) => show(Page::Runs(runs)),
        Err(error) => problem(error.into()),
    }
}

pub(super) fn show(page: Page) -> Response {
    answer(StatusCode::OK, page)
}

fn answer(status: StatusCode, page: Page) -> Response {
    (status, [(header::CONTENT_SECURITY_POLICY, PAGE_POLICY)], Html(document(page))).into_response()
}

fn run_page(id: String, log: &Log, owner: bool) -> Page {
    Page::Run(Box::new(opened(id, log, owner)))
}

fn opened(id: String, log: &Log, owner: bool) -> RunPage {
    let events = log.after(0);
    let events = events.iter().map(|event| &**event);
    RunPage::new(id, events, !log.is_ended(), owner)
}

/// Show an error as a page.
pub(super) fn problem(error: ApiError) -> Response {
    let (status, title, whose) = error.parts();
    error.log("a page could not be loaded");
    refused(status, title, error.to_string(), whose)
}

pub(super) fn refused(status: StatusCode, title: &str, detail: String, whose: Whose) -> Response {
    answer(status, Page::Problem(PageProblem { title: title.to_owned(), detail, whose }))
}
