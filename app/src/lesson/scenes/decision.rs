//! The form at the end of the lesson. In five short fields, learners decide how to lock a job of their own.

use std::collections::BTreeMap;
use std::time::Duration;

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use crate::ui::client::http::{self, Body};
use crate::ui::html::escaped;
use crate::ui::root::Root;

pub(crate) const ROOT: Root<Decision> = Root { id: "decision", view: form };

/// The maximum length of a field, in characters, chosen so that the printed guide fits on one page.
pub const MAX_CHARS: usize = 200;
const PATH: &str = "/lesson/guide";
/// The shortest time between two automatic saves.
const SAVE_INTERVAL: Duration = Duration::from_millis(300);

struct Field {
    /// The field's key in the HTML form and in the learner's stored progress.
    name: &'static str,
    question: &'static str,
    example: &'static str,
    /// The field's label in the summary paragraph and in the printed guide.
    label: &'static str,
}

static FIELDS: [Field; 5] = [
    Field { name: "job", question: "Which job is it?", example: "pay suppliers, every night", label: "Job" },
    Field {
        name: "cost",
        question: "What does it cost if the job runs twice? And if it does not run?",
        example: "suppliers are paid twice, or a day late",
        label: "Cost of a duplicate or missed run",
    },
    Field {
        name: "lock",
        question: "Which lock do you use, and which code does it protect?",
        example: "a 60 s lease in Postgres, held while the handler runs",
        label: "Lock",
    },
    Field {
        name: "check",
        question: "What does the receiver check?",
        example: "one payment per invoice and date",
        label: "Check at the receiver",
    },
    Field {
        name: "open",
        question: "Which failures stay open?",
        example: "a paused lock holder may pay using stale data",
        label: "Not covered",
    },
];

/// The text of each field, by the field's name.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Decision(pub BTreeMap<String, String>);

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidDecision {
    #[error("The decision has no field {0:?}. Its fields are job, cost, lock, check and open.")]
    UnknownField(String),
    #[error("The field {0:?} is too long. Shorten it to {MAX_CHARS} characters.")]
    TooLong(String),
    #[error("The field {0:?} contains a NUL character. Remove that character.")]
    Nul(String),
}

impl Decision {
    pub fn check(&self) -> Result<(), InvalidDecision> {
        self.0.iter().try_for_each(|(name, text)| match text {
            _ if FIELDS.iter().all(|field| field.name != name) => Err(InvalidDecision::UnknownField(name.clone())),
            // Count CRLF as one character, as the browser's `maxlength` check does. Forms submit line breaks as CRLF.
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

    /// All fields as one paragraph, to paste into a ticket.
    pub fn paragraph(&self) -> String {
        let sentences = FIELDS.iter().map(|field| {
            let text = self.text(field).split_whitespace().collect::<Vec<_>>().join(" ");
            let end = if text.is_empty() {
                "…"
            } else if text.ends_with(['.', '!', '?']) {
                ""
            } else {
                "."
            };
            format!("{}: {text}{end}", field.label)
        });
        sentences.collect::<Vec<_>>().join(" ")
    }

    fn text(&self, field: &Field) -> &str {
        self.0.get(field.name).map_or("", String::as_str)
    }
}

#[derive(Clone, PartialEq)]
enum SaveStatus {
    Saving,
    Failed(String),
    Note(&'static str),
}

fn form(decision: Decision) -> AnyView {
    let (decision, status) = (RwSignal::new(decision), RwSignal::new(SaveStatus::Note("")));
    save_while_typing(decision, status);
    let copy = move |_| {
        leptos::task::spawn_local(async move {
            let text = decision.read_untracked().paragraph();
            // Browsers disable the clipboard API on plain HTTP, except on localhost.
            let write = || wasm_bindgen_futures::JsFuture::from(window().navigator().clipboard().write_text(&text));
            let is_copied = window().is_secure_context() && write().await.is_ok();
            let refused = "The browser blocks access to the clipboard. Select the paragraph and copy it yourself.";
            status.set(SaveStatus::Note(if is_copied { "Copied." } else { refused }));
        });
    };
    let status_text = move || match status.get() {
        SaveStatus::Saving => "Saving …".to_owned(),
        SaveStatus::Failed(error) => format!("Not saved. {error}"),
        SaveStatus::Note(text) => text.to_owned(),
    };
    view! {
        <form method="post" action=PATH>
            {FIELDS.iter().map(|field| input(field, decision)).collect_view()}
            <p class="decision-text no-print">{move || decision.read().paragraph()}</p>
            <p class="acts no-print">
                <button class="btn btn-main without-scripts">"Save"</button>
                <button type="button" class="btn btn-main with-scripts" on:click=|_| _ = window().print()>"Print my guide"</button>
                <button type="button" class="btn with-scripts" on:click=copy>"Copy the paragraph"</button>
                <span class="muted" role="status">{status_text}</span>
            </p>
        </form>
    }
    .into_any()
}

fn input(field: &'static Field, decision: RwSignal<Decision>) -> AnyView {
    let edit = move |event| _ = decision.write().0.insert(field.name.to_owned(), event_target_value(&event));
    view! {
        <label class="decision-field no-print">
            {field.question}
            <textarea
                name=field.name
                rows="2"
                maxlength=MAX_CHARS
                placeholder=format!("For example: {}", field.example)
                on:input=edit
                inner_html=escaped(decision.read_untracked().text(field))
            ></textarea>
        </label>
        <p class="decision-line"><b>{field.label} ": "</b> {move || decision.read().text(field).to_owned()}</p>
    }
    .into_any()
}

/// Autosaves the form and retries on failure. Only one request is in flight at a time, so older text cannot overwrite
/// newer text.
fn save_while_typing(decision: RwSignal<Decision>, status: RwSignal<SaveStatus>) {
    let (saved, is_saving) = (StoredValue::new(decision.get_untracked()), RwSignal::new(false));
    Effect::new(move |_| {
        // Save with a beacon when the page closes, because the browser then aborts ordinary requests.
        window_event_listener_untyped("pagehide", move |_| {
            let current = decision.get_untracked();
            if current != saved.get_value()
                && let Ok(form) = web_sys::UrlSearchParams::new()
            {
                current.0.iter().for_each(|(name, text)| form.append(name, text));
                _ = window().navigator().send_beacon_with_opt_url_search_params(PATH, Some(&form));
            }
        });
    });
    Effect::new(move |_| {
        let current = decision.get();
        if !matches!(*status.read_untracked(), SaveStatus::Failed(_)) {
            if current != saved.get_value() {
                status.set(SaveStatus::Saving);
            } else if !is_saving.get() && *status.read_untracked() == SaveStatus::Saving {
                // Nothing to save: the learner undid the change before it was sent.
                status.set(SaveStatus::Note("Saved."));
            }
        }
        if is_saving.get() || current == saved.get_value() {
            return;
        }
        is_saving.set(true);
        leptos::task::spawn_local(async move {
            let result = http::send("POST", PATH, Body::Form(&current.0.clone().into_iter().collect())).await;
            status.set(match &result {
                Ok(_) if current == decision.get_untracked() => SaveStatus::Note("Saved."),
                Ok(_) => SaveStatus::Saving,
                Err(why) => SaveStatus::Failed(format!("{}. {}", why.title, why.detail)),
            });
            let pause = result.map_or(SAVE_INTERVAL * 10, |_| {
                saved.set_value(current);
                SAVE_INTERVAL
            });
            set_timeout(move || is_saving.set(false), pause);
        });
    });
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paragraph_has_one_sentence_per_field_and_marks_gaps() {
        let fields = [("job", " send\r\nmails "), ("lock", "A lease."), ("open", "")];
        let decision = Decision(fields.map(|(name, text)| (name.to_owned(), text.to_owned())).into());
        assert_eq!(
            decision.paragraph(),
            "Job: send mails. Cost of a duplicate or missed run: … Lock: A lease. Check at the receiver: … \
             Not covered: …"
        );
    }
}
