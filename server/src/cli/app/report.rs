//! The result of `aegis app test`, as JSON and as test cases for JUnit. `text` and `html` write it for people.

pub(super) mod html;
mod text;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use domain::application::{ReportSection, Trial};
use domain::event::Event;
use scheduler_rules::advice::{self, AppAdvice};
use scheduler_rules::outside_lock::{self, OutsideLock};
use scheduler_rules::requirement::{Conclusion, Requirement, Standing};
use scheduler_rules::verdict::AppVerdict;
use scheduler_rules::version::RULES;
use serde_json::{Value, json};
use testers::application::Application;

use crate::cli::command::{EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK, EXIT_USAGE};
use crate::cli::junit::{self, JunitCase};
use crate::cli::tester;

pub(super) struct AppReport<'a> {
    pub application: &'a Application,
    pub verdicts: BTreeMap<Trial, AppVerdict>,
    /// What is wrong with the set-up, if that has spoiled every run.
    pub flaw: Option<String>,
    /// What makes the results doubtful, such as a store that gets no faults.
    pub warnings: Vec<String>,
    pub outside_lock: OutsideLock,
    /// The faults that had no result yet when the user stopped the test.
    pub interrupted_trials: BTreeSet<Trial>,
    pub has_unsaved_run: bool,
    pub requirement: Requirement<'a>,
    /// A link to each run, or its file.
    pub runs: BTreeMap<Trial, String>,
    /// The logs whose timelines `--html` shows.
    pub logs: BTreeMap<Trial, Vec<Arc<Event>>>,
    pub how_to_open: String,
    pub lab_url: String,
}

impl<'a> AppReport<'a> {
    pub fn new(application: &'a Application) -> AppReport<'a> {
        AppReport {
            application,
            verdicts: BTreeMap::new(),
            flaw: None,
            warnings: Vec::new(),
            outside_lock: OutsideLock::default(),
            interrupted_trials: BTreeSet::new(),
            has_unsaved_run: false,
            requirement: Requirement::new(application.profile.promise, &[]),
            runs: BTreeMap::new(),
            logs: BTreeMap::new(),
            how_to_open: String::new(),
            lab_url: String::new(),
        }
    }

    fn conclusion(&self) -> Conclusion {
        if self.flaw.is_some() {
            let text = "INCONCLUSIVE: Nothing was measured, because the set-up has a flaw.".to_owned();
            return Conclusion { standing: Standing::Inconclusive, text };
        }

        self.outside_lock.apply_to(self.requirement.conclusion(&self.verdicts))
    }

    fn advice(&self) -> AppAdvice {
        let Application { profile, replicas, .. } = self.application;
        AppAdvice::of(&self.verdicts, profile, *replicas, self.requirement, &self.lab_url)
    }

    fn finished_verdicts(&self, section: ReportSection) -> impl Iterator<Item = (Trial, &AppVerdict)> {
        let finished = self.verdicts.iter().filter(|(trial, _)| !self.interrupted_trials.contains(trial));
        let verdicts = finished.map(|(trial, verdict)| (*trial, verdict));
        verdicts.filter(move |(trial, verdict)| self.requirement.section(*trial, Some(verdict)) == section)
    }

    fn warning_lines(&self) -> impl Iterator<Item = String> {
        self.warnings.iter().map(|warning| format!("WARNING  {warning}"))
    }

    fn run_line(&self, trial: Trial) -> Option<String> {
        self.runs.get(&trial).map(|run| format!("Run: {run}"))
    }
}

impl tester::TestReport for AppReport<'_> {
    fn text(&self) -> String {
        text::of(self)
    }

    fn json(&self) -> Value {
        let faults = self.verdicts.iter().map(|(trial, verdict)| {
            json!({
                "fault": trial,
                "verdict": verdict.summary(),
                "outcome": verdict.outcome.as_ref().map(|summary| summary.outcome),
                "notes": verdict.outcome.iter().flat_map(|summary| &summary.notes).collect::<Vec<_>>(),
                "section": self.requirement.section(*trial, Some(verdict)),
                "delay_ms": verdict.delay_ms,
                "under_load": verdict.is_under_load,
                "words": verdict.kinds,
                "strikes": verdict.strikes,
                "strikes_left_out": verdict.untried,
                "skipped_ticks": verdict.skipped,
                "timer_late_ms": verdict.timer_late_ms,
                "never_came_back": verdict.never_back,
                "repeated_during_start": verdict.repeated_during_start,
                "causes": verdict.causes,
                "refused_repeats": verdict.refused,
                "sentences": verdict.sentences,
                "remarks": verdict.remarks,
                "unknown_items": verdict.has_unknown_items,
                "owner_is_process_id": verdict.owner_is_process_id.is_some(),
                "misses_requirement": self.requirement.standing(*trial, verdict) == Standing::Failed,
                "run": self.runs.get(trial),
            })
        });
        json!({
            "application": self.application.name,
            "settings": self.application.profile,
            "replicas": self.application.replicas,
            "rules": RULES,
            "conclusion": self.conclusion().text,
            "flaw": self.flaw,
            "warnings": self.warnings,
            "faults": faults.collect::<Value>(),
            "advice": self.advice().sentences(),
        })
    }

    /// A bad result that does not count is reported as skipped, so that it neither fails the build nor looks like a
    /// pass.
    fn cases(&self) -> Vec<JunitCase> {
        let class = format!("app/{}", self.application.name);
        if let Some(flaw) = &self.flaw {
            let lines = flaw.lines().map(str::to_owned).chain(self.warning_lines()).collect();
            return vec![JunitCase { class, name: "set-up".to_owned(), verdict: junit::JunitStatus::Error, lines }];
        }
        let case = |(trial, verdict): (&Trial, &AppVerdict)| {
            let headline = format!("{}: {}", verdict.label(), verdict.sentences.join(" "));
            let remarks = verdict
                .owner_is_process_id
                .iter()
                .chain(&verdict.remarks)
                .cloned()
                .chain(verdict.early.map(|early| early.to_string()))
                .chain(self.warning_lines());
            JunitCase {
                class: class.clone(),
                name: trial.name().to_owned(),
                verdict: match self.requirement.standing(*trial, verdict) {
                    Standing::Failed => junit::JunitStatus::Failure,
                    Standing::Inconclusive => junit::JunitStatus::Error,
                    Standing::Passed => junit::JunitStatus::Passed,
                    Standing::NotCounted => junit::JunitStatus::Skipped,
                },
                lines: [headline]
                    .into_iter()
                    .chain(remarks)
                    .chain(advice::remedy(verdict, &self.lab_url))
                    .chain(self.run_line(*trial))
                    .collect(),
            }
        };
        let mut cases: Vec<JunitCase> = self.verdicts.iter().map(case).collect();
        if self.outside_lock.is_shown() {
            let lines = [outside_lock::CONCLUSION.to_owned()].into_iter().chain(self.warning_lines()).collect();
            cases.push(JunitCase { class, name: "set-up".to_owned(), verdict: junit::JunitStatus::Error, lines });
        }
        cases
    }

    /// A failed requirement goes first, because a build that tolerates an inconclusive run must not pass with it.
    fn exit_code(&self) -> u8 {
        match self.conclusion().standing {
            Standing::Failed => EXIT_MISMATCH,
            _ if self.has_unsaved_run => EXIT_INCONCLUSIVE,
            _ if self.flaw.is_some() => EXIT_USAGE,
            Standing::Inconclusive => EXIT_INCONCLUSIVE,
            Standing::Passed | Standing::NotCounted => EXIT_OK,
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use domain::outcome::Summary;
    use scheduler_rules::verdict::FindingKind;

    use super::*;
    use crate::cli::tester::TestReport as _;

    fn shell() -> Application {
        crate::cli::app::file::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../gallery/schedulers/shell"), 2)
            .unwrap()
    }

    fn report<'a>(application: &'a Application, kinds: &[(Trial, FindingKind)]) -> AppReport<'a> {
        let verdict = |kind: FindingKind| AppVerdict {
            kinds: [kind].into(),
            outcome: kind.outcome().map(|outcome| Summary::single(outcome, BTreeSet::new())),
            sentences: vec![format!("It was {}.", kind.name())],
            ..AppVerdict::default()
        };
        let verdicts = kinds.iter().map(|(trial, kind)| (*trial, verdict(*kind)));
        let runs = kinds.iter().map(|(trial, _)| (*trial, format!("runs/{}.json", trial.name())));
        AppReport { verdicts: verdicts.collect(), runs: runs.collect(), ..AppReport::new(application) }
    }

    #[test]
    fn a_failure_is_not_hidden_by_an_inconclusive_or_unsaved_run() {
        let shell = shell();
        let mut report = report(&shell, &[(Trial::Pause, FindingKind::Twice), (Trial::Cut, FindingKind::Inconclusive)]);
        assert_eq!(report.exit_code(), EXIT_INCONCLUSIVE);
        report.requirement = Requirement::Faults(&[Trial::Pause]);
        assert_eq!(report.exit_code(), EXIT_MISMATCH);
        report.has_unsaved_run = true;
        assert_eq!(report.exit_code(), EXIT_MISMATCH);
    }

    #[test]
    fn the_report_lists_the_verdict_then_a_stopped_schedule_then_untried_faults() {
        let rows = [
            (Trial::ConnectionReset, FindingKind::Stopped),
            (Trial::Race, FindingKind::Once),
            (Trial::BankError, FindingKind::Lost),
            (Trial::Failover, FindingKind::Twice),
            (Trial::Healthy, FindingKind::Inconclusive),
        ];
        let text = report(&shell(), &rows).text();
        assert!(text.starts_with("FAILED: The harm did not end under connection-reset."), "{text}");

        let (_, text) = text.split_at(text.find(ReportSection::Lasting.title()).unwrap());
        let sections = ReportSection::ALL.into_iter().filter(|section| *section != ReportSection::LostWrites);
        let parts = sections.zip(rows).flat_map(|(section, (trial, _))| [section.title(), trial.name()]);
        assert!(parts.map(|part| text.find(part).unwrap()).is_sorted(), "{text}");
    }

    #[test]
    fn a_report_without_a_failure_fits_on_one_screen() {
        let kind = |trial: Trial| if trial.strikes_one_tick() { FindingKind::Late } else { FindingKind::Once };
        let text = report(&shell(), &Trial::ALL.map(|trial| (trial, kind(trial)))).text();
        let screen_lines: usize = text.lines().map(|line| line.len().div_ceil(80).max(1)).sum();
        assert!(text.starts_with("PASSED: The job survived all 17 runs.") && screen_lines <= 24, "{text}");
    }

    #[test]
    fn a_report_without_a_failure_names_a_run_that_exists() {
        let text = report(&shell(), &[Trial::Race, Trial::Cut].map(|trial| (trial, FindingKind::Once))).text();
        let line = text.lines().find(|line| line.starts_with("Run of cut "));
        assert!(line.is_some_and(|line| line.ends_with(": runs/cut.json")), "{text}");
    }

    #[test]
    fn unexplained_harm_has_its_requests_quoted_once() {
        let shell = shell();
        let mut report =
            report(&shell, &[Trial::Pause, Trial::Cut, Trial::Race].map(|trial| (trial, FindingKind::Twice)));
        for (trial, verdict) in &mut report.verdicts {
            verdict.evidence = Some(format!("These were the requests under {}.", trial.name()));
            verdict.sentences.extend(verdict.evidence.clone());
        }

        let text = report.text();
        for part in ["These were the requests", "The log does not show why"] {
            assert_eq!(text.matches(part).count(), 1, "{part} in {text}");
        }
        assert_eq!(text.matches("It was twice.").count(), 3, "each fault states its own finding: {text}");
    }
}
