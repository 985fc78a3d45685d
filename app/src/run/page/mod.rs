//! The shared page layout and the smaller pages. Of these, only the run list and the start page's replay are hydrated.

#[cfg(feature = "ssr")]
pub mod compare;
#[cfg(feature = "ssr")]
pub mod help;
#[cfg(feature = "ssr")]
pub mod moves;
pub mod queue;
pub mod runs;
pub mod start;

/// The first characters of a run's id, which are enough for a reader to tell runs apart.
pub(crate) fn short_id(id: &str) -> String {
    id.chars().take(4).collect()
}
