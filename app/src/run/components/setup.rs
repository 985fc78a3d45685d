//! The lab's set-up: the bar above the stage, and the panel behind its button. Each change starts the lab again.

use std::collections::BTreeSet;
use std::ops::RangeInclusive;

use domain::capability::MissingCapability;
use domain::setup::{Gated, Handler, Setup, SetupChange};
use domain::strategy::SHOWN_BY_DEFAULT;
use film::{lock_title, strategy_title};
use leptos::prelude::*;

use super::button::{appearance, button};
use super::menu::{Menu, link_to, menu_button, picker};
use super::view_state::{Notice, ViewState};
use crate::run::state::menu::setup::{SIZES, Ticks};
use crate::run::state::menu::{MenuTarget, Start};
use crate::ui::icons::Icon;
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive, words};

pub(super) fn bar(state: ViewState) -> AnyView {
    let lock = reactive(move || lock_title(&state.setup.read().strategy));
    let count = reactive(move || state.setup.read().replicas.len());
    let check = reactive(move || words::checks(&state.setup.read().guard));
    view! {
        <h1 class="sr">"The lab"</h1>
        <section class="lab-setup" aria-label="Set-up">
            {labelled_control("lab-wide", "Lock", lock_buttons(state))}
            {labelled_control("lab-narrow grow", "Lock", picker(state, Menu::Of(MenuTarget::AllLocks), "btn lab-pick", lock))}
            {labelled_control("lab-wide", "Replicas", replica_count_buttons(state))}
            {labelled_control("lab-narrow", "Replicas", picker(state, Menu::Of(MenuTarget::Sizes), "btn lab-pick", count))}
            {labelled_control("lab-check", "Bank’s check", picker(state, Menu::Of(MenuTarget::Checks), "btn lab-pick", check))}
            {retry_switch(state)}
            {menu_button(state, Menu::Setup, "btn lab-tune", view! { <Icon name="sliders" /><span>"Set-up"</span> }.into_any())}
            {labelled_control("lab-ticks hide-s", "Ticks", tick_mode_buttons(state))}
            {picker(state, Menu::ThisRun, "btn lab-pick hide-s", "This run".into_any())}
        </section>
    }
    .into_any()
}

fn labelled_control(class: &str, label: &'static str, control: AnyView) -> AnyView {
    view! { <div class=format!("lab-field {class}") role="group" aria-label=label><span>{label}</span>{control}</div> }
        .into_any()
}

/// One button of a form that also works without scripts. `field` is its name and value there.
fn segment_button(state: ViewState, title: &str, field: [&str; 2], start: Start, is_chosen: Signal<bool>) -> AnyView {
    let missing_capability = untrack(|| state.missing_capability_for(&start));
    let choose = move |event: web_sys::MouseEvent| {
        event.prevent_default();
        if !is_chosen.get() {
            state.restart_lab(start.clone());
        }
    };
    let [name, value] = field.map(str::to_owned);
    view! {
        <button
            name=name
            value=value
            aria-pressed=move || is_chosen.get().to_string()
            aria-disabled=missing_capability.is_some().then_some("true")
            title=missing_capability.map(MissingCapability::text)
            on:click=choose
        >
            {title.to_owned()}
        </button>
    }
    .into_any()
}

fn lock_buttons(state: ViewState) -> AnyView {
    let is_chosen = move |name: &str| state.setup.read().strategy == name.into();
    let main_lock_buttons = SHOWN_BY_DEFAULT.map(|name| {
        let title = strategy_title(name).unwrap_or(name);
        segment_button(state, title, ["strategy", name], Start::lock(name), Signal::derive(move || is_chosen(name)))
    });
    let is_other = move || !SHOWN_BY_DEFAULT.into_iter().any(is_chosen);
    let title = move || if is_other() { lock_title(&state.setup.read().strategy) } else { "More".to_owned() };
    view! {
        <form class="seg" class:lab-other=is_other method="post" action="/lab">
            {main_lock_buttons}{picker(state, Menu::Of(MenuTarget::MoreLocks), "lab-pick", title.into_any())}
        </form>
    }
    .into_any()
}

/// A number that was chosen elsewhere gets a button too.
fn replica_count_buttons(state: ViewState) -> AnyView {
    let count = move || state.setup.read().replicas.len();
    let offered = move || SIZES.into_iter().chain([count()]).collect::<BTreeSet<_>>();
    let button = move |size: usize| {
        let text = size.to_string();
        segment_button(
            state,
            &text,
            ["replicas", &text],
            Start::Replicas(size),
            Signal::derive(move || count() == size),
        )
    };
    view! { <form class="seg lab-sizes" method="post" action="/lab"><Keyed each=offered key=|size| *size children=button /></form> }.into_any()
}

fn tick_mode_buttons(state: ViewState) -> AnyView {
    let is_on_timers = move || state.setup.read().gated == Gated::No;
    view! {
        <form class="seg" method="post" action="/lab">
            {segment_button(state, "By hand", ["gated", "true"], Start::Ticks(Ticks::ByHand), Signal::derive(move || !is_on_timers()))}
            {segment_button(state, "On timers", ["gated", "false"], Start::Ticks(Ticks::OnTimers), Signal::derive(is_on_timers))}
        </form>
    }
    .into_any()
}

fn retry_switch(state: ViewState) -> AnyView {
    let always_retries = move || state.setup.read().retries_by_itself();
    let is_on = move || always_retries() || state.setup.read().retry;
    let note = move || match (always_retries(), is_on()) {
        (true, _) => "this lock always retries",
        (_, true) => "another replica retries",
        (_, false) => "nobody tries again",
    };
    view! {
        <div class="lab-field">
            <span id="retry-label">"Retry"<span>" an unfinished tick"</span></span>
            <button
                class="btn lab-retry"
                role="switch"
                aria-labelledby="retry-label"
                title=note
                aria-checked=move || is_on().to_string()
                aria-disabled=move || always_retries().then_some("true")
                on:click=move |_| if !always_retries() { state.restart_lab(Start::with(|setup_change| setup_change.retry = Some(!is_on()))) }
            >
                <i class="lab-toggle"></i>{reactive(move || if is_on() { "On" } else { "Off" })}
            </button>
        </div>
    }
    .into_any()
}

pub(super) fn panel(state: ViewState) -> AnyView {
    let can_keep = state.with_live_untracked(|run| run.strategy().is_some_and(|info| info.can_keep_lock()));
    let lock_at_least_field = || {
        seconds_field(
            state,
            "Keep the lock at least",
            0..=Setup::MAX_DURATION_MS,
            |setup| setup.lock_at_least_ms,
            |setup_change, ms| setup_change.lock_at_least_ms = Some(ms),
        )
    };
    let divider = || view! { <hr /> }.into_any();
    let start_again = move |_| {
        state.restart_lab(Start::with(|_| ()));
        super::menu::close(state);
    };
    let phone_only_rows = view! {
        <div class="show-s">
            <hr />
            <div class="pop-row">"Ticks"{tick_mode_buttons(state)}</div>
            <button class="pop-row" on:click=start_again>"Start again"</button>
            {link_to(state, Menu::ThisRun, "This run")}
        </div>
    };
    vec![
        replica_stepper(state),
        seconds_field(
            state,
            "The job takes",
            0..=Setup::MAX_DURATION_MS,
            |setup| setup.work_ms,
            |setup_change, ms| setup_change.work_ms = Some(ms),
        ),
        seconds_field(
            state,
            "On timers, a tick every",
            1000..=60_000,
            |setup| setup.every_s * 1000,
            |setup_change, ms| setup_change.every_s = Some(ms / 1000),
        ),
        divider(),
        seconds_field(
            state,
            "Lease",
            100..=Setup::MAX_DURATION_MS,
            |setup| setup.lease_ms,
            |setup_change, ms| setup_change.lease_ms = Some(ms),
        ),
        can_keep.then(lock_at_least_field).into_any(),
        switch_row(
            state,
            "Renew the lease",
            |setup| setup.renew,
            |setup, setup_change| setup_change.renew = Some(!setup.renew),
        ),
        divider(),
        switch_row(
            state,
            "The job checks its lease",
            |setup| !setup.handler.is_stubborn(),
            |setup, setup_change| {
                setup_change.handler = find_handler(!setup.handler.is_stubborn(), setup.handler.blocks())
            },
        ),
        switch_row(
            state,
            "The job blocks renewals",
            |setup| setup.handler.blocks(),
            |setup, setup_change| {
                setup_change.handler = find_handler(setup.handler.is_stubborn(), !setup.handler.blocks())
            },
        ),
        phone_only_rows.into_any(),
    ]
    .into_any()
}

fn find_handler(is_stubborn: bool, blocks: bool) -> Option<Handler> {
    Handler::ALL.into_iter().find(|handler| handler.is_stubborn() == is_stubborn && handler.blocks() == blocks)
}

fn replica_stepper(state: ViewState) -> AnyView {
    let count = move || state.setup.read().replicas.len();
    let fewer = button(
        "lab-page",
        move || appearance("minus", "Fewer replicas").enabled_if(count() > 1),
        move || state.restart_lab(Start::Replicas(count() - 1)),
    );
    let more = button(
        "lab-page",
        move || appearance("plus", "More replicas").enabled_if(count() < Setup::MAX_LIVE_REPLICAS),
        move || state.restart_lab(Start::Replicas(count() + 1)),
    );
    view! {
        <div class="pop-row">
            "Replicas"<span class="row">{fewer}<output>{reactive(count)}</output>{more}</span>
        </div>
    }
    .into_any()
}

fn switch_row(
    state: ViewState,
    label: &'static str,
    is_on: fn(&Setup) -> bool,
    flip: fn(&Setup, &mut SetupChange),
) -> AnyView {
    let flip = move |_| state.restart_lab(Start::with(|setup_change| flip(&state.setup.get(), setup_change)));
    view! {
        <button class="pop-row" role="switch" aria-checked=move || is_on(&state.setup.read()).to_string() on:click=flip>
            {label}<i class="lab-toggle"></i>
        </button>
    }
    .into_any()
}

/// A field in seconds for a setting in milliseconds.
fn seconds_field(
    state: ViewState,
    label: &'static str,
    range: RangeInclusive<u64>,
    read: fn(&Setup) -> u64,
    write: fn(&mut SetupChange, u64),
) -> AnyView {
    let text = |ms: u64| (ms as f64 / 1000.0).to_string();
    let value = memo(move || text(read(&state.setup.read())));
    let change = move |event: web_sys::Event| {
        let input: web_sys::HtmlInputElement = event_target(&event);
        let ms = (input.value_as_number() * 1000.0).round();
        if ms >= 0.0 && range.contains(&(ms as u64)) {
            state.restart_lab(Start::with(|setup_change| write(setup_change, ms as u64)));
        } else {
            let detail = format!("Enter a time from {} to {} seconds.", text(*range.start()), text(*range.end()));
            state.notice.set(Some(Notice { title: format!("“{label}” was not changed"), detail }));
        }
        input.set_value(&text(read(&state.setup.read())));
    };
    view! {
        <label class="pop-row">{label}<span class="row"><input type="number" step="any" prop:value=value on:change=change />"s"</span></label>
    }
    .into_any()
}
