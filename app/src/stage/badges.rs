//! Badges and labels that several parts of the stage use. Colour always comes with a letter or a word.

use film::SceneResult;
use leptos::prelude::*;

use super::layout::StageContext;
use crate::ui::icons::Icon;
use crate::ui::{hue, outcome};

/// The class that gives an element a replica's colours. An empty name stands for nobody.
pub(crate) fn colour(replica: &str) -> String {
    if replica.is_empty() { "c-none".to_owned() } else { format!("c-{}", hue(replica)) }
}

pub(crate) fn badge(replica: &str) -> AnyView {
    badge_with(replica, replica.to_owned())
}

/// A badge for a place that has no room for a long name.
pub(super) fn short_badge(stage: StageContext, replica: &str) -> AnyView {
    badge_with(replica, stage.short_name(replica))
}

fn badge_with(replica: &str, text: String) -> AnyView {
    view! { <span class=format!("st-badge {}", colour(replica))>{text}</span> }.into_any()
}

/// Names a violation.
pub(crate) fn alarm(text: &str) -> AnyView {
    view! { <span class="st-alarm"><Icon name="oct" />{text.to_owned()}</span> }.into_any()
}

pub(crate) fn verdict(result: &SceneResult) -> AnyView {
    if let Some(summary) = &result.outcome {
        return outcome::summary(summary);
    }
    let words = capitalized(&result.words);
    match result.is_harm {
        true => alarm(&words),
        false => view! { <span class="st-fine"><Icon name="check" />{words}</span> }.into_any(),
    }
}

pub(crate) fn capitalized(words: &str) -> String {
    let mut letters = words.chars();
    letters.next().map(|first| first.to_uppercase().chain(letters).collect()).unwrap_or_default()
}

/// The header of a card. `aside` stands at its far end.
pub(crate) fn header(icon: &'static str, name: &str, aside: AnyView) -> AnyView {
    view! { <header><Icon name=icon /><b>{name.to_owned()}</b><span class="st-aside">{aside}</span></header> }
        .into_any()
}

/// Joins `base` with those of the other classes whose condition holds.
pub(crate) fn classes<const N: usize>(base: &str, others: [(&str, bool); N]) -> String {
    others.into_iter().filter(|(_, is_on)| *is_on).fold(base.to_owned(), |all, (class, _)| all + " " + class)
}
