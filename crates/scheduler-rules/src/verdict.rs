//! Judges one run of an application. A black box never says that it has given up, so a missing run is reported as "not
//! run within N s", and only after the engine has waited for the application to recover.
//!
//! Each finding has a [`FindingKind`], and the worst kind is the run's one [result](AppVerdict::result). The outcome on
//! pages, the summary and the [requirement](crate::requirement) all follow from it.
//!
//! ```text
//! 20  A begins, and is killed      30  nobody begins      35  B pays the tick of 20      40  B pays
//!     late                             skipped                                               (no finding)
//! kinds: skipped, late             result: never paid
//! ```
//!
//! A good result becomes inconclusive if a strike lacks its witness, or if load may have made a tick late or missed.

mod assemble;
mod blame;
mod causes;
mod early;
mod findings;
mod unexplained;

use std::collections::BTreeSet;

use domain::application::{AppProblem, Note, Profile, ReportSection, Store, Strike, Trial, Witness};
use domain::event::EndReason;
use domain::lock_request::LockKind;
use domain::outcome::{Summary, TickNote, TickOutcome, TickResult};
use serde::{Deserialize, Serialize};

pub(crate) use self::assemble::why_blocked;
pub(crate) use self::causes::CauseEvidence;
pub use self::causes::FailureCause;
pub use self::early::EarlyJobs;
use self::findings::JudgedRun;
use crate::history::History;
use crate::wording::{capitalised, count_with_noun, seconds};
use crate::{check, version};

const OUTDATED_REMARK: &str = "This result is outdated, because the fault is injected differently now.";
const IDLE_MACHINE_HINT: &str = "Test on a machine that is otherwise idle.";

/// What happened to a tick, or why nothing was measured. The worst come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum FindingKind {
    Stopped,
    Twice,
    Lost,
    Skipped,
    Gap,
    /// A replica never came back.
    Gone,
    Overlap,
    Late,
    Once,
    Inconclusive,
    #[strum(serialize = "not applicable")]
    NotApplicable,
}

impl FindingKind {
    /// The kinds that say that a payment is missing.
    pub(crate) const MISSES: [FindingKind; 3] = [FindingKind::Lost, FindingKind::Skipped, FindingKind::Gap];

    pub fn is_good(self) -> bool {
        self.outcome().is_some_and(TickOutcome::is_good)
    }

    /// `None` if the kind says that nothing was measured.
    pub fn outcome(self) -> Option<TickOutcome> {
        Some(match self {
            FindingKind::Stopped => TickOutcome::Stopped,
            FindingKind::Twice => TickOutcome::Twice,
            FindingKind::Lost | FindingKind::Skipped | FindingKind::Gap => TickOutcome::Never,
            FindingKind::Gone => TickOutcome::Gone,
            FindingKind::Overlap => TickOutcome::Overlap,
            FindingKind::Late => TickOutcome::Late,
            FindingKind::Once => TickOutcome::Once,
            FindingKind::Inconclusive | FindingKind::NotApplicable => return None,
        })
    }

    fn worst(kinds: &BTreeSet<FindingKind>) -> TickOutcome {
        kinds.iter().filter_map(|kind| kind.outcome()).max().unwrap_or(TickOutcome::Once)
    }

    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// What a run comes to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppRunResult {
    Passed(TickOutcome),
    Failed(TickOutcome),
    Inconclusive,
    NotApplicable,
}

/// The result of one strike of a fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StrikeResult {
    /// `None` if the log names no strike, as in a run without a fault.
    pub strike: Option<Strike>,
    pub replica: Option<String>,
    pub tick_ms: Option<i64>,
    pub outcome: TickOutcome,
    /// What happened to any tick until the next strike.
    #[serde(rename = "words")]
    pub kinds: BTreeSet<FindingKind>,
    pub is_good: bool,
    /// The outcome without the ticks that were only held up behind the struck one. A nightly job has no such ticks.
    pub nightly: Option<TickOutcome>,
    /// `None` in a baseline, and in a run of the first rules.
    pub witness: Option<Witness>,
}

impl StrikeResult {
    pub fn nightly_outcome(&self) -> TickOutcome {
        self.nightly.unwrap_or(self.outcome)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct AppVerdict {
    /// The result with its counts and notes. `None` if the run was inconclusive or not applicable.
    pub outcome: Option<Summary>,
    pub strikes: Vec<StrikeResult>,
    /// How many further strikes were left out.
    pub untried: u32,
    /// The tick that decided the outcome.
    pub worst_tick: Option<i64>,
    /// The result of each tick that was judged, or of each of its items.
    pub ticks: Vec<TickResult>,
    /// How many ticks no replica began.
    pub skipped: usize,
    #[serde(rename = "words")]
    pub kinds: BTreeSet<FindingKind>,
    /// Says what happened, in one sentence for each kind of finding.
    pub sentences: Vec<String>,
    /// What else the author should know, such as a process that exited.
    pub remarks: Vec<String>,
    /// How many repeats the bank refused because of their idempotency key.
    pub refused: usize,
    pub sends_idempotency_key: bool,
    /// Whether the time of a job's call had to decide its tick.
    pub is_by_arrival: bool,
    /// Whether the job pays by rows of the lab's table.
    pub pays_by_rows: bool,
    /// Whether a tick was paid twice before the fault struck.
    pub repeated_during_start: bool,
    /// The replicas that were not up when the run ended.
    pub never_back: Vec<String>,
    /// The longest delay of a timer under `late-timer`.
    pub timer_late_ms: Option<i64>,
    /// The longest delay of a tick that was paid once, if it is worth a mention.
    pub delay_ms: Option<i64>,
    /// Whether the machine's load may have had a part in the result.
    pub is_under_load: bool,
    pub uses_shedlock: bool,
    pub causes: BTreeSet<FailureCause>,
    /// The cause to remove first. `None` if the log does not explain the worst harm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub first_cause: Option<FailureCause>,
    /// The kind of lock that the jobs took, if the log shows just one.
    #[serde(skip)]
    pub lock: Option<LockKind>,
    /// A wrong release that has done no harm in this run.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub wrong_release: Option<String>,
    /// The one of the `sentences` that says what the log shows of the first cause, or else what it shows around
    /// the harm.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub evidence: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub early: Option<EarlyJobs>,
    #[serde(skip)]
    pub workload: Workload,
    /// Whether the job pays items, but nobody can tell which of them a tick must have.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub has_unknown_items: bool,
    /// Whether the run shows harm, but may have missed other harm, as when a strike lacks its witness.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_partly_tried: bool,
    /// The evidence that the lock works only because the test's process ids differ.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub owner_is_process_id: Option<String>,
}

/// What a job pays.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Workload {
    /// One payment for each tick.
    #[default]
    Ticks,
    /// Several items for each tick.
    Items,
    /// The items that the lab adds, without any ticks.
    Enqueued,
}

impl Workload {
    fn of(history: &History) -> Workload {
        match (history.profile.is_poller, history.names_items()) {
            (true, _) => Workload::Enqueued,
            (false, true) => Workload::Items,
            (false, false) => Workload::Ticks,
        }
    }
}

impl AppVerdict {
    pub fn inconclusive(reason: impl Into<String>) -> AppVerdict {
        AppVerdict::default().with_finding(FindingKind::Inconclusive, reason.into())
    }

    /// Returns the verdict of a fault that this set-up cannot have.
    pub fn not_applicable(trial: Trial, profile: &Profile, replicas: usize) -> Option<AppVerdict> {
        let store = profile.store;
        let needs_lab_store = matches!(trial, Trial::Failover | Trial::RequestFails | Trial::RequestStalls);
        let needs_store = matches!(
            trial,
            Trial::Cut
                | Trial::StoreRestart
                | Trial::StoreEmptied
                | Trial::SlowStart
                | Trial::Race
                | Trial::ConnectionReset
        );
        let reason = match trial {
            _ if (needs_store || needs_lab_store) && store.is_empty() => "The application has no store.",
            _ if needs_lab_store && store.lab_managed().is_empty() => "This fault needs the lab's Postgres or Redis.",
            Trial::StoreEmptied if store.lab_managed().is_empty() => "This fault needs the lab's Redis.",
            Trial::StoreEmptied if !store.contains(Store::Redis) => "Postgres keeps its data in a restart.",
            Trial::LateTimer if profile.is_poller => "A poller has no tick for which it could be late.",
            Trial::SlowStart | Trial::LateTimer | Trial::Race if replicas < 2 => "This fault needs a second replica.",
            Trial::LateTimer | Trial::Race if !profile.is_aligned => "This fault needs a job that follows the clock.",
            _ => return None,
        };
        Some(AppVerdict::default().with_finding(FindingKind::NotApplicable, reason.to_owned()))
    }

    pub fn of(history: &History) -> AppVerdict {
        let flaw = check::flaw(history);
        let early = if flaw.is_none() { EarlyJobs::of(history) } else { None };
        let mut remarks = remarks(history, flaw.is_some());
        let verdict = match flaw {
            Some(flaw) => AppVerdict::inconclusive(flaw),
            None => AppVerdict::of_valid_set_up(history),
        };

        if verdict.may_come_from_shared_owner() {
            remarks.extend(history.problem_text(AppProblem::OwnerIsHostName));
        }
        let owner_is_process_id = history.problem_text(AppProblem::OwnerIsProcessId).filter(|_| verdict.is_measured());
        AppVerdict { remarks, early, owner_is_process_id, workload: Workload::of(history), ..verdict }
    }

    /// Whether two jobs have run at once, for no cause that is independent of the lock's owner.
    fn may_come_from_shared_owner(&self) -> bool {
        let fits = |cause| matches!(cause, FailureCause::FreedOthersLock | FailureCause::IgnoredRefusal);
        (self.has(FindingKind::Twice) || self.has(FindingKind::Overlap)) && self.first_cause.is_none_or(fits)
    }

    fn of_valid_set_up(history: &History) -> AppVerdict {
        if let Some(refusals) = check::always_refused(history) {
            return assemble::never_granted(history, &refusals);
        }
        let run = history.judging_began_ms().map(|judging_began_ms| JudgedRun::new(history, judging_began_ms));
        match (run, &history.lab_problem) {
            (Some(run), Some(reason)) => assemble::broken_off(&run, reason),
            (None, Some(reason)) => AppVerdict::inconclusive(reason),
            (Some(run), None) if history.ended == Some(EndReason::Done) => match check::period_under_load(history) {
                Some(reason) => AppVerdict {
                    is_under_load: true,
                    ..AppVerdict::inconclusive(format!("{reason} {IDLE_MACHINE_HINT}"))
                },
                None => assemble::verdict(&run),
            },
            (_, None) => AppVerdict::inconclusive("The run was broken off."),
        }
    }

    fn with_finding(mut self, kind: FindingKind, sentence: String) -> AppVerdict {
        self.kinds.insert(kind);
        self.sentences.push(sentence);
        self
    }

    pub fn has(&self, kind: FindingKind) -> bool {
        self.kinds.contains(&kind)
    }

    pub fn result(&self) -> AppRunResult {
        let worst = FindingKind::worst(&self.kinds);
        if self.has(FindingKind::NotApplicable) {
            AppRunResult::NotApplicable
        } else if self.has(FindingKind::Inconclusive) {
            AppRunResult::Inconclusive
        } else if worst.is_good() {
            AppRunResult::Passed(worst)
        } else {
            AppRunResult::Failed(worst)
        }
    }

    pub fn is_measured(&self) -> bool {
        matches!(self.result(), AppRunResult::Passed(_) | AppRunResult::Failed(_))
    }

    /// Whether each tick had exactly one effect, and nothing else went wrong. This is what `--require` asks for.
    pub fn is_good(&self) -> bool {
        matches!(self.result(), AppRunResult::Passed(_))
    }

    /// Where a report lists this result of `trial`.
    pub fn section(&self, trial: Trial) -> ReportSection {
        match self.result() {
            AppRunResult::Inconclusive | AppRunResult::NotApplicable => ReportSection::NotTried,
            AppRunResult::Failed(TickOutcome::Stopped) => ReportSection::Lasting,
            _ if self.causes.contains(&FailureCause::EndlessRepeats) => ReportSection::Lasting,
            _ if self.has(FindingKind::Gone) => ReportSection::Lasting,
            _ => trial.section(),
        }
    }

    /// The verdict with the [nightly](StrikeResult::nightly) outcomes, for a page that compares it with a night of the
    /// lesson.
    pub fn nightly(mut self) -> AppVerdict {
        for strike_result in &mut self.strikes {
            strike_result.outcome = strike_result.nightly_outcome();
        }
        if let (Some(summary), Some(worst)) =
            (&mut self.outcome, self.strikes.iter().map(|strike_result| strike_result.outcome).max())
        {
            summary.outcome = worst;
        }
        self
    }

    /// How many strikes had the run's outcome, and how many there were.
    pub fn strike_count(&self) -> (usize, usize) {
        let outcome = self.outcome.as_ref().map(|summary| summary.outcome);
        (self.strikes.iter().filter(|strike_result| Some(strike_result.outcome) == outcome).count(), self.strikes.len())
    }

    /// What stands beside the outcome. Skipped ticks have their count, if the job follows the clock.
    pub fn details(&self) -> Vec<String> {
        let Some(mut summary) = self.outcome.clone() else { return Vec::new() };
        let mut details = Vec::from_iter(match self.strike_count() {
            (_, ..=1) => None,
            (2, 2) => Some("both strikes".to_owned()),
            (count, all) if count == all => Some(format!("all {all} strikes")),
            (count, all) => Some(format!("{count} of {all} strikes")),
        });
        let is_counted = self.skipped > 0 && summary.notes.remove(&TickNote::TicksSkipped);
        if summary.outcome == TickOutcome::Overlap {
            summary.notes.remove(&TickNote::TicksOverlap);
        }
        if details.is_empty() {
            details.extend(summary.details());
        } else {
            details.extend(summary.notes.iter().map(|note| note.title().to_owned()));
        }
        details.extend(is_counted.then(|| format!("{} skipped", count_with_noun(self.skipped, "tick"))));
        details.extend(self.circumstances());
        details
    }

    /// The details that limit what a result is worth.
    pub fn circumstances(&self) -> Vec<String> {
        let mut details =
            Vec::from_iter(self.delay_ms.map(|delay_ms| format!("delayed by up to {}", seconds(delay_ms))));
        details.extend(self.is_under_load.then(|| "under load".to_owned()));
        details.extend(self.timer_late_ms.map(|late_ms| format!("timer {} late", seconds(late_ms))));
        details.extend(self.repeated_during_start.then(|| "a repeat during the start".to_owned()));
        details.extend(self.owner_is_process_id.as_ref().map(|_| "but the lock's owner is the process id".to_owned()));
        details.extend(self.never_back.iter().map(|name| format!("{name} never came back")));
        details.extend(
            (self.untried > 0).then(|| format!("{} left out", count_with_noun(self.untried as usize, "strike"))),
        );
        details
    }

    /// The sentences that say what happened, one for each kind of finding. The other sentences explain them.
    pub fn findings(&self) -> &[String] {
        &self.sentences[..self.kinds.len().min(self.sentences.len())]
    }

    /// The result for people, as in "paid late (both ran, 2 ticks skipped)".
    pub fn label(&self) -> String {
        match (&self.outcome, self.details().as_slice()) {
            (None, _) => self.summary(),
            (Some(summary), []) => summary.outcome.to_string(),
            (Some(summary), details) => format!("{} ({})", summary.outcome, details.join(", ")),
        }
    }

    /// The kinds of findings as JSON has them, as in "twice, lost" or "once, a repeat was refused".
    pub fn summary(&self) -> String {
        let refused = (self.refused > 0).then_some("a repeat was refused");
        self.kinds.iter().map(|kind| kind.name()).chain(refused).collect::<Vec<_>>().join(", ")
    }
}

/// The first problem of each kind, and the strikes that were left out. Omits what a flaw or a warning already tells.
fn remarks(history: &History, has_flaw: bool) -> Vec<String> {
    let is_reported_elsewhere = |app_problem: AppProblem| match app_problem {
        AppProblem::OutsideConnection | AppProblem::SharesSomething => true,
        AppProblem::OwnerIsProcessId | AppProblem::OwnerIsHostName => true,
        AppProblem::EnqueueFailed => has_flaw,
        AppProblem::Exited | AppProblem::NotStarted => {
            (has_flaw && history.judging_began_ms().is_none()) || check::always_refused(history).is_some()
        }
        AppProblem::KeyReused => has_flaw && history.judging_began_ms().is_some(),
        _ => app_problem.invalidates_run(),
    };
    let mut kinds = BTreeSet::new();
    let app_problems = history
        .app_problems
        .iter()
        .filter(|(app_problem, _)| !is_reported_elsewhere(*app_problem) && kinds.insert(*app_problem));
    let untried = history
        .untried
        .iter()
        .map(|&(strikes, reason)| capitalised(&format!("{}.", Note::Untried { strikes, why: reason })));
    let outdated =
        (history.rules < version::of_fault(history.trial, &history.profile)).then(|| OUTDATED_REMARK.to_owned());
    app_problems.map(|(_, text)| text.clone()).chain(untried).chain(outdated).collect()
}
