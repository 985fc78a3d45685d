//! Keeps a lab within the connection limit of a shared Postgres. A run reserves its connections before it opens them,
//! and waits while other runs hold too many.

use std::sync::atomic::{AtomicUsize, Ordering};

use tokio::sync::watch;

use crate::error::LabError;

/// How many connections to Postgres a run opens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConnectionDemand {
    /// The minimum number of connections that the run needs.
    pub required: usize,
    /// The number of connections in use when all replicas write their jobs' results at the same time.
    pub peak: usize,
}

/// The connections to a shared Postgres that runs can reserve. Clones share the same budget.
///
/// A semaphore would not work here, because it serves waiters in order. One run that waits for many connections would
/// block all the runs that need only a few.
#[derive(Clone, Debug)]
pub struct ConnectionBudget {
    capacity: usize,
    free: watch::Sender<usize>,
}

impl ConnectionBudget {
    pub fn new(capacity: usize) -> ConnectionBudget {
        ConnectionBudget { capacity, free: watch::Sender::new(capacity) }
    }

    pub fn capacity(&self) -> usize {
        self.capacity
    }

    pub fn empty_reservation(&self) -> Reservation {
        Reservation { budget: self.clone(), reserved: AtomicUsize::new(0) }
    }
}

/// Whether the connections suffice to start a run while the one that it replaces is still open.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplacementOrder {
    NewRunFirst,
    /// The old run must end before the new one starts.
    OldRunEndsFirst,
}

/// The Postgres connections that one run has reserved. Dropping the reservation frees them for other runs.
#[derive(Debug)]
pub struct Reservation {
    budget: ConnectionBudget,
    /// The number of reserved connections. It changes only while `budget.free` is locked.
    reserved: AtomicUsize,
}

impl Reservation {
    /// Waits until `demand.peak` connections are reserved. If the budget is smaller than that, reserves the whole
    /// budget. Fails at once if `demand.required` exceeds the budget. Cancelling the future reserves nothing.
    pub async fn grow_to(&self, demand: ConnectionDemand) -> Result<(), LabError> {
        let capacity = self.budget.capacity;
        if demand.required > capacity {
            return Err(LabError::Config(format!(
                "this run needs {required} connections to the shared Postgres, but only {capacity} are available to \
                 runs. Use fewer replicas, or raise max_connections of that Postgres and start the lab again",
                required = demand.required
            )));
        }
        let mut changes = self.budget.free.subscribe();
        while !self.try_grow_to(demand.peak.min(capacity)) {
            // Waiting cannot fail, because `self` keeps the sender alive.
            let _ = changes.changed().await;
        }
        Ok(())
    }

    /// Reserves for a run that replaces the one which holds `old`. If the free connections are too few, but enough
    /// together with the old ones, it takes those over.
    pub async fn reserve_to_replace(
        &self,
        old: &Reservation,
        demand: ConnectionDemand,
    ) -> Result<ReplacementOrder, LabError> {
        let peak = demand.peak.min(self.budget.capacity);
        self.grow_to(ConnectionDemand { peak: peak.saturating_sub(old.reserved.load(Ordering::Relaxed)), ..demand })
            .await?;
        if self.try_grow_to(peak) {
            return Ok(ReplacementOrder::NewRunFirst);
        }
        self.budget
            .free
            .send_modify(|_| _ = self.reserved.fetch_add(old.reserved.swap(0, Ordering::Relaxed), Ordering::Relaxed));
        Ok(ReplacementOrder::OldRunEndsFirst)
    }

    fn try_grow_to(&self, total: usize) -> bool {
        self.budget.free.send_if_modified(|free| {
            let missing = total.saturating_sub(self.reserved.load(Ordering::Relaxed));
            let fits = missing <= *free;
            if fits {
                *free -= missing;
                self.reserved.fetch_add(missing, Ordering::Relaxed);
            }
            fits
        })
    }

    pub fn release(&self) {
        self.budget.free.send_modify(|free| *free += self.reserved.swap(0, Ordering::Relaxed));
    }
}

impl Drop for Reservation {
    fn drop(&mut self) {
        self.release();
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::*;

    fn grows_at_once(reservation: &Reservation, peak: usize) -> bool {
        matches!(reservation.grow_to(ConnectionDemand { required: 1, peak }).now_or_never(), Some(Ok(())))
    }

    #[test]
    fn large_run_waits_for_the_whole_budget_without_blocking_small_runs() {
        let budget = ConnectionBudget::new(10);
        let [first, large, small] = [(); 3].map(|()| budget.empty_reservation());
        assert!(grows_at_once(&first, 6));
        let mut waiting = pin!(large.grow_to(ConnectionDemand { required: 10, peak: 20 }));
        assert!(waiting.as_mut().now_or_never().is_none());
        assert!(grows_at_once(&small, 4));
        drop(first);
        assert!(waiting.as_mut().now_or_never().is_none());
        small.release();
        assert!(matches!(waiting.now_or_never(), Some(Ok(()))));
        assert!(!grows_at_once(&small, 1));
    }

    #[test]
    fn successor_takes_the_old_connections_only_if_it_needs_them_and_they_suffice() {
        let budget = ConnectionBudget::new(10);
        let [old, other] = [(); 2].map(|()| budget.empty_reservation());
        assert!(grows_at_once(&old, 4) && grows_at_once(&other, 3));
        let room = |peak| {
            budget.empty_reservation().reserve_to_replace(&old, ConnectionDemand { required: 1, peak }).now_or_never()
        };
        assert!(matches!(room(3), Some(Ok(ReplacementOrder::NewRunFirst))));
        assert!(room(8).is_none());
        assert!(!grows_at_once(&other, 7), "the old run has kept its connections so far");
        assert!(matches!(room(7), Some(Ok(ReplacementOrder::OldRunEndsFirst))));
        assert!(grows_at_once(&other, 10));
    }

    #[test]
    fn growing_takes_only_the_difference() {
        let budget = ConnectionBudget::new(10);
        let [one, other] = [(); 2].map(|()| budget.empty_reservation());
        assert!(grows_at_once(&one, 6) && grows_at_once(&one, 8));
        assert!(!grows_at_once(&other, 3) && grows_at_once(&other, 2));
    }
}
