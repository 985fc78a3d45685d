//! Handlers of the main pages. They load the data and choose the status. `app` renders the HTML.

use std::sync::Arc;

use app::run::data::{ComparedRun, QueuePage, RunPage};
use app::run::state::RunProjection;
use app::ui::problem::PageProblem;
use app::{Page, document};
use axum::extract::{Path, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{Html, IntoResponse, Redirect, Response};
use axum::routing::{MethodRouter, get, post};
use axum::{Json, Router};
use domain::event::{Blame, CloseReason, Event, Kind};

use super::App;
use super::headers::page_policy;
use super::learner::Learner;
use super::live::owned_session;
use super::problem::ApiError;
use super::runs::{check_owner, is_owner, named_events, quick_compression};
use crate::live::OpenError;

pub fn router() -> Router<App> {
    Router::new()
        .route("/", get(async || show(Page::Start)))
        .route("/own-lock", get(async || show(Page::OwnLock)))
        .route("/runs", get(runs))
        .route("/runs/compare", get(compare))
        .route("/runs/{id}", get(run).layer(quick_compression()))
        .route("/runs/{id}/end", post(end_run))
        .route("/api/lab/line", post(wait_in_queue))
}

/// The routes that wait until a lab has started.
pub fn lab_start_router() -> Router<App> {
    Router::new().route("/runs/{id}/latest", get(latest))
}

/// Returns the handler that renders the 404 page.
pub fn fallback(app: &App) -> MethodRouter {
    get(async || render_with_status(StatusCode::NOT_FOUND, Page::Missing)).with_state(app.clone())
}

/// Responds when a live session could not be opened. If the session limit is reached, shows a waiting page that retries
/// once a session is available. Otherwise shows the error.
pub(super) fn not_opened(app: &App, error: OpenError, path: &str, fields: &[(&str, &str)]) -> Response {
    let OpenError::InLine { position } = error else { return problem(error.into()) };
    let fields = fields.iter().map(|&(name, value)| (name.to_owned(), value.to_owned())).collect();
    show(Page::Queue(QueuePage { position, labs: app.sessions.labs(), path: path.to_owned(), fields }))
}

async fn wait_in_queue(State(app): State<App>, learner: Learner) -> Json<usize> {
    Json(app.sessions.wait_in_queue(&learner.0))
}

async fn run(State(app): State<App>, Path(id): Path<String>, learner: Learner) -> PageResult {
    app.sessions.keep_link(&id);
    let mut page = run_page(&app, id, &learner).await?;
    page.has_successor = !page.owner && app.sessions.successor(&page.id).is_some();
    Ok(show_run(page))
}

/// Without `no-store`, the browser's Back button would show a live run that has since been replaced.
pub(super) fn show_run(page: Box<RunPage>) -> Response {
    let caching = page.live.then_some([(header::CACHE_CONTROL, "no-store")]);
    (caching, show(Page::Run(page))).into_response()
}

async fn latest(State(app): State<App>, Path(id): Path<String>) -> Response {
    match app.sessions.wait_for_successor(&id).await {
        Some(live) => Redirect::to(&format!("/runs/{}", live.id())).into_response(),
        None => {
            let detail =
                "Its owner has ended it, or has left the lab. Try again when they are back, or ask for a new link.";
            refused(StatusCode::NOT_FOUND, "No live run continues this one", detail.to_owned(), Blame::Yours)
        }
    }
}

/// Ends the learner's live session, which makes room for another learner, and shows the stored run.
async fn end_run(State(app): State<App>, Path(id): Path<String>, learner: Learner) -> PageResult {
    check_owner(&app, &id, &learner).await?;
    if let Ok(live) = owned_session(&app, &id, &learner) {
        if live.tag().is_none() {
            app.sessions.forget_links(&learner.0);
        }
        // Use a separate task, so that the run is stored even if the client disconnects.
        tokio::spawn(async move { live.suspend(CloseReason::EndedByOwner).await }).await.map_err(ApiError::lab)?;
    }
    Ok(Redirect::to(&format!("/runs/{id}")).into_response())
}

/// Compares two runs. If the URL names only one run, shows a list from which to pick the second.
async fn compare(State(app): State<App>, Query(query): Query<Vec<(String, String)>>, learner: Learner) -> PageResult {
    let ids: Vec<String> = query.into_iter().filter(|(name, _)| name == "run").map(|(_, id)| id).collect();
    match ids.as_slice() {
        [only_id] => {
            let others = app.archive.list(&learner.0).await?;
            Ok(show(Page::CompareWith(Box::new(load_compared_run(&app, only_id).await?), others)))
        }
        [a, b] => {
            let runs = [load_compared_run(&app, a).await?, load_compared_run(&app, b).await?];
            Ok(show(Page::Compare(Box::new(runs))))
        }
        _ => Err(ApiError::Bad(format!("Select exactly two runs to compare. You selected {}.", ids.len())).into()),
    }
}

async fn load_compared_run(app: &App, id: &str) -> Result<ComparedRun, ApiError> {
    let events = named_events(app, id).await?;
    let id = id.to_owned();
    let read = move || {
        let outcome = crate::control::verdict::StoredVerdict::of(&events).outcome;
        let log: Vec<Event> = events.into_iter().map(Arc::unwrap_or_clone).collect();
        let mut run = ComparedRun::new(id, &log, outcome);
        name_after_faults(&mut run.state);
        run
    };
    tokio::task::spawn_blocking(read).await.map_err(ApiError::lab)
}

/// Gives an untitled lab run the title that it has in the list of runs.
fn name_after_faults(state: &mut RunProjection) {
    if state.title == engine::run::script::UNTITLED {
        state.title = state.whole_verdict().disturbances_in_words();
    }
}

async fn runs(State(app): State<App>, learner: Learner) -> PageResult {
    Ok(show(Page::Runs(app.archive.list(&learner.0).await?)))
}

pub(super) fn show(page: Page) -> Response {
    render_with_status(StatusCode::OK, page)
}

fn render_with_status(status: StatusCode, page: Page) -> Response {
    let reload_port = crate::cargo_leptos::reload_port();
    let policy = [(header::CONTENT_SECURITY_POLICY, page_policy(reload_port))];
    (status, policy, Html(document(page, reload_port))).into_response()
}

pub(super) async fn run_page(app: &App, id: String, learner: &Learner) -> Result<Box<RunPage>, ApiError> {
    let (events, owner) = (named_events(app, &id).await?, is_owner(app, &id, learner).await?);
    let is_live = !events.last().is_some_and(|event| matches!(event.kind, Kind::Ended { .. }));
    let lab = app.lab.clone();
    let page = move || {
        let log: Vec<Event> = events.iter().map(|event| Event::clone(event)).collect();
        let mut page = RunPage::new(id, &log, is_live, owner);
        if is_live {
            page.lacks = lab.missing_capabilities();
        } else {
            name_after_faults(&mut page.state);
        }
        Box::new(page)
    };
    tokio::task::spawn_blocking(page).await.map_err(ApiError::lab)
}

/// What the handler of a page returns.
pub(super) type PageResult = Result<Response, PageError>;

/// An error that is shown as a page, and not as JSON.
pub(super) struct PageError(ApiError);

impl<E: Into<ApiError>> From<E> for PageError {
    fn from(error: E) -> Self {
        PageError(error.into())
    }
}

impl IntoResponse for PageError {
    fn into_response(self) -> Response {
        problem(self.0)
    }
}

/// Show an error as a page.
pub(super) fn problem(error: ApiError) -> Response {
    let (status, title, whose) = error.parts();
    error.log("a page could not be loaded");
    refused(status, title, error.to_string(), whose)
}

pub(super) fn refused(status: StatusCode, title: &str, detail: String, whose: Blame) -> Response {
    render_with_status(status, Page::Problem(PageProblem { title: title.to_owned(), detail, whose }))
}
