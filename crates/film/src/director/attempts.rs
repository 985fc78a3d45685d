//! Makes frames from what replicas do, and from what stores and the bank answer.

use locks::action::Direction;
use locks::event::{EffectAnswer, Event, Kind, Reply, StoreCommand};
use locks::guard::Guard;
use locks::ids::{AttemptId, CommandId, Endpoint, Gate, Slot};
use locks::machine::TaskState;
use locks::strategy::Anchor;

use super::Director;
use crate::replicas::bank_reply;
use crate::{AMOUNT, Answer, AuditRow, Change, Health, Message, Payment, StoreKind, Verb, euros, pills};

impl Director {
    pub(super) fn follow_attempt(&mut self, event: &Event) {
        match &event.kind {
            Kind::SlotDue { attempt, slot, .. } => self.begin_attempt(attempt, slot),
            Kind::EffectSettled { attempt, slot, epoch, answer, nth, .. } => {
                self.settle(&attempt.replica, slot, *epoch, answer, *nth);
            }
            Kind::Audited { attempt, slot, outcome, .. } => {
                let Some(tick) = self.tick_of(slot) else { return };
                self.now.audit.push(AuditRow { replica: attempt.replica.clone(), tick, outcome: *outcome });
                self.complete_if_about(&attempt.replica);
            }
            Kind::LinkPassed { attempt: Some(attempt), command: Some(id), direction: Direction::Request, .. } => {
                // The log does not say what a reply contains until the replica has read it.
                if let Some(verb) = self.wires.holds_reply(&(attempt.replica.clone(), Some(*id)), "reply") {
                    self.join_frame(Change::ReplyStuck(verb), &attempt.replica, None);
                }
            }
            kind => {
                let is_shown = |attempt: &&AttemptId| self.attempts.get(&attempt.replica) == Some(attempt);
                if let Some(attempt) = kind.attempt().filter(is_shown) {
                    self.follow_replica(&attempt.replica, event);
                }
            }
        }
    }

    /// A card shows one attempt. If a tick fires while the previous attempt goes on, the card stays with that one.
    fn begin_attempt(&mut self, attempt: &AttemptId, slot: &Slot) {
        let Some(tick) = self.tick_of(slot) else { return };
        let replica = self.replica(&attempt.replica);
        if replica.tick.is_some() && !replica.state().is_final() {
            return;
        }
        replica.begin(tick);
        self.attempts.insert(attempt.replica.clone(), attempt.clone());
        self.heard.remove(&attempt.replica);
    }

    fn follow_replica(&mut self, name: &str, event: &Event) {
        let Some(replica) = self.now.replicas.iter_mut().find(|replica| replica.name == name) else { return };
        // A quorum lock may hear from its last nodes after the attempt has ended.
        if replica.state().is_final() && matches!(event.kind, Kind::Sent { .. } | Kind::Answered { .. }) {
            return self.wires.forget(name);
        }
        replica.apply(&event.kind, &self.film.scenery, self.short_commands);
        // The bank's answer has had its frame, even if the replica leaves a moment before it reads that answer.
        let is_answer_stuck =
            self.wires.stuck().iter().any(|stuck| stuck.replica == name && stuck.to == Endpoint::Bank);
        let has_arrived =
            self.now.bank.payments.iter().any(|one| one.replica == name && Some(one.tick) == replica.tick);
        let is_unanswered = replica.note(Anchor::Pay).is_none() && (is_answer_stuck || !has_arrived);
        match &event.kind {
            Kind::Task { to: TaskState::Due, .. } => self.join_frame(Change::Due, name, None),
            Kind::Task { to: TaskState::Running, .. } if self.has_just_heard(name) => self.complete(),
            Kind::Task { to: TaskState::Running, .. } => self.join_frame(Change::Starts, name, None),
            Kind::Sent { command, .. } => self.send(name, command),
            Kind::Answered { command, reply, .. } => self.answer(name, *command, reply),
            Kind::Granted { nodes, trusted_until_us, .. } => {
                self.reader.note_grant(&mut self.now, name, nodes, event.at_us, trusted_until_us.unwrap_or(u64::MAX));
                self.heard.remove(name);
                self.complete_if_about(name);
            }
            Kind::GateReached { gate: Gate::Effect, .. } => self.check(name),
            Kind::EffectSent { epoch, .. } => self.pay(name, *epoch),
            Kind::EffectAnswered { answer, .. } => {
                self.wires.answer(&(name.to_owned(), None));
                match answer {
                    EffectAnswer::Unknown => self.begin_frame(Change::TimedOut(Verb::Pay), Some(name), None),
                    _ => self.complete_if_about(name),
                }
            }
            Kind::Left { .. } if is_unanswered => self.begin_frame(Change::GivesUp, Some(name), None),
            Kind::Finished { .. } => match self.last().change {
                Change::Replied(Verb::Release | Verb::Complete, _) if self.last().who == [name] => self.complete(),
                _ => self.begin_frame(Change::Ends, Some(name), None),
            },
            _ => {}
        }
    }

    fn has_just_heard(&self, name: &str) -> bool {
        matches!(self.last().change, Change::Replied(..) | Change::TimedOut(_)) && self.last().who == [name]
    }

    /// Completes the last frame if it shows a reply to this replica, or the end of its attempt.
    fn complete_if_about(&mut self, name: &str) {
        if self.has_just_heard(name) || self.last().shows(Change::Ends, name) {
            self.complete();
        }
    }

    fn send(&mut self, name: &str, command: &StoreCommand) {
        self.reader.note_tokens(name, &command.params);
        let Some(verb) = command.name.known().and_then(Verb::of) else { return };
        let text = pills::command(command.name.known(), &command.text, &command.params, self.short_commands);
        let message = Message { replica: name.to_owned(), to: command.to, command: text, reply: None, is_stuck: false };
        // A quorum lock repeats its release on the nodes that have not answered.
        let is_retry =
            self.has_heard(name, |heard, reply| heard == verb && (reply.to == command.to || verb == Verb::Release));
        let travelling = self.wires.send((name.to_owned(), Some(command.command)), verb, message);
        if !is_retry {
            self.join_frame(Change::Sent(verb), name, travelling);
        }
    }

    fn answer(&mut self, name: &str, id: CommandId, reply: &Reply) {
        let Some((verb, command)) = self.wires.answer(&(name.to_owned(), Some(id))) else { return };
        let Some((text, answer)) = pills::reply(verb, reply) else {
            if verb == Verb::Release && !self.now.store.nodes.is_empty() {
                return;
            }
            return self.join_frame(Change::TimedOut(verb), name, None);
        };
        // A claim's first look may only insert the row. The look that follows counts as its retry, and so gets no frame.
        if verb == Verb::Look && answer == Answer::No && self.film.scenery.store == StoreKind::Claim {
            return self.heard.entry(name.to_owned()).or_default().push((verb, command));
        }
        // A quorum lock also releases on nodes that are down.
        if verb == Verb::Release && answer == Answer::Error && !self.now.store.nodes.is_empty() {
            return;
        }
        let message = Message { reply: Some(text), ..command };
        if self.has_heard(name, |heard, reply| heard == verb && *reply == message) {
            return;
        }
        self.heard.entry(name.to_owned()).or_default().push((verb, message.clone()));
        self.join_frame(Change::Replied(verb, answer), name, Some(message));
    }

    fn has_heard(&self, name: &str, is: impl Fn(Verb, &Message) -> bool) -> bool {
        self.heard.get(name).is_some_and(|heard| heard.iter().any(|(verb, reply)| is(*verb, reply)))
    }

    /// Shows the last check before the payment. A claim's check is a command, which has had its own frames.
    fn check(&mut self, name: &str) {
        if self.film.scenery.has_line(Anchor::Check) && self.film.scenery.store != StoreKind::Claim {
            self.replica(name).marker = Some(Anchor::Check);
            self.begin_frame(Change::Checked, Some(name), None);
            self.replica(name).marker = Some(Anchor::Pay);
        }
    }

    fn pay(&mut self, name: &str, fencing_token: Option<u64>) {
        let tick = self.replica(name).tick.unwrap_or_default();
        let mut command = format!("pay {}", euros(AMOUNT));
        if let Some(token) = fencing_token.filter(|_| self.film.scenery.is_fenced()) {
            command += &format!("\ntoken {token}");
        } else if self.film.scenery.guards.contains(&Guard::UniqueSlot) {
            command += &format!("\nkey {}", self.now.tick_name(tick));
        }
        let message = Message { replica: name.to_owned(), to: Endpoint::Bank, command, reply: None, is_stuck: false };
        let travelling = self.wires.send((name.to_owned(), None), Verb::Pay, message);
        self.begin_frame(Change::Sent(Verb::Pay), Some(name), travelling);
    }

    fn settle(&mut self, name: &str, slot: &Slot, fencing_token: Option<u64>, answer: &EffectAnswer, nth: u32) {
        let Some(tick) = self.tick_of(slot) else { return };
        let nth = match answer {
            EffectAnswer::Rejected(guard) | EffectAnswer::GuardUnreachable(guard) => Err(*guard),
            EffectAnswer::Accepted | EffectAnswer::Unknown => Ok(nth),
        };
        self.now.bank.payments.push(Payment { replica: name.to_owned(), tick, fencing_token, nth });
        let reply = bank_reply(answer);
        if self.wires.holds_reply(&(name.to_owned(), None), reply).is_some() {
            return self.begin_frame(Change::ReplyStuck(Verb::Pay), Some(name), None);
        }
        let is_heard = self.replica(name).health != Health::Crashed;
        let message = is_heard.then(|| Message {
            replica: name.to_owned(),
            to: Endpoint::Bank,
            command: String::new(),
            reply: Some(reply.to_owned()),
            is_stuck: false,
        });
        let answer = if nth.is_ok() { Answer::Yes } else { Answer::No };
        self.begin_frame(Change::Replied(Verb::Pay, answer), Some(name), message);
    }
}
