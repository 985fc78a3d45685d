//! Tracks the state that a lesson animation shows: what each replica does, what the store and the bank report, and
//! which network connections have a fault.

use std::collections::{BTreeMap, BTreeSet};

use locks::event::{EffectAnswer, Event, Fault, Kind, LoggedWhy, Param, ProcessName, ProcessState, Reply, Source, Why};
use locks::ids::{Gate, Slot};
use locks::machine::Outcome;

use super::links::LinkState;
use super::store::StoreState;
use super::{BankLane, Frame, Highlight, Payment, ReplicaLane, Status};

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
                *self.replica(name) = ReplicaLane { is_dead: true, status: other("is dead"), ..idle(name) };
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
                replica.status = other(if replica.is_about_to_pay {
                    "is paused after its last check"
                } else if is_granted && !replica.is_inside {
                    replica.is_asking = false;
                    "is paused, right after it got the lock"
                } else if replica.is_asking {
                    "is paused while it asks for the lock"
                } else {
                    "is paused"
                });
            }
            ProcessState::Continued => {
                replica.is_stopped = false;
                replica.status = other("wakes up");
            }
            ProcessState::Started if replica.is_dead => {
                *replica = ReplicaLane { status: other("is started again"), ..idle(name) }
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
                    self.replica(name).status = other(format!("has freed {holder}'s lock"));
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
        let status = match kind {
            Kind::SlotFired { slot, .. } | Kind::SlotDue { slot, .. } => {
                replica.slot = Some(slot.clone());
                replica.has_finished = false;
                other("has a slot to work on")
            }
            Kind::Sent { command, .. } => match command.name.as_str() {
                "look" if !replica.is_asking => {
                    replica.is_asking = true;
                    Status::Looks
                }
                "acquire" if replica.was_told_free => {
                    replica.was_told_free = false;
                    other("takes the lock")
                }
                // Once a replica has been told that the lock is taken, its status stays `Taken` while it retries.
                "acquire" if !replica.is_inside && replica.status != Status::Taken => {
                    replica.is_asking = true;
                    Status::Asks
                }
                "release" if replica.status == Status::NoAnswer && !is_granted => Status::ReleasesInCase,
                "release" if !replica.is_asking => other("gives the lock back"),
                _ => return,
            },
            Kind::Answered { name, reply, .. } => match (name.as_str(), reply) {
                ("look", Reply::Redis(Param::Null)) => {
                    replica.was_told_free = true;
                    other("was told that the lock is free")
                }
                ("look", Reply::Redis(_)) => Status::Taken,
                ("acquire" | "effect", Reply::Unknown) if !is_quorum => {
                    replica.is_asking = false;
                    Status::NoAnswer
                }
                ("acquire", reply) if !is_quorum && is_busy(reply) => Status::Taken,
                ("release", Reply::Redis(Param::Int(0)) | Reply::Rows { affected: 0, .. })
                    if has_single_lease && is_granted =>
                {
                    Status::FindsLockLost
                }
                _ => return,
            },
            Kind::Entered { .. } => {
                (replica.is_inside, replica.is_asking) = (true, false);
                if has_lock { Status::Works } else { other("works") }
            }
            Kind::GateReached { gate: Gate::Effect, .. } if replica.is_inside => {
                replica.is_about_to_pay = true;
                other("is about to pay")
            }
            Kind::StopAsked { .. } if replica.is_inside && !replica.is_about_to_pay => {
                other("can no longer trust its lock")
            }
            Kind::EffectSent { .. } => {
                replica.is_about_to_pay = false;
                Status::Pays
            }
            Kind::EffectAnswered { answer: EffectAnswer::Unknown, .. } => Status::NoAnswerFromBank,
            Kind::Left { why, .. } => {
                (replica.is_inside, replica.is_about_to_pay) = (false, false);
                if has_link_fault && replica.status == Status::Pays && *why == Why::GrantExpired.into() {
                    Status::StopsWaiting
                } else {
                    other("stops working")
                }
            }
            Kind::Finished { outcome, why, .. } => {
                (replica.is_inside, replica.is_asking) = (false, false);
                replica.has_finished = true;
                replica.status = other(end(*outcome, why));
                return;
            }
            _ => return,
        };
        replica.status = status;
        let highlight = match replica.status {
            Status::NoAnswer => "timed out",
            Status::NoAnswerFromBank => "its payment timed out",
            Status::StopsWaiting => "its lease ended before the bank answered",
            Status::ReleasesInCase => "sent a release, just in case",
            Status::FindsLockLost => "its release answered 0: no change",
            _ => return,
        };
        self.highlight(name, highlight.to_owned());
    }

    /// Builds the frame that shows the state after `event`. `at_us` is the time since the run's first slot was fired.
    pub(super) fn frame(&self, event: &Event, at_us: u64) -> Frame {
        let in_words =
            |lane: ReplicaLane| ReplicaLane { status_text: lane.status.text(self.store.is_claim()).to_owned(), ..lane };
        Frame {
            seq: event.seq,
            at_us,
            replicas: self.replicas.values().cloned().map(in_words).collect(),
            store: self.store.lane(),
            links: self.links.lane(self.store.is_quorum()),
            has_link_fault: self.links.has_fault(),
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
    ReplicaLane { name: name.to_owned(), ..ReplicaLane::default() }
}

fn other(text: impl Into<String>) -> Status {
    Status::Other(text.into())
}

fn is_busy(reply: &Reply) -> bool {
    matches!(reply, Reply::Busy | Reply::Redis(Param::Null) | Reply::Rows { affected: 0, .. })
}

/// Describes an attempt's outcome in words that follow the replica's name, such as "skips the slot".
fn end(outcome: Outcome, why: &LoggedWhy) -> String {
    use LoggedWhy::Known;
    let text = match (outcome, why) {
        (Outcome::Executed, _) => "is done",
        (Outcome::Skipped, Known(Why::Busy | Why::NoQuorum)) => "skips the slot",
        (Outcome::Skipped, Known(Why::ExpiredBeforeEntering | Why::GrantedTooLate)) => {
            "sees that its lease has ended, and does not start"
        }
        (Outcome::Skipped, Known(Why::AlreadyDone)) => "skips the slot, because it is done",
        (Outcome::Skipped, _) => return format!("skips the slot: {why}"),
        (Outcome::Lost, Known(Why::GrantExpired)) => "ran out of time, and has not paid",
        (Outcome::Lost, _) => "has lost the lock, and stops without paying",
        (Outcome::Failed, Known(Why::EffectUnanswered)) => "gives up, because the bank did not answer",
        (Outcome::Failed, Known(Why::EffectRejected)) => "gives up, because the bank refused the payment",
        (Outcome::Failed, _) => return format!("gives up: {why}"),
        (Outcome::Open, _) => "was interrupted",
    };
    text.to_owned()
}
