//! The toolbar below the set-up: one-click faults, the run's name, and buttons to save or share the run.

use leptos::html;
use leptos::prelude::*;

use super::view_state::{Stream, view_state};
use crate::run::data::MAX_NAME_CHARS;
use crate::run::state::RunState;
use crate::ui::client::http::{self, Body};
use crate::ui::icons::Icon;

mod regression;
mod search;
mod share;
mod shortcuts;

use regression::SaveTest;
use search::Search;
use share::Share;
use shortcuts::Shortcuts;

#[component]
pub(super) fn ToolBar(can_rename: bool) -> impl IntoView {
    let state = view_state();
    let status = RwSignal::new(None);
    let has_shortcuts = state.owner && !state.peek(RunState::is_gated);
    let has_strategy = !state.peek(RunState::is_of_application);
    let guest_note = move || {
        (!state.owner && state.stream.get() != Stream::None)
            .then(|| format!("You are watching the run “{}” live. Only its owner can change it.", state.title.get()))
    };
    let end = state.owner.then(|| {
        view! {
            <form method="post" action=format!("/runs/{}/end", state.id.get_value())>
                <button class="btn btn-s" title="Saves this run and stops its processes">"End run"</button>
            </form>
            <a class="btn btn-s" href="/lab?view=simple">"Simple view"</a>
        }
    });
    view! {
        <section class="run-tools" aria-label="Tools for this run">
            {has_shortcuts.then(|| view! { <Shortcuts status /> })}
            <p class="tools-status ink2" role="status">{move || status.get().or_else(guest_note)}</p>
            {can_rename.then(|| view! { <RunName status /> })}
            {has_strategy.then(|| view! { <Search /> })}
            <Share />
            {has_strategy.then(|| view! { <SaveTest /> })}
            {end}
        </section>
    }
    .into_any()
}

#[component]
fn RunName(status: RwSignal<Option<String>>) -> impl IntoView {
    let state = view_state();
    let rename = move |event: web_sys::Event| {
        let input: web_sys::HtmlInputElement = event_target(&event);
        leptos::task::spawn_local(async move {
            let name = input.value();
            let error =
                http::send("PUT", &format!("/api/runs/{}/name", state.id.get_value()), Body::Text(&name)).await.err();
            match error {
                None => state.title.set(name),
                Some(_) => input.set_value(&state.title.read_untracked()),
            }
            status.set(error.is_none().then(|| "The name is saved.".to_owned()));
            state.notice.set(error);
        });
    };
    let name = state.title.get_untracked();
    view! {
        <label class="field with-scripts">
            <span>"Name"</span>
            <input class="pick" id="run-name" maxlength=MAX_NAME_CHARS autocomplete="off" value=name on:change=rename />
        </label>
    }
    .into_any()
}

#[component]
fn Modal(title: &'static str, dialog: NodeRef<html::Dialog>, children: Children) -> impl IntoView {
    let close = move |_| _ = dialog.get_untracked().map(|dialog| dialog.close());
    view! {
        <dialog class="help" aria-label=title node_ref=dialog>
            <header class="panel-h">
                <h2>{title}</h2>
                <span class="grow"></span>
                <button class="btn btn-quiet btn-s btn-ic" aria-label="Close" on:click=close><Icon name="x" /></button>
            </header>
            <div class="tools-dialog">{children()}</div>
        </dialog>
    }
    .into_any()
}
