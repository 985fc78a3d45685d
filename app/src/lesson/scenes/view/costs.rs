//! A table of what each strategy costs, measured in the learner's runs of the failure matrix. Each column of bars has
//! its own scale.

use film::StrategyCost;
use leptos::prelude::*;

use crate::ui::words;

/// The length of the longest bar, in pixels.
const LONGEST_BAR: u64 = 88;

struct CostColumn {
    name: &'static str,
    description: &'static str,
    value: fn(&StrategyCost) -> Option<u64>,
    format: fn(u64) -> String,
}

const COLUMNS: [CostColumn; 3] = [
    CostColumn {
        name: "Grant",
        description: "shortest time to get the lock",
        value: |cost| cost.grant_us,
        format: |us| format!("{}.{} ms", us / 1000, us % 1000 / 100),
    },
    CostColumn {
        name: "Commands",
        description: "store commands sent when two replicas race",
        value: |cost| cost.commands,
        format: |count| count.to_string(),
    },
    CostColumn {
        name: "Takeover",
        description: "time to get the lock after a crash",
        value: |cost| cost.takeover_ms,
        format: |ms| format!("{} ms", words::grouped(ms)),
    },
];

pub(super) fn costs(costs: &[(String, StrategyCost)]) -> AnyView {
    let heads = COLUMNS.map(|column| view! { <th scope="col">{column.name} <small>{column.description}</small></th> });
    let rows = costs.iter().map(|(strategy, cost)| {
        let cells = COLUMNS.map(|column| cell(&column, cost, costs));
        view! { <tr><th scope="row"><code>{strategy.clone()}</code></th> {cells}</tr> }.into_any()
    });
    view! {
        <section id="l-costs" class="panel costs" aria-labelledby="costs-h">
            <header class="tool-h"><h2 id="costs-h">"What each lock costs on this machine"</h2></header>
            <div class="scroll-x" tabindex="0" role="group" aria-label="Costs">
                <table>
                    <thead><tr><th scope="col">"Strategy"</th> {heads}</tr></thead>
                    <tbody>{rows.collect_view()}</tbody>
                </table>
            </div>
            <p class="muted">"To fill this table, run “B asks while A works” and “B waits, A dies” in the matrix, under More faults."</p>
        </section>
    }
    .into_any()
}

fn cell(column: &CostColumn, cost: &StrategyCost, all: &[(String, StrategyCost)]) -> AnyView {
    let Some(value) = (column.value)(cost) else { return view! { <td class="muted">"–"</td> }.into_any() };
    let largest = all.iter().filter_map(|(_, cost)| (column.value)(cost)).max().unwrap_or_default().max(1);
    view! {
        <td>
            <svg width=LONGEST_BAR height="10" aria-hidden="true">
                <rect width=(LONGEST_BAR * value).div_ceil(largest) height="10" rx="2" />
            </svg>
            <span class="num">{(column.format)(value)}</span>
        </td>
    }
    .into_any()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn bars_of_a_column_share_a_scale_and_missing_values_are_empty() {
        let row = |name: &str, grant_us, takeover_ms| {
            (name.to_owned(), StrategyCost { grant_us, commands: None, takeover_ms })
        };
        let rows = [row("none", None, None), row("pg-lease", Some(1500), Some(3000)), row("redlock", Some(3000), None)];
        let html = costs(&rows).to_html();
        assert!(html.contains("width=\"44\"") && html.contains("1.5 ms") && html.contains("3.0 ms"), "{html}");
        assert_eq!(html.matches("<rect").count(), 3);
    }
}
