//! Runs that advance together, as a stack of timelines. Selecting one opens its stage at the same moment.

use film::Part;
use leptos::prelude::*;

use super::{Control, Row, Timelines, of_reels};
use crate::stage::Stage;
use crate::stage::player::Player;
use crate::ui::icons::Icon;
use crate::ui::{client, rebuilt};

/// What a page says about one of the runs.
pub(crate) struct Run {
    pub title: String,
    pub why: AnyView,
    pub result: AnyView,
    /// As in [`Row`].
    pub class: Signal<&'static str>,
    /// The part of its stage that a question points at.
    pub look: Signal<Option<Part>>,
}

/// Takes one run for each of the player's reels.
pub(crate) fn comparison(player: Player, runs: Vec<Run>) -> AnyView {
    let opened = RwSignal::new(None::<usize>);
    let stages: Vec<_> = runs.iter().map(|run| (run.title.clone(), run.look)).collect();
    let row = |(reel, run): (usize, Run)| {
        let open = move |_| {
            opened.set(Some(reel));
            request_animation_frame(|| client::focus(".tl-stage > header button"));
        };
        let title = view! { <button type="button" title="Show this run on the stage" data-run=reel on:click=open>{run.title}</button> };
        Row { head: view! { <h2>{title}</h2>{run.why} }.into_any(), result: run.result, class: run.class }
    };
    let rows = runs.into_iter().enumerate().map(row).collect();
    let stage = move |reel: Option<usize>| {
        let Some((reel, (title, look))) = reel.and_then(|reel| Some((reel, stages.get(reel)?.clone()))) else {
            return ().into_any();
        };
        let close = move |_| {
            opened.set(None);
            request_animation_frame(move || client::focus(&format!(".tl-head [data-run='{reel}']")));
        };
        view! {
            <div class="tl-stage">
                <header>
                    <button type="button" class="btn btn-s" on:click=close><Icon name="prev" small=true />"All runs"</button>
                    <h2>{title}</h2>
                </header>
                <Stage player reel look fills=true />
            </div>
        }
        .into_any()
    };
    view! {
        <div class="tl-runs" hidden=move || opened.read().is_some()>
            <Timelines timelines=of_reels(player) rows control=Control::of_reels(player, true) hint="Select a name to see its stage." />
        </div>
        {rebuilt(move || opened.get(), stage)}
    }
    .into_any()
}
