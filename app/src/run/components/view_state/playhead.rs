//! Playhead movement: seeking, stepping, playback, and following a live run.

use leptos::prelude::*;

use super::{Playhead, Stream, ViewState};

impl ViewState {
    /// Move the playhead to the end of the run, and keep it there.
    pub(crate) fn follow(self) {
        self.confirmation.set(None);
        self.playing.set(false);
        self.pan.set(0.0);
        self.scrubbed.set_value(None);
        self.head.set(Playhead::End);
        let now = self.last_us();
        self.frame_now.set(now);
        self.draws.draw_all(now);
    }

    /// Move the playhead to an event. The log is fetched first if it is not in memory.
    pub(crate) fn seek(self, seq: u64) {
        if !self.log_complete.get_untracked() {
            self.after_fetching_log(move || self.seek(seq));
            return;
        }
        let seq = seq.clamp(1, self.last_seq().max(1));
        let stage = self.history.with_value(|history| history.at(seq));
        // Events can arrive out of order, so use the highest timestamp so far, not this event's timestamp. Otherwise
        // the playhead would jump back.
        let at_us = stage.at_us;
        self.scrubbed.set_value(Some(stage));
        self.head.set(Playhead::At(seq));
        self.frame_now.set(at_us);
        self.draws.draw_all(at_us);
    }

    /// Stop playback at an event, and select the event's cron schedule, because the panels hide other schedules.
    pub(crate) fn show_event(self, seq: u64) {
        if !self.log_complete.get_untracked() {
            self.after_fetching_log(move || self.show_event(seq));
            return;
        }
        self.playing.set(false);
        let schedule = self.history.with_value(|history| history.schedule_of(seq).map(str::to_owned));
        if let Some(schedule) = schedule.filter(|schedule| *schedule != *self.schedule.read_untracked()) {
            self.schedule.set(schedule);
        }
        self.seek(seq);
    }

    /// Move the playhead to a time.
    pub(crate) fn seek_us(self, at_us: u64) {
        if !self.log_complete.get_untracked() {
            self.after_fetching_log(move || self.seek_us(at_us));
            return;
        }
        let seq = self.history.with_value(|history| history.seq_at(at_us));
        self.seek(seq);
    }

    /// Move the playhead by a number of events. If it reaches the last event, it follows the end of the run again.
    pub(crate) fn step(self, by: i64) {
        self.playing.set(false);
        let at = match self.head.get_untracked() {
            Playhead::End => self.last_seq(),
            Playhead::At(seq) => seq,
        };
        let to = at.saturating_add_signed(by).max(1);
        if to >= self.last_seq() && self.head.get_untracked() != Playhead::End {
            self.follow();
        } else if to < self.last_seq() {
            self.seek(to);
        }
    }

    /// Start or stop the playhead.
    pub(crate) fn toggle_playing(self) {
        if self.is_at_end() {
            if self.stream.get_untracked() == Stream::None {
                self.seek(1);
                self.playing.set(true);
            } else {
                // Freeze the display. The run continues on the server.
                self.seek(self.last_seq());
            }
        } else {
            self.playing.update(|playing| *playing = !*playing);
        }
    }

    /// Advance the playhead to `to_us`, applying the events up to that time. Returns false at the end of the run.
    pub(crate) fn advance(self, to_us: u64) -> bool {
        let Playhead::At(seq) = self.head.get_untracked() else { return false };
        let mut at = seq;
        self.history.with_value(|history| {
            self.scrubbed.update_value(|scrubbed| {
                let Some(stage) = scrubbed else { return };
                for event in history.events().get(seq as usize..).unwrap_or_default() {
                    if event.at_us > to_us {
                        break;
                    }
                    stage.push(event);
                    at = event.seq;
                }
                if at != seq {
                    stage.judge();
                }
            });
        });
        if at >= self.last_seq() {
            self.follow();
            return false;
        }
        if at != seq {
            self.head.set(Playhead::At(at));
            self.draws.mark_stale();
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
