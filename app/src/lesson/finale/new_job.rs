//! The finale's last job: its story with four controls, the timeline of the latest try, and what the judge says.

use leptos::prelude::*;

use super::data::{NewJobPage, NewJobResult};
use super::{NEW_JOB_PATH, NUMBER, PATH};
use crate::homework::data::SelectField;
use crate::lesson::job;
use crate::lesson::scenes::view::step_bar::step_bar;
use crate::stage::remote::Remote;
use crate::timeline;
use crate::ui::icons::Icon;
use crate::ui::outcome::Chip;
use crate::ui::{memo, reactive};

const METHOD: &str = "Two replicas and two of the ticks are enough to see whether the work can be shared. The test \
    leaves out your retry, because a tick that is retried later is too late here.";

#[island]
pub(crate) fn NewJobView(page: NewJobPage) -> impl IntoView {
    let NewJobPage { steps, story, progress, .. } = page.clone();
    let page = RwSignal::new(page);
    let remote = Remote::new(NEW_JOB_PATH, &format!("/api{NEW_JOB_PATH}"));
    remote.connect(move |new, _| page.set(new), || None);

    let has_passed = memo(move || page.read().progress.result == Some(NewJobResult::Passed));
    let chip = move || match page.read().progress.result {
        _ if remote.is_busy() => Some(view! { <span class="oc fix-busy">"Running"</span> }.into_any()),
        Some(NewJobResult::Passed) => Some(Chip::Passed.view()),
        Some(NewJobResult::Failed { .. }) => Some(Chip::Failed.view()),
        None => None,
    };
    let run = memo(move || page.read().progress.run.clone());
    let picture = move || {
        run.get().map(|run| timeline::fetched(format!("/api/runs/{run}/timeline"), Some(format!("/runs/{run}"))))
    };
    let hint = memo(move || page.read().hint.clone());
    let hint =
        move || hint.get().map(|text| view! { <details class="fix-hint"><summary>"Hint"</summary>{text}</details> });
    let fields = story.fields.into_iter().map(|field| {
        let chosen = progress.choice.get(&field.name).cloned();
        select(field, chosen)
    });

    view! {
        {step_bar(&steps, Some(NUMBER), None)}
        <form class="fix" method="post" action=NEW_JOB_PATH data-ready=move || !remote.is_busy() on:submit=move |event| remote.submit(&event)>
            <section class="panel fix-goal" class:won=has_passed>
                <div><p class="fix-kicker"><Icon name="flag" />"Another job"</p><h1>{story.title}</h1><p class="fix-story">{story.text}</p></div>
            </section>
            {remote.alert()}
            <section class="panel fix-try" aria-label="Your choice">
                <div class="hw-picks">
                    {fields.collect_view()}
                    <button class=move || if has_passed.get() { "btn" } else { "btn btn-main" }><Icon name="play" />"Run it"</button>
                    {reactive(chip)}
                </div>
                <p class="ink2">{METHOD}</p>
                {reactive(picture)}
            </section>
            <section class="panel fix-review">
                <div id="fix-said" role="status">
                    <h2>{reactive(move || page.read().headline.clone())}</h2>
                    <div><p>{reactive(move || page.read().comment.clone())}</p>{reactive(hint)}</div>
                </div>
                <p class="fix-tools">
                    <a class="btn btn-quiet" href=PATH>"Back to the switches"</a>
                    <a class=move || if has_passed.get() { "btn btn-main" } else { "btn" } href=job::PATH>"Your own job"<Icon name="arrow" /></a>
                </p>
            </section>
        </form>
    }
    .into_any()
}

fn select(SelectField { name, label, options }: SelectField, chosen: Option<String>) -> AnyView {
    let option = |(value, text): (String, String)| {
        let is_chosen = chosen.as_ref() == Some(&value);
        view! { <option value=value selected=is_chosen>{text}</option> }
    };
    let options = options.into_iter().map(option).collect_view();
    view! { <label class="field"><span>{label}</span><select class="pick" name=name>{options}</select></label> }
        .into_any()
}
