//! The page of a step (`/lesson/{n}`).

use course::lesson::StageOption;
use leptos::prelude::*;

use super::glossary;
use crate::lesson::scenes::data::ScenePage;
use crate::lesson::scenes::view::Scenes;
use crate::ui::frame::IslandRoot;

pub(super) fn main(page: ScenePage) -> AnyView {
    let number = page.step;
    let step = course::lesson::step(number);
    let terms = step.map(|step| glossary::popovers(step.text));
    let mut classes = vec!["lesson"];
    classes.extend(step.iter().flat_map(|step| step.stage).map(|option| class_of(*option)));
    let class = classes.join(" ");
    let scenes = view! { <IslandRoot id="scenes"><Scenes page /></IslandRoot> }.into_any();
    view! { <main id="main" class=class data-step=number>{scenes} {terms}</main> }.into_any()
}

fn class_of(option: StageOption) -> &'static str {
    match option {
        StageOption::HideLockDetails => "hides-lock-details",
        StageOption::MarkCriticalSection => "marks-critical-section",
    }
}
