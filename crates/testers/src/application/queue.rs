//! Lets the runs of an application wait for a place, and their starts for a share of the CPU. [`Concurrency`] says how
//! many places there are. Until the healthy run has found that out, it runs alone. If a start would starve the replicas
//! of other runs, none is let in while a run is being judged.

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
pub(super) struct Turn {
    _share: Option<OwnedSemaphorePermit>,
}

/// The order in which runs are let in.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Rank {
    Healthy,
    /// With the run's expected length.
    Fault(Reverse<i64>),
    /// A run that load has spoiled is repeated with no other beside it.
    Alone,
}

pub(super) struct Queue {
    cpu: Arc<Cpu>,
    /// The share of the run whose needs are not known yet.
    first_share: u32,
    state: watch::Sender<State>,
}

#[derive(Default)]
struct State {
    concurrency: Option<Concurrency>,
    tickets: u64,
    runs: BTreeMap<Ticket, Stage>,
}

type Ticket = (Rank, u64);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    Waiting,
    Starting,
    Up,
    Judged,
}

impl State {
    fn any_is(&self, wanted: Stage) -> bool {
        self.runs.values().any(|stage| *stage == wanted)
    }

    fn runs_in_batches(&self) -> bool {
        self.concurrency.is_some_and(|concurrency| concurrency.runs_in_batches())
    }

    /// The run that may start now.
    fn next(&self) -> Option<Ticket> {
        let (first, _) = self.runs.iter().find(|(_, stage)| **stage == Stage::Waiting)?;
        let running: Vec<Rank> =
            self.runs.iter().filter(|(_, stage)| **stage != Stage::Waiting).map(|((rank, _), _)| *rank).collect();
        let has_room = match (first.0, self.concurrency) {
            (rank, None) => rank == Rank::Healthy,
            (Rank::Alone, _) => running.is_empty(),
            _ if self.runs_in_batches() && self.any_is(Stage::Judged) => false,
            (_, Some(concurrency)) => running.len() < concurrency.jobs && !running.contains(&Rank::Alone),
        };
        has_room.then_some(*first)
    }
}

/// A run's place, first in the queue and then among those that go on.
pub(super) struct Place<'a> {
    queue: &'a Queue,
    ticket: Ticket,
}

impl Place<'_> {
    /// Call this when the replicas are up. Waits until the other runs of the wave have started too.
    pub(super) async fn await_calm(&self) {
        self.move_to(Stage::Up);
        self.queue
            .until(|state| !state.runs_in_batches() || (!state.any_is(Stage::Starting) && state.next().is_none()))
            .await;
        self.move_to(Stage::Judged);
    }

    fn move_to(&self, stage: Stage) {
        self.queue.state.send_modify(|state| _ = state.runs.insert(self.ticket, stage));
    }
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.queue.state.send_modify(|state| _ = state.runs.remove(&self.ticket));
    }
}

impl Queue {
    pub(super) fn new(cpu: Arc<Cpu>, processes: usize) -> Queue {
        Queue { cpu, first_share: processes.min(cores()) as u32 * CORE, state: watch::Sender::default() }
    }

    pub(super) fn concurrency(&self) -> Option<Concurrency> {
        self.state.borrow().concurrency
    }

    /// Lets the other runs in. Only the first call counts.
    pub(super) fn open(&self, concurrency: Concurrency) {
        self.state.send_modify(|state| _ = state.concurrency.get_or_insert(concurrency));
    }

    pub(super) async fn opened(&self) {
        self.until(|state| state.concurrency.is_some()).await;
    }

    /// Only the first run in the queue asks for the CPU, so a restart does not have to wait for all the others.
    pub(super) async fn enter(&self, rank: Rank) -> (Place<'_>, Turn) {
        let mut ticket = (rank, 0);
        self.state.send_modify(|state| {
            state.tickets += 1;
            ticket.1 = state.tickets;
            state.runs.insert(ticket, Stage::Waiting);
        });
        let place = Place { queue: self, ticket };
        let is_next = |state: &State| state.next() == Some(ticket);
        loop {
            self.until(is_next).await;
            let turn =
                self.turn(self.concurrency().map_or(self.first_share, |concurrency| concurrency.share_of_run())).await;
            // A run that is repeated may have gone ahead meanwhile.
            let has_entered = self
                .state
                .send_if_modified(|state| is_next(state) && state.runs.insert(ticket, Stage::Starting).is_some());
            if has_entered {
                return (place, turn);
            }
        }
    }

    pub(super) async fn turn(&self, share: u32) -> Turn {
        Turn { _share: if share == 0 { None } else { self.cpu.0.clone().acquire_many_owned(share).await.ok() } }
    }

    async fn until(&self, holds: impl FnMut(&State) -> bool) {
        // This cannot fail: `self` keeps the sender alive.
        _ = self.state.subscribe().wait_for(holds).await;
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;
    use scheduler_rules::concurrency::{MachineResources, ResourceNeeds};
    use scheduler_rules::start::{MeasuredStart, UpSignal};

    use super::*;

    const FAULT: Rank = Rank::Fault(Reverse(0));

    fn queue(cpu_ms: i64) -> Queue {
        let queue = Queue::new(Arc::default(), 1);
        let start = MeasuredStart { took_ms: cpu_ms, signal: UpSignal::Ready };
        let needs = ResourceNeeds { start, replicas: 2, cpu_ms, bytes: 0, shares_state: false };
        queue.open(Concurrency::new(needs, MachineResources { cores: 1, free_bytes: None }, None));
        queue
    }

    fn try_enter(queue: &Queue, rank: Rank) -> Option<Place<'_>> {
        queue.enter(rank).now_or_never().map(|(place, _)| place)
    }

    #[test]
    fn a_start_that_computes_never_meets_a_run_that_is_judged() {
        for (cpu_ms, may_meet) in [(50, true), (5000, false)] {
            let queue = queue(cpu_ms);
            let first = try_enter(&queue, FAULT).unwrap();
            let second = try_enter(&queue, FAULT).unwrap();
            assert_eq!(first.await_calm().now_or_never().is_some(), may_meet);
            assert!(second.await_calm().now_or_never().is_some());
            assert_eq!(try_enter(&queue, FAULT).is_some(), may_meet);
            drop((first, second));
            assert!(try_enter(&queue, FAULT).is_some());
        }
    }

    #[test]
    fn a_run_that_is_repeated_alone_has_no_other_beside_it() {
        let queue = queue(50);
        let other = try_enter(&queue, FAULT);
        let mut alone = pin!(queue.enter(Rank::Alone));
        assert!(alone.as_mut().now_or_never().is_none());
        drop(other);
        let (_place, _) = alone.now_or_never().unwrap();
        assert!(try_enter(&queue, FAULT).is_none());
    }
}
