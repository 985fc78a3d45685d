//! Makes the timeline that stands for a stored run, for the pages that show its result.

use std::sync::Arc;

use app::run::presentation;
use app::run::state::RunProjection;
use domain::event::Event;
use engine::error::LabError;
use film::timeline::Timeline;

pub(crate) async fn of_run(events: Vec<Arc<Event>>) -> Result<Timeline, LabError> {
    let read = move || {
        let log: Vec<Event> = events.into_iter().map(Arc::unwrap_or_clone).collect();
        presentation::timeline_of_run(&log, &RunProjection::of(&log)).1
    };
    tokio::task::spawn_blocking(read).await.map_err(|error| LabError::Lab(error.to_string()))
}
