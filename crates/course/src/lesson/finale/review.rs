//! Scores and explains the nights. Every sentence is chosen by what the runs have measured.
//!
//! A night is one run of the job with one kind of trouble, such as a crash. A switch is a change to the job that the
//! learner can turn on, such as a lock or a retry.

use std::collections::BTreeMap;

use domain::incident::Incident;
use domain::outcome::{Summary, TickNote, TickOutcome};

use super::{NIGHTS, Switch, Switches};

/// The extra goal allows a repeated payment on this many nights.
pub const MAX_REPEATS: usize = 2;

/// The results that a setting has so far.
#[derive(Clone, Debug)]
pub struct Review {
    pub switches: Switches,
    pub nights: BTreeMap<Incident, Summary>,
}

impl Review {
    pub fn is_complete(&self) -> bool {
        self.nights.len() == NIGHTS.len()
    }

    /// How many nights were paid exactly once.
    pub fn score(&self) -> usize {
        self.nights.values().filter(|night| night.outcome.is_good()).count()
    }

    pub fn is_won(&self) -> bool {
        self.score() == NIGHTS.len()
    }

    /// On how many nights a second payment reached the bank.
    pub fn repeats(&self) -> usize {
        self.nights.values().filter(|night| has_repeat(night)).count()
    }

    pub fn outcome(&self, night: Incident) -> Option<TickOutcome> {
        self.nights.get(&night).map(|summary| summary.outcome)
    }

    /// Says what the last flip has changed.
    pub fn headline(&self, before: &Review) -> String {
        let flipped = self.switches.flipped_since(before.switches).filter(|_| before.is_complete());
        match (self.is_won(), self.switches.has(Switch::Lock), flipped) {
            (true, true, _) => "You fixed the job.".to_owned(),
            (true, false, _) => "The key alone pays every night once.".to_owned(),
            (false, _, None) => format!("The job fails on {}.", nights_in_words(NIGHTS.len() - self.score())),
            (false, _, Some(switch)) => {
                let subject = if self.switches.has(switch) { switch_as_subject(switch) } else { "Turning that off" };
                match (self.count_nights_better_than(before), before.count_nights_better_than(self)) {
                    (0, 0) => format!("{subject} changed no result."),
                    (saved, 0) => format!("{subject} saved {}.", nights_in_words(saved)),
                    (0, broken) => format!("{subject} broke {}.", nights_in_words(broken)),
                    (saved, broken) => {
                        format!("{subject} saved {}, and broke {}.", nights_in_words(saved), NUMBER_WORDS[broken])
                    }
                }
            }
        }
    }

    /// Says where the job stands, without naming the next switch.
    pub fn comment(&self) -> &'static str {
        let is_twice = |night| self.outcome(night) == Some(TickOutcome::Twice);
        match (self.is_won(), self.switches.has(Switch::Lock)) {
            (true, false) => {
                "But both replicas do all the work every night, as the count of jobs shows. A lock saves that work, \
                 and keeps a job’s runs apart. Its price is a late payment after a fault."
            }
            (true, true) if self.repeats() > MAX_REPEATS => {
                "The retry makes sure that the tick is paid, and the key makes a repeat harmless. B still repeats work \
                 on a night when A is alive and well, and you can stop that too."
            }
            (true, true) => {
                "The lock saves work, the retry makes sure that the tick is paid, and the key makes a repeat harmless."
            }
            (false, false) => "Each replica has its own timer, and neither knows of the other. Turn on a switch.",
            _ if is_twice(Incident::LongJob) => {
                "All that B sees is an expired lease and a tick that isn’t marked as done. That looks the same whether \
                 A died before paying, died after paying, or is only slow or paused. B pays in all four cases, and is \
                 right in one."
            }
            _ if is_twice(Incident::CrashAfterPaying) => {
                "A slow job keeps its lock by renewing it, but a dead or paused one can’t. B still has to guess whether \
                 A has paid, or is just about to."
            }
            _ if is_twice(Incident::LateTimer) => {
                "A lock keeps the replicas apart, but it doesn’t remember that the tick was paid. And when its holder \
                 dies, nobody else pays."
            }
            _ => {
                "Nothing is paid twice, but ShedLock never retries. B asks once and then skips the tick, so who \
                 runs it when A has died?"
            }
        }
    }

    /// Hints at a switch that helps, from vague to specific.
    pub fn hints(&self) -> &'static [&'static str] {
        let is_repeated = |night| self.nights.get(&night).is_some_and(has_repeat);
        let helps = |switch: &Switch| match switch {
            Switch::AtLeast => is_repeated(Incident::LateTimer),
            Switch::Renew => is_repeated(Incident::LongJob),
            Switch::Lock | Switch::Retry | Switch::Key => true,
        };
        match Switch::ALL.into_iter().filter(|switch| !self.switches.has(*switch)).find(helps) {
            Some(Switch::Lock) => &["Begin with the first night. What would make B stay out?", "Turn on the lock."],
            Some(Switch::AtLeast) => &[
                "When B’s timer is late, A has already released the lock. What if it hadn’t?",
                "Keep the lock for at least a minute.",
            ],
            Some(Switch::Retry) => &[
                "After A’s crash the lease runs out, but nobody asks for it again.",
                "Turn on the retry, and carry on even if the score drops.",
            ],
            Some(Switch::Renew) => {
                &["During the long job A is alive all along. How could it tell B?", "Let A renew its lease."]
            }
            Some(Switch::Key) => &[
                "No lock can tell B whether A’s payment has arrived. Who does know?",
                "Send an idempotency key, so that the bank recognises the repeat.",
            ],
            None => &[],
        }
    }

    /// Why a night ended as it did. `None` if it has no result, or one that this job should not have.
    pub fn cause(&self, night: Incident) -> Option<&'static str> {
        let summary = self.nights.get(&night)?;
        let has_lock = self.switches.has(Switch::Lock);
        let is_ignored = summary.notes.contains(&TickNote::RepeatIgnored);
        Some(match (night, summary.outcome) {
            (Incident::LongPause, TickOutcome::Late) if is_ignored => {
                "B retried and paid. The bank ignored A’s repeat."
            }
            _ if is_ignored => "Both sent the payment, but the bank knew the key.",
            (_, TickOutcome::Twice) if !has_lock => "Nothing kept B from running the same tick as A.",
            (Incident::CrashBeforePaying, TickOutcome::Once) if self.switches.has(Switch::Key) => {
                "Both run every tick, so B paid when A couldn’t."
            }
            (Incident::CrashBeforePaying, TickOutcome::Once) => "That was luck: both ran, and only B survived to pay.",
            (Incident::WakeTogether, TickOutcome::Once) => "A got the lock, so B skipped the tick.",
            (Incident::LateTimer, TickOutcome::Twice) if self.switches.has(Switch::Retry) => {
                "The lock was free again, and only a retry checks the done mark."
            }
            (Incident::LateTimer, TickOutcome::Twice) => "A had already released the lock, so B got it and paid again.",
            (Incident::LateTimer, TickOutcome::Once) => "The lock was still taken when B woke up.",
            (Incident::LongJob, TickOutcome::Twice) => "The lease ran out while A was still working, so B retried.",
            (Incident::LongJob, TickOutcome::Once) if self.switches.has(Switch::Renew) => {
                "A kept renewing its lease, so it held the lock to the end."
            }
            (Incident::LongJob, TickOutcome::Once) => "The lease ran out, but B had skipped and never asked again.",
            (Incident::CrashBeforePaying, TickOutcome::Never) => "B had skipped the tick, and nobody came back for it.",
            (Incident::CrashBeforePaying, TickOutcome::Late) => "Once A’s lease had run out, B retried and paid.",
            (Incident::CrashAfterPaying, TickOutcome::Twice) => {
                "A paid, but died before it marked the tick as done, so B retried."
            }
            (Incident::CrashAfterPaying, TickOutcome::Once) => "A had paid, and B never asked again.",
            (Incident::LongPause, TickOutcome::Twice) => "A looked dead, so B retried. Then A woke up and paid, too.",
            (Incident::LongPause, TickOutcome::Late) => "B never asked again, and A paid when it woke up.",
            _ => return None,
        })
    }

    /// How many nights are paid exactly once here, but not in `other`.
    fn count_nights_better_than(&self, other: &Review) -> usize {
        let is_good = |review: &Review, night| review.outcome(night).is_some_and(TickOutcome::is_good);
        NIGHTS.into_iter().filter(|night| is_good(self, *night) && !is_good(other, *night)).count()
    }
}

const NUMBER_WORDS: [&str; NIGHTS.len() + 1] = ["no", "one", "two", "three", "four", "five", "six"];

fn nights_in_words(count: usize) -> String {
    format!("{} {}", NUMBER_WORDS[count], if count == 1 { "night" } else { "nights" })
}

fn switch_as_subject(switch: Switch) -> &'static str {
    match switch {
        Switch::Lock => "The lock",
        Switch::AtLeast => "Keeping the lock",
        Switch::Retry => "The retry",
        Switch::Renew => "Renewal",
        Switch::Key => "The key",
    }
}

fn has_repeat(night: &Summary) -> bool {
    night.outcome == TickOutcome::Twice || night.notes.contains(&TickNote::RepeatIgnored)
}
