//! The learner's test as code, with the caption that each part of it gets on the stage.
//!
//! A sync point is a moment at which the two runs, with and without the bug, are shown side by side. A film is the
//! series of frames that the stage shows for a run.

use domain::machine::TaskState;
use domain::strategy::Anchor;
use film::{Film, FrameChange, MessageAnswer, MessageVerb, SyncMoment, SyncPoint};

use super::{LearnerTest, TestFault};

/// What A does when it has woken up.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WakeUpAction {
    IsTurnedAway,
    StopsAtCheck,
    Pays,
    PaysAndDeletes,
    Deletes,
    LeavesKeyAlone,
}

impl LearnerTest {
    /// `films` are the runs with the bug and without it, as far as they have come.
    pub fn sync_points(&self, films: &[Film]) -> Vec<SyncPoint> {
        let approach_code = match self.point.value.next_line {
            Some(Anchor::Acquire) => "runUntilLock(A);",
            Some(Anchor::Work) => "runUntilJob(A);",
            Some(Anchor::Pay) => "runUntilPayment(A);",
            Some(_) => "runUntilRelease(A);",
            None => "runToEnd(A);",
        };
        let (fault_moment, verb, fault_code) = match self.fault.value {
            TestFault::Pause => (SyncMoment::Paused, "pauses", "pause(A);"),
            TestFault::Crash => (SyncMoment::Crashed, "crashes", "kill(A);"),
        };
        let (wait_moment, wait_caption) = if self.point.value.is_lock_held {
            (SyncMoment::Expired, "A’s lease runs out.")
        } else {
            (SyncMoment::TimeSkips, "Ten minutes go by, while nobody holds the lock.")
        };
        let mut sync_points = vec![
            sync_point("", SyncMoment::Start, "Your test runs once against each lock.", &[]),
            sync_point(
                "A",
                fault_moment,
                &format!("A {verb} {}.", self.point.text),
                &["tick(A);", approach_code, fault_code],
            ),
            sync_point("", wait_moment, wait_caption, &["advanceClock(LEASE);"]),
            sync_point(
                "B",
                SyncMoment::Runs,
                "B gets the same tick, and the lock.",
                &["sameTick(B);", "runUntilPayment(B);"],
            ),
        ];
        if self.fault.value == TestFault::Pause {
            sync_points.push(sync_point("A", SyncMoment::Resumed, "A wakes up.", &["resume(A);"]));
            if self.point.value.next_line.is_some() {
                sync_points.push(sync_point("A", SyncMoment::Ends, &compare_wake_up_actions(films), &["runToEnd(A);"]));
            }
        }
        let end = ["runToEnd(B);", self.assertion.value.statement];
        sync_points.push(sync_point("", SyncMoment::End, "B pays, and the test checks what must hold.", &end));
        sync_points
    }
}

fn sync_point(replica: &str, moment: SyncMoment, caption: &str, code: &[&str]) -> SyncPoint {
    let code = code.iter().map(|statement| (*statement).to_owned()).collect();
    SyncPoint { moment, replica: replica.to_owned(), caption: caption.to_owned(), code, run: None }
}

fn compare_wake_up_actions(films: &[Film]) -> String {
    let [broken, mut correct] = films.iter().filter_map(WakeUpAction::of).collect::<Vec<_>>()[..] else {
        return "A finishes its job.".to_owned();
    };
    if broken == correct {
        return format!("In both runs, A {}.", broken.description());
    }
    // Both locks have the check then, and only their releases differ.
    if broken == WakeUpAction::Deletes {
        correct = WakeUpAction::LeavesKeyAlone;
    }
    format!("With the bug A {}, and without it A {}.", broken.description(), correct.description())
}

impl WakeUpAction {
    /// `None` until A has finished.
    fn of(film: &Film) -> Option<WakeUpAction> {
        let frames = &film.frames[film.first(|frame| frame.shows(FrameChange::Resumed, "A"))?..];
        let end = frames.iter().find(|frame| frame.replica("A").is_some_and(|a| a.state().is_final()))?;
        let a = end.replica("A")?;
        let pays = frames.last()?.bank.has_paid("A") && !frames[0].bank.has_paid("A");
        // A's own key has expired, so a release that deletes one has hit B's.
        let deletes =
            frames.iter().any(|frame| frame.shows(FrameChange::Replied(MessageVerb::Release, MessageAnswer::Yes), "A"));
        Some(match a.state() {
            TaskState::Skipped => WakeUpAction::IsTurnedAway,
            _ if pays && deletes => WakeUpAction::PaysAndDeletes,
            _ if pays => WakeUpAction::Pays,
            _ if deletes => WakeUpAction::Deletes,
            TaskState::Lost if !end.bank.has_paid("A") => WakeUpAction::StopsAtCheck,
            _ => WakeUpAction::LeavesKeyAlone,
        })
    }

    fn description(self) -> &'static str {
        match self {
            WakeUpAction::IsTurnedAway => "is turned away, because B has the lock",
            WakeUpAction::StopsAtCheck => "stops at its check",
            WakeUpAction::Pays => "pays",
            WakeUpAction::PaysAndDeletes => "pays and deletes B’s key",
            WakeUpAction::Deletes => "deletes B’s key",
            WakeUpAction::LeavesKeyAlone => "leaves B’s key alone",
        }
    }
}
