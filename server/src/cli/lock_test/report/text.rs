//! The report of `aegis lock test` as text. The JUnit report reuses its lines for findings and warnings.

use domain::promise::Promise;
use lock_rules::judge::BreachHarm;
use testers::lock_test::LockFinding;

use super::status::TestStatus;
use super::{LockTestReport, reliability, unconfirmed_sentence};

impl LockTestReport<'_> {
    pub(super) fn to_text(&self) -> String {
        let promises = Promise::ALL.map(|promise| self.promise_line(promise));
        let mut paragraphs = vec![self.opening_paragraph(), promises.join("\n")];
        paragraphs.extend(self.check_problems().iter().map(|problem| format!("WRONG  {problem}")));
        for (number, finding) in (1..).zip(self.ranked_findings()) {
            let lines = self.finding_lines(finding).join("\n   ");
            paragraphs
                .push(format!("{number}. {}: {lines}", self.mark_if_waived(finding.promise.name(), finding.promise)));
        }
        for finding in &self.results.unconfirmed {
            let lines = self.unconfirmed_lines(finding).join("\n   ");
            paragraphs.push(format!("INCONCLUSIVE  {}: {lines}", finding.promise.name()));
        }
        paragraphs.extend(self.warning_paragraphs());
        let reasons = Vec::from_iter(self.why_incomplete().iter().map(|why| format!("INCONCLUSIVE  {why}")));
        paragraphs.extend((!reasons.is_empty()).then(|| reasons.join("\n")));
        paragraphs.push(self.scope_paragraph());
        paragraphs.extend(self.next_steps());
        paragraphs.join("\n\n")
    }

    /// The report's first paragraph: what held, the most important finding, and what to change.
    fn opening_paragraph(&self) -> String {
        let verdict = match self.overall_status() {
            TestStatus::Ok => "passed the test",
            TestStatus::Inconclusive => "could not be judged",
            TestStatus::Broken => "failed the test",
        };
        let mut lines = vec![format!("{} {verdict}. {}", self.profile.title, self.promise_counts())];
        lines.extend(self.most_important());
        lines.join("\n")
    }

    fn promise_counts(&self) -> String {
        let promises_with = |status| {
            Promise::ALL.into_iter().filter(move |promise| self.promise_result(*promise).shown_status == status)
        };
        let mut sentences = Vec::new();
        let kept_count = promises_with(TestStatus::Ok).count();
        if kept_count > 0 {
            sentences.push(format!("It kept {kept_count} of {} promises.", Promise::ALL.len()));
        }
        for (label, status) in [("Broken", TestStatus::Broken), ("Unsure", TestStatus::Inconclusive)] {
            let names =
                Vec::from_iter(promises_with(status).map(|promise| self.mark_if_waived(promise.name(), promise)));
            if !names.is_empty() {
                sentences.push(format!("{label}: {}.", names.join(", ")));
            }
        }
        if !self.results.warnings.is_empty() {
            sentences.push(format!("Warnings: {}.", self.results.warnings.len()));
        }
        sentences.join(" ")
    }

    /// The lines that explain the overall result. So they name an allowed finding only if the lock has passed.
    fn most_important(&self) -> Vec<String> {
        if self.never_freed.is_some() && self.results.findings.is_empty() {
            let seen = "Most important: The lock stayed held after its release, without any fault.";
            return vec![seen.to_owned(), BreachHarm::DoesNotRun.without_remedy(&self.lab_url)];
        }
        // A release that frees nothing fails the protocol check too, but its finding says more.
        if let Some(problem) = self.protocol_problems.first().filter(|_| self.never_freed.is_none()) {
            return vec![format!("Most important: {}", problem.lines().next().unwrap_or_default())];
        }
        if self.overall_status() == TestStatus::Inconclusive {
            let unconfirmed =
                self.results.unconfirmed.iter().filter(|finding| !self.allowed.contains(&finding.promise));
            let advice = "Test again with a smaller --jobs, or on a machine that is less busy.";
            return match unconfirmed.min_by_key(|finding| finding.harm) {
                Some(finding) => vec![unconfirmed_sentence(finding), advice.to_owned()],
                None => self.why_incomplete().into_iter().take(1).collect(),
            };
        }
        let Some(&finding) = self.ranked_findings().first() else {
            return vec!["No finding. A larger --budget or another --seed looks further.".to_owned()];
        };
        vec![format!("Most important: {}", finding.sentence), self.remedy_line("What to change", finding)]
    }

    fn promise_line(&self, promise: Promise) -> String {
        let word = match self.promise_result(promise).shown_status {
            TestStatus::Ok => "ok",
            TestStatus::Inconclusive => "UNSURE",
            TestStatus::Broken => "BROKEN",
        };
        format!("{word:7}{:11} {}", promise.name(), self.mark_if_waived(promise.meaning(), promise))
    }

    fn mark_if_waived(&self, text: &str, promise: Promise) -> String {
        if self.promise_result(promise).is_waived { format!("{text} (allowed)") } else { text.to_owned() }
    }

    /// The findings as the text numbers them, the most important first.
    fn ranked_findings(&self) -> Vec<&LockFinding> {
        let mut findings = Vec::from_iter(&self.results.findings);
        findings.sort_by_key(|finding| (self.allowed.contains(&finding.promise), finding.harm));
        findings
    }

    pub(super) fn finding_lines(&self, finding: &LockFinding) -> Vec<String> {
        let mut lines = vec![finding.sentence.clone()];
        lines.extend(self.detail_lines(finding));
        if finding.replays.reproduced == 0 {
            lines.push("The saved run proves the breach without a replay.".to_owned());
        }
        lines
    }

    pub(super) fn unconfirmed_lines(&self, finding: &LockFinding) -> Vec<String> {
        let mut lines = vec![unconfirmed_sentence(finding)];
        lines.extend(self.detail_lines(finding));
        lines.push("This rests on a time limit, so it counts only if a punctual replay repeats it.".to_owned());
        lines
    }

    /// The lines that follow a finding's sentence.
    fn detail_lines(&self, finding: &LockFinding) -> Vec<String> {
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

    pub(super) fn warning_paragraphs(&self) -> Vec<String> {
        let mut paragraphs = Vec::new();
        for (warning, run) in self.warnings() {
            let mut lines = vec![format!("WARNING  {}", warning.sentence)];
            lines.extend(warning.lines.iter().map(|line| format!("    {line}")));
            lines.extend(run.iter().map(|run| format!("Run: {run}")));
            paragraphs.push(lines.join("\n   "));
        }
        paragraphs
    }

    pub(super) fn scope_paragraph(&self) -> String {
        format!("Tried:\n  - {}\nNot tried:\n  - {}", self.tried().join("\n  - "), self.not_tried().join("\n  - "))
    }

    fn next_steps(&self) -> Vec<String> {
        let mut paragraphs = Vec::new();
        if !self.saved.is_empty() {
            paragraphs.push(self.how_to_open.clone());
        }
        if self.overall_status() == TestStatus::Ok {
            paragraphs.push(format!(
                "Next, see which failures a lock of this kind leaves open:\n    aegis matrix --lock {} --strategies {}",
                self.lock_option, self.strategy
            ));
        }
        paragraphs
    }
}
