//! The conditions under which all SQL and Lua exercises test an answer, with the values and steps that bring them
//! about. A mistake that one exercise catches is thus caught by every exercise in which it can be made.

use super::sql::{AFTER_READ_GATE, BEFORE_WRITE_GATE, install_after_read_gate};
use super::test_case::{Arg, CaseStep, Replica, learner};

/// What is special about a test case. Together with the broken rule, it selects the explanation.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Condition {
    #[default]
    Ordinary,
    Random,
    TimeZones,
    EndOfSummerTime,
    WrongClock,
    OldTransaction,
    /// Durations that are no whole seconds, and times close to each side of a limit.
    UnevenTimes,
    /// A duration of a month, which does not fit into 32 bits of milliseconds.
    LongTime,
    /// A lease in Redis has [`LAST_MOMENT_MS`] left. The grader stops the clock, so only the steps let time pass.
    LastMoment,
    EqualTimes,
    NoExpiry,
    /// Names or numbers that differ only a little, or only at one end.
    LookAlikeNames,
    LookAlikeTokens,
    OtherLocks,
    /// One replica has had two grants.
    SameReplica,
    /// The same request comes twice.
    Repeated,
    ManyRows,
    /// The grader has searched very many invoices for two with the same idempotency key.
    SearchedKeys,
    OtherPlans,
    /// A rival has written, and has not committed.
    RivalUncommitted,
    /// A rival acts after the answer has read, and before it locks or writes.
    RivalAfterRead,
    /// Two callers have both read or locked before either writes.
    BothBeforeWrite,
    /// The row gets a new version that means the same.
    RowRewritten,
}

impl Condition {
    /// Whether the test case tries many things in a row, so that most of its steps have no part in a failure.
    pub fn is_series(self) -> bool {
        use Condition::*;
        matches!(self, Random | TimeZones | EndOfSummerTime | LookAlikeNames | LookAlikeTokens)
    }
}

/// More rows than any batch size that an answer may pick.
pub const MANY_ROWS: i64 = 2000;

/// Durations that go wrong if they are rounded to seconds in either direction, or kept in 32 bits. They are too long
/// to run out during a test.
pub const UNEVEN_DURATIONS_MS: [i64; 3] = [61_650, 90_350, 2_592_000_550];

/// How far before a limit a time lies that must not count as beyond it. This is less than half a second, and more than
/// the steps of such a test case may take.
pub const NEAR_LIMIT_MS: i64 = 350;

/// What is left of a lease in its last moment.
pub const LAST_MOMENT_MS: i64 = 10;

/// The time zones of A, B and C: west of UTC, east of it, and UTC itself.
pub const ZONES: [&str; 3] = ["America/New_York", "Asia/Tokyo", "UTC"];

/// The grader makes up zones whose clocks go back at these times.
pub const ZONES_AT_END_OF_SUMMER: [&str; 3] = ["summer time ends in 20 min", "summer time ends in -20 min", "UTC"];

/// These zones are 25 hours apart, so they never have the same date.
pub const ZONES_WITH_OTHER_DATES: [&str; 2] = ["Pacific/Pago_Pago", "Pacific/Kiritimati"];

/// Puts the sessions of A, B and C into these time zones, and goes on with `steps`.
pub fn in_zones(zones: &[&str], steps: Vec<CaseStep>) -> Vec<CaseStep> {
    let set_time_zone =
        |(replica, zone): (Replica, &&str)| CaseStep::Set(learner(replica), "TimeZone", (*zone).to_owned());
    ["A", "B", "C"].into_iter().zip(zones).map(set_time_zone).chain(steps).collect()
}

/// Different names that become equal if an answer folds, trims or shortens them.
pub fn look_alike_names() -> Vec<String> {
    const LONG: &str = "my-jobs-that-settle-the-invoices-of-all-customers-in-the-region-with-the-number-";
    let short = ["my-jobs", "My-Jobs", "my-jobs ", " my-jobs", "my_jobs", "my jobs", "myjobs", "my-jöbs", "eu:my-jobs"];
    let mut names = Vec::from(short.map(str::to_owned));
    for long in [LONG.to_owned(), LONG.repeat(4)] {
        names.extend([format!("{long}1"), format!("{long}2"), format!("1-{long}"), format!("2-{long}")]);
    }
    names
}

/// Pairs of numbers that become equal if an answer cuts off one end, or keeps them in 32 bits or in a float.
pub const LOOK_ALIKE_NUMBERS: [[i64; 2]; 4] = [
    [2_026_001, 2_026_002],
    [7, 7 + (1 << 32)],
    [1_000_000_000_000_000_001, 1_000_000_000_000_000_002],
    [2_000_000_000_000_000_003, 3_000_000_000_000_000_003],
];

/// A replica, and the arguments with which it runs the answer.
pub type Call = (Replica, Vec<Arg>);

/// The second call comes while the transaction of the first is open. The step `end` ends that transaction.
pub fn rival_uncommitted((first, first_args): Call, (second, second_args): Call, end: CaseStep) -> Vec<CaseStep> {
    vec![
        CaseStep::Begin(learner(first)),
        CaseStep::Submit(first, first_args),
        CaseStep::Send(second, second_args, None),
        CaseStep::WaitUntilDoneOrBlocked(learner(second)),
        end,
        CaseStep::ReadReply(learner(second)),
    ]
}

/// The steps of the `rival` come after the call has read a row of `table`, and before it locks one.
pub fn rival_after_read(table: &str, (replica, args): Call, rival: Vec<CaseStep>) -> Vec<CaseStep> {
    let read = vec![install_after_read_gate(table), CaseStep::Send(replica, args, Some(AFTER_READ_GATE))];
    [read, rival, vec![CaseStep::OpenGate(replica), CaseStep::ReadReply(learner(replica))]].concat()
}

/// Both calls stop just before they write, and then go on in their order.
pub fn both_before_write((first, first_args): Call, (second, second_args): Call) -> Vec<CaseStep> {
    vec![
        CaseStep::Send(first, first_args, Some(BEFORE_WRITE_GATE)),
        CaseStep::Send(second, second_args, Some(BEFORE_WRITE_GATE)),
        CaseStep::OpenGate(first),
        CaseStep::OpenGate(second),
        CaseStep::ReadReply(learner(first)),
        CaseStep::ReadReply(learner(second)),
    ]
}

#[cfg(test)]
mod tests {
    use super::Condition::*;
    use crate::homework::SQL_EXERCISES;

    #[test]
    fn every_sql_exercise_has_a_test_case_for_each_applicable_condition() {
        for task in SQL_EXERCISES {
            let mut needed = vec![ManyRows, RivalUncommitted, BothBeforeWrite, LookAlikeNames, Random];
            if task.exercise.model.contains("clock_timestamp") {
                needed.extend([TimeZones, EndOfSummerTime, UnevenTimes]);
            }
            let cases = (task.test_cases)();
            needed.retain(|condition| cases.iter().all(|case| case.condition != *condition));
            assert_eq!(needed, [], "{}", task.exercise.slug);
        }
    }
}
