//! Strikes on one job: its replica is killed, the bank answers it with an error, or it takes long.

use std::collections::BTreeSet;

use domain::application::{Strike, TickNaming, Trial};
use engine::run::ActionError;
use scheduler_rules::history::{History, JobExecution};
use scheduler_rules::strikes::{ItemPlace, JobFailure, StrikeTry, witness};
use tokio::time::sleep;

use super::FaultScript;
use super::moments::{sleep_until_ms, time_until};
use crate::application::bank_state::{HeldJob, HoldPoint};
use crate::application::millis;
use crate::application::replicas::downtime;

/// How long before the next tick a replica is stopped for a late kill, so that it does not begin that tick too.
const KILL_LEAD_MS: i64 = 300;

fn hold_point_for(failure: JobFailure) -> HoldPoint {
    match failure {
        JobFailure::KillBeforePaying => HoldPoint::BeforeWork,
        JobFailure::ErrorBeforePaying => HoldPoint::BeforePayment,
        JobFailure::KillAfterPaying | JobFailure::ErrorAfterPaying => HoldPoint::AfterPayment,
    }
}

fn is_kill(failure: JobFailure) -> bool {
    matches!(failure, JobFailure::KillBeforePaying | JobFailure::KillAfterPaying)
}

impl FaultScript {
    pub(super) async fn fail_job(&self, failure: JobFailure, place: ItemPlace) -> Result<(), ActionError> {
        let _permit = self.replicas.reserve_cpu(usize::from(is_kill(failure))).await;
        let held = self.hold_and_strike_item(hold_point_for(failure), place).await?;
        self.inject_job_failure(held, failure, &[]).await
    }

    /// Holds a job until its period is over, and only then breaks it off. If its lease runs out meanwhile, the retry
    /// comes too early, so the next try stops all replicas for that time.
    pub(super) async fn fail_job_late(&self, failure: JobFailure, strike_try: StrikeTry) -> Result<(), ActionError> {
        let permit = self.replicas.reserve_cpu(usize::from(is_kill(failure))).await;
        let held = self.hold_and_strike_job(hold_point_for(failure), Strike::LateRetry).await?;
        let tick_ms = held.tick;
        let next_tick_ms = tick_ms + self.profile.period_ms();
        let paused_replicas = if strike_try == StrikeTry::First { &[][..] } else { &self.replica_names };
        let fail_late = async {
            self.pause_all(paused_replicas).await?;
            if is_kill(failure) && paused_replicas.is_empty() {
                sleep_until_ms(next_tick_ms - KILL_LEAD_MS).await;
                // A stopped process keeps its sessions, so nobody can take over before the period has ended.
                self.replicas.pause(&held.replica).await?;
            }
            sleep_until_ms(next_tick_ms + if is_kill(failure) { 0 } else { self.profile.period_ms() / 50 }).await;
            self.inject_job_failure(held, failure, paused_replicas).await
        };
        tokio::join!(fail_late, self.let_retry_go_first(tick_ms)).0?;
        drop(permit);
        self.watch
            .wait_until(millis(self.profile.recover_ms()), |history| witness::retries_ms(history, tick_ms).pop())
            .await;
        Ok(())
    }

    /// The replicas in `paused_replicas` go on as soon as the job has failed.
    async fn inject_job_failure(
        &self,
        held: HeldJob,
        failure: JobFailure,
        paused_replicas: &[String],
    ) -> Result<(), ActionError> {
        if !is_kill(failure) {
            held.fail();
            self.resume_all(paused_replicas).await;
            return Ok(());
        }
        self.kill(&held.replica).await?;
        let survivors: Vec<String> = paused_replicas.iter().filter(|name| **name != held.replica).cloned().collect();
        self.resume_all(&survivors).await;
        sleep(downtime(&self.profile)).await;
        self.start_again(&held.replica).await
    }

    /// Holds the job of the next tick until this one is retried, but for half a period at most. A retry that makes its
    /// idempotency key from the clock would otherwise be refused by luck, because the next job has used that key.
    async fn let_retry_go_first(&self, tick_ms: i64) {
        let bank_answers = |history: &History| -> usize {
            let jobs = history.jobs_of_ticks(tick_ms..=tick_ms).into_iter();
            jobs.map(|job| job.paid_ms.len() + usize::from(job.is_refused)).sum()
        };
        let answers_before = self.watch.inspect(bank_answers);
        let _next_job = self.bank.state.lock().set_breakpoint(HoldPoint::BeforeWork, tick_ms, None);
        let limit = time_until(tick_ms + self.profile.period_ms() * 3 / 2);
        self.watch.wait_until(limit, |history| (bank_answers(history) > answers_before).then_some(())).await;
    }

    /// Whether a struck job has named its tick, and was retried within the same period. Only then can a later retry show
    /// something new, and be told from the job of the next tick.
    pub(super) fn retries_promptly(&self) -> bool {
        let struck_ticks = BTreeSet::from_iter(self.progress.lock().struck_ticks.iter().copied());
        self.watch.inspect(|history| {
            let mut jobs = Vec::from_iter(struck_ticks.iter().flat_map(|&tick| history.jobs_of_ticks(tick..=tick)));
            jobs.retain(|job| job.naming != TickNaming::Arrival);
            jobs.retain(|job| job.began_ms < job.tick_ms + self.profile.period_ms());
            let is_run_again = BTreeSet::from_iter(jobs.iter().map(|job| job.tick_and_item)).len() < jobs.len();
            // A job that names its items only when it pays them has many payments without any repeat.
            let pays_again = |job: &JobExecution| job.paid_ms.len() > self.item_count.max(1);
            // A job may also repeat only its payment.
            let has_made_up =
                self.trial == Trial::BankError && !jobs.is_empty() && jobs.iter().all(JobExecution::has_paid);
            // A retry that took the key of the next tick was refused only by luck.
            has_made_up
                || history.has_reused_a_key()
                || is_run_again
                || jobs.iter().any(|job| job.is_refused || pays_again(job))
        })
    }

    pub(super) async fn prolong_job(&self) -> Result<(), ActionError> {
        let _held = self.hold_and_strike_job(HoldPoint::BeforeWork, Strike::InJob).await?;
        let hold_time = if self.profile.period_s.get() >= 60 { self.period() * 5 / 4 } else { self.period() * 5 / 2 };
        sleep(hold_time).await;
        Ok(())
    }
}
