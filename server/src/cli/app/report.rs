//! Renders the result of `aegis app test` as text, as JSON and as test cases for JUnit.

use std::collections::{BTreeMap, BTreeSet};

use domain::application::{ReportSection, Trial};
use engine::output;
use scheduler_rules::advice::{self, AppAdvice};
use scheduler_rules::verdict::{AppRunResult, AppVerdict};
use scheduler_rules::version::RULES;
use serde_json::{Value, json};
use testers::application::Application;

use crate::application::describe;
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
    /// The faults that had no result yet when the user stopped the test.
    pub interrupted_trials: BTreeSet<Trial>,
    pub has_unsaved_run: bool,
    pub required: &'a [Trial],
    /// A link to each run, or its file.
    pub runs: BTreeMap<Trial, String>,
    pub how_to_open: &'static str,
    pub lab_url: String,
}

impl<'a> AppReport<'a> {
    pub fn new(application: &'a Application) -> AppReport<'a> {
        AppReport {
            application,
            verdicts: BTreeMap::new(),
            flaw: None,
            warnings: Vec::new(),
            interrupted_trials: BTreeSet::new(),
            has_unsaved_run: false,
            required: &[],
            runs: BTreeMap::new(),
            how_to_open: "",
            lab_url: String::new(),
        }
    }

    fn advice(&self) -> AppAdvice {
        AppAdvice::of(&self.verdicts, &self.application.profile, self.application.replicas, &self.lab_url)
    }

    fn finished_verdicts(&self, section: ReportSection) -> impl Iterator<Item = (&Trial, &AppVerdict)> {
        self.verdicts.iter().filter(move |(trial, verdict)| {
            !self.interrupted_trials.contains(trial) && verdict.section(**trial) == section
        })
    }

    fn table(&self, section: ReportSection) -> Option<String> {
        let mut rows = vec![["fault", "result", "title"].map(str::to_owned).to_vec()];
        for (trial, verdict) in self.finished_verdicts(section) {
            let required = if self.misses_requirement(*trial) { " (REQUIRED)" } else { "" };
            rows.push(vec![trial.name().to_owned(), verdict.label() + required, trial.title().to_owned()]);
        }
        (rows.len() > 1).then(|| format!("{}. {}\n\n{}", section.title(), section.detail(), output::table(&rows)))
    }

    /// Says which requirements fail, and what to require instead of faults that do not apply.
    fn missed_requirements(&self) -> Vec<String> {
        let missed = self.verdicts.iter().filter(|(trial, _)| self.misses_requirement(**trial));
        let mut lines: Vec<String> = missed
            .map(|(trial, verdict)| {
                format!("--require {} fails, because the result is: {}.\n", trial.name(), verdict.label())
            })
            .collect();
        let applicable = self.required.iter().filter(|trial| self.application.not_applicable(**trial).is_none());
        let names: Vec<&str> = applicable.map(|trial| trial.name()).collect();
        if (1..self.required.len()).contains(&names.len()) {
            lines.push(format!(
                "Require only the faults that apply to this application: --require {}\n",
                names.join(",")
            ));
        }
        lines
    }

    fn warning_lines(&self) -> impl Iterator<Item = String> {
        self.warnings.iter().map(|warning| format!("WARNING  {warning}"))
    }

    /// A required fault that does not apply was not tested, so it fails too.
    fn misses_requirement(&self, trial: Trial) -> bool {
        let is_bad =
            |verdict: &AppVerdict| matches!(verdict.result(), AppRunResult::Failed(_) | AppRunResult::NotApplicable);
        self.required.contains(&trial) && self.verdicts.get(&trial).is_some_and(is_bad)
    }

    fn run_line(&self, trial: Trial) -> Option<String> {
        self.runs.get(&trial).map(|run| format!("Run: {run}"))
    }

    /// Explains each result. A remark that several runs share is made once.
    fn details(&self) -> Vec<String> {
        let mut printed_remarks = BTreeSet::new();
        let mut lines = Vec::new();
        for (trial, verdict) in ReportSection::ALL.into_iter().flat_map(|section| self.finished_verdicts(section)) {
            lines.push(format!("{}: {}.", trial.name(), trial.detail()));
            lines.extend(verdict.sentences.iter().map(|sentence| format!("    {sentence}")));
            if verdict.first_cause.is_none() {
                lines.extend(advice::remedy(verdict, &self.lab_url).map(|link| format!("    {link}")));
            }
            let remarks = verdict.remarks.iter().filter(|remark| printed_remarks.insert(*remark)).cloned();
            lines.extend(remarks.chain(self.run_line(*trial)).map(|line| format!("    {line}")));
        }
        lines.push(String::new());
        lines
    }
}

impl tester::TestReport for AppReport<'_> {
    fn text(&self) -> String {
        let mut lines = vec![format!("{}: {}\n", self.application.name, describe(self.application))];
        if let Some(flaw) = &self.flaw {
            lines.extend(self.warning_lines());
            lines.push(format!("WRONG  {flaw}"));
            lines.extend(self.verdicts.keys().find_map(|trial| self.run_line(*trial)));
            lines.push(
                "\nNothing was measured. `aegis app check` on the same folder tries this again, without faults."
                    .to_owned(),
            );
            return lines.join("\n");
        }
        let advice = self.advice();
        lines.extend(advice.opening.into_iter().chain(self.warning_lines()).map(|paragraph| paragraph + "\n"));
        if !self.interrupted_trials.is_empty() {
            let names = Vec::from_iter(self.interrupted_trials.iter().map(|trial| trial.name())).join(",");
            lines.push(format!("The test was broken off. To run the rest: --faults {names}\n"));
        }
        lines.extend(self.missed_requirements());
        lines.extend(ReportSection::ALL.into_iter().filter_map(|section| self.table(section)));
        if !advice.notes.is_empty() {
            lines.push(advice.notes.join("\n") + "\n");
        }
        lines.extend(self.details());
        lines.extend((!self.runs.is_empty()).then(|| self.how_to_open.to_owned()));
        lines.join("\n")
    }

    fn json(&self) -> Value {
        let faults = self.verdicts.iter().map(|(trial, verdict)| {
            json!({
                "fault": trial,
                "verdict": verdict.summary(),
                "outcome": verdict.outcome.as_ref().map(|summary| summary.outcome),
                "notes": verdict.outcome.iter().flat_map(|summary| &summary.notes).collect::<Vec<_>>(),
                "section": verdict.section(*trial),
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
                "misses_requirement": self.misses_requirement(*trial),
                "run": self.runs.get(trial),
            })
        });
        json!({
            "application": self.application.name,
            "settings": self.application.profile,
            "replicas": self.application.replicas,
            "rules": RULES,
            "flaw": self.flaw,
            "warnings": self.warnings,
            "faults": faults.collect::<Value>(),
            "advice": self.advice().sentences(),
        })
    }

    /// A bad result that is not required is reported as skipped, so that it neither fails the build nor looks like a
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
                .remarks
                .iter()
                .cloned()
                .chain(verdict.early.map(|early| early.to_string()))
                .chain(self.warning_lines());
            JunitCase {
                class: class.clone(),
                name: trial.name().to_owned(),
                verdict: match verdict.result() {
                    _ if self.misses_requirement(*trial) => junit::JunitStatus::Failure,
                    AppRunResult::Inconclusive => junit::JunitStatus::Error,
                    AppRunResult::Passed(_) => junit::JunitStatus::Passed,
                    AppRunResult::Failed(_) | AppRunResult::NotApplicable => junit::JunitStatus::Skipped,
                },
                lines: [headline]
                    .into_iter()
                    .chain(remarks)
                    .chain(advice::remedy(verdict, &self.lab_url))
                    .chain(self.run_line(*trial))
                    .collect(),
            }
        };
        self.verdicts.iter().map(case).collect()
    }

    /// A failed requirement goes first, because a build that tolerates an inconclusive run must not pass with it.
    fn exit_code(&self) -> u8 {
        if self.flaw.is_none() && self.verdicts.keys().any(|trial| self.misses_requirement(*trial)) {
            EXIT_MISMATCH
        } else if self.has_unsaved_run {
            EXIT_INCONCLUSIVE
        } else if self.flaw.is_some() {
            EXIT_USAGE
        } else if self.verdicts.values().any(|verdict| verdict.result() == AppRunResult::Inconclusive) {
            EXIT_INCONCLUSIVE
        } else {
            EXIT_OK
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use scheduler_rules::verdict::FindingKind;

    use super::*;
    use crate::cli::tester::TestReport as _;

    fn shell() -> Application {
        crate::cli::app::file::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("../gallery/schedulers/shell"), 2)
            .unwrap()
    }

    fn report<'a>(application: &'a Application, kinds: &[(Trial, FindingKind)]) -> AppReport<'a> {
        let verdicts =
            kinds.iter().map(|(trial, kind)| (*trial, AppVerdict { kinds: [*kind].into(), ..AppVerdict::default() }));
        AppReport { verdicts: verdicts.collect(), ..AppReport::new(application) }
    }

    #[test]
    fn a_failed_requirement_is_not_hidden_by_an_inconclusive_or_unsaved_run() {
        let shell = shell();
        let mut report = report(&shell, &[(Trial::Race, FindingKind::Twice), (Trial::Cut, FindingKind::Inconclusive)]);
        assert_eq!(report.exit_code(), EXIT_INCONCLUSIVE);
        report.required = &[Trial::Race];
        assert_eq!(report.exit_code(), EXIT_MISMATCH);
        report.has_unsaved_run = true;
        assert_eq!(report.exit_code(), EXIT_MISMATCH);
    }

    #[test]
    fn the_report_lists_the_summary_then_a_stopped_schedule_then_untried_faults() {
        let rows = [
            (Trial::ConnectionReset, FindingKind::Stopped),
            (Trial::Race, FindingKind::Once),
            (Trial::BankError, FindingKind::Lost),
            (Trial::Failover, FindingKind::Twice),
            (Trial::Healthy, FindingKind::Inconclusive),
        ];
        let text = report(&shell(), &rows).text();
        let (answer, text) = text.split_at(text.find(ReportSection::Lasting.title()).unwrap());
        assert!(
            answer.contains("passed 1 of 4 runs: race.\n\nThe most important finding is under connection-reset"),
            "{answer}"
        );
        let parts =
            ReportSection::ALL.iter().zip(rows).flat_map(|(section, (trial, _))| [section.title(), trial.name()]);
        assert!(parts.map(|part| text.find(part).unwrap()).is_sorted(), "{text}");
    }
}
