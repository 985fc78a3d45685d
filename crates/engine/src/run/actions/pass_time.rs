//! `pass_time`: lets everything happen that would happen by itself in the given time, without waiting for it.
//!
//! The run skips from one timer to the next, and the replicas act at each. So unlike with `elapse`, a holder renews its
//! lease, a job ends, and a request times out. Only an answer that is on its way is really waited for.

use std::time::Duration;

use domain::event::{Kind, ProcessState};
use domain::ids::Endpoint;
use domain::machine::LockState;
use domain::setup::Setup;
use domain::strategy::LockAt;
use futures_util::future::join_all;
use tokio::time::Instant;

use super::elapse::{GENERATE_SHIFT_SQL, StoppedClocks};
use super::pass_lease::{EXPIRY_SLACK_MS, has_own_lock, leases_ms};
use crate::protocol::control::ControlMessage;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::move_list::InexactReason;
use crate::run::player::MAX_WAIT_MS;
use crate::run::state::RunState;
use crate::run::{keys, lockstep};

/// Less time than this is not worth a skip.
const MIN_SKIP_MS: u64 = 30;
/// A replica that keeps repeating a failed command has a timer every few milliseconds. So only this many skips end exactly
/// at a timer. Each later one takes at least this fraction of the lease or of the whole time, whichever is shorter.
const MAX_EXACT_SKIPS: u64 = 20;
/// How long a replica may take to act on a timer, even if the time is up.
const TIMER_REACTION_TIMEOUT: Duration = Duration::from_millis(500);

pub(super) async fn run(env: &Environment, ms: u64) -> Result<(), ActionError> {
    let overrun_ms = env.state().overrun_ms;
    let end_ms = (env.real_ms() + ms).saturating_sub(overrun_ms);
    until(env, end_ms).await?;
    let overrun_ms = env.real_ms().saturating_sub(end_ms);
    env.state().overrun_ms = overrun_ms;
    Ok(())
}

/// Lets time pass until the clock of real time shows `end_ms`. What it has not managed within [`MAX_WAIT_MS`] is left out.
pub(in crate::run) async fn until(env: &Environment, end_ms: u64) -> Result<(), ActionError> {
    let setup = env.state().setup.clone();
    let skipper = TimeSkipper { env, setup, end_ms, deadline: Instant::now() + Duration::from_millis(MAX_WAIT_MS) };
    if skipper.left_ms() < MIN_SKIP_MS {
        return Ok(());
    }
    Box::pin(skipper.run()).await
}

/// Why a replay could not repeat exactly what time does to the run as it stands.
pub(in crate::run) fn inexact_reason(env: &Environment) -> Option<InexactReason> {
    let setup = env.state().setup.clone();
    if has_own_lock(&setup) {
        return Some(InexactReason::OwnLock);
    }
    let is_out_of_reach = |run: &RunState, store: Endpoint| {
        let standby = run.situation.standby_of(store);
        let has_lost_all_keys = matches!(store, Endpoint::Redis(_)) && run.store(store) == Some(ProcessState::Gone);
        if has_lost_all_keys && standby.is_none() {
            return false;
        }
        !run.store_runs(store) || standby.is_some_and(|standby| !run.situation.reaches(&store.to_string(), standby))
    };
    let stores = setup.info(&setup.strategy)?.uses;
    env.state_watch
        .read(|run| stores.iter().any(|store| is_out_of_reach(run, *store)))
        .then_some(InexactReason::StoreDown)
}

/// Moves the expiries in each running store by the repeated time that it has not had yet.
pub(super) async fn age_stores(env: &Environment) -> Result<(), ActionError> {
    let pending_ageing_ms = env.state().pending_ageing_ms.clone();
    for (store, ms) in pending_ageing_ms {
        if env.stores.check_runs(store).is_err() {
            continue;
        }
        env.state().pending_ageing_ms.remove(&store);
        match store {
            Endpoint::Postgres => age_rows(env, ms).await?,
            node => keys::shift_expiries(env, node, ms.cast_signed()).await?,
        }
    }
    Ok(())
}

async fn age_rows(env: &Environment, ms: u64) -> Result<(), ActionError> {
    let mut statements = env.state().shift_statements.clone();
    if statements.is_empty() {
        statements = env.observer.rows(GENERATE_SHIFT_SQL).await?;
        env.state().shift_statements.clone_from(&statements);
    }
    for statement in statements {
        env.observer.execute(&statement.replace("$1", &ms.to_string())).await?;
    }
    Ok(())
}

/// Skips from timer to timer until `end_ms`. Gives up at `deadline`.
struct TimeSkipper<'a> {
    env: &'a Environment,
    setup: Setup,
    end_ms: u64,
    deadline: Instant,
}

impl TimeSkipper<'_> {
    async fn run(&self) -> Result<(), ActionError> {
        let env = self.env;
        let lease_ms = leases_ms(&self.setup).min().unwrap_or(self.setup.lease_ms);
        if !self.setup.is_in_lockstep() {
            self.wait_for_all_due_work().await;
            lockstep::read_stores(self.env).await;
        }
        if has_own_lock(&self.setup) && lease_ms <= MAX_WAIT_MS && !self.wait_out_own_lock(lease_ms).await {
            return Ok(());
        }
        let coarse_skip_ms = self.left_ms().min(lease_ms).div_ceil(MAX_EXACT_SKIPS);
        for skips in 0.. {
            env.state_watch.until(self.max_wait(), |run| self.is_quiet(run).then_some(())).await;
            if self.left_ms() == 0 || Instant::now() >= self.deadline {
                break;
            }
            self.skip_to_next_timer(if skips < MAX_EXACT_SKIPS { 1 } else { coarse_skip_ms }).await?;
        }
        Ok(())
    }

    fn left_ms(&self) -> u64 {
        self.end_ms.saturating_sub(self.env.real_ms())
    }

    /// How long it makes sense to wait for anything.
    fn max_wait(&self) -> Duration {
        Duration::from_millis(self.left_ms()).min(self.deadline.saturating_duration_since(Instant::now()))
    }

    fn is_quiet(&self, run: &RunState) -> bool {
        run.replicas.keys().all(|name| !lockstep::is_acting(run, name, &self.setup.of_replica(name)))
    }

    /// The timers of a user's library do not follow skipped time, so this really waits while the lock is held. Returns
    /// whether the rest of the time can be skipped.
    async fn wait_out_own_lock(&self, lease_ms: u64) -> bool {
        let watch = &self.env.state_watch;
        if watch.read(|run| run.lock_at == LockAt::Hidden) {
            tokio::time::sleep(self.max_wait().min(Duration::from_millis(lease_ms + EXPIRY_SLACK_MS))).await;
            return false;
        }
        let is_free = |run: &RunState| run.locks.values().all(|lock| lock.state != LockState::Held).then_some(());
        watch.until(self.max_wait(), is_free).await.is_some()
    }

    async fn skip_to_next_timer(&self, min_skip_ms: u64) -> Result<(), ActionError> {
        let env = self.env;
        let mut names = env.replicas.names();
        names.retain(|name| !env.is_gone(name));
        for name in &names {
            if env.ms_to_timer(name) == Some(0) {
                self.wait_for_due_work(name).await;
            }
        }
        let mut enforcer = env.enforcer.lock().await;
        enforcer.watch(env);
        let next_ms = names.iter().filter_map(|name| env.ms_to_timer(name)).chain(enforcer.ms_to_next(env)).min();
        let ms = next_ms.unwrap_or(u64::MAX).max(min_skip_ms).min(self.left_ms());

        env.state().repeated_ms += ms;
        let mut clocks = StoppedClocks::stop(env, ms)?;
        env.recorder.note(Kind::TimeRepeated { ms });
        for store in env.arena.started_nodes().into_iter().map(Endpoint::Redis).chain([Endpoint::Postgres]) {
            *env.state().pending_ageing_ms.entry(store).or_default() += ms;
        }
        age_stores(env).await?;
        let has_enforced = enforcer.enforce(env).await?;
        // The replicas take turns, so that chance does not decide who is first.
        for name in &names {
            env.replicas.send_control(name, ControlMessage::Elapsed)?;
            if has_enforced || env.ms_to_timer(name) == Some(0) {
                clocks.restart(|other| other == name)?;
                self.wait_for_due_work(name).await;
            }
        }
        drop(clocks);
        if has_enforced && self.setup.is_in_lockstep() {
            // A session that has ended passes its lock on to the next one in Postgres's queue.
            names.retain(|name| {
                env.state_watch.read(|run| lockstep::is_waiter(run, name, &self.setup.of_replica(name)))
            });
            lockstep::wait_for_answers(env, &names).await;
        }
        lockstep::read_stores(self.env).await;
        Ok(())
    }

    async fn wait_for_all_due_work(&self) {
        join_all(self.env.replicas.names().iter().map(|name| self.wait_for_due_work(name))).await;
    }

    /// Waits until the replica has done what is due, and has named its next timer.
    async fn wait_for_due_work(&self, name: &str) {
        let watch = &self.env.state_watch;
        let setup = self.setup.of_replica(name);
        let is_done = |run: &RunState| (!lockstep::is_acting(run, name, &setup)).then_some(());
        let deadline = Instant::now() + self.max_wait().max(TIMER_REACTION_TIMEOUT);
        loop {
            watch.until(deadline.saturating_duration_since(Instant::now()), is_done).await;
            self.env.replicas.flush(name).await;
            let has_named_timer = self.env.ms_to_timer(name) != Some(0);
            if (has_named_timer && watch.read(is_done).is_some()) || Instant::now() >= deadline {
                return;
            }
        }
    }
}
