//! Tests that the exercise `choose` accepts correct submissions that differ from the model answer. Also checks
//! submissions for `redlock` against real Redis nodes.

use common::{data_dir, grade, lab};
use course::homework::{Graded, choose, exercise, redlock};

use crate::common;

/// The answer to one question of the exercise: lock strategy, guard, lease in milliseconds, and whether to renew it.
type Choice = (&'static str, &'static str, u64, bool);

fn answer(choices: [Choice; 6]) -> String {
    let story = |(number, (strategy, guard, lease_ms, renew)): (usize, Choice)| {
        format!(
            "[story{number}]\nstrategy = \"{strategy}\"\nguard = \"{guard}\"\nlease_ms = {lease_ms}\nrenew = {renew}\n\n"
        )
    };
    (1..).zip(choices).map(story).collect()
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn several_choices_are_right_for_each_story() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let texts = [
        answer([
            ("redis-set-nx", "none", 500, false),
            ("pg-lease", "current-epoch", 1500, false),
            ("redis-set-nx", "unique-slot", 1500, false),
            ("redis-set-nx", "none", 1500, true),
            ("pg-claim", "none", 1500, false),
            ("redlock", "unique-slot", 5000, false),
        ]),
        answer([
            ("redis-set-nx", "unique-slot", 1500, false),
            ("pg-row-lock", "none", 1500, false),
            ("pg-claim", "unique-slot", 1500, false),
            ("pg-lease", "unique-slot", 1500, true),
            ("pg-claim", "unique-slot", 5000, false),
            ("redlock", "none", 30_000, false),
        ]),
    ];
    assert!(texts.iter().all(|text| text != choose::EXERCISE.model));
    let exercise = exercise("choose").unwrap();
    let graded = futures_util::future::join_all(texts.iter().map(|text| grade(&lab, exercise, text.as_bytes()))).await;
    lab.close().await;
    for (text, graded) in texts.iter().zip(graded) {
        match graded {
            Graded::Passed { .. } => {}
            Graded::Failed(failure) => panic!("{text}\n{}: {}; {}", failure.title, failure.reason, failure.observed),
            other => panic!("{text}\n{other:?}"),
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_late_grant_is_confirmed_on_real_nodes() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let exercise = exercise("redlock").unwrap();
    let ignores_elapsed =
        redlock::EXERCISE.model.replace("lease - elapsed - lease / 100 - 2", "lease - lease / 100 - 2");
    let (right, wrong) = tokio::join!(
        grade(&lab, exercise, redlock::EXERCISE.model.as_bytes()),
        grade(&lab, exercise, ignores_elapsed.as_bytes())
    );
    lab.close().await;
    let Graded::Passed { details: Some(details), .. } = &right else { panic!("{right:?}") };
    assert!(details.contains("of 5 real nodes granted the lock") && details.contains("not acquired"), "{details}");
    let Graded::Failed(failure) = &wrong else { panic!("{wrong:?}") };
    assert_eq!(failure.reason, "trusted too long");
    assert!(
        failure.at > 0 && !failure.evidence.is_empty(),
        "the failure has a run in which A enters with expired keys"
    );
}
