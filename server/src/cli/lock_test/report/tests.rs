use engine::run::script;
use lock_rules::judge::BreachHarm;
use lock_rules::warning::WarningTopic;
use serde_json::json;
use testers::lock_test::{RunSource, WarningRun};

use super::*;
use crate::cli::junit::JunitStatus;
use crate::cli::tester::TestReport as _;

fn seen_once(promise: Promise) -> Vec<LockFinding> {
    vec![LockFinding {
        promise,
        also_broken: Vec::new(),
        harm: BreachHarm::RunsTwice,
        sentence: "B got the lock.".to_owned(),
        remedy: None,
        excerpt: Vec::new(),
        scenario: script::of_log(&[]),
        events: Vec::new(),
        at: 0,
        source: RunSource::History,
        replays: Replays::default(),
    }]
}

fn report<'a>(profile: &'a AdapterProfile, options: &'a Options, results: &'a LockTestResults) -> LockTestReport<'a> {
    LockTestReport {
        profile,
        strategy: "own/mine".into(),
        lock_option: String::new(),
        protocol_problems: &[],
        never_freed: None,
        lab_url: String::new(),
        options,
        allowed: &[],
        results,
        saved: BTreeMap::new(),
        warning_runs: vec![None; results.warnings.len()],
        how_to_open: String::new(),
    }
}

/// Checks that all forms agree. Returns the exit code, and the numbers of failed and of undecided test cases.
fn result(results: &LockTestResults, protocol_problems: &[String]) -> (u8, usize, usize) {
    let profile = AdapterProfile::default();
    let options = Options::default();
    let report = LockTestReport { protocol_problems, ..report(&profile, &options, results) };
    let text = report.text();
    let json = report.json();
    let cases = report.cases();
    for (case, promise) in cases.iter().zip(json["promises"].as_array().unwrap()) {
        let (word, result) = match case.verdict {
            JunitStatus::Failure => ("BROKEN", "broken"),
            JunitStatus::Error => ("UNSURE", "inconclusive"),
            _ => ("ok", "ok"),
        };
        assert!(text.contains(&format!("{word:7}{}", case.name)), "{text}");
        assert_eq!(promise["result"], result);
        assert_eq!(promise["broken"], case.verdict == JunitStatus::Failure);
    }
    let is_clean = ["findings", "inconclusive", "check_problems"].iter().all(|field| json[field] == json!([]));
    let passes = report.exit_code() == EXIT_OK;
    assert_eq!([is_clean, text.contains("No finding"), json["result"] == "ok"], [passes; 3], "{text}");
    assert!(text.contains("threads that share a lock object") && !text.contains("What helps"), "{text}");
    let count = |verdict| cases.iter().filter(|case| case.verdict == verdict).count();
    (report.exit_code(), count(JunitStatus::Failure), count(JunitStatus::Error))
}

#[test]
fn an_incomplete_test_reports_no_promise_as_kept() {
    assert_eq!(result(&LockTestResults { strikes: 10, missed: 4, ..LockTestResults::default() }, &[]), (0, 0, 0));
    for results in [
        LockTestResults { strikes: 10, missed: 6, ..LockTestResults::default() },
        LockTestResults { interrupted: true, ..LockTestResults::default() },
        LockTestResults { inconclusive: vec!["too slow".to_owned()], ..LockTestResults::default() },
    ] {
        assert_eq!(result(&results, &[]), (3, 0, 7));
        assert_eq!(result(&results, &["wrong".to_owned()]), (1, 1, 7));
        assert_eq!(result(&LockTestResults { findings: seen_once(Promise::OneHolder), ..results }, &[]), (1, 1, 6));
    }
}

#[test]
fn an_unconfirmed_breach_makes_only_its_own_promise_inconclusive() {
    assert_eq!(
        result(&LockTestResults { unconfirmed: seen_once(Promise::Freed), ..LockTestResults::default() }, &[]),
        (3, 0, 1)
    );
}

#[test]
fn an_allowed_finding_is_reported_and_other_problems_still_count() {
    let profile = AdapterProfile::default();
    let options = Options::default();
    let known = || LockTestResults { findings: seen_once(Promise::OneHolder), ..LockTestResults::default() };
    for (results, code, verdict) in [
        (known(), 0, JunitStatus::Skipped),
        (
            LockTestResults { unconfirmed: seen_once(Promise::OneHolder), ..LockTestResults::default() },
            0,
            JunitStatus::Skipped,
        ),
        (LockTestResults { unconfirmed: seen_once(Promise::Freed), ..known() }, 3, JunitStatus::Skipped),
        (LockTestResults { interrupted: true, ..known() }, 3, JunitStatus::Error),
    ] {
        let report = LockTestReport { allowed: &[Promise::OneHolder], ..report(&profile, &options, &results) };
        assert_eq!(report.exit_code(), code);
        assert_eq!(report.json()["result"] == "ok", code == 0);
        assert_eq!(report.json()["promises"][0]["broken"], !results.findings.is_empty());
        assert!(report.text().contains("one-holder (allowed)"), "{}", report.text());
        let case = &report.cases()[0];
        assert!(case.verdict == verdict && case.lines.concat().contains("B got the lock."));
        assert_eq!(case.lines.concat().contains("--allow one-holder"), verdict == JunitStatus::Skipped);
    }
}

#[test]
fn the_text_begins_with_the_worst_finding_that_is_not_allowed() {
    let finding = |promise: Promise, harm| LockFinding {
        harm,
        remedy: Some(format!("Mend {}.", promise.name())),
        ..seen_once(promise).remove(0)
    };
    let findings = vec![
        finding(Promise::OneHolder, BreachHarm::RunsTwice),
        finding(Promise::Quiet, BreachHarm::Noise),
        finding(Promise::Recovers, BreachHarm::DoesNotRun),
    ];
    let results = LockTestResults { findings, ..LockTestResults::default() };
    let profile = AdapterProfile { title: "Mine".to_owned(), ..AdapterProfile::default() };
    let text =
        LockTestReport { allowed: &[Promise::OneHolder], ..report(&profile, &Options::default(), &results) }.text();
    assert_eq!(
        Vec::from_iter(text.lines().take(3)),
        [
            "Mine failed the test. It kept 4 of 7 promises. Broken: one-holder (allowed), quiet, recovers.",
            "Most important: B got the lock.",
            "What to change: Mend recovers.",
        ]
    );
    assert!(text.contains("1. recovers: "), "{text}");
}

#[test]
fn a_finding_names_what_else_its_run_breaks() {
    let finding = LockFinding { also_broken: vec![Promise::Truthful], ..seen_once(Promise::HandsOff).remove(0) };
    let results = LockTestResults { findings: vec![finding], ..LockTestResults::default() };
    let text = report(&AdapterProfile::default(), &Options::default(), &results).text();
    assert!(text.contains("counted as part of this finding: truthful."), "{text}");
    assert!(text.contains("BROKEN truthful") && text.contains("/diagnose?symptom=twice"), "{text}");
    let profile = AdapterProfile::default();
    let options = Options::default();
    assert_eq!(
        LockTestReport { allowed: &[Promise::HandsOff], ..report(&profile, &options, &results) }.exit_code(),
        EXIT_OK
    );
}

#[test]
fn a_lock_that_stayed_held_in_the_protocol_check_breaks_the_promise_freed() {
    let profile = AdapterProfile::default();
    let options = Options::default();
    let results = LockTestResults::default();
    let report = LockTestReport { never_freed: Some("B was refused."), ..report(&profile, &options, &results) };
    assert!(report.text().contains("BROKEN freed") && report.text().contains("B was refused."));
    assert_eq!(report.exit_code(), EXIT_MISMATCH);
}

#[test]
fn a_warning_changes_no_result() {
    let warning = LockWarning {
        topic: WarningTopic::SilentMinority,
        sentence: "A was refused.".to_owned(),
        lines: Vec::new(),
        seq: 0,
    };
    let warnings = vec![WarningRun { warning, scenario: script::of_log(&[]), events: Vec::new() }];
    assert_eq!(result(&LockTestResults { warnings, ..LockTestResults::default() }, &[]), (0, 0, 0));
}

#[test]
fn a_regression_test_gets_a_caveat_unless_it_always_reproduced_the_finding() {
    assert_eq!(reliability(Replays { tries: 4, reproduced: 4 }), "This file reproduced the finding in 4 of 4 tries.");
    assert!(reliability(Replays { tries: 4, reproduced: 3 }).contains("3 of 4 tries, so it can pass"));
    assert!(reliability(Replays::default()).contains("not replayed"));
}

#[test]
fn a_mistake_in_the_protocol_check_fails_by_itself() {
    assert_eq!(result(&LockTestResults::default(), &["wrong".to_owned()]), (1, 1, 0));
}

#[test]
fn what_the_check_saw_of_the_lock_is_not_blamed_on_the_protocol() {
    let profile = AdapterProfile::default();
    let options = Options::default();
    let results = LockTestResults::default();
    let protocol_problems = ["B got the lock.\n    replica:  B".to_owned()];
    let text = LockTestReport { protocol_problems: &protocol_problems, ..report(&profile, &options, &results) }.text();
    assert_eq!(Vec::from_iter(text.lines().skip(1).take(2)), ["Most important: B got the lock.", ""]);
    assert!(text.contains("WRONG  B got the lock.\n    replica:  B") && !text.contains("protocol"), "{text}");
}
