//! Handles the "Save as a regression test" button. Each generated test is verified on real stores, one at a time.

use std::sync::{Arc, LazyLock};
use std::time::Duration;

use app::run::data::TestFile;
use axum::extract::{Path, Query, State};
use axum::routing::post;
use axum::{Json, Router};
use domain::event::{Event, in_force};
use engine::run::lab_failure;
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
    check_conclusive(&events)?;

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

/// No script can repeat a failure of the lab.
fn check_conclusive(events: &[Arc<Event>]) -> Result<(), ApiError> {
    let Some(why) = lab_failure::find(in_force(events).iter().map(Arc::as_ref)) else { return Ok(()) };
    Err(ApiError::Conflict(format!(
        "The lab itself failed in this run ({why}), so it has no result that a test could expect. Play the incident \
         again in a new run, and save that one."
    )))
}

#[cfg(test)]
mod tests {
    use domain::event::{Blame, Kind, Problem, Source};

    use super::*;

    #[test]
    fn a_run_in_which_the_lab_failed_is_refused_with_the_cause() {
        let problem = Problem { whose: Blame::Lab, text: "the disk is full".to_owned() };
        let mut events = Vec::new();
        domain::test_log::push(&mut events, 0, Source::Runner, Kind::Trouble { problem });

        let refusal = check_conclusive(&Vec::from_iter(events.into_iter().map(Arc::new)));

        assert!(
            matches!(refusal, Err(ApiError::Conflict(text)) if text.contains("failed in this run (the disk is full)"))
        );
    }
}
