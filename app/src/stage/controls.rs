//! The bar below the timeline: the switch between the views, the caption, and the player's buttons. Also its keys.

use leptos::prelude::*;
use wasm_bindgen::JsCast;

use super::ViewChoice;
use super::player::{AnimationPlayer, PlayMode};
use crate::ui::client;
use crate::ui::icons::Icon;
use crate::ui::reactive;

#[component]
pub(crate) fn Controls(
    player: AnimationPlayer,
    /// Whether no more steps will arrive before the learner does something.
    #[prop(into)]
    is_complete: Signal<bool>,
    /// The id of the run whose listing is shown, once it has begun.
    #[prop(into)]
    run: Signal<Option<String>>,
    /// The track of that run.
    #[prop(optional, into)]
    track: Signal<usize>,
    /// `None` for a picture that has only one view.
    #[prop(into)]
    view: Option<ViewChoice>,
) -> impl IntoView {
    let toggle = move || player.toggle(PlayMode::Reading, is_complete.get_untracked());
    Effect::new(move |_| {
        let key_listener =
            window_event_listener(leptos::ev::keydown, move |event| untrack(|| on_key(player, &event, toggle)));
        on_cleanup(move || key_listener.remove());
    });
    let commands_href = move || {
        let at_parameter =
            player.frame(track.get()).filter(|frame| frame.seq > 0).map(|frame| format!("&at={}", frame.seq));
        Some(format!("/runs/{}?tab=commands{}", run.get()?, at_parameter.unwrap_or_default()))
    };
    let commands_link = move || {
        run.read().is_some().then(|| view! { <a href=commands_href target="_blank">"See the real commands"</a> })
    };
    view! {
        <div class="st-controls">
            {view.map(ViewChoice::switch)}
            // A screen reader hears a caption when the learner steps to it, and is not interrupted during playback.
            <p class="st-caption" aria-live=move || if is_playing(player, is_complete) { "off" } else { "polite" }>
                {reactive(move || player.caption())}
            </p>
            <p class="st-sketch"><span>{view.is_some().then_some("The code is a sketch. ")}</span>{reactive(commands_link)}</p>
            {scrubber(player, is_complete)}
        </div>
    }
    .into_any()
}

fn is_playing(player: AnimationPlayer, is_complete: Signal<bool>) -> bool {
    player.play_mode.get() != PlayMode::Paused && !(player.is_at_end() && is_complete.get())
}

/// The buttons that move a player through its animation.
pub(crate) fn scrubber(player: AnimationPlayer, is_complete: Signal<bool>) -> AnyView {
    let toggle = move || player.toggle(PlayMode::Reading, is_complete.get_untracked());
    let is_at_start = Signal::derive(move || player.at.get() == 0);
    let has_single_step = Signal::derive(move || player.last() == 0);
    let play = move || {
        let (icon, label) = if is_playing(player, is_complete) { ("pause", "Pause") } else { ("play", "Play") };
        view! { <Icon name=icon /><span class="sr">{label}</span> }
    };
    view! {
        <div class="st-scrubber with-scripts">
            {button("st-redo", "redo", "Play from the start", has_single_step, move || player.rewind(PlayMode::Reading))}
            {button("st-prev", "right", "One change back", is_at_start, move || player.step(-1))}
            <button type="button" class="btn btn-quiet btn-ic st-play" aria-disabled=move || has_single_step.get().to_string() on:click=move |_| toggle()>
                {reactive(play)}
            </button>
            {button("st-next", "right", "One change forward", Signal::derive(move || player.is_at_end()), move || player.step(1))}
        </div>
    }
.into_any()
}

/// A button that keeps the keyboard focus when it has nothing to do.
fn button(
    class: &'static str,
    icon: &'static str,
    label: &'static str,
    is_disabled: Signal<bool>,
    press: impl Fn() + Send + 'static,
) -> AnyView {
    let press = move |_| {
        if !is_disabled.get_untracked() {
            press();
        }
    };
    view! {
        <button type="button" class=format!("btn btn-quiet btn-ic {class}") aria-label=label title=label aria-disabled=move || is_disabled.get().to_string() on:click=press>
            <Icon name=icon />
        </button>
    }
    .into_any()
}

/// Whether a key is free for the page's own use: no modifier is down, and the focused element does not need it.
pub(crate) fn is_shortcut(event: &web_sys::KeyboardEvent) -> bool {
    let is_taken = event.ctrl_key() || event.meta_key() || event.alt_key() || event.default_prevented();
    let target = event.target().and_then(|target| target.dyn_into::<web_sys::Element>().ok());
    let is_focus_within = |css: &str| target.as_ref().is_some_and(|target| matches!(target.closest(css), Ok(Some(_))));
    !(is_taken
        || is_focus_within("input, select, textarea, dialog, [popover]")
        || (event.key() == " " && is_focus_within("a, button, summary")))
}

/// While the calling component is shown, a digit presses that one of the sibling `buttons`, which is a CSS selector.
pub(crate) fn press_by_digit(buttons: &'static str) {
    let press = move |event: web_sys::KeyboardEvent| {
        let Some(number) = event.key().parse::<u8>().ok().filter(|_| is_shortcut(&event) && !event.repeat()) else {
            return;
        };
        if let Some(button) = client::element(&format!(":is({buttons}):nth-of-type({number})")) {
            button.click();
            event.prevent_default();
        }
    };
    Effect::new(move |_| {
        let key_listener = window_event_listener(leptos::ev::keydown, press);
        on_cleanup(move || key_listener.remove());
    });
}

/// Space pauses and plays, and the arrow keys move by one step.
fn on_key(player: AnimationPlayer, event: &web_sys::KeyboardEvent, toggle: impl Fn()) {
    match event.key().as_str() {
        _ if !is_shortcut(event) || player.last() == 0 => return,
        " " => toggle(),
        "ArrowLeft" => player.step(-1),
        "ArrowRight" if !player.is_at_end() => player.step(1),
        _ => return,
    }
    event.prevent_default();
}
