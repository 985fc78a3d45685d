//! Handlers for the matrix page and its JSON API. Both offer the same operations. The page is one HTML form, so it
//! works without JavaScript.
//!
//! | route | purpose |
//! |---|---|
//! | `GET /matrix?guard=&retry=&cell=&fault=&rows=&columns=` | the grid |
//! | `GET /matrix?race=&guard=&retry=&columns=` | the race of a fault or a run |
//! | `GET /matrix/recorded/{name}` | redirects to a run that `aegis matrix` or `aegis lock test` has recorded |
//! | `POST /matrix?…` | a button of the page |
//! | `GET /api/matrix/page?…`, `POST /api/matrix/page?…` | the hydrated page's data; one of its buttons |
//! | `GET /api/matrix?guard=&retry=` | the learner's cells |
//! | `POST /api/matrix/predictions` | `{ cell, outcome \| covered, guard?, retry? }` |
//! | `POST /api/matrix/runs` | `{ cell \| row \| column \| all \| race, guard?, retry? }` |
//! | `DELETE /api/matrix/runs` | cancel all waiting and running cells |
//! | `GET /api/matrix/export?guard=&retry=&form=markdown\|json` | the results, as `aegis matrix` prints them |
//! | `GET /api/matrix/events` | an event stream that notifies of changes |

use app::Page;
use app::matrix::{CellName, Guess, MatrixQuery, Retry, Subset};
use axum::extract::{Path, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Form, Json, Router};
use domain::guard::Guard;
use domain::outcome::TickOutcome;
use domain::strategy;
use serde::Deserialize;
use serde_json::{Value, json};
use testers::matrix::faults;

use super::App;
use super::learner::Learner;
use super::lesson::UNKNOWN_BUTTON;
use super::pages::{PageResult, show};
use super::problem::ApiError;
use super::rate::rate_limited;
use crate::matrix::board::{BoardError, MatrixBoard, is_main};
use crate::matrix::job::MatrixJob;
use crate::matrix::queue::StartError;

/// The rate limit for requests from one learner that change the matrix. It is high, because learners enter their
/// predictions for a whole row in quick succession.
const REQUESTS_PER_SECOND: u64 = 20;
const RATE_LIMIT_BURST: u32 = 60;

pub fn router() -> Router<App> {
    let changes = Router::new()
        .route("/matrix", post(submit_form))
        .route("/api/matrix/page", post(submit_in_background))
        .route("/api/matrix/predictions", post(predict))
        .route("/api/matrix/runs", post(run).delete(cancel));
    let changes = rate_limited(changes, RATE_LIMIT_BURST, 1000 / REQUESTS_PER_SECOND);
    Router::new()
        .route("/matrix", get(page))
        .route("/api/matrix", get(cells))
        .route("/matrix/recorded/{name}", get(recorded))
        .route("/api/matrix/page", get(page_data))
        .route("/api/matrix/export", get(export))
        .merge(changes)
}

#[derive(Debug, Deserialize)]
struct Params {
    guard: Option<String>,
    cell: Option<String>,
    race: Option<String>,
    fault: Option<String>,
    /// A lock that must be among the columns.
    strategy: Option<String>,
    #[serde(default)]
    retry: Retry,
    #[serde(default)]
    rows: Subset,
    #[serde(default)]
    columns: Subset,
    /// The export format: `markdown` or `json`.
    form: Option<String>,
}

impl Params {
    /// Shows more rows or columns if the address names one of them.
    fn into_query(self) -> Result<MatrixQuery, ApiError> {
        let cell = self.cell.as_deref().map(parse_cell).transpose()?;
        if let Some(name) = &self.strategy {
            check_strategy(name)?;
        }
        let fault = cell.as_ref().map(|cell| &cell.fault).or(self.fault.as_ref());
        let fault = fault.map(|name| MatrixBoard::fault(name)).transpose()?;
        let rows = if fault.is_none_or(|fault| fault.incident.is_some()) { self.rows } else { Subset::All };
        let mut named_strategies = self.strategy.iter().chain(cell.as_ref().map(|cell| &cell.strategy));
        let selected_fault = self.race.as_deref().and_then(faults::find).or(fault);
        let has_main_lock = selected_fault
            .is_none_or(|fault| strategy::ALL.iter().any(|info| is_main(info.name) && fault.concerns(info)));
        let columns =
            if has_main_lock && named_strategies.all(|name| is_main(name)) { self.columns } else { Subset::All };
        let guard = parse_guard(self.guard.as_deref())?;
        let fault = self.fault.filter(|_| cell.is_none());
        Ok(MatrixQuery { guard, retry: self.retry, cell, fault, race: self.race, rows, columns })
    }
}

/// The API always works on all rows and columns.
fn full_matrix(guard_name: Option<&str>, retry: Retry) -> Result<MatrixQuery, ApiError> {
    Ok(MatrixQuery {
        guard: parse_guard(guard_name)?,
        retry,
        rows: Subset::All,
        columns: Subset::All,
        ..MatrixQuery::default()
    })
}

fn parse_guard(text: Option<&str>) -> Result<Option<Guard>, ApiError> {
    match text {
        None | Some("none") => Ok(None),
        Some(text) => text.parse().map(Some).map_err(|error| ApiError::Bad(format!("{error}"))),
    }
}

fn parse_cell(text: &str) -> Result<CellName, ApiError> {
    let name: CellName = text.parse().map_err(ApiError::Bad)?;
    check_strategy(&name.strategy)?;
    MatrixBoard::fault(&name.fault)?;
    Ok(name)
}

/// Checks that `name` is a known strategy. Variants are rejected, because they have no column in the matrix.
fn check_strategy(name: &str) -> Result<(), ApiError> {
    if matches!(strategy::find(&name.into()), Ok((_, None))) {
        return Ok(());
    }
    let all: Vec<&str> = strategy::ALL.iter().map(|info| info.name).collect();
    Err(ApiError::Bad(format!("There is no strategy {name:?}. Choose from {}.", all.join(", "))))
}

impl From<BoardError> for ApiError {
    fn from(error: BoardError) -> Self {
        match error {
            BoardError::NoFault { .. } | BoardError::NotApplicable { .. } | BoardError::NoRace(_) => {
                ApiError::Bad(error.to_string())
            }
            BoardError::AlreadyShown => ApiError::Conflict(error.to_string()),
            BoardError::RunArchive(error) => error.into(),
            BoardError::Lab(error) => ApiError::lab(error),
        }
    }
}

impl From<StartError> for ApiError {
    fn from(error: StartError) -> Self {
        ApiError::Conflict(error.to_string())
    }
}

async fn page(State(app): State<App>, Query(params): Query<Params>, learner: Learner) -> PageResult {
    Ok(show(Page::Matrix(Box::new(app.board.page(&learner.0, params.into_query()?).await?))))
}

/// The event at which a recorded run opens.
#[derive(Deserialize)]
struct RecordedRunQuery {
    at: Option<u64>,
}

async fn recorded(
    State(app): State<App>,
    Path(name): Path<String>,
    Query(query): Query<RecordedRunQuery>,
    learner: Learner,
) -> PageResult {
    let at = query.at.map(|seq| format!("?at={seq}")).unwrap_or_default();
    let id = app.board.store_recorded(&learner.0, &name).await?;
    Ok(Redirect::to(&format!("/runs/{id}{at}")).into_response())
}

async fn page_data(
    State(app): State<App>,
    Query(params): Query<Params>,
    learner: Learner,
) -> Result<Response, ApiError> {
    Ok(Json(app.board.page(&learner.0, params.into_query()?).await?).into_response())
}

/// An operation on the matrix, requested by a form or through the API.
enum MatrixCommand {
    /// Stores a guess. If it is an outcome, the cell runs at once.
    Guess(CellName, Guess),
    RunCell(CellName),
    RunRow(String),
    RunColumn(String),
    RunAll,
    /// Compares the strategies.
    Race(String),
    Cancel,
}

/// Handles a plain form post from the matrix page, sent before hydration or without JavaScript.
async fn submit_form(
    State(app): State<App>,
    Query(params): Query<Params>,
    learner: Learner,
    Form(fields): Form<Vec<(String, String)>>,
) -> PageResult {
    let query = params.into_query()?;
    execute(&app, &learner, &query, parse_command(&fields)?).await?;
    Ok(Redirect::to(&query.after(&fields).href()).into_response())
}

/// Handles a button press that the hydrated matrix page sends in the background.
async fn submit_in_background(
    State(app): State<App>,
    Query(params): Query<Params>,
    learner: Learner,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<StatusCode, ApiError> {
    let query = params.into_query()?;
    execute(&app, &learner, &query, parse_command(&fields)?).await?;
    Ok(StatusCode::NO_CONTENT)
}

fn parse_command(fields: &[(String, String)]) -> Result<MatrixCommand, ApiError> {
    let unknown = || ApiError::Bad(UNKNOWN_BUTTON.to_owned());
    let [(name, value)] = fields else { return Err(unknown()) };
    Ok(match name.as_str() {
        "predict" => {
            let (name, word) = value.rsplit_once('/').ok_or_else(unknown)?;
            MatrixCommand::Guess(parse_cell(name)?, Guess::named(word).ok_or_else(unknown)?)
        }
        "run" => MatrixCommand::RunCell(parse_cell(value)?),
        "run-row" => MatrixCommand::RunRow(value.clone()),
        "run-column" => MatrixCommand::RunColumn(value.clone()),
        "run-all" => MatrixCommand::RunAll,
        "race" => MatrixCommand::Race(value.clone()),
        "cancel" => MatrixCommand::Cancel,
        _ => return Err(unknown()),
    })
}

/// Executes a matrix command. Returns how many runs were queued or cancelled.
async fn execute(app: &App, learner: &Learner, query: &MatrixQuery, command: MatrixCommand) -> Result<usize, ApiError> {
    let (board, learner) = (&app.board, learner.0.as_str());
    let jobs: Vec<MatrixJob> = match command {
        MatrixCommand::Guess(cell, guess) => {
            let job = board.job(&cell, query)?;
            board.guess(learner, &job, guess).await?;
            guess.outcome().map(|_| job).into_iter().collect()
        }
        MatrixCommand::Cancel => return Ok(app.matrix_queue.cancel(learner)),
        MatrixCommand::RunCell(cell) => vec![board.job(&cell, query)?],
        MatrixCommand::RunRow(fault) => {
            let fault = MatrixBoard::fault(&fault)?.name;
            board
                .unmeasured(learner, &MatrixQuery { rows: Subset::All, ..query.clone() }, |cell| cell.fault == fault)
                .await?
        }
        MatrixCommand::RunColumn(name) => {
            check_strategy(&name)?;
            board
                .unmeasured(learner, &MatrixQuery { columns: Subset::All, ..query.clone() }, |cell| {
                    cell.strategy == name
                })
                .await?
        }
        MatrixCommand::RunAll => board.unmeasured(learner, query, |_| true).await?,
        MatrixCommand::Race(script) => board.race_jobs(learner, &script, query).await?,
    };
    Ok(app.matrix_queue.start(learner, jobs)?)
}

async fn cells(
    State(app): State<App>,
    Query(params): Query<Params>,
    learner: Learner,
) -> Result<Json<Value>, ApiError> {
    Ok(Json(app.board.json(&learner.0, &full_matrix(params.guard.as_deref(), params.retry)?).await?))
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct PredictBody {
    cell: String,
    outcome: Option<TickOutcome>,
    covered: Option<bool>,
    guard: Option<String>,
    #[serde(default)]
    retry: Retry,
}

async fn predict(
    State(app): State<App>,
    learner: Learner,
    Json(body): Json<PredictBody>,
) -> Result<StatusCode, ApiError> {
    let guess = match (body.outcome, body.covered) {
        (Some(outcome), None) if TickOutcome::OF_A_TICK.contains(&outcome) => Guess::Outcome(outcome),
        (None, Some(covered)) => Guess::Covered(covered),
        _ => return Err(ApiError::Bad("Give either `outcome` (once, late, twice or never) or `covered`.".to_owned())),
    };
    let command = MatrixCommand::Guess(parse_cell(&body.cell)?, guess);
    execute(&app, &learner, &full_matrix(body.guard.as_deref(), body.retry)?, command).await?;
    Ok(StatusCode::NO_CONTENT)
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RunBody {
    cell: Option<String>,
    row: Option<String>,
    column: Option<String>,
    #[serde(default)]
    all: bool,
    race: Option<String>,
    guard: Option<String>,
    #[serde(default)]
    retry: Retry,
}

async fn run(
    State(app): State<App>,
    learner: Learner,
    Json(body): Json<RunBody>,
) -> Result<(StatusCode, Json<Value>), ApiError> {
    let command = match (body.cell, body.row, body.column, body.all, body.race) {
        (Some(name), None, None, false, None) => MatrixCommand::RunCell(parse_cell(&name)?),
        (None, Some(row), None, false, None) => MatrixCommand::RunRow(row),
        (None, None, Some(column), false, None) => MatrixCommand::RunColumn(column),
        (None, None, None, true, None) => MatrixCommand::RunAll,
        (None, None, None, false, Some(race)) => MatrixCommand::Race(race),
        _ => {
            let text = "Give exactly one of `cell`, `row`, `column`, `race`, or `all: true`.";
            return Err(ApiError::Bad(text.to_owned()));
        }
    };
    let started = execute(&app, &learner, &full_matrix(body.guard.as_deref(), body.retry)?, command).await?;
    Ok((StatusCode::ACCEPTED, Json(json!({ "started": started }))))
}

async fn cancel(State(app): State<App>, learner: Learner) -> Json<Value> {
    Json(json!({ "cancelled": app.matrix_queue.cancel(&learner.0) }))
}

async fn export(State(app): State<App>, Query(params): Query<Params>, learner: Learner) -> Result<Response, ApiError> {
    let matrix = app.board.export(&learner.0, &full_matrix(params.guard.as_deref(), params.retry)?).await?;
    let (kind, name, text) = match params.form.as_deref() {
        None | Some("markdown") => ("text/markdown; charset=utf-8", "matrix.md", matrix.markdown()),
        Some("json") => ("application/json", "matrix.json", matrix.json().to_string()),
        Some(other) => return Err(ApiError::Bad(format!("`form` must be markdown or json, not {other:?}."))),
    };
    let disposition = format!("attachment; filename=\"aegis-{name}\"");
    Ok(([(header::CONTENT_TYPE, kind.to_owned()), (header::CONTENT_DISPOSITION, disposition)], text).into_response())
}
