//! Finds the moment of a strike: in a job, just before a tick, or between two. Ticks follow the wall clock, so all times
//! here are its milliseconds.

use std::time::Duration;

use domain::application::Strike;
use engine::run::ActionError;
use scheduler_rules::history::History;
use scheduler_rules::strikes::{self, ItemPlace};
use tokio::time::{sleep, timeout};

use super::{FaultScript, MAX_WAIT_PERIODS};
use crate::application::bank_state::{HeldJob, HoldPoint};
use crate::application::{millis, now_ms};

impl FaultScript {
    /// Waits for the job of a new tick, and holds it. A schedule that `setup` has stored may still be catching up.
    pub(super) async fn hold_next_job(&self, point: HoldPoint) -> Result<HeldJob, ActionError> {
        let held = self.hold_item(point, None).await;
        held.ok_or_else(|| missed_moment("no job was running that it could hit"))
    }

    async fn hold_item(&self, point: HoldPoint, item_index: Option<usize>) -> Option<HeldJob> {
        let newest_ms = self.newest_tick();
        let on_hit = self.bank.state.lock().set_breakpoint(point, newest_ms, item_index);

        let held = timeout(self.job_timeout(), on_hit).await.ok()?.ok()?;
        self.bank.state.lock().is_running(held.job).then_some(held)
    }

    /// Holds the job at one item of a new tick, and begins a strike on its replica. If the ticks no longer have so many
    /// items, it takes any.
    pub(super) async fn hold_and_strike_item(
        &self,
        point: HoldPoint,
        place: ItemPlace,
    ) -> Result<HeldJob, ActionError> {
        if self.item_count > 1
            && let Some(held) = self.hold_item(point, Some(place.index(self.item_count))).await
        {
            self.begin_strike(place.strike(), Some(&held.replica), held.tick);
            return Ok(held);
        }
        self.hold_and_strike_job(point, Strike::InJob).await
    }

    /// Holds a job, and begins a strike on its replica.
    pub(super) async fn hold_and_strike_job(&self, point: HoldPoint, strike: Strike) -> Result<HeldJob, ActionError> {
        let held = self.hold_next_job(point).await?;
        self.begin_strike(strike, Some(&held.replica), held.tick);
        Ok(held)
    }

    /// Waits until `lead_ms` before a tick, and returns that tick. If a job is running then, a later tick is tried.
    pub(super) async fn wait_until_before_tick(&self, lead_ms: i64) -> Result<i64, ActionError> {
        for tries_left in (0..=MAX_WAIT_PERIODS).rev() {
            let tick_ms = self.first_tick_from(now_ms() + lead_ms);
            sleep_until_ms(tick_ms - lead_ms).await;
            if (tries_left == 0 || self.watch.inspect(History::is_idle)) && now_ms() < tick_ms - lead_ms / 2 {
                return Ok(tick_ms);
            }
            sleep_until_ms(tick_ms).await;
        }
        Err(missed_moment("the machine was too slow to strike just before a tick"))
    }

    /// Leaves enough time to stop the processes of a replica before the returned tick.
    pub(super) async fn wait_until_just_before_tick(&self) -> Result<i64, ActionError> {
        self.wait_until_before_tick(self.lead_ms()).await
    }

    pub(super) fn lead_ms(&self) -> i64 {
        (self.profile.period_ms() / 5).min(500)
    }

    /// Waits until halfway between two ticks, and returns the later one.
    pub(super) async fn wait_until_between_ticks(&self) -> Result<i64, ActionError> {
        self.wait_until_before_tick(self.profile.period_ms() / 2).await
    }

    /// The first tick that is not before `earliest_ms`. It is an estimate if the job does not follow the clock.
    pub(super) fn first_tick_from(&self, earliest_ms: i64) -> i64 {
        strikes::in_step(&self.profile, self.newest_tick(), earliest_ms)
    }

    /// Waits for at least `at_least_ms`, and on until halfway between two ticks. One tick is at `tick_ms`.
    pub(super) async fn wait_until_halfway(&self, tick_ms: i64, at_least_ms: i64) {
        sleep_until_ms(strikes::halfway(&self.profile, tick_ms, now_ms() + at_least_ms)).await;
    }

    fn newest_tick(&self) -> i64 {
        self.watch.inspect(History::newest_tick_ms).unwrap_or_default()
    }
}

pub(super) fn time_until(moment_ms: i64) -> Duration {
    millis(moment_ms - now_ms())
}

pub(super) async fn sleep_until_ms(moment_ms: i64) {
    sleep(time_until(moment_ms)).await;
}

pub(super) fn missed_moment(why: &str) -> ActionError {
    ActionError::Inconclusive(format!("The fault missed its moment: {why}."))
}
