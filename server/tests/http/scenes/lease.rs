//! "Choose the lease", as a learner plays it, and with every lease on offer.

use app::lesson::pages::Lesson;
use app::lesson::scenes::data::{LearnerState, SceneData};
use course::lesson::lease_choice::{LeaseNight, LeaseRun};
use film::SyncMoment::{self, Crashed, End, Ends, Expired, Renews, RetryRefused, Runs, Settled, Start};

use super::{frames, learned, play_run, press};
use crate::common::learner::Learner;
use crate::common::served::Served;

/// Runs both nights, and checks their results and the captions of the slow one.
fn try_lease(learner: &Learner, scene: &SceneData, minutes: u64, is_renewed: bool) -> LearnerState {
    let [slow, crash] =
        [LeaseNight::Slow, LeaseNight::Crash].map(|night| LeaseRun { night, minutes, is_renewed }.script());
    let learned = play_run(learner, 5, scene, &slow);
    let is_short = minutes < 15 && !is_renewed;
    let results = [&slow, &crash].map(|script| &learned.results[script].result);
    assert_eq!(results[0].words, if is_short { "paid twice" } else { "paid once" }, "{slow}");
    assert_eq!(results[1].words, format!("B waited {minutes} min"), "{crash}");
    assert_eq!(results.map(|result| result.is_harm), [is_short, minutes > 10], "{slow}");

    let sync_points = &Lesson::step(5).unwrap().sync_points[&scene.id];
    let seen: Vec<SyncMoment> =
        learned.animation.steps.iter().map(|step| sync_points[step.sync_point].moment).collect();
    let slow_night: &[SyncMoment] = match (is_short, is_renewed) {
        (true, _) => &[Expired, Runs, Settled, Settled],
        (_, true) => &[Renews, RetryRefused, Settled],
        _ => &[RetryRefused, Settled],
    };
    assert_eq!(seen, [&[Start, Ends], slow_night, &[Crashed, Runs, End]].concat(), "{slow}");
    for (track, script) in learned.animation.tracks.iter().zip([slow, crash]) {
        for mark in &track.timeline.marks {
            let left_ms = mark.until_ms.map_or(0, |until_ms| until_ms - track.frames[mark.frame].time_ms);
            assert!(
                left_ms <= minutes.cast_signed() * 60_000 + 30_000,
                "more than a lease is left in {script}: {mark:?}"
            );
        }
        frames::compare(learner, &learned.results[&script].run, track, &script);
    }
    learned
}

pub(super) fn choose(learner: &Learner, scene: &SceneData) {
    for (minutes, is_renewed, offers_renewal, is_complete) in
        [(8, false, false, false), (16, false, true, false), (12, true, true, false), (8, true, true, true)]
    {
        assert_eq!(try_lease(learner, scene, minutes, is_renewed).is_complete(scene), is_complete, "{minutes}");
        assert_eq!(learner.page("/lesson/5").contains("2 min, renewed"), offers_renewal, "{minutes}");
    }
    press(learner, 5, &[("watch", "lease-crash-16")]);
    let again = learned(learner, 5);
    assert_eq!((again.run.unwrap().script.as_str(), again.animation.tracks.len()), ("lease-slow-16", 2));
}

#[test]
fn only_a_short_lease_that_is_renewed_gets_through_both_nights() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let scene = Lesson::step(5).unwrap().scene("lease").unwrap();
    for run in LeaseRun::all().filter(|run| run.night == LeaseNight::Slow) {
        try_lease(&learner, scene, run.minutes, run.is_renewed);
    }
}
