//! Decides which findings count, and divides them among the strikes. A strike is blamed for all that happens until the
//! next one, and has the outcome of its worst finding.
//!
//! ```text
//! 20  strike 1 kills A, which has paid
//! 30  nobody runs, as A's lock still stands     skipped: strike 1 is "never paid"
//! 50  strike 2 pauses B
//! 60  nobody runs, and A waits 4 s for a core   skipped under load, which alone would prove nothing
//! ```

use std::collections::BTreeSet;

use domain::application::{AppPhase, Strike, Trial};
use domain::event::Fault;
use domain::outcome::TickOutcome;

use super::findings::{JudgedRun, TickFinding};
use super::{FindingKind, StrikeResult};
use crate::history::LoggedStrike;
use crate::load;

pub(super) struct StrikeBlame<'a> {
    run: &'a JudgedRun<'a>,
    /// The findings that count, the worst first.
    pub findings: Vec<TickFinding>,
    /// The findings that the baseline, in which no request is disturbed, has too. They do not count.
    pub also_in_baseline: Vec<TickFinding>,
    /// The findings that load can explain, and that would make the outcome worse.
    pub explained_by_load: Vec<TickFinding>,
    /// Tells of the load at the worst finding that had any.
    pub load: Option<String>,
    /// A tick that nobody ran, because the lab had stopped all replicas for a race. It proves neither harm nor a pass.
    pub dropped_in_race_ms: Option<i64>,
}

impl<'a> StrikeBlame<'a> {
    pub fn new(run: &'a JudgedRun<'a>) -> StrikeBlame<'a> {
        let mut blame = StrikeBlame {
            run,
            findings: Vec::new(),
            also_in_baseline: Vec::new(),
            explained_by_load: Vec::new(),
            load: None,
            dropped_in_race_ms: None,
        };
        let all_findings = run.findings();
        let mut seen_in_baseline = Vec::new();
        for finding in &all_findings {
            // An undisturbed tick excuses nothing: what goes wrong there goes wrong without any fault.
            if let Some(Strike::BaselineRun { phase }) = blame.kind_of_strike(finding)
                && *phase != AppPhase::Tick
                && !matches!(finding.kind, FindingKind::Stopped | FindingKind::Gone)
            {
                seen_in_baseline.push((*phase, finding.kind));
            }
        }
        for finding in all_findings {
            match blame.kind_of_strike(&finding) {
                // To delay the retry, the lab holds the doomed job, perhaps for longer than its lock lasts.
                Some(Strike::LateRetry) if finding.kind == FindingKind::Overlap => {}
                // A scheduler may drop a tick for which every timer is late. Such a race has no witness.
                _ if finding.kind == FindingKind::Skipped && blame.were_stopped_for_race(finding.tick_ms) => {
                    blame.dropped_in_race_ms = Some(finding.tick_ms);
                }
                Some(Strike::BaselineRun { phase } | Strike::Request { phase, .. })
                    if seen_in_baseline.contains(&(*phase, finding.kind)) =>
                {
                    blame.also_in_baseline.push(finding);
                }
                _ => blame.findings.push(finding),
            }
        }
        blame.set_aside_findings_explained_by_load();
        blame
    }

    fn were_stopped_for_race(&self, tick_ms: i64) -> bool {
        let history = self.run.history;
        let mut pauses = history.faults.values().filter(|fault| matches!(fault.what, Fault::Pause { .. }));
        history.trial == Trial::Race
            && self.run.jobs.iter().all(|job| job.tick_ms != tick_ms)
            && pauses.any(|fault| fault.overlaps(tick_ms, tick_ms))
    }

    /// Moves to `explained_by_load` the findings that are worse than the worst one which load cannot explain.
    fn set_aside_findings_explained_by_load(&mut self) {
        let mut proven_kinds = BTreeSet::new();
        for finding in &self.findings {
            let load = self.load_explanation(finding);
            if load.is_none() || finding.kind == FindingKind::Twice {
                proven_kinds.insert(finding.kind);
            }
            if self.load.is_none() {
                self.load = load;
            }
        }
        let worst_proven = FindingKind::worst(&proven_kinds);
        self.explained_by_load =
            self.findings.extract_if(.., |finding| finding.kind.outcome() > Some(worst_proven)).collect();
    }

    fn load_explanation(&self, finding: &TickFinding) -> Option<String> {
        let history = self.run.history;
        let period_ms = history.profile.period_ms();
        let tick_ms = finding.tick_ms;
        let is_held = |strike: &LoggedStrike| strike.tick_ms == tick_ms && strike.kind.holds_job();
        let due_ms = match finding.kind {
            FindingKind::Twice => return load::starvation(history, tick_ms, finding.at_ms),
            FindingKind::Gone => return load::slow_restart(history, history.strikes.last()?.at_ms, finding.at_ms),
            // The lab itself has broken this job off, or delayed it.
            FindingKind::Lost | FindingKind::Late if history.strikes.iter().any(is_held) => return None,
            FindingKind::Skipped if history.names_items() && history.strikes.iter().any(is_held) => return None,
            FindingKind::Lost | FindingKind::Late | FindingKind::Skipped => tick_ms,
            FindingKind::Gap => tick_ms + period_ms,
            // Load explains a stop only if it has lasted to the end.
            FindingKind::Stopped => finding.at_ms - period_ms,
            FindingKind::Overlap | FindingKind::Once | FindingKind::Inconclusive | FindingKind::NotApplicable => {
                return None;
            }
        };
        load::slow_restart(history, due_ms, due_ms + period_ms)
            .or_else(|| load::starvation(history, due_ms, due_ms + period_ms / 2))
    }

    pub fn strike_of(&self, finding: &TickFinding) -> Option<&'a LoggedStrike> {
        let strikes = &self.run.history.strikes;
        strikes.get(strike_index_at(strikes, finding.at_ms))
    }

    fn kind_of_strike(&self, finding: &TickFinding) -> Option<&'a Strike> {
        self.strike_of(finding).map(|strike| &strike.kind)
    }

    /// The result of each strike. A log that names none is judged as a whole. A baseline, and a strike that was tried
    /// again, are listed only if something came of them.
    pub fn strikes(&self) -> Vec<StrikeResult> {
        let strikes = &self.run.history.strikes;
        let mut results = Vec::new();
        for index in 0..strikes.len().max(1) {
            let result = self.result_of_strike(index);
            let is_baseline = matches!(result.strike, Some(Strike::BaselineRun { .. }));
            let is_replaced = strikes.get(index).is_some_and(|strike| strike.is_tried_again);
            if result.outcome != TickOutcome::Once || !(is_baseline || is_replaced) {
                results.push(result);
            }
        }
        results
    }

    fn result_of_strike(&self, index: usize) -> StrikeResult {
        let history = self.run.history;
        let strike = history.strikes.get(index);
        let tick_ms = strike.map_or(self.run.first_tick_ms, |strike| self.struck_tick_ms(strike));
        let mut kinds = BTreeSet::new();
        let mut nightly_kinds = BTreeSet::new();
        for finding in self.findings.iter().filter(|finding| strike_index_at(&history.strikes, finding.at_ms) == index)
        {
            kinds.insert(finding.kind);
            let is_nightly = match finding.kind {
                FindingKind::Skipped | FindingKind::Late => {
                    !history.trial.strikes_one_tick() || Some(finding.tick_ms) == tick_ms
                }
                FindingKind::Overlap => false,
                _ => true,
            };
            if is_nightly {
                nightly_kinds.insert(finding.kind);
            }
        }
        if kinds.is_empty() {
            kinds.insert(FindingKind::Once);
        }
        let outcome = FindingKind::worst(&kinds);
        StrikeResult {
            strike: strike.map(|strike| strike.kind.clone()),
            replica: strike.and_then(|strike| strike.replica.clone()),
            tick_ms,
            outcome,
            kinds,
            is_good: outcome.is_good(),
            nightly: Some(FindingKind::worst(&nightly_kinds)),
            witness: strike.and_then(|strike| strike.witness),
        }
    }

    /// Without alignment, the strike has only estimated its tick.
    fn struck_tick_ms(&self, strike: &LoggedStrike) -> Option<i64> {
        if self.run.history.profile.is_aligned {
            return Some(strike.tick_ms);
        }
        self.run.results.iter().map(|result| result.slot.fire_ms).find(|tick_ms| *tick_ms >= strike.since_ms())
    }
}

/// The index of the newest strike at `at_ms`, or 0 before the first.
fn strike_index_at(strikes: &[LoggedStrike], at_ms: i64) -> usize {
    strikes.iter().rposition(|strike| strike.since_ms() <= at_ms).unwrap_or(0)
}
