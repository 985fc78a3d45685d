//! The form that adds or edits a schedule, with a preview of its fire times.

use domain::catalog::{Dialect, Misfire, Schedule};
use leptos::prelude::*;
use serde_json::{Value, json};

use super::{Input, change_catalog};
use crate::run::components::view_state::view_state;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::{client, memo, reactive};

/// The texts in the form's fields.
#[derive(Clone, Copy, Default)]
struct ScheduleDraft {
    name: RwSignal<String>,
    cron: RwSignal<String>,
    dialect: RwSignal<String>,
    time_zone: RwSignal<String>,
    work_ms: RwSignal<String>,
    misfire: RwSignal<String>,
    misfire_grace_ms: RwSignal<String>,
}

impl ScheduleDraft {
    fn fill(self, schedule: Schedule) {
        self.name.set(schedule.name);
        self.cron.set(schedule.cron);
        self.dialect.set(schedule.dialect.name().to_owned());
        self.time_zone.set(schedule.time_zone);
        self.work_ms.set(schedule.work_ms.map(|ms| ms.to_string()).unwrap_or_default());
        self.misfire.set(schedule.misfire.name().to_owned());
        self.misfire_grace_ms.set(schedule.misfire_grace_ms.map(|ms| ms.to_string()).unwrap_or_default());
    }

    fn to_catalog_change(self, original: Option<Schedule>) -> Value {
        let ms_or_default = |field: RwSignal<String>| match field.get().trim() {
            "" => json!("default"),
            text => text.parse::<i64>().map_or_else(|_| json!(text), Value::from),
        };
        let mut change = json!({
            "dialect": self.dialect.get(),
            "time_zone": self.time_zone.get(),
            "work_ms": ms_or_default(self.work_ms),
            "misfire": self.misfire.get(),
            "misfire_grace_ms": ms_or_default(self.misfire_grace_ms),
        });
        change[if original.is_some() { "edit" } else { "add" }] = json!(self.name.get().trim());
        // Send the cron expression only if it or its dialect was edited. Once a built-in schedule has its own
        // expression, the `every_s` setting no longer applies to it.
        if original
            .is_none_or(|original| original.cron != self.cron.get() || original.dialect.name() != self.dialect.get())
        {
            change["cron"] = json!(self.cron.get());
        }
        change
    }
}

#[component]
pub(super) fn ScheduleForm(editing: RwSignal<Option<Schedule>>) -> impl IntoView {
    let state = view_state();
    let draft = ScheduleDraft::default();
    let error = RwSignal::new(None);
    let is_new = move || editing.read().is_none();
    Effect::new(move |_| {
        draft.fill(editing.get().unwrap_or_else(|| Schedule::new("", "")));
        error.set(None);
        if !is_new() {
            client::focus("#schedule-form [name=cron]");
        }
    });
    let submit = move |event: web_sys::SubmitEvent| {
        event.prevent_default();
        change_catalog(state, draft.to_catalog_change(editing.get()), error, move || _ = editing.try_set(None));
    };
    view! {
        <form id="schedule-form" on:submit=submit>
            <h3>
                {reactive(move || editing.get().map_or("Add a schedule".to_owned(), |schedule| format!("Edit {}", schedule.name)))}
            </h3>
            <div class="catalog-fields">
                <Show when=is_new><Input label="Name" name="name" value=draft.name example="nightly-backup" /></Show>
                <Input label="Cron expression" name="cron" value=draft.cron example="30 2 * * mon-fri" />
                <label>
                    "Dialect"
                    <select name="dialect" prop:value=draft.dialect on:change=move |event| draft.dialect.set(event_target_value(&event))>
                        {Dialect::ALL.map(|dialect| view! { <option value=dialect.name()>{dialect_label(dialect)}</option> })}
                    </select>
                </label>
                <Input label="Time zone" name="time_zone" value=draft.time_zone example="Europe/Berlin" />
                <Input label="Work, ms" name="work_ms" value=draft.work_ms example="default" />
                <label>
                    "Missed ticks"
                    <select name="misfire" prop:value=draft.misfire on:change=move |event| draft.misfire.set(event_target_value(&event))>
                        {Misfire::RULES.map(|rule| view! { <option value=rule.name()>{rule.description()}</option> })}
                    </select>
                </label>
                <Input label="Grace time, ms" name="misfire_grace_ms" value=draft.misfire_grace_ms example="default" />
            </div>
            <p class="row">
                <button class="btn btn-main">{reactive(move || if is_new() { "Add" } else { "Save" })}</button>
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

fn dialect_label(dialect: Dialect) -> &'static str {
    if dialect == Dialect::Default { "not set (cron)" } else { dialect.scheduler() }
}

#[component]
fn Preview(draft: ScheduleDraft) -> impl IntoView {
    let from = RwSignal::new(String::new());
    let fields = memo(move || {
        let fields = [("cron", draft.cron), ("dialect", draft.dialect), ("time_zone", draft.time_zone), ("from", from)];
        fields.map(|(name, value)| (name.to_owned(), value.get())).to_vec()
    });
    let times = RwSignal::<Result<Vec<String>, String>>::new(Ok(Vec::new()));
    let warnings = RwSignal::new(Vec::<String>::new());
    Effect::new(move |_| {
        let sent_fields = fields.get();
        warnings.set(Vec::new());
        if draft.cron.read().trim().is_empty() {
            return times.set(Ok(Vec::new()));
        }
        leptos::task::spawn_local(async move {
            let answer = http::json("POST", "/api/schedules/preview", RequestBody::Form(&sent_fields)).await;
            // Ignore the response if the user has typed more in the meantime.
            let is_current = || fields.try_get_untracked().as_ref() == Some(&sent_fields);
            if !is_current() {
                return;
            }
            times.set(answer.unwrap_or_else(|notice| Err(notice.title)));
            let answer = http::json("POST", "/api/schedules/warnings", RequestBody::Form(&sent_fields)).await;
            if is_current() {
                warnings.set(answer.unwrap_or_default());
            }
        });
    });
    let list = move || {
        match times.get() {
        Ok(_) if draft.cron.read().trim().is_empty() => {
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
            <div id="fire-times" role="status">{reactive(list)}</div>
            <div id="schedule-warnings" role="status">
                {reactive(move || {
                    warnings.get().into_iter().map(|text| view! { <p><b>"Warning: "</b>{text}</p> }).collect_view()
                })}
            </div>
        </section>
    }
    .into_any()
}
