//! Code shared by the exercises in which the learner submits Redis scripts.

use super::Exercise;
use super::reason::{BrokenRule, Reason};
use super::schedule::{ExerciseSettings, Schedule, Step};

/// An exercise in which the learner submits Redis scripts. When a test calls a script, its first parameter becomes
/// `KEYS[1]`, and the others become `ARGV`.
pub struct LuaExercise {
    pub exercise: &'static Exercise,
    pub environment: ExerciseSettings,
    /// Whether a submission may contain several scripts, separated by lines with `---`. Each script then gets the
    /// previous script's reply as its last parameter.
    pub allows_several_scripts: bool,
    /// Builds all test cases for a submission with the given number of scripts.
    pub schedules: fn(usize) -> Vec<Schedule>,
    pub reason: fn(&BrokenRule) -> Reason,
}

/// Builds a test step in which the grader itself takes a lock with `SET NX`. Without `lease_ms`, the lock never
/// expires.
pub(super) fn acquire(key: &str, token: &[u8], lease_ms: Option<u64>) -> Step {
    let mut parts = vec![b"SET".to_vec(), key.as_bytes().to_vec(), token.to_vec(), b"NX".to_vec()];
    if let Some(ms) = lease_ms {
        parts.extend([b"PX".to_vec(), ms.to_string().into_bytes()]);
    }
    Step::Redis(parts)
}
