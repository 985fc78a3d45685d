//! The FIFO queue of learners who are waiting for a free lab session. Their pages poll for their queue position.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

/// A learner whose page has not polled for this long counts as absent, and others may go first. It is over a minute
/// because hidden browser tabs may run their timers only once a minute.
const ABSENT_AFTER: Duration = Duration::from_secs(75);
/// An absent learner is removed from the waiting queue after this long without polling.
const FORGOTTEN_AFTER: Duration = Duration::from_secs(300);

#[derive(Default)]
pub(super) struct WaitingQueue {
    /// The waiting learners in order of arrival, each with the time at which their page last polled.
    waiting: Vec<(String, Instant)>,
    /// The learners whose lab sessions are starting. A learner appears once per pending request.
    starting: Vec<String>,
}

impl WaitingQueue {
    /// Adds the learner to the waiting queue if needed, and returns their position. 0 means that they may open a lab
    /// session now. `max_labs` is the session limit, and `owners` are the learners who already have a session.
    pub fn position(&mut self, learner: &str, max_labs: usize, owners: &[String], now: Instant) -> usize {
        if owners.iter().chain(&self.starting).any(|other| other == learner) {
            return 0;
        }
        self.waiting.retain(|(_, last_polled_at)| now - *last_polled_at < FORGOTTEN_AFTER);
        match self.waiting.iter_mut().find(|(other, _)| other == learner) {
            Some((_, last_polled_at)) => *last_polled_at = now,
            None => self.waiting.push((learner.to_owned(), now)),
        }
        let learners_ahead = self.present_learners(now).take_while(|other| *other != learner).count();
        (learners_ahead + 1).saturating_sub(self.free_lab_count(max_labs, owners))
    }

    /// Whether more learners are waiting than there are free labs.
    pub fn needs_a_lab(&self, max_labs: usize, owners: &[String], now: Instant) -> bool {
        self.present_learners(now).count() > self.free_lab_count(max_labs, owners)
    }

    /// Removes the learner from the waiting queue, and reserves a lab session for them until [`WaitingQueue::release`].
    pub fn reserve(&mut self, learner: &str) {
        self.waiting.retain(|(other, _)| other != learner);
        self.starting.push(learner.to_owned());
    }

    pub fn release(&mut self, learner: &str) {
        if let Some(index) = self.starting.iter().position(|other| other == learner) {
            self.starting.swap_remove(index);
        }
    }

    fn free_lab_count(&self, max_labs: usize, owners: &[String]) -> usize {
        max_labs.saturating_sub(owners.iter().chain(&self.starting).collect::<BTreeSet<_>>().len())
    }

    fn present_learners(&self, now: Instant) -> impl Iterator<Item = &str> {
        self.waiting
            .iter()
            .filter(move |(_, last_polled_at)| now - *last_polled_at < ABSENT_AFTER)
            .map(|(learner, _)| learner.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_free_lab_goes_to_the_first_learner_who_is_still_there() {
        let (mut queue, start) = (WaitingQueue::default(), Instant::now());
        let owners = ["owner".to_owned()];
        assert_eq!(["ann", "bob", "ann", "owner"].map(|name| queue.position(name, 1, &owners, start)), [1, 2, 1, 0]);
        assert_eq!(["new", "bob"].map(|name| queue.position(name, 1, &[], start)), [2, 1], "the lab is kept for ann");

        let later = start + ABSENT_AFTER;
        assert!(queue.needs_a_lab(1, &owners, start) && !queue.needs_a_lab(1, &owners, later));
        assert_eq!(queue.position("bob", 1, &[], later), 0);
        queue.reserve("bob");
        assert_eq!(["ann", "new"].map(|name| queue.position(name, 1, &[], later)), [1, 2], "ann has kept her position");
        queue.release("bob");
        assert_eq!(queue.position("ann", 1, &[], later), 0);
    }
}
