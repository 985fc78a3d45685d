//! Measures the overhead that a replica adds to the store commands of a lock strategy. Rounds alternate between real
//! replicas and baseline ("bare") clients, which send the same commands directly. A single contender measures the
//! overhead alone. Several contenders measure the behaviour under contention.

mod bare;
mod recorded;
mod replica;

use std::time::{Duration, Instant};

use domain::ids::{Endpoint, Slot};
use domain::strategy::{self, LockAt};
use engine::arena::Arena;
use engine::link::Links;
use futures_util::future::join_all;
use tokio::sync::mpsc;

use crate::Failure;
use crate::figures::{Samples, microseconds, milliseconds};
use crate::table::{Contention, Measurement};
use bare::BaselineClient;
use recorded::RecordedAttempt;
use replica::Replica;

const SCHEDULE: &str = "settle-invoices";
/// A lease long enough never to expire during the benchmark.
const LEASE_MS: u64 = 60_000;
/// Rounds that are not measured, because connections and caches are still cold.
const WARM_UP: usize = 20;
/// The `(contenders, rounds)` pairs to measure.
const CONTENDERS: [(usize, usize); 3] = [(1, 400), (8, 60), (64, 12)];
/// The number of rounds with a paused Redis node. It is small, because each round waits for the full node timeout.
const PAUSED_ROUNDS: usize = 20;
/// A replica writes an event for each command and each reply, which the judge needs and a bare client leaves out. That
/// weighs most under `redlock`, whose ten commands are the cheapest.
const LIMIT: f64 = 1.6;
const LIMIT_TEXT: &str = "1.6 times";

/// The measurements of one attempt to acquire and release the lock.
pub(crate) struct Sample {
    /// How long it took to acquire the lock. `None` if it was busy.
    acquired: Option<Duration>,
    /// The total time of the store commands sent after the lock was acquired, such as the release.
    rest: Duration,
    commands: usize,
}

impl Sample {
    fn whole(&self) -> Option<Duration> {
        Some(self.acquired? + self.rest)
    }
}

/// Measures the strategies that keep their lock in a Postgres row or in Redis keys, with and without contention.
pub async fn measure(arena: &Arena) -> Result<(Vec<Measurement>, Vec<Contention>), Failure> {
    let (mut figures, mut contentions) = (Vec::new(), Vec::new());
    // A baseline client only replays recorded commands, so skip strategies whose next command depends on a reply.
    let is_replayable = |at| matches!(at, LockAt::LocksRow | LockAt::SlotRow | LockAt::RowLock | LockAt::Keys { .. });
    for info in strategy::ALL.iter().filter(|info| is_replayable(info.lock_at)) {
        let mut race = Contenders::start(arena, info.name).await?;
        for (contenders, rounds) in CONTENDERS {
            let (ours, bare) = race.run(contenders, rounds).await?;
            if contenders == 1 {
                figures.push(figure(info.name, &ours, &bare, rounds));
                if race.recorded.has_quorum() {
                    figures.push(quorum_figure("redlock's acquire, replica to the slowest of five bare", &ours, &bare));
                }
            }
            contentions.extend([
                ours.contention(info.name, "replicas", contenders),
                bare.contention(info.name, "bare", contenders),
            ]);
        }
        if race.recorded.has_quorum() {
            let node = arena.store(Endpoint::Redis(5)).ok_or("the arena has no node 5")?;
            node.stop().await?;
            let measured = race.run(1, PAUSED_ROUNDS).await;
            node.cont().await?;
            let (ours, bare) = measured?;
            figures.push(quorum_figure("the same with one node paused", &ours, &bare));
        }
        race.end().await?;
    }
    Ok((figures, contentions))
}

fn figure(name: &str, ours: &Rounds, bare: &Rounds, rounds: usize) -> Measurement {
    let ratio = ratio(&ours.whole, &bare.whole);
    Measurement {
        what: format!("acquire + release of `{name}`, replica to bare"),
        measured: format!("{ratio:.2} times"),
        limit: Some(LIMIT_TEXT),
        over: ratio >= LIMIT,
        how: format!(
            "{} from sent to granted and from sent to answered by the replica's own event lines, read when it is \
             done; {} for the same commands sent bare through such links; medians of {rounds}, in turns",
            microseconds(ours.whole.median()),
            microseconds(bare.whole.median())
        ),
    }
}

fn quorum_figure(what: &str, ours: &Rounds, bare: &Rounds) -> Measurement {
    let ratio = ratio(&ours.acquired, &bare.acquired);
    Measurement {
        what: what.to_owned(),
        measured: format!("{ratio:.2} times"),
        limit: Some(LIMIT_TEXT),
        over: ratio >= LIMIT,
        how: format!(
            "{} from the first SET to the grant; {} until the last of five SETs at once is answered or given up",
            milliseconds(ours.acquired.median()),
            milliseconds(bare.acquired.median())
        ),
    }
}

fn ratio(ours: &Samples, bare: &Samples) -> f64 {
    ours.median().as_secs_f64() / bare.median().as_secs_f64()
}

/// The lock latencies and counters, accumulated over several benchmark rounds.
#[derive(Default)]
struct Rounds {
    whole: Samples,
    acquired: Samples,
    attempts: usize,
    commands: usize,
    took: Duration,
}

impl Rounds {
    fn take(&mut self, attempts: Vec<Sample>, took: Duration) {
        self.took += took;
        for attempt in attempts {
            self.attempts += 1;
            self.commands += attempt.commands;
            if let (Some(whole), Some(acquired)) = (attempt.whole(), attempt.acquired) {
                self.whole.push(whole);
                self.acquired.push(acquired);
            }
        }
    }

    fn contention(&self, strategy: &'static str, who: &'static str, contenders: usize) -> Contention {
        let granted = self.whole.count().max(1);
        Contention {
            strategy,
            who,
            contenders,
            attempts_per_second: (contenders > 1).then(|| self.attempts as f64 / self.took.as_secs_f64()),
            median: self.whole.median(),
            percentile_99: self.whole.percentile(99),
            commands_per_acquisition: self.commands as f64 / granted as f64,
        }
    }
}

/// The replicas and baseline clients that compete for a lock under one strategy.
struct Contenders<'a> {
    arena: &'a Arena,
    links: Links,
    strategy: &'static str,
    replicas: Vec<Replica>,
    bare: Vec<BaselineClient>,
    /// The commands of the first attempt, including those that create the rows that later attempts reuse.
    first: RecordedAttempt,
    /// The commands of the second attempt. Baseline clients replay them once the lock's rows exist.
    recorded: RecordedAttempt,
    fire_ms: i64,
}

impl<'a> Contenders<'a> {
    async fn start(arena: &'a Arena, strategy: &'static str) -> Result<Contenders<'a>, Failure> {
        // Drop the receiver: the benchmark ignores the links' traffic reports.
        let (passed, _) = mpsc::unbounded_channel();
        let upstream = |endpoint| arena.upstream(endpoint).or_else(|| arena.upstream(Endpoint::Postgres));
        let none = arena.upstream(Endpoint::Postgres).ok_or("the arena has no Postgres")?;
        let links = Links::start(|endpoint| upstream(endpoint).unwrap_or_else(|| none.clone()), passed)?;
        let mut first = Replica::start(arena, &links, "R1", strategy).await?;
        let slot = Slot { schedule: SCHEDULE.to_owned(), fire_ms: 1000 };
        let made = first.record(slot).await?;
        let slot = Slot { schedule: SCHEDULE.to_owned(), fire_ms: 2000 };
        let recorded = first.record(slot).await?;
        Ok(Contenders {
            arena,
            links,
            strategy,
            replicas: vec![first],
            bare: Vec::new(),
            first: made,
            recorded,
            fire_ms: 2000,
        })
    }

    /// Runs rounds that alternate between `contenders` replicas and the same number of baseline clients.
    async fn run(&mut self, contenders: usize, rounds: usize) -> Result<(Rounds, Rounds), Failure> {
        while self.replicas.len() < contenders {
            let name = format!("R{}", self.replicas.len() + 1);
            self.replicas.push(Replica::start(self.arena, &self.links, &name, self.strategy).await?);
        }
        while self.bare.len() < contenders {
            let name = format!("bare{}", self.bare.len() + 1);
            let mut bare = BaselineClient::connect(self.arena, &self.links, &name, &self.first).await?;
            self.fire_ms += 1000;
            bare.attempt(self.fire_ms).await?;
            bare.use_commands(&self.recorded);
            self.bare.push(bare);
        }
        let (mut ours, mut bare) = (Rounds::default(), Rounds::default());
        let warm_up = if contenders == 1 && rounds > WARM_UP { WARM_UP } else { 2 };
        for round in 0..warm_up + rounds {
            self.fire_ms += 1000;
            let slot = Slot { schedule: SCHEDULE.to_owned(), fire_ms: self.fire_ms };
            let began = Instant::now();
            let attempts = Replica::all(&mut self.replicas[..contenders], &slot).await?;
            let took = began.elapsed();
            let began = Instant::now();
            let bare_attempts =
                join_all(self.bare[..contenders].iter_mut().map(|bare| bare.attempt(slot.fire_ms))).await;
            let bare_took = began.elapsed();
            if round >= warm_up {
                ours.take(attempts, took);
                bare.take(bare_attempts.into_iter().collect::<Result<_, _>>()?, bare_took);
            }
        }
        Ok((ours, bare))
    }

    async fn end(self) -> Result<(), Failure> {
        for replica in self.replicas {
            replica.end().await?;
        }
        Ok(())
    }
}
