//! Playhead movement: seeking an event, and stepping from one to the next.

use film::Focus;
use leptos::prelude::*;

use super::{Playhead, ViewState};

impl ViewState {
    /// Moves the playhead, and leaves the stage as it is.
    pub(super) fn place_playhead(self, playhead: Playhead) {
        let run = match playhead {
            Playhead::End => None,
            Playhead::At(seq) => Some(self.history.read_value().move_to(seq, self.playhead_state.write().take())),
        };
        self.frame_of_playhead.set_value(None);
        self.playhead_state.set(run);
        self.playhead.set(playhead);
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
        if self.is_log_complete.get_untracked() {
            let seq = seq.clamp(1, self.last_seq().max(1));
            self.place_playhead(Playhead::At(seq));
            self.show_frame_of(seq, focus_of(seq));
        }
    }

    /// Move the playhead by a number of events. If it reaches the last event, it follows the end of the run again.
    pub(crate) fn step(self, event_count: i64) {
        let target_seq = self.with_playhead_state(|run| run.seq).saturating_add_signed(event_count);
        if target_seq >= self.last_seq() {
            self.follow_end()
        } else {
            self.stop_at(target_seq, |seq| self.focus_while_stepping(seq))
        }
    }
}
