//! What a replica knows from the `call` steps of a scenario, which use its lock without running a job.

use borsh::{BorshDeserialize, BorshSerialize};

use locks::event::{Event, Kind, Reply};
use locks::strategy::own;
use locks::strategy::own::protocol::{AdapterReply, LOST};

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Caller {
    /// Whether the latest answers say that the replica has the lock.
    pub holds: bool,
    /// Whether a call is under way.
    pub is_calling: bool,
    /// The latest call, with its answer if it has one.
    pub news: String,
}

/// Applies an event of a replica. `caller` stays `None` until the replica's first call.
pub(super) fn apply(caller: &mut Option<Caller>, event: &Event) {
    match (&event.kind, caller.as_mut()) {
        (Kind::Sent { attempt: None, command, .. }, _) if own::is_session(&command.session) => {
            let caller = caller.get_or_insert_default();
            if command.text != own::protocol::CANCEL {
                caller.is_calling = true;
                caller.news = format!("{} is under way", command.name);
            }
        }
        (Kind::Answered { attempt: None, name, reply: Reply::Adapter { line, .. }, .. }, Some(caller)) => {
            let answer = AdapterReply::parse(name.as_str(), line).unwrap_or_default();
            let (holds, word) = match (name.as_str(), answer.success) {
                ("acquire", Some(true)) => (true, "granted"),
                ("acquire", Some(false)) => (false, "refused"),
                ("renew", Some(true)) => (true, "held"),
                ("renew" | "release", Some(false)) => (false, "lost"),
                ("renew", None) => (caller.holds, if answer.is_unsupported { "unsupported" } else { "failed" }),
                ("release", _) if !answer.is_error => (false, "done"),
                _ => (false, "failed"),
            };
            *caller = Caller { holds, is_calling: false, news: format!("{name}: {word}") };
        }
        (Kind::AdapterOutput { text }, Some(caller)) if text == LOST => {
            caller.holds = false;
            "its library reports a loss".clone_into(&mut caller.news);
        }
        _ => {}
    }
}
