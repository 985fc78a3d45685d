//! The strip that says how the job is set up in the selected scene, and what has changed since the scene before.

use leptos::prelude::*;

use crate::lesson::scenes::job_setup::{JobSetup, StripItem};
use crate::lesson::scenes::state::SceneState;
use crate::ui::{memo, reactive};

/// A tab without a job has the step's topic instead.
pub(super) fn strip(state: SceneState) -> AnyView {
    let items = memo(move || items(state));
    reactive(move || {
        match items.get() {
        items if items.is_empty() => {
            view! { <p class="story-topic">{state.page(|page| page.topic.clone())}</p> }.into_any()
        }
        items => {
            view! { <ul class="job-strip" aria-label="The job in this scene">{items.into_iter().map(item).collect_view()}</ul> }
                .into_any()
        }
    }
    })
}

fn items(state: SceneState) -> Vec<StripItem> {
    let (strip, has_switches) = state.scene(|scene| (scene.job.clone(), scene.picture.has_switches()));
    let Some(strip) = strip else { return Vec::new() };
    if !has_switches {
        return strip.items(&strip.setup);
    }

    let configs: Vec<_> = state.player.animation.read().tracks.iter().map(|track| track.config.clone()).collect();
    strip.items(&JobSetup::of(&configs))
}

fn item(StripItem { setting, value, is_changed }: StripItem) -> AnyView {
    let (name, meaning) = setting.titles();
    let title = if is_changed { format!("{meaning}. This differs from the scene before.") } else { meaning.to_owned() };
    view! {
        <li class:changed=is_changed title=title>
            {name}" "<b>{value}</b>{is_changed.then(|| view! { <span class="sr">", changed"</span> })}
        </li>
    }
    .into_any()
}
