//! Finds and kills processes. The platform-specific code is in the modules `linux` and `portable`.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, waitpid};
use nix::unistd::Pid;
use parking_lot::Mutex;

use super::platform::Platform;
use super::{linux, portable};

/// The pids of the running wardens that the server has started. They must not be mistaken for orphans and killed.
static WARDENS: Mutex<BTreeSet<u32>> = Mutex::new(BTreeSet::new());

/// What the operating system reports about a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stat {
    /// One letter, for example `T` for a stopped process.
    pub(crate) state: char,
    pub(crate) parent: u32,
    /// The Unix session id on Linux, and the process group id on other systems.
    pub(crate) session: u32,
    /// The start time, in a platform-specific unit. Distinguishes processes that had the same pid.
    pub(crate) started: u64,
}

/// Makes the calling process adopt its orphaned descendants, where that is possible.
pub fn become_subreaper() -> io::Result<()> {
    match Platform::current() {
        Platform::Linux => linux::become_subreaper(),
        Platform::Portable => Ok(()),
    }
}

/// Whether the calling process is known to ignore `signal`. No portable command tells that.
pub fn ignores(signal: i32) -> bool {
    Platform::current() == Platform::Linux && linux::ignores(signal)
}

/// `None` if the process is gone.
pub fn stat(pid: u32) -> Option<Stat> {
    match Platform::current() {
        Platform::Linux => linux::stat(pid),
        Platform::Portable => portable::stat(pid),
    }
}

fn all_processes() -> BTreeMap<u32, Stat> {
    match Platform::current() {
        Platform::Linux => linux::all_processes(),
        Platform::Portable => portable::all_processes(),
    }
}

/// Those of the processes that are neither stopped nor gone.
pub(crate) fn running_among(mut pids: Vec<u32>) -> Vec<u32> {
    match Platform::current() {
        Platform::Linux => pids.retain(|pid| !linux::all_threads_stopped(*pid)),
        Platform::Portable => {
            let all = portable::all_processes();
            pids.retain(|pid| all.get(pid).is_some_and(|stat| !matches!(stat.state, 'T' | 'Z')));
        }
    }
    pids
}

/// In seconds since the Unix epoch.
pub(crate) fn boot_time() -> Option<u64> {
    match Platform::current() {
        Platform::Linux => linux::boot_time(),
        Platform::Portable => portable::boot_time(),
    }
}

/// The pid and executable of each process whose working directory is inside `folder`.
pub(crate) fn working_in(folder: &Path) -> Vec<(u32, PathBuf)> {
    match Platform::current() {
        Platform::Linux => linux::working_in(folder),
        Platform::Portable => portable::working_in(folder),
    }
}

/// Adds a warden's pid to [`WARDENS`] if `is_alive` is true, and removes it otherwise.
pub(crate) fn set_warden_alive(pid: u32, is_alive: bool) {
    let mut wardens = WARDENS.lock();
    if is_alive {
        wardens.insert(pid)
    } else {
        wardens.remove(&pid)
    };
}

pub(crate) fn children_of(parent: u32) -> Vec<u32> {
    all_processes().into_iter().filter(|(_, stat)| stat.parent == parent).map(|(pid, _)| pid).collect()
}

/// All descendants of a process, parents before their children.
pub(crate) fn descendants_of(root: u32) -> Vec<u32> {
    descendants_among(&all_processes(), root)
}

/// Finds them in a listing that may be `max_age` old. Callers share that listing, because each one reads a file for
/// every process of the machine.
pub fn recent_descendants(root: u32, max_age: Duration) -> Vec<u32> {
    type Listing = (Instant, BTreeMap<u32, Stat>);
    static CACHED_LISTING: Mutex<Option<Listing>> = Mutex::new(None);
    let mut cached = CACHED_LISTING.lock();
    cached.take_if(|(listed_at, _)| listed_at.elapsed() > max_age);
    descendants_among(&cached.get_or_insert_with(|| (Instant::now(), all_processes())).1, root)
}

pub(super) fn descendants_among(all: &BTreeMap<u32, Stat>, root: u32) -> Vec<u32> {
    let mut found = vec![root];
    if Platform::current() == Platform::Portable {
        // Those that have lost their parent are still in the process group.
        let is_in_group = |pid: &u32| all.get(pid).is_some_and(|stat| stat.session == root);
        found.extend(all.keys().filter(|pid| **pid != root && is_in_group(pid) && !is_in_group(&all[pid].parent)));
    }
    let mut next = 0;
    while let Some(&parent) = found.get(next) {
        found.extend(all.iter().filter(|(_, stat)| stat.parent == parent).map(|(pid, _)| *pid));
        next += 1;
    }
    found.remove(0);
    found
}

/// Kills the orphans that the server adopted from a dead warden, and returns their number. Gives up after `limit`.
/// An orphan is recognized by its Unix session id, which differs from the server's.
pub(crate) fn kill_adopted(limit: Duration) -> usize {
    let own_pid = std::process::id();
    let Some(own_session) = stat(own_pid).map(|stat| stat.session) else { return 0 };
    let deadline = Instant::now() + limit;
    let mut killed = BTreeSet::new();
    loop {
        let wardens = WARDENS.lock().clone();
        let adopted: Vec<u32> = all_processes()
            .into_iter()
            .filter(|(pid, stat)| stat.parent == own_pid && stat.session != own_session && !wardens.contains(pid))
            .map(|(pid, _)| pid)
            .collect();
        if adopted.is_empty() || Instant::now() > deadline {
            return killed.len();
        }
        for pid in adopted {
            // The pid cannot have been reused, because only this loop reaps the process.
            killed.insert(pid);
            let _ = kill(Pid::from_raw(pid as i32), Signal::SIGKILL);
            let _ = waitpid(Pid::from_raw(pid as i32), Some(WaitPidFlag::WNOHANG));
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// The start time of a process, which distinguishes it from later processes with the same pid.
pub(crate) fn started(pid: u32) -> Option<u64> {
    stat(pid).map(|stat| stat.started)
}

/// Kills a process that is not the caller's child. Returns whether the process exited before `deadline`.
pub(crate) fn kill_unrelated(pid: u32, started_at: u64, deadline: Instant) -> bool {
    while started(pid) == Some(started_at) && stat(pid).is_some_and(|stat| stat.state != 'Z') {
        match kill(Pid::from_raw(pid as i32), Signal::SIGKILL) {
            Ok(()) => {}
            Err(Errno::ESRCH) => return true,
            Err(_) => return false,
        }
        if Instant::now() > deadline {
            return false;
        }
        std::thread::sleep(Duration::from_millis(2));
    }
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_is_found_and_running() {
        let own_pid = std::process::id();
        assert_eq!(running_among(vec![own_pid, u32::MAX >> 1]), [own_pid]);
        assert!(started(own_pid).is_some());
        assert!(descendants_of(stat(own_pid).unwrap().parent).contains(&own_pid));
    }
}
