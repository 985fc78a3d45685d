//! Finds overlapping critical sections of the same job, for display only. Uses the same rule as the verdict, but merges
//! simultaneous overlaps into one.

use domain::judge::Job;

use super::{ShownSchedules, sections};
use crate::run::state::RunState;

/// A period in which two or more replicas were in their critical sections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Overlap {
    /// The `seq` of the event in which the second replica entered its critical section.
    pub seq: u64,
    /// The lock that the second replica believed it held.
    pub lock: String,
    pub replicas: Vec<String>,
    pub from_us: u64,
    /// When the overlap ended, or `None` if it is still going on.
    pub until_us: Option<u64>,
}

/// All overlaps, in order of their start.
pub fn overlap_periods(run: &RunState, shown: &ShownSchedules) -> Vec<Overlap> {
    let all: Vec<_> = sections(run, shown).collect();
    let collide = |a: &str, b: &str| Job::of_lock(a).collides(Job::of_lock(b));
    let mut out: Vec<Overlap> = Vec::new();
    for (i, late) in all.iter().enumerate() {
        for early in all[..i].iter().rev() {
            let ended = early.span.1.is_some_and(|until| until <= late.span.0);
            if ended || !collide(&early.lock, &late.lock) || early.attempt == late.attempt {
                continue;
            }
            let from_us = late.span.0.max(early.span.0);
            let until_us = match (early.span.1, late.span.1) {
                (Some(a), Some(b)) => Some(a.min(b)),
                (a, b) => a.or(b),
            };
            let (a, b) = (&early.attempt.replica, &late.attempt.replica);
            let pair = [a.min(b), a.max(b)];
            let is_same_overlap = |overlap: &&mut Overlap| {
                collide(&overlap.lock, &late.lock) && overlap.until_us.is_none_or(|until| until >= from_us)
            };
            match out.iter_mut().rev().find(is_same_overlap) {
                Some(overlap) => {
                    overlap.until_us = overlap.until_us.zip(until_us).map(|(a, b)| a.max(b));
                    for name in pair {
                        if let Err(at) = overlap.replicas.binary_search(name) {
                            overlap.replicas.insert(at, name.clone());
                        }
                    }
                }
                None => {
                    let replicas = pair.map(Clone::clone).to_vec();
                    out.push(Overlap { seq: late.seq, lock: late.lock.clone(), replicas, from_us, until_us });
                }
            }
        }
    }
    out
}
