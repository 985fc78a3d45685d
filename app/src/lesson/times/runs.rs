//! The page's results: the reasons for suggested times, the four runs, and the code to copy.

use domain::outcome::TickOutcome;
use leptos::prelude::*;

use super::data::{LockCode, TimesFinding, TimesPage, TimesRun, TimesRunResult, TimesRunStatus};
use crate::lesson::address_form::AddressForm;
use crate::lesson::job::code;
use crate::timeline;
use crate::ui::copy::copy_button;
use crate::ui::outcome::Chip;
use crate::ui::{memo, reactive, rebuilt, with_code};

pub(super) fn view(page: RwSignal<TimesPage>, form: AddressForm) -> AnyView {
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
        <section id="times-code" class="panel times-code" aria-label="The code" inert=move || form.is_out_of_date()>
            {reactive(move || listing(code.get()))}
        </section>
    }
    .into_any()
}

fn suggestion((reasons, fixed): (Vec<String>, Option<(String, String)>)) -> Option<AnyView> {
    let lines = reasons.iter().map(|text| view! { <p>{with_code(text)}</p> }).collect_view();
    let link = fixed.map(|(href, label)| view! { <p><a href=href>{label}</a></p> });
    let view = view! { <section class="panel times-said"><h2>"Why these times"</h2>{lines}{link}</section> };
    (!reasons.is_empty()).then(|| view.into_any())
}

fn run(run: Memo<Option<TimesRun>>) -> AnyView {
    let title = memo(move || run.read().as_ref().map(|run| run.title.clone()));
    let status = memo(move || run.get().map_or(TimesRunStatus::Running, |run| run.status));
    let results = move || match &*status.read() {
        TimesRunStatus::Running => ().into_any(),
        TimesRunStatus::Inconclusive(_) => Chip::Inconclusive.view(),
        TimesRunStatus::Measured(measured) => measured.results.iter().copied().map(chip).collect_view().into_any(),
    };
    view! {
        <section class="times-run" data-run=run.get_untracked().map(|run| run.name)>
            <header aria-live="polite" aria-atomic="true"><h2>{reactive(move || title.get())}</h2>{reactive(results)}</header>
            {reactive(move || body(status.get()))}
        </section>
    }
    .into_any()
}

fn body(status: TimesRunStatus) -> AnyView {
    match status {
        TimesRunStatus::Running => view! {
            <p class="times-wait">
                "Running …"<button class="btn without-scripts" form="times-form">"Show the result"</button>
            </p>
        }
        .into_any(),
        TimesRunStatus::Inconclusive(why) => {
            view! { <p class="times-wait">{why}<button class="btn" form="times-form">"Run it again"</button></p> }
                .into_any()
        }
        TimesRunStatus::Measured(TimesRunResult { cause, notes, timeline, .. }) => view! {
            {timeline::still(timeline, None)}
            <p class="times-cause">{with_code(&cause)}</p>
            {notes.into_iter().map(|note| view! { <p class="times-note">{with_code(&note)}</p> }).collect_view()}
        }
        .into_any(),
    }
}

fn chip(finding: TimesFinding) -> AnyView {
    match finding {
        TimesFinding::EveryTickOnce => Chip::Tick(TickOutcome::Once).view_with_label("Every tick paid once".to_owned()),
        TimesFinding::OutlastsLock => {
            Chip::Tick(TickOutcome::Overlap).view_with_label("The run outlasts its lock".to_owned())
        }
        TimesFinding::PaidTwice => Chip::Tick(TickOutcome::Twice).view(),
        TimesFinding::Overlap => Chip::Tick(TickOutcome::Overlap).view_with_label("Two runs overlap".to_owned()),
        TimesFinding::TickLost => Chip::Tick(TickOutcome::Never).view_with_label("The crashed tick is lost".to_owned()),
        TimesFinding::Skipped(count) => {
            Chip::NextSkipped.view_with_label(format!("{} skipped", timeline::ticks(count as usize, "later")))
        }
    }
}

fn listing(code: Option<LockCode>) -> AnyView {
    let Some(LockCode { annotation, annotation_html, renewal, redis_key }) = code else {
        return view! { <p>"The code appears once all values are valid."</p> }.into_any();
    };
    let renewal = (!renewal.is_empty())
        .then(|| view! { <ol class="recipe">{renewal.into_iter().map(code::step).collect_view()}</ol> });
    view! {
        <header><h2>"These times in your code"</h2>{copy_button("btn", "Copy", "the annotation", annotation)}</header>
        <pre><code inner_html=annotation_html></code></pre>
        {renewal}
        <p>{with_code(&redis_key)}</p>
        <p>
            "Lock times alone can’t recover a tick after a crash, or prevent every double payment. For that you need a \
             retry and an idempotency key, and "
            <a href="/lesson/guide">"the guide has the code for your job"</a>
            ". It has the times that we suggest. If you prefer others, change them in that code’s settings."
        </p>
    }
    .into_any()
}
