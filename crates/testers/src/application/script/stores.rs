//! Strikes on a store: a restart, a flush and a failover while a job runs, and an outage across a tick.

use domain::action::{self, Action};
use domain::application::{Note, Strike, Trial};
use domain::event::{Fault, ProcessName};
use domain::ids::Endpoint;
use engine::run::{ActionError, actions, outsider, postgres_pair, redis_pair};
use scheduler_rules::strikes::{StrikeTry, witness};
use tokio::time::{Instant, sleep, sleep_until};

use super::moments::sleep_until_ms;
use super::{FaultScript, REDIS};
use crate::application::bank_state::{HeldJob, HoldPoint};
use crate::application::replicas::downtime;
use crate::application::{millis, now_ms};

impl FaultScript {
    pub(super) async fn restart_store(&self, store: Endpoint) -> Result<(), ActionError> {
        let (_held, hold_until) = self.hold_job_and_begin_strike(Strike::InJob).await?;
        self.take_store_away(store, async { sleep(downtime(&self.profile)).await }).await?;
        sleep_until(hold_until).await;
        Ok(())
    }

    /// A store that takes long to end is stopped earlier in the second try. The outage lasts until the job has usually
    /// begun, because a replica that polls notices its tick only then.
    pub(super) async fn stop_store_across_tick(
        &self,
        store: Endpoint,
        strike_try: StrikeTry,
    ) -> Result<(), ActionError> {
        let period_ms = self.profile.period_ms();
        let tick_ms = self
            .wait_until_before_tick(if strike_try == StrikeTry::First { period_ms / 5 } else { period_ms * 3 / 5 })
            .await?;
        self.begin_strike(Strike::AcrossTick, None, tick_ms);
        let after_ms = self.watch.inspect(witness::usual_delay_ms) + downtime(&self.profile).as_millis() as i64;
        self.take_store_away(store, sleep_until_ms(tick_ms + after_ms)).await
    }

    async fn take_store_away(&self, store: Endpoint, outage: impl Future<Output = ()>) -> Result<(), ActionError> {
        let other_store = self.replicas.other_store().filter(|_| store == Endpoint::Other);
        let (asked_us, gone_us) = match (other_store, self.trial, store) {
            (Some(other_store), ..) => other_store.stop().await?,
            (None, Trial::StoreRestart, REDIS) => self.env.stores.save_and_stop(1).await?,
            _ => self.env.stores.kill(store).await?,
        };
        let process = ProcessName::Store(store);
        let fault =
            if self.trial == Trial::StoreEmptied { Fault::Kill { process } } else { Fault::Restart { process } };
        self.env.begin_fault(fault.clone(), asked_us, Some(gone_us));
        outage.await;
        let since_ms = now_ms();
        match other_store {
            Some(other_store) => other_store.start().await?,
            None => self.env.stores.start(store).await?,
        }
        self.env.end_faults(|open| *open == fault);
        let took_ms = now_ms() - since_ms;
        let planned_ms = self.profile.period_ms() / 2;
        if took_ms > planned_ms {
            self.note(Note::SlowRestart { name: "the store".to_owned(), took_ms, planned_ms });
        }
        Ok(())
    }

    pub(super) async fn flush_redis(&self) -> Result<(), ActionError> {
        let (_held, hold_until) = self.hold_job_and_begin_strike(Strike::Flush).await?;
        self.wait_for_pending_replies().await;
        outsider::redis(&self.env, REDIS, &["FLUSHALL"]).await?;
        sleep_until(hold_until).await;
        Ok(())
    }

    pub(super) async fn start_standbys(&self) -> Result<(), ActionError> {
        for store in self.profile.store.lab_managed().endpoints() {
            match store {
                REDIS => redis_pair::ensure_started(&self.env, 1).await?,
                _ => postgres_pair::ensure_started(&self.env).await?,
            }
        }
        Ok(())
    }

    /// The standby lacks what was written in the half period before the tick of the held job.
    pub(super) async fn fail_over(&self, store: Endpoint) -> Result<(), ActionError> {
        let standby = if store == REDIS { Endpoint::RedisReplica(1) } else { Endpoint::PostgresReplica };
        let replication = action::LinkSet { replica: Vec::new(), endpoint: vec![standby] };
        let steps_before = 2 * self.progress.lock().struck_ticks.len() as u32;
        self.wait_until_between_ticks().await?;
        Box::pin(actions::step(&self.env, steps_before + 1, &Action::Cut(replication))).await?;
        let (_held, hold_until) = self.hold_job_and_begin_strike(Strike::InJob).await?;
        self.wait_for_pending_replies().await;
        Box::pin(actions::step(&self.env, steps_before + 2, &Action::Failover(store))).await?;
        sleep_until(hold_until).await;
        Ok(())
    }

    /// Holds a job, and returns until when to keep it. The other replicas need that time to reconnect, or chance would
    /// decide whether they notice what the store has lost.
    async fn hold_job_and_begin_strike(&self, strike: Strike) -> Result<(HeldJob, Instant), ActionError> {
        let held = self.hold_next_job(HoldPoint::BeforeWork).await?;
        self.begin_strike(strike, None, held.tick);
        Ok((held, Instant::now() + self.period() * 3 / 4))
    }

    /// Replicas that asked for the tick at about the same time get their answer before the store forgets it.
    async fn wait_for_pending_replies(&self) {
        sleep(millis(self.profile.work_ms())).await;
    }
}
