//! The tab with the catalog of schedules. The owner of a live run can edit it.

mod form;
mod import;

use std::sync::Arc;

use domain::catalog::Schedule;
use leptos::prelude::*;
use serde_json::{Value, json};

use crate::run::components::view_state::{ViewState, view_state};
use crate::run::state::view::catalog::{self, TimerBinding};
use crate::stage::badges::badge;
use crate::ui::client::http::Notice;
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive};

#[component]
pub(super) fn Schedules() -> impl IntoView {
    let state = view_state();
    let names = memo(move || state.with_setup(catalog::names));
    let (editing, error) = (RwSignal::new(None), RwSignal::new(None));
    view! {
        <div class="scroll-x" tabindex="0" role="group" aria-label="Catalog of schedules, scrolls">
            <table class="rows catalog">
                <thead>
                    <tr>
                        <th>"schedule"</th>
                        <th>"cron"</th>
                        {state.is_owner.then(|| view! { <th>"change"</th> })}
                        <th>"time zone"</th><th>"work"</th><th>"missed ticks"</th>
                        <th>"timers of the replicas"</th>
                    </tr>
                </thead>
                <tbody>
                    <Keyed each=move || names.get() key=String::clone children=move |name| view! { <Row name editing error /> } />
                </tbody>
            </table>
        </div>
        <p class="bad catalog-error" role="alert">{error}</p>
        <p class="foot">
            "Each replica sets its own timers from the catalog in Postgres. A replica that is paused or cut off from \
             Postgres keeps its old timers, and no lock stops it from running the job at the old time."
        </p>
        {state.is_owner.then(|| view! {
            <div class="catalog-tools">
                <form::ScheduleForm editing />
                <import::CrontabImport />
            </div>
        })}
    }
    .into_any()
}

#[component]
fn Row(name: String, editing: RwSignal<Option<Schedule>>, error: RwSignal<Option<String>>) -> impl IntoView {
    let (state, name) = (view_state(), StoredValue::new(name));
    let schedule = memo(move || state.with_setup(|run| catalog::find(&run.catalog, &name.read_value()).cloned()));
    let bindings = memo(move || state.with_setup(|run| catalog::bindings(run, &name.read_value())));
    let field = move |read: fn(Schedule) -> String| move || schedule.get().map(read);
    let status = move || schedule.get().map_or(" (deleted)", |schedule| if schedule.paused { " (paused)" } else { "" });
    let binding = |TimerBinding { replica, text, is_outdated }| {
        view! { <span class="row row-5" class:bad=is_outdated class:b=is_outdated>{badge(&replica)}{text}</span> }
    };
    view! {
        <tr data-schedule=name.get_value()>
            <td class="b">{name.get_value()}{reactive(status)}</td>
            <td class="mono">{field(|schedule| schedule.cron_in_words())}</td>
            {state.is_owner.then(|| view! { <td><Buttons name schedule editing error /></td> })}
            <td>{field(|schedule| schedule.time_zone)}</td>
            <td>{field(|schedule| schedule.work_ms.map_or("default".to_owned(), |ms| format!("{ms} ms")))}</td>
            <td>{field(|schedule| schedule.misfire_in_words())}</td>
            <td><span class="row">{reactive(move || bindings.get().into_iter().map(binding).collect_view())}</span></td>
        </tr>
    }
    .into_any()
}

#[component]
fn Buttons(
    name: StoredValue<String>,
    schedule: Memo<Option<Schedule>>,
    editing: RwSignal<Option<Schedule>>,
    error: RwSignal<Option<String>>,
) -> impl IntoView {
    let state = view_state();
    let send = move |verb: &str| change_catalog(state, json!({ verb: name.get_value() }), error, || ());
    let toggle = move || if schedule.get().is_some_and(|schedule| schedule.paused) { "Resume" } else { "Pause" };
    let label = move |verb: &str| format!("{verb} {}", name.get_value());
    // Deleting must be confirmed with a second click. A double click does not count. Escape or a loss of focus cancels
    // the deletion.
    let is_confirming = RwSignal::new(false);
    let delete_text = move || if is_confirming.get() { "Really delete" } else { "Delete" };
    let cancel = move || _ = is_confirming.try_set(false);
    let delete = move |click: web_sys::MouseEvent| {
        let is_double_click = click.detail() > 1;
        if is_double_click {
            return;
        }
        if is_confirming.get() {
            send("delete");
        }
        is_confirming.set(!is_confirming.get());
    };
    view! {
        <Show when=move || schedule.read().is_some()>
            <span class="row row-5">
                <button class="btn btn-s" aria-label=label("Edit") on:click=move |_| editing.set(schedule.get())>"Edit"</button>
                <button class="btn btn-s" aria-label=move || label(toggle()) on:click=move |_| send(toggle())>
                    {reactive(toggle)}
                </button>
                <button
                    class="btn btn-s catalog-delete" class:bad=is_confirming aria-label=move || label(delete_text())
                    on:click=delete on:blur=move |_| cancel()
                    on:keydown=move |event| if event.key() == "Escape" { cancel() }
                >{reactive(delete_text)}</button>
            </span>
        </Show>
    }
    .into_any()
}

/// Sends a `schedule` action. An error is shown next to the control, because the page's usual error notice is off
/// screen while the user works in this tab.
fn change_catalog(
    state: ViewState,
    change: Value,
    error: RwSignal<Option<String>>,
    on_success: impl Fn() + Send + Sync + 'static,
) {
    let report = move |result: Result<(), Notice>| {
        error.try_set(result.map(|()| on_success()).err().map(|why| format!("{}: {}", why.title, why.detail)));
    };
    state.act_and_report(json!({ "schedule": change }), Arc::new(report));
}

/// A labelled input that is bound to `value`.
#[component]
fn Input(
    label: &'static str,
    name: &'static str,
    value: RwSignal<String>,
    #[prop(optional)] example: &'static str,
    #[prop(default = "text")] kind: &'static str,
) -> impl IntoView {
    view! {
        <label>
            {label}
            <input
                type=kind name=name placeholder=example autocomplete="off" autocapitalize="off" spellcheck="false"
                prop:value=value
                on:input=move |event| value.set(event_target_value(&event))
            />
        </label>
    }
    .into_any()
}
