//! Handlers of the lesson's finale. Below `/api`, each `GET` returns its page's data as JSON.
//!
//! | route | purpose |
//! |---|---|
//! | `GET /lesson/fix` | the switches and the six results; `?on=lock,retry` sets and frees the switches |
//! | `POST /lesson/fix` | `turn_on` or `turn_off` a switch, or `ask` for `hint`, `show`, `again` or the `next` goal |
//! | | `consider` a switch that asks first, or `answer` its question |
//! | `GET /lesson/fix/{night}?on=…` | one night on the stage |
//! | `GET`, `POST /lesson/fix/new-job` | the last job; the form has the fields of its story, and is answered after its runs |

use std::collections::BTreeMap;

use app::Page;
use app::lesson::finale::data::{FinaleMainPage, NewJobPage, NightPage};
use app::lesson::finale::{FinalePage, NEW_JOB_PATH, PATH};
use app::lesson::pages::{LessonPage, short_route};
use axum::extract::{Path, Query, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Form, Json, Router};
use course::lesson::finale::NIGHTS;
use serde::Deserialize;

use super::App;
use super::learner::Learner;
use super::lesson::{UNKNOWN_BUTTON, wants_json};
use super::pages::{problem, show};
use super::problem::ApiError;
use super::rate::rate_limited;
use crate::tutor::TutorError;
use crate::tutor::finale::FinaleRequest;

const RATE_LIMIT_BURST: u32 = 40;
const RATE_LIMIT_INTERVAL_MS: u64 = 100;

pub fn router() -> Router<App> {
    let changes = Router::new().route(PATH, post(submit_form)).route(NEW_JOB_PATH, post(try_new_job));
    Router::new()
        .route(PATH, get(main_page))
        .route(NEW_JOB_PATH, get(new_job))
        .route("/api/lesson/fix/new-job", get(new_job_data))
        .route("/lesson/fix/{night}", get(night))
        .route("/api/lesson/fix", get(main_page_data))
        .route("/api/lesson/fix/{night}", get(night_data))
        .merge(rate_limited(changes, RATE_LIMIT_BURST, RATE_LIMIT_INTERVAL_MS))
}

#[derive(Deserialize)]
struct FinaleQuery {
    on: Option<String>,
    route: Option<String>,
}

fn render_page(page: Result<FinalePage, ApiError>) -> Response {
    page.map_or_else(problem, |page| show(Page::Lesson(LessonPage::Finale(Box::new(page)))))
}

/// Leaves the setting out of the address, so that a reload does not undo later flips.
fn back_to_main_page(result: Result<(), TutorError>) -> Response {
    result.map_or_else(|error| problem(error.into()), |()| Redirect::to(PATH).into_response())
}

async fn main_page(app: State<App>, Query(query): Query<FinaleQuery>, learner: Learner) -> Response {
    if query.route.is_some_and(|route| route == "short")
        && let Err(error) = app.tutor.set_route_stop(&learner.0, Some(short_route::FINALE)).await
    {
        return problem(ApiError::lab(error));
    }
    match query.on {
        Some(on) => {
            back_to_main_page(async { app.finale.handle(&learner.0, FinaleRequest::Set(on.parse()?)).await }.await)
        }
        None => render_page(main_page_data(app, learner).await.map(|data| FinalePage::Main(data.0))),
    }
}

async fn main_page_data(State(app): State<App>, learner: Learner) -> Result<Json<FinaleMainPage>, ApiError> {
    Ok(Json(app.finale.page(&learner.0).await?))
}

async fn submit_form(
    app: State<App>,
    learner: Learner,
    headers: HeaderMap,
    Form(fields): Form<Vec<(String, String)>>,
) -> Response {
    let result = async { app.finale.handle(&learner.0, parse_request(&fields)?).await }.await;
    match result {
        _ if !wants_json(&headers) => back_to_main_page(result),
        Ok(()) => main_page_data(app, learner).await.into_response(),
        Err(error) => ApiError::from(error).into_response(),
    }
}

fn parse_request(fields: &[(String, String)]) -> Result<FinaleRequest, TutorError> {
    let unknown = || TutorError::Bad(UNKNOWN_BUTTON.to_owned());
    match fields.first().map(|(name, value)| (name.as_str(), value.as_str())) {
        Some(("turn_on", switch)) => Ok(FinaleRequest::TurnOn(switch.parse()?)),
        Some(("turn_off", switch)) => Ok(FinaleRequest::TurnOff(switch.parse()?)),
        Some(("consider", switch)) => Ok(FinaleRequest::Consider(switch.parse()?)),
        Some(("answer", answer)) => answer.parse().map(FinaleRequest::Answer).map_err(|_| unknown()),
        Some(("ask", "hint")) => Ok(FinaleRequest::Hint),
        Some(("ask", "show")) => Ok(FinaleRequest::ShowMe),
        Some(("ask", "next")) => Ok(FinaleRequest::NextGoal),
        Some(("ask", "again")) => Ok(FinaleRequest::RunAgain),
        _ => Err(unknown()),
    }
}

async fn new_job(app: State<App>, learner: Learner) -> Response {
    render_page(new_job_data(app, learner).await.map(|data| FinalePage::NewJob(data.0)))
}

async fn new_job_data(State(app): State<App>, learner: Learner) -> Result<Json<NewJobPage>, ApiError> {
    Ok(Json(app.finale.new_job(&learner.0).await?))
}

async fn try_new_job(
    app: State<App>,
    learner: Learner,
    headers: HeaderMap,
    Form(fields): Form<BTreeMap<String, String>>,
) -> Response {
    match (app.finale.try_new_job(&learner.0, fields).await, wants_json(&headers)) {
        (Ok(()), true) => new_job_data(app, learner).await.into_response(),
        (Ok(()), false) => Redirect::to(NEW_JOB_PATH).into_response(),
        (Err(error), true) => ApiError::from(error).into_response(),
        (Err(error), false) => problem(error.into()),
    }
}

async fn night(app: State<App>, name: Path<String>, query: Query<FinaleQuery>, learner: Learner) -> Response {
    render_page(night_data(app, name, query, learner).await.map(|data| FinalePage::Night(data.0)))
}

async fn night_data(
    State(app): State<App>,
    Path(name): Path<String>,
    Query(query): Query<FinaleQuery>,
    learner: Learner,
) -> Result<Json<NightPage>, ApiError> {
    let night = NIGHTS.into_iter().find(|night| night.name() == name).ok_or(ApiError::NotFound("night"))?;
    let switches = query.on.unwrap_or_default().parse().map_err(TutorError::from)?;
    Ok(Json(app.finale.night(&learner.0, switches, night).await?))
}
