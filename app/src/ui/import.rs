//! Buttons that let the learner choose a JSON file, and upload it.

use leptos::prelude::*;

use serde::{Deserialize, Serialize};

use super::client::http::{self, RequestBody};

/// The key under which an import's summary outlasts the reload of its page.
const SUMMARY_KEY: &str = "imported";

/// How much of each kind an import of progress has added.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    pub goals: u64,
    pub answers: u64,
    /// What pages remember, such as the ways found in a puzzle, or the finale's switches.
    pub pages: u64,
    pub matrix: u64,
    pub attempts: u64,
    pub drafts: u64,
    /// Drafts that are kept beside the learner's own.
    pub replaced_drafts: u64,
    /// Drafts that were not added, because their exercise's list of replaced drafts is full.
    pub drafts_left_out: u64,
}

impl Imported {
    pub fn summary(self) -> String {
        let kinds = [
            (self.goals, "result of the lesson", "results of the lesson"),
            (self.answers, "answer", "answers"),
            (self.pages, "saved result or choice", "saved results and choices"),
            (self.matrix, "entry in the matrix", "entries in the matrix"),
            (self.attempts, "homework attempt", "homework attempts"),
            (self.drafts, "draft", "drafts"),
            (self.replaced_drafts, "text under “Replaced drafts”", "texts under “Replaced drafts”"),
        ];
        let added = kinds.into_iter().filter(|(count, ..)| *count > 0);
        let added: Vec<_> =
            added.map(|(count, one, many)| format!("{count} {}", if count == 1 { one } else { many })).collect();
        let summary =
            if added.is_empty() { "Nothing was added.".to_owned() } else { format!("Added: {}.", added.join(", ")) };

        match self.drafts_left_out {
            0 if added.is_empty() => format!("{summary} You already have everything in this file."),
            0 => summary,
            count => {
                format!("{summary} “Replaced drafts” had no room for {count} of the file’s drafts, so keep the file.")
            }
        }
    }
}

#[island]
pub(crate) fn ProgressFile() -> impl IntoView {
    const PATH: &str = "/api/lesson/progress";
    let (error, summary) = (RwSignal::new(None), RwSignal::new(None));
    let storage = || window().session_storage().ok().flatten();
    let reload = Callback::new(move |response: String| {
        let imported: Imported = serde_json::from_str(&response).unwrap_or_default();
        _ = storage().map(|storage| storage.set_item(SUMMARY_KEY, &imported.summary()));
        _ = window().location().reload();
    });
    Effect::new(move |_| {
        let Some(storage) = storage() else { return };
        summary.set(storage.get_item(SUMMARY_KEY).ok().flatten());
        _ = storage.remove_item(SUMMARY_KEY);
    });

    view! {
        <p class="row">
            <a class="btn" href=PATH download="aegis-progress.json">"Export"</a>
            {import_button("Import", PATH, error, reload)}
        </p>
        <p id="imported" role="status">{move || summary.get().filter(|_| error.read().is_none())}</p>
        <p class="bad" role="alert">{error}</p>
    }
    .into_any()
}

/// A button that uploads a file to `path`. It calls `on_success` with the response, or sets `error` on failure.
pub fn import_button(
    text: &'static str,
    path: &'static str,
    error: RwSignal<Option<String>>,
    on_success: Callback<String>,
) -> AnyView {
    let upload = move |event: web_sys::Event| {
        let input: web_sys::HtmlInputElement = event_target(&event);
        let Some(file) = input.files().and_then(|files| files.get(0)) else { return };
        leptos::task::spawn_local(async move {
            let failure = http::send("POST", path, RequestBody::File(&file))
                .await
                .map(|response| on_success.try_run(response))
                .err();
            error.set(failure.map(|why| format!("{} was not imported. {}. {}", file.name(), why.title, why.detail)));
            // Allow the same file to be chosen again.
            input.set_value("");
        });
    };
    view! {
        <label class="btn upload with-scripts">
            {text} <input class="sr" type="file" accept=".json,application/json" on:change=upload />
        </label>
    }
    .into_any()
}
