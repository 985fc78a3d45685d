//! Builds small logs. Times are in milliseconds, and the tick `n` is planned for `n` minutes after midnight.

use domain::ids::Slot;
use serde_json::Value;

use super::*;

pub const JOB: &str = "settle-invoices";
const PERIOD_MS: i64 = 60_000;

pub fn slot(n: i64) -> Slot {
    Slot { schedule: JOB.to_owned(), fire_ms: n * PERIOD_MS }
}

pub trait FilmLog {
    fn new(setup: Value) -> Self;
    fn results(&self) -> Vec<TickResult>;
    /// Adds an event that is written as in a stored log.
    fn json(&mut self, ms: u64, source: &str, kind: &str, fields: Value) -> &mut TestLog;
    /// Adds an event of an attempt, such as `A.1.2`.
    fn by(&mut self, ms: u64, attempt: &str, kind: &str, fields: Value) -> &mut TestLog;
    fn step(&mut self, ms: u64, action: Value) -> &mut TestLog;
    fn fault(&mut self, ms: u64, what: &Value) -> &mut TestLog;
    fn heal(&mut self, ms: u64, what: &Value) -> &mut TestLog;
    /// `how` is `pause` or `kill`.
    fn strike(&mut self, ms: u64, how: &str, replica: &str) -> &mut TestLog;
    /// Adds a whole attempt that works and pays without asking anybody.
    fn pays(&mut self, ms: u64, attempt: &str, n: i64, answer: EffectAnswer) -> &mut TestLog;
    fn command(&mut self, ms: u64, attempt: &str, name: &str, reply: Reply) -> &mut TestLog;
    /// Adds an attempt that takes the lock and starts its job.
    fn holds(&mut self, ms: u64, attempt: &str, n: i64) -> &mut TestLog;
}

impl FilmLog for TestLog {
    fn new(setup: Value) -> Self {
        let mut log = TestLog { events: Vec::new(), job: JOB, period_ms: PERIOD_MS, by_timer: false };
        log.began("", None, serde_json::from_value(setup).unwrap());
        log
    }

    fn results(&self) -> Vec<TickResult> {
        self.judge().verdict().ticks
    }

    fn json(&mut self, ms: u64, source: &str, kind: &str, mut fields: Value) -> &mut TestLog {
        fields["seq"] = json!(self.events.len() + 1);
        fields["at_us"] = json!(ms * 1000);
        fields["source"] = json!(source);
        fields["kind"] = json!(kind);
        if fields["lock"].is_null() {
            fields["lock"] = json!(JOB);
        }
        self.events.push(serde_json::from_value(fields).unwrap());
        self
    }

    fn by(&mut self, ms: u64, attempt: &str, kind: &str, mut fields: Value) -> &mut TestLog {
        fields["attempt"] = json!(attempt);
        self.json(ms, &format!("replica {}", attempt.rsplit_once('.').unwrap().0), kind, fields)
    }

    fn step(&mut self, ms: u64, action: Value) -> &mut TestLog {
        self.json(ms, "runner", "step_began", json!({ "step": 1, "action": action }));
        self.json(ms, "runner", "step_ended", json!({ "step": 1 }))
    }

    fn fault(&mut self, ms: u64, what: &Value) -> &mut TestLog {
        self.json(ms, "runner", "fault_began", json!({ "fault": 1, "what": what }))
    }

    fn heal(&mut self, ms: u64, what: &Value) -> &mut TestLog {
        self.json(ms, "runner", "fault_ended", json!({ "fault": 1, "what": what }))
    }

    fn strike(&mut self, ms: u64, how: &str, replica: &str) -> &mut TestLog {
        self.fault(ms, &json!({ "fault_kind": how, "process": { "replica": replica } }))
    }

    fn pays(&mut self, ms: u64, attempt: &str, n: i64, answer: EffectAnswer) -> &mut TestLog {
        let outcome = if answer == EffectAnswer::Accepted { Outcome::Executed } else { Outcome::Failed };
        self.due(ms, attempt, n).task(ms, attempt, TaskState::Due).entered(ms + 1, attempt);
        self.task(ms + 1, attempt, TaskState::Running).paying(ms + 2, attempt, n);
        self.settled(ms + 3, attempt, n, answer.clone());
        self.by(ms + 3, attempt, "effect_answered", json!({ "answer": answer, "took_us": 1 }));
        self.left(ms + 4, attempt).task(ms + 5, attempt, outcome.state().unwrap());
        self.finished(ms + 5, attempt, n, outcome)
    }

    fn command(&mut self, ms: u64, attempt: &str, name: &str, reply: Reply) -> &mut TestLog {
        let sent = self.sent(ms, attempt, name, Endpoint::Redis(1));
        self.answered(ms, attempt, sent, reply)
    }

    fn holds(&mut self, ms: u64, attempt: &str, n: i64) -> &mut TestLog {
        self.due(ms, attempt, n).task(ms, attempt, TaskState::Due).granted(ms + 1, attempt, &[Endpoint::Postgres]);
        self.store_reports(ms + 1, LockState::Held, Some(attempt)).entered(ms + 2, attempt)
    }
}
