//! Tests of the judge on small logs.

mod findings;
mod invariants;
mod jobs;
mod open;
mod own;
mod sections;
mod since;
mod size;
mod ticks;

use super::*;
use crate::action::{Action, Direction};
use crate::event::{
    Binding, EffectAnswer, EndReason, Fault, Kind, Param, ProcessName, ProcessState, Reply, Source, StoreCommand,
};
use crate::ids::{CommandId, Endpoint, SinkName, Token};

/// A builder for event logs. Times are in milliseconds, and the default lock name is `s`.
#[derive(Default)]
struct Log {
    events: Vec<Event>,
}

fn slot(n: i64) -> Slot {
    Slot { schedule: "s".to_owned(), fire_ms: n }
}

fn id(text: &str) -> AttemptId {
    text.parse().unwrap()
}

fn by(text: &str) -> Source {
    let AttemptId { replica: name, incarnation, .. } = id(text);
    Source::Replica { name, incarnation }
}

impl Log {
    fn add(&mut self, ms: u64, source: Source, kind: Kind) -> &mut Self {
        let seq = self.events.len() as u64 + 1;
        self.events.push(Event { seq, at_us: ms * 1000, until_us: None, source, kind });
        self
    }

    /// Turns the latest event's timestamp into an interval that ends at `ms`.
    fn until(&mut self, ms: u64) -> &mut Self {
        self.events.last_mut().unwrap().until_us = Some(ms * 1000);
        self
    }

    fn due(&mut self, ms: u64, attempt: &str, n: i64) -> &mut Self {
        let kind = Kind::SlotDue { attempt: id(attempt), slot: slot(n), lock: "s".to_owned(), by_timer: true };
        self.add(ms, by(attempt), kind)
    }

    fn granted(&mut self, ms: u64, attempt: &str, epoch: Option<u64>, trusted_ms: Option<u64>) -> &mut Self {
        let kind = Kind::Granted {
            attempt: id(attempt),
            lock: "s".to_owned(),
            token: Token("t".to_owned()),
            epoch,
            trusted_until_us: trusted_ms.map(|ms| ms * 1000),
            nodes: vec![Endpoint::Postgres],
        };
        self.add(ms, by(attempt), kind)
    }

    /// Set the lock of the latest event.
    fn of_lock(&mut self, name: &str) -> &mut Self {
        match &mut self.events.last_mut().unwrap().kind {
            Kind::SlotDue { lock, .. }
            | Kind::Granted { lock, .. }
            | Kind::Entered { lock, .. }
            | Kind::Left { lock, .. }
            | Kind::EffectSettled { lock, .. } => name.clone_into(lock),
            other => unreachable!("{other:?}"),
        }
        self
    }

    /// Sets the store that issued the grant. The latest event must be a grant.
    fn at(&mut self, store: Endpoint) -> &mut Self {
        let Kind::Granted { nodes, .. } = &mut self.events.last_mut().unwrap().kind else { unreachable!() };
        *nodes = vec![store];
        self
    }

    fn entered(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.add(ms, by(attempt), Kind::Entered { attempt: id(attempt), lock: "s".to_owned(), epoch: None })
    }

    fn left(&mut self, ms: u64, attempt: &str) -> &mut Self {
        self.add(ms, by(attempt), Kind::Left { attempt: id(attempt), lock: "s".to_owned(), why: String::new().into() })
    }

    fn finished(&mut self, ms: u64, attempt: &str, n: i64, outcome: Outcome) -> &mut Self {
        let kind = Kind::Finished { attempt: id(attempt), slot: slot(n), outcome, why: String::new().into() };
        self.add(ms, by(attempt), kind)
    }

    fn settled(&mut self, ms: u64, attempt: &str, n: i64, epoch: Option<u64>, answer: EffectAnswer) -> &mut Self {
        let (attempt, lock, slot) = (id(attempt), "s".to_owned(), slot(n));
        self.add(ms, Source::Sink(SinkName::Bank), Kind::EffectSettled { attempt, lock, slot, epoch, answer, nth: 1 })
    }

    fn accepted(&mut self, ms: u64, attempt: &str, n: i64, epoch: Option<u64>) -> &mut Self {
        self.settled(ms, attempt, n, epoch, EffectAnswer::Accepted)
    }

    fn process(&mut self, ms: u64, attempt: &str, state: ProcessState) -> &mut Self {
        let AttemptId { replica, incarnation, .. } = id(attempt);
        self.add(
            ms,
            Source::Runner,
            Kind::Process { process: ProcessName::Replica(replica), pid: 1, incarnation, state },
        )
    }

    fn fault(&mut self, ms: u64, what: Fault) -> &mut Self {
        self.add(ms, Source::Runner, Kind::FaultBegan { fault: 1, what })
    }

    /// Logs a command sent at `ms[0]` and its reply at `ms[1]`. `passed` is when the proxy forwarded the command, if
    /// known.
    fn command(&mut self, name: &str, attempt: &str, ms: [u64; 2], passed: Option<u64>, affected: u64) -> &mut Self {
        self.command_to(Endpoint::Postgres, name, attempt, ms, passed, affected)
    }

    fn command_to(
        &mut self,
        to: Endpoint,
        name: &str,
        attempt: &str,
        ms: [u64; 2],
        passed: Option<u64>,
        affected: u64,
    ) -> &mut Self {
        // A row lock is released by a commit, so the log names that command `release`.
        let binding = matches!(name, "begin" | "commit").then_some(Binding::Transaction);
        let name = if name == "commit" { "release" } else { name };
        let (attempt_id, lock, name) = (id(attempt), "s".to_owned(), name.to_owned());
        let command = CommandId(self.events.len() as u32);
        let sent = StoreCommand {
            command,
            name: name.clone().into(),
            to,
            session: "s/lock".to_owned(),
            text: String::new(),
            params: vec![Param::Null],
            timeout_ms: 200,
            binding,
        };
        self.add(
            ms[0],
            by(attempt),
            Kind::Sent { attempt: Some(attempt_id.clone()), lock: lock.clone(), command: sent },
        );
        if let Some(passed) = passed {
            let kind = Kind::LinkPassed {
                session: None,
                command: Some(command),
                name: Some(name.clone().into()),
                attempt: Some(attempt_id.clone()),
                direction: Direction::Request,
                kept_us: 0,
            };
            self.add(passed, Source::Link { replica: attempt_id.replica.clone(), endpoint: to }, kind);
        }
        let reply = Reply::Rows { affected, row: Vec::new() };
        let kind = Kind::Answered { attempt: Some(attempt_id), lock, command, name: name.into(), reply, took_us: 1 };
        self.add(ms[1], by(attempt), kind)
    }

    /// Logs a successful command to etcd, with its last parameter.
    fn etcd(&mut self, ms: u64, name: &str, attempt: &str, param: &str) -> &mut Self {
        let sent = self.events.len();
        self.command_to(Endpoint::Etcd, name, attempt, [ms, ms + 2], Some(ms + 1), 1);
        let Kind::Sent { command, .. } = &mut self.events[sent].kind else { unreachable!() };
        command.params = vec![Param::Text(param.to_owned())];
        command.binding = None;
        self
    }

    fn ended(&mut self, ms: u64) -> &mut Self {
        self.add(ms, Source::Runner, Kind::Ended { why: EndReason::Done })
    }

    fn judge(&self) -> Judge {
        let mut judge = Judge::default();
        self.events.iter().for_each(|event| judge.push(event));
        judge
    }

    fn verdict(&self) -> Verdict {
        self.judge().verdict()
    }
}

fn texts(findings: &[Finding]) -> Vec<String> {
    findings.iter().map(|one| format!("{}{}", if one.certain { "" } else { "? " }, one.text)).collect()
}
