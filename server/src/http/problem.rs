//! The error type of all HTTP handlers. Responses are problem details (RFC 9457): what happened, whose fault it is, and
//! what to do. Internal causes are only written to the server's log.

use std::borrow::Cow;

use axum::Json;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use domain::event::Blame;
use engine::error::LabError;
use serde::Serialize;

use crate::control::archive::RunArchiveError;

#[derive(Debug, thiserror::Error)]
pub enum ApiError {
    /// Refused by the check of `Host` and `Origin`.
    #[error("{0}")]
    Forbidden(Cow<'static, str>),
    #[error("There is no such {0}.")]
    NotFound(&'static str),

    #[error("This run belongs to another learner, so you can only watch it. Open /lab to start your own.")]
    NotYours,
    #[error(
        "Aegis needs its cookie to know which runs and answers are yours, but your browser did not send it. Allow \
         cookies for this site, and then reload the page."
    )]
    NoCookie,

    /// The request is invalid.
    #[error("{0}")]
    Bad(String),
    /// The request is valid, but not possible in the current state.
    #[error("{0}")]
    Conflict(String),
    /// The client has reached the rate limit.
    #[error("Too many requests at once. Wait a second, then continue.")]
    TooMany,
    /// The maximum number of live sessions is reached.
    #[error("{0}")]
    Full(String),
    /// An internal error.
    #[error("The lab failed while it handled this request. The lab's log contains the cause.")]
    Lab(#[source] Box<dyn std::error::Error + Send + Sync>),
}

impl ApiError {
    pub fn lab(cause: impl Into<Box<dyn std::error::Error + Send + Sync>>) -> Self {
        ApiError::Lab(cause.into())
    }

    /// Log the internal cause, which the response omits. Client errors are not logged.
    pub(super) fn log(&self, what: &str) {
        match self {
            ApiError::Lab(cause) => tracing::error!(error = %Causes(cause.as_ref()), "{what}"),
            ApiError::Full(why) => tracing::info!(why, "{what}"),
            _ => {}
        }
    }

    pub fn parts(&self) -> (StatusCode, &'static str, Blame) {
        match self {
            ApiError::Forbidden(_) => (StatusCode::FORBIDDEN, "Refused", Blame::Yours),
            ApiError::NoCookie => (StatusCode::FORBIDDEN, "The cookie is missing", Blame::Yours),
            ApiError::NotFound(_) | ApiError::NotYours => (StatusCode::NOT_FOUND, "Not found", Blame::Yours),

            ApiError::Bad(_) => (StatusCode::UNPROCESSABLE_ENTITY, "Invalid request", Blame::Yours),
            ApiError::Conflict(_) => (StatusCode::CONFLICT, "Not possible now", Blame::Yours),
            ApiError::TooMany => (StatusCode::TOO_MANY_REQUESTS, "Too fast", Blame::Yours),
            ApiError::Full(_) => (StatusCode::SERVICE_UNAVAILABLE, "The lab is full", Blame::Lab),
            ApiError::Lab(_) => (StatusCode::INTERNAL_SERVER_ERROR, "The lab failed", Blame::Lab),
        }
    }
}

impl From<LabError> for ApiError {
    fn from(error: LabError) -> Self {
        ApiError::lab(error)
    }
}

impl From<RunArchiveError> for ApiError {
    fn from(error: RunArchiveError) -> Self {
        match error {
            RunArchiveError::NotFound => ApiError::NotFound("run"),
            other => ApiError::lab(other),
        }
    }
}

/// The content type of an RFC 9457 error response.
pub(super) const PROBLEM_CONTENT_TYPE: &str = "application/problem+json";

/// The maximum length of an error response's `detail` field, in characters.
const MAX_DETAIL_CHARS: usize = 2000;

#[derive(Serialize)]
struct ProblemDetails {
    title: &'static str,
    status: u16,
    detail: String,
    whose: Blame,
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let (status, title, whose) = self.parts();
        self.log("request failed");
        respond(status, title, self.to_string(), whose)
    }
}

/// Truncates an error message to `MAX_DETAIL_CHARS` characters, because it may quote very long input.
fn shortened(detail: String) -> String {
    match detail.char_indices().nth(MAX_DETAIL_CHARS) {
        Some((end, _)) => format!("{} ...", &detail[..end]),
        None => detail,
    }
}

pub(super) fn respond(status: StatusCode, title: &'static str, detail: String, whose: Blame) -> Response {
    let body = ProblemDetails { title, status: status.as_u16(), detail: shortened(detail), whose };
    (status, [(header::CONTENT_TYPE, PROBLEM_CONTENT_TYPE)], Json(body)).into_response()
}

/// Formats an error with all its causes in one line.
pub struct Causes<'a>(pub &'a (dyn std::error::Error + 'a));

impl std::fmt::Display for Causes<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}", self.0)?;
        let mut cause = self.0.source();
        while let Some(error) = cause {
            write!(f, ": {error}")?;
            cause = error.source();
        }
        Ok(())
    }
}
