//! Strikes that stop and start replicas: crashes across a tick, deployments, and a slow start.

use std::time::Duration;

use domain::application::{Note, Strike};
use domain::event::{Fault, ProcessName};
use engine::clock::now_us;
use engine::run::ActionError;
use futures_util::future::try_join_all;
use scheduler_rules::load::Restart;
use scheduler_rules::strikes::BeforeTick;
use tokio::time::sleep;

use super::FaultScript;
use super::moments::{missed_moment, sleep_until_ms};
use crate::application::bank_state::HoldPoint;
use crate::application::now_ms;
use crate::application::replicas::downtime;

/// How long before a tick a deployment sends SIGTERM. A follower that polls has hardly a chance to take over in time.
const STOP_LEAD_MS: i64 = 100;

impl FaultScript {
    pub(super) async fn kill_across_tick(&self, replica_names: &[String]) -> Result<(), ActionError> {
        let _permit = self.replicas.reserve_cpu(replica_names.len()).await;
        let tick_ms = self.wait_until_just_before_tick().await?;
        let single_victim = replica_names.first().filter(|_| replica_names.len() == 1);
        self.begin_strike(Strike::AcrossTick, single_victim.map(String::as_str), tick_ms);
        try_join_all(replica_names.iter().map(|name| self.kill(name))).await?;
        self.wait_until_halfway(tick_ms, 0).await;
        try_join_all(replica_names.iter().map(|name| self.start_again(name))).await.map(drop)
    }

    /// The replica with the job is replaced first. Its job still needs a moment when SIGTERM arrives.
    pub(super) async fn rolling_restart(&self) -> Result<(), ActionError> {
        let _permit = self.replicas.reserve_cpu(1).await;
        let held = self.hold_and_strike_job(HoldPoint::BeforeWork, Strike::InJob).await?;
        let began_ms = now_ms();
        let first = held.replica.clone();
        let release = async {
            sleep(downtime(&self.profile)).await;
            drop(held);
        };
        tokio::join!(self.replace(&first), release).0?;
        for name in self.replica_names.iter().filter(|name| **name != first) {
            self.wait_until_halfway(began_ms, 0).await;
            self.replace(name).await?;
        }
        Ok(())
    }

    /// A job whose interval counts from the start of its process loses most of one in this deployment.
    pub(super) async fn late_rolling_restart(&self) -> Result<(), ActionError> {
        let _permit = self.replicas.reserve_cpu(1).await;
        let tick_ms = self.wait_until_before_tick(self.profile.period_ms() / 10).await?;
        self.begin_strike(Strike::LateInInterval, None, tick_ms);
        for name in &self.replica_names {
            self.replace(name).await?;
        }
        Ok(())
    }

    async fn replace(&self, name: &str) -> Result<(), ActionError> {
        self.terminate(name).await?;
        self.start_again(name).await
    }

    pub(super) async fn restart_at_tick(&self, name: &str, moment: BeforeTick) -> Result<(), ActionError> {
        let tick_ms = self.wait_until_before_tick(STOP_LEAD_MS).await?;
        self.begin_strike(Strike::RestartAtTick, Some(name), tick_ms);
        self.terminate(name).await?;
        let _permit = self.replicas.reserve_cpu(1).await;
        // The first start is often the slowest, because all replicas share the CPU in it.
        let first_ms = self.replicas.healthy_start_duration().as_millis() as i64;
        let start_ms = match moment {
            BeforeTick::ComesUp => self.progress.lock().restart_ms.map_or(first_ms, |ms| ms.min(first_ms)),
            BeforeTick::IsLaunched => 0,
        };
        let lead_ms = start_ms + self.profile.period_ms() / 10;
        sleep_until_ms(self.first_tick_from(now_ms() + lead_ms) - lead_ms).await;
        self.start_again(name).await
    }

    /// Starts the last replica behind cut links, and heals them after the others have run a tick that it has seen too.
    pub(super) async fn start_slowly(&self) -> Result<(), ActionError> {
        let Some(name) = self.replica_names.last() else { return Ok(()) };
        let _permit = self.replicas.reserve_cpu(1).await;
        let start_took = self.replicas.healthy_start_duration();
        self.begin_strike(Strike::AcrossTick, Some(name), self.first_tick_from(now_ms()));
        self.cut_off(name)?;
        self.replicas.start(name).await?;
        // Without its store, the replica may never say that it is up.
        let was_up = self.wait_until_all_up(start_took).await;
        self.let_a_tick_pass().await?;
        // If its start took longer than that of the others, it may have come up too late for this tick.
        if !was_up && self.watch.inspect(|history| history.down().is_empty()) {
            self.let_a_tick_pass().await?;
        }
        self.heal(name)?;
        self.wait_until_all_up(self.replicas.restart_timeout()).await;
        Ok(())
    }

    /// Waits until a new job has run, and then until halfway to the next tick.
    async fn let_a_tick_pass(&self) -> Result<(), ActionError> {
        let since_ms = now_ms();
        let began = self.watch.wait_until(self.job_timeout(), |history| {
            let tick_ms = history.completed_since(since_ms)?;
            history.jobs().iter().find(|job| job.tick_ms == tick_ms).map(|job| job.began_ms)
        });
        let began_ms = began.await.ok_or_else(|| missed_moment("no tick ran while the new replica was starting"))?;
        self.wait_until_halfway(began_ms, 0).await;
        Ok(())
    }

    pub(super) async fn kill(&self, name: &str) -> Result<(), ActionError> {
        let asked_us = now_us();
        self.replicas.kill(name).await?;
        self.env.end_faults(|fault| fault.replica() == Some(name));
        self.env.begin_fault(Fault::Kill { process: ProcessName::Replica(name.to_owned()) }, asked_us, Some(now_us()));
        Ok(())
    }

    pub(super) async fn terminate(&self, name: &str) -> Result<(), ActionError> {
        self.env.begin_fault(Fault::Restart { process: ProcessName::Replica(name.to_owned()) }, now_us(), None);
        self.replicas.terminate(name).await
    }

    /// If the replica does not come back, no further strike follows, and the verdict names the replica.
    pub(super) async fn start_again(&self, name: &str) -> Result<(), ActionError> {
        let since_ms = now_ms();
        self.replicas.start(name).await?;
        self.env.end_faults(|fault| fault.replica() == Some(name));
        let is_up = self.wait_until_all_up(self.replicas.restart_timeout()).await;
        let took_ms = now_ms() - since_ms;
        self.progress.lock().restart_ms = Some(took_ms);
        let healthy_start = self.replicas.startup().inspect(|starts| starts.measured());
        let overrun = self.watch.inspect(|history| {
            Restart { took_ms, waited_ms: history.waited_ms(name, since_ms), is_up }.overrun(healthy_start?, history)
        });
        if let Some(planned_ms) = overrun {
            self.note(Note::SlowRestart { name: name.to_owned(), took_ms, planned_ms });
        }
        Ok(())
    }

    async fn wait_until_all_up(&self, limit: Duration) -> bool {
        self.watch.wait_until(limit, |history| history.down().is_empty().then_some(())).await.is_some()
    }
}
