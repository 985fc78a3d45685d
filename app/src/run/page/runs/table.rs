//! The table of stored runs. Its checkboxes select two runs to compare.

use leptos::ev::{Event, MouseEvent, SubmitEvent};
use leptos::prelude::*;
use wasm_bindgen::JsCast;
use web_sys::HtmlInputElement;

use super::filter::{self, GROUPS};
use super::state::RunList;
use crate::run::data::RunLine;
use crate::run::page::short_id;
use crate::run::state::setup_period::with_titles;
use crate::ui::keyed::Keyed;
use crate::ui::outcome;
use crate::ui::{memo, reactive, words};

#[component]
pub(super) fn RunTable(list: RunList) -> impl IntoView {
    // At most two runs can be selected. Selecting a third deselects the one that was selected first.
    let mut click_order: Vec<String> = Vec::new();
    let keep_two = move |event: Event| {
        click_order.push(event_target_value(&event));
        let mut boxes = checked_boxes();
        boxes.sort_by_key(|checkbox| click_order.iter().rposition(|id| *id == checkbox.value()));
        boxes.iter().rev().skip(2).for_each(|checkbox| checkbox.set_checked(false));
    };
    let require_two = move |event: SubmitEvent| {
        if checked_boxes().len() != 2 {
            event.prevent_default();
            list.report("To compare, select two runs in the list first.".to_owned());
        }
    };
    view! {
        <form class="run-groups" id="compare" action="/runs/compare" on:change=keep_two on:submit=require_two>
            {group(list, None)}
            {GROUPS.map(|(name, _)| group(list, Some(name)))}
        </form>
    }
    .into_any()
}

/// Renders one group of runs. A named group is collapsed unless a filter is set. Rows that the filter excludes are
/// hidden rather than removed, so that their checkboxes stay ticked.
fn group(list: RunList, name: Option<&'static str>) -> AnyView {
    let runs =
        memo(move || list.runs.read().iter().filter(|run| filter::group_of(run) == name).cloned().collect::<Vec<_>>());
    let count = memo(move || runs.read().iter().filter(|run| filter::matches(run, &list.filter.read())).count());
    let is_empty = move || count.get() == 0;
    // Leptos rerenders a row only when its key changes. To keep rows up to date, the key includes the event count,
    // `judged` and the title.
    let key = |run: &RunLine| (run.id.clone(), run.events, run.judged, run.title.clone());
    let table = view! {
        <div class="panel scroll-x" tabindex="0" role="group" aria-label=name.unwrap_or("Stored runs") hidden=is_empty>
            <table class="rows runs">
                <ColumnHeadings />
                <tbody><Keyed each=move || runs.get() key let:run><RunRow list run /></Keyed></tbody>
            </table>
        </div>
    }
    .into_any();
    let Some(name) = name else { return table };
    view! {
        <details hidden=is_empty open=move || !list.filter.read().is_empty()>
            <summary>{reactive(move || format!("{name} ({})", count.get()))}</summary>
            {table}
        </details>
    }
    .into_any()
}

/// Reads the selection from the DOM. Tracking events would miss checkboxes that were ticked before hydration or
/// restored by the browser.
fn checked_boxes() -> Vec<HtmlInputElement> {
    let Ok(boxes) = document().query_selector_all("#compare :checked") else { return Vec::new() };
    (0..boxes.length()).filter_map(|index| boxes.get(index)?.dyn_into().ok()).collect()
}

#[component]
fn ColumnHeadings() -> impl IntoView {
    view! {
        <thead>
            <tr>
                <th><span class="sr">"selected"</span></th>
                <th>"run"</th>
                <th class="hide-s">"began (UTC)"</th>
                <th>"lock and bank’s check"</th>
                <th class="r hide-s">"events"</th>
                <th>"outcome"</th>
                <th class="hide-s">"ended"</th>
                <th><span class="sr">"export or delete"</span></th>
            </tr>
        </thead>
    }
    .into_any()
}

#[component]
fn RunRow(list: RunList, run: RunLine) -> impl IntoView {
    let line = run.clone();
    view! {
        <tr hidden=move || !filter::matches(&line, &list.filter.read())>
            {checkbox_and_name(&run)}
            <td class="num hide-s">{words::date(run.began_ms)}</td>
            <td class="eras">{with_titles(&run.strategy)}</td>
            <td class="r num hide-s">{words::grouped(run.events)}</td>
            <td>{outcome_of(&run)}</td>
            <td class="hide-s">{run.ended.map_or("live", words::ended)}</td>
            <RunActions list id=run.id title=run.title />
        </tr>
    }
    .into_any()
}

fn checkbox_and_name(run: &RunLine) -> AnyView {
    let RunLine { id, title, .. } = run;
    view! {
        <td class="pick-c">
            <input type="checkbox" name="run" value=id.clone() aria-label=format!("Compare {title}") />
        </td>
        <td>
            <a href=format!("/runs/{id}")>{title.clone()}</a> " " <code class="muted">{short_id(id)}</code> " "
            <span class="muted runs-facts">{run.facts()}</span>
        </td>
    }
    .into_any()
}

fn outcome_of(run: &RunLine) -> AnyView {
    if !run.judged {
        return view! { <span class="muted">"Being judged. Reload in a moment."</span> }.into_any();
    }
    outcome::of_run(run.outcome.as_ref(), run.ended, run.replicas)
}

/// The Export and Delete buttons of a run. Delete needs a second click to confirm, and resets when it loses the focus.
#[component]
fn RunActions(list: RunList, id: String, title: String) -> impl IntoView {
    let export = format!("/api/runs/{id}/export");
    let is_confirming = RwSignal::new(false);
    let delete = move |click: MouseEvent| {
        let is_double_click = click.detail() > 1;
        if !is_confirming.get() {
            is_confirming.set(true);
        } else if !is_double_click {
            list.delete(id.clone());
        }
    };
    view! {
        <td class="run-acts">
            <a class="btn btn-quiet btn-s" href=export>"Export"<span class="sr">{format!(" {title}")}</span></a>
            <button type="button" class="btn btn-quiet btn-s" on:click=delete on:blur=move |_| is_confirming.set(false)>
                {reactive(move || if is_confirming.get() { "Delete for good?" } else { "Delete" })}
                <span class="sr">{format!(" {title}")}</span>
            </button>
        </td>
    }
    .into_any()
}
