//! The row below the lab's stage: the incidents, and "How can this break?". Without scripts it is a plain form.

use domain::incident::Incident;
use leptos::prelude::*;

use super::menu::{Menu, menu_button, picker};
use super::view_state::ViewState;
use crate::run::state::menu::{MenuTarget, Start};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

pub(super) fn incidents(state: ViewState) -> AnyView {
    let names = memo(move || state.setup.read().replicas.clone());
    let replicas = memo(move || names.read().len());
    let fleet =
        move || (replicas.get() > 2).then(|| view! { <input type="hidden" name="replicas" value=replicas.get() /> });
    let pill = move |incident: Incident| {
        let play = move |event: web_sys::MouseEvent| {
            event.prevent_default();
            state.start(Start::Incident(incident));
        };
        let lack = move || state.lack_of(&Start::Incident(incident));
        let detail = move || incident.detail_among(&names.read());
        view! {
            <button
                class="btn lab-pill lab-wide"
                name="fault"
                value=incident.name()
                title=move || lack().map_or_else(detail, |lack| lack.text().to_owned())
                aria-disabled=move || lack().is_some().then_some("true")
                disabled=move || !state.setup.read().allows(incident)
                aria-current=move || state.with_live(|run| run.incident == Some(incident)).then_some("true")
                on:click=play
            >
                {reactive(move || incident.title_among(&names.read()))}
            </button>
        }
        .into_any()
    };
    view! {
        <form class="lab-below" method="post" action="/lab/tick" aria-label="Incidents">
            <span class="lab-kicker lab-wide">"Play an incident"</span>
            {reactive(fleet)}
            {Incident::ALL.map(pill)}
            {picker(state, Menu::Of(MenuTarget::Incidents), "btn lab-pick lab-narrow", "Play an incident".into_any())}
            {menu_button(state, Menu::Search, "btn lab-search with-scripts", view! { <Icon name="find" />"How can this break?" }.into_any())}
        </form>
    }
    .into_any()
}
