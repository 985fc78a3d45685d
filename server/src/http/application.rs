//! Handlers for the page of the application that `aegis serve --app` names, and for those of the gallery.
//!
//! | route | purpose |
//! |---|---|
//! | `GET /app` | the page; without `--app`, it says how to get there |
//! | `POST /app` | runs the fault that the field `fault` names, or all if it is missing |
//! | `GET /api/app` | the page's data |
//! | `GET /systems?cell=` | the gallery's recorded results, and other real systems |
//! | `GET /systems/{name}/{fault}?tick=&at=` | redirects to a recorded run of the gallery or of a recipe |
//! | `GET /api/systems/{name}/{fault}/timeline` | the timeline of such a run |

use std::sync::Arc;

use app::Page;
use app::application::ApplicationPage;
use app::lesson::pages::{LessonPage, systems};
use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use axum::{Form, Json, Router};
use domain::application::Trial;
use domain::event::{Event, Kind};
use film::timeline::Timeline;
use serde::Deserialize;

use super::App;
use super::learner::Learner;
use super::pages::{PageResult, show};
use super::problem::ApiError;
use crate::application::recorded;

const NO_APPLICATION: ApiError = ApiError::NotFound("application");

pub fn router() -> Router<App> {
    Router::new()
        .route("/app", get(page).post(submit_form))
        .route("/api/app", get(data))
        .route("/systems", get(gallery))
        .route("/systems/{name}/{fault}", get(recorded_run))
        .route("/api/systems/{name}/{fault}/timeline", get(timeline))
}

#[derive(Deserialize)]
struct GalleryQuery {
    cell: Option<String>,
}

async fn gallery(Query(selection): Query<GalleryQuery>) -> Response {
    let mut grid = systems::grid(&recorded::GALLERY_APPS, selection.cell.as_deref());
    let cell = grid.name(grid.selected).unwrap_or_default();
    if let Some(events) = cell.split_once('/').and_then(|(name, fault)| recorded_events(name, fault).ok()) {
        grid.timeline = crate::timeline::of_run(events).await.ok();
    }
    show(Page::Lesson(LessonPage::Systems(Box::new(grid))))
}

async fn timeline(Path((name, fault)): Path<(String, String)>) -> Result<Json<Timeline>, ApiError> {
    Ok(Json(crate::timeline::of_run(recorded_events(&name, &fault)?).await.map_err(ApiError::lab)?))
}

pub(super) fn recorded_events(name: &str, fault: &str) -> Result<Vec<Arc<Event>>, ApiError> {
    let packed = Trial::every().find(|trial| trial.name() == fault).and_then(|trial| recorded::packed_run(name, trial));
    recorded::unpack(packed.ok_or(ApiError::NotFound("run"))?).map_err(ApiError::lab)
}

#[derive(Deserialize)]
struct RunQuery {
    /// The planned time of the tick at which the run opens, instead of its worst.
    tick: Option<i64>,
    /// The event at which it opens.
    at: Option<u64>,
}

/// Redirects to the stored run. The run belongs to nobody, so no visitor can rename or delete it for the others.
async fn recorded_run(
    State(app): State<App>,
    Path((name, fault)): Path<(String, String)>,
    Query(query): Query<RunQuery>,
) -> PageResult {
    let events = recorded_events(&name, &fault)?;
    let is_requested_tick =
        |kind: &Kind| matches!(kind, Kind::SlotDue { slot, .. } if Some(slot.fire_ms) == query.tick);
    let tick_seq = events.iter().find(|event| is_requested_tick(&event.kind)).map(|event| event.seq);
    let at_parameter = query.at.or(tick_seq).map(|seq| format!("?at={seq}"));
    let id = app.archive.save(None, &events).await?;
    Ok(Redirect::to(&format!("/runs/{id}{}", at_parameter.unwrap_or_default())).into_response())
}

async fn page(State(app): State<App>) -> PageResult {
    Ok(show(Page::Application(results(app).await?)))
}

async fn results(app: App) -> Result<Option<ApplicationPage>, ApiError> {
    tokio::task::spawn_blocking(move || app.application.map(|table| table.page())).await.map_err(ApiError::lab)
}

async fn data(State(app): State<App>) -> Result<Json<ApplicationPage>, ApiError> {
    results(app).await?.map(Json).ok_or(NO_APPLICATION)
}

#[derive(Deserialize)]
struct RunForm {
    fault: Option<Trial>,
}

async fn submit_form(State(app): State<App>, learner: Learner, Form(form): Form<RunForm>) -> PageResult {
    let table = app.application.ok_or(NO_APPLICATION)?;
    let trials = form.fault.map_or(Trial::ALL.to_vec(), |trial| vec![trial]);
    table.start(&trials, learner.0).map_err(|busy| ApiError::Conflict(busy.to_string()))?;
    Ok(Redirect::to("/app").into_response())
}
