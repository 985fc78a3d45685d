//! The learner's test as code, with the caption that each part of it gets on the stage.

use domain::machine::TaskState;
use domain::strategy::Anchor;
use film::{Beat, Change, Film, Moment};

use super::{Strike, Trial};

impl Trial {
    /// `films` are the runs with the bug and without it, as far as they have come.
    pub fn beats(&self, films: &[Film]) -> Vec<Beat> {
        let approach = match self.gap.value.before {
            Some(Anchor::Acquire) => "runUntilLock(A);",
            Some(Anchor::Work) => "runUntilJob(A);",
            Some(Anchor::Pay) => "runUntilPayment(A);",
            Some(_) => "runUntilRelease(A);",
            None => "runToEnd(A);",
        };
        let (struck, verb, strike) = match self.strike.value {
            Strike::Pause => (Moment::Paused, "pauses", "pause(A);"),
            Strike::Crash => (Moment::Crashed, "crashes", "kill(A);"),
        };
        let (waited, wait) = if self.gap.value.is_lock_held {
            (Moment::Expired, "A’s lease runs out.")
        } else {
            (Moment::TimeSkips, "Ten minutes go by, while nobody holds the lock.")
        };
        let mut beats = vec![
            beat("", Moment::Start, "Your test runs once against each lock.", &[]),
            beat("A", struck, &format!("A {verb} {}.", self.gap.text), &["tick(A);", approach, strike]),
            beat("", waited, wait, &["advanceClock(LEASE);"]),
            beat("B", Moment::Runs, "B gets the same tick, and the lock.", &["sameTick(B);", "runUntilPayment(B);"]),
        ];
        if self.strike.value == Strike::Pause {
            beats.push(beat("A", Moment::Resumed, "A wakes up.", &["resume(A);"]));
            beats.push(beat("A", Moment::Ends, &compare(films), &["runToEnd(A);"]));
        }
        let end = ["runToEnd(B);", self.promise.value.assertion];
        beats.push(beat("", Moment::End, "B pays, and the test checks what must hold.", &end));
        beats
    }
}

fn beat(replica: &str, moment: Moment, caption: &str, code: &[&str]) -> Beat {
    let code = code.iter().map(|statement| (*statement).to_owned()).collect();
    Beat { moment, replica: replica.to_owned(), caption: caption.to_owned(), code }
}

fn compare(films: &[Film]) -> String {
    match &films.iter().filter_map(after_the_pause).collect::<Vec<_>>()[..] {
        [broken, sound] if broken == sound => format!("In both runs, A {broken}."),
        [broken, sound] => format!("With the bug A {broken}, and without it A {sound}."),
        _ => "A runs to its end.".to_owned(),
    }
}

/// What A did when it had woken up. `None` until it has finished.
fn after_the_pause(film: &Film) -> Option<&'static str> {
    let frames = &film.frames[film.first(|frame| frame.shows(Change::Resumed, "A"))?..];
    let end = frames.iter().find(|frame| frame.replica("A").is_some_and(|a| a.state().is_final()))?;
    let pays = end.bank.has_paid("A") && !frames[0].bank.has_paid("A");
    let deletes = !end.store.is_held_by("B");
    Some(match end.replica("A")?.state() {
        TaskState::Skipped => "is turned away, because B has the lock",
        _ if pays && deletes => "pays and deletes B’s key",
        _ if pays => "pays",
        _ if deletes => "deletes B’s key",
        TaskState::Lost => "stops at its check",
        _ => "leaves B’s key alone",
    })
}
