//! Follows the commands that are on their way, and the link faults that hold messages back.

use std::collections::BTreeMap;

use domain::action::Direction;
use domain::event::Fault;
use domain::ids::{CommandId, Endpoint};

use crate::{MessageVerb, WireMessage};

/// Identifies a command by its sender. A payment has no number.
pub(crate) type CommandKey = (String, Option<CommandId>);

#[derive(Debug, Default)]
pub(crate) struct InFlightMessages {
    unanswered: BTreeMap<CommandKey, (MessageVerb, WireMessage)>,
    /// At most one message for each link. A message stays here after its sender has given up.
    stuck: Vec<WireMessage>,
    /// The unanswered commands whose reply a link has thrown away.
    lost_replies: Vec<CommandKey>,
}

impl InFlightMessages {
    /// Returns the message that a link had held back, unless one of the remaining `faults` still does.
    pub fn release_stuck(&mut self, replica: &str, endpoint: Endpoint, faults: &[Fault]) -> Option<WireMessage> {
        let is_unblocked = |message: &WireMessage| message.is_on(replica, endpoint) && !is_blocked(message, faults);
        let index = self.stuck.iter().position(is_unblocked)?;
        Some(WireMessage { is_stuck: false, ..self.stuck.remove(index) })
    }

    /// Returns the message if it travels, and `None` if it gets stuck.
    pub fn send(
        &mut self,
        key: CommandKey,
        verb: MessageVerb,
        message: WireMessage,
        faults: &[Fault],
    ) -> Option<WireMessage> {
        let message = WireMessage { verb: Some(verb), ..message };
        self.lost_replies.retain(|lost| *lost != key);
        self.unanswered.insert(key, (verb, message.clone()));
        self.pass_or_hold(message, faults)
    }

    /// Holds back the reply to a command if a fault blocks its link. Returns the command's verb in that case.
    pub fn hold_reply_if_blocked(&mut self, key: &CommandKey, reply: &str, faults: &[Fault]) -> Option<MessageVerb> {
        let (verb, message) = self.unanswered.get(key)?.clone();
        self.pass_or_hold(WireMessage { reply: Some(reply.to_owned()), ..message }, faults).is_none().then_some(verb)
    }

    /// Returns the command that a reply or a timeout belongs to.
    pub fn answer(&mut self, key: &CommandKey) -> Option<(MessageVerb, WireMessage)> {
        self.unanswered.remove(key)
    }

    /// Returns the command that waits for a reply on this link, unless that reply is already known to be lost.
    pub fn lose_reply(&mut self, replica: &str, to: Endpoint) -> Option<WireMessage> {
        let (key, (_, message)) = self.unanswered.iter().rfind(|(_, (_, message))| message.is_on(replica, to))?;
        if self.is_lost(key) || self.is_stuck(replica, to) {
            return None;
        }
        self.lost_replies.push(key.clone());
        Some(message.clone())
    }

    pub fn is_lost(&self, key: &CommandKey) -> bool {
        self.lost_replies.contains(key)
    }

    /// Whether the sender of a message still waits for its reply.
    pub fn is_awaited(&self, message: &WireMessage) -> bool {
        self.unanswered.values().any(|(_, command)| command.is_on(&message.replica, message.to))
    }

    pub fn forget(&mut self, replica: &str) {
        self.unanswered.retain(|(sender, _), _| sender != replica);
    }

    /// Whether a store is about to answer a command.
    pub fn is_reply_due(&self) -> bool {
        let is_stuck = |message: &WireMessage| self.is_stuck(&message.replica, message.to);
        self.unanswered
            .iter()
            .any(|(key, (_, message))| message.to != Endpoint::Bank && !self.is_lost(key) && !is_stuck(message))
    }

    pub fn stuck(&self) -> &[WireMessage] {
        &self.stuck
    }

    pub fn is_stuck(&self, replica: &str, to: Endpoint) -> bool {
        self.stuck.iter().any(|stuck| stuck.is_on(replica, to))
    }

    pub fn add_stuck(&mut self, message: WireMessage) {
        self.stuck.retain(|stuck| !stuck.is_on(&message.replica, message.to));
        self.stuck.push(WireMessage { is_stuck: true, ..message });
    }

    fn pass_or_hold(&mut self, message: WireMessage, faults: &[Fault]) -> Option<WireMessage> {
        if !is_blocked(&message, faults) {
            return Some(message);
        }
        self.add_stuck(message);
        None
    }
}

/// The two ends of the link that a fault is on.
pub fn link_of(fault: &Fault) -> Option<(&str, Endpoint)> {
    match fault {
        Fault::Cut { replica, endpoint }
        | Fault::Delay { replica, endpoint, .. }
        | Fault::Hold { replica, endpoint, .. }
        | Fault::ErrorReply { replica, endpoint, .. }
        | Fault::LoseReply { replica, endpoint } => Some((replica, *endpoint)),
        Fault::Pause { .. }
        | Fault::Kill { .. }
        | Fault::Restart { .. }
        | Fault::Clock { .. }
        | Fault::NodeClock { .. }
        | Fault::Failover { .. }
        | Fault::Terminate { .. } => None,
    }
}

/// Whether one of the `faults` stops messages in this direction on the link between a replica and an endpoint.
pub(crate) fn blocks(faults: &[Fault], replica: &str, to: Endpoint, travel_direction: Direction) -> bool {
    let mut on_link = faults.iter().filter(|fault| link_of(fault) == Some((replica, to)));
    on_link.any(|fault| {
        matches!(fault, Fault::Cut { .. })
            || matches!(fault, Fault::Hold { direction, .. } if *direction == travel_direction)
    })
}

fn is_blocked(message: &WireMessage, faults: &[Fault]) -> bool {
    let travel_direction = if message.reply.is_some() { Direction::Reply } else { Direction::Request };
    blocks(faults, &message.replica, message.to, travel_direction)
}
