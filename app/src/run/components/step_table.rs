//! Shows the steps of a failed test case as a table. It is initially scrolled to the last step, which caused the
//! failure.

use leptos::prelude::*;

use crate::run::test_case::StepLine;
use crate::ui::badge::Badge;
use crate::ui::icons::Icon;
use crate::ui::with_code;

/// The maximum number of changes listed for one step. A step can insert thousands of rows.
const MAX_CHANGES: usize = 4;

#[component]
pub(crate) fn StepTable(
    steps: Vec<StepLine>,
    /// Whether the failing step says which rule it broke. True only on the run's page.
    names_rule: bool,
) -> impl IntoView {
    let heads = ["event", "who", "step", "reply", "changes"].map(|head| view! { <th>{head}</th> });
    view! {
        <div class="scroll-x sess-t" tabindex="0" role="group" aria-label="The steps">
            <table class="rows tr-t" id="sessions">
                <thead><tr>{heads}</tr></thead>
                <tbody>{steps.into_iter().map(|step| row(step, names_rule)).collect_view()}</tbody>
            </table>
        </div>
    }
    .into_any()
}

fn row(step: StepLine, names_rule: bool) -> AnyView {
    let StepLine { seq, replica, action, replies, mut changes, violation } = step;
    let event = format!("#{seq}");
    let who = match replica {
        Some(name) => view! { <Badge name /> }.into_any(),
        None => view! { <span class="ink2">"grader"</span> }.into_any(),
    };
    if changes.len() > MAX_CHANGES {
        let hidden = changes.split_off(MAX_CHANGES).len();
        changes.push(format!("and {hidden} more"));
    }
    let class = if violation.is_some() { "fail" } else { "" };
    // On the exercise's page, the violation is explained above the table, so the row only marks the step.
    let violation =
        violation.map(|why| with_code(if names_rule { &why } else { "The grader found the mistake here." }));
    let violation = violation.map(|why| view! { <p class="viol"><Icon name="oct" small=true /><span>{why}</span></p> });
    view! {
        <tr class=class>
            <td class="num">{event}</td>
            <td>{who}</td>
            <td class="w">{action}{violation}</td>
            <td>{replies.join("; ")}</td>
            <td class="w">{changes.join("\n")}</td>
        </tr>
    }
    .into_any()
}
