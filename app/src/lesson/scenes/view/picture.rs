//! The middle of a step's page: the stage, a comparison of several runs, or the tool of an activity.

use film::{Part, Picture, RunResult};
use leptos::prelude::*;

use super::{costs, editor, machines, orders, places, test_code, test_form};
use crate::lesson::scenes::data::{Activity, RunData};
use crate::lesson::scenes::state::{Phase, SceneState};
use crate::stage::clock::{clock, rules};
use crate::stage::controls::Controls;
use crate::stage::marks::{classes, verdict};
use crate::stage::screening::RunStatus;
use crate::stage::{Stage, ViewChoice};
use crate::timeline::comparison::{Run, comparison};
use crate::ui::{memo, reactive, rebuilt};

pub(super) fn picture(state: SceneState) -> AnyView {
    let key = move || {
        let is_building = state.scene(|scene| scene.picture == Picture::Test) && state.status().is_none();
        (state.learned.read().scene.clone(), state.player.show.read().reels.len(), is_building)
    };
    rebuilt(key, move |(_, reels, is_building)| match state.scene(|scene| scene.activity.clone()) {
        None if is_building => test_form::form(state),
        None | Some(Activity::Puzzle(_)) => stage_panel(state, reels),
        Some(Activity::Tradeoffs(html)) => view! { <div inner_html=html></div> }.into_any(),
        Some(Activity::Editor { example, strategies }) => editor::editor(state, example, strategies),
        Some(Activity::Matrix) => reactive(move || costs::costs(&state.learned.read().costs)),
        Some(Activity::Quiz(_)) => ().into_any(),
    })
}

fn stage_panel(state: SceneState, reels: usize) -> AnyView {
    let player = state.player;
    let look = Signal::derive(move || {
        state.scene(|scene| scene.look).filter(|_| state.phase() == Phase::Stop && player.is_at_end())
    });
    let view = state.scene(|scene| scene.picture == Picture::Fleet).then(|| ViewChoice::new(player));
    let body = match (state.scene(|scene| scene.picture), reels) {
        (Picture::Fleet, _) => view! { <Stage player fills=true shows_rules=true view /> }.into_any(),
        (_, ..=1) => {
            // A stage that fills a low window leaves out the audit table, which a job without a lock is about.
            let fills = player
                .show
                .read_untracked()
                .reels
                .iter()
                .all(|reel| reel.scenery.has_lock() && reel.scenery.replicas.len() > 1);
            view! { <Stage player look fills shows_rules=true /> }.into_any()
        }
        (Picture::Places, _) => places::places(state, look),
        (Picture::Machines, _) => machines::machines(state),
        (Picture::Orders, _) => orders::orders(state),
        (Picture::Stages | Picture::Test | Picture::Switches, _) => {
            let has_test = !state.learned.read_untracked().statements.is_empty();
            let test = has_test.then(|| test_code::running(state));
            // A question is about the first run.
            view! { <div class="compared">{test}{timelines(state, look, 0, Signal::default())}</div> }.into_any()
        }
        (Picture::Wires | Picture::Votes, _) => {
            // A question is about the first run, and a strike hits all.
            let is_strike = state.scene(|scene| scene.strike.is_some());
            let lanes = runs(state).map(|(reel, run)| {
                let look = Signal::derive(move || look.get().filter(|_| reel == 0 || is_strike));
                view! { <section class="lane">{lane_header(state, reel, run)}<Stage player reel look /></section> }
            });
            let shows_commands = state.scene(|scene| scene.picture == Picture::Wires);
            let class = classes(&format!("lanes of-{reels}"), [("of-commands", shows_commands)]);
            view! { <div class=class>{lanes.collect_view()}</div> }.into_any()
        }
    };
    // Runs that are shown together share one clock.
    let clock = (reels > 1).then(|| clock(player, None, rules(player)));
    let is_complete = Signal::derive(move || state.status().is_none_or(|status| status.poll_ms().is_none()));
    let run =
        Signal::derive(move || state.run_id().filter(|_| state.status().as_ref().is_some_and(RunStatus::has_begun)));
    view! { <section class="panel stage" aria-label="The run">{body}{clock}<Controls player is_complete run view /></section> }
        .into_any()
}

/// The scene's runs as a stack of timelines. `asked` is the one that its question is about, and `picked` the learner's guess.
pub(super) fn timelines(
    state: SceneState,
    look: Signal<Option<Part>>,
    asked: usize,
    picked: Signal<Option<usize>>,
) -> AnyView {
    let run = |(reel, run): (usize, RunData)| {
        let result = result(state, reel);
        let look = Signal::derive(move || look.get().filter(|_| reel == asked));
        let title = run.label.clone();
        let why = move || {
            result.read().as_ref()?;
            Some(
                view! { <p class="tl-why" inner_html=run.after.clone()></p><div class="without-scripts">{enlarge(state, &run)}</div> },
            )
        };
        let class = move || match look.get() {
            Some(_) => "look",
            None if picked.get() == Some(reel) && state.phase() != Phase::Stop => "picked",
            None => "",
        };
        Run {
            title,
            why: reactive(why),
            result: reactive(move || result.read().as_ref().map(verdict)),
            class: Signal::derive(class),
            look,
        }
    };
    comparison(state.player, runs(state).map(run).collect())
}

/// The runs of the selected scene, each with the index of its reel.
pub(super) fn runs(state: SceneState) -> impl Iterator<Item = (usize, RunData)> {
    state.scene(|scene| scene.runs.clone()).into_iter().enumerate()
}

/// A reel's result, while the last cut is shown.
pub(super) fn result(state: SceneState, reel: usize) -> Memo<Option<RunResult>> {
    memo(move || {
        let learned = state.learned.read();
        let (_, result) = learned.result_of(learned.run.as_ref()?.runs.get(reel)?)?;
        state.player.is_at_end().then(|| result.clone())
    })
}

/// A button that plays one of several runs by itself, on the large stage.
pub(super) fn enlarge(state: SceneState, run: &RunData) -> AnyView {
    view! {
        <form class="enlarge" method="post" action=state.address()>
            <button name="watch" value=run.script.clone()>"Watch alone"<span class="sr">{format!(": {}", run.label)}</span></button>
        </form>
    }
    .into_any()
}

fn lane_header(state: SceneState, reel: usize, run: RunData) -> AnyView {
    let (result, label) = (result(state, reel), run.label.clone());
    let why = move || {
        result.read().as_ref()?;
        Some(view! { <span inner_html=run.after.clone()></span>{enlarge(state, &run)} })
    };
    view! {
        <header><h2>{label}</h2>{reactive(move || result.read().as_ref().map(verdict))}</header>
        <div class="lane-why">{reactive(why)}</div>
    }
    .into_any()
}
