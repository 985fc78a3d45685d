//! Writes the logs that the tests judge.

use domain::action::{Action, Direction, LinkSet, Request, StoreError, Wait};
use domain::event::{Event, Fault, Kind, ProcessName, Reply, Source, StoreCommand};
use domain::ids::{At, CommandId, Endpoint};
use domain::strategy::own::protocol::LOST;
use domain::test_log;

use crate::judge::{Certainty, LockOperation, LockSymptom, first_breach};
use crate::transcript::Transcript;

pub const NODE: Endpoint = Endpoint::Redis(1);
pub const SHORT: Request = Request::Acquire { lease_ms: 2000, wait_ms: 0, renew: false };
pub const WAITS: Request = Request::Acquire { lease_ms: 2000, wait_ms: 8000, renew: false };
pub const LONG: Request = Request::Acquire { lease_ms: 120_000, wait_ms: 0, renew: false };
pub const RENEW: Request = Request::Renew { lease_ms: 2000 };
pub const GRANTED: &str = r#"{"granted":true}"#;
pub const RENEWS: &str = r#"{"granted":true,"renews":true}"#;
pub const REFUSED: &str = r#"{"granted":false}"#;
pub const HELD: &str = r#"{"held":true}"#;
pub const RELEASED: &str = r#"{"released":true}"#;
pub const NOT_RELEASED: &str = r#"{"released":false}"#;
pub const ERROR: &str = r#"{"error":"closed"}"#;

/// A log whose clock advances by a millisecond with each event.
#[derive(Clone, Default)]
pub struct LogBuilder {
    events: Vec<Event>,
    pub now_ms: u64,
    /// The name in the next calls, if it is not `job`.
    lock: Option<&'static str>,
}

impl LogBuilder {
    pub fn add(mut self, source: Source, kind: Kind) -> LogBuilder {
        self.now_ms += 1;
        test_log::push(&mut self.events, self.now_ms * 1000, source, kind);
        self
    }

    pub fn by(self, name: &str, kind: Kind) -> LogBuilder {
        self.add(Source::Replica { name: name.to_owned(), incarnation: 1 }, kind)
    }

    pub fn step(self, action: Action) -> LogBuilder {
        self.add(Source::Runner, Kind::StepBegan { step: 1, action })
    }

    pub fn send(self, name: &str, request: Request) -> LogBuilder {
        let lock = self.lock.unwrap_or("job");
        let command = StoreCommand {
            command: CommandId(1),
            name: request.name().into(),
            to: NODE,
            session: "job/adapter".to_owned(),
            text: request.line(lock),
            params: Vec::new(),
            timeout_ms: 0,
            binding: None,
        };
        let step = Action::Wait(Wait::Answer { replica: name.to_owned() });
        self.step(step).by(name, Kind::Sent { attempt: None, lock: lock.to_owned(), command })
    }

    pub fn answer_until(self, name: &str, request: Request, line: &str, valid_until: Option<At>) -> LogBuilder {
        let reply = Reply::Adapter { line: line.to_owned(), valid_until };
        let op = request.name().to_owned();
        self.by(
            name,
            Kind::Answered {
                attempt: None,
                lock: "job".into(),
                command: CommandId(1),
                name: op.into(),
                reply,
                took_us: 0,
            },
        )
    }

    pub fn answer(self, name: &str, request: Request, line: &str) -> LogBuilder {
        self.answer_until(name, request, line, None)
    }

    /// A store request and its reply.
    pub fn sends_to_store(self, name: &str, text: &str) -> LogBuilder {
        self.exchange(name, NODE, text, "1")
    }

    pub fn exchange(self, name: &str, endpoint: Endpoint, text: &str, reply: &str) -> LogBuilder {
        let nth = self.now_ms;
        let source = Source::Link { replica: name.to_owned(), endpoint };
        let kind = |direction, text: &str| Kind::AdapterTraffic {
            connection: 1,
            nth,
            direction,
            text: text.into(),
            is_held: false,
        };
        self.add(source.clone(), kind(Direction::Request, text)).add(source, kind(Direction::Reply, reply))
    }

    pub fn call(self, name: &str, request: Request, line: &str) -> LogBuilder {
        self.send(name, request).sends_to_store(name, "EVAL job").answer(name, request, line)
    }

    pub fn sleep(mut self, ms: u64) -> LogBuilder {
        self.now_ms += ms;
        self
    }

    pub fn cut(self) -> LogBuilder {
        self.add(
            Source::Runner,
            Kind::FaultBegan { fault: 1, what: Fault::Cut { replica: "A".into(), endpoint: NODE } },
        )
    }

    pub fn heal(self, drop: bool) -> LogBuilder {
        let links = LinkSet { replica: vec!["A".into()], endpoint: vec![NODE] };
        let what = Fault::Cut { replica: "A".into(), endpoint: NODE };
        self.step(Action::Heal { links, drop }).add(Source::Runner, Kind::FaultEnded { fault: 1, what })
    }

    /// A's renewal reaches the store, and the link holds back the reply.
    pub fn renew_without_reply(self) -> LogBuilder {
        let what = Fault::Hold { replica: "A".into(), endpoint: NODE, direction: Direction::Reply };
        let source = Source::Link { replica: "A".to_owned(), endpoint: NODE };
        let text = "EVAL extend".to_owned();
        let extend = Kind::AdapterTraffic { connection: 2, nth: 1, direction: Direction::Request, text, is_held: true };
        self.add(Source::Runner, Kind::FaultBegan { fault: 1, what }).send("A", RENEW).add(source, extend)
    }

    /// A call with these requests to Redis, each with its reply.
    pub fn call_with_traffic(self, name: &str, request: Request, traffic: &[(&str, &str)], line: &str) -> LogBuilder {
        let sent = self.send(name, request);
        traffic
            .iter()
            .fold(sent, |log, (text, reply)| log.exchange(name, NODE, text, reply))
            .answer(name, request, line)
    }

    /// One half of an exchange on a second connection. A hold that has begun catches it.
    pub fn half_exchange(self, name: &str, endpoint: Endpoint, direction: Direction, text: &str) -> LogBuilder {
        let kind = Kind::AdapterTraffic { connection: 2, nth: 1, direction, text: text.into(), is_held: true };
        self.add(Source::Link { replica: name.to_owned(), endpoint }, kind)
    }

    /// `heal` ends it.
    pub fn fault(self, what: Fault) -> LogBuilder {
        self.add(Source::Runner, Kind::FaultBegan { fault: 1, what })
    }

    pub fn repeat(self, count: usize, add: impl Fn(LogBuilder) -> LogBuilder) -> LogBuilder {
        (0..count).fold(self, |log, _| add(log))
    }

    pub fn kill(self) -> LogBuilder {
        let what = Fault::Kill { process: ProcessName::Replica("A".into()) };
        self.add(Source::Runner, Kind::FaultBegan { fault: 2, what })
    }

    pub fn on(self, lock: &'static str) -> LogBuilder {
        LogBuilder { lock: Some(lock), ..self }
    }

    pub fn error_reply(self, name: &str) -> LogBuilder {
        let what = Fault::ErrorReply { replica: name.into(), endpoint: NODE, error: StoreError::Busy };
        self.add(Source::Runner, Kind::FaultBegan { fault: 0, what })
    }

    /// An acquire that tries every half second until `ms` have passed.
    pub fn polls(self, name: &str, request: Request, ms: u64, line: &str) -> LogBuilder {
        let first = self.send(name, request).sends_to_store(name, "EVAL job");
        (0..ms / 500).fold(first, |log, _| log.sleep(500).sends_to_store(name, "EVAL job")).answer(name, request, line)
    }

    pub fn certainty(self) -> Option<(LockSymptom, Certainty)> {
        first_breach(&self.transcript()).map(|breach| (breach.symptom, breach.certainty))
    }

    pub fn lost(self) -> LogBuilder {
        self.by("A", Kind::AdapterOutput { text: LOST.to_owned() })
    }

    pub fn transcript(self) -> Transcript {
        Transcript::of(&self.add(Source::Runner, Kind::StepEnded { step: 1, problem: None }).events)
    }

    pub fn verdict(self) -> Option<(LockSymptom, LockOperation)> {
        first_breach(&self.transcript()).map(|breach| (breach.symptom, breach.operation))
    }
}

pub fn holding(grant: &str) -> LogBuilder {
    LogBuilder::default().call("A", SHORT, grant)
}
