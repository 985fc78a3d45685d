//! One adapter process in the protocol check. Keeps the latest request and answer, so that errors can quote them.

use std::time::Duration;

use locks::event::Param;
use locks::strategy::own::protocol::{self, AdapterReply, expected};
use tokio::time::timeout;

use crate::adapter::{Adapter, Failure, Message};
use crate::protocol::adapter::{Addresses, Program};
use crate::text::shortened;

pub(super) const LOCK: &str = "settle-invoices";
/// The timeout for an adapter's answer, in addition to the request's `wait_ms`.
const ANSWER_LIMIT: Duration = Duration::from_secs(5);
/// The extra time that an adapter gets to start up, in milliseconds.
const START_MS: u64 = 10_000;

pub(super) struct Client {
    pub(super) adapter: Adapter,
    sent: String,
    pub(super) received: String,
    /// The adapter's non-protocol output since the latest request.
    output: Vec<String>,
    /// Whether a request has gone without an answer.
    pub(super) hangs: bool,
}

impl Client {
    pub(super) async fn start(name: &str, program: &Program, addresses: &Addresses) -> Result<Client, String> {
        let adapter = Adapter::start(program).map_err(|failure| format!("The adapter {failure}."))?;
        let mut client =
            Client { adapter, sent: String::new(), received: String::new(), output: Vec::new(), hangs: false };
        match client.ask("hello", addresses.hello(name, name), START_MS).await?.success {
            Some(true) => Ok(client),
            _ => Err(client.mistake("The adapter did not accept hello.", expected("hello").1)),
        }
    }

    pub(super) async fn acquire(&mut self, lease_ms: u64, wait_ms: u64) -> Result<AdapterReply, String> {
        self.ask_for_lock(lease_ms, wait_ms, Param::Bool(false)).await
    }

    /// Tries once to acquire the lock, for a job that wants its lease renewed.
    pub(super) async fn acquire_with_renewal(&mut self, lease_ms: u64) -> Result<AdapterReply, String> {
        self.ask_for_lock(lease_ms, 0, Param::Bool(true)).await
    }

    async fn ask_for_lock(&mut self, lease_ms: u64, wait_ms: u64, renew: Param) -> Result<AdapterReply, String> {
        let params = [lock(), int(lease_ms), int(wait_ms), renew];
        self.ask("acquire", protocol::request(protocol::ACQUIRE, &params), wait_ms).await
    }

    pub(super) async fn renew(&mut self, lease_ms: u64) -> Result<AdapterReply, String> {
        self.ask("renew", protocol::request(protocol::RENEW, &[lock(), int(lease_ms)]), 0).await
    }

    pub(super) async fn release(&mut self) -> Result<AdapterReply, String> {
        self.ask("release", protocol::request(protocol::RELEASE, &[lock()]), 0).await
    }

    async fn ask(&mut self, op: &'static str, request: String, wait_ms: u64) -> Result<AdapterReply, String> {
        self.adapter.send(op, &request).await;
        (self.sent, self.received, self.output) = (request, "no answer".to_owned(), Vec::new());
        let limit = ANSWER_LIMIT + Duration::from_millis(wait_ms);
        let answer = timeout(limit, self.answer()).await;
        self.hangs = answer.is_err();
        let text = match answer {
            Ok(Ok(answer)) => return Ok(answer),
            Ok(Err(Failure::WrongAnswer { line, expected, .. })) => {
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
                return Err(self.mistake(text, &expected));
            }
            Ok(Err(failure)) => format!("The adapter {failure}"),
            Err(_) if self.output.iter().any(|line| is_broken_json(line)) => {
                "The adapter's answer is not valid JSON. Use a JSON library, such as `json.dumps` in Python.".to_owned()
            }
            Err(_) => format!(
                "The adapter hangs: it did not answer {op} within {limit:?}. Write each answer as one line of JSON, and flush the output."
            ),
        };
        Err(self.mistake(&text, expected(op).1))
    }

    async fn answer(&mut self) -> Result<AdapterReply, Failure> {
        loop {
            match self.adapter.receive().await? {
                Message::Answer { line, answer } => {
                    self.received = line;
                    return Ok(answer);
                }
                Message::Output(line) => self.output.push(line),
                Message::Lost => {}
            }
        }
    }

    pub(super) fn mistake(&self, text: &str, expected: &str) -> String {
        let (sent, received) = (&self.sent, shortened(&self.received, 500));
        let mut output = self.output.clone();
        output.dedup();
        let output: String = output.iter().map(|line| format!("\n    output:   {line}")).collect();
        format!("{text}\n    sent:     {sent}\n    received: {received}\n    expected: {expected}{output}")
    }
}

fn is_broken_json(line: &str) -> bool {
    line.starts_with('{') && serde_json::from_str::<serde::de::IgnoredAny>(line).is_err()
}

fn lock() -> Param {
    Param::Text(LOCK.to_owned())
}

fn int(ms: u64) -> Param {
    Param::Int(ms.cast_signed())
}
