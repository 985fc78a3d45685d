//! The test harness for replicas: real stores, a mock bank and fault-injecting links. Tests control each replica
//! through its standard input, and read events from its standard output.

use std::time::Duration;

use domain::event::{Kind, Line, Reply};
use domain::guard::Guard;
use domain::ids::{AttemptId, Gate, Slot};
use domain::machine::Outcome;
use domain::setup::Setup;
use engine::arena::replica::ReplicaProcess;
use engine::bank::Bank;
use engine::link::{ForwardedMessage, Links, Upstream};
use engine::protocol::control::ControlMessage;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader, Lines};
use tokio::net::unix::pipe;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::common;

/// Time limit for anything that a test waits for. Long enough for a busy machine.
pub const LIMIT: Duration = Duration::from_secs(30);
/// The schedule that most tests fire.
pub const SCHEDULE: &str = "settle-invoices";

pub struct Harness {
    pub arena: common::OwnArena,
    pub links: Links,
    /// Receives a report for each message that a link forwards.
    pub passed: mpsc::UnboundedReceiver<ForwardedMessage>,
    bank: Bank,
}

impl Harness {
    /// Starts the stores, a mock bank that enforces `guards`, and the links through which replicas reach them.
    pub async fn open(guards: &[Guard]) -> Harness {
        let arena = common::OwnArena::open().await;
        let (settled, _) = mpsc::unbounded_channel();
        let bank = Bank::start(arena.postgres_options(), guards, settled).await.unwrap();
        let to_bank = Upstream::from(bank.address());
        let (sender, passed) = mpsc::unbounded_channel();
        let upstream = |endpoint| arena.upstream(endpoint).unwrap_or_else(|| to_bank.clone());
        let links = Links::start(upstream, sender).unwrap();
        Harness { arena, links, passed, bank }
    }

    /// Starts a replica and waits until it is ready.
    pub async fn replica(&self, name: &str, setup: &Setup) -> Replica {
        let ReplicaProcess { process, stdin, stdout } = self.arena.spawn_replica(name, 1).await.unwrap();
        let mut replica = Replica {
            name: name.to_owned(),
            process,
            stdin,
            lines: BufReader::new(stdout).lines(),
            events: Vec::new(),
        };
        replica
            .send(&ControlMessage::Hello {
                adapters: Box::default(),
                name: name.to_owned(),
                incarnation: 1,
                setup: Box::new(setup.clone()),
                ports: self.links.add(name).unwrap(),
                redis: self.arena.redis_login(),
                postgres: self.arena.postgres_login(),
            })
            .await;
        replica.wait_for(|kind| matches!(kind, Kind::Ready)).await;
        replica
    }

    /// Queries the test's database directly, bypassing the fault-injecting links.
    pub async fn query<T>(&self, sql: &'static str) -> T
    where
        T: for<'r> sqlx::Decode<'r, sqlx::Postgres> + sqlx::Type<sqlx::Postgres> + Send + Unpin,
    {
        let mut postgres = self.arena.connect_postgres().await.unwrap();
        sqlx::query_scalar(sql).fetch_one(&mut postgres).await.unwrap()
    }

    pub async fn close(self) {
        self.bank.close().await;
        self.arena.close().await;
    }
}

pub struct Replica {
    pub name: String,
    pub process: engine::warden::Process,
    stdin: pipe::Sender,
    lines: Lines<BufReader<pipe::Receiver>>,
    /// All events that were read so far.
    pub events: Vec<Line>,
}

impl Replica {
    pub async fn send(&mut self, control: &ControlMessage) {
        let line = serde_json::to_string(control).unwrap() + "\n";
        self.stdin.write_all(line.as_bytes()).await.unwrap();
    }

    /// Reads events until one matches. Returns its index in `events`.
    pub async fn wait_for(&mut self, matches: impl Fn(&Kind) -> bool) -> usize {
        let mut at = 0;
        loop {
            if let Some(found) = self.events[at..].iter().position(|line| matches(&line.kind)) {
                return at + found;
            }
            at = self.events.len();
            match timeout(LIMIT, self.lines.next_line()).await {
                Ok(Ok(Some(line))) => self.push(&line),
                Ok(ended) => panic!("{} ended ({ended:?}) after {:#?}", self.name, self.events),
                Err(_) => panic!("{} did not report the expected event, only {:#?}", self.name, self.events),
            }
        }
    }

    /// Reads events until the replica has ended.
    pub async fn wait_for_exit(&mut self) {
        while let Some(line) =
            timeout(LIMIT, self.lines.next_line()).await.expect("the replica should end in time").unwrap()
        {
            self.push(&line);
        }
    }

    fn push(&mut self, line: &str) {
        let line: Line = serde_json::from_str(line).unwrap();
        if let Kind::Task { attempt, from, to } = &line.kind {
            assert!(from.may_become(*to), "{attempt}: {from:?} to {to:?}");
        }
        self.events.push(line);
    }

    pub fn attempt(&self, n: u32) -> AttemptId {
        AttemptId { replica: self.name.clone(), incarnation: 1, n }
    }

    /// Fires a slot of [`SCHEDULE`].
    pub async fn fire(&mut self, fire_ms: i64) {
        let slot = Slot { schedule: SCHEDULE.to_owned(), fire_ms };
        self.send(&ControlMessage::Fire { slot, lock: SCHEDULE.to_owned() }).await;
    }

    /// Resumes attempt `n` from its current gate.
    pub async fn pass(&mut self, n: u32) {
        let attempt = self.attempt(n);
        self.send(&ControlMessage::Pass { attempt, gate: None }).await;
    }

    /// Resumes attempt `n` repeatedly until it stops at the gate `wanted`.
    pub async fn advance_to(&mut self, n: u32, wanted: Gate) {
        let attempt = self.attempt(n);
        let mut from = 0;
        loop {
            let reached = |kind: &Kind| matches!(kind, Kind::GateReached { attempt: a, .. } if *a == attempt);
            let at = self.wait_for_from(from, reached).await;
            if matches!(&self.events[at].kind, Kind::GateReached { gate, .. } if wanted.covers(gate)) {
                return;
            }
            from = at + 1;
            let passed = |kind: &Kind| matches!(kind, Kind::GatePassed { attempt: a, .. } if *a == attempt);
            if !self.events[from..].iter().any(|line| passed(&line.kind)) {
                self.send(&ControlMessage::Pass { attempt: attempt.clone(), gate: None }).await;
            }
        }
    }

    /// Like [`Replica::wait_for`], but ignores the events before index `from`.
    pub async fn wait_for_from(&mut self, from: usize, matches: impl Fn(&Kind) -> bool) -> usize {
        let rest = self.events.split_off(from);
        let before = std::mem::replace(&mut self.events, rest);
        let found = self.wait_for(matches).await;
        let rest = std::mem::replace(&mut self.events, before);
        self.events.extend(rest);
        from + found
    }

    /// Waits until the replica's own clock says that its latest lease has expired.
    pub async fn wait_until_grant_expires(&mut self) {
        self.wait_for(|kind| matches!(kind, Kind::Granted { .. })).await;
        let left_us = self.trusted_until_us().saturating_sub(engine::clock::now_us());
        tokio::time::sleep(Duration::from_micros(left_us + 1)).await;
    }

    /// The replica's own deadline for its latest lease, in microseconds on the machine's monotonic clock.
    pub fn trusted_until_us(&self) -> u64 {
        let latest = self.events.iter().rev().find_map(|line| match line.kind {
            Kind::Granted { trusted_until_us, .. } => trusted_until_us,
            _ => None,
        });
        latest.expect("the replica should have a grant that expires")
    }

    /// The outcome of attempt `n` and its reason.
    pub async fn outcome(&mut self, n: u32) -> (Outcome, String) {
        let attempt = self.attempt(n);
        let at = self.wait_for(|kind| matches!(kind, Kind::Finished { attempt: a, .. } if *a == attempt)).await;
        let Kind::Finished { outcome, why, .. } = &self.events[at].kind else { unreachable!() };
        (*outcome, why.to_string())
    }

    /// The replies to all commands with this name, in order.
    pub fn replies(&self, command: &str) -> Vec<Reply> {
        self.events
            .iter()
            .filter_map(|line| match &line.kind {
                Kind::Answered { name, reply, .. } if name.as_str() == command => Some(reply.clone()),
                _ => None,
            })
            .collect()
    }

    /// The names of all events, as in the event log.
    pub fn kinds(&self) -> Vec<String> {
        let name = |line: &Line| serde_json::to_value(line).unwrap()["kind"].as_str().unwrap().to_owned();
        self.events.iter().map(name).collect()
    }
}

/// Joins the event names with spaces, omitting events about start-up, connections and the strategy's state.
pub fn events_of_attempts(kinds: Vec<String>) -> String {
    let is_omitted =
        |kind: &String| kind.starts_with("session_") || ["strategy", "ready", "catalog_bound"].contains(&kind.as_str());
    kinds.into_iter().filter(|kind| !is_omitted(kind)).collect::<Vec<_>>().join(" ")
}
