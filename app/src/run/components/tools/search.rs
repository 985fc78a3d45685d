//! The panel "How can this break?". It requests one search per kind of harm, one after another, and keeps the results
//! until the set-up changes.

use domain::harm::Harm;
use domain::outcome::{Summary, TickNote, TickOutcome};
use domain::setup::Setup;
use leptos::prelude::*;
use serde_json::json;

use crate::run::components::button::{appearance, button};
use crate::run::components::view_state::{Notice, ViewState};
use crate::run::data::{RealRun, SearchReport};
use crate::ui::client::http::{self, RequestBody};
use crate::ui::icons::Icon;
use crate::ui::{memo, outcome, reactive};

#[derive(Clone, Copy, Default)]
pub(in super::super) struct Searches {
    last_request_body: StoredValue<String>,
    /// Rises with each new set of searches, so that the results of an earlier set are dropped.
    generation: StoredValue<u32>,
    /// The results so far, in the order of [`Harm::ALL`].
    results: RwSignal<Vec<Result<SearchReport, Notice>>>,
}

impl Searches {
    pub(in super::super) fn panel(self, state: ViewState) -> AnyView {
        let mut setup =
            if state.is_owner { state.setup.get() } else { state.with_playhead_state(|run| run.setup.clone()) };
        if setup.strategy.own().is_some() {
            return no_model_note(&setup);
        }
        let schedule = setup.schedules.iter().find(|schedule| schedule.name == *state.schedule.read());
        setup.work_ms = schedule.and_then(|schedule| schedule.work_ms).unwrap_or(setup.work_ms);
        if self.last_request_body.get_value() != request_body(&setup) {
            self.last_request_body.set_value(request_body(&setup));
            self.start_searches();
        }
        let scope = move || self.results.read().iter().flatten().next().map(|report| list_items(&report.scope));
        let search_again_appearance =
            move || appearance("redo", "Search again").enabled_if(self.results.read().len() == Harm::ALL.len());
        view! {
            {Harm::ALL.into_iter().enumerate().map(|(index, harm)| self.row(harm, index)).collect_view()}
            <details><summary>"What was searched"</summary><ul class="ink2">{reactive(scope)}</ul></details>
            <p class="row">
                <span class="grow">"The "<a href="/matrix">"matrix"</a>" tests more kinds of faults."</span>
                {button("btn-quiet", search_again_appearance, move || self.start_searches())}
            </p>
        }
        .into_any()
    }

    fn start_searches(self) {
        let generation = self.generation.get_value() + 1;
        self.generation.set_value(generation);
        self.results.set(Vec::new());
        leptos::task::spawn_local(async move {
            for harm in Harm::ALL {
                let path = format!("/api/search/{}", harm.name());
                let answer = http::json("POST", &path, RequestBody::Json(&self.last_request_body.get_value())).await;
                if self.generation.get_value() != generation {
                    break;
                }
                self.results.write().push(answer);
            }
        });
    }

    fn row(self, harm: Harm, index: usize) -> AnyView {
        // The memo keeps this search's result from rerendering when later results arrive. A rerender would lose the
        // keyboard focus.
        let progress = memo(move || self.results.read().len().cmp(&index));
        let content = move || {
            let is_next = progress.get().is_eq();
            let text = match self.results.with_untracked(|results| results.get(index).cloned()) {
                Some(Ok(answer)) => return report(harm, answer),
                Some(Err(notice)) => format!("{}. {}", notice.title, notice.detail),
                None if is_next => "Searching for a way, and trying it on real stores …".to_owned(),
                None => "Not searched yet.".to_owned(),
            };
            view! { <p class="muted">{text}</p> }.into_any()
        };
        let (outcome, note) = match harm {
            Harm::Double => (TickOutcome::Twice, None),
            Harm::TwoHolders => (TickOutcome::Twice, Some(TickNote::BothRan)),
            Harm::Lost => (TickOutcome::Never, None),
        };
        let goal = outcome::summary(&Summary::single(outcome, note.into_iter().collect()));
        view! {
            <div class="search-part" id=format!("search-{}", harm.name()) aria-live="polite" aria-atomic="true">
                {goal}{reactive(content)}
            </div>
        }
        .into_any()
    }
}

fn request_body(setup: &Setup) -> String {
    json!({
        "strategy": setup.strategy,
        "guard": setup.guard,
        "sink": setup.sink,
        "handler": setup.handler,
        "retry": setup.retry,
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

fn no_model_note(setup: &Setup) -> AnyView {
    view! {
        <p>
            <code>{setup.strategy.to_string()}</code>" runs your own code, so the model checker has no model of it. "
            "The "<a href="/matrix">"failure matrix"</a>" tests it against faults on real stores."
        </p>
    }
    .into_any()
}

fn report(harm: Harm, SearchReport { summary, moves, real_run, .. }: SearchReport) -> AnyView {
    let Some(RealRun { id, confirms, verdict }) = real_run else {
        return view! { <p>{summary}" This does not prove safety. See what was searched."</p> }.into_any();
    };
    let result =
        if confirms { "Confirmed on real stores. " } else { "The real run did not confirm the model's result. " };
    let link = id.map(|id| {
        let label = format!("Play “{}” in a new tab", harm.title());
        view! { <a class="btn" href=format!("/runs/{id}?play") target="_blank" aria-label=label><Icon name="play" />"Play"</a> }
    });
    view! { <div><ol>{list_items(&moves)}</ol><small><b>{result}</b>{verdict}</small></div>{link} }.into_any()
}

fn list_items(texts: &[String]) -> Vec<AnyView> {
    texts.iter().cloned().map(|text| view! { <li>{text}</li> }.into_any()).collect()
}
