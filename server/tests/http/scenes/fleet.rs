//! The scenes with more than two replicas: the twelve pods, and Redlock's split vote.

use std::time::Instant;

use app::lesson::pages::Lesson;
use app::lesson::scenes::data::SceneData;
use app::stage::run_status::RunStatus;
use course::lesson::scripts;
use engine::run::runner::run;

use super::{learned, play, play_run, press};
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::{data_dir, lab};

/// Each run's jobs, its result, and the number of its captions.
const TABLE: [(u32, &str, usize); 5] =
    [(3, "paid 3 times", 8), (12, "paid once", 8), (3, "paid once", 8), (12, "paid 12 times", 8), (1, "paid once", 5)];

pub(super) fn fill_the_table(learner: &Learner, scene: &SceneData) {
    for (index, (run, (jobs, words, steps))) in scene.runs.iter().zip(TABLE).enumerate() {
        let learned = play_run(learner, 2, scene, &run.script);
        let result = &learned.results[&run.script].result;
        let tally = result.tally.unwrap();
        assert_eq!((tally.jobs, tally.bank_calls, result.words.as_str()), (jobs, jobs, words), "{}", run.script);
        assert_eq!(learned.animation.steps.len(), steps, "{}: {:#?}", run.script, learned.animation.steps);
        assert_eq!(learned.is_complete(scene), index >= 3);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_claim_or_a_minimum_time_stops_the_late_pods() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let mut kept = scripts::find("late@pg-lease").unwrap();
    kept.setup.lock_at_least_ms = 300_000;
    for scenario in [scripts::find("late@pg-claim").unwrap(), kept] {
        let finished = Box::pin(run(&lab, &scenario, None)).await;
        let last = film::Film::of(finished.events.iter().map(|event| &**event)).unwrap().frames.pop().unwrap();
        assert!(last.replicas.iter().all(|replica| replica.state().is_final()));
        assert_eq!((last.tallies[0].jobs, finished.verdict.most_effects()), (1, 1));
    }
    lab.close().await;
}

#[test]
fn the_split_vote_shows_who_has_which_node() {
    let lab = Served::start();
    let animation = play(&Learner::new(&lab), 6, Lesson::step(6).unwrap().scene("split").unwrap()).animation;
    let owners = |track, step| -> String {
        let nodes = animation.frame(track, step).unwrap().store.nodes;
        nodes.iter().map(|node| node.holder.as_ref().map_or("-", |holder| &holder.replica)).collect()
    };
    assert_eq!([1, 2, 3, 4].map(|step| owners(1, step)), ["AA---", "AABB-", "AABBC", "-----"]);
    assert_eq!(owners(0, 2), "AABBB");
}

#[test]
#[ignore = "scripts/test --all"]
fn thirty_learners_play_the_fleet_at_once() {
    let lab = Served::start();
    let began = Instant::now();
    let play = || {
        let learner = Learner::new(&lab);
        press(&learner, 2, &[("open", "late@pg-lease")]);
        let run = loop {
            let run = learned(&learner, 2).run.unwrap();
            match run.status {
                RunStatus::Ended => break run.id,
                RunStatus::Failed(why) => panic!("{why}"),
                // The page asks this often.
                _ => std::thread::sleep(std::time::Duration::from_millis(500)),
            }
            assert!(began.elapsed().as_secs() < 300, "the run is still {:?}", run.status);
        };
        press(&learner, 2, &[("seen", &run)]);
        assert_eq!(learned(&learner, 2).results["late@pg-lease"].result.words, "paid 3 times");
    };
    std::thread::scope(|scope| (0..30).for_each(|_| drop(scope.spawn(play))));
    engine::output::line(format_args!("the last run ended after {:.1?}", began.elapsed()));
}
