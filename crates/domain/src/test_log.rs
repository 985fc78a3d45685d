//! Builds small event logs for the tests of this crate and of others.
//!
//! The module is not behind a cargo feature, so that the program and the tests share one compiled copy of this crate.

use crate::action::Direction;
use crate::event::{EffectAnswer, EndReason, Event, Kind, ProcessName, ProcessState, Reply, Source, StoreCommand};
use crate::ids::{AttemptId, CommandId, Endpoint, SinkName, Slot, Token};
use crate::judge::Judge;
use crate::machine::{LockState, Outcome, TaskState};
use crate::setup::Setup;

/// An event log under construction. Times are in milliseconds.
///
/// Attempts are written as in [`AttemptId`]: `A.1.2` is the second attempt of the first process of replica A.
pub struct TestLog {
    pub events: Vec<Event>,
    /// The name of the schedule and of its lock.
    pub job: &'static str,
    /// The tick `n` is planned for `n * period_ms`.
    pub period_ms: i64,
    /// Whether ticks come from the replicas' own timers.
    pub by_timer: bool,
}

impl Default for TestLog {
    fn default() -> TestLog {
        TestLog { events: Vec::new(), job: "s", period_ms: 1, by_timer: true }
    }
}

pub fn id(text: &str) -> AttemptId {
    text.parse().unwrap()
}

/// The process that makes an attempt.
pub fn by(attempt: &str) -> Source {
    let AttemptId { replica: name, incarnation, .. } = id(attempt);
    Source::Replica { name, incarnation }
}

/// Appends an event with the next number. Tests that have their own clock call this directly.
pub fn push(events: &mut Vec<Event>, at_us: u64, source: Source, kind: Kind) {
    let seq = events.len() as u64 + 1;
    events.push(Event { seq, at_us, until_us: None, source, kind });
}

impl TestLog {
    fn slot(&self, n: i64) -> Slot {
        Slot { schedule: self.job.into(), fire_ms: n * self.period_ms }
    }

    pub fn add(&mut self, ms: u64, source: Source, kind: Kind) -> &mut Self {
        push(&mut self.events, ms * 1000, source, kind);
        self
    }

    /// Begins the run at time 0. Its name is also its title.
    pub fn began(&mut self, name: &str, tag: Option<&str>, setup: Setup) -> &mut Self {
        let kind = Kind::Began {
            run: "r".to_owned(),
            name: name.to_owned(),
            title: name.to_owned(),
            tag: tag.map(str::to_owned),
            script: String::new(),
            wall_ms: 0,
            setup: Box::new(setup),
            catalog: Vec::new(),
            is_live: None,
        };
        self.add(0, Source::Runner, kind)
    }

    pub fn process(&mut self, ms: u64, of: &str, state: ProcessState) -> &mut Self {
        let AttemptId { replica, incarnation, .. } = id(of);
        let process = ProcessName::Replica(replica);
        self.add(ms, Source::Runner, Kind::Process { process, pid: 1, incarnation, state })
    }

    pub fn due(&mut self, ms: u64, attempt: &str, n: i64) -> &mut Self {
        let slot = self.slot(n);
        let kind = Kind::SlotDue { attempt: id(attempt), slot, lock: self.job.into(), by_timer: self.by_timer };
        self.add(ms, by(attempt), kind)
    }

    pub fn task(&mut self, ms: u64, attempt: &str, to: TaskState) -> &mut Self {
        self.add(ms, by(attempt), Kind::Task { attempt: id(attempt), from: TaskState::Scheduled, to })
    }

    /// Logs that a command is sent, and returns it for [`TestLog::passed`] and [`TestLog::answered`].
    pub fn sent(&mut self, ms: u64, attempt: &str, name: &str, to: Endpoint) -> StoreCommand {
        let command = StoreCommand {
            command: CommandId(self.events.len() as u32),
            name: name.to_owned().into(),
            to,
            session: "s/lock".to_owned(),
            text: String::new(),
            params: Vec::new(),
            timeout_ms: 200,
            binding: None,
        };
        let kind = Kind::Sent { attempt: Some(id(attempt)), lock: self.job.into(), command: command.clone() };
        self.add(ms, by(attempt), kind);
        command
    }

    /// Logs that the link forwards a command or its reply.
    pub fn passed(&mut self, ms: u64, attempt: &str, sent: &StoreCommand, direction: Direction) -> &mut Self {
        let kind = Kind::LinkPassed {
            session: None,
            command: Some(sent.command),
            name: Some(sent.name.clone()),
            attempt: Some(id(attempt)),
            direction,
            kept_us: 0,
        };
        self.add(ms, Source::Link { replica: id(attempt).replica, endpoint: sent.to }, kind)
    }

    pub fn answered(&mut self, ms: u64, attempt: &str, sent: StoreCommand, reply: Reply) -> &mut Self {
        let StoreCommand { command, name, .. } = sent;
        let lock = self.job.into();
        self.add(ms, by(attempt), Kind::Answered { attempt: Some(id(attempt)), lock, command, name, reply, took_us: 1 })
    }

    pub fn granted(&mut self, ms: u64, attempt: &str, nodes: &[Endpoint]) -> &mut Self {
        let kind = Kind::Granted {
            attempt: id(attempt),
            lock: self.job.into(),
            token: Token(attempt.to_owned()),
            epoch: None,
            trusted_until_us: None,
            nodes: nodes.to_vec(),
        };
        self.add(ms, by(attempt), kind)
    }

    /// Logs a reading of the lock in Postgres, with 3 seconds left.
    pub fn store_reports(&mut self, ms: u64, state: LockState, owner: Option<&str>) -> &mut Self {
        let lock = self.job.into();
        let kind = Kind::StoreSays { lock, state, token: None, owner: owner.map(id), epoch: None, ttl_ms: Some(3000) };
        self.add(ms, Source::Store(Endpoint::Postgres), kind)
    }

    pub fn entered(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.add(ms, by(attempt), Kind::Entered { attempt: id(attempt), lock: self.job.into(), epoch: None })
    }

    pub fn paying(&mut self, ms: u64, attempt: &str, n: i64) -> &mut Self {
        let kind = Kind::EffectSent {
            attempt: id(attempt),
            slot: self.slot(n),
            sink: SinkName::Bank,
            epoch: None,
            within: None,
            text: String::new(),
        };
        self.add(ms, by(attempt), kind)
    }

    /// Logs the bank's answer to a payment, which is numbered after the accepted payments of its tick.
    pub fn settled(&mut self, ms: u64, attempt: &str, n: i64, answer: EffectAnswer) -> &mut Self {
        let slot = self.slot(n);
        let is_earlier = |event: &&Event| match &event.kind {
            Kind::EffectSettled { slot: of, answer: EffectAnswer::Accepted, .. } => *of == slot,
            _ => false,
        };
        let nth = 1 + self.events.iter().filter(is_earlier).count() as u32;
        let kind = Kind::EffectSettled { attempt: id(attempt), lock: self.job.into(), slot, epoch: None, answer, nth };
        self.add(ms, Source::Sink(SinkName::Bank), kind)
    }

    pub fn left(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.add(ms, by(attempt), Kind::Left { attempt: id(attempt), lock: self.job.into(), why: String::new().into() })
    }

    pub fn finished(&mut self, ms: u64, attempt: &str, n: i64, outcome: Outcome) -> &mut Self {
        let kind = Kind::Finished { attempt: id(attempt), slot: self.slot(n), outcome, why: String::new().into() };
        self.add(ms, by(attempt), kind)
    }

    pub fn ended(&mut self, ms: u64) -> &mut Self {
        self.add(ms, Source::Runner, Kind::Ended { why: EndReason::Done })
    }

    /// A judge that has read the whole log.
    pub fn judge(&self) -> Judge {
        let mut judge = Judge::default();
        self.events.iter().for_each(|event| judge.push(event));
        judge
    }
}
