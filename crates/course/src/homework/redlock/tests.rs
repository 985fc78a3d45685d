use super::{EXERCISE, grade};
use crate::homework::Graded;

/// The reference solution with some definitions replaced.
fn with(changes: &[(&str, &str)]) -> String {
    let line = |line: &str| {
        let name = line.split(" = ").next().unwrap_or_default();
        let changed = changes.iter().find(|(changed, _)| *changed == name);
        changed.map_or_else(|| line.to_owned(), |(name, value)| format!("{name} = {value}"))
    };
    EXERCISE.model.lines().map(line).collect::<Vec<_>>().join("\n")
}

fn failed(text: &str) -> (String, String) {
    match grade(text) {
        Graded::Failed(failure) => (failure.reason, failure.steps),
        other => panic!("{text}\n{other:?}"),
    }
}

#[test]
fn right_answers_always_pass_with_the_same_result() {
    for changes in [
        &[][..],
        &[("quorum", "(n + 2) / 2")],
        &[("acquired", "granted * 2 > n and validity > 0")],
        &[("validity", "lease * 99 / 100 - elapsed - 2")],
        &[("acquired", "validity >= 1 and granted >= quorum")],
        &[("validity", "max(0, lease - elapsed - lease / 100 - 2)")],
        &[("node_timeout_ms", "50"), ("retry_jitter_ms", "1")],
        // A timeout just above 40 ms passes, because the grader's slow nodes reply after 40 ms.
        &[("node_timeout_ms", "45")],
        &[("node_timeout_ms", "41")],
        // This is the exact bound: on a node whose clock runs 1 % fast, the lease expires after `lease / 1.01`.
        &[("validity", "lease / 1.01 - elapsed - 1")],
        &[("validity", "lease * 100 / 101 - elapsed - 2")],
        &[("validity", "lease * 0.99 - elapsed - 1")],
        &[("validity", "lease - elapsed - (lease * 0.01 + 2)")],
        &[("validity", "lease - (elapsed + lease / 50 + 2)")],
        &[("quorum", "n - (n - 1) / 2"), ("acquired", "not (granted < quorum or validity <= 0)")],
        &[("acquired", "min(granted - n / 2, validity) > 0")],
        &[("node_timeout_ms", "300"), ("retry_jitter_ms", "200")],
    ] {
        let text = with(changes);
        let first = grade(&text);
        assert!(first.is_passed(), "{text}\n{first:?}");
        for _ in 0..2 {
            assert_eq!(grade(&text), first);
        }
    }
}

#[test]
fn wrong_answers_fail_for_the_expected_reason() {
    const DISJOINT: &str = "two disjoint quorums";
    const REFUSED: &str = "majority refused";
    const LONG: &str = "trusted too long";
    const TIMID: &str = "too timid";
    const EMPTY: &str = "grant without validity";
    let (reason, steps) = failed(EXERCISE.starter);
    assert_eq!(reason, DISJOINT);
    assert!(steps.contains("n = 3") && steps.contains("A gets the lock on 1 of the nodes, B on 1"), "{steps}");
    let wrong: &[(&str, &str, &str, &str)] = &[
        ("quorum", "n / 2", DISJOINT, "n = 3"),
        ("quorum", "(n + 1) / 2", DISJOINT, "n = 4"),
        ("quorum", "3", DISJOINT, "n = 6"),
        ("acquired", "granted >= quorum or validity > 0", DISJOINT, "n = 3"),
        ("quorum", "n - 1", REFUSED, "n = 5"),
        ("quorum", "n", REFUSED, "n = 3"),
        ("validity", "lease - lease / 100 - 2", LONG, "elapsed = "),
        ("validity", "lease - elapsed", LONG, "lease = 10,"),
        ("validity", "lease - elapsed - 2", LONG, "lease = 1"),
        ("validity", "lease - elapsed - lease / 100", LONG, "lease = 1"),
        ("validity", "lease - elapsed - elapsed / 100 - 2", LONG, "lease = 1"),
        ("validity", "(lease - elapsed) * 99 / 100 - 2", LONG, "elapsed = "),
        ("validity", "lease - elapsed + lease / 100 + 2", LONG, "lease = 1"),
        ("validity", "max(1, lease - elapsed - lease / 100 - 2)", LONG, "elapsed = "),
        ("validity", "lease / 2 - elapsed", TIMID, "lease = "),
        ("acquired", "granted >= quorum and validity >= 0", EMPTY, "validity = 0"),
        ("acquired", "granted >= quorum", EMPTY, "validity = "),
        ("acquired", "validity > 0 and granted > quorum", REFUSED, "n = 3"),
        ("acquired", "granted >= quorum and validity > 200", "counted wrongly", "is dead"),
        ("acquired", "granted >= quorum and validity > lease / 2", "counted wrongly", "is dead"),
        ("node_timeout_ms", "1500", "nothing left", "node_timeout_ms"),
        ("node_timeout_ms", "20", "live nodes given up", "node_timeout_ms = 20"),
        ("node_timeout_ms", "40", "live nodes given up", "node_timeout_ms = 40"),
        ("node_timeout_ms", "-1", "live nodes given up", "node_timeout_ms = -1"),
        ("quorum", "n / 2 + 2", REFUSED, "n = 3"),
        ("validity", "lease / 1.01 - elapsed", LONG, "lease = "),
        ("validity", "(lease - elapsed) / 1.01 - 1", LONG, "elapsed = "),
        ("validity", "lease - elapsed - 15", TIMID, "lease = "),
        ("validity", "lease * 0.9 - elapsed", LONG, "lease = "),
        ("validity", "lease * granted / n - elapsed - lease / 100 - 2", TIMID, "granted = 3"),
        ("validity", "lease - elapsed / 2 - lease / 100 - 2", LONG, "elapsed = "),
        ("retry_jitter_ms", "-5", "retries in step", "retry_jitter_ms = -5"),
        ("retry_jitter_ms", "0", "retries in step", "retry_jitter_ms = 0"),
        ("retry_jitter_ms", "5000", "waits too long", "retry_jitter_ms = 5000"),
    ];
    let mut unexpected = Vec::new();
    for (name, value, reason, says) in wrong {
        let (found, steps) = failed(&with(&[(name, value)]));
        if found != *reason || !(steps.contains(says) || *says == "node_timeout_ms") {
            unexpected.push(format!("{name} = {value}: {found} and not {reason}: {steps}"));
        }
    }
    assert!(unexpected.is_empty(), "{}", unexpected.join("\n"));
}

#[test]
fn an_answer_that_never_acquires_fails() {
    assert_eq!(failed(&with(&[("validity", "0")])).0, "majority refused");
    assert_eq!(failed(&with(&[("acquired", "false")])).0, "majority refused");
    assert_eq!(failed(&with(&[("acquired", "true")])).0, "two disjoint quorums");
}

#[test]
fn failed_computations_name_the_numbers() {
    let Graded::YourError(mistake) = grade(&with(&[("quorum", "n / (n - 3)")])) else { panic!() };
    assert_eq!((mistake.line, mistake.column), (Some(1), Some(12)));
    assert!(mistake.message.contains("division by zero, with n = 3"), "{}", mistake.message);
    let Graded::YourError(mistake) = grade(&with(&[("quorum", "granted")])) else { panic!() };
    assert!(mistake.message.contains("`granted` is not known here (allowed: `n`)"), "{}", mistake.message);
}
