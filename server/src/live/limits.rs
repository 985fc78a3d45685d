//! How many live sessions a server runs, and for how long.
//!
//! A *stepped* session is a lesson session, such as a puzzle, in which the learner moves the replicas by hand. An
//! *arena* is the set of stores and replica processes of one run.

use std::time::Duration;

use engine::warden::platform::Platform;

const LABS_PER_CORE: usize = 4;
/// The memory budget per learner, in bytes: enough for one lab session and one lesson session.
const BYTES_PER_LAB: u64 = 384 << 20;
/// How many lesson sessions may wait for their learner's next step, per lab session. They use memory, but no CPU time.
const STEPPED_SESSIONS_PER_LAB: usize = 4;
/// The memory budget of such a session, in bytes.
const BYTES_PER_STEPPED_SESSION: u64 = 128 << 20;

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The maximum number of concurrent lab sessions. The lesson's scripted runs are counted separately, with the
    /// same limit.
    pub sessions: usize,
    /// The maximum number of lesson sessions that learners step by hand.
    pub stepped_sessions: usize,
    /// A session is idle if no page has shown it for this long. An idle lab session is paused, and an idle lesson
    /// session is closed.
    pub unwatched_timeout: Duration,
    /// A lab session counts as idle after this long without user input, even if a page still shows it.
    pub inactivity_timeout: Duration,
    /// A lab session that no page has shown for this long is closed, even if the server has spare capacity.
    pub abandoned_timeout: Duration,
    /// How long the set-up, the moves and the links of a closed lab are kept for its owner's return.
    pub retention: Duration,
    pub max_segment_events: u64,
}

impl Default for Limits {
    fn default() -> Self {
        Limits::with_labs(max_labs(cores(), memory_bytes()))
    }
}

impl Limits {
    pub fn with_labs(sessions: usize) -> Limits {
        // Labs and puzzles stay open. A third of the arenas is kept for runs that end, or those would wait for ever.
        let max_by_arenas = Platform::current().max_arenas().map_or(usize::MAX, |arenas| arenas / 3);
        Limits {
            sessions: sessions.min(max_by_arenas),
            stepped_sessions: max_stepped_sessions(sessions, memory_bytes()).min(max_by_arenas),
            unwatched_timeout: Duration::from_secs(60),
            inactivity_timeout: Duration::from_secs(10 * 60),
            abandoned_timeout: Duration::from_secs(15 * 60),
            retention: Duration::from_hours(24),
            max_segment_events: 50_000,
        }
    }
}

/// One more than there are cores, because a start spends a part of its time waiting.
pub fn starts_at_once() -> usize {
    cores() + 1
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

fn max_stepped_sessions(labs: usize, memory_bytes: Option<u64>) -> usize {
    let by_memory = memory_bytes.map_or(usize::MAX, |bytes| (bytes / BYTES_PER_STEPPED_SESSION) as usize);
    by_memory.clamp(labs, labs * STEPPED_SESSIONS_PER_LAB)
}

fn max_labs(cores: usize, memory_bytes: Option<u64>) -> usize {
    let by_memory = memory_bytes.map_or(usize::MAX, |bytes| (bytes / BYTES_PER_LAB) as usize);
    (cores * LABS_PER_CORE).min(by_memory).max(1)
}

/// The machine's memory, or the container's limit if that is lower. `None` if neither can be read.
fn memory_bytes() -> Option<u64> {
    let first_number =
        |path| std::fs::read_to_string(path).ok()?.split_whitespace().find_map(|word| word.parse::<u64>().ok());
    let machine = first_number("/proc/meminfo").map(|total_kb| total_kb * 1024);
    let container = ["/sys/fs/cgroup/memory.max", "/sys/fs/cgroup/memory/memory.limit_in_bytes"].map(first_number);
    container.into_iter().flatten().chain(machine).min()
}

#[cfg(test)]
mod tests {
    use super::{max_labs, max_stepped_sessions};

    #[test]
    fn more_labs_never_mean_fewer_puzzles() {
        assert_eq!([8, 12, 30].map(|labs| max_stepped_sessions(labs, Some(16 << 30))), [32, 48, 120]);
        assert_eq!([4, 12, 30].map(|labs| max_stepped_sessions(labs, Some(2 << 30))), [16, 16, 30]);
    }

    #[test]
    fn the_scarcer_resource_limits_the_labs() {
        assert_eq!(max_labs(2, Some(64 << 30)), 8);
        assert_eq!(max_labs(16, Some(3 << 30)), 8);
        assert_eq!(max_labs(1, Some(1 << 20)), 1);
        assert_eq!(max_labs(1, None), 4);
    }
}
