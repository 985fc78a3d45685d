//! Says on standard error what a command is waiting for, so that neither a person nor a build takes it for hanging.

use std::pin::pin;
use std::time::Duration;

use engine::output;
use indicatif::ProgressBar;
use tokio::time::{Instant, timeout};

/// Even where one wait follows another, this keeps the silence within the 30 s that the manual promises.
const STATUS_INTERVAL: Duration = Duration::from_secs(15);

/// Awaits `work`, and prints a line at each interval. `awaited` completes the words "waiting for".
pub(super) async fn with_status<T>(awaited: impl Fn() -> String, work: impl Future<Output = T>) -> T {
    with_status_above(&ProgressBar::hidden(), awaited, work).await
}

/// Like [`with_status`], for a command that draws a progress bar in a terminal.
pub(super) async fn with_status_above<T>(
    bar: &ProgressBar,
    awaited: impl Fn() -> String,
    work: impl Future<Output = T>,
) -> T {
    let began = Instant::now();
    let mut work = pin!(work);
    loop {
        if let Ok(result) = timeout(STATUS_INTERVAL, &mut work).await {
            return result;
        }
        let line = format!("[{} s] waiting for {}", began.elapsed().as_secs(), awaited());
        bar.suspend(|| output::error(line));
    }
}
