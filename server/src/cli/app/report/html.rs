//! The report of `--html`. It is meant to be passed on, and the application's commands, output and requests can hold
//! secrets. So this file picks the few texts that may go in, instead of removing some from all.

use std::fs;
use std::path::Path;

use app::application::report::{self, ReportPage, ReportRow};
use app::run::data::AppResult;
use domain::application::{ReportSection, Trial};
use scheduler_rules::advice;
use scheduler_rules::requirement::{Requirement, Standing};
use scheduler_rules::verdict::{AppRunResult, AppVerdict};
use scheduler_rules::version::RULES;

use super::AppReport;
use crate::application::describe;
use crate::cli::tester::is_users_own_file;

const SEE_TERMINAL: &str = "The report in the terminal says why.";
const PROCESS_ID_FINDING: &str = "The lock's owner is just the process id, which all pods share.";

/// The file says that nothing was measured until the test replaces it, so that no earlier pass stays.
pub fn begin(file: &Path) -> Result<(), String> {
    if is_users_own_file(file) {
        let file = file.display();
        return Err(format!("--html would replace {file}, which is not a report; name a file such as report.html"));
    }

    let conclusion = format!("INCONCLUSIVE: The test did not come to its end. {SEE_TERMINAL}");
    save(file, ReportPage { name: "the application".to_owned(), conclusion, ..ReportPage::default() })
}

pub async fn write(file: &Path, report: &AppReport<'_>) -> Result<(), String> {
    let mut page = ReportPage {
        name: report.application.name.clone(),
        conclusion: report.conclusion().text,
        settings: settings(report),
        ..ReportPage::default()
    };
    if report.flaw.is_some() {
        page.notes.push(SEE_TERMINAL.to_owned());
        return save(file, page);
    }

    for (trial, verdict) in &report.verdicts {
        let mut row = row(report, *trial, verdict);
        if let Some(log) = report.logs.get(trial) {
            row.timeline = Some(crate::timeline::of_run(log.clone()).await.map_err(|error| error.to_string())?);
        }
        page.rows.push(row);
    }

    // The healthy run always takes place, and is left out only if it went well.
    let is_unselected = |trial: &Trial| *trial != Trial::Healthy && !report.verdicts.contains_key(trial);
    page.unselected = Trial::every().filter(is_unselected).collect();
    if !report.warnings.is_empty() {
        page.notes.push(format!("These results may be wrong, because the set-up has a warning. {SEE_TERMINAL}"));
    }
    if report.application.replicas == 1 {
        page.notes.push(advice::ONE_REPLICA_NOTE.to_owned());
    }
    save(file, page)
}

fn save(file: &Path, page: ReportPage) -> Result<(), String> {
    fs::write(file, report::document(page))
        .map_err(|error| format!("--html {}: {error}; choose a writable file", file.display()))
}

fn settings(report: &AppReport) -> Vec<(&'static str, String)> {
    let profile = &report.application.profile;
    let counted = match report.requirement {
        Requirement::Default => "what any job should survive, and harm that does not end".to_owned(),
        Requirement::Promise(promise) => format!("what any job should survive, and the promise {}", promise.name()),
        Requirement::Faults(required) => Vec::from_iter(required.iter().map(|trial| trial.name())).join(", "),
    };
    let interval = if profile.is_aligned { "" } else { ", counted from the previous run" };
    let now = chrono::Utc::now().format("%F %R UTC");

    vec![
        ("Set-up", format!("{}{interval}", describe(report.application))),
        ("Time to recover", format!("{} s after each strike", profile.recover_s)),
        ("What counts", counted),
        ("Tested", format!("{now}, by Aegis {} with version {RULES} of its rules", env!("CARGO_PKG_VERSION"))),
    ]
}

fn row(report: &AppReport, trial: Trial, verdict: &AppVerdict) -> ReportRow {
    let mut sentences = match verdict.result() {
        // The reason can quote anything.
        AppRunResult::Inconclusive => vec![format!("This run proves nothing. {SEE_TERMINAL}")],
        AppRunResult::NotApplicable => verdict.sentences.clone(),
        AppRunResult::Passed(_) | AppRunResult::Failed(_) => {
            verdict.findings().iter().map(|text| without_quotes(text)).collect()
        }
    };
    sentences.extend(verdict.owner_is_process_id.as_ref().map(|_| PROCESS_ID_FINDING.to_owned()));

    let has_failed = report.requirement.standing(trial, verdict) == Standing::Failed;
    let section = report.requirement.section(trial, Some(verdict));
    let has_fix = has_failed && verdict.first_cause.is_some() && section != ReportSection::NotTried;
    let remarks = Vec::from_iter(advice::remedy(verdict, "").filter(|_| has_fix));

    let result = AppResult { sentences: sentences.join(" "), remarks, ..AppResult::of(verdict) };
    ReportRow { trial, section, has_failed, result, timeline: None }
}

/// A finding quotes the application's requests, items and output only between backticks.
fn without_quotes(sentence: &str) -> String {
    let text = Vec::from_iter(sentence.split('`').step_by(2)).join("…");
    text.replace("The item …", "One item").replace("the item …", "one item")
}
