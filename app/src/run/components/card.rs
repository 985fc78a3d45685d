//! The replica cards, and the network map below them. Each card has a header, the task's state machine, and three rows:
//! what the replica believes, what the lock store says, and which of the replica's writes the sink accepted.

use leptos::prelude::*;

use super::map::{self, Map};
use super::task_machine::TaskMachine;
use super::view_state::view_state;
use super::witnesses::{AgreementMark, Witnesses};
use crate::run::state::menu::Target;
use crate::run::state::replica::Process;
use crate::run::state::view::card;
use crate::ui::hue;
use crate::ui::icons::Icon;

#[component]
pub(crate) fn Cards() -> impl IntoView {
    let state = view_state();
    let names = Memo::new(move |_| state.with(|stage| stage.replicas.keys().cloned().collect::<Vec<_>>()));
    view! {
        <section
            class="panel topo"
            aria-label="Replicas, links and stores"
            on:click=move |event| map::on_click(state, &event)
            on:keydown=move |event| map::on_key(state, &event)
        >
            <h2 class="sr">"Replicas, links and stores"</h2>
            <div class=move || {
                match names.read().len() {
                    0..4 => "cards",
                    4 => "cards four",
                    _ => "cards many",
                }
            }>
                <For each=move || names.get() key=Clone::clone children=|name| view! { <CardView name /> } />
            </div>
            <Show when=move || names.read().is_empty()>
                <p class="empty">"No replica is running. Add one with + in the bar above."</p>
            </Show>
            <Map />
        </section>
    }
    .into_any()
}

#[component]
fn CardView(name: String) -> impl IntoView {
    let state = view_state();
    let replica = StoredValue::new(name);
    let card = Memo::new(move |_| {
        let (schedule, now) = (state.schedule.get(), state.now.get());
        replica.with_value(|name| state.with(|stage| card::card(stage, name, &schedule, now)))
    });
    let class = move || {
        let card = card.read();
        let process = match card.process {
            Process::Stopped => " stopped",
            Process::Dead => " dead",
            _ => "",
        };
        let agrees = if card.agrees() { " agrees" } else { "" };
        let selected = replica.with_value(|name| state.selected.read().as_ref() == Some(name));
        format!("card{process}{agrees}{}", if selected { " selected" } else { "" })
    };
    let name = replica.get_value();
    let (label, hue) = (format!("Replica {name}"), hue(&name));
    view! {
        <article class=class aria-label=label>
            <div class="card-top">
                <CardHeader name card />
                <TaskMachine path=Memo::new(move |_| card.read().path.clone()) hue />
                <p class="state-w">{move || card.read().state}</p>
            </div>
            <Witnesses card />
        </article>
    }
    .into_any()
}

#[component]
fn CardHeader(name: String, card: Memo<card::Card>) -> impl IntoView {
    let is_halted = move || matches!(card.read().process, Process::Stopped | Process::Dead);
    // A collapsed card has room for only one `=`/`≠` sign. If the replica and the store disagree, show their sign.
    // Otherwise show the sign that compares the accepted effects with the lock.
    let agreement =
        Memo::new(move |_| card.with(|card| if card.first.is_disagreement() { card.first } else { card.second }));
    view! {
        <header class="card-h">
            <span class=format!("rep {} rep-l", hue(&name))>{name.clone()}</span>
            <h3 class="name">{format!("Replica {name}")}</h3>
            <span class="pid num">{move || card.read().pid.clone()}</span>
            <span class="grow"></span>
            <span class=move || if is_halted() { "chip chip-solid" } else { "chip" }>
                <svg class="ic" aria-hidden="true"><use href=move || format!("#i-{}", card.read().chip.0) /></svg>
                {move || card.read().chip.1.clone()}
            </span>
            <span class="fold show-s"><AgreementMark agreement /></span>
            {view_state().owner.then(|| view! { <MenuButton name=name.clone() /> })}
        </header>
    }
    .into_any()
}

#[component]
fn MenuButton(name: String) -> impl IntoView {
    let state = view_state();
    let target = Target::Replica(name.clone());
    let target_text = target.to_string();
    let is_open = move || state.menu.read().as_ref().is_some_and(|opened| opened.target == target);
    view! {
        <button
            class="btn btn-quiet btn-s btn-ic"
            id=format!("menu-{name}")
            aria-haspopup="menu"
            data-to=target_text
            aria-expanded=move || is_open().to_string()
            aria-label=format!("Actions for replica {name}")
        >
            <Icon name="dots" />
        </button>
    }
    .into_any()
}
