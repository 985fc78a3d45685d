//! Decides whether each promise was kept, and whether the lock has passed the test.

use domain::promise::Promise;
use serde::Serialize;
use testers::lock_test::{LockFinding, LockTestResults, RunSource};

use super::LockTestReport;

/// The result for one promise, or for the whole lock. The worst comes last.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum TestStatus {
    Ok,
    Inconclusive,
    Broken,
}

/// What the report says about one promise.
pub(super) struct PromiseResult {
    /// The status in the text and in JSON. It is `Broken` if any finding breaks the promise, whatever `--allow` says.
    pub shown_status: TestStatus,
    /// The status for the exit code and for JUnit. It respects `--allow`, and counts a finding only for its main
    /// promise, so that allowing that promise is enough to accept the finding.
    pub exit_status: TestStatus,
    /// Whether `--allow` has improved `exit_status`.
    pub is_waived: bool,
    /// The main promise of another finding, whose run breaks this promise too.
    pub broken_along_with: Option<Promise>,
}

impl LockTestReport<'_> {
    pub(super) fn overall_status(&self) -> TestStatus {
        let protocol = if self.protocol_problems.is_empty() { TestStatus::Ok } else { TestStatus::Broken };
        Promise::ALL.into_iter().map(|promise| self.promise_result(promise).exit_status).fold(protocol, TestStatus::max)
    }

    pub(super) fn promise_result(&self, promise: Promise) -> PromiseResult {
        let has_finding_in = |findings: &[LockFinding]| findings.iter().any(|finding| finding.promise == promise);
        let status_without_findings =
            if self.why_incomplete().is_empty() { TestStatus::Ok } else { TestStatus::Inconclusive };
        let status_with_findings =
            if has_finding_in(&self.results.findings) || self.protocol_check_evidence(promise).is_some() {
                TestStatus::Broken
            } else if has_finding_in(&self.results.unconfirmed) {
                TestStatus::Inconclusive
            } else {
                status_without_findings
            };
        // `--allow` accepts the findings of a promise, but not an incomplete test.
        let exit_status = if self.allowed.contains(&promise) { status_without_findings } else { status_with_findings };
        let other_finding = self.results.findings.iter().find(|finding| finding.also_broken.contains(&promise));
        PromiseResult {
            shown_status: if other_finding.is_some() { TestStatus::Broken } else { status_with_findings },
            exit_status,
            is_waived: exit_status != status_with_findings,
            broken_along_with: other_finding.map(|finding| finding.promise),
        }
    }

    /// The protocol check's proof that a promise is broken, unless a finding has a better one.
    pub(super) fn protocol_check_evidence(&self, promise: Promise) -> Option<String> {
        let has_finding = self.results.findings.iter().any(|finding| finding.promise == promise);
        self.never_freed.filter(|_| promise == Promise::Freed && !has_finding).map(str::to_owned)
    }

    /// Everything that the report quotes from the protocol check.
    pub(super) fn check_problems(&self) -> Vec<String> {
        self.protocol_problems.iter().cloned().chain(self.protocol_check_evidence(Promise::Freed)).collect()
    }

    /// Why the test is incomplete. What was not played could have broken any promise.
    pub(super) fn why_incomplete(&self) -> Vec<String> {
        let LockTestResults { missed, strikes, .. } = self.results;
        let mut reasons = self.results.inconclusive.clone();
        if self.results.most_strikes_missed() {
            reasons.push(format!(
                "{missed} of {strikes} strikes missed, because the library did not send the requests of its healthy \
                 runs again. Switch off what makes its traffic vary, such as a cache or health checks."
            ));
        }
        if self.results.interrupted {
            reasons.push("The test was stopped before its end.".to_owned());
        }
        if reasons.is_empty() && self.options.only == Some(RunSource::History) && self.results.histories == 0 {
            reasons.push("No history was played to its end. Raise --budget.".to_owned());
        }
        reasons
    }
}
