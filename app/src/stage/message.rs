//! A message beside its wire. It names its purpose, and a reply adds the answer. A command is filled, and a reply is
//! outlined.
//!
//! A *pill* is the rounded label that shows one message. A message stays on the stage after its trip only if it has a
//! `KeepReason`.

use domain::event::CommandName;
use film::{KeepReason, MessageVerb, WireMessage};
use leptos::prelude::*;

use super::badges::classes;
use crate::ui::icons::Icon;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Pill {
    /// Changes whenever a new message sets off.
    pub seq: u64,
    pub message: WireMessage,
    /// `None` while the message is on its way.
    pub keep_reason: Option<KeepReason>,
    pub has_grant: bool,
}

impl Pill {
    pub fn view(self) -> AnyView {
        let message = &self.message;
        let is_stuck = message.is_stuck;
        let (state, remark) = match (self.keep_reason, &message.reply) {
            (None, None) if is_stuck => ("stuck", Some("stuck")),
            (None, Some(_)) if is_stuck => ("stuck", Some("reply stuck")),
            (None, _) => ("moving", None),
            (Some(KeepReason::Decisive), _) => ("refused", None),
            (Some(KeepReason::Late), _) => ("late", Some("arrived too late")),
            (Some(KeepReason::Lost), None) => ("lost", Some("request lost")),
            (Some(KeepReason::Lost), Some(_)) => ("lost", Some("reply lost")),
        };
        let purpose = purpose(message, self.has_grant);
        // The store's card has the text of a lock's command.
        let details =
            message.statement.is_empty().then(|| message.command.trim_start_matches(purpose).trim().to_owned());
        let class = classes(&format!("st-pill {state}"), [("is-reply", message.reply.is_some())]);
        let arrow = message.reply.is_none().then(|| view! { <Icon name="arrow" /> });
        // The captions tell a screen reader about the messages that pass.
        view! {
            <span class=class aria-hidden=remark.is_none().then_some("true")>
                <b>{arrow}{purpose}</b>" "<span>{details}</span>" "{reply(message)}" "<small>{remark}</small>
            </span>
        }
        .into_any()
    }
}

pub(super) fn purpose(message: &WireMessage, has_grant: bool) -> &'static str {
    message.verb.map_or("", |verb| verb.purpose(has_grant))
}

pub(super) fn reply(message: &WireMessage) -> Option<AnyView> {
    let reply = message.reply.clone()?;
    // A script answers with a bare number.
    let meaning = match (message.verb, reply.as_str()) {
        (Some(MessageVerb::Release | MessageVerb::Auxiliary(CommandName::Renew)), "1") => Some(" (done)"),
        (Some(MessageVerb::Release | MessageVerb::Auxiliary(CommandName::Renew)), "0") => Some(" (not mine)"),
        _ => None,
    };
    Some(view! { <samp><Icon name="arrow" />{reply}<span>{meaning}</span></samp> }.into_any())
}

/// Folds the messages to several nodes into one, with a reply such as `OK ×3, nil ×2`.
pub(super) fn merge_messages(messages: &[&WireMessage]) -> Option<WireMessage> {
    let first = *messages.first()?;
    let mut replies: Vec<&str> = messages.iter().filter_map(|message| message.reply.as_deref()).collect();
    replies.sort_unstable();
    let reply_with_count = |equal_replies: &[&str]| format!("{} ×{}", equal_replies[0], equal_replies.len());
    let reply = match replies.len() {
        ..=1 => return Some(first.clone()),
        // A script answers 1 where it has released or renewed the key, and 0 elsewhere.
        total if replies.iter().all(|reply| matches!(*reply, "0" | "1")) => {
            format!("{} of {total}", replies.iter().filter(|reply| **reply == "1").count())
        }
        _ => replies.chunk_by(PartialEq::eq).map(reply_with_count).collect::<Vec<_>>().join(", "),
    };
    Some(WireMessage { reply: Some(reply), ..first.clone() })
}

#[cfg(test)]
mod tests {
    use domain::ids::Endpoint;

    use super::*;

    #[test]
    fn the_replies_of_several_nodes_are_counted_in_words() {
        let folded = |replies: [&str; 3]| {
            let messages = replies.map(|reply| WireMessage {
                replica: "A".to_owned(),
                to: Endpoint::Redis(1),
                verb: None,
                command: String::new(),
                statement: String::new(),
                reply: Some(reply.to_owned()),
                is_stuck: false,
            });
            merge_messages(&messages.each_ref()).unwrap().reply.unwrap()
        };
        assert_eq!(folded(["1", "0", "1"]), "2 of 3");
        assert_eq!(folded(["OK", "nil", "OK"]), "OK ×2, nil ×1");
    }
}
