//! One-click faults for lab sessions that are not in step-by-step mode. The server picks the replica and the moment,
//! because a critical section is too short to hit with a click. Each such fault is logged as a series of ordinary
//! actions.

use std::sync::Arc;
use std::time::Duration;

use domain::action::{Action, Fire};
use domain::event::{Kind, in_force};
use domain::ids::{AttemptId, Slot};
use domain::setup::Gated;
use engine::clock::now_us;
use engine::run::error::ActionError;
use engine::run::state::{AttemptState, RunState};

use super::LiveSession;

const MAX_PAUSE_S: u64 = 600;
/// The longest period for which `pause_holder` waits for the next timer instead of firing the schedule itself.
const MAX_AWAITED_PERIOD_S: u64 = 10;
/// How long to wait for a replica to enter or leave its critical section.
const HOLDER_TIMEOUT: Duration = Duration::from_secs(3);
/// The minimum remaining work time of a holder that is to be paused. With less, it could finish before the pause takes
/// effect.
const MIN_WORK_LEFT_US: u64 = 50_000;
const MAX_TRIES: usize = 2;

impl LiveSession {
    /// Pauses a replica while it runs a job of `schedule`, and returns the replica's name. Fires the schedule first if
    /// no replica is running such a job. The replica resumes after `seconds`.
    ///
    /// Without `seconds`, it stays paused, and if a timer is about to fire the schedule, this waits for it.
    pub async fn pause_holder(self: Arc<Self>, schedule: &str, seconds: Option<u64>) -> Result<String, ActionError> {
        if seconds.is_some_and(|seconds| !(1..=MAX_PAUSE_S).contains(&seconds)) {
            return Err(ActionError::BadValue(format!("a pause must last 1 to {MAX_PAUSE_S} seconds")));
        }
        let setup = self.setup();
        if setup.gated != Gated::No {
            return Err(ActionError::BadValue(
                "this works only on timers; when you step by hand, pause the holder from its card".to_owned(),
            ));
        }
        let schedule_work_ms =
            setup.schedules.iter().find(|entry| entry.name == schedule).and_then(|entry| entry.work_ms);
        if schedule_work_ms.unwrap_or(setup.work_ms) * 1000 < 2 * MIN_WORK_LEFT_US {
            let why = "the job is too short to be paused midway; make it take at least 0.1 s";
            return Err(ActionError::BadValue(why.to_owned()));
        }
        let follows_timer = setup.cron
            && setup.catalog().iter().any(|entry| entry.name == schedule && entry.follows_every_s() && !entry.paused);
        let awaits_timer = seconds.is_none() && follows_timer && setup.every_s <= MAX_AWAITED_PERIOD_S;
        let timer_wait = Duration::from_secs(if awaits_timer { setup.every_s + 1 } else { 0 });
        let name = self.find_holder(schedule, timer_wait).await?;
        self.act(Action::Pause(vec![name.clone()])).await?;
        if let Some(seconds) = seconds {
            tokio::spawn(self.resume_after(name.clone(), Duration::from_secs(seconds)));
        }
        Ok(name)
    }

    async fn find_holder(&self, schedule: &str, timer_wait: Duration) -> Result<String, ActionError> {
        let pausable_holder = |run: &RunState| {
            let min_work_end_us = Some(now_us() + MIN_WORK_LEFT_US);
            let found = running_attempts(run).find(|(_, attempt)| {
                attempt.progress.schedule() == Some(schedule) && attempt.works_until_us > min_work_end_us
            });
            found.map(|(id, _)| id.replica.clone())
        };
        if let Some(name) = self.env().state_watch.until(timer_wait, pausable_holder).await {
            return Ok(name);
        }
        // Retry, because the replicas skip a fired slot if the previous holder has not released the lock yet.
        for _ in 0..MAX_TRIES {
            if self.env().state_watch.read(pausable_holder).is_none() {
                self.fire_on_running_replicas(schedule, false).await?;
            }
            if let Some(name) = self.env().state_watch.until(HOLDER_TIMEOUT, pausable_holder).await {
                return Ok(name);
            }
        }
        let why =
            "no running replica got the lock; end the active faults or wait until the lease expires, then try again";
        Err(ActionError::Inconclusive(why.to_owned()))
    }

    /// Resumes the replica after `pause`, unless the learner has already resumed or killed it.
    async fn resume_after(self: Arc<Self>, name: String, pause: Duration) {
        let env = self.env();
        let ended_early = env.state_watch.until(pause, |run| (!run.replicas.get(&name)?.is_paused()).then_some(()));
        if self.close_token.run_until_cancelled(ended_early).await == Some(None) {
            // Ignore the error here: it is already reported in the event log.
            _ = self.act(Action::Resume(vec![name])).await;
        }
    }

    /// Fires a slot of `schedule` a second time: the slot that a paused replica is working on, or else the latest one.
    pub async fn fire_again(&self, schedule: &str) -> Result<Slot, ActionError> {
        let slot = self
            .slot_of_paused_holder(schedule)
            .or_else(|| self.latest_slot(schedule))
            .ok_or(ActionError::NothingFired)?;
        // Wait for the schedule's other slots to finish. Otherwise the replicas would find the lock busy and skip the
        // repeated slot.
        let is_other = |other: &Slot| other.schedule == schedule && *other != slot;
        let others_are_done = |run: &RunState| {
            running_attempts(run)
                .all(|(_, attempt)| {
                    attempt.progress.finished.is_some() || !attempt.progress.slot.as_ref().is_some_and(is_other)
                })
                .then_some(())
        };
        self.env().state_watch.until(HOLDER_TIMEOUT, others_are_done).await;
        self.env().state().latest_fired_slots.insert(schedule.to_owned(), slot.clone());
        self.fire_on_running_replicas(schedule, true).await?;
        Ok(slot)
    }

    fn slot_of_paused_holder(&self, schedule: &str) -> Option<Slot> {
        self.env().state_watch.read(|run| {
            let paused = run.replicas.values().filter(|replica| replica.is_paused());
            let attempts = paused.flat_map(|replica| replica.attempts.values());
            let unfinished = attempts
                .filter(|attempt| attempt.progress.schedule() == Some(schedule) && attempt.progress.finished.is_none());
            unfinished.filter_map(|attempt| attempt.progress.slot.clone()).max()
        })
    }

    fn latest_slot(&self, schedule: &str) -> Option<Slot> {
        in_force(&self.log().after(0)).iter().rev().find_map(|event| match &event.kind {
            Kind::SlotDue { slot, .. } if slot.schedule == schedule => Some(slot.clone()),
            _ => None,
        })
    }

    async fn fire_on_running_replicas(&self, schedule: &str, again: bool) -> Result<u32, ActionError> {
        let mut to = self.env().replicas.names();
        to.retain(|name| self.env().runs(name));
        if to.is_empty() {
            return Err(ActionError::BadValue(
                "no replica is running; first resume a paused replica or start a crashed one".to_owned(),
            ));
        }
        self.act(Action::Fire(Fire { schedule: schedule.to_owned(), to: Some(to), again })).await
    }
}

/// The attempts of all replicas that are neither paused nor dead.
fn running_attempts(run: &RunState) -> impl Iterator<Item = (&AttemptId, &AttemptState)> {
    run.replicas.values().filter(|replica| replica.runs()).flat_map(|replica| &replica.attempts)
}
