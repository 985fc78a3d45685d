//! Follows the log of an application's run: waits for conditions on it, and logs what only time can tell.

use std::sync::Arc;
use std::time::Duration;

use domain::application::{Profile, SCHEDULE};
use domain::event::Kind;
use domain::ids::Slot;
use domain::item;
use engine::run::ActionError;
use engine::run::log::{Log, Recorder};
use parking_lot::Mutex;
use scheduler_rules::history::History;
use scheduler_rules::ticks;
use tokio::time::{Instant, sleep, timeout};

use super::now_ms;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A timer of the lab that is this late shows that the machine is too slow.
const MAX_TIMER_LAG: Duration = Duration::from_secs(1);

pub(super) struct LogWatcher {
    recorder: Recorder,
    log: Arc<Log>,
    /// The history up to an event, and that event's number.
    history_and_seq: Mutex<(History, u64)>,
}

impl LogWatcher {
    pub(super) fn new(recorder: Recorder) -> Result<LogWatcher, ActionError> {
        let log = recorder.log();
        let events = log.after(0);
        let history = History::of(events.iter().map(|event| &**event));
        let history = history.ok_or_else(|| ActionError::lab("this is not the run of an application"))?;
        Ok(LogWatcher { recorder, log, history_and_seq: Mutex::new((history, events.len() as u64)) })
    }

    pub(super) fn inspect<T>(&self, read: impl FnOnce(&History) -> T) -> T {
        let mut state = self.history_and_seq.lock();
        let (history, seq) = &mut *state;
        for event in self.log.after(*seq) {
            history.push(&event);
            *seq = event.seq;
        }
        read(history)
    }

    /// Calls `find` now and after each new event, until it returns a value. Returns `None` after `limit`.
    pub(super) async fn wait_until<T>(&self, limit: Duration, find: impl Fn(&History) -> Option<T>) -> Option<T> {
        let mut changed = self.log.changed();
        let found = async {
            loop {
                let began = Instant::now();
                if let Some(found) = self.inspect(&find) {
                    return Some(found);
                }

                // A tick with a thousand items has ten thousand events, and the bank needs the CPU for them.
                if began.elapsed() > Duration::from_millis(1) {
                    sleep((4 * began.elapsed()).min(POLL_INTERVAL)).await;
                }
                changed.changed().await.ok()?;
            }
        };
        timeout(limit, found).await.ok().flatten()
    }

    pub(super) async fn until_spoiled(&self) {
        while !self.inspect(History::is_spoiled) {
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Logs each tick that is due from now on. Returns only if the machine is too slow.
    pub(super) async fn log_due_ticks(&self, profile: &Profile) -> ActionError {
        // An item that the job never begins has no other event that a timeline could show.
        let mut schedules = vec![SCHEDULE.to_owned()];
        self.inspect(|history| schedules.extend(history.due_items.iter().map(|due| item::schedule(Some(due)))));

        let mut newest_tick = ticks::latest(profile, now_ms());
        loop {
            let due = Instant::now() + POLL_INTERVAL;
            sleep(POLL_INTERVAL).await;
            let lag = due.elapsed();
            if lag >= MAX_TIMER_LAG {
                let ms = lag.as_millis();
                return ActionError::Inconclusive(format!(
                    "The machine was too slow: a timer of the lab was {ms} ms late."
                ));
            }
            let tick = ticks::latest(profile, now_ms());
            if profile.is_aligned && !profile.is_poller && tick > newest_tick {
                newest_tick = tick;
                for schedule in &schedules {
                    let slot = Slot { schedule: schedule.clone(), fire_ms: tick };
                    self.recorder.note(Kind::SlotFired { slot, lock: schedule.clone(), to: Vec::new() });
                }
            }
        }
    }
}
