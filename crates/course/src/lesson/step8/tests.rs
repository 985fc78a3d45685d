use crate::lesson::{Check, Evaluation, MatrixAnswer, step};

fn check(task: &str, cells: &[MatrixAnswer]) -> Evaluation {
    let Check::Matrix(check) = step(8).unwrap().task(task).unwrap().check else { panic!("task {task}") };
    check(cells)
}

fn cell(script: &str, guard: &str, covered: Option<bool>, predicted_first: bool) -> MatrixAnswer {
    let (script, strategy, guard) = (script.to_owned(), "pg-lease".to_owned(), guard.to_owned());
    MatrixAnswer { script, strategy, guard, covered, predicted_first }
}

#[test]
fn twelve_cells_must_be_predicted_before_they_are_measured() {
    assert_eq!(check("a", &[]).hint, Some("nothing-said"));
    let cells = |n: usize, covered, first| vec![cell("x", "none", covered, first); n];
    assert_eq!(check("a", &cells(12, Some(true), false)).hint, Some("nothing-said"));
    assert_eq!(check("a", &cells(12, None, true)).hint, Some("nothing-run"));
    assert_eq!(check("a", &cells(11, Some(false), true)).hint, Some("too-few"));
    assert_eq!(check("a", &cells(12, Some(false), true)).proved.len(), 1);
}

#[test]
fn one_strategy_with_one_guard_must_cover_all_required_faults() {
    let all = ["crash-while-holding", "pause-past-lease", "work-longer-than-lease", "cut-off"];
    let mut cells: Vec<MatrixAnswer> = all.iter().map(|script| cell(script, "none", Some(true), false)).collect();
    assert_eq!(check("c", &cells).hint, Some("no-guard"));
    cells.iter_mut().for_each(|cell| cell.guard = "current-epoch".to_owned());
    assert_eq!(check("c", &cells).proved.len(), 1);
    assert_eq!(check("c", &cells[..3]).hint, Some("incomplete"));
    cells[1].covered = Some(false);
    assert_eq!(check("c", &cells).hint, Some("not-covered"));
}

#[test]
fn three_right_answers_pass_the_quiz() {
    let Check::Quiz(quiz) = step(8).unwrap().task("d").unwrap().check else { panic!("no quiz") };
    assert_eq!((quiz(0).hint, quiz(2).hint, quiz(3).proved.len()), (Some("unanswered"), Some("too-few"), 1));
}
