//! The driver runs the strategy for one schedule. It feeds inputs to the strategy and performs the returned outputs in
//! order. Each output first passes a gate, at which a script can pause the attempt. The strategy alone
//! decides what a reply, a deadline or a lost session means.

mod any_strategy;
mod attempt;
mod call;
mod outputs;
mod retry;
mod start;
mod turn;

use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::time::Duration;

use domain::action::Request;
use domain::event::{EffectAnswer, Kind, Reply, WorkEnd};
use domain::ids::{At, AttemptId, CommandId, Gate, LockName, Slot};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use strategies::{Input, Output, Session};
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep_until};

use super::audit::AuditWriter;
use super::context::{ReplicaContext, now, sleep_until_lease_time};
use super::effect::Sink;
use super::gates::{Gates, Waiting};
use super::session::{self, postgres::PostgresClient, redis::RedisClient, yield_to_ready_tasks};
use any_strategy::{AnyOp, AnyStrategy};
use attempt::RunningAttempt;
use retry::{AttemptKind, Retries};
pub(super) use start::{DriverHandle, DriverSpec, OpeningSession};
use turn::TurnState;

/// The maximum number of slots in a driver's backlog. Further slots are logged as missed.
const MAX_BACKLOG: usize = 200;

pub(super) struct DueSlot {
    pub(super) slot: Slot,
    /// The lock that the attempt competes for.
    pub(super) lock: LockName,
    /// True if a timer fired the slot, false if the control message `fire` did.
    pub(super) by_timer: bool,
    pub(super) work_ms: u64,
}

/// A message to a driver, sent by the replica's main loop or by one of the driver's own tasks.
pub(super) enum DriverMessage {
    Due(DueSlot),
    /// An overdue slot, which waits in the backlog until earlier attempts have ended.
    Late(DueSlot),
    /// Drops the overdue slots, because their schedule was changed or deleted.
    ClearBacklog,
    /// The replica noticed the slot too late to run it.
    Missed {
        slot: Slot,
        /// The lock that the attempt would have competed for.
        lock: LockName,
    },
    /// Resumes an attempt at the given gate or, if `None`, at the one where it has waited longest. An attempt that
    /// waits for its [`TurnState`] gets it.
    Pass(AttemptId, Option<Gate>),
    /// The request of a `call` step.
    Call(Request, LockName, CommandId),
    /// Cancels the current attempt.
    Cancel,
    /// Makes the running handler finish now, as if its work were done. With an attempt, only if it is that one's.
    EndWork(Option<AttemptId>),
    /// The lease clock was moved, so timers must be checked.
    Elapsed,
    /// Drops the planned retries of slots that are done, without waiting for the timer that does so.
    ReadMarks,
    /// Stops the driver after the current attempt. A new driver handles later slots.
    Retire,
    /// A newer driver has received a slot. If this driver's attempt waits at the gate `done`, let it continue.
    Replaced,
    /// Release all locks, then end.
    Shutdown,
    /// Finish the current attempt without stopping at gates, then end.
    Drain,
    Replied {
        command: CommandId,
        sent: At,
        reply: Reply,
    },
    /// The connection of a session was lost.
    SessionLost(Session),
    WorkEnded(AttemptId, WorkEnd),
    EffectAnswered(AttemptId, EffectAnswer),
}

enum StoreSession {
    Adapter(session::adapter::AdapterSession),
    Postgres(session::SessionHandle<PostgresClient>),
    Redis(session::SessionHandle<RedisClient>),
    Coordinator(session::SessionHandle<session::coordinator::CoordinatorClient>),
}

struct Driver {
    context: Rc<ReplicaContext>,
    schedule: String,
    setup: Setup,
    strategy: Box<dyn AnyStrategy>,
    info: &'static StrategyInfo,
    stores: BTreeMap<Session, StoreSession>,
    sink: Sink,
    audit: AuditWriter,
    gates: Gates<AnyOp>,
    attempt: Option<RunningAttempt>,
    backlog: VecDeque<DueSlot>,
    retries: Retries,
    turn: TurnState,
    /// Inputs for the strategy that are still to be processed.
    inputs: VecDeque<Input>,
    /// The attempt whose blocking handler is due to run on this thread. The handler starts after the strategy has
    /// processed `Input::Entered`.
    blocking_attempt: Option<AttemptId>,
    /// When the strategy last received [`Input::Timer`]. The next one is at least 1 ms later, even if the strategy
    /// asks for an earlier one, so that the driver cannot busy-loop.
    last_timer_at: At,
    is_ending: bool,
    /// Whether commands were sent in this iteration of the driver's loop.
    has_sent_commands: bool,
    messages: mpsc::UnboundedSender<DriverMessage>,
    inbox: mpsc::UnboundedReceiver<DriverMessage>,
}

impl Driver {
    async fn run(mut self) {
        loop {
            while let Ok(message) = self.inbox.try_recv() {
                self.handle(message);
            }
            if self.is_ending && self.attempt.is_none() {
                self.drop_obsolete_retries();
                // Tell the strategy to shut down, so that a leader releases the lock that it keeps between slots.
                self.inputs.push_back(Input::Shutdown);
                self.process_inputs();
                if self.gates.is_empty() && !self.strategy.awaits_reply() {
                    break;
                }
            }
            // If commands are about to be sent, flush their events now: the commands go out as soon as this task
            // awaits. Events about replies may stay buffered.
            if std::mem::take(&mut self.has_sent_commands)
                || self.context.flush_deadline().is_some_and(|until| until <= Instant::now())
            {
                self.context.flush();
            }
            let flush_deadline = self.context.flush_deadline();
            let strategy_due = self.strategy_timer().map(|at| at.max(self.last_timer_at.plus(1)));
            let attempt_timer = strategy_due.into_iter().chain(self.gates.next_timer()).chain(self.next_retry()).min();
            let _registration = attempt_timer.map(|at| self.context.register_timer(at));
            let timer = attempt_timer.into_iter().chain(self.retries.next_timer()).min();
            tokio::select! {
                biased;
                Some(message) = self.inbox.recv() => self.handle(message),
                () = sleep_until_lease_time(timer) => {
                    // Before the timers fire, handle all replies that have already arrived, even late ones.
                    yield_to_ready_tasks().await;
                    while let Ok(message) = self.inbox.try_recv() {
                        self.handle(message);
                    }
                    self.fire_timers();
                }
                () = sleep_until(flush_deadline.unwrap_or_else(Instant::now)), if flush_deadline.is_some() => {
                    self.context.flush();
                }
            }
        }
        self.context.flush();
    }

    fn handle(&mut self, message: DriverMessage) {
        if matches!(message, DriverMessage::Late(_)) {
            self.pass_done_gate();
        }
        match message {
            DriverMessage::Due(due) if self.backlog.is_empty() || !due.by_timer => {
                self.start_attempt(due, AttemptKind::First)
            }
            DriverMessage::Due(due) | DriverMessage::Late(due) if self.backlog.len() < MAX_BACKLOG => {
                self.backlog.push_back(due)
            }
            DriverMessage::Due(due) | DriverMessage::Late(due) => self.log_missed(due.slot, due.lock),
            DriverMessage::ClearBacklog => self.backlog.clear(),
            DriverMessage::Missed { slot, lock } => self.log_missed(slot, lock),
            DriverMessage::Pass(attempt, gate) => {
                if let Some(waiting) = self.gates.pass(&attempt, gate.as_ref()) {
                    let is_done = waiting.gate == Gate::Done;
                    self.pass_gate(waiting);
                    if is_done {
                        self.start_retry();
                    }
                } else if gate.is_none() {
                    self.give_turn(&attempt);
                }
            }
            DriverMessage::Call(request, lock, command) => self.call_adapter(request, lock, command),
            DriverMessage::Cancel => {
                if let Some(attempt) = self.attempt.as_ref().map(|attempt| attempt.id.clone()) {
                    self.inputs.push_back(Input::Cancel { attempt: attempt.clone() });
                    self.withdraw_outputs(&attempt);
                }
            }
            DriverMessage::EndWork(target_id) => {
                let target = self.attempt.as_ref().filter(|attempt| target_id.is_none_or(|id| id == attempt.id));
                if let Some(handler) = target.and_then(|attempt| attempt.handler.as_ref()) {
                    handler.end();
                }
            }
            // This message only wakes the loop, which recomputes its timers after every message.
            DriverMessage::Elapsed => {}
            DriverMessage::ReadMarks => self.drop_obsolete_retries(),
            DriverMessage::Retire => self.is_ending = true,
            DriverMessage::Replaced => self.pass_done_gate(),
            DriverMessage::Shutdown => {
                self.is_ending = true;
                self.backlog.clear();
                self.inputs.push_back(Input::Shutdown);
                for waiting in self.gates.open_all() {
                    self.reject_output(waiting);
                }
            }
            DriverMessage::Drain => {
                self.is_ending = true;
                self.backlog.clear();
                for waiting in self.gates.open_all() {
                    self.pass_gate(waiting);
                }
            }
            DriverMessage::Replied { command, sent, reply } => {
                if let Some(attempt) = &mut self.attempt {
                    attempt.has_unanswered_command |= matches!(reply, Reply::Unknown | Reply::NotSent);
                }
                self.inputs.push_back(Input::Reply { command, sent, reply });
            }
            DriverMessage::SessionLost(session) => self.inputs.push_back(Input::SessionLost { session }),
            DriverMessage::WorkEnded(attempt, how) => self.handler_ended(attempt, how),
            DriverMessage::EffectAnswered(attempt, answer) => {
                self.note_answer(&attempt, &answer);
                self.inputs.push_back(Input::EffectAnswered { attempt, answer });
            }
        }
        self.process_inputs();
    }

    fn fire_timers(&mut self) {
        let at = now();
        if self.strategy_timer().is_some_and(|timer| timer <= at) {
            self.use_turn();
            self.last_timer_at = at;
            self.inputs.push_back(Input::Timer);
        }
        self.poll_retries(at);
        self.process_inputs();
        while let Some(waiting) = self.gates.take_expired(at) {
            self.pass_gate(waiting);
            self.process_inputs();
        }
    }

    /// Passes inputs to the strategy and performs its outputs until no input is left.
    fn process_inputs(&mut self) {
        loop {
            if let Some(input) = self.inputs.pop_front() {
                let outputs = self.step_strategy(input);
                self.perform(outputs.into(), None);
            } else if let Some(attempt) = self.blocking_attempt.take() {
                self.context.flush();
                // Block the replica's event loop on purpose: no message is handled and no lock is renewed meanwhile.
                super::handler::block(self.attempt.as_ref().map_or(Duration::ZERO, |attempt| attempt.work));
                self.handler_ended(attempt, WorkEnd::Done);
            } else if self.attempt.is_none()
                && self.gates.is_empty()
                && let Some(due) = self.backlog.pop_front()
            {
                self.start_attempt(due, AttemptKind::First);
            } else {
                return;
            }
        }
    }

    fn step_strategy(&mut self, input: Input) -> Vec<Output<AnyOp>> {
        let from = self.strategy.state();
        let input_name = <&str>::from(&input);
        let now = now();
        self.strategy.set_wall_clock(self.context.wall_us());
        let outputs = self.strategy.on(now, input);
        let to = self.strategy.state();
        if from != to {
            let timer_ms = self.strategy.next_timer().map(|timer| timer.0.saturating_sub(now.0));
            self.turn = TurnState::in_state(to, timer_ms, &self.setup);
            let mut labels = self.info.transitions.iter().filter(|(f, _, t)| *f == from && *t == to);
            // Label the state change as in the strategy's transition table, if exactly one row matches. Otherwise label
            // it with the input's name.
            let on = match (labels.next(), labels.next()) {
                (Some((_, on, _)), None) => on,
                _ => input_name,
            };
            self.context.emit_buffered(Kind::Strategy {
                attempt: self.attempt.as_ref().map(|attempt| attempt.id.clone()),
                schedule: self.schedule.clone(),
                from: from.to_owned(),
                on: on.to_owned(),
                to: to.to_owned(),
                timer_ms,
            });
        }
        outputs
    }

    /// Withdraws a cancelled attempt's outputs that still wait at gates, as the contract of `Input::Cancel`
    /// requires.
    fn withdraw_outputs(&mut self, attempt: &AttemptId) {
        while let Some(waiting) =
            self.gates.take_first(|waiting| waiting.attempt == *attempt && waiting.gate != Gate::Done)
        {
            self.reject_output(waiting);
        }
    }

    /// Drops a strategy output that waits at a gate, and tells the strategy that it was not performed.
    /// `Output::Leave` (leave the critical section) is performed anyway.
    fn reject_output(&mut self, mut waiting: Waiting<AnyOp>) {
        self.emit_passed(&waiting);
        match waiting.outputs.pop_front() {
            Some(Output::Send { command, op, .. }) => {
                let not_sent = |command| Input::Reply { command, sent: now(), reply: Reply::NotSent };
                self.inputs.push_back(not_sent(command));
                // Consecutive commands with the same name share one gate, so report them all as not sent.
                let name = op.wire.name;
                let shares_gate = |output: &mut Output<AnyOp>| outputs::command_name(output) == Some(name);
                while let Some(Output::Send { command, .. }) = waiting.outputs.pop_front_if(shares_gate) {
                    self.inputs.push_back(not_sent(command));
                }
            }
            Some(Output::Enter { attempt, .. }) => self.inputs.push_back(Input::EnterRefused { attempt }),
            Some(Output::Effect { attempt, .. }) => self.inputs.push_back(Input::EffectRefused { attempt }),
            Some(output) => self.execute(output),
            None => {}
        }
        self.perform(waiting.outputs, None);
    }

    fn emit_passed(&self, waiting: &Waiting<AnyOp>) {
        self.context.emit(Kind::GatePassed { attempt: waiting.attempt.clone(), gate: waiting.gate.clone() });
    }
}
