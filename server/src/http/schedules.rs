//! Read-only previews for the schedule editor. The server computes them, because the frontend has no time zone data.

use axum::body::Bytes;
use axum::extract::Query;
use axum::routing::post;
use axum::{Form, Json, Router};
use domain::catalog::{Dialect, Imported, Schedule};
use engine::text;
use scenario::cron::timetable::Timetable;
use scenario::cron::zone::Zone;
use scenario::cron::{self, InvalidSchedule, crontab};
use serde::Deserialize;

use super::App;
use super::problem::ApiError;

pub fn router() -> Router<App> {
    Router::new()
        .route("/api/schedules/preview", post(preview))
        .route("/api/schedules/warnings", post(warnings))
        .route("/api/schedules/crontab", post(read_crontab))
}

#[derive(Deserialize)]
struct Preview {
    cron: String,
    #[serde(default)]
    dialect: Dialect,
    time_zone: String,
    /// The start time of the preview. An empty string means now.
    #[serde(default)]
    from: String,
}

impl Preview {
    fn schedule(&self) -> Schedule {
        Schedule { dialect: self.dialect, time_zone: self.time_zone.clone(), ..Schedule::new("", &self.cron) }
    }

    fn start_ms(&self) -> Result<i64, InvalidSchedule> {
        if self.from.is_empty() {
            return Ok(chrono::Utc::now().timestamp_millis());
        }
        Timetable::of(&self.schedule())?.preview_start_ms(&self.from)
    }
}

/// Returns the next five fire times. An invalid expression is a normal result here, because the user is still typing.
async fn preview(Form(form): Form<Preview>) -> Json<Result<Vec<String>, String>> {
    let times = form.start_ms().and_then(|from_ms| Ok(Timetable::of(&form.schedule())?.preview(from_ms, 5)));
    Json(times.map_err(|error| error.to_string()))
}

/// Returns the warnings that go with a preview. An invalid form has none.
async fn warnings(Form(form): Form<Preview>) -> Result<Json<Vec<String>>, ApiError> {
    let find = move || {
        let warnings = form.start_ms().map(|from_ms| cron::warnings(&form.schedule(), from_ms));
        warnings.unwrap_or_default().iter().map(ToString::to_string).collect()
    };
    tokio::task::spawn_blocking(find).await.map(Json).map_err(ApiError::lab)
}

#[derive(Deserialize)]
struct Import {
    time_zone: String,
    /// The existing schedules, as JSON.
    existing: String,
}

async fn read_crontab(Query(import): Query<Import>, file: Bytes) -> Result<Json<Imported>, ApiError> {
    Zone::parse(&import.time_zone).map_err(|error| ApiError::Bad(error.to_string()))?;
    let text = text::decode_lossy(&file).into_owned();
    let existing: Vec<Schedule> = serde_json::from_str(&import.existing)
        .map_err(|error| ApiError::Bad(format!("`existing` must be a list of schedules: {error}")))?;
    let read = move || crontab::read(&text, &import.time_zone, &existing);
    tokio::task::spawn_blocking(read).await.map(Json).map_err(ApiError::lab)
}
