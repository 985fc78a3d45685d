//! The current state of a run, computed from its event log: which replicas run, what their attempts wait for, and what
//! the store last reported about each lock. The runner, the actions and the observer read this state instead of keeping
//! their own.
//!
//! [`RunState`] applies events in arrival order, and keeps only processes and active attempts. It also numbers each
//! stop at a gate, and remembers the work duration that was configured when each slot fired.
//!
//! A *slot* is one firing of a schedule, and an *attempt* is one replica's try to run the job for a slot. A *gate* is a
//! point at which an attempt stops until the lab lets it pass.

mod adapters;
mod callers;
mod deadlines;

use std::collections::{BTreeMap, BTreeSet, HashMap, VecDeque};

use domain::action::{Action, Direction};
use domain::event::{
    CommandName, EffectAnswer, Event, Kind, LoggedWhy, ProcessName, ProcessState, Reply, Schedule, Source, Why,
};
use domain::ids::{AttemptId, CommandId, Endpoint, Gate, LockName, Slot, Token};
use domain::log_model::{Attempt, token_in};
use domain::machine::{LockState, Outcome};
use domain::setup::Setup;
use domain::situation::Situation;
use domain::strategy::LockAt;
use domain::strategy::WAITING;

use self::adapters::{AdapterState, OpenRequest};
pub use self::callers::Caller;
pub use self::deadlines::{Deadline, DeadlineTarget, Deadlines};

/// The action `step` skips a job or a strategy's wait that takes longer than this.
pub(crate) const SHORT_WAIT_MS: u64 = 1000;

#[derive(Clone, Debug, Default)]
pub struct RunState {
    /// Every replica that was ever started, by name. Killed and removed replicas have [`ProcessState::Gone`].
    pub replicas: BTreeMap<String, ReplicaState>,
    /// The last observed state of each lock that a replica has requested.
    pub locks: BTreeMap<LockName, ObservedLock>,
    /// Maps each lock token (the value that identifies a holder in the store) to the attempt that uses it.
    pub owners: HashMap<Token, AttemptId>,
    /// When each attempt first asked etcd or ZooKeeper to release its lock or leave the wait queue, in microseconds.
    pub release_sent_us: HashMap<AttemptId, u64>,
    /// The process state of each store. Shared stores have no entry.
    pub stores: BTreeMap<Endpoint, ProcessState>,
    /// Where the current strategy keeps its locks.
    pub lock_at: LockAt,
    /// Whether the current strategy issues epochs (fencing tokens).
    pub has_epochs: bool,
    /// The lock that protects the most recently fired slot.
    pub latest_lock: Option<LockName>,
    pub adapters: AdapterState,
    pub situation: Situation,
    /// The slot that each schedule's timers have fired last.
    pub timer_slots: BTreeMap<String, Slot>,
    /// How many effects the sink has accepted.
    pub payments: usize,
    pub deadlines: Deadlines,
    pub has_lab_failed: bool,
    pub has_slept: bool,
    /// Whether a step may have kept the bank from its database, which is in the run's Postgres.
    pub has_disturbed_postgres: bool,
    setup: Setup,
    is_live: bool,
    /// The number of gate stops so far. Gives each stop a unique id, because an attempt may stop at the same
    /// gate twice.
    gate_stop_count: u64,
}

#[derive(Clone, Debug, Default)]
pub struct ReplicaState {
    /// Counts how often this replica has been started. The first process has number 1.
    pub incarnation: u32,
    pub process: Option<ProcessState>,
    /// How many `ready` events are still expected from the replica. It sends one after starting, and one after each
    /// change of the set-up or the schedules.
    pending_ready_events: u32,
    /// The replica's connections, keyed by store and connection name. Includes lost connections that will be reopened.
    pub sessions: BTreeMap<(Endpoint, String), SessionState>,
    /// The offset of the replica's wall clock, as last reported.
    pub wall_clock_shift_ms: i64,
    /// The offset of the replica's monotonic lease clock, as last reported.
    pub lease_clock_shift_ms: u64,
    /// The cron schedules that the replica's timers use. Empty until the replica has read them.
    pub catalog: Vec<Schedule>,
    /// The simulated time that a `time` action set, as last confirmed by the replica.
    pub time_ms: Option<i64>,
    /// The slots that a `fire` action sent to the replica, and for which it has not started an attempt yet.
    pub pending_slots: Vec<PendingSlot>,
    /// The replica's lock attempts that are unfinished, or are stopped at the final gate `done`.
    pub attempts: BTreeMap<AttemptId, AttemptState>,
    /// The latest attempt that finished.
    pub last_finished: Option<(AttemptId, Outcome)>,
    /// The slots that the replica plans to retry, each with whether it has been marked as done since.
    pub retries: BTreeMap<Slot, bool>,
    /// The commands that have neither been answered nor timed out.
    pub commands: BTreeMap<(LockName, CommandId), OpenCommand>,
    /// How many commands got no answer, and the last of them, unless an answer has come since.
    pub unanswered_count: u32,
    last_unanswered: Option<CommandName>,
    /// The commands that a link holds back, or has just let go, and to which the store has not replied.
    pub held_commands: BTreeSet<(Endpoint, CommandId)>,
}

#[derive(Clone, Debug)]
pub struct OpenCommand {
    pub name: Option<CommandName>,
    pub to: Endpoint,
    pub session: String,
    pub timeout_ms: u64,
    /// Whether the same command has just gone unanswered.
    pub is_repeat: bool,
}

/// A slot that a `fire` action sent to a replica.
#[derive(Clone, Debug)]
pub struct PendingSlot {
    slot: Slot,
    /// The work duration that was configured when the slot fired, in microseconds.
    work_us: u64,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct SessionState {
    /// The number of open connections with this name. There can be two while the set-up changes.
    pub open_count: u32,
    /// When the newest connection with this name was opened, in microseconds.
    pub opened_us: u64,
}

#[derive(Clone, Debug, Default)]
pub struct AttemptState {
    pub progress: Attempt,
    /// The gates at which the attempt is stopped, oldest first, each with the stop's id. There can be two,
    /// because lease renewal runs concurrently and has its own gate.
    pub gate_stops: VecDeque<(Gate, u64)>,
    /// How long the attempt's work takes, in microseconds.
    work_us: u64,
    /// When the job is due to finish, as an event timestamp in microseconds. `None` if the job is not running.
    pub works_until_us: Option<u64>,
    /// When a long job or a long wait of the strategy ends, in milliseconds on the replica's lease clock.
    pub long_wait_until_ms: Option<u64>,
    /// Whether the strategy waits to ask for the lock again.
    pub is_waiting: bool,
    /// How many commands the attempt has sent.
    pub sent_commands: u32,
    /// Whether the script has done more than to move replicas and to check on them since the attempt finished.
    pub is_outdated: bool,
}

impl AttemptState {
    pub fn awaits_sink(&self) -> bool {
        let progress = &self.progress;
        progress.effect_sent_us.is_some() && progress.effect_answer.is_none() && progress.finished.is_none()
    }
}

/// What the store last reported about a lock.
#[derive(Clone, Debug, Default)]
pub struct ObservedLock {
    pub state: LockState,
    /// The attempt that holds the lock. `None` if there is no holder, or the holder is unknown.
    pub owner: Option<AttemptId>,
}

impl ReplicaState {
    /// Whether the replica's process is alive and not paused.
    pub fn runs(&self) -> bool {
        matches!(self.process, Some(ProcessState::Started | ProcessState::Continued))
    }

    /// Whether the replica has opened its connections, prepared its statements and set its timers for the current
    /// set-up.
    pub fn is_ready(&self) -> bool {
        self.pending_ready_events == 0 && !matches!(self.process, None | Some(ProcessState::Gone))
    }

    pub fn is_paused(&self) -> bool {
        self.process == Some(ProcessState::Stopped)
    }

    /// Whether all of the replica's connections to `endpoint` are open, and were opened at or after `since_us`.
    pub fn has_sessions(&self, endpoint: Endpoint, since_us: u64) -> bool {
        let mut store_sessions = self.sessions.iter().filter(|((to, _), _)| *to == endpoint);
        store_sessions.all(|(_, session)| session.open_count > 0 && session.opened_us >= since_us)
    }

    /// Whether the replica has nothing to do: each of its attempts has finished or is stopped at a gate.
    pub fn is_idle(&self) -> bool {
        let is_about_to_retry =
            !self.retries.is_empty() && self.attempts.values().all(|attempt| attempt.gate_stops.is_empty());
        self.pending_slots.is_empty()
            && !is_about_to_retry
            && !self.has_needless_retry()
            && self
                .attempts
                .values()
                .all(|attempt| attempt.progress.finished.is_some() || !attempt.gate_stops.is_empty())
    }

    /// Whether the replica has yet to notice that a slot which it plans to retry is done.
    pub fn has_needless_retry(&self) -> bool {
        self.retries.values().any(|is_done| *is_done)
    }

    /// Whether the replica has a pending slot or an unfinished attempt.
    pub fn has_pending_attempt(&self) -> bool {
        !self.pending_slots.is_empty() || self.attempts.values().any(|attempt| attempt.progress.finished.is_none())
    }
}

impl RunState {
    /// Applies an event to the state. Events must be pushed in arrival order.
    pub fn push(&mut self, event: &Event) {
        if matches!(event.kind, Kind::Undone { .. }) {
            *self = RunState::default();
        }
        self.has_lab_failed |= event.kind.lab_failure().is_some();
        self.has_slept |= matches!(event.kind, Kind::Slept { .. });
        self.has_disturbed_postgres |= matches!(
            event.kind,
            Kind::StepBegan {
                action: Action::Postgres(_)
                    | Action::Failover(Endpoint::Postgres)
                    | Action::Sql(_)
                    | Action::Chaos { .. },
                ..
            }
        );
        self.adapters.push(event);
        self.situation.observe(event);
        self.deadlines.push(event, &self.setup, &self.situation);
        match &event.kind {
            Kind::Process { process: ProcessName::Replica(name), incarnation, state, .. } => {
                let replica = self.replicas.entry(name.clone()).or_default();
                if *state == ProcessState::Started && replica.incarnation != *incarnation {
                    *replica =
                        ReplicaState { incarnation: *incarnation, pending_ready_events: 1, ..ReplicaState::default() };
                }
                replica.process = Some(*state);
                if *state == ProcessState::Gone {
                    replica.pending_slots.clear();
                    replica.sessions.clear();
                    replica.attempts.clear();
                    replica.retries.clear();
                }
            }
            Kind::Process { process: ProcessName::Store(endpoint), state, .. } => {
                self.stores.insert(*endpoint, *state);
            }
            Kind::Began { setup, .. } | Kind::Undone { setup, .. } | Kind::Set { setup, .. } => {
                let info = setup.info(&setup.strategy);
                self.lock_at = info.map_or(LockAt::Nowhere, |info| info.lock_at);
                self.has_epochs = info.is_some_and(|info| info.has_epochs(setup.needs_epochs()));
                self.setup = (**setup).clone();
                self.is_live |= matches!(event.kind, Kind::Began { is_live: Some(true), .. } | Kind::Undone { .. });
                if matches!(event.kind, Kind::Set { .. }) {
                    self.replicas.values_mut().for_each(|replica| replica.pending_ready_events += 1);
                }
            }
            Kind::SlotFired { slot, lock, to } => {
                self.latest_lock = Some(lock.clone());
                self.locks.entry(lock.clone()).or_default();
                for name in to {
                    if let Some(replica) = self.replicas.get_mut(name) {
                        replica.pending_slots.push(PendingSlot {
                            slot: slot.clone(),
                            work_us: work_us(&self.setup, name, &replica.catalog, slot),
                        });
                    }
                }
            }
            Kind::StoreSays { lock, state, owner, .. } => {
                self.locks.insert(lock.clone(), ObservedLock { state: *state, owner: owner.clone() });
            }
            Kind::MarkedDone { slot, .. } => {
                let plans = self.replicas.values_mut().filter_map(|replica| replica.retries.get_mut(slot));
                plans.for_each(|is_done| *is_done = true);
            }
            Kind::EffectSettled { answer: EffectAnswer::Accepted, .. } => self.payments += 1,
            Kind::StepBegan { step: 1.., action } if changes_the_run(action) => {
                for attempt in self.replicas.values_mut().flat_map(|replica| replica.attempts.values_mut()) {
                    attempt.is_outdated = attempt.progress.finished.is_some();
                }
            }
            Kind::LinkPassed { command: Some(command), direction: Direction::Reply, .. } => {
                if let Source::Link { replica, endpoint } = &event.source
                    && let Some(replica) = self.replicas.get_mut(replica)
                {
                    replica.held_commands.remove(&(*endpoint, *command));
                }
            }
            // A request gets no reply if it was lost with its connection.
            Kind::StepEnded { .. } => {
                for (name, replica) in &mut self.replicas {
                    replica.held_commands.retain(|(to, _)| holds_requests(&self.situation, name, *to));
                }
            }
            Kind::TimeRepeated { ms } => {
                for attempt in self.replicas.values_mut().flat_map(|replica| replica.attempts.values_mut()) {
                    attempt.progress.apply_time_skip(event.at_us, *ms);
                    attempt.works_until_us =
                        attempt.works_until_us.map(|us| us.saturating_sub(ms.saturating_mul(1000)));
                }
            }
            _ => self.push_replica_event(event),
        }
    }

    /// Records the lock names and lock tokens that a replica's event mentions.
    fn record_locks_and_tokens(&mut self, event: &Event) {
        match &event.kind {
            // A `time` step fires through the replicas' timers.
            Kind::SlotDue { lock, by_timer: true, .. } if self.setup.start_time.is_some() => {
                self.latest_lock = Some(lock.clone());
                self.locks.entry(lock.clone()).or_default();
            }
            Kind::SlotDue { lock, .. } | Kind::SlotTaken { lock, .. } | Kind::Sent { lock, .. } => {
                self.locks.entry(lock.clone()).or_default();
            }
            Kind::Granted { attempt, token, .. } => {
                self.owners.insert(token.clone(), attempt.clone());
            }
            _ => {}
        }
        if let Kind::Sent { attempt: Some(attempt), command, .. } = &event.kind {
            if command.to.is_coordinator()
                && matches!(command.name.known(), Some(CommandName::Release | CommandName::Rollback))
            {
                self.release_sent_us.entry(attempt.clone()).or_insert(event.at_us);
            }
            for token in command.params.iter().filter_map(token_in) {
                self.owners.entry(Token(token.to_owned())).or_insert_with(|| attempt.clone());
            }
        }
    }

    /// Applies a replica's event to the state of that replica, and then to the attempt that the event belongs to.
    fn push_replica_event(&mut self, event: &Event) {
        let Source::Replica { name, incarnation } = &event.source else { return };
        self.record_locks_and_tokens(event);
        let Some(replica) = self.replicas.get_mut(name).filter(|replica| replica.incarnation == *incarnation) else {
            return;
        };
        match &event.kind {
            Kind::Ready => replica.pending_ready_events = replica.pending_ready_events.saturating_sub(1),
            Kind::CatalogBound { catalog } => {
                replica.pending_ready_events += u32::from(!replica.catalog.is_empty());
                replica.catalog.clone_from(catalog);
            }
            Kind::TimeSet { time_ms } => replica.time_ms = Some(*time_ms),
            Kind::ClockSet { shift_ms, elapsed_ms } => {
                replica.wall_clock_shift_ms = *shift_ms;
                replica.lease_clock_shift_ms = *elapsed_ms;
            }
            Kind::SessionOpened { endpoint, session, .. } => {
                let session = replica.sessions.entry((*endpoint, session.clone())).or_default();
                session.open_count += 1;
                session.opened_us = event.at_us;
            }
            Kind::SessionClosed { endpoint, session, why } => {
                let key = (*endpoint, session.clone());
                if let Some(session) = replica.sessions.get_mut(&key) {
                    session.open_count = session.open_count.saturating_sub(1);
                    if session.open_count == 0 && *why == Why::NotNeeded.into() {
                        replica.sessions.remove(&key);
                    }
                }
            }
            Kind::RetryPlanned { slot, .. } => _ = replica.retries.insert(slot.clone(), false),
            Kind::RetryDropped { slot, .. } => _ = replica.retries.remove(slot),
            Kind::Sent { lock, command, .. } => {
                if holds_requests(&self.situation, name, command.to) {
                    replica.held_commands.insert((command.to, command.command));
                }
                let name = command.name.known();
                let is_repeat = name == replica.last_unanswered;
                let session = command.session.clone();
                let open = OpenCommand { name, to: command.to, session, timeout_ms: command.timeout_ms, is_repeat };
                replica.commands.insert((lock.clone(), command.command), open);
            }
            Kind::Answered { lock, command, name, reply, .. } => {
                if let Some(open) = replica.commands.remove(&(lock.clone(), *command))
                    && *reply != Reply::Unknown
                {
                    replica.held_commands.remove(&(open.to, *command));
                }
                let is_unanswered = matches!(reply, Reply::Unknown | Reply::NotSent);
                replica.unanswered_count += u32::from(is_unanswered);
                replica.last_unanswered = name.known().filter(|_| is_unanswered);
            }
            Kind::SlotDue { attempt, slot, by_timer, .. } => {
                if *by_timer {
                    self.timer_slots.insert(slot.schedule.clone(), slot.clone());
                }
                replica.retries.remove(slot);
                // Use the work duration that was configured when the slot fired.
                let work_us = match replica.pending_slots.iter().position(|pending| pending.slot == *slot) {
                    Some(index) => replica.pending_slots.remove(index).work_us,
                    None => work_us(&self.setup, name, &replica.catalog, slot),
                };
                // Forget this schedule's finished attempts. Once a new slot is due, they no longer wait at the
                // gate `done`.
                replica.attempts.retain(|_, old| {
                    old.progress.finished.is_none() || old.progress.schedule() != Some(&slot.schedule)
                });
                replica.attempts.insert(attempt.clone(), AttemptState { work_us, ..AttemptState::default() });
            }
            Kind::GateReached { .. } => self.gate_stop_count += 1,
            Kind::GatePassed { attempt, gate: Gate::Done } => drop(replica.attempts.remove(attempt)),
            Kind::Finished { attempt, outcome, why, .. } => {
                replica.last_finished = Some((attempt.clone(), *outcome));
                // These attempts never began, so they do not stop at the gate `done`.
                if matches!(why, LoggedWhy::Known(Why::StillRunning | Why::Missed)) {
                    replica.attempts.remove(attempt);
                }
            }
            _ => {}
        }
        let Some(attempt) = event.kind.attempt().and_then(|id| replica.attempts.get_mut(id)) else { return };
        attempt.progress.apply(event);
        let end_if_long = |ms: u64| {
            (ms > SHORT_WAIT_MS).then(|| (event.at_us / 1000 + replica.lease_clock_shift_ms).saturating_add(ms))
        };
        match &event.kind {
            Kind::GateReached { gate, .. } => attempt.gate_stops.push_back((gate.clone(), self.gate_stop_count)),
            Kind::GatePassed { gate, .. } => {
                if let Some(index) = attempt.gate_stops.iter().position(|(stopped_at, _)| stopped_at == gate) {
                    attempt.gate_stops.remove(index);
                }
            }
            Kind::Entered { attempt: id, .. } => {
                self.deadlines.set(DeadlineTarget::Job(id.clone()), id, event.at_us, attempt.work_us);
                attempt.works_until_us = Some(event.at_us.saturating_add(attempt.work_us));
                attempt.long_wait_until_ms = end_if_long(attempt.work_us / 1000);
            }
            Kind::WorkEnded { .. } => {
                attempt.works_until_us = None;
                attempt.long_wait_until_ms = None;
            }
            Kind::Strategy { to, timer_ms, .. } if to == WAITING => {
                attempt.is_waiting = true;
                attempt.long_wait_until_ms = timer_ms.and_then(end_if_long)
            }
            Kind::Strategy { from, .. } if from == WAITING => {
                attempt.is_waiting = false;
                attempt.long_wait_until_ms = None;
            }
            Kind::Sent { .. } => attempt.sent_commands += 1,
            _ => {}
        }
    }

    /// The state of a store's process. `None` for a shared store, which the lab does not manage.
    pub fn store(&self, endpoint: Endpoint) -> Option<ProcessState> {
        self.stores.get(&endpoint).copied()
    }

    /// Whether the replica is in a blocking job, and so handles no message.
    pub fn is_blocked(&self, name: &str) -> bool {
        let mut attempts = self.replicas.get(name).into_iter().flat_map(|replica| replica.attempts.values());
        attempts.any(|attempt| attempt.works_until_us.is_some()) && self.setup.of_replica(name).handler.blocks()
    }

    /// Whether the run is a live session, or repeats one move for move.
    pub fn is_interactive(&self) -> bool {
        self.is_live || self.setup.is_in_lockstep()
    }

    /// Returns the unanswered adapter request that a running replica is blocked on. Lease renewals sent while the
    /// handler runs do not count.
    pub(super) fn blocking_request(&self, replica: &str) -> Option<&OpenRequest> {
        let attempts = self.replicas.get(replica).filter(|replica| replica.runs())?.attempts.iter();
        attempts
            .filter(|(_, attempt)| attempt.gate_stops.is_empty() && attempt.works_until_us.is_none())
            .find_map(|(id, _)| self.adapters.open_requests.get(id))
    }

    /// Whether a user's application runs in place of the lab's replicas.
    pub fn has_application(&self) -> bool {
        self.setup.application.is_some()
    }

    /// Whether a store is alive and not paused. Always true for a shared store, which the lab does not manage.
    pub fn store_runs(&self, endpoint: Endpoint) -> bool {
        !matches!(self.store(endpoint), Some(ProcessState::Stopped | ProcessState::Gone))
    }

    pub fn stopped_stores(&self) -> BTreeSet<Endpoint> {
        let stopped = self.stores.iter().filter(|(_, state)| **state == ProcessState::Stopped);
        stopped.map(|(endpoint, _)| *endpoint).collect()
    }

    /// Whether all running replicas have received the replies that they were waiting for. This is the case if each of
    /// their attempts has finished, is stopped at a gate, or is running its job.
    pub fn has_all_replies(&self) -> bool {
        let has_reply = |attempt: &AttemptState| {
            attempt.progress.finished.is_some() || !attempt.gate_stops.is_empty() || attempt.works_until_us.is_some()
        };
        let mut running = self.replicas.values().filter(|replica| replica.runs());
        running.all(|replica| replica.pending_slots.is_empty() && replica.attempts.values().all(has_reply))
    }

    /// Whether any running replica has a lock attempt pending or in progress, and so may change a lock at any time.
    pub fn has_attempts(&self) -> bool {
        self.replicas.values().any(|replica| replica.runs() && replica.has_pending_attempt())
    }

    /// Whether every running replica has finished its attempts, is stopped at a gate, or is stuck in a
    /// user-supplied lock.
    pub fn is_idle(&self) -> bool {
        self.replicas.iter().all(|(name, replica)| !replica.runs() || replica.is_idle() || self.adapters.hangs(name))
    }
}

/// Whether the link from the replica to this endpoint keeps requests from arriving.
pub(super) fn holds_requests(situation: &Situation, name: &str, to: Endpoint) -> bool {
    let link = situation.link(name, to);
    link.is_cut || link.holds_requests
}

fn changes_the_run(action: &Action) -> bool {
    !matches!(
        action,
        Action::Step { .. }
            | Action::StepEach { .. }
            | Action::Advance(_)
            | Action::Assert(_)
            | Action::Role(_)
            | Action::PassTime { .. }
    )
}

/// How long a replica's work takes, in microseconds.
fn work_us(setup: &Setup, name: &str, catalog: &[Schedule], slot: &Slot) -> u64 {
    setup.work_ms_of(name, catalog.iter().find(|schedule| schedule.name == slot.schedule)).saturating_mul(1000)
}
