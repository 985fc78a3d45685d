//! The dock: the panel below the picture that says what to do now.

use film::PictureKind;
use leptos::html;
use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, QUIET_BUTTON, actions, body, button, heading, intro, reveal, submit};
use super::{activity, fleet, guesses, lease, one_switch, questions, result, scene_state, switches, test_form};
use crate::lesson::scenes::state::{ScenePhase, SceneState};
use crate::stage::controls::press_by_digit;
use crate::stage::player::PlayMode;
use crate::stage::run_status::RunStatus;
use crate::ui::client::is_narrow;
use crate::ui::{client, memo, reactive, rebuilt};

#[component]
pub(super) fn Dock() -> impl IntoView {
    let state = scene_state();
    let dock = NodeRef::<html::Section>::new();
    let rebuild_key =
        memo(move || (state.phase(), state.learner.read().scene.clone(), state.run_id(), state.single_run().is_some()));
    Effect::new(move |previous_run: Option<()>| {
        let phase = rebuild_key.read().0;
        if let Some(dock) = dock.get_untracked() {
            move_focus(dock, phase, previous_run.is_none());
        }
    });
    press_by_digit(".dock .opt");
    view! {
        <section class="panel dock" node_ref=dock tabindex="-1" aria-label="What to do now" aria-describedby="dock-h lede">
            {rebuilt(move || rebuild_key.get(), move |(phase, ..)| content(state, phase))}
            {state.remote.alert()}
        </section>
    }
    .into_any()
}

/// Moves the focus to what the learner needs next, and scrolls there on a phone. Leaves the focus alone if the learner
/// is reading a popover, or has put it somewhere while the page was loading.
fn move_focus(dock: web_sys::HtmlElement, phase: ScenePhase, is_page_new: bool) {
    let find = |css| document().query_selector(css).ok().flatten();
    if find(".term-text:popover-open, .explanation:popover-open").is_some() || (is_page_new && find(":focus").is_some())
    {
        return;
    }

    client::focus_without_scrolling(&dock);
    match phase {
        _ if is_page_new => {}
        ScenePhase::Stopped | ScenePhase::Done | ScenePhase::Retry => reveal(dock.into()),
        ScenePhase::Watch if is_narrow() => find(".stage").into_iter().for_each(reveal),
        ScenePhase::Predict | ScenePhase::Activity if is_narrow() => window().scroll_to_with_x_and_y(0.0, 0.0),
        _ => {}
    }
}

fn content(state: SceneState, phase: ScenePhase) -> AnyView {
    let is_guessing = phase == ScenePhase::Predict && questions::open_prediction(state).is_some();
    if phase != ScenePhase::Retry && !is_guessing {
        match state.scene(|scene| scene.picture) {
            PictureKind::Switches => return switches::dock(state, phase),
            PictureKind::Fleet => return fleet::dock(state, phase),
            PictureKind::Flow | PictureKind::Crash => return one_switch::dock(state, phase),
            PictureKind::Lease => return lease::dock(state, phase),
            _ => {}
        }
    }
    if phase == ScenePhase::Activity && state.scene(|scene| scene.table().is_some()) {
        return (guesses::intro(state), guesses::dock(state)).into_any();
    }

    let has_intro = matches!(phase, ScenePhase::Predict | ScenePhase::Watch | ScenePhase::Activity);
    let content = match phase {
        ScenePhase::Predict if state.scene(|scene| scene.picture == PictureKind::Test) => test_form::dock(),
        ScenePhase::Predict => questions::predict(state),
        ScenePhase::Watch => watch_content(state),

        ScenePhase::Stopped => questions::stop(state),
        ScenePhase::Done => result::conclusion(state),
        ScenePhase::Retry => result::retry(state),
        ScenePhase::Activity => activity::activity(state),
    };
    (has_intro.then(|| intro(state)), content).into_any()
}

fn watch_content(state: SceneState) -> AnyView {
    let question = state.scene(|scene| scene.prediction.as_ref().map(|question| question.html.clone()));
    let single_run_label = state.single_run().map(|run| run.label);
    let label =
        if single_run_label.is_some() { "One run by itself".to_owned() } else { questions::with_guess(state, "Watch") };
    let back_button = single_run_label
        .is_some()
        .then(|| submit(QUIET_BUTTON, "scene", &state.learner.read().scene, "Back to all runs"));
    let picture = state.scene(|scene| scene.picture);
    let title =
        single_run_label.or(question).unwrap_or_else(|| match state.player.animation.read_untracked().tracks.len() {
            _ if picture == PictureKind::SchedulerMap => "Follow each replica’s tick through the diagram.".to_owned(),
            _ if picture == PictureKind::Partition => "Follow the night from the store’s seat.".to_owned(),
            ..=1 => "Follow the markers on the stage, and the timeline below it.".to_owned(),
            _ => "The runs move together, so you can compare them at each change.".to_owned(),
        });
    (heading(&label, &title), playing(state, back_button)).into_any()
}

/// The buttons for a run that is playing.
pub(super) fn playing(state: SceneState, back_button: Option<AnyView>) -> AnyView {
    let player = state.player;
    let notice = memo(move || state.status().filter(|status| !status.has_begun())?.notice());
    let pause_label = move || if player.play_mode.get() == PlayMode::Paused { "Play on" } else { "Pause" };
    let content = view! {
        <p class="dock-text" role="status">{reactive(move || notice.get())}</p>
        <div class="acts with-scripts">
            <button class="btn pause" on:click=move |_| player.toggle(PlayMode::Reading, false)>
                {reactive(pause_label)}<kbd class="hide-s">"space"</kbd>
            </button>
            {button(QUIET_BUTTON, "Skip ahead", move || player.play_mode.set(PlayMode::Skipping))}
            {back_button.map(|back_button| actions(state, vec![back_button]))}
        </div>
        {manual_progress(state)}
    };
    body(content)
}

/// Fallback buttons that fetch new frames and save the result. Both normally happen automatically, so the buttons
/// appear only without JavaScript or after an error.
fn manual_progress(state: SceneState) -> AnyView {
    let buttons = move || match state.status() {
        Some(RunStatus::Ended) => {
            vec![submit(MAIN_BUTTON, "seen", &state.run_id().unwrap_or_default(), "Keep this result")]
        }
        Some(status) if status.poll_ms().is_some() => {
            vec![submit(MAIN_BUTTON, "scene", &state.learner.read().scene, "Update the picture")]
        }
        _ => Vec::new(),
    };
    let class = move || if state.remote.error.read().is_some() { "after-error" } else { "without-scripts" };
    view! { <div class=class>{reactive(move || actions(state, buttons()))}</div> }.into_any()
}
