//! Code shared by the exercises in which the learner submits one SQL statement.

use super::Exercise;
use super::reason::{BrokenRule, Reason};
use super::schedule::{ExerciseSettings, Schedule, Step};

/// An exercise in which the learner submits one SQL statement. The server checks the statement's results and row
/// changes against a model of the tables.
pub struct SqlExercise {
    pub exercise: &'static Exercise,
    pub environment: ExerciseSettings,
    pub tables: Tables,
    /// Builds all test cases: hand-written ones first, then random ones.
    pub schedules: fn() -> Vec<Schedule>,
    pub reason: fn(&BrokenRule) -> Reason,
}

/// The tables of an exercise, and the grader's statements for them.
pub struct Tables {
    /// SQL that creates the tables and grants privileges to the learner's role.
    pub schema: &'static str,
    /// SQL that empties all tables before each test case.
    pub clear: &'static str,
    /// SQL that selects the initial rows for the grader's model, as one `jsonb` value per row.
    pub read: &'static str,
    /// SQL that simulates the passing of time: it moves every expiry time earlier by `$1` milliseconds.
    pub elapse: &'static str,
    /// Describes the privileges of the learner's database role. The exercise's text must contain this phrase.
    pub rights: &'static str,
    /// Pairs of table name and key column. The table that [`Tables::read`] selects from comes first.
    pub keys: &'static [(&'static str, &'static str)],
}

/// The name of the breakpoint that pauses the learner's statement after it reads a row, and before it locks or writes
/// one.
pub const LOOK: &str = "look";

/// Enables the breakpoint [`LOOK`] on a table. The breakpoint is a row-level security policy. It can pause a statement
/// at each row that the statement reads.
pub fn install_look_gate(table: &str) -> Step {
    Step::Sql(format!("alter table {table} enable row level security"))
}

/// Waits until the clock is just past a multiple of 100 ms, in the first half of a second. Statements that round
/// timestamps to seconds or tenths of a second then behave the same in every run.
pub fn align_to_tenth() -> Step {
    const SQL: &str = "select pg_sleep((case when at < 0.1 then 0.102 when at < 0.2 then 0.202 when at < 0.3 then \
                       0.302 else 1.102 end - at)::float8) from (select mod(extract(second from \
                       clock_timestamp())::numeric, 1) as at) as clock";
    Step::Sql(SQL.to_owned())
}
