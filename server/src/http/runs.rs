//! Reads, names, exports, imports and deletes runs. Anyone who knows the 128-bit id of a run may read it, also while it
//! is live. Only its owner may change it.

use std::sync::{Arc, LazyLock};

use app::run::data::MAX_NAME_CHARS;
use app::run::data::MoveHistory;
use axum::Json;
use axum::Router;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, FromRequest, Path, Query, Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use axum::routing::{delete, get, post, put};
use domain::event::{EndReason, Event};
use engine::run::export::{Export, ImportError};
use engine::run::log::{Log, end_copy, new_run_id};
use engine::run::script;
use serde::Deserialize;
use serde_json::{Value, json};
use tower_http::compression::{CompressionLayer, CompressionLevel, Predicate};

use super::App;
use super::learner::Learner;
use super::problem::ApiError;
use crate::fair_queue::FairQueue;
use crate::live;

/// The maximum number of events in one response.
const MAX_EVENTS_PER_PAGE: usize = 5_000;
/// The maximum size of an imported file, in bytes. Exports of live sessions fit, because a session starts a new log
/// after about 50,000 events.
pub(super) const MAX_IMPORT_BYTES: usize = 64 * 1024 * 1024;
pub(super) const IMPORT_PATH: &str = "/api/runs/import";

/// Limits the number of concurrent imports. Further requests wait for a permit.
static IMPORT_QUEUE: LazyLock<FairQueue> = LazyLock::new(|| FairQueue::new(2));

pub fn router() -> Router<App> {
    Router::new()
        .route("/api/runs", get(list))
        .route("/api/runs/{id}", delete(delete_run))
        .route("/api/runs/{id}/log", get(log).layer(quick_compression()))
        .route("/api/runs/{id}/name", put(rename))
        .route("/api/runs/{id}/link", put(keep_link))
        .route("/api/runs/{id}/timeline", get(timeline))
        .route("/api/runs/{id}/moves", get(moves))
        .route("/api/runs/{id}/scenario", get(scenario))
        .route("/api/runs/{id}/export", get(export))
        .route(IMPORT_PATH, post(import).layer(DefaultBodyLimit::max(MAX_IMPORT_BYTES)))
}

/// For answers that grow with a run. At the usual level, compressing them takes longer than computing them.
pub(super) fn quick_compression() -> CompressionLayer<impl Predicate + Send + Sync> {
    super::compression(CompressionLevel::Fastest)
}

/// The log of a live or stored run.
async fn find_log(app: &App, id: &str) -> Result<Arc<Log>, ApiError> {
    match app.sessions.get(id) {
        Some(live) => Ok(live.log()),
        None => Ok(app.archive.log(id).await?),
    }
}

/// The events of a live or stored run. If the user has named the run, that name replaces the title in the events.
pub(super) async fn named_events(app: &App, id: &str) -> Result<Vec<Arc<Event>>, ApiError> {
    Ok(app.archive.named_events(id, &*find_log(app, id).await?).await?)
}

async fn timeline(State(app): State<App>, Path(id): Path<String>) -> Result<Json<film::timeline::Timeline>, ApiError> {
    Ok(Json(crate::timeline::of_run(find_log(&app, &id).await?.after(0)).await.map_err(ApiError::lab)?))
}

pub(super) async fn is_owner(app: &App, id: &str, learner: &Learner) -> Result<bool, ApiError> {
    Ok(owner(app, id).await?.as_ref() == Some(&learner.0))
}

pub(super) async fn check_owner(app: &App, id: &str, learner: &Learner) -> Result<(), ApiError> {
    match owner(app, id).await? {
        Some(owner) if owner == learner.0 => Ok(()),
        Some(_) => Err(ApiError::NotYours),
        None => Err(ApiError::NotFound("run")),
    }
}

async fn owner(app: &App, id: &str) -> Result<Option<String>, ApiError> {
    match app.sessions.get(id) {
        Some(live) => Ok(Some(live.owner().to_owned())),
        None => Ok(app.archive.owner(id).await?),
    }
}

async fn rename(
    State(app): State<App>,
    Path(id): Path<String>,
    learner: Learner,
    name: String,
) -> Result<StatusCode, ApiError> {
    check_owner(&app, &id, &learner).await?;
    let name = name.trim();
    if !(1..=MAX_NAME_CHARS).contains(&name.chars().count()) || name.contains(char::is_control) {
        return Err(ApiError::Bad(format!("A name must be one line of 1 to {MAX_NAME_CHARS} characters.")));
    }
    app.sessions.keep_link(&id);
    app.archive.rename(&id, name).await?;
    Ok(StatusCode::NO_CONTENT)
}

/// The page has offered the run's link for copying, so it must work even if nobody opens it before the run ends.
async fn keep_link(State(app): State<App>, Path(id): Path<String>) -> StatusCode {
    app.sessions.keep_link(&id);
    StatusCode::NO_CONTENT
}

async fn list(State(app): State<App>, learner: Learner) -> Result<Response, ApiError> {
    Ok(Json(app.archive.list(&learner.0).await?).into_response())
}

#[derive(Deserialize)]
struct LogQuery {
    #[serde(default)]
    after: u64,
    limit: Option<usize>,
    /// Respond in the binary format of `domain::packed` instead of JSON.
    #[serde(default)]
    packed: bool,
}

async fn log(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(page): Query<LogQuery>,
) -> Result<Response, ApiError> {
    let log = find_log(&app, &id).await?;
    let events = log.page(page.after, page.limit.unwrap_or(MAX_EVENTS_PER_PAGE).min(MAX_EVENTS_PER_PAGE));
    let events: Vec<&Event> = events.iter().map(Arc::as_ref).collect();
    Ok(if page.packed { domain::packed::pack_events(&events).into_response() } else { Json(events).into_response() })
}

/// Returns the undo history of a live run, or `null` if the run has ended.
async fn moves(State(app): State<App>, Path(id): Path<String>) -> Result<Json<Option<MoveHistory>>, ApiError> {
    find_log(&app, &id).await?;
    Ok(Json(move_history(&app, &id).await))
}

async fn move_history(app: &App, id: &str) -> Option<MoveHistory> {
    let live::MoveSummary { address, count, taken_back, inexact } = app.sessions.get(id)?.move_summary().await;
    let warning = inexact.map(|why| why.warning());
    let can_replay = super::moves::can_replay(&address);
    Some(MoveHistory { moves: count, address, can_replay, taken_back: taken_back.unwrap_or_default(), warning })
}

async fn scenario(State(app): State<App>, Path(id): Path<String>) -> Result<impl IntoResponse, ApiError> {
    let text = script::of_log(&named_events(&app, &id).await?).to_toml();
    Ok(([(header::CONTENT_TYPE, "text/plain; charset=utf-8")], text))
}

/// Exports a run as one JSON file. The file of a live run ends at the current event, and the run continues.
async fn export(State(app): State<App>, Path(id): Path<String>) -> Result<impl IntoResponse, ApiError> {
    let mut events = named_events(&app, &id).await?;
    end_copy(&mut events, EndReason::Closed);
    let json = Export::new(script::of_log(&events), events).to_json().map_err(ApiError::lab)?;
    let name = format!("attachment; filename=\"aegis-{}.json\"", id.get(..8).unwrap_or("run"));
    Ok(([(header::CONTENT_TYPE, "application/json".to_owned()), (header::CONTENT_DISPOSITION, name)], json))
}

/// Delete a stored run. A live run must end first.
async fn delete_run(State(app): State<App>, Path(id): Path<String>, learner: Learner) -> Result<StatusCode, ApiError> {
    check_owner(&app, &id, &learner).await?;
    if app.sessions.get(&id).is_some() {
        let why = "This run is still live. Press “End the run” in the lab, and then delete it.";
        return Err(ApiError::Conflict(why.to_owned()));
    }
    app.archive.delete(&learner.0, &id).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn invalid(error: ImportError) -> ApiError {
    ApiError::Bad(error.to_string())
}

async fn import(
    State(app): State<App>,
    learner: Learner,
    request: Request,
) -> Result<(StatusCode, Json<Value>), Response> {
    // Acquire the permit before reading the body, because the body may be large.
    let _permit = IMPORT_QUEUE.take(&learner.0).await;
    let body = Bytes::from_request(request, &app).await.map_err(IntoResponse::into_response)?;
    import_file(&app, &learner, body).await.map_err(IntoResponse::into_response)
}

async fn import_file(app: &App, learner: &Learner, body: Bytes) -> Result<(StatusCode, Json<Value>), ApiError> {
    let parsed = tokio::task::spawn_blocking(move || {
        let export = crate::upgrade::exported_run(&body).map_err(invalid)?;
        let scenario = export.scenario.clone();
        // Use a new id, because the id in the file may belong to another run, even to a live one.
        Ok::<_, ApiError>((scenario, export.with_run_id(new_run_id()).map_err(invalid)?))
    });
    let (scenario, events) = parsed.await.map_err(ApiError::lab)??;
    let id = app.archive.save_imported(&learner.0, &events).await?;
    app.tutor.imported(&learner.0, &scenario, &id, &events).await?;
    Ok((StatusCode::CREATED, Json(json!({ "run": id }))))
}
