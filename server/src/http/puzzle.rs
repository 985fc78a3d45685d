//! The routes of the puzzles: the board's commands, and "Show me" for a browser without scripts.

use app::run::puzzle::{PuzzleCommand, PuzzleState};
use axum::extract::{Path, Query, State};
use axum::response::{IntoResponse, Redirect};
use axum::routing::post;
use axum::{Json, Router};

use super::App;
use super::learner::Learner;
use super::pages::PageResult;
use super::problem::ApiError;
use super::rate::rate_limited;
use crate::tutor::puzzle::KnownEvents;

/// The rate limit for the commands of one learner.
const RATE_LIMIT_BURST: u32 = 60;
const RATE_LIMIT_INTERVAL_MS: u64 = 100;

pub fn router() -> Router<App> {
    let routes =
        Router::new().route("/api/puzzles/{id}", post(command)).route("/puzzles/{id}/solution", post(solution));
    rate_limited(routes, RATE_LIMIT_BURST, RATE_LIMIT_INTERVAL_MS)
}

/// Works in a task of its own, so that a move is completed even if the client disconnects.
async fn command(
    State(app): State<App>,
    Path(id): Path<String>,
    Query(known): Query<KnownEvents>,
    learner: Learner,
    Json(command): Json<PuzzleCommand>,
) -> Result<Json<PuzzleState>, ApiError> {
    let puzzle = course::lesson::puzzle::find(&id).ok_or(ApiError::NotFound("puzzle"))?;
    let playing = tokio::spawn(async move { app.tutor.play_puzzle(&learner.0, puzzle, command, &known).await });
    Ok(Json(playing.await.map_err(ApiError::lab)??))
}

/// Plays a solution, and leads to its run.
async fn solution(State(app): State<App>, Path(id): Path<String>, learner: Learner) -> PageResult {
    let puzzle = course::lesson::puzzle::find(&id).ok_or(ApiError::NotFound("puzzle"))?;
    let run = app.tutor.play_solution(&learner.0, puzzle).await?;
    Ok(Redirect::to(&format!("/runs/{run}")).into_response())
}
