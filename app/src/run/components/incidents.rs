//! The row below the lab's stage: the incidents, and "How can this break?". Without scripts it is a plain form.

use domain::incident::Incident;
use leptos::prelude::*;

use super::menu::{Menu, menu_button, picker};
use super::view_state::ViewState;
use crate::run::state::menu::{MenuTarget, Start};
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive};

pub(super) fn incidents(state: ViewState) -> AnyView {
    let replica_names = memo(move || state.setup.read().replicas.clone());
    let replica_count = memo(move || replica_names.read().len());
    let replica_count_field = move || {
        (replica_count.get() > 2).then(|| view! { <input type="hidden" name="replicas" value=replica_count.get() /> })
    };
    let incident_button = move |incident: Incident| {
        let play = move |event: web_sys::MouseEvent| {
            event.prevent_default();
            state.restart_lab(Start::Incident(incident));
        };
        let missing_capability = move || state.missing_capability_for(&Start::Incident(incident));
        let detail = move || incident.detail_among(&replica_names.read());
        view! {
            <button
                class="btn lab-pill lab-wide"
                name="fault"
                value=incident.name()
                title=move || missing_capability().map_or_else(detail, |missing| missing.text().to_owned())
                aria-disabled=move || missing_capability().is_some().then_some("true")
                disabled=move || !state.setup.read().allows(incident)
                aria-current=move || state.with_live(|run| run.incident == Some(incident)).then_some("true")
                on:click=play
            >
                {reactive(move || incident.title_among(&replica_names.read()))}
            </button>
        }
        .into_any()
    };
    view! {
        <form class="lab-below" method="post" action="/lab/tick" aria-label="Incidents">
            <span class="lab-kicker lab-wide">"Play an incident"</span>
            {reactive(replica_count_field)}
            {Incident::ALL.map(incident_button)}
            {picker(state, Menu::Of(MenuTarget::Incidents), "btn lab-pick lab-narrow", "Play an incident".into_any())}
            {menu_button(state, Menu::Search, "btn lab-search with-scripts", view! { <Icon name="find" />"How can this break?" }.into_any())}
        </form>
    }
    .into_any()
}
