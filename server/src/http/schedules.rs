//! Read-only previews for the schedule editor. The server computes them, because the frontend has no time zone data.

use axum::body::Bytes;
use axum::extract::Query;
use axum::routing::post;
use axum::{Form, Json, Router};
use engine::text;
use locks::catalog::{Imported, Schedule};
use scenario::cron::crontab;
use scenario::cron::timetable::{self, InvalidSchedule, Timetable};
use serde::Deserialize;

use super::App;
use super::problem::ApiError;

pub fn router() -> Router<App> {
    Router::new().route("/api/schedules/preview", post(preview)).route("/api/schedules/crontab", post(read_crontab))
}

#[derive(Deserialize)]
struct Preview {
    cron: String,
    time_zone: String,
    /// The start time of the preview. An empty string means now.
    #[serde(default)]
    from: String,
}

/// Returns the next five fire times. An invalid expression is a normal result here, because the user is still typing.
async fn preview(Form(form): Form<Preview>) -> Json<Result<Vec<String>, String>> {
    let times = || -> Result<_, InvalidSchedule> {
        let from_ms = if form.from.is_empty() {
            chrono::Utc::now().timestamp_millis()
        } else {
            timetable::parse_time(&form.from)?
        };
        Ok(Timetable::new(&form.cron, &form.time_zone)?.preview(from_ms, 5))
    };
    Json(times().map_err(|error| error.to_string()))
}

#[derive(Deserialize)]
struct Import {
    time_zone: String,
    /// The existing schedules, as JSON.
    existing: String,
}

async fn read_crontab(Query(import): Query<Import>, file: Bytes) -> Result<Json<Imported>, ApiError> {
    timetable::zone(&import.time_zone).map_err(|error| ApiError::Bad(error.to_string()))?;
    let text = text::decode(&file).map_err(ApiError::Bad)?.into_owned();
    let existing: Vec<Schedule> = serde_json::from_str(&import.existing)
        .map_err(|error| ApiError::Bad(format!("`existing` must be a list of schedules: {error}")))?;
    let read = move || crontab::read(&text, &import.time_zone, &existing);
    tokio::task::spawn_blocking(read).await.map(Json).map_err(ApiError::lab)
}
