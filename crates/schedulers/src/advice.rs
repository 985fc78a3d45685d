//! Sums up the verdicts of an application: what it guarantees, what to change first, and whether an idempotency key
//! would have helped.

use std::collections::BTreeMap;

use locks::application::Trial;

use crate::verdict::{Verdict, Word};
use crate::words::listed;

const MISSING: [Word; 4] = [Word::Stopped, Word::Lost, Word::Skipped, Word::Gap];

pub const BY_ARRIVAL: &str = "The job sends neither `slot` nor `key` in its URL, so the time of each call decided its \
     tick. A correct retry in a later period then looks like one lost tick and one that was paid twice.";

/// Returns no sentence if nothing was measured.
pub fn sentences(verdicts: &BTreeMap<Trial, Verdict>) -> Vec<String> {
    let measured = Measured(verdicts.iter().filter(|(_, verdict)| verdict.is_measured()).collect());
    if measured.0.is_empty() {
        return Vec::new();
    }
    let mut sentences = vec![measured.guarantee()];
    sentences.extend(measured.first_change().map(|change| format!("Change this first: {change}")));
    sentences.push(measured.idempotency());
    if measured.0.values().any(|verdict| verdict.is_by_arrival) {
        sentences.push(BY_ARRIVAL.to_owned());
    }
    let open = Trial::ALL.into_iter().filter(|trial| verdicts.get(trial).is_none_or(|one| one.has(Word::Inconclusive)));
    let open = listed(open.map(|trial| trial.name()));
    if !open.is_empty() {
        sentences.push(format!("This says nothing about {open}."));
    }
    sentences
}

/// What to change because of one run. `None` if the run went well, or proves nothing.
pub fn remedy(trial: Trial, verdict: &Verdict) -> Option<String> {
    let (first, rest) = Measured([(&trial, verdict)].into()).first_change()?.split_at_checked(1)?;
    Some(first.to_uppercase() + rest)
}

struct Measured<'a>(BTreeMap<&'a Trial, &'a Verdict>);

impl Measured<'_> {
    /// The names of the faults whose verdict has one of the words. `None` if there is no such fault.
    fn under(&self, words: &[Word]) -> Option<String> {
        let found = self.0.iter().filter(|(_, verdict)| words.iter().any(|word| verdict.has(*word)));
        Some(listed(found.map(|(trial, _)| trial.name()))).filter(|names| !names.is_empty())
    }

    fn has(&self, trial: Trial, word: Word) -> bool {
        self.0.get(&trial).is_some_and(|verdict| verdict.has(word))
    }

    fn sends_key(&self) -> bool {
        self.0.values().any(|verdict| verdict.sends_idempotency_key)
    }

    fn guarantee(&self) -> String {
        match (self.under(&[Word::Twice]), self.under(&MISSING)) {
            (None, None) => "In these runs, every tick was paid exactly once.".to_owned(),
            (Some(twice), None) => {
                format!(
                    "In these runs, the job ran at least once: no tick went missing, but it repeated under {twice}."
                )
            }
            (None, Some(missing)) => {
                format!(
                    "In these runs, the job ran at most once: it never repeated, but missed a tick under {missing}."
                )
            }
            (Some(twice), Some(missing)) => format!(
                "The job runs neither at most once nor at least once: it repeated under {twice}, and missed a tick \
                 under {missing}."
            ),
        }
    }

    /// The faults that happen most often come first.
    fn first_change(&self) -> Option<&'static str> {
        Some(if self.has(Trial::Healthy, Word::Twice) {
            "the job repeats even without a fault. Let the replicas claim each tick in the store, or put a lock around \
             the job, such as ShedLock's with lockAtLeastFor."
        } else if self.under(&[Word::Stopped]).is_some() {
            "the schedule can stop for good. Declare it again from time to time, not only at the start, and raise an \
             alarm when the job has not run for a few periods."
        } else if self.has(Trial::RollingRestart, Word::Lost) {
            "each deployment can lose a tick. On SIGTERM, stop taking new ticks, and let the running job finish."
        } else if self.under(&[Word::Twice]).is_some() && self.sends_key() {
            "make the idempotency key from the planned time of the tick, so that a repeat has the same one."
        } else if self.0.values().any(|verdict| verdict.repeats_finished_tick) {
            "a replica that gets to a tick late runs it again, although another has finished it. Keep the lock for \
             longer after the job, as ShedLock's lockAtLeastFor does, or record each finished tick in the store."
        } else if self.under(&[Word::Twice]).is_some() {
            "send an idempotency key that is made from the planned time of the tick. No lock can rule out every \
             repeat, but the receiver can ignore it. The recipes in examples/ show how."
        } else if self.under(&MISSING).is_some() {
            "decide whether you can do without a tick. If so, raise an alarm when one is missing. If not, record each \
             finished tick, run the missing ones again, and send an idempotency key. The recipes in examples/ show how."
        } else if self.under(&[Word::Overlap]).is_some() {
            "if two ticks must not run at once, hold one lock for the whole job, and renew it while the job runs."
        } else {
            return None;
        })
    }

    fn idempotency(&self) -> String {
        let refused = self.0.iter().filter(|(_, verdict)| verdict.refused > 0).map(|(trial, _)| trial.name());
        let refused = listed(refused);
        match (self.under(&[Word::Twice]), self.sends_key()) {
            (Some(twice), false) => {
                format!("An idempotency key would have let the bank ignore the repeats under {twice}.")
            }
            (Some(twice), true) => {
                format!("The idempotency key did not help under {twice}, as the repeat had another key.")
            }
            (None, true) if !refused.is_empty() => {
                format!("The idempotency key let the bank ignore repeats under {refused}.")
            }
            (None, true) => "The job sends an idempotency key, but these runs did not need it.".to_owned(),
            (None, false) => {
                "An idempotency key would not have changed these results, because it only stops repeats.".to_owned()
            }
        }
    }
}
