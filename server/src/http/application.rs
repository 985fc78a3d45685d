//! Handlers for the page of the application that `aegis serve --app` names.
//!
//! | route | purpose |
//! |---|---|
//! | `GET /app` | the page; without `--app`, it says how to get there |
//! | `POST /app` | runs the fault that the field `fault` names, or all if it is missing |
//! | `GET /api/app` | the page's data |

use app::Page;
use app::application::ApplicationPage;
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use axum::{Form, Json, Router};
use locks::application::Trial;
use serde::Deserialize;

use super::App;
use super::learner::Learner;
use super::pages::{problem, show};
use super::problem::ApiError;

const MISSING: ApiError = ApiError::NotFound("application");

pub fn router() -> Router<App> {
    Router::new().route("/app", get(page).post(press)).route("/api/app", get(data))
}

async fn page(State(app): State<App>) -> Response {
    show(Page::Application(app.application.map(|table| table.page())))
}

async fn data(State(app): State<App>) -> Result<Json<ApplicationPage>, ApiError> {
    app.application.map(|table| Json(table.page())).ok_or(MISSING)
}

#[derive(Deserialize)]
struct Button {
    fault: Option<Trial>,
}

async fn press(State(app): State<App>, learner: Learner, Form(button): Form<Button>) -> Response {
    let Some(table) = app.application else { return problem(MISSING) };
    let trials = button.fault.map_or(Trial::ALL.to_vec(), |trial| vec![trial]);
    match table.start(&trials, learner.0) {
        Ok(()) => Redirect::to("/app").into_response(),
        Err(busy) => problem(ApiError::Conflict(busy.to_string())),
    }
}
