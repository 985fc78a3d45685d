//! Handles the "Save as a regression test" button. Each generated test is verified on real stores, one at a time.

use std::sync::LazyLock;
use std::time::Duration;

use app::run::data::TestFile;
use axum::extract::{Path, Query, State};
use axum::routing::post;
use axum::{Json, Router};
use engine::run::script::regression::{self, RegressionError};
use serde::Deserialize;
use tokio::time::timeout;

use super::App;
use super::learner::Learner;
use super::problem::ApiError;
use super::runs::named_events;
use crate::fair_queue::FairQueue;

/// The timeout for each of two phases: waiting for other regression tests to finish, and running this one.
const PHASE_TIMEOUT: Duration = Duration::from_secs(60);

static VERIFICATION_QUEUE: LazyLock<FairQueue> = LazyLock::new(|| FairQueue::new(1));

pub fn router() -> Router<App> {
    Router::new().route("/api/runs/{id}/regression-test", post(write))
}

#[derive(Deserialize)]
struct Params {
    schedule: String,
}

async fn write(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(params): Query<Params>,
    learner: Learner,
) -> Result<Json<TestFile>, ApiError> {
    let events = named_events(&app, &id).await?;
    let busy =
        |_| ApiError::Full("The lab is busy verifying other regression tests. Try again in a minute.".to_owned());
    let permit = timeout(PHASE_TIMEOUT, VERIFICATION_QUEUE.take(&learner.0)).await.map_err(busy)?;
    // Run the test in a separate task, so that it cleans up even if the request times out or the client disconnects.
    let cancel = app.shutdown.child_token();
    let _cancel_on_drop = cancel.clone().drop_guard();
    let writing = tokio::spawn(async move {
        let _permit = permit;
        regression::write(&app.lab, &events, &params.schedule, &cancel).await
    });
    let written = match timeout(PHASE_TIMEOUT, writing).await {
        Ok(written) => written.map_err(ApiError::lab)?,
        Err(_) => Err(RegressionError::NotRepeated(regression::ReplayError::OverLimit(PHASE_TIMEOUT))),
    };
    let test = written.map_err(|error| ApiError::Conflict(error.to_string()))?;
    Ok(Json(TestFile { name: format!("{}.toml", test.name), text: test.toml }))
}
