//! Decides whether the machine's load can explain a late or missed tick. The tester logs when a replica waits for a
//! core, and when a start takes longer than planned.

use std::collections::BTreeMap;

use domain::application::Trial;

use crate::history::History;
use crate::start::{MeasuredStart, UP_AFTER_MS, UpSignal};
use crate::wording::seconds;

/// How often the tester looks at the replicas, and the shortest wait in that time that it logs.
pub const SAMPLE_MS: i64 = 1000;
pub const NOTABLE_MS: i64 = 250;
/// A wait of this length can make a timer miss its tick.
const STARVATION_WAIT_MS: i64 = 1000;

/// Tells of a replica that was up, but starved of CPU within this time.
pub(crate) fn starvation(history: &History, from_ms: i64, until_ms: i64) -> Option<String> {
    let mut waited_ms_by_replica: BTreeMap<&str, i64> = BTreeMap::new();
    for wait in &history.cpu_waits {
        let began_ms = wait.at_ms.saturating_sub(wait.waited_ms.max(SAMPLE_MS));
        if wait.was_up && began_ms <= until_ms && from_ms <= wait.at_ms {
            let sum_ms = waited_ms_by_replica.entry(&wait.replica).or_default();
            *sum_ms = sum_ms.saturating_add(wait.waited_ms);
        }
    }
    let (replica, waited_ms) = waited_ms_by_replica.into_iter().max_by_key(|(_, waited_ms)| *waited_ms)?;
    if waited_ms < STARVATION_WAIT_MS.min(history.profile.period_ms() / 4) {
        return None;
    }
    Some(format!("The machine was under load: {replica} had to wait {} for a core.", seconds(waited_ms)))
}

/// Tells of a replica or a store that was still down within this time, although it should have been back.
pub(crate) fn slow_restart(history: &History, from_ms: i64, until_ms: i64) -> Option<String> {
    let restart = history.slow_restarts.iter().find(|restart| {
        let excess_ms = restart.took_ms.saturating_sub(restart.planned_ms);
        restart.at_ms.saturating_sub(excess_ms) <= until_ms && from_ms <= restart.at_ms
    })?;
    Some(format!(
        "The outage was longer than planned: the start of {} took {}, instead of at most {}.",
        restart.name,
        seconds(restart.took_ms),
        seconds(restart.planned_ms)
    ))
}

/// Whether a start that has not ended in its time was kept from it by the load.
pub fn is_start_starved(took_ms: i64, waited_ms: i64) -> bool {
    waited_ms >= took_ms / 3
}

/// One start of a replica after a strike.
#[derive(Clone, Copy, Debug)]
pub struct Restart {
    pub took_ms: i64,
    /// How much of that time it waited for a core.
    pub waited_ms: i64,
    pub is_up: bool,
}

impl Restart {
    /// Returns the planned time, if the start has overrun it and so changed the fault.
    pub fn overrun(self, healthy_start: MeasuredStart, history: &History) -> Option<i64> {
        let planned_ms = healthy_start.took_ms * 5 / 4 + SAMPLE_MS;
        let is_overrun = if !self.is_up {
            is_start_starved(self.took_ms, self.waited_ms)
        } else if self.waited_ms > healthy_start.took_ms.max(SAMPLE_MS) {
            true
        } else if history.trial == Trial::AllDown {
            // Without `ready`, a replica may have been up for a period before it shows that.
            let unseen_ms =
                if healthy_start.signal == UpSignal::Ready { 0 } else { history.profile.period_ms() + UP_AFTER_MS };
            self.took_ms > planned_ms + unseen_ms
        } else {
            // It may be waiting for a lock of its former self, and the others should stand in for it.
            false
        };
        (is_overrun && self.took_ms > planned_ms).then_some(planned_ms)
    }
}
