//! Playhead movement: seeking an event, and stepping from one to the next.

use film::Focus;
use leptos::prelude::*;

use super::{Playhead, ViewState};

impl ViewState {
    /// Moves the playhead, and leaves the stage as it is.
    pub(super) fn place_playhead(self, head: Playhead) {
        let run = match head {
            Playhead::End => None,
            Playhead::At(seq) => Some(self.history.read_value().move_to(seq, self.scrubbed.write().take())),
        };
        self.frame_of_playhead.set_value(None);
        self.scrubbed.set(run);
        self.playhead.set(head);
    }

    pub(crate) fn is_at_end(self) -> bool {
        self.playhead.get() == Playhead::End
    }

    /// Stops at an event, in the drawer and on the stage.
    pub(crate) fn seek(self, seq: u64) {
        self.stop_at(seq, |seq| self.focus_of_event(seq));
    }

    /// Like [`ViewState::seek`], but the stage shows this job, whichever the event is about.
    pub(crate) fn seek_in_job(self, seq: u64, job: Option<&str>) {
        self.stop_at(seq, |seq| self.focus_at(seq, job));
    }

    fn stop_at(self, seq: u64, focus_of: impl Fn(u64) -> Focus) {
        if self.log_complete.get_untracked() {
            let seq = seq.clamp(1, self.last_seq().max(1));
            self.place_playhead(Playhead::At(seq));
            self.show_frame_of(seq, focus_of(seq));
        }
    }

    /// Move the playhead by a number of events. If it reaches the last event, it follows the end of the run again.
    pub(crate) fn step(self, by: i64) {
        let to = self.with(|run| run.seq).saturating_add_signed(by);
        if to >= self.last_seq() { self.follow() } else { self.stop_at(to, |seq| self.focus_while_stepping(seq)) }
    }
}
