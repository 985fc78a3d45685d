//! Common parts of the exercises whose answer is one SQL statement.

use super::Exercise;
use super::reason::{BrokenRule, Reason};
use super::schedule::{Environment, Schedule, Step};

/// An exercise whose answer is one SQL statement. The server keeps a model of the exercise's tables, and
/// compares each statement's result and changes with the model.
pub struct SqlExercise {
    pub exercise: &'static Exercise,
    pub environment: Environment,
    pub tables: Tables,
    /// All schedules, forced ones first.
    pub schedules: fn() -> Vec<Schedule>,
    pub reason: fn(&BrokenRule) -> Reason,
}

/// The tables of an exercise, and the grader's statements for them.
pub struct Tables {
    /// Creates the tables, with the learner's rights.
    pub schema: &'static str,
    /// Empties all tables, before each schedule.
    pub clear: &'static str,
    /// Selects the rows that the model starts from: one `jsonb` per row.
    pub read: &'static str,
    /// The statement that moves every expiry time earlier by `$1` milliseconds.
    pub elapse: &'static str,
    /// What the learner's database role may do with the tables, as a phrase that the exercise's text
    /// must contain.
    pub rights: &'static str,
    /// The column that identifies a row, by table. The table that [`Tables::read`] selects from comes first.
    pub keys: &'static [(&'static str, &'static str)],
}

/// A gate inside a statement: after it reads a row, and before it locks or writes one.
pub const LOOK: &str = "look";

/// Installs the gate [`LOOK`] on a table, as a row-level security policy that can block a statement at each row that it
/// reads.
pub fn install_look_gate(table: &str) -> Step {
    Step::Sql(format!("alter table {table} enable row level security"))
}

/// Waits until the clock is just past a multiple of 100 ms, in the first half of a second. A statement that rounds times
/// to seconds or tenths then has about the same error in every grading.
pub fn align_to_tenth() -> Step {
    const SQL: &str = "select pg_sleep((case when at < 0.1 then 0.102 when at < 0.2 then 0.202 when at < 0.3 then \
                       0.302 else 1.102 end - at)::float8) from (select mod(extract(second from \
                       clock_timestamp())::numeric, 1) as at) as clock";
    Step::Sql(SQL.to_owned())
}
