//! The report of `aegis lock test` as test cases for JUnit: one for each promise, and one each for the protocol check
//! and the warnings if they have anything to say.

use domain::promise::Promise;
use testers::lock_test::LockFinding;

use super::LockTestReport;
use super::status::TestStatus;
use crate::cli::junit::{JunitCase, JunitStatus};

impl LockTestReport<'_> {
    pub(super) fn to_junit_cases(&self) -> Vec<JunitCase> {
        let mut cases = Vec::from(Promise::ALL.map(|promise| self.promise_case(promise)));
        if !self.protocol_problems.is_empty() {
            cases.push(self.case("protocol check", JunitStatus::Failure, self.protocol_problems));
        }
        if !self.results.warnings.is_empty() {
            cases.push(self.case("warnings", JunitStatus::Passed, &self.warning_paragraphs()));
        }
        cases
    }

    fn promise_case(&self, promise: Promise) -> JunitCase {
        let is_about_promise = |finding: &&LockFinding| finding.promise == promise;
        let findings =
            self.results.findings.iter().filter(is_about_promise).flat_map(|finding| self.finding_lines(finding));
        let unconfirmed = self
            .results
            .unconfirmed
            .iter()
            .filter(is_about_promise)
            .flat_map(|finding| self.unconfirmed_lines(finding));
        let result = self.promise_result(promise);
        let (verdict, lines) = match result.exit_status {
            TestStatus::Broken => (
                JunitStatus::Failure,
                findings.chain(self.protocol_check_evidence(promise)).chain(unconfirmed).collect(),
            ),
            TestStatus::Inconclusive => {
                (JunitStatus::Error, unconfirmed.chain(self.why_incomplete()).chain(findings).collect())
            }
            TestStatus::Ok if result.is_waived => {
                let reason = format!("Skipped because of --allow {}.", promise.name());
                (JunitStatus::Skipped, findings.chain(unconfirmed).chain([reason]).collect())
            }
            TestStatus::Ok => match result.broken_along_with {
                Some(other) => (
                    JunitStatus::Skipped,
                    vec![format!("Broken, and counted as part of a finding of {}.", other.name())],
                ),
                None => (JunitStatus::Passed, vec![promise.meaning().to_owned(), self.scope_paragraph()]),
            },
        };
        self.case(promise.name(), verdict, &lines)
    }

    fn case(&self, name: &str, verdict: JunitStatus, texts: &[String]) -> JunitCase {
        let lines = texts.iter().flat_map(|text| text.lines()).map(str::to_owned).collect();
        JunitCase { class: self.strategy.to_string(), name: name.to_owned(), verdict, lines }
    }
}
