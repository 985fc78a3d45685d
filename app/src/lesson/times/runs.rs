//! What the page answers: the reasons for suggested times, the four runs, and the code to copy.

use domain::outcome::TickOutcome;
use leptos::prelude::*;

use super::data::{Code, Finding, Measured, RunData, Status, TimesPage};
use crate::timeline;
use crate::ui::copy::copy_button;
use crate::ui::outcome::Chip;
use crate::ui::{memo, reactive, rebuilt, with_code};

pub(super) fn view(page: RwSignal<TimesPage>) -> AnyView {
    let reasons = memo(move || page.with(|page| (page.reasons.clone(), page.fixed.clone())));
    let warning = memo(move || page.read().warning.clone());
    let code = memo(move || page.read().code.clone());
    let runs = move |count: usize| match count {
        0 => view! { <p class="times-wait">"The runs start as soon as you have corrected the marked values."</p> }
            .into_any(),
        _ => (0..count).map(|index| run(memo(move || page.read().runs.get(index).cloned()))).collect_view().into_any(),
    };
    view! {
        <div aria-live="polite">
            {reactive(move || suggestion(reasons.get()))}
            {reactive(move || warning.get().map(|text| view! { <p class="panel times-said">{with_code(&text)}</p> }))}
        </div>
        <div class="panel times-runs">
            {rebuilt(move || page.read().runs.len(), runs)}
        </div>
        <section id="times-code" class="panel times-code" aria-label="The code">{reactive(move || listing(code.get()))}</section>
    }
    .into_any()
}

fn suggestion((reasons, fixed): (Vec<String>, Option<(String, String)>)) -> Option<AnyView> {
    let lines = reasons.iter().map(|text| view! { <p>{with_code(text)}</p> }).collect_view();
    let link = fixed.map(|(href, label)| view! { <p><a href=href>{label}</a></p> });
    let view = view! { <section class="panel times-said"><h2>"Why these times"</h2>{lines}{link}</section> };
    (!reasons.is_empty()).then(|| view.into_any())
}

fn run(run: Memo<Option<RunData>>) -> AnyView {
    let title = memo(move || run.read().as_ref().map(|run| run.title.clone()));
    let status = memo(move || run.get().map_or(Status::Running, |run| run.status));
    let results = move || match &*status.read() {
        Status::Running => ().into_any(),
        Status::Inconclusive(_) => Chip::Inconclusive.view(),
        Status::Measured(measured) => measured.results.iter().copied().map(chip).collect_view().into_any(),
    };
    view! {
        <section class="times-run" data-run=run.get_untracked().map(|run| run.name)>
            <header aria-live="polite" aria-atomic="true"><h2>{reactive(move || title.get())}</h2>{reactive(results)}</header>
            {reactive(move || body(status.get()))}
        </section>
    }
    .into_any()
}

fn body(status: Status) -> AnyView {
    match status {
        Status::Running => view! {
            <p class="times-wait">
                "Running …"<button class="btn without-scripts" form="times-form">"Show the result"</button>
            </p>
        }
        .into_any(),
        Status::Inconclusive(why) => {
            view! { <p class="times-wait">{why}<button class="btn" form="times-form">"Run it again"</button></p> }
                .into_any()
        }
        Status::Measured(Measured { cause, notes, timeline, .. }) => view! {
            {timeline::still(timeline, None)}
            <p class="times-cause">{with_code(&cause)}</p>
            {notes.into_iter().map(|note| view! { <p class="times-note">{with_code(&note)}</p> }).collect_view()}
        }
        .into_any(),
    }
}

fn chip(finding: Finding) -> AnyView {
    match finding {
        Finding::EveryTickOnce => Chip::Tick(TickOutcome::Once).titled("Every tick paid once".to_owned()),
        Finding::OutlastsLock => Chip::Tick(TickOutcome::Overlap).titled("The run outlasts its lock".to_owned()),
        Finding::PaidTwice => Chip::Tick(TickOutcome::Twice).view(),
        Finding::Overlap => Chip::Tick(TickOutcome::Overlap).titled("Two runs overlap".to_owned()),
        Finding::TickLost => Chip::Tick(TickOutcome::Never).titled("Its own tick is lost".to_owned()),
        Finding::Skipped(count) => {
            Chip::NextSkipped.titled(format!("{} skipped", timeline::ticks(count as usize, "later")))
        }
    }
}

fn listing(code: Option<Code>) -> AnyView {
    let Some(Code { annotation, annotation_html, redis_key }) = code else {
        return view! { <p>"The code appears when all values can be read."</p> }.into_any();
    };
    view! {
        <header><h2>"These times in your code"</h2>{copy_button("btn", "Copy", "the annotation", annotation)}</header>
        <pre><code inner_html=annotation_html></code></pre>
        <p>{with_code(&redis_key)}</p>
        <p>
            "No lock times can rescue a crashed tick or stop every repeat. That takes a retry and an idempotency key, and "
            <a href="/lesson/guide">"the guide has the code for your job"</a>"."
        </p>
    }
    .into_any()
}
