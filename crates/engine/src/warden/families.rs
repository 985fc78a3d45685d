//! Without a subreaper, a process that loses its parent goes to `init`, and the warden never hears of it. So the warden
//! has to search for the family of each process that it has started, and does that in three ways:
//!
//! | it looks for | which finds |
//! |---|---|
//! | descendants | Postgres backends, which have sessions of their own and overwrite their environment |
//! | the process group | what a shell script has left behind |
//! | a variable in the environment | daemons, which leave both their parent and their group |

use std::collections::BTreeSet;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::time::{Duration, Instant};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::protocol::Id;
use super::{portable, processes};

const FAMILY_VARIABLE: &str = "AEGIS_FAMILY";
/// How long to wait for killed processes to end.
const KILL_TIMEOUT: Duration = Duration::from_secs(3);

/// A process that a warden has started, and whatever that has started in turn.
#[derive(Clone, Copy)]
pub(super) struct ProcessFamily {
    pub warden: u32,
    pub id: Id,
    /// The pid of the first process, which is also the id of its group.
    pub root: u32,
}

/// Makes the process that this warden is about to start the first of a family.
pub(super) fn make_root(command: &mut Command, id: Id) {
    command.process_group(0).env(FAMILY_VARIABLE, family_name(std::process::id(), id));
}

fn family_name(warden: u32, id: Id) -> String {
    format!("{warden}-{id}")
}

/// Kills all members of these families, waits until they have ended, and returns their pids.
pub(super) fn kill_all(families: &[ProcessFamily]) -> BTreeSet<u32> {
    let deadline = Instant::now() + KILL_TIMEOUT;
    let mut members = BTreeSet::new();
    if families.is_empty() {
        return members;
    }
    // All are stopped first, so that none starts another process or loses its parent during the search.
    loop {
        let new_members = &living_members(families) - &members;
        signal_all(&new_members, Signal::SIGSTOP);
        members.extend(&new_members);
        if new_members.is_empty() || Instant::now() > deadline {
            break;
        }
    }
    signal_all(&members, Signal::SIGKILL);
    let mut survivors = members.clone();
    while !survivors.is_empty() && Instant::now() < deadline {
        let all_stats = portable::all_processes();
        survivors.retain(|pid| all_stats.get(pid).is_some_and(|stat| stat.state != 'Z'));
    }
    members
}

fn living_members(families: &[ProcessFamily]) -> BTreeSet<u32> {
    let all_stats = portable::all_processes();
    let settings: Vec<_> =
        families.iter().map(|family| format!("{FAMILY_VARIABLE}={}", family_name(family.warden, family.id))).collect();
    let mut members = BTreeSet::new();
    for root in families.iter().map(|family| family.root).chain(portable::with_environment(&settings)) {
        members.insert(root);
        members.extend(processes::descendants_among(&all_stats, root));
    }
    members.retain(|pid| all_stats.get(pid).is_some_and(|stat| stat.state != 'Z'));
    members
}

fn signal_all(pids: &BTreeSet<u32>, signal: Signal) {
    for pid in pids {
        // The process may have ended by itself.
        _ = kill(Pid::from_raw(*pid as i32), signal);
    }
}
