//! Queues the runs of an application, and lets their starts wait for a share of the CPU. [`Concurrency`] says how many
//! runs may go on at once. Until the healthy run has found that out, it runs alone. If a start would starve the
//! replicas of other runs, none is let in while a run is being judged. Only long runs stay out of these batches.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;

use scheduler_rules::concurrency::{CORE, Concurrency};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, watch};

pub(super) fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZeroUsize::get)
}

/// The CPU, which all applications of a lab share.
pub(super) struct Cpu(Arc<Semaphore>);

impl Default for Cpu {
    fn default() -> Cpu {
        Cpu(Arc::new(Semaphore::new(cores() * CORE as usize)))
    }
}

/// A share of the CPU, which is reserved until this is dropped.
pub(super) struct CpuPermit {
    _share: Option<OwnedSemaphorePermit>,
}

/// The order in which runs are let in.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum RunPriority {
    Healthy,
    /// See [`scheduler_rules::concurrency::is_long`].
    Long,
    /// With the run's expected length.
    Fault(Reverse<i64>),
    /// A run that load has spoiled is repeated with no other beside it.
    Alone,
}

pub(super) struct AppRunQueue {
    cpu: Arc<Cpu>,
    /// The share of the run whose needs are not known yet.
    unmeasured_run_share: u32,
    state: watch::Sender<AppQueueState>,
}

#[derive(Default)]
struct AppQueueState {
    concurrency: Option<Concurrency>,
    last_ticket_number: u64,
    runs: BTreeMap<QueueKey, RunStage>,
}

/// A run's priority and its ticket number, which orders runs of equal priority.
type QueueKey = (RunPriority, u64);

#[derive(Clone, Copy, PartialEq, Eq)]
enum RunStage {
    Waiting,
    Starting,
    Up,
    /// The replicas are up, and the run's ticks are being judged.
    Judged,
}

impl AppQueueState {
    fn batch_has_run_in(&self, wanted: RunStage) -> bool {
        self.runs.iter().any(|((priority, _), stage)| *stage == wanted && self.is_in_batch(*priority))
    }

    fn is_in_batch(&self, priority: RunPriority) -> bool {
        let Some(concurrency) = self.concurrency else { return false };
        let goes_ahead = priority == RunPriority::Long && concurrency.lets_long_runs_go_ahead();
        concurrency.runs_in_batches() && !goes_ahead
    }

    /// The run that may start now.
    fn next_to_start(&self) -> Option<QueueKey> {
        let (first, _) = self.runs.iter().find(|(_, stage)| **stage == RunStage::Waiting)?;
        let running: Vec<RunPriority> = self
            .runs
            .iter()
            .filter(|(_, stage)| **stage != RunStage::Waiting)
            .map(|((priority, _), _)| *priority)
            .collect();
        let has_room = match (first.0, self.concurrency) {
            (priority, None) => priority == RunPriority::Healthy,
            (RunPriority::Alone, _) => running.is_empty(),
            (priority, _) if self.is_in_batch(priority) && self.batch_has_run_in(RunStage::Judged) => false,
            (_, Some(concurrency)) => running.len() < concurrency.jobs && !running.contains(&RunPriority::Alone),
        };
        has_room.then_some(*first)
    }
}

/// A run's entry in the queue. It stays there while the run goes on, until it is dropped.
pub(super) struct AppQueueEntry<'a> {
    queue: &'a AppRunQueue,
    ticket: QueueKey,
}

impl AppQueueEntry<'_> {
    /// Call this when the replicas are up. Waits until the other runs of the batch have started too.
    pub(super) async fn wait_for_batch(&self) {
        self.move_to(RunStage::Up);
        self.queue
            .wait_until(|state| {
                let has_started = !state.batch_has_run_in(RunStage::Starting) && state.next_to_start().is_none();
                has_started || !state.is_in_batch(self.ticket.0)
            })
            .await;
        self.move_to(RunStage::Judged);
    }

    fn move_to(&self, stage: RunStage) {
        self.queue.state.send_modify(|state| _ = state.runs.insert(self.ticket, stage));
    }
}

impl Drop for AppQueueEntry<'_> {
    fn drop(&mut self) {
        self.queue.state.send_modify(|state| _ = state.runs.remove(&self.ticket));
    }
}

impl AppRunQueue {
    pub(super) fn new(cpu: Arc<Cpu>, processes: usize) -> AppRunQueue {
        AppRunQueue { cpu, unmeasured_run_share: processes.min(cores()) as u32 * CORE, state: watch::Sender::default() }
    }

    pub(super) fn concurrency(&self) -> Option<Concurrency> {
        self.state.borrow().concurrency
    }

    /// Lets the other runs in. Only the first call counts.
    pub(super) fn open(&self, concurrency: Concurrency) {
        self.state.send_modify(|state| _ = state.concurrency.get_or_insert(concurrency));
    }

    pub(super) async fn opened(&self) {
        self.wait_until(|state| state.concurrency.is_some()).await;
    }

    /// Only the first run in the queue asks for the CPU, so a restart does not have to wait for all the others.
    pub(super) async fn enter(&self, priority: RunPriority) -> (AppQueueEntry<'_>, CpuPermit) {
        let mut ticket = (priority, 0);
        self.state.send_modify(|state| {
            state.last_ticket_number += 1;
            ticket.1 = state.last_ticket_number;
            state.runs.insert(ticket, RunStage::Waiting);
        });
        let entry = AppQueueEntry { queue: self, ticket };
        let is_next = |state: &AppQueueState| state.next_to_start() == Some(ticket);
        loop {
            self.wait_until(is_next).await;
            let permit = self
                .reserve_cpu(
                    self.concurrency().map_or(self.unmeasured_run_share, |concurrency| concurrency.share_of_run()),
                )
                .await;
            // A run that is repeated may have gone ahead meanwhile.
            let has_entered = self
                .state
                .send_if_modified(|state| is_next(state) && state.runs.insert(ticket, RunStage::Starting).is_some());
            if has_entered {
                return (entry, permit);
            }
        }
    }

    pub(super) async fn reserve_cpu(&self, share: u32) -> CpuPermit {
        CpuPermit { _share: if share == 0 { None } else { self.cpu.0.clone().acquire_many_owned(share).await.ok() } }
    }

    async fn wait_until(&self, condition: impl FnMut(&AppQueueState) -> bool) {
        // This cannot fail: `self` keeps the sender alive.
        _ = self.state.subscribe().wait_for(condition).await;
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;
    use scheduler_rules::concurrency::{MachineResources, ResourceNeeds};
    use scheduler_rules::start::{MeasuredStart, UpSignal};

    use super::*;

    const FAULT: RunPriority = RunPriority::Fault(Reverse(0));

    fn queue(cpu_ms: i64) -> AppRunQueue {
        let queue = AppRunQueue::new(Arc::default(), 1);
        let start = MeasuredStart { took_ms: cpu_ms, signal: UpSignal::Ready };
        let needs = ResourceNeeds { start, replicas: 2, cpu_ms, work_share: 0, bytes: 0, shares_state: false };
        queue.open(Concurrency::new(needs, MachineResources { cores: 1, free_bytes: None }, None));
        queue
    }

    fn try_enter(queue: &AppRunQueue, priority: RunPriority) -> Option<AppQueueEntry<'_>> {
        queue.enter(priority).now_or_never().map(|(entry, _)| entry)
    }

    #[test]
    fn a_cpu_heavy_start_never_overlaps_a_run_that_is_being_judged() {
        for (cpu_ms, may_meet) in [(50, true), (5000, false)] {
            let queue = queue(cpu_ms);
            let first = try_enter(&queue, FAULT).unwrap();
            let second = try_enter(&queue, FAULT).unwrap();
            assert_eq!(first.wait_for_batch().now_or_never().is_some(), may_meet);
            assert!(second.wait_for_batch().now_or_never().is_some());
            assert_eq!(try_enter(&queue, FAULT).is_some(), may_meet);
            drop((first, second));
            assert!(try_enter(&queue, FAULT).is_some());
        }
    }

    #[test]
    fn a_long_run_neither_waits_for_a_batch_nor_holds_one_up_unless_starts_are_heavy() {
        for (cpu_ms, goes_ahead) in [(5000, true), (20_000, false)] {
            let queue = queue(cpu_ms);
            let healthy = try_enter(&queue, RunPriority::Healthy).unwrap();
            assert!(healthy.wait_for_batch().now_or_never().is_some());
            assert_eq!(try_enter(&queue, RunPriority::Long).is_some(), goes_ahead);
            drop(healthy);

            let long = try_enter(&queue, RunPriority::Long).unwrap();
            let starting = try_enter(&queue, FAULT).unwrap();
            assert_eq!(long.wait_for_batch().now_or_never().is_some(), goes_ahead);
            drop(starting);

            assert!(long.wait_for_batch().now_or_never().is_some());
            assert_eq!(try_enter(&queue, FAULT).is_some(), goes_ahead);
        }
    }

    #[test]
    fn a_run_that_is_repeated_alone_has_no_other_beside_it() {
        let queue = queue(50);
        let other = try_enter(&queue, FAULT);
        let mut alone = pin!(queue.enter(RunPriority::Alone));
        assert!(alone.as_mut().now_or_never().is_none());
        drop(other);
        let (_place, _) = alone.now_or_never().unwrap();
        assert!(try_enter(&queue, FAULT).is_none());
    }
}
