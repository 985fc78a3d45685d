//! The lesson's last page. A few answers about the learner's own job give a recommendation, its code, and its measured
//! nights. The server renders all that only needs reading (`pages::guide`), which keeps it out of the wasm.

pub mod code;
pub mod comparison;

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use self::code::RecipeCode;
use self::comparison::Comparison;
use super::address_form::AddressForm;
use crate::ui::client::http::RequestBody;
use crate::ui::icons::Icon;
use crate::ui::{client, memo, reactive};

pub const PATH: &str = "/lesson/guide";
pub const PROJECT_PATH: &str = "/lesson/guide/project.zip";

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobPage {
    /// The query of this page's address.
    pub query: String,
    /// The questions up to the schedule, and those after its ticks.
    pub questions_html: [String; 2],
    /// The next ticks, or what is wrong with the schedule.
    pub ticks_html: String,
    /// What is wrong with the name.
    pub name_problem_html: String,
    pub advice_html: String,
    pub comparison: Option<Comparison>,
    pub nights_html: String,
    pub code: RecipeCode,
}

#[island]
pub(crate) fn JobView(page: JobPage) -> impl IntoView {
    // The questions are built once, to keep the focus and what is being typed.
    let [first_questions, other_questions] = page.questions_html.clone();
    let page = RwSignal::new(page);
    let query = memo(move || page.read().query.clone());
    Effect::new(move |_| client::replace_address(&format!("{PATH}?{}", query.get())));

    let form = AddressForm::new();
    let submit = move |event: web_sys::SubmitEvent| {
        event.prevent_default();
        let submission = form.submit();
        client::replace_address(&format!("{PATH}?{}", submission.query()));
        leptos::task::spawn_local(async move {
            if let Some(answer) = submission.ask("POST", PATH, RequestBody::Form(submission.fields())).await {
                page.set(answer);
            }
        });
    };

    let html_field = move |html: fn(&JobPage) -> &String| {
        let current = memo(move || html(&page.read()).clone());
        move || current.get()
    };
    let comparison = memo(move || page.read().comparison.clone());
    view! {
        <form class="own-job" method="post" action=PATH autocomplete="off" node_ref=form.node
            on:input=move |event| form.on_input(&event) on:submit=submit>
            <div class="own-questions">
                <div inner_html=first_questions></div>
                <div id="own-ticks" role="status" data-for="action batch" inner_html=html_field(|page| &page.ticks_html)></div>
                <div inner_html=other_questions></div>
                <div id="own-name" role="status" inner_html=html_field(|page| &page.name_problem_html)></div>
                <p class="acts without-scripts no-print"><button class="btn btn-main">"Show the recommendation"</button></p>
            </div>
            <div class="own-answer">
                {form.notice()}
                <section class="panel advice" aria-live="polite" inner_html=html_field(|page| &page.advice_html)></section>
                {reactive(move || comparison.get().map(comparison::panel))}
                {code::panel(memo(move || page.read().code.clone()), form)}
                <div class="own-nights" inner_html=html_field(|page| &page.nights_html)></div>
            </div>
            {what_next()}
        </form>
    }
    .into_any()
}

fn what_next() -> AnyView {
    view! {
        <section class="panel what-next no-print">
            <h2>"That’s the end of the lesson."</h2>
            <p class="lede">
                "Before you go, watch the night that worries you most, and decide whether your job can live with it. Then you \
                 can write a lock yourself."
            </p>
            <p class="acts">
                <a class="btn btn-main" href="/homework">"Go on to the homework"</a>
                <a class="btn" href="/lab"><Icon name="flask" />"Break things in the lab"</a>
                <button type="button" class="btn with-scripts" on:click=|_| _ = window().print()>"Print this page"</button>
            </p>
        </section>
    }
    .into_any()
}
