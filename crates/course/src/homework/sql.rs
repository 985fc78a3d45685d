//! Code shared by the exercises in which the learner submits one SQL statement.

use serde_json::{Map, Value};

use super::definition::Exercise;
use super::reason::{Violation, truncated};
use super::test_case::{CaseStep, ExerciseSettings, TestCase};
use super::trace::with_note;

/// An exercise in which the learner submits one SQL statement. The server checks the statement's results and row
/// changes against a model of the tables.
pub struct SqlExercise {
    pub exercise: &'static Exercise,
    pub settings: ExerciseSettings,
    pub tables: ExerciseTables,
    /// Builds all test cases: hand-written ones first, then random ones.
    pub test_cases: fn() -> Vec<TestCase>,
    /// Creates a fresh judge for one test case.
    pub judge: fn() -> Box<dyn SqlJudge>,
}

/// The tables of an exercise, and the grader's statements for them.
pub struct ExerciseTables {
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
    /// Describes the functions that this role may call. The text must contain this phrase too.
    pub functions: &'static str,
    /// Pairs of table name and key column. The table that [`ExerciseTables::read`] selects from comes first.
    pub keys: &'static [(&'static str, &'static str)],
}

/// Describes the SQL functions that the sandbox allows.
pub const FUNCTIONS: &str = "every function except those that wait, take advisory locks, notify, return random values, \
                             change settings, run SQL, or access files or other sessions";

/// The name of the gate that pauses the learner's statement just before it writes a row. It is a check constraint.
pub const BEFORE_WRITE_GATE: &str = "write";

/// The name of the gate that pauses the learner's statement after it reads a row, and before it locks or writes
/// one.
pub const AFTER_READ_GATE: &str = "look";

/// Enables the gate [`AFTER_READ_GATE`] on a table. The gate is a row-level security policy. It can pause a statement
/// at each row that the statement reads.
pub fn install_after_read_gate(table: &str) -> CaseStep {
    let sql = format!("alter table {table} enable row level security");
    CaseStep::Sql(with_note(&sql, "sets up a gate that can pause your statement after it has read a row"))
}

/// A row as JSON.
pub type RowMap = Map<String, Value>;

/// A changed row, from the audit log.
#[derive(Clone, Debug)]
pub struct RowChange {
    pub table: String,
    /// The row before the change, or `None` for an insert.
    pub old: Option<RowMap>,
    /// The row after the change, or `None` for a delete.
    pub new: Option<RowMap>,
}

/// The rows that a statement returned, and the time span in which the statement ran.
#[derive(Clone, Debug, Default)]
pub struct QueryResult {
    /// The returned rows, with every value as text.
    pub rows: Vec<Vec<Option<String>>>,
    /// When the statement was sent, in microseconds since the Unix epoch.
    pub sent_us: i64,
    /// When the reply was read, in microseconds since the Unix epoch.
    pub answered_us: i64,
    /// The statement as Postgres hands it to its planner. Empty unless the schema turns `debug_print_parse` on.
    pub tree: String,
}

/// The reply and the row changes that one step of a test case produced.
#[derive(Debug, Default)]
pub struct Observation {
    /// When the step ended, in microseconds since the Unix epoch.
    pub ended_us: i64,
    /// The statement's reply, if this step read one.
    pub reply: Option<QueryResult>,
    /// Changes that were committed during the step.
    pub changes: Vec<RowChange>,
    /// Whether the pending statement is blocked on a Postgres lock. Only set by [`CaseStep::WaitUntilDoneOrBlocked`].
    pub is_blocked: bool,
    /// A snapshot of the exercise's main table. Only taken at the start, and after steps in which the grader itself may
    /// have changed the table.
    pub state: Option<Vec<RowMap>>,
}

/// Decides whether each step of a test case followed the exercise's rules.
pub trait SqlJudge: Send {
    /// Checks one step against the exercise's rules. Called after each step, in order.
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation>;

    /// What the judge's model of a bank did in the step that was just checked, as a sentence for the trace.
    fn take_payment(&mut self) -> Option<String> {
        None
    }
}

/// The value of a column as text. Empty if the row has no such column.
pub fn column(row: &RowMap, name: &str) -> String {
    row.get(name).map(plain_text).unwrap_or_default()
}

/// A JSON value as text, without quotes.
pub fn plain_text(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// Formats a result row for a message to the learner.
pub(super) fn row_in_words(row: &[Option<String>]) -> String {
    match row {
        [] => "a row without columns".to_owned(),
        _ => {
            let values = row.iter().map(|value| value.as_deref().map_or_else(|| "null".to_owned(), truncated));
            format!("the row ({})", values.collect::<Vec<_>>().join(", "))
        }
    }
}
