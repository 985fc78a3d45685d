//! Reads information about processes from `ps` and `lsof`, for systems without `/proc` such as macOS. This code has run
//! only on Linux.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use chrono::NaiveDateTime;

use super::processes::Stat;

/// Information about a process. `None` if the process is gone.
pub fn stat(pid: u32) -> Option<Stat> {
    parse_ps(&stdout_of("ps", &["-o", PS_COLUMNS, "-p", &pid.to_string()])).remove(&pid)
}

/// All visible processes, except for the `ps` that lists them. It would look like a child that can never be reaped.
pub fn all_processes() -> BTreeMap<u32, Stat> {
    let Some((ps, text)) = run("ps", &["-A", "-o", PS_COLUMNS]) else { return BTreeMap::new() };
    let mut all = parse_ps(&text);
    all.remove(&ps);
    all
}

/// The processes that were started with one of these settings, each written as `NAME=value`.
pub fn with_environment(settings: &[String]) -> Vec<u32> {
    let text = stdout_of("ps", &["axeww", "-o", "pid=,command="]);
    let lines = text.lines().filter(|line| line.split(' ').any(|word| settings.iter().any(|setting| setting == word)));
    lines.filter_map(|line| line.split_whitespace().next()?.parse().ok()).collect()
}

/// When the machine's first process started, in seconds since the Unix epoch.
pub fn boot_time() -> Option<u64> {
    stat(1).map(|init| init.started)
}

/// Returns the pid and executable of each process whose working directory is inside `folder`.
pub fn working_in(folder: &Path) -> Vec<(u32, PathBuf)> {
    // `lsof` resolves symbolic links, and /tmp is one on macOS.
    let Ok(folder) = folder.canonicalize() else { return Vec::new() };
    let found = parse_lsof(&stdout_of("lsof", &["-d", "cwd", "-F", "pn"]));
    let inside = found.into_iter().filter(|(_, cwd)| cwd.starts_with(&folder));
    // The executable comes before its libraries. `ps` would show the title that a Postgres backend has given itself.
    let mapped_files =
        |pid: u32| parse_lsof(&stdout_of("lsof", &["-a", "-p", &pid.to_string(), "-d", "txt", "-F", "pn"]));
    inside.filter_map(|(pid, _)| mapped_files(pid).into_iter().next()).collect()
}

/// The `ps` columns that [`parse_ps`] expects, without headings. The start time is last, because it contains spaces.
const PS_COLUMNS: &str = "pid=,ppid=,pgid=,state=,lstart=";

fn parse_ps(text: &str) -> BTreeMap<u32, Stat> {
    let parse_line = |line: &str| {
        let mut words = line.split_whitespace();
        let pid = words.next()?.parse().ok()?;
        let (parent, session) = (words.next()?.parse().ok()?, words.next()?.parse().ok()?);
        let state = words.next()?.chars().next()?;
        let started = words.collect::<Vec<_>>().join(" ");
        let started = NaiveDateTime::parse_from_str(&started, "%a %b %d %H:%M:%S %Y").ok()?;
        let started = u64::try_from(started.and_utc().timestamp()).ok()?;
        Some((pid, Stat { state, parent, session, started }))
    };
    text.lines().filter_map(parse_line).collect()
}

/// Parses `lsof -F pn` output into pids and paths. Each `p<pid>` line is followed by an `n<path>` line.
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

/// The standard output of a program. Empty if it cannot be started.
fn stdout_of(program: &str, args: &[&str]) -> String {
    run(program, args).unwrap_or_default().1
}

/// Runs a program in the C locale and in UTC. Returns its pid and its standard output.
fn run(program: &str, args: &[&str]) -> Option<(u32, String)> {
    let mut command = Command::new(program);
    command.args(args).envs([("LC_ALL", "C"), ("TZ", "UTC")]);
    let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::null()).spawn().ok()?;
    let pid = child.id();
    Some((pid, String::from_utf8_lossy(&child.wait_with_output().ok()?.stdout).into_owned()))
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
        assert!(stat(u32::MAX >> 1).is_none());
        assert!(boot_time().is_some_and(|booted| booted <= here.started));
    }
}
