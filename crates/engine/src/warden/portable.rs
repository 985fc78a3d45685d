//! Reads information about processes from `ps`, `sysctl` and `lsof`, for systems without `/proc` such as macOS. The lab
//! is untested on those systems. Tests compare this module with `linux`.
//!
//! Only Linux has subreapers. Elsewhere, the children of a killed warden keep running. The next start of
//! the lab finds them by their working directory and kills them.

// The tests on Linux use only a part of this module.
#![cfg_attr(target_os = "linux", allow(dead_code))]

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use chrono::NaiveDateTime;

use super::processes::Stat;

/// Does nothing, because only Linux has subreapers.
pub fn become_subreaper() -> io::Result<()> {
    Ok(())
}

/// Always returns false, because there is no portable command that lists the signals a process ignores.
pub fn ignores(_signal: i32) -> bool {
    false
}

/// Information about a process. `None` if the process is gone.
pub fn stat(pid: u32) -> Option<Stat> {
    parse_ps(&output("ps", &["-o", PS_COLUMNS, "-p", &pid.to_string()])).remove(&pid)
}

/// All visible processes.
pub fn all_processes() -> BTreeMap<u32, Stat> {
    parse_ps(&output("ps", &["-A", "-o", PS_COLUMNS]))
}

/// Whether a process is stopped or gone. `ps` reports it as stopped when all of its threads are.
pub fn all_threads_stopped(pid: u32) -> bool {
    stat(pid).is_none_or(|stat| matches!(stat.state, 'T' | 'Z'))
}

/// When the machine was booted, in seconds since the Unix epoch.
pub fn boot_time() -> Option<u64> {
    parse_boot_time(&output("sysctl", &["-n", "kern.boottime"]))
}

/// Returns the pid and executable of each process whose working directory is inside `folder`.
pub fn working_in(folder: &Path) -> Vec<(u32, PathBuf)> {
    let found = parse_lsof(&output("lsof", &["-a", "-d", "cwd", "-F", "pn"]));
    let inside = found.into_iter().filter(|(_, cwd)| cwd.starts_with(folder)).map(|(pid, _)| pid);
    inside.map(|pid| (pid, output("ps", &["-o", "comm=", "-p", &pid.to_string()]).trim().into())).collect()
}

/// The `ps` columns that [`parse_ps`] expects, without headings. The start time is last, because it contains spaces.
const PS_COLUMNS: &str = "pid=,ppid=,pgid=,state=,lstart=";

fn parse_ps(text: &str) -> BTreeMap<u32, Stat> {
    let line = |line: &str| {
        let mut words = line.split_whitespace();
        let pid = words.next()?.parse().ok()?;
        let (parent, session) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        let state = words.next()?.chars().next()?;
        let started = words.collect::<Vec<_>>().join(" ");
        let started = NaiveDateTime::parse_from_str(&started, "%a %b %d %H:%M:%S %Y").ok()?;
        let started = u64::try_from(started.and_utc().timestamp()).ok()?;
        Some((pid, Stat { state, parent, session, started }))
    };
    text.lines().filter_map(line).collect()
}

/// Parses `{ sec = 1700000000, usec = 0 } Tue Nov 14 ...`.
fn parse_boot_time(text: &str) -> Option<u64> {
    text.split_once("sec = ")?.1.split(',').next()?.trim().parse().ok()
}

/// Parses `lsof -F pn` output into pids and working directories. Each `p<pid>` line is followed by an `n<path>` line.
fn parse_lsof(text: &str) -> Vec<(u32, PathBuf)> {
    let (mut pid, mut found) = (None, Vec::new());
    for line in text.lines() {
        match (line.strip_prefix('p'), line.strip_prefix('n'), pid) {
            (Some(number), _, _) => pid = number.parse().ok(),
            (None, Some(folder), Some(pid)) => found.push((pid, folder.into())),
            _ => {}
        }
    }
    found
}

/// Runs a program in the C locale and returns its standard output. Empty if the program cannot be started.
fn output(program: &str, args: &[&str]) -> String {
    let output = Command::new(program).args(args).env("LC_ALL", "C").output();
    output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_of_the_programs_is_read() {
        let processes =
            parse_ps("    1     0     1 Ss   Mon Dec  7 08:00:01 2026\n  42  1  40 T+ Mon Dec 21 16:38:10 2026\n");
        assert_eq!(processes[&1], Stat { state: 'S', parent: 0, session: 1, started: 1_796_630_401 });
        assert_eq!((processes[&42].state, processes[&42].parent), ('T', 1));
        assert_eq!(parse_boot_time("{ sec = 1700000000, usec = 12 } Tue Nov 14 22:13:20 2023\n"), Some(1_700_000_000));
        let found = parse_lsof("p7\nfcwd\nn/tmp/a b\np8\nfcwd\nn/\n");
        assert_eq!(found, [(7, PathBuf::from("/tmp/a b")), (8, PathBuf::from("/"))]);
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn both_implementations_agree() {
        use super::super::linux;

        let me = std::process::id();
        let (here, there) = (stat(me).unwrap(), linux::stat(me).unwrap());
        assert_eq!(here.parent, there.parent);
        assert_eq!(all_processes()[&me].parent, there.parent);
        assert!(!all_threads_stopped(me) && stat(u32::MAX >> 1).is_none());
    }
}
