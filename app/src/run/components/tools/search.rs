//! The dialog "How can this break?". It requests one model checker search per kind of violation, one after another, and
//! caches the results until the run's settings change.

use leptos::html;
use leptos::prelude::*;
use locks::harm::Harm;
use locks::setup::Setup;
use serde_json::json;

use super::Modal;
use crate::run::components::view_state::{Notice, view_state};
use crate::run::data::{RealRun, SearchReport};
use crate::ui::client::http::{self, Body};
use crate::ui::words;

/// The search results received so far, one per kind of violation, in the order of [`Harm::ALL`].
type Answers = RwSignal<Vec<Result<SearchReport, Notice>>>;

#[component]
pub(super) fn Search() -> impl IntoView {
    let state = view_state();
    let (dialog, searched) = (NodeRef::<html::Dialog>::new(), RwSignal::new(None::<Setup>));
    let open = move |_| {
        let mut setup = untrack(|| state.with_setup(|stage| stage.setup.clone()));
        let schedule = setup.schedules.iter().find(|schedule| schedule.name == *state.schedule.read_untracked());
        setup.work_ms = schedule.and_then(|schedule| schedule.work_ms).unwrap_or(setup.work_ms);
        if searched.with_untracked(|last| last.as_ref().map(request_body)) != Some(request_body(&setup)) {
            searched.set(Some(setup));
        }
        _ = dialog.get_untracked().map(|dialog| dialog.show_modal());
    };
    let content = move || {
        searched.get().map(|setup| if setup.strategy.own().is_some() { no_model(&setup) } else { results(&setup) })
    };
    view! {
        <button class="btn btn-s with-scripts" on:click=open>"How can this break?"</button>
        <Modal title="How can this break?" dialog>{content}</Modal>
    }
    .into_any()
}

fn request_body(setup: &Setup) -> String {
    json!({
        "strategy": setup.strategy,
        "guard": setup.guard,
        "sink": setup.sink,
        "handler": setup.handler,
        "renew": setup.renew,
        "clock": setup.clock,
        "lease_ms": setup.lease_ms,
        "margin_ms": setup.margin_ms,
        "work_ms": setup.work_ms,
        "acquire_timeout_ms": setup.acquire_timeout_ms,
        "lock_at_least_ms": setup.lock_at_least_ms,
    })
    .to_string()
}

fn no_model(setup: &Setup) -> AnyView {
    view! {
        <p>
            <code>{setup.strategy.to_string()}</code>" runs your own code, so the model checker has no model of it. "
            "The "<a href="/matrix">"failure matrix"</a>" tests it against faults on real stores."
        </p>
    }
    .into_any()
}

fn ask(body: String, answers: Answers) {
    leptos::task::spawn_local(async move {
        for harm in Harm::ALL {
            let answer = http::json("POST", &format!("/api/search/{}", harm.name()), Body::Json(&body)).await;
            // Stop searching if the `answers` signal has been disposed, which happens when the set-up changes.
            if answers.try_update(|answers| answers.push(answer)).is_none() {
                break;
            }
        }
    });
}

fn results(setup: &Setup) -> AnyView {
    let (body, answers) = (request_body(setup), Answers::new(Vec::new()));
    ask(body.clone(), answers);
    let is_busy = move || answers.read().len() < Harm::ALL.len();
    let again = move |_| {
        if !untrack(is_busy) {
            answers.set(Vec::new());
            ask(body.clone(), answers);
        }
    };
    let Setup { strategy, sink, lease_ms, work_ms, .. } = setup;
    let (guard, handler) = (words::guards(&setup.guard), setup.handler.name());
    let renewal = if setup.renew { " with renewal" } else { "" };
    let settings = format!(
        "Strategy {strategy}, guard {guard}, sink {sink}, handler {handler}, lease {lease_ms} ms{renewal}, work {work_ms} ms."
    );
    let scope = move || answers.with(|answers| answers.iter().flatten().next().map(|report| items(&report.scope)));
    view! {
        <p>{settings}</p>
        {Harm::ALL.into_iter().enumerate().map(|(index, harm)| part(harm, index, answers)).collect_view()}
        <section class="search-part">
            <h3>"What the search covers"</h3>
            <ul class="ink2">{scope}</ul>
            <div class="search-verdict">
                <p>"The "<a href="/matrix">"failure matrix"</a>" tests more kinds of faults."</p>
                <button class="btn btn-s" aria-disabled=move || is_busy().then_some("true") on:click=again>
                    "Search again"
                </button>
            </div>
        </section>
    }
    .into_any()
}

fn part(harm: Harm, index: usize, answers: Answers) -> AnyView {
    // The memo keeps this search's result from rerendering when later results arrive. A rerender would lose the
    // keyboard focus.
    let turn = Memo::new(move |_| answers.read().len().cmp(&index));
    let content = move || {
        let is_next = turn.get().is_eq();
        let text = match answers.with_untracked(|answers| answers.get(index).cloned()) {
            Some(Ok(answer)) => return report(harm, answer),
            Some(Err(why)) => format!("{}. {}", why.title, why.detail),
            None if is_next => "Searching for a counterexample, then replaying it on real stores …".to_owned(),
            None => "Not searched yet.".to_owned(),
        };
        view! { <p class="ink2">{text}</p> }.into_any()
    };
    view! {
        <section class="search-part" id=format!("search-{}", harm.name()) aria-live="polite" aria-atomic="true">
            <h3>{harm.title()}</h3>
            {content}
        </section>
    }
    .into_any()
}

fn report(harm: Harm, SearchReport { summary, moves, real_run, .. }: SearchReport) -> AnyView {
    let Some(RealRun { id, confirms, verdict }) = real_run else {
        return view! { <p>{summary}" This does not prove safety. See the search's limits below."</p> }.into_any();
    };
    let result =
        if confirms { "Confirmed on real stores. " } else { "The real run did not confirm the model's result. " };
    let link = id.map(|id| {
        let label = format!("Open the real run for “{violation}” in a new tab", violation = harm.title());
        view! { <a class="btn btn-s" href=format!("/runs/{id}") target="_blank" aria-label=label>"Open the real run"</a> }
    });
    view! {
        <p class="ink2">{summary}</p>
        <ol>{items(&moves)}</ol>
        <div class="search-verdict"><p><strong>{result}</strong>{verdict}</p>{link}</div>
    }
    .into_any()
}

fn items(texts: &[String]) -> Vec<AnyView> {
    texts.iter().cloned().map(|text| view! { <li>{text}</li> }.into_any()).collect()
}
