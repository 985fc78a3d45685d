//! The background task of a live session. It pauses and closes idle sessions, starts a new log segment when the
//! current one is full, lets the judge decide the ticks of a lab that has gone quiet, and follows the machine's sleeps.

use std::sync::Arc;
use std::time::Duration;

use app::run::data::IdleReason;
use domain::event::{CloseReason, EndReason};
use tokio::time::{Instant, sleep};

use super::{LiveSession, Shared, idle};

const IDLE_CHECK_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Clone, Copy)]
pub(super) struct LastActivity {
    /// The number of open pages that show the session.
    pub open_pages: usize,
    /// When a browser page last stopped showing the session.
    pub watched_at: Instant,
    /// When the owner last did something.
    pub acted_at: Instant,
}

impl LastActivity {
    pub fn now() -> LastActivity {
        LastActivity { open_pages: 0, watched_at: Instant::now(), acted_at: Instant::now() }
    }
}

pub(super) async fn supervise(live: Arc<LiveSession>) {
    tokio::join!(keep_within_limits(&live), decide_quiet_ticks(&live), follow_sleeps(&live));
}

async fn follow_sleeps(live: &LiveSession) {
    while live.close_token.run_until_cancelled(sleep(IDLE_CHECK_INTERVAL)).await.is_some() {
        if live.has_sleep_to_follow() {
            live.record_change().await;
        }
    }
}

/// Timers keep the log moving by themselves, and a puzzle waits for the judge as part of each move.
async fn decide_quiet_ticks(live: &LiveSession) {
    let mut judged_seq = 0;
    while live.tag().is_none() && live.close_token.run_until_cancelled(sleep(IDLE_CHECK_INTERVAL)).await.is_some() {
        let newest_seq = live.log().newest();
        if newest_seq != judged_seq && !live.setup().cron {
            judged_seq = newest_seq;
            // What runs out while nobody looks is not part of the moves that an idle lab gets back.
            if live.activity.lock().open_pages > 0 {
                live.record_change().await;
            }
            live.wait_for_judge().await;
        }
    }
}

async fn keep_within_limits(live: &LiveSession) {
    while !live.is_over() {
        let Some(shared) = live.shared.upgrade() else { return };
        let mut log_length = live.log().changed();
        let max_events = shared.limits.max_segment_events;
        tokio::select! {
            () = live.close_token.cancelled() => {}
            () = sleep(IDLE_CHECK_INTERVAL) => pause_or_close_if_idle(live, &shared).await,
            true = async { log_length.wait_for(|length| *length >= max_events).await.is_ok() } => {
                live.new_segment().await;
            }
            () = shared.lab.warden_died() => live.end(EndReason::LabFailed, None).await,
        }
    }
}

async fn pause_or_close_if_idle(live: &LiveSession, shared: &Shared) {
    let LastActivity { open_pages, watched_at, acted_at } = *live.activity.lock();
    let (limits, is_lab) = (shared.limits, live.tag().is_none());
    let unwatched_for = if open_pages == 0 { watched_at.max(acted_at).elapsed() } else { Duration::ZERO };
    let is_idle =
        unwatched_for >= limits.unwatched_timeout || (is_lab && acted_at.elapsed() >= limits.inactivity_timeout);
    if !is_idle {
        return;
    }
    if !is_lab {
        return live.suspend(CloseReason::Idle).await;
    }
    // A learner who waits for a start is not idle.
    let Some(_guard) = shared.opening_locks.try_lock(live.owner()).filter(|_| !live.is_over()) else { return };
    let is_place_needed =
        shared.queue.lock().needs_a_lab(limits.sessions, &shared.lab_owners(), Instant::now().into_std());
    if is_place_needed {
        idle::close(live, shared, IdleReason::PlaceNeeded).await;
    } else if unwatched_for >= limits.abandoned_timeout {
        idle::close(live, shared, IdleReason::Abandoned).await;
    } else if live.setup().cron {
        live.stop_timers().await;
    }
}
