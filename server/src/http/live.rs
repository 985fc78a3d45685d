//! Handlers that control a live session. Only the learner who opened the session may call them.

use std::sync::Arc;
use std::time::Instant;

use axum::Json;
use axum::Router;
use axum::extract::{Path, Query, State};
use axum::http::StatusCode;
use axum::routing::post;
use domain::action::{Action, Advance};
use domain::event::Blame;
use domain::situation::Obstacle;
use engine::run::ActionError;
use serde::Deserialize;
use serde_json::{Value, json};

use super::App;
use super::learner::Learner;
use super::problem::ApiError;
use super::rate::rate_limited;
use crate::live::{LiveSession, MoveSummary, OpenError, StartRequest};

/// The rate limit for the actions of one learner.
const REQUESTS_PER_SECOND: u64 = 20;
const RATE_LIMIT_BURST: u32 = 60;
/// The rate limit for new runs. Each of them starts stores and replicas.
const START_BURST: u32 = 20;
const START_INTERVAL_MS: u64 = 500;

/// The longest timeout (`limit_ms`) that an action may ask for. The action must end before the HTTP request times out.
const MAX_LIMIT_MS: u64 = 25_000;

pub fn router() -> Router<App> {
    let routes = Router::new()
        .route("/api/runs/{id}/actions", post(act))
        .route("/api/runs/{id}/back", post(undo))
        .route("/api/runs/{id}/pause-holder", post(pause_holder))
        .route("/api/runs/{id}/fire-again", post(fire_again));

    rate_limited(routes, RATE_LIMIT_BURST, 1000 / REQUESTS_PER_SECOND)
}

pub fn lab_start_router() -> Router<App> {
    rate_limited(Router::new().route("/api/lab/start", post(start)), START_BURST, START_INTERVAL_MS)
}

/// Starts the learner's lab again, and responds with the id of the new run.
async fn start(
    State(app): State<App>,
    learner: Learner,
    Json(start): Json<StartRequest>,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let live = app.sessions.start(&learner.0, start).await?;
    Ok((StatusCode::CREATED, Json(json!({ "run": live.id() }))))
}

/// Runs one action in a live session. Responds after the action completes, with its step number in the scenario.
async fn act(
    State(app): State<App>,
    Path(id): Path<String>,
    learner: Learner,
    Json(body): Json<Value>,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let live = controllable_session(&app, &id, &learner)?;

    let action = scenario::action::read_json(&body).map_err(|problem| ApiError::Bad(problem.to_string()))?;
    if let Some(why) = why_only_in_files(&action) {
        return Err(ApiError::Bad(why.to_owned()));
    }

    // Act in a separate task, so that the action is completed even if the client disconnects.
    let acting = tokio::spawn(async move { live.act(action).await });
    let step = acting.await.map_err(ApiError::lab)??;

    Ok((StatusCode::ACCEPTED, Json(json!({ "step": step }))))
}

pub(super) fn owned_session(app: &App, id: &str, learner: &Learner) -> Result<Arc<LiveSession>, ApiError> {
    let live = app.sessions.get(id).ok_or(ApiError::NotFound("live session"))?;
    if live.owner() != learner.0 {
        return Err(ApiError::NotYours);
    }
    Ok(live)
}

/// Like [`owned_session`], but refuses a puzzle's session, because its rules allow only some moves.
fn controllable_session(app: &App, id: &str, learner: &Learner) -> Result<Arc<LiveSession>, ApiError> {
    let live = owned_session(app, id, learner)?;
    if course::lesson::puzzle::is_tag(live.tag()) {
        return Err(ApiError::Conflict(
            "This run belongs to a puzzle. Make your moves on the puzzle’s page.".to_owned(),
        ));
    }
    Ok(live)
}

#[derive(Deserialize)]
struct PauseHolder {
    schedule: String,
    /// `None`: until the learner resumes it.
    seconds: Option<u64>,
}

/// Pauses the current lock holder, and responds with that replica's name.
async fn pause_holder(
    State(app): State<App>,
    Path(id): Path<String>,
    learner: Learner,
    Json(body): Json<PauseHolder>,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let live = controllable_session(&app, &id, &learner)?;

    let pausing = tokio::spawn(async move { live.pause_holder(&body.schedule, body.seconds).await });
    let replica = pausing.await.map_err(ApiError::lab)??;

    Ok((StatusCode::ACCEPTED, Json(json!({ "replica": replica }))))
}

#[derive(Deserialize)]
struct FireAgain {
    schedule: String,
}

async fn fire_again(
    State(app): State<App>,
    Path(id): Path<String>,
    learner: Learner,
    Json(body): Json<FireAgain>,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let live = controllable_session(&app, &id, &learner)?;

    let firing = tokio::spawn(async move { live.fire_again(&body.schedule).await });
    let slot = firing.await.map_err(ApiError::lab)??;

    Ok((StatusCode::ACCEPTED, Json(json!({ "fire_ms": slot.fire_ms }))))
}

#[derive(Deserialize)]
struct UndoQuery {
    /// How many moves to undo. `None`: one.
    count: Option<usize>,
}

/// Undoes the learner's last moves in a step-by-step session, and waits until the previous state is restored. The
/// response has the earliest undone move, the number of remaining moves, the elapsed time, and the last event.
async fn undo(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(UndoQuery { count }): Query<UndoQuery>,
    learner: Learner,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let live = controllable_session(&app, &id, &learner)?;

    let began = Instant::now();
    let log = live.log();
    let undoing = tokio::spawn(async move { live.undo_actions(count.unwrap_or(1)).await });
    let MoveSummary { count: left, taken_back, inexact, .. } = undoing.await.map_err(ApiError::lab)??;

    let took_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
    let warning = inexact.map(|why| why.warning());
    tracing::debug!(took_ms, left, "a decision was undone");

    let answer =
        json!({ "taken_back": taken_back, "left": left, "took_ms": took_ms, "seq": log.newest(), "warning": warning });
    Ok((StatusCode::ACCEPTED, Json(answer)))
}

/// Why an action is not allowed in a live session, or `None` if it is allowed.
pub(super) fn why_only_in_files(action: &Action) -> Option<&'static str> {
    match action {
        Action::Sql(_) | Action::Redis { .. } => Some("SQL and Redis commands are only allowed in scenario files."),
        Action::Advance(Advance { limit_ms, .. }) | Action::Chaos { limit_ms, .. } if *limit_ms > MAX_LIMIT_MS => {
            Some("An action in a live session may wait at most 25 s. Use a `limit_ms` of 25000 or less.")
        }
        Action::Drain(drain) if drain.grace_ms > MAX_LIMIT_MS => {
            Some("An action in a live session may wait at most 25 s. Use a `grace_ms` of 25000 or less.")
        }
        Action::Role(_) => {
            Some("`role` is only allowed in scenario files. In a live session, select a replica by its name instead.")
        }
        Action::Call(_) => Some("`call` is only allowed in scenario files. In a live session, fire a tick instead."),
        Action::Wait(_) => {
            Some("`wait` is only allowed in scenario files. A live session records the time between actions by itself.")
        }
        _ => None,
    }
}

impl From<ActionError> for ApiError {
    fn from(error: ActionError) -> Self {
        match &error {
            ActionError::BadValue(_)
            | ActionError::Impossible(Obstacle::NoGates)
            | ActionError::NoSchedule { .. }
            | ActionError::NotSupported { .. }
            | ActionError::NotApplicable(_) => ApiError::Bad(error.to_string()),
            // Pass this error on to the learner, because its message explains how to recover from the crash.
            ActionError::StoreCrashed { .. } => ApiError::Conflict(error.to_string()),
            _ if error.whose() == Blame::Lab => ApiError::lab(error),
            _ => ApiError::Conflict(error.to_string()),
        }
    }
}

impl From<OpenError> for ApiError {
    fn from(error: OpenError) -> Self {
        match error {
            OpenError::Full(_) | OpenError::InLine { .. } => ApiError::Full(error.to_string()),
            OpenError::Bad(why) => ApiError::Bad(why),
            OpenError::Lacking(why) => ApiError::Conflict(format!("{why}.")),
            OpenError::Lab(_) => ApiError::lab(error),
        }
    }
}
