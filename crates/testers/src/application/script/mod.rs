//! The steps of a run: start the replicas, see the job run once, and play the strikes that `scheduler_rules::strikes`
//! has planned, with a recovery after each. Nothing can drive a black box from gate to gate, so a strike begins while
//! the bank holds a job, or by the clock. Afterwards its witness is logged, and a strike that has missed is tried again.
//!
//! Long strikes end halfway between two ticks. At a tick, the result would depend on which replica is a moment faster.
//!
//! | module | content |
//! |---|---|
//! | `moments`, `recovery` | when a strike begins, and when the application has got over it |
//! | `jobs` | a job is killed, gets an error from the bank, or takes long |
//! | `outages` | a running replica is paused, or loses its connections |
//! | `restarts` | replicas stop and start |
//! | `stores` | a store restarts, is flushed, or fails over |
//! | `race`, `requests` | store requests take turns, fail or stall |
//!
//! A strike is one injection of the fault. Its *witness* is the evidence in the log that it created the intended
//! situation.

mod jobs;
mod moments;
mod outages;
mod race;
mod recovery;
mod requests;
mod restarts;
mod stores;

use std::sync::Arc;
use std::time::Duration;

use domain::application::{AppProblem, Note, Profile, Strike, Trial, UntriedReason, Witness};
use domain::event::{EndReason, Kind};
use domain::ids::Endpoint;
use engine::run::ActionError;
use engine::run::environment::Environment;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;
use scheduler_rules::load;
use scheduler_rules::strikes::{self, StrikePlan, StrikeTry, witness};

use self::recovery::StrikeProgress;
use super::bank::AppBank;
use super::queue::AppQueueEntry;
use super::replicas::AppReplicas;
use super::watch::LogWatcher;
use super::{Application, millis, now_ms};

/// How many periods the application gets to do what it should do in one.
const MAX_WAIT_PERIODS: u32 = 3;
const REDIS: Endpoint = Endpoint::Redis(1);

/// How long a run takes once judging has begun, and how often it starts a replica. One start takes `start`.
pub(super) fn expected_duration_and_starts(
    trial: Trial,
    profile: &Profile,
    replicas: usize,
    items: usize,
    start: Duration,
) -> (Duration, u32) {
    let estimate = strikes::estimate(trial, profile, replicas, items, start.as_millis() as i64);
    (millis(estimate.ms), estimate.starts as u32)
}

pub(super) struct FaultScript {
    env: Environment,
    profile: Profile,
    trial: Trial,
    /// How many items a tick has.
    item_count: usize,
    replica_names: Vec<String>,
    bank: Arc<AppBank>,
    replicas: Arc<AppReplicas>,
    pub(super) watch: Arc<LogWatcher>,
    progress: Mutex<StrikeProgress>,
}

impl FaultScript {
    pub(super) fn new(
        env: &Environment,
        application: &Application,
        trial: Trial,
        item_count: usize,
        bank: Arc<AppBank>,
        replicas: Arc<AppReplicas>,
    ) -> Result<FaultScript, ActionError> {
        Ok(FaultScript {
            env: env.clone(),
            profile: application.profile,
            trial,
            item_count,
            replica_names: application.replica_names(),
            bank,
            replicas,
            watch: Arc::new(LogWatcher::new(env.recorder.clone())?),
            progress: Mutex::default(),
        })
    }

    /// Plays the run. If the application spoils it, the log says how, and this returns `Inconclusive` as the reason.
    pub(super) async fn play(&self, entry: &AppQueueEntry<'_>) -> Result<EndReason, ActionError> {
        let steps = Box::pin(async {
            if !Box::pin(self.start(entry)).await? {
                return Ok(EndReason::Inconclusive);
            }
            self.note(Note::Watching);
            tokio::select! {
                done = self.strike_in_turn() => done?,
                too_slow = self.watch.log_due_ticks(&self.profile) => return Err(too_slow),
            }
            Box::pin(self.bank.read_table_finally(&self.env)).await.map(|()| EndReason::Done)
        });
        tokio::select! {
            ended = steps => ended,
            () = self.watch.until_spoiled() => Ok(EndReason::Inconclusive),
            _ = Box::pin(self.bank.follow_table(&self.env)) => Ok(EndReason::Inconclusive),
            why = self.env.stores.wait_for_crash() => Err(ActionError::Lab(why)),
        }
    }

    /// Starts the replicas. Returns whether a job has run while all of them were up.
    async fn start(&self, entry: &AppQueueEntry<'_>) -> Result<bool, ActionError> {
        if self.trial == Trial::Failover {
            self.start_standbys().await?;
        }
        let late_starters = usize::from(self.trial == Trial::SlowStart);
        let launched_ms = now_ms();
        if let Some((name, why)) =
            self.replicas.start_first(&self.replica_names[..self.replica_names.len() - late_starters]).await?
        {
            let waited_ms = self.watch.inspect(|history| history.waited_ms(&name, launched_ms));
            if load::is_start_starved(now_ms() - launched_ms, waited_ms) {
                return Err(ActionError::Inconclusive(format!(
                    "The machine was under load: {name} had to wait {} s for a core, and did not come up in time. Test on \
                     a machine that is otherwise idle, or has more cores.",
                    waited_ms / 1000
                )));
            }
            self.bank.state.lock().log_app_problem(AppProblem::NotStarted, why);
            return Ok(false);
        }
        entry.wait_for_batch().await;
        let up_ms = now_ms();
        loop {
            let since_ms = now_ms();
            let has_run = self.watch.wait_until(self.job_timeout(), |history| {
                // An application that bypasses the links may be writing to a real store, so it is stopped at once.
                if history.bypasses_links() { Some(false) } else { history.completed_since(up_ms).map(|_| true) }
            });
            if let Some(has_run) = has_run.await {
                return Ok(has_run);
            }
            if !self.watch.inspect(|history| history.is_catching_up(since_ms)) {
                return Ok(self.watch.inspect(|history| history.runs_behind()));
            }
        }
    }

    async fn strike_in_turn(&self) -> Result<(), ActionError> {
        let plan = strikes::plan(self.trial, &self.profile, self.replica_names.len(), self.item_count);
        if plan.is_empty() {
            self.note(Note::Healed);
        }
        let applies =
            |planned: &StrikePlan| !matches!(planned, StrikePlan::LateJobFailure(_)) || self.retries_promptly();
        for (index, planned) in plan.iter().enumerate() {
            if !self.wait_for_recovery().await {
                self.log_untried(
                    plan[index..].iter().filter(|rest| applies(rest)).count(),
                    UntriedReason::NotRecovered,
                );
                break;
            }
            match planned {
                StrikePlan::SingleRequests => self.strike(*planned, StrikeTry::First).await?,
                _ if applies(planned) => {
                    self.strike_until_witnessed(*planned, |strike_try| self.strike(*planned, strike_try)).await?
                }
                _ => {}
            }
        }
        self.wait_for_final_recovery().await;
        Ok(())
    }

    /// Plays a strike until the log has its witness, or no try is left.
    async fn strike_until_witnessed<'a>(
        &'a self,
        planned: StrikePlan,
        play: impl Fn(StrikeTry) -> BoxFuture<'a, Result<(), ActionError>>,
    ) -> Result<(), ActionError> {
        // What has kept the replicas apart in one race would do so in the next. Pollers meet only if all are stopped
        // first, so each of their tries is played like the last.
        let is_race = matches!(planned, StrikePlan::Race { .. });
        let is_poller = self.profile.is_poller;
        let mut strike_try = if is_race && !is_poller { self.progress.lock().newest_try } else { StrikeTry::First };
        loop {
            let played_try = if is_race && is_poller { StrikeTry::Last } else { strike_try };
            play(played_try).await?;
            self.end_strike();
            let has_recovered = self.wait_for_recovery().await;
            let Some(witness) = self.watch.inspect(|history| witness::of(history, planned, played_try)) else {
                return Ok(());
            };
            let next = match witness {
                Witness::Missed(situation) if has_recovered => strike_try.next(situation),
                _ => None,
            };
            self.note(Note::Witnessed { witness, is_tried_again: next.is_some() });
            self.progress.lock().newest_try = strike_try;
            self.progress.lock().witness = Some(witness);
            let Some(next) = next else { return Ok(()) };
            strike_try = next;
        }
    }

    /// The strikes are boxed, because together they would overflow the stack of a debug build.
    fn strike(&self, planned: StrikePlan, strike_try: StrikeTry) -> BoxFuture<'_, Result<(), ActionError>> {
        let replica_names = &self.replica_names;
        match planned {
            StrikePlan::JobFailure(failure, place) => Box::pin(self.fail_job(failure, place)),
            StrikePlan::LateJobFailure(failure) => Box::pin(self.fail_job_late(failure, strike_try)),
            StrikePlan::OutageInJob(outage, place) => Box::pin(self.outage_in_job(outage, place)),
            StrikePlan::OutageAcrossTick(outage, replica) => {
                Box::pin(self.outage_across_tick(outage, &replica_names[replica]))
            }
            StrikePlan::KillAcrossTick(replica) => Box::pin(self.kill_across_tick(&replica_names[replica..=replica])),
            StrikePlan::AllDown => Box::pin(self.kill_across_tick(replica_names)),
            StrikePlan::RollingRestart => Box::pin(self.rolling_restart()),
            StrikePlan::LateRollingRestart => Box::pin(self.late_rolling_restart()),
            StrikePlan::RestartAtTick(replica, moment) => {
                Box::pin(self.restart_at_tick(&replica_names[replica], moment))
            }
            StrikePlan::SlowStart => Box::pin(self.start_slowly()),
            StrikePlan::LongJob => Box::pin(self.prolong_job()),
            StrikePlan::LateTimer(replica) => Box::pin(self.delay_timer(&replica_names[replica], strike_try)),
            StrikePlan::Race { first } => Box::pin(self.race(&replica_names[first], strike_try)),
            StrikePlan::ResetConnections(replica) => Box::pin(self.reset_connections(&replica_names[replica])),
            StrikePlan::RestartStore(store) => Box::pin(self.restart_store(store)),
            StrikePlan::StoreAcrossTick(store) => Box::pin(self.stop_store_across_tick(store, strike_try)),
            StrikePlan::FlushRedis => Box::pin(self.flush_redis()),
            StrikePlan::FailOver(store) => Box::pin(self.fail_over(store)),
            StrikePlan::SingleRequests => Box::pin(self.strike_single_requests()),
        }
    }

    fn begin_strike(&self, strike: Strike, replica: Option<&str>, tick_ms: i64) {
        self.note(Note::Strike { strike, replica: replica.map(str::to_owned), tick_ms });
        self.progress.lock().begin(tick_ms);
        self.bank.state.lock().begin_strike();
    }

    fn end_strike(&self) {
        if self.progress.lock().end(now_ms()) {
            self.bank.state.lock().end_strike();
            self.note(Note::Healed);
        }
    }

    fn log_untried(&self, strikes: usize, why: UntriedReason) {
        if strikes > 0 {
            self.note(Note::Untried { strikes: strikes as u32, why });
        }
    }

    fn period(&self) -> Duration {
        millis(self.profile.period_ms())
    }

    fn job_timeout(&self) -> Duration {
        self.period() * MAX_WAIT_PERIODS + Duration::from_secs(5)
    }

    fn note(&self, note: Note) {
        self.env.recorder.note(Kind::Application { note });
    }
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU16;

    use domain::application::{Store, StoreSet};

    use super::*;

    #[test]
    fn the_expected_time_includes_the_strike_that_only_a_job_with_retries_gets() {
        let period_s = NonZeroU16::new(10).unwrap();
        let profile = Profile::new(StoreSet::of(Store::Redis), period_s, 20);
        let seconds = |profile| {
            expected_duration_and_starts(Trial::BankErrorAfterPaying, &profile, 2, 0, Duration::from_secs(3))
                .0
                .as_secs()
        };
        // The program of the homework has this profile, and its run lasts ten ticks.
        assert!((100..=120).contains(&seconds(profile)), "{}", seconds(profile));
        assert_eq!(seconds(Profile { is_aligned: false, ..profile }), 60);
    }
}
