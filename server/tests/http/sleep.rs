//! The machine sleeps. For a suspend, libfaketime moves the wall clock of `aegis` ahead, and leaves its monotonic clock
//! alone. The stores and replicas keep the real time. For a stall, the server is stopped.

use std::path::Path;
use std::process::Command;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::time::Duration;

use app::homework::data::{ExerciseResults, Grading, ResultKind, SubmissionReport};
use app::lesson::finale::data::{FinaleMainPage, FixStatus, NightStatus};
use app::lesson::scenes::data::LearnerState;
use app::run::puzzle::PuzzleCommand;
use app::stage::run_status::RunStatus;
use course::homework::{Exercise, break_it, release};
use domain::action::Action;
use domain::event::{Event, Kind, LoggedWhy, Why};
use engine::sleep::SLEPT_MESSAGE;
use nix::sys::signal::Signal;
use serde_json::json;

use super::finale;
use super::puzzles::PuzzleClient;
use super::undo::Session;
use crate::common::learner::Learner;
use crate::common::served::{Served, serve};
use crate::common::{INCONCLUSIVE, aegis, data_dir, output_with_status, processes_of, until_some};

/// The wall clock of a program under test.
struct WallClock(tempfile::TempDir);

impl WallClock {
    fn of(command: &mut Command) -> WallClock {
        let clock = WallClock(data_dir());
        clock.set_ahead(0);

        let library = Command::new("faketime").args(["-m", "-f", "+0", "printenv", "LD_PRELOAD"]).output();
        let library = String::from_utf8(library.expect("this test needs faketime").stdout).unwrap();
        command.env("LD_PRELOAD", library.trim()).env("FAKETIME_TIMESTAMP_FILE", clock.0.path().join("offset"));
        command.envs([("FAKETIME_NO_CACHE", "1"), ("FAKETIME_DONT_FAKE_MONOTONIC", "1")]);
        command.env("FAKETIME_FORCE_MONOTONIC_FIX", "0");
        clock
    }

    fn set_ahead(&self, minutes: u64) {
        let new = self.0.path().join("new");
        std::fs::write(&new, format!("+{minutes}m")).unwrap();
        std::fs::rename(new, self.0.path().join("offset")).unwrap();
    }

    /// Sleeps again and again during `work`, so that no try can finish. Then sets the clock right.
    fn keep_sleeping<T>(&self, work: impl FnOnce() -> T) -> T {
        let (working, ended) = mpsc::channel::<()>();
        std::thread::scope(|scope| {
            let _working = working;
            scope.spawn(move || {
                let mut minutes = 0;
                while ended.recv_timeout(Duration::from_millis(5)) == Err(RecvTimeoutError::Timeout) {
                    minutes += 1;
                    self.set_ahead(minutes);
                }
                self.set_ahead(0);
            });
            work()
        })
    }
}

fn lab_with_clock() -> (WallClock, Served) {
    let data = data_dir();
    let mut command = serve(data.path(), 0);
    (WallClock::of(&mut command), Served::spawn(&mut command, data))
}

#[test]
fn a_suspend_ends_the_holders_lease_also_in_links_files_and_after_undo() {
    let (clock, lab) = lab_with_clock();
    let run = Session::by_hand(&lab, json!({ "lease_ms": 600_000 }));
    run.steps("A");

    clock.set_ahead(11);
    run.think_until(|kind| matches!(kind, Kind::Slept { skipped_ms: 659_000..661_000, .. }));
    run.think_until(|kind| matches!(kind, Kind::ClockSet { elapsed_ms: 659_000..661_000, .. }));
    run.steps("AA");

    let has_given_up = |run: &Session| run.events().iter().rev().take_while(|event| !is_undo(event)).any(is_giving_up);
    assert!(has_given_up(&run) && has_given_up(&run.shared()));
    assert!(run.learner.page(&format!("/api/runs/{}/scenario", run.run)).contains("elapse"));

    let move_count = run.moves()["moves"].clone();
    run.act(json!({ "pause": "B" }));
    run.back();
    assert!(has_given_up(&run));
    assert_eq!(run.moves()["moves"], move_count);
}

fn is_undo(event: &Event) -> bool {
    matches!(event.kind, Kind::Undone { .. })
}

fn is_giving_up(event: &Event) -> bool {
    matches!(event.kind, Kind::Finished { why: LoggedWhy::Known(Why::ExpiredBeforeEntering), .. })
}

#[test]
fn a_holder_does_not_renew_during_a_stall_or_its_replay() {
    let lab = Served::start();
    let run = Session::by_hand(&lab, json!({ "lease_ms": 6000, "work_ms": 600_000, "renew": true }));
    run.steps("AA");

    // The time without the server is what this test is about.
    lab.signal(Signal::SIGSTOP);
    std::thread::sleep(Duration::from_secs(7));
    lab.signal(Signal::SIGCONT);
    run.think_until(|kind| matches!(kind, Kind::Slept { ms: 7000.., skipped_ms: 0 }));

    // The stall is logged before it joins the moves.
    until_some("the stall in the link", || run.moves()["address"].to_string().contains("elapse").then_some(()));
}

#[test]
fn a_puzzle_keeps_a_sleep_between_its_moves() {
    let (clock, mut lab) = lab_with_clock();
    let learner = Learner::new(&lab);
    let board = PuzzleClient(&learner, "pay-twice");
    board.send(PuzzleCommand::Open);
    board.play("A");
    clock.set_ahead(11);
    let before = board.play("B");

    let cookie = learner.cookie;
    lab.restart();
    let learner = Learner { lab: &lab, cookie };
    let after = PuzzleClient(&learner, "pay-twice").send(PuzzleCommand::Open);
    assert_eq!(after.moves, before.moves);

    let log: Vec<Event> = learner.json(&format!("/api/runs/{}/log", after.run.unwrap()));
    let is_sleep =
        |event: &Event| matches!(event.kind, Kind::StepBegan { action: Action::Elapse { ms: 659_000.. }, .. });
    assert!(log.iter().any(is_sleep));
}

#[test]
fn a_scene_with_a_sleep_does_not_count() {
    let (clock, lab) = lab_with_clock();
    let learner = Learner::new(&lab);

    let why = clock.keep_sleeping(|| {
        assert_eq!(learner.press("/lesson/6", "open=quorum-of-three&predict=p5&choice=no").status, 303);
        until_some("the end", || match learner.json::<LearnerState>("/api/lesson/steps/6").run?.status {
            RunStatus::Failed(why) => Some(why),
            RunStatus::Ended => Some(String::new()),
            _ => None,
        })
    });
    assert!(why.contains(SLEPT_MESSAGE), "{why}");
}

/// `aegis run` with a scenario that always holds.
fn run_command(data: &Path) -> Command {
    let file = data.join("wait.toml");
    let scenario = "name = 'wait'\ntitle = 'Wait'\n[[step]]\nwait = { ms = 1000 }\n[expect]\noverlaps = 0";
    std::fs::write(&file, scenario).unwrap();

    let mut command = Command::new(aegis());
    command.args(["run", "--data-dir"]).arg(data).arg(file);
    command
}

#[test]
fn a_scripted_run_is_repeated_after_a_sleep_or_else_inconclusive() {
    let data = data_dir();
    let mut command = run_command(data.path());
    let clock = WallClock::of(&mut command);

    let mut process = command.spawn().unwrap();
    let has_replica = || processes_of(data.path()).iter().any(|(_, command)| command.contains(" replica"));
    until_some("a replica", || has_replica().then_some(()));
    clock.set_ahead(1);
    assert!(process.wait().unwrap().success());

    let output = clock.keep_sleeping(|| output_with_status(&mut command, INCONCLUSIVE));
    assert!(output.contains(SLEPT_MESSAGE), "{output}");
}

/// Grades the model answer, and calls `meanwhile` once the test cases have begun.
fn grade(learner: &Learner, exercise: &Exercise, mut meanwhile: impl FnMut()) -> SubmissionReport {
    let path = format!("/api/homework/{}", exercise.slug);
    assert!(learner.ask("POST", &format!("{path}/grading"), "text/plain", exercise.model).status < 300);

    until_some("the result", || {
        let Some(grading) = learner.json::<Option<Grading>>(&format!("{path}/grading")) else { return Some(()) };
        if grading.total > 0 {
            meanwhile();
        }
        None
    });
    learner.json::<ExerciseResults>(&format!("{path}/results")).shown.unwrap()
}

#[test]
fn a_grading_is_repeated_after_a_sleep_and_never_fails_for_it() {
    let (clock, lab) = lab_with_clock();
    let learner = Learner::new(&lab);

    let report = clock.keep_sleeping(|| grade(&learner, &release::EXERCISE, || ()));
    assert_eq!((report.kind, report.message.as_deref()), (ResultKind::LabFailed, Some(SLEPT_MESSAGE)));

    // This exercise does not compare the server's clock with a store's.
    assert_eq!(grade(&learner, &break_it::EXERCISE, || clock.set_ahead(1)).kind, ResultKind::Passed);
}

#[test]
fn a_night_with_a_sleep_is_not_shared_and_run_again_runs_it() {
    let (clock, lab) = lab_with_clock();
    let (learner, other) = (Learner::new(&lab), Learner::new(&lab));
    let ended = |learner: &Learner| {
        let page = || learner.json::<FinaleMainPage>("/api/lesson/fix");
        until_some("six nights", || Some(page()).filter(|page| page.fix_status != FixStatus::Running))
    };

    let page = clock.keep_sleeping(|| ended(&learner));
    let slept = NightStatus::Inconclusive(SLEPT_MESSAGE.to_owned());
    assert!(page.nights.iter().all(|line| line.status == slept), "{:?}", page.nights);
    assert!(ended(&other).nights.iter().all(|line| line.status != slept));

    let first = finale::runs(finale::measured(&other));
    finale::press(&learner, "ask=again");
    let second = finale::runs(finale::measured(&learner));
    assert!(second.iter().all(|run| !first.contains(run)), "{first:?} {second:?}");
}
