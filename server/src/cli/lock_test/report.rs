//! Renders the result of `aegis lock test`.
//!
//! | module | content |
//! |---|---|
//! | `status` | decides whether each promise was kept, and whether the lock has passed |
//! | `text`, `json`, `junit` | the three forms of the report, which all take their results from `status` |

mod json;
mod junit;
mod status;
#[cfg(test)]
mod tests;
mod text;

use std::collections::BTreeMap;

use domain::promise::Promise;
use domain::setup::StrategyName;
use domain::strategy::own::AdapterProfile;
use lock_rules::warning::LockWarning;
use serde_json::Value;
use testers::lock_test::{LockFinding, LockTestResults, Options, Replays};

use self::status::TestStatus;
use super::scope;
use crate::cli::command::{EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK};
use crate::cli::junit::JunitCase;
use crate::cli::tester;

pub(super) struct LockTestReport<'a> {
    pub profile: &'a AdapterProfile,
    pub strategy: StrategyName,
    /// The value of `--lock` that names this lock.
    pub lock_option: String,
    /// The problems that the protocol check has found.
    pub protocol_problems: &'a [String],
    /// What the protocol check has seen, if the release did not free the lock there.
    pub never_freed: Option<&'a str>,
    pub lab_url: String,
    pub options: &'a Options,
    /// The promises whose findings do not fail the test, from `--allow`.
    pub allowed: &'a [Promise],
    pub results: &'a LockTestResults,
    /// The files of the findings, by the name of their scenario.
    pub saved: BTreeMap<String, SavedFiles>,
    /// The link or file of each warning's run.
    pub warning_runs: Vec<Option<String>>,
    pub how_to_open: String,
}

/// Where a finding's files are.
pub(super) struct SavedFiles {
    pub scenario: String,
    pub run: String,
}

impl tester::TestReport for LockTestReport<'_> {
    fn text(&self) -> String {
        self.to_text()
    }

    fn json(&self) -> Value {
        self.to_json()
    }

    fn cases(&self) -> Vec<JunitCase> {
        self.to_junit_cases()
    }

    fn exit_code(&self) -> u8 {
        match self.overall_status() {
            TestStatus::Ok => EXIT_OK,
            TestStatus::Inconclusive => EXIT_INCONCLUSIVE,
            TestStatus::Broken => EXIT_MISMATCH,
        }
    }
}

impl LockTestReport<'_> {
    /// Each warning, with the link or file of its run.
    fn warnings(&self) -> impl Iterator<Item = (&LockWarning, &Option<String>)> {
        self.results.warnings.iter().map(|warning_run| &warning_run.warning).zip(&self.warning_runs)
    }

    fn tried(&self) -> Vec<String> {
        scope::tried(self.options, self.results)
    }

    fn not_tried(&self) -> Vec<String> {
        scope::not_tried(self.profile, self.options, self.results)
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

fn unconfirmed_sentence(finding: &LockFinding) -> String {
    format!("Seen, but not reproduced reliably: {}", finding.sentence)
}
