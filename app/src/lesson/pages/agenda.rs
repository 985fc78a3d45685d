//! The list of all steps with the learner's progress (`/lesson`).

use leptos::prelude::*;

use super::content::Lesson;
use super::short_route;
use crate::lesson::scenes::data::{RouteStop, StepProgress};
use crate::lesson::scenes::view::step_bar::badge;
use crate::ui::frame::IslandRoot;
use crate::ui::import;

const INTRO: &str = "A nightly job has paid your suppliers twice, and you’re on call. We’ll reproduce that, add a lock, \
    and let you break it, on real replicas and stores. At the end you fix the job, and work out what you should run \
    in production.";
const JOB_FIXED_TEXT: &str =
    "You have fixed the job. That’s the last stop of both the short route and the full lesson.";
const PROGRESS_FILE_TEXT: &str = "Your progress is stored on this server and belongs to this browser. To continue in another \
    browser, export the progress here and import the file there. Importing never deletes anything.";

pub(super) fn main(steps: &[StepProgress], route: Option<RouteStop>) -> AnyView {
    let has_begun = steps.iter().any(|step| step.done > 0);
    let is_job_fixed = steps.last().is_some_and(|finale| finale.is_done);
    let route = route.filter(|_| !is_job_fixed);
    let resume_link = route.map(|stop| view! { <a class="btn btn-main btn-l" href=short_route::path_of(stop.number)>"Go on with the short route"</a> });
    let next_step_link = steps.iter().find(|step| !step.is_done).map(|step| {
        let text = match has_begun {
            _ if step.is_finale() => step.title.clone(),
            true => format!("Go on with step {}", step.number),
            false => "Begin".to_owned(),
        };
        view! { <a class=if route.is_some() { "btn" } else { "btn btn-main btn-l" } href=step.path()>{text}</a> }
    });
    let minutes = super::minutes();
    view! {
        <main id="main" class="plain agenda">
            <h1>"The guided lesson"</h1>
            <p class="ink2">{format!("{INTRO} It takes about {minutes} minutes.")}</p>
            <p class="row">
                {resume_link}
                {next_step_link}
                <a class="btn" href="/lesson/guide">"Your own job"</a>
                <a class="btn" href=crate::lesson::times::PATH>"Your own lock times"</a>
                <a class="btn" href="/systems">"Real systems"</a>
                <a class="btn" href="/lesson/glossary">"Glossary"</a>
                <a class="btn" href="/lesson/certificate">"What you proved"</a>
            </p>
            <p class="ink2 agenda-short">{if is_job_fixed { JOB_FIXED_TEXT.into_any() } else { short_route_offer() }}</p>
            <ol class="agenda-l">{steps.iter().map(step_row).collect_view()}</ol>
            <section class="agenda-k">
                <h2>"Your progress as a file"</h2>
                <p class="ink2">{PROGRESS_FILE_TEXT}</p>
                <IslandRoot id="progress-file"><import::ProgressFile /></IslandRoot>
            </section>
        </main>
    }
    .into_any()
}

fn short_route_offer() -> AnyView {
    view! {
        "If you’re short of time, "
        <a href=short_route::PATH>{format!("take the {}-minute route", short_route::MINUTES)}</a>
        ": you see the collision, add an idempotency key and a retry, break the lease, and fix the job."
    }
    .into_any()
}

fn step_row(step: &StepProgress) -> AnyView {
    let progress = (step.done > 0 && !step.is_done).then(|| format!("{} of {} done · ", step.done, step.tasks));
    let minutes = if step.is_finale() { super::minutes::OF_FINALE } else { super::minutes::of_step(step.number) };
    let topic = Lesson::step(step.number)
        .map_or("The finale: five switches, six bad nights, and one more job", |text| &text.page.topic);
    view! {
        <li class="panel">
            {badge(step)}
            <div class="grow">
                <h2><a href=step.path()>{step.title.clone()}</a></h2>
                <p class="ink2">{topic}</p>
            </div>
            <span class="muted num">{progress}{format!("{minutes} min")}</span>
        </li>
    }
    .into_any()
}
