//! The shared page layout and the smaller pages. Of these, only the run list and the waiting page are hydrated.

#[cfg(feature = "ssr")]
pub mod compare;
#[cfg(feature = "ssr")]
pub mod help;
#[cfg(feature = "ssr")]
pub mod moves;
pub mod queue;
pub mod runs;

/// The first characters of a run's id, which are enough for a reader to tell runs apart.
pub(crate) fn short_id(id: &str) -> String {
    id.chars().take(4).collect()
}
