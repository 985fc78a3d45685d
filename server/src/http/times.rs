//! Handlers of "Try your own lock times". `GET /lesson/times` is the page, and `GET /api/lesson/times` its data. Both
//! start the runs of the values in their query.

use app::Page;
use app::lesson::pages::LessonPage;
use app::lesson::times::PATH;
use app::lesson::times::compose::TimesRequest;
use app::lesson::times::data::TimesPage;
use axum::extract::{Query, State};
use axum::response::Response;
use axum::routing::get;
use axum::{Json, Router};

use super::App;
use super::learner::Learner;
use super::pages::{problem, show};
use super::problem::ApiError;
use super::rate::rate_limited;

/// A change takes up to five requests: one with its values, and one for each run.
const RATE_LIMIT_BURST: u32 = 60;
const RATE_LIMIT_INTERVAL_MS: u64 = 100;

type Values = Query<Vec<(String, String)>>;

pub fn router() -> Router<App> {
    rate_limited(
        Router::new().route(PATH, get(page)).route("/api/lesson/times", get(data)),
        RATE_LIMIT_BURST,
        RATE_LIMIT_INTERVAL_MS,
    )
}

async fn page(app: State<App>, values: Values, learner: Learner) -> Response {
    let page = data(app, values, learner).await;
    page.map_or_else(problem, |Json(page)| show(Page::Lesson(LessonPage::Times(Box::new(page)))))
}

async fn data(State(app): State<App>, Query(values): Values, learner: Learner) -> Result<Json<TimesPage>, ApiError> {
    let page = app.lock_times.page(&learner.0, &TimesRequest::new(&values)).await;
    page.map(Json).map_err(|error| ApiError::Full(error.to_string()))
}
