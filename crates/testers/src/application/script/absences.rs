//! Strikes on a replica that keeps its memory: it is paused, cut off from the stores, or loses its connections.

use std::collections::BTreeSet;

use domain::application::{Note, Store, Strike};
use domain::event::Fault;
use domain::ids::Endpoint;
use engine::clock::now_us;
use engine::run::ActError;
use scheduler_rules::history::History;
use scheduler_rules::strikes::{self, Absence};
use tokio::time::sleep;

use super::moments::{missed_moment, sleep_until_ms, time_until};
use super::{PATIENCE, REDIS, Script};
use crate::application::desk::HoldAt;
use crate::application::now_ms;

/// A late timer fires in another second than its tick, if the period allows. Claims are often named after the second.
const LEAST_LATE_MS: i64 = 1100;
/// How long a replica gets after its job to release the lock.
const RELEASE_MS: i64 = 300;
/// How long the lab may take to resume a replica and to hear that it has.
const RESUME_MS: i64 = 400;
const LATE_TIMER_TRIES: usize = 2;

impl Script {
    pub(super) async fn absent_in_job(&self, absence: Absence) -> Result<(), ActError> {
        let held = self.strike_job(HoldAt::Begin, Strike::InJob).await?;
        self.keep_away(absence, &held.replica, now_ms()).await
    }

    pub(super) async fn absent_across_tick(&self, absence: Absence, name: &str) -> Result<(), ActError> {
        let tick_ms = self.just_before_tick().await?;
        self.begin_strike(Strike::AcrossTick, Some(name), tick_ms);
        self.keep_away(absence, name, tick_ms).await
    }

    async fn keep_away(&self, absence: Absence, name: &str, tick_ms: i64) -> Result<(), ActError> {
        let until_ms = strikes::halfway(&self.profile, tick_ms, tick_ms + self.profile.recover_ms());
        match absence {
            Absence::Paused => {
                self.replicas.pause(name).await?;
                sleep_until_ms(until_ms).await;
                self.replicas.resume(name).await;
                Ok(())
            }
            Absence::CutOff => {
                self.cut_off(name)?;
                sleep_until_ms(until_ms).await;
                self.heal(name)
            }
        }
    }

    /// Makes a replica's timer late. On a busy machine the others may not finish the tick in time, so it tries again.
    pub(super) async fn delay_timer(&self, name: &str) -> Result<(), ActError> {
        for _ in 0..LATE_TIMER_TRIES {
            let is_after_job = self.delay_timer_once(name).await?;
            self.end_strike();
            if is_after_job || !self.recover().await {
                break;
            }
        }
        Ok(())
    }

    /// Stops a replica across a tick until another has finished that tick, but for a quarter of a period at most.
    /// Returns whether another had.
    async fn delay_timer_once(&self, name: &str) -> Result<bool, ActError> {
        let tick_ms = self.pause_before_tick(name).await?;
        let latest_ms = tick_ms + self.profile.period_ms() / 4;
        let finished = |history: &History| finished_ms(history, tick_ms);
        // The tick may go on with another item, so look again after each wait.
        while let Some(ended_ms) = self.watch.until(time_until(latest_ms), finished).await {
            let due_ms = (ended_ms + RELEASE_MS).max(tick_ms + LEAST_LATE_MS).min(latest_ms);
            if now_ms() >= due_ms {
                break;
            }
            sleep_until_ms(due_ms).await;
        }
        let is_after_job = self.watch.look(finished).is_some();
        self.note(Note::TimerLate { replica: name.to_owned(), late_ms: now_ms() - tick_ms, is_after_job });
        self.resume_timer(name, tick_ms).await.map(|()| is_after_job)
    }

    /// If the lab itself is slow, the timer is later than the fault allows. Harm to that tick would be a false alarm.
    async fn resume_timer(&self, name: &str, tick_ms: i64) -> Result<(), ActError> {
        self.replicas.resume(name).await;
        if now_ms() <= tick_ms + self.profile.period_ms() / 4 + RESUME_MS {
            return Ok(());
        }
        sleep(self.period() / 2).await;
        let ran_once = self.watch.look(|history| {
            let mut jobs = history.jobs();
            jobs.retain(|job| job.tick == tick_ms);
            !jobs.is_empty() && jobs.iter().map(|job| job.item).collect::<BTreeSet<_>>().len() == jobs.len()
        });
        if ran_once { Ok(()) } else { Err(missed_moment("the machine was too slow to let a late timer go on in time")) }
    }

    async fn pause_before_tick(&self, name: &str) -> Result<i64, ActError> {
        for _ in 0..PATIENCE {
            let tick_ms = self.before_tick((self.profile.period_ms() / 5).min(1000)).await?;
            self.replicas.pause(name).await?;
            if now_ms() < tick_ms {
                self.begin_strike(Strike::AcrossTick, Some(name), tick_ms);
                return Ok(tick_ms);
            }
            self.resume_timer(name, tick_ms).await?;
        }
        Err(missed_moment("the machine was too slow to stop a replica before its tick"))
    }

    pub(super) async fn reset_connections(&self, name: &str) -> Result<(), ActError> {
        let tick_ms = self.between_ticks().await?;
        self.begin_strike(Strike::BetweenTicks, Some(name), tick_ms);
        self.reachable_stores().for_each(|store| self.env.links.clear_faults(name, store));
        Ok(())
    }

    pub(super) fn cut_off(&self, name: &str) -> Result<(), ActError> {
        self.env.links.add(name).map_err(ActError::lab)?;
        for endpoint in self.reachable_stores() {
            self.env.links.cut(name, endpoint).map_err(ActError::lab)?;
            self.env.begin_fault(Fault::Cut { replica: name.to_owned(), endpoint }, now_us(), None);
        }
        Ok(())
    }

    pub(super) fn heal(&self, name: &str) -> Result<(), ActError> {
        self.env.end_faults(|open| open.replica() == Some(name));
        self.reachable_stores().try_for_each(|store| self.env.links.heal(name, store, false).map_err(ActError::lab))
    }

    /// An application may use both stores of the lab, whichever it declares.
    fn reachable_stores(&self) -> impl Iterator<Item = Endpoint> {
        let other = self.profile.store.contains(Store::Other).then_some(Endpoint::Other);
        [Endpoint::Postgres, REDIS].into_iter().chain(other)
    }
}

/// When the last job of a tick has ended. `None` if none has begun, or one is still running.
fn finished_ms(history: &History, tick_ms: i64) -> Option<i64> {
    let jobs = history.jobs();
    let ends: Option<Vec<i64>> = jobs.iter().filter(|job| job.tick == tick_ms).map(|job| job.ended_ms).collect();
    ends?.into_iter().max()
}
