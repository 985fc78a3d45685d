//! The Scenario tab. It shows the run so far as a scenario file that the user can copy, save and rerun.

use leptos::prelude::*;

use crate::run::components::view_state::{StreamStatus, view_state};
use crate::ui::client::http::{RequestBody, send};
use crate::ui::icons::Icon;
use crate::ui::{client, memo, reactive};

#[component]
pub(super) fn Scenario() -> impl IntoView {
    let state = view_state();
    let text = RwSignal::new(String::new());
    let is_copied = RwSignal::new(false);
    let steps = memo(move || state.with_live(|run| run.steps));
    let path = format!("/api/runs/{}/scenario", state.id.get_untracked());
    let (fetch_path, scenario_path) = (path.clone(), path);
    // Fetch the scenario again after each action.
    Effect::new(move |_| {
        steps.track();
        let fetch_path = fetch_path.clone();
        leptos::task::spawn_local(async move {
            match send("GET", &fetch_path, RequestBody::Empty).await {
                // Use `try_set`: the user may have left this tab during the request, which disposes of the
                // signal.
                Ok(toml) => _ = text.try_set(toml),
                Err(notice) => state.notice.set(Some(notice)),
            }
        });
    });
    let export_path = format!("/api/runs/{}/export", state.id.get_untracked());
    let needs_scripts = state.with_live_untracked(|run| run.setup.needs_scripts());
    // A strategy comparison replays the run's scenario. While the run is live, only its owner may start one.
    let can_race = !needs_scripts && (state.is_owner || state.stream.get_untracked() == StreamStatus::None);
    let race_href = move || {
        steps.track();
        let guard = state.with_live(|run| run.setup.guard.first().map(ToString::to_string));
        format!("/matrix?guard={}&race={}#race", guard.as_deref().unwrap_or("none"), state.id.get_untracked())
    };
    view! {
        <div class="tab-bar">
            <button
                class="btn btn-s"
                on:click=move |_| {
                    client::copy_to_clipboard(&text.read_untracked());
                    is_copied.set(true);
                }
            >
                <Icon name="copy" />
                {reactive(move || if is_copied.get() { "Copied" } else { "Copy" })}
            </button>
            <a class="btn btn-s" href=scenario_path rel="external" download="live.toml">
                <Icon name="file" />
                "Save as a file"
            </a>
            <a class="btn btn-s" href=export_path rel="external" download="run.json">
                "Export the run"
            </a>
            {can_race.then(|| view! { <a class="btn btn-s" href=race_href rel="external">"Run under every lock"</a> })}
            <span class="muted hide-s">
                "Repeat this run with "
                <code>{if needs_scripts { "aegis grade your-lock your-lock.toml" } else { "aegis run live.toml" }}</code>
            </span>
        </div>
        <pre class="code toml" tabindex="0">
            {text}
        </pre>
    }
    .into_any()
}
