//! The bar with links to all steps of the lesson.

use leptos::prelude::*;

use crate::lesson::finale;
use crate::lesson::scenes::data::StepProgress;
use crate::ui::icons::Icon;

impl StepProgress {
    pub fn is_finale(&self) -> bool {
        self.number == finale::NUMBER
    }

    pub fn path(&self) -> String {
        if self.is_finale() { finale::PATH.to_owned() } else { format!("/lesson/{}", self.number) }
    }
}

/// Renders the step navigation. `current` is the step to highlight, or `None` on the last page.
pub(crate) fn step_bar(steps: &[StepProgress], current: Option<u8>) -> AnyView {
    let links = steps.iter().map(|step| {
        let current = (current == Some(step.number)).then_some("step");
        view! { <li><a href=step.path() aria-current=current>{badge(step)} <span class="step-name">{step.title.clone()}</span></a></li> }
    });
    let numbered = steps.iter().filter(|step| !step.is_finale()).count();
    view! {
        <nav class="steps" id="l-steps" aria-label="Steps of the lesson">
            <ol>
                {links.collect_view()}
                <li><a href="/lesson/guide" aria-current=current.is_none().then_some("step")>"Your own job"</a></li>
            </ol>
            {current.filter(|number| *number != finale::NUMBER).map(|number| text_switch(number, numbered))}
        </nav>
    }
    .into_any()
}

/// On a phone, the stage takes the place of the story and the tabs once a run has begun. This switch brings them back.
fn text_switch(number: u8, count: usize) -> AnyView {
    view! {
        <span class="step-count">{format!("{number} of {count}")}</span>
        <label class="text-switch"><input type="checkbox" class="sr" />"Text"</label>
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
