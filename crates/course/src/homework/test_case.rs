//! Test cases for the SQL and Lua exercises. A [`TestCase`] is a list of steps that the server runs against a
//! store.
//!
//! Hand-written test cases run first, then random ones. The seeds are fixed, so a submission always gets the same
//! result.

use std::collections::BTreeMap;

use domain::action::{Action, Wait};
use domain::ids::Endpoint;
use serde_json::{Value, json};

use super::conditions::Condition;

/// How long [`CaseStep::WaitUntilDoneOrBlocked`] waits for a statement to complete or block, in milliseconds.
const BLOCK_WAIT_TIMEOUT_MS: u64 = 5000;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TestCase {
    /// The test case's name, such as `3`, `5-2` or `seed-17`. Related test cases share the part before the dash.
    pub name: String,
    /// One line that tells the learner what happens in this test case.
    pub title: String,
    pub condition: Condition,
    pub steps: Vec<CaseStep>,
}

impl TestCase {
    pub fn new(name: impl Into<String>, title: impl Into<String>, steps: Vec<CaseStep>) -> TestCase {
        TestCase { name: name.into(), title: title.into(), condition: Condition::Ordinary, steps }
    }

    pub fn random(seed: u64, steps: Vec<CaseStep>) -> TestCase {
        TestCase::new(format!("seed-{seed}"), "a random sequence", steps).with_condition(Condition::Random)
    }

    #[must_use]
    pub fn with_condition(self, condition: Condition) -> TestCase {
        TestCase { condition, ..self }
    }

    pub fn is_random(&self) -> bool {
        self.condition == Condition::Random
    }
}

/// The settings that all test cases of an exercise share.
pub struct ExerciseSettings {
    /// The locking strategy on which the exercise is based.
    pub strategy: &'static str,
    pub replicas: &'static [Replica],
    pub endpoint: Endpoint,
    /// The name of the lock in the event log.
    pub lock: &'static str,
    /// What the picture of a test case calls the answer's arguments, in their order.
    pub arguments: &'static [&'static str],
}

/// The name of a replica.
pub type Replica = &'static str;

/// A replica's connection to the store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct CaseSession {
    pub replica: Replica,
    /// Whether the session runs the grader's statements instead of the learner's.
    pub is_grader: bool,
}

/// The session in which a replica runs the learner's statement.
pub const fn learner(replica: Replica) -> CaseSession {
    CaseSession { replica, is_grader: false }
}

/// The session in which the grader runs its own statements on behalf of `replica`.
pub const fn grader(replica: Replica) -> CaseSession {
    CaseSession { replica, is_grader: true }
}

/// A parameter of the learner's statement.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Arg {
    Text(String),
    /// Any bytes. Only for Redis.
    Bytes(Vec<u8>),
    Int(i64),
    /// The time on the replica's clock, which is this many milliseconds ahead of the real time.
    Clock(i64),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CaseStep {
    /// Begins a transaction.
    Begin(CaseSession),
    Commit(CaseSession),
    Rollback(CaseSession),
    /// Sets a Postgres parameter, such as `TimeZone`, on one connection.
    Set(CaseSession, &'static str, String),
    /// Runs the learner's statement or script, and waits for the reply.
    Submit(Replica, Vec<Arg>),
    /// Sends the learner's statement or script without waiting for the reply. If a gate is named, the statement
    /// blocks there until [`CaseStep::OpenGate`].
    Send(Replica, Vec<Arg>, Option<&'static str>),
    /// Sends the grader's own SQL in the replica's [`grader`] session, without waiting for the reply.
    SendGraderSql(Replica, String),
    /// Waits until the session's pending statement completes or blocks on a lock.
    WaitUntilDoneOrBlocked(CaseSession),
    /// Waits for the reply to the session's pending statement.
    ReadReply(CaseSession),
    /// Resumes a replica's statement that is waiting at a gate, and waits until it completes or blocks on a lock.
    OpenGate(Replica),
    /// Waits this many milliseconds.
    Wait(u64),
    /// Simulates waiting: moves every expiry time earlier by this many milliseconds.
    Elapse(i64),
    /// Runs a statement in the grader's administrative connection.
    Sql(String),
    /// Runs a command in the grader's administrative connection, on behalf of a replica if one is named.
    Redis(Option<Replica>, Vec<Vec<u8>>),
}

impl Arg {
    pub fn text(text: &str) -> Arg {
        Arg::Text(text.to_owned())
    }

    /// The bytes that are sent to Redis.
    pub fn bytes(&self) -> Vec<u8> {
        match self {
            Arg::Text(text) => text.clone().into_bytes(),
            Arg::Bytes(bytes) => bytes.clone(),
            Arg::Int(number) | Arg::Clock(number) => number.to_string().into_bytes(),
        }
    }

    fn json(&self) -> Value {
        match self {
            Arg::Text(text) => json!(text),
            Arg::Bytes(bytes) => json!(escape(bytes)),
            Arg::Int(number) => json!(number),
            Arg::Clock(ahead_ms) => json!({ "clock_ms": ahead_ms }),
        }
    }
}

impl CaseStep {
    /// Converts the step into an action, for the event log and for scenario files.
    pub fn action(&self) -> Action {
        let session = |session: &CaseSession, extra_fields: &[(&str, Value)]| {
            let mut fields = BTreeMap::from([("replica".to_owned(), json!(session.replica))]);
            if session.is_grader {
                fields.insert("own".to_owned(), json!(true));
            }
            fields.extend(extra_fields.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
            Action::Session(fields)
        };
        let args_json = |args: &[Arg]| json!(args.iter().map(Arg::json).collect::<Vec<_>>());
        match self {
            CaseStep::Begin(caller) => session(caller, &[("do", json!("begin"))]),
            CaseStep::Commit(caller) => session(caller, &[("do", json!("commit"))]),
            CaseStep::Rollback(caller) => session(caller, &[("do", json!("rollback"))]),
            CaseStep::Set(caller, name, value) => session(caller, &[("set", json!({ *name: value }))]),
            CaseStep::Submit(caller, args) => {
                session(&learner(caller), &[("do", json!("submit")), ("with", args_json(args))])
            }
            CaseStep::Send(caller, args, None) => {
                session(&learner(caller), &[("do", json!("send")), ("with", args_json(args))])
            }
            CaseStep::Send(caller, args, Some(gate)) => {
                session(&learner(caller), &[("do", json!("send")), ("with", args_json(args)), ("until", json!(gate))])
            }
            CaseStep::SendGraderSql(caller, sql) => {
                session(&grader(caller), &[("do", json!("send")), ("sql", json!(sql))])
            }
            CaseStep::WaitUntilDoneOrBlocked(caller) => {
                Action::Wait(Wait::Blocked { replica: caller.replica.to_owned(), limit_ms: BLOCK_WAIT_TIMEOUT_MS })
            }
            CaseStep::ReadReply(caller) => session(caller, &[("do", json!("answer"))]),
            CaseStep::OpenGate(caller) => session(&learner(caller), &[("do", json!("pass"))]),
            CaseStep::Wait(ms) => Action::Wait(Wait::Ms(*ms)),
            CaseStep::Elapse(ms) => Action::Elapse { ms: ms.unsigned_abs() },
            CaseStep::Sql(sql) => Action::Sql(sql.clone()),
            CaseStep::Redis(_, parts) => Action::Redis { command: command_line(parts), node: Endpoint::Redis(1) },
        }
    }
}

/// A Redis command as one types it into `redis-cli`.
pub fn command_line(parts: &[Vec<u8>]) -> String {
    let quoted = |part: &Vec<u8>| {
        let text = escape(part);
        if text.is_empty() || text.contains([' ', '\\', '"']) { format!("\"{text}\"") } else { text }
    };
    parts.iter().map(quoted).collect::<Vec<_>>().join(" ")
}

/// Bytes as printable text: `\x00` for bytes that are not printable, and `\\` for a backslash.
pub fn escape(bytes: &[u8]) -> String {
    let mut text = String::new();
    for &byte in bytes {
        match byte {
            b'\\' => text.push_str("\\\\"),
            b' '..=b'~' => text.push(char::from(byte)),
            _ => text.push_str(&format!("\\x{byte:02x}")),
        }
    }
    text
}

/// Reverses [`escape`]. `None` if an escape is invalid.
pub fn unescape(text: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    let mut rest = text;
    while let Some((before, escaped)) = rest.split_once('\\') {
        bytes.extend_from_slice(before.as_bytes());
        rest = match escaped.strip_prefix('x') {
            Some(hex) => {
                bytes.push(u8::from_str_radix(hex.get(..2)?, 16).ok()?);
                hex.get(2..)?
            }
            None => {
                bytes.push(b'\\');
                escaped.strip_prefix('\\')?
            }
        };
    }
    bytes.extend_from_slice(rest.as_bytes());
    Some(bytes)
}

/// A pseudo-random generator (SplitMix64): the same seed gives the same numbers on every machine.
pub struct Random(u64);

impl Random {
    pub fn from_seed(seed: u64) -> Random {
        Random(seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ 0x5851_f42d_4c95_7f2d)
    }

    fn next(&mut self) -> u64 {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut z = self.0;
        z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        z ^ (z >> 31)
    }

    /// A number from `min` to `max`, both included.
    pub fn between(&mut self, min: i64, max: i64) -> i64 {
        min + (self.next() % (max - min + 1).unsigned_abs()) as i64
    }

    /// Returns `true` with a chance of `probability` percent.
    pub fn percent(&mut self, probability: i64) -> bool {
        self.between(1, 100) <= probability
    }

    pub fn choose<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.between(0, items.len() as i64 - 1) as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_always_gives_the_same_numbers() {
        let series = |seed| {
            let mut random = Random::from_seed(seed);
            (0..5).map(|_| random.between(-3, 9)).collect::<Vec<_>>()
        };
        assert_eq!(series(7), series(7));
        assert_ne!(series(7), series(8));
        assert!(series(7).iter().all(|number| (-3..=9).contains(number)));
    }

    #[test]
    fn escaped_bytes_can_be_read_back() {
        for text in [&b"\\x41\\"[..], b"\0\xff", b"a-1.c%w*[x]"] {
            assert_eq!(unescape(&escape(text)).as_deref(), Some(text));
        }
        assert!(unescape("\\").is_none() && unescape("\\x4").is_none() && unescape("\\n").is_none());
    }

    #[test]
    fn command_lines_quote_only_where_necessary() {
        let parts = [b"SET".to_vec(), b"lock:a".to_vec(), vec![0, 0xff, b' '], Vec::new()];
        assert_eq!(command_line(&parts), "SET lock:a \"\\x00\\xff \" \"\"");
    }
}
