//! Tracks the state that a lesson animation shows: what each replica does, what the store and the bank report, and
//! which network connections have a fault.

use std::collections::{BTreeMap, BTreeSet};

use super::links::LinkState;
use super::store::StoreState;
use super::{BankLane, Frame, Highlight, NO_ANSWER, NO_ANSWER_FROM_BANK, Payment, ReplicaLane};
use crate::event::{EffectAnswer, Event, Fault, Kind, Param, ProcessName, ProcessState, Reply, Source};
use crate::ids::Slot;
use crate::machine::Outcome;

/// The status text of a replica after the store has refused it the lock.
const TAKEN: &str = "was told that the lock is taken";
const LOOKS: &str = "asks whether the lock is free";
const ASKS: &str = "asks for the lock";
const WORKS: &str = "works, and believes that it has the lock";
const PAYS: &str = "sends its payment";
const STOPS_WAITING: &str = "stops, because its lease is ending; the bank has not answered";
const RELEASES_IN_CASE: &str = "releases the lock as a precaution";
const FINDS_LOCK_LOST: &str = "finds out that it had already lost the lock";

#[derive(Clone, Debug, Default)]
pub(super) struct Actors {
    replicas: BTreeMap<String, ReplicaLane>,
    store: StoreState,
    links: LinkState,
    /// The replicas that were granted the lock and have not finished, with the epoch of their grant.
    granted: BTreeMap<String, Option<u64>>,
    payments: Vec<Payment>,
    slots: Vec<Slot>,
    highlights: Vec<Highlight>,
    /// The releases in flight that may free another replica's lock. The key is the sender, and the value is the holder.
    late_releases: BTreeMap<String, String>,
}

impl Actors {
    pub(super) fn apply(&mut self, event: &Event) {
        self.store.apply(event);
        self.links.apply(&event.kind);
        if let Some(text) = self.store.highlight() {
            self.highlight("store", text);
        }
        if let Kind::SlotFired { slot, .. } | Kind::SlotDue { slot, .. } = &event.kind
            && !self.slots.contains(slot)
        {
            self.slots.push(slot.clone());
        }
        match &event.kind {
            Kind::Began { setup, .. } | Kind::Set { setup, .. } => {
                for name in &setup.replicas {
                    self.replica(name);
                }
            }
            Kind::Process { process: ProcessName::Replica(name), state, .. } => self.change_process(name, *state),
            Kind::FaultBegan { what: Fault::Kill { process: ProcessName::Replica(name) }, .. } => {
                self.granted.remove(name);
                *self.replica(name) = ReplicaLane { is_dead: true, status_text: "is dead".to_owned(), ..idle(name) };
            }
            Kind::SlotFired { to, .. } => to.iter().for_each(|name| self.change_replica(name, &event.kind)),
            Kind::EffectSettled { attempt, slot, answer, .. } => self.payments.push(Payment {
                from: attempt.replica.clone(),
                slot: slot.clone(),
                is_accepted: *answer == EffectAnswer::Accepted,
            }),
            kind => {
                if let Source::Replica { name, .. } = &event.source {
                    self.change_replica(name, kind);
                }
            }
        }
    }

    fn replica(&mut self, name: &str) -> &mut ReplicaLane {
        self.replicas.entry(name.to_owned()).or_insert_with(|| idle(name))
    }

    fn highlight(&mut self, lane: &str, text: String) {
        let highlight = Highlight { lane: lane.to_owned(), text };
        if !self.highlights.contains(&highlight) {
            self.highlights.push(highlight);
        }
    }

    /// Updates a replica's displayed status when its process changes state. Exits are ignored here, because all
    /// processes exit when the run ends. Only a kill fault shows a replica as dead.
    fn change_process(&mut self, name: &str, state: ProcessState) {
        let is_granted = self.granted.contains_key(name);
        let replica = self.replica(name);
        match state {
            ProcessState::Stopped => {
                replica.is_stopped = true;
                replica.status_text = if replica.is_about_to_pay {
                    "is paused after its last check"
                } else if is_granted && !replica.is_inside {
                    replica.is_asking = false;
                    "is paused, right after it got the lock"
                } else if replica.is_asking {
                    "is paused while it asks for the lock"
                } else {
                    "is paused"
                }
                .to_owned();
            }
            ProcessState::Continued => {
                replica.is_stopped = false;
                replica.status_text = "wakes up".to_owned();
            }
            ProcessState::Started if replica.is_dead => {
                *replica = ReplicaLane { status_text: "is started again".to_owned(), ..idle(name) }
            }
            ProcessState::Started | ProcessState::Gone => {}
        }
    }

    fn change_replica(&mut self, name: &str, kind: &Kind) {
        match kind {
            Kind::Granted { epoch, .. } => drop(self.granted.insert(name.to_owned(), *epoch)),
            Kind::Finished { .. } => drop(self.granted.remove(name)),
            Kind::Sent { command, .. } if command.name == "release" => {
                self.late_releases.extend(self.store.other_holder(name).map(|holder| (name.to_owned(), holder)));
            }
            Kind::Answered { name: command, reply, .. } if command == "release" => {
                let has_freed = matches!(reply, Reply::Redis(Param::Int(1..)) | Reply::Rows { affected: 1.., .. });
                if let Some(holder) = self.late_releases.remove(name).filter(|_| has_freed) {
                    self.replica(name).status_text = format!("has freed {holder}'s lock");
                    return self.highlight(name, format!("freed {holder}'s lock"));
                }
            }
            _ => {}
        }
        let (is_quorum, has_lock) = (self.store.is_quorum(), self.store.has_lock());
        // For a lease in a single store, a release that changes nothing means that the lock was lost. This is not true
        // of other locks. For example, a commit releases a row lock and always reports zero changed rows.
        let has_single_lease = self.store.has_lease && !is_quorum;
        let (is_granted, has_link_fault) = (self.granted.contains_key(name), self.links.has_fault());
        let replica = self.replica(name);
        let status_text = match kind {
            Kind::SlotFired { slot, .. } | Kind::SlotDue { slot, .. } => {
                replica.slot = Some(slot.clone());
                replica.has_finished = false;
                "has a slot to work on"
            }
            Kind::Sent { command, .. } => match command.name.as_str() {
                "look" if !replica.is_asking => {
                    replica.is_asking = true;
                    LOOKS
                }
                "acquire" if replica.was_told_free => {
                    replica.was_told_free = false;
                    "takes the lock"
                }
                // Once a replica has been told that the lock is taken, its status text stays `TAKEN` while it retries.
                "acquire" if !replica.is_inside && replica.status_text != TAKEN => {
                    replica.is_asking = true;
                    ASKS
                }
                "release" if replica.status_text == NO_ANSWER && !is_granted => RELEASES_IN_CASE,
                "release" if !replica.is_asking => "gives the lock back",
                _ => return,
            },
            Kind::Answered { name, reply, .. } => match (name.as_str(), reply) {
                ("look", Reply::Redis(Param::Null)) => {
                    replica.was_told_free = true;
                    "was told that the lock is free"
                }
                ("look", Reply::Redis(_)) => TAKEN,
                ("acquire" | "effect", Reply::Unknown) if !is_quorum => {
                    replica.is_asking = false;
                    NO_ANSWER
                }
                ("acquire", reply) if !is_quorum && is_busy(reply) => TAKEN,
                ("release", Reply::Redis(Param::Int(0)) | Reply::Rows { affected: 0, .. })
                    if has_single_lease && is_granted =>
                {
                    FINDS_LOCK_LOST
                }
                _ => return,
            },
            Kind::Entered { .. } => {
                (replica.is_inside, replica.is_asking) = (true, false);
                if has_lock { WORKS } else { "works" }
            }
            Kind::GateReached { gate, .. } if replica.is_inside && gate.to_string() == "effect" => {
                replica.is_about_to_pay = true;
                "is about to pay"
            }
            Kind::StopAsked { .. } if replica.is_inside && !replica.is_about_to_pay => "can no longer trust its lock",
            Kind::EffectSent { .. } => {
                replica.is_about_to_pay = false;
                PAYS
            }
            Kind::EffectAnswered { answer: EffectAnswer::Unknown, .. } => NO_ANSWER_FROM_BANK,
            Kind::Left { why, .. } => {
                (replica.is_inside, replica.is_about_to_pay) = (false, false);
                if has_link_fault && replica.status_text == PAYS && why == "grant expired" {
                    STOPS_WAITING
                } else {
                    "stops working"
                }
            }
            Kind::Finished { outcome, why, .. } => {
                (replica.is_inside, replica.is_asking) = (false, false);
                replica.has_finished = true;
                replica.status_text = end(*outcome, why);
                return;
            }
            _ => return,
        };
        replica.status_text = status_text.to_owned();
        let highlight = match status_text {
            NO_ANSWER => "timed out",
            NO_ANSWER_FROM_BANK => "its payment timed out",
            STOPS_WAITING => "its lease ended before the bank answered",
            RELEASES_IN_CASE => "sent a release, just in case",
            FINDS_LOCK_LOST => "its release answered 0: no change",
            _ => return,
        };
        self.highlight(name, highlight.to_owned());
    }

    /// Builds the frame that shows the state after `event`. `at_us` is the time since the run's first slot was fired.
    pub(super) fn frame(&self, event: &Event, at_us: u64) -> Frame {
        let in_words = |replica| if self.store.is_claim() { with_claim_wording(replica) } else { replica };
        Frame {
            seq: event.seq,
            at_us,
            replicas: self.replicas.values().cloned().map(in_words).collect(),
            store: self.store.lane(),
            links: self.links.lane(self.store.is_quorum()),
            bank: self.bank(),
            epochs: self.granted.iter().filter_map(|(name, epoch)| Some((name.clone(), (*epoch)?))).collect(),
            lease_left_us: self.store.lease_left_us(event.at_us),
            slots: self.slots.clone(),
            highlights: self.highlights.clone(),
            caption: String::new(),
        }
    }

    fn bank(&self) -> BankLane {
        let mut bank = BankLane { payments: self.payments.clone(), ..BankLane::default() };
        let most = bank.most_per_slot();
        bank.is_double = most > 1;
        let slots: BTreeSet<&Slot> =
            self.payments.iter().filter(|payment| payment.is_accepted).map(|payment| &payment.slot).collect();
        let accepted: Vec<&str> =
            self.payments.iter().filter(|payment| payment.is_accepted).map(|payment| &*payment.from).collect();
        let mut status_text = match (most, accepted.as_slice(), slots.len()) {
            (0, ..) => "no payment".to_owned(),
            (1, [one], _) => format!("one payment, from {one}"),
            (1, _, slots) => format!("{slots} slots paid, once each"),
            (2, ..) => "two payments for one slot".to_owned(),
            (most, ..) => format!("{most} payments for one slot"),
        };
        let refused: Vec<&str> =
            self.payments.iter().filter(|payment| !payment.is_accepted).map(|payment| &*payment.from).collect();
        if !refused.is_empty() {
            status_text.push_str(&format!("; refused: {}", refused.join(", ")));
        }
        bank.status_text = status_text;
        bank
    }
}

fn idle(name: &str) -> ReplicaLane {
    ReplicaLane { name: name.to_owned(), status_text: "has nothing to do".to_owned(), ..ReplicaLane::default() }
}

/// Rewords a replica's status to say "claim" instead of "lock". The lesson uses "claim" for a lock on a single slot.
fn with_claim_wording(replica: ReplicaLane) -> ReplicaLane {
    let status_text = match replica.status_text.as_str() {
        LOOKS => "checks whether the slot is claimed",
        ASKS => "tries to claim the slot",
        TAKEN => "was told that the slot is claimed",
        WORKS => "works on the slot that it claimed",
        _ => return replica,
    };
    ReplicaLane { status_text: status_text.to_owned(), ..replica }
}

fn is_busy(reply: &Reply) -> bool {
    matches!(reply, Reply::Busy | Reply::Redis(Param::Null) | Reply::Rows { affected: 0, .. })
}

/// Describes an attempt's outcome in words that follow the replica's name, such as "skips the slot".
fn end(outcome: Outcome, why: &str) -> String {
    match outcome {
        Outcome::Executed => "is done".to_owned(),
        Outcome::Skipped => match why {
            "busy" | "no quorum" => "skips the slot".to_owned(),
            "grant expired before entering" | "granted too late" => {
                "sees that its lease has ended, and does not start".to_owned()
            }
            "already done" => "skips the slot, because it is done".to_owned(),
            why => format!("skips the slot: {why}"),
        },
        Outcome::Lost if why == "grant expired" => "ran out of time, and has not paid".to_owned(),
        Outcome::Lost => "has lost the lock, and stops without paying".to_owned(),
        Outcome::Failed => match why {
            "effect unanswered" => "gives up, because the bank did not answer".to_owned(),
            "effect rejected" => "gives up, because the bank refused the payment".to_owned(),
            why => format!("gives up: {why}"),
        },
        Outcome::Open => "was interrupted".to_owned(),
    }
}
