//! Makes frames from the attempts of the lab's own replicas. A card shows one attempt at a time.

use domain::action::Direction;
use domain::event::{CommandName, EffectAnswer, Event, Kind, LoggedWhy, Param, StoreCommand, Why};
use domain::ids::{AttemptId, Endpoint, Gate};
use domain::log_model::Attempt;
use domain::machine::{LockState, Outcome, TaskState};
use domain::strategy::{Anchor, WAITING};

use super::{FilmBuilder, StepScope};
use crate::excerpt::attempt_of;
use crate::message::UNREAD;
use crate::outline::{GAVE_UP, SENT};
use crate::replicas::is_too_late_to_start;
use crate::{AuditRow, FrameChange, KeepReason, LockWait, MessageVerb, StoreKind, short_text};

impl FilmBuilder {
    pub(super) fn handle_attempt_event(&mut self, event: &Event) {
        let Some(id) = attempt_of(&event.kind) else {
            // A leader election and a queue's heartbeat go on between the ticks.
            return event.replica().into_iter().for_each(|name| self.handle_command_event(name, &event.kind));
        };
        let name = &id.replica;
        if let Kind::Sent { command, .. } = &event.kind
            && command.name.known() == Some(CommandName::Audit)
        {
            self.note_audit_statement(id, command);
        }
        match &event.kind {
            Kind::Audited { slot, outcome, .. } => {
                let Some(tick) = self.tick_of(slot) else { return };
                let is_ignored_repeat = self.model.attempts.get(id).is_some_and(Attempt::has_heard_of_repeat);
                let is_lost = self.shown_attempts.get(name) == Some(id) && self.replica(name).was_too_late_to_start();
                let outcome = match outcome {
                    _ if is_ignored_repeat => Outcome::Executed,
                    Outcome::Skipped if is_lost => Outcome::Lost,
                    _ => *outcome,
                };
                self.current.audit.push(AuditRow { replica: name.clone(), tick, outcome, is_ignored_repeat });
                self.update_last_frame_if_about(name);
            }
            Kind::LinkPassed { command: Some(command), direction: Direction::Request, .. } => {
                if let Some(verb) =
                    self.in_flight.hold_reply_if_blocked(&(name.clone(), Some(*command)), UNREAD, &self.current.faults)
                {
                    self.begin_or_merge_frame(FrameChange::ReplyStuck(verb), name, None);
                }
            }
            Kind::LinkPassed { .. } => {}
            _ if self.show_attempt_on_card(id) => self.handle_shown_attempt(id, event),
            Kind::Finished { outcome: Outcome::Skipped, why, .. } => {
                let change =
                    if *why == LoggedWhy::Known(Why::Missed) { FrameChange::Misses } else { FrameChange::StillBusy };
                self.begin_or_merge_frame(change, name, None);
            }
            _ => {}
        }
    }

    /// The only time in that statement is the tick's, so it gets the name that the tick has on the stage.
    fn note_audit_statement(&mut self, id: &AttemptId, command: &StoreCommand) {
        let Some(tick) = self.tick_of_attempt(id) else { return };
        let with_tick_name = |param: &Param| match param {
            Param::Time(_) => Param::Text(self.current.tick_name(tick)),
            other => other.clone(),
        };
        let params: Vec<Param> = command.params.iter().map(with_tick_name).collect();
        self.film.audit_statements.insert(id.replica.clone(), short_text::statement(&command.text, &params));
    }

    /// Puts this attempt on its replica's card, unless the card still shows another attempt that has not finished.
    /// Returns whether the card now shows this attempt.
    fn show_attempt_on_card(&mut self, id: &AttemptId) -> bool {
        let is_unfinished =
            |id: &AttemptId| self.model.attempts.get(id).is_some_and(|attempt| attempt.finished.is_none());
        match self.shown_attempts.get(&id.replica) {
            Some(shown) if shown == id => return true,
            Some(shown) if is_unfinished(shown) && shown.incarnation >= id.incarnation => return false,
            _ => {}
        }
        let Some(tick) = self.tick_of_attempt(id).filter(|_| is_unfinished(id)) else { return false };
        let is_retry = self.is_retry(id);
        self.replica(&id.replica).begin(tick, is_retry);
        if is_retry && self.has_scripts && !self.film.config.rules.retries {
            self.replica(&id.replica).fire_again();
        }
        self.current.tallies[tick].retries += u32::from(is_retry);
        self.shown_attempts.insert(id.replica.clone(), id.clone());
        self.seen_replies.remove(&id.replica);
        self.current.kept_messages.retain(|(keep_reason, message)| {
            message.replica != id.replica || (is_retry && *keep_reason != KeepReason::Decisive)
        });
        true
    }

    pub(super) fn is_retry(&self, id: &AttemptId) -> bool {
        let has_expired = self.current.store.state() == LockState::Expired;
        self.model.is_retry(id, has_expired, self.film.config.is_on_timers)
    }

    fn handle_shown_attempt(&mut self, id: &AttemptId, event: &Event) {
        let name = id.replica.as_str();
        match &event.kind {
            Kind::Strategy { to, .. } if to == WAITING && self.film.config.of_replica(name).wait_ms > 0 => {
                self.replica(name).keep_waiting();
                self.update_last_frame_if_about(name);
                return self.handle_machine_transition(name, to);
            }
            Kind::Strategy { to, .. } => return self.handle_machine_transition(name, to),
            // An attempt can end before its machine has moved, for example if its tick is too old.
            Kind::Finished { .. } => self.handle_machine_transition(name, "idle"),
            _ => {}
        }
        let tick = self.tick_of_attempt(id);
        let Some(attempt) = self.model.attempts.get(id) else { return };
        let Some(replica) = self.current.replicas.iter_mut().find(|replica| replica.name == name) else { return };
        // A quorum lock may hear from its last nodes after the attempt has ended.
        if replica.state().is_final() && matches!(event.kind, Kind::Sent { .. } | Kind::Answered { .. }) {
            return self.in_flight.forget(name);
        }
        replica.tick = tick;
        replica.apply(&event.kind, attempt, self.film.config.of_replica(name), self.short_commands);
        let has_found_mark = replica.has_found_mark;
        // After a wait, or with a done mark, it matters why the job starts.
        let start_needs_own_frame = replica.wait != LockWait::None || replica.note(Anchor::ReadMark).is_some();
        if self.skipped_attempts.contains(id) && self.step_scope != StepScope::Single {
            return self.handle_skipped_attempt(name, &event.kind);
        }
        // The bank's answer has had its frame, even if the replica leaves a moment before it reads that answer.
        let has_payment_arrived = attempt.effect_sent_us.is_some()
            && self.current.bank.payments.iter().any(|payment| payment.replica == name && Some(payment.tick) == tick);
        let is_unanswered =
            attempt.effect_answer.is_none() && (self.in_flight.is_stuck(name, Endpoint::Bank) || !has_payment_arrived);
        match &event.kind {
            Kind::Task { to: TaskState::Due, .. } => self.begin_or_merge_frame(FrameChange::Due, name, None),
            Kind::Task { to: TaskState::Running, .. }
                if !start_needs_own_frame && self.has_just_got_reply(name) && self.is_same_move() =>
            {
                self.update_last_frame()
            }
            Kind::Task { to: TaskState::Running, .. } => self.begin_or_merge_frame(FrameChange::Starts, name, None),
            Kind::Granted { nodes, trusted_until_us, .. } => {
                let trusted_ms = trusted_until_us.unwrap_or(u64::MAX).saturating_sub(event.at_us) / 1000;
                let until_ms = self.current.time_ms.saturating_add_unsigned(trusted_ms);
                self.store_reader.note_grant(&mut self.current, name, nodes, until_ms);
                self.seen_replies.remove(name);
                self.current
                    .kept_messages
                    .retain(|(keep_reason, message)| message.replica != name || *keep_reason != KeepReason::Decisive);
                self.update_last_frame_if_about(name);
            }
            kind if is_too_late_to_start(kind, attempt) && !has_found_mark => {
                self.begin_frame(FrameChange::GivesUp, Some(name), None)
            }
            Kind::GateReached { gate: Gate::Check, .. } => self.begin_frame(FrameChange::WorkDone, Some(name), None),
            Kind::GateReached { gate: Gate::Effect, .. } => self.show_last_check(name),
            Kind::EffectSent { epoch, .. } => self.handle_payment_sent(name, *epoch),
            Kind::EffectAnswered { answer, .. } => {
                self.in_flight.answer(&(name.to_owned(), None));
                match answer {
                    EffectAnswer::Unknown => {
                        self.begin_frame(FrameChange::TimedOut(MessageVerb::Pay), Some(name), None)
                    }
                    _ => self.update_last_frame_if_about(name),
                }
            }
            Kind::Left { .. } if is_unanswered => self.begin_frame(FrameChange::GivesUp, Some(name), None),
            Kind::FoundDone { .. } => self.begin_frame(FrameChange::FindsDone, Some(name), None),
            Kind::MarkedDone { .. } => {
                let marks = &mut self.current.store.done_marks;
                let newly_marked_tick = tick.filter(|tick| marks.iter().all(|(marked, _)| marked != tick));
                marks.extend(newly_marked_tick.map(|tick| (tick, name.to_owned())));
                self.begin_frame(FrameChange::MarksDone, Some(name), None);
            }
            Kind::Finished { why: LoggedWhy::Known(Why::Missed), .. } => {
                self.begin_or_merge_frame(FrameChange::Misses, name, None)
            }
            Kind::Finished { .. } => match self.last().change {
                FrameChange::Replied(MessageVerb::Release | MessageVerb::Complete, _) if self.last().who == [name] => {
                    self.update_last_frame()
                }
                _ => self.begin_frame(FrameChange::Ends, Some(name), None),
            },
            kind => self.handle_command_event(name, kind),
        }
    }

    fn handle_command_event(&mut self, name: &str, kind: &Kind) {
        match kind {
            Kind::Sent { command, .. } => self.handle_command_sent(name, command),
            Kind::Answered { command, reply, .. } => self.handle_command_answered(name, *command, reply),
            _ => {}
        }
    }

    /// Moves a replica through the lock's outline, also in the last frame if that shows the cause.
    fn handle_machine_transition(&mut self, name: &str, machine_state: &str) {
        let Some(outline) = self.film.config.outline() else { return };
        let store = self.film.config.store;
        let Some(outline_state) = outline.follow(self.replica(name), machine_state, store) else { return };
        let shows_cause = match self.last().change {
            FrameChange::Replied(..) | FrameChange::TimedOut(_) => {
                ![SENT, GAVE_UP, outline.first()].contains(&outline_state)
            }
            FrameChange::Sent(MessageVerb::Pay) => outline_state == SENT,
            FrameChange::GivesUp | FrameChange::Ends => true,
            _ => false,
        };
        if shows_cause && self.last().who == [name] && self.is_same_move() {
            self.update_replica_in_last_frame(name);
        }
    }

    /// In a fleet, the replicas that only skip share their frames. A frame for each of their commands would copy the
    /// whole fleet, only to be joined with the others in the end.
    fn handle_skipped_attempt(&mut self, name: &str, kind: &Kind) {
        let is_new = match kind {
            Kind::Task { to: TaskState::Due, .. } if !self.replica(name).is_retry => {
                return self.begin_or_merge_frame(FrameChange::Due, name, None);
            }
            Kind::Answered { name: command, .. } => command.known().and_then(MessageVerb::of).is_some(),
            kind => matches!(kind, Kind::Finished { .. }),
        };
        let is_last_frame_shared = self.last().change == FrameChange::FleetMove
            && !self.merge_boundaries.contains_key(&self.film.frames.len());
        if is_new {
            self.in_flight.forget(name);
            match self.film.frames.last_mut().filter(|_| is_last_frame_shared) {
                Some(last) => last.who.push(name.to_owned()),
                None => self.begin_frame(FrameChange::FleetMove, Some(name), None),
            }
        }
        if is_last_frame_shared {
            self.update_replica_in_last_frame(name);
        }
    }

    /// Brings one replica and the counts of the last frame up to date.
    fn update_replica_in_last_frame(&mut self, name: &str) {
        let [_, .., last] = self.film.frames.as_mut_slice() else { return };
        if let Some(index) = last.replicas.iter().position(|replica| replica.name == name) {
            last.replicas[index].clone_from(&self.current.replicas[index]);
        }
        last.tallies.clone_from(&self.current.tallies);
    }

    /// Whether the last frame belongs to the move that is going on. Each move by hand gets a frame of its own.
    pub(super) fn is_same_move(&self) -> bool {
        self.last().seq > self.step_start_seq || (self.is_last_frame_recent() && self.step_scope == StepScope::Other)
    }

    pub(super) fn has_just_got_reply(&self, name: &str) -> bool {
        matches!(self.last().change, FrameChange::Replied(..) | FrameChange::TimedOut(_)) && self.last().who == [name]
    }

    /// Updates the last frame if it shows a reply to this replica, or the end of its attempt.
    fn update_last_frame_if_about(&mut self, name: &str) {
        if self.has_just_got_reply(name) || self.last().shows(FrameChange::Ends, name) {
            self.update_last_frame();
        }
    }

    /// Shows the last check before the payment. A claim's check is a command, which has had its own frames.
    fn show_last_check(&mut self, name: &str) {
        self.replica(name).checked_ms = Some(self.current.time_ms);
        let config = self.film.config.of_replica(name);
        if config.has_line(Anchor::Check) && config.store != StoreKind::Claim {
            self.begin_frame(FrameChange::Checked, Some(name), None);
        }
    }
}
