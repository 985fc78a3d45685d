//! Shares the server among learners. [`FairQueue`] is a queue in which one learner's many jobs do not hold up the others,
//! and [`LearnerLocks`] orders the requests of one learner without making anybody else wait.
//!
//! A queue in which each learner has at most one entry needs neither, because the order of arrival is fair there.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{OwnedMutexGuard, watch};

/// A semaphore that gives out its permits in rounds. In each round, every learner may start their oldest waiting job.
#[derive(Clone)]
pub struct FairQueue(Arc<Mutex<QueueState>>);

/// How many permits a job takes.
#[derive(Clone, Copy)]
pub enum Permits {
    One,
    All,
}

/// A job's entry in the queue, and later its permits. Dropping the ticket gives up either.
pub struct Ticket {
    fair_queue: FairQueue,
    number: u64,
    permits: usize,
    has_turn: watch::Receiver<bool>,
}

#[derive(Default)]
struct QueueState {
    permits: usize,
    taken_permits: usize,
    last_ticket_number: u64,
    waiting: BTreeMap<u64, Waiter>,
    /// The learners who have had their turn in the current round.
    served_this_round: BTreeSet<String>,
}

struct Waiter {
    learner: String,
    permits: usize,
    has_turn: watch::Sender<bool>,
}

impl FairQueue {
    pub fn new(permits: usize) -> FairQueue {
        FairQueue(Arc::new(Mutex::new(QueueState { permits, ..QueueState::default() })))
    }

    /// Waits for one permit.
    pub async fn take(&self, learner: &str) -> Ticket {
        let ticket = self.join(learner, Permits::One);
        ticket.turn().await;
        ticket
    }

    pub fn join(&self, learner: &str, wanted: Permits) -> Ticket {
        let mut queue = self.0.lock();
        let permits = match wanted {
            Permits::One => 1,
            Permits::All => queue.permits,
        };
        queue.last_ticket_number += 1;
        let number = queue.last_ticket_number;
        let (sender, has_turn) = watch::channel(false);
        queue.waiting.insert(number, Waiter { learner: learner.to_owned(), permits, has_turn: sender });
        queue.admit();
        Ticket { fair_queue: self.clone(), number, permits, has_turn }
    }
}

impl QueueState {
    /// Gives out permits until the next job does not fit. Smaller jobs do not pass it, or it might wait for ever.
    fn admit(&mut self) {
        while self.taken_permits < self.permits
            && let Some((_, number)) = self.ranks().min()
            && self.taken_permits + self.waiting[&number].permits <= self.permits
            && let Some(waiter) = self.waiting.remove(&number)
        {
            if self.served_this_round.contains(&waiter.learner) {
                self.served_this_round.clear();
            }
            self.served_this_round.insert(waiter.learner);
            self.taken_permits += waiter.permits;
            waiter.has_turn.send_replace(true);
        }
    }

    /// For each waiting job, how many rounds it has to wait, and its number. The lowest pair goes first.
    fn ranks(&self) -> impl Iterator<Item = (usize, u64)> {
        let mut rounds = BTreeMap::new();
        self.waiting.iter().map(move |(number, Waiter { learner, .. })| {
            let first_round = usize::from(self.served_this_round.contains(learner));
            (*rounds.entry(learner).and_modify(|round| *round += 1).or_insert(first_round), *number)
        })
    }
}

impl Ticket {
    /// Returns when the job has its permits.
    pub async fn turn(&self) {
        // The queue keeps the sender until it has sent `true`.
        _ = self.has_turn.clone().wait_for(|has_turn| *has_turn).await;
    }

    /// The job's position among those that wait, from 1. `None` once it has its permits.
    pub fn position(&self) -> Option<usize> {
        let queue = self.fair_queue.0.lock();
        let own_rank = queue.ranks().find(|(_, number)| *number == self.number)?;
        Some(queue.ranks().filter(|rank| *rank <= own_rank).count())
    }
}

impl Drop for Ticket {
    fn drop(&mut self) {
        let mut queue = self.fair_queue.0.lock();
        if queue.waiting.remove(&self.number).is_none() {
            queue.taken_permits -= self.permits;
        }
        queue.admit();
    }
}

/// One lock for each learner.
#[derive(Default)]
pub struct LearnerLocks(Mutex<BTreeMap<String, Arc<tokio::sync::Mutex<()>>>>);

impl LearnerLocks {
    pub fn lock(&self, learner: &str) -> impl Future<Output = OwnedMutexGuard<()>> + use<> {
        self.mutex_of(learner).lock_owned()
    }

    pub fn try_lock(&self, learner: &str) -> Option<OwnedMutexGuard<()>> {
        self.mutex_of(learner).try_lock_owned().ok()
    }

    fn mutex_of(&self, learner: &str) -> Arc<tokio::sync::Mutex<()>> {
        let mut locks = self.0.lock();
        locks.retain(|_, lock| Arc::strong_count(lock) > 1);
        locks.entry(learner.to_owned()).or_default().clone()
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    /// One job for each letter, which names its learner.
    fn join(fair_queue: &FairQueue, learners: &str) -> Vec<(char, Ticket)> {
        learners.chars().map(|name| (name, fair_queue.join(&name.to_string(), Permits::One))).collect()
    }

    fn runs(ticket: &Ticket) -> bool {
        ticket.turn().now_or_never().is_some()
    }

    fn end_one(jobs: &mut Vec<(char, Ticket)>) -> char {
        jobs.remove(jobs.iter().position(|(_, ticket)| runs(ticket)).unwrap()).0
    }

    #[test]
    fn learners_take_turns_in_the_order_that_their_positions_promise() {
        let mut jobs = join(&FairQueue::new(1), "aaaabbc");
        let positions: Vec<usize> = jobs.iter().filter_map(|(_, ticket)| ticket.position()).collect();
        assert_eq!(positions, [3, 5, 6, 1, 4, 2]);
        assert_eq!((0..7).map(|_| end_one(&mut jobs)).collect::<String>(), "abcabaa");
    }

    #[test]
    fn learners_who_keep_coming_back_do_not_starve_a_long_list() {
        let fair_queue = FairQueue::new(1);
        let mut jobs = join(&fair_queue, "aaabc");
        for expected in "abcabca".chars() {
            assert_eq!(end_one(&mut jobs), expected);
            jobs.extend(join(&fair_queue, &expected.to_string()));
        }
    }

    #[test]
    fn a_job_that_needs_all_permits_runs_alone_and_can_be_cancelled() {
        let fair_queue = FairQueue::new(2);
        let first = fair_queue.join("a", Permits::One);
        let cancelled = fair_queue.join("b", Permits::All);
        let second = fair_queue.join("c", Permits::One);
        assert!(!runs(&cancelled) && !runs(&second));
        drop(cancelled);
        assert!(runs(&second));

        let heavy = fair_queue.join("b", Permits::All);
        let last = fair_queue.join("d", Permits::One);
        drop((first, second));
        assert!(runs(&heavy) && !runs(&last));
        drop(heavy);
        assert!(runs(&last));
    }

    #[test]
    fn a_lock_holds_up_only_its_own_learner() {
        let locks = LearnerLocks::default();
        let held = locks.try_lock("a");
        assert!(locks.try_lock("b").is_some() && locks.try_lock("a").is_none());
        drop(held);
        assert!(locks.try_lock("a").is_some());
    }
}
