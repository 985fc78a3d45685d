//! Waits until the application has got over a strike. Otherwise a result could be that of two faults at once.

use std::collections::BTreeSet;

use domain::application::Witness;
use scheduler_rules::history::{History, JobExecution};
use scheduler_rules::strikes::StrikeTry;

use super::FaultScript;
use super::moments::{sleep_until_ms, time_until};
use crate::application::now_ms;

/// The strikes of a run so far.
#[derive(Default)]
pub(super) struct StrikeProgress {
    /// The tick that each strike has aimed at.
    pub(super) struck_ticks: Vec<i64>,
    /// When the newest has ended.
    healed_ms: Option<i64>,
    /// How long the newest restart of a replica took.
    pub(super) restart_ms: Option<i64>,
    /// The newest try that is over, and what came of it.
    pub(super) newest_try: StrikeTry,
    pub(super) witness: Option<Witness>,
}

impl StrikeProgress {
    pub(super) fn begin(&mut self, tick_ms: i64) {
        self.struck_ticks.push(tick_ms);
        self.healed_ms = None;
    }

    /// Returns whether a strike was going on.
    pub(super) fn end(&mut self, now_ms: i64) -> bool {
        let was_striking = self.healed_ms.is_none();
        self.healed_ms.get_or_insert(now_ms);
        was_striking
    }

    /// The tick and the end of the newest strike.
    fn newest_strike(&self) -> Option<(i64, i64)> {
        self.struck_ticks.last().copied().zip(self.healed_ms)
    }
}

impl FaultScript {
    /// Waits for retries that may still come, and for an undisturbed tick. Returns whether another strike may follow.
    pub(super) async fn wait_for_recovery(&self) -> bool {
        let Some((tick_ms, healed_ms)) = self.progress.lock().newest_strike() else { return true };
        let locks_expired_ms = healed_ms + self.profile.recover_ms();
        self.watch
            .wait_until(time_until(locks_expired_ms), |history| is_all_paid(history, tick_ms).then_some(()))
            .await;
        let has_run_on_time = |history: &History| {
            let is_on_time =
                |job: &JobExecution| job.has_paid() && job.began_ms < job.tick_ms + self.profile.period_ms();
            history.jobs_of_ticks(healed_ms..).iter().any(is_on_time)
        };
        let limit = time_until(locks_expired_ms + self.job_timeout().as_millis() as i64);
        let recovered = self.watch.wait_until(limit, |history| {
            (history.down().is_empty() && history.is_idle() && has_run_on_time(history)).then_some(())
        });
        recovered.await.is_some()
    }

    /// Waits until every lock of the last strike has expired, and the job runs steadily. If the limit runs out, the
    /// verdict says what has not recovered.
    pub(super) async fn wait_for_final_recovery(&self) {
        let newest_strike = self.progress.lock().newest_strike();
        let locks_expired_ms = newest_strike.map_or(now_ms(), |(_, healed_ms)| healed_ms + self.profile.recover_ms());
        sleep_until_ms(locks_expired_ms).await;
        let limit = self.period() * self.watch.inspect(History::ticks_to_see) as u32 + self.job_timeout();
        let limit = time_until(locks_expired_ms + limit.as_millis() as i64);
        self.watch.wait_until(limit, |history| history.has_recovered(now_ms()).then_some(())).await;
    }
}

/// Whether the items of this tick have been paid, and all that was begun for it and the later ones.
fn is_all_paid(history: &History, tick_ms: i64) -> bool {
    if !history.has_due_items(tick_ms) {
        return false;
    }

    let jobs = history.jobs_of_ticks(tick_ms..);
    let paid = BTreeSet::from_iter(jobs.iter().filter(|job| job.has_paid()).map(|job| job.tick_and_item));
    jobs.iter().all(|job| paid.contains(job.tick_and_item))
}
