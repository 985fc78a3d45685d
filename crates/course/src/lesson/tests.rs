//! Tests that apply to every lesson step.

use super::{Check, Record, STEPS};

#[test]
fn steps_are_numbered_and_have_a_title() {
    for (step, number) in STEPS.iter().zip(1..) {
        assert_eq!(step.number, number);
        assert!(!step.title().is_empty(), "step {number}");
    }
}

#[test]
fn task_ids_are_unique_within_a_step() {
    for step in STEPS {
        for (index, task) in step.tasks.iter().enumerate() {
            assert!(!task.hints.is_empty() && !task.marks.is_empty());
            assert!(step.tasks[..index].iter().all(|other| other.id != task.id), "{}{}", step.number, task.id);
        }
    }
}

/// A task's check must return one of the hints that the task declares, because the page has no text for any other.
#[test]
fn an_empty_log_proves_nothing_and_gives_a_listed_hint() {
    for step in STEPS {
        for task in step.tasks {
            let evaluation = match task.check {
                Check::Log(check) => check(&Record::default()),
                Check::Matrix(check) => check(&[]),
                Check::OwnRuns(check) => check(&[]),
                Check::Quiz(check) => check(0),
            };
            assert_eq!(evaluation.proved, [], "{}{}", step.number, task.id);
            let hint = evaluation.hint.expect("an empty log misses something");
            assert!(task.hints.contains(&hint), "{}{}: {hint} is not listed", step.number, task.id);
        }
    }
}
