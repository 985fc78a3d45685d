//! The bank's HTTP routes and request limits. Each payment request (settlement) runs in its own task, so it completes
//! even if the client's connection breaks.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::{DefaultBodyLimit, Query, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Json, Router};
use serde::Deserialize;
use tokio::sync::Semaphore;
use tokio::time::timeout;
use tokio_util::task::TaskTracker;

use super::BankError;
use super::settler::Settler;
use crate::protocol::bank::{SETTLEMENTS_PATH, Settlement, SettlementRecord};

const MAX_BODY_BYTES: usize = 16 << 10;
/// The maximum number of payment requests handled at the same time. Each may need two connections to Postgres.
const MAX_CONCURRENT: usize = 16;
/// How long the HTTP handler waits for a payment to finish before it returns an error. The payment keeps running.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(8);
/// The maximum number of payment records that one `GET` request returns.
const MAX_LISTED: u32 = 1000;

#[derive(Clone)]
struct AppState {
    settler: Arc<Settler>,
    tasks: TaskTracker,
    permits: Arc<Semaphore>,
}

/// The bank's HTTP routes. Each payment request runs as a task in `tasks`.
pub(super) fn router(settler: Arc<Settler>, tasks: TaskTracker) -> Router {
    Router::new()
        .route(SETTLEMENTS_PATH, get(list).post(settle))
        .route("/healthz", get(healthz))
        .layer(DefaultBodyLimit::max(MAX_BODY_BYTES))
        .with_state(AppState { settler, tasks, permits: Arc::new(Semaphore::new(MAX_CONCURRENT)) })
}

async fn settle(State(state): State<AppState>, Json(settlement): Json<Settlement>) -> Result<Response, ServiceError> {
    let AppState { settler, tasks, permits } = state;
    let settling = tasks.spawn(async move {
        // Ignore the error: acquiring a permit fails only if the semaphore is closed, which never happens.
        let _permit = permits.acquire_owned().await;
        settler.settle(&settlement).await
    });
    let reply = match timeout(ANSWER_TIMEOUT, settling).await {
        Ok(Ok(reply)) => reply?,
        Ok(Err(error)) => {
            tracing::error!(%error, "a settlement task failed");
            return Err(ServiceError::Timeout);
        }
        Err(_) => return Err(ServiceError::Timeout),
    };
    let status = StatusCode::from_u16(reply.status()).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    Ok((status, Json(reply)).into_response())
}

#[derive(Deserialize)]
struct ListQuery {
    limit: Option<u32>,
}

async fn list(
    State(state): State<AppState>,
    Query(query): Query<ListQuery>,
) -> Result<Json<Vec<SettlementRecord>>, ServiceError> {
    Ok(Json(state.settler.list(query.limit.unwrap_or(100).min(MAX_LISTED)).await?))
}

async fn healthz(State(state): State<AppState>) -> Result<&'static str, ServiceError> {
    state.settler.list(1).await?;
    Ok("ok\n")
}

/// An error that leaves the client unsure whether the bank accepted the payment.
enum ServiceError {
    Bank(BankError),
    Timeout,
}

impl From<BankError> for ServiceError {
    fn from(error: BankError) -> ServiceError {
        ServiceError::Bank(error)
    }
}

impl IntoResponse for ServiceError {
    fn into_response(self) -> Response {
        let (status, text) = match self {
            ServiceError::Bank(error @ BankError::Epoch(_)) => (StatusCode::UNPROCESSABLE_ENTITY, error.to_string()),
            ServiceError::Bank(error) => {
                tracing::warn!(%error, "a request to the bank failed");
                (StatusCode::SERVICE_UNAVAILABLE, "the bank's database does not answer".to_owned())
            }
            ServiceError::Timeout => (StatusCode::GATEWAY_TIMEOUT, "the settlement took too long".to_owned()),
        };
        (status, Json(serde_json::json!({ "error": text }))).into_response()
    }
}
