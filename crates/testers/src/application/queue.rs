//! Lets the runs of an application wait for a place, and their starts for a share of the CPU. [`Pace`] says how many
//! places there are. Until the healthy run has found that out, it runs alone.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::num::NonZeroUsize;
use std::sync::Arc;

use scheduler_rules::pace::{CORE, Pace};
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
}

pub(super) struct Queue {
    cpu: Arc<Cpu>,
    /// The share of the run whose needs are not known yet.
    first_share: u32,
    state: watch::Sender<State>,
}

#[derive(Default)]
struct State {
    pace: Option<Pace>,
    tickets: u64,
    waiting: BTreeSet<(Rank, u64)>,
    running: usize,
}

/// A run's place, first in the queue and then among those that go on.
pub(super) struct Place<'a> {
    queue: &'a Queue,
    ticket: (Rank, u64),
}

impl Drop for Place<'_> {
    fn drop(&mut self) {
        self.queue.state.send_modify(|state| {
            if !state.waiting.remove(&self.ticket) {
                state.running -= 1;
            }
        });
    }
}

impl Queue {
    pub(super) fn new(cpu: Arc<Cpu>, processes: usize) -> Queue {
        Queue { cpu, first_share: processes.min(cores()) as u32 * CORE, state: watch::Sender::default() }
    }

    pub(super) fn pace(&self) -> Option<Pace> {
        self.state.borrow().pace
    }

    /// Lets the other runs in. Only the first call counts.
    pub(super) fn open(&self, pace: Pace) {
        self.state.send_modify(|state| _ = state.pace.get_or_insert(pace));
    }

    pub(super) async fn opened(&self) {
        self.until(|state| state.pace.is_some()).await;
    }

    /// Only the first run in the queue asks for the CPU, so a restart does not have to wait for all the others.
    pub(super) async fn enter(&self, rank: Rank) -> (Place<'_>, Turn) {
        let mut ticket = (rank, 0);
        self.state.send_modify(|state| {
            state.tickets += 1;
            ticket.1 = state.tickets;
            state.waiting.insert(ticket);
        });
        let place = Place { queue: self, ticket };
        let is_next = |state: &State| {
            state.waiting.first() == Some(&ticket)
                && state.pace.map_or(rank == Rank::Healthy, |pace| state.running < pace.jobs)
        };
        loop {
            self.until(is_next).await;
            let turn = self.turn(self.pace().map_or(self.first_share, |pace| pace.share_of_run())).await;
            // A run that is repeated may have gone ahead meanwhile.
            let has_entered = self.state.send_if_modified(|state| {
                let has_entered = is_next(state) && state.waiting.remove(&ticket);
                state.running += usize::from(has_entered);
                has_entered
            });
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
