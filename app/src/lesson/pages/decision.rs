//! A decision in free text that is part of a learner's progress. It is shown and exported, but no page edits it.

use std::collections::BTreeMap;

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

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

impl WrittenDecision {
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
