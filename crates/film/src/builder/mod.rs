//! Builds the frames of a film from a log. Every event updates the current picture, and then does one of three things.
//! It begins a new frame. Or it updates the last frame, as a grant updates the frame of its reply. Or it waits for the
//! next frame, as a change in the store waits for the reply that reports it.
//!
//! | module | the events that it handles |
//! |---|---|
//! | `attempts` | what the lab's replicas do |
//! | `messages` | commands and payments, and their answers |
//! | `programs` | what a user's application or lock does |
//! | `faults` | pauses, crashes, link faults and failing stores |
//! | `evidence` | what stays on the stage after it has happened |
//! | `app_faults` | the faults that only an application's run has |

mod app_faults;
mod attempts;
mod evidence;
mod faults;
mod messages;
mod programs;

use std::collections::{BTreeMap, BTreeSet};

use domain::action::Call;
use domain::application::Trial;
use domain::event::{Event, Kind, LoggedWhy, ProcessName, Why};
use domain::ids::{AttemptId, LockName, Slot};
use domain::log_model::RunModel;
use domain::machine::Outcome;
use domain::outcome::{Summary, TickOutcome, TickResult};
use domain::strategy::Commands;

use crate::clock::{OPENING_MS, StageClock};
use crate::excerpt::{LogExcerpt, covers};
use crate::fleet::StepScope;
use crate::focus::slot_of;
use crate::in_flight::InFlightMessages;
use crate::order::{MAX_LAG_US, in_order};
use crate::store::{StoreChange, StoreReader};
use crate::{
    Film, Focus, Frame, FrameChange, Health, MIN_FLEET_SIZE, MessageVerb, NodeSnapshot, ReplicaSnapshot, StageConfig,
    StoreKind, Tail, Tally, WireMessage, WorkloadKind, caption, fleet, timeline,
};

/// A lease that runs out after this long without a change gets a frame halfway, in which it counts down.
const MIN_COUNTDOWN_MS: i64 = 1000;

/// Folds the events of a log, one at a time, into the frames of a [`Film`].
pub(crate) struct FilmBuilder {
    film: Film,
    short_commands: Commands,
    /// Whether the replicas send a learner's scripts.
    has_scripts: bool,
    /// The picture after the latest event.
    current: Frame,
    focus: Focus,
    /// `false` during the lead-in, which makes no frames.
    is_recording: bool,
    model: RunModel,
    /// The attempt that each replica's card shows.
    shown_attempts: BTreeMap<String, AttemptId>,
    /// The attempts of a fleet that find the lock taken.
    skipped_attempts: BTreeSet<AttemptId>,
    /// The unanswered requests of a user's program, each with the `seq` of its entry in the journal.
    unanswered_requests: BTreeMap<programs::RequestId, u64>,
    /// The lock of a call that names none.
    default_lock: String,
    /// The call of the current step, until it is sent. The engine skips one that a program would not make.
    next_call: Option<Call>,
    highest_tokens: BTreeMap<LockName, Option<u64>>,
    /// The `seq` of the event with which the latest step began.
    step_start_seq: u64,
    step_scope: StepScope,
    is_in_lockstep: bool,
    /// The indices of the frames that `fleet` must not merge with earlier frames, each with the scope of the step that
    /// began there.
    merge_boundaries: BTreeMap<usize, StepScope>,
    /// Whether the latest step heals links without delivering the messages that they held back.
    drops_held_messages: bool,
    /// The replies that a waiting replica has heard. A retry gets a frame only if its reply is new.
    seen_replies: BTreeMap<String, Vec<(MessageVerb, WireMessage)>>,
    /// The fault of an application's run.
    trial: Option<Trial>,
    in_flight: InFlightMessages,
    store_reader: StoreReader,
}

impl FilmBuilder {
    pub fn build(excerpt: LogExcerpt, focus: Focus, clock: StageClock, results: &[TickResult]) -> Film {
        let mut builder = FilmBuilder::new(&excerpt, focus, clock);
        for event in excerpt.lead_in.iter().chain(&excerpt.events) {
            builder.store_reader.note_tokens(event);
        }
        for (at_us, event) in in_order(excerpt.lead_in.iter().copied()) {
            builder.apply(at_us, event);
        }
        builder.make_opening_frame(excerpt.follows_earlier_tick);
        let events = in_order(excerpt.events.iter().copied());
        for (at_us, event) in &events {
            builder.apply(*at_us, event);
        }
        let film = builder.finish(results);
        Film { timeline: timeline::read(&excerpt, &events, &film.clock, &film.frames, results), ..film }
    }

    fn new(excerpt: &LogExcerpt, focus: Focus, clock: StageClock) -> FilmBuilder {
        let setup = &excerpt.setup;
        let config = StageConfig::of_job(setup, focus.job(), excerpt.workload());
        let replicas = setup
            .replicas
            .iter()
            .map(|name| ReplicaSnapshot { name: name.clone(), ..ReplicaSnapshot::default() })
            .collect();
        let mut current = Frame { replicas, ..Frame::default() };
        if let StoreKind::Nodes(nodes) = config.store {
            current.store.nodes = vec![NodeSnapshot::default(); usize::from(nodes)];
        }
        FilmBuilder {
            film: Film {
                config,
                frames: vec![current.clone()],
                timeline: Default::default(),
                audit_statements: BTreeMap::new(),
                steps: 0,
                is_over: false,
                clock,
            },
            short_commands: setup.info(&setup.strategy).map_or(&[], |info| info.short_commands),
            has_scripts: setup.needs_scripts(),
            current,
            focus,
            is_recording: false,
            model: RunModel::default(),
            shown_attempts: BTreeMap::new(),
            skipped_attempts: skipped_attempts(excerpt),
            unanswered_requests: BTreeMap::new(),
            next_call: None,
            default_lock: setup.catalog().into_iter().next().map(|job| job.name).unwrap_or_default(),
            highest_tokens: BTreeMap::new(),
            step_start_seq: 0,
            step_scope: StepScope::Other,
            is_in_lockstep: setup.is_in_lockstep(),
            merge_boundaries: BTreeMap::new(),
            drops_held_messages: false,
            seen_replies: BTreeMap::new(),
            trial: None,
            in_flight: InFlightMessages::default(),
            store_reader: StoreReader::default(),
        }
    }

    /// Makes the opening frame from what the lead-in has left.
    fn make_opening_frame(&mut self, follows_earlier_tick: bool) {
        for replica in self.current.replicas.iter_mut().filter(|replica| !replica.is_running) {
            replica.restarted_ms = None;
            replica.journal.job = Tail::default();
        }
        self.clear_evidence();
        self.current.skipped_ms = 0;
        let clock = &self.film.clock;
        let (change, time_ms) = match clock.is_scripted && !follows_earlier_tick {
            true => (FrameChange::Opening, clock.origin_ms.saturating_sub(OPENING_MS)),
            false => (FrameChange::Waiting, clock.origin_ms),
        };
        self.film.frames[0] =
            Frame { seq: 0, time_ms, change, messages: self.in_flight.stuck().to_vec(), ..self.current.clone() };
        self.is_recording = true;
    }

    /// `at_us` is the time at which the event is shown.
    fn apply(&mut self, at_us: u64, event: &Event) {
        self.current.seq = event.seq;
        self.current.time_ms = self.film.clock.ms(at_us);
        if self.is_recording && self.film.clock.is_scripted {
            self.current.time_ms = self.current.time_ms.max(self.film.frames[0].time_ms);
        }
        self.note_tick(&event.kind);
        self.model.apply(event);
        self.add_to_tally(&event.kind);
        match &event.kind {
            Kind::StepBegan { action, .. } => self.begin_step(action, event.at_us),
            Kind::StepEnded { step, .. } => {
                self.film.steps = self.film.steps.max(*step);
                self.next_call = None;
            }
            Kind::Sent { attempt: None, .. } if self.next_call.is_some() => {
                self.next_call.take().iter().for_each(|call| self.begin_call(call));
            }
            Kind::Slept { ms, skipped_ms } => {
                // The event is dated at the start of the sleep, and the clock has only made its skip by then.
                self.current.time_ms = self.current.time_ms.saturating_add_unsigned(ms.saturating_sub(*skipped_ms));
                self.begin_frame(FrameChange::Slept(*ms), None, None);
            }
            Kind::Ended { .. } => self.film.is_over = true,
            Kind::Set { .. } if !self.current.ticks.is_empty() => {
                self.begin_frame(FrameChange::SetupChanged, None, None)
            }
            Kind::FaultBegan { what, .. } => self.begin_fault(what),
            Kind::FaultEnded { what, .. } => self.end_fault(what),
            Kind::Process { process: ProcessName::Replica(name), state, .. } => self.change_process(name, *state),
            Kind::AdapterFailed { name, .. } => self.begin_frame(FrameChange::AdapterFailed, Some(name), None),
            Kind::StoreSays { .. } | Kind::Key { .. } | Kind::Row { .. } => self.read_store(event),
            Kind::EffectSettled { .. } => self.handle_bank_decision(event),
            _ if self.film.config.workload == WorkloadKind::Jobs => self.handle_attempt_event(event),
            _ => self.handle_program_event(event),
        }
    }

    fn finish(mut self, results: &[TickResult]) -> Film {
        let is_in_film =
            |result: &&TickResult| covers(&self.focus, &result.slot) && self.tick_of(&result.slot).is_some();
        let results: Vec<&TickResult> = results.iter().filter(is_in_film).collect();
        let is_decided = !results.is_empty() && results.iter().all(|result| result.is_over);
        let is_unpaid = is_decided && results.iter().all(|result| result.payments.is_empty());
        let is_application = self.film.config.workload == WorkloadKind::Application;
        if is_unpaid && (is_application || self.last().ticks != self.current.ticks) {
            self.begin_frame(FrameChange::TickUnpaid, None, None);
        } else if let ([_, .., last], false) = (self.film.frames.as_mut_slice(), is_application) {
            // Show where the replicas wait. A change in the store still waits for its reply, unless none will come.
            last.replicas.clone_from(&self.current.replicas);
            last.tallies.clone_from(&self.current.tallies);
            last.ticks.clone_from(&self.current.ticks);
            if self.film.is_over || !self.in_flight.is_reply_due() {
                self.update_last_frame();
            }
        }
        let unpaid = results.iter().filter(|result| result.outcome == Some(TickOutcome::Never));
        let unpaid = unpaid.filter_map(|result| self.tick_of(&result.slot)).collect();
        let Film { config, frames, .. } = &mut self.film;
        if let Some(last) = frames.last_mut().filter(|_| is_decided && !is_unpaid) {
            last.bank.unpaid = unpaid;
        }
        if config.workload == WorkloadKind::Jobs && self.current.replicas.len() >= MIN_FLEET_SIZE {
            *frames = fleet::merge_frames(config, std::mem::take(frames), &self.merge_boundaries);
        }
        if let [opening, first, ..] = frames.as_mut_slice() {
            opening.time_ms = opening.time_ms.min(first.time_ms);
        }
        let outcome = Summary::of(results.iter().copied()).map(|summary| summary.outcome);
        let second_payment_seqs: Vec<u64> =
            results.iter().filter_map(|result| Some(result.payments.get(1)?.event)).collect();
        for index in 0..frames.len() {
            let shows_repeat =
                frames[index].bank.payments.iter().any(|payment| second_payment_seqs.contains(&payment.seq));
            frames[index].bank.outcome = outcome.filter(|_| shows_repeat || (is_decided && index + 1 == frames.len()));
            frames[index].caption = caption::of(config, &frames[index.saturating_sub(1)], &frames[index]);
        }
        expire_with_skips(frames);
        hide_finished_scripts(frames);
        self.film
    }

    fn note_tick(&mut self, kind: &Kind) {
        let Some(slot) = slot_of(kind).filter(|slot| self.tick_of(slot).is_none()) else { return };
        if covers(&self.focus, slot) || !matches!(kind, Kind::EffectSettled { .. }) {
            if !self.current.ticks.is_empty() {
                self.clear_evidence();
            }
            self.current.tick_times.push(self.film.clock.tick_ms(slot));
            self.current.ticks.push(slot.fire_ms);
            self.current.tallies.push(Tally::default());
        }
    }

    /// A command between the attempts, such as a leader's renewal, counts towards the latest tick.
    fn add_to_tally(&mut self, kind: &Kind) {
        let tick = kind.attempt().map_or(self.current.ticks.len().checked_sub(1), |id| self.tick_of_attempt(id));
        if let Some(tick) = tick {
            self.current.tallies[tick].count(kind);
        }
    }

    fn tick_of(&self, slot: &Slot) -> Option<usize> {
        self.current.ticks.iter().position(|tick| *tick == slot.fire_ms)
    }

    fn tick_of_attempt(&self, id: &AttemptId) -> Option<usize> {
        self.tick_of(self.model.attempts.get(id)?.slot.as_ref()?)
    }

    fn read_store(&mut self, event: &Event) {
        let before = self.current.store.clone();
        let Some(store_change) = self.store_reader.apply(&mut self.current, event, &self.film.clock) else { return };
        self.infer_lost_grant_replies();
        self.note_lost_lock(&before);
        let is_recent = self.is_last_frame_recent();
        let last_frame_shows_cause = matches!(
            self.last().change,
            FrameChange::Replied(..)
                | FrameChange::ReplyStuck(_)
                | FrameChange::TimedOut(_)
                | FrameChange::ArrivesLate
                | FrameChange::StoreChanged
                | FrameChange::StoreDown(_)
                | FrameChange::StoreBack(_)
                | FrameChange::FaultEnds
                | FrameChange::Traffic
                | FrameChange::TrafficStuck
                | FrameChange::Returns(..)
        );
        let is_reply_due = self.in_flight.is_reply_due()
            || self.unanswered_requests.keys().any(|(name, to, ..)| !self.in_flight.is_stuck(name, *to));
        // However late the reading is, nothing but the restart has happened to the lock.
        let is_lost_in_restart = matches!(self.last().change, FrameChange::StoreBack(_))
            && before.holder().is_some()
            && self.current.store.holder().is_none();
        match store_change {
            StoreChange::LockExpired => {
                self.add_countdown_frame();
                let owner = before.last_holder.map(|holder| holder.replica);
                self.begin_frame(FrameChange::Expired, owner.as_deref(), None);
            }
            StoreChange::KeyExpired if self.last().change == FrameChange::Expired => self.update_last_frame(),
            StoreChange::Renewed if is_recent && last_frame_shows_cause && !is_reply_due => self.update_last_frame(),
            StoreChange::KeyExpired | StoreChange::Renewed => {}
            StoreChange::Other if is_reply_due => {}
            StoreChange::Other if is_lost_in_restart || (is_recent && last_frame_shows_cause) => {
                self.update_last_frame()
            }
            StoreChange::Other => self.begin_frame(FrameChange::StoreChanged, None, None),
        }
    }

    /// Repeats the last picture halfway to the present, if the holder cannot move while its lease runs out.
    fn add_countdown_frame(&mut self) {
        let last = self.last();
        let holder = last.store.holder().and_then(|holder| last.replica(&holder.replica));
        let Some(holder) = holder.filter(|holder| holder.health != Health::Up) else { return };
        if !is_lease_over(last) && self.current.time_ms.saturating_sub(last.time_ms) > MIN_COUNTDOWN_MS {
            self.film.frames.push(Frame {
                time_ms: last.time_ms.midpoint(self.current.time_ms),
                change: FrameChange::TimePasses,
                who: vec![holder.name.clone()],
                messages: self.in_flight.stuck().to_vec(),
                changed_faults: Vec::new(),
                ..last.clone()
            });
        }
    }

    fn is_last_frame_recent(&self) -> bool {
        self.current.time_ms.abs_diff(self.last().time_ms) <= MAX_LAG_US / 1000
    }

    fn last(&self) -> &Frame {
        &self.film.frames[self.film.frames.len() - 1]
    }

    /// Adds the current picture as a new frame, with `message` on its way.
    fn begin_frame(&mut self, change: FrameChange, who: Option<&str>, message: Option<WireMessage>) {
        if !self.is_recording {
            return;
        }
        // The replica of the last frame has run on to its next gate since. That belongs to its own frame.
        if let Some(last) = self.film.frames.last_mut()
            && let [subject] = last.who.as_slice()
            && last.change != FrameChange::Due
            && self.film.config.workload == WorkloadKind::Jobs
            && who.is_some_and(|who| who != subject)
            && let Some(index) = last.replicas.iter().position(|replica| replica.name == *subject)
        {
            last.replicas[index] = self.current.replicas[index].clone();
        }
        let who = who.map(str::to_owned).into_iter().collect();
        let messages = message.into_iter().chain(self.in_flight.stuck().iter().cloned()).collect();
        self.film.frames.push(Frame { change, who, messages, ..self.current.clone() });
    }

    /// Like `begin_frame`, but joins the last frame if that shows the same change a moment earlier. This way, two
    /// replicas get a tick together, and a command goes to five nodes at once.
    fn begin_or_merge_frame(&mut self, change: FrameChange, who: &str, message: Option<WireMessage>) {
        let is_recent = self.current.time_ms.saturating_sub(self.last().time_ms) <= 100;
        let is_same = match (self.last().change, change) {
            (FrameChange::Replied(before, _), FrameChange::Replied(verb, _)) => {
                before == verb && self.last().who == [who]
            }
            (before, change) => before == change,
        };
        if !is_same || !is_recent || (change != FrameChange::Due && !self.is_same_move()) {
            return self.begin_frame(change, Some(who), message);
        }
        self.update_last_frame();
        let Some(last) = self.film.frames.last_mut() else { return };
        if let (FrameChange::Replied(_, before), FrameChange::Replied(verb, answer)) = (last.change, change) {
            last.change = FrameChange::Replied(verb, answer.max(before));
        }
        if !last.who.iter().any(|other| other == who) {
            last.who.push(who.to_owned());
            last.who.sort();
        }
        last.messages.extend(message);
    }

    /// Brings the last frame up to the current picture. It keeps its change, its time and the messages on their way.
    fn update_last_frame(&mut self) {
        let [_, .., last] = self.film.frames.as_mut_slice() else { return };
        let in_transit = last.messages.iter().filter(|message| !message.is_stuck);
        let messages = in_transit.chain(self.in_flight.stuck()).cloned().collect();
        let who = std::mem::take(&mut last.who);
        let changed_faults = std::mem::take(&mut last.changed_faults);
        *last = Frame {
            seq: last.seq,
            time_ms: last.time_ms,
            change: last.change,
            who,
            changed_faults,
            messages,
            ..self.current.clone()
        };
    }

    fn replica(&mut self, name: &str) -> &mut ReplicaSnapshot {
        let index = self.current.replicas.iter().position(|replica| replica.name == name).unwrap_or_else(|| {
            self.current.replicas.push(ReplicaSnapshot { name: name.to_owned(), ..ReplicaSnapshot::default() });
            self.current.replicas.len() - 1
        });
        &mut self.current.replicas[index]
    }
}

/// The last frame explains the ending by the results beside the lines, which a learner's script would cover.
fn hide_finished_scripts(frames: &mut [Frame]) {
    for replica in frames.last_mut().into_iter().flat_map(|last| &mut last.replicas) {
        if replica.state().is_final() {
            replica.script = None;
        }
    }
}

fn is_lease_over(frame: &Frame) -> bool {
    frame.store.holder().is_some_and(|holder| holder.left_ms(frame.time_ms) == Some(0))
}

/// The store is read only after a skip of time, but the frame of the skip must not show a lease beyond its end.
fn expire_with_skips(frames: &mut [Frame]) {
    for index in 1..frames.len() {
        let skip = &frames[index - 1];
        if matches!(skip.change, FrameChange::TimeSkips(_) | FrameChange::Slept(_))
            && is_lease_over(skip)
            && frames[index].change == FrameChange::Expired
        {
            frames[index - 1].store = frames[index].store.clone();
        }
    }
}

fn skipped_attempts(excerpt: &LogExcerpt) -> BTreeSet<AttemptId> {
    let replicas: BTreeSet<&String> =
        excerpt.events.iter().filter_map(|event| Some(&event.kind.attempt()?.replica)).collect();
    let skipped = excerpt.events.iter().filter_map(|event| match &event.kind {
        Kind::Finished { attempt, outcome: Outcome::Skipped, why: LoggedWhy::Known(why), .. } => {
            use Why::{AlreadyDone, Busy, NoDueSlot, NoQuorum, NotLeader, QueueEmpty};
            matches!(why, Busy | NoQuorum | NotLeader | NoDueSlot | QueueEmpty | AlreadyDone).then_some(attempt)
        }
        _ => None,
    });
    skipped.filter(|_| replicas.len() >= MIN_FLEET_SIZE).cloned().collect()
}
