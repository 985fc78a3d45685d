//! The panel "This run", and the panels that it leads to: `share`, `regression` and `search`.

use leptos::prelude::*;

use super::menu::{Menu, link_to};
use super::view_state::ViewState;
use crate::run::data::MAX_NAME_CHARS;
use crate::run::heading::Subject;
use crate::ui::client::http::{self, RequestBody};

pub(super) mod regression;
pub(super) mod search;
pub(super) mod share;

pub(super) fn this_run(state: ViewState) -> AnyView {
    let has_strategy = !matches!(*state.subject.read_value(), Subject::Application { .. })
        && !state.setup.read_untracked().needs_scripts();
    view! {
        {state.can_rename.then(|| name_field(state))}
        {link_to(state, Menu::Share, "Share")}
        {has_strategy.then(|| link_to(state, Menu::RegressionTest, "Save as a regression test"))}
        {(has_strategy && !state.is_owner).then(|| link_to(state, Menu::Search, "How can this break?"))}
        <a class="pop-row" href=move || format!("/runs/compare?run={}", state.id.get())>"Compare with …"</a>
        {state.is_owner.then(|| view! { <hr />{end_run_form(state)} })}
    }
    .into_any()
}

pub(super) fn end_run_form(state: ViewState) -> AnyView {
    view! {
        <form method="post" action=move || format!("/runs/{}/end", state.id.get())>
            <button class="pop-row"><span>"End the run"</span><small>"it stays in Runs"</small></button>
        </form>
    }
    .into_any()
}

fn name_field(state: ViewState) -> AnyView {
    let status = RwSignal::new(None);
    let rename = move |event: web_sys::Event| {
        let input: web_sys::HtmlInputElement = event_target(&event);
        leptos::task::spawn_local(async move {
            let name = input.value();
            let error = http::send("PUT", &state.api_path("name"), RequestBody::Text(&name)).await.err();
            match error {
                None => state.title.set(name),
                Some(_) => input.set_value(&state.title.read_untracked()),
            }
            status.try_set(error.is_none().then_some("The name is saved."));
            state.notice.set(error);
        });
    };
    view! {
        <div class="pop-row">
            <input id="run-name" aria-label="Name" maxlength=MAX_NAME_CHARS autocomplete="off" prop:value=state.title on:change=rename />
            <small role="status">{status}</small>
        </div>
    }
    .into_any()
}
