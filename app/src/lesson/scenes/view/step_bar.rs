//! The menu of the lesson's steps. It takes the place of the top bar's links, so it has those too.

use leptos::prelude::*;

use crate::lesson::finale;
use crate::lesson::scenes::data::{RouteStop, StepProgress};
use crate::ui::PAGES;
use crate::ui::icons::Icon;

const MENU_ID: &str = "step-menu";
const LAST_PAGE_TITLE: &str = "Your own job";

impl StepProgress {
    pub fn is_finale(&self) -> bool {
        self.number == finale::NUMBER
    }

    pub fn path(&self) -> String {
        if self.is_finale() { finale::PATH.to_owned() } else { format!("/lesson/{}", self.number) }
    }
}

/// Where the learner is on the short route, and the address and the title of each of its stops.
pub(crate) type Route<'a> = (RouteStop, &'a [(String, String)]);

/// Names the current step, and opens the menu. `current` is `None` on the last page.
pub(crate) fn step_bar(steps: &[StepProgress], current: Option<u8>, route: Option<Route>) -> AnyView {
    let links = steps.iter().map(|step| {
        let current = (current == Some(step.number)).then_some("step");
        view! { <li><a href=step.path() aria-current=current>{badge(step)}{step.title.clone()}</a></li> }
    });
    let step = steps.iter().find(|step| current == Some(step.number));
    let numbered_step_count = steps.iter().filter(|step| !step.is_finale()).count();
    let route_name = route.is_some().then(|| view! { <span class="step-route">"Short route, "</span> });
    let count = match route {
        Some((RouteStop { number, count }, _)) => Some(format!("{number} of {count}")),
        None => step.filter(|step| !step.is_finale()).map(|step| format!("{} of {numbered_step_count}", step.number)),
    };
    let pages = PAGES.map(|(path, name)| view! { <a href=path>{name}</a> });
    view! {
        <nav class="steps" id="l-steps" aria-label="Steps of the lesson">
            <button type="button" class="step-now" popovertarget=MENU_ID>
                {count.map(|count| view! { <span>{route_name}{count}</span> })}
                <b>{step.map_or(LAST_PAGE_TITLE, |step| &step.title).to_owned()}</b>
                <Icon name="down" small=true />
            </button>
            <div id=MENU_ID class="panel step-menu" popover="auto">
                {route.map(route_stops)}
                <ol>
                    {links.collect_view()}
                    <li><a href="/lesson/guide" aria-current=current.is_none().then_some("step")>{LAST_PAGE_TITLE}</a></li>
                </ol>
                <p>{pages}</p>
            </div>
        </nav>
    }
    .into_any()
}

fn route_stops((stop, stops): Route) -> AnyView {
    let link = |(number, (path, title)): (usize, (String, String))| {
        let current = (number == stop.number).then_some("location");
        view! { <li><a href=path aria-current=current><span class="sn">{number}</span>{title}</a></li> }
    };
    view! {
        <h2>"The short route"</h2>
        <ol>{(1..).zip(stops.iter().cloned()).map(link).collect_view()}</ol>
        <h2>"Or leave it for the full lesson"</h2>
    }
    .into_any()
}

/// The step's number, or a tick if the step is done.
pub(crate) fn badge(step: &StepProgress) -> AnyView {
    let label = if step.is_finale() { "Finale, done".to_owned() } else { format!("Step {}, done", step.number) };
    match step.is_done {
        true => view! { <span class="sn done"><Icon name="check" /> <span class="sr">{label}</span></span> }.into_any(),
        false if step.is_finale() => {
            view! { <span class="sn"><Icon name="flag" small=true /><span class="sr">"Finale"</span></span> }.into_any()
        }
        false => view! { <span class="sn">{step.number}</span> }.into_any(),
    }
}
