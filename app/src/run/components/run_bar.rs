//! The settings bar of a run. Settings can be changed while the run is live. If the server rejects a change, the
//! control reverts to the current value.

use leptos::prelude::*;
use locks::setup::{Handler, Setup};
use locks::strategy;
use serde_json::{Value, json};

use super::keys::fire;
use super::view_state::{Notice, ViewState, view_state};
use crate::run::state::RunState;
use crate::ui::icons::Icon;
use crate::ui::words;

#[component]
pub(crate) fn RunBar() -> impl IntoView {
    let state = view_state();
    let setup = Memo::new(move |_| state.with_setup(|stage| stage.setup.clone()));
    let count = Memo::new(move |_| state.with_setup(|stage| stage.replicas.len()));
    let open = RwSignal::new(false);
    let id = state.id.get_value();
    let summary = move || {
        let n = count.get();
        let replicas = if n == 1 { "replica" } else { "replicas" };
        format!("guard {}, {n} {replicas}", words::guards(&setup.read().guard))
    };
    view! {
        <section
            class="runbar"
            aria-label="Set-up of this run"
            on:keydown=move |event| {
                if event.key() == "Escape" {
                    open.set(false);
                }
            }
        >
            <button
                class="btn show-s grow setup-b"
                aria-expanded=move || if open.get() { "true" } else { "false" }
                aria-controls="setup"
                on:click=move |_| open.update(|open| *open = !*open)
            >
                <Icon name="sliders" />
                <code>{move || setup.read().strategy.to_string()}</code>
                <span class="muted">{summary}</span>
            </button>
            <div class=move || if open.get() { "setup open" } else { "setup" } id="setup">
                <Settings setup />
                <ReplicaCount count />
            </div>
            <span class="grow hide-s"></span>
            {state.owner.then(|| view! { <StepSwitch /> })}
            <a class="muted num hide-s run-id" href=format!("/runs/{id}") rel="external" title="A link to this run">
                "run "
                {id.get(..4).unwrap_or(&id).to_owned()}
            </a>
            <Show when=move || state.owner>
                <button class="btn btn-main" on:click=move |_| fire(state)>
                    "Fire slot "
                    <kbd class="hide-s">"f"</kbd>
                </button>
            </Show>
        </section>
    }
    .into_any()
}

#[component]
fn Settings(setup: Memo<Setup>) -> impl IntoView {
    let state = view_state();
    view! {
        <Pick
            label="Strategy"
            mono=true
            groups=strategies(&setup.read_untracked())
            value=Signal::derive(move || setup.read().strategy.to_string())
            change=|value| json!({ "strategy": value })
        />
        <Pick
            label="Guard"
            mono=true
            groups=guards()
            value=Signal::derive(move || words::guards(&setup.read().guard))
            change=|value| json!({ "guard": value })
        />
        <Number label="Lease" unit="ms" min=100 max=600_000 value=|setup| setup.lease_ms key="lease_ms" setup />
        <Number label="Work" unit="ms" min=0 max=60_000 value=|setup| setup.work_ms key="work_ms" setup />
        <Number label="Every" unit="s" min=1 max=60 value=|setup| setup.every_s key="every_s" setup />
        <Pick
            label="Handler"
            mono=false
            groups=handlers()
            value=Signal::derive(move || setup.read().handler.name().to_owned())
            change=|value| json!({ "handler": value })
        />
        <label class="check" title=words::RENEW>
            <input
                type="checkbox"
                disabled=!state.owner
                checked=setup.get_untracked().renew
                prop:checked=move || {
                    state.refused.track();
                    setup.read().renew
                }
                on:change=move |event| change_setup(state, json!({ "renew": event_target_checked(&event) }))
            />
            "Renew"
        </label>
    }
    .into_any()
}

#[component]
fn ReplicaCount(count: Memo<usize>) -> impl IntoView {
    let state = view_state();
    // Replicas are added and removed one at a time. Clicks are ignored until the run has confirmed the last change.
    let pending = RwSignal::new(false);
    Effect::new(move |_| {
        state.refused.track();
        count.track();
        pending.set(false);
    });
    let change_replicas = move |action: Option<Value>| {
        if let (false, Some(action)) = (pending.get_untracked(), action) {
            pending.set(true);
            state.act(action);
        }
    };
    let busy = move || if pending.get() { "true" } else { "false" };
    view! {
        <span class="field">
            <span>"Replicas"</span>
            <span class="seg seg-s" role="group" aria-label="Replicas">
                <button
                    aria-label="Remove a replica"
                    disabled=move || { !state.owner || count.get() <= 1 }
                    aria-disabled=busy
                    on:click=move |_| change_replicas(last_replica(state).map(|name| json!({ "remove": name })))
                >
                    <Icon name="minus" small=true />
                </button>
                <span class="num b ink">{count}</span>
                <button
                    aria-label="Add a replica"
                    disabled=move || { !state.owner || count.get() >= Setup::MAX_LIVE_REPLICAS }
                    aria-disabled=busy
                    on:click=move |_| change_replicas(unused_name(state).map(|name| json!({ "add": name })))
                >
                    <Icon name="plus" small=true />
                </button>
            </span>
        </span>
    }
    .into_any()
}

/// A button that switches between step-by-step and free-running mode. Switching starts a new run.
#[component]
fn StepSwitch() -> impl IntoView {
    let gated = view_state().peek(RunState::is_gated);
    let (to, name) = if gated { ("false", "Run freely") } else { ("true", "Step by step") };
    view! {
        <form method="post" action="/lab">
            <button class="btn" name="gated" value=to title="Starts a new run. The current run stays on the Runs page.">
                {name}
                <span class="sr">", starts a new run"</span>
            </button>
        </form>
    }
    .into_any()
}

fn change_setup(state: ViewState, change: Value) {
    state.act(json!({ "set": change }));
}

/// The first replica name that is not in use.
fn unused_name(state: ViewState) -> Option<String> {
    untrack(|| state.with_live(|stage| ('A'..='I').map(String::from).find(|name| !stage.replicas.contains_key(name))))
}

fn last_replica(state: ViewState) -> Option<String> {
    untrack(|| state.with_live(|stage| stage.replicas.keys().next_back().cloned()))
}

/// One option of a drop-down list.
struct Choice {
    value: String,
    text: String,
    /// Whether this strategy variant is deliberately broken. If so, its label ends in "(broken)".
    broken: bool,
}

/// The heading of a group of options, and the options.
type Group = (&'static str, Vec<Choice>);

fn choice(value: impl Into<String>, text: &str) -> Choice {
    Choice { value: value.into(), text: text.to_owned(), broken: false }
}

fn handlers() -> Vec<Group> {
    vec![("", Handler::ALL.map(|handler| choice(handler.name(), words::handler_text(handler))).into())]
}

/// The options of the strategy menu: each built-in strategy with its sound variants, then the user's own locks, and
/// last the variants that are broken on purpose.
fn strategies(setup: &Setup) -> Vec<Group> {
    let variants = |info: &'static strategy::Info, broken: bool| {
        let variants = info.variants.iter().filter(move |variant| variant.broken == broken);
        variants
            .map(move |variant| Choice { broken, ..choice(format!("{}/{}", info.name, variant.name), variant.text) })
    };
    let own: Vec<Choice> =
        setup.own_locks.iter().map(|(name, lock)| choice(format!("own/{name}"), &lock.title)).collect();
    strategy::ALL
        .iter()
        .map(|info| (info.name, [choice(info.name, info.text)].into_iter().chain(variants(info, false)).collect()))
        .chain((!own.is_empty()).then_some(("your locks", own)))
        .chain([("broken on purpose", strategy::ALL.iter().flat_map(|info| variants(info, true)).collect())])
        .collect()
}

fn guards() -> Vec<Group> {
    let mut values = vec![choice("none", "checks nothing")];
    values.extend(locks::guard::Guard::ALL.map(|guard| choice(guard.to_string(), words::guard_text(guard))));
    vec![("", values)]
}

/// A drop-down list that changes one setting of the run.
#[component]
fn Pick(
    label: &'static str,
    mono: bool,
    groups: Vec<Group>,
    value: Signal<String>,
    change: fn(String) -> Value,
) -> impl IntoView {
    let state = view_state();
    let listed: Vec<String> =
        groups.iter().flat_map(|(_, choices)| choices).map(|choice| choice.value.clone()).collect();
    // A scenario can set a value that is not offered here, such as a list of guards.
    let unlisted = Memo::new(move |_| Some(value.get()).filter(|value| !listed.contains(value)));
    let options = groups.into_iter().map(|group| view! { <Options group selected=value.get_untracked() /> });
    view! {
        <label class="field">
            <span>{label}</span>
            <select
                class=if mono { "pick mono" } else { "pick" }
                disabled=!state.owner
                prop:value=move || {
                    state.refused.track();
                    value.get()
                }
                on:change=move |event| change_setup(state, change(event_target_value(&event)))
            >
                {move || unlisted.get().map(|value| view! { <option selected>{value}</option> })}
                {options.collect_view()}
            </select>
        </label>
    }
    .into_any()
}

/// The options of a group, under its heading if it has one.
#[component]
fn Options(group: Group, selected: String) -> impl IntoView {
    let (heading, choices) = group;
    let option = |choice: Choice| {
        let is_selected = choice.value == selected;
        let label = format!("{}{}", choice.value, if choice.broken { " (broken)" } else { "" });
        view! { <option value=choice.value title=choice.text selected=is_selected>{label}</option> }
    };
    let options = choices.into_iter().map(option).collect_view();
    if heading.is_empty() {
        options.into_any()
    } else {
        view! { <optgroup label=heading>{options}</optgroup> }.into_any()
    }
}

/// A number field that changes one setting of the run.
#[component]
fn Number(
    label: &'static str,
    unit: &'static str,
    min: u64,
    max: u64,
    value: fn(&Setup) -> u64,
    key: &'static str,
    setup: Memo<Setup>,
) -> impl IntoView {
    let state = view_state();
    let on_change = move |event: web_sys::Event| {
        if let Some(number) = event_target_value(&event).trim().parse::<u64>().ok().filter(|n| (min..=max).contains(n))
        {
            return change_setup(state, json!({ key: number }));
        }
        let detail = format!("Enter a whole number from {min} to {max} ({unit}).");
        state.notice.set(Some(Notice { title: format!("“{label}” was not changed"), detail }));
        // Count this as a rejected action, which makes the field revert to the setting's current value.
        state.refused.update(|n| *n += 1);
    };
    view! {
        <label class="field">
            <span>{label}</span>
            <span class="pick pick-n">
                <input
                    type="number"
                    inputmode="numeric"
                    min=min
                    max=max
                    disabled=!state.owner
                    value=value(&setup.get_untracked())
                    prop:value=move || {
                        state.refused.track();
                        value(&setup.read()).to_string()
                    }
                    on:change=on_change
                />
                <span class="muted">{unit}</span>
            </span>
        </label>
    }
    .into_any()
}
