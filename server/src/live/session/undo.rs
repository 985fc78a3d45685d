//! Takes moves back by making the earlier ones again on new stores. The session changes over only if that has worked.
//!
//! A full shared Postgres has no room for new stores beside the old ones. The old ones are then closed first, and if the
//! new ones fail, all moves are made once more.

use domain::event::{CloseReason, EndReason, Kind};
use domain::setup::{Gated, Setup};
use engine::arena::budget::{ReplacementOrder, Reservation};
use engine::run::connections::reserve_new;
use engine::run::error::ActionError;
use engine::run::move_list::{ListedMove, StartCondition, short_form};
use engine::run::player::Player;

use super::{LiveSession, MoveSummary};

impl LiveSession {
    /// Undoes the latest `count` actions with a single replay. If that fails, the session stays as it is.
    pub async fn undo_actions(&self, count: usize) -> Result<MoveSummary, ActionError> {
        self.note_activity();
        let mut history = self.history.lock().await;
        if self.is_over() {
            return Err(ActionError::Ended);
        }
        if self.setup().gated == Gated::No {
            return Err(ActionError::BadValue("on timers there are no moves to undo; choose By hand first".to_owned()));
        }
        let move_list = history.player.move_list.clone();
        let (first_undone, remaining_moves) =
            move_list.split_before_undo(count).ok_or_else(|| ActionError::bad_undo_count(move_list.undoable()))?;
        let to_undo_error = |error: ActionError| match error {
            ActionError::Lab(_) => error,
            _ => ActionError::NotUndone(error.to_string()),
        };
        let (connections, replacement_order) = self.reserve_successor(&self.setup()).await.map_err(to_undo_error)?;
        let current_state = if replacement_order == ReplacementOrder::OldRunEndsFirst {
            Some(self.close_stores(&mut history.player, CloseReason::StoresLost).await)
        } else {
            None
        };
        if let Err(error) =
            self.rebuild(&mut history.player, connections, remaining_moves, &first_undone.condition).await
        {
            if let Some(current_state) = current_state
                && self.restore(&mut history.player, &current_state).await.is_err()
            {
                drop(history);
                self.suspend(CloseReason::StoresLost).await;
            }
            return Err(match move_list.inexact() {
                _ if self.is_over() => ActionError::Ended,
                Some(why) if !matches!(error, ActionError::Lab(_)) => {
                    ActionError::NotUndone(format!("{error}. {}", why.warning()))
                }
                _ => to_undo_error(error),
            });
        }
        history.undo_count += 1;
        let summary = MoveSummary::of(&history.player.move_list, Some(short_form(&first_undone.action)));
        self.publish_summary(summary.clone());
        Ok(summary)
    }

    /// Closes the stores for the start of another session. If that succeeds, the caller must close this one.
    pub(in crate::live) async fn close_stores_for<T>(
        &self,
        start: impl Future<Output = Result<T, ActionError>>,
    ) -> Result<T, ActionError> {
        let mut history = self.history.lock().await;
        if self.is_over() || self.setup().gated == Gated::No {
            // What timers have done cannot be made again.
            drop(history);
            self.suspend(CloseReason::Replaced).await;
            return start.await;
        }
        let current_state = self.close_stores(&mut history.player, CloseReason::Replaced).await;
        let started = start.await;
        if started.is_ok() {
            self.end_without_stores();
        } else if self.restore(&mut history.player, &current_state).await.is_err() {
            drop(history);
            self.suspend(CloseReason::StoresLost).await;
        }
        started
    }

    pub(in crate::live) async fn reserve_successor(
        &self,
        setup: &Setup,
    ) -> Result<(Reservation, ReplacementOrder), ActionError> {
        let shared = self.shared.upgrade().ok_or(ActionError::Ended)?;
        reserve_new(&shared.lab, setup, Some(&self.env().reservation)).await
    }

    /// Closes the stores without a trace in the log. Returns where the run stood. The log gets `cause` only if the
    /// session is given up.
    async fn close_stores(&self, player: &mut Player, cause: CloseReason) -> StartCondition {
        let env = self.env();
        player.record_time(&env);
        let current_state = StartCondition::Recorded(player.current_state(&env));
        self.detached_log.lock().get_or_insert_with(|| env.state_watch.detach_log());
        env.recorder.note(Kind::BrokenOff { cause: Some(cause) });
        env.end(EndReason::Closed).await;
        current_state
    }

    /// Replays all moves on new stores, after `close_stores`. Ends the session if that fails.
    async fn restore(&self, player: &mut Player, current_state: &StartCondition) -> Result<(), ActionError> {
        let restored = async {
            let (connections, _) = self.reserve_successor(&self.setup()).await?;
            self.rebuild(player, connections, &player.move_list.moves.clone(), current_state).await
        };
        restored.await.inspect_err(|_| self.end_without_stores())
    }

    /// Ends the session. The detached log gets the events that were recorded when its stores were closed.
    fn end_without_stores(&self) {
        self.close_token.cancel();
        if let Some(log) = self.detached_log.lock().take() {
            self.env().recorder.take_over(log);
        }
    }

    /// Opens new stores and replicas, replays `moves` on them, and then switches the session over to them.
    async fn rebuild(
        &self,
        player: &mut Player,
        connections: Reservation,
        moves: &[ListedMove],
        end_condition: &StartCondition,
    ) -> Result<(), ActionError> {
        let shared = self.shared.upgrade().ok_or(ActionError::Ended)?;
        let old_env = self.env();
        let new_env = old_env.open_again(&shared.lab, player.move_list.initial_setup.clone(), connections).await?;
        let repeated =
            self.close_token.run_until_cancelled(Box::pin(player.repeat(&new_env, moves, end_condition))).await;
        match repeated.unwrap_or(Err(ActionError::Ended)) {
            Ok(successor) => *player = successor,
            Err(error) => {
                new_env.end(EndReason::Closed).await;
                return Err(error);
            }
        }
        {
            let mut detached = self.detached_log.lock();
            new_env.recorder.take_over(detached.take().unwrap_or_else(|| old_env.state_watch.detach_log()));
            player.mark_all_recorded(&new_env);
            *self.env.lock() = new_env;
        }
        if !old_env.recorder.log().is_ended() {
            self.closing_stores.spawn(async move { old_env.end(EndReason::Closed).await });
        }
        Ok(())
    }
}
