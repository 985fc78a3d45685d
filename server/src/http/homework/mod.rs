//! Handlers of the homework's pages. The pages are plain HTML forms, so they work without JavaScript. With JavaScript,
//! they use the routes below `/api`.
//!
//! | route | purpose |
//! |---|---|
//! | `GET /homework`, `/homework/{exercise}`, `/homework/proved` | pages |
//! | `GET /homework/{exercise}?attempt=N`, `?replaced=ID`, `?text=starter` | the page with that text, read-only |
//! | `GET /homework/your-lock/after/{run}` | a redirect to the night that follows this one |
//! | `POST /homework/{exercise}` | a form with `text`, `revision` and `do`: `grade`, or `keep` to only save the draft |
//! | `PUT /api/homework/{exercise}/draft` | save that form as the draft |
//! | `GET /api/homework/{exercise}/draft` | the draft, and the drafts that it has replaced |
//! | `POST /api/homework/{exercise}/grading` | start grading the body (UTF-8 text) |
//! | `GET /api/homework/{exercise}/grading` | the progress of the grading, or `null` when it has ended |
//! | `GET /api/homework/{exercise}/results` | the latest result and the list of attempts |
//! | `GET /api/homework/{exercise}/attempts/{number}` | that answer as a file for `aegis grade` |
//! | `GET /api/homework/answers.zip` | such a file for each exercise |
//! | `POST /api/homework/{exercise}/cases/{case}` | the steps of one test case, run with the body (UTF-8 text) |
//! | `GET /api/homework/break/played/{part}/{run}` | the form, with the moves of a run as that part |

mod downloads;
mod drafts;
mod form;
mod form_answers;
mod nights;
mod scripts;
mod submissions;

pub use submissions::Submissions;

use app::Page;
use app::homework::content::ExerciseText;
use app::homework::data::{EarlierAnswer, ExerciseResults, Grading};
use app::homework::summary::{self, HomeworkSummary};
use app::homework::{
    BestPass, ExercisePage, ExerciseProgress, HomeworkPage, HomeworkProgress, PassedAnswers, SubmissionView, forms,
};
use app::run::test_case;
use axum::body::Bytes;
use axum::extract::{Path, Query, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Redirect};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use course::homework::{Exercise, Graded, exercise, named_cases};
use engine::error::LabError;
use serde::Deserialize;

use self::scripts::ScriptAnswers;
use super::App;
use super::learner::Learner;
use super::pages::{PageResult, show};
use super::problem::ApiError;
use super::rate::rate_limited;
use crate::control::homework::{ExerciseSummary as Row, Submission};

/// How many submissions one learner may send in a burst. After that, it may send one every `SUBMISSION_INTERVAL_MS`.
const SUBMISSION_BURST: u32 = 12;
const SUBMISSION_INTERVAL_MS: u64 = 1500;
/// The rate limit for drafts from one learner.
const DRAFTS_PER_SECOND: u64 = 10;
const DRAFT_BURST: u32 = 40;

/// The maximum number of past submissions that an exercise page lists.
const MAX_ATTEMPTS: u32 = 50;

pub fn router() -> Router<App> {
    let submissions = Router::new()
        .route("/homework/{exercise}", post(submit_form))
        .route("/api/homework/{exercise}/grading", post(start_grading))
        .route("/api/homework/{exercise}/cases/{case}", post(play_case));
    let submissions = rate_limited(submissions, SUBMISSION_BURST, SUBMISSION_INTERVAL_MS);
    let drafts = Router::new()
        .route("/api/homework/{exercise}/draft", put(drafts::save))
        .route("/api/homework/{exercise}/played/{part}/{run}", get(form_answers::of_run));
    let drafts = rate_limited(drafts, DRAFT_BURST, 1000 / DRAFTS_PER_SECOND);
    Router::new()
        .route("/homework", get(list))
        .route(summary::PATH, get(summary_page))
        .route("/homework/{exercise}", get(page))
        .route("/api/homework/{exercise}/grading", get(grading))
        .route("/api/homework/{exercise}/draft", get(drafts::show))
        .route("/api/homework/{exercise}/results", get(results))
        .route("/api/homework/{exercise}/attempts/{number}", get(downloads::download_attempt))
        .route("/api/homework/answers.zip", get(downloads::download_all))
        .route("/homework/your-lock/after/{run}", get(nights::next))
        .merge(submissions)
        .merge(drafts)
}

fn find_exercise(name: &str) -> Result<&'static Exercise, ApiError> {
    // Fail if an exercise description cannot be parsed, rather than render an incomplete page.
    ExerciseText::all().map_err(|problems| ApiError::lab(problems.join("; ")))?;
    exercise(name).ok_or(ApiError::NotFound("exercise"))
}

async fn list(State(app): State<App>, learner: Learner) -> PageResult {
    Ok(show(Page::Homework(HomeworkPage::List(homework_progress(&app, &learner).await?))))
}

async fn summary_page(State(app): State<App>, learner: Learner) -> PageResult {
    let (progress, answers) = tokio::try_join!(homework_progress(&app, &learner), passed_answers(&app, &learner))?;
    Ok(show(Page::Homework(HomeworkPage::Ending(HomeworkSummary { progress, answers }))))
}

#[derive(Deserialize)]
struct Params {
    attempt: Option<u32>,
    replaced: Option<i64>,
    text: Option<String>,
}

async fn page(
    State(app): State<App>,
    Path(name): Path<String>,
    Query(params): Query<Params>,
    learner: Learner,
) -> PageResult {
    let page = load(&app, &learner, find_exercise(&name)?).await?;
    let page = with_earlier_answer(&app, &learner, page, params).await?;
    let page = Page::Homework(HomeworkPage::Exercise(Box::new(with_steps(&app, page).await)));

    // Without `no-store`, the browser's Back button shows a cached page with an outdated draft.
    Ok(([(header::CACHE_CONTROL, "no-store")], show(page)).into_response())
}

/// Shows the text that the address names in place of the draft, if it names one.
async fn with_earlier_answer(
    app: &App,
    learner: &Learner,
    page: ExercisePage,
    params: Params,
) -> Result<ExercisePage, ApiError> {
    let control = app.homework.control().await?;
    let (name, text, shown) = if let Some(number) = params.attempt {
        let attempt = page.attempts.iter().find(|attempt| attempt.number == number);
        let attempt = attempt.ok_or(ApiError::NotFound("attempt"))?;
        (
            attempt.counted.map_or("an earlier answer".to_owned(), |_| attempt.name()),
            attempt.text.clone(),
            Some(attempt.clone()),
        )
    } else if let Some(id) = params.replaced {
        let all = control.replaced_drafts(&learner.0, page.exercise.slug).await?;
        let replaced = all.into_iter().find(|replaced| replaced.id == id).ok_or(ApiError::NotFound("draft"))?;
        ("a replaced draft".to_owned(), replaced.text, None)
    } else if params.text.as_deref() == Some("starter") {
        let answers = ScriptAnswers::load(&control, &learner.0, page.exercise).await?;
        ("the starter code".to_owned(), answers.starter(&page.draft.answer.text), None)
    } else {
        return Ok(page);
    };

    let earlier = Some(EarlierAnswer { name, answer: forms::answer(page.exercise, &text) });
    Ok(ExercisePage { earlier, shown, ..page })
}

/// Handles the homework form: saves the draft or grades the submission.
async fn submit_form(State(app): State<App>, Path(name): Path<String>, learner: Learner, body: Bytes) -> PageResult {
    let exercise = find_exercise(&name)?;
    let form = form::read(&body, exercise).map_err(ApiError::Bad)?;
    drafts::store(&app, &learner, exercise, &form).await?;
    if !form.grade {
        return Ok(Redirect::to(&format!("/homework/{name}")).into_response());
    }
    let grading = app.homework.submit(app.archive.clone(), &learner.0, exercise, form.text)?;
    grading.await.map_err(ApiError::lab)??;
    Ok(Redirect::to(&format!("/homework/{name}#h-result")).into_response())
}

async fn start_grading(
    State(app): State<App>,
    Path(name): Path<String>,
    learner: Learner,
    body: Bytes,
) -> Result<StatusCode, ApiError> {
    let exercise = find_exercise(&name)?;
    let text = form::submission(&body, exercise).map_err(ApiError::Bad)?;
    app.homework.submit(app.archive.clone(), &learner.0, exercise, text)?;
    Ok(StatusCode::ACCEPTED)
}

async fn play_case(
    State(app): State<App>,
    Path((name, case)): Path<(String, String)>,
    body: Bytes,
) -> Result<Json<Vec<test_case::StepLine>>, ApiError> {
    let exercise = find_exercise(&name)?;
    let text = form::submission(&body, exercise).map_err(ApiError::Bad)?;
    let case = named_cases(&name, &text)
        .into_iter()
        .find(|known| known.name == case)
        .ok_or(ApiError::NotFound("test case"))?;
    let played = grader::play_case(&app.lab, exercise, &text, case).await?;
    let log = played.map_err(|mistake| ApiError::Bad(mistake.message))?;
    Ok(Json(test_case::steps(log.iter()).unwrap_or_default()))
}

async fn grading(
    State(app): State<App>,
    Path(name): Path<String>,
    learner: Learner,
) -> Result<Json<Option<Grading>>, ApiError> {
    Ok(Json(app.homework.progress(&learner.0, find_exercise(&name)?)))
}

async fn results(
    State(app): State<App>,
    Path(name): Path<String>,
    learner: Learner,
) -> Result<Json<ExerciseResults>, ApiError> {
    let page = load(&app, &learner, find_exercise(&name)?).await?;
    Ok(Json(with_steps(&app, page).await.results()))
}

/// Adds the steps of the failed test schedule to the page. If the stored run cannot be loaded, the page shows the
/// scenario file instead.
async fn with_steps(app: &App, mut page: ExercisePage) -> ExercisePage {
    if let Some(SubmissionView { graded: Graded::Failed(failure), .. }) = &page.shown
        && let Some(run) = &failure.run
        && let Ok(log) = app.archive.log(run).await
    {
        page.steps = test_case::steps(log.after(0).iter().map(|event| &**event)).unwrap_or_default();
    }
    page
}

/// The learner's progress with all exercises.
pub(super) async fn homework_progress(app: &App, learner: &Learner) -> Result<HomeworkProgress, LabError> {
    Ok(to_progress(app.homework.control().await?.homework(&learner.0).await?))
}

async fn passed_answers(app: &App, learner: &Learner) -> Result<PassedAnswers, LabError> {
    let answers = app.homework.control().await?.final_answers(&learner.0).await?;
    let passed = answers.into_iter().filter(|answer| answer.is_passed);
    Ok(passed.map(|answer| (answer.exercise, answer.text)).collect())
}

fn to_progress(rows: Vec<Row>) -> HomeworkProgress {
    let to_u32 = |count: i64| u32::try_from(count).unwrap_or_default();
    let exercise_progress = |row: Row| {
        let passed = row.passed_at.map(|at| BestPass {
            at_ms: at.timestamp_millis(),
            schedules: row.schedules.map_or(0, i64::from).try_into().unwrap_or_default(),
            // Link to the best submission only if it is recent enough to be listed on the page.
            best: row.best.filter(|best| best + i64::from(MAX_ATTEMPTS) > row.submissions).map(to_u32),
            score: row.score.and_then(|score| u32::try_from(score).ok()),
        });
        let exercise_progress = ExerciseProgress { attempts: to_u32(row.attempts), passed };
        (row.exercise, exercise_progress)
    };
    HomeworkProgress { exercises: rows.into_iter().map(exercise_progress).collect() }
}

/// Loads an exercise page with the learner's draft and latest submission.
async fn load(app: &App, learner: &Learner, exercise: &'static Exercise) -> Result<ExercisePage, LabError> {
    // Read the progress before the results. If grading ends in between, the page shows it as still running, and the
    // next poll gets the result.
    let grading = app.homework.progress(&learner.0, exercise);
    let control = app.homework.control().await?;
    let draft = drafts::state(&control, learner, exercise).await?;
    let rows = control.homework(&learner.0).await?;
    let exercise_row = rows.iter().find(|row| row.exercise == exercise.slug);
    let submission_count = exercise_row.map_or(0, |row| u32::try_from(row.submissions).unwrap_or_default());
    let homework_progress = to_progress(rows);
    let submissions = control.submissions(&learner.0, exercise.slug, MAX_ATTEMPTS).await?;
    // List the newest submission first. Submissions that hit an internal error do not count as attempts.
    let mut attempt_number = homework_progress.of(exercise).attempts;
    let attempts = (1..=submission_count).rev().zip(submissions).map(|(number, submission)| {
        let is_attempt = !matches!(submission.graded, Graded::LabFailed { .. });
        let counted = is_attempt.then_some(attempt_number);
        attempt_number -= u32::from(is_attempt && attempt_number > 0);
        let Submission { graded, text, submitted_at, .. } = submission;
        SubmissionView { number, counted, at_ms: submitted_at.timestamp_millis(), graded, text }
    });
    let attempts: Vec<SubmissionView> = attempts.collect();
    Ok(ExercisePage {
        exercise,
        progress: homework_progress,
        draft,
        earlier: None,
        shown: attempts.first().cloned(),
        attempts,
        grading,
        steps: Vec::new(),
    })
}
