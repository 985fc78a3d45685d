//! The limit on open files. The server holds both sockets of every connection between a replica and a store, so the
//! usual soft limit of 1,024 is too low for a run with many replicas.

use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// Enough for a run with the largest number of replicas.
const MIN_OPEN_FILES: u64 = 4096;

/// The soft limits to try, in this order. The hard limit is not simply taken: it can be a billion, and some programs
/// that inherit it close every possible descriptor at their start. macOS may refuse more than 10,240.
const PREFERRED_LIMITS: [u64; 2] = [65_536, 10_240];

#[derive(Debug, thiserror::Error)]
pub enum OpenFilesError {
    #[error(
        "the lab may open only {0} files, but runs with many replicas, such as fifty-waiters, need up to \
         {MIN_OPEN_FILES}. Raise the hard limit (ulimit -Hn): in /etc/security/limits.conf, with LimitNOFILE in a \
         systemd unit, or with --ulimit nofile in Docker"
    )]
    TooFew(u64),
    #[error("cannot read the limit on open files: {0}")]
    Unknown(#[from] nix::Error),
}

/// Raises the soft limit of this process and of those that it starts later. Returns the new limit if it is enough.
pub fn raise_limit() -> Result<u64, OpenFilesError> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
    let mut candidates =
        PREFERRED_LIMITS.into_iter().map(|candidate| candidate.min(hard)).filter(|&candidate| candidate > soft);
    let limit =
        candidates.find(|&candidate| setrlimit(Resource::RLIMIT_NOFILE, candidate, hard).is_ok()).unwrap_or(soft);
    if limit < MIN_OPEN_FILES { Err(OpenFilesError::TooFew(limit)) } else { Ok(limit) }
}
