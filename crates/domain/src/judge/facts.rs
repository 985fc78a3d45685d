//! The facts that the judge extracts from the log, updated with each event.
//!
//! Events can arrive seconds late, for example from a paused replica. Facts are therefore keyed by attempt, process or
//! slot, and do not depend on arrival order.
//!
//! The browser holds the facts of thousands of attempts, so the facts must be small. Only commands that acquire, change
//! or end a grant are kept. A reply is reduced to whether its command took effect.

use std::collections::BTreeMap;
use std::ops::Deref;
use std::sync::Arc;

use borsh::{BorshDeserialize, BorshSerialize};

use super::catalog::Catalogs;
use super::timing::{ExpectedTimes, Timing};
use crate::action::{Action, Direction};
use crate::application::Note;
use crate::event::{
    Binding, CommandName, EffectAnswer, EndReason, Event, Fault, Kind, LoggedName, Param, ProcessName, Reply,
};
use crate::ids::{AttemptId, CommandId, Endpoint, Slot};
use crate::log_model::{Attempt, FaultSpan, Faults, Moment, ProcessRecords, RunClock, SettledEffect, token_in};

fn takes_lock(name: CommandName) -> bool {
    matches!(name, CommandName::Acquire | CommandName::Rescue)
}

fn changes_grant(name: CommandName) -> bool {
    matches!(name, CommandName::Renew | CommandName::Expire)
}

fn ends_grant(name: CommandName) -> bool {
    matches!(name, CommandName::Release | CommandName::Complete | CommandName::Rollback)
}

/// A command that takes a lock, or changes or ends a grant.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub(super) struct LockCommand {
    pub purpose: CommandName,
    /// The store to which the command was sent.
    pub to: Option<Endpoint>,
    pub sent: Option<Moment>,
    /// When the link forwarded the command to the store.
    pub forwarded: Option<Moment>,
    pub answered: Option<Moment>,
    /// Whether the store reported that the command took effect.
    pub took_effect: bool,
    /// Whether the command timed out. It may or may not have taken effect.
    pub is_unanswered: bool,
    /// Whether the command carries the lock's random owner token. The store then acts only if the token matches.
    has_token: bool,
    /// Whether the command ends the sender's own transaction. Such a command reports no affected rows, and cannot
    /// release another attempt's lock.
    ends_transaction: bool,
    /// The id of the etcd lease that the command names. Such a command affects only the keys of this lease.
    pub etcd_lease_id: Option<u64>,
}

impl LockCommand {
    /// Whether the command may have changed another attempt's grant. A command that carries an owner token cannot do
    /// so, because the store checks the token.
    pub fn can_be_foreign(&self) -> bool {
        !self.ends_transaction && !self.has_token && !takes_lock(self.purpose)
    }

    /// Whether the command takes the lock if it takes effect. With an etcd lease, it only joins the waiting queue.
    pub fn can_take_lock(&self) -> bool {
        takes_lock(self.purpose) && self.etcd_lease_id.is_none()
    }

    /// Estimates when the store executed the command. Uses the time at which the link forwarded it, or else the
    /// interval between request and reply.
    pub fn execution_time(&self) -> Option<Moment> {
        self.forwarded.or_else(|| {
            let (sent, answered) = (self.sent?, self.answered?);
            Some(Moment { until_us: answered.until_us, ..sent })
        })
    }
}

/// An [`Attempt`] plus the facts that only the judge needs. Dereferences to the `Attempt`.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub(super) struct AttemptFacts {
    attempt: Attempt,
    /// Time of the attempt's earliest event, in microseconds.
    pub began_us: u64,
    /// Whether the latest acquire command timed out, and no later `look` command confirmed the grant.
    pub is_grant_unconfirmed: bool,
    /// Whether the attempt's lock is bound to its own transaction or session, which no other attempt can end.
    pub is_session_bound: bool,
    /// Whether the attempt's slot had already been removed from the schedule. A replica with an outdated timer still
    /// starts such an attempt.
    pub is_slot_removed: bool,
    /// Whether the sink has reported that it rejected the attempt's effect.
    is_effect_rejected: bool,
    is_effect_accepted: bool,
    /// Whether the sink ignored the attempt's effect, because it had seen its key before.
    pub is_ignored_repeat: bool,
    /// `None` if the attempt began in an earlier segment of the log.
    pub expected_times: Option<ExpectedTimes>,
    /// The attempt's lock commands. Boxed to save memory: a map reserves room for unused entries, and the browser keeps
    /// many copies of these facts.
    pub commands: BTreeMap<CommandId, Box<LockCommand>>,
}

impl Deref for AttemptFacts {
    type Target = Attempt;

    fn deref(&self) -> &Attempt {
        &self.attempt
    }
}

impl AttemptFacts {
    /// When the store last executed a release of this attempt's grant. Releases from before the grant are ignored.
    pub fn released(&self) -> Option<Moment> {
        let since_us = self.granted.as_ref()?.at.at_us;
        self.releases(since_us).map(|(_, at)| at).max_by_key(|at| at.at_us)
    }

    /// When `store` first executed a successful release by this attempt, at or after `since_us`.
    pub fn released_at(&self, store: Endpoint, since_us: u64) -> Option<Moment> {
        let releases_at_store = self.releases(since_us).filter(|(command, _)| command.to == Some(store));
        releases_at_store.map(|(_, at)| at).min_by_key(|at| at.at_us)
    }

    fn releases(&self, since_us: u64) -> impl Iterator<Item = (&LockCommand, Moment)> {
        let effective = self.commands.values().filter(|command| command.took_effect && ends_grant(command.purpose));
        let executed = effective.filter_map(|command| Some((&**command, command.execution_time()?)));
        executed.filter(move |(_, at)| at.at_us >= since_us)
    }

    /// Whether the attempt sent an effect that the sink has neither answered nor rejected.
    pub fn has_unsettled_effect(&self) -> bool {
        let is_answered = !matches!(self.effect_answer, None | Some(EffectAnswer::Unknown));
        self.effect_sent_us.is_some() && !is_answered && !self.is_effect_rejected
    }

    /// Whether the attempt sent an effect that the sink has not seen.
    pub fn is_effect_on_its_way(&self) -> bool {
        self.has_unsettled_effect() && !self.is_effect_accepted
    }

    /// Whether the replica's own deadline for the grant had passed before `at_us`.
    pub fn has_expired(&self, at_us: u64) -> bool {
        self.trusted_until_us().is_some_and(|until_us| until_us < at_us)
    }

    /// Whether the attempt's grant had expired or been released before `at_us`.
    pub fn has_ended(&self, at_us: u64) -> bool {
        self.has_expired(at_us) || self.released().is_some_and(|released| released.at_us < at_us)
    }
}

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub(super) struct FiredSlot {
    /// When the slot first became due, in microseconds.
    pub first_us: u64,
    /// When the `fire` action last triggered the slot, in microseconds.
    pub at_us: u64,
    /// The number of replicas that were told to run the slot. Each makes one attempt.
    pub replicas: u32,
}

/// Everything that the judge needs from a log.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub(super) struct Facts {
    /// The latest time in the log, in microseconds.
    pub now_us: u64,
    /// When the latest Undo began. Only the clock knows of the time before.
    pub undone_us: u64,
    /// When the run ended.
    pub ended: Option<Moment>,
    pub end_reason: Option<EndReason>,
    pub broken_off_seq: Option<u64>,
    /// When the lab itself first failed, and why.
    pub lab_failure: Option<(u64, String)>,
    pub clock: RunClock,
    /// The facts about each attempt. Checkpoints share the attempts that have not changed between them.
    pub attempts: BTreeMap<AttemptId, Arc<AttemptFacts>>,
    pub processes: ProcessRecords,
    pub accepted: Vec<SettledEffect>,
    pub faults: Faults,
    /// The slots that must produce an effect. These are the slots that the `fire` action triggered, and each attempt's
    /// original slot if a job queue gave that attempt a different one.
    pub fired: BTreeMap<Slot, FiredSlot>,
    /// The times at which the user reset the run, in microseconds.
    pub resets_us: Vec<u64>,
    /// When a replica last missed more slots than it logged, in microseconds.
    pub last_unlisted_slots_us: Option<u64>,
    catalogs: Catalogs,
    pub timing: Timing,
    /// The planned retries by replica and slot, each with the attempt that planned it.
    retries: BTreeMap<(String, Slot), AttemptId>,
    /// The slots that `fire` gave to a replica which has not begun them, each with the incarnation of that process.
    pub undelivered: BTreeMap<(String, Slot), u32>,
}

impl Facts {
    /// When the process of an attempt ended, unless that was only because the run was broken off.
    pub fn died(&self, id: &AttemptId) -> Option<Moment> {
        self.death(&id.replica, id.incarnation)
    }

    fn death(&self, replica: &str, incarnation: u32) -> Option<Moment> {
        let gone = self.processes.get(replica, incarnation)?.gone?;
        self.broken_off_seq.is_none_or(|seq| gone.seq < seq).then_some(gone)
    }

    /// The slots that a living replica has yet to ask for, or will ask for again.
    pub fn slots_to_try(&self) -> impl Iterator<Item = &Slot> {
        let retries = self.retries.iter().map(|(key, id)| (key, &id.incarnation));
        let all = retries.chain(&self.undelivered);
        all.filter(|((name, _), incarnation)| self.death(name, **incarnation).is_none()).map(|((_, slot), _)| slot)
    }

    /// Whether a network fault or a paused process may still be delaying a message. Delayed messages are assumed to
    /// arrive within `within_us` after the fault ends.
    pub fn can_still_arrive(&self, within_us: u64) -> bool {
        let may_deliver =
            |span: &FaultSpan| span.ended.is_none_or(|ended| ended.at_us.saturating_add(within_us) > self.now_us);
        self.faults.iter().any(|span| delays_messages(&span.what) && may_deliver(span))
    }

    /// The machine's wall clock at the latest time in the log, in milliseconds.
    pub fn wall_ms(&self) -> Option<i64> {
        self.clock.wall_ms(self.now_us)
    }

    /// Whether the machine slept when a timer's tick was due, or between then and `until_us`.
    pub fn has_slept_through(&self, slot: &Slot, until_us: u64) -> bool {
        let due_us = self.clock.log_time_us(slot.fire_ms);
        due_us.is_some_and(|due_us| self.clock.has_slept_between(due_us, until_us.max(due_us)))
    }

    pub fn apply(&mut self, event: &Event) {
        if matches!(event.kind, Kind::Undone { .. }) {
            *self = Facts { clock: std::mem::take(&mut self.clock), undone_us: event.at_us, ..Facts::default() };
        }
        self.now_us = self.now_us.max(event.at_us);
        if let (None, Some(why)) = (&self.lab_failure, event.kind.lab_failure()) {
            self.lab_failure = Some((event.at_us, why.to_owned()));
        }
        self.clock.apply(event);
        self.processes.apply(event);
        self.faults.apply(event);
        self.timing.apply(event);
        let at = Moment::of(event);
        self.catalogs.apply(event, self.wall_ms().unwrap_or_default());
        if let Kind::SlotDue { attempt, slot, by_timer: true, .. } = &event.kind {
            self.attempt_mut(attempt, at).is_slot_removed = self.catalogs.is_removed(&attempt.replica, slot);
        }
        match &event.kind {
            Kind::TimeRepeated { ms } => {
                let trusted = self.attempts.values_mut().filter(|facts| facts.trusted_until_us() > Some(event.at_us));
                trusted.for_each(|facts| Arc::make_mut(facts).attempt.apply_time_skip(event.at_us, *ms));
            }
            Kind::BrokenOff { .. } => self.broken_off_seq = Some(event.seq),
            Kind::Ended { why } => {
                self.ended = Some(at);
                self.end_reason = Some(*why);
            }
            Kind::SlotDue { attempt, slot, by_timer, .. } => {
                self.undelivered.remove(&(attempt.replica.clone(), slot.clone()));
                self.retries.remove(&(attempt.replica.clone(), slot.clone()));
                self.attempt_mut(attempt, at).expected_times =
                    Some(self.timing.expected_times(&attempt.replica, slot, *by_timer));
                self.apply_to_attempt(event, at);
            }
            Kind::RetryPlanned { attempt, slot } => {
                self.retries.insert((attempt.replica.clone(), slot.clone()), attempt.clone());
            }
            Kind::RetryDropped { attempt, slot, .. } => {
                _ = self.retries.remove(&(attempt.replica.clone(), slot.clone()))
            }
            Kind::SlotTaken { attempt, .. } => {
                // The attempt switches to another slot. Record its original slot as fired, so that the judge still
                // expects an effect for that slot.
                if let Some(due) = self.attempt_mut(attempt, at).slot.clone() {
                    self.fired.entry(due).or_insert(FiredSlot {
                        first_us: event.at_us,
                        at_us: event.at_us,
                        replicas: u32::MAX,
                    });
                }
                self.apply_to_attempt(event, at);
            }
            Kind::StepBegan { action: Action::Reset, .. } => self.resets_us.push(event.at_us),
            Kind::SlotsUnlisted { first } if !self.has_slept_through(first, 0) => {
                self.last_unlisted_slots_us = self.last_unlisted_slots_us.max(Some(event.at_us))
            }
            Kind::SlotFired { slot, to, .. } => self.record_fired_slot(slot, to, event.at_us),
            Kind::Application { note: Note::RowLost { attempt, slot } } => {
                let is_lost = |effect: &SettledEffect| effect.attempt == *attempt && effect.slot == *slot;
                if let Some(index) = self.accepted.iter().rposition(is_lost) {
                    self.accepted.remove(index);
                }
            }
            Kind::EffectSettled { attempt, answer: EffectAnswer::Accepted, .. } => {
                self.attempt_mut(attempt, at).is_effect_accepted = true;
                self.accepted.extend(SettledEffect::of(event));
            }
            Kind::EffectSettled { attempt, answer, .. } => {
                let attempt = self.attempt_mut(attempt, at);
                attempt.is_effect_rejected = true;
                attempt.is_ignored_repeat |= answer.is_ignored_repeat();
            }
            _ => self.apply_to_attempt(event, at),
        }
    }

    fn record_fired_slot(&mut self, slot: &Slot, replicas: &[String], at_us: u64) {
        if !self.timing.is_of_application() {
            for name in replicas {
                self.undelivered.insert((name.clone(), slot.clone()), self.processes.incarnation(name));
            }
        }
        for slot in self.timing.due_items(slot).into_iter().chain([slot.clone()]) {
            let fired = self.fired.entry(slot).or_insert(FiredSlot { first_us: at_us, ..FiredSlot::default() });
            fired.at_us = at_us;
            fired.replicas = fired.replicas.saturating_add(u32::try_from(replicas.len()).unwrap_or(u32::MAX));
        }
    }

    fn apply_to_attempt(&mut self, event: &Event, at: Moment) {
        match &event.kind {
            Kind::Sent { attempt: Some(attempt), command, .. } => {
                if command.binding.is_some() {
                    self.attempt_mut(attempt, at).is_session_bound = true;
                }
                if let Some(record) = self.command_mut(attempt, command.command, &command.name, at) {
                    record.sent = Some(at);
                    record.to = Some(command.to);
                    record.has_token = command.params.iter().any(|param| token_in(param).is_some());
                    record.ends_transaction =
                        command.binding == Some(Binding::Transaction) && ends_grant(record.purpose);
                    if let (Endpoint::Etcd, Some(Param::Text(id))) = (command.to, command.params.last()) {
                        record.etcd_lease_id = id.parse().ok();
                    }
                }
            }
            Kind::Answered { attempt: Some(attempt), command, name, reply, .. } => {
                // After an acquire times out, the replica reads the lock with `look`. That reply settles whether the
                // lock was granted.
                if *name == CommandName::Look && matches!(reply, Reply::Rows { .. }) {
                    self.attempt_mut(attempt, at).is_grant_unconfirmed = false;
                }
                if name.known().is_some_and(takes_lock) {
                    self.attempt_mut(attempt, at).is_grant_unconfirmed = *reply == Reply::Unknown;
                }
                if let Some(record) = self.command_mut(attempt, *command, name, at) {
                    record.answered = Some(at);
                    record.took_effect =
                        took_effect(reply) || (record.ends_transaction && matches!(reply, Reply::Rows { .. }));
                    record.is_unanswered = *reply == Reply::Unknown;
                }
            }
            Kind::LinkPassed {
                attempt: Some(attempt),
                command: Some(command),
                name: Some(name),
                direction: Direction::Request,
                ..
            } => {
                if let Some(record) = self.command_mut(attempt, *command, name, at) {
                    record.forwarded = Some(at);
                }
            }
            Kind::Task { .. } | Kind::Strategy { .. } | Kind::WorkEnded { .. } => {}
            kind => {
                if let Some(id) = kind.attempt() {
                    self.attempt_mut(id, at).attempt.apply(event);
                }
            }
        }
    }

    fn attempt_mut(&mut self, id: &AttemptId, at: Moment) -> &mut AttemptFacts {
        let new = || Arc::new(AttemptFacts { began_us: at.at_us, ..AttemptFacts::default() });
        let attempt = Arc::make_mut(self.attempts.entry(id.clone()).or_insert_with(new));
        attempt.began_us = attempt.began_us.min(at.at_us);
        attempt
    }

    /// Gets or creates a command's record. `None` if the command cannot acquire, change or end a grant.
    fn command_mut(
        &mut self,
        id: &AttemptId,
        command: CommandId,
        name: &LoggedName,
        at: Moment,
    ) -> Option<&mut LockCommand> {
        let purpose = name.known().filter(|name| takes_lock(*name) || changes_grant(*name) || ends_grant(*name))?;
        let command = self.attempt_mut(id, at).commands.entry(command).or_default();
        command.purpose = purpose;
        Some(command)
    }
}

/// The replica that a fault stops, kills or disconnects.
pub(super) fn disabled_replica(fault: &Fault) -> Option<&str> {
    match fault {
        Fault::Pause { process: ProcessName::Replica(name) } | Fault::Kill { process: ProcessName::Replica(name) } => {
            Some(name)
        }
        Fault::Cut { replica, .. }
        | Fault::Delay { replica, .. }
        | Fault::Hold { replica, .. }
        | Fault::LoseReply { replica, .. }
        | Fault::ErrorReply { replica, .. }
        | Fault::Terminate { replica } => Some(replica),
        Fault::Pause { .. }
        | Fault::Kill { .. }
        | Fault::Clock { .. }
        | Fault::Restart { .. }
        | Fault::NodeClock { .. }
        | Fault::Failover { .. } => None,
    }
}

fn delays_messages(fault: &Fault) -> bool {
    matches!(fault, Fault::Pause { .. } | Fault::Cut { .. } | Fault::Delay { .. } | Fault::Hold { .. })
}

/// Whether a reply means that the command changed something in the store.
fn took_effect(reply: &Reply) -> bool {
    match reply {
        Reply::Rows { affected, .. } => *affected > 0,
        Reply::Redis(answer) => !matches!(answer, Param::Null | Param::Int(0) | Param::Bool(false)),
        // For a user-supplied lock, count only releases. The lock's library may block inside `acquire`, so the
        // timestamp of `acquire` says little about when the lock was granted.
        Reply::Adapter { line, .. } => crate::strategy::own::protocol::success("release", line) == Some(true),
        Reply::Busy | Reply::Refused { .. } | Reply::NotSent | Reply::Unknown => false,
    }
}
