//! Renders the result of `aegis lock test`. Text, JSON, JUnit and the exit code all read one [`Standing`] per promise.

use std::collections::BTreeMap;

use domain::promise::Promise;
use domain::setup::StrategyName;
use domain::strategy::own::Profile;
use lock_rules::judge::BreachHarm;
use lock_rules::warning::LockWarning;
use serde::Serialize;
use serde_json::{Value, json};
use testers::lock_test::{LockFinding, LockTestResults, Options, Replays, RunSource};

use super::scope;
use crate::cli::command::{EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK};
use crate::cli::junit::{JunitCase, JunitStatus};
use crate::cli::tester;

pub(super) struct Report<'a> {
    pub profile: &'a Profile,
    pub strategy: StrategyName,
    /// The value of `--lock` that names this lock.
    pub lock_option: String,
    /// What the protocol check has found.
    pub protocol_problems: &'a [String],
    /// What it has seen of a release that does not free the lock.
    pub never_freed: Option<&'a str>,
    pub lab_url: String,
    pub options: &'a Options,
    /// The promises whose findings do not fail the test.
    pub allowed: &'a [Promise],
    pub results: &'a LockTestResults,
    /// The files of the findings, by the name of their scenario.
    pub saved: BTreeMap<String, Saved>,
    /// The link or file of each warning's run.
    pub warning_runs: Vec<Option<String>>,
    pub how_to_open: &'static str,
}

/// Where a finding's files are.
pub(super) struct Saved {
    pub scenario: String,
    pub run: String,
}

/// What the test knows of one promise, or of the whole lock. The worst comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
enum Standing {
    Ok,
    Inconclusive,
    Broken,
}

impl Report<'_> {
    fn standing(&self, promise: Promise) -> Standing {
        if self.broken_along_with(promise).is_some() { Standing::Broken } else { self.own_standing(promise) }
    }

    /// The promise of a finding whose run has broken this one too.
    fn broken_along_with(&self, promise: Promise) -> Option<Promise> {
        Some(self.results.findings.iter().find(|finding| finding.also_broken.contains(&promise))?.promise)
    }

    /// The protocol check's proof that a promise is broken, unless a finding has a better one.
    fn broken_in_check(&self, promise: Promise) -> Option<String> {
        let has_finding = self.results.findings.iter().any(|finding| finding.promise == promise);
        self.never_freed.filter(|_| promise == Promise::Freed && !has_finding).map(str::to_owned)
    }

    fn check_problems(&self) -> Vec<String> {
        self.protocol_problems.iter().cloned().chain(self.broken_in_check(Promise::Freed)).collect()
    }

    /// Leaves out the breaches that count as part of another promise's finding.
    fn own_standing(&self, promise: Promise) -> Standing {
        let is_among = |findings: &[LockFinding]| findings.iter().any(|finding| finding.promise == promise);
        if is_among(&self.results.findings) || self.broken_in_check(promise).is_some() {
            Standing::Broken
        } else if is_among(&self.results.unconfirmed) || !self.gaps().is_empty() {
            Standing::Inconclusive
        } else {
            Standing::Ok
        }
    }

    /// What a promise contributes to the exit code. `--allow` accepts its findings, but not an incomplete test.
    fn counted_standing(&self, promise: Promise) -> Standing {
        if !self.allowed.contains(&promise) {
            self.own_standing(promise)
        } else if self.gaps().is_empty() {
            Standing::Ok
        } else {
            Standing::Inconclusive
        }
    }

    fn is_excused(&self, promise: Promise) -> bool {
        self.counted_standing(promise) != self.own_standing(promise)
    }

    fn overall(&self) -> Standing {
        let protocol = if self.protocol_problems.is_empty() { Standing::Ok } else { Standing::Broken };
        Promise::ALL.into_iter().map(|promise| self.counted_standing(promise)).fold(protocol, Standing::max)
    }

    /// The findings as the text numbers them, the most important first.
    fn ranked_findings(&self) -> Vec<&LockFinding> {
        let mut findings = Vec::from_iter(&self.results.findings);
        findings.sort_by_key(|finding| (self.allowed.contains(&finding.promise), finding.harm));
        findings
    }

    /// Why the test is incomplete. What was not played could have broken any promise.
    fn gaps(&self) -> Vec<String> {
        let LockTestResults { missed, strikes, .. } = self.results;
        let mut gaps = self.results.inconclusive.clone();
        if self.results.most_strikes_missed() {
            gaps.push(format!(
                "{missed} of {strikes} strikes missed, because the library did not send the requests of its healthy \
                 runs again. Switch off what makes its traffic vary, such as a cache or health checks."
            ));
        }
        if self.results.interrupted {
            gaps.push("The test was stopped before its end.".to_owned());
        }
        if gaps.is_empty() && self.options.only == Some(RunSource::History) && self.results.histories == 0 {
            gaps.push("No history was played to its end. Raise --budget.".to_owned());
        }
        gaps
    }

    /// The lines that follow a finding's sentence.
    fn details(&self, finding: &LockFinding) -> Vec<String> {
        let mut lines: Vec<String> = finding.excerpt.iter().map(|line| format!("    {line}")).collect();
        if !finding.also_broken.is_empty() {
            let names = Vec::from_iter(finding.also_broken.iter().map(|promise| promise.name())).join(", ");
            lines.push(format!("Also broken in this run, and counted as part of this finding: {names}."));
        }
        lines.push(self.remedy_line("What helps", finding));
        if let Some(saved) = self.saved.get(&finding.scenario.name) {
            let file = shlex::try_quote(&saved.scenario).unwrap_or_default();
            lines.push(format!("Run: {}", saved.run));
            lines.push(format!("Regression test: aegis run {file} --lock {}", self.lock_option));
            lines.push(reliability(finding.replays));
        }
        lines
    }

    fn remedy_line(&self, label: &str, finding: &LockFinding) -> String {
        match &finding.remedy {
            Some(remedy) => format!("{label}: {remedy}"),
            None => finding.harm.without_remedy(&self.lab_url),
        }
    }

    fn finding_lines(&self, finding: &LockFinding) -> Vec<String> {
        let mut lines = vec![finding.sentence.clone()];
        lines.extend(self.details(finding));
        if finding.replays.reproduced == 0 {
            lines.push("The saved run proves the breach without a replay.".to_owned());
        }
        lines
    }

    fn unconfirmed_lines(&self, finding: &LockFinding) -> Vec<String> {
        let mut lines = vec![unconfirmed_sentence(finding)];
        lines.extend(self.details(finding));
        lines.push("This rests on a time limit, so it counts only if a punctual replay repeats it.".to_owned());
        lines
    }

    fn warnings(&self) -> impl Iterator<Item = (&LockWarning, &Option<String>)> {
        self.results.warnings.iter().map(|warning_run| &warning_run.warning).zip(&self.warning_runs)
    }

    fn warning_paragraphs(&self) -> Vec<String> {
        let mut paragraphs = Vec::new();
        for (warning, run) in self.warnings() {
            let mut lines = vec![format!("WARNING  {}", warning.sentence)];
            lines.extend(warning.lines.iter().map(|line| format!("    {line}")));
            lines.extend(run.iter().map(|run| format!("Run: {run}")));
            paragraphs.push(lines.join("\n   "));
        }
        paragraphs
    }

    fn tried(&self) -> Vec<String> {
        scope::tried(self.options, self.results)
    }

    fn not_tried(&self) -> Vec<String> {
        scope::not_tried(self.profile, self.options, self.results)
    }

    fn scope(&self) -> String {
        format!("Tried:\n  - {}\nNot tried:\n  - {}", self.tried().join("\n  - "), self.not_tried().join("\n  - "))
    }

    fn promise_line(&self, promise: Promise) -> String {
        let word = match self.standing(promise) {
            Standing::Ok => "ok",
            Standing::Inconclusive => "UNSURE",
            Standing::Broken => "BROKEN",
        };
        format!("{word:7}{:11} {}", promise.name(), self.marked(promise.meaning(), promise))
    }

    /// The report's first paragraph: what held, the most important finding, and what to change.
    fn answer(&self) -> String {
        let verdict = match self.overall() {
            Standing::Ok => "passed the test",
            Standing::Inconclusive => "could not be judged",
            Standing::Broken => "failed the test",
        };
        let mut lines = vec![format!("{} {verdict}. {}", self.profile.title, self.tally())];
        lines.extend(self.most_important());
        lines.join("\n")
    }

    fn tally(&self) -> String {
        let with = |standing| Promise::ALL.into_iter().filter(move |promise| self.standing(*promise) == standing);
        let mut sentences = Vec::new();
        let held = with(Standing::Ok).count();
        if held > 0 {
            sentences.push(format!("It kept {held} of {} promises.", Promise::ALL.len()));
        }
        for (label, standing) in [("Broken", Standing::Broken), ("Unsure", Standing::Inconclusive)] {
            let names = Vec::from_iter(with(standing).map(|promise| self.marked(promise.name(), promise)));
            if !names.is_empty() {
                sentences.push(format!("{label}: {}.", names.join(", ")));
            }
        }
        if !self.results.warnings.is_empty() {
            sentences.push(format!("Warnings: {}.", self.results.warnings.len()));
        }
        sentences.join(" ")
    }

    /// Explains the verdict, so an allowed finding leads only if the lock has passed.
    fn most_important(&self) -> Vec<String> {
        if self.never_freed.is_some() && self.results.findings.is_empty() {
            let seen = "Most important: The lock stayed held after its release, without any fault.";
            return vec![seen.to_owned(), BreachHarm::DoesNotRun.without_remedy(&self.lab_url)];
        }
        // A release that fails is a mistake in the check too, but its finding says more.
        if let Some(problem) = self.protocol_problems.first().filter(|_| self.never_freed.is_none()) {
            return vec![format!("Most important: {}", problem.lines().next().unwrap_or_default())];
        }
        if self.overall() == Standing::Inconclusive {
            let open = self.results.unconfirmed.iter().filter(|finding| !self.allowed.contains(&finding.promise));
            let advice = "Test again with a smaller --jobs, or on a machine that is less busy.";
            return match open.min_by_key(|finding| finding.harm) {
                Some(finding) => vec![unconfirmed_sentence(finding), advice.to_owned()],
                None => self.gaps().into_iter().take(1).collect(),
            };
        }
        let Some(&finding) = self.ranked_findings().first() else {
            return vec!["No finding. A larger --budget or another --seed looks further.".to_owned()];
        };
        vec![format!("Most important: {}", finding.sentence), self.remedy_line("What to change", finding)]
    }

    fn marked(&self, text: &str, promise: Promise) -> String {
        if self.is_excused(promise) { format!("{text} (allowed)") } else { text.to_owned() }
    }

    fn next_steps(&self) -> Vec<String> {
        let mut paragraphs = Vec::new();
        if !self.saved.is_empty() {
            paragraphs.push(self.how_to_open.to_owned());
        }
        if self.overall() == Standing::Ok {
            paragraphs.push(format!(
                "Next, see which failures a lock of this kind leaves open:\n    aegis matrix --lock {} --strategies {}",
                self.lock_option, self.strategy
            ));
        }
        paragraphs
    }

    fn finding_json(&self, finding: &LockFinding) -> Value {
        let saved = self.saved.get(&finding.scenario.name);
        let source = match finding.source {
            RunSource::Strike => "strike",
            RunSource::History => "history",
        };
        json!({
            "promise": finding.promise,
            "name": finding.scenario.name,
            "sentence": finding.sentence,
            "commands": finding.excerpt,
            "remedy": finding.remedy.as_deref().unwrap_or_default(),
            "run": saved.map(|saved| &saved.run),
            "scenario": saved.map(|saved| &saved.scenario),
            "source": source,
            "repeated": finding.replays.reproduced > 0,
            "tries": finding.replays.tries,
            "reproduced": finding.replays.reproduced,
        })
    }

    fn promise_case(&self, promise: Promise) -> JunitCase {
        let is_ours = |finding: &&LockFinding| finding.promise == promise;
        let findings = self.results.findings.iter().filter(is_ours).flat_map(|one| self.finding_lines(one));
        let unconfirmed = self.results.unconfirmed.iter().filter(is_ours).flat_map(|one| self.unconfirmed_lines(one));
        let (verdict, lines) = match self.counted_standing(promise) {
            Standing::Broken => {
                (JunitStatus::Failure, findings.chain(self.broken_in_check(promise)).chain(unconfirmed).collect())
            }
            Standing::Inconclusive => (JunitStatus::Error, unconfirmed.chain(self.gaps()).chain(findings).collect()),
            Standing::Ok if self.is_excused(promise) => {
                let reason = format!("Skipped because of --allow {}.", promise.name());
                (JunitStatus::Skipped, findings.chain(unconfirmed).chain([reason]).collect())
            }
            Standing::Ok => match self.broken_along_with(promise) {
                Some(other) => (
                    JunitStatus::Skipped,
                    vec![format!("Broken, and counted as part of a finding of {}.", other.name())],
                ),
                None => (JunitStatus::Passed, vec![promise.meaning().to_owned(), self.scope()]),
            },
        };
        self.case(promise.name(), verdict, &lines)
    }

    fn case(&self, name: &str, verdict: JunitStatus, texts: &[String]) -> JunitCase {
        let lines = texts.iter().flat_map(|text| text.lines()).map(str::to_owned).collect();
        JunitCase { class: self.strategy.to_string(), name: name.to_owned(), verdict, lines }
    }
}

/// Says what it means if the regression test passes.
pub(super) fn reliability(Replays { tries, reproduced }: Replays) -> String {
    if tries == 0 {
        return "This file was not replayed, so it may pass although the bug is still there.".to_owned();
    }
    let count =
        format!("This file reproduced the finding in {reproduced} of {}", scope::counted(tries, "try", "tries"));
    if reproduced == tries {
        format!("{count}.")
    } else {
        format!("{count}, so it can pass although the bug is still there.")
    }
}

fn warning_json((warning, run): (&LockWarning, &Option<String>)) -> Value {
    json!({ "kind": warning.topic.name(), "sentence": warning.sentence, "lines": warning.lines, "run": run })
}

fn unconfirmed_sentence(finding: &LockFinding) -> String {
    format!("Seen, but not reproduced reliably: {}", finding.sentence)
}

impl tester::TestReport for Report<'_> {
    fn text(&self) -> String {
        let promises = Promise::ALL.map(|promise| self.promise_line(promise));
        let mut paragraphs = vec![self.answer(), promises.join("\n")];
        paragraphs.extend(self.check_problems().iter().map(|problem| format!("WRONG  {problem}")));
        for (number, finding) in (1..).zip(self.ranked_findings()) {
            let lines = self.finding_lines(finding).join("\n   ");
            paragraphs.push(format!("{number}. {}: {lines}", self.marked(finding.promise.name(), finding.promise)));
        }
        for finding in &self.results.unconfirmed {
            let lines = self.unconfirmed_lines(finding).join("\n   ");
            paragraphs.push(format!("INCONCLUSIVE  {}: {lines}", finding.promise.name()));
        }
        paragraphs.extend(self.warning_paragraphs());
        let gaps = Vec::from_iter(self.gaps().iter().map(|gap| format!("INCONCLUSIVE  {gap}")));
        paragraphs.extend((!gaps.is_empty()).then(|| gaps.join("\n")));
        paragraphs.push(self.scope());
        paragraphs.extend(self.next_steps());
        paragraphs.join("\n\n")
    }

    fn json(&self) -> Value {
        let results = self.results;
        let promises = Promise::ALL.map(|promise| {
            let standing = self.standing(promise);
            json!({ "promise": promise, "broken": standing == Standing::Broken, "result": standing })
        });
        let list = |findings: &[LockFinding]| Value::from_iter(findings.iter().map(|one| self.finding_json(one)));
        json!({
            "lock": self.profile,
            "result": self.overall(),
            "promises": promises,
            "findings": list(&results.findings),
            "unconfirmed": list(&results.unconfirmed),
            "inconclusive": Value::from_iter(results.unconfirmed.iter().map(unconfirmed_sentence).chain(self.gaps())),
            "warnings": Value::from_iter(self.warnings().map(warning_json)),
            "conditions": Value::from_iter(results.conditions.iter().map(|condition| condition.name())),
            "check_problems": self.check_problems(),
            "interrupted": results.interrupted,
            "seed": self.options.seed,
            "budget_s": self.options.budget.as_secs(),
            "runs": results.runs,
            "strikes": results.strikes,
            "missed": results.missed,
            "histories": results.histories,
            "calls": results.calls,
            "restarts": results.restarts,
            "faults": BTreeMap::from_iter(results.faults.iter().map(|(kind, count)| (kind.name(), count))),
            "tried": self.tried(),
            "not_tried": self.not_tried(),
        })
    }

    fn cases(&self) -> Vec<JunitCase> {
        let mut cases = Vec::from(Promise::ALL.map(|promise| self.promise_case(promise)));
        if !self.protocol_problems.is_empty() {
            cases.push(self.case("protocol check", JunitStatus::Failure, self.protocol_problems));
        }
        if !self.results.warnings.is_empty() {
            cases.push(self.case("warnings", JunitStatus::Passed, &self.warning_paragraphs()));
        }
        cases
    }

    fn exit_code(&self) -> u8 {
        match self.overall() {
            Standing::Ok => EXIT_OK,
            Standing::Inconclusive => EXIT_INCONCLUSIVE,
            Standing::Broken => EXIT_MISMATCH,
        }
    }
}

#[cfg(test)]
mod tests;
