//! Runs a test case against Redis. Executes the learner's scripts and reads all keys after each step.
//!
//! A [`LuaJudge`] checks the keys and replies. This module itself reports only scripts that fail, time out, or crash
//! Redis.

use std::collections::BTreeMap;
use std::time::Duration;

use course::homework::conditions::{Condition, LAST_MOMENT_MS};
use course::homework::lua::{Keys, LuaExercise, LuaJudge, MAX_SCRIPTS, Observation, RedisResponse, split};
use course::homework::reason::truncated;
use course::homework::test_case::{Arg, CaseStep, Replica, TestCase, command_line, escape};
use course::homework::{Mistake, lua_error};
use domain::event::{Param, Reply};
use engine::stores::redis_sandbox::commands;
use tokio::time::{Instant, timeout};

use super::case_error::CaseError;
use super::case_log::CaseLog;
use super::cpu_time::{CpuTime, starvation};
use super::sandbox::redis::RedisSandbox;
use super::sandbox::resp::RespConnection;
use super::sandbox::stopped_clock::StoppedClock;

/// The timeout for a learner's script. On timeout Redis is killed, because it cannot abort a script that has written
/// data.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait for Redis to exit after a connection error. An exit within this time counts as a crash.
const CRASH_DETECTION_TIMEOUT: Duration = Duration::from_millis(500);

/// How long a test case with uneven times may take. After that, a key may have expired by itself, and a rounded time
/// may look right.
const MAX_UNEVEN_CASE_DURATION: Duration = Duration::from_millis(70);

/// The scripts of a submission, each with the line on which it begins.
#[derive(Clone, Debug)]
pub struct SubmittedScripts {
    parts: Vec<(String, u32)>,
}

impl SubmittedScripts {
    /// Splits a submission into its scripts, at lines with `---`.
    fn read(text: &str) -> Result<SubmittedScripts, Mistake> {
        let parts = split(text);
        if parts.len() > MAX_SCRIPTS {
            let message = format!("at most {} scripts are allowed, but your answer has {}", MAX_SCRIPTS, parts.len());
            return Err(Mistake { message, ..Mistake::default() });
        }
        Ok(SubmittedScripts { parts })
    }

    pub fn of(lua: &LuaExercise, text: &str) -> Result<SubmittedScripts, Mistake> {
        if lua.allows_several_scripts {
            SubmittedScripts::read(text)
        } else {
            Ok(SubmittedScripts { parts: vec![(text.to_owned(), 1)] })
        }
    }

    pub fn len(&self) -> usize {
        self.parts.len()
    }
}

/// A call of a multi-script submission that is paused after one script and before the next.
struct PausedCall {
    /// The scripts' arguments: `KEYS[1]`, followed by the values of `ARGV`.
    args: Vec<Vec<u8>>,
    /// The index of the next script.
    next_script: usize,
    /// The previous script's return value, which is passed to the next script.
    previous_answer: Vec<u8>,
}

struct LuaRun<'a> {
    sandbox: &'a mut RedisSandbox,
    lua: &'a LuaExercise,
    scripts: &'a SubmittedScripts,
    case_log: &'a mut CaseLog,
    learner_connection: Option<RespConnection>,
    paused_calls: BTreeMap<Replica, PausedCall>,
    keys: Keys,
    /// The number of keys that have expired since the server's start.
    expired_key_count: u64,
    /// Set in the test cases in which only the steps let time pass.
    stopped_clock: Option<StoppedClock>,
    /// How long Redis took for the scripts of the current step, at most.
    script_duration: Duration,
}

/// Runs a test case, stopping at the first step that fails.
pub async fn play(
    sandbox: &mut RedisSandbox,
    lua: &LuaExercise,
    scripts: &SubmittedScripts,
    test_case: &TestCase,
    judge: &mut dyn LuaJudge,
    case_log: &mut CaseLog,
) -> Result<(), CaseError> {
    let stopped_clock = (test_case.condition == Condition::LastMoment).then(|| StoppedClock { now_ms: wall_ms() });
    let mut play = LuaRun {
        sandbox,
        lua,
        scripts,
        case_log,
        learner_connection: None,
        paused_calls: BTreeMap::new(),
        keys: Keys::new(),
        expired_key_count: 0,
        stopped_clock,
        script_duration: Duration::ZERO,
    };
    for reset_command in [vec!["SCRIPT", "FLUSH", "SYNC"], vec!["FLUSHALL"]] {
        let parts: Vec<Vec<u8>> = reset_command.into_iter().map(|word| word.as_bytes().to_vec()).collect();
        play.run_admin_command(&parts).await?;
    }
    play.expired_key_count = play.count_expired().await?;
    for (script, first_line) in &scripts.parts {
        play.compile(script, *first_line).await?;
    }
    let began = Instant::now();
    for step in &test_case.steps {
        play.case_log.step_began(step.action());
        let seen = play.run_step(step).await;
        play.case_log.step_ended();
        if test_case.condition == Condition::UnevenTimes && began.elapsed() > MAX_UNEVEN_CASE_DURATION && seen.is_ok() {
            return Err(CaseError::MissedTimingWindow);
        }
        let check_result = judge.check(step, &seen?);
        // A script may have been told that no time is left, and cannot be blamed for believing it.
        if check_result.is_err() && stopped_clock.is_some() && play.script_duration_ms() >= LAST_MOMENT_MS {
            return Err(CaseError::MissedTimingWindow);
        }
        check_result?;
    }
    Ok(())
}

impl LuaRun<'_> {
    async fn run_step(&mut self, step: &CaseStep) -> Result<Observation, CaseError> {
        let began_ms = self.now_ms();
        self.script_duration = Duration::ZERO;
        let mut answer = None;
        match step {
            CaseStep::Submit(replica, args) => {
                self.begin_call(replica, args);
                answer = Some(self.run_scripts_until(replica, usize::MAX).await?);
            }
            CaseStep::Send(replica, args, gate) => {
                self.begin_call(replica, args);
                // A gate such as `release-2` names the script, counted from 1, before which the call pauses.
                let gated_script = gate.and_then(|gate| gate.rsplit('-').next()?.parse::<usize>().ok());
                let end = gated_script.map_or(usize::MAX, |number| number - 1);
                answer = Some(self.run_scripts_until(replica, end).await?);
            }
            CaseStep::ReadReply(session) => answer = Some(self.run_scripts_until(session.replica, usize::MAX).await?),
            CaseStep::Elapse(ms) => self.elapse(*ms).await?,
            CaseStep::Redis(replica, parts) => {
                let sent = self.stopped_clock.map_or_else(|| parts.clone(), |clock| clock.with_parked_expiry(parts));
                let answer = self.run_admin_command(&sent).await?;
                self.case_log.grader_command(*replica, &command_line(parts), &answer);
            }
            CaseStep::Wait(ms) => tokio::time::sleep(Duration::from_millis(*ms)).await,
            _ => return Err(CaseError::Lab("this exercise uses Redis, so it has no Postgres sessions".to_owned())),
        }
        let ended_ms = self.read_keys().await?;
        let expired = self.count_expired().await?;
        let previously_expired = std::mem::replace(&mut self.expired_key_count, expired);
        // The real clock runs within a script, and the judges allow for the time that a step has taken.
        let began_ms = if self.stopped_clock.is_some() { began_ms - self.script_duration_ms() } else { began_ms };
        Ok(Observation {
            reply: answer,
            keys: self.keys.clone(),
            has_expired: self.expired_key_count > previously_expired,
            began_ms,
            ended_ms,
        })
    }

    fn now_ms(&self) -> i64 {
        self.stopped_clock.map_or_else(wall_ms, |clock| clock.now_ms)
    }

    /// Returns `script_duration` in milliseconds, rounded up.
    fn script_duration_ms(&self) -> i64 {
        self.script_duration.as_micros().div_ceil(1000) as i64
    }

    /// Compiles the script as the learner wrote it, without running it.
    async fn compile(&mut self, script: &str, first_line: u32) -> Result<(), CaseError> {
        match self.sandbox.compile(script).await.map_err(CaseError::Lab)? {
            Some(error_message) => Err(CaseError::Mistake(lua_error::explain_compile_error(
                mistake_from_redis_error(&error_message, first_line),
                self.case_log.answer(),
            ))),
            None => Ok(()),
        }
    }

    /// The number of expired keys, as the server counts them.
    async fn count_expired(&mut self) -> Result<u64, CaseError> {
        let mut stats = redis::cmd("INFO");
        stats.arg("stats");
        let stats: String = self.query(stats).await?;
        let count = stats.lines().find_map(|line| line.strip_prefix("expired_keys:")?.trim().parse().ok());
        Ok(count.unwrap_or_default())
    }

    fn begin_call(&mut self, replica: Replica, args: &[Arg]) {
        let args = args.iter().map(Arg::bytes).collect();
        self.paused_calls.insert(replica, PausedCall { args, next_script: 0, previous_answer: Vec::new() });
    }

    /// Runs a replica's remaining scripts up to index `end` (exclusive), and returns the last reply.
    async fn run_scripts_until(&mut self, replica: Replica, end: usize) -> Result<RedisResponse, CaseError> {
        let mut last = RedisResponse::Nil;
        let Some(mut paused_call) = self.paused_calls.remove(replica) else { return Ok(last) };
        while paused_call.next_script < end.min(self.scripts.len()) {
            last = self.run_next_script(replica, &paused_call).await?;
            paused_call.previous_answer = match &last {
                RedisResponse::Int(number) => number.to_string().into_bytes(),
                RedisResponse::Text(text) => text.clone(),
                _ => Vec::new(),
            };
            paused_call.next_script += 1;
        }
        self.paused_calls.insert(replica, paused_call);
        Ok(last)
    }

    async fn run_next_script(
        &mut self,
        replica: Replica,
        paused_call: &PausedCall,
    ) -> Result<RedisResponse, CaseError> {
        let scripts = self.scripts;
        let Some((text, first_line)) = scripts.parts.get(paused_call.next_script) else {
            return Ok(RedisResponse::Nil);
        };
        if self.learner_connection.is_none() {
            self.learner_connection = Some(self.sandbox.learner().await.map_err(CaseError::Lab)?);
        }
        self.case_log.session_opened(replica, "submission", self.sandbox.pid());
        let Some(learner) = &mut self.learner_connection else { return Ok(RedisResponse::Nil) };
        let slug = self.lua.exercise.slug;
        let name = if paused_call.next_script == 0 {
            slug.to_owned()
        } else {
            format!("{slug}-{}", paused_call.next_script + 1)
        };
        let mut args: Vec<&[u8]> = paused_call.args.iter().map(Vec::as_slice).collect();
        if self.lua.allows_several_scripts {
            args.push(&paused_call.previous_answer);
        }
        let params = args.iter().map(|arg| Param::Text(escape(arg))).collect();
        self.case_log.command_sent(replica, &name, text, params, SCRIPT_TIMEOUT.as_millis() as u64);
        let mut calls = Vec::new();
        let cpu_time = CpuTime::of_process(self.sandbox.pid());
        let expiry = paused_call.args.first().and_then(|key| self.keys.get(key)?.1);
        let wrapper = self.stopped_clock.map(|clock| clock.lua_wrapper(expiry)).unwrap_or_default();
        let sent = Instant::now();
        let response = timeout(SCRIPT_TIMEOUT, learner.run(text, &wrapper, &args, &mut calls)).await;
        self.script_duration += sent.elapsed();
        for (call, reply) in &calls {
            self.case_log.grader_command(Some(replica), &escape(call), &escape(reply));
        }
        let reply = match &response {
            Ok(response) => logged_reply(response),
            Err(_) => Reply::Unknown,
        };
        self.case_log.command_answered(replica, &name, reply);
        match response {
            Err(_) => {
                let busy = starvation(self.sandbox.pid(), cpu_time);
                self.sandbox.kill().await;
                if let Some(why) = busy {
                    return Err(CaseError::Lab(why));
                }
                Err(CaseError::Mistake(Mistake {
                    message: format!(
                        "your script did not finish within {} s. Look for an endless loop. A script cannot wait \
                         for another replica, because Redis serves nobody else while it runs",
                        SCRIPT_TIMEOUT.as_secs()
                    ),
                    still_running: Some(format!("script {} of {replica}'s {slug}", paused_call.next_script + 1)),
                    ..Mistake::default()
                }))
            }
            Ok(RedisResponse::Error(error_message)) => {
                let earlier: String =
                    scripts.parts[..paused_call.next_script].iter().map(|(script, _)| script.as_str()).collect();
                Err(CaseError::Mistake(lua_error::explain_runtime_error(
                    mistake_from_redis_error(&error_message, *first_line),
                    &scripts.parts[paused_call.next_script].0,
                    &earlier,
                )))
            }
            Ok(RedisResponse::Closed | RedisResponse::TooLong) => {
                if self.sandbox.ends_within(CRASH_DETECTION_TIMEOUT).await {
                    return Err(CaseError::Crashed);
                }
                let message = "your script returned more than 1 MB, so Redis closed the connection".to_owned();
                Err(CaseError::Mistake(Mistake { message, ..Mistake::default() }))
            }
            Ok(response) => {
                if matches!(response, RedisResponse::Other(_)) {
                    // The rest of an invalid reply may still arrive, so the next script gets a new connection.
                    self.learner_connection = None;
                }
                Ok(response)
            }
        }
    }

    /// Runs a command on the grader's admin connection, and formats the reply as text.
    async fn run_admin_command(&mut self, parts: &[Vec<u8>]) -> Result<String, CaseError> {
        let mut command = redis::Cmd::new();
        parts.iter().for_each(|part| _ = command.arg(part));
        let answer: redis::Value = self.query(command).await?;
        Ok(match answer {
            redis::Value::Nil => "(nil)".to_owned(),
            redis::Value::Okay => "OK".to_owned(),
            redis::Value::Int(number) => number.to_string(),
            redis::Value::BulkString(bytes) => escape(&bytes),
            redis::Value::SimpleString(text) => text,
            _ => "(more)".to_owned(),
        })
    }

    async fn query<T: redis::FromRedisValue>(&mut self, command: redis::Cmd) -> Result<T, CaseError> {
        let answer = command.query_async(self.sandbox.admin()).await;
        self.map_redis_error(answer).await
    }

    /// Converts a Redis error to `CaseError::Crashed` if Redis has exited, and to `CaseError::Lab` otherwise.
    async fn map_redis_error<T>(&self, answer: redis::RedisResult<T>) -> Result<T, CaseError> {
        match answer {
            Ok(answer) => Ok(answer),
            Err(_) if self.sandbox.ends_within(CRASH_DETECTION_TIMEOUT).await => Err(CaseError::Crashed),
            Err(error) => Err(CaseError::Lab(format!("the sandbox's Redis: {error}"))),
        }
    }

    async fn elapse(&mut self, ms: i64) -> Result<(), CaseError> {
        for (key, (_, expires_ms)) in self.keys.clone() {
            if let Some(at) = expires_ms {
                let mut command = redis::cmd("PEXPIREAT");
                command.arg(key).arg(self.stopped_clock.map_or(at - ms, |clock| clock.parked_expiry(at - ms)));
                self.query::<i64>(command).await?;
            }
        }
        Ok(())
    }

    /// Reads all keys and logs the ones that changed. Returns the time of reading, in Unix milliseconds.
    async fn read_keys(&mut self) -> Result<i64, CaseError> {
        let mut list_keys = redis::cmd("KEYS");
        list_keys.arg("*");
        let mut keys = Keys::new();
        let mut names = self.query::<Vec<Vec<u8>>>(list_keys).await?;
        // Also read previously seen or named keys that the `KEYS` command no longer lists. Redis expires keys lazily, and may
        // not count a key in `expired_keys` until it is accessed.
        names.extend(self.keys.keys().filter(|name| !names.contains(name)).cloned().collect::<Vec<_>>());
        let requested_keys = self.paused_calls.values().filter_map(|call| call.args.first());
        names.extend(requested_keys.filter(|name| !names.contains(name)).cloned().collect::<Vec<_>>());
        if !names.is_empty() {
            let mut pipeline = redis::pipe();
            for name in &names {
                pipeline.cmd("GET").arg(name).add_command(self.sandbox.expiry(name));
            }
            let result = pipeline.query_async::<Vec<redis::Value>>(self.sandbox.admin()).await;
            let replies = self.map_redis_error(result).await?;
            for (name, pair) in names.into_iter().zip(replies.chunks(2)) {
                if let Some((value, expiry)) = value_and_expiry(pair) {
                    let expiry = expiry.map(|at| self.stopped_clock.map_or(at, |clock| clock.apparent_expiry(at)));
                    keys.insert(name, (value, expiry));
                }
            }
        }
        let now_ms = self.now_ms();
        let mut names: Vec<&Vec<u8>> = keys.keys().chain(self.keys.keys()).collect();
        names.sort();
        names.dedup();
        for name in names {
            match (self.keys.get(name), keys.get(name)) {
                (before, after) if before == after => {}
                (_, Some((value, expires))) => {
                    let pttl_ms = expires.map_or(-1, |at| at - now_ms);
                    self.case_log.key_changed(&escape(name), Some(escape(value)), pttl_ms);
                }
                (_, None) => self.case_log.key_changed(&escape(name), None, -2),
            }
        }
        self.keys = keys;
        Ok(now_ms)
    }
}

fn wall_ms() -> i64 {
    chrono::Utc::now().timestamp_millis()
}

/// Parses a key's value and expiry from two replies. Returns `None` if the key does not exist or expired between the
/// two commands.
fn value_and_expiry(answers: &[redis::Value]) -> Option<(Vec<u8>, Option<i64>)> {
    match answers {
        [redis::Value::BulkString(value), redis::Value::Int(-1)] => Some((value.clone(), None)),
        [redis::Value::BulkString(value), redis::Value::Int(at @ 0..)] => Some((value.clone(), Some(*at))),
        _ => None,
    }
}

/// Converts a Redis error to a message for the learner. Strips Redis internals, and maps the script's line number to a
/// line of the submission.
pub(super) fn mistake_from_redis_error(error_message: &str, first_line: u32) -> Mistake {
    // Before Redis 7, the message begins with the script's internal name and repeats the line number.
    let legacy_message = error_message.split_once(" Error running script (call to ").and_then(|(code, rest)| {
        let (_, message) = rest.split_once(": @user_script:")?.1.split_once(": ")?;
        Some(format!("{code} {message}"))
    });
    let mut messages = legacy_message.iter().map(String::as_str).chain([error_message]);
    let after_script_name = messages.find_map(|message| message.split("user_script:").nth(1));
    let line = after_script_name.and_then(|rest| {
        let digits: String = rest.chars().take_while(char::is_ascii_digit).collect();
        digits.parse::<u32>().ok()
    });
    let message = without_script_location(legacy_message.as_deref().unwrap_or(error_message));
    let is_refused =
        ["can't run this command", "no permissions to run"].iter().any(|refused| message.contains(refused));
    let message = if is_refused { format!("{message} (allowed: {})", commands()) } else { message.to_owned() };
    // Replace control characters, because a script can raise errors with any text.
    let message: String = message.chars().map(|c| if c.is_control() { '\u{fffd}' } else { c }).collect();
    Mistake {
        message: truncated(&message),
        line: line.map(|line| line + first_line - 1),
        code: error_message.split(' ').next().map(truncated),
        ..Mistake::default()
    }
}

/// Removes the ending ` script: HASH, on @user_script:1.`, in which Valkey has no hash. An error that the script returns
/// has no such ending, and the reason itself may contain ` script: `.
fn without_script_location(error_message: &str) -> &str {
    match error_message.rsplit_once(" script: ") {
        Some((reason, place)) if place.contains("on @user_script:") => reason,
        _ => error_message,
    }
}

fn logged_reply(response: &RedisResponse) -> Reply {
    match response {
        RedisResponse::Int(number) => Reply::Redis(Param::Int(*number)),
        RedisResponse::Nil => Reply::Redis(Param::Null),
        RedisResponse::Text(text) => Reply::Redis(Param::Text(truncated(&escape(text)))),
        RedisResponse::Other(what) => Reply::Redis(Param::Text(truncated(what))),
        RedisResponse::Error(error_message) => {
            let code = error_message.split(' ').next().unwrap_or_default().to_owned();
            Reply::Refused { code: truncated(&code), message: truncated(error_message) }
        }
        RedisResponse::TooLong | RedisResponse::Closed => Reply::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_that_expires_between_two_reads_is_gone() {
        use redis::Value::{BulkString, Int, Nil};
        let value = || BulkString(b"t".to_vec());
        assert_eq!(value_and_expiry(&[value(), Int(-1)]), Some((b"t".to_vec(), None)));
        assert_eq!(value_and_expiry(&[value(), Int(5)]), Some((b"t".to_vec(), Some(5))));
        assert_eq!(value_and_expiry(&[value(), Int(-2)]), None);
        assert_eq!(value_and_expiry(&[Nil, Int(-2)]), None);
    }

    #[test]
    fn mistakes_have_the_line_in_the_whole_submission() {
        let scripts = SubmittedScripts::read("return 1\n---\nlocal x\nreturn x\n").unwrap();
        assert_eq!(scripts.parts, [("return 1\n".to_owned(), 1), ("local x\nreturn x\n".to_owned(), 3)]);
        assert!(SubmittedScripts::read(&"---\n".repeat(4)).is_err());
        let found =
            mistake_from_redis_error("ERR user_script:2: Script attempted script: f_abc, on @user_script:2.", 3);
        assert_eq!((found.line, found.message.as_str()), (Some(4), "ERR user_script:2: Script attempted"));
        let from_redis_6 =
            "ERR Error running script (call to f_ab): @user_script:2: user_script:2: attempt to call a nil value";
        let found = mistake_from_redis_error(from_redis_6, 1);
        assert_eq!((found.line, &*found.message), (Some(2), "ERR user_script:2: attempt to call a nil value"));
        let found = mistake_from_redis_error(
            "ERR The user executing the script can't run this command or subcommand script: ab, on",
            1,
        );
        assert!(found.message.contains("allowed: GET, SET"), "{}", found.message);
    }

    #[test]
    fn errors_of_redis_8_and_valkey_keep_their_reason() {
        let reason = "ERR ACL failure in script: No permissions to access a key";
        for place in [" script: 2c72deee, on @user_script:1.", " script: on @user_script:1.", ""] {
            assert_eq!(mistake_from_redis_error(&format!("{reason}{place}"), 1).message, reason);
        }
    }
}
