//! Reads from `/proc` what an application's processes use: CPU time, memory and connections. On a system without
//! `/proc`, it finds nothing.

use std::collections::BTreeSet;
use std::fs;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::time::Duration;

use engine::warden::platform::Platform;
use engine::warden::processes;
use nix::sys::signal::Signal;

/// The unit of CPU time in `/proc`.
const CLOCK_TICK_MS: i64 = 10;
const MAX_PROCESS_LIST_AGE: Duration = Duration::from_millis(400);

/// Some processes, and all their descendants.
pub(super) struct ProcessTree(Vec<u32>);

/// Reads from the process trees below `roots`, on a thread that may block.
pub(super) async fn inspect<T: Default + Send + 'static>(roots: Vec<u32>, read: fn(&ProcessTree) -> T) -> T {
    if Platform::current() == Platform::Portable {
        return T::default();
    }
    let task = tokio::task::spawn_blocking(move || {
        let descendants = roots.iter().flat_map(|root| processes::recent_descendants(*root, MAX_PROCESS_LIST_AGE));
        read(&ProcessTree(roots.iter().copied().chain(descendants).collect()))
    });
    task.await.unwrap_or_default()
}

impl ProcessTree {
    pub(super) fn pids(&self) -> Vec<u32> {
        self.0.clone()
    }

    /// Includes the time of children that have ended.
    pub(super) fn cpu_ms(&self) -> Option<i64> {
        let cpu_ticks = |stat: String| -> Option<i64> {
            let (_, fields_after_name) = stat.rsplit_once(')')?;
            // These four fields are utime, stime, cutime and cstime.
            let times = fields_after_name.split_whitespace().skip(11).take(4);
            times.map(|ticks| ticks.parse::<i64>().ok()).sum()
        };
        self.0
            .iter()
            .filter_map(|pid| Some(cpu_ticks(read_proc_file(*pid, "stat"))? * CLOCK_TICK_MS))
            .reduce(|sum, ms| sum + ms)
    }

    /// Whether one of its threads runs, or waits for a core.
    pub(super) fn is_runnable(&self) -> bool {
        let mut stats = self.threads().filter_map(|thread| fs::read_to_string(thread.path().join("stat")).ok());
        stats.any(|stat| stat.rsplit_once(')').is_some_and(|(_, fields)| fields.starts_with(" R")))
    }

    /// The id of each thread, and how long it has waited for a core since it began.
    pub(super) fn waits_ms(&self) -> Vec<(u32, i64)> {
        let wait = |thread: fs::DirEntry| {
            let times = fs::read_to_string(thread.path().join("schedstat")).ok()?;
            let waited_ns: i64 = times.split(' ').nth(1)?.parse().ok()?;
            Some((thread.file_name().to_str()?.parse().ok()?, waited_ns / 1_000_000))
        };
        self.threads().filter_map(wait).collect()
    }

    fn threads(&self) -> impl Iterator<Item = fs::DirEntry> {
        self.0.iter().flat_map(|pid| fs::read_dir(format!("/proc/{pid}/task"))).flatten().flatten()
    }

    pub(super) fn bytes(&self) -> u64 {
        self.0.iter().filter_map(|pid| kilobyte_field_as_bytes(&read_proc_file(*pid, "status"), "VmRSS:")).sum()
    }

    /// The descendants that are another program than the first process and have a handler for SIGTERM, with their names.
    pub(super) fn awaiting_sigterm(&self) -> Vec<(u32, String)> {
        let name = |pid: &u32| read_proc_file(*pid, "comm").trim().to_owned();
        let has_handler = |pid: &&u32| {
            let mask = field_value(&read_proc_file(**pid, "status"), "SigCgt:")
                .and_then(|mask| u64::from_str_radix(mask, 16).ok());
            mask.is_some_and(|mask| mask >> (Signal::SIGTERM as i32 - 1) & 1 == 1)
        };
        // The kernel's name is that of the main thread, which some runtimes change.
        let program =
            |pid: &u32| Some(fs::read_link(format!("/proc/{pid}/exe")).ok()?.file_name()?.to_str()?.to_owned());
        let first = self.0.first().map(name);
        let others = self.0.iter().filter(has_handler).filter(|pid| Some(name(pid)) != first);
        others.filter_map(|pid| Some((*pid, program(pid)?))).collect()
    }

    /// The addresses outside of the process tree to which it has opened a TCP connection.
    pub(super) fn peers(&self) -> BTreeSet<SocketAddr> {
        let files = self.0.iter().flat_map(|pid| fs::read_dir(format!("/proc/{pid}/fd"))).flatten().flatten();
        let inode = |file: fs::DirEntry| {
            let target = fs::read_link(file.path()).ok()?;
            let digits = target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?;
            digits.parse().ok()
        };
        let inodes: BTreeSet<u64> = files.filter_map(inode).collect();
        if inodes.is_empty() {
            return BTreeSet::new();
        }
        let tables = ["/proc/net/tcp", "/proc/net/tcp6"].map(|file| fs::read_to_string(file).unwrap_or_default());
        peers_in(&tables.concat(), &inodes)
    }
}

/// The outside peers of the sockets with these `inodes`. `table` has the format of `/proc/net/tcp`.
fn peers_in(table: &str, inodes: &BTreeSet<u64>) -> BTreeSet<SocketAddr> {
    let socket = |line: &str| {
        let fields: Vec<&str> = line.split_whitespace().collect();
        let inode: u64 = fields.get(9)?.parse().ok()?;
        if !inodes.contains(&inode) {
            return None;
        }
        let (local, peer) = (parse_address(fields[1])?, parse_address(fields[2])?);
        Some((local, peer))
    };
    let (listening, connected): (Vec<_>, Vec<_>) =
        table.lines().filter_map(socket).partition(|(_, peer)| peer.port() == 0);
    let listens_on = |address: &SocketAddr| listening.iter().any(|(local, _)| local.port() == address.port());
    let is_own = |peer: &SocketAddr| {
        (peer.ip().is_loopback() && listens_on(peer)) || connected.iter().any(|(local, _)| local == peer)
    };
    connected.iter().filter(|(local, peer)| !listens_on(local) && !is_own(peer)).map(|(_, peer)| *peer).collect()
}

/// The kernel prints an IP address as 32-bit words in the machine's byte order.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (ip, port) = text.split_once(':')?;
    let word = |at: usize| Some(u32::from_str_radix(ip.get(at..at + 8)?, 16).ok()?.to_ne_bytes());
    let ip = match ip.len() {
        8 => IpAddr::from(word(0)?),
        _ => IpAddr::from(<[u8; 16]>::try_from([word(0)?, word(8)?, word(16)?, word(24)?].concat()).ok()?),
    };
    Some(SocketAddr::new(ip.to_canonical(), u16::from_str_radix(port, 16).ok()?))
}

/// The memory that new processes can get, within a container's limit if there is one.
pub(super) fn free_bytes() -> Option<u64> {
    let available = kilobyte_field_as_bytes(&fs::read_to_string("/proc/meminfo").ok()?, "MemAvailable:")?;
    let limit = |file| fs::read_to_string(Path::new("/sys/fs/cgroup").join(file)).ok()?.trim().parse().ok();
    Some(["memory.max", "memory/memory.limit_in_bytes"].into_iter().filter_map(limit).fold(available, u64::min))
}

fn read_proc_file(pid: u32, file: &str) -> String {
    fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default()
}

fn field_value<'a>(text: &'a str, name: &str) -> Option<&'a str> {
    text.lines().find_map(|line| line.strip_prefix(name))?.split_whitespace().next()
}

fn kilobyte_field_as_bytes(text: &str, name: &str) -> Option<u64> {
    Some(field_value(text, name)?.parse::<u64>().ok()? << 10)
}

#[cfg(all(test, target_endian = "little"))]
mod tests {
    use super::*;

    #[test]
    fn only_connections_from_the_process_tree_to_other_processes_count() {
        let mapped = "0000000000000000FFFF00000100007F";
        let table = format!(
            "sl local_address rem_address st tx_queue rx_queue tr tm->when retrnsmt uid timeout inode
             listens: 00000000:1F90 00000000:0000 0A 0:0 0:0 0 0 0 1
             accepted: 0100007F:1F90 0100007F:9000 01 0:0 0:0 0 0 0 2
             to-itself: 0100007F:9001 0100007F:1F90 01 0:0 0:0 0 0 0 3
             opened: {mapped}:9002 {mapped}:18EB 01 0:0 0:0 0 0 0 4
             foreign: 0100007F:9003 0100007F:1538 01 0:0 0:0 0 0 0 5"
        );
        assert_eq!(peers_in(&table, &(1..=4).collect()), BTreeSet::from(["127.0.0.1:6379".parse().unwrap()]));
    }
}
