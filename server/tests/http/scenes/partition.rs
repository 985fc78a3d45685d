//! The partition: the learner's decision, and the eight runs of the scene with switches.

use app::lesson::pages::Lesson;
use app::lesson::scenes::data::SceneData;
use app::stage::run_status::RunStatus;
use domain::outcome::TickOutcome::{self, Late, Never, Once, Twice};
use film::SyncMoment::{self, Crashed, CutOff, Expired, RenewalStuck, Renews, RetryRefused, Runs, Settled};

use super::{frames, learned, play_run, press};
use crate::common::learner::{Learner, form};
use crate::common::until_some;

/// Each run's outcome, and what the learner sees between B's first try and the end.
const TABLE: [(TickOutcome, &[SyncMoment]); 8] = [
    (Once, &[Renews, RetryRefused, Settled]),
    (Once, &[RetryRefused, Settled]),
    (Late, &[Renews, Crashed, Expired, Runs, Settled]),
    (Late, &[Crashed, Runs, Settled]),
    (Twice, &[Renews, CutOff, RenewalStuck, Expired, Runs, Settled, Settled]),
    (Once, &[CutOff, RetryRefused, Settled]),
    (Late, &[Renews, CutOff, Crashed, Expired, Runs, Settled]),
    (Never, &[CutOff, Crashed, RetryRefused]),
];

pub(super) fn fill_the_table(learner: &Learner, step: u8, scene: &SceneData) {
    let sync_points = &Lesson::step(step).unwrap().sync_points[&scene.id];
    for (run, (outcome, moments)) in scene.runs.iter().zip(TABLE) {
        let script = &run.script;
        let learned = play_run(learner, step, scene, script);
        let stored = &learned.results[script];
        assert_eq!(stored.result.outcome.as_ref().unwrap().outcome, outcome, "{script}");
        let seen: Vec<SyncMoment> =
            learned.animation.steps.iter().map(|step| sync_points[step.sync_point].moment).collect();
        assert_eq!(&seen[3..seen.len() - 1], moments, "{script}");
        let question = &learned.animation.frame(0, 1).unwrap().messages[0].command;
        assert_eq!(question.contains("NOWAIT"), script.contains("row-lock"), "{question}");
        assert_eq!(learned.is_complete(scene), outcome == Never, "only the last run reaches the second goal");
        frames::compare(learner, &stored.run, &learned.animation.tracks[0], script);
    }
}

/// The scene waits for the answer, and then plays the night on which it is wrong, and the one on which it is right.
pub(super) fn decide(learner: &Learner, step: u8, scene: &SceneData) {
    let decision = scene.decision().unwrap();
    let until = |status: RunStatus| {
        until_some("the partition", || {
            let state = learned(learner, step);
            if let RunStatus::Failed(_) = state.run.as_ref()?.status {
                press(learner, step, &[("open", &scene.runs[0].script)]);
            }
            (state.run.as_ref()?.status == status).then_some(state)
        })
    };
    for (answer, payments) in [("no", [0, 1]), ("yes", [2, 1])] {
        press(learner, step, &[("open", &scene.runs[0].script)]);
        let stopped = until(RunStatus::Stopped);
        let run = stopped.run.unwrap().id;
        assert!(stopped.animation.steps.last().unwrap().caption.contains("B asks again"));
        if !stopped.answers.contains_key(&decision.id) {
            assert_eq!(learner.press(&format!("/lesson/{step}"), &form(&[("go_on", &run)])).status, 409);
        }

        press(learner, step, &[("predict", &decision.id), ("go_on", &run), ("choice", answer)]);
        let animation = until(RunStatus::Ended).animation;
        let sync_points = Lesson::step(step).unwrap().sync_points_after(scene, Some(answer));
        assert_eq!(animation.steps.len(), sync_points.len(), "each caption happens: {:#?}", animation.steps);

        let ends = sync_points.iter().enumerate().filter(|(_, sync_point)| sync_point.moment == SyncMoment::End);
        let frames = ends.filter_map(|(index, sync_point)| animation.frame(sync_point.run?, index));
        assert_eq!(frames.map(|frame| frame.bank.accepted().count()).collect::<Vec<_>>(), payments, "{answer}");
    }
}
