//! Every model answer passes twenty times in a row. This takes a quarter of an hour, so it is run by hand:
//! `cargo test -p server --test integration homework::repeatability -- --ignored --nocapture`.

// The test prints how long each exercise took.
#![allow(clippy::print_stdout)]

use std::time::Instant;

use common::{data_dir, lab};
use course::homework::{EXERCISES, Language};
use grader::grade;

use crate::common;

const REPEATS: usize = 20;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes a quarter of an hour"]
async fn every_model_answer_passes_twenty_times() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let mut failures = Vec::new();
    // Skip the exercise whose answer is a program, which cannot be submitted as text. The tests in `own` cover it.
    for exercise in EXERCISES.into_iter().filter(|exercise| exercise.language != Language::Program) {
        let (mut passed, began) = (0, Instant::now());
        for time in 1..=REPEATS {
            let graded = grade(&lab, exercise, exercise.model.as_bytes()).await;
            passed += usize::from(graded.is_passed());
            if !graded.is_passed() {
                failures.push(format!("{}, time {time}: {graded:?}", exercise.slug));
            }
        }
        println!("{}: {passed} of {REPEATS}, in {} s", exercise.slug, began.elapsed().as_secs());
    }
    lab.close().await;
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
