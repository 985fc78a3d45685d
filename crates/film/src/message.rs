//! A command or a reply on a wire: what it is for, and what has become of it.

use domain::action::NextMove;
use domain::event::CommandName;
use domain::ids::Endpoint;
use domain::strategy::Anchor;
use serde::{Deserialize, Serialize};

/// The log does not say what a reply contains until the replica has read it.
pub(crate) const UNREAD: &str = "reply";

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct WireMessage {
    pub replica: String,
    pub to: Endpoint,
    /// `None` for the traffic of a user's program.
    #[serde(default)]
    pub verb: Option<MessageVerb>,
    /// The gist of the real command, with its values.
    pub command: String,
    /// The whole command, with its values. Only the commands of the lab's own replicas to a store have it.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub statement: String,
    /// `None` while the command is on its way.
    pub reply: Option<String>,
    pub is_stuck: bool,
}

/// Why a message stays on its wire after its trip.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum KeepReason {
    /// The reply explains how the attempt went on. Mostly it has kept the replica out.
    Decisive,
    Lost,
    /// The request arrived after the replica had stopped waiting.
    Late,
}

/// What a message is for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum MessageVerb {
    Look,
    Acquire,
    /// Takes over a claim whose owner has gone silent.
    Rescue,
    /// Writes into the claim that the payment is about to leave.
    MarkSending,
    Pay,
    /// Marks a claim or a queue entry as done.
    Complete,
    Release,
    /// A command that has no line of its own, such as a renewal. It shares one frame with its reply.
    Auxiliary(CommandName),
}

/// Whether a command did what it asked for. For `Look`, `Yes` means that something was found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum MessageAnswer {
    Error,
    No,
    Yes,
}

impl MessageVerb {
    /// The verb of a strategy's command, or `None` if the stage shows it by its result alone.
    pub fn of(command: CommandName) -> Option<MessageVerb> {
        Some(match command {
            CommandName::Look => MessageVerb::Look,
            CommandName::Acquire => MessageVerb::Acquire,
            CommandName::Rescue => MessageVerb::Rescue,
            CommandName::Key => MessageVerb::MarkSending,
            CommandName::Complete => MessageVerb::Complete,
            CommandName::Release => MessageVerb::Release,
            CommandName::Renew
            | CommandName::Mint
            | CommandName::Publish
            | CommandName::Ensure
            | CommandName::Begin
            | CommandName::Rollback
            | CommandName::Expire
            | CommandName::Confirm
            | CommandName::Reap
            | CommandName::Wait => MessageVerb::Auxiliary(command),
            CommandName::Cancel | CommandName::Audit | CommandName::Effect => return None,
        })
    }

    /// What a message is for, in the words of the move that sends it. A replica without a grant releases only just in case.
    pub fn purpose(self, has_grant: bool) -> &'static str {
        let next = match self {
            MessageVerb::Look => NextMove::Send(CommandName::Look),
            MessageVerb::Acquire => NextMove::Send(CommandName::Acquire),
            MessageVerb::Rescue => NextMove::Send(CommandName::Rescue),
            MessageVerb::MarkSending => NextMove::Send(CommandName::Key),
            MessageVerb::Pay => NextMove::Pay,
            MessageVerb::Complete => NextMove::Send(CommandName::Complete),
            MessageVerb::Release if has_grant => NextMove::Release,
            MessageVerb::Release => NextMove::CleanUp,
            MessageVerb::Auxiliary(command) => NextMove::Send(command),
        };
        next.label()
    }

    /// The line that sends the command. `None` if it is sent in the background.
    pub fn anchor(self) -> Option<Anchor> {
        Some(match self {
            MessageVerb::Look => Anchor::Look,
            MessageVerb::Acquire | MessageVerb::Rescue => Anchor::Acquire,
            MessageVerb::MarkSending => Anchor::Check,
            MessageVerb::Pay => Anchor::Pay,
            MessageVerb::Complete | MessageVerb::Release => Anchor::Release,
            MessageVerb::Auxiliary(CommandName::Renew | CommandName::Confirm | CommandName::Reap) => return None,
            MessageVerb::Auxiliary(_) => Anchor::Acquire,
        })
    }
}

impl WireMessage {
    pub(crate) fn request(replica: &str, to: Endpoint, command: String) -> WireMessage {
        let verb = (to == Endpoint::Bank).then_some(MessageVerb::Pay);
        WireMessage {
            replica: replica.to_owned(),
            to,
            verb,
            command,
            statement: String::new(),
            reply: None,
            is_stuck: false,
        }
    }

    pub(crate) fn is_on(&self, replica: &str, to: Endpoint) -> bool {
        self.replica == replica && self.to == to
    }
}
