//! Performs a strategy's outputs, such as store commands. Each output can be held at a gate, and is logged
//! before it is performed.

use std::collections::VecDeque;
use std::time::Duration;

use domain::event::{Binding, CommandName, EffectAnswer, Kind, Param, Reply, StoreCommand, WorkEnd};
use domain::ids::{At, AttemptId, CommandId, Endpoint, Gate};
use domain::machine::TaskState;
use domain::strategy::own;
use strategies::{CommandLanguage, Input, Output, Session};
use tokio::time::Instant;

use super::retry::DoneMarkState;
use super::{AnyOp, Driver, DriverMessage, StoreSession, Waiting};
use crate::clock::now_us;
use crate::replica::context::{lease_time_at, now, to_machine_us};
use crate::replica::effect::Effect;
use crate::replica::handler;
use crate::replica::session::postgres::PostgresCall;
use crate::replica::session::redis;

/// What the driver does with one output of the strategy.
enum OutputAction {
    Perform,
    /// Wait at an enabled gate. If a deadline is given, the attempt resumes automatically at that time.
    Wait(AttemptId, Gate, Option<At>),
    /// Drop the output, because the deadline for using the lock has passed. The driver reports this to the strategy
    /// with the given `Input`.
    Reject(Input),
}

fn is_past(not_after: Option<At>) -> bool {
    not_after.is_some_and(|end| now() >= end)
}

impl Driver {
    /// Performs outputs in order, until one must wait at a gate.
    ///
    /// `passed_command` is the name of the command that has just passed its gate. Consecutive commands with the same
    /// name skip the gate, so that Redlock sends its five commands together. An effect that has passed the gate `check`
    /// is named here too.
    pub(super) fn perform(&mut self, mut outputs: VecDeque<Output<AnyOp>>, mut passed_command: Option<CommandName>) {
        while let Some(output) = outputs.pop_front() {
            match self.action_for(&output, passed_command) {
                OutputAction::Perform => {
                    passed_command = command_name(&output);
                    self.execute(output);
                }
                OutputAction::Reject(input) => self.inputs.push_back(input),
                OutputAction::Wait(attempt, gate, until) => {
                    outputs.push_front(output);
                    return self.wait(Waiting { attempt, gate, until, outputs });
                }
            }
        }
    }

    /// Parks an attempt at a gate and logs `GateReached`.
    pub(super) fn wait(&mut self, waiting: Waiting<AnyOp>) {
        let (text, params) = self.request_text(waiting.outputs.front());
        self.context.emit(Kind::GateReached {
            attempt: waiting.attempt.clone(),
            gate: waiting.gate.clone(),
            text,
            params,
        });
        self.gates.wait(waiting);
    }

    /// Returns the text and parameters of the command or effect that `output` would send.
    fn request_text(&mut self, output: Option<&Output<AnyOp>>) -> (String, Vec<Param>) {
        match output {
            Some(Output::Send { op, .. }) => (op.wire.text.to_owned(), op.wire.params.clone()),
            Some(Output::Effect { attempt, epoch, .. }) => {
                let request = self.build_effect(attempt, *epoch).map(|effect| self.sink.request(effect));
                (request.map(|request| request.text()).unwrap_or_default(), Vec::new())
            }
            _ => Default::default(),
        }
    }

    fn build_effect(&mut self, attempt: &AttemptId, epoch: Option<u64>) -> Option<Effect> {
        let current = self.current_attempt(attempt)?;
        let (lock, slot, token) = (current.lock.clone(), current.slot.clone(), current.token.clone());
        Some(Effect { attempt: attempt.clone(), lock, slot, epoch, token })
    }

    /// Resumes from a gate: performs the output that waited there, then the outputs queued behind it.
    pub(super) fn pass_gate(&mut self, mut waiting: Waiting<AnyOp>) {
        self.emit_passed(&waiting);
        if waiting.gate == Gate::Check {
            return self.perform(waiting.outputs, Some(CommandName::Effect));
        }
        if let Some(output) = waiting.outputs.pop_front() {
            let passed_command = command_name(&output);
            self.execute(output);
            self.perform(waiting.outputs, passed_command);
        }
    }

    fn action_for(&mut self, output: &Output<AnyOp>, passed_command: Option<CommandName>) -> OutputAction {
        let (attempt, gate, retry, until) = match output {
            Output::Send { attempt: Some(attempt), op, retry, .. } => {
                let name = op.wire.name;
                if passed_command == Some(name) {
                    return OutputAction::Perform;
                }
                (attempt, Gate::Send(Some(name)), *retry, None)
            }
            Output::Enter { attempt, token, epoch, not_after, nodes } => {
                if let Some(token) = token {
                    let attempt = attempt.clone();
                    let Some(current) = self.current_attempt(&attempt) else { return OutputAction::Perform };
                    current.token = Some(token.clone());
                    let lock = current.lock.clone();
                    self.context.emit(Kind::Granted {
                        attempt,
                        lock,
                        token: token.clone(),
                        epoch: *epoch,
                        trusted_until_us: not_after.map(to_machine_us),
                        nodes: nodes.clone(),
                    });
                }
                if self.finds_slot_done() {
                    return OutputAction::Reject(Input::EnterRefused { attempt: attempt.clone() });
                }
                (attempt, Gate::Enter, false, None)
            }
            Output::Effect { attempt, not_after: Some(_), .. }
                if passed_command != Some(CommandName::Effect) && self.gates.closed_at(&Gate::Check, false) =>
            {
                return OutputAction::Wait(attempt.clone(), Gate::Check, None);
            }
            // This is the last lease check before the effect is sent. The lease is not checked again when the attempt
            // resumes from the `effect` gate.
            Output::Effect { attempt, not_after, .. } if is_past(*not_after) => {
                return OutputAction::Reject(Input::EffectRefused { attempt: attempt.clone() });
            }
            Output::Effect { attempt, .. } => (attempt, Gate::Effect, false, None),
            Output::Leave { attempt, not_after, forced, .. } => {
                self.withdraw_commands(attempt);
                if *forced || is_past(*not_after) {
                    return OutputAction::Perform;
                }
                (attempt, Gate::Leave, false, *not_after)
            }
            Output::Send { attempt: None, .. }
            | Output::Discard { .. }
            | Output::Extended { .. }
            | Output::Takes { .. }
            | Output::Stop { .. }
            | Output::Finish { .. } => return OutputAction::Perform,
        };
        let is_repeat = retry && self.attempt.as_ref().is_some_and(|attempt| attempt.has_unanswered_command);
        let needs_own_step = is_repeat && self.setup.is_in_lockstep() && gate != Gate::Send(Some(CommandName::Renew));
        if self.gates.closed_at(&gate, retry) || (needs_own_step && self.gates.are_enabled()) {
            OutputAction::Wait(attempt.clone(), gate, until)
        } else {
            OutputAction::Perform
        }
    }

    fn withdraw_commands(&mut self, attempt: &AttemptId) {
        let any_send_gate = Gate::Send(None);
        while let Some(waiting) =
            self.gates.take_first(|waiting| waiting.attempt == *attempt && any_send_gate.covers(&waiting.gate))
        {
            self.reject_output(waiting);
        }
    }

    pub(super) fn execute(&mut self, output: Output<AnyOp>) {
        match output {
            Output::Send { command, attempt, to, session, op, timeout_ms, .. } => {
                self.send_command(command, attempt, to, session, op, timeout_ms);
            }
            Output::Discard { session } => match self.stores.get(&session) {
                Some(StoreSession::Postgres(store)) => store.discard(),
                Some(StoreSession::Redis(store)) => store.discard(),
                Some(StoreSession::Coordinator(store)) => store.discard(),
                Some(StoreSession::Adapter(_)) | None => {}
            },
            Output::Enter { attempt, not_after, .. } if is_past(not_after) => {
                self.inputs.push_back(Input::EnterRefused { attempt });
            }
            Output::Enter { attempt, epoch, .. } => self.enter(attempt, epoch),
            Output::Takes { attempt, slot } => {
                let lock = self.info.scope.lock_of(&slot);
                if let Some(current) = self.current_attempt(&attempt) {
                    (current.slot, current.lock) = (slot.clone(), lock.clone());
                }
                self.context.emit(Kind::SlotTaken { attempt, slot, lock });
            }
            Output::Extended { attempt, not_after } => {
                self.context.emit(Kind::Extended { attempt, trusted_until_us: to_machine_us(not_after) });
            }
            Output::Stop { attempt } => {
                let context = self.context.clone();
                if let Some(handler) = self.current_attempt(&attempt).and_then(|current| current.handler.as_ref()) {
                    context.emit(Kind::StopAsked { attempt });
                    handler.stop();
                }
            }
            Output::Effect { attempt, epoch, within, .. } => self.send_effect(attempt, epoch, within),
            Output::Leave { attempt, why, .. } => {
                let context = self.context.clone();
                if let Some(current) = self.current_attempt(&attempt) {
                    let (attempt, lock) = (attempt.clone(), current.lock.clone());
                    context.emit(Kind::Left { attempt, lock, why: why.into() });
                    current.set_state(&context, TaskState::Releasing);
                }
                self.mark_if_earned();
                self.inputs.push_back(Input::Left { attempt });
            }
            Output::Finish { attempt, outcome, why } => self.finish(attempt, outcome, why),
        }
    }

    fn send_command(
        &mut self,
        command: CommandId,
        attempt: Option<AttemptId>,
        to: Endpoint,
        session: Session,
        op: AnyOp,
        timeout_ms: u64,
    ) {
        let (context, messages) = (self.context.clone(), self.messages.clone());
        let mut lock = self.schedule.clone();
        if let Some(current) = attempt.as_ref().and_then(|id| self.current_attempt(id)) {
            lock = current.lock.clone();
            current.set_acquiring(&context);
        }
        let wire = op.wire;
        let fill_in = |param| match param {
            Param::WallClock => Param::Time(context.wall_us()),
            Param::Key(lock) => Param::Text(context.key_of(&lock)),
            param => param,
        };
        let keys = wire.params.iter().filter(|param| matches!(param, Param::Key(_))).count();
        let params: Vec<Param> = wire.params.into_iter().map(fill_in).collect();
        let request = (wire.language == CommandLanguage::Adapter).then(|| own::protocol::request(wire.text, &params));
        let params = if request.is_some() { Vec::new() } else { params };
        self.has_sent_commands = true;
        let sent_us = context.emit_buffered(Kind::Sent {
            attempt: attempt.clone(),
            lock: lock.clone(),
            command: StoreCommand {
                command,
                name: wire.name.into(),
                to,
                session: format!("{}/{}", self.schedule, session.0),
                text: request.clone().unwrap_or_else(|| context.script(wire.name).unwrap_or(wire.text).to_owned()),
                params: params.clone(),
                timeout_ms,
                binding: self.info.lock_at.binding(),
            },
        });
        let sent = lease_time_at(sent_us);
        let deadline = Instant::now() + Duration::from_millis(timeout_ms);
        let on_answer = move |reply: Reply| {
            let took_us = now_us().saturating_sub(sent_us);
            let name = wire.name.into();
            context.emit_buffered(Kind::Answered { attempt, lock, command, name, reply: reply.clone(), took_us });
            // The driver normally flushes the `Answered` event. If the driver has ended, flush it here.
            if messages.send(DriverMessage::Replied { command, sent, reply }).is_err() {
                context.flush();
            }
        };
        match self.stores.get(&session) {
            Some(StoreSession::Coordinator(store)) => {
                store.call(PostgresCall { text: wire.text, params }, deadline, on_answer)
            }
            Some(StoreSession::Postgres(store)) if op.needs_same_connection => {
                store.call_on_same_connection(PostgresCall { text: wire.text, params }, deadline, on_answer);
            }
            Some(StoreSession::Postgres(store)) => {
                store.call(PostgresCall { text: wire.text, params }, deadline, on_answer)
            }
            Some(StoreSession::Redis(store)) => {
                let call = redis::RedisCall { name: wire.name, language: wire.language, text: wire.text, params, keys };
                store.call(call, deadline, on_answer);
            }
            Some(StoreSession::Adapter(adapter)) => {
                adapter.call(wire.name.as_str(), request.unwrap_or_default(), on_answer)
            }
            None => on_answer(Reply::NotSent),
        }
    }

    fn enter(&mut self, attempt: AttemptId, epoch: Option<u64>) {
        let context = self.context.clone();
        let kind = self.setup.handler;
        let messages = self.messages.clone();
        let Some(current) = self.current_attempt(&attempt) else { return };
        current.epoch = epoch;
        let work = current.work;
        handler::prepare_blocking();
        context.emit(Kind::Entered { attempt: attempt.clone(), lock: current.lock.clone(), epoch });
        current.set_state(&context, TaskState::Running);
        self.inputs.push_back(Input::Entered { attempt: attempt.clone() });
        if kind.blocks() {
            self.blocking_attempt = Some(attempt);
            return;
        }
        let id = attempt.clone();
        let on_end = move |how| drop(messages.send(DriverMessage::WorkEnded(id, how)));
        match handler::start(kind, work, on_end) {
            Ok(handler) => {
                if let Some(current) = self.current_attempt(&attempt) {
                    current.handler = Some(handler);
                }
            }
            Err(error) => {
                tracing::error!("cannot start a thread for the handler: {error}");
                self.handler_ended(attempt, WorkEnd::Failed);
            }
        }
    }

    fn send_effect(&mut self, attempt: AttemptId, epoch: Option<u64>, within: Option<Session>) {
        let (context, messages) = (self.context.clone(), self.messages.clone());
        let Some(effect) = self.build_effect(&attempt, epoch) else { return };
        let needs_commit = within.is_some() && self.info.lock_at.binding() == Some(Binding::Transaction);
        if let Some(current) = self.current_attempt(&attempt).filter(|_| needs_commit) {
            current.mark = DoneMarkState::AfterCommit;
        }
        let slot = effect.slot.clone();
        let request = self.sink.request(effect);
        let text = request.text();
        let in_session = within.map(|session| format!("{}/{}", self.schedule, session.0));
        let sent_us = context.emit(Kind::EffectSent {
            attempt: attempt.clone(),
            slot,
            sink: self.setup.sink,
            epoch,
            within: in_session,
            text,
        });
        self.inputs.push_back(Input::EffectSent { attempt: attempt.clone() });
        let on_answer = move |answer: EffectAnswer| {
            let took_us = now_us().saturating_sub(sent_us);
            context.emit(Kind::EffectAnswered { attempt: attempt.clone(), answer: answer.clone(), took_us });
            let _ = messages.send(DriverMessage::EffectAnswered(attempt, answer));
        };
        let transaction = within.and_then(|session| match self.stores.get(&session) {
            Some(StoreSession::Postgres(store)) => Some(store),
            _ => None,
        });
        self.sink.send(request, transaction, on_answer);
    }
}

pub(super) fn command_name(output: &Output<AnyOp>) -> Option<CommandName> {
    match output {
        Output::Send { op, .. } => Some(op.wire.name),
        _ => None,
    }
}
