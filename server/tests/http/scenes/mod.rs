//! Plays every scene of the lesson on real stores, and compares what the stage shows with the log of each run. The
//! lab finds only Postgres and Redis, as after a plain `scripts/run`.

mod fleet;
pub mod frames;
mod lease;
mod partition;

use app::lesson::pages::Lesson;
use app::lesson::scenes::data::{LearnerState, SceneData};
use app::stage::run_status::RunStatus;
use domain::machine::TaskState;
use film::PictureKind;

use super::missing_stores::without_coordinators;
use crate::common::learner::{Learner, form};
use crate::common::served::Served;
use crate::common::until_some;

/// A run on a busy machine may not count. The learner then presses "Run again".
const TRIES: usize = 3;

fn press(learner: &Learner, step: u8, fields: &[(&str, &str)]) {
    let answer = learner.press(&format!("/lesson/{step}"), &form(fields));
    assert_eq!(answer.status, 303, "{fields:?}: {}", answer.body);
}

pub fn learned(learner: &Learner, step: u8) -> LearnerState {
    learner.json(&format!("/api/lesson/steps/{step}"))
}

/// Plays a scene to its end, and keeps its result.
pub fn play(learner: &Learner, step: u8, scene: &SceneData) -> LearnerState {
    play_run(learner, step, scene, &scene.runs[0].script)
}

fn play_run(learner: &Learner, step: u8, scene: &SceneData, script: &str) -> LearnerState {
    let mut failures = Vec::new();
    while failures.len() < TRIES {
        press(learner, step, &[("open", script)]);
        let mut has_stopped = false;
        let ended = until_some(&scene.id, || {
            let LearnerState { run, animation, .. } = learned(learner, step);
            let run = run.unwrap();
            match run.status {
                RunStatus::Stopped => {
                    has_stopped = true;
                    if let Some(summary) = Lesson::step(step).unwrap().stop_captions.get(&scene.id) {
                        assert_eq!(&animation.steps.last().unwrap().caption, summary);
                    }
                    for track in &animation.tracks {
                        let is_shown = |mark: &film::timeline::Mark| mark.frame < track.frames.len();
                        assert!(track.timeline.marks.iter().all(is_shown), "{} gives its answer away", scene.id);
                    }
                    press(learner, step, &[("skip", &run.id)]);
                }
                RunStatus::Failed(why) => return Some(Err(why)),
                RunStatus::Ended => return Some(Ok(run.id)),
                _ => {}
            }
            None
        });
        match ended {
            Ok(run) => {
                assert_eq!(
                    has_stopped,
                    scene.key_question.is_some() || scene.strike_label.is_some(),
                    "{} stops for its question",
                    scene.id
                );
                press(learner, step, &[("seen", &run)]);
                return learned(learner, step);
            }
            Err(why) => failures.push(why),
        }
    }
    panic!("scene {} of step {step} never counted: {failures:?}", scene.id)
}

/// Checks that the scene's incidents have filled their cells, with the outcome that the matrix expects of its own runs.
fn check_matrix(learner: &Learner, step: u8, scene: &SceneData) {
    let incidents = course::lesson::scripts::incidents();
    for told in
        incidents.iter().filter(|told| told.step == step && scene.runs.iter().any(|run| run.script == told.script))
    {
        let strategy = told.strategy.to_string();
        let Some(expected) = testers::matrix::incidents::expected(told.incident, &strategy, told.retry) else {
            continue;
        };
        let guard = domain::guard::guard_name(told.guard);
        let retry = if told.retry { "on" } else { "off" };
        let query = format!("guard={guard}&retry={retry}&cell={strategy}/{}", told.incident.name());
        // A run is stored a moment after its log has ended.
        let outcome = until_some(&query, || {
            let page: app::matrix::MatrixPage = learner.json(&format!("/api/matrix/page?{query}"));
            Some(page.selected()?.shown_result()?.summary()?.outcome)
        });
        assert_eq!(outcome, expected.outcome(told.guard), "{told:?}");
    }
}

/// Both stores go down, and then differ until the end.
fn check_restart(animation: &film::Animation) {
    let frames = |step: usize| [0, 1].map(|track| animation.frame(track, step).unwrap());
    let is_down = |step: &usize| {
        frames(*step).iter().zip(&animation.tracks).all(|(frame, track)| frame.is_down(track.config.stores[0]))
    };
    let down = (0..animation.steps.len()).find(is_down).expect("a step shows the outage");
    for step in down + 1..animation.steps.len() {
        assert_eq!(
            frames(step).map(|frame| frame.store.is_held_by("A")),
            [false, true],
            "{}",
            animation.steps[step].caption
        );
    }
}

fn play_with_and_without_switch(learner: &Learner, step: u8, scene: &SceneData) {
    for (run, is_last) in scene.runs.iter().zip([false, true]) {
        let learned = play_run(learner, step, scene, &run.script);
        assert_eq!(learned.is_complete(scene), is_last, "{}", run.script);
        let sync_points = Lesson::step(step).unwrap().sync_points_of(&scene.id, &run.script);
        assert_eq!(
            learned.animation.steps.len(),
            sync_points.len(),
            "each caption happens: {:#?}",
            learned.animation.steps
        );
        let track = &learned.animation.tracks[0];
        frames::compare(learner, &learned.results[&run.script].run, track, &run.script);
        if scene.picture == PictureKind::Flow {
            assert!(track.audit_statements["B"].contains("'skipped'"), "{:?}", track.audit_statements);
        }
    }

    // A finished scene opens at its result, also after another one has run.
    let other = Lesson::step(step).unwrap().page.scenes.iter().rfind(|other| !other.runs.is_empty()).unwrap();
    press(learner, step, &[("open", &other.runs[0].script)]);
    press(learner, step, &[("scene", &scene.id)]);
    assert_eq!(learned(learner, step).run.map(|run| run.script).as_ref(), Some(&scene.runs[1].script));
}

fn build_test(learner: &Learner, [bug, strike, gap, promise]: [&str; 4]) {
    press(learner, 7, &[("bug", bug), ("strike", strike), ("gap", gap), ("promise", promise)]);
}

/// Plays the scenes that finish a step, or its extras.
pub(super) fn play_step(lab: &Served, step: u8, is_extra: bool) {
    let learner = Learner::new(lab);
    for scene in Lesson::step(step).unwrap().page.scenes.iter().filter(|scene| scene.is_extra == is_extra) {
        if let Some(id) = scene.puzzle() {
            super::puzzles::solve_move_by_move(&learner, id);
        }
        if scene.activity.is_some() {
            continue;
        }
        if scene.picture == PictureKind::Switches {
            partition::fill_the_table(&learner, step, scene);
            continue;
        }
        if scene.picture == PictureKind::Lease {
            lease::choose(&learner, scene);
            continue;
        }
        if matches!(scene.picture, PictureKind::Flow | PictureKind::Crash) {
            play_with_and_without_switch(&learner, step, scene);
            continue;
        }
        if scene.picture == PictureKind::Fleet {
            fleet::fill_the_table(&learner, scene);
            continue;
        }
        if scene.picture == PictureKind::Test {
            build_test(&learner, ["no-check", "pause", "work", "once"]);
        }
        let LearnerState { animation, run, complete, .. } = play(&learner, step, scene);
        assert!(complete.contains(&scene.id), "{}", scene.id);
        assert_eq!(animation.tracks.len(), scene.runs.len());
        for (track, run) in animation.tracks.iter().zip(run.unwrap().runs) {
            frames::compare(&learner, &run, track, &format!("{step}/{} under {}", scene.id, track.config.strategy));
        }
        let sync_points = Lesson::step(step).unwrap().sync_points_after(scene, None);
        if !is_extra && !sync_points.is_empty() {
            assert_eq!(
                animation.steps.len(),
                sync_points.len(),
                "each caption of {} happens: {:#?}",
                scene.id,
                animation.steps
            );
        }
        if scene.picture == PictureKind::TimelinesWithStores {
            check_restart(&animation);
        }
        if scene.picture == PictureKind::Partition {
            partition::decide(&learner, step, scene);
        }
        check_matrix(&learner, step, scene);
    }
    let progress = learned(&learner, step).steps;
    // Step 8 also has the quiz.
    let is_done = !is_extra && step != 8;
    assert_eq!(progress[usize::from(step) - 1].is_done, is_done);
    let page = learner.page(&format!("/lesson/{step}"));
    for exercise in course::homework::exercises_of_step(step) {
        assert_eq!(page.contains(&format!("href=\"/homework/{}\"", exercise.slug)), is_done, "{}", exercise.slug);
    }
}

macro_rules! steps {
    ($($name:ident: $number:expr,)*) => {$(
        #[test]
        fn $name() {
            play_step(&without_coordinators(), $number, false);
        }
    )*};
}

steps! { step_1: 1, step_2: 2, step_3: 3, step_4: 4, step_5: 5, step_6: 6, step_7: 7, step_8: 8, }

#[test]
#[ignore = "takes two minutes: scripts/test --all runs it"]
fn extras() {
    course::lesson::STEPS.iter().for_each(|step| play_step(&without_coordinators(), step.number, true));
}

#[test]
fn a_test_counts_only_if_it_tells_the_locks_apart() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let scene = Lesson::step(7).unwrap().scene("test").unwrap();
    for (choices, hint) in [
        (["no-check", "crash", "end", "once"], Some("nobody held the lock")),
        (["no-check", "pause", "pay", "once"], Some("no lease can close that gap")),
        (["plain-del", "pause", "work", "once"], Some("can’t see this bug")),
        (["plain-del", "pause", "work", "own"], None),
    ] {
        build_test(&learner, choices);
        let learned = play(&learner, 7, scene);
        if choices[2] == "work" {
            let end = learned.animation.tracks[1].frames.last().unwrap();
            assert_eq!(end.replicas[0].state(), TaskState::Lost, "the fixed lock's check stops A");
            let said = "With the bug A deletes B’s key, and without it A leaves B’s key alone.";
            assert!(learned.animation.steps.iter().any(|step| step.caption == said), "{:#?}", learned.animation.steps);
        }
        let given = learned.hints.map(|hints| hints.texts[0].clone()).unwrap_or_default();
        assert!(given.contains(hint.unwrap_or_default()), "{choices:?}: {given}");
        assert_eq!(learned.done.contains("f"), hint.is_none(), "{choices:?}");
    }

    // The learner changes the fault without running the test, and comes back to the runs from another tab.
    build_test(&learner, ["no-check", "crash", "end", "once"]);
    press(&learner, 7, &[("scene", "a")]);
    press(&learner, 7, &[("scene", "test")]);
    let shown = learned(&learner, 7);
    assert_eq!(shown.run.unwrap().status, RunStatus::Ended);
    let file = learner.press("/lesson/7", &form(&[("save", &shown.test.unwrap().script)]));
    assert_eq!(file.header("content-disposition"), Some("attachment; filename=\"my-test.toml\""));
    assert!(file.body.contains("foreign_releases = 0") && file.body.contains("plain-del"), "{}", file.body);
}
