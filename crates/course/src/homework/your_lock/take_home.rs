//! What a learner takes home: which failures the lock covers, and its file with the job that belongs around it.

use super::answer::LockAnswer;
use crate::homework::{Exercise, fence, lease, pay};

/// The failures that a lock has been through when it passes.
pub const COVERED: [&str; 4] = [
    "A lock that a crash leaves behind: its key expires, so later ticks can run.",
    "A job that outlasts the lease: the holder renews it.",
    "A late renewal or release: the token stops it from touching the next holder’s lock.",
    "An earlier tick that runs a little over: the next one waits for up to 30 s.",
];

pub const COVERED_BY_MARK: &str =
    "Replicas that get the same tick, together or late: one pays, and the others find its done mark.";

/// What the nights have assumed, and the learner must provide in production.
pub const REQUIREMENTS: [&str; 2] = [
    "Keep the done marks in durable storage that all replicas share, such as a table in your database. Name each mark \
     after the job and the tick’s planned time.",
    "Give every call in the job a timeout. A job that hangs keeps renewing its lease, and blocks all replicas for good.",
];

/// A failure that no such lock covers.
pub struct Limitation {
    pub failure: &'static str,
    pub consequence: &'static str,
    pub remedy: &'static str,
    /// The exercises in which the learner builds the remedy.
    pub exercises: &'static [&'static Exercise],
}

pub const LIMITATIONS: [Limitation; 3] = [
    Limitation {
        failure: "The payment or the done mark fails or times out.",
        consequence: "The bank may have paid, but there is no mark, so the next replica that waits pays again. A crash \
            between the payment and the mark has the same effect if \
            somebody fires the tick again.",
        remedy: "Send an idempotency key, so that the bank can ignore the repeat. If a tick is one payment, make the \
                 key from the job’s name and the tick’s planned time. Exercise 7 closes this gap at the bank.",
        exercises: &[&pay::EXERCISE],
    },
    Limitation {
        failure: "A former holder still writes, after a long pause or after Redis has lost the key.",
        consequence: "An idempotency key stops its second payment, but it takes a fencing token to refuse any other \
                      late write.",
        remedy: "A Redis lock has no fencing token. Exercises 5 and 8 close this gap with another lock: a lease in \
                 Postgres that numbers its holders, and a write that checks the number.",
        exercises: &[&lease::EXERCISE, &fence::EXERCISE],
    },
    Limitation {
        failure: "A tick is left unpaid by a crash or an error before the payment.",
        consequence: "Only a replica that is still waiting can take the tick over, and after a crash the lease outlasts \
                      the wait. In the nights, the grader fired such a tick again for you.",
        remedy: "If no tick may be lost, add a retry that keeps asking until the tick has its done mark.",
        exercises: &[],
    },
];

pub const ADD_MARK: &str = "Turn the done mark on. In a file, that is the line `done_mark = true` under `[settings]`.";

pub const WARNING: &str = "This lock waits, but has no done mark. A replica that waits for the same tick gets the lock \
    right after the payment, and pays again, without any fault.";

const NOTES_BEGIN: &str = "# ---- How to use this lock ----\n";
const NOTES_END: &str = "# ---- Your answer ----\n";

const JOB_EXPLANATION: &str = "KEYS[1] is the lock's key. ARGV holds a random token, the lease in ms, and the \
    replica's clock, if the script needs them. lock.valid() compares that clock with the end of the lease. tick is \
    the planned time of the tick, and not the time at which the timer fired. The download of all your answers \
    includes this job as a runnable program. For a tested job in Spring, see \
    “Your own job” at the end of the lesson.\n";

const JOB_SKETCH: &str = r#"
  var lock = waitFor(JOB, lease_ms, wait_ms);  // repeats your acquire until the wait is over
  if (lock == null) return;
  try {
    if (isDone(JOB, tick)) return;             // checks the done mark, after getting the lock
    lock.renewInBackground();                  // your renew, after each third of the lease
    var total = sumInvoices();
    if (!lock.valid()) return;
    bank.pay(total, key(JOB, tick));           // the idempotency key, the same on every replica
    markDone(JOB, tick);                       // writes it, after paying and before releasing
  } finally {
    lock.release();                            // your release
  }
"#;

/// The answer with comments on how to use it. It is left as it is if `aegis grade` could not read it then.
pub fn file(answer: &str) -> String {
    // Each script may have a byte order mark of its own, and Redis refuses it.
    let answer: &str = &answer.replace('\u{feff}', "");
    // The notes of an earlier download may no longer be true.
    let answer = answer
        .split_once(NOTES_END)
        .filter(|_| answer.starts_with(NOTES_BEGIN))
        .map_or(answer, |(_, submitted_answer)| submitted_answer);
    let Ok(lock) = LockAnswer::read(answer) else { return answer.to_owned() };
    let mut notes = Vec::new();
    if lock.waits_without_mark() {
        notes.extend(["WARNING", WARNING, ADD_MARK, ""]);
    }
    notes.extend(["With the done mark, the job around these scripts looks like this:", JOB_SKETCH, JOB_EXPLANATION]);
    notes.extend(REQUIREMENTS);
    notes.extend(["", "The lock does not cover:"]);
    notes.extend(
        LIMITATIONS.iter().flat_map(|limitation| ["", limitation.failure, limitation.consequence, limitation.remedy]),
    );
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
    fn a_remedy_names_its_exercises_by_their_numbers() {
        for limitation in LIMITATIONS {
            let named: Vec<u8> = limitation.remedy.split(' ').filter_map(|word| word.parse().ok()).collect();
            assert_eq!(named, limitation.exercises.iter().map(|exercise| exercise.number).collect::<Vec<_>>());
        }
    }

    #[test]
    fn the_file_shows_the_mark_and_warns_without_it() {
        let old = EXERCISE.model.replace("done_mark = true\n", "");
        for (answer, has_mark) in [(EXERCISE.model, true), (&old, false)] {
            let text = file(answer);
            assert!(text.contains("isDone(JOB, tick)") && text.contains("markDone(JOB, tick)"));
            assert!(text.contains("bank.pay(total, key(JOB, tick))"));
            assert_eq!(text.contains("WARNING"), !has_mark);
            assert_eq!(LockAnswer::read(&text).unwrap().done_mark, has_mark);
            assert_eq!(file(&text), text);
        }
        let mended = file(&old).replace("[settings]\n", "[settings]\ndone_mark = true\n");
        assert_eq!(file(&mended), file(EXERCISE.model));
    }
}
