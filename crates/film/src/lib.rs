//! Turns a run's log into the frames of a lesson animation. Each frame shows one visible change, so that the learner
//! can follow a run that took a third of a second.
//!
//! A frame is divided into lanes. They show what each replica believes, what the store holds, and what the bank
//! accepted. The `actors` module updates the lanes from events. [`turns`] says what each replica can do next in a run
//! that the learner steps by hand.
//!
//! The course and the browser both need these types. They have their own crate, so that the browser needs no course.

mod actors;
mod links;
mod order;
mod store;
mod summary;
pub mod turns;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
pub use store::{Node, StoreLane};
pub use summary::{Cost, Detail, RunResult};

use locks::event::{Event, Kind};
use locks::ids::Slot;

/// Changes to several connections or Redis nodes within this time are merged into one animation frame.
const SAME_ACTION_US: u64 = 50_000;

/// A snapshot of the replicas, the store, the network and the bank at one moment of a run.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Frame {
    /// The sequence number of the event that produced this frame.
    pub seq: u64,
    /// Time since the first slot was fired, in microseconds.
    pub at_us: u64,
    pub replicas: Vec<ReplicaLane>,
    /// The state of the lock's store, or `None` if the strategy has no lock.
    pub store: Option<StoreLane>,
    /// A description of the active network faults, or `None` if the run has had none so far.
    pub links: Option<String>,
    pub has_link_fault: bool,
    pub bank: BankLane,
    /// The epoch of each replica's grant, by the replica's name.
    pub epochs: BTreeMap<String, u64>,
    /// The time until the store ends the holder's lease, in microseconds.
    pub lease_left_us: Option<u64>,
    /// The slots that were fired so far, in order.
    pub slots: Vec<Slot>,
    /// The events so far that explain the run's result, such as a timeout, in order.
    pub highlights: Vec<Highlight>,
    /// What has changed since the previous frame, as a sentence.
    pub caption: String,
}

/// An event that explains a run's result, such as a timeout. It stays visible for the rest of the animation.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Highlight {
    /// Where the animation shows the highlight: a replica's name, or `store`.
    pub lane: String,
    pub text: String,
}

/// What an animation frame shows about one replica.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaLane {
    pub name: String,
    /// The slot that most recently became due on this replica.
    pub slot: Option<Slot>,
    /// The replica is in its critical section: it believes that it may work.
    pub is_inside: bool,
    /// The replica has requested the lock, and has neither entered its critical section nor given up.
    pub is_asking: bool,
    /// The replica was told that the lock is free, and has not taken it yet.
    pub was_told_free: bool,
    /// The replica's next command is its payment.
    pub is_about_to_pay: bool,
    /// The replica's attempt has ended, with any outcome.
    pub has_finished: bool,
    pub is_stopped: bool,
    pub is_dead: bool,
    #[serde(skip)]
    pub status: Status,
    /// The status text that follows the replica's name, such as "asks for the lock".
    pub status_text: String,
}

/// What a replica did or heard last.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Status {
    #[default]
    Idle,
    Looks,
    Asks,
    Taken,
    Works,
    Pays,
    NoAnswer,
    NoAnswerFromBank,
    StopsWaiting,
    ReleasesInCase,
    FindsLockLost,
    /// A status that is only displayed.
    Other(String),
}

impl Status {
    /// The lesson says "claim" instead of "lock" for a lock on a single slot.
    fn text(&self, is_claim: bool) -> &str {
        match self {
            Status::Idle => "has nothing to do",
            Status::Looks if is_claim => "checks whether the slot is claimed",
            Status::Looks => "asks whether the lock is free",
            Status::Asks if is_claim => "tries to claim the slot",
            Status::Asks => "asks for the lock",
            Status::Taken if is_claim => "was told that the slot is claimed",
            Status::Taken => "was told that the lock is taken",
            Status::Works if is_claim => "works on the slot that it claimed",
            Status::Works => "works, and believes that it has the lock",
            Status::Pays => "sends its payment",
            Status::NoAnswer => "got no answer",
            Status::NoAnswerFromBank => "got no answer from the bank",
            Status::StopsWaiting => "stops, because its lease is ending; the bank has not answered",
            Status::ReleasesInCase => "releases the lock as a precaution",
            Status::FindsLockLost => "finds out that it had already lost the lock",
            Status::Other(text) => text,
        }
    }
}

/// What an animation frame shows about the bank.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankLane {
    /// Accepted and refused payments, in order of arrival.
    pub payments: Vec<Payment>,
    pub status_text: String,
    /// A slot was paid more than once.
    pub is_double: bool,
}

/// A payment that the bank accepted or refused.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payment {
    pub from: String,
    pub slot: Slot,
    pub is_accepted: bool,
}

impl BankLane {
    /// The accepted payments of a replica.
    pub fn paid_by<'a>(&'a self, replica: &'a str) -> impl Iterator<Item = &'a Payment> {
        self.payments.iter().filter(move |payment| payment.is_accepted && payment.from == replica)
    }

    pub fn has_paid(&self, slot: &Slot) -> bool {
        self.payments.iter().any(|payment| payment.is_accepted && payment.slot == *slot)
    }

    /// The highest number of accepted payments of any slot.
    pub fn most_per_slot(&self) -> usize {
        let of = |slot: &Slot| self.payments.iter().filter(|one| one.is_accepted && one.slot == *slot).count();
        self.payments.iter().map(|payment| of(&payment.slot)).max().unwrap_or_default()
    }
}

impl Frame {
    pub fn replica(&self, name: &str) -> Option<&ReplicaLane> {
        self.replicas.iter().find(|replica| replica.name == name)
    }

    /// Whether the store reports this replica as a holder.
    pub fn is_holder(&self, name: &str) -> bool {
        self.store.as_ref().is_some_and(|store| store.holders.iter().any(|holder| holder == name))
    }

    pub fn nodes(&self) -> &[Node] {
        self.store.as_ref().map_or(&[], |store| &store.nodes)
    }

    /// The number of replicas that are in their critical section.
    pub fn inside(&self) -> usize {
        self.replicas.iter().filter(|replica| replica.is_inside).count()
    }
}

/// The animation of a run, up to the latest event.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Film {
    pub frames: Vec<Frame>,
    /// How many steps of the scenario's script have ended.
    pub steps: u32,
    pub is_over: bool,
}

impl Film {
    /// Builds the animation frames from an event log.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Film {
        let mut film = Film::default();
        let mut actors = actors::Actors::default();
        let mut first_us = None;
        for (at_us, event) in order::in_order(events) {
            film.note(event);
            actors.apply(event);
            if matches!(event.kind, Kind::SlotFired { .. } | Kind::SlotDue { .. }) {
                first_us.get_or_insert(event.at_us);
            }
            // Start-up events are not animated. The animation begins when the first slot is due.
            let Some(first_us) = first_us else { continue };
            let frame = actors.frame(event, at_us.saturating_sub(first_us));
            match film.frames.last() {
                None => film.frames.push(Frame { caption: "The slot is due.".to_owned(), ..frame }),
                Some(last) => {
                    let Some(caption) = change(last, &frame) else { continue };
                    if let [.., before, last] = film.frames.as_slice()
                        && (before.links == last.links) == (last.links == frame.links)
                        && is_part_of_action(before, last)
                        && is_part_of_action(last, &frame)
                        && frame.at_us < last.at_us + SAME_ACTION_US
                    {
                        film.frames.pop();
                    }
                    film.frames.push(Frame { caption, ..frame });
                }
            }
        }
        film
    }

    fn note(&mut self, event: &Event) {
        match &event.kind {
            Kind::StepEnded { step, .. } => self.steps = self.steps.max(*step),
            Kind::Ended { .. } => self.is_over = true,
            _ => {}
        }
    }

    /// Returns the index of the first animation frame that satisfies the predicate `is`.
    pub fn first(&self, is: fn(&Frame) -> bool) -> Option<usize> {
        self.frames.iter().position(is)
    }
}

/// Whether two consecutive frames should be merged: they show the same replica states, but different network faults or
/// Redis keys. A single scenario action can cause several such changes in a row.
fn is_part_of_action(before: &Frame, after: &Frame) -> bool {
    let has_changed_key = before
        .nodes()
        .iter()
        .zip(after.nodes())
        .any(|(before, after)| before != after && matches!(after, Node::Free | Node::Held(_)));
    before.replicas == after.replicas && (before.links != after.links || has_changed_key)
}

/// Describes the change between two frames in a sentence. Returns `None` if nothing visible changed.
fn change(before: &Frame, after: &Frame) -> Option<String> {
    if after.bank != before.bank {
        return Some(format!("The bank: {}.", after.bank.status_text));
    }
    for replica in &after.replicas {
        if before.replica(&replica.name) != Some(replica) {
            return Some(format!("{} {}.", replica.name, replica.status_text));
        }
    }
    if after.links != before.links {
        return after.links.as_ref().map(|status_text| format!("The network: {status_text}."));
    }
    if after.store != before.store {
        return after.store.as_ref().map(|store| format!("The store: {}.", store.status_text));
    }
    None
}
