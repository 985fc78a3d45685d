//! Buttons that let the learner choose a JSON file, and upload it.

use leptos::prelude::*;

use super::client::http::{self, RequestBody};

#[island]
pub(crate) fn ProgressFile() -> impl IntoView {
    const PATH: &str = "/api/lesson/progress";
    let error = RwSignal::new(None);
    let reload = Callback::new(|()| _ = window().location().reload());
    view! {
        <p class="row">
            <a class="btn" href=PATH download="aegis-progress.json">"Export"</a>
            {import_button("Import", PATH, error, reload)}
        </p>
        <p class="bad" role="alert">{error}</p>
    }
    .into_any()
}

/// A button that uploads a file to `path`. It calls `on_success` on success, and sets `error` on failure.
pub fn import_button(
    text: &'static str,
    path: &'static str,
    error: RwSignal<Option<String>>,
    on_success: Callback<()>,
) -> AnyView {
    let upload = move |event: web_sys::Event| {
        let input: web_sys::HtmlInputElement = event_target(&event);
        let Some(file) = input.files().and_then(|files| files.get(0)) else { return };
        leptos::task::spawn_local(async move {
            let failure =
                http::send("POST", path, RequestBody::File(&file)).await.map(|_| on_success.try_run(())).err();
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
