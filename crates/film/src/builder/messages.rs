//! Makes frames from commands and payments, and from what the stores and the bank answer.

use domain::event::{CommandName, EffectAnswer, Event, Kind, Reply, StoreCommand};
use domain::guard::Guard;
use domain::ids::{CommandId, Endpoint};
use domain::strategy::own::protocol;
use domain::strategy::your_lock::Script;

use super::FilmBuilder;
use crate::LearnerScriptCall;
use crate::replicas::bank_reply;
use crate::{
    AMOUNT, BankRefusal, FrameChange, KeepReason, MessageAnswer, MessageVerb, PaymentSnapshot, StoreKind, WireMessage,
    WorkloadKind, euros, short_text,
};

const RENEW: MessageVerb = MessageVerb::Auxiliary(CommandName::Renew);

impl FilmBuilder {
    /// Puts a command on its wire, and gives it a frame unless it is a repeat or an auxiliary command that passes.
    pub(super) fn handle_command_sent(&mut self, name: &str, command: &StoreCommand) {
        let Some(verb) = command.name.known().and_then(MessageVerb::of) else { return };
        let mut text = short_text::command(command.name.known(), &command.text, &command.params, self.short_commands);
        let mut statement = short_text::statement(&command.text, &command.params);
        if self.has_scripts
            && let Some(script) = command.name.known().and_then(Script::of)
        {
            text = short_text::script_call(&command.params);
            statement.clone_from(&command.text);
            self.replica(name).script = Some(LearnerScriptCall {
                name: script.placeholder().to_owned(),
                text: command.text.clone(),
                reply: None,
            });
        }
        // A quorum lock repeats its release on the nodes that have not answered.
        let is_repeat = self.has_seen_reply(name, |seen_verb, reply| {
            seen_verb == verb && (reply.to == command.to || verb == MessageVerb::Release)
        });
        let was_stuck = self.in_flight.is_stuck(name, command.to);
        let key = (name.to_owned(), Some(command.command));
        let message = WireMessage { statement, ..WireMessage::request(name, command.to, text) };
        let in_transit = self.in_flight.send(key, verb, message, &self.current.faults);
        let is_shown = match verb {
            MessageVerb::Auxiliary(_) => in_transit.is_none() && !was_stuck,
            _ => !is_repeat,
        };
        if is_shown {
            self.begin_or_merge_frame(FrameChange::Sent(verb), name, in_transit);
        }
    }

    pub(super) fn handle_command_answered(&mut self, name: &str, id: CommandId, reply: &Reply) {
        if matches!(reply, Reply::Adapter { line, .. } if protocol::Loss::parse(line).is_some()) {
            return self.begin_frame(FrameChange::ReportsLoss, Some(name), None);
        }
        let Some((verb, command)) = self.in_flight.answer(&(name.to_owned(), Some(id))) else { return };
        let (text, answer) = short_text::reply_to(verb, &command.command, reply).unzip();
        // The replica may notice the loss before the link reports it.
        if answer.is_none() && self.will_lose_reply(name, command.to) && !self.in_flight.is_stuck(name, command.to) {
            self.lose_reply_to(command.clone());
        }
        if let Some(script) = &mut self.replica(name).script {
            script.reply.clone_from(&text);
        }
        // A quorum lock also releases and renews on nodes that are down.
        let is_unanswered = matches!(answer, None | Some(MessageAnswer::Error));
        if matches!(verb, MessageVerb::Release | RENEW) && is_unanswered && !self.current.store.nodes.is_empty() {
            return;
        }
        let message = WireMessage { reply: text, ..command };
        if let Some(answer) = answer {
            self.keep_if_decisive(verb, answer, &message);
        }
        if verb == MessageVerb::Release && answer == Some(MessageAnswer::Yes) {
            self.note_release(name);
        }
        if verb == RENEW && answer == Some(MessageAnswer::Yes) && self.replica(name).is_running {
            return self.show_renewal(name, message);
        }
        // A night gives a waiting replica only a few tries, and a wrong script may change the key in any of them.
        if !self.has_scripts
            && self.has_seen_reply(name, |seen_verb, reply| {
                seen_verb == verb && reply.to == message.to && reply.reply == message.reply
            })
        {
            return;
        }
        self.seen_replies.entry(name.to_owned()).or_default().push((verb, message.clone()));
        match answer {
            None => self.begin_or_merge_frame(FrameChange::TimedOut(verb), name, None),
            // A claim's first look may only insert the row. The look that follows counts as its repeat.
            Some(MessageAnswer::No) if verb == MessageVerb::Look && self.film.config.store == StoreKind::Claim => {}
            Some(answer) => self.begin_or_merge_frame(FrameChange::Replied(verb, answer), name, Some(message)),
        }
    }

    /// Shows a successful renewal. Renewals with nothing between them share a frame, which shows the latest.
    fn show_renewal(&mut self, name: &str, message: WireMessage) {
        let change = FrameChange::Replied(RENEW, MessageAnswer::Yes);
        self.current.store.was_renewed = true;
        let is_next_round = self.last().messages.iter().any(|shown| shown.to == message.to);
        if self.last().shows(change, name) && is_next_round {
            self.film.frames.pop();
        }
        self.begin_or_merge_frame(change, name, Some(message));
    }

    fn has_seen_reply(&self, name: &str, is_match: impl Fn(MessageVerb, &WireMessage) -> bool) -> bool {
        self.seen_replies.get(name).is_some_and(|replies| replies.iter().any(|(verb, reply)| is_match(*verb, reply)))
    }

    pub(super) fn handle_payment_sent(&mut self, name: &str, fencing_token: Option<u64>) {
        let tick = self.replica(name).tick.unwrap_or_default();
        let config = &self.film.config;
        let amount = euros(AMOUNT);
        let command = match fencing_token {
            _ if config.workload == WorkloadKind::Application => "pay".to_owned(),
            Some(token) if config.is_fenced() => format!("pay {amount}\nfencing token {token}"),
            _ if config.guards.contains(&Guard::UniqueSlot) => {
                format!("pay {amount}\nidempotency key {}", self.current.tick_name(tick))
            }
            _ => format!("pay {amount}"),
        };
        let message = WireMessage::request(name, Endpoint::Bank, command);
        let in_transit = self.in_flight.send((name.to_owned(), None), MessageVerb::Pay, message, &self.current.faults);
        self.begin_frame(FrameChange::Sent(MessageVerb::Pay), Some(name), in_transit);
    }

    pub(super) fn handle_bank_decision(&mut self, event: &Event) {
        let Kind::EffectSettled { attempt, lock, slot, epoch, answer, nth } = &event.kind else { return };
        let nth = match answer {
            EffectAnswer::Accepted => Ok(*nth),
            EffectAnswer::Rejected(Guard::UniqueSlot) => Err(BankRefusal::Repeat),
            EffectAnswer::Rejected(Guard::MaxSeen) => Err(BankRefusal::OlderToken),
            EffectAnswer::Rejected(Guard::CurrentEpoch) => Err(BankRefusal::NotCurrent),
            EffectAnswer::GuardUnreachable(_) => Err(BankRefusal::CannotCheck),
            EffectAnswer::Unknown => return,
        };
        let highest = self.highest_tokens.entry(lock.clone()).or_default();
        *highest = epoch.filter(|_| nth.is_ok()).max(*highest);
        self.current.bank.highest_token = *highest;
        let Some(tick) = self.tick_of(slot) else { return };
        let name = &attempt.replica;
        let time_ms = self.current.time_ms;
        self.current.bank.payments.push(PaymentSnapshot {
            seq: event.seq,
            time_ms,
            replica: name.clone(),
            tick,
            fencing_token: *epoch,
            nth,
        });
        self.note_payment(name, answer);
        let reply = bank_reply(answer);
        if self.in_flight.hold_reply_if_blocked(&(name.clone(), None), reply, &self.current.faults).is_some() {
            return self.begin_frame(FrameChange::ReplyStuck(MessageVerb::Pay), Some(name), None);
        }
        let message =
            WireMessage { reply: Some(reply.to_owned()), ..WireMessage::request(name, Endpoint::Bank, String::new()) };
        let is_lost = self.will_lose_reply(name, Endpoint::Bank) || self.in_flight.is_lost(&(name.clone(), None));
        if is_lost {
            self.in_flight.lose_reply(name, Endpoint::Bank);
            self.keep_message(KeepReason::Lost, message.clone());
        }
        let message = (self.replica(name).is_alive() && !is_lost).then_some(message);
        let answer =
            if matches!(nth, Ok(_) | Err(BankRefusal::Repeat)) { MessageAnswer::Yes } else { MessageAnswer::No };
        self.begin_frame(FrameChange::Replied(MessageVerb::Pay, answer), Some(name), message);
    }
}
