//! Renders the result of `aegis lock test` as text, as JSON and as a JUnit report.

use engine::lock_test::{Finding, Tested};
use engine::own::OwnLock;
use locks::promise::Promise;
use serde_json::{Value, json};

use super::junit::{self, Case, Verdict};

pub(super) struct Report<'a> {
    pub lock: &'a OwnLock,
    /// The value of `--lock` that names this lock.
    pub option: String,
    pub tested: Tested,
    /// One entry for each finding.
    pub saved: Vec<Saved>,
}

/// Where a finding's files are.
pub(super) struct Saved {
    pub scenario: String,
    pub run: String,
    /// Whether `run` is a link to the lab, and not a file to import.
    pub is_link: bool,
}

impl Report<'_> {
    fn findings(&self) -> impl Iterator<Item = (&Finding, &Saved)> {
        self.tested.findings.iter().zip(&self.saved)
    }

    fn is_broken(&self, promise: Promise) -> bool {
        self.findings().any(|(finding, _)| finding.promise == promise)
    }

    /// The lines that follow a finding's sentence.
    fn details(&self, finding: &Finding, saved: &Saved) -> Vec<String> {
        let mut lines: Vec<String> = finding.excerpt.iter().map(|line| format!("    {line}")).collect();
        let file = shlex::try_quote(&saved.scenario).unwrap_or_default();
        lines.push(format!("What helps: {}", finding.remedy));
        lines.push(format!("Run: {}", saved.run));
        lines.push(format!("Regression test: aegis run {file} --lock {}", self.option));
        lines
    }

    pub fn text(&self) -> String {
        let Tested { findings, inconclusive, runs, missed } = &self.tested;
        let mut lines = vec![format!("{}: {runs} runs\n", self.lock.profile.title)];
        for promise in Promise::ALL {
            let word = if self.is_broken(promise) { "BROKEN" } else { "ok" };
            lines.push(format!("{word:7}{:11} {}", promise.name(), promise.meaning()));
        }
        for (number, (finding, saved)) in (1..).zip(self.findings()) {
            lines.push(format!("\n{number}. {}: {}", finding.promise.name(), finding.sentence));
            lines.extend(self.details(finding, saved).iter().map(|line| format!("   {line}")));
        }
        lines.push(String::new());
        lines.extend(inconclusive.iter().map(|text| format!("INCONCLUSIVE  {text}")));
        if *missed > 0 {
            lines.push(format!("In {missed} of the runs, the library did not send the request that was to be struck."));
        }
        if !self.lock.problems.is_empty() {
            lines.push("The check without faults has found a mistake too. `aegis lock check` shows it.".to_owned());
        }
        lines.push(match self.saved.first() {
            Some(Saved { is_link: true, .. }) => {
                format!(
                    "Findings: {}. The links work while `aegis serve` runs with the same data folder.",
                    findings.len()
                )
            }
            Some(_) => format!("Findings: {}. To see a run, import its file on the lab's page /runs.", findings.len()),
            None if inconclusive.is_empty() => format!(
                "No finding. Next, see which failures a lock of this kind leaves open:\n    aegis matrix --lock {} \
                 --strategies {}",
                self.option,
                self.lock.strategy()
            ),
            None => "No finding, but the test is incomplete.".to_owned(),
        });
        lines.join("\n")
    }

    pub fn json(&self) -> Value {
        let findings = self.findings().map(|(finding, saved)| {
            json!({
                "promise": finding.promise,
                "name": finding.scenario.name,
                "sentence": finding.sentence,
                "commands": finding.excerpt,
                "remedy": finding.remedy,
                "run": saved.run,
                "scenario": saved.scenario,
            })
        });
        let promises = Promise::ALL.map(|promise| json!({ "promise": promise, "broken": self.is_broken(promise) }));
        json!({
            "lock": self.lock.profile,
            "runs": self.tested.runs,
            "missed": self.tested.missed,
            "promises": promises,
            "findings": findings.collect::<Value>(),
            "inconclusive": self.tested.inconclusive,
            "check_problems": self.lock.problems,
        })
    }

    /// An inconclusive run could have broken any promise, so it makes an error of each one that has no finding.
    pub fn junit(&self) -> String {
        let case = |promise: Promise| {
            let findings = self.findings().filter(|(finding, _)| finding.promise == promise);
            let lines =
                findings.flat_map(|(one, saved)| [one.sentence.clone()].into_iter().chain(self.details(one, saved)));
            let (verdict, lines) = match lines.collect::<Vec<_>>() {
                lines if !lines.is_empty() => (Verdict::Failure, lines),
                _ if !self.tested.inconclusive.is_empty() => (Verdict::Error, self.tested.inconclusive.clone()),
                _ => (Verdict::Passed, vec![promise.meaning().to_owned()]),
            };
            Case { class: self.lock.strategy().to_string(), name: promise.name().to_owned(), verdict, lines }
        };
        junit::suite(&Promise::ALL.map(case))
    }
}
