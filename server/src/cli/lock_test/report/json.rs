//! The report of `aegis lock test` as one JSON object.

use std::collections::BTreeMap;

use domain::promise::Promise;
use lock_rules::warning::LockWarning;
use serde_json::{Value, json};
use testers::lock_test::{LockFinding, RunSource};

use super::status::TestStatus;
use super::{LockTestReport, unconfirmed_sentence};

impl LockTestReport<'_> {
    pub(super) fn to_json(&self) -> Value {
        let results = self.results;
        let promises = Promise::ALL.map(|promise| {
            let status = self.promise_result(promise).shown_status;
            json!({ "promise": promise, "broken": status == TestStatus::Broken, "result": status })
        });
        let list =
            |findings: &[LockFinding]| Value::from_iter(findings.iter().map(|finding| self.finding_json(finding)));
        json!({
            "lock": self.profile,
            "result": self.overall_status(),
            "promises": promises,
            "findings": list(&results.findings),
            "unconfirmed": list(&results.unconfirmed),
            "inconclusive": Value::from_iter(results.unconfirmed.iter().map(unconfirmed_sentence).chain(self.why_incomplete())),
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
}

fn warning_json((warning, run): (&LockWarning, &Option<String>)) -> Value {
    json!({ "kind": warning.topic.name(), "sentence": warning.sentence, "lines": warning.lines, "run": run })
}
