//! The result of grading: passed, failed, an error in the learner's code, or an internal error.
//!
//! A pass does not claim that the submission is correct. It only reports how many test cases found no violation.

use domain::event::Event;
use domain::grading::NightResult;
use domain::strategy::your_lock::Script;
use serde::{Deserialize, Serialize};

/// The result of one submission. It is stored as JSON.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(tag = "result", rename_all = "snake_case")]
#[strum(serialize_all = "snake_case")]
pub enum Graded {
    /// The submission passed every check.
    Passed {
        /// The number of test cases that were checked.
        #[serde(rename = "schedules")]
        case_count: u32,
        /// The submission's score, such as the number of moves in a puzzle solution. Lower is better. `None` if the
        /// exercise is unscored.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        score: Option<u32>,
        /// Details for the learner, such as the number of explored states.
        #[serde(rename = "said", default, skip_serializing_if = "Option::is_none")]
        details: Option<String>,
        /// The nights of `your-lock`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        nights: Vec<NightResult>,
    },
    /// The submission broke a rule of the exercise.
    Failed(Box<Failure>),
    /// The submission is invalid or fails to run.
    YourError(Mistake),
    /// Grading failed because of an internal error. The submission does not count.
    LabFailed { why: String },
}

/// Describes the first test case that the submission failed.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Failure {
    /// The failed test case's stable name, such as `3`, `5-2` or `seed-17`.
    #[serde(rename = "schedule")]
    pub test_case: String,
    /// What happens in the test case, in one line.
    pub title: String,
    /// A stable identifier for the kind of mistake, such as `freed another's` for releasing someone else's lock.
    pub reason: String,
    /// An explanation of the mistake, for the learner.
    pub why: String,
    pub expected: String,
    pub observed: String,
    /// The test case as a scenario file, or its steps in words.
    pub steps: String,
    /// The failed test case's event log. Empty if the exercise logs no events, or if the log is stored separately (see
    /// [`Failure::run`]).
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub evidence: Vec<Event>,
    /// The `seq` of the event that broke the rule, or 0 if there is no such event.
    pub at: u64,
    /// The id of the stored run that contains the failed test case's event log.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
    /// The later test cases that failed too. Their logs are left out, or stored as runs. `None` if grading stopped at this one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub later: Option<Vec<Failure>>,
    /// The nights of `your-lock`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub nights: Vec<NightResult>,
}

impl Failure {
    /// This failure, and then the later ones.
    pub fn with_later(&self) -> impl Iterator<Item = &Failure> {
        std::iter::once(self).chain(self.later.iter().flatten())
    }

    /// The kind of mistake in a few words. Most keys in [`Failure::reason`] can be shown as they are. The others are
    /// reworded here, because stored results and readers of the JSON output rely on them.
    pub fn headline(&self) -> &str {
        match self.reason.as_str() {
            "answer" => "wrong return value",
            "freed another's" => "freed another replica's lock",
            "freed another's (look-alike token)" => "freed a lock with a similar token",
            "freed another's, acquired between two steps" => "freed a lock that changed hands between two scripts",
            "changed another's lease" => "changed another replica's lease",
            "changed another's lock" => "changed another replica's lock",
            "expired never taken" => "did not take an expired lease",
            "another lock decided" => "looked at another lock's row",
            "let go without trouble" => "gave up the lock although nothing failed",
            "stale accepted" => "accepted a former holder's write",
            "stale accepted before the newer wrote" => {
                "accepted a former holder's write before the new holder's first one"
            }
            "live nodes given up" => "did not wait for slow nodes",
            "nothing left" => "a dead node uses up the lease",
            "nobody came" => "the scenario got stuck",
            "not there" => "needs a store that the system does not have",
            "free slot not claimed" => "did not claim a free tick",
            "rescued a slot without a claim" => "rescued a tick without a claim",
            "accepted an epoch that was never granted" => "accepted a fencing token that was never granted",
            "same epoch twice after waiting" => "same fencing token twice after waiting",
            "epoch not increased" => "fencing token not increased",
            "one effect" => "not paid twice",
            "two effects" => "paid twice",
            "stale effect" => "paid by a former holder",
            "nothing stale" => "not paid by a former holder",
            key => key,
        }
    }
}

/// A syntax or runtime error in the learner's submission.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mistake {
    /// The error message of the store or the parser.
    pub message: String,
    /// The line of the error, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub line: Option<u32>,
    /// The column of the error, from 1.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub column: Option<u32>,
    /// The name of the test case that was running when the error occurred.
    #[serde(rename = "schedule", default, skip_serializing_if = "Option::is_none")]
    pub test_case: Option<String>,
    /// Describes the operation that was still running when grading timed out.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub still_running: Option<String>,
    /// The SQLSTATE, or the first word of an error message of Redis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub code: Option<String>,
    /// The script to which the line belongs, if the answer has several.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub script: Option<Script>,
}

impl Mistake {
    #[must_use]
    pub fn in_script(self, script: Script) -> Mistake {
        Mistake { script: Some(script), ..self }
    }

    /// The error's code, unless it is the one that Redis gives to nearly every error.
    pub fn specific_code(&self) -> Option<&str> {
        self.code.as_deref().filter(|code| *code != "ERR")
    }

    /// Converts a TOML validation error, keeping its line and column.
    pub(super) fn of(problem: scenario::FileProblem) -> Mistake {
        let message = match problem.allowed.as_str() {
            "" => problem.what,
            allowed => format!("{} (allowed: {allowed})", problem.what),
        };
        let place = |n: usize| u32::try_from(n).ok();
        Mistake { message, line: place(problem.line), column: place(problem.column), ..Mistake::default() }
    }
}

impl Graded {
    pub fn passed(case_count: u32) -> Graded {
        Graded::Passed { case_count, score: None, details: None, nights: Vec::new() }
    }

    /// Joins the results of independent test cases that did not pass. One without a verdict decides the whole, because
    /// it would otherwise look passed. `None` if there are no results.
    pub fn of_unpassed(results: impl IntoIterator<Item = Graded>) -> Option<Graded> {
        let mut failures = Vec::new();
        for graded in results {
            let Graded::Failed(failure) = graded else { return Some(graded) };
            failures.push(*failure);
        }
        let mut failures = failures.into_iter();
        let first = failures.next()?;
        let later = failures.map(|failure| {
            let at = if failure.run.is_some() { failure.at } else { 0 };
            Failure { evidence: Vec::new(), at, ..failure }
        });
        Some(Graded::Failed(Box::new(Failure { later: Some(later.collect()), ..first })))
    }

    /// Reports an error in the submission that has no line or column.
    pub fn mistake(message: impl Into<String>) -> Graded {
        Graded::YourError(Mistake { message: message.into(), ..Mistake::default() })
    }

    pub fn nights(&self) -> &[NightResult] {
        match self {
            Graded::Passed { nights, .. } => nights,
            Graded::Failed(failure) => &failure.nights,
            Graded::YourError(_) | Graded::LabFailed { .. } => &[],
        }
    }

    pub fn nights_mut(&mut self) -> &mut [NightResult] {
        match self {
            Graded::Passed { nights, .. } => nights,
            Graded::Failed(failure) => &mut failure.nights,
            Graded::YourError(_) | Graded::LabFailed { .. } => &mut [],
        }
    }

    pub fn is_passed(&self) -> bool {
        matches!(self, Graded::Passed { .. })
    }

    /// The name of the result in the database.
    pub fn name(&self) -> &'static str {
        self.into()
    }

    /// Replaces the embedded event log with the id of the stored run that contains it.
    #[must_use]
    pub fn stored_as(mut self, run: Option<String>) -> Graded {
        if let Graded::Failed(failure) = &mut self {
            failure.evidence.clear();
            failure.run = run;
        }
        self
    }

    /// Forgets the runs of the nights and of the later failures, unless they are among `stored`.
    pub fn keep_runs(&mut self, stored: &[String]) {
        let (nights, later) = match self {
            Graded::Passed { nights, .. } => (nights, None),
            Graded::Failed(failure) => (&mut failure.nights, failure.later.as_mut()),
            Graded::YourError(_) | Graded::LabFailed { .. } => return,
        };

        let later_runs = later.into_iter().flatten().map(|failure| &mut failure.run);
        for run in nights.iter_mut().map(|night| &mut night.run).chain(later_runs) {
            run.take_if(|run| !stored.contains(run));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stored_reason_keeps_its_key_and_is_shown_in_plain_words() {
        let stored = serde_json::json!({
            "schedule": "4", "title": "", "reason": "stale accepted before the newer wrote", "why": "",
            "expected": "", "observed": "", "steps": "", "at": 0,
        });
        let failure: Failure = serde_json::from_value(stored.clone()).unwrap();
        assert_eq!(failure.headline(), "accepted a former holder's write before the new holder's first one");
        assert_eq!(serde_json::to_value(failure).unwrap(), stored);
    }

    #[test]
    fn results_survive_serialisation() {
        let failure = Failure {
            test_case: "3".to_owned(),
            title: "A's key expired, B holds".to_owned(),
            reason: "freed another's".to_owned(),
            why: "B's key is gone.".to_owned(),
            expected: "0".to_owned(),
            observed: "1".to_owned(),
            steps: String::new(),
            evidence: Vec::new(),
            at: 7,
            ..Failure::default()
        };
        for graded in [
            Graded::passed(212),
            Graded::Failed(Box::new(failure)),
            Graded::mistake("syntax error"),
            Graded::LabFailed { why: "no Redis".to_owned() },
        ] {
            let text = serde_json::to_string(&graded).unwrap();
            assert!(text.contains(&format!("\"result\":\"{}\"", graded.name())), "{text}");
            assert_eq!(serde_json::from_str::<Graded>(&text).unwrap(), graded);
        }
    }
}
