//! The limit on open files. The server holds both sockets of every connection between a replica and a store, so the
//! usual soft limit of 1,024 is too low for a run with many replicas.

use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// Enough for a run with the largest number of replicas.
const NEEDED: u64 = 4096;

/// The soft limits to try, in this order. The hard limit is not simply taken: it can be a billion, and some programs
/// that inherit it close every possible descriptor at their start. macOS may refuse more than 10,240.
const WANTED: [u64; 2] = [65_536, 10_240];

#[derive(Debug, thiserror::Error)]
pub enum OpenFilesError {
    #[error(
        "the lab may open only {0} files, but runs with many replicas, such as fifty-waiters, need up to {NEEDED}. \
         Raise the hard limit (ulimit -Hn): in /etc/security/limits.conf, with LimitNOFILE in a systemd unit, or with \
         --ulimit nofile in Docker"
    )]
    TooFew(u64),
    #[error("cannot read the limit on open files: {0}")]
    Unknown(#[from] nix::Error),
}

/// Raises the soft limit of this process and of those that it starts later. Returns the new limit if it is enough.
pub fn raise_limit() -> Result<u64, OpenFilesError> {
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE)?;
    let mut higher = WANTED.into_iter().map(|wanted| wanted.min(hard)).filter(|&wanted| wanted > soft);
    let limit = higher.find(|&wanted| setrlimit(Resource::RLIMIT_NOFILE, wanted, hard).is_ok()).unwrap_or(soft);
    if limit < NEEDED { Err(OpenFilesError::TooFew(limit)) } else { Ok(limit) }
}
