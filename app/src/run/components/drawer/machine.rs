//! The tab with the strategy's state machine and each replica's position in it, as of the event at the playhead.

use domain::strategy::{self, label_in_words};
use leptos::prelude::*;

use crate::run::components::event_link::EventLink;
use crate::run::components::view_state::view_state;
use crate::run::machine::Positions;
use crate::stage::badges::{badge, classes};
use crate::stage::machine::{LabelledTransition, Marker, whole};
use crate::ui::keyed::Keyed;
use crate::ui::{memo, reactive, rebuilt};

#[component]
pub(super) fn Machine() -> impl IntoView {
    let state = view_state();
    let positions = memo(move || {
        let (job, chosen) = (state.schedule.get(), state.selected_replica.get());
        state.with_playhead_state(|run| {
            state.with_log(|log| {
                Positions::of(run, log.get(..run.seq as usize).unwrap_or_default(), &job, chosen.as_deref())
            })
        })
    });
    let path = memo(move || {
        let positions = positions.read();
        Marker { replica: positions.selected.clone(), path: positions.path(), ..Marker::default() }
    });
    let places = memo(move || {
        positions.get().replicas.into_iter().filter_map(|replica| Some((replica.name, replica.state?))).collect()
    });

    let machine = move |name: Option<&'static str>| {
        let Some(info) = name.and_then(strategy::info) else { return ().into_any() };
        let items = info.transitions.iter().map(|transition| transition_item(positions, *transition));
        view! {
            {replica_bar(positions, state.selected_replica)}
            {whole(info, path, places)}
            <ol class="mach-t" aria-label="Transitions">{items.collect_view()}</ol>
        }
        .into_any()
    };
    view! {
        <div class="mach" role="group" aria-label="State machine">
            {reactive(move || (!state.is_log_complete.get()).then(|| view! { <p class="empty">"Loading the log …"</p> }))}
            {rebuilt(move || positions.read().info().map(|info| info.name), machine)}
        </div>
    }
    .into_any()
}

/// A button for each replica, which tells its state and selects its path.
fn replica_bar(positions: Memo<Positions>, selected: RwSignal<Option<String>>) -> AnyView {
    let names = move || positions.get().replicas.into_iter().map(|replica| replica.name);
    let button = move |name: String| {
        let name = StoredValue::new(name);
        let is_pressed = move || (positions.read().selected == name.get_value()).to_string();
        let status = move || {
            let positions = positions.read();
            Some(positions.replicas.iter().find(|replica| replica.name == name.get_value())?.status.clone())
        };
        view! {
            <button class="btn btn-s who-b" aria-pressed=is_pressed on:click=move |_| selected.set(Some(name.get_value()))>
                {badge(&name.get_value())}<span>{reactive(status)}</span>
            </button>
        }
    };

    let legend = move || match &*positions.read() {
        Positions { selected, tick: Some(tick), .. } => format!("The path of {selected} for tick {tick}."),
        Positions { selected, .. } => format!("{selected} has had no tick of this job yet."),
    };
    let variant = move || {
        let positions = positions.read();
        let variant = positions.info()?.variant(positions.strategy.as_ref()?.variant.as_ref()?)?;
        Some(view! { " "<b>{variant.name}</b>": "{variant.text} })
    };
    view! {
        <div class="tab-bar">
            <Keyed each=names key=String::clone children=button />
            <span class="muted">{reactive(legend)}{reactive(variant)}</span>
        </div>
    }
    .into_any()
}

/// A transition that was taken has a link to its latest event, and a count.
fn transition_item(positions: Memo<Positions>, (from, on, to): LabelledTransition) -> AnyView {
    let events = memo(move || positions.read().taken(from, to));
    let link = move || events.read().last().map(|&seq| view! { <EventLink seq /> });
    let count = move || match events.read().len() {
        0 | 1 => String::new(),
        count => format!(" {count}×"),
    };
    let class = move || {
        classes("", [("took", !events.read().is_empty()), ("next", positions.read().path().last() == Some(&from))])
    };

    view! {
        <li class=class>
            <span class="num">{reactive(link)}{reactive(count)}</span>
            <span><b>{label_in_words(&format!("{from} → {to}"))}</b>" "{label_in_words(on)}</span>
        </li>
    }
    .into_any()
}
