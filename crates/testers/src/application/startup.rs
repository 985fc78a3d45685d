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

use super::bank::AppBank;
use super::probe::{self, ProcessTree};
use super::queue::CpuPermit;
use super::replicas::AppReplicas;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// A replica is busy if it uses `BUSY_CPU_MS` of CPU time within this many polls. On a loaded machine it gets less than
/// that, so waiting for a core counts too.
const POLLS_PER_SAMPLE: usize = 10;
const BUSY_CPU_MS: i64 = 150;

pub(super) fn monotonic_ms() -> i64 {
    (now_us() / 1000) as i64
}

pub(super) struct Startup {
    log: Arc<Log>,
    /// The state up to an event, and that event's number.
    tracker_and_seq: Mutex<(StartTracker, u64)>,
    /// The CPU permit for the run's first start.
    permit: Mutex<Option<CpuPermit>>,
}

impl Startup {
    pub(super) fn new(log: Arc<Log>, tracker: StartTracker, permit: CpuPermit) -> Startup {
        Startup { log, tracker_and_seq: Mutex::new((tracker, 0)), permit: Mutex::new(Some(permit)) }
    }

    pub(super) fn inspect<T>(&self, read: impl FnOnce(&mut StartTracker) -> T) -> T {
        let mut state = self.tracker_and_seq.lock();
        let (tracker, seq) = &mut *state;
        for event in self.log.after(*seq) {
            tracker.push(&event);
            *seq = event.seq;
        }
        read(tracker)
    }

    pub(super) fn release_cpu(&self) {
        self.permit.lock().take();
    }

    /// Waits until the replicas are up for the first time. Else returns one that is overdue, and what to tell the user.
    /// Releases the CPU permit as soon as they are idle, but not before they can have used `cpu_ms`.
    pub(super) async fn await_first(&self, cpu_ms: i64) -> Option<(String, String)> {
        let mut permit = self.permit.lock().take();
        let since_ms = monotonic_ms();
        while !self.inspect(|tracker| tracker.down().is_empty()) {
            let now_ms = monotonic_ms();
            if permit.is_some() && now_ms >= since_ms + cpu_ms && self.inspect(|tracker| tracker.are_idle(now_ms)) {
                permit = None;
            }
            if let Some(overdue) = self.inspect(|tracker| tracker.overdue(since_ms, now_ms)) {
                return Some(overdue);
            }
            sleep(POLL_INTERVAL).await;
        }
        None
    }

    /// Logs that a replica is up once its traffic counts.
    pub(super) async fn follow(&self, replicas: &AppReplicas, bank: &AppBank) -> Infallible {
        let mut cpu_ms_by_pids = BTreeMap::new();
        loop {
            for _ in 0..POLLS_PER_SAMPLE {
                sleep(POLL_INTERVAL).await;
                for name in self.inspect(|tracker| tracker.mark_up_by_traffic(monotonic_ms())) {
                    // The replica may have been killed meanwhile.
                    _ = bank.state.lock().mark_ready(&name);
                }
            }
            for name in self.inspect(|tracker| tracker.down()) {
                let pids = replicas.pids(&name);
                let cpu_ms = probe::inspect(pids.clone(), ProcessTree::cpu_ms).await.unwrap_or(0);
                let cpu_ms_in_sample = cpu_ms - cpu_ms_by_pids.insert(pids.clone(), cpu_ms).unwrap_or(0);
                if cpu_ms_in_sample >= BUSY_CPU_MS || probe::inspect(pids, ProcessTree::is_runnable).await {
                    self.inspect(|tracker| tracker.saw_busy(&name, monotonic_ms()));
                }
            }
        }
    }
}
