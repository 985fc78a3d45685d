//! Handlers of the lesson's pages. All buttons are plain HTML forms, so the pages work without scripts. With scripts,
//! the page sends the same forms with `Accept: application/json`, and gets the step's new state instead of a redirect.
//!
//! | route | purpose |
//! |---|---|
//! | `GET /lesson`, `/lesson/glossary`, `/lesson/certificate` | pages |
//! | `GET /lesson/short` | leads to the learner's stop on the short route |
//! | `GET /lesson/{step}` | the page of a step; `?scene=` selects one of its tabs, and `&route=short` the short route |
//! | `POST /lesson/{step}` | a form of a step; `run_form` lists the fields |
//! | `GET /api/lesson/steps/{step}` | the state of a step as JSON |
//! | `GET /api/lesson/progress`, `POST /api/lesson/progress` | export and import of the progress |
//! | `GET /api/lesson/events` | an event stream that notifies of changes |

use std::collections::BTreeMap;

use app::Page;
use app::lesson::pages::certificate::CertificateData;
use app::lesson::pages::{LessonPage, short_route};
use app::lesson::scenes::data::LearnerState;
use app::ui::import::Imported;
use axum::body::Bytes;
use axum::extract::{DefaultBodyLimit, Path, Query, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::{get, post};
use axum::{Form, Json, Router};
use course::lesson::LessonStep;
use course::lesson::learner_test::LearnerTest;

use super::App;
use super::homework::homework_progress;
use super::learner::Learner;
use super::pages::{PageResult, problem, show};
use super::problem::ApiError;
use super::rate::rate_limited;
use crate::tutor::{TutorError, learner_test, progress};

/// The rate limit for the lesson's `POST` requests, per learner.
pub(super) const REQUESTS_PER_SECOND: u64 = 10;
pub(super) const RATE_LIMIT_BURST: u32 = 40;

/// The maximum size of an imported progress file, in bytes. The limit is high because the file includes the learner's
/// homework submissions.
pub(super) const MAX_PROGRESS_BYTES: usize = 16 * 1024 * 1024;
pub(super) const PROGRESS_PATH: &str = "/api/lesson/progress";

pub(super) const UNKNOWN_BUTTON: &str = "The server does not know this button. The page may be outdated, so reload it.";

pub fn router() -> Router<App> {
    let changes = Router::new()
        .route("/lesson/{step}", post(submit_form))
        .route(PROGRESS_PATH, post(import).layer(DefaultBodyLimit::max(MAX_PROGRESS_BYTES)));
    let changes = rate_limited(changes, RATE_LIMIT_BURST, 1000 / REQUESTS_PER_SECOND);
    Router::new()
        .route("/lesson", get(agenda))
        .route("/lesson/glossary", get(async || show(Page::Lesson(LessonPage::Glossary))))
        .route(short_route::PATH, get(resume_short_route))
        .route("/lesson/certificate", get(certificate))
        .route("/api/lesson/steps/{step}", get(learner_state))
        .route("/lesson/{step}", get(step))
        .route(PROGRESS_PATH, get(export))
        .merge(changes)
}

impl From<TutorError> for ApiError {
    fn from(error: TutorError) -> Self {
        match error {
            TutorError::NoStep => ApiError::NotFound("step of the lesson"),
            TutorError::Bad(what) => ApiError::Bad(what),
            TutorError::NoRun | TutorError::OpenQuestion => ApiError::Conflict(error.to_string()),
            TutorError::Act(error) => error.into(),
            TutorError::Open(error) => error.into(),
            TutorError::Lab(error) => ApiError::lab(error),
            TutorError::RunArchive(error) => error.into(),
        }
    }
}

async fn agenda(State(app): State<App>, learner: Learner) -> PageResult {
    let (progress, route) = tokio::try_join!(app.tutor.lesson_progress(&learner.0), app.tutor.route_stop(&learner.0))?;
    Ok(show(Page::Lesson(LessonPage::Agenda(progress.steps(), route))))
}

async fn resume_short_route(State(app): State<App>, learner: Learner) -> PageResult {
    let stop = app.tutor.route_stop(&learner.0).await?;
    Ok(Redirect::to(&short_route::path_of(stop.map_or(1, |stop| stop.number))).into_response())
}

async fn certificate(State(app): State<App>, learner: Learner) -> PageResult {
    let homework = homework_progress(&app, &learner).await?;
    let certificate_data = CertificateData { homework, ..app.tutor.proved(&learner.0).await? };
    Ok(show(Page::Lesson(LessonPage::Certificate(Box::new(certificate_data)))))
}

async fn step(
    State(app): State<App>,
    Path(step): Path<String>,
    Query(query): Query<BTreeMap<String, String>>,
    learner: Learner,
) -> PageResult {
    let is_on_route = query.get("route").is_some_and(|route| route == "short");

    let step = find_step(&step)?;
    if let Some(scene) = query.get("scene") {
        app.tutor.select(&learner.0, step, scene).await?;
    }
    let mut page = app.tutor.page(&learner.0, step).await?;
    if !is_on_route {
        app.tutor.set_route_stop(&learner.0, None).await?;
    } else if let Some(stop) = short_route::join(&mut page) {
        app.tutor.set_route_stop(&learner.0, Some(stop)).await?;
    }
    Ok(show(Page::Lesson(LessonPage::Step(Box::new(page)))))
}

async fn learner_state(
    State(app): State<App>,
    Path(step): Path<String>,
    learner: Learner,
) -> Result<Json<LearnerState>, ApiError> {
    Ok(Json(app.tutor.learner_state(&learner.0, find_step(&step)?).await?))
}

fn find_step(number: &str) -> Result<&'static LessonStep, TutorError> {
    progress::number(number).and_then(course::lesson::step).ok_or(TutorError::NoStep)
}

pub(super) fn wants_json(headers: &HeaderMap) -> bool {
    headers.get(header::ACCEPT).is_some_and(|accept| accept == "application/json")
}

/// Handles a form posted from a lesson step.
async fn submit_form(
    State(app): State<App>,
    Path(step): Path<String>,
    learner: Learner,
    headers: HeaderMap,
    Form(fields): Form<Vec<(String, String)>>,
) -> Response {
    if field(&fields, "save").is_some() {
        return saved_file(&fields).unwrap_or_else(|error| problem(error.into()));
    }
    match (run_form(&app, &learner.0, &step, &fields).await, wants_json(&headers)) {
        (Ok(()), true) => learner_state(State(app), Path(step), learner).await.into_response(),
        (Ok(()), false) => Redirect::to(&format!("/lesson/{step}")).into_response(),
        (Err(error), true) => ApiError::from(error).into_response(),
        (Err(error), false) => problem(error.into()),
    }
}

fn field<'a>(fields: &'a [(String, String)], name: &str) -> Option<&'a str> {
    fields.iter().find(|(other, _)| other == name).map(|(_, value)| value.as_str())
}

/// Returns a download: the scenario in the editor, which is not validated, or the test that the learner has built.
fn saved_file(fields: &[(String, String)]) -> Result<Response, TutorError> {
    // Beside the runs of a test there is no form, so the button names the test.
    let shown_test = LearnerTest::of(learner_test::FIELDS.map(|name| field(fields, name).unwrap_or_default()))
        .or_else(|| LearnerTest::of_script(field(fields, "save")?));
    let (name, text) = match (field(fields, "script"), shown_test) {
        // Browsers send form fields with CRLF line ends.
        (Some(script), _) => ("own", script.replace("\r\n", "\n")),
        (None, Some(learner_test)) => ("my-test", learner_test.file()),
        (None, None) => return Err(TutorError::Bad(UNKNOWN_BUTTON.to_owned())),
    };
    let headers = [
        (header::CONTENT_TYPE, "application/toml; charset=utf-8".to_owned()),
        (header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}.toml\"")),
    ];
    Ok((headers, text).into_response())
}

/// Performs the action that a lesson form requests. It first stores the prediction or the test that comes with it.
async fn run_form(app: &App, learner: &str, step: &str, fields: &[(String, String)]) -> Result<(), TutorError> {
    let (tutor, step) = (&app.tutor, find_step(step)?);
    let field = |name: &str| field(fields, name);
    if let Some(question) = field("predict") {
        let choices: Vec<&str> =
            fields.iter().filter(|(name, _)| name == "choice").map(|(_, value)| &**value).collect();
        tutor.answer(learner, step, question, &choices).await?;
    }
    let picks = learner_test::FIELDS.map(field);
    let has_picks = picks.iter().any(Option::is_some);
    if has_picks {
        tutor.build_test(learner, step, picks.map(Option::unwrap_or_default)).await?;
    }
    for (name, value) in fields {
        return match (name.as_str(), field("script").zip(field("strategy"))) {
            ("scene", _) => tutor.select(learner, step, value).await,
            ("open", _) => tutor.open(learner, step, value).await,
            ("go_on", _) => tutor.resume(learner, step, value).await,
            ("skip", _) => tutor.skip_question(learner, step, value).await,
            ("test", _) if value == "run" => tutor.run_test(learner, step).await,
            ("test", _) => tutor.show_test_form(learner, step).await,
            ("seen", _) => tutor.finish_watching(learner, step, value).await,
            ("watch", _) => tutor.watch_again(learner, step, value).await,
            ("finish", _) => tutor.finish(learner, step, value).await,
            ("run", Some((script, strategy))) => tutor.run_own(learner, step, script, strategy),
            ("clear", _) => tutor.run_own(learner, step, "", ""),
            _ => continue,
        };
    }
    if has_picks || field("predict").is_some() {
        return Ok(());
    }
    Err(TutorError::Bad(UNKNOWN_BUTTON.to_owned()))
}

async fn export(State(app): State<App>, learner: Learner) -> Result<impl IntoResponse, ApiError> {
    let file = app.tutor.export(&learner.0).await?;
    Ok(([(header::CONTENT_DISPOSITION, "attachment; filename=\"aegis-progress.json\"")], Json(file)))
}

async fn import(State(app): State<App>, learner: Learner, file: Bytes) -> Result<Json<Imported>, ApiError> {
    Ok(Json(app.tutor.import(&learner.0, &file).await?))
}
