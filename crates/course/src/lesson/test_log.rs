//! Builds small event logs for the tests of the lesson steps, and checks lesson tasks against them.

use super::record::SCHEDULE;
pub(super) use super::{Check, Evaluation, Record, step};
pub(super) use domain::action::Direction;
pub(super) use domain::event::{EffectAnswer, Fault, Kind, Param, ProcessName, ProcessState, Reply};
use domain::event::{EndReason, Event, Source, StoreCommand};
pub(super) use domain::guard::Guard;
pub(super) use domain::ids::Endpoint;
use domain::ids::{AttemptId, CommandId, SinkName, Slot, Token};
pub(super) use domain::machine::{LockState, Outcome, TaskState};
pub(super) use domain::setup::{Setup, SetupChange};

/// An event log under construction. Times are in milliseconds.
///
/// Attempts are written as in [`AttemptId`]: `A.1.2` is the second attempt of the first process of replica A.
pub(super) struct Log {
    pub(super) events: Vec<Event>,
    setup: Setup,
}

pub(super) fn id(text: &str) -> AttemptId {
    text.parse().unwrap()
}

pub(super) fn by(attempt: &str) -> Source {
    let AttemptId { replica: name, incarnation, .. } = id(attempt);
    Source::Replica { name, incarnation }
}

fn slot(n: i64) -> Slot {
    Slot { schedule: SCHEDULE.to_owned(), fire_ms: n }
}

impl Log {
    /// Starts a log at time 0, with all replicas ready. `tag` says which lesson run this is, such as
    /// `lesson/3/look-then-take`.
    pub(super) fn new(tag: &str, setup: Setup) -> Log {
        let mut log = Log { events: Vec::new(), setup: setup.clone() };
        let began = Kind::Began {
            run: "r".to_owned(),
            name: "live".to_owned(),
            title: String::new(),
            tag: Some(tag.to_owned()),
            script: String::new(),
            wall_ms: 0,
            setup: Box::new(setup.clone()),
            catalog: Vec::new(),
        };
        log.add(0, Source::Runner, began);
        for name in &setup.replicas {
            log.ready(0, &format!("{name}.1.0"));
        }
        log
    }

    pub(super) fn add(&mut self, ms: u64, source: Source, kind: Kind) -> &mut Self {
        let seq = self.events.len() as u64 + 1;
        self.events.push(Event { seq, at_us: ms * 1000, until_us: None, source, kind });
        self
    }

    pub(super) fn ready(&mut self, ms: u64, of: &str) -> &mut Self {
        self.add(ms, by(of), Kind::Ready)
    }

    pub(super) fn process(&mut self, ms: u64, of: &str, state: ProcessState) -> &mut Self {
        let AttemptId { replica, incarnation, .. } = id(of);
        let process = ProcessName::Replica(replica);
        self.add(ms, Source::Runner, Kind::Process { process, pid: 1, incarnation, state })
    }

    pub(super) fn set(&mut self, ms: u64, change: SetupChange) -> &mut Self {
        self.setup.apply(&change);
        let setup = Box::new(self.setup.clone());
        self.add(ms, Source::Runner, Kind::Set { change, setup })
    }

    pub(super) fn due(&mut self, ms: u64, attempt: &str, n: i64) -> &mut Self {
        let lock = SCHEDULE.to_owned();
        let kind = Kind::SlotDue { attempt: id(attempt), slot: slot(n), lock, by_timer: true };
        self.add(ms, by(attempt), kind)
    }

    pub(super) fn task(&mut self, ms: u64, attempt: &str, to: TaskState) -> &mut Self {
        self.add(ms, by(attempt), Kind::Task { attempt: id(attempt), from: TaskState::Scheduled, to })
    }

    pub(super) fn granted(&mut self, ms: u64, attempt: &str, nodes: &[Endpoint]) -> &mut Self {
        let kind = Kind::Granted {
            attempt: id(attempt),
            lock: SCHEDULE.to_owned(),
            token: Token(attempt.to_owned()),
            epoch: None,
            trusted_until_us: None,
            nodes: nodes.to_vec(),
        };
        self.add(ms, by(attempt), kind)
    }

    pub(super) fn entered(&mut self, ms: u64, attempt: &str) -> &mut Self {
        let lock = SCHEDULE.to_owned();
        self.add(ms, by(attempt), Kind::Entered { attempt: id(attempt), lock, epoch: None })
    }

    pub(super) fn left(&mut self, ms: u64, attempt: &str) -> &mut Self {
        let lock = SCHEDULE.to_owned();
        self.add(ms, by(attempt), Kind::Left { attempt: id(attempt), lock, why: String::new().into() })
    }

    pub(super) fn finished(&mut self, ms: u64, attempt: &str, n: i64, outcome: Outcome) -> &mut Self {
        let kind = Kind::Finished { attempt: id(attempt), slot: slot(n), outcome, why: String::new().into() };
        self.add(ms, by(attempt), kind)
    }

    pub(super) fn paying(&mut self, ms: u64, attempt: &str, n: i64) -> &mut Self {
        let sent = Kind::EffectSent {
            attempt: id(attempt),
            slot: slot(n),
            sink: SinkName::Bank,
            epoch: None,
            within: None,
            text: String::new(),
        };
        self.add(ms, by(attempt), sent)
    }

    pub(super) fn settled(&mut self, ms: u64, attempt: &str, n: i64, answer: EffectAnswer) -> &mut Self {
        let lock = SCHEDULE.to_owned();
        let is_earlier = |event: &&Event| matches!(&event.kind, Kind::EffectSettled { slot: of, answer: EffectAnswer::Accepted, .. } if *of == slot(n));
        let nth = 1 + self.events.iter().filter(is_earlier).count() as u32;
        let kind = Kind::EffectSettled { attempt: id(attempt), lock, slot: slot(n), epoch: None, answer, nth };
        self.add(ms, Source::Sink(SinkName::Bank), kind)
    }

    /// Logs a command's full round trip: the replica sends it, the link forwards request and reply, and the reply
    /// arrives.
    pub(super) fn command(&mut self, ms: u64, attempt: &str, name: &str, reply: Reply) -> &mut Self {
        let (lock, command) = (SCHEDULE.to_owned(), CommandId(self.events.len() as u32));
        let sent = StoreCommand {
            command,
            name: name.to_owned().into(),
            to: Endpoint::Redis(1),
            session: "s/lock".to_owned(),
            text: String::new(),
            params: vec![Param::Null],
            timeout_ms: 200,
            binding: None,
        };
        self.add(ms, by(attempt), Kind::Sent { attempt: Some(id(attempt)), lock: lock.clone(), command: sent });
        for direction in [Direction::Request, Direction::Reply] {
            self.passed(ms, attempt, name, command, direction);
        }
        let (attempt_id, name) = (Some(id(attempt)), name.to_owned());
        self.add(
            ms,
            by(attempt),
            Kind::Answered { attempt: attempt_id, lock, command, name: name.into(), reply, took_us: 1 },
        )
    }

    pub(super) fn passed(
        &mut self,
        ms: u64,
        attempt: &str,
        name: &str,
        command: CommandId,
        direction: Direction,
    ) -> &mut Self {
        let kind = Kind::LinkPassed {
            session: None,
            command: Some(command),
            name: Some(name.to_owned().into()),
            attempt: Some(id(attempt)),
            direction,
            kept_us: 0,
        };
        self.add(ms, Source::Link { replica: id(attempt).replica, endpoint: Endpoint::Redis(1) }, kind)
    }

    pub(super) fn store_reports(&mut self, ms: u64, state: LockState, owner: Option<&str>) -> &mut Self {
        let (lock, owner) = (SCHEDULE.to_owned(), owner.map(id));
        let kind = Kind::StoreSays { lock, state, token: None, owner, epoch: None, ttl_ms: None };
        self.add(ms, Source::Store(Endpoint::Postgres), kind)
    }

    pub(super) fn fault(&mut self, ms: u64, fault: u32, what: Fault, begins: bool) -> &mut Self {
        let kind = if begins { Kind::FaultBegan { fault, what } } else { Kind::FaultEnded { fault, what } };
        self.add(ms, Source::Runner, kind)
    }

    pub(super) fn ended(&mut self, ms: u64) -> &mut Self {
        self.add(ms, Source::Runner, Kind::Ended { why: EndReason::Closed })
    }

    /// Checks a task against this log. `1a` is task a of step 1.
    pub(super) fn check(&self, task: &str) -> Evaluation {
        let (number, letter) = task.split_at(1);
        let task = step(number.parse().unwrap()).unwrap().task(letter).unwrap();
        let Check::Log(check) = task.check else { panic!("task {letter} of step {number} does not use `Check::Log`") };
        check(&Record::of(&self.events))
    }

    /// Asserts that the log meets no subgoal of `task`, and returns the hint that the learner would see.
    pub(super) fn hint(&self, task: &str) -> &'static str {
        let Evaluation { proved, hint } = self.check(task);
        assert_eq!(proved, []);
        hint.expect("the check of an unfinished task must return a hint")
    }

    /// Returns the subgoals of `task` that the log meets. Asserts that each one cites an event that is in the log.
    pub(super) fn proved(&self, task: &str) -> Vec<&'static str> {
        let proved = self.check(task).proved;
        assert!(proved.iter().all(|proof| (1..=self.events.len() as u64).contains(&proof.event)), "{proved:?}");
        proved.into_iter().map(|proof| proof.mark).collect()
    }
}
