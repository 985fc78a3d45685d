//! Makes and records the moves of a live session. Undo, idle labs, links and puzzles repeat moves with the same player.
//!
//! There is one rule for time: a replay makes each move as long after the previous one as the learner did. The time
//! between two moves is recorded as the action `pass_time`, in the list and in the log, whatever has happened in it.
//! Only a sleep of the machine is recorded as `elapse`, because no replica could act during it.

use std::time::Duration;

use domain::action::Action;
use domain::event::Kind;
use domain::setup::{Gated, Setup};
use tokio::time::Instant;

use super::actions::{self, pass_time};
use super::environment::Environment;
use super::error::ActionError;
use super::fast_replay::{self, POLL_INTERVAL};
use super::move_list::{InexactReason, ListedMove, MAX_TIME_MS, MoveList, RecordedState, RunPosition, StartCondition};
use super::state::RunState;
use crate::clock::now_us;
use crate::protocol::control::ControlMessage;
use crate::sleep::SleepWatch;

/// The longest that a replay really spends on the time between two moves. It covers the timeout of a payment.
pub(super) const MAX_WAIT_MS: u64 = 30_000;
/// About so many events can happen again in that time, even on a slow machine.
const MAX_REPEATED_EVENTS: u64 = 3000;
/// A shorter time between two moves is added to the next one.
const MIN_RECORDED_MS: u64 = 100;
/// The extra time that a replay lets pass after a lease or a timeout has run out, so that it has surely run out again.
/// For a short lease, the margin is at most the lease divided by `MARGINS_PER_LEASE`.
const EXPIRY_MARGIN_MS: u64 = 1000;
const MARGINS_PER_LEASE: u64 = 20;
/// How long a replica may take to answer an action. A replica that a lock or a fault holds up gets no reply.
const REPLY_TIMEOUT: Duration = Duration::from_millis(500);
/// A replay fails if the replicas need this much longer to reach a recorded state than they had the first time.
const REACH_POSITION_TIMEOUT: Duration = Duration::from_secs(5);

/// Performs moves in a run, and records them in a list together with the time between them.
pub struct Player {
    pub move_list: MoveList,
    /// The number under which the latest action was logged.
    pub step: u32,
    /// What the run's clock of real time showed when the list began. The times in the list count from there.
    origin_ms: i64,
    /// The list accounts for the time up to this moment, and for the log up to this event.
    recorded_ms: u64,
    recorded_seq: u64,
    /// Where the run stood then.
    recorded_position: RunPosition,
    sleeps: SleepWatch,
}

impl Player {
    /// The steps are numbered from after `step`.
    pub fn new(env: &Environment, initial_setup: Setup, step: u32) -> Player {
        Player {
            move_list: MoveList::new(initial_setup),
            step,
            origin_ms: env.real_ms().cast_signed(),
            recorded_ms: 0,
            recorded_seq: 0,
            recorded_position: env.state_watch.read(RunPosition::of),
            sleeps: SleepWatch::start(),
        }
    }

    pub fn has_sleep_to_follow(&self) -> bool {
        self.sleeps.has_slept()
    }

    /// If the machine has slept, records that, and moves the replicas' clocks on. Call this before recording time.
    pub async fn follow_sleep(&mut self, env: &Environment) {
        let Some(sleep) = self.sleeps.take() else { return };
        env.recorder.note_sleep();

        if !env.can_skip_time() {
            // `elapse` would be refused, so the sleep counts as time between moves.
            self.origin_ms -= sleep.skipped_ms.cast_signed();
        } else if env.state().setup.gated != Gated::No && !self.move_list.moves.is_empty() {
            self.origin_ms += sleep.stalled_ms.cast_signed();
            self.record_time(env);

            let action = Action::Elapse { ms: sleep.ms().min(MAX_TIME_MS) };
            env.recorder.note(Kind::TimePassed { action: action.clone() });
            self.move_list.moves.push(ListedMove { action, condition: StartCondition::Slept });
            self.mark_all_recorded(env);
        }

        if let Err(error) = Box::pin(actions::follow_sleep(env, sleep.skipped_ms)).await {
            tracing::warn!(%error, "a run could not catch up with the machine's sleep");
        }
    }

    /// Records the time since the latest action. Call this before a learner's move.
    pub fn record_time(&mut self, env: &Environment) {
        let ms = self.unrecorded_ms(env);
        if env.state().setup.gated == Gated::No || self.move_list.moves.is_empty() {
            self.mark_all_recorded(env);
        } else if ms >= MIN_RECORDED_MS {
            let margin_ms = self.margin_ms(env);
            env.recorder.note(Kind::TimePassed { action: Action::PassTime { ms: ms + margin_ms } });
            self.add_time(env, ms + margin_ms);
            // If the learner goes on thinking, the margin is part of that time.
            self.recorded_ms += margin_ms;
        }
    }

    /// Records that time at once if it has changed the run, because no further move may follow.
    pub fn record_change(&mut self, env: &Environment) {
        if self.has_changed(env) {
            self.record_time(env);
        }
    }

    /// Where the run stands now.
    pub fn current_state(&self, env: &Environment) -> RecordedState {
        let before = env.state_watch.read(RunPosition::of);
        let at_ms = self.now_ms(env);
        RecordedState { before, at_ms, newest_fire_ms: env.state().newest_fire_ms }
    }

    /// Waits for the action's start condition, takes it, and records it.
    pub async fn play(
        &mut self,
        env: &Environment,
        ListedMove { action, condition }: ListedMove,
    ) -> Result<(), ActionError> {
        let unrecorded_ms = self.unrecorded_ms(env);
        self.wait_for(env, &condition).await?;
        let current_state = self.current_state(env);
        match &condition {
            StartCondition::Passed { .. } => _ = env.recorder.note(Kind::TimePassed { action: action.clone() }),
            StartCondition::Recorded(recorded) => {
                fast_replay::step(env, self.next_step(), &action, recorded.newest_fire_ms).await?
            }
            StartCondition::Now | StartCondition::Replies | StartCondition::Slept => {
                actions::step(env, self.next_step(), &action).await?
            }
        }
        match (action, condition) {
            (Action::Reset, _) => {
                let setup = env.state().setup.clone();
                *self = Player::new(env, setup, self.step);
            }
            (Action::PassTime { ms }, StartCondition::Now) => self.add_time(env, ms),
            (action, StartCondition::Now | StartCondition::Replies) => {
                let condition = StartCondition::Recorded(RecordedState {
                    newest_fire_ms: env.state().newest_fire_ms,
                    ..current_state
                });
                self.move_list.moves.push(ListedMove { action, condition });
                self.mark_all_recorded(env);
                self.recorded_ms = self.recorded_ms.saturating_sub(unrecorded_ms.min(MIN_RECORDED_MS));
            }
            (action, condition) => {
                self.move_list.moves.push(ListedMove { action, condition });
                self.mark_all_recorded(env);
            }
        }
        Ok(())
    }

    /// Makes the moves in a new run, and waits for `end`. Returns the player of that run.
    pub async fn repeat(
        &self,
        env: &Environment,
        moves: &[ListedMove],
        end: &StartCondition,
    ) -> Result<Player, ActionError> {
        let mut player = Player::new(env, self.move_list.initial_setup.clone(), self.step);
        for listed_move in moves {
            player.play(env, listed_move.clone()).await?;
        }
        player.wait_for(env, end).await?;
        player.move_list.opening_len = self.move_list.opening_len;
        Ok(player)
    }

    pub async fn wait_for(&mut self, env: &Environment, condition: &StartCondition) -> Result<(), ActionError> {
        match condition {
            StartCondition::Recorded(recorded) => {
                self.pass_time_until(env, recorded.at_ms).await?;
                wait_for_position(env, &recorded.before).await?;
            }
            StartCondition::Passed { until_ms, .. } => self.pass_time_until(env, *until_ms).await?,
            StartCondition::Replies | StartCondition::Slept if !env.is_in_lockstep() => {
                env.state_watch.until(REPLY_TIMEOUT, |run| run.has_all_replies().then_some(())).await;
            }
            StartCondition::Now | StartCondition::Replies | StartCondition::Slept => {}
        }
        Ok(())
    }

    async fn pass_time_until(&mut self, env: &Environment, at_ms: u64) -> Result<(), ActionError> {
        if !self.move_list.moves.is_empty() {
            pass_time::until(env, at_ms.saturating_add_signed(self.origin_ms)).await?;
        }
        // Time that was left out must not come back after a later move.
        let left_out_ms = at_ms.saturating_sub(self.now_ms(env));
        if left_out_ms >= MIN_RECORDED_MS {
            self.origin_ms -= left_out_ms.cast_signed();
        }
        Ok(())
    }

    fn has_changed(&self, env: &Environment) -> bool {
        env.state_watch.read(RunPosition::of) != self.recorded_position
    }

    /// What the learner has just seen run out must also run out in a replay whose moves are a little faster.
    fn margin_ms(&self, env: &Environment) -> u64 {
        if !self.has_changed(env) {
            return 0;
        }
        let log = env.recorder.log();
        let latest_us = log.after(log.newest().saturating_sub(1)).last().map_or(0, |event| event.at_us);
        let margin_ms = EXPIRY_MARGIN_MS.min(env.state().setup.lease_ms / MARGINS_PER_LEASE);
        margin_ms.saturating_sub(now_us().saturating_sub(latest_us) / 1000)
    }

    fn next_step(&mut self) -> u32 {
        self.step += 1;
        self.step
    }

    fn now_ms(&self, env: &Environment) -> u64 {
        env.real_ms().saturating_sub_signed(self.origin_ms)
    }

    fn unrecorded_ms(&self, env: &Environment) -> u64 {
        self.now_ms(env).saturating_sub(self.recorded_ms)
    }

    fn add_time(&mut self, env: &Environment, ms: u64) {
        let is_too_busy = env.recorder.log().newest().saturating_sub(self.recorded_seq) > MAX_REPEATED_EVENTS;
        let inexact = pass_time::inexact_reason(env).or(is_too_busy.then_some(InexactReason::TooBusy));
        self.mark_all_recorded(env);
        self.move_list.add_time(ms, self.recorded_ms, inexact);
    }

    /// Notes that the list accounts for everything up to now.
    pub fn mark_all_recorded(&mut self, env: &Environment) {
        self.recorded_ms = self.now_ms(env);
        self.recorded_seq = env.recorder.log().newest();
        self.recorded_position = env.state_watch.read(RunPosition::of);
    }
}

async fn wait_for_position(env: &Environment, expected: &RunPosition) -> Result<(), ActionError> {
    let deadline = Instant::now() + REACH_POSITION_TIMEOUT;
    let is_reached = |run: &RunState| expected.is_reached(&RunPosition::of(run)).then_some(());
    while env.state_watch.until(POLL_INTERVAL, is_reached).await.is_none() {
        let current = env.state_watch.read(RunPosition::of);
        let lagging_replicas: Vec<&str> = expected.lagging(&current).collect();
        if Instant::now() >= deadline {
            let lagging = if lagging_replicas.is_empty() {
                "the lock or the bank".to_owned()
            } else {
                lagging_replicas.join(", ")
            };
            return Err(ActionError::Inconclusive(format!(
                "when the earlier moves were made again, {lagging} ended up in another state"
            )));
        }
        // In the original run, their jobs had finished by now.
        lagging_replicas.iter().try_for_each(|name| env.replicas.send_control(name, ControlMessage::EndWork))?;
    }
    Ok(())
}
