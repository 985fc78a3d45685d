//! Many learners at once, all from one address.

use std::collections::BTreeSet;
use std::sync::Barrier;
use std::time::{Duration, Instant};

use app::lesson::scenes::data::{LearnerState, OpenRun};
use app::matrix::{MatrixPage, PendingRun};
use app::run::puzzle::{PuzzleCommand, PuzzleState};
use app::stage::run_status::RunStatus;
use serde_json::json;

use super::by_hand::Run;
use crate::common::learner::Learner;
use crate::common::served::{Served, serve};
use crate::common::{data_dir, until_some};

const CLASS: usize = 30;

fn open(learner: &Learner, step: u8, script: &str) {
    let answer = learner.press(&format!("/lesson/{step}"), &format!("open={script}"));
    assert_eq!(answer.status, 303, "{}", answer.body);
}

fn run(learner: &Learner, step: u8) -> OpenRun {
    learner.json::<LearnerState>(&format!("/api/lesson/steps/{step}")).run.unwrap()
}

/// Takes three of the four places for puzzles that `--labs 1` gives, for as long as the returned streams are open.
pub fn leave_one_puzzle_place(lab: &Served) -> [impl Iterator<Item = String>; 3] {
    [(); 3].map(|()| {
        let learner = Learner::new(lab);
        let open = || learner.post("/api/puzzles/both-inside", &json!(PuzzleCommand::Open)).body;
        let run = until_some("a puzzle", || serde_json::from_str::<PuzzleState>(&open()).unwrap().run);
        learner.listen(&format!("/api/runs/{run}/events"))
    })
}

/// Lets a whole class do the same thing at the same moment.
fn all_at_once(class: &[Learner], act: impl Fn(&Learner) + Sync) {
    let bell = Barrier::new(class.len());
    std::thread::scope(|scope| {
        for learner in class {
            scope.spawn(|| {
                bell.wait();
                act(learner);
            });
        }
    });
}

#[test]
fn a_guess_does_not_wait_for_the_whole_matrix_of_another_learner() {
    let lab = Served::start();
    let [eager, other] = [(); 2].map(|()| Learner::new(&lab));
    assert_eq!(eager.post("/api/matrix/runs", &json!({ "all": true })).status, 202);
    assert_eq!(other.press("/matrix", "predict=none/wake-together/twice").status, 303);
    until_some("the guess has its result", || {
        let page: MatrixPage = other.json("/api/matrix/page?cell=none/wake-together");
        assert!(page.position <= Some(1), "the guess is number {:?}", page.position);
        page.selected()?.shown_result().map(drop)
    });

    let last = "cell=pg-lease/fifty-waiters";
    let page: MatrixPage = eager.json(&format!("/api/matrix/page?{last}"));
    assert_eq!(page.selected().unwrap().pending_run, Some(PendingRun::Waits));
    assert!(page.position > Some(1), "{:?}", page.position);
    assert!(eager.page(&format!("/matrix?{last}")).contains("You’re number "));
}

#[test]
#[ignore = "needs the whole machine: scripts/test --all runs it"]
fn thirty_learners_hand_in_their_homework_at_once() {
    let lab = Served::start();
    let class: Vec<Learner> = (0..CLASS).map(|_| Learner::new(&lab)).collect();
    let exercise = course::homework::exercise("release").unwrap();
    all_at_once(&class, |learner| {
        let path = "/api/homework/release/grading";
        assert_eq!(learner.ask("POST", path, "text/plain", exercise.starter).status, 202);
        until_some("the result", || (learner.page(path) == "null").then_some(()));
        // A progress file leaves out the submissions that the lab could not grade.
        let progress: serde_json::Value = learner.json("/api/lesson/progress");
        assert_eq!(progress["homework"]["release"]["submissions"][0]["text"], exercise.starter);
    });
}

#[test]
fn runs_wait_in_a_line_and_a_new_run_ends_the_previous_one() {
    let data = data_dir();
    let lab = Served::spawn(serve(data.path(), 0).args(["--labs", "1"]), data);
    let _others = leave_one_puzzle_place(&lab);
    let [first, second, third] = [(); 3].map(|()| Learner::new(&lab));
    // A puzzle keeps its place for as long as its learner looks at it.
    let board = |learner: &Learner, command| -> PuzzleState {
        serde_json::from_str(&learner.post("/api/puzzles/both-inside", &json!(command)).body).unwrap()
    };
    until_some("the first run", || board(&first, PuzzleCommand::Open).run);
    let places = [&second, &third].map(|learner| board(learner, PuzzleCommand::Open).wait.unwrap());
    assert_eq!(places, [1, 2].map(RunStatus::InLine));

    open(&first, 1, "both");
    until_some("the second run", || board(&second, PuzzleCommand::Look).run);
    assert_eq!(board(&third, PuzzleCommand::Look).wait, Some(RunStatus::InLine(1)));
    until_some("a scripted run beside it", || {
        board(&second, PuzzleCommand::Look);
        (run(&first, 1).status == RunStatus::Ended).then_some(())
    });

    // The first learner's run was replaced while it was open, and the third one's while it waited.
    open(&third, 1, "both");
    for learner in [&first, &third] {
        until_some("the end of the puzzle's run", || {
            let state = board(learner, PuzzleCommand::Look);
            (state.run.is_none() && state.wait.is_none()).then_some(())
        });
    }
}

#[test]
fn the_runs_of_a_single_learner_are_no_line() {
    let data = data_dir();
    let lab = Served::spawn(serve(data.path(), 0).args(["--labs", "1"]), data);
    let learner = Learner::new(&lab);
    open(&learner, 2, "m3@pg-lease");
    until_some("the three runs", || {
        let status = run(&learner, 2).status;
        assert!(!matches!(status, RunStatus::InLine(_)));
        (status == RunStatus::Ended).then_some(())
    });
}

#[test]
fn a_rate_limit_stops_one_learner_and_not_the_class() {
    let lab = Served::start();
    let (eager, other) = (Learner::new(&lab), Learner::new(&lab));
    let press = |learner: &Learner| learner.press("/lesson/1", "jump=high").status;
    assert!((0..1000).any(|_| press(&eager) == 429));
    assert_eq!([(); 20].map(|()| press(&other)), [422; 20]);
}

#[test]
#[ignore = "needs the whole machine: scripts/test --all runs it"]
#[expect(clippy::print_stdout, reason = "docs/benchmarks.md takes its figures from here")]
fn thirty_learners_start_a_scene_at_once() {
    let lab = Served::start();
    let class: Vec<Learner> = (0..CLASS).map(|_| Learner::new(&lab)).collect();
    for (step, script) in [(1, "both"), (5, "crash-retry")] {
        let bell = Barrier::new(CLASS);
        let take_part = |learner: &Learner| {
            bell.wait();
            let began = Instant::now();
            open(learner, step, script);
            let mut waited = None;
            let run = until_some("the run", || {
                let LearnerState { animation, run, .. } = learner.json(&format!("/api/lesson/steps/{step}"));
                waited = waited.or((animation.steps.len() > 1).then(|| began.elapsed()));
                // A page in the line asks once a second.
                if matches!(run.as_ref()?.status, RunStatus::InLine(_)) {
                    std::thread::sleep(Duration::from_millis(750));
                }
                run.filter(|run| matches!(run.status, RunStatus::Stopped | RunStatus::Ended | RunStatus::Failed(_)))
            });
            assert!(!matches!(run.status, RunStatus::Failed(_)), "{:?}", run.status);
            (waited.unwrap(), run.id)
        };
        let (waits, runs): (Vec<Duration>, BTreeSet<String>) = std::thread::scope(|scope| {
            let learners: Vec<_> = class.iter().map(|learner| scope.spawn(|| take_part(learner))).collect();
            learners.into_iter().map(|learner| learner.join().unwrap()).unzip()
        });
        let longest = waits.into_iter().max().unwrap();
        println!("step {step}: the last run began after {longest:.1?}");
        assert_eq!(runs.len(), CLASS, "everybody has a run of their own");
        assert!(longest <= Duration::from_secs(30), "step {step}: {longest:?}");
    }
}

#[test]
#[ignore = "needs the whole machine: scripts/test --all runs it"]
fn thirty_learners_change_their_lock_at_once() {
    let data = data_dir();
    let lab = Served::spawn(serve(data.path(), 0).args(["--labs", &CLASS.to_string()]), data);
    let class: Vec<Learner> = (0..CLASS).map(|_| Learner::new(&lab)).collect();
    for strategy in ["pg-lease", "redis-set-nx"] {
        all_at_once(&class, |learner| {
            let run = Run::start(learner, json!({ "set": { "strategy": strategy } }));
            assert_eq!(run.setup().strategy.to_string(), strategy);
            run.step("A");
        });
    }
    assert!(lab.get("/metrics").body.contains(&format!("aegis_live_sessions {CLASS}")));
}
