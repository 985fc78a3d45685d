//! The view "State machine": the lock's machine fills the stage, and every replica is a marker in it. The store, the
//! bank and the counts of the tick stand beside it.
//!
//! | module | what it holds |
//! |---|---|
//! | `machine` | the states and arrows, and where each replica is |
//! | `layout` | places them in the room that there is |
//! | `plot` | draws them, and lets the learner select a marker |

mod layout;
mod machine;
mod plot;

use film::lock_title;
use leptos::prelude::*;

pub(crate) use self::machine::TASK_ARROWS;
use super::layout::{Scene, foot};
use super::marks::{alarm, badge, classes};
use super::player::{Motion, Player};
use super::{View, bank, clock, replica, store};
use crate::ui::{memo, reactive, rebuilt};

pub(super) fn stage(scene: Scene, player: Player) -> AnyView {
    let title = lock_title(&scene.scenery.read_value().strategy.as_str().into());
    let running = memo(move || scene.frame.read().running());
    let news = move || (running.get() > 1).then(|| alarm(&format!("{} in the job at once", running.get())));
    let clock = clock::clock(player, None, scene.shows_rules.then(|| clock::rules(player)).into_any());
    view! {
        <div class=move || classes("fleet", [("jumped", player.motion.get() == Motion::Jumped)]) role="group" aria-label="The stage">
            <div class="st-card fleet-machine">
                <div class="fleet-title"><b>{title}</b>{reactive(news)}{clock}</div>
                {plot::plot(scene)}
                {rebuilt(move || scene.selection(), move |name| selection(scene, name))}
            </div>
            <div class="fleet-side">{store::card(scene)}{bank::bank(scene, View::Machine)}{counts(scene)}</div>
        </div>
    }
    .into_any()
}

fn selection(scene: Scene, name: Option<String>) -> AnyView {
    let Some(name) = name else {
        let hint = if scene.slots.replica.is_some() {
            "Select a replica to move it, break it or see its code."
        } else {
            "Select a replica to see its code."
        };
        return view! { <p class="fleet-pick muted with-scripts">{hint}</p> }.into_any();
    };
    let replica = scene.replica(name.clone());
    let condition = move || replica::condition(&replica.read(), &scene.frame.read(), &scene.scenery.read_value());
    let show_code = move |_| {
        scene.give_card(replica.get().name);
        scene.view.chosen.set(Some(View::Code));
    };
    view! {
        <div class="fleet-pick" role="group" aria-label=format!("Replica {name}") data-replica=name.clone()>
            {badge(&name)}
            <span class="fleet-condition">{reactive(condition)}</span>
            {foot(scene.slots.replica, name.clone())}
            <button type="button" class="btn btn-quiet" on:click=show_code>"Its code"</button>
        </div>
    }
    .into_any()
}

fn counts(scene: Scene) -> AnyView {
    let tally = memo(move || scene.frame.read().tallies.last().copied().unwrap_or_default());
    let noun = |count: u32, [one, several]: [&'static str; 2]| if count == 1 { one } else { several };
    let items = move || {
        let tally = tally.get();
        let retries = (tally.retries > 0)
            .then(|| format!(" with {} {}", tally.retries, noun(tally.retries, ["retry", "retries"])));
        let counts = [
            (tally.jobs, ["job run", "jobs run"], None),
            (tally.bank_calls, ["call to the bank", "calls to the bank"], None),
            (tally.commands, ["lock command", "lock commands"], retries),
        ];
        counts.map(|(count, nouns, note)| {
            view! { <li><b>{count}</b>" "{noun(count, nouns)}<small>{note}</small></li> }.into_any()
        })
    };
    // Markers may still be in an earlier tick.
    let scope =
        move || (scene.frame.read().ticks.len() > 1).then(|| view! { <p class="st-label">"In the latest tick"</p> });
    view! { <div class="st-card fleet-counts">{reactive(scope)}<ul aria-label="This tick">{reactive(items)}</ul></div> }
        .into_any()
}
