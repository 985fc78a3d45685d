//! The tab with the rows of the lock, audit and settlement tables, the done marks, and the keys of each Redis node.

use leptos::prelude::*;

use crate::run::components::view_state::view_state;
use crate::run::state::view::rows::{self, DataCell, DataTable};
use crate::stage::badges::badge;
use crate::ui::icons::Icon;
use crate::ui::keyed::Keyed;
use crate::ui::memo;

#[component]
pub(super) fn DataTables() -> impl IntoView {
    let state = view_state();
    let data_tables = memo(move || {
        let schedule = (!state.shows_all_schedules.get()).then(|| state.schedule.get());
        state.with_playhead_state(|run| rows::data_tables(run, schedule.as_deref()))
    });
    view! {
        <div class="rk">
            <Keyed each=move || data_tables.get() key=DataTable::clone children=|data_table| view! { <DataTableView data_table /> } />
        </div>
        <p class="foot">
            "These are the newest rows of each table. Rows written by the current event are highlighted. \
             The done marks come from the replicas. All other values were read from the store. \
             Its clock cannot skip, so the lab moves the ends of leases back instead."
        </p>
    }
    .into_any()
}

#[component]
fn DataTableView(data_table: DataTable) -> impl IntoView {
    let is_empty = data_table.rows.is_empty();
    let heads = data_table.heads.into_iter().map(|(name, is_number)| view! { <th class:r=is_number>{name}</th> });
    let rows = data_table.rows.into_iter().map(|(is_new, cells)| {
        view! { <tr class:chg=is_new>{cells.into_iter().map(|cell| view! { <DataCellView cell /> }).collect_view()}</tr> }
    });
    view! {
        <div>
            <h3>{data_table.store}" "<span>{data_table.table}</span></h3>
            <table class="rows">
                <thead><tr>{heads.collect_view()}</tr></thead>
                <tbody>{rows.collect_view()}</tbody>
            </table>
            {is_empty.then(|| view! { <p class="empty">"No row yet."</p> })}
        </div>
    }
    .into_any()
}

#[component]
fn DataCellView(cell: DataCell) -> impl IntoView {
    match cell.replica {
        Some(name) => view! { <td>{badge(&name)}</td> }.into_any(),
        None if cell.is_violation => {
            view! { <td class="bad b"><Icon name="oct" small=true />{cell.text}</td> }.into_any()
        }
        None => view! { <td class=cell.is_number.then_some("r num")>{cell.text}</td> }.into_any(),
    }
}
