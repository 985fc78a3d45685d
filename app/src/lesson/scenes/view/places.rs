//! The picture of step 2: a tick's way through the scheduler, and below it a timeline for each place of the lock.

use film::Part;
use leptos::prelude::*;

use super::picture::{runs, timelines};
use crate::lesson::scenes::state::{Phase, SceneState};
use crate::stage::ViewChoice;
use crate::stage::marks::{badge, classes, colour};
use crate::ui::icons::Icon;
use crate::ui::memo;

/// The run with the lock on the handler, which the question in this picture is about.
const HANDLER: usize = 1;

pub(super) fn places(state: SceneState, view: ViewChoice, look: Signal<Option<Part>>) -> AnyView {
    // The learner's guess is highlighted until the result corrects it.
    let picked = memo(move || {
        let question = state.scene(|scene| scene.prediction.clone())?;
        if state.phase() == Phase::Keep && !state.learned.read().is_right(&question) {
            return question.choices.iter().position(|choice| choice.right);
        }
        let chosen = *state.learned.read().chosen(&question).first()?;
        question.choices.iter().position(|choice| choice == chosen)
    });
    view! { <div class="places">{scheduler(state, picked)}{timelines(state, view, look, HANDLER, picked.into())}</div> }
        .into_any()
}

/// The parts that a tick passes, with the three places marked.
fn scheduler(state: SceneState, picked: Memo<Option<usize>>) -> AnyView {
    let scenery = state.player.show.read().reels.first().map(|reel| reel.scenery.clone()).unwrap_or_default();
    let part = |class: &'static str, name: &'static str, text: &'static str| {
        view! { <p class=format!("way-part {class}")><b>{name}</b><span>{text}</span></p> }.into_any()
    };
    let replicas = scenery.replicas.iter().enumerate().map(|(index, name)| {
        view! {
            <div class=format!("way-replica at-{index} {}", colour(name))>
                {badge(name)}
                {part("binder", "Binder", "gives each schedule a timer")}
                {part("timer", "Timer", "fires the tick")}
                {part("handler", "Handler", "settleInvoices()")}
            </div>
        }
        .into_any()
    });
    let marks = runs(state).map(|(reel, run)| {
        let class = move || classes(&format!("way-place at-{reel}"), [("picked", picked.get() == Some(reel))]);
        view! { <p class=class><span><Icon name="lock" />{run.label}</span></p> }.into_any()
    });
    view! {
        <div class="way" role="group" aria-label="The way of a tick">
            <p class="way-part source"><b><Icon name="db" />"Catalog"</b><code>{scenery.schedule.clone()}<br />{scenery.cron.clone()}</code></p>
            {replicas.collect_view()}
            {marks.collect_view()}
            <p class="way-part bank"><b><Icon name="bank" />"Bank"</b><span>"pays out, and can’t take it back"</span></p>
        </div>
    }
    .into_any()
}
