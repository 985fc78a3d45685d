//! The table with the set-ups and verdicts of two runs.

use leptos::prelude::*;

use super::{counter_pairs, outcome_of, run_link, setup_differences};
use crate::run::data::ComparedRun;
use crate::run::state::view::counters::VerdictCounter;
use crate::run::state::{RunProjection, setup_period};
use crate::ui::agreement::{Agreement, AgreementSign};
use crate::ui::icons::Icon;
use crate::ui::{with_code, words};

/// On the stage's clock, which also counts skipped time.
fn duration(run: &RunProjection) -> String {
    film::rounded_span(run.ms_with_skips())
}

pub(super) fn table(runs: &[ComparedRun; 2]) -> AnyView {
    let of_both = |value: fn(&RunProjection) -> String| runs.each_ref().map(|run| value(&run.state));
    let mut rows = vec![
        group_heading("Set-up"),
        setup_row("lock and bank’s check", of_both(|state| setup_period::titled(&state.setup_periods))),
        setup_row("faults", of_both(|run| run.whole_verdict().disturbances_in_words())),
    ];
    let differences = setup_differences(&runs[0].state.setup, &runs[1].state.setup);
    rows.extend(differences.into_iter().map(|(name, values)| setup_row(&format!("`{name}`"), values)));
    rows.extend([
        plain_row("replicas at the end", of_both(|state| state.replicas.len().to_string())),
        plain_row("duration", of_both(duration)),
        plain_row("events", of_both(|state| words::grouped(state.seq))),
        group_heading("Verdict of the whole run"),
        outcome_row(runs),
    ]);
    rows.extend(counter_pairs(runs).map(|(a, b)| {
        // Metric names are singular or plural depending on the value ("overlap", "overlaps"). If the two runs differ,
        // use the plural.
        let name = if a.name.len() >= b.name.len() { a.name } else { b.name };
        let agreement = Agreement::between(&a.value, &b.value);
        row(name, [counter_cell(&runs[0], a), counter_cell(&runs[1], b)], Some(agreement))
    }));
    view! {
        <table class="cmp-t">
            <caption class="sr">"Set-up and verdict of both runs"</caption>
            <thead><tr><td></td>{column_heading(&runs[0])}<td></td>{column_heading(&runs[1])}</tr></thead>
            <tbody>{rows}</tbody>
        </table>
    }
    .into_any()
}

fn outcome_row(runs: &[ComparedRun; 2]) -> AnyView {
    let agreement = Agreement::between(&runs[0].outcome, &runs[1].outcome);
    row("outcome", runs.each_ref().map(|run| view! { <td>{outcome_of(run)}</td> }.into_any()), Some(agreement))
}

fn column_heading(run: &ComparedRun) -> AnyView {
    let note = format!("{} UTC, {}", words::date(run.state.wall_ms), run.state.ended.map_or("live", words::ended));
    view! { <th scope="col">{run_link(run)}<span class="muted">{note}</span></th> }.into_any()
}

fn group_heading(text: &'static str) -> AnyView {
    view! { <tr class="grp"><th colspan="4" scope="rowgroup">{text}</th></tr> }.into_any()
}

/// Renders one setting of both runs, in bold if the values differ.
fn setup_row(name: &str, values: [String; 2]) -> AnyView {
    let agreement = Agreement::between(&values[0], &values[1]);
    let class = if agreement == Agreement::Differs { "b" } else { "" };
    row(name, values.map(|value| view! { <td class=class>{value}</td> }.into_any()), Some(agreement))
}

/// Renders one value of both runs, without highlighting differences.
fn plain_row(name: &str, values: [String; 2]) -> AnyView {
    row(name, values.map(|value| view! { <td>{value}</td> }.into_any()), None)
}

fn row(name: &str, [first, second]: [AnyView; 2], agreement: Option<Agreement>) -> AnyView {
    view! {
        <tr>
            <th scope="row">{with_code(name)}</th>
            {first}
            <td class="cmp-j">{agreement.map(|agreement| view! { <AgreementSign agreement /> })}</td>
            {second}
        </tr>
    }
    .into_any()
}

fn counter_cell(run: &ComparedRun, counter: VerdictCounter) -> AnyView {
    let value = match counter.event {
        Some(seq) => {
            let title = format!("Show event #{seq}, the most recent occurrence");
            view! { <a href=format!("/runs/{}?at={seq}", run.id) title=title>{counter.value}</a> }.into_any()
        }
        None => counter.value.into_any(),
    };
    let icon = counter.is_violation.then(|| view! { <Icon name="oct" small=true /> });
    view! { <td class=if counter.is_violation { "num bad b" } else { "num" }>{icon}{value}</td> }.into_any()
}
