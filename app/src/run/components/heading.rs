//! The panel above the run view. It shows a stored run's verdict, the steps of a homework test case, or a notice that
//! the learner's previous run was closed and a new one was started.

use leptos::prelude::*;

use super::app_result::{AppSentences, AppSummary};
use super::figures::Tally;
use super::step_table::StepTable;
use super::view_state::view_state;
use crate::run::data::{AppResult, Heading};
use crate::run::state::setup_period;
use crate::run::state::view::figures::whole_figures;
use crate::run::test_case::StepLine;

#[component]
pub(super) fn RunHeading(heading: Heading) -> impl IntoView {
    let content = match heading {
        Heading::None => return ().into_any(),
        Heading::NewLab { previous_run } => view! { <NewLab previous_run /> }.into_any(),
        Heading::Verdict { exercise } => view! { {exercise.map(back_link)} <WholeVerdict /> }.into_any(),
        Heading::Application(result) => view! { <ApplicationVerdict result /> }.into_any(),
        Heading::Homework { exercise, steps } => view! { <HomeworkSteps exercise steps /> }.into_any(),
    };
    view! { <section class="panel run-h wide" aria-label="This run">{content}</section> }.into_any()
}

#[component]
fn NewLab(previous_run: String) -> impl IntoView {
    view! {
        <h2>"A new run has started with the same set-up"</h2>
        <span>
            "The stores were reset and all faults were cleared. Your previous run is stored:  "
            <a href=format!("/runs/{previous_run}")>"watch it"</a>
            "."
        </span>
    }
    .into_any()
}

#[component]
fn WholeVerdict() -> impl IntoView {
    let state = view_state();
    let (strategies, figures) = state.peek(|stage| (setup_period::listed(&stage.history), whole_figures(stage)));
    let tally = state.peek(|stage| !stage.has_only_calls()).then(|| {
        view! { <span class="muted">"the whole run"</span> <Tally label="Verdict of the whole run" figures /> }
    });
    view! {
        <h2>{state.title}</h2>
        <code>{strategies}</code>
        <a class="btn btn-s" href=format!("/runs/compare?run={}", state.id.get_value())>"Compare with …"</a>
        <span class="grow"></span>
        {tally}
    }
    .into_any()
}

#[component]
fn ApplicationVerdict(result: AppResult) -> impl IntoView {
    let state = view_state();
    view! {
        <h2>{state.title}</h2>
        <code>{state.peek(|stage| stage.setup.strategy.to_string())}</code>
        <span class="grow"></span>
        <AppSummary result=result.clone() />
        <AppSentences result />
    }
    .into_any()
}

#[component]
fn HomeworkSteps(exercise: Option<String>, steps: Vec<StepLine>) -> impl IntoView {
    Effect::new(|_| crate::ui::client::reveal("#sessions .fail"));
    view! {
        {exercise.map(back_link)}
        <h2 class="sess">{view_state().peek(|stage| stage.title.clone())}</h2>
        <p class="ink2">"Click an event number to see the commands and rows after that step."</p>
        <StepTable steps links_events=true />
    }
    .into_any()
}

fn back_link(exercise: String) -> AnyView {
    view! { <a class="btn btn-s" href=format!("/homework/{exercise}")>"← Back to the exercise"</a> }.into_any()
}
