//! The panel above the stage: the verdict of a stored run, the steps of a homework run, or a notice about a new lab.

use leptos::prelude::*;

use super::badge::Badge;
use super::event_link::EventLink;
use super::figures::Tally;
use super::icons::Icon;
use super::view_state::view_state;
use crate::data::Heading;
use crate::stage::era;
use crate::stage::view::figures::whole_figures;
use crate::stage::view::sessions::Step;

#[component]
pub(super) fn RunHeading(heading: Heading) -> impl IntoView {
    let content = match heading {
        Heading::None => return ().into_any(),
        Heading::NewLab { previous_run } => view! { <NewLab previous_run /> }.into_any(),
        Heading::Verdict => view! { <WholeVerdict /> }.into_any(),
        Heading::Homework(steps) => view! { <HomeworkSteps steps /> }.into_any(),
    };
    view! { <section class="panel run-h wide" aria-label="This run">{content}</section> }.into_any()
}

#[component]
fn NewLab(previous_run: String) -> impl IntoView {
    view! {
        <h2>"A new lab"</h2>
        <span>
            "The previous lab was closed because nobody watched it for a minute. Its run is stored: "
            <a href=format!("/runs/{previous_run}")>"watch it"</a>
            "."
        </span>
    }
    .into_any()
}

#[component]
fn WholeVerdict() -> impl IntoView {
    let state = view_state();
    let (title, strategies, figures) =
        state.peek(|stage| (stage.title.clone(), era::listed(&stage.history), whole_figures(stage)));
    view! {
        <h2>{title}</h2>
        <code>{strategies}</code>
        <a class="btn btn-s" href=format!("/runs/compare?run={}", state.id.get_value())>"Compare with …"</a>
        <span class="grow"></span>
        <span class="muted">"the whole run"</span>
        <Tally label="Verdict of the whole run" figures />
    }
    .into_any()
}

#[component]
fn HomeworkSteps(steps: Vec<Step>) -> impl IntoView {
    view! {
        <h2 class="sess">{view_state().peek(|stage| stage.title.clone())}</h2>
        <p class="ink2">
            "This homework run shows what each database session did in a temporary sandbox. Click a \
             number to see the log at that step."
        </p>
        <div class="scroll-x sess-t" tabindex="0" role="group" aria-label="The steps">
            <table class="rows tr-t" id="sessions">
                <thead>
                    <tr><th>"event"</th><th>"session"</th><th>"step"</th><th>"answer"</th><th>"changes"</th></tr>
                </thead>
                <tbody>{steps.into_iter().map(|step| view! { <StepRow step /> }).collect_view()}</tbody>
            </table>
        </div>
    }
    .into_any()
}

#[component]
fn StepRow(step: Step) -> impl IntoView {
    let session = match step.session {
        Some(name) => view! { <Badge name /> }.into_any(),
        None => view! { <span class="muted">"grader"</span> }.into_any(),
    };
    let class = if step.violation.is_some() { "fail" } else { "" };
    let violation = step.violation.map(|why| view! { <p class="viol"><Icon name="oct" small=true />{why}</p> });
    view! {
        <tr class=class>
            <td><EventLink seq=step.seq /></td>
            <td>{session}</td>
            <td class="w">{step.action}</td>
            <td>{step.answers.join("; ")}{violation}</td>
            <td class="w">{step.changes.join("; ")}</td>
        </tr>
    }
    .into_any()
}
