//! Writes the steps of the runs in which a condition lasts. A's calls go on in the background wherever the condition
//! may block them, so that each run has a fixed length.

use domain::action::{Action, LinkSet, Request, StoreError};
use domain::ids::Endpoint;

use super::{GIVE_UP_WAIT_MS, LONG_LEASE_MS, PROBE_MS, ScriptBuilder};
use crate::lasting::LastingCondition;
use crate::plan::{LEASE_MS, RenewalMode};

const DURATION_IN_LEASES: u64 = 10;

fn links_of_a(endpoints: &[Endpoint]) -> LinkSet {
    LinkSet { replica: vec!["A".to_owned()], endpoint: endpoints.to_vec() }
}

fn lasting_errors(links: &LinkSet) -> Action {
    Action::ErrorReply { links: links.clone(), error: StoreError::of(links.endpoint[0])[0], nth: None, lasts: true }
}

impl ScriptBuilder<'_> {
    pub(super) fn play_lasting_condition(&mut self, condition: LastingCondition, stores: &[Endpoint]) {
        let links = links_of_a(stores);
        self.warm_up();
        match condition {
            LastingCondition::LongHold => {
                self.a_acquires(0);
                self.hold_against_b();
                self.steps.push(Action::Kill(links.replica));
                self.check_expiry();
            }
            LastingCondition::SlowLink => {
                self.a_acquires(0);
                // A round trip takes a twentieth of the lease.
                self.steps.push(Action::Delay { links, ms: self.lease_ms() / 40, jitter_ms: 0 });
                self.hold_against_b();
                self.release("A");
            }
            LastingCondition::LongCut => {
                self.lose_lock(Action::Cut(links.clone()), Action::Heal { links, drop: false })
            }
            LastingCondition::ErrorsWhileHolding => {
                self.lose_lock(lasting_errors(&links), Action::LetGo { links, what: None })
            }
            LastingCondition::ErrorsWhileWaiting => {
                self.acquire_with_long_lease("B", PROBE_MS);
                self.steps.push(lasting_errors(&links));
                self.keep_acquiring(GIVE_UP_WAIT_MS);
                self.steps.push(Action::LetGo { links, what: None });
                self.release("B");
                self.await_answer("A");
                self.check_recovery();
            }
            // A library that asks one node after the other meets the silence first in one run, and last in the other.
            LastingCondition::OneSilentNode => self.acquire_with_silent_nodes(&stores[..1]),
            LastingCondition::TwoSilentNodes => self.acquire_with_silent_nodes(&stores[stores.len() - 2..]),
        }
    }

    /// B tries once in each lease, and keeps the lock if it gets it.
    fn hold_against_b(&mut self) {
        for _ in 0..DURATION_IN_LEASES {
            self.renew_for_a_lease();
            self.start_call("B", Request::Acquire { lease_ms: LONG_LEASE_MS, wait_ms: 0, renew: false });
        }
        self.await_answer("A");
        self.await_answer("B");
    }

    /// B takes over while a fault keeps A from renewing. A client may back off for long after such an outage, so the
    /// run does not ask A to recover.
    fn lose_lock(&mut self, fault: Action, end: Action) {
        self.a_acquires(0);
        // Until its first renewal, a client may go by a fixed timeout that only a lease as short as ours makes wrong.
        self.renew_for_a_lease();
        self.steps.push(fault);
        self.start_call("B", self.acquire_request(self.takeover_wait_ms()));
        for _ in 0..DURATION_IN_LEASES {
            self.renew_for_a_lease();
        }
        self.steps.push(end);
        self.sleep(self.lease_ms());
    }

    fn acquire_with_silent_nodes(&mut self, nodes: &[Endpoint]) {
        self.steps.push(Action::Cut(links_of_a(nodes)));
        self.keep_acquiring(PROBE_MS);
        self.steps.push(Action::Heal { links: links_of_a(nodes), drop: false });
        self.await_answer("A");
    }

    /// A asks once in two leases, so that nothing of one try is left in the way of the next.
    fn keep_acquiring(&mut self, wait_ms: u64) {
        // The rules' limits for an answer do not shrink with the lease.
        let lease_ms = self.lease_ms().max(LEASE_MS);
        for _ in 0..DURATION_IN_LEASES / 2 {
            self.start_call("A", self.acquire_request(wait_ms));
            self.sleep(lease_ms * 3 / 4);
            self.start_call("A", Request::Release);
            self.sleep(lease_ms * 5 / 4);
        }
    }

    fn renew_for_a_lease(&mut self) {
        if self.scripted_run.behaviour.renewal != RenewalMode::OnRequest {
            return self.sleep(self.lease_ms());
        }
        for _ in 0..3 {
            self.start_call("A", Request::Renew { lease_ms: LEASE_MS });
            self.sleep(self.lease_ms() / 3);
        }
    }
}
