//! The inspector's Wire tab. It lists the store commands and effects that replicas sent, newest first.

use leptos::prelude::*;

use super::Tab;
use crate::run::components::event_link::EventLink;
use crate::run::components::view_state::{Part, view_state, view_state_of};
use crate::run::state::view::rows::{self, WireLine};
use crate::run::test_case;
use crate::ui::badge::Badge;
use crate::ui::highlight;

/// Maximum number of commands shown.
const MAX_LINES: usize = 40;
/// The number of commands to render before the user scrolls: slightly more than one screen. Rendering all of them would
/// slow down the page load and every seek.
const FIRST_LINES: usize = 15;

#[component]
pub(super) fn Wire(tab: RwSignal<Tab>, is_sandbox: bool) -> impl IntoView {
    let state = view_state_of(Part::Inspector);
    let max_lines = RwSignal::new(FIRST_LINES);
    let show_all = move |_| max_lines.set(MAX_LINES);
    let rows = Memo::new(move |_| {
        let schedule = (!state.all_schedules.get()).then(|| state.schedule.get());
        let now = state.now.get();
        state.with(|stage| match is_sandbox {
            true => test_case::wire(stage, now, max_lines.get()),
            false => rows::wire(stage, schedule.as_deref(), now, max_lines.get()),
        })
    });
    view! {
        <div class="scroll-x tab-s" tabindex="0" role="group" aria-label="Commands, scrolls" on:scroll=show_all>
            <table class="wire">
                <thead>
                    <tr>
                        <th>"event"</th>
                        <th class="r">"at, s"</th>
                        <th>"from → to"</th>
                        <th>"result"</th>
                        <th class="r">"latency"</th>
                        <th>"state"</th>
                        <th>"task"</th>
                        <th class="w60">"command, as sent"</th>
                    </tr>
                </thead>
                <tbody>
                    <For each=move || rows.get() key=WireLine::clone children=move |line| view! { <WireRow line tab is_sandbox /> } />
                </tbody>
            </table>
            <Show when=move || rows.read().is_empty()>
                <p class="empty">
                    {if state.owner {
                        "No replica has sent a command yet. Fire a slot to run the job now, or wait for the next slot."
                    } else {
                        "No replica had sent a command by this point in the run."
                    }}
                </p>
            </Show>
        </div>
    }
    .into_any()
}

#[component]
fn WireRow(line: WireLine, tab: RwSignal<Tab>, is_sandbox: bool) -> impl IntoView {
    let WireLine { seq, replica, machine, .. } = line;
    let command = if is_sandbox {
        let code = highlight::html(if line.to == "postgres" { "sql" } else { "lua" }, &line.text);
        view! { <td class="cmd"><pre class="b">{line.params}</pre><pre inner_html=code></pre></td> }.into_any()
    } else {
        let code = highlight::command(&line.text);
        let params =
            (!line.params.is_empty()).then(|| view! { <span class="p">{format!(" -- {}", line.params)}</span> });
        view! { <td class="cmd"><span inner_html=code></span>{params}</td> }.into_any()
    };
    let class = if line.current { Some("cur") } else { line.open.then_some("open") };
    let state = (!machine.is_empty()).then(|| view! { <StateLink seq replica=replica.clone() name=machine tab /> });
    view! {
        <tr class=class>
            <td class="num"><EventLink seq /></td>
            <td class="num r">{line.at}</td>
            <td><span class="row row-5"><Badge name=replica /><span class="ink2">{format!("→ {}", line.to)}</span></span></td>
            <td class=line.open.then_some("b")>{line.result}</td>
            <td class="num r">{line.latency}</td>
            <td class="ink2">{state}</td>
            <td class="ink2">{line.task}</td>
            {command}
        </tr>
    }
    .into_any()
}

/// A link that seeks to the event at which the replica sent a command, and opens the state machine tab.
#[component]
fn StateLink(seq: u64, replica: String, name: String, tab: RwSignal<Tab>) -> impl IntoView {
    let (state, selected) = (view_state(), replica.clone());
    let show = move |_| {
        state.selected.set(Some(selected.clone()));
        state.show_event(seq);
        tab.set(Tab::Machine);
    };
    view! {
        <button class="link" title="Show this state in the state machine" data-rep=replica on:click=show>{name}</button>
    }
    .into_any()
}
