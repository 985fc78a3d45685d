//! Hands out a learner's answers as the files that `aegis grade` reads, and a lock that has passed also as a program.

use axum::extract::{Path, State};
use axum::http::header;
use axum::response::IntoResponse;
use course::homework::your_lock::answer::LockAnswer;
use course::homework::your_lock::{program, take_home};
use course::homework::{Exercise, Language, exercise};

use super::{ApiError, App, Learner, find_exercise};
use crate::control::homework::FinalAnswer;
use crate::http::archive;

pub(super) async fn download_attempt(
    State(app): State<App>,
    Path((name, number)): Path<(String, u32)>,
    learner: Learner,
) -> Result<impl IntoResponse, ApiError> {
    let exercise = find_exercise(&name)?;
    let control = app.homework.control().await?;
    let text = control.submitted_text(&learner.0, exercise.slug, number).await?;
    let (name, content) = answer_file(exercise, text.ok_or(ApiError::NotFound("attempt"))?);
    Ok(([(header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}\""))], content))
}

pub(super) async fn download_all(State(app): State<App>, learner: Learner) -> Result<impl IntoResponse, ApiError> {
    let control = app.homework.control().await?;
    let answers = control.final_answers(&learner.0).await?;
    if answers.is_empty() {
        return Err(ApiError::NotFound("attempt"));
    }
    archive::zip("aegis-homework", files(answers))
}

fn files(answers: Vec<FinalAnswer>) -> Vec<(String, String)> {
    let mut files = Vec::new();
    for answer in answers {
        // The answer to `own-lock` only names a program.
        let Some(exercise) = exercise(&answer.exercise).filter(|exercise| exercise.language != Language::Program)
        else {
            continue;
        };
        let folder = if answer.is_passed { "" } else { "not-passed/" };
        if answer.is_passed
            && exercise.language == Language::Lock
            && let Ok(lock) = LockAnswer::read(&answer.text)
        {
            for (name, content) in program::files(&lock) {
                files.push((format!("{}/{name}", exercise.slug), content));
            }
        }
        let (name, content) = answer_file(exercise, answer.text);
        files.push((format!("{folder}{name}"), content));
    }
    files
}

/// The name and the content of the file for an answer.
fn answer_file(exercise: &Exercise, answer: String) -> (String, String) {
    let content = if exercise.language == Language::Lock { take_home::file(&answer) } else { answer };
    (format!("{}.{}", exercise.slug, exercise.language.extension()), content)
}
