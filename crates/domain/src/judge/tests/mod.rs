//! Tests of the judge on small logs.

mod findings;
mod invariants;
mod jobs;
mod open;
mod own;
mod sections;
mod since;
mod size;
mod sleep;
mod ticks;

use super::*;
use crate::action::{Action, Direction};
use crate::event::{Binding, EffectAnswer, EndReason, Fault, Kind, Param, ProcessName, ProcessState, Reply, Source};
use crate::ids::{CommandId, Endpoint, SinkName, Token};
use crate::test_log::{TestLog, by, id};

fn slot(n: i64) -> Slot {
    Slot { schedule: "s".to_owned(), fire_ms: n }
}

impl TestLog {
    /// Turns the latest event's timestamp into an interval that ends at `ms`.
    fn until(&mut self, ms: u64) -> &mut Self {
        self.events.last_mut().unwrap().until_us = Some(ms * 1000);
        self
    }

    /// Logs a grant from Postgres, with its epoch and the time until which it is trusted.
    fn acquired(&mut self, ms: u64, attempt: &str, with_epoch: Option<u64>, trusted_ms: Option<u64>) -> &mut Self {
        let grant = self.granted(ms, attempt, &[Endpoint::Postgres]).events.last_mut().unwrap();
        let Kind::Granted { epoch, trusted_until_us, .. } = &mut grant.kind else { unreachable!() };
        *epoch = with_epoch;
        *trusted_until_us = trusted_ms.map(|ms| ms * 1000);
        self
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

    /// Logs the bank's answer to a payment that may carry an epoch.
    fn fenced(&mut self, ms: u64, attempt: &str, n: i64, epoch: Option<u64>, answer: EffectAnswer) -> &mut Self {
        let (attempt, lock, slot) = (id(attempt), "s".to_owned(), slot(n));
        self.add(ms, Source::Sink(SinkName::Bank), Kind::EffectSettled { attempt, lock, slot, epoch, answer, nth: 1 })
    }

    fn accepted(&mut self, ms: u64, attempt: &str, n: i64, epoch: Option<u64>) -> &mut Self {
        self.fenced(ms, attempt, n, epoch, EffectAnswer::Accepted)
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
        let sent = self.sent(ms[0], attempt, name, to);
        let Kind::Sent { command, .. } = &mut self.events.last_mut().unwrap().kind else { unreachable!() };
        command.binding = binding;
        if let Some(passed) = passed {
            self.passed(passed, attempt, &sent, Direction::Request);
        }
        self.answered(ms[1], attempt, sent, Reply::Rows { affected, row: Vec::new() })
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

    fn verdict(&self) -> Verdict {
        self.judge().verdict()
    }
}

fn texts(findings: &[Finding]) -> Vec<String> {
    findings.iter().map(|one| format!("{}{}", if one.certain { "" } else { "? " }, one.text)).collect()
}
