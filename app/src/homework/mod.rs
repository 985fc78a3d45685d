//! The pages of the homework. They work with plain links and forms. In the browser, an exercise's page also highlights
//! code, saves drafts, and shows the progress of grading.
//!
//! | module | what it holds |
//! |---|---|
//! | `content` | the parsed texts of all exercises; server only |
//! | `state` | the learner's submissions and progress; server only |
//! | `list` | the list of exercises; server only |
//! | `page`, `result`, `trace` | prepare [`data`] from an exercise and its submissions; server only |
//! | `lock_coverage`, `summary` | what the learner's lock covers, and the page that ends the homework; server only |
//! | [`data`] | what the page of an exercise shows |
//! | `view` | the components of that page |
//! | `session` | that page's state in the browser, and its requests |
//! | `draft` | saves the answer, and follows other tabs |
//! | `indent` | the editor's text functions |
//! | `forms`, [`form_answer`] | the forms of `choose`, `break` and `your-lock` (server only), and what is filled into them |

#[cfg(feature = "ssr")]
pub mod content;
pub mod data;
mod draft;
pub mod form_answer;
#[cfg(feature = "ssr")]
pub mod forms;
mod indent;
#[cfg(feature = "ssr")]
pub(crate) mod list;
#[cfg(feature = "ssr")]
mod lock_coverage;
#[cfg(feature = "ssr")]
pub mod page;
#[cfg(feature = "ssr")]
mod result;
mod session;
#[cfg(feature = "ssr")]
pub mod state;
#[cfg(feature = "ssr")]
pub mod summary;
#[cfg(all(test, feature = "ssr"))]
mod tests;
#[cfg(feature = "ssr")]
mod trace;
pub(crate) mod view;

#[cfg(feature = "ssr")]
pub use page::ExercisePage;
#[cfg(feature = "ssr")]
pub use state::{BestPass, ExerciseProgress, HomeworkProgress, PassedAnswers, SubmissionView};

#[cfg(feature = "ssr")]
#[derive(Clone, Debug)]
pub enum HomeworkPage {
    /// `/homework`: the list of exercises.
    List(HomeworkProgress),
    /// `/homework/{slug}`: one exercise.
    Exercise(Box<ExercisePage>),
    /// `/homework/proved`: what the learner has built.
    Ending(summary::HomeworkSummary),
}
