//! Everything that the drawer displays, computed from a `RunState` and a time: values, texts and pictures, no components.
//! The timeline is SVG markup (see [`crate::ui::html`]). These functions are pure, so tests need no browser.
//!
//! | module | what it computes |
//! |---|---|
//! | [`figures`] | the counters that summarise the verdict |
//! | [`timeline`] | lanes and marks, as a picture and as a table |
//! | [`rows`] | the contents of the drawer |

pub mod catalog;
pub mod figures;
pub mod rows;
pub mod timeline;

/// Format an epoch for appending to a label, such as `" fencing token 7"`. Returns an empty string for `None`.
fn epoch_words(epoch: Option<u64>) -> String {
    epoch.map(|epoch| format!(" fencing token {epoch}")).unwrap_or_default()
}
