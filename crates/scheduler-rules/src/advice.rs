//! Sums up the verdicts of an application: what to change first, and whether an idempotency key
//! would have helped. A change is advised only for a [`FailureCause`] that a log has shown.
//!
//! A *trial* is the run of the application under one fault, or the healthy run, which has none.

mod changes;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use domain::application::{Profile, ReportSection, Trial};
use domain::outcome::TickOutcome;

use crate::requirement::{Requirement, Standing};
use crate::verdict::{AppRunResult, AppVerdict, EarlyJobs, FailureCause, FindingKind, Workload};
use crate::wording::{capitalised, join_with_and};

pub const ONE_REPLICA_NOTE: &str = "With one replica, the old and the new process never ran side by side, as with \
     Kubernetes' `Recreate`. An ordinary rollout starts the new pod before it stops the old one, so it needs the test \
     with `--replicas 2`.";

const UNKNOWN_ITEMS_NOTE: &str = "The items differ from tick to tick. To have missing ones noticed, give them the same \
     names at each tick, such as their positions. If the job drains a table or a queue, use `enqueue`.";

const TICK_BY_ARRIVAL_NOTE: &str = "The job sends neither `slot` nor `key` in its URL, so the time of each call decided its \
     tick. A correct retry in a later period then looks like one lost tick and one that was paid twice.";

const LONG_JOB_NOTE: &str = "As long as a long job holds its lock, the replicas skip the ticks that come due. That is the \
     price of never running two jobs at once, unless the job makes up for those ticks.";

const UNCHECKED_SETUP_NOTE: &str = "The run without a fault was inconclusive, so the period and the keys were not checked. These results may be wrong.";

const TRY_THOROUGH_NOTE: &str = "No single request to the store was made to fail or stall. `--thorough` adds that.";

/// What all runs come to. It is empty if nothing was measured.
#[derive(Debug, Default)]
pub struct AppAdvice {
    /// What follows the [conclusion](crate::requirement::Conclusion): the most important finding, and what to change.
    pub opening: Vec<String>,
    /// What the results guarantee, and what they leave open.
    pub notes: Vec<String>,
}

impl AppAdvice {
    /// Links begin with `lab_url`, which is empty on the lab's own pages.
    pub fn of(
        verdicts: &BTreeMap<Trial, AppVerdict>,
        profile: &Profile,
        replicas: usize,
        requirement: Requirement,
        lab_url: &str,
    ) -> AppAdvice {
        let measured = MeasuredVerdicts(verdicts.iter().filter(|(_, verdict)| verdict.is_measured()).collect());
        if measured.0.is_empty() {
            return AppAdvice::default();
        }
        let mut opening = Vec::new();
        if replicas == 1 {
            opening.push(ONE_REPLICA_NOTE.to_owned());
        }
        opening.extend(verdicts.values().find_map(|verdict| verdict.owner_is_process_id.clone()));
        opening.extend(measured.findings(requirement, lab_url));
        if !measured.0.values().any(|verdict| verdict.first_cause.is_some_and(FailureCause::is_wrong_release)) {
            opening.extend(verdicts.values().find_map(|verdict| verdict.wrong_release.clone()));
        }
        let early = verdicts.values().filter_map(|verdict| verdict.early).reduce(EarlyJobs::merge);
        opening.extend(early.map(|early| early.to_string()));
        if verdicts.get(&Trial::Healthy).is_some_and(|healthy| healthy.has(FindingKind::Inconclusive)) {
            opening.push(UNCHECKED_SETUP_NOTE.to_owned());
        }
        let mut notes = notes(verdicts, &measured, requirement);
        if !profile.store.lab_managed().is_empty() && !Trial::THOROUGH.iter().any(|trial| verdicts.contains_key(trial))
        {
            notes.push(TRY_THOROUGH_NOTE.to_owned());
        }
        AppAdvice { opening, notes }
    }

    pub fn sentences(self) -> Vec<String> {
        [self.opening, self.notes].concat()
    }
}

fn notes(verdicts: &BTreeMap<Trial, AppVerdict>, measured: &MeasuredVerdicts, requirement: Requirement) -> Vec<String> {
    if measured.0.values().any(|verdict| verdict.causes.contains(&FailureCause::NeverGranted)) {
        return Vec::new();
    }

    let mut sentences = Vec::new();
    // With a promise, the conclusion has said what holds.
    if !matches!(requirement, Requirement::Promise(_)) {
        sentences.extend(measured.guarantee());
        sentences.extend(measured.trade_off());
    }
    if measured.has_unknown_items() {
        sentences.push(UNKNOWN_ITEMS_NOTE.to_owned());
    }
    if verdicts.get(&Trial::LongJob).is_some_and(|long| long.causes.contains(&FailureCause::NotMadeUp)) {
        sentences.push(LONG_JOB_NOTE.to_owned());
    }
    sentences.extend(measured.idempotency_key_note());
    let may_be_retry = |verdict: &AppVerdict| {
        verdict.has(FindingKind::Twice) && FindingKind::MISSES.iter().any(|kind| verdict.has(*kind))
    };
    if measured.0.values().any(|verdict| verdict.is_by_arrival && may_be_retry(verdict)) {
        sentences.push(TICK_BY_ARRIVAL_NOTE.to_owned());
    }

    // The healthy run always takes place, and is left out only if it went well.
    let unselected = Trial::ALL.into_iter().filter(|trial| *trial != Trial::Healthy && !verdicts.contains_key(trial));
    let faults_without_result = join_with_and(unselected.map(|trial| trial.name()));
    if !faults_without_result.is_empty() {
        sentences.push(format!("This says nothing about {faults_without_result}."));
    }
    sentences
}

/// Repeats did not begin with a fault if the run without one has them too. A single run cannot show that.
pub fn compare_with_healthy(verdicts: &mut BTreeMap<Trial, AppVerdict>) {
    if verdicts.get(&Trial::Healthy).is_some_and(|healthy| healthy.has(FindingKind::Twice)) {
        verdicts.values_mut().for_each(|verdict| _ = verdict.causes.remove(&FailureCause::EndlessRepeats));
    }
}

/// What to change because of one run, or else where to look for the cause. `None` unless the run has failed.
pub fn remedy(verdict: &AppVerdict, lab_url: &str) -> Option<String> {
    if let Some(cause) = verdict.first_cause {
        return Some(capitalised(changes::fix_for(cause, verdict)));
    }
    let repeated = verdict.ticks.iter().find(|tick| tick.payments.len() > 1);
    let diagnose_query = match (verdict.result(), repeated.map(|tick| &tick.payments[..])) {
        (AppRunResult::Failed(TickOutcome::Twice), Some([one, .., other]))
            if one.attempt.replica != other.attempt.replica =>
        {
            "twice&process=other"
        }
        (AppRunResult::Failed(TickOutcome::Twice | TickOutcome::Overlap), _) => "twice",
        (AppRunResult::Failed(TickOutcome::Stopped), _) => "never&missing=all",
        (AppRunResult::Failed(_), _) => "never&missing=one",
        _ => return None,
    };
    Some(format!(
        "The log does not show why. These questions help to find the cause: {lab_url}/diagnose?symptom={diagnose_query}"
    ))
}

/// The order in which harm is best mended. What happens on an ordinary day goes before what needs a rare failure.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum FixPriority {
    WithoutFault,
    Everyday,
    Lasting,
    RareButLasting,
    Design,
    Rare,
}

impl FixPriority {
    fn of(trial: Trial, verdict: &AppVerdict) -> FixPriority {
        match (trial.section(), verdict.section(trial)) {
            _ if trial == Trial::Healthy => FixPriority::WithoutFault,
            // A fault only brings out what such a release does in every tick.
            _ if verdict.first_cause.is_some_and(FailureCause::is_wrong_release) => FixPriority::Everyday,
            (ReportSection::Everyday, _) => FixPriority::Everyday,
            (_, ReportSection::Lasting) if trial.loses_data() => FixPriority::RareButLasting,
            (_, ReportSection::Lasting) => FixPriority::Lasting,
            (ReportSection::Design, _) => FixPriority::Design,
            _ => FixPriority::Rare,
        }
    }
}

struct MeasuredVerdicts<'a>(BTreeMap<&'a Trial, &'a AppVerdict>);

impl MeasuredVerdicts<'_> {
    /// The names of the faults whose verdict has one of these kinds of findings. `None` if there is no such fault.
    fn fault_names_with(&self, kinds: &[FindingKind]) -> Option<String> {
        self.fault_names_where(|verdict| kinds.iter().any(|kind| verdict.has(*kind)))
    }

    fn fault_names_where(&self, predicate: impl Fn(&AppVerdict) -> bool) -> Option<String> {
        let found = self.0.iter().filter(|(_, verdict)| predicate(verdict));
        Some(join_with_and(found.map(|(trial, _)| trial.name()))).filter(|names| !names.is_empty())
    }

    fn has_unknown_items(&self) -> bool {
        self.0.values().any(|verdict| verdict.has_unknown_items)
    }

    /// When the job repeated, as in "under pause and cut".
    fn when_repeated(&self) -> Option<String> {
        let at_start = self.0.values().any(|verdict| verdict.repeated_during_start);
        let under_faults = self.fault_names_with(&[FindingKind::Twice]).map(|names| format!("under {names}"));
        under_faults.or(at_start.then(|| "while the replicas started".to_owned()))
    }

    fn guarantee(&self) -> Option<String> {
        let has_stopped = self.fault_names_with(&[FindingKind::Stopped]).is_some();
        let has_baseline_harm = self.0.values().flat_map(|verdict| &verdict.ticks).any(|tick| tick.payments.len() != 1);
        let has_items = self.0.values().any(|verdict| verdict.workload != Workload::Ticks);
        let (unit, a_unit) = if has_items { ("item", "an item") } else { ("tick", "a tick") };
        Some(match (self.when_repeated(), self.fault_names_with(&FindingKind::MISSES)) {
            (_, None) if self.has_unknown_items() => return None,
            (None, None) if self.0.values().any(|verdict| verdict.owner_is_process_id.is_some()) => return None,
            (None, None)
                if has_stopped || self.0.values().any(|verdict| verdict.is_under_load && !verdict.is_good()) =>
            {
                return None;
            }
            (None, None) if has_baseline_harm => {
                "In these runs, no disturbed request did harm of its own, but a plain restart or kill did.".to_owned()
            }
            (None, None) => match self.fault_names_with(&[FindingKind::Overlap]) {
                Some(names) => {
                    format!("In these runs, every {unit} was paid exactly once, but jobs overlapped under {names}.")
                }
                None => format!("In these runs, every {unit} was paid exactly once."),
            },
            (Some(twice), None) if has_stopped => format!("The job also repeated {twice}."),
            (Some(twice), None) => {
                format!("In these runs, the job ran at least once: no {unit} went missing, but it repeated {twice}.")
            }
            (None, Some(missing)) => format!(
                "In these runs, the job ran at most once: no {unit} was paid twice, but it missed {a_unit} under {missing}."
            ),
            (Some(twice), Some(missing)) => format!(
                "The job can both repeat and miss {a_unit}: it repeated {twice}, and missed {a_unit} under {missing}."
            ),
        })
    }

    /// Tells what any scheduler of this design does from a bug. A scheduler may retry after some faults only.
    fn trade_off(&self) -> Option<String> {
        let faults_caused_by = |cause| {
            let by_design = self.0.iter().filter(|(trial, verdict)| {
                verdict.section(***trial) == ReportSection::Design && verdict.first_cause == Some(cause)
            });
            join_with_and(by_design.map(|(trial, _)| trial.name()))
        };
        Some(
            match (
                faults_caused_by(FailureCause::Retried).as_str(),
                faults_caused_by(FailureCause::NotRetried).as_str(),
            ) {
                ("", "") => return None,
                (twice, "") => format!("The repeats under {twice} are the price of retrying after such a fault."),
                ("", lost) => format!("The lost ticks under {lost} are the price of not retrying after such a fault."),
                (twice, lost) => format!(
                    "The job is retried after some faults only. Retrying costs the repeats under {twice}, and not retrying \
                 costs the lost ticks under {lost}."
                ),
            },
        )
    }

    /// The most important finding and its change. One change for each other cause of everyday or lasting harm follows.
    fn findings(&self, requirement: Requirement, lab_url: &str) -> Vec<String> {
        let mut failed: Vec<(Trial, &AppVerdict)> = self.0.iter().map(|(trial, verdict)| (**trial, *verdict)).collect();
        failed.retain(|(_, verdict)| !verdict.is_good());
        // Harm that a promise allows needs no change, and neither does harm that is set apart.
        if matches!(requirement, Requirement::Promise(_)) {
            failed.retain(|(trial, verdict)| requirement.standing(*trial, verdict) == Standing::Failed);
        }
        failed.sort_by_key(|(trial, verdict)| {
            let outcome = verdict.kinds.first().and_then(|kind| kind.outcome());
            let counts = requirement.standing(*trial, verdict) == Standing::Failed;
            (
                !counts,
                FixPriority::of(*trial, verdict),
                Reverse(outcome),
                verdict.first_cause.is_none(),
                verdict.first_cause,
            )
        });
        let Some(&(trial, first)) = failed.first() else { return Vec::new() };
        // The first cause may be that of an overlap beside worse harm.
        let sentence_count = first.kinds.iter().position(|kind| *kind == FindingKind::Overlap).unwrap_or(0) + 1;
        let observations: Vec<&str> =
            first.sentences.iter().take(sentence_count).chain(&first.evidence).map(String::as_str).collect();
        let mut sentences = vec![format!(
            "The most important finding is under {} ({}). {}",
            trial.name(),
            trial.title(),
            observations.join(" ")
        )];
        if first.first_cause.is_none() {
            sentences.extend(remedy(first, lab_url));
        }
        let mut advised_causes = BTreeSet::new();
        for (nth, (trial, verdict)) in failed.into_iter().enumerate() {
            let Some(cause) = verdict.first_cause else { continue };
            if (advised_causes.is_empty() || FixPriority::of(trial, verdict) <= FixPriority::RareButLasting)
                && advised_causes.insert(cause)
            {
                let names = self.fault_names_where(|other| other.first_cause == Some(cause)).unwrap_or_default();
                let change = changes::fix_for(cause, verdict);
                // The evidence of the first finding stands above its change.
                sentences.push(if nth == 0 {
                    format!("Change this first: {change} This showed under {names}.")
                } else {
                    let evidence = verdict.evidence.as_deref().unwrap_or_default();
                    format!("After that: {change} This showed under {names}. {evidence}")
                });
            }
        }
        sentences
    }

    fn idempotency_key_note(&self) -> Option<String> {
        if let Some(names) = self.fault_names_where(|verdict| verdict.causes.contains(&FailureCause::OtherKey)) {
            return Some(format!("The idempotency key did not help under {names}, as the repeat had another key."));
        }
        if let Some(names) = self.fault_names_where(|verdict| verdict.causes.contains(&FailureCause::KeysDiffer)) {
            return Some(format!("The idempotency key would not have stopped a repeat under {names}."));
        }
        if let Some(names) = self.fault_names_where(would_key_help) {
            return Some(format!("An idempotency key would have let the bank ignore the repeats under {names}."));
        }
        if self.when_repeated().is_some() || self.0.values().all(|verdict| verdict.pays_by_rows) {
            return None;
        }
        Some(if let Some(names) = self.fault_names_where(|verdict| verdict.refused > 0) {
            format!("The idempotency key let the bank ignore repeats under {names}.")
        } else if self.0.values().any(|verdict| verdict.sends_idempotency_key) {
            "The job sends an idempotency key, but these runs did not need it.".to_owned()
        } else if self.0.values().any(|verdict| verdict.is_measured() && !verdict.is_good()) {
            "An idempotency key alone would not have changed these results, because it only stops repeats. But with \
             one, the job could safely try again what it has left unpaid."
                .to_owned()
        } else {
            return None;
        })
    }
}

/// Only a job that names its tick alike in a repeat has something to make the key from.
fn would_key_help(verdict: &AppVerdict) -> bool {
    let obstacles = [
        FailureCause::OtherSlot,
        FailureCause::SeveralPayments,
        FailureCause::EndlessRepeats,
        FailureCause::CurrentTime,
    ];
    let has_obstacle =
        verdict.is_by_arrival || verdict.pays_by_rows || obstacles.iter().any(|cause| verdict.causes.contains(cause));
    verdict.has(FindingKind::Twice) && !verdict.sends_idempotency_key && !has_obstacle
}
