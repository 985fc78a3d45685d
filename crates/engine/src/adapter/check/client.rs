//! One adapter process in the protocol check. Keeps the latest request and answer, so that errors can quote them.

use std::time::Duration;

use domain::event::Param;
use domain::strategy::own::protocol::{self, AdapterReply, expected};
use tokio::time::timeout;

use super::mistake::CheckFailure;
use crate::adapter::{Adapter, AdapterFailure, AdapterMessage};
use crate::protocol::adapter::{AdapterProgram, Addresses};
use crate::text::shortened;

pub(super) const LOCK: &str = "settle-invoices";
/// The timeout for an adapter's answer, in addition to the request's `wait_ms`.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(5);
/// The extra time that an adapter gets to start up, in milliseconds.
const STARTUP_ALLOWANCE_MS: u64 = 10_000;

pub(super) struct CheckClient {
    pub(super) adapter: Adapter,
    replica: char,
    /// The name of the lock that the requests are for.
    lock: &'static str,
    last_request: String,
    pub(super) received: String,
    /// The adapter's non-protocol output since the latest request.
    output: Vec<String>,
    /// Whether a request has gone without an answer.
    pub(super) has_timed_out: bool,
}

impl CheckClient {
    pub(super) async fn start(
        replica: char,
        program: &AdapterProgram,
        addresses: &Addresses,
    ) -> Result<CheckClient, CheckFailure> {
        let adapter = Adapter::start(program).map_err(CheckFailure::Start)?;
        let mut client = CheckClient {
            adapter,
            replica,
            lock: LOCK,
            last_request: String::new(),
            received: String::new(),
            output: Vec::new(),
            has_timed_out: false,
        };
        let name = replica.to_string();
        match client.send_request("hello", addresses.hello(&name, &name), STARTUP_ALLOWANCE_MS).await?.success {
            Some(true) => Ok(client),
            _ => Err(client.wrong_answer("The adapter did not accept hello.", expected("hello").1)),
        }
    }

    pub(super) fn select_lock(&mut self, lock: &'static str) -> &mut CheckClient {
        self.lock = lock;
        self
    }

    pub(super) async fn acquire(&mut self, lease_ms: u64, wait_ms: u64) -> Result<AdapterReply, CheckFailure> {
        self.send_acquire(lease_ms, wait_ms, Param::Bool(false)).await
    }

    /// Tries once to acquire the lock, for a job that wants its lease renewed.
    pub(super) async fn acquire_with_renewal(&mut self, lease_ms: u64) -> Result<AdapterReply, CheckFailure> {
        self.send_acquire(lease_ms, 0, Param::Bool(true)).await
    }

    async fn send_acquire(&mut self, lease_ms: u64, wait_ms: u64, renew: Param) -> Result<AdapterReply, CheckFailure> {
        let params = [self.lock_param(), int(lease_ms), int(wait_ms), renew];
        self.send_request("acquire", protocol::request(protocol::ACQUIRE, &params), wait_ms).await
    }

    pub(super) async fn renew(&mut self, lease_ms: u64) -> Result<AdapterReply, CheckFailure> {
        self.send_request("renew", protocol::request(protocol::RENEW, &[self.lock_param(), int(lease_ms)]), 0).await
    }

    pub(super) async fn release(&mut self) -> Result<AdapterReply, CheckFailure> {
        self.send_request("release", protocol::request(protocol::RELEASE, &[self.lock_param()]), 0).await
    }

    async fn send_request(
        &mut self,
        op: &'static str,
        request: String,
        wait_ms: u64,
    ) -> Result<AdapterReply, CheckFailure> {
        self.adapter.send(op, &request).await;
        (self.last_request, self.received, self.output) = (request, "no answer".to_owned(), Vec::new());
        let time_limit = ANSWER_TIMEOUT + Duration::from_millis(wait_ms);
        let answer = timeout(time_limit, self.receive_answer()).await;
        self.has_timed_out = answer.is_err();
        let text = match answer {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(AdapterFailure::WrongAnswer { line, expected, .. })) => {
                self.received = line;
                let text = match self.received.contains(protocol::expected(op).0) {
                    true => {
                        "A field in the adapter's answer has an invalid value. Compare it with the expected answer."
                    }
                    false => {
                        "The adapter's answer is invalid, or it came out of turn. Write exactly one JSON line per \
                         request."
                    }
                };
                return Err(self.wrong_answer(text, &expected));
            }
            Ok(Err(failure)) => format!("The adapter {failure}"),
            Err(_) if self.output.iter().any(|line| is_broken_json(line)) => {
                "The adapter's answer is not valid JSON. Use a JSON library, such as `json.dumps` in Python.".to_owned()
            }
            Err(_) => format!(
                "The adapter hangs: it did not answer {op} within {time_limit:?}. Write each answer as one line \
                 of JSON, and flush the output."
            ),
        };
        Err(self.wrong_answer(&text, expected(op).1))
    }

    async fn receive_answer(&mut self) -> Result<AdapterReply, AdapterFailure> {
        loop {
            match self.adapter.receive().await? {
                AdapterMessage::Answer { line, answer } => {
                    self.received = line;
                    return Ok(answer);
                }
                AdapterMessage::Output(line) => self.output.push(line),
                AdapterMessage::Lost(_) => {}
            }
        }
    }

    pub(super) fn wrong_answer(&self, text: &str, expected: &str) -> CheckFailure {
        let mut output = self.output.clone();
        output.dedup();
        CheckFailure::Answer {
            text: text.to_owned(),
            replica: self.replica,
            sent: self.last_request.clone(),
            received: shortened(&self.received, 500),
            expected: expected.to_owned(),
            output,
        }
    }

    fn lock_param(&self) -> Param {
        Param::Text(self.lock.to_owned())
    }
}

fn is_broken_json(line: &str) -> bool {
    line.starts_with('{') && serde_json::from_str::<serde::de::IgnoredAny>(line).is_err()
}

fn int(ms: u64) -> Param {
    Param::Int(ms.cast_signed())
}
