//! Shows the steps of a failed test case as a table. It is initially scrolled to the last step, which caused the
//! failure.

use leptos::prelude::*;

use crate::run::components::event_link::EventLink;
use crate::run::test_case::StepLine;
use crate::ui::badge::Badge;
use crate::ui::icons::Icon;
use crate::ui::with_code;

/// The maximum number of changes listed for one step. A step can insert thousands of rows.
const MAX_CHANGES: usize = 4;

#[component]
pub(crate) fn StepTable(
    steps: Vec<StepLine>,
    /// Whether event numbers are links that move the playhead. True only on the run's page.
    links_events: bool,
) -> impl IntoView {
    let heads = ["event", "who", "step", "reply", "changes"].map(|head| view! { <th>{head}</th> });
    view! {
        <div class="scroll-x sess-t" tabindex="0" role="group" aria-label="The steps">
            <table class="rows tr-t" id="sessions">
                <thead><tr>{heads}</tr></thead>
                <tbody>{steps.into_iter().map(|step| row(step, links_events)).collect_view()}</tbody>
            </table>
        </div>
    }
    .into_any()
}

fn row(step: StepLine, links_events: bool) -> AnyView {
    let StepLine { seq, replica, action, replies, mut changes, violation } = step;
    let event = if links_events { view! { <EventLink seq /> }.into_any() } else { format!("#{seq}").into_any() };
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
        violation.map(|why| with_code(if links_events { &why } else { "The grader found the mistake here." }));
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
