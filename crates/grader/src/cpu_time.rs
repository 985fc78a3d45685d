//! Tells whether a timeout is the fault of the learner's code or of a busy machine.
//!
//! The kernel tracks how long each process ran, and how long it waited for a free CPU. If the learner's code timed out
//! but got almost no CPU time, the machine is to blame.

use std::time::Duration;

/// A timeout counts as the learner's fault if the code used at least this much CPU time. The reference solution needs a
/// tenth as much. An endless loop reaches this threshold even on a busy machine.
const MIN_CPU_TIME: Duration = Duration::from_millis(200);
/// If a process waited longer than this for a processor, the machine is too busy.
const MAX_CPU_WAIT: Duration = Duration::from_millis(500);
/// The machine counts as too busy if the grader runs a step more than this much behind schedule.
const MAX_GRADER_DELAY: Duration = Duration::from_millis(700);

/// The processor time of a process since it started.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct CpuTime {
    ran: Duration,
    /// How long the process was ready to run, but waited for a processor.
    waited: Duration,
}

impl CpuTime {
    /// The processor time of a process. `None` if the kernel does not provide it, or the process is gone.
    pub fn of_process(pid: u32) -> Option<CpuTime> {
        CpuTime::parse(&std::fs::read_to_string(format!("/proc/{pid}/schedstat")).ok()?)
    }

    fn parse(text: &str) -> Option<CpuTime> {
        let mut words = text.split_whitespace();
        let mut next = || words.next()?.parse().ok().map(Duration::from_nanos);
        Some(CpuTime { ran: next()?, waited: next()? })
    }

    fn since(self, before: CpuTime) -> CpuTime {
        CpuTime { ran: self.ran.saturating_sub(before.ran), waited: self.waited.saturating_sub(before.waited) }
    }

    fn is_starved(self) -> bool {
        self.ran < MIN_CPU_TIME && self.waited > MAX_CPU_WAIT
    }
}

/// Returns an error message if a process timed out because it was starved of CPU time. `before` is the process's CPU
/// time when the timeout started.
pub fn starvation(pid: u32, before: Option<CpuTime>) -> Option<String> {
    let time = CpuTime::of_process(pid)?.since(before?);
    time.is_starved().then(|| {
        let (ran, waited) = (time.ran.as_millis(), time.waited.as_millis());
        format!("the machine is too busy: your code ran for {ran} ms and waited {waited} ms for a processor")
    })
}

/// Returns an error message if the grader itself fell behind. `elapsed` is the time since the last step, and
/// `planned_waits` is the part of that time which the test case spent waiting on purpose.
pub fn grader_delay(elapsed: Duration, planned_waits: Duration) -> Option<String> {
    let delay = elapsed.saturating_sub(planned_waits);
    (delay > MAX_GRADER_DELAY)
        .then(|| format!("the machine is too busy: the grader ran a test step {} ms late", delay.as_millis()))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(ran: u64, waited: u64) -> CpuTime {
        CpuTime { ran: Duration::from_millis(ran), waited: Duration::from_millis(waited) }
    }

    #[test]
    fn a_process_is_starved_if_it_hardly_ran_and_waited_long() {
        assert!(ms(20, 1900).is_starved());
        assert!(!ms(20, 30).is_starved(), "it waited for something else, such as a lock");
        assert!(!ms(1000, 1000).is_starved(), "it had half of a processor and did not end");
        assert!(!ms(300, 1700).is_starved(), "an endless loop on a very busy machine");
        assert_eq!(ms(30, 90).since(ms(10, 40)), ms(20, 50));
    }

    #[test]
    fn reads_the_kernels_format() {
        assert_eq!(CpuTime::parse("5000000 7000000 12\n"), Some(ms(5, 7)));
        assert_eq!(CpuTime::parse("what"), None);
        if let Some(before) = CpuTime::of_process(std::process::id()) {
            assert_eq!(starvation(std::process::id(), Some(before)), None);
        }
        assert_eq!(starvation(u32::MAX, Some(CpuTime::default())), None, "there is no such process");
    }

    #[test]
    fn a_late_grader_is_detected() {
        let ms = Duration::from_millis;
        assert!(grader_delay(ms(1500), ms(250)).is_some());
        assert!(grader_delay(ms(600), ms(250)).is_none());
    }
}
