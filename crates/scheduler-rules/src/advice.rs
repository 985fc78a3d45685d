//! Sums up the verdicts of an application: what it guarantees, what to change first, and whether an idempotency key
//! would have helped. A change is advised only for a [`Cause`] that a log has shown.

mod changes;

use std::collections::{BTreeMap, BTreeSet};

use domain::application::{Section, Trial};

use crate::verdict::{Cause, Verdict, Word};
use crate::words::{capitalised, listed};

const MISSING: [Word; 3] = [Word::Lost, Word::Skipped, Word::Gap];

pub const BY_ARRIVAL: &str = "The job sends neither `slot` nor `key` in its URL, so the time of each call decided its \
     tick. A correct retry in a later period then looks like one lost tick and one that was paid twice.";

const UNCHECKED: &str = "The run without a fault was inconclusive, so the period and the keys were not checked. These results may be wrong.";

/// Returns no sentence if nothing was measured.
pub fn sentences(verdicts: &BTreeMap<Trial, Verdict>) -> Vec<String> {
    let measured = Measured(verdicts.iter().filter(|(_, verdict)| verdict.is_measured()).collect());
    if measured.0.is_empty() {
        return Vec::new();
    }
    let mut sentences = measured.lasting_harm();
    sentences.extend(measured.guarantee());
    sentences.extend(measured.price());
    if verdicts.get(&Trial::Healthy).is_some_and(|healthy| healthy.has(Word::Inconclusive)) {
        sentences.push(UNCHECKED.to_owned());
    }
    let never_back = measured.names(|verdict| !verdict.never_back.is_empty());
    sentences.extend(never_back.map(|names| format!("A replica never came back under {names}.")));
    sentences.extend(measured.changes());
    sentences.extend(measured.idempotency());
    if measured.0.values().any(|verdict| verdict.is_by_arrival) {
        sentences.push(BY_ARRIVAL.to_owned());
    }
    let in_part = measured.names(|verdict| verdict.untried > 0);
    sentences.extend(in_part.map(|names| format!("Some strikes of {names} were left out.")));
    let is_open = |trial: &Trial| match verdicts.get(trial) {
        Some(verdict) => verdict.has(Word::Inconclusive),
        // The healthy run always takes place, and is left out only if it went well.
        None => *trial != Trial::Healthy && Trial::ALL.contains(trial),
    };
    let open = listed(Trial::every().filter(is_open).map(|trial| trial.name()));
    if !open.is_empty() {
        sentences.push(format!("This says nothing about {open}."));
    }
    sentences
}

/// What to change because of one run. `None` if the run went well, or its log shows no cause.
pub fn remedy(verdict: &Verdict) -> Option<String> {
    verdict.causes.first().map(|cause| capitalised(changes::against(*cause, verdict)))
}

struct Measured<'a>(BTreeMap<&'a Trial, &'a Verdict>);

impl Measured<'_> {
    /// The names of the faults whose verdict has one of the words. `None` if there is no such fault.
    fn under(&self, words: &[Word]) -> Option<String> {
        self.names(|verdict| words.iter().any(|word| verdict.has(*word)))
    }

    fn names(&self, holds: impl Fn(&Verdict) -> bool) -> Option<String> {
        let found = self.0.iter().filter(|(_, verdict)| holds(verdict));
        Some(listed(found.map(|(trial, _)| trial.name()))).filter(|names| !names.is_empty())
    }

    fn lasting_harm(&self) -> Vec<String> {
        let mut sentences = Vec::new();
        if let Some(names) = self.under(&[Word::Stopped]) {
            sentences.push(format!("The schedule stopped under {names}, and the job did not run again."));
        }
        if let Some(names) = self.names(|verdict| verdict.causes.contains(&Cause::EndlessRepeats)) {
            sentences.push(format!("Under {names}, the repeats never ended, although the fault was over."));
        }
        sentences
    }

    /// When the job repeated, as in "under pause and cut".
    fn repeats(&self) -> Option<String> {
        let at_start = self.0.values().any(|verdict| verdict.repeated_during_start);
        let under = self.under(&[Word::Twice]).map(|names| format!("under {names}"));
        under.or(at_start.then(|| "while the replicas started".to_owned()))
    }

    fn guarantee(&self) -> Option<String> {
        let has_stopped = self.under(&[Word::Stopped]).is_some();
        let has_excused_harm = self.0.values().flat_map(|verdict| &verdict.ticks).any(|tick| tick.payments.len() != 1);
        Some(match (self.repeats(), self.under(&MISSING)) {
            (None, None)
                if has_stopped || self.0.values().any(|verdict| verdict.is_under_load && !verdict.is_good()) =>
            {
                return None;
            }
            (None, None) if has_excused_harm => {
                "In these runs, no disturbed request did harm of its own, but a plain restart or kill did.".to_owned()
            }
            (None, None) => match self.under(&[Word::Overlap]) {
                Some(names) => {
                    format!("In these runs, every tick was paid exactly once, but jobs overlapped under {names}.")
                }
                None => "In these runs, every tick was paid exactly once.".to_owned(),
            },
            (Some(twice), None) if has_stopped => format!("The job also repeated {twice}."),
            (Some(twice), None) => {
                format!("In these runs, the job ran at least once: no tick went missing, but it repeated {twice}.")
            }
            (None, Some(missing)) => format!(
                "In these runs, the job ran at most once: no tick was paid twice, but it missed a tick under {missing}."
            ),
            (Some(twice), Some(missing)) => format!(
                "The job can both repeat and miss a tick: it repeated {twice}, and missed a tick under {missing}."
            ),
        })
    }

    /// Tells what any scheduler of this design does from a bug.
    fn price(&self) -> Vec<String> {
        let prices = [
            (Cause::Retried, "The repeats", "any scheduler that retries"),
            (Cause::NotRetried, "The lost ticks", "any scheduler that does not retry"),
        ];
        let mut sentences = Vec::new();
        for (cause, harm, design) in prices {
            let usual = self.0.iter().filter(|(trial, verdict)| {
                verdict.section(***trial) == Section::Design && verdict.causes.first() == Some(&cause)
            });
            let names = listed(usual.map(|(trial, _)| trial.name()));
            if !names.is_empty() {
                sentences.push(format!("{harm} under {names} are the price of {design}."));
            }
        }
        sentences
    }

    /// One change for each cause of lasting or everyday harm. If there is none, one for the first cause of other harm.
    fn changes(&self) -> Vec<String> {
        let mut runs = Vec::new();
        for (trial, verdict) in &self.0 {
            let Some(cause) = verdict.causes.first() else { continue };
            // A store rarely loses its data, so even a stop after that is mended after the bugs of every day.
            let section = if trial.loses_data() {
                verdict.section(**trial).max(Section::Everyday)
            } else {
                verdict.section(**trial)
            };
            runs.push(((section, trial.loses_data(), *cause), *verdict));
        }
        runs.sort_by_key(|(rank, _)| *rank);
        let mut told = BTreeSet::new();
        let mut sentences = Vec::new();
        for ((section, _, cause), verdict) in runs {
            if (sentences.is_empty() || section <= Section::Everyday) && told.insert(cause) {
                let opening = if sentences.is_empty() { "Change this first" } else { "After that" };
                let names = self.names(|other| other.causes.first() == Some(&cause)).unwrap_or_default();
                sentences.push(format!("{opening}: {} This showed under {names}.", changes::against(cause, verdict)));
            }
        }
        sentences
    }

    fn idempotency(&self) -> Option<String> {
        if let Some(names) = self.names(|verdict| verdict.causes.contains(&Cause::OtherKey)) {
            return Some(format!("The idempotency key did not help under {names}, as the repeat had another key."));
        }
        if let Some(names) = self.names(|verdict| verdict.causes.contains(&Cause::KeysDiffer)) {
            return Some(format!("The idempotency key would not have stopped a repeat under {names}."));
        }
        if let Some(names) = self.names(would_key_help) {
            return Some(format!("An idempotency key would have let the bank ignore the repeats under {names}."));
        }
        if self.repeats().is_some() || self.0.values().all(|verdict| verdict.pays_by_rows) {
            return None;
        }
        Some(if let Some(names) = self.names(|verdict| verdict.refused > 0) {
            format!("The idempotency key let the bank ignore repeats under {names}.")
        } else if self.0.values().any(|verdict| verdict.sends_idempotency_key) {
            "The job sends an idempotency key, but these runs did not need it.".to_owned()
        } else if self.0.values().any(|verdict| verdict.is_measured() && !verdict.is_good()) {
            "An idempotency key would not have changed these results, because it only stops repeats.".to_owned()
        } else {
            return None;
        })
    }
}

/// Only a job that names its tick alike in a repeat has something to make the key from.
fn would_key_help(verdict: &Verdict) -> bool {
    let obstacles = [Cause::OtherSlot, Cause::SeveralPayments, Cause::EndlessRepeats, Cause::CurrentTime];
    let has_obstacle =
        verdict.is_by_arrival || verdict.pays_by_rows || obstacles.iter().any(|cause| verdict.causes.contains(cause));
    verdict.has(Word::Twice) && !verdict.sends_idempotency_key && !has_obstacle
}
