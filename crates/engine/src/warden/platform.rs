//! Chooses how the lab manages processes. `AEGIS_WARDEN=portable` selects the code for macOS on Linux, so that it can
//! be tested there.

use std::sync::LazyLock;

pub const VARIABLE: &str = "AEGIS_WARDEN";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Platform {
    Linux,
    /// A Unix without `/proc` and subreapers.
    Portable,
}

#[derive(Debug, thiserror::Error)]
#[error("{VARIABLE} is {0:?}. Set it to portable, or unset it")]
pub struct UnknownPlatform(String);

impl Platform {
    const NATIVE: Platform = if cfg!(target_os = "linux") { Platform::Linux } else { Platform::Portable };

    pub fn from_environment() -> Result<Platform, UnknownPlatform> {
        match std::env::var(VARIABLE).unwrap_or_default() {
            name if name.is_empty() => Ok(Platform::NATIVE),
            name if name.eq_ignore_ascii_case("portable") => Ok(Platform::Portable),
            name => Err(UnknownPlatform(name)),
        }
    }

    pub fn current() -> Platform {
        // The command line refuses an unknown name.
        static CURRENT: LazyLock<Platform> = LazyLock::new(|| Platform::from_environment().unwrap_or(Platform::NATIVE));
        *CURRENT
    }

    /// How many runs may have a private Postgres at a time. macOS has 32 System V memory segments, and each cluster
    /// takes one. A run with a failover has two clusters. The rest is for the control plane, the graders and the user's
    /// own programs.
    pub fn max_arenas(self) -> Option<usize> {
        match self {
            Platform::Linux => None,
            Platform::Portable => Some(12),
        }
    }
}
