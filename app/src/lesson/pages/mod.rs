//! The texts and pages of the guided lesson. Server only: the parts that the browser hydrates are in `scenes`.
//!
//! | module | what it holds |
//! |---|---|
//! | [`content`] | the parsed texts of all steps, and the glossary |
//! | `read` | parses a step's text: Markdown with embeds for scenes, questions and tasks |
//! | `job_setups` | how the job is set up in each scene |
//! | [`app_tests`] | the recorded tests of two real applications, in step 7 |
//! | `minutes` | how long each scene takes, computed from its text |
//! | [`short_route`] | the links from one scene of the short route to the next |
//! | [`state`] | the learner's answers and proofs |
//! | [`decision`] | a decision in free text, on the last page |
//! | `agenda`, [`step`], [`guide`], `glossary`, [`systems`], [`certificate`] | the pages |

mod agenda;
pub mod app_tests;
pub mod certificate;
pub mod content;
pub mod decision;
mod glossary;
pub mod guide;
mod job_setups;
pub mod minutes;
mod read;
pub mod short_route;
pub mod state;
pub mod step;
pub mod systems;
#[cfg(test)]
mod tests;

pub use content::{Lesson, StepText};
use leptos::prelude::*;
pub use state::{LessonProgress, ProofEvent};

use super::finale::FinalePage;
use super::scenes::data::{RouteStop, ScenePage, StepProgress};
use super::times::TimesView;
use crate::ui::frame::IslandRoot;

#[derive(Clone, Debug)]
pub enum LessonPage {
    /// The list of lesson steps, at `/lesson`.
    Agenda(Vec<StepProgress>, Option<RouteStop>),
    /// One lesson step, at `/lesson/{n}`.
    Step(Box<ScenePage>),
    /// "Fix the job", at `/lesson/fix` and below.
    Finale(Box<FinalePage>),
    /// The recommendation for the learner's own job, at `/lesson/guide`.
    Guide(Box<guide::Guide>),
    /// Four runs with the user's own lock times, at `/lesson/times`.
    Times(Box<super::times::data::TimesPage>),
    /// The definitions of terms, at `/lesson/glossary`.
    Glossary,
    /// The comparison of locks in real systems, at `/systems`.
    Systems(Box<crate::application::gallery::GalleryGrid>),
    /// The printable list of completed tasks, at `/lesson/certificate`.
    Certificate(Box<certificate::CertificateData>),
}

/// How long the whole lesson takes.
pub(crate) fn minutes() -> u8 {
    course::lesson::STEPS.iter().map(|step| minutes::of_step(step.number)).sum::<u8>() + minutes::OF_FINALE
}

impl LessonPage {
    pub(crate) fn title(&self) -> &'static str {
        match self {
            LessonPage::Agenda(..) => "Lesson",
            LessonPage::Step(page) => course::lesson::step(page.step).map_or("Lesson", |step| step.title()),
            LessonPage::Finale(_) => course::lesson::finale::TITLE,
            LessonPage::Guide(_) => "Your own job",
            LessonPage::Times(_) => course::lesson::times::TITLE,
            LessonPage::Glossary => "Glossary",
            LessonPage::Systems(_) => "Real systems",
            LessonPage::Certificate(_) => "What was proved",
        }
    }

    /// Whether the page needs the WebAssembly program.
    pub(crate) fn is_interactive(&self) -> bool {
        !matches!(self, LessonPage::Glossary | LessonPage::Certificate(_))
    }

    pub(crate) fn main(self) -> AnyView {
        match self {
            LessonPage::Agenda(steps, route) => agenda::main(&steps, route),
            LessonPage::Step(page) => step::main(*page),
            LessonPage::Finale(page) => page.main(),
            LessonPage::Guide(guide) => guide::main(*guide),
            LessonPage::Times(page) => {
                view! { <IslandRoot id="times"><TimesView page=*page /></IslandRoot> }.into_any()
            }
            LessonPage::Glossary => glossary::main(),
            LessonPage::Systems(grid) => systems::main(*grid),
            LessonPage::Certificate(proved) => certificate::main(&proved),
        }
    }
}
