//! The form that adds or edits a schedule, with a preview of its fire times.

use leptos::prelude::*;
use locks::catalog::{Misfire, Schedule};
use serde_json::{Value, json};
use wasm_bindgen::JsCast;

use super::{Input, change_catalog};
use crate::run::components::view_state::view_state;
use crate::ui::client::http::{self, Body};

/// The texts in the form's fields.
#[derive(Clone, Copy, Default)]
struct Draft {
    name: RwSignal<String>,
    cron: RwSignal<String>,
    time_zone: RwSignal<String>,
    work_ms: RwSignal<String>,
    misfire: RwSignal<String>,
}

impl Draft {
    fn fill(self, schedule: Schedule) {
        self.name.set(schedule.name);
        self.cron.set(schedule.cron);
        self.time_zone.set(schedule.time_zone);
        self.work_ms.set(schedule.work_ms.map(|ms| ms.to_string()).unwrap_or_default());
        self.misfire.set(schedule.misfire.name().to_owned());
    }

    fn change(self, old: Option<Schedule>) -> Value {
        let work_ms = match self.work_ms.get().trim() {
            "" => json!("default"),
            text => text.parse::<i64>().map_or_else(|_| json!(text), Value::from),
        };
        let mut change =
            json!({ "time_zone": self.time_zone.get(), "work_ms": work_ms, "misfire": self.misfire.get() });
        change[if old.is_some() { "edit" } else { "add" }] = json!(self.name.get().trim());
        // Send the cron expression only if it was edited. Once a built-in schedule has its own expression, the
        // `every_s` setting no longer applies to it.
        if old.is_none_or(|old| old.cron != self.cron.get()) {
            change["cron"] = json!(self.cron.get());
        }
        change
    }
}

#[component]
pub(super) fn ScheduleForm(editing: RwSignal<Option<Schedule>>) -> impl IntoView {
    let (state, draft, error) = (view_state(), Draft::default(), RwSignal::new(None));
    let is_new = move || editing.read().is_none();
    Effect::new(move |_| {
        draft.fill(editing.get().unwrap_or_else(|| Schedule::new("", "")));
        error.set(None);
        if !is_new()
            && let Ok(Some(input)) = document().query_selector("#schedule-form [name=cron]")
        {
            _ = input.unchecked_into::<web_sys::HtmlElement>().focus();
        }
    });
    let submit = move |event: web_sys::SubmitEvent| {
        event.prevent_default();
        change_catalog(state, draft.change(editing.get()), error, move || _ = editing.try_set(None));
    };
    view! {
        <form id="schedule-form" on:submit=submit>
            <h3>{move || editing.get().map_or("Add a schedule".to_owned(), |schedule| format!("Edit {}", schedule.name))}</h3>
            <div class="catalog-fields">
                <Show when=is_new><Input label="Name" name="name" value=draft.name example="nightly-backup" /></Show>
                <Input label="Cron expression" name="cron" value=draft.cron example="30 2 * * mon-fri" />
                <Input label="Time zone" name="time_zone" value=draft.time_zone example="Europe/Berlin" />
                <Input label="Work, ms" name="work_ms" value=draft.work_ms example="default" />
                <label>
                    "Missed slots"
                    <select name="misfire" prop:value=draft.misfire on:change=move |event| draft.misfire.set(event_target_value(&event))>
                        {Misfire::RULES.map(|rule| view! { <option value=rule.name()>{rule.description()}</option> })}
                    </select>
                </label>
            </div>
            <p class="row">
                <button class="btn btn-main">{move || if is_new() { "Add" } else { "Save" }}</button>
                <Show when=move || !is_new()>
                    <button class="btn" type="button" on:click=move |_| editing.set(None)>"Cancel"</button>
                </Show>
            </p>
            <p class="bad" role="alert">{error}</p>
        </form>
        <Preview draft />
    }
    .into_any()
}

#[component]
fn Preview(draft: Draft) -> impl IntoView {
    let from = RwSignal::new(String::new());
    let fields = Memo::new(move |_| {
        let fields = [("cron", draft.cron), ("time_zone", draft.time_zone), ("from", from)];
        fields.map(|(name, value)| (name.to_owned(), value.get())).to_vec()
    });
    let times = RwSignal::<Result<Vec<String>, String>>::new(Ok(Vec::new()));
    Effect::new(move |_| {
        let asked = fields.get();
        if draft.cron.read().trim().is_empty() {
            return times.set(Ok(Vec::new()));
        }
        leptos::task::spawn_local(async move {
            let answer = http::json("POST", "/api/schedules/preview", Body::Form(&asked)).await;
            // Ignore the response if the user has typed more in the meantime.
            if fields.try_get_untracked() == Some(asked) {
                times.set(answer.unwrap_or_else(|why| Err(why.title)));
            }
        });
    });
    let list = move || {
        match times.get() {
        Ok(times) if times.is_empty() => {
            view! { <p class="muted">"Type an expression: minute, hour, day, month and weekday, or a word such as @daily."</p> }.into_any()
        }
        Ok(times) => view! { <ol class="num">{times.into_iter().map(|time| view! { <li>{time}</li> }).collect_view()}</ol> }.into_any(),
        Err(reason) => view! { <p class="bad">"Not valid: " {reason}</p> }.into_any(),
    }
    };
    view! {
        <section aria-label="Next fire times">
            <h3>"Next five fire times"</h3>
            <Input label="From (default: now)" name="from" kind="date" value=from />
            <div id="fire-times" role="status">{list}</div>
        </section>
    }
    .into_any()
}
