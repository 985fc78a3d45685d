//! The pages of the homework. They are rendered on the server only, from the texts in `locks::homework`.
//!
//! The server loads the learner's submissions and results. All pages work with plain links and forms. `homework.js`
//! adds syntax highlighting, saves drafts, and avoids reloading the page.
//!
//! | module | what it holds |
//! |---|---|
//! | [`content`] | the parsed texts of all exercises |
//! | [`state`] | the learner's submissions and progress |
//! | `list` | the list of exercises |
//! | [`page`] | the page of an exercise |
//! | `editor` | the editor for the learner's code |
//! | `result` | the result of a submission |
//! | `schedules` | everything that is checked, and which of it passed |
//! | `trace` | a violation of exercise `keep`, as a picture and as a table |

pub mod content;
mod editor;
pub(crate) mod list;
pub mod page;
mod result;
mod schedules;
pub mod state;
#[cfg(test)]
mod tests;
mod trace;

pub use page::ExercisePage;
pub(crate) use result::passed_in_a_line;
pub use state::{Passed, Stand, Standing, SubmissionView};

#[derive(Clone, Debug)]
pub enum HomeworkPage {
    /// `/homework`
    List(Standing),
    /// `/homework/{slug}`
    Exercise(Box<ExercisePage>),
}

/// Writes text as HTML, turning spans in backticks into `<code>` elements.
fn worded(html: &mut crate::html::Html, words: &str) {
    for (at, part) in words.split('`').enumerate() {
        match at % 2 {
            0 => html.text(part),
            _ => html.element("code", "", part),
        };
    }
}
