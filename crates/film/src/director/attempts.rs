//! Makes frames from the attempts of the lab's own replicas. A card shows one attempt at a time.

use domain::action::Direction;
use domain::event::{CommandName, EffectAnswer, Event, Kind, LoggedWhy, Param, StoreCommand, Why};
use domain::ids::{AttemptId, Endpoint, Gate};
use domain::machine::{LockState, Outcome, TaskState};
use domain::strategy::{Anchor, WAITING};

use super::{FilmBuilder, StepScope};
use crate::excerpt::attempt_of;
use crate::message::UNREAD;
use crate::outline::{GAVE_UP, SENT};
use crate::replicas::{is_ignored_repeat, is_retry, is_too_late_to_start};
use crate::{AuditRow, FrameChange, Health, KeepReason, LockWait, MessageVerb, StoreKind, pills};

impl FilmBuilder {
    pub(super) fn follow_attempt(&mut self, event: &Event) {
        let Some(id) = attempt_of(&event.kind) else {
            // A leader election and a queue's heartbeat go on between the ticks.
            return event.replica().into_iter().for_each(|name| self.follow_command(name, &event.kind));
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
                let is_ignored_repeat = self.attempts.get(id).is_some_and(is_ignored_repeat);
                let is_lost = self.shown.get(name) == Some(id) && self.replica(name).was_too_late_to_start();
                let outcome = match outcome {
                    _ if is_ignored_repeat => Outcome::Executed,
                    Outcome::Skipped if is_lost => Outcome::Lost,
                    _ => *outcome,
                };
                self.now.audit.push(AuditRow { replica: name.clone(), tick, outcome, is_ignored_repeat });
                self.complete_if_about(name);
            }
            Kind::LinkPassed { command: Some(command), direction: Direction::Request, .. } => {
                if let Some(verb) = self.wires.holds_reply(&(name.clone(), Some(*command)), UNREAD, &self.now.faults) {
                    self.join_frame(FrameChange::ReplyStuck(verb), name, None);
                }
            }
            Kind::LinkPassed { .. } => {}
            _ if self.take_card(id) => self.follow_card(id, event),
            Kind::Finished { outcome: Outcome::Skipped, why, .. } => {
                let change =
                    if *why == LoggedWhy::Known(Why::Missed) { FrameChange::Misses } else { FrameChange::StillBusy };
                self.join_frame(change, name, None);
            }
            _ => {}
        }
    }

    /// The only time in that statement is the tick's, so it gets the name that the tick has on the stage.
    fn note_audit_statement(&mut self, id: &AttemptId, command: &StoreCommand) {
        let Some(tick) = self.tick_of_attempt(id) else { return };
        let name = |param: &Param| match param {
            Param::Time(_) => Param::Text(self.now.tick_name(tick)),
            other => other.clone(),
        };
        let params: Vec<Param> = command.params.iter().map(name).collect();
        self.film.audit_statements.insert(id.replica.clone(), pills::statement(&command.text, &params));
    }

    /// Whether the replica's card shows this attempt. It moves on to a new attempt once its own has finished.
    fn take_card(&mut self, id: &AttemptId) -> bool {
        let is_open = |id: &AttemptId| self.attempts.get(id).is_some_and(|attempt| attempt.finished.is_none());
        match self.shown.get(&id.replica) {
            Some(shown) if shown == id => return true,
            Some(shown) if is_open(shown) && shown.incarnation >= id.incarnation => return false,
            _ => {}
        }
        let Some(tick) = self.tick_of_attempt(id).filter(|_| is_open(id)) else { return false };
        let is_retry = self.is_retry(id);
        self.replica(&id.replica).begin(tick, is_retry);
        if is_retry && self.has_scripts && !self.film.scenery.rules.retries {
            self.replica(&id.replica).fire_again();
        }
        self.now.tallies[tick].retries += u32::from(is_retry);
        self.shown.insert(id.replica.clone(), id.clone());
        self.heard.remove(&id.replica);
        self.now
            .kept
            .retain(|(fate, message)| message.replica != id.replica || (is_retry && *fate != KeepReason::Decisive));
        true
    }

    pub(super) fn is_retry(&self, id: &AttemptId) -> bool {
        let is_struck = |other: &AttemptId| {
            self.now.replica(&other.replica).is_some_and(|replica| replica.health != Health::Up)
                || self.processes.of_attempt(other).is_some_and(|process| process.gone.is_some())
        };
        let has_expired = self.now.store.state() == LockState::Expired;
        is_retry(id, &self.attempts, &is_struck, has_expired, self.film.scenery.is_on_timers)
    }

    fn follow_card(&mut self, id: &AttemptId, event: &Event) {
        let name = id.replica.as_str();
        match &event.kind {
            Kind::Strategy { to, .. } if to == WAITING && self.film.scenery.of_replica(name).wait_ms > 0 => {
                self.replica(name).keep_waiting();
                self.complete_if_about(name);
                return self.follow_machine(name, to);
            }
            Kind::Strategy { to, .. } => return self.follow_machine(name, to),
            // An attempt can end before its machine has moved, for example if its tick is too old.
            Kind::Finished { .. } => self.follow_machine(name, "idle"),
            _ => {}
        }
        let tick = self.tick_of_attempt(id);
        let Some(attempt) = self.attempts.get(id) else { return };
        let Some(replica) = self.now.replicas.iter_mut().find(|replica| replica.name == name) else { return };
        // A quorum lock may hear from its last nodes after the attempt has ended.
        if replica.state().is_final() && matches!(event.kind, Kind::Sent { .. } | Kind::Answered { .. }) {
            return self.wires.forget(name);
        }
        replica.tick = tick;
        replica.apply(&event.kind, attempt, self.film.scenery.of_replica(name), self.short_commands);
        let has_found_mark = replica.has_found_mark;
        // After a wait, or with a done mark, it matters why the job starts.
        let has_own_start = replica.wait != LockWait::None || replica.note(Anchor::ReadMark).is_some();
        if self.extras.contains(id) && self.stride != StepScope::Single {
            return self.follow_extra(name, &event.kind);
        }
        // The bank's answer has had its frame, even if the replica leaves a moment before it reads that answer.
        let has_arrived = attempt.effect_sent_us.is_some()
            && self.now.bank.payments.iter().any(|one| one.replica == name && Some(one.tick) == tick);
        let is_unanswered =
            attempt.effect_answer.is_none() && (self.wires.is_stuck(name, Endpoint::Bank) || !has_arrived);
        match &event.kind {
            Kind::Task { to: TaskState::Due, .. } => self.join_frame(FrameChange::Due, name, None),
            Kind::Task { to: TaskState::Running, .. }
                if !has_own_start && self.has_just_heard(name) && self.is_same_move() =>
            {
                self.complete()
            }
            Kind::Task { to: TaskState::Running, .. } => self.join_frame(FrameChange::Starts, name, None),
            Kind::Granted { nodes, trusted_until_us, .. } => {
                let trusted_ms = trusted_until_us.unwrap_or(u64::MAX).saturating_sub(event.at_us) / 1000;
                let until_ms = self.now.time_ms.saturating_add_unsigned(trusted_ms);
                self.reader.note_grant(&mut self.now, name, nodes, until_ms);
                self.heard.remove(name);
                self.now.kept.retain(|(fate, message)| message.replica != name || *fate != KeepReason::Decisive);
                self.complete_if_about(name);
            }
            kind if is_too_late_to_start(kind, attempt) && !has_found_mark => {
                self.begin_frame(FrameChange::GivesUp, Some(name), None)
            }
            Kind::GateReached { gate: Gate::Check, .. } => self.begin_frame(FrameChange::HasWorked, Some(name), None),
            Kind::GateReached { gate: Gate::Effect, .. } => self.check(name),
            Kind::EffectSent { epoch, .. } => self.pay(name, *epoch),
            Kind::EffectAnswered { answer, .. } => {
                self.wires.answer(&(name.to_owned(), None));
                match answer {
                    EffectAnswer::Unknown => {
                        self.begin_frame(FrameChange::TimedOut(MessageVerb::Pay), Some(name), None)
                    }
                    _ => self.complete_if_about(name),
                }
            }
            Kind::Left { .. } if is_unanswered => self.begin_frame(FrameChange::GivesUp, Some(name), None),
            Kind::FoundDone { .. } => self.begin_frame(FrameChange::FindsDone, Some(name), None),
            Kind::MarkedDone { .. } => {
                let marks = &mut self.now.store.done_marks;
                let new = tick.filter(|tick| marks.iter().all(|(marked, _)| marked != tick));
                marks.extend(new.map(|tick| (tick, name.to_owned())));
                self.begin_frame(FrameChange::MarksDone, Some(name), None);
            }
            Kind::Finished { why: LoggedWhy::Known(Why::Missed), .. } => {
                self.join_frame(FrameChange::Misses, name, None)
            }
            Kind::Finished { .. } => match self.last().change {
                FrameChange::Replied(MessageVerb::Release | MessageVerb::Complete, _) if self.last().who == [name] => {
                    self.complete()
                }
                _ => self.begin_frame(FrameChange::Ends, Some(name), None),
            },
            kind => self.follow_command(name, kind),
        }
    }

    fn follow_command(&mut self, name: &str, kind: &Kind) {
        match kind {
            Kind::Sent { command, .. } => self.send(name, command),
            Kind::Answered { command, reply, .. } => self.answer(name, *command, reply),
            _ => {}
        }
    }

    /// Moves a replica through the lock's outline, also in the last frame if that shows the cause.
    fn follow_machine(&mut self, name: &str, real: &str) {
        let Some(outline) = self.film.scenery.outline() else { return };
        let store = self.film.scenery.store;
        let Some(state) = outline.follow(self.replica(name), real, store) else { return };
        let shows_cause = match self.last().change {
            FrameChange::Replied(..) | FrameChange::TimedOut(_) => ![SENT, GAVE_UP, outline.first()].contains(&state),
            FrameChange::Sent(MessageVerb::Pay) => state == SENT,
            FrameChange::GivesUp | FrameChange::Ends => true,
            _ => false,
        };
        if shows_cause && self.last().who == [name] && self.is_same_move() {
            self.complete_replica(name);
        }
    }

    /// In a fleet, the replicas that only skip share their frames. A frame for each of their commands would copy the
    /// whole fleet, only to be joined with the others in the end.
    fn follow_extra(&mut self, name: &str, kind: &Kind) {
        let is_news = match kind {
            Kind::Task { to: TaskState::Due, .. } if !self.replica(name).is_retry => {
                return self.join_frame(FrameChange::Due, name, None);
            }
            Kind::Answered { name: command, .. } => command.known().and_then(MessageVerb::of).is_some(),
            kind => matches!(kind, Kind::Finished { .. }),
        };
        let is_shared =
            self.last().change == FrameChange::Together && !self.breaks.contains_key(&self.film.frames.len());
        if is_news {
            self.wires.forget(name);
            match self.film.frames.last_mut().filter(|_| is_shared) {
                Some(last) => last.who.push(name.to_owned()),
                None => self.begin_frame(FrameChange::Together, Some(name), None),
            }
        }
        if is_shared {
            self.complete_replica(name);
        }
    }

    /// Brings one replica and the counts of the last frame up to date.
    fn complete_replica(&mut self, name: &str) {
        let [_, .., last] = self.film.frames.as_mut_slice() else { return };
        if let Some(index) = last.replicas.iter().position(|replica| replica.name == name) {
            last.replicas[index].clone_from(&self.now.replicas[index]);
        }
        last.tallies.clone_from(&self.now.tallies);
    }

    /// Whether the last frame belongs to the move that is going on. Each move by hand gets a frame of its own.
    pub(super) fn is_same_move(&self) -> bool {
        self.last().seq > self.step_seq || (self.is_last_recent() && self.stride == StepScope::Other)
    }

    pub(super) fn has_just_heard(&self, name: &str) -> bool {
        matches!(self.last().change, FrameChange::Replied(..) | FrameChange::TimedOut(_)) && self.last().who == [name]
    }

    /// Completes the last frame if it shows a reply to this replica, or the end of its attempt.
    fn complete_if_about(&mut self, name: &str) {
        if self.has_just_heard(name) || self.last().shows(FrameChange::Ends, name) {
            self.complete();
        }
    }

    /// Shows the last check before the payment. A claim's check is a command, which has had its own frames.
    fn check(&mut self, name: &str) {
        self.replica(name).checked_ms = Some(self.now.time_ms);
        let scenery = self.film.scenery.of_replica(name);
        if scenery.has_line(Anchor::Check) && scenery.store != StoreKind::Claim {
            self.begin_frame(FrameChange::Checked, Some(name), None);
        }
    }
}
