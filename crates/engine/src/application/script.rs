//! The steps of a run: start the replicas, see the job run once, inject the fault, and wait until the application has
//! recovered. Nothing can drive a black box from gate to gate, so a fault begins while the bank holds a job.
//!
//! Long faults end halfway between two ticks. At a tick, the result would depend on which replica is a moment faster.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use locks::action::{self, Action};
use locks::application::{Note, Profile, Trial};
use locks::event::{EndReason, Fault, Kind, ProcessName};
use locks::ids::Endpoint;
use schedulers::history::History;
use tokio::sync::SemaphorePermit;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::bank::Bank;
use super::desk::{Held, HoldAt};
use super::replicas::{Replicas, downtime};
use super::watch::Watch;
use super::{Application, millis, now_ms};
use crate::clock::now_us;
use crate::run::environment::Environment;
use crate::run::{ActError, actions, postgres_pair, redis_pair};
use crate::warden::Warden;

/// How long an application may take to start. A period is added, because it may show no life before its first tick.
const START_LIMIT: Duration = Duration::from_secs(60);
/// How long a starting run makes the other runs wait.
const TURN_LIMIT: Duration = Duration::from_secs(10);
/// How many periods the application gets to do what it should do in one.
const PATIENCE: u32 = 3;
const REDIS: Endpoint = Endpoint::Redis(1);
/// An application may use both stores, whichever it declares.
const STORES: [Endpoint; 2] = [Endpoint::Postgres, REDIS];

pub(super) struct Script {
    env: Environment,
    profile: Profile,
    trial: Trial,
    names: Vec<String>,
    bank: Arc<Bank>,
    replicas: Arc<Replicas>,
    watch: Watch,
    _server: AbortOnDropHandle<io::Result<()>>,
}

/// The job that has completed the start.
#[derive(Clone, Copy)]
struct FirstJob {
    tick: i64,
    /// When it began.
    began: Instant,
    /// How long the replicas took to start.
    start_took: Duration,
}

impl Script {
    pub(super) async fn open(
        env: &Environment,
        warden: &Warden,
        application: &Application,
        trial: Trial,
    ) -> Result<Script, ActError> {
        let profile = application.profile;
        let (bank, server) = Bank::start(env.recorder.clone(), profile, trial).await.map_err(ActError::lab)?;
        Ok(Script {
            env: env.clone(),
            profile,
            trial,
            names: application.replica_names(),
            replicas: Replicas::new(env.clone(), warden.clone(), bank.clone(), application.clone()),
            bank,
            watch: Watch::new(env.recorder.clone())?,
            _server: server,
        })
    }

    /// Plays the run. If the application spoils it, the log says how, and this returns `Inconclusive` as the reason.
    pub(super) async fn play(&self, starting: SemaphorePermit<'_>) -> Result<EndReason, ActError> {
        let steps = async {
            let Some(first) = self.start(starting).await? else { return Ok(EndReason::Inconclusive) };
            self.note(Note::Watching);
            tokio::select! {
                done = self.strike_and_wait(first) => done.map(|()| EndReason::Done),
                too_slow = self.watch.keep_time(&self.profile) => Err(too_slow),
            }
        };
        tokio::select! {
            ended = steps => ended,
            () = self.watch.follow(&self.bank) => Ok(EndReason::Inconclusive),
            why = self.env.stores.wait_for_crash() => Err(ActError::Lab(why)),
        }
    }

    pub(super) async fn end(&self) {
        self.replicas.end().await;
    }

    /// Starts the replicas, and waits until a job has run while all of them were up.
    async fn start(&self, starting: SemaphorePermit<'_>) -> Result<Option<FirstJob>, ActError> {
        match (self.trial, self.store()) {
            (Trial::Failover, REDIS) => redis_pair::ready(&self.env, 1).await?,
            (Trial::Failover, _) => postgres_pair::ready(&self.env).await?,
            _ => {}
        }
        let since = Instant::now();
        let late = usize::from(self.trial == Trial::SlowStart);
        for name in &self.names[..self.names.len() - late] {
            self.replicas.start(name).await?;
        }
        self.all_up(TURN_LIMIT).await;
        drop(starting);
        if !self.all_up((START_LIMIT + self.period()).saturating_sub(since.elapsed())).await {
            return Ok(None);
        }
        let start_took = since.elapsed();
        let up_ms = now_ms();
        let first = self.watch.until(self.patience(), |history| {
            // An application that bypasses the links may be writing to a real store, so it is stopped at once.
            if history.bypasses_links() {
                return Some(None);
            }
            let tick = history.completed_since(up_ms)?;
            Some(history.jobs().iter().find(|job| job.tick == tick).map(|job| (tick, job.began_ms)))
        });
        let first = first.await.flatten();
        Ok(first.map(|(tick, began_ms)| FirstJob {
            tick,
            began: Instant::now() - millis(now_ms() - began_ms),
            start_took,
        }))
    }

    async fn strike_and_wait(&self, first: FirstJob) -> Result<(), ActError> {
        self.strike(first).await?;
        self.note(Note::Healed);
        if self.trial != Trial::Healthy {
            sleep(millis(self.profile.recover_ms())).await;
        }
        let ticks = self.watch.look(History::ticks_to_see) as u32;
        // If the limit runs out, the verdict says what has not recovered.
        let limit = self.period() * ticks + self.patience();
        self.watch.until(limit, |history| history.has_recovered(now_ms()).then_some(())).await;
        Ok(())
    }

    async fn strike(&self, first: FirstJob) -> Result<(), ActError> {
        match self.trial {
            Trial::Healthy => Ok(()),
            Trial::KillInJob => self.kill(self.hold(HoldAt::Begin, first).await?).await,
            Trial::KillAfterEffect => self.kill(self.hold(HoldAt::Effect, first).await?).await,
            Trial::Pause => self.pause(self.hold(HoldAt::Begin, first).await?).await,
            Trial::Cut => self.cut(self.hold(HoldAt::Begin, first).await?).await,
            Trial::StoreRestart | Trial::StoreEmptied => {
                self.restart_store(self.hold(HoldAt::Begin, first).await?).await
            }
            Trial::RollingRestart => self.roll(self.hold(HoldAt::Begin, first).await?).await,
            Trial::LongJob => {
                let _held = self.hold(HoldAt::Begin, first).await?;
                sleep(self.period() * 5 / if self.profile.period_s.get() >= 60 { 4 } else { 2 }).await;
                Ok(())
            }
            Trial::SlowStart => self.start_slowly(first).await,
            Trial::Failover => self.fail_over(first).await,
        }
    }

    /// Waits for the job of a new tick, and holds it. A schedule that `setup` has stored may still be catching up.
    async fn hold(&self, at: HoldAt, first: FirstJob) -> Result<Held, ActError> {
        let caught = self.bank.desk().set_trap(at, first.tick);
        let held = timeout(self.patience(), caught).await.ok().and_then(Result::ok);
        let held = held.filter(|held| self.bank.desk().is_running(held.job));
        held.ok_or_else(|| missed_moment("no job was running that it could hit"))
    }

    async fn kill(&self, held: Held) -> Result<(), ActError> {
        let name = &held.replica;
        let asked_us = now_us();
        self.replicas.kill(name).await?;
        self.env.begin_fault(Fault::Kill { process: ProcessName::Replica(name.clone()) }, asked_us, Some(now_us()));
        sleep(downtime(&self.profile)).await;
        self.start_again(name).await
    }

    async fn start_again(&self, name: &str) -> Result<(), ActError> {
        self.replicas.start(name).await?;
        self.env.end_faults(|open| open.replica() == Some(name));
        self.all_up(START_LIMIT + self.period()).await;
        Ok(())
    }

    async fn pause(&self, held: Held) -> Result<(), ActError> {
        let until = self.halfway(Instant::now(), millis(self.profile.recover_ms()));
        self.replicas.pause(&held.replica).await?;
        sleep_until(until).await;
        self.replicas.resume(&held.replica).await;
        Ok(())
    }

    async fn cut(&self, held: Held) -> Result<(), ActError> {
        let until = self.halfway(Instant::now(), millis(self.profile.recover_ms()));
        self.cut_off(&held.replica)?;
        sleep_until(until).await;
        self.heal(&held.replica)
    }

    fn cut_off(&self, name: &str) -> Result<(), ActError> {
        self.env.links.add(name).map_err(ActError::lab)?;
        for endpoint in STORES {
            self.env.links.cut(name, endpoint).map_err(ActError::lab)?;
            self.env.begin_fault(Fault::Cut { replica: name.to_owned(), endpoint }, now_us(), None);
        }
        Ok(())
    }

    fn heal(&self, name: &str) -> Result<(), ActError> {
        self.env.end_faults(|open| open.replica() == Some(name));
        STORES.into_iter().try_for_each(|endpoint| self.env.links.heal(name, endpoint, false).map_err(ActError::lab))
    }

    async fn restart_store(&self, _held: Held) -> Result<(), ActError> {
        let store = self.store();
        let until = self.shortly_before_next_tick();
        let (asked_us, gone_us) = match (self.trial, store) {
            (Trial::StoreRestart, REDIS) => self.env.stores.save_and_stop(1).await?,
            _ => self.env.stores.kill(store).await?,
        };
        let process = ProcessName::Store(store);
        let fault =
            if self.trial == Trial::StoreEmptied { Fault::Kill { process } } else { Fault::Restart { process } };
        self.env.begin_fault(fault.clone(), asked_us, Some(gone_us));
        sleep(downtime(&self.profile)).await;
        self.env.stores.start(store).await?;
        self.env.end_faults(|open| *open == fault);
        sleep_until(until).await;
        Ok(())
    }

    /// The replica with the job is replaced first. Its job still needs a moment when SIGTERM arrives.
    async fn roll(&self, held: Held) -> Result<(), ActError> {
        let tick = Instant::now();
        let first = held.replica.clone();
        let release = async {
            sleep(downtime(&self.profile)).await;
            drop(held);
        };
        tokio::join!(self.replace(&first), release).0?;
        for name in self.names.iter().filter(|name| **name != first) {
            sleep_until(self.halfway(tick, tick.elapsed())).await;
            self.replace(name).await?;
        }
        Ok(())
    }

    async fn replace(&self, name: &str) -> Result<(), ActError> {
        self.env.begin_fault(Fault::Restart { process: ProcessName::Replica(name.to_owned()) }, now_us(), None);
        self.replicas.terminate(name).await?;
        self.start_again(name).await
    }

    /// Starts the last replica behind cut links, and heals them after the others have run a tick that it has seen too.
    async fn start_slowly(&self, first: FirstJob) -> Result<(), ActError> {
        let Some(name) = self.names.last() else { return Ok(()) };
        self.cut_off(name)?;
        self.replicas.start(name).await?;
        // Without its store, the replica may never say that it is up.
        let was_up = self.all_up(first.start_took).await;
        self.let_a_tick_pass(&first).await?;
        // If its start took longer than that of the others, it may have come up too late for this tick.
        if !was_up && self.watch.look(|history| history.down().is_empty()) {
            self.let_a_tick_pass(&first).await?;
        }
        self.heal(name)?;
        self.all_up(START_LIMIT + self.period()).await;
        Ok(())
    }

    /// Waits until a new job has run, and then until halfway to the next tick.
    async fn let_a_tick_pass(&self, first: &FirstJob) -> Result<(), ActError> {
        let since_ms = now_ms();
        let has_run = self.watch.until(self.patience(), |history| history.completed_since(since_ms)).await;
        has_run.ok_or_else(|| missed_moment("no tick ran while the new replica was starting"))?;
        sleep_until(self.halfway(first.began, first.began.elapsed())).await;
        Ok(())
    }

    /// The standby lacks what was written in the half period before the held job began.
    async fn fail_over(&self, first: FirstJob) -> Result<(), ActError> {
        let store = self.store();
        let standby = if store == REDIS { Endpoint::RedisReplica(1) } else { Endpoint::PostgresReplica };
        let replication = action::Links { replica: Vec::new(), endpoint: vec![standby] };
        sleep_until(self.halfway(first.began, first.began.elapsed())).await;
        actions::step(&self.env, 1, &Action::Cut(replication)).await?;
        let _held = self.hold(HoldAt::Begin, first).await?;
        let until = self.shortly_before_next_tick();
        // Let the replicas that lose this tick hear so from the old primary.
        sleep(millis(self.profile.work_ms())).await;
        actions::step(&self.env, 2, &Action::Failover(store)).await?;
        sleep_until(until).await;
        Ok(())
    }

    /// Until when a job that has just begun is held in a fault of the store. The other replicas need the time to
    /// reconnect, or chance would decide whether they notice what the store has lost.
    fn shortly_before_next_tick(&self) -> Instant {
        Instant::now() + self.period() * 3 / 4
    }

    /// The first moment halfway between two ticks that is at least `after` later than the tick at `tick`.
    fn halfway(&self, tick: Instant, after: Duration) -> Instant {
        let period = self.period();
        let periods = after.saturating_sub(period / 2).as_millis().div_ceil(period.as_millis());
        tick + period / 2 + period * periods as u32
    }

    async fn all_up(&self, limit: Duration) -> bool {
        self.watch.until(limit, |history| history.down().is_empty().then_some(())).await.is_some()
    }

    fn period(&self) -> Duration {
        millis(self.profile.period_ms())
    }

    fn patience(&self) -> Duration {
        self.period() * PATIENCE + Duration::from_secs(5)
    }

    /// Faults of the store do not apply to an application without one.
    fn store(&self) -> Endpoint {
        self.profile.store.endpoint().unwrap_or(Endpoint::Postgres)
    }

    fn note(&self, note: Note) {
        self.env.recorder.note(Kind::Application { note });
    }
}

fn missed_moment(why: &str) -> ActError {
    ActError::Inconclusive(format!("The fault missed its moment: {why}."))
}
