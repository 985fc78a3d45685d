//! The drawer below the stage, with one module for each tab. A closed drawer computes and draws nothing.

use leptos::ev::KeyboardEvent;
use leptos::prelude::*;

use super::button::{appearance, button};
use super::menu::visible_elements;
use super::view_state::view_state;
use crate::run::heading::Subject;
use crate::ui::{client, rebuilt};

mod commands;
mod data_tables;
mod log;
mod machine;
mod scenario;
mod schedules;
mod timeline;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Tab {
    Timeline,
    Commands,
    Rows,
    Machine,
    Schedules,
    Output,
    Log,
    Scenario,
}

impl Tab {
    fn all_for(subject: &Subject) -> &'static [Tab] {
        use Tab::*;
        match subject {
            Subject::Application { .. } => &[Timeline, Commands, Output, Log],
            Subject::Calls(_) => &[Timeline, Commands, Rows, Output, Log, Scenario],
            Subject::Jobs | Subject::Night(_) | Subject::Steps(_) => {
                &[Timeline, Commands, Rows, Machine, Schedules, Log, Scenario]
            }
        }
    }

    /// Returns the tab's name in `?tab=`, and its title.
    fn url_name_and_title(self) -> (&'static str, &'static str) {
        match self {
            Tab::Timeline => ("timeline", "Timeline"),
            Tab::Commands => ("commands", "Commands"),
            Tab::Rows => ("rows", "Rows and keys"),
            Tab::Machine => ("machine", "Machine"),
            Tab::Schedules => ("schedules", "Schedules"),
            Tab::Output => ("output", "Output"),
            Tab::Log => ("log", "Log"),
            Tab::Scenario => ("scenario", "Scenario"),
        }
    }

    fn id(self) -> String {
        format!("tab-{}", self.url_name_and_title().0)
    }

    fn panel(self) -> AnyView {
        let content = match self {
            Tab::Timeline => view! { <timeline::TimelinePanel /> }.into_any(),
            Tab::Commands => view! { <commands::Commands /> }.into_any(),
            Tab::Rows => view! { <data_tables::DataTables /> }.into_any(),
            Tab::Machine => view! { <machine::Machine /> }.into_any(),
            Tab::Schedules => view! { <schedules::Schedules /> }.into_any(),
            Tab::Output => view! { <log::Log is_listed=log::is_output /> }.into_any(),
            Tab::Log => view! { <log::Log is_listed=|_| true /> }.into_any(),
            Tab::Scenario => view! { <scenario::Scenario /> }.into_any(),
        };
        view! { <div class="tab-p" id="tab-panel" role="tabpanel" tabindex="0" aria-labelledby=self.id()>{content}</div> }.into_any()
    }
}

#[component]
pub(super) fn Drawer() -> impl IntoView {
    let state = view_state();
    let tabs = Tab::all_for(&state.subject.read_value());
    let last_opened_tab =
        Memo::new(move |previous: Option<&Tab>| state.tab.get().or(previous.copied()).unwrap_or(Tab::Timeline));
    let open = move |tab: Tab| {
        state.tab.set(Some(tab));
        request_animation_frame(|| client::reveal(".lab-drawer"));
    };
    Effect::new(move |_| {
        let requested_tab = client::query_parameter("tab");
        tabs.iter().copied().filter(|tab| requested_tab.as_deref() == Some(tab.url_name_and_title().0)).for_each(open);
    });
    let on_key = move |event: KeyboardEvent| {
        let current_index = tabs.iter().position(|tab| *tab == last_opened_tab.get()).unwrap_or(0);
        let next_index = match event.key().as_str() {
            "ArrowRight" => (current_index + 1) % tabs.len(),
            "ArrowLeft" => (current_index + tabs.len() - 1) % tabs.len(),
            "Home" => 0,
            "End" => tabs.len() - 1,
            _ => return,
        };
        event.prevent_default();
        open(tabs[next_index]);
        _ = visible_elements(".lab-drawer [role=tab]").get(next_index).map(|tab| tab.focus());
    };
    let tab_button = move |&tab: &Tab| {
        let is_open = move || state.tab.get() == Some(tab);
        view! {
            <button
                role="tab"
                id=tab.id()
                aria-controls=move || is_open().then_some("tab-panel")
                aria-selected=move || is_open().to_string()
                tabindex=move || if last_opened_tab.get() == tab { "0" } else { "-1" }
                on:click=move |_| open(tab)
            >
                {tab.url_name_and_title().1}
            </button>
        }
    };
    let toggle = button(
        "btn-quiet lab-handle",
        move || if state.tab.get().is_some() { appearance("down", "Close") } else { appearance("up", "Open") },
        move || if state.tab.get().is_some() { state.tab.set(None) } else { open(last_opened_tab.get()) },
    );
    view! {
        <section class="panel lab-drawer with-scripts" aria-label="Details">
            <div class="row">
                <div class="lab-tabs grow" role="tablist" aria-label="Details" on:keydown=on_key>{tabs.iter().map(tab_button).collect_view()}</div>
                {toggle}
            </div>
            {rebuilt(move || (state.tab.get(), state.id.get()), |(tab, _)| tab.map(Tab::panel).into_any())}
        </section>
    }
    .into_any()
}
