//! Three simulated processes that use two locks at random, under random faults. It shares no code with the checker.

use std::collections::BTreeMap;

use domain::action::{Action, Direction, LinkSet, Request};
use domain::event::{Fault, Kind, ProcessName, Source};
use domain::ids::Endpoint;
use domain::strategy::own::protocol::Loss;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};

use super::log::{ERROR, GRANTED, LogBuilder, REFUSED, RENEWS};
use super::store::{Bug, LockDesign, SimulatedRow, SimulatedToken, StoreOp};
use crate::transcript::Transcript;

const NAMES: [&str; 3] = ["A", "B", "C"];

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum MachineLoad {
    Idle,
    /// Processes stand still for up to two leases, and the log does not show it.
    Overloaded,
}

#[derive(Default)]
struct SimulatedClient {
    call: Option<OpenCall>,
    held: BTreeMap<&'static str, SimulatedToken>,
    /// The locks that the watchdog renews, and when it does so next.
    watched: BTreeMap<&'static str, (SimulatedToken, u64)>,
    wakes_ms: u64,
    stalls_until_ms: u64,
    /// The node that is cut off, and until when.
    cut: Option<(u8, u64)>,
}

#[derive(Clone, Copy)]
struct OpenCall {
    lock: &'static str,
    request: Request,
    token: SimulatedToken,
    op: StoreOp,
    node: u8,
    votes: u8,
    stage: RequestStage,
}

/// How far a request has come. Its number pairs it with its reply.
#[derive(Clone, Copy)]
enum RequestStage {
    Unsent,
    Sent(u64),
    Run(u64, bool),
    /// All nodes have replied.
    Counted,
    Failed,
}

struct Simulation {
    design: LockDesign,
    bug: Option<Bug>,
    random: StdRng,
    log: LogBuilder,
    clients: [SimulatedClient; 3],
    rows: BTreeMap<(&'static str, u8), SimulatedRow>,
}

pub fn simulate(design: LockDesign, bug: Option<Bug>, machine: MachineLoad, seed: u64, seconds: u64) -> Transcript {
    let random = StdRng::seed_from_u64(seed);
    let mut world = Simulation {
        design,
        bug,
        random,
        log: LogBuilder::default(),
        clients: Default::default(),
        rows: BTreeMap::new(),
    };
    while world.log.now_ms < seconds * 1000 {
        world.log.now_ms += 3;
        let client = world.random.random_range(0..3);
        if machine == MachineLoad::Overloaded && world.one_in(500) {
            world.clients[client].stalls_until_ms = world.log.now_ms + world.random.random_range(0..4000);
        }
        world.disturb(client);
        if world.clients[client].stalls_until_ms < world.log.now_ms {
            world.watch(client);
            world.work(client);
        }
    }
    let mut transcript = world.log.transcript();
    transcript.supports_several_locks = true;
    transcript
}

impl Simulation {
    fn one_in(&mut self, count: u32) -> bool {
        self.random.random_range(0..count) == 0
    }

    fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.random.random_range(0..choices.len())]
    }

    fn write(&mut self, add: impl FnOnce(LogBuilder) -> LogBuilder) {
        self.log = add(std::mem::take(&mut self.log));
    }

    fn nodes(&self) -> u8 {
        if self.design == LockDesign::Quorum { 3 } else { 1 }
    }

    fn run(&mut self, lock: &'static str, node: u8, op: StoreOp, token: SimulatedToken) -> bool {
        self.rows.entry((lock, node)).or_default().run(op, token, self.log.now_ms, self.design, self.bug)
    }

    fn disturb(&mut self, client: usize) {
        let name = NAMES[client].to_owned();
        let fault = client as u32 + 1;
        let cut = |node| Fault::Cut { replica: name.clone(), endpoint: Endpoint::Redis(node) };
        let now_ms = self.log.now_ms;
        let is_sending = self.clients[client].call.is_some() && self.clients[client].wakes_ms <= now_ms;
        if let Some((node, _)) = self.clients[client].cut.take_if(|(_, until_ms)| *until_ms < now_ms) {
            let drop = self.one_in(4);
            let links = LinkSet { replica: vec![name.clone()], endpoint: vec![Endpoint::Redis(node)] };
            self.write(|log| {
                log.step(Action::Heal { links, drop }).add(Source::Runner, Kind::FaultEnded { fault, what: cut(node) })
            });
            if drop {
                self.end_session(client);
                self.clients[client].call.iter_mut().for_each(|call| call.stage = RequestStage::Failed);
            }
        } else if self.clients[client].cut.is_none() && self.one_in(if is_sending { 300 } else { 4000 }) {
            let nodes = self.nodes();
            let node = self.random.random_range(1..=nodes);
            self.clients[client].cut = Some((node, now_ms + self.random.random_range(0..4000)));
            self.write(|log| log.add(Source::Runner, Kind::FaultBegan { fault, what: cut(node) }));
        } else if self.one_in(4000) {
            let what = Fault::Kill { process: ProcessName::Replica(name.clone()) };
            self.write(|log| {
                log.add(Source::Runner, Kind::FaultBegan { fault: 0, what }).step(Action::Start(vec![name]))
            });
            self.clients[client] = SimulatedClient { cut: self.clients[client].cut, ..SimulatedClient::default() };
            self.end_session(client);
        }
    }

    fn end_session(&mut self, client: usize) {
        if self.design == LockDesign::Session {
            self.rows.values_mut().for_each(|row| row.end_session(client));
        }
    }

    fn watch(&mut self, client: usize) {
        let now_ms = self.log.now_ms;
        let SimulatedClient { watched, cut, .. } = &mut self.clients[client];
        let is_cut = cut.is_some();
        // A renewal that is cut off times out after a lease.
        let is_due =
            |(token, due_ms): &(SimulatedToken, u64)| due_ms + if is_cut { token.lease_ms } else { 0 } < now_ms;
        let Some((&lock, &(token, _))) = watched.iter().find(|(_, renewal)| is_due(renewal)) else { return };
        watched.insert(lock, (token, now_ms + token.lease_ms / 3));
        if !is_cut {
            self.write(|log| log.sends_to_store(NAMES[client], &format!("EVAL Extend {lock}")));
        }
        if (is_cut || !self.run(lock, 1, StoreOp::Extend, token)) && self.bug != Some(Bug::HidesLoss) {
            self.clients[client].watched.remove(lock);
            let text = Loss { lock: Some(lock.to_owned()) }.line();
            self.write(|log| log.by(NAMES[client], Kind::AdapterOutput { text }));
        }
    }

    fn work(&mut self, client: usize) {
        if self.clients[client].wakes_ms <= self.log.now_ms {
            self.clients[client].call = match self.clients[client].call {
                None => Some(self.begin(client)),
                Some(call) => self.advance(client, call),
            };
        }
    }

    fn begin(&mut self, client: usize) -> OpenCall {
        let lock = self.pick(&["job", "job", "job", "mail"]);
        let (request, op, token) = match self.clients[client].held.get(lock).copied() {
            Some(token) if self.one_in(2) => (Request::Renew { lease_ms: token.lease_ms }, StoreOp::Extend, token),
            Some(token) => (Request::Release, StoreOp::Remove, token),
            None => {
                let lease_ms = self.pick(&[2000, 2000, 2000, 6000]);
                let request = Request::Acquire { lease_ms, wait_ms: self.pick(&[0, 0, 400, 2500, 7000]), renew: false };
                (request, StoreOp::Take, SimulatedToken { client, id: self.log.now_ms, lease_ms })
            }
        };
        if op == StoreOp::Remove && self.bug != Some(Bug::RenewsAfterRelease) {
            self.clients[client].watched.remove(lock);
        }
        self.write(|log| log.on(lock).send(NAMES[client], request));
        OpenCall { lock, request, token, op, node: 1, votes: 0, stage: RequestStage::Unsent }
    }

    fn advance(&mut self, client: usize, mut call: OpenCall) -> Option<OpenCall> {
        let source = Source::Link { replica: NAMES[client].to_owned(), endpoint: Endpoint::Redis(call.node) };
        let traffic =
            |nth, direction, text| Kind::AdapterTraffic { connection: 2, nth, direction, text, is_held: false };
        let is_cut = self.clients[client].cut.is_some_and(|(node, _)| node == call.node);
        let is_struck = self.one_in(150);
        call.stage = match call.stage {
            RequestStage::Unsent => {
                let nth = self.log.now_ms;
                let expires =
                    !matches!(self.design, LockDesign::Session | LockDesign::Watched | LockDesign::RequestersLease);
                let text = format!("EVAL {:?} {} {}", call.op, call.lock, if expires { "PX" } else { "" });
                self.write(|log| log.add(source, traffic(nth, Direction::Request, text)));
                RequestStage::Sent(nth)
            }
            RequestStage::Sent(_) | RequestStage::Run(..) if is_cut => call.stage,
            RequestStage::Sent(nth) if is_struck => {
                self.write(|log| {
                    log.error_reply(NAMES[client]).add(source, traffic(nth, Direction::Reply, "BUSY".into()))
                });
                RequestStage::Failed
            }
            RequestStage::Sent(nth) => RequestStage::Run(nth, self.run(call.lock, call.node, call.op, call.token)),
            RequestStage::Run(nth, is_yes) => {
                self.write(|log| log.add(source, traffic(nth, Direction::Reply, u8::from(is_yes).to_string())));
                call.votes += u8::from(is_yes);
                call.node += 1;
                if call.node > self.nodes() { RequestStage::Counted } else { RequestStage::Unsent }
            }
            RequestStage::Counted => return self.conclude(client, call),
            RequestStage::Failed if call.op == StoreOp::Take && self.bug == Some(Bug::ErrorIsGrant) => {
                return self.grant(client, call);
            }
            RequestStage::Failed => return self.answer(client, call, ERROR),
        };
        Some(call)
    }

    fn conclude(&mut self, client: usize, call: OpenCall) -> Option<OpenCall> {
        let is_yes = call.votes > if self.bug == Some(Bug::OneNodeIsEnough) { 0 } else { self.nodes() / 2 };
        let limit_ms = call.token.id + call.request.wait_ms() / if self.bug == Some(Bug::GivesUp) { 4 } else { 1 };
        let is_over = self.log.now_ms >= limit_ms;
        let must_clean_up = self.design == LockDesign::Quorum || (self.design == LockDesign::Fair && is_over);
        let round = |op| Some(OpenCall { op, node: 1, votes: 0, stage: RequestStage::Unsent, ..call });
        match (call.request, call.op) {
            (Request::Release, _) => {
                self.clients[client].held.remove(call.lock);
                self.answer(client, call, &format!(r#"{{"released":{is_yes}}}"#))
            }
            (_, StoreOp::Extend) => self.answer(client, call, &format!(r#"{{"held":{is_yes}}}"#)),
            (_, StoreOp::Take) if is_yes => self.grant(client, call),
            (_, StoreOp::Take) if must_clean_up => round(StoreOp::Remove),
            _ if is_over => self.answer(client, call, REFUSED),
            _ => {
                let poll_ms = self.log.now_ms + self.random.random_range(50..400);
                self.clients[client].wakes_ms = if self.bug == Some(Bug::SleepsThrough) { limit_ms } else { poll_ms };
                round(StoreOp::Take)
            }
        }
    }

    fn grant(&mut self, client: usize, call: OpenCall) -> Option<OpenCall> {
        self.clients[client].held.insert(call.lock, call.token);
        let line = match self.design {
            LockDesign::Session => r#"{"granted":true,"lease_ms":null}"#,
            LockDesign::Watchdog | LockDesign::Fair | LockDesign::Watched => {
                self.clients[client].watched.insert(call.lock, (call.token, self.log.now_ms + call.token.lease_ms / 3));
                RENEWS
            }
            LockDesign::Lease | LockDesign::Quorum | LockDesign::RequestersLease => GRANTED,
        };
        self.answer(client, call, line)
    }

    fn answer(&mut self, client: usize, call: OpenCall, line: &str) -> Option<OpenCall> {
        self.write(|log| log.answer(NAMES[client], call.request, line));
        self.clients[client].wakes_ms = self.log.now_ms + self.pick(&[0, 0, 100, 600, 600, 3000]);
        None
    }
}
