//! Adds the jobs of a crontab file to the catalog, and lists the lines that could not be imported.

use domain::catalog::Imported;
use leptos::prelude::*;
use serde_json::json;

use super::{Input, change_catalog};
use crate::run::components::view_state::view_state;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::reactive;

#[component]
pub(super) fn CrontabImport() -> impl IntoView {
    let state = view_state();
    let time_zone = RwSignal::new("UTC".to_owned());
    let error = RwSignal::new(None);
    let result = RwSignal::new(None);
    let has_file = RwSignal::new(false);
    let upload = move |event: web_sys::Event| {
        let input: web_sys::HtmlInputElement = event_target(&event);
        let Some(file) = input.files().and_then(|files| files.get(0)) else { return };
        let zone = js_sys::encode_uri_component(&time_zone.get());
        let existing = js_sys::encode_uri_component(&state.with_live(|run| json!(run.catalog).to_string()));
        let path = format!("/api/schedules/crontab?time_zone={zone}&existing={existing}");
        has_file.set(true);
        result.set(None);
        error.set(None);
        leptos::task::spawn_local(async move {
            match http::json::<Imported>("POST", &path, RequestBody::File(&file)).await {
                Ok(imported) if imported.schedules.is_empty() => _ = result.try_set(Some(imported)),
                Ok(imported) => {
                    let added = imported
                        .schedules
                        .iter()
                        .map(|schedule| json!({ "add": schedule.name, "cron": schedule.cron, "time_zone": schedule.time_zone }));
                    change_catalog(state, added.collect(), error, move || _ = result.try_set(Some(imported.clone())));
                }
                Err(notice) => {
                    _ = error.try_set(Some(format!(
                        "{} was not imported. {}: {}",
                        file.name(),
                        notice.title,
                        notice.detail
                    )))
                }
            }
            // Allow the same file to be chosen again.
            input.set_value("");
        });
    };
    view! {
        <section id="crontab" aria-label="Import a crontab">
            <h3>"Import a crontab"</h3>
            <Input label="Time zone of lines without CRON_TZ" name="crontab_zone" value=time_zone />
            <p><label class="btn upload">"Choose a file" <input class="sr" type="file" on:change=upload /></label></p>
            <p class="muted">"Only the times are imported. The crontab’s commands are never run."</p>
            <div role="status">
                {reactive(move || {
                    (has_file.get() && result.read().is_none() && error.read().is_none()).then_some("Importing …")
                })}
                {reactive(move || result.get().map(summary))}
            </div>
            <p class="bad" role="alert">{error}</p>
        </section>
    }
    .into_any()
}

fn summary(Imported { schedules, skipped, notes }: Imported) -> AnyView {
    let counts = match (schedules.len(), skipped.len()) {
        (0, 0) => "This file has no job. A job looks like “0 6 * * * backup.sh”.".to_owned(),
        (added, skipped) => format!("Schedules added: {added}. Lines not imported: {skipped}."),
    };
    let lines =
        skipped.into_iter().chain(notes).map(|(line, reason)| view! { <li>{format!("Line {line}: {reason}")}</li> });
    view! { <p class="b">{counts}</p><ul>{lines.collect_view()}</ul> }.into_any()
}
