//! What a learner takes home: which failures the lock covers, and its file with the job that belongs around it.

use super::answer::Lock;
use crate::homework::{Exercise, fence, pay};

/// The failures that a lock has been through when it passes.
pub const COVERED: [&str; 4] = [
    "A crashed holder: its key expires, so another replica can take over.",
    "A job that outlasts the lease: the holder renews it.",
    "A late renewal or release: the token keeps it away from the next holder’s lock.",
    "An earlier tick that runs a little over: the next one waits for up to 30 s.",
];

pub const COVERED_BY_MARK: &str =
    "Replicas that get the same tick, together or late: one pays, and the others find its done mark.";

/// What the nights have taken for granted.
pub const DUTIES: [&str; 2] = [
    "The lock retries nothing by itself. After a crash or a timeout, something else has to fire the unpaid tick again.",
    "The done marks need durable storage that all pods share, such as a table in your database. Name each by its \
     tick’s planned time.",
];

/// A failure that no such lock covers.
pub struct Gap {
    pub failure: &'static str,
    /// The exercise whose answer closes the gap.
    pub exercise: &'static Exercise,
    pub remedy: &'static str,
}

pub const GAPS: [Gap; 2] = [
    Gap {
        failure: "A holder that crashes after paying, but before it writes the done mark. If that tick is fired again, \
                  it is paid twice.",
        exercise: &pay::EXERCISE,
        remedy: "With an idempotency key, the bank can ignore the repeat. If a tick is one payment, use the job’s name \
                 and the tick’s planned time as the key.",
    },
    Gap {
        failure: "A former holder that still writes, after a long pause or after Redis has lost the key.",
        exercise: &fence::EXERCISE,
        remedy: "An idempotency key stops its second payment, but refusing any other late write takes a fencing token. \
                 Your Redis lock has none, and neither has ShedLock, so you also need a lock that numbers its holders.",
    },
];

pub const ADD_MARK: &str = "Turn the done mark on. In a file, that is the line `done_mark = true` under `[settings]`.";

pub const WARNING: &str = "This lock waits, but has no done mark. A replica that waits for the same tick gets the lock \
    right after the payment, and pays again, without any fault.";

const NOTES_BEGIN: &str = "# ---- How to use this lock ----\n";
const NOTES_END: &str = "# ---- Your answer ----\n";

const TERMS: &str = "KEYS[1] is the lock's key. ARGV holds a random token, the lease in ms, and the replica's clock, \
    as far as a script needs them. lock.valid() compares that clock with the end of the lease. For a tested job in \
    Spring, see “Your own job” at the end of the lesson.\n";

const JOB: &str = r#"
  var lock = waitFor(JOB, lease_ms, wait_ms);  // repeats your acquire until the wait is over
  if (lock == null) return;
  try {
    if (isDone(tick)) return;                  // checks the done mark, after getting the lock
    lock.renewInBackground();                  // your renew, after each third of the lease
    var total = sumInvoices();
    if (!lock.valid()) return;
    bank.pay(total);
    markDone(tick);                            // writes it, after paying and before releasing
  } finally {
    lock.release();                            // your release
  }
"#;

/// The answer with comments on how to use it. It is left as it is if `aegis grade` could not read it then.
pub fn file(answer: &str) -> String {
    // Each script may have a byte order mark of its own, and Redis refuses it.
    let answer: &str = &answer.replace('\u{feff}', "");
    // The notes of an earlier download may no longer be true.
    let answer =
        answer.split_once(NOTES_END).filter(|_| answer.starts_with(NOTES_BEGIN)).map_or(answer, |(_, own)| own);
    let Ok(lock) = Lock::read(answer) else { return answer.to_owned() };
    let mut notes = Vec::new();
    if lock.waits_without_mark() {
        notes.extend(["WARNING", WARNING, ADD_MARK, ""]);
    }
    notes.extend(["With the done mark, the job around these scripts looks like this:", JOB, TERMS]);
    notes.extend(DUTIES);
    notes.extend(["", "The lock does not cover:"]);
    notes.extend(GAPS.iter().flat_map(|gap| ["", gap.failure, gap.remedy]));
    let lines = notes.join("\n").replace(". ", ".\n");
    let comment: String = lines.lines().map(|line| format!("# {line}").trim_end().to_owned() + "\n").collect();
    let file = format!("{NOTES_BEGIN}{comment}\n{NOTES_END}{answer}");
    if file.len() > super::EXERCISE.language.max_bytes() { answer.to_owned() } else { file }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::homework::your_lock::EXERCISE;

    #[test]
    fn the_file_shows_the_mark_and_warns_without_it() {
        let old = EXERCISE.model.replace("done_mark = true\n", "");
        for (answer, has_mark) in [(EXERCISE.model, true), (&old, false)] {
            let text = file(answer);
            assert!(text.contains("isDone(tick)") && text.contains("markDone(tick)"));
            assert_eq!(text.contains("WARNING"), !has_mark);
            assert_eq!(Lock::read(&text).unwrap().done_mark, has_mark);
            assert_eq!(file(&text), text);
        }
        let mended = file(&old).replace("[settings]\n", "[settings]\ndone_mark = true\n");
        assert_eq!(file(&mended), file(EXERCISE.model));
    }
}
