//! An in-memory lab that runs the real strategies against a model of their store. The test advances the clock. The lab
//! logs the same events as a real run: those of the replicas, the network proxies and the sink of effects.

use std::collections::{BTreeMap, VecDeque};

use domain::action::Direction;
use domain::event::{
    EffectAnswer, EndReason, Event, Kind, ProcessName, ProcessState, Reply, Source, StoreCommand, WorkEnd,
};
use domain::ids::{At, AttemptId, CommandId, Endpoint, SinkName, Slot, Token};
use domain::judge::{Judge, Verdict};
use domain::setup::{Setup, StrategyName};
use domain::strategy::find;
use strategies::pg_lease::{LeaseStatement, LeaseTables, PgLease};
use strategies::{Input, Op, Output, Strategy};

/// The point at which a replica stops and waits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum StopPoint {
    Nowhere,
    Working,
    Effect,
}

struct CaseReplica {
    strategy: PgLease,
    stubborn: bool,
    n: u32,
    attempt: Option<(AttemptId, Slot)>,
    outputs: VecDeque<Output<LeaseStatement>>,
    stop: StopPoint,
    at_work: bool,
    paused: bool,
    cut: bool,
    /// The send time, id and deadline of each command whose request was lost.
    lost: Vec<(At, CommandId, At)>,
}

#[derive(Default)]
pub struct ModelLab {
    now: u64,
    store: LeaseTables,
    replicas: BTreeMap<String, CaseReplica>,
    events: Vec<Event>,
    next_us: u64,
}

impl ModelLab {
    pub fn add(&mut self, name: &str, setup: &Setup) {
        self.add_with(name, setup, |strategy| strategy);
    }

    pub fn add_with(&mut self, name: &str, setup: &Setup, change: impl FnOnce(PgLease) -> PgLease) {
        let own = setup.of_replica(name);
        let (_, variant) = find(&own.strategy).unwrap();
        let strategy = change(PgLease::new(&own, variant.map(|variant| variant.name), &setup.host_of(name)));
        let replica = CaseReplica {
            strategy,
            stubborn: own.handler.is_stubborn(),
            n: 0,
            attempt: None,
            outputs: VecDeque::new(),
            stop: StopPoint::Nowhere,
            at_work: false,
            paused: false,
            cut: false,
            lost: Vec::new(),
        };
        self.replicas.insert(name.to_owned(), replica);
    }

    /// Tells replica `name` that slot number `slot` is due, and runs the replica until it reaches `stop`.
    pub fn fire(&mut self, name: &str, slot: i64, stop: StopPoint) {
        let slot = Slot { schedule: "s".to_owned(), fire_ms: slot };
        let replica = self.of(name);
        replica.n += 1;
        replica.stop = stop;
        let attempt = AttemptId { replica: name.to_owned(), incarnation: 1, n: replica.n };
        replica.attempt = Some((attempt.clone(), slot.clone()));
        let token = Token(format!("token of {attempt}"));
        let lock = "s".to_owned();
        self.record(
            name,
            Kind::SlotDue { attempt: attempt.clone(), slot: slot.clone(), lock: lock.clone(), by_timer: false },
        );
        self.feed(name, Input::Due { attempt, slot, lock, token, jitter: 11 });
    }

    /// Lets a replica finish its attempt.
    pub fn finish(&mut self, name: &str) {
        let replica = self.of(name);
        replica.stop = StopPoint::Nowhere;
        match replica.attempt.clone() {
            Some((attempt, _)) if replica.at_work => {
                replica.at_work = false;
                self.feed(name, Input::WorkEnded { attempt, how: WorkEnd::Done });
            }
            _ => self.perform(name),
        }
    }

    pub fn pause(&mut self, name: &str, paused: bool) {
        self.of(name).paused = paused;
        let state = if paused { ProcessState::Stopped } else { ProcessState::Continued };
        let process = ProcessName::Replica(name.to_owned());
        self.event(Source::Runner, Kind::Process { process, pid: 1, incarnation: 1, state });
    }

    pub fn cut(&mut self, name: &str, cut: bool) {
        self.of(name).cut = cut;
    }

    /// Moves the clock. Timers and timeouts of paused replicas do not fire.
    pub fn elapse(&mut self, ms: u64) {
        for _ in 0..ms {
            self.now += 1;
            for name in self.replicas.keys().cloned().collect::<Vec<_>>() {
                if self.of(&name).paused {
                    continue;
                }
                let now = At(self.now);
                if let Some(over) = self.of(&name).lost.iter().position(|(_, _, until)| *until <= now) {
                    let (sent, command, _) = self.of(&name).lost.remove(over);
                    self.feed(&name, Input::Reply { command, sent, reply: Reply::Unknown });
                }
                if self.of(&name).strategy.next_timer().is_some_and(|at| at <= now) {
                    self.feed(&name, Input::Timer);
                }
            }
        }
    }

    pub fn end(&mut self) -> Verdict {
        self.event(Source::Runner, Kind::Ended { why: EndReason::Done });
        let mut judge = Judge::default();
        self.events.iter().for_each(|event| judge.push(event));
        judge.verdict()
    }

    fn of(&mut self, name: &str) -> &mut CaseReplica {
        self.replicas.get_mut(name).unwrap()
    }

    fn feed(&mut self, name: &str, input: Input) {
        let now = At(self.now);
        let replica = self.of(name);
        let outputs = replica.strategy.on(now, input);
        replica.outputs.extend(outputs);
        self.perform(name);
    }

    fn perform(&mut self, name: &str) {
        while let Some(output) = self.of(name).outputs.pop_front() {
            if let Output::Effect { attempt, epoch, not_after, within } = &output
                && self.of(name).stop == StopPoint::Effect
                && !over(*not_after, self.now)
            {
                // Hold the effect back and remove its deadline, because a real replica does not check the deadline
                // again after this point.
                let (attempt, epoch, within) = (attempt.clone(), *epoch, *within);
                self.of(name).outputs.push_front(Output::Effect { attempt, epoch, not_after: None, within });
                return;
            }
            self.act(name, output);
        }
    }

    fn act(&mut self, name: &str, output: Output<LeaseStatement>) {
        match output {
            Output::Send { command, attempt, to, op, timeout_ms, .. } => {
                self.send(name, command, attempt, to, &op, timeout_ms)
            }
            Output::Enter { attempt, not_after, .. } if over(not_after, self.now) => {
                self.feed(name, Input::EnterRefused { attempt });
            }
            Output::Enter { attempt, token, epoch, not_after, nodes } => {
                let lock = "s".to_owned();
                let trusted_until_us = not_after.map(|At(ms)| ms * 1000);
                let token = token.unwrap();
                self.record(
                    name,
                    Kind::Granted {
                        attempt: attempt.clone(),
                        lock: lock.clone(),
                        token,
                        epoch,
                        trusted_until_us,
                        nodes,
                    },
                );
                self.record(name, Kind::Entered { attempt: attempt.clone(), lock, epoch });
                self.of(name).at_work = true;
                self.feed(name, Input::Entered { attempt });
                if self.of(name).stop != StopPoint::Working {
                    self.work_ends(name, WorkEnd::Done);
                }
            }
            Output::Stop { .. } if self.of(name).stubborn => {}
            Output::Stop { .. } => self.work_ends(name, WorkEnd::Stopped),
            Output::Effect { attempt, not_after, .. } if over(not_after, self.now) => {
                self.feed(name, Input::EffectRefused { attempt });
            }
            Output::Effect { attempt, epoch, .. } => {
                self.feed(name, Input::EffectSent { attempt: attempt.clone() });
                let (_, slot) = self.of(name).attempt.clone().unwrap();
                let (lock, answer) = ("s".to_owned(), EffectAnswer::Accepted);
                let kind = Kind::EffectSettled { attempt: attempt.clone(), lock, slot, epoch, answer, nth: 1 };
                self.event(Source::Sink(SinkName::Bank), kind);
                self.feed(name, Input::EffectAnswered { attempt, answer: EffectAnswer::Accepted });
            }
            Output::Leave { attempt, why, .. } => {
                self.record(name, Kind::Left { attempt: attempt.clone(), lock: "s".to_owned(), why: why.into() });
                self.feed(name, Input::Left { attempt });
            }
            Output::Extended { attempt, not_after: At(ms) } => {
                self.record(name, Kind::Extended { attempt, trusted_until_us: ms * 1000 });
            }
            Output::Finish { attempt, outcome, why } => {
                let (_, slot) = self.of(name).attempt.take().unwrap();
                self.record(name, Kind::Finished { attempt, slot, outcome, why: why.into() });
            }
            Output::Discard { .. } | Output::Takes { .. } => {}
        }
    }

    fn work_ends(&mut self, name: &str, how: WorkEnd) {
        let replica = self.of(name);
        if std::mem::take(&mut replica.at_work) {
            let (attempt, _) = replica.attempt.clone().unwrap();
            self.feed(name, Input::WorkEnded { attempt, how });
        }
    }

    fn send(
        &mut self,
        name: &str,
        command: CommandId,
        attempt: Option<AttemptId>,
        to: Endpoint,
        op: &LeaseStatement,
        timeout_ms: u64,
    ) {
        let wire = op.wire();
        let sent = At(self.now);
        let stored = StoreCommand {
            command,
            name: wire.name.to_owned().into(),
            to,
            session: "s/lock".to_owned(),
            text: wire.text.to_owned(),
            params: wire.params,
            timeout_ms,
            binding: None,
        };
        let lock = "s".to_owned();
        self.record(name, Kind::Sent { attempt: attempt.clone(), lock: lock.clone(), command: stored });
        if self.of(name).cut {
            return self.of(name).lost.push((sent, command, sent.plus(timeout_ms)));
        }
        let link = Source::Link { replica: name.to_owned(), endpoint: to };
        let passed = Kind::LinkPassed {
            session: Some("s/lock".to_owned()),
            command: Some(command),
            name: Some(wire.name.to_owned().into()),
            attempt: attempt.clone(),
            direction: Direction::Request,
            kept_us: 0,
        };
        self.event(link, passed);
        let reply = op.apply(&mut self.store, At(self.now));
        let name_of = wire.name.to_owned();
        self.record(
            name,
            Kind::Answered { attempt, lock, command, name: name_of.into(), reply: reply.clone(), took_us: 1 },
        );
        self.feed(name, Input::Reply { command, sent, reply });
    }

    fn record(&mut self, name: &str, kind: Kind) {
        self.event(Source::Replica { name: name.to_owned(), incarnation: 1 }, kind);
    }

    /// Appends an event to the log. Events within the same millisecond get timestamps one microsecond apart.
    fn event(&mut self, source: Source, kind: Kind) {
        let at_us = (self.now * 1000).max(self.next_us);
        self.next_us = at_us + 1;
        let seq = self.events.len() as u64 + 1;
        self.events.push(Event { seq, at_us, until_us: None, source, kind });
    }
}

fn over(not_after: Option<At>, now: u64) -> bool {
    not_after.is_some_and(|end| At(now) >= end)
}

/// A set-up with a lease of 3,000 ms and three replicas.
pub fn setup(strategy: &str) -> Setup {
    let replicas = ["A", "B", "C"].map(str::to_owned).to_vec();
    Setup { strategy: StrategyName::from(strategy), replicas, ..Setup::default() }
}
