//! Playhead movement: seeking, stepping, and playing the log in its own time.

use film::Focus;
use leptos::prelude::*;

use super::{Playhead, ViewState};

impl ViewState {
    /// Moves the playhead, and leaves the stage as it is.
    pub(super) fn place_head(self, head: Playhead) {
        let run = match head {
            Playhead::End => None,
            Playhead::At(seq) => Some(self.history.read_value().move_to(seq, self.scrubbed.write().take())),
        };
        // Events can arrive out of order, so use the highest timestamp so far, not this event's timestamp. Otherwise
        // the playhead would jump back.
        let at_us = run.as_ref().map_or(self.last_us(), |run| run.at_us);
        self.frame_of_head.set_value(None);
        self.scrubbed.set(run);
        self.head.set(head);
        self.frame_now.set(at_us);
        self.now.set(at_us);
    }

    pub(crate) fn is_at_end(self) -> bool {
        self.head.get() == Playhead::End
    }

    /// Stops at an event, in the drawer and on the stage.
    pub(crate) fn seek(self, seq: u64) {
        self.stop_at(seq, ViewState::focus_of_event);
    }

    /// Stops at the moment of an event that the reader has not picked.
    fn scrub(self, seq: u64) {
        self.stop_at(seq, ViewState::focus_in_passing);
    }

    fn stop_at(self, seq: u64, focus_of: fn(ViewState, u64) -> Focus) {
        if self.log_complete.get_untracked() {
            let seq = seq.clamp(1, self.last_seq().max(1));
            self.playing.set(false);
            self.place_head(Playhead::At(seq));
            self.show_frame_of(seq, focus_of(self, seq));
        }
    }

    /// Move the playhead to a time.
    pub(crate) fn seek_us(self, at_us: u64) {
        let seq = self.history.read_value().seq_at(at_us);
        self.scrub(seq);
    }

    /// Move the playhead by a number of events. If it reaches the last event, it follows the end of the run again.
    pub(crate) fn step(self, by: i64) {
        let to = self.with(|run| run.seq).saturating_add_signed(by);
        if to >= self.last_seq() { self.follow() } else { self.scrub(to) }
    }

    /// Start or stop the playhead.
    pub(crate) fn toggle_playing(self) {
        if !self.is_at_end() {
            self.playing.update(|playing| *playing = !*playing);
        } else if self.is_live() {
            // Freeze the display. The run continues on the server.
            self.scrub(self.last_seq());
        } else {
            self.scrub(1);
            self.playing.set(true);
        }
    }

    /// Advance the playhead to `to_us`, applying the events up to that time. Returns false at the end of the run.
    pub(crate) fn advance(self, to_us: u64) -> bool {
        let Playhead::At(seq) = self.head.get_untracked() else { return false };
        let history = self.history.read_value();
        let due = history.events().iter().skip(seq as usize).take_while(|event| event.at_us <= to_us);
        let at = due.clone().last().map_or(seq, |event| event.seq);
        if at >= self.last_seq() {
            self.follow();
            return false;
        }
        if at != seq {
            self.scrubbed.write().get_or_insert_default().extend(due);
            self.head.set(Playhead::At(at));
            self.show_frame_of(at, self.focus_in_passing(at));
        }
        self.frame_now.set(to_us);
        true
    }

    /// The time of the next event after the playhead.
    pub(crate) fn next_us(self) -> Option<u64> {
        let Playhead::At(seq) = self.head.get_untracked() else { return None };
        self.history.with_value(|history| history.events().get(seq as usize).map(|event| event.at_us))
    }
}
