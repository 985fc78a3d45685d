//! Why a session has no connection.

use std::io;

/// A connection could not be opened, or was lost. The text goes into the event log.
#[derive(Debug, thiserror::Error)]
pub(in crate::replica) enum ConnectionError {
    #[error("no answer in time")]
    Timeout,
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error(transparent)]
    Postgres(#[from] sqlx::Error),
    /// Postgres has announced the end of the session.
    #[error("{}", .0.message())]
    Terminated(Box<dyn sqlx::error::DatabaseError>),
    #[error(transparent)]
    Redis(#[from] redis::RedisError),
    #[error(transparent)]
    Http(#[from] hyper::Error),
    #[error(transparent)]
    HttpRequest(#[from] hyper::http::Error),
    #[error(transparent)]
    HttpBody(Box<dyn std::error::Error + Send + Sync>),
}
