//! The inspector: a panel with the tabs Wire, Machine, Rows & keys, Schedules, Log and Scenario. The run of a user's
//! application has Wire, Output and Log.

use leptos::ev::KeyboardEvent;
use leptos::prelude::*;
use wasm_bindgen::JsCast;

use super::view_state::{Part, view_state_of};
use crate::run::state::RunState;
use crate::ui::words;

mod log;
mod machine;
mod scenario;
mod schedules;
mod sheets;
mod wire;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Tab {
    Wire,
    Machine,
    Sheets,
    Schedules,
    Log,
    Scenario,
    Output,
}

impl Tab {
    const ALL: [Tab; 6] = [Tab::Wire, Tab::Machine, Tab::Sheets, Tab::Schedules, Tab::Log, Tab::Scenario];
    /// An application has no strategy, rows or script that the lab knows.
    const OF_APPLICATION: [Tab; 3] = [Tab::Wire, Tab::Output, Tab::Log];

    fn name(self) -> &'static str {
        match self {
            Tab::Wire => "Wire",
            Tab::Machine => "Machine",
            Tab::Sheets => "Rows & keys",
            Tab::Schedules => "Schedules",
            Tab::Log => "Log",
            Tab::Scenario => "Scenario",
            Tab::Output => "Output",
        }
    }

    fn id(self) -> &'static str {
        match self {
            Tab::Wire => "tab-wire",
            Tab::Machine => "tab-machine",
            Tab::Sheets => "tab-rows",
            Tab::Schedules => "tab-schedules",
            Tab::Log => "tab-log",
            Tab::Scenario => "tab-scenario",
            Tab::Output => "tab-output",
        }
    }
}

#[component]
pub(crate) fn Inspector(
    /// Whether this run is a homework test case, executed in the grader's sandbox.
    #[prop(optional)]
    is_sandbox: bool,
) -> impl IntoView {
    let state = view_state_of(Part::Inspector);
    let tabs: &[Tab] = if state.peek(RunState::is_of_application) { &Tab::OF_APPLICATION } else { &Tab::ALL };
    let tab = RwSignal::new(Tab::Wire);
    let count = move |of: Tab| match of {
        Tab::Wire => Some(state.with(|stage| words::grouped(u64::from(stage.wire.total)))),
        Tab::Log => Some(state.with(|stage| words::grouped(stage.seq))),
        _ => None,
    };
    let unanswered = move || {
        let n = state.with(|stage| stage.wire.unanswered);
        let commands = if n == 1 { "command" } else { "commands" };
        (n > 0).then(|| format!("{n} {commands} unanswered"))
    };
    let on_key = move |event: KeyboardEvent| {
        let at = tabs.iter().position(|one| *one == tab.get_untracked()).unwrap_or(0);
        let to = match event.key().as_str() {
            "ArrowRight" => (at + 1) % tabs.len(),
            "ArrowLeft" => (at + tabs.len() - 1) % tabs.len(),
            "Home" => 0,
            "End" => tabs.len() - 1,
            _ => return,
        };
        event.prevent_default();
        event.stop_propagation();
        tab.set(tabs[to]);
        let button = document().get_element_by_id(tabs[to].id());
        if let Some(button) = button.and_then(|element| element.dyn_into::<web_sys::HtmlElement>().ok()) {
            _ = button.focus();
        }
    };
    view! {
        <section class="panel wide insp" aria-label="Inspector">
            <div class="tabs" role="tablist" aria-label="Inspector" on:keydown=on_key>
                {tabs
                    .iter()
                    .map(|&one| {
                        view! {
                            <button
                                role="tab"
                                id=one.id()
                                aria-controls="tab-panel"
                                aria-selected=move || if tab.get() == one { "true" } else { "false" }
                                tabindex=move || if tab.get() == one { "0" } else { "-1" }
                                on:click=move |_| tab.set(one)
                            >
                                {one.name()}
                                {(one == Tab::Wire || one == Tab::Log)
                                    .then(|| view! { <span class="n num">{move || count(one)}</span> })}
                            </button>
                        }
                    })
                    .collect_view()}
                <span class="grow" role="presentation"></span>
                <span class="muted num nw hide-s tabs-n" role="presentation">{unanswered}</span>
            </div>
            <div class="tab-p" id="tab-panel" role="tabpanel" aria-labelledby=move || tab.get().id()>
                {move || match tab.get() {
                    Tab::Wire => view! { <wire::Wire tab is_sandbox /> }.into_any(),
                    Tab::Machine => view! { <machine::Machine /> }.into_any(),

                    Tab::Schedules => view! { <schedules::Schedules /> }.into_any(),
                    Tab::Sheets => view! { <sheets::Sheets is_sandbox /> }.into_any(),
                    Tab::Log => view! { <log::Log keeps=|_| true /> }.into_any(),
                    Tab::Output => view! { <log::Log keeps=log::is_output /> }.into_any(),
                    Tab::Scenario => view! { <scenario::Scenario /> }.into_any(),
                }}
            </div>
        </section>
    }
    .into_any()
}
