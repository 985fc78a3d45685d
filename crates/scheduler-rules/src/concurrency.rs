//! Derives from the healthy run how many runs the machine can bear at once, and how long all of them will take. A run
//! mostly waits. Its starts are what costs CPU time, and under load ticks get skipped, so starts take turns.

use std::fmt;
use std::num::NonZeroUsize;

use domain::application::Trial;

use crate::start::{MeasuredStart, UP_AFTER_MS, UpSignal};
use crate::wording::seconds;

/// Shares of the CPU are counted in thousandths of a core.
pub const CORE: u32 = 1000;
/// A start that needs this much CPU time can starve the replicas of other runs.
const STARVING_START_CPU_MS: i64 = 1000;
/// A start that needs more CPU time is heavy, and few such runs share a core.
const HEAVY_START_CPU_MS: i64 = 8000;
const HEAVY_RUNS_PER_CORE: usize = 3;
/// What a run's Postgres and Redis need.
const STORES_MEMORY_BYTES: u64 = 100 << 20;
const STORES_CPU_SHARE: u32 = CORE / 2;

#[derive(Clone, Copy, Debug)]
pub struct MachineResources {
    pub cores: usize,
    /// `None` if the system does not tell.
    pub free_bytes: Option<u64>,
}

/// What the healthy run has shown.
#[derive(Clone, Copy, Debug)]
pub struct ResourceNeeds {
    pub start: MeasuredStart,
    pub replicas: usize,
    /// The CPU time of one replica's start.
    pub cpu_ms: i64,
    /// The share of the CPU that the replicas use while they work through items. 0 if they name none.
    pub work_share: u32,
    /// The memory of all replicas, and of the application's own store.
    pub bytes: u64,
    /// Whether the replicas use something outside the lab, in which runs would take each other's locks.
    pub shares_state: bool,
}

/// What limits the number of runs at once.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ConcurrencyLimit {
    Chosen,
    SharedState,
    Machine,
}

#[derive(Clone, Copy, Debug)]
pub struct Concurrency {
    pub needs: ResourceNeeds,
    /// How many runs may go on at once.
    pub jobs: usize,
    limit: ConcurrencyLimit,
    cores: usize,
}

/// What one run is expected to need, apart from its first start.
#[derive(Clone, Copy, Debug)]
pub struct RunEstimate {
    pub ms: i64,
    pub restarts: u32,
    /// See [`is_long`].
    pub is_long: bool,
}

/// Each strike of these faults outlasts the application's locks, so their runs decide when the test ends. They start no
/// replica again, and mostly wait for the end of an outage.
pub fn is_long(trial: Trial) -> bool {
    matches!(trial, Trial::Pause | Trial::Cut)
}

impl Concurrency {
    pub fn new(needs: ResourceNeeds, machine: MachineResources, chosen_jobs: Option<NonZeroUsize>) -> Concurrency {
        // Heaps grow after the start, so plan with half of the memory. The healthy run already has its part.
        let max_runs_by_memory =
            machine.free_bytes.map_or(usize::MAX, |free| 1 + (free / 2 / (needs.bytes + STORES_MEMORY_BYTES)) as usize);
        let max_runs_by_cpu =
            if needs.cpu_ms > HEAVY_START_CPU_MS { machine.cores * HEAVY_RUNS_PER_CORE } else { usize::MAX };
        // The stores and the lab need about as much again, and all runs have their ticks at the same moment.
        let max_runs_by_work = match needs.work_share {
            0 => usize::MAX,
            share => (machine.cores * CORE as usize * 2 / 5 / share as usize).max(1),
        };
        let (jobs, limit) = match chosen_jobs {
            Some(jobs) => (jobs.get(), ConcurrencyLimit::Chosen),
            None if needs.shares_state => (1, ConcurrencyLimit::SharedState),
            None => (max_runs_by_memory.min(max_runs_by_cpu).min(max_runs_by_work), ConcurrencyLimit::Machine),
        };
        Concurrency { needs, jobs, limit, cores: machine.cores }
    }

    /// Whether runs go in batches: all runs of a batch start, then all are judged, and the next batch waits for their
    /// end.
    pub fn runs_in_batches(&self) -> bool {
        self.needs.cpu_ms >= STARVING_START_CPU_MS
    }

    /// Whether long runs are judged while a batch still starts. Heavy starts would keep their replicas from a core.
    pub fn lets_long_runs_go_ahead(&self) -> bool {
        self.needs.cpu_ms <= HEAVY_START_CPU_MS
    }

    /// The share of the CPU that a run reserves while it starts its stores and all replicas.
    pub fn share_of_run(&self) -> u32 {
        self.share_for_starting(self.needs.replicas).max(STORES_CPU_SHARE)
    }

    /// The share of the CPU that a fault reserves to start replicas again. It is enlarged so that all restarts together
    /// leave a core to the runs that are being judged.
    pub fn share_of_restart(&self, replicas: usize) -> u32 {
        if !self.runs_in_batches() {
            return 0;
        }
        let cores = self.cores as u32;
        (self.share_for_starting(replicas) * cores / (cores - 1).max(1)).min(cores * CORE)
    }

    /// A start that computes for a second or more gets a core, or as many as it has used.
    fn share_for_starting(&self, replicas: usize) -> u32 {
        let core = i64::from(CORE);
        let measured_share = self.needs.cpu_ms * core / self.needs.start.took_ms.max(1000);
        let share_per_replica = measured_share.max(self.needs.cpu_ms.min(1000) * core / 1000);
        (share_per_replica * replicas as i64).min(self.cores as i64 * core) as u32
    }

    /// Plays the queue through: the longest run first, each as soon as a worker and the CPU are free.
    pub fn forecast(&self, mut runs: Vec<RunEstimate>) -> Forecast {
        runs.sort_by_key(|run| -run.ms);
        let ResourceNeeds { start, cpu_ms, .. } = self.needs;
        let blocked_ms = |share: u32, ms: i64| ms * i64::from(share) / (self.cores as i64 * i64::from(CORE));
        let start_ms = blocked_ms(self.share_of_run(), start.took_ms.min(2 * cpu_ms) + 1000);
        if self.runs_in_batches() {
            // A fault keeps its share of the CPU while it waits for a tick, and until the replica is up again.
            let restart_ms = blocked_ms(self.share_of_restart(1), 2 * start.took_ms);
            let batch_ms = |batch: &[RunEstimate]| {
                let restarts: i64 = batch.iter().map(|run| i64::from(run.restarts)).sum();
                start_ms * batch.len() as i64 + batch[0].ms + restart_ms * restarts / 2
            };
            let go_ahead = self.lets_long_runs_go_ahead() && self.jobs >= runs.len();
            let (ahead, batched): (Vec<RunEstimate>, Vec<RunEstimate>) =
                runs.iter().partition(|run| go_ahead && run.is_long);
            let batches_ms: i64 = batched.chunks(self.jobs).map(batch_ms).sum();
            let ahead_ms = ahead.chunks(self.jobs).map(batch_ms).sum();
            return Forecast { concurrency: *self, runs: runs.len(), ms: batches_ms.max(ahead_ms) };
        }
        let mut workers_free_at_ms = vec![0; self.jobs.min(runs.len())];
        let mut cpu_free_ms = 0;
        for run in &runs {
            let Some(worker) = workers_free_at_ms.iter_mut().min() else { break };
            let begin_ms = cpu_free_ms.max(*worker);
            *worker = begin_ms + start.took_ms + run.ms;
            cpu_free_ms = begin_ms + start_ms;
        }
        Forecast { concurrency: *self, runs: runs.len(), ms: workers_free_at_ms.into_iter().max().unwrap_or(0) }
    }
}

/// How the test will go on. It is displayed as sentences for the user.
#[derive(Clone, Copy, Debug)]
pub struct Forecast {
    concurrency: Concurrency,
    runs: usize,
    pub ms: i64,
}

impl fmt::Display for Forecast {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let start = self.concurrency.needs.start;
        let took = seconds(start.took_ms.max(100));
        match start.signal {
            UpSignal::Ready => write!(f, "A replica starts in {took}. ")?,
            UpSignal::Activity => write!(f, "A replica starts in at most {took}. ")?,
        }
        match (self.concurrency.jobs, self.concurrency.limit) {
            (jobs, _) if jobs >= self.runs => {}
            (_, ConcurrencyLimit::SharedState) => f.write_str(
                "The faults run one after the other, because the replicas seem to share something outside the lab \
                 (--jobs overrides this). ",
            )?,
            (1, _) => f.write_str("The faults run one after the other. ")?,
            (jobs, ConcurrencyLimit::Chosen) => write!(f, "Up to {jobs} faults run at once. ")?,
            (jobs, ConcurrencyLimit::Machine) => write!(f, "This machine has room for {jobs} faults at once. ")?,
        }
        match (self.ms + 45_000) / 60_000 {
            ..=1 => f.write_str("The test should take about a minute.")?,
            minutes => write!(f, "The test should take about {minutes} minutes.")?,
        }
        if start.signal == UpSignal::Activity && start.took_ms >= UP_AFTER_MS {
            f.write_str(
                " Each restart is given the time of the first start. The test is quicker if a replica calls \
                 $AEGIS_JOB_URL/ready once it has started.",
            )?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MACHINE: MachineResources = MachineResources { cores: 2, free_bytes: Some(16 << 30) };
    const RUNS: [RunEstimate; 12] = [RunEstimate { ms: 100_000, restarts: 1, is_long: false }; 12];

    fn needs(took_ms: i64, cpu_ms: i64, megabytes: u64) -> ResourceNeeds {
        ResourceNeeds {
            start: MeasuredStart { took_ms, signal: UpSignal::Ready },
            replicas: 2,
            cpu_ms,
            work_share: 0,
            bytes: megabytes << 20,
            shares_state: false,
        }
    }

    #[test]
    fn only_a_cpu_heavy_start_delays_other_runs() {
        let waits = Concurrency::new(needs(30_000, 50, 20), MACHINE, None);
        assert_eq!((waits.share_of_run(), waits.share_of_restart(1)), (STORES_CPU_SHARE, 0));
        assert!(waits.forecast(RUNS.into()).ms < 140_000);
        let computes = Concurrency::new(needs(30_000, 28_000, 900), MACHINE, None);
        assert_eq!((computes.jobs, computes.share_of_run(), computes.share_of_restart(1)), (6, 2 * CORE, 2 * CORE));
        assert!(computes.runs_in_batches() && !waits.runs_in_batches());
        let roomy = Concurrency::new(computes.needs, MachineResources { cores: 8, ..MACHINE }, None);
        assert_eq!(8 * CORE / roomy.share_of_restart(1), 7);
        assert_eq!(computes.share_of_restart(9), 2 * CORE);
        assert!(computes.forecast(RUNS.into()).ms > 12 * 30_000);
    }

    #[test]
    fn a_long_run_hides_the_other_starts_unless_they_are_heavy() {
        let long = RunEstimate { ms: 900_000, restarts: 0, is_long: true };
        let added_by_others = |cpu_ms| {
            let concurrency = Concurrency::new(needs(cpu_ms, cpu_ms, 200), MACHINE, None);
            concurrency.forecast(vec![long, RUNS[0], RUNS[1]]).ms - concurrency.forecast(vec![long]).ms
        };
        assert_eq!(added_by_others(3000), 0);
        assert!(added_by_others(20_000) > 40_000);
    }

    #[test]
    fn the_forecast_suggests_calling_ready_unless_the_application_does() {
        for signal in [UpSignal::Ready, UpSignal::Activity] {
            let needs = ResourceNeeds { start: MeasuredStart { took_ms: 9000, signal }, ..needs(9000, 50, 20) };
            let text = Concurrency::new(needs, MACHINE, None).forecast(RUNS.into()).to_string();
            assert_eq!(text.contains("/ready"), signal == UpSignal::Activity, "{text}");
        }
    }

    #[test]
    fn memory_and_shared_state_limit_the_runs_unless_the_user_chooses() {
        assert_eq!(Concurrency::new(needs(1000, 500, 3000), MACHINE, None).jobs, 3);
        assert_eq!(Concurrency::new(needs(1000, 500, 30_000), MACHINE, None).jobs, 1);
        let busy = ResourceNeeds { work_share: CORE / 5, ..needs(1000, 50, 20) };
        assert_eq!(Concurrency::new(busy, MACHINE, None).jobs, 4);
        let shared = ResourceNeeds { shares_state: true, ..needs(1000, 50, 20) };
        assert_eq!(Concurrency::new(shared, MACHINE, None).forecast(RUNS.into()).ms, 12 * 101_000);
        assert_eq!(Concurrency::new(shared, MACHINE, NonZeroUsize::new(4)).jobs, 4);
    }
}
