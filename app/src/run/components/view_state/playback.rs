//! Makes the film of the job or tick in focus, and chooses the frame on the stage. At [`PlayMode::Live`] the stage follows
//! the present. In any other mode it stays with its tick, and the drawer follows the stage.

use domain::event::Event;
use domain::ids::Slot;
use domain::outcome::TickResult;
use film::{Animation, Film, Focus, LogIndex};
use leptos::prelude::*;

use super::{Playhead, Tab, ViewState};
use crate::run::presentation::{self, OutcomeLine};
use crate::run::state::view::catalog;
use crate::stage::player::PlayMode;

impl ViewState {
    /// Brings the film up to date with the log. Returns whether the focus has changed.
    pub(super) fn update_film(self, focus: Focus) -> bool {
        let has_focus_changed = focus != *self.focus.read_untracked();
        if !self.is_log_complete.get_untracked() || (!has_focus_changed && !self.is_film_outdated()) {
            return false;
        }
        let run = self.live.read_untracked();
        let subject = self.subject.read_value();
        self.filmed_seq.set_value(run.seq);
        let film = self.with_filmed(|log, index, ticks| Film::indexed(log, index, &focus, ticks));
        let Some(film) = film else { return false };
        self.outcome_line.set(OutcomeLine::of(&film, &focus, &run, &subject));
        self.player.update(Animation::of(film.clone()));
        self.film.set(Some(film));
        if has_focus_changed {
            self.frame_of_playhead.set_value(None);
            self.focus.set(focus);
        }
        has_focus_changed
    }

    /// Reads the log as far as the stage knows it, with its index and the judge's ticks. During an Undo, that is not
    /// all of it.
    pub(crate) fn with_filmed<R>(self, read: impl FnOnce(&[Event], &LogIndex, &[TickResult]) -> R) -> R {
        let (run, history, subject) =
            (self.live.read_untracked(), self.history.read_value(), self.subject.read_value());
        match history.events().get(..run.seq as usize).filter(|_| run.seq < history.len()) {
            Some(log) => read(log, &LogIndex::of(log), subject.ticks(&run)),
            None => read(history.events(), history.index(), subject.ticks(&run)),
        }
    }

    /// The last event that the film knows. Subscribes the caller to the film.
    pub(crate) fn last_filmed_seq(self) -> u64 {
        self.film.track();
        self.filmed_seq.get_value()
    }

    /// The last event that the stage shows, and the time in the log at which the stage stands.
    pub(crate) fn stage_seq_and_time(self) -> Option<(u64, u64)> {
        let frame_index = self.player.at.get();
        let film = self.film.read();
        let frames = &film.as_ref()?.frames;
        let (time_seq, last_shown_seq) = match (self.playhead.get(), frames.get(frame_index + 1)) {
            // The playhead has chosen the frame, so it is the more exact of the two.
            (Playhead::At(seq), _) if frames.get(frame_index)?.seq != seq && frame_index > 0 => (seq, seq),
            (Playhead::At(seq), None) => {
                (seq, film.as_ref()?.timeline.marks.iter().map(|mark| mark.seq).fold(seq, u64::max))
            }
            (Playhead::End, None) => (self.filmed_seq.get_value(), u64::MAX),
            (_, Some(next)) => {
                (frames[frame_index].seq.max(1), next.seq.saturating_sub(1).max(frames[frame_index].seq))
            }
        };
        let event_index = (time_seq as usize).checked_sub(1)?;
        let at_us = self.history.read_value().events().get(event_index)?.at_us;
        Some((last_shown_seq, at_us))
    }

    /// Goes to the beginning of the tick after this one, or to the end of the one before.
    pub(crate) fn show_neighbour(self, tick: &Slot, direction: isize) {
        let neighbour = self.with_ticks(|ticks| {
            let job_slots: Vec<&Slot> =
                ticks.iter().map(|result| &result.slot).filter(|slot| slot.schedule == tick.schedule).collect();
            let index = job_slots.iter().position(|slot| *slot == tick)?;
            job_slots.get(index.checked_add_signed(direction)?).copied().cloned()
        });
        if let Some(slot) = neighbour {
            self.update_film(Focus::Tick(slot));
            self.player.seek(if direction < 0 { usize::MAX } else { 1 });
        }
    }

    pub(crate) fn is_film_outdated(self) -> bool {
        self.filmed_seq.get_value() != self.last_seq()
    }

    /// Adds the frames of new events.
    pub(crate) fn advance_film(self) {
        if self.player.play_mode.get_untracked() != PlayMode::Live {
            self.update_film(self.focus.get_untracked());
        } else if self.update_film(self.present_focus()) {
            self.player.rewind(PlayMode::Live);
        }
    }

    /// The present of the job on the stage, or of the first job if that one was deleted.
    fn present_focus(self) -> Focus {
        let job = self.schedule.get_untracked();
        self.with_live_untracked(|run| {
            let jobs = catalog::names(run);
            presentation::present(
                run,
                jobs.first().filter(|_| run.ended.is_none() && !jobs.contains(&job)).unwrap_or(&job),
            )
        })
    }

    /// Goes to the end of the run, and stays there.
    pub(crate) fn follow_end(self) {
        self.update_film(self.present_focus());
        self.player.jump(usize::MAX);
        self.player.play_mode.set(PlayMode::Live);
        self.place_playhead(Playhead::End);
    }

    /// Shows the present of a job, or its worst tick if the run is over.
    pub(crate) fn show_job(self, job: &str) {
        self.update_film(self.with_live_untracked(|run| presentation::present(run, job)));
        self.follow_end();
        let worst = self.with_live_untracked(|run| {
            let ticks = run.verdict().ticks.iter().filter(|tick| run.ended.is_some() && tick.slot.schedule == job);
            ticks.max_by_key(|tick| tick.outcome).map(|tick| tick.slot.clone())
        });
        if let Some(slot) = worst {
            self.update_film(Focus::Tick(slot));
            self.player.seek(usize::MAX);
        }
    }

    pub(crate) fn replay_tick(self, slot: Slot) {
        self.update_film(Focus::Tick(slot));
        self.player.rewind(PlayMode::Quick);
    }

    pub(super) fn focus_of_event(self, seq: u64) -> Focus {
        self.focus_at(seq, Focus::job_of_event(self.history.read_value().events(), seq))
    }

    /// A drawer that shows one job stays with it while the playhead passes the events of other jobs.
    pub(super) fn focus_while_stepping(self, seq: u64) -> Focus {
        if self.shows_all_schedules.get_untracked() || self.tab.get_untracked() == Some(Tab::Log) {
            return self.focus_of_event(seq);
        }
        self.focus_at(seq, None)
    }

    pub(super) fn focus_at(self, seq: u64, job: Option<&str>) -> Focus {
        let history = self.history.read_value();
        let current = self.focus.read_untracked();
        Focus::of_job_at(history.events(), history.index(), seq, job.unwrap_or(current.job()), &current)
    }

    /// The name of a tick: the time at which it was due on the run's clock.
    pub(crate) fn time_of(self, slot: &Slot) -> i64 {
        self.with_live_untracked(|run| run.clock().tick_ms(slot))
    }

    /// Puts the frame that shows an event on the stage.
    pub(super) fn show_frame_of(self, seq: u64, focus: Focus) {
        self.update_film(focus);
        let frame = self.frame_of(seq);
        self.frame_of_playhead.set_value(frame);
        if frame != Some(self.player.at.get_untracked()) || self.player.play_mode.get_untracked() != PlayMode::Paused {
            self.player.seek(frame.unwrap_or_default());
        }
    }

    pub(crate) fn frame_of(self, seq: u64) -> Option<usize> {
        self.film.read_untracked().as_ref().map(|film| film.frame_at(self.history.read_value().events(), seq))
    }

    /// Moves the playhead to the frame on the stage, unless the playhead has chosen that frame. Run this in an effect.
    pub(crate) fn sync_playhead(self) {
        let frame_index = self.player.at.get();
        let film = self.film.read();
        let Some(film) = film.as_ref() else { return };
        if self.player.play_mode.get() == PlayMode::Live || self.frame_of_playhead.get_value() == Some(frame_index) {
            return;
        }
        let is_at_present = frame_index + 1 == film.frames.len() && matches!(*self.focus.read(), Focus::Job(_));
        let seq = film.frames.iter().skip(frame_index).map(|frame| frame.seq).find(|seq| *seq > 0);
        self.place_playhead(seq.filter(|_| !is_at_present).map_or(Playhead::End, Playhead::At));
        self.frame_of_playhead.set_value((!is_at_present).then_some(frame_index));
    }

    /// Whether the stage has left the present of a live run.
    pub(crate) fn is_behind(self) -> bool {
        let is_caught_up =
            self.is_by_hand.get() && self.player.is_at_end() && matches!(*self.focus.read(), Focus::Job(_));
        self.player.play_mode.get() != PlayMode::Live && !is_caught_up
    }

    /// Whether an incident or a replay is still being shown.
    pub(crate) fn is_replaying(self) -> bool {
        matches!(self.player.play_mode.get(), PlayMode::Quick | PlayMode::Reading) && !self.player.is_at_end()
    }

    /// Holds the picture, or lets it move again. The run goes on either way.
    pub(crate) fn toggle_picture(self) {
        match (self.is_live() && !self.is_by_hand.get(), self.player.play_mode.get()) {
            (true, PlayMode::Live) => self.player.play_mode.set(PlayMode::Paused),
            (true, _) if self.player.is_at_end() => self.follow_end(),
            _ => self.player.toggle(PlayMode::Reading, true),
        }
    }

    /// What the run's clock showed at a time of the log.
    pub(crate) fn clock_at(self, at_us: u64) -> String {
        self.with_live_untracked(|run| crate::ui::words::event_time(run.clock(), at_us))
    }
}
