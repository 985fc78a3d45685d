//! Writes the scenario of a scripted run. A is struck, B is its rival, and C finds out whether B's lock has survived.
//!
//! Scripts have no branches. A `call` that a program would not make, such as a release after a refused acquire, is
//! skipped when the script is played, and the rules judge whatever happened.

mod lasting;

use std::collections::BTreeMap;

use domain::action::{Action, Call, Direction, EventPattern, LinkSet, NodeAction, Request, StoreError, Wait};
use domain::promise::Promise;
use domain::setup::{Setup, StrategyName};
use scenario::{Expect, Scenario};

use crate::plan::{
    LEASE_MS, PlannedStrike, RENEWALS_PER_HOLD, RenewalMode, ScriptKind, ScriptedFault, ScriptedRun, StrikeMoment,
    Workload,
};

/// The lease of B and C. It outlasts every run, so that only a bug can end it.
pub(crate) const LONG_LEASE_MS: u64 = 120_000;
/// How long after the end of a lease a script looks at the lock. It exceeds the rules' grace.
pub(crate) const PAST_LEASE_MS: u64 = 900;
/// The `wait_ms` of an acquire that should find the lock free.
pub(crate) const PROBE_MS: u64 = 400;
const GIVE_UP_WAIT_MS: u64 = 1000;
/// How long a waiter stays after the lock should be free. It exceeds the time for which the rules let it sleep.
const EXTRA_WAIT_MS: u64 = 6000;
/// The time for something that the log cannot show, such as a call reaching its library's queue.
pub(crate) const SHORT_WAIT_MS: u64 = 150;

pub(crate) const REPLICAS: [&str; 3] = ["A", "B", "C"];

/// A scenario with these steps, and with the replicas that they name.
pub(crate) fn scenario(strategy: StrategyName, title: String, steps: Vec<Action>) -> Scenario {
    let is_named = |name: &&str| steps.iter().any(|step| replica_of(step) == Some(*name));
    let setup = Setup {
        strategy,
        lease_ms: LEASE_MS,
        replicas: REPLICAS.into_iter().filter(is_named).map(str::to_owned).collect(),
        // Each schedule would cost an adapter process in every replica.
        schedules: domain::catalog::defaults()[..1].to_vec(),
        ..Setup::default()
    };
    Scenario::new("lock-test".to_owned(), title, setup, steps)
}

/// The replica that a step of this crate is about. No such step names more than one.
pub(crate) fn replica_of(step: &Action) -> Option<&str> {
    match step {
        Action::Call(Call { replica, .. }) | Action::Wait(Wait::Answer { replica }) => Some(replica),
        Action::Kill(names) | Action::Start(names) => names.first().map(String::as_str),
        _ => step.links()?.replica.first().map(String::as_str),
    }
}

impl ScriptedRun {
    /// The scenario, which expects the lock to keep `promises`.
    pub fn scenario(&self, strategy: StrategyName, promises: &[Promise]) -> Scenario {
        let expect = Expect { promises: promises.to_vec(), ..Expect::default() };
        Scenario { expect, ..scenario(strategy, self.title(), self.steps()) }
    }

    pub(crate) fn steps(&self) -> Vec<Action> {
        let mut script = ScriptBuilder { scripted_run: self, steps: Vec::new() };
        match &self.kind {
            ScriptKind::Healthy(workload) => script.play_workload(*workload),
            ScriptKind::WithStrike(strike) => script.play_strike(strike),
            ScriptKind::Lasting(condition, stores) => script.play_lasting_condition(*condition, stores),
        }
        script.steps
    }
}

/// Collects the steps of one scripted run. Its methods only append steps, and run nothing.
struct ScriptBuilder<'a> {
    scripted_run: &'a ScriptedRun,
    steps: Vec<Action>,
}

impl ScriptBuilder<'_> {
    fn play_workload(&mut self, workload: Workload) {
        self.warm_up();
        match workload {
            Workload::Hold => {
                self.warm_up();
                self.a_acquires(0);
                self.hold_through_renewals(RENEWALS_PER_HOLD);
                self.acquire_and_release("B", 0);
                self.release("A");
                if self.renews_by_itself() {
                    self.sleep(self.lease_ms());
                }
            }
            Workload::Wait => {
                self.acquire_with_long_lease("B", 0);
                self.start_call("A", self.acquire_request(self.long_wait_ms()));
                self.sleep(self.lease_ms() + 2 * SHORT_WAIT_MS);
                self.release("B");
                self.await_answer("A");
                self.release("A");
            }
            Workload::GiveUp => {
                self.acquire_with_long_lease("B", 0);
                self.start_call("A", self.acquire_request(GIVE_UP_WAIT_MS));
                self.sleep(2 * SHORT_WAIT_MS);
                self.start_call(
                    "C",
                    Request::Acquire { lease_ms: LONG_LEASE_MS, wait_ms: self.long_wait_ms(), renew: false },
                );
                self.await_answer("A");
                self.sleep(2 * SHORT_WAIT_MS);
                self.release("B");
                self.await_answer("C");
                self.release("C");
            }
            Workload::Compete => {
                self.acquire_with_long_lease("B", 0);
                self.start_call("A", self.acquire_request(self.long_wait_ms()));
                self.start_call("C", self.acquire_request(self.long_wait_ms()));
                self.sleep(2 * SHORT_WAIT_MS);
                self.release("B");
                // Either may win. The release of the one that still waits is skipped.
                self.sleep(4 * SHORT_WAIT_MS);
                self.release("C");
                for waiter in ["A", "C"] {
                    self.await_answer(waiter);
                    self.release(waiter);
                }
            }
            Workload::RenewAfterTakeover => {
                self.a_acquires(0);
                self.b_takes_over();
                self.steps.push(Action::Kill(vec!["B".to_owned()]));
                self.call("A", Request::Renew { lease_ms: LONG_LEASE_MS });
                self.sleep_past_lease();
                return self.call("C", self.acquire_request(self.takeover_wait_ms()));
            }
            Workload::HolderDies => {
                self.call("B", self.acquire_request(0));
                self.start_call("A", self.acquire_request(self.long_wait_ms()));
                self.sleep(2 * SHORT_WAIT_MS);
                self.steps.push(Action::Kill(vec!["B".to_owned()]));
                self.await_answer("A");
                self.release("A");
                return self.acquire_with_long_lease("C", PROBE_MS);
            }
        }
        self.acquire_with_long_lease("B", PROBE_MS);
    }

    fn play_strike(&mut self, strike: &PlannedStrike) {
        let links = LinkSet { replica: vec!["A".to_owned()], endpoint: strike.links.clone() };
        self.prepare(strike.moment);
        match (&strike.target, strike.fault) {
            (Some(target), ScriptedFault::ErrorReply) => {
                let error = StoreError::of(strike.links[0])[0];
                self.steps.push(Action::ErrorReply {
                    links: links.clone(),
                    error,
                    nth: Some(target.nth),
                    lasts: false,
                });
                self.trigger_fault(strike);
            }
            (Some(target), fault) => {
                self.steps.push(Action::Hold {
                    links: links.clone(),
                    what: fault.held_direction(),
                    nth: Some(target.nth),
                });
                self.trigger_fault(strike);
                if strike.links.len() > 1 || strike.is_subset {
                    self.sleep(SHORT_WAIT_MS);
                }
            }
            (None, ScriptedFault::LateRequest | ScriptedFault::LateRequestAfterRelease) => {
                self.steps.push(Action::Cut(links.clone()))
            }
            (None, _) => {}
        }
        match strike.moment {
            StrikeMoment::Wait | StrikeMoment::GiveUp | StrikeMoment::Waiting => self.strike_waiter(strike, &links),
            StrikeMoment::EarlyRelease => {
                self.reset_connections(&links);
                self.end_fault_and_await_answer(strike, &links);
            }
            _ => self.strike_holder(strike, &links),
        }
    }

    /// The steps before the call that is struck.
    fn prepare(&mut self, moment: StrikeMoment) {
        if moment != StrikeMoment::FirstAcquire {
            self.warm_up();
        }
        match moment {
            StrikeMoment::FirstAcquire | StrikeMoment::Acquire => {}
            StrikeMoment::Release | StrikeMoment::BackgroundRenewal => self.a_acquires(0),
            StrikeMoment::EarlyRelease => self.acquire_with_long_lease("A", 0),
            StrikeMoment::Renew | StrikeMoment::LaterRenew => {
                self.a_acquires(0);
                self.hold_through_renewals(if moment == StrikeMoment::Renew { 0 } else { RENEWALS_PER_HOLD - 1 });
                self.sleep(self.lease_ms() / 3);
            }
            StrikeMoment::Holding => {
                self.a_acquires(0);
                self.hold_through_renewals(RENEWALS_PER_HOLD);
            }
            StrikeMoment::Wait | StrikeMoment::GiveUp => self.acquire_with_long_lease("B", 0),
            StrikeMoment::Waiting => {
                self.acquire_with_long_lease("B", 0);
                self.start_call("A", self.acquire_request(self.lease_ms() + self.long_wait_ms()));
                self.sleep(2 * SHORT_WAIT_MS);
            }
        }
    }

    /// Goes on until the fault has met a request of A.
    fn trigger_fault(&mut self, strike: &PlannedStrike) {
        match strike.moment {
            StrikeMoment::FirstAcquire | StrikeMoment::Acquire => self.a_acquires(0),
            StrikeMoment::Renew | StrikeMoment::LaterRenew => self.a_renews(),
            StrikeMoment::Release | StrikeMoment::EarlyRelease => self.release("A"),
            StrikeMoment::Wait => self.a_acquires(self.long_wait_ms()),
            StrikeMoment::GiveUp => self.a_acquires(GIVE_UP_WAIT_MS),
            StrikeMoment::BackgroundRenewal if strike.fault == ScriptedFault::ErrorReply => {
                let event = EventPattern { kind: "fault_ended".to_owned(), replica: None, fields: BTreeMap::new() };
                self.steps.push(Action::Wait(Wait::Event { event, count: 1, limit_ms: 3 * self.lease_ms() }));
                self.sleep(SHORT_WAIT_MS);
            }
            StrikeMoment::BackgroundRenewal => {
                let fields = BTreeMap::from([("is_held".to_owned(), true.into())]);
                let event = EventPattern { kind: "adapter_traffic".to_owned(), replica: Some("A".to_owned()), fields };
                self.steps.push(Action::Wait(Wait::Event { event, count: 1, limit_ms: 3 * self.lease_ms() }));
            }
            StrikeMoment::Holding | StrikeMoment::Waiting => {}
        }
    }

    fn strike_holder(&mut self, strike: &PlannedStrike, links: &LinkSet) {
        match strike.fault {
            ScriptedFault::Kill => {
                self.steps.push(Action::Kill(vec!["A".to_owned()]));
                self.end_link_fault(strike, links);
                self.check_expiry();
            }
            ScriptedFault::SlowReply if strike.moment == StrikeMoment::BackgroundRenewal => {
                self.start_call("A", Request::Release);
                self.sleep(SHORT_WAIT_MS);
                self.end_fault_and_await_answer(strike, links);
                self.sleep(self.lease_ms());
                self.acquire_with_long_lease("B", PROBE_MS);
            }
            ScriptedFault::LateRequest | ScriptedFault::SlowReply => {
                self.acquire_with_long_lease("B", self.lease_ms() + PAST_LEASE_MS);
                self.end_fault_and_await_answer(strike, links);
                self.check_rivals_lock(strike.moment);
            }
            ScriptedFault::LateRequestAfterRelease => {
                self.acquire_and_release("B", self.lease_ms() + PAST_LEASE_MS);
                self.end_fault_and_await_answer(strike, links);
                // A program whose library renews by itself never asks, so the library must speak first.
                self.await_background_renewal();
                self.a_renews();
                self.acquire_and_release("B", 0);
                self.release("A");
                self.acquire_with_long_lease("B", PROBE_MS);
            }
            ScriptedFault::ErrorReply => {
                self.end_fault_and_await_answer(strike, links);
                self.acquire_and_release("B", 0);
                self.await_background_renewal();
                self.acquire_and_release("B", 0);
                self.a_renews();
                self.check_recovery();
            }
            ScriptedFault::LostReply | ScriptedFault::LostRequest => {
                self.reset_connections(links);
                self.end_fault_and_await_answer(strike, links);
                self.a_renews();
                self.acquire_with_long_lease(
                    "B",
                    if strike.target.is_none() { self.lease_ms() + PAST_LEASE_MS } else { PROBE_MS },
                );
                self.a_renews();
                self.await_background_renewal();
                self.release("B");
                self.check_recovery();
            }
            ScriptedFault::LostReplyAndRetry => {
                self.reset_connections(links);
                self.end_fault_and_await_answer(strike, links);
                self.sleep(self.lease_ms() / 2);
                // The first try may still meet the dead connection.
                self.a_acquires(0);
                self.a_acquires(0);
                // B waits beyond the lease of the lost grant, but not beyond that of the new one.
                self.acquire_with_long_lease("B", self.lease_ms() * 3 / 4);
            }
            ScriptedFault::ScriptsForgotten => {
                self.steps.extend(links.endpoint.iter().map(|node| Action::Node(NodeAction::ScriptFlush(*node))));
                self.end_fault_and_await_answer(strike, links);
                self.a_renews();
                // B must not come before A has tried again, because B may load the scripts for both.
                self.check_recovery();
            }
            ScriptedFault::CancelBefore | ScriptedFault::CancelAfter => {
                self.cancel(strike, links);
                self.release("A");
                self.release("A");
                if strike.moment != StrikeMoment::Release {
                    return self.check_expiry();
                }
                self.acquire_with_long_lease("B", PROBE_MS);
            }
        }
    }

    fn strike_waiter(&mut self, strike: &PlannedStrike, links: &LinkSet) {
        match (strike.fault, strike.moment) {
            (ScriptedFault::Kill, _) => {
                self.steps.push(Action::Kill(vec!["A".to_owned()]));
                self.end_link_fault(strike, links);
                self.release("B");
                return self.check_expiry();
            }
            (ScriptedFault::CancelAfter, _) => {
                self.cancel(strike, links);
                self.release("B");
            }
            (ScriptedFault::LostReply, _) => {
                self.reset_connections(links);
                self.end_link_fault(strike, links);
                self.sleep(2 * SHORT_WAIT_MS);
                self.release("B");
                self.await_answer("A");
            }
            (ScriptedFault::SlowReply, _) => {
                self.release("B");
                // A notice of the release overtakes the reply.
                self.sleep(SHORT_WAIT_MS);
                self.end_fault_and_await_answer(strike, links);
                self.release("A");
                return self.acquire_with_long_lease("B", PROBE_MS);
            }
            (_, StrikeMoment::Waiting) => {
                self.sleep_past_lease();
                self.end_link_fault(strike, links);
                self.release("B");
                self.await_answer("A");
                self.acquire_with_long_lease("C", 0);
                self.a_renews();
                self.await_background_renewal();
                self.release("C");
            }
            (_, moment) => {
                if moment == StrikeMoment::GiveUp {
                    self.sleep(GIVE_UP_WAIT_MS + SHORT_WAIT_MS);
                }
                self.release("B");
                self.end_fault_and_await_answer(strike, links);
            }
        }
        self.release("A");
        if strike.fault != ScriptedFault::LateRequest || strike.moment == StrikeMoment::GiveUp {
            return self.check_expiry();
        }
        self.acquire_with_long_lease("B", PROBE_MS);
    }

    /// Lets A carry on as a holder, and tries after each of its calls whether B's lock has gone.
    fn check_rivals_lock(&mut self, moment: StrikeMoment) {
        if moment != StrikeMoment::Release {
            self.acquire_and_release("C", 0);
            self.a_renews();
            if self.renews_by_itself() || !matches!(moment, StrikeMoment::FirstAcquire | StrikeMoment::Acquire) {
                // A renewal may have cut B's lease down to A's.
                self.sleep_past_lease();
            }
            self.acquire_and_release("C", 0);
            self.release("A");
        }
        self.acquire_with_long_lease("C", 0);
    }

    /// Checks that the lock becomes free, and that A's process can use it again. The first try of each call may still
    /// meet a dead connection.
    fn check_recovery(&mut self) {
        self.release("A");
        self.release("A");
        self.sleep_past_lease();
        self.a_acquires(PROBE_MS);
        self.a_acquires(self.takeover_wait_ms());
        self.release("A");
        self.b_takes_over();
    }

    /// Checks that whatever A has left in the store ends with its lease.
    fn check_expiry(&mut self) {
        self.sleep_past_lease();
        self.b_takes_over();
    }

    /// B asks with A's lease, because some libraries measure the holder's lease by their own.
    fn b_takes_over(&mut self) {
        self.call("B", Request::Acquire { lease_ms: LEASE_MS, wait_ms: self.takeover_wait_ms(), renew: false });
    }

    /// A wait that is long enough for a library which takes over only after it has watched the lock for a lease.
    fn takeover_wait_ms(&self) -> u64 {
        2 * self.lease_ms() + 1500
    }

    fn cancel(&mut self, strike: &PlannedStrike, links: &LinkSet) {
        self.start_call("A", Request::Cancel);
        // Do not wait for the answer yet: a library may finish its request before it gives in.
        self.sleep(2 * SHORT_WAIT_MS);
        if strike.fault == ScriptedFault::CancelBefore {
            self.reset_connections(links);
        }
        self.end_fault_and_await_answer(strike, links);
    }

    fn reset_connections(&mut self, links: &LinkSet) {
        self.steps.extend([Action::Cut(links.clone()), Action::Heal { links: links.clone(), drop: true }]);
    }

    fn end_link_fault(&mut self, strike: &PlannedStrike, links: &LinkSet) {
        match (&strike.target, strike.fault) {
            (Some(_), _) => self.steps.push(Action::LetGo { links: links.clone(), what: None }),
            (None, ScriptedFault::LateRequest | ScriptedFault::LateRequestAfterRelease) => {
                self.steps.push(Action::Heal { links: links.clone(), drop: false })
            }
            (None, _) => {}
        }
    }

    /// Ends the fault, and waits for the call that it has struck.
    fn end_fault_and_await_answer(&mut self, strike: &PlannedStrike, links: &LinkSet) {
        self.end_link_fault(strike, links);
        self.await_answer("A");
    }

    /// One use of the lock, after which A's library has connected and loaded its scripts.
    fn warm_up(&mut self) {
        self.a_acquires(0);
        self.release("A");
    }

    fn hold_through_renewals(&mut self, count: usize) {
        let interval_ms = self.lease_ms() / 3;
        match self.scripted_run.behaviour.renewal {
            RenewalMode::ByItself if count > 0 => self.sleep(count as u64 * interval_ms),
            RenewalMode::OnRequest => (0..count).for_each(|_| {
                self.sleep(interval_ms);
                self.a_renews();
            }),
            RenewalMode::ByItself | RenewalMode::None => {}
        }
    }

    /// Gives a library that renews by itself the time to notice a loss.
    fn await_background_renewal(&mut self) {
        if self.renews_by_itself() {
            self.sleep_past_lease();
        }
    }

    fn renews_by_itself(&self) -> bool {
        self.scripted_run.behaviour.renewal == RenewalMode::ByItself
    }

    fn lease_ms(&self) -> u64 {
        self.scripted_run.behaviour.lease_ms
    }

    fn long_wait_ms(&self) -> u64 {
        self.lease_ms() + EXTRA_WAIT_MS
    }

    fn sleep_past_lease(&mut self) {
        self.sleep(self.lease_ms() + PAST_LEASE_MS);
    }

    fn sleep(&mut self, ms: u64) {
        self.steps.push(Action::Wait(Wait::Ms(ms.max(1))));
    }

    fn acquire_request(&self, wait_ms: u64) -> Request {
        Request::Acquire { lease_ms: LEASE_MS, wait_ms, renew: self.scripted_run.renew }
    }

    fn a_acquires(&mut self, wait_ms: u64) {
        self.call("A", self.acquire_request(wait_ms));
    }

    fn a_renews(&mut self) {
        self.call("A", Request::Renew { lease_ms: LEASE_MS });
    }

    fn release(&mut self, replica: &str) {
        self.call(replica, Request::Release);
    }

    fn acquire_with_long_lease(&mut self, replica: &str, wait_ms: u64) {
        self.call(replica, Request::Acquire { lease_ms: LONG_LEASE_MS, wait_ms, renew: false });
    }

    fn acquire_and_release(&mut self, replica: &str, wait_ms: u64) {
        self.acquire_with_long_lease(replica, wait_ms);
        self.release(replica);
    }

    fn call(&mut self, replica: &str, request: Request) {
        self.steps.push(Action::Call(Call { replica: replica.to_owned(), request, background: false, lock: None }));
    }

    fn start_call(&mut self, replica: &str, request: Request) {
        self.steps.push(Action::Call(Call { replica: replica.to_owned(), request, background: true, lock: None }));
    }

    fn await_answer(&mut self, replica: &str) {
        self.steps.push(Action::Wait(Wait::Answer { replica: replica.to_owned() }));
    }
}

impl ScriptedFault {
    /// What the link holds back at the struck request.
    pub(crate) fn held_direction(self) -> Direction {
        match self {
            ScriptedFault::Kill
            | ScriptedFault::SlowReply
            | ScriptedFault::LostReply
            | ScriptedFault::LostReplyAndRetry
            | ScriptedFault::CancelAfter => Direction::Reply,
            ScriptedFault::LateRequest
            | ScriptedFault::LateRequestAfterRelease
            | ScriptedFault::LostRequest
            | ScriptedFault::ScriptsForgotten
            | ScriptedFault::ErrorReply
            | ScriptedFault::CancelBefore => Direction::Request,
        }
    }
}
