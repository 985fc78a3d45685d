//! The middle of a step's page: the stage, a comparison of several runs, or the tool of an activity.
//!
//! A *track* is the animation of one run. A scene that compares runs has one track for each.

use film::{FrameChange, PictureKind, SceneResult, StageElement};
use leptos::prelude::*;

use super::{command_orders, costs, editor, guesses, scheduler_map, statement, test_code, test_form};
use crate::lesson::scenes::data::{Activity, SceneRunData};
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::stage::badges::verdict;
use crate::stage::controls::Controls;
use crate::stage::{MachineKind, Stage, StageExtent, StageView, ViewChoice};
use crate::timeline::comparison::{RunDescription, comparison};
use crate::timeline::{TimelineControl, below_stage, timelines_for_tracks};
use crate::ui::{memo, reactive, rebuilt};

pub(super) fn picture(state: SceneState) -> AnyView {
    let rebuild_key = move || {
        let is_building_test = state.scene(|scene| scene.picture == PictureKind::Test) && state.status().is_none();
        let track_count = state.player.animation.read().tracks.len();
        // Each setting of the switches has its own words beside its timelines.
        let setting = state.run_id().filter(|_| track_count > 1 && state.scene(|scene| scene.picture.has_switches()));
        (state.learner.read().scene.clone(), track_count, is_building_test, setting)
    };
    rebuilt(rebuild_key, move |(_, track_count, is_building_test, _)| {
        match state.scene(|scene| scene.activity.clone()) {
            None if is_building_test => test_form::form(state),
            None | Some(Activity::Puzzle(_)) => stage_panel(state, track_count),
            Some(Activity::Tradeoffs(html) | Activity::AppTests(html)) => guesses::table(state, html),
            Some(Activity::Editor { example, strategies }) => editor::editor(state, example, strategies),
            Some(Activity::Matrix) => reactive(move || costs::costs(&state.learner.read().costs)),
            Some(Activity::Quiz(_)) => ().into_any(),
        }
    })
}

fn stage_panel(state: SceneState, track_count: usize) -> AnyView {
    let player = state.player;
    let highlighted = Signal::derive(move || {
        state.scene(|scene| scene.highlighted).filter(|_| state.phase() == ScenePhase::Stopped && player.is_at_end())
    });
    let picture = state.scene(|scene| scene.picture);
    let view = ViewChoice::new(player);
    // The crash and the lease are told in the machines, and the retry and the renewal in the code that gains them.
    let first_view = memo(move || {
        let retries = player.animation.read().tracks.iter().any(|track| track.config.rules.retries);
        let shows_machines = match picture {
            PictureKind::Overview => true,
            PictureKind::Crash => !retries,
            PictureKind::Lease => track_count > 1,
            _ => false,
        };
        shows_machines.then_some(StageView::Machine)
    });
    view.chosen.set(first_view.get_untracked());
    Effect::watch(move || first_view.get(), move |first, _, _| view.chosen.set(*first), false);
    // Unless a scene is about the strategies themselves, both views show the same states.
    let strategy_count = player
        .animation
        .with_untracked(|animation| animation.tracks.chunk_by(|a, b| a.config.strategy == b.config.strategy).count());
    if picture != PictureKind::Overview && strategy_count <= 1 {
        view.kind.set(MachineKind::Task);
    }
    let turn = memo(move || player.animation.read().steps.get(player.at.get())?.turn);
    let body = match picture {
        PictureKind::SchedulerMap => scheduler_map::tick_path(state),
        PictureKind::Flow => {
            view! { {statement::view(state)}<Stage player view extent=StageExtent::Flow /> }.into_any()
        }
        _ if track_count <= 1 => {
            let timeline =
                below_stage(timelines_for_tracks(player), Signal::default(), TimelineControl::of_tracks(player, true));
            view! { <Stage player view highlighted=highlighted />{timeline} }.into_any()
        }
        PictureKind::LockPlacements => scheduler_map::lock_positions(state, view, highlighted),
        PictureKind::Partition => rebuilt(
            move || turn.get(),
            move |turn| match turn {
                Some(track) => view! { <Stage player track view extent=StageExtent::StoreSeat /> }.into_any(),
                None => timelines(state, view, Signal::default(), 0, Signal::default()),
            },
        ),
        PictureKind::CommandLists => command_orders::view(state),
        _ => {
            let has_test = !state.learner.read_untracked().statements.is_empty();
            let test = has_test.then(|| test_code::running(state));
            // A question is about the first run.
            view! { <div class="compared">{test}{timelines(state, view, highlighted, 0, Signal::default())}</div> }
                .into_any()
        }
    };
    let is_complete = Signal::derive(move || state.status().is_none_or(|status| status.poll_ms().is_none()));
    let track = Signal::derive(move || {
        state.track_on_stage.get().or(turn.get()).filter(|track| *track < track_count).unwrap_or(0)
    });
    let run = Signal::derive(move || {
        let learner = state.learner.read();
        learner.run.as_ref().filter(|run| run.status.has_begun())?.runs.get(track.get()).cloned()
    });
    let view = (!matches!(picture, PictureKind::SchedulerMap | PictureKind::Flow)).then_some(view);
    view! { <section class="panel stage" aria-label="The run">{body}<Controls player is_complete run track view /></section> }
        .into_any()
}

/// Renders the scene's runs as a stack of timelines.
pub(super) fn timelines(
    state: SceneState,
    view: ViewChoice,
    look: Signal<Option<StageElement>>,
    question_track: usize,
    guessed_track: Signal<Option<usize>>,
) -> AnyView {
    let player = state.player;
    let (picture, is_strike) = state.scene(|scene| (scene.picture, scene.strike_label.is_some()));
    // A sync point of one run puts it on the stage. A lease is about lengths of time, so its timelines stay, except at
    // the moment at which it runs out under the slow job.
    let active_track = memo(move || {
        let has_run_out =
            |track: &usize| player.frame(*track).is_some_and(|frame| frame.change == FrameChange::Expired);
        let turn = player.animation.read().steps.get(player.at.get())?.turn;
        turn.filter(|track| picture != PictureKind::Lease || has_run_out(track))
    });
    let expanded_track = RwSignal::new(active_track.get_untracked());
    Effect::watch(move || active_track.get(), move |active_track, _, _| expanded_track.set(*active_track), false);
    Effect::new(move |_| state.track_on_stage.set(expanded_track.get()));
    on_cleanup(move || _ = state.track_on_stage.try_set(None));
    let run = |(track, run): (usize, SceneRunData)| {
        let result = result(state, track);
        // A strike hits all runs.
        let look = Signal::derive(move || look.get().filter(|_| track == question_track || is_strike));
        let verdict = reactive(move || result.read().as_ref().map(verdict));
        let store = move |is_shown: bool| {
            is_shown.then(|| view! { <Stage player track view extent=StageExtent::Store /> }).into_any()
        };
        let (above, beside) = match picture {
            PictureKind::TimelinesWithStores | PictureKind::Votes => {
                (Some(verdict), rebuilt(move || expanded_track.read().is_none(), store))
            }
            PictureKind::Overview => {
                let run = run.clone();
                let play = move || result.read().is_some().then(|| watch_alone(state, &run, "Play its machine"));
                (None, (verdict, reactive(play)).into_any())
            }
            _ => (None, verdict),
        };
        let title = run.label.clone();
        let why = move || {
            result.read().as_ref()?;
            let button = (picture != PictureKind::Overview).then(|| enlarge(state, &run));
            Some(
                view! { <p class="tl-why" inner_html=run.after.clone()></p><div class="without-scripts">{button}</div> },
            )
        };
        let class = move || match look.get() {
            Some(_) => "look",
            None if guessed_track.get() == Some(track) && state.phase() != ScenePhase::Stopped => "picked",
            None => "",
        };
        RunDescription {
            title,
            explanation: (above, reactive(why)).into_any(),
            result: beside,
            class: Signal::derive(class),
            highlighted: look,
        }
    };
    comparison(player, view, expanded_track, runs(state).map(run).collect())
}

/// The runs of the selected scene, or of its open setting, each with the index of its track.
pub(super) fn runs(state: SceneState) -> impl Iterator<Item = (usize, SceneRunData)> {
    let open_script = state.learner.read().run.as_ref().map(|run| run.script.clone());
    let runs = state.scene(|scene| match open_script.filter(|_| scene.picture.has_switches()) {
        Some(script) => scene.setting_of(&script).to_vec(),
        None => scene.runs.clone(),
    });
    runs.into_iter().enumerate()
}

/// A track's result, while the last step is shown.
pub(super) fn result(state: SceneState, track: usize) -> Memo<Option<SceneResult>> {
    memo(move || {
        let learner = state.learner.read();
        let (_, result) = learner.result_of(learner.run.as_ref()?.runs.get(track)?)?;
        state.player.is_at_end().then(|| result.clone())
    })
}

/// A button that plays one of several runs by itself, on the large stage.
pub(super) fn enlarge(state: SceneState, run: &SceneRunData) -> AnyView {
    watch_alone(state, run, "Watch alone")
}

fn watch_alone(state: SceneState, run: &SceneRunData, label: &'static str) -> AnyView {
    view! {
        <form class="enlarge" method="post" action=state.address()>
            <button class="link" name="watch" value=run.script.clone()>{label}<span class="sr">{format!(": {}", run.label)}</span></button>
        </form>
    }
    .into_any()
}
