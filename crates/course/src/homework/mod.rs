//! The homework: exercises that are graded by running the learner's code. One exercise is one folder, with its text,
//! starter, model answer, test cases and judge. The crate `grader` runs the answers on stores and replicas.
//!
//! | module | what it holds |
//! |---|---|
//! | [`result`] | the possible results of grading |
//! | [`acquire`], [`mod@release`], [`renew`] | exercises that run in a sandbox's Redis |
//! | [`lease`], [`optimistic`], [`pay`], [`fence`], [`claim`], [`rescue`] | exercises that run in a sandbox's Postgres |
//! | [`your_lock`] | the learner's three scripts in real replicas |
//! | [`keep`], [`redlock`], [`break_it`], [`choose`], [`own_lock`] | exercises that need no sandbox |
//! | [`test_case`](mod@test_case) | test cases: the steps that a submission is run through |
//! | [`conditions`] | the time zones, values and races that these test cases share |
//! | [`sql`], [`lua`] | what the exercises in SQL, or in Lua, have in common |
//! | [`trace`] | the grader's statements and times in words |
//! | [`reason`], [`lua_error`], [`sql_error`], [`typography`] | explain why a submission failed |
//!
//! To add an exercise, create its folder, declare its module here, and list it in [`EXERCISES`].

pub mod acquire;
pub mod break_it;
pub mod choose;
pub mod claim;
pub mod conditions;
mod definition;
pub mod fence;
pub mod keep;
pub mod lease;
pub mod lua;
pub mod lua_error;
pub mod optimistic;
pub mod own_lock;
pub mod pay;
pub mod reason;
pub mod redlock;
pub mod release;
pub mod renew;
pub mod rescue;
pub mod result;
pub mod sql;
pub mod sql_error;
pub mod test_case;
pub mod timing_window;
mod toml_answer;
pub mod trace;
pub mod typography;
pub mod your_lock;

pub use definition::{Exercise, ExerciseGroup, Language};
pub use result::{Failure, Graded, Mistake};

/// All exercises, in the order of their parts.
pub const EXERCISES: [&Exercise; 15] = [
    &acquire::EXERCISE,
    &release::EXERCISE,
    &renew::EXERCISE,
    &your_lock::EXERCISE,
    &lease::EXERCISE,
    &optimistic::EXERCISE,
    &pay::EXERCISE,
    &fence::EXERCISE,
    &break_it::EXERCISE,
    &choose::EXERCISE,
    &claim::EXERCISE,
    &rescue::EXERCISE,
    &keep::EXERCISE,
    &redlock::EXERCISE,
    &own_lock::EXERCISE,
];

/// The exercises in which the learner submits one SQL statement.
pub const SQL_EXERCISES: [&sql::SqlExercise; 6] =
    [&optimistic::SQL, &lease::SQL, &claim::SQL, &fence::SQL, &rescue::SQL, &pay::SQL];

/// The exercises in which the learner submits Redis scripts.
pub const LUA_EXERCISES: [&lua::LuaExercise; 3] = [&acquire::LUA, &release::LUA, &renew::LUA];

/// The exercises that the count of progress includes.
pub fn counted() -> impl Iterator<Item = &'static Exercise> {
    EXERCISES.into_iter().filter(|exercise| !exercise.is_extra())
}

pub fn exercise(slug: &str) -> Option<&'static Exercise> {
    EXERCISES.into_iter().find(|exercise| exercise.slug == slug)
}

/// The settings of the test cases of an exercise in SQL or Lua.
pub fn settings(slug: &str) -> Option<&'static test_case::ExerciseSettings> {
    let sql = SQL_EXERCISES.into_iter().map(|task| (task.exercise, &task.settings));
    let lua = LUA_EXERCISES.into_iter().map(|task| (task.exercise, &task.settings));
    sql.chain(lua).find(|(exercise, _)| exercise.slug == slug).map(|(_, settings)| settings)
}

/// The test cases that this answer runs through, without the random ones. Empty unless it is in SQL or Lua.
pub fn named_cases(slug: &str, answer: &str) -> Vec<test_case::TestCase> {
    let sql = SQL_EXERCISES.iter().filter(|task| task.exercise.slug == slug).flat_map(|task| (task.test_cases)());
    let scripts = lua::split(answer).len().min(lua::MAX_SCRIPTS);
    let lua =
        LUA_EXERCISES.iter().filter(|task| task.exercise.slug == slug).flat_map(|task| (task.test_cases)(scripts));
    sql.chain(lua).filter(|case| !case.is_random()).collect()
}

/// The exercises that a finished step of the lesson offers. None of them is an extra.
pub fn exercises_of_step(step: u8) -> impl Iterator<Item = &'static Exercise> {
    counted().filter(move |exercise| exercise.step == step)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn exercises_are_numbered_and_complete() {
        for (exercise, number) in EXERCISES.into_iter().zip(1..) {
            assert_eq!(exercise.number, number);
            assert_eq!(super::exercise(exercise.slug).map(|found| found.number), Some(number));
            assert!(exercise.starter.len() <= exercise.language.max_bytes());
            assert!(crate::lesson::step(exercise.step).is_some(), "{}", exercise.slug);
            assert_ne!(exercise.starter, exercise.model);
            assert!(exercise.hints.iter().all(|hint| !hint.is_empty()));
        }
        let in_sandbox = EXERCISES.iter().filter(|exercise| exercise.language.needs_sandbox());
        assert_eq!(
            in_sandbox.map(|exercise| exercise.slug).collect::<BTreeSet<_>>(),
            BTreeSet::from(scenario::Homework::EXERCISES)
        );
    }

    #[test]
    fn the_lesson_offers_all_but_the_extras() {
        let mut offered: Vec<_> = (1..=8).flat_map(exercises_of_step).collect();
        offered.sort_by_key(|exercise| exercise.number);
        let slugs: Vec<_> = offered.iter().map(|exercise| exercise.slug).collect();
        assert_eq!(
            slugs,
            ["acquire", "release", "renew", "your-lock", "lease", "optimistic", "pay", "fence", "break", "choose"]
        );
    }
}
