use super::{EXERCISE, grade};
use crate::homework::Graded;

/// The reference solution with some keys overridden. Keys are paths such as `Renewing.zero`.
fn model(changes: &[(&str, &str)]) -> String {
    let mut section = "";
    let mut text = String::new();
    let mut changed = 0;
    for line in EXERCISE.model.lines() {
        if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            section = name;
        }
        let key = line.split(" = ").next().unwrap_or_default();
        let whole = if section.is_empty() { key.to_owned() } else { format!("{section}.{key}") };
        match changes.iter().find(|(name, _)| *name == whole) {
            Some((_, value)) => {
                changed += 1;
                text.push_str(&format!("{key} = {value}\n"));
            }
            None => text.push_str(&format!("{line}\n")),
        }
    }
    assert_eq!(changed, changes.len(), "{changes:?}");
    text
}

/// Overrides for the reference solution, as pairs of TOML key and new value.
type Changes = &'static [(&'static str, &'static str)];

fn failed(text: &str) -> (String, usize) {
    match grade(text) {
        Graded::Failed(failure) => {
            assert!(failure.steps.lines().count() > 0 && !failure.expected.is_empty());
            (failure.reason.clone(), failure.steps.lines().count())
        }
        other => panic!("{text}\n{other:?}"),
    }
}

#[test]
fn right_answers_pass() {
    let right = [
        model(&[]),
        // A stops as soon as a renewal fails.
        model(&[("Renewing.error", "\"Stopped\""), ("Renewing.timeout", "\"Stopped\"")]),
        // After a failed renewal, A sends the next one immediately.
        model(&[("Renewing.error", "\"Renewing\""), ("Renewing.timeout", "\"Renewing\"")]),
        // `Renewing` needs no deadline timer here, because a renewal times out within the safety margin.
        model(&[("timeout", "1"), ("Renewing.deadline", "\"-\"")]),
        model(&[("margin", "2"), ("renew_every", "1")]),
    ];
    for text in right {
        let graded = grade(&text);
        assert!(graded.is_passed(), "{text}\n{graded:?}");
    }
}

#[test]
fn a_passed_answer_says_what_was_explored() {
    let Graded::Passed { case_count, details: Some(details), .. } = grade(EXERCISE.model) else { panic!() };
    assert!(case_count > 1000, "{case_count}");
    assert!(details.contains(&case_count.to_string()) && details.contains("second 14"), "{details}");
}

#[test]
fn wrong_answers_fail_for_the_expected_reason_in_the_fewest_moves() {
    const WENT_ON: &str = "went on after \"not yours\"";
    const BOTH: &str = "both inside";
    assert_eq!(failed(EXERCISE.starter), (WENT_ON.to_owned(), 8), "starter");
    let wrong: &[(Changes, &str, usize)] = &[
        (&[("Renewing.zero", "\"-\"")], WENT_ON, 8),
        (&[("Renewing.zero", "\"Holding\"")], WENT_ON, 8),
        (&[("Renewing.deadline", "\"-\"")], BOTH, 10),
        (&[("Renewing.deadline", "\"-\""), ("timeout", "3")], BOTH, 10),
        (&[("Holding.deadline", "\"-\"")], BOTH, 12),
        (&[("base", "\"answered\"")], BOTH, 9),
        (&[("base", "\"answered\""), ("margin", "3")], BOTH, 9),
        (&[("margin", "0")], BOTH, 10),
        (&[("Renewing.timeout", "\"Holding+\"")], BOTH, 12),
        (&[("Renewing.error", "\"Holding+\"")], BOTH, 12),
        (&[("Renewing.deadline", "\"Renewing\"")], BOTH, 11),
        (&[("Renewing.deadline", "\"Renewing\""), ("Holding.deadline", "\"Renewing\"")], BOTH, 11),
    ];
    for (changes, reason, moves) in wrong {
        assert_eq!(failed(&model(changes)), ((*reason).to_owned(), *moves), "{changes:?}");
    }
}

#[test]
fn a_table_that_releases_the_lock_without_need_fails() {
    let wrong: &[&[(&str, &str)]] = &[
        &[("Renewing.ok", "\"Holding\"")],
        &[("renew_every", "4"), ("timeout", "1")],
        &[("renew_every", "5")],
        &[("renew_every", "6")],
        &[("margin", "6")],
        &[("Holding.renew_due", "\"Stopped\"")],
        &[("Holding.renew_due", "\"-\"")],
    ];
    for changes in wrong {
        assert_eq!(failed(&model(changes)).0, "let go without trouble", "{changes:?}");
    }
}

/// Timers must not fire repeatedly within one second. Otherwise the model's clock would stop, and the search would miss
/// violations.
#[test]
fn a_timer_that_changes_nothing_cannot_stop_the_time() {
    for key in ["Holding.deadline", "Renewing.deadline", "Holding.renew_due"] {
        for value in ["\"Holding\"", "\"Holding+\"", "\"Renewing\""] {
            if (key, value) != ("Holding.renew_due", "\"Renewing\"") {
                failed(&model(&[(key, value)]));
            }
        }
    }
}

#[test]
fn an_invalid_table_is_refused_with_its_position() {
    let mistake = |text: &str| match grade(text) {
        Graded::YourError(mistake) => (mistake.line.unwrap(), mistake.column.unwrap(), mistake.message),
        other => panic!("{other:?}"),
    };
    let (line, column, message) = mistake(&model(&[("Renewing.zero", "\"Stoped\"")]));
    assert_eq!((line, column), (12, 8));
    assert!(message.contains("`\"Stopped\"`"), "{message}");
    let (line, _, message) = mistake(&model(&[("margin", "99")]));
    assert_eq!(line, 1);
    assert!(message.contains("0 to 12"), "{message}");
    let (line, _, message) = mistake(&EXERCISE.model.replace("renew_due", "renew_doe"));
    assert!(line == 6 || line == 7, "{line}");
    assert!(message.contains("renew_d"), "{message}");
    assert_eq!(mistake("margin = = 1").0, 1);
    assert!(mistake("margin = 1").2.contains("needs"), "");
}
