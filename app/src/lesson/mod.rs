//! The texts and pages of the guided lesson. Server only: the parts that the browser hydrates are in `scenes`.
//!
//! | module | what it holds |
//! |---|---|
//! | [`content`] | the parsed texts of all steps, and the glossary |
//! | `read` | parses a step's text: Markdown with embeds for scenes, questions and tasks |
//! | `markup` | converts Markdown to HTML |
//! | [`state`] | the learner's answers and proofs |
//! | `agenda`, [`step`], [`guide`], `glossary`, [`systems`], [`certificate`] | the pages |

mod agenda;
pub mod certificate;
pub mod content;
mod glossary;
pub mod guide;
pub(crate) mod markup;
mod read;
pub mod state;
pub mod step;
pub mod systems;
#[cfg(test)]
mod tests;

pub use content::{Lesson, Text};
use leptos::prelude::AnyView;
pub use state::{Known, ProofAt};

use crate::scenes::data::{ScenePage, StepProgress};

#[derive(Clone, Debug)]
pub enum LessonPage {
    /// `/lesson`
    Agenda(Vec<StepProgress>),
    /// `/lesson/{n}`
    Step(Box<ScenePage>),
    /// `/lesson/guide`
    Guide(Box<guide::Guide>),
    /// `/lesson/glossary`
    Glossary,
    /// `/systems`
    Systems,
    /// `/lesson/certificate`
    Certificate(Box<certificate::Proved>),
}

impl LessonPage {
    pub(crate) fn title(&self) -> &'static str {
        match self {
            LessonPage::Agenda(_) | LessonPage::Step(_) => "Lesson",
            LessonPage::Guide(_) => "Your decision",
            LessonPage::Glossary => "Glossary",
            LessonPage::Systems => "Real systems",
            LessonPage::Certificate(_) => "What was proved",
        }
    }

    /// Whether the page needs the WebAssembly program.
    pub(crate) fn is_interactive(&self) -> bool {
        !matches!(self, LessonPage::Glossary | LessonPage::Systems | LessonPage::Certificate(_))
    }

    pub(crate) fn main(self) -> AnyView {
        match self {
            LessonPage::Agenda(steps) => agenda::main(&steps),
            LessonPage::Step(page) => step::main(*page),
            LessonPage::Guide(guide) => guide::main(*guide),
            LessonPage::Glossary => glossary::main(),
            LessonPage::Systems => systems::main(),
            LessonPage::Certificate(proved) => certificate::main(&proved),
        }
    }
}
