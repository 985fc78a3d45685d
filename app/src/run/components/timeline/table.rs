//! The timeline as a table, with the same content as the picture.

use leptos::prelude::*;

use crate::run::components::view_state::view_state;
use crate::run::state::view::timeline::{self, TableRow};
use crate::ui::badge::Badge;
use crate::ui::icons::Icon;
use crate::ui::keyed::Keyed;
use crate::ui::memo;

#[component]
pub(super) fn Table() -> impl IntoView {
    let state = view_state();
    let rows = memo(move || {
        let (shown, now) = (state.shown_schedules(), state.now.get());
        state.with(|run| timeline::table(run, &shown, now, 60))
    });
    view! {
        <div class="scroll-x tl-table" tabindex="0" role="group" aria-label="Timeline as a table, newest first">
            <table class="rows">
                <thead>
                    <tr>
                        <th>"lane"</th>
                        <th class="r">"from, s"</th>
                        <th class="r">"to, s"</th>
                        <th class="r">"for"</th>
                        <th>"what"</th>
                    </tr>
                </thead>
                <tbody>
                    // Two rows can have the same text, so the key includes the row index.
                    <Keyed
                        each=move || rows.get().into_iter().enumerate()
                        key=Clone::clone
                        children=|(_, row)| view! { <MarkRow row /> }
                    />
                </tbody>
            </table>
        </div>
    }
    .into_any()
}

#[component]
fn MarkRow(row: TableRow) -> impl IntoView {
    view! {
        <tr>
            <td>{row.replica.map(|name| view! { <Badge name /> })}" "{row.lane}</td>
            <td class="r num">{row.from}</td>
            <td class="r num">{row.to}</td>
            <td class="r num">{row.duration}</td>
            <td class=row.harm.then_some("bad b")>{row.harm.then(|| view! { <Icon name="oct" small=true /> })}{row.what}</td>
        </tr>
    }
    .into_any()
}
