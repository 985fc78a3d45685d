//! Grades sample submissions for the exercises `choose` and `redlock` against real stores.

use common::{Part, data_dir, lab};
use course::homework::{Graded, acquire, choose, exercise};
use futures_util::future::join_all;
use futures_util::{StreamExt, stream};
use grader::{GradingProgress, grade_with_progress};

use crate::common;

/// Returns the model answer to the exercise `choose`, with the settings for question number `story` replaced.
fn with(story: usize, strategy: &str, guard: &str, lease_ms: u64, renew: bool) -> String {
    let head = format!("[story{story}]\n");
    let (before, rest) = choose::EXERCISE.model.split_once(&head).unwrap();
    let after = rest.split_once("\n\n").map_or("", |(_, after)| after);
    let own = format!("strategy = \"{strategy}\"\nguard = \"{guard}\"\nlease_ms = {lease_ms}\nrenew = {renew}\n");
    format!("{before}{head}{own}\n{after}")
}

#[tokio::test(flavor = "multi_thread")]
async fn sample_of_wrong_choices_fails_for_the_expected_reason() {
    check_choices(Part::Sample).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn rest_of_wrong_choices_fails_for_the_expected_reason() {
    check_choices(Part::Rest).await;
}

async fn check_choices(part: Part) {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let exercise = exercise("choose").unwrap();
    let lab = &lab;
    let grade = async |text: String| common::grade(lab, exercise, text.as_bytes()).await;
    if let Part::Sample = part {
        let passed = grade(choose::EXERCISE.model.to_owned()).await;
        assert!(passed.is_passed(), "{passed:?}");
    }
    let wrong = [
        (1, "redlock", "none", 1500, false, "not there"),
        (1, "redis-set-nx", "none", 5000, false, "takeover"),
        (1, "pg-lease", "none", 1500, false, "not there"),
        (2, "pg-lease", "none", 1500, false, "stale effect"),
        (2, "pg-lease", "max-seen", 1500, false, "stale effect"),
        (3, "pg-lease", "current-epoch", 1500, false, "two effects"),
        (4, "pg-lease", "none", 1500, false, "overlap"),
        (4, "pg-row-lock", "none", 500, false, "lost the lock"),
        (5, "pg-lease", "unique-slot", 1500, false, "too slow"),
        (6, "redis-set-nx", "none", 5000, false, "overlap"),
        (6, "redlock", "current-epoch", 5000, false, "not there"),
    ];
    // Grade two submissions at a time. The grader runs at most two at once.
    let graded = stream::iter(part.of(2, wrong)).map(|(story, strategy, guard, lease_ms, renew, reason)| {
        let text = with(story, strategy, guard, lease_ms, renew);
        async move { (story.to_string(), reason, grade(text.clone()).await, text) }
    });
    let graded: Vec<_> = graded.buffer_unordered(2).collect().await;
    lab.close().await;
    for (story, reason, graded, text) in graded {
        match graded {
            // If B is so slow that it asks after A has lost the lock, it gets in, and that is reported first.
            Graded::Failed(failure) if reason == "lost the lock" && failure.reason == "overlap" => {
                assert_eq!(failure.test_case, story);
            }
            Graded::Failed(failure) => {
                assert_eq!((&*failure.reason, &*failure.test_case), (reason, &*story), "{}", failure.observed);
            }
            other => panic!("{text}\n{other:?}"),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_timeout_is_shown_in_a_run_on_real_nodes() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let exercise = exercise("redlock").unwrap();
    for (timeout_ms, reason) in [(1500, "nothing left"), (20, "live nodes given up")] {
        let text = course::homework::redlock::EXERCISE.model.replace("= 100", &format!("= {timeout_ms}"));
        match common::grade(&lab, exercise, text.as_bytes()).await {
            Graded::Failed(failure) => {
                assert_eq!(failure.reason, reason);
                assert!(failure.at > 0 && !failure.evidence.is_empty(), "the failure has a run that shows it");
            }
            other => panic!("{text}\n{other:?}"),
        }
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn thirty_right_answers_at_once_all_pass() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let class: [GradingProgress; 30] = Default::default();
    let answer = choose::EXERCISE.model.as_bytes();
    let gradings = class.iter().map(|progress| grade_with_progress(&lab, &choose::EXERCISE, answer, progress));
    let queue = common::until("a long queue", || class.iter().any(|progress| progress.get().place > Some(20)));
    let (results, ()) = tokio::join!(join_all(gradings), queue);
    lab.close().await;
    for graded in results {
        assert!(graded.is_passed(), "{:?}", graded.stored_as(None));
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn acquire_is_graded_while_five_choices_wait() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let class: [GradingProgress; 7] = Default::default();
    let answer = choose::EXERCISE.model.as_bytes();
    let gradings = class.iter().map(|progress| grade_with_progress(&lab, &choose::EXERCISE, answer, progress));
    let waiting = || class.iter().filter(|progress| progress.get().place.is_some()).count();
    let acquire = async {
        common::until("five in the queue", || waiting() == 5).await;
        let graded = common::grade(&lab, &acquire::EXERCISE, acquire::EXERCISE.model.as_bytes()).await;
        (graded, waiting())
    };
    let (_, (graded, still_waiting)) = tokio::join!(join_all(gradings), acquire);
    lab.close().await;
    assert!(graded.is_passed(), "{graded:?}");
    assert_eq!(still_waiting, 5);
}
