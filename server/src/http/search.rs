//! Handles the "How can this break?" button. A model check searches for steps that cause the requested failure, such as
//! a double payment. These steps then run on real stores, and the run is stored. The request body contains the settings
//! that differ from the defaults.

use std::sync::LazyLock;
use std::time::{Duration, Instant};

use app::run::data::{RealRun, SearchReport};
use axum::extract::{Path, State};
use axum::routing::post;
use axum::{Json, Router};
use domain::harm::Harm;
use domain::setup::{Setup, SetupChange};
use engine::run::script::counterexample;
use strategies::search::{SearchError, SearchScope, search};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::App;
use super::learner::Learner;
use super::problem::ApiError;
use crate::fair_queue::FairQueue;

const QUEUE_TIMEOUT: Duration = Duration::from_secs(60);
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
/// The total time limit for the model check and for repeating its result on real stores.
const TOTAL_TIMEOUT: Duration = Duration::from_secs(70);
/// The most states that the model checker may explore. This bounds its memory: a state takes a few kilobytes.
const MAX_STATES: usize = 30_000;

static SEARCH_QUEUE: LazyLock<FairQueue> = LazyLock::new(|| FairQueue::new(2));

pub fn router() -> Router<App> {
    Router::new().route("/api/search/{harm}", post(answer))
}

fn invalid(error: SearchError) -> ApiError {
    ApiError::Bad(error.to_string())
}

async fn answer(
    State(app): State<App>,
    Path(harm): Path<Harm>,
    learner: Learner,
    Json(settings): Json<SetupChange>,
) -> Result<Json<SearchReport>, ApiError> {
    let mut setup = Setup::live();
    setup.apply(&settings);
    let scope = SearchScope::of(&setup).map_err(invalid)?;
    let busy = |_| ApiError::Full("The lab is busy with other searches. Try again in a minute.".to_owned());
    let permit = timeout(QUEUE_TIMEOUT, SEARCH_QUEUE.take(&learner.0)).await.map_err(busy)?;
    // Search in a separate task, so that it cleans up even if the request times out or the client disconnects.
    let cancel = app.shutdown.child_token();
    let cancel_on_drop = cancel.clone().drop_guard();
    let mut task = tokio::spawn(async move {
        let _permit = permit;
        search_and_play(&app, &learner, scope, harm, &cancel).await
    });
    let report = match timeout(TOTAL_TIMEOUT, &mut task).await {
        Ok(report) => report,
        Err(_) => {
            drop(cancel_on_drop);
            task.await
        }
    };
    report.map_err(ApiError::lab)?.map(Json)
}

async fn search_and_play(
    app: &App,
    learner: &Learner,
    scope: SearchScope,
    harm: Harm,
    cancel: &CancellationToken,
) -> Result<SearchReport, ApiError> {
    let (scope_description, stop, began) = (scope.describe(), cancel.clone(), Instant::now());
    let must_stop =
        move |states: usize| states >= MAX_STATES || began.elapsed() >= SEARCH_TIMEOUT || stop.is_cancelled();
    let searching = tokio::task::spawn_blocking(move || search(&scope, harm, &must_stop));
    let search_result = searching.await.map_err(ApiError::lab)?.map_err(invalid)?;
    let report =
        SearchReport { summary: search_result.summary(), moves: Vec::new(), scope: scope_description, real_run: None };
    let Some(found) = search_result.counterexample else { return Ok(report) };
    let run = counterexample::play(&app.lab, &found.scenario, harm, cancel).await;
    let (confirms, verdict) = counterexample::verdict(&run, harm);
    let id = if run.events.is_empty() { None } else { Some(app.archive.save(Some(&learner.0), &run.events).await?) };
    Ok(SearchReport { moves: found.moves, real_run: Some(RealRun { id, confirms, verdict }), ..report })
}
