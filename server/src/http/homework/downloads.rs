//! Hands out a learner's answers as the files that `aegis grade` reads, and a lock that has passed also as a program.

use std::io::{Cursor, Write};

use axum::extract::{Path, State};
use axum::http::header;
use axum::response::IntoResponse;
use course::homework::your_lock::answer::LockAnswer;
use course::homework::your_lock::{program, take_home};
use course::homework::{Exercise, Language, exercise};
use zip::ZipWriter;
use zip::result::ZipResult;
use zip::write::SimpleFileOptions;

use super::{ApiError, App, Learner, find_exercise};
use crate::control::homework::FinalAnswer;

pub(super) async fn download_attempt(
    State(app): State<App>,
    Path((name, number)): Path<(String, u32)>,
    learner: Learner,
) -> Result<impl IntoResponse, ApiError> {
    let exercise = find_exercise(&name)?;
    let control = app.homework.control().await.map_err(ApiError::lab)?;
    let text = control.submitted_text(&learner.0, exercise.slug, number).await.map_err(ApiError::lab)?;
    let (name, content) = answer_file(exercise, text.ok_or(ApiError::NotFound("attempt"))?);
    Ok(([(header::CONTENT_DISPOSITION, format!("attachment; filename=\"{name}\""))], content))
}

pub(super) async fn download_all(State(app): State<App>, learner: Learner) -> Result<impl IntoResponse, ApiError> {
    let control = app.homework.control().await.map_err(ApiError::lab)?;
    let answers = control.final_answers(&learner.0).await.map_err(ApiError::lab)?;
    if answers.is_empty() {
        return Err(ApiError::NotFound("attempt"));
    }
    let headers = [
        (header::CONTENT_TYPE, "application/zip"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"aegis-homework.zip\""),
    ];
    Ok((headers, zip(answers).map_err(ApiError::lab)?))
}

fn zip(answers: Vec<FinalAnswer>) -> ZipResult<Vec<u8>> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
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
                add_to_zip(&mut zip, &format!("{}/{name}", exercise.slug), &content)?;
            }
        }
        let (name, content) = answer_file(exercise, answer.text);
        add_to_zip(&mut zip, &format!("{folder}{name}"), &content)?;
    }
    Ok(zip.finish()?.into_inner())
}

fn add_to_zip(zip: &mut ZipWriter<Cursor<Vec<u8>>>, path: &str, content: &str) -> ZipResult<()> {
    zip.start_file(format!("aegis-homework/{path}"), SimpleFileOptions::default())?;
    Ok(zip.write_all(content.as_bytes())?)
}

/// The name and the content of the file for an answer.
fn answer_file(exercise: &Exercise, answer: String) -> (String, String) {
    let content = if exercise.language == Language::Lock { take_home::file(&answer) } else { answer };
    (format!("{}.{}", exercise.slug, exercise.language.extension()), content)
}
