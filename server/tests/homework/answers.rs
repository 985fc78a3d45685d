//! Grades sample submissions for the exercises that run on Postgres or Redis. Correct submissions must pass. Wrong ones
//! must fail the expected test case for the expected reason. The samples are in
//! `crates/course/src/homework/{exercise}/answers.toml`.

use std::sync::Arc;

use common::{Part, data_dir, grade, lab};
use course::homework::{Exercise, Graded};
use domain::event::Kind;
use engine::lab::Lab;
use engine::stores::programs::find_redis;
use futures_util::{StreamExt, future, stream};
use serde::Deserialize;

use crate::common;
use crate::homework::files::replay_difference;

/// Defines the tests of each exercise that runs on a store. There are tests per exercise, and not a loop, because each
/// takes minutes.
macro_rules! test_store_exercises {
    ($($slug:ident)*) => {
        $(mod $slug {
            use super::*;

            const ANSWERS: &str = include_str!(concat!(
                env!("CARGO_MANIFEST_DIR"), "/../crates/course/src/homework/", stringify!($slug), "/answers.toml"
            ));

            #[tokio::test(flavor = "multi_thread")]
            async fn sample() {
                check_answers(stringify!($slug), ANSWERS, Part::Sample).await;
            }

            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "scripts/test --all"]
            async fn rest() {
                check_answers(stringify!($slug), ANSWERS, Part::Rest).await;
            }
        })*

        #[test]
        fn no_exercise_is_missing() {
            let exercises = course::homework::EXERCISES.into_iter();
            let on_stores = exercises.filter(|exercise| exercise.language.needs_sandbox());
            assert_eq!(on_stores.map(|exercise| exercise.slug).collect::<Vec<_>>(), [$(stringify!($slug)),*]);
        }
    };
}

test_store_exercises!(acquire release renew lease optimistic pay fence claim rescue);

/// The number of submissions to grade concurrently. This matches the lab's own limit.
const CONCURRENT: usize = 2;

/// The content of `answers.toml`.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SampleAnswers {
    /// The expected grading result of the exercise's starter code.
    starter: String,
    right: Vec<CorrectAnswer>,
    wrong: Vec<WrongAnswer>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CorrectAnswer {
    name: String,
    text: String,
    /// The oldest major version of Redis that supports the commands in this submission.
    redis: Option<u32>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct WrongAnswer {
    name: String,
    text: String,
    /// The name of the first test case that the submission must fail.
    #[serde(rename = "schedule")]
    test_case: String,
    reason: Option<String>,
    /// The expected error code, if Postgres or Redis rejects the submission.
    code: Option<String>,
    redis: Option<u32>,
}

/// A submission and its expected result, in the format of [`summary`].
struct SampleSubmission {
    name: String,
    text: String,
    expected: String,
}

async fn check_answers(slug: &str, answers: &str, part: Part) {
    let exercise = course::homework::exercise(slug).unwrap();
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let SampleAnswers { starter, right, wrong } = toml::from_str(answers).unwrap();
    assert!(right.len() >= 3 && wrong.len() >= 6);
    let redis = find_redis().unwrap().version.0;
    let right = right.into_iter().filter(|right| right.redis.is_none_or(|oldest| redis >= oldest));
    let right =
        right.map(|CorrectAnswer { name, text, .. }| SampleSubmission { name, text, expected: "passed".to_owned() });
    let wrong: Vec<_> = wrong.into_iter().filter(|wrong| wrong.redis.is_none_or(|oldest| redis >= oldest)).collect();
    let wrong = part.of(3, wrong).into_iter().map(|WrongAnswer { name, text, test_case, reason, code, .. }| {
        SampleSubmission { name, text, expected: format!("{} in {test_case}", reason.or(code).unwrap()) }
    });
    // Both parts grade the model answer and the starter: the same submission must get the same result.
    let case = |name: &str, text: &str, expected: &str| SampleSubmission {
        name: name.to_owned(),
        text: text.to_owned(),
        expected: expected.to_owned(),
    };
    let own = [case("model", exercise.model, "passed"), case("starter", exercise.starter, &starter)];
    let right = right.filter(|_| matches!(part, Part::Rest));
    let differences: Vec<String> = stream::iter(own.into_iter().chain(right).chain(wrong))
        .map(|case| difference(&lab, exercise, case))
        .buffer_unordered(CONCURRENT)
        .filter_map(future::ready)
        .collect()
        .await;
    lab.close().await;
    assert!(differences.is_empty(), "{}", differences.join("\n"));
}

/// Grades a submission. Returns a description of the mismatch if the result is unexpected.
async fn difference(lab: &Arc<Lab>, exercise: &'static Exercise, case: SampleSubmission) -> Option<String> {
    let SampleSubmission { name, text, expected } = case;
    let graded = grade(lab, exercise, text.as_bytes()).await;
    if let Graded::Failed(failure) = &graded {
        assert!(failure.evidence.iter().zip(1..).all(|(event, seq)| event.seq == seq));
        assert!(failure.at > 0 && failure.at <= failure.evidence.len() as u64);
        assert!(failure.steps.contains("[[step]]"), "{}", failure.steps);
        let message = format!("{} {} {}", failure.why, failure.expected, failure.observed);
        assert!(!["Some(", "None", "Entry {"].iter().any(|word| message.contains(word)), "{name}: {message}");
        // The feedback may mention `now()` only if the submission uses it.
        assert!(text.contains("now()") || !message.contains("now()"), "{name}: {message}");
    }
    let details = match &graded {
        Graded::Failed(failure) => format!("expected {}; observed {}", failure.expected, failure.observed),
        other => format!("{other:?}"),
    };
    let found = summary(&graded);
    match graded {
        _ if found != expected => Some(format!("{name}: {found} instead of {expected} ({details})")),
        Graded::Failed(failure) => replay_difference(lab, &name, &failure).await,
        _ => None,
    }
}

/// Summarizes a grading result, for example as `passed` or `<reason> in <test case>`.
fn summary(graded: &Graded) -> String {
    match graded {
        Graded::Passed { .. } => "passed".to_owned(),
        Graded::Failed(failure) => format!("{} in {}", failure.reason, failure.test_case),
        Graded::YourError(mistake) => {
            let code = mistake.code.as_deref().unwrap_or(&mistake.message);
            format!("{code} in {}", mistake.test_case.as_deref().unwrap_or("none"))
        }
        Graded::LabFailed { why } => format!("the lab failed: {why}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn a_wrong_answer_does_not_pass_by_running_late() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    // Rounds fire times to seconds, but first stalls until a slot that is almost due has become due.
    let late = "with stall as (
          select from (select generate_series(1, 2000000000)) as turns
          where clock_timestamp() > (select coalesce(max(fire_at), '-infinity') from slot
                                     where fire_at < statement_timestamp() + interval '1 s')
          limit 1
        ), picked as (
          select id from slot
          where exists (select from stall) and state = 'due' and date_trunc('second', fire_at) <= clock_timestamp()
          order by fire_at limit 1 for update skip locked
        )
        update slot set state = 'claimed', claimed_by = $1, token = $2
        from picked where slot.id = picked.id returning slot.id";
    let exercise = course::homework::exercise("claim").unwrap();
    let found = summary(&grader::grade(&lab, exercise, late.as_bytes()).await);
    lab.close().await;
    assert!(found.starts_with("the lab failed") || found == "not due in 14", "{found}");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "scripts/test --all"]
async fn a_failed_random_series_is_reduced_to_the_steps_that_matter() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    // These bugs pass the short test cases. Only a long series detects them.
    for (slug, right, wrong) in [
        ("renew", "'PEXPIRE', KEYS[1]", "'PEXPIRE', (KEYS[1]:gsub('dispatch', 'settle'))"),
        ("pay", "returning customer", "returning lower(customer)"),
    ] {
        let exercise = course::homework::exercise(slug).unwrap();
        let graded = grade(&lab, exercise, exercise.model.replace(right, wrong).as_bytes()).await;
        let Graded::Failed(failure) = graded else { panic!("{graded:?}") };
        assert!(failure.title.contains("reduced from"), "{}", failure.title);
        let count = failure.steps.matches("[[step]]").count();
        assert!(count <= 4, "{}", failure.steps);
        assert_eq!(app::run::test_case::steps(failure.evidence.iter()).unwrap().len(), count);
    }
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_slow_write_is_logged_in_the_step_that_unblocks_it() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    // In test case 11-1 it waits for B's commit, and then counts for a while.
    let slow =
        "with touched as (update lock set touched_at = touched_at where name = $1 returning name, epoch as newest)
        insert into ledger (lock, slot, epoch, cents, replica)
        select $1, $2, $3, $4, $5 from lock join touched using (name) where epoch = $3
          and (select count(*) from (select generate_series(1, 1000000 * (newest - epoch))) as turns) >= 0
        returning id";
    let graded = grade(&lab, course::homework::exercise("fence").unwrap(), slow.as_bytes()).await;
    lab.close().await;
    assert_eq!(summary(&graded), "compared before it waited in 11-1");
    let Graded::Failed(failure) = graded else { unreachable!() };
    let kinds = || failure.evidence.iter().map(|event| &event.kind);
    let written = kinds().position(|kind| matches!(kind, Kind::Row { table, .. } if table == "ledger")).unwrap();
    let last_step = kinds().rposition(|kind| matches!(kind, Kind::StepBegan { .. })).unwrap();
    assert!(written < last_step, "{:#?}", failure.evidence);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_hash_of_64_bits_passes_without_a_search() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    // The counting takes so long that no machine could finish a search in time.
    let slow = "update invoice set paid = true
        where customer = $1 and number = $2 and not paid
          and (select count(*) from (select generate_series(1, 20000)) as turns) > 0
        returning hashtextextended(number || ':' || customer, 0), cents";
    let graded = grader::grade(&lab, course::homework::exercise("pay").unwrap(), slow.as_bytes()).await;
    lab.close().await;
    assert_eq!(summary(&graded), "passed");
}

#[tokio::test(flavor = "multi_thread")]
async fn lua_error_keeps_its_reason() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let exercise = course::homework::EXERCISES.into_iter().find(|exercise| exercise.slug == "release").unwrap();
    for (script, reason) in [
        ("return redis.call('HGET', KEYS[1], 'a')", "allowed: GET, SET"),
        ("return redis.pcall('HGET', KEYS[1], 'a')", "allowed: GET, SET"),
        ("return redis.call('GET', 'other')", " key"),
        ("error('my script: no token')", "my script: no token"),
    ] {
        let graded = grade(&lab, exercise, script.as_bytes()).await;
        let Graded::YourError(mistake) = graded else { panic!("{script}: {graded:?}") };
        assert!(mistake.message.contains(reason) && !mistake.message.contains("on @user_script"), "{mistake:?}");
    }
    lab.close().await;
}
