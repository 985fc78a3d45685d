//! The form. Its fields are built once, to keep the focus and what is being typed.

use leptos::html;
use leptos::prelude::*;

use super::data::FieldData;
use super::{PATH, TimesState};
use crate::ui::client::http;
use crate::ui::{memo, reactive, with_code};

const ABOUT_TEXT: &str = "These are real runs of a plain cron job that doesn’t retry, check its lease or send an \
                     idempotency key. Aegis’s database lease stands in for ShedLock on SQL.";
/// How many of the fields describe the job. The others describe its lock.
const JOB_FIELD_COUNT: usize = 4;

pub(super) fn view(state: TimesState) -> AnyView {
    let form = state.form;
    let page = state.page.get_untracked();
    let mut job_fields: Vec<AnyView> =
        page.fields.into_iter().enumerate().map(|(index, data)| field(state, index, data)).collect();
    let lock_fields = job_fields.split_off(JOB_FIELD_COUNT);
    let submit = move |event: web_sys::SubmitEvent| {
        event.prevent_default();
        let fill = http::form_fields(&event).into_iter().find(|(name, _)| name == "fill");
        state.submit(fill.map(|(_, value)| value));
    };
    view! {
        <form id="times-form" class="panel times-form" action=PATH autocomplete="off" node_ref=form.node on:submit=submit
            on:input=move |event| form.on_input(&event)>
            <h1>"Try your own lock times"</h1>
            // Enter presses a form's first button.
            <button hidden>"Run"</button>
            <input type="hidden" name="wait_for" value="all" />
            <fieldset><legend>"Your job"</legend>{job_fields}{interval_hint(state)}</fieldset>
            <fieldset>
                <legend>"Your lock"</legend>
                {lock_fields}
                <label class="check">
                    <input type="checkbox" name="renew" checked=page.is_renewed />"Renew it while the job runs"
                </label>
            </fieldset>
            <p class="acts">
                <button class="btn btn-main without-scripts">"Run these times"</button>
                <button class="btn btn-main" name="fill" value="suggestion">"Suggest times"</button>
                <a class="btn" href="#times-code">"Get the code"</a>
            </p>
            <p class="times-note">{ABOUT_TEXT}</p>
        </form>
    }
    .into_any()
}

fn field(
    state: TimesState,
    index: usize,
    FieldData { name, label, hint, text, stops, stop, .. }: FieldData,
) -> AnyView {
    let (input, slider) = (NodeRef::<html::Input>::new(), NodeRef::<html::Input>::new());
    let data = memo(move || state.page.read().fields[index].clone());
    let set_input_text = move |text: &str| _ = input.get_untracked().map(|input| input.set_value(text));
    let nearest_stop = memo(move || data.read().stop);
    Effect::new(move |_| slider.get().map(|slider| slider.set_value(&nearest_stop.get().to_string())));
    let last_stop = stops.len() - 1;
    let slider_value_text = RwSignal::new(text.clone());
    Effect::new(move |_| slider_value_text.set(data.read().text.clone()));
    let slide = move |event| {
        if let Some(text) = event_target_value(&event).parse().ok().and_then(|stop: usize| stops.get(stop)) {
            set_input_text(text);
            slider_value_text.set(text.clone());
        }
    };
    let problem = memo(move || data.read().problem.clone());
    let [id, label_id, note_id] = ["", "-label", "-note"].map(|part| format!("times-{name}{part}"));
    view! {
        <div class="times-field">
            <label id=label_id.clone() for=id.clone()>{with_code(&label)}</label>
            <input type="text" id=id name=name value=text node_ref=input spellcheck="false" autocapitalize="off"
                aria-describedby=note_id.clone() aria-invalid=move || problem.read().is_some().to_string() />
            <input type="range" class="with-scripts" min="0" max=last_stop value=stop node_ref=slider
                aria-labelledby=label_id aria-valuetext=move || slider_value_text.get() on:input=slide
                on:change=move |_| state.form.request_submit() />
            <div id=note_id class="times-note">
                <p class="bad" role="alert">{reactive(move || problem.get().map(|text| with_code(&text)))}</p>
                {hint.map(|text| view! { <p>{with_code(&text)}</p> })}
            </div>
        </div>
    }
    .into_any()
}

fn interval_hint(state: TimesState) -> AnyView {
    let late = memo(move || state.page.read().interval_late.clone());
    view! {
        <p class="times-note">
            {with_code("With cron it’s seconds. With `fixedRate` or `fixedDelay`, it can be almost a whole period. ")}
            <button class="link" name="fill" value="late" hidden=move || late.read().is_none()>
                {reactive(move || format!("Use {}", late.get().unwrap_or_default()))}
            </button>
        </p>
    }
    .into_any()
}
