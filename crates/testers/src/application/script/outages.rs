//! Strikes on a replica that keeps its memory: it is paused, cut off from the stores, or loses its connections.

use std::collections::BTreeSet;

use domain::application::{IntendedSituation, Note, Store, Strike, TargetStatus, Witness};
use domain::event::Fault;
use domain::ids::Endpoint;
use engine::clock::now_us;
use engine::run::ActionError;
use engine::warden::platform::Platform;
use futures_util::future::{join_all, try_join_all};
use scheduler_rules::history::History;
use scheduler_rules::strikes::{self, ItemPlace, ReplicaOutage, StrikeTry, witness};
use tokio::time::sleep;

use super::moments::{missed_moment, sleep_until_ms, time_until};
use super::{FaultScript, MAX_WAIT_PERIODS, REDIS};
use crate::application::bank_state::HoldPoint;
use crate::application::now_ms;
use crate::application::probe::{self, ProcessTree};

/// A late timer fires in another second than its tick, if the period allows. Claims are often named after the second.
const MIN_TIMER_DELAY_MS: i64 = 1100;
/// How long a replica gets after its job to release the lock.
const RELEASE_ALLOWANCE_MS: i64 = 300;
/// How long the lab may take to resume a replica and to hear that it has.
const RESUME_ALLOWANCE_MS: i64 = 400;

impl FaultScript {
    pub(super) async fn outage_in_job(&self, outage: ReplicaOutage, place: ItemPlace) -> Result<(), ActionError> {
        let held = self.hold_and_strike_item(HoldPoint::BeforeWork, place).await?;
        self.keep_unavailable(outage, &held.replica, now_ms()).await
    }

    pub(super) async fn outage_across_tick(&self, outage: ReplicaOutage, name: &str) -> Result<(), ActionError> {
        let tick_ms = self.wait_until_just_before_tick().await?;
        self.begin_strike(Strike::AcrossTick, Some(name), tick_ms);
        self.keep_unavailable(outage, name, tick_ms).await
    }

    async fn keep_unavailable(&self, outage: ReplicaOutage, name: &str, tick_ms: i64) -> Result<(), ActionError> {
        let until_ms = strikes::halfway(&self.profile, tick_ms, tick_ms + self.profile.recover_ms());
        match outage {
            ReplicaOutage::Paused => {
                self.replicas.pause(name).await?;
                sleep_until_ms(until_ms).await;
                self.replicas.resume(name).await;
                Ok(())
            }
            ReplicaOutage::CutOff => {
                self.cut_off(name)?;
                sleep_until_ms(until_ms).await;
                self.heal(name)
            }
        }
    }

    pub(super) async fn pause_all(&self, replica_names: &[String]) -> Result<(), ActionError> {
        try_join_all(replica_names.iter().map(|name| self.replicas.pause(name))).await.map(drop)
    }

    pub(super) async fn resume_all(&self, replica_names: &[String]) {
        join_all(replica_names.iter().map(|name| self.replicas.resume(name))).await;
    }

    /// Stops a replica across a tick until another has finished that tick. The first try lasts a quarter of a period at
    /// most. A later one gives the others half a period to begin, and most of the period to finish.
    pub(super) async fn delay_timer(&self, name: &str, strike_try: StrikeTry) -> Result<(), ActionError> {
        let tick_ms = self.pause_before_tick(name).await?;
        let period_ms = self.profile.period_ms();
        let mut resume_by_ms = tick_ms + period_ms / 4;
        if strike_try != StrikeTry::First {
            let max_delay_ms = period_ms * 17 / 20;
            let begin_ms = self.watch.inspect(witness::usual_delay_ms) + period_ms / 4;
            resume_by_ms = tick_ms + begin_ms.clamp(period_ms / 2, max_delay_ms);
            let has_tick_begun =
                |history: &History| (!history.jobs_of_ticks(tick_ms..=tick_ms).is_empty()).then_some(());
            if self.watch.wait_until(time_until(resume_by_ms), has_tick_begun).await.is_some() {
                resume_by_ms = tick_ms + max_delay_ms;
            }
        }
        let awaits_release = self.progress.lock().witness == Some(Witness::Missed(IntendedSituation::LockReleased));
        let tick_done_ms = |history: &History| {
            let (ended_ms, replica) = witness::finished(history, tick_ms)?;
            if awaits_release { witness::released_ms(history, replica, tick_ms, ended_ms) } else { Some(ended_ms) }
        };
        // The tick may go on with another item, so look again after each wait.
        while let Some(done_ms) = self.watch.wait_until(time_until(resume_by_ms), tick_done_ms).await {
            let due_ms = (done_ms + RELEASE_ALLOWANCE_MS).max(tick_ms + MIN_TIMER_DELAY_MS).min(resume_by_ms);
            if now_ms() >= due_ms {
                break;
            }
            sleep_until_ms(due_ms).await;
        }
        let is_after_job = self.watch.inspect(|history| witness::finished(history, tick_ms).is_some());
        self.note(Note::TimerLate { replica: name.to_owned(), late_ms: now_ms() - tick_ms, is_after_job });
        self.resume_timer(name, tick_ms, resume_by_ms).await
    }

    /// If the lab itself is slow, the timer is later than the fault allows. Harm to that tick would be a false alarm.
    async fn resume_timer(&self, name: &str, tick_ms: i64, resume_by_ms: i64) -> Result<(), ActionError> {
        self.replicas.resume(name).await;
        if now_ms() <= resume_by_ms + RESUME_ALLOWANCE_MS {
            return Ok(());
        }
        sleep(self.period() / 2).await;
        let ran_once = self.watch.inspect(|history| {
            let jobs = history.jobs_of_ticks(tick_ms..=tick_ms);
            !jobs.is_empty() && jobs.iter().map(|job| job.item).collect::<BTreeSet<_>>().len() == jobs.len()
        });
        if ran_once { Ok(()) } else { Err(missed_moment("the machine was too slow to let a late timer go on in time")) }
    }

    async fn pause_before_tick(&self, name: &str) -> Result<i64, ActionError> {
        for _ in 0..MAX_WAIT_PERIODS {
            let tick_ms = self.wait_until_before_tick((self.profile.period_ms() / 5).min(1000)).await?;
            self.replicas.pause(name).await?;
            if now_ms() < tick_ms {
                self.begin_strike(Strike::AcrossTick, Some(name), tick_ms);
                return Ok(tick_ms);
            }
            self.resume_timer(name, tick_ms, tick_ms + self.profile.period_ms() / 4).await?;
        }
        Err(missed_moment("the machine was too slow to stop a replica before its tick"))
    }

    pub(super) async fn reset_connections(&self, name: &str) -> Result<(), ActionError> {
        let tick_ms = self.wait_until_between_ticks().await?;
        self.begin_strike(Strike::BetweenTicks, Some(name), tick_ms);
        let ports = self.env.links.add_adapter_ports(name).map_err(ActionError::lab)?;
        let peers = probe::inspect(self.replicas.pids(name), ProcessTree::peers).await;
        self.reachable_stores().for_each(|store| self.env.links.clear_faults(name, store));
        let is_connected = peers.iter().any(|peer| ports.values().any(|port| *port == peer.port()));
        // Other systems do not show connections. The link resets all that there are in any case.
        let target = if is_connected || Platform::current() == Platform::Portable {
            TargetStatus::Struck
        } else {
            TargetStatus::Absent
        };
        self.note(Note::Target { target });
        Ok(())
    }

    pub(super) fn cut_off(&self, name: &str) -> Result<(), ActionError> {
        self.env.links.add(name).map_err(ActionError::lab)?;
        for endpoint in self.reachable_stores() {
            self.env.links.cut(name, endpoint).map_err(ActionError::lab)?;
            self.env.begin_fault(Fault::Cut { replica: name.to_owned(), endpoint }, now_us(), None);
        }
        Ok(())
    }

    pub(super) fn heal(&self, name: &str) -> Result<(), ActionError> {
        self.env.end_faults(|fault| fault.replica() == Some(name));
        self.reachable_stores().try_for_each(|store| self.env.links.heal(name, store, false).map_err(ActionError::lab))
    }

    /// An application may use both stores of the lab, whichever it declares.
    fn reachable_stores(&self) -> impl Iterator<Item = Endpoint> {
        let other = self.profile.store.contains(Store::Other).then_some(Endpoint::Other);
        [Endpoint::Postgres, REDIS].into_iter().chain(other)
    }
}
