//! The report in the terminal: the verdict, what to change, and the results by section. Results that need no attention
//! share a line, and nothing is said twice.

use std::collections::{BTreeMap, BTreeSet};

use domain::application::{ReportSection, Trial, Witness};
use scheduler_rules::advice;
use scheduler_rules::requirement::{Requirement, Standing};
use scheduler_rules::verdict::{AppVerdict, FailureCause};

use super::AppReport;
use crate::application::describe;

pub(super) fn of(report: &AppReport) -> String {
    let mut text = Text { report, lines: Vec::new(), explained: BTreeSet::new() };
    text.lines.push(report.conclusion().text);
    text.lines.push(format!("{}: {}", report.application.name, describe(report.application)));

    match &report.flaw {
        Some(flaw) => text.add_flaw(flaw),
        None => text.add_results(),
    }
    if !report.runs.is_empty() {
        text.lines.push(report.how_to_open.clone());
    }
    text.lines.join("\n")
}

struct Text<'a> {
    report: &'a AppReport<'a>,
    lines: Vec<String>,
    /// The causes whose evidence has been shown. `None` stands for all harm without a known cause.
    explained: BTreeSet<Option<FailureCause>>,
}

impl Text<'_> {
    fn add_flaw(&mut self, flaw: &str) {
        let report = self.report;
        self.lines.push(String::new());
        self.lines.extend(report.warning_lines());
        self.lines.push(format!("WRONG  {flaw}"));
        self.lines.extend(report.verdicts.keys().find_map(|trial| report.run_line(*trial)));
        self.add_paragraph("`aegis app check` on the same folder tries this again, without faults.");
    }

    fn add_results(&mut self) {
        let report = self.report;
        let advice = report.advice();
        for paragraph in advice.opening.into_iter().chain(report.warning_lines()) {
            self.add_paragraph(&paragraph);
        }
        for verdict in report.verdicts.values() {
            if verdict.evidence.as_ref().is_some_and(|evidence| self.has_said(evidence)) {
                self.explained.insert(verdict.first_cause);
            }
        }
        if !report.interrupted_trials.is_empty() {
            let names = Vec::from_iter(report.interrupted_trials.iter().map(|trial| trial.name())).join(",");
            self.add_paragraph(&format!("The test was broken off. To run the rest: --faults {names}"));
        }

        self.lines.push(String::new());
        ReportSection::ALL.into_iter().for_each(|section| self.add_section(section));

        self.lines.push(String::new());
        for note in report.verdicts.values().flat_map(|verdict| &verdict.remarks).chain(&advice.notes) {
            self.add_unless_said("", note);
        }
        if let Some((trial, run)) = report.runs.iter().find(|(_, run)| !self.has_said(run)) {
            self.lines.push(format!("Run of {} (for another, put in its fault's name): {run}", trial.name()));
        }
    }

    fn add_section(&mut self, section: ReportSection) {
        let report = self.report;
        let is_brief = |(trial, verdict): &(Trial, &AppVerdict)| {
            let has_no_run = !verdict.is_measured() && !report.runs.contains_key(trial);
            let is_settled = section == ReportSection::LostWrites || has_no_run;
            is_settled || report.requirement.standing(*trial, verdict) == Standing::Passed
        };
        let (brief, detailed): (Vec<_>, Vec<_>) = report.finished_verdicts(section).partition(is_brief);

        let mut groups: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for (trial, verdict) in brief {
            let (heading, name) = brief_result(trial, verdict);
            groups.entry(heading).or_default().push(name);
        }
        if section == ReportSection::NotTried {
            for (heading, name) in self.ruled_out_strikes() {
                groups.entry(heading).or_default().push(name);
            }
        }
        if groups.is_empty() && detailed.is_empty() {
            return;
        }

        let has_promise = matches!(report.requirement, Requirement::Promise(_));
        let needs_detail = if has_promise { section == ReportSection::LostWrites } else { !detailed.is_empty() };
        let detail = if needs_detail { format!(". {}", section.detail()) } else { String::new() };
        self.lines.push(format!("{}{detail}", section.title()));

        detailed.into_iter().for_each(|(trial, verdict)| self.add_details(trial, verdict));
        self.lines.extend(groups.into_iter().map(|(heading, names)| match section {
            ReportSection::NotTried => format!("  {}: {heading}", names.join(", ")),
            _ => format!("  {heading}: {}", names.join(", ")),
        }));
    }

    /// Why a strike could not hit, with the name of its fault.
    fn ruled_out_strikes(&self) -> BTreeSet<(String, String)> {
        let mut found = BTreeSet::new();
        for (trial, verdict) in self.report.verdicts.iter().filter(|(_, verdict)| verdict.is_good()) {
            for strike in &verdict.strikes {
                if let Some(Witness::RuledOut(design)) = strike.witness {
                    found.insert((
                        format!("A strike could not hit, and so passed, because {design}."),
                        trial.name().to_owned(),
                    ));
                }
            }
        }
        found
    }

    fn add_details(&mut self, trial: Trial, verdict: &AppVerdict) {
        const INDENT: &str = "    ";
        let report = self.report;
        let mark = if report.requirement.standing(trial, verdict) == Standing::Failed { "  FAILED" } else { "" };
        self.lines.push(format!("  {}: {}{mark}", trial.name(), verdict.label()));

        // The evidence is much the same under each fault that has the same cause.
        let is_explained = verdict.evidence.is_some() && !self.explained.insert(verdict.first_cause);
        // Runs share the clock, so two faults can have the same finding. Only the report's opening may stand for it.
        let is_in_opening = self.has_said(&format!("finding is under {} (", trial.name()));
        for (index, sentence) in verdict.sentences.iter().enumerate() {
            if index == 0 && !is_in_opening && verdict.outcome.is_some() {
                self.lines.push(format!("{INDENT}{sentence}"));
            } else if !(is_explained && verdict.evidence.as_ref() == Some(sentence)) {
                self.add_unless_said(INDENT, sentence);
            }
        }
        if !is_explained
            && verdict.first_cause.is_none()
            && let Some(remedy) = advice::remedy(verdict, &report.lab_url)
        {
            self.add_unless_said(INDENT, &remedy);
        }
        self.lines.extend(report.run_line(trial).map(|line| format!("{INDENT}{line}")));
    }

    fn add_paragraph(&mut self, text: &str) {
        self.lines.extend([String::new(), text.to_owned()]);
    }

    fn add_unless_said(&mut self, indent: &str, text: &str) {
        if !self.has_said(text) {
            self.lines.push(format!("{indent}{text}"));
        }
    }

    fn has_said(&self, text: &str) -> bool {
        self.lines.iter().any(|line| line.contains(text))
    }
}

/// The outcome, or why the fault has no run, and the fault's name with what limits that outcome.
fn brief_result(trial: Trial, verdict: &AppVerdict) -> (String, String) {
    let heading = match &verdict.outcome {
        Some(summary) => summary.outcome.to_string(),
        None => verdict.sentences.join(" "),
    };

    match verdict.circumstances().as_slice() {
        [] => (heading, trial.name().to_owned()),
        details => (heading, format!("{} ({})", trial.name(), details.join(", "))),
    }
}
