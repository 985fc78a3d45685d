//! The lesson's last page. A few answers about the learner's own job give a recommendation, its code, and its measured
//! nights. The server renders all that only needs reading (`pages::guide`), which keeps it out of the wasm.

pub mod code;

use std::time::Duration;

use leptos::prelude::*;
use serde::{Deserialize, Serialize};

use self::code::RecipeCode;
use super::scenes::view::controls::submit_on_change;
use crate::stage::remote::Remote;
use crate::ui::icons::Icon;
use crate::ui::memo;

const PATH: &str = "/lesson/guide";
/// How long the page waits after the last key in a text field before it submits the form.
const TYPING_DEBOUNCE: Duration = Duration::from_millis(400);

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct JobPage {
    pub questions_html: String,
    /// The next ticks, or what is wrong with the schedule.
    pub ticks_html: String,
    pub advice_html: String,
    pub nights_html: String,
    pub code: RecipeCode,
}

#[island]
pub(crate) fn JobView(page: JobPage) -> impl IntoView {
    // The questions are built once, to keep the focus and what is being typed.
    let questions = page.questions_html.clone();
    let page = RwSignal::new(page);
    let remote = Remote::new(PATH, "/api/lesson/guide");
    remote.connect(move |new, _| page.set(new), || None);
    let html_field = move |html: fn(&JobPage) -> &String| {
        let current = memo(move || html(&page.read()).clone());
        move || current.get()
    };
    let timer = StoredValue::new(None::<TimeoutHandle>);
    let submit_debounced = move |event: web_sys::Event| {
        if let Some(pending_timer) = timer.get_value() {
            pending_timer.clear();
        }
        let is_text_field = event_target::<web_sys::HtmlInputElement>(&event).type_() == "text";
        let delay = if is_text_field { TYPING_DEBOUNCE } else { Duration::ZERO };
        timer.set_value(set_timeout_with_handle(move || submit_on_change(event), delay).ok());
    };
    view! {
        <form class="own-job" method="post" action=PATH on:input=submit_debounced on:submit=move |event| remote.submit(&event)>
            <div class="own-questions">
                <div inner_html=questions></div>
                <div id="own-ticks" role="status" inner_html=html_field(|page| &page.ticks_html)></div>
                <p class="acts without-scripts no-print"><button class="btn btn-main">"Show the recommendation"</button></p>
            </div>
            <div class="own-answer">
                {remote.alert()}
                <section class="panel advice" aria-live="polite" inner_html=html_field(|page| &page.advice_html)></section>
                {code::panel(memo(move || page.read().code.clone()))}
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
