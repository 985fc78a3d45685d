//! Cuts a log into frames. Every event updates the current picture, and then does one of three things. It begins a new
//! frame. Or it completes the last frame, as a grant completes the frame of its reply. Or it waits for the next frame,
//! as a change in the store waits for the reply that reports it.
//!
//! | module | the events that it handles |
//! |---|---|
//! | `attempts` | what replicas do, and what stores and the bank answer |
//! | `faults` | pauses, crashes, link faults and failing stores |

mod attempts;
mod faults;

use std::collections::BTreeMap;

use locks::event::{Event, Kind};
use locks::ids::{AttemptId, Slot};
use locks::setup::Setup;
use locks::strategy::Commands;

use crate::order::MAX_LAG_US;
use crate::store::{Shift, StoreReader};
use crate::wires::Wires;
use crate::{Change, Film, Frame, Health, Message, Node, Replica, Scenery, StoreKind, Verb, caption};

/// Later changes are left out. The stage is made for a few ticks, and the lab's timeline shows long runs.
const MAX_FRAMES: usize = 300;
/// A lease that runs out after this long without a change gets a frame halfway, in which it counts down.
const LONG_WAIT_MS: i64 = 1000;

pub(crate) struct Director {
    film: Film,
    short_commands: Commands,
    /// The picture after the latest event.
    now: Frame,
    /// When the first tick fired, on the log's clock.
    origin_us: Option<u64>,
    /// The attempt that each replica's card shows.
    attempts: BTreeMap<String, AttemptId>,
    /// The replies that a waiting replica has heard. A retry gets a frame only if its reply is new.
    heard: BTreeMap<String, Vec<(Verb, Message)>>,
    wires: Wires,
    reader: StoreReader,
}

impl Director {
    pub fn new(setup: &Setup, tick_ms: i64) -> Director {
        let scenery = Scenery::of(setup);
        let mut now = Frame { time_ms: tick_ms.saturating_sub(1000), ..Frame::default() };
        now.replicas = setup.replicas.iter().map(|name| Replica { name: name.clone(), ..Replica::default() }).collect();
        if let StoreKind::Nodes(nodes) = scenery.store {
            now.store.nodes = vec![Node::default(); usize::from(nodes)];
        }
        Director {
            film: Film { scenery, frames: vec![now.clone()], steps: 0, is_over: false },
            short_commands: setup.info(&setup.strategy).map_or(&[], |info| info.short_commands),
            now,
            origin_us: None,
            attempts: BTreeMap::new(),
            heard: BTreeMap::new(),
            wires: Wires::default(),
            reader: StoreReader::default(),
        }
    }

    /// `at_us` is the time at which the event is shown.
    pub fn apply(&mut self, at_us: u64, event: &Event) {
        match &event.kind {
            Kind::StepEnded { step, .. } => self.film.steps = self.film.steps.max(*step),
            Kind::Ended { .. } => self.film.is_over = true,
            _ if self.film.frames.len() >= MAX_FRAMES => return,
            Kind::SlotFired { slot, .. } | Kind::SlotDue { slot, .. } => self.note_tick(slot, at_us),
            _ => {}
        }
        self.now.seq = event.seq;
        self.now.time_ms = self.clock_ms(at_us);
        match &event.kind {
            Kind::FaultBegan { fault, what } => self.begin_fault(*fault, what),
            Kind::FaultEnded { fault, what } => self.end_fault(*fault, what),
            Kind::Process { process, state, .. } => self.change_process(process, *state),
            Kind::StoreSays { .. } | Kind::Key { .. } | Kind::Row { .. } => self.read_store(event),
            _ => self.follow_attempt(event),
        }
    }

    pub fn finish(mut self) -> Film {
        let is_settled = |replica: &Replica| {
            replica.tick.is_none() || replica.state().is_final() || replica.health == Health::Crashed
        };
        self.now.bank.is_owed =
            self.film.is_over && self.now.replicas.iter().all(is_settled) && self.now.unpaid().next().is_some();
        // Show where the replicas wait. A change in the store still waits for its reply, unless none will come.
        if let [_, .., last] = self.film.frames.as_mut_slice() {
            last.replicas.clone_from(&self.now.replicas);
            if self.film.is_over {
                self.complete();
            }
        }
        for index in 0..self.film.frames.len() {
            let before = &self.film.frames[index.saturating_sub(1)];
            self.film.frames[index].caption = caption::of(&self.film.scenery, before, &self.film.frames[index]);
        }
        self.film
    }

    fn note_tick(&mut self, slot: &Slot, at_us: u64) {
        if slot.schedule != self.film.scenery.schedule || self.now.ticks.contains(&slot.fire_ms) {
            return;
        }
        self.now.ticks.push(slot.fire_ms);
        if self.origin_us.is_none() {
            self.origin_us = Some(at_us);
            self.film.frames[0].time_ms = slot.fire_ms.saturating_sub(1000);
        }
    }

    fn tick_of(&self, slot: &Slot) -> Option<usize> {
        self.now.ticks.iter().position(|tick| *tick == slot.fire_ms && slot.schedule == self.film.scenery.schedule)
    }

    /// Converts a time of the log to the run's clock, which stands still until the first tick.
    fn clock_ms(&self, at_us: u64) -> i64 {
        match self.origin_us.zip(self.now.ticks.first()) {
            Some((origin_us, tick_ms)) => tick_ms.saturating_add_unsigned(at_us.saturating_sub(origin_us) / 1000),
            None => self.now.time_ms,
        }
    }

    fn read_store(&mut self, event: &Event) {
        let read_ms = self.clock_ms(event.at_us);
        let before = self.now.store.clone();
        let Some(shift) = self.reader.apply(&mut self.now, event, read_ms) else { return };
        let is_recent = (self.now.time_ms - self.last().time_ms).unsigned_abs() <= MAX_LAG_US / 1000;
        let explains_it = matches!(
            self.last().change,
            Change::Replied(..)
                | Change::ReplyStuck(_)
                | Change::ArrivesLate
                | Change::StoreChanged
                | Change::StoreDown(_)
                | Change::StoreBack(_)
                | Change::FailedOver
        );
        match shift {
            Shift::LockExpired => {
                self.let_time_pass();
                let owner = before.tenant.map(|tenant| tenant.replica);
                self.begin_frame(Change::Expired, owner.as_deref(), None);
            }
            Shift::KeyExpired if self.last().change == Change::Expired => self.complete(),
            Shift::KeyExpired => {}
            Shift::Other if self.wires.is_reply_due() => {}
            Shift::Other if is_recent && explains_it => self.complete(),
            Shift::Other => self.begin_frame(Change::StoreChanged, None, None),
        }
    }

    /// Repeats the last picture halfway to the present, if the holder cannot move while its lease runs out.
    fn let_time_pass(&mut self) {
        let last = self.last();
        let holder = last.store.holder().and_then(|holder| last.replica(&holder.replica));
        let Some(holder) = holder.filter(|holder| holder.health != Health::Up) else { return };
        if self.now.time_ms - last.time_ms > LONG_WAIT_MS {
            self.film.frames.push(Frame {
                time_ms: last.time_ms.midpoint(self.now.time_ms),
                change: Change::TimePasses,
                who: vec![holder.name.clone()],
                messages: self.wires.stuck().to_vec(),
                ..last.clone()
            });
        }
    }

    fn last(&self) -> &Frame {
        &self.film.frames[self.film.frames.len() - 1]
    }

    /// Adds the current picture as a new frame, with `message` on its way.
    fn begin_frame(&mut self, change: Change, who: Option<&str>, message: Option<Message>) {
        if self.origin_us.is_none() {
            return;
        }
        // The replica of the last frame has run on to its next gate since. That belongs to its own frame.
        if let Some(last) = self.film.frames.last_mut()
            && let [subject] = last.who.as_slice()
            && last.change != Change::Due
            && who.is_some_and(|who| who != subject)
            && let Some(index) = last.replicas.iter().position(|replica| replica.name == *subject)
        {
            last.replicas[index] = self.now.replicas[index].clone();
        }
        let who = who.map(str::to_owned).into_iter().collect();
        let messages = message.into_iter().chain(self.wires.stuck().iter().cloned()).collect();
        self.film.frames.push(Frame { change, who, messages, ..self.now.clone() });
    }

    /// Like `begin_frame`, but joins the last frame if that shows the same change a moment earlier. This way, two
    /// replicas get a tick together, and a command goes to five nodes at once.
    fn join_frame(&mut self, change: Change, who: &str, message: Option<Message>) {
        let is_recent = self.now.time_ms - self.last().time_ms <= 100;
        let is_same = match (self.last().change, change) {
            (Change::Replied(before, _), Change::Replied(verb, _)) => before == verb && self.last().who == [who],
            (before, change) => before == change,
        };
        if !is_same || !is_recent {
            return self.begin_frame(change, Some(who), message);
        }
        self.complete();
        let Some(last) = self.film.frames.last_mut() else { return };
        if let (Change::Replied(_, before), Change::Replied(verb, answer)) = (last.change, change) {
            last.change = Change::Replied(verb, answer.max(before));
        }
        if !last.who.iter().any(|other| other == who) {
            last.who.push(who.to_owned());
            last.who.sort();
        }
        last.messages.extend(message);
    }

    /// Brings the last frame up to the current picture. It keeps its change, its time and the messages on their way.
    fn complete(&mut self) {
        let [_, .., last] = self.film.frames.as_mut_slice() else { return };
        let travelling = last.messages.iter().filter(|message| !message.is_stuck);
        let messages = travelling.chain(self.wires.stuck()).cloned().collect();
        let who = std::mem::take(&mut last.who);
        *last = Frame { seq: last.seq, time_ms: last.time_ms, change: last.change, who, messages, ..self.now.clone() };
    }

    fn replica(&mut self, name: &str) -> &mut Replica {
        let index = self.now.replicas.iter().position(|replica| replica.name == name).unwrap_or_else(|| {
            self.now.replicas.push(Replica { name: name.to_owned(), ..Replica::default() });
            self.now.replicas.len() - 1
        });
        &mut self.now.replicas[index]
    }
}
