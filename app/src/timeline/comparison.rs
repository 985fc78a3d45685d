//! Runs that advance together, as a stack of timelines. Selecting one puts its stage above them, at the same moment.

use film::StageElement;
use leptos::prelude::*;

use super::{TimelineControl, TimelineRow, Timelines, timelines_for_tracks};
use crate::stage::player::AnimationPlayer;
use crate::stage::{Stage, ViewChoice};
use crate::ui::icons::Icon;
use crate::ui::{client, rebuilt};

/// Below a stage, there is room for the timelines of so many runs. Of more, only that of the stage's run stays.
const MAX_TIMELINES_BELOW_STAGE: usize = 2;

/// What a page says about one of the runs.
pub(crate) struct RunDescription {
    pub title: String,
    pub explanation: AnyView,
    pub result: AnyView,
    /// As in [`TimelineRow`].
    pub class: Signal<&'static str>,
    /// The part of its stage that a question points at.
    pub highlighted: Signal<Option<StageElement>>,
}

/// Draws the stack of timelines. `runs` has one description for each of the player's tracks.
pub(crate) fn comparison(
    player: AnimationPlayer,
    view: ViewChoice,
    track_on_stage: RwSignal<Option<usize>>,
    runs: Vec<RunDescription>,
) -> AnyView {
    let stages: Vec<_> = runs.iter().map(|run| (run.title.clone(), run.highlighted)).collect();
    // The nodes of a quorum lock leave room for no second timeline.
    let has_nodes = player.animation.read_untracked().tracks.iter().any(|track| track.config.stores.len() > 1);
    let is_crowded = runs.len() > MAX_TIMELINES_BELOW_STAGE || has_nodes;
    let row = |(track, run): (usize, RunDescription)| {
        let is_open = move || (track_on_stage.get() == Some(track)).to_string();
        let title = view! {
            <button type="button" class="link" title="Show this run on the stage" data-run=track aria-pressed=is_open on:click=move |_| track_on_stage.set(Some(track))>
                {run.title}
            </button>
        };
        let class = move || match track_on_stage.get() {
            None => run.class.get(),
            Some(other) if other == track => "picked",
            Some(_) if is_crowded => "left-out",
            Some(_) => "",
        };
        TimelineRow {
            head: view! { <h2>{title}</h2>{run.explanation} }.into_any(),
            result: run.result,
            class: Signal::derive(class),
        }
    };
    let rows = runs.into_iter().enumerate().map(row).collect();
    let stage = move |track: Option<usize>| {
        let (title, highlighted) = stages.get(track?)?.clone();
        Some(view! { <Stage player track=track? view title highlighted /> })
    };
    let hint = move |track: Option<usize>| {
        let Some(track) = track else {
            return view! { <p class="tl-hint with-scripts">"Select a name to see its stage."</p> }.into_any();
        };
        let close = move |_| {
            track_on_stage.set(None);
            client::focus(&format!(".tl-head [data-run='{track}']"));
        };
        view! { <button type="button" class="link tl-hint with-scripts" on:click=close><Icon name="prev" small=true />"All runs"</button> }.into_any()
    };
    view! {
        <div class="tl-runs">
            {rebuilt(move || track_on_stage.get(), move |track| stage(track).into_any())}
            <Timelines timelines=timelines_for_tracks(player) rows track_on_stage=Signal::derive(move || track_on_stage.get()) control=TimelineControl::of_tracks(player, true) hint=rebuilt(move || track_on_stage.get(), hint) />
        </div>
    }
    .into_any()
}
