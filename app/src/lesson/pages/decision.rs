//! The free-text decision that learners wrote at the end of the lesson in earlier releases. It is stored, exported and
//! shown, but the page has no form for it.

use std::collections::BTreeMap;

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

/// The maximum length of a field, in characters.
pub const MAX_CHARS: usize = 200;

/// Each field's key in the stored progress, and its label.
const FIELDS: [(&str, &str); 5] = [
    ("job", "Job"),
    ("cost", "Cost of a duplicate or missed run"),
    ("lock", "Lock"),
    ("check", "Check at the receiver"),
    ("open", "Not covered"),
];

/// The text of each field, by the field's name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct WrittenDecision(pub BTreeMap<String, String>);

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidDecision {
    #[error("The decision has no field {0:?}. Its fields are job, cost, lock, check and open.")]
    UnknownField(String),
    #[error("The field {0:?} is too long. Shorten it to {MAX_CHARS} characters.")]
    TooLong(String),
    #[error("The field {0:?} contains a NUL character. Remove that character.")]
    Nul(String),
}

impl WrittenDecision {
    pub fn check(&self) -> Result<(), InvalidDecision> {
        self.0.iter().try_for_each(|(name, text)| match text {
            _ if FIELDS.iter().all(|(known, _)| known != name) => Err(InvalidDecision::UnknownField(name.clone())),
            // Count CRLF as one character, because forms submit line breaks as CRLF.
            text if text.replace("\r\n", "\n").chars().count() > MAX_CHARS => {
                Err(InvalidDecision::TooLong(name.clone()))
            }
            text if text.contains('\0') => Err(InvalidDecision::Nul(name.clone())),
            _ => Ok(()),
        })
    }

    pub fn is_empty(&self) -> bool {
        self.0.values().all(|text| text.trim().is_empty())
    }

    pub(super) fn view(&self) -> Option<AnyView> {
        let lines = FIELDS.iter().filter_map(|(name, label)| {
            let text = self.0.get(*name)?.clone();
            Some(view! { <div><dt>{*label}</dt><dd>{text}</dd></div> })
        });
        let view = view! {
            <section class="panel decision"><h2>"What you wrote down earlier"</h2><dl>{lines.collect_view()}</dl></section>
        };
        (!self.is_empty()).then(|| view.into_any())
    }
}
