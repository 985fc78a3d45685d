//! The eight runs of the partition.

use app::lesson::pages::Lesson;
use app::lesson::scenes::data::SceneData;
use domain::outcome::TickOutcome::{self, Late, Never, Once, Twice};
use film::SyncMoment::{self, Crashed, CutOff, Expired, RenewalStuck, Renews, RetryRefused, Runs, Settled};

use super::{frames, play_run};
use crate::common::learner::Learner;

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
