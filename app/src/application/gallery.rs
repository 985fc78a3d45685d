//! The grid of `/systems`: how well-known schedulers paid under each fault. Its cells are links, so it works without
//! scripts. On a phone, the style sheet shows one fault at a time.

use domain::application::{ReportSection, Trial};
use film::timeline::Timeline;
use leptos::ev::{KeyboardEvent, MouseEvent};
use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use super::divider;
use crate::matrix::{Position, focus, selection};
use crate::run::components::app_result::AppSummary;
use crate::run::data::AppResult;
use crate::timeline;
use crate::ui::icons::Icon;
use crate::ui::{client, memo, reactive, with_code};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GalleryGrid {
    /// What all runs have in common, as names and values.
    pub facts: Vec<(String, String)>,
    pub faults: Vec<Trial>,
    pub columns: Vec<GalleryColumn>,
    pub selected: Position,
    /// The timeline of that cell. The browser fetches those of the others.
    pub timeline: Option<Timeline>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GalleryColumn {
    pub name: String,
    pub title: String,
    /// The version and the store.
    pub subtitle: String,
    pub retries: bool,
    /// One for each fault.
    pub cells: Vec<GalleryCell>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct GalleryCell {
    pub finding: GalleryResult,
    /// The one detail that the grid has room for. A selected cell shows them all.
    pub note: Option<String>,
    /// Explains the finding in whole sentences.
    pub text: String,
    /// What the reader must know before trusting the outcome.
    pub caveat: Option<String>,
    pub has_run: bool,
    /// Whether the schedule stopped, or never stopped repeating.
    pub is_lasting: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum GalleryResult {
    NotApplicable,
    NotMeasured,
    Outdated(AppResult),
    Current(AppResult),
}

impl GalleryGrid {
    /// The name of a cell in addresses, such as `quartz/pause`.
    pub fn name(&self, (row, column): Position) -> Option<String> {
        Some(format!("{}/{}", self.columns.get(column)?.name, self.faults.get(row)?.name()))
    }

    pub fn position(&self, name: &str) -> Option<Position> {
        let (application, fault) = name.split_once('/')?;
        let row = self.faults.iter().position(|trial| trial.name() == fault)?;
        Some((row, self.columns.iter().position(|column| column.name == application)?))
    }
}

#[derive(Clone, Copy)]
struct GalleryState {
    grid: StoredValue<GalleryGrid>,
    selected: RwSignal<Position>,
    /// Once the arrow keys work, the grid is a single stop of the Tab key.
    has_arrow_keys: RwSignal<bool>,
}

impl GalleryState {
    fn name(self, position: Position) -> String {
        self.grid.read_value().name(position).unwrap_or_default()
    }

    fn href(self, position: Position) -> String {
        format!("/systems?cell={}", self.name(position))
    }

    fn select(self, position: Position) {
        self.selected.set(position);
        client::replace_address(&self.href(position));
    }

    fn on_click(self, position: Position, event: &MouseEvent) {
        if !(event.ctrl_key() || event.meta_key() || event.shift_key() || event.alt_key()) {
            event.prevent_default();
            self.select(position);
        }
    }

    fn on_key_down(self, (row, column): Position, event: &KeyboardEvent) {
        let next = focus::arrow_step(event)
            .and_then(|(down, right)| row.checked_add_signed(down).zip(column.checked_add_signed(right)));
        if let Some(next) = next
            && let Some(link) = focus::element_by_id(&self.name(next))
        {
            event.prevent_default();
            self.select(next);
            // On a phone, the row has to appear first.
            request_animation_frame(move || _ = link.focus());
        }
    }
}

#[island]
pub(crate) fn Gallery(grid: GalleryGrid) -> impl IntoView {
    let column_headers: Vec<AnyView> = grid.columns.iter().map(column_header).collect();
    let corner = format!("{} faults", grid.faults.len());
    let rows = 0..grid.faults.len();
    let state = GalleryState {
        selected: RwSignal::new(grid.selected),
        grid: StoredValue::new(grid),
        has_arrow_keys: RwSignal::new(false),
    };
    Effect::new(move |_| {
        state.has_arrow_keys.set(true);
        // Going back may bring the page as it was first loaded.
        if let Some(position) = client::query_parameter("cell").and_then(|name| state.grid.read_value().position(&name))
        {
            state.selected.set(position);
            request_animation_frame(|| client::reveal("main:not(:has(:target)) .og .selected"));
        }
    });
    view! {
        {lasting_harm_links(state)}
        {pager(state)}
        <section class="panel og-box" aria-label="Outcomes by fault and scheduler">
            <table class="og">
                <thead><tr><th scope="col">{corner}</th>{column_headers}</tr></thead>
                <tbody>{rows.map(|index| row(state, index)).collect_view()}</tbody>
            </table>
        </section>
        <section class="panel og-detail mx-wide" aria-label="Selected cell" aria-live="polite" node_ref=selection::keep_above_bar()>
            {reactive(move || detail_bar(state, state.selected.get()))}
        </section>
    }
    .into_any()
}

/// Links to the cells whose harm does not end, whichever row they are in.
fn lasting_harm_links(state: GalleryState) -> Option<AnyView> {
    let grid = state.grid.read_value();
    let mut links = Vec::new();
    for (index, column) in grid.columns.iter().enumerate() {
        for (row, _) in column.cells.iter().enumerate().filter(|(_, cell)| cell.is_lasting) {
            let text = format!("{} · {}", column.title, grid.faults[row].title());
            let click = move |event| state.on_click((row, index), &event);
            links.push(view! { " "<a href=state.href((row, index)) on:click=click>{text}</a> });
        }
    }
    (!links.is_empty())
        .then(|| view! { <p class="og-lasting"><b>{ReportSection::Lasting.title()}</b>{links}</p> }.into_any())
}

fn column_header(column: &GalleryColumn) -> AnyView {
    let retry = if column.retries { "Retries" } else { "No retry" };
    view! { <th scope="col">{column.title.clone()}<small>{column.subtitle.clone()}</small><small><b>{retry}</b></small></th> }
        .into_any()
}

fn row(state: GalleryState, row: usize) -> AnyView {
    let trial = state.grid.read_value().faults[row];
    let columns = 0..state.grid.read_value().columns.len();
    let is_first = row == 0 || state.grid.read_value().faults[row - 1].section() != trial.section();
    let divider = is_first.then(|| divider(trial.section(), columns.len() + 1));
    view! {
        {divider}
        <tr class:current=move || state.selected.get().0 == row>
            <th scope="row" title=trial.detail()>{trial.title()}</th>
            {columns.map(|column| cell(state, (row, column))).collect_view()}
        </tr>
    }
    .into_any()
}

fn cell(state: GalleryState, position: Position) -> AnyView {
    let grid = state.grid.read_value();
    let column = &grid.columns[position.1];
    let is_selected = memo(move || state.selected.get() == position);
    let inline = move || {
        let details = all_details(&state.grid.read_value().columns[position.1].cells[position.0]);
        view! { <div class="og-inline mx-narrow">{details}{text_and_buttons(state, position)}</div> }
    };
    view! {
        <td class:selected=is_selected>
            <b class="mx-narrow">{column.title.clone()}<small>{column.subtitle.clone()}</small></b>
            <a class="og-link" id=state.name(position) href=state.href(position)
                aria-current=move || is_selected.get().then_some("true")
                tabindex=move || (state.has_arrow_keys.get() && !is_selected.get()).then_some("-1")
                on:click=move |event| state.on_click(position, &event)
                on:keydown=move |event| state.on_key_down(position, &event)>
                <span class="og-outcome">{outcome(&with_main_note_only(&column.cells[position.0]))}</span>
            </a>
            {reactive(move || is_selected.get().then(inline))}
        </td>
    }
    .into_any()
}

fn with_main_note_only(cell: &GalleryCell) -> GalleryCell {
    let mut brief = cell.clone();
    if let GalleryResult::Outdated(result) | GalleryResult::Current(result) = &mut brief.finding {
        result.details = Vec::from_iter(cell.note.clone());
    }
    brief
}

fn all_details(cell: &GalleryCell) -> Option<AnyView> {
    let (GalleryResult::Outdated(result) | GalleryResult::Current(result)) = &cell.finding else { return None };
    let has_more = result.details != cell.note.as_slice();
    has_more.then(|| view! { <span class="oc-notes">{result.details.join(" · ")}</span> }.into_any())
}

fn outcome(cell: &GalleryCell) -> AnyView {
    match cell.finding.clone() {
        GalleryResult::NotApplicable => view! { <span class="og-none">"not applicable"</span> }.into_any(),
        GalleryResult::NotMeasured => view! { <span class="og-none">"not measured"</span> }.into_any(),
        GalleryResult::Outdated(result) => {
            view! { <AppSummary result /><i class="oc-notes">" outdated"</i> }.into_any()
        }
        GalleryResult::Current(result) => view! { <AppSummary result /> }.into_any(),
    }
}

fn detail_bar(state: GalleryState, position: Position) -> Option<AnyView> {
    let grid = state.grid.read_value();
    let column = grid.columns.get(position.1)?;
    let title = format!("{} · {}", column.title, grid.faults[position.0].title());
    let head = view! { <div class="oc-big"><h2>{title}</h2>{outcome(&column.cells[position.0])}</div> };
    Some(view! { {head}{text_and_buttons(state, position)} }.into_any())
}

fn text_and_buttons(state: GalleryState, position: Position) -> AnyView {
    let grid = state.grid.read_value();
    let column = &grid.columns[position.1];
    let cell = &column.cells[position.0];
    let href = format!("/systems/{}", state.name(position));
    let timeline = cell.has_run.then(|| match grid.timeline.clone().filter(|_| position == grid.selected) {
        Some(embedded) => timeline::still(embedded, Some(href.clone())),
        None => timeline::fetched(format!("/api{href}/timeline"), Some(href.clone())),
    });
    let watch_link =
        cell.has_run.then(|| view! { <a class="btn btn-main" href=href><Icon name="play" />"Watch the run"</a> });
    let fault = view! { <small>{format!("{}. ", grid.faults[position.0].detail())}</small> };
    // The timeline tells what these sentences do.
    let text = match timeline {
        Some(timeline) => view! {
            <div class="og-timeline">{timeline}</div>
            <div class="og-words">
                {fault}{cell.caveat.clone().map(|caveat| view! { <p>{caveat}</p> })}
                <details><summary>"The whole run in words"</summary><p>{with_code(&cell.text)}</p></details>
            </div>
        }
        .into_any(),
        None => view! { <p>{fault}{cell.caveat.clone()}" "{with_code(&cell.text)}</p> }.into_any(),
    };
    view! {
        {text}
        <div class="og-buttons"><a class="btn" href=format!("#{}", column.name)>"How it locks"</a>{watch_link}</div>
    }
    .into_any()
}

/// Names the one fault that a phone shows, between links to its neighbours.
fn pager(state: GalleryState) -> AnyView {
    let count = state.grid.read_value().faults.len();
    let row = move || state.selected.get().0;
    let trial = move || state.grid.read_value().faults[row()];
    let link = move |ahead: usize, label: &'static str| {
        let target = move || ((row() + ahead) % count, state.selected.get().1);
        let click = move |event| state.on_click(target(), &event);
        view! { <a class="btn btn-quiet" href=move || state.href(target()) aria-label=label on:click=click><Icon name="right" /></a> }
    };
    let detail = move || format!("Fault {} of {count} · {}", row() + 1, trial().detail());
    view! {
        <nav class="panel og-pager" aria-label="Faults">
            {link(count - 1, "Previous fault")}
            <div aria-live="polite">
                <small>{reactive(move || trial().section().title())}</small>
                <h2>{reactive(move || trial().title())}</h2><small>{reactive(detail)}</small>
            </div>
            {link(1, "Next fault")}
        </nav>
    }
    .into_any()
}
