//! Everything that the page displays, computed from a `RunState` and a time: values, texts and pictures, no components.
//! Timeline and map are SVG markup (see [`crate::ui::html`]). These functions are pure, so tests need no browser.
//!
//! | module | what it computes |
//! |---|---|
//! | [`caption`] | the current situation in one sentence |
//! | [`card`] | a replica: its process, its task's state, and whether store and sink agree with it |
//! | [`confirmation`] | confirms an action whose effect is not visible at the playhead |
//! | [`figures`] | the counters that summarise the verdict |
//! | [`guard_panel`] | what each guard would do with a stale or duplicate effect |
//! | [`lock_card`] | the lock: holder, epoch, time to live, state |
//! | [`ring`] | the remaining time to live |
//! | [`timeline`] | lanes and marks, as a picture and as a table |
//! | [`topology`] | the map: links, stores, messages |
//! | [`rows`] | the contents of the inspector |
//! | [`sessions`] | the steps of a homework run |

pub mod caption;
pub mod card;
pub mod catalog;
pub mod confirmation;
pub mod figures;
pub mod guard_panel;
pub mod lock_card;
pub mod ring;
pub mod rows;
#[cfg(feature = "ssr")]
pub mod sessions;
pub mod timeline;
pub mod topology;

/// Format an epoch for appending to a label, such as `" epoch 7"`. Returns an empty string for `None`.
fn epoch_words(epoch: Option<u64>) -> String {
    epoch.map(|epoch| format!(" epoch {epoch}")).unwrap_or_default()
}

/// Join names as in a sentence: `A`, `A and B`, `A, B and C`.
fn listed(names: &[&str]) -> String {
    match names {
        [] => String::new(),
        [one] => (*one).to_owned(),
        [first @ .., last] => format!("{} and {last}", first.join(", ")),
    }
}
