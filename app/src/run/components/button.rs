//! The buttons of the lab. One that has nothing to do keeps its place and the keyboard focus.

use leptos::prelude::*;

use super::view_state::ViewState;
use crate::ui::{memo, reactive};

/// How a button looks at present.
#[derive(Clone, PartialEq)]
pub(super) struct Appearance {
    /// Empty for a button without an icon.
    icon: &'static str,
    label: &'static str,
    is_enabled: bool,
    /// Whether it takes a click although it is disabled, because earlier clicks may yet enable it.
    is_queueable: bool,
    /// `None` if the button is enabled, or if the reason goes without saying.
    disabled_reason: Option<String>,
}

pub(super) fn appearance(icon: &'static str, label: &'static str) -> Appearance {
    Appearance { icon, label, is_enabled: true, is_queueable: false, disabled_reason: None }
}

impl Appearance {
    pub(super) fn enabled_if(self, is_enabled: bool) -> Appearance {
        Appearance { is_enabled, ..self }
    }

    pub(super) fn queueable_if(self, is_queueable: bool) -> Appearance {
        Appearance { is_queueable, ..self }
    }

    pub(super) fn disabled_because(self, disabled_reason: Option<String>) -> Appearance {
        Appearance { is_enabled: disabled_reason.is_none(), disabled_reason, ..self }
    }
}

pub(super) fn button(
    class: &'static str,
    appearance: impl Fn() -> Appearance + Send + Sync + 'static,
    on_press: impl Fn() + Send + Sync + 'static,
) -> AnyView {
    draw(class, memo(appearance), Callback::new(move |()| untrack(&on_press)))
}

fn draw(class: &'static str, appearance: Memo<Appearance>, on_press: Callback<()>) -> AnyView {
    let has_icon = !appearance.get_untracked().icon.is_empty();
    let icon = has_icon.then(
        || view! { <svg class="ic" aria-hidden="true"><use href=move || format!("#i-{}", appearance.get().icon) /></svg> },
    );
    let state = use_context::<ViewState>();
    let on_click = move |_| match appearance.get_untracked() {
        Appearance { is_enabled: true, .. } | Appearance { is_queueable: true, .. } => on_press.run(()),
        Appearance { disabled_reason, .. } => {
            if let Some(state) = state {
                state.disabled_reason.set(disabled_reason);
            }
        }
    };
    view! {
        <button
            type="button"
            class=format!("btn {class}")
            aria-disabled=move || (!appearance.get().is_enabled).then_some("true")
            title=move || appearance.get().disabled_reason
            on:click=on_click
        >
            {icon}<span>{reactive(move || appearance.get().label)}</span>
        </button>
    }
    .into_any()
}

/// Builds a view while a condition holds.
pub(super) fn when(
    is_shown: impl Fn() -> bool + Send + Sync + 'static,
    build: impl Fn() -> AnyView + Send + Sync + 'static,
) -> AnyView {
    let is_shown = memo(is_shown);
    reactive(move || is_shown.get().then(|| untrack(&build)))
}
