//! Builds small logs. Times are in milliseconds, and the tick `n` is planned for `n` minutes after midnight.

use domain::ids::Slot;
use serde_json::Value;

use super::*;

pub const JOB: &str = "settle-invoices";

pub struct Log {
    pub events: Vec<Event>,
}

pub fn slot(n: i64) -> Slot {
    Slot { schedule: JOB.to_owned(), fire_ms: n * 60_000 }
}

impl Log {
    pub fn new(setup: Value) -> Log {
        let mut log = Log { events: Vec::new() };
        let began =
            json!({ "run": "", "name": "", "title": "", "script": "", "wall_ms": 0, "setup": setup, "catalog": [] });
        log.add(0, "runner", "began", began);
        log
    }

    pub fn results(&self) -> Vec<TickResult> {
        let mut judge = Judge::default();
        self.events.iter().for_each(|event| judge.push(event));
        judge.verdict().ticks
    }

    pub fn add(&mut self, ms: u64, source: &str, kind: &str, mut fields: Value) -> &mut Log {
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

    /// Adds an event of an attempt, such as `A.1.2`.
    pub fn by(&mut self, ms: u64, attempt: &str, kind: &str, mut fields: Value) -> &mut Log {
        fields["attempt"] = json!(attempt);
        self.add(ms, &format!("replica {}", attempt.rsplit_once('.').unwrap().0), kind, fields)
    }

    pub fn step(&mut self, ms: u64, action: Value) -> &mut Log {
        self.add(ms, "runner", "step_began", json!({ "step": 1, "action": action }));
        self.add(ms, "runner", "step_ended", json!({ "step": 1 }))
    }

    pub fn fault(&mut self, ms: u64, what: &Value) -> &mut Log {
        self.add(ms, "runner", "fault_began", json!({ "fault": 1, "what": what }))
    }

    pub fn heal(&mut self, ms: u64, what: &Value) -> &mut Log {
        self.add(ms, "runner", "fault_ended", json!({ "fault": 1, "what": what }))
    }

    /// `how` is `pause` or `kill`.
    pub fn strike(&mut self, ms: u64, how: &str, replica: &str) -> &mut Log {
        self.fault(ms, &json!({ "fault_kind": how, "process": { "replica": replica } }))
    }

    pub fn due(&mut self, ms: u64, attempt: &str, n: i64) -> &mut Log {
        self.by(ms, attempt, "slot_due", json!({ "slot": slot(n), "by_timer": false }))
    }

    pub fn task(&mut self, ms: u64, attempt: &str, to: TaskState) -> &mut Log {
        self.by(ms, attempt, "task", json!({ "from": "scheduled", "to": to }))
    }

    pub fn granted(&mut self, ms: u64, attempt: &str, nodes: &[Endpoint]) -> &mut Log {
        self.by(ms, attempt, "granted", json!({ "token": attempt, "nodes": nodes }))
    }

    pub fn entered(&mut self, ms: u64, attempt: &str) -> &mut Log {
        self.by(ms, attempt, "entered", json!({}))
    }

    pub fn left(&mut self, ms: u64, attempt: &str) -> &mut Log {
        self.by(ms, attempt, "left", json!({ "why": "" }))
    }

    pub fn paying(&mut self, ms: u64, attempt: &str, n: i64) -> &mut Log {
        self.by(ms, attempt, "effect_sent", json!({ "slot": slot(n), "sink": "bank", "text": "" }))
    }

    pub fn settled(&mut self, ms: u64, attempt: &str, n: i64, answer: EffectAnswer) -> &mut Log {
        let is_earlier = |event: &&Event| matches!(&event.kind, Kind::EffectSettled { slot: of, .. } if *of == slot(n));
        let nth = 1 + self.events.iter().filter(is_earlier).count();
        let settled = json!({ "attempt": attempt, "slot": slot(n), "answer": answer, "nth": nth });
        self.add(ms, "sink bank", "effect_settled", settled)
    }

    /// Adds a whole attempt that works and pays without asking anybody.
    pub fn pays(&mut self, ms: u64, attempt: &str, n: i64, answer: EffectAnswer) -> &mut Log {
        let outcome = if answer == EffectAnswer::Accepted { Outcome::Executed } else { Outcome::Failed };
        self.due(ms, attempt, n).task(ms, attempt, TaskState::Due).entered(ms + 1, attempt);
        self.task(ms + 1, attempt, TaskState::Running).paying(ms + 2, attempt, n);
        self.settled(ms + 3, attempt, n, answer.clone());
        self.by(ms + 3, attempt, "effect_answered", json!({ "answer": answer, "took_us": 1 }));
        self.left(ms + 4, attempt).task(ms + 5, attempt, outcome.state().unwrap());
        self.by(ms + 5, attempt, "finished", json!({ "slot": slot(n), "outcome": outcome, "why": "" }))
    }

    pub fn command(&mut self, ms: u64, attempt: &str, name: &str, reply: Reply) -> &mut Log {
        let id = self.events.len();
        let sent = json!({
            "command": id, "name": name, "to": "redis-1", "session": "", "text": "", "params": [], "timeout_ms": 1
        });
        self.by(ms, attempt, "sent", sent);
        self.by(ms, attempt, "answered", json!({ "command": id, "name": name, "reply": reply, "took_us": 1 }))
    }

    pub fn store_reports(&mut self, ms: u64, state: LockState, owner: Option<&str>) -> &mut Log {
        self.add(ms, "store postgres", "store_says", json!({ "state": state, "owner": owner, "ttl_ms": 3000 }))
    }

    /// Adds an attempt that takes the lock and starts its job.
    pub fn holds(&mut self, ms: u64, attempt: &str, n: i64) -> &mut Log {
        self.due(ms, attempt, n).task(ms, attempt, TaskState::Due).granted(ms + 1, attempt, &[Endpoint::Postgres]);
        self.store_reports(ms + 1, LockState::Held, Some(attempt)).entered(ms + 2, attempt)
    }

    pub fn ended(&mut self, ms: u64) -> &mut Log {
        self.add(ms, "runner", "ended", json!({ "why": "done" }))
    }
}
