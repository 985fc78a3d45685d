//! Everything that the drawer displays, computed from a `RunProjection`: values and texts, no components.
//! These functions are pure, so tests need no browser.
//!
//! | module | what it computes |
//! |---|---|
//! | [`counters`] | the counters that summarise the verdict |
//! | [`rows`] | the contents of the drawer |

pub mod catalog;
pub mod counters;
pub mod rows;

/// Format an epoch for appending to a label, such as `" fencing token 7"`. Returns an empty string for `None`.
fn epoch_words(epoch: Option<u64>) -> String {
    epoch.map(|epoch| format!(" fencing token {epoch}")).unwrap_or_default()
}
