//! The user's times in the form that their own code needs.

use super::Times;
use film::span;

use super::duration::for_shedlock;
use crate::lesson::advice::recipe::RecipeFile;
use crate::lesson::advice::shedlock;

const RENEWAL_COMMENT: &str = "// This lease needs Locks.java, which renews it with a KeepAliveLockProvider.\n";

/// The classes without which the annotation would not do what the runs show.
pub fn renewal_files(times: &Times) -> Vec<RecipeFile> {
    if times.is_renewed { shedlock::postgres_locks() } else { Vec::new() }
}

pub fn annotation(times: &Times) -> String {
    let renewal = if times.is_renewed { RENEWAL_COMMENT } else { "" };
    format!(
        "{renewal}@SchedulerLock(name = \"my-job\",\n    lockAtLeastFor = \"{}\", lockAtMostFor = \"{}\")\n",
        for_shedlock(times.at_least_ms),
        for_shedlock(times.at_most_ms)
    )
}

/// The same lock as a plain Redis key. Code stands between backticks.
pub fn redis_key(times: &Times) -> String {
    let Times { at_least_ms, at_most_ms, is_renewed, .. } = *times;
    let mut text = format!("For a plain Redis key, take the lock with `SET my-job TOKEN NX PX {at_most_ms}`.");
    if is_renewed {
        text += &format!(" Renew it every {} with `PEXPIRE my-job {at_most_ms}`.", span(at_most_ms / 2));
    }
    text += &match at_least_ms {
        0 => " After the run, delete it.".to_owned(),
        _ => format!(
            " After the run, delete it. But if less than {at_least_ms} ms have passed since you took it, set its expiry \
             to the rest of that time instead."
        ),
    };
    text + " Change the key only in a script that first checks that it still holds your token."
}
