//! Saves a draft, and tells a page what the server has.

use app::homework::data::{DraftState, ReplacedLine, SavedDraft};
use app::homework::forms;
use axum::Json;
use axum::body::Bytes;
use axum::extract::{Path, State};
use course::homework::Exercise;
use engine::error::LabError;

use super::form::{self, HomeworkForm};
use super::scripts::ScriptAnswers;
use super::{ApiError, App, Learner, find_exercise};
use crate::control::Control;
use crate::control::drafts::{Draft, ReplacedDraft};

pub(super) async fn show(
    State(app): State<App>,
    Path(name): Path<String>,
    learner: Learner,
) -> Result<Json<DraftState>, ApiError> {
    let exercise = find_exercise(&name)?;
    let control = app.homework.control().await?;
    Ok(Json(state(&control, &learner, exercise).await?))
}

pub(super) async fn save(
    State(app): State<App>,
    Path(name): Path<String>,
    learner: Learner,
    body: Bytes,
) -> Result<Json<SavedDraft>, ApiError> {
    let exercise = find_exercise(&name)?;
    let form = form::read(&body, exercise).map_err(ApiError::Bad)?;
    let draft = store(&app, &learner, exercise, &form).await?;
    Ok(Json(SavedDraft { revision: draft.revision, saved_ms: draft.saved_at.timestamp_millis() }))
}

pub(super) async fn store(
    app: &App,
    learner: &Learner,
    exercise: &'static Exercise,
    form: &HomeworkForm,
) -> Result<Draft, LabError> {
    let control = app.homework.control().await?;
    let answers = ScriptAnswers::load(&control, &learner.0, exercise).await?;
    let script_times = |old: Option<&Draft>| answers.script_times(old, &form.text);
    control.save_draft(&learner.0, exercise, &form.text, form.revision, script_times).await
}

pub(super) async fn state(
    control: &Control,
    learner: &Learner,
    exercise: &'static Exercise,
) -> Result<DraftState, LabError> {
    let draft = control.draft(&learner.0, exercise.slug).await?;
    let text = ScriptAnswers::load(control, &learner.0, exercise).await?.opening_text(draft.as_ref());
    let replaced = control.replaced_drafts(&learner.0, exercise.slug).await?;
    let line = |replaced: &ReplacedDraft| {
        ReplacedLine::new(replaced.id, replaced.kept_at.timestamp_millis(), &replaced.text, &text)
    };

    Ok(DraftState {
        revision: draft.as_ref().map_or(0, |draft| draft.revision),
        saved_ms: draft.map(|draft| draft.saved_at.timestamp_millis()),
        replaced: replaced.iter().map(line).collect(),
        submissions: control.submission_count(&learner.0, exercise.slug).await?,
        answer: forms::answer(exercise, &text),
    })
}
