//! Tests that apply to every lesson step.

use super::{Check, RunRecord, STEPS, Scene, puzzle};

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
            assert!(!task.marks.is_empty());
            assert!(step.tasks[..index].iter().all(|other| other.id != task.id), "{}{}", step.number, task.id);
        }
    }
}

#[test]
fn the_steps_name_their_own_tasks() {
    for step in STEPS {
        assert!(step.required.iter().all(|id| step.task(id).is_some()), "step {}", step.number);
        for (task, mark) in step.scenes.iter().flat_map(Scene::marks) {
            assert!(step.task(task).unwrap().marks.contains(&mark), "{}/{task}/{mark}", step.number);
        }
    }
}

/// A task's check must return one of the hints that the task declares, because the page has no text for any other.
#[test]
fn an_empty_log_proves_nothing_and_gives_a_listed_hint() {
    for step in STEPS {
        for task in step.tasks {
            let evaluation = match task.check {
                Check::LearnerTest(check) => check(&RunRecord::default(), &RunRecord::default()),
                Check::Scenes => {
                    let has_scene =
                        |mark: &&str| step.scenes.iter().flat_map(Scene::marks).any(|one| one == (task.id, *mark));
                    assert!(task.marks.iter().all(has_scene), "{}{}", step.number, task.id);
                    continue;
                }
                Check::Puzzle(id) => {
                    assert!(puzzle::find(id).is_some(), "there is no puzzle {id}");
                    continue;
                }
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

#[test]
fn the_explanations_say_where_shedlock_differs_from_the_labs_lease() {
    for (number, words) in [(5, "silently stops renewing"), (6, "compares only the host name")] {
        let (_, explanation) = super::step(number).unwrap().text.split_once(":::explain").unwrap();
        assert!(explanation.contains(words), "step {number}");
    }
}
