//! The captions of calls to a user's lock, and of the commands that they send.

use domain::event::CommandName;

use super::CaptionContext;
use crate::MessageAnswer;

impl CaptionContext<'_> {
    pub(super) fn call_result_caption(&self, call: CommandName, answer: MessageAnswer) -> String {
        let name = self.name;
        let other = self.frame.replicas.iter().find(|other| other.has_grant && other.name != name && other.is_alive());
        let (lock, other) = match &self.replica.journal.other_lock {
            Some(lock) => (format!("the other lock “{lock}”"), None),
            None => ("the lock".to_owned(), other),
        };
        match (call, answer, other) {
            (_, MessageAnswer::Error, _) => format!("{name}’s {call}() fails."),
            (CommandName::Acquire, MessageAnswer::Yes, Some(other)) => {
                format!("{name} is told that it has the lock, which {} has not released yet.", other.name)
            }
            (CommandName::Acquire, MessageAnswer::Yes, None) => format!("{name} is told that it has {lock}."),
            (CommandName::Acquire, MessageAnswer::No, _) => format!("{name} is told that it cannot have {lock}."),
            (CommandName::Renew, MessageAnswer::Yes, _) => format!("{name} is told that it still has {lock}."),
            (_, MessageAnswer::Yes, _) => format!("{name}’s {call}() returns without an error."),
            (_, MessageAnswer::No, _) => format!("{name} is told that it no longer holds {lock}."),
        }
    }

    pub(super) fn traffic_caption(&self) -> String {
        let CaptionContext { name, store, frame, .. } = self;
        let Some(message) = frame.messages.iter().find(|message| message.replica == *name) else {
            return format!("{name} talks to {store}.");
        };
        let word = message.command.split_whitespace().next().unwrap_or("command");
        match (&message.reply, self.other_holder(), &frame.store.deleted) {
            (None, ..) => format!("{name}’s {word} gets stuck in the network."),
            (Some(_), ..) if message.is_stuck => format!("{name}’s {word} has arrived, but the reply gets stuck."),
            (_, Some(other_holder), Some(_)) => {
                format!("{store} runs {name}’s {word}, and {other_holder}’s lock is gone.")
            }
            (Some(reply), ..) => format!("{store} answers {name}’s {word} with “{reply}”."),
        }
    }
}
