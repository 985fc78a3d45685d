//! Renders the result of `aegis app test` as text, as JSON and as test cases for JUnit.

use std::collections::{BTreeMap, BTreeSet};

use engine::application::Application;
use engine::output;
use locks::application::Trial;
use schedulers::advice;
use schedulers::verdict::{Verdict, Word};
use serde_json::{Value, json};

use crate::application::describe;
use crate::cli::junit::{self, Case};

pub(super) struct Report<'a> {
    pub application: &'a Application,
    pub verdicts: BTreeMap<Trial, Verdict>,
    /// What is wrong with the set-up, if that has spoiled every run.
    pub flaw: Option<String>,
    pub required: &'a [Trial],
    /// A link to each run, or its file.
    pub runs: BTreeMap<Trial, String>,
    pub has_links: bool,
}

impl<'a> Report<'a> {
    /// The report of a test that ended before its first run.
    pub fn of_flaw(application: &'a Application, flaw: String) -> Report<'a> {
        let verdicts = BTreeMap::new();
        Report { application, verdicts, flaw: Some(flaw), required: &[], runs: BTreeMap::new(), has_links: false }
    }

    /// A required fault that does not apply was not tested, so it fails too.
    pub fn misses_requirement(&self, trial: Trial) -> bool {
        let is_bad = |verdict: &Verdict| !verdict.is_good() && !verdict.has(Word::Inconclusive);
        self.required.contains(&trial) && self.verdicts.get(&trial).is_some_and(is_bad)
    }

    fn run_line(&self, trial: Trial) -> Option<String> {
        self.runs.get(&trial).map(|run| format!("Run: {run}"))
    }

    pub fn text(&self) -> String {
        let mut lines = vec![format!("{}: {}\n", self.application.name, describe(self.application))];
        if let Some(flaw) = &self.flaw {
            lines.push(format!("WRONG  {flaw}"));
            lines.extend(self.verdicts.keys().find_map(|trial| self.run_line(*trial)));
            lines.push("\nNothing was measured. `aegis app check` tries the set-up alone.".to_owned());
            return lines.join("\n");
        }
        let mut rows = vec![["fault", "result", "title"].map(str::to_owned).to_vec()];
        for (trial, verdict) in &self.verdicts {
            let required = if self.misses_requirement(*trial) { " (REQUIRED)" } else { "" };
            rows.push(vec![trial.name().to_owned(), verdict.label() + required, trial.title().to_owned()]);
        }
        lines.push(output::table(&rows));
        let missed = self.verdicts.iter().filter(|(trial, _)| self.misses_requirement(**trial));
        lines.extend(missed.map(|(trial, verdict)| {
            format!("--require {} fails, because the result is: {}.\n", trial.name(), verdict.label())
        }));
        lines.extend(self.details());
        lines.push(match self.has_links {
            true => "The links work while `aegis serve` runs with the same data folder.\n".to_owned(),
            false => "To see a run, import its file on the lab's page /runs.\n".to_owned(),
        });
        lines.extend(advice::sentences(&self.verdicts));
        lines.join("\n")
    }

    /// Explains each result. A remark that several runs share is made once.
    fn details(&self) -> Vec<String> {
        let mut said = BTreeSet::new();
        let mut lines = Vec::new();
        for (trial, verdict) in &self.verdicts {
            lines.push(format!("{}: {}. {}", trial.name(), trial.detail(), verdict.sentences.join(" ")));
            let remarks = verdict.remarks.iter().filter(|remark| said.insert(*remark)).cloned();
            lines.extend(remarks.chain(self.run_line(*trial)).map(|line| format!("    {line}")));
        }
        lines.push(String::new());
        lines
    }

    pub fn json(&self) -> Value {
        let faults = self.verdicts.iter().map(|(trial, verdict)| {
            json!({
                "fault": trial,
                "verdict": verdict.summary(),
                "outcome": verdict.outcome.as_ref().map(|summary| summary.outcome),
                "notes": verdict.outcome.iter().flat_map(|summary| &summary.notes).collect::<Vec<_>>(),
                "words": verdict.words,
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
            "flaw": self.flaw,
            "faults": faults.collect::<Value>(),
            "advice": advice::sentences(&self.verdicts),
        })
    }

    /// A bad result that is not required is reported as skipped, so that it neither fails the build nor looks like a
    /// pass.
    pub fn cases(&self) -> Vec<Case> {
        let class = format!("app/{}", self.application.name);
        if let Some(flaw) = &self.flaw {
            let lines = flaw.lines().map(str::to_owned).collect();
            return vec![Case { class, name: "set-up".to_owned(), verdict: junit::Verdict::Error, lines }];
        }
        let case = |(trial, verdict): (&Trial, &Verdict)| {
            let first = format!("{}: {}", verdict.label(), verdict.sentences.join(" "));
            Case {
                class: class.clone(),
                name: trial.name().to_owned(),
                verdict: match verdict {
                    _ if self.misses_requirement(*trial) => junit::Verdict::Failure,
                    _ if verdict.has(Word::Inconclusive) => junit::Verdict::Error,
                    _ if verdict.is_good() => junit::Verdict::Passed,
                    _ => junit::Verdict::Skipped,
                },
                lines: [first].into_iter().chain(verdict.remarks.clone()).chain(self.run_line(*trial)).collect(),
            }
        };
        self.verdicts.iter().map(case).collect()
    }
}
