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
    can_wait: bool,
    /// Why it is disabled, unless that goes without saying.
    why: Option<String>,
}

pub(super) fn appearance(icon: &'static str, label: &'static str) -> Appearance {
    Appearance { icon, label, is_enabled: true, can_wait: false, why: None }
}

impl Appearance {
    pub(super) fn enabled_if(self, is_enabled: bool) -> Appearance {
        Appearance { is_enabled, ..self }
    }

    pub(super) fn waiting_if(self, can_wait: bool) -> Appearance {
        Appearance { can_wait, ..self }
    }

    pub(super) fn unless(self, why: Option<String>) -> Appearance {
        Appearance { is_enabled: why.is_none(), why, ..self }
    }
}

pub(super) fn button(
    class: &'static str,
    appearance: impl Fn() -> Appearance + Send + Sync + 'static,
    press: impl Fn() + Send + Sync + 'static,
) -> AnyView {
    draw(class, memo(appearance), Callback::new(move |()| untrack(&press)))
}

fn draw(class: &'static str, appearance: Memo<Appearance>, press: Callback<()>) -> AnyView {
    let has_icon = !appearance.get_untracked().icon.is_empty();
    let icon = has_icon.then(
        || view! { <svg class="ic" aria-hidden="true"><use href=move || format!("#i-{}", appearance.get().icon) /></svg> },
    );
    let state = use_context::<ViewState>();
    let click = move |_| match appearance.get_untracked() {
        Appearance { is_enabled: true, .. } | Appearance { can_wait: true, .. } => press.run(()),
        Appearance { why, .. } => state.into_iter().for_each(|state| state.why_not.set(why.clone())),
    };
    view! {
        <button
            type="button"
            class=format!("btn {class}")
            aria-disabled=move || (!appearance.get().is_enabled).then_some("true")
            title=move || appearance.get().why
            on:click=click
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
