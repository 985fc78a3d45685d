//! Code shared by the exercises in which the learner submits Redis scripts.

use std::collections::BTreeMap;

use super::conditions::look_alike_names;
use super::definition::Exercise;
use super::reason::Violation;
use super::test_case::{CaseStep, ExerciseSettings, Replica, TestCase, escape};

/// An exercise in which the learner submits Redis scripts. When a test calls a script, its first parameter becomes
/// `KEYS[1]`, and the others become `ARGV`.
pub struct LuaExercise {
    pub exercise: &'static Exercise,
    pub settings: ExerciseSettings,
    /// Whether a submission may contain several scripts, separated by lines with `---`. Each script then gets the
    /// previous script's reply as its last parameter.
    pub allows_several_scripts: bool,
    /// Builds all test cases for a submission with the given number of scripts.
    pub test_cases: fn(usize) -> Vec<TestCase>,
    /// Creates a fresh judge for one test case.
    pub judge: fn() -> Box<dyn LuaJudge>,
}

/// The maximum number of scripts in one submission.
pub const MAX_SCRIPTS: usize = 4;

/// Splits a submission at lines with `---`. Each script comes with the line on which it begins.
pub fn split(text: &str) -> Vec<(String, u32)> {
    let mut parts = vec![(String::new(), 1)];
    for (line, number) in text.split_inclusive('\n').zip(1..) {
        match parts.last_mut() {
            Some((part, _)) if line.trim_end() != "---" => part.push_str(line),
            _ => parts.push((String::new(), number + 1)),
        }
    }
    parts
}

/// Tokens that equal the reply for a missing key, if a script turns that reply into a string.
pub(super) const TOKENS_LIKE_NO_KEY: [&str; 3] = ["false", "nil", "0"];

/// The tolerance for times in Redis, in milliseconds.
pub(super) const ROUNDING_MS: i64 = 5;

/// The keys of different locks that become equal if a script folds, trims or shortens them.
pub(super) fn look_alike_keys() -> Vec<String> {
    look_alike_names().iter().map(|name| format!("lock:{name}")).collect()
}

/// Builds a test step in which the grader itself takes a lock with `SET NX`. Without `lease_ms`, the lock never
/// expires.
pub(super) fn acquire(replica: Option<Replica>, key: &str, token: &[u8], lease_ms: Option<u64>) -> CaseStep {
    let mut parts = vec![b"SET".to_vec(), key.as_bytes().to_vec(), token.to_vec(), b"NX".to_vec()];
    if let Some(ms) = lease_ms {
        parts.extend([b"PX".to_vec(), ms.to_string().into_bytes()]);
    }
    CaseStep::Redis(replica, parts)
}

/// A token that holds the lock, and other tokens that a lenient comparison takes for the same one.
pub(super) struct LookAlikes {
    pub title: &'static str,
    pub held_token: String,
    pub similar_tokens: Vec<String>,
}

/// Tokens that are equal only after a script has dropped, folded or reordered some of their characters.
pub(super) fn look_alike_tokens() -> [LookAlikes; 4] {
    const UUID: &str = "7f3a9c21-e05d-44b8-a1c6-02d9b7e4f358";
    let extra_characters = || (' '..='~').filter(|c| !c.is_ascii_alphanumeric()).chain(['0', '\t', '\r', '\n']);
    let look_alikes =
        |title, held: &str, others| LookAlikes { title, held_token: held.to_owned(), similar_tokens: others };
    let spellings = vec![
        UUID.replace('-', ""),
        UUID.to_uppercase(),
        format!("{{{UUID}}}"),
        UUID.replace("44b8", "44b9"),
        UUID.replace("44b8", "4b48"),
    ];
    [
        look_alikes("tokens that look like the same UUID", UUID, spellings),
        look_alikes(
            "tokens with one more character in the middle",
            "7f3a",
            extra_characters().map(|c| format!("7f{c}3a")).collect(),
        ),
        look_alikes(
            "tokens with one more character at the start",
            "7f3a",
            extra_characters().map(|c| format!("{c}7f3a")).collect(),
        ),
        look_alikes(
            "tokens with one more character at the end",
            "7f3a",
            extra_characters().map(|c| format!("7f3a{c}")).collect(),
        ),
    ]
}

/// A token with every punctuation mark. A script that cleans up only one side of its comparison does not recognise it.
pub(super) fn token_with_all_punctuation() -> String {
    ('!'..='~').filter(char::is_ascii_punctuation).chain(['a', 'B']).collect()
}

/// Maps each Redis key to its value and expiry. The expiry is in Unix milliseconds, or `None` if the key never expires.
pub type Keys = BTreeMap<Vec<u8>, (Vec<u8>, Option<i64>)>;

/// The reply and the contents of Redis after one step of a test case.
#[derive(Debug)]
pub struct Observation {
    /// The return value of the last script that ran in the step.
    pub reply: Option<RedisResponse>,
    /// All keys after the step.
    pub keys: Keys,
    /// Whether any key expired during the step. Deleted keys do not count.
    pub has_expired: bool,
    /// When the step began, in Unix milliseconds.
    pub began_ms: i64,
    /// When the keys were read after the step, in Unix milliseconds.
    pub ended_ms: i64,
}

/// Decides whether each step of a test case followed the exercise's rules.
pub trait LuaJudge: Send {
    /// Checks one step against the exercise's rules. Called after each step, in order.
    fn check(&mut self, step: &CaseStep, seen: &Observation) -> Result<(), Violation>;
}

/// A key with its value and its remaining time, for a message to the learner.
pub(super) fn describe_key(keys: &Keys, key: &[u8], seen: &Observation) -> String {
    let name = escape(key);
    match keys.get(key) {
        None => format!("{name} does not exist"),
        Some((value, None)) => format!("{name} = {}, without expiry", escape(value)),
        Some((value, Some(at))) => format!("{name} = {}, expires in {} ms", escape(value), at - seen.ended_ms),
    }
}

/// Whether a step has changed a key. A script that sets the remaining time again moves the expiry by as long as it runs.
pub(super) fn is_key_changed(before: &Keys, key: &[u8], seen: &Observation) -> bool {
    match (before.get(key), seen.keys.get(key)) {
        (Some((old, Some(old_expiry_ms))), Some((new, Some(new_expiry_ms)))) => {
            old != new || (new_expiry_ms - old_expiry_ms).abs() > seen.ended_ms - seen.began_ms + ROUNDING_MS
        }
        (old, new) => old != new,
    }
}

/// Formats a script's reply for a message to the learner.
pub fn reply_in_words(reply: Option<&RedisResponse>) -> String {
    match reply {
        Some(RedisResponse::Int(number)) => format!("the integer {number}"),
        Some(RedisResponse::Nil) | None => "nil".to_owned(),
        Some(RedisResponse::Text(text)) => format!("the string `{}`", escape(text)),
        Some(RedisResponse::Other(description)) => description.clone(),
        Some(RedisResponse::Error(message)) => message.clone(),
        Some(RedisResponse::TooLong | RedisResponse::Closed) => "none".to_owned(),
    }
}

/// Redis' reply to a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RedisResponse {
    Int(i64),
    Nil,
    /// A bulk string or a status reply.
    Text(Vec<u8>),
    /// A description of any other reply, such as a list or a protocol error.
    Other(String),
    Error(String),
    /// The response exceeds the grader's limit. The connection is now unusable.
    TooLong,
    /// The server closed the connection.
    Closed,
}
