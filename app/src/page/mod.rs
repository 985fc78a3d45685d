//! The shared page layout and the smaller pages. Of these, only the run list and the start page's replay are hydrated.

pub mod agreement;
#[cfg(feature = "ssr")]
pub mod compare;
#[cfg(feature = "ssr")]
pub mod frame;
#[cfg(feature = "ssr")]
pub mod help;
#[cfg(feature = "ssr")]
pub mod missing;
#[cfg(feature = "ssr")]
pub mod moves;
#[cfg(feature = "ssr")]
pub mod problem;
pub mod runs;
pub mod start;

/// The first characters of a run's id, which are enough for a reader to tell runs apart.
pub(crate) fn short_id(id: &str) -> String {
    id.chars().take(4).collect()
}
