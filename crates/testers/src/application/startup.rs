//! Follows the replicas of one run while they start. It feeds [`StartTracker`] with the log and with their use of the
//! CPU, and logs what that decides.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use engine::clock::now_us;
use engine::run::log::Log;
use parking_lot::Mutex;
use scheduler_rules::start::StartTracker;
use tokio::time::sleep;

use super::bank::Bank;
use super::probe::{self, Family};
use super::queue::Turn;
use super::replicas::Replicas;

const BEAT: Duration = Duration::from_millis(100);
/// A replica is busy if it uses `BUSY_MS` of CPU time within this many beats. On a loaded machine it gets less than
/// that, so waiting for a core counts too.
const BEATS_PER_SAMPLE: usize = 10;
const BUSY_MS: i64 = 150;

pub(super) fn monotonic_ms() -> i64 {
    (now_us() / 1000) as i64
}

pub(super) struct Startup {
    log: Arc<Log>,
    /// The state up to an event, and that event's number.
    read: Mutex<(StartTracker, u64)>,
    /// The turn for the run's first start.
    turn: Mutex<Option<Turn>>,
}

impl Startup {
    pub(super) fn new(log: Arc<Log>, starts: StartTracker, turn: Turn) -> Startup {
        Startup { log, read: Mutex::new((starts, 0)), turn: Mutex::new(Some(turn)) }
    }

    pub(super) fn look<T>(&self, read: impl FnOnce(&mut StartTracker) -> T) -> T {
        let mut state = self.read.lock();
        let (starts, seq) = &mut *state;
        for event in self.log.after(*seq) {
            starts.push(&event);
            *seq = event.seq;
        }
        read(starts)
    }

    pub(super) fn pass_turn(&self) {
        self.turn.lock().take();
    }

    /// Waits until the replicas are up for the first time. Else returns one that is overdue, and what to tell the user.
    /// Passes the turn on as soon as they rest, but not before they can have used `cpu_ms`.
    pub(super) async fn await_first(&self, cpu_ms: i64) -> Option<(String, String)> {
        let mut turn = self.turn.lock().take();
        let since_ms = monotonic_ms();
        while !self.look(|starts| starts.down().is_empty()) {
            let now_ms = monotonic_ms();
            turn.take_if(|_| now_ms >= since_ms + cpu_ms && self.look(|starts| starts.are_idle(now_ms)));
            if let Some(overdue) = self.look(|starts| starts.overdue(since_ms, now_ms)) {
                return Some(overdue);
            }
            sleep(BEAT).await;
        }
        None
    }

    /// Logs that a replica is up once its traffic counts.
    pub(super) async fn follow(&self, replicas: &Replicas, bank: &Bank) -> Infallible {
        let mut used_ms = BTreeMap::new();
        loop {
            for _ in 0..BEATS_PER_SAMPLE {
                sleep(BEAT).await;
                for name in self.look(|starts| starts.mark_up_by_traffic(monotonic_ms())) {
                    // The replica may have been killed meanwhile.
                    _ = bank.desk.lock().ready(&name);
                }
            }
            for name in self.look(|starts| starts.down()) {
                let pids = replicas.pids(&name);
                let cpu_ms = probe::look(pids.clone(), Family::cpu_ms).await.unwrap_or(0);
                let new_ms = cpu_ms - used_ms.insert(pids.clone(), cpu_ms).unwrap_or(0);
                if new_ms >= BUSY_MS || probe::look(pids, Family::is_runnable).await {
                    self.look(|starts| starts.saw_busy(&name, monotonic_ms()));
                }
            }
        }
    }
}
