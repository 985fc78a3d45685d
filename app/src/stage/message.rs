//! A message beside its wire. It names its purpose and its command, and a reply adds the store's answer. A command is
//! filled, and a reply is outlined.

use domain::event::CommandName;
use film::{Fate, Message, Verb};
use leptos::prelude::*;

use super::marks::classes;
use crate::ui::icons::Icon;

#[derive(Clone, PartialEq, Eq, Hash)]
pub(super) struct Pill {
    /// Changes whenever a new message sets off.
    pub seq: u64,
    pub message: Message,
    /// `None` while the message is on its way.
    pub fate: Option<Fate>,
    pub has_grant: bool,
}

impl Pill {
    pub fn view(self) -> AnyView {
        let Message { verb, command, reply, is_stuck, .. } = self.message;
        let (state, remark) = match (self.fate, &reply) {
            (None, None) if is_stuck => ("stuck", Some("stuck")),
            (None, Some(_)) if is_stuck => ("stuck", Some("reply stuck")),
            (None, _) => ("moving", None),
            (Some(Fate::Decisive), _) => ("refused", None),
            (Some(Fate::Late), _) => ("late", Some("arrived too late")),
            (Some(Fate::Lost), None) => ("lost", Some("request lost")),
            (Some(Fate::Lost), Some(_)) => ("lost", Some("reply lost")),
        };
        let purpose = verb.map_or("", |verb| verb.purpose(self.has_grant));
        let command = command.strip_prefix(purpose).unwrap_or(&command).trim_start().replace('\n', " ");
        let class = classes(&format!("st-pill {state}"), [("is-reply", reply.is_some())]);
        let arrow = view! { <Icon name="arrow" /> }.into_any();
        let (out, back) = match reply {
            Some(reply) => (
                None,
                Some(view! { <samp>{arrow}{reply.clone()}<span>{meaning(verb, &reply)}</span></samp> }.into_any()),
            ),
            None => (Some(arrow), None),
        };
        // The captions tell a screen reader about the messages that pass.
        view! {
            <span class=class aria-hidden=remark.is_none().then_some("true")>
                <b>{out}{purpose}</b>" "<code>{command}</code>" "{back}" "<small>{remark}</small>
            </span>
        }
        .into_any()
    }
}

/// A script answers with a bare number.
fn meaning(verb: Option<Verb>, reply: &str) -> Option<&'static str> {
    match (verb, reply) {
        (Some(Verb::Release | Verb::Upkeep(CommandName::Renew)), "1") => Some(" (done)"),
        (Some(Verb::Release | Verb::Upkeep(CommandName::Renew)), "0") => Some(" (not mine)"),
        _ => None,
    }
}

/// Folds the messages to several nodes into one pill, such as `OK ×3, nil ×2`.
pub(super) fn as_one(messages: &[&Message]) -> Option<Message> {
    let first = *messages.first()?;
    if messages.len() == 1 {
        return Some(first.clone());
    }
    let mut texts: Vec<&str> = messages.iter().map(|one| one.reply.as_deref().unwrap_or(&one.command)).collect();
    // A script answers 1 where it has released or renewed the key, and 0 elsewhere.
    if texts.iter().all(|text| matches!(*text, "0" | "1")) {
        let done = texts.iter().filter(|text| **text == "1").count();
        return Some(Message { reply: Some(format!("{done} of {}", texts.len())), ..first.clone() });
    }
    texts.sort_unstable();
    let counted: Vec<String> =
        texts.chunk_by(PartialEq::eq).map(|same| format!("{} ×{}", same[0], same.len())).collect();
    Some(match first.reply {
        Some(_) => Message { reply: Some(counted.join(", ")), ..first.clone() },
        None => Message { command: counted.join(", "), ..first.clone() },
    })
}

#[cfg(test)]
mod tests {
    use domain::ids::Endpoint;

    use super::*;

    #[test]
    fn the_replies_of_several_nodes_are_counted_in_words() {
        let folded = |replies: [&str; 3]| {
            let messages = replies.map(|reply| Message {
                replica: "A".to_owned(),
                to: Endpoint::Redis(1),
                verb: None,
                command: String::new(),
                reply: Some(reply.to_owned()),
                is_stuck: false,
            });
            as_one(&messages.each_ref()).unwrap().reply.unwrap()
        };
        assert_eq!(folded(["1", "0", "1"]), "2 of 3");
        assert_eq!(folded(["OK", "nil", "OK"]), "OK ×2, nil ×1");
    }
}
