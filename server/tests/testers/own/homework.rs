//! Tests of exercise `own-lock`, on the command line and on its page.

use std::fs;

use course::homework::own_lock::EXERCISE;

use super::TestFolder;
use crate::common::learner::{Learner, form};
use crate::common::served::Served;

#[test]
#[ignore = "scripts/test --all"]
fn model_answer_passes() {
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("model.py"), EXERCISE.model).unwrap();
    assert!(folder.run(0, "grade own-lock -- python3 -u model.py").contains("no violation in 9 test cases"));
}

#[test]
#[ignore = "scripts/test --all"]
fn example_fails_with_a_run_that_opens() {
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("mine.py"), folder.run(0, "lock example")).unwrap();
    let text = folder.run(1, "grade own-lock -- python3 mine.py");
    assert!(text.contains("test case 3: Pause while acquiring"), "{text}");
    let path = text.split("http://localhost:3000").nth(1).unwrap().trim();
    let lab = Served::spawn(&mut folder.command("serve --port 0"), folder.0);
    assert!(Learner::new(&lab).page(lab.get(path).header("location").unwrap()).contains("Your lock “mine”"));
}

#[test]
fn page_grades_a_named_lock_and_never_starts_a_command() {
    let folder = TestFolder::new();
    let lab = Served::spawn(&mut folder.command("serve --port 0 --lock x='python3 lock.py'"), folder.0);
    let learner = Learner::new(&lab);
    let grade = |text| {
        assert_eq!(learner.press("/homework/own-lock", &form(&[("text", text), ("do", "grade")])).status, 303);
        learner.page("/homework/own-lock")
    };
    assert!(grade("touch started").contains("own locks: x") && !lab.data.path().join("started").exists());
    fs::write(lab.data.path().join("lock.py"), "raise SystemExit('edited since the start')").unwrap();
    assert!(grade("X\r\n").contains("exited by itself"));
}
