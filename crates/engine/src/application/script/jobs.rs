//! Strikes on one job: its replica is killed, the bank answers it with an error, or it takes long.

use locks::application::{Naming, Strike, Trial};
use schedulers::history::Job;
use schedulers::strikes::Accident;
use tokio::time::sleep;

use super::Script;
use super::moments::sleep_until_ms;
use crate::application::desk::HoldAt;
use crate::application::replicas::downtime;
use crate::run::ActError;

/// How long before the next tick a replica is stopped for a late kill, so that it does not begin that tick too.
const KILL_LEAD_MS: i64 = 300;

impl Script {
    pub(super) async fn break_job(&self, accident: Accident, strike: Strike) -> Result<(), ActError> {
        match accident {
            Accident::KillBeforePaying => self.kill_job(HoldAt::Begin, strike).await,
            Accident::KillAfterPaying => self.kill_job(HoldAt::Effect, strike).await,
            Accident::ErrorBeforePaying => self.fail_payment(HoldAt::Payment, strike).await,
            Accident::ErrorAfterPaying => self.fail_payment(HoldAt::Effect, strike).await,
        }
    }

    async fn kill_job(&self, at: HoldAt, strike: Strike) -> Result<(), ActError> {
        let _turn = self.replicas.turn(1).await;
        let held = self.strike_job(at, strike.clone()).await?;
        if strike == Strike::LateRetry {
            let next_tick_ms = held.tick + self.profile.period_ms();
            sleep_until_ms(next_tick_ms - KILL_LEAD_MS).await;
            // A stopped process keeps its sessions, so nobody can take over before the period has ended.
            self.replicas.pause(&held.replica).await?;
            sleep_until_ms(next_tick_ms).await;
        }
        self.kill(&held.replica).await?;
        sleep(downtime(&self.profile)).await;
        self.start_again(&held.replica).await
    }

    async fn fail_payment(&self, at: HoldAt, strike: Strike) -> Result<(), ActError> {
        let held = self.strike_job(at, strike.clone()).await?;
        if strike == Strike::LateRetry {
            sleep_until_ms(held.tick + self.profile.period_ms() * 11 / 10).await;
        }
        held.fail();
        Ok(())
    }

    /// Whether a struck job has named its tick, and was retried within the same period. Only then can a later retry show
    /// something new, and be told from the job of the next tick.
    pub(super) fn retries_promptly(&self) -> bool {
        let struck = self.progress().ticks.clone();
        self.watch.look(|history| {
            let mut jobs = history.jobs();
            jobs.retain(|job| struck.contains(&job.tick) && job.naming != Naming::Arrival);
            jobs.retain(|job| job.began_ms < job.tick + self.profile.period_ms());
            let runs = |job: &Job| jobs.iter().filter(|other| other.tick == job.tick && other.item == job.item).count();
            // A job may also repeat only its payment.
            let has_made_up = self.trial == Trial::BankError && !jobs.is_empty() && jobs.iter().all(Job::has_paid);
            has_made_up || jobs.iter().any(|job| runs(job) > 1 || job.is_refused || job.paid_ms.len() > 1)
        })
    }

    pub(super) async fn prolong_job(&self) -> Result<(), ActError> {
        let _held = self.strike_job(HoldAt::Begin, Strike::InJob).await?;
        sleep(self.period() * 5 / if self.profile.period_s.get() >= 60 { 4 } else { 2 }).await;
        Ok(())
    }
}
