//! The list of all steps with the learner's progress (`/lesson`).

use leptos::prelude::*;

use super::content::Lesson;
use crate::lesson::scenes::data::StepProgress;
use crate::lesson::scenes::view::step_bar::badge;
use crate::ui::import;

const INTRO: &str = "A nightly job has paid your suppliers twice, and you’re on call. We’ll reproduce that, add a lock, \
    break it, and work out what you should run in production. Each time you guess first, and then watch real replicas \
    and stores decide.";
const ABOUT_FILE: &str = "Your progress is stored on this server and belongs to this browser. To continue in another \
    browser, export the progress here and import the file there. An import deletes nothing.";

pub(super) fn main(steps: &[StepProgress]) -> AnyView {
    let has_begun = steps.iter().any(|step| step.done > 0);
    let next = steps.iter().find(|step| !step.is_done).map(|step| {
        let text = if has_begun { format!("Go on with step {}", step.number) } else { "Begin".to_owned() };
        view! { <a class="btn btn-main btn-l" href=format!("/lesson/{}", step.number)>{text}</a> }
    });
    let minutes: u32 = course::lesson::STEPS.iter().map(|step| u32::from(step.minutes)).sum();
    view! {
        <main id="main" class="plain agenda">
            <h1>"The guided lesson"</h1>
            <p class="ink2">{format!("{INTRO} It takes about {minutes} minutes.")}</p>
            <p class="row">
                {next}
                <a class="btn" href="/lesson/guide">"Your own job"</a>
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
    let progress = (step.done > 0 && !step.is_done).then(|| format!("{} of {} tasks · ", step.done, step.tasks));
    let minutes = course::lesson::step(step.number).map(|step| format!("{} min", step.minutes));
    view! {
        <li class="panel">
            {badge(step)}
            <div class="grow">
                <h2><a href=format!("/lesson/{}", step.number)>{step.title.clone()}</a></h2>
                <p class="ink2">{Lesson::step(step.number).map(|text| text.page.topic.clone())}</p>
            </div>
            <span class="muted num">{progress}{minutes}</span>
        </li>
    }
    .into_any()
}
