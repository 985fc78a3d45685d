//! Parses a scenario step, which is a table with one action. Each action has its own parser in [`crate::action`].

use domain::action::Action;

use super::hints::{hint, list};
use super::node::{Node, Value};
use super::places::proper_place;
use super::problems::Problems;
use crate::action::READERS;

pub(super) fn is_action(name: &str) -> bool {
    READERS.iter().any(|(known, _)| known.eq_ignore_ascii_case(name))
}

pub(super) fn read_action(node: &Node, problems: &mut Problems) -> Option<Action> {
    let names = || READERS.iter().map(|(name, _)| *name);
    let Value::Table(entries) = &node.value else {
        let what = format!("a step must be a table with one action, not {}", node.kind());
        problems.add(&node.span, what, "a table such as `{ pause = \"A\" }`");
        return None;
    };
    let Some((entry, extra_entries)) = entries.split_first() else {
        problems.add(&node.span, "this step has no action", list(names()));
        return None;
    };
    for extra in extra_entries {
        match proper_place(&extra.key).filter(|_| !is_action(&extra.key)) {
            Some(place) => {
                let what = format!("`{}` is not an action, so it is not allowed in a step", extra.key);
                problems.add(&extra.span, what, format!("`{}` {place}", extra.key));
            }
            None => {
                let what = format!(
                    "a step can have only one action, but this one has `{}` as well as `{}`",
                    extra.key, entry.key
                );
                problems.add(&extra.span, what, "one action per step; put the other action in a new `[[step]]`");
            }
        }
    }
    let Some((_, read)) = READERS.iter().find(|(name, _)| name.eq_ignore_ascii_case(&entry.key)) else {
        let what = format!("no action is called `{}`{}", entry.key, hint(&entry.key, names()));
        problems.add(&entry.span, what, list(names()));
        return None;
    };
    read(&entry.node, problems)
}
