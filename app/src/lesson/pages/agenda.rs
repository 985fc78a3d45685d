//! The list of all steps with the learner's progress (`/lesson`).

use leptos::prelude::*;

use crate::lesson::scenes::data::StepProgress;
use crate::lesson::scenes::view::step_bar::badge;
use crate::ui::import;

const INTRO: &str = "A job called settle-invoices paid suppliers twice, and you are on call. Step by step you reproduce \
    the problem, add a lock, break it, repair it, and decide what you would run in production. In each step you predict \
    a result, and then prove it on real processes and stores.";
const ABOUT_FILE: &str = "Your progress is stored on this server and belongs to this browser. To continue in another \
    browser, export the progress here and import the file there. An import deletes nothing.";

pub(super) fn main(steps: &[StepProgress]) -> AnyView {
    let has_begun = steps.iter().any(|step| step.done > 0);
    let next = steps.iter().find(|step| !step.is_done()).map(|step| {
        let text = if has_begun { format!("Go on with step {}", step.number) } else { "Begin".to_owned() };
        view! { <a class="btn btn-main btn-l" href=format!("/lesson/{}", step.number)>{text}</a> }
    });
    view! {
        <main id="main" class="plain agenda">
            <h1>"The guided lesson"</h1>
            <p class="ink2">{INTRO}</p>
            <p class="row">
                {next}
                <a class="btn" href="/lesson/guide">"Your decision"</a>
                <a class="btn" href="/systems">"Real systems"</a>
                <a class="btn" href="/lesson/glossary">"Glossary"</a>
                <a class="btn" href="/lesson/certificate">"What you proved"</a>
            </p>
            <ol class="agenda-l">{steps.iter().map(line).collect_view()}</ol>
            <section class="agenda-k">
                <h2>"Your progress as a file"</h2>
                <p class="ink2">{ABOUT_FILE}</p>
                {import::PROGRESS.render(())}
            </section>
        </main>
    }
    .into_any()
}

fn line(step: &StepProgress) -> AnyView {
    view! {
        <li class="panel">
            {badge(step)}
            <div class="grow">
                <h2><a href=format!("/lesson/{}", step.number)>{step.title.clone()}</a></h2>
                <p class="ink2">{course::lesson::step(step.number).map(|step| step.summary)}</p>
            </div>
            <span class="muted num">{format!("{} of {} tasks", step.done, step.tasks)}</span>
        </li>
    }
    .into_any()
}
