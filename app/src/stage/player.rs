//! Plays an animation step by step. The real run does not wait for the player, so reading slowly cannot make a lease
//! expire.

use std::cell::Cell;
use std::time::Duration;

use film::{Animation, Frame};
use leptos::prelude::*;

use crate::ui::client::performance_ms;

/// How often the player checks whether the next step is due.
const TIMER_INTERVAL: Duration = Duration::from_millis(40);
/// The shortest time for which a step is shown.
const MIN_STEP_MS: f64 = 1700.0;
/// A long caption stays for this long per word, which makes 200 words a minute.
const READING_MS_PER_WORD: f64 = 300.0;
/// The time for which a step is shown when the lab replays a tick or plays an incident.
const QUICK_STEP_MS: f64 = 900.0;
/// In live mode, all waiting steps together are shown within this time.
const BACKLOG_MS: f64 = 900.0;
/// A live picture jumps if it is more steps behind than this.
const MAX_BACKLOG: usize = 12;
/// The time in which a message finishes its trip, before the next step shows what it has caused.
const LEAVING_MS: f64 = 300.0;
/// The time for which the last step stays before a looping animation begins again.
const LOOP_REST_MS: f64 = 4500.0;

/// How long a step with this caption is shown at the default speed.
pub(crate) fn step_ms(caption: &str) -> f64 {
    MIN_STEP_MS.max(READING_MS_PER_WORD * caption.split_whitespace().count() as f64)
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum PlayMode {
    Paused,
    Reading,
    Quick,
    /// Shows a new step at once. The more steps are waiting, the faster it plays.
    Live,
    /// Goes straight to the last step, also when more steps arrive.
    Skipping,
    /// Plays at reading speed, and begins again after the last step.
    Looping,
}

/// How the current step is animated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum StepMotion {
    /// It was reached out of order, so nothing moves.
    Jumped,
    Arrived,
    Leaving,
}

#[derive(Clone, Copy)]
pub(crate) struct AnimationPlayer {
    pub animation: RwSignal<Animation>,
    /// The index of the step that is shown.
    pub at: RwSignal<usize>,
    /// The highest index that has been shown.
    furthest_step: RwSignal<usize>,
    pub play_mode: RwSignal<PlayMode>,
    pub motion: RwSignal<StepMotion>,
}

impl AnimationPlayer {
    /// Starts at the last step, so that a page is complete without scripts, and a reload loses nothing.
    pub(crate) fn new(animation: Animation, play_mode: PlayMode) -> AnimationPlayer {
        AnimationPlayer {
            at: RwSignal::new(animation.last_step()),
            furthest_step: RwSignal::new(animation.last_step()),
            animation: RwSignal::new(animation),
            play_mode: RwSignal::new(play_mode),
            motion: RwSignal::new(StepMotion::Jumped),
        }
    }

    pub(crate) fn frame(self, track: usize) -> Option<Frame> {
        self.animation.read().frame(track, self.at.get())
    }

    pub(crate) fn caption(self) -> String {
        self.animation.read().steps.get(self.at.get()).map(|step| step.caption.clone()).unwrap_or_default()
    }

    pub(crate) fn last(self) -> usize {
        self.animation.read().last_step()
    }

    pub(crate) fn is_at_end(self) -> bool {
        self.at.get() >= self.last()
    }

    /// Whether the last step has been shown, even if the learner has gone back since.
    pub(crate) fn has_reached_end(self) -> bool {
        self.furthest_step.get() >= self.last()
    }

    /// Takes a longer or shorter version of the same animation, and stays at its place.
    pub(crate) fn update(self, animation: Animation) {
        if *self.animation.read_untracked() != animation {
            let next = self.at.get_untracked() + 1;
            let was_waiting =
                untrack(|| self.play_mode.get() == PlayMode::Live && self.is_at_end()) && next <= animation.last_step();
            self.at.update(|at| *at = animation.last_step().min(*at));
            self.furthest_step.update(|at| *at = animation.last_step().min(*at));
            self.animation.set(animation);
            if was_waiting {
                self.jump(next);
                self.motion.set(StepMotion::Arrived);
            }
        }
    }

    /// Plays from the first step.
    pub(crate) fn rewind(self, play_mode: PlayMode) {
        self.furthest_step.set(0);
        self.jump(0);
        self.play_mode.set(play_mode);
    }

    /// Goes to a step and stays there. A step forward is animated.
    pub(crate) fn seek(self, step: usize) {
        let is_next = step.checked_sub(1) == Some(self.at.get_untracked());
        self.jump(step);
        self.play_mode.set(PlayMode::Paused);
        if is_next {
            self.motion.set(StepMotion::Arrived);
        }
    }

    /// Goes back or forward by so many steps, and stays there.
    pub(crate) fn step(self, steps: isize) {
        self.seek(self.at.get_untracked().saturating_add_signed(steps));
    }

    /// Goes to a step, and keeps the play mode.
    pub(crate) fn jump(self, step: usize) {
        let step = step.min(untrack(|| self.last()));
        self.motion.set(StepMotion::Jumped);
        self.at.set(step);
        self.furthest_step.update(|furthest_step| *furthest_step = step.max(*furthest_step));
    }

    /// Starts the timer, which runs until its stage is removed. Call this in the browser only.
    pub(crate) fn start(self) {
        // The step that is shown, and the time at which it appeared.
        let shown = Cell::new((self.at.get_untracked(), performance_ms()));
        let on_timer = move || {
            let (now_ms, step) = (performance_ms(), self.at.get());
            let (shown_step, shown_since_ms) = shown.get();
            // Nothing plays in a hidden tab, because a result counts only once the learner has seen it.
            if shown_step != step || self.play_mode.get() == PlayMode::Paused || document().hidden() {
                shown.set((step, now_ms));
            } else if self.is_at_end() && self.play_mode.get() != PlayMode::Looping {
                // When the next step arrives, the messages of this one still get the time to finish their trip.
                shown.set((step, shown_since_ms.max(now_ms - self.step_ms() + LEAVING_MS)));
            } else {
                self.advance_if_due(now_ms - shown_since_ms);
            }
        };
        if let Ok(timer) = set_interval_with_handle(move || untrack(&on_timer), TIMER_INTERVAL) {
            on_cleanup(move || timer.clear());
        }
    }

    fn step_ms(self) -> f64 {
        match self.play_mode.get() {
            PlayMode::Quick => QUICK_STEP_MS,
            PlayMode::Live => BACKLOG_MS / (self.last().saturating_sub(self.at.get()) as f64).max(1.5),
            _ => step_ms(&self.caption()),
        }
    }

    /// Moves on if the current step has been shown for long enough.
    fn advance_if_due(self, shown_ms: f64) {
        if self.play_mode.get() == PlayMode::Skipping {
            self.jump(self.last());
        } else if self.play_mode.get() == PlayMode::Live && self.last() > self.at.get() + MAX_BACKLOG {
            self.jump(self.last() - MAX_BACKLOG);
        } else if self.is_at_end() {
            if shown_ms >= LOOP_REST_MS {
                self.jump(0);
            }
        } else if shown_ms >= self.step_ms() {
            self.jump(self.at.get() + 1);
            self.motion.set(StepMotion::Arrived);
        } else if shown_ms >= self.step_ms() - LEAVING_MS
            && self.motion.get() != StepMotion::Leaving
            && self.play_mode.get() != PlayMode::Live
        {
            self.motion.set(StepMotion::Leaving);
        }
    }

    /// Pauses, or plays on. After the last step of an animation that is complete, plays it again.
    pub(crate) fn toggle(self, play_mode: PlayMode, is_complete: bool) {
        if untrack(|| self.is_at_end()) && is_complete && play_mode != PlayMode::Looping {
            self.jump(0);
            self.play_mode.set(play_mode);
        } else if self.play_mode.get_untracked() == PlayMode::Paused {
            self.play_mode.set(play_mode);
        } else {
            self.seek(self.at.get_untracked());
        }
    }
}
