//! Judges whether two replicas held one name at once.
//!
//! Each successful acquire or renewal gives a *held interval*: the time in which its replica can count on the lock. Two
//! intervals must fit one after the other in some order. They do not if each lasts beyond the other's answer.
//!
//! ```text
//! 0.0 s  A is granted a lease of 2 s    A's interval lasts until 1.8 s; a tenth is left for rounding
//! 1.0 s  A's renewal answers "held"     a second interval of A, until 2.8 s
//! 2.5 s  B is granted a lease of 2 s    A's lasts beyond 2.5 s, and B's beyond 1.0 s: an overlap
//! ```
//!
//! `blame` then finds the call that caused it. Had B's grant come at 3.0 s, there would be no overlap. B would be A's
//! *successor*, and `losses` would judge what A is told from then on.

use std::collections::BTreeSet;

use super::{Breach, LockOperation, blame, losses};
use crate::acquisition::{CompetingAcquires, HeldInterval, LockAcquisition};

/// The interval of an acquire.
struct GrantedInterval<'a> {
    interval: HeldInterval<'a>,
    /// Who held the lock when the answer arrived. After a slow reply, a grant may be lost already.
    holder: Option<HeldInterval<'a>>,
}

/// Goes through the intervals in the order of their answers.
#[derive(Default)]
struct OverlapCheck<'a> {
    /// The intervals that last beyond the latest answer.
    open_intervals: Vec<HeldInterval<'a>>,
    grants: Vec<GrantedInterval<'a>>,
    /// The calls that take part in an overlap. Their other wrong answers only follow from it.
    explained_call_seqs: BTreeSet<u64>,
    breaches: Vec<Breach>,
}

pub(super) fn breaches<'a>(acquisitions: &[&'a LockAcquisition<'a>]) -> Vec<Breach> {
    let competitors = CompetingAcquires::of(acquisitions);
    let mut intervals: Vec<HeldInterval> =
        acquisitions.iter().flat_map(|acquisition| acquisition.held_intervals(&competitors)).collect();
    intervals.sort_by_key(|interval| interval.answer.at_us);
    let mut check = OverlapCheck::default();
    for interval in intervals {
        check.add(interval);
    }
    for index in 0..check.grants.len() {
        check.judge_end(index, &competitors);
    }
    check.breaches
}

impl<'a> OverlapCheck<'a> {
    fn add(&mut self, incoming: HeldInterval<'a>) {
        self.open_intervals.retain(|earlier| earlier.lasts_beyond(incoming));
        let rivals: Vec<HeldInterval> = self
            .open_intervals
            .iter()
            .copied()
            .filter(|earlier| earlier.call.process != incoming.call.process)
            .collect();
        self.judge_overlap(&rivals, incoming);
        if incoming.call.is_acquire() {
            self.grants.push(GrantedInterval { interval: incoming, holder: rivals.first().copied() });
        }
        if !self.open_intervals.iter().any(|earlier| covers(*earlier, incoming)) {
            self.open_intervals.push(incoming);
        }
    }

    /// Notes one overlap of `incoming`, and if possible one that no slow machine explains.
    fn judge_overlap(&mut self, rivals: &[HeldInterval], incoming: HeldInterval) {
        let proved = rivals
            .iter()
            .find(|earlier| earlier.provably_lasts_beyond(incoming) && incoming.provably_lasts_beyond(**earlier));
        let likely = rivals.iter().find(|earlier| incoming.lasts_beyond(**earlier));
        let Some(&earlier) = proved.or(likely) else { return };
        let breach = blame::overlap(earlier, incoming).proved_if(proved.is_some());
        self.explained_call_seqs.extend([
            earlier.acquisition.acquire.seq,
            incoming.acquisition.acquire.seq,
            breach.blamed_seq,
        ]);
        self.breaches.push(breach);
    }

    /// Judges what the holder of one grant was told about the end of its lock.
    fn judge_end(&mut self, index: usize, competitors: &CompetingAcquires) {
        let grant = self.grants[index].interval;
        let successors = self.successors(index);
        let is_explained = self.explained_call_seqs.contains(&grant.call.seq);
        if let Some(breach) = losses::hidden_loss(grant, &successors) {
            let is_consequence = is_explained || self.explained_call_seqs.contains(&breach.blamed_seq);
            if breach.operation == LockOperation::Renew || !is_consequence {
                self.breaches.push(breach);
            }
        }
        if !is_explained {
            self.breaches.extend(losses::false_loss(grant, competitors));
            self.breaches.extend(losses::release_reported_as_loss(grant, competitors));
            self.breaches.extend(losses::lagging_renewal(grant, &successors, competitors));
        }
    }

    /// The first who got the lock after a grant, and all others who got it while its holder still relied on it.
    fn successors(&self, index: usize) -> Vec<HeldInterval<'a>> {
        let GrantedInterval { interval: grant, holder } = self.grants[index];
        let relied_until_us = grant.acquisition.relied_until_us();
        let mut successors = Vec::from_iter(holder);
        for later in &self.grants[index + 1..] {
            let until_us = if successors.is_empty() { grant.acquisition.next_acquire_us } else { relied_until_us };
            if later.interval.answer.at_us >= until_us {
                break;
            }
            if later.interval.lasts_beyond(grant) {
                successors.push(later.interval);
            }
        }
        successors
    }
}

/// Whether `incoming` adds nothing to an earlier interval of its process.
fn covers(earlier: HeldInterval, incoming: HeldInterval) -> bool {
    earlier.call.process == incoming.call.process
        && earlier.until_us >= incoming.until_us
        && earlier.proved_until_us >= incoming.proved_until_us
}
