//! Handlers of the guide to the learner's own job. The answers stand in the query. Without one, the page starts from the
//! answers that the learner gave last.
//!
//! | route | what it does |
//! |---|---|
//! | `GET /lesson/guide` | the page |
//! | `POST /lesson/guide` | stores the answers as those starting values, and returns the page's data or its address |
//! | `GET /lesson/guide/project.zip` | the project for the answers |

use std::collections::BTreeMap;

use app::Page;
use app::lesson::job::{PATH, PROJECT_PATH};
use app::lesson::pages::{LessonPage, guide};
use axum::extract::{Query, State};
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Form, Json, Router};
use course::lesson::advice::JobProfile;

use super::learner::Learner;
use super::lesson::{RATE_LIMIT_BURST, REQUESTS_PER_SECOND, wants_json};
use super::pages::{PageResult, problem, show};
use super::problem::ApiError;
use super::rate::rate_limited;
use super::{App, archive};
use crate::tutor::job::job_page;

type Answers = BTreeMap<String, String>;

pub fn router() -> Router<App> {
    let changes = rate_limited(Router::new().route(PATH, post(submit)), RATE_LIMIT_BURST, 1000 / REQUESTS_PER_SECOND);
    Router::new().route(PATH, get(page)).route(PROJECT_PATH, get(project)).merge(changes)
}

fn read(answers: &Answers) -> Result<JobProfile, ApiError> {
    serde_json::from_value(serde_json::json!(answers))
        .map_err(|error| ApiError::Bad(format!("The answers cannot be read: {error}. Open {PATH} to start again.")))
}

async fn page(State(app): State<App>, Query(answers): Query<Answers>, learner: Learner) -> PageResult {
    let job = if answers.is_empty() { app.tutor.job(&learner.0).await? } else { read(&answers)? };
    let guide = app.tutor.guide(&learner.0, &job).await?;
    Ok(show(Page::Lesson(LessonPage::Guide(Box::new(guide)))))
}

async fn submit(
    State(app): State<App>,
    learner: Learner,
    headers: HeaderMap,
    Form(answers): Form<Answers>,
) -> Response {
    let stored = async {
        let job = read(&answers)?;
        app.tutor.describe_job(&learner.0, &job).await?;
        Ok::<_, ApiError>(job)
    };
    match (stored.await, wants_json(&headers)) {
        (Ok(job), true) => Json(job_page(&job)).into_response(),
        (Ok(job), false) => Redirect::to(&format!("{PATH}?{}", guide::query(&job))).into_response(),
        (Err(error), true) => error.into_response(),
        (Err(error), false) => problem(error),
    }
}

async fn project(Query(answers): Query<Answers>) -> Result<Response, ApiError> {
    let job = read(&answers)?;
    let Some(name) = job.project_name() else {
        return Err(ApiError::Bad(format!("These answers give no project. Open them at {PATH} to see why.")));
    };
    archive::zip(&name, job.project().into_iter().map(|file| (file.path, file.text)))
}
