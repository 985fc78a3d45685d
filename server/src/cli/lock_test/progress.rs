//! Shows on standard error how far the test is: one line that changes in a terminal, and otherwise a line now and then.
//! A breach is named as soon as it is seen, because shrinking and replaying it can take minutes.

use std::mem::discriminant;
use std::time::{Duration, Instant};

use engine::output;
use indicatif::ProgressBar;
use testers::lock_test::{LockTestPhase, LockTestProgress};
use tokio::sync::watch;
use tokio::time::timeout;

/// The longest silence without a terminal.
const MAX_SILENCE: Duration = Duration::from_secs(15);
const REDRAW_INTERVAL: Duration = Duration::from_millis(250);

/// Ends when the sender is dropped.
pub(super) async fn show(mut progress: watch::Receiver<LockTestProgress>) {
    let spinner = ProgressBar::new_spinner();
    let began = Instant::now();
    let mut printed_at = began;
    let mut printed_states = Vec::new();
    let mut printed_breaches = 0;
    while !matches!(timeout(REDRAW_INTERVAL, progress.changed()).await, Ok(Err(_))) {
        let current = progress.borrow_and_update().clone();
        for sentence in &current.breaches[printed_breaches..] {
            spinner.suspend(|| output::error(format_args!("seen, and still to be replayed: {sentence}")));
        }
        printed_breaches = current.breaches.len();
        let line = format!("[{} s] {}", began.elapsed().as_secs(), describe(current.phase, printed_breaches));
        let state = (discriminant(&current.phase), printed_breaches);
        if !spinner.is_hidden() {
            spinner.set_message(line);
            spinner.tick();
        } else if !printed_states.contains(&state) || printed_at.elapsed() >= MAX_SILENCE {
            output::error(line);
            printed_states.push(state);
            printed_at = Instant::now();
        }
    }
    spinner.finish_and_clear();
}

fn describe(phase: LockTestPhase, breaches: usize) -> String {
    let activity = match phase {
        LockTestPhase::Baseline => "watching the lock's requests to plan the scripted runs".to_owned(),
        LockTestPhase::Strikes { finished, known } => format!("scripted runs: {finished} of {known}"),
        LockTestPhase::Histories { played } => format!("generated histories: {played}"),
        LockTestPhase::Confirming => "shrinking and replaying".to_owned(),
    };
    if breaches == 0 { activity } else { format!("{activity}; breaches seen: {breaches}") }
}
