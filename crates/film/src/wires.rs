//! Follows the commands that are on their way, and the link faults that hold messages back.

use std::collections::BTreeMap;

use locks::action::Direction;
use locks::event::Fault;
use locks::ids::{CommandId, Endpoint};

use crate::{Message, Verb};

/// Identifies a command by its sender. A payment has no number.
pub(crate) type Key = (String, Option<CommandId>);

#[derive(Debug, Default)]
pub(crate) struct Wires {
    /// The faults in force, by number: the replica, the other end of the link, and the direction that is blocked.
    blocks: BTreeMap<u32, (String, Endpoint, Direction)>,
    unanswered: BTreeMap<Key, (Verb, Message)>,
    /// At most one message for each link. A message stays here after its sender has given up.
    stuck: Vec<Message>,
}

impl Wires {
    pub fn begin_fault(&mut self, number: u32, fault: &Fault) {
        let block = match fault {
            Fault::Hold { replica, endpoint, direction } => (replica.clone(), *endpoint, *direction),
            Fault::Cut { replica, endpoint } => (replica.clone(), *endpoint, Direction::Request),
            _ => return,
        };
        self.blocks.insert(number, block);
    }

    /// Returns the request that the link had held back, and now delivers.
    pub fn end_fault(&mut self, number: u32) -> Option<Message> {
        let (replica, endpoint, _) = self.blocks.remove(&number)?;
        let index = self.stuck.iter().position(|message| message.replica == replica && message.to == endpoint)?;
        let message = self.stuck.remove(index);
        message.reply.is_none().then_some(Message { is_stuck: false, ..message })
    }

    /// Returns the message if it travels, and `None` if it gets stuck.
    pub fn send(&mut self, key: Key, verb: Verb, message: Message) -> Option<Message> {
        self.unanswered.insert(key, (verb, message.clone()));
        self.pass(message, Direction::Request)
    }

    /// Holds back the reply to a command if its link says so, and then returns the command's verb.
    pub fn holds_reply(&mut self, key: &Key, reply: &str) -> Option<Verb> {
        let (verb, message) = self.unanswered.get(key)?.clone();
        self.pass(Message { reply: Some(reply.to_owned()), ..message }, Direction::Reply).is_none().then_some(verb)
    }

    /// Returns the command that a reply or a timeout belongs to.
    pub fn answer(&mut self, key: &Key) -> Option<(Verb, Message)> {
        self.unanswered.remove(key)
    }

    pub fn forget(&mut self, replica: &str) {
        self.unanswered.retain(|(sender, _), _| sender != replica);
    }

    /// Whether a store is about to answer a command.
    pub fn is_reply_due(&self) -> bool {
        let is_stuck = |message: &Message| self.stuck.iter().any(|stuck| is_same_link(stuck, message));
        self.unanswered.values().any(|(_, message)| message.to != Endpoint::Bank && !is_stuck(message))
    }

    pub fn stuck(&self) -> &[Message] {
        &self.stuck
    }

    fn pass(&mut self, message: Message, direction: Direction) -> Option<Message> {
        if !self.blocks.values().any(|block| *block == (message.replica.clone(), message.to, direction)) {
            return Some(message);
        }
        self.stuck.retain(|stuck| !is_same_link(stuck, &message));
        self.stuck.push(Message { is_stuck: true, ..message });
        None
    }
}

fn is_same_link(one: &Message, other: &Message) -> bool {
    one.replica == other.replica && one.to == other.to
}
