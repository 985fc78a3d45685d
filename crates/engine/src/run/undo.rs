//! Undoes the learner's last action (a "move") in a live session: empties the stores, starts new replicas, and replays
//! all earlier moves.
//!
//! The replay is fast, because it ends handlers early and skips idle time with `elapse`. Only waits that `elapse`
//! cannot shorten, such as a command timeout, take their full time. The replayed moves are appended to the same event
//! log as ordinary steps.

use std::time::Duration;

use domain::action::{Action, CatalogUpdate, Wait};
use domain::catalog::Change;
use domain::ids::Gate;
use domain::machine::LockState;
use domain::setup::SetupChange;
use domain::strategy;
use tokio::time::{Instant, sleep};

use super::actions;
use super::decisions::{Decision, Decisions, Position};
use super::environment::Environment;
use super::error::ActError;
use crate::protocol::control::Control;

/// How long an undo waits for the replicas to reach a recorded state before it fast-forwards the clocks.
const FAST_FORWARD_AFTER: Duration = Duration::from_millis(60);
/// How often an undo polls the replicas' state. Polling is needed because some changes emit no event.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// An undo fails if the replicas do not reach a recorded state within this time.
const LIMIT: Duration = Duration::from_secs(5);

/// Executes actions as consecutively numbered steps of a run.
pub struct StepRunner<'a> {
    pub env: &'a Environment,
    /// The number of the step that was executed last. Incremented before each action.
    pub step: &'a mut u32,
}

impl StepRunner<'_> {
    async fn take(&mut self, action: &Action) -> Result<(), ActError> {
        *self.step += 1;
        actions::step(self.env, *self.step, action).await
    }

    /// Undoes the learner's last action by replaying all earlier ones, and returns the undone action. Afterwards
    /// `decisions` holds the actions that were replayed, even if the replay failed partway.
    pub async fn undo_last(&mut self, decisions: &mut Decisions) -> Result<Decision, ActError> {
        let Some(last) = decisions.made.pop() else { return Err(ActError::NothingToTakeBack) };
        let earlier = std::mem::take(&mut decisions.made);
        self.restore_start(decisions).await?;
        for decision in earlier {
            self.reach(&decision.before, decision.thinking_time).await?;
            self.repeat(&decision).await?;
            decisions.made.push(decision);
        }
        self.reach(&last.before, last.thinking_time).await?;
        Ok(last)
    }

    /// Empties the stores, and restores the set-up and the replicas to their state before the learner's first action.
    async fn restore_start(&mut self, decisions: &Decisions) -> Result<(), ActError> {
        let now = self.env.state().setup.clone();
        let change = now.change_to(&decisions.from);
        if change != SetupChange::default() {
            self.take(&Action::Set(change)).await?;
        }
        let others: Vec<String> =
            now.replicas.iter().filter(|name| !decisions.from.replicas.contains(name)).cloned().collect();
        if !others.is_empty() {
            self.take(&Action::Remove(others)).await?;
        }
        self.take(&Action::Reset).await?;
        if now.catalog() != decisions.from.catalog() {
            let mut changes: Vec<Change> =
                now.catalog().into_iter().map(|schedule| Change::Delete(schedule.name)).collect();
            changes.extend(decisions.from.catalog().iter().map(Change::adding));
            self.take(&Action::Schedule(CatalogUpdate { changes, to: None })).await?;
        }
        let missing: Vec<String> =
            decisions.from.replicas.iter().filter(|name| !now.replicas.contains(name)).cloned().collect();
        if !missing.is_empty() {
            self.take(&Action::Add(missing)).await?;
        }
        Ok(())
    }

    /// Brings the replicas to `position`, their state before one of the learner's actions. If they do not get there
    /// promptly, moves the clocks forward by `after`, which is how long the learner waited in the original run.
    async fn reach(&mut self, position: &Position, after: Duration) -> Result<(), ActError> {
        let began = Instant::now();
        let mut waited = false;
        loop {
            let at = self.env.state_watch.look(Position::of);
            if position.is_reached(&at) {
                return Ok(());
            }
            for name in position.lagging(&at) {
                // In the original run, the handler had finished by now, so end it early.
                self.env.replicas.send_control(name, Control::EndWork)?;
            }
            if !waited && began.elapsed() >= FAST_FORWARD_AFTER {
                waited = true;
                self.skip_time(after).await?;
            }
            if began.elapsed() >= LIMIT {
                let behind: Vec<&str> = position.lagging(&at).collect();
                let lagging = if behind.is_empty() { "the lock".to_owned() } else { behind.join(", ") };
                return Err(ActError::Inconclusive(format!(
                    "undo failed: the earlier actions were replayed, but {lagging} did not reach the recorded state"
                )));
            }
            let reached = |run: &_| position.is_reached(&Position::of(run)).then_some(());
            self.env.state_watch.until(POLL_INTERVAL, reached).await;
        }
    }

    /// Moves all clocks of the run forward.
    async fn skip_time(&mut self, time: Duration) -> Result<(), ActError> {
        match u64::try_from(time.as_millis()) {
            // Step number 0 marks an internal step. Such steps are omitted when the run is exported or replayed.
            Ok(ms) if ms > 0 => actions::step(self.env, 0, &Action::Elapse { ms }).await,
            _ => Ok(()),
        }
    }

    async fn repeat(&mut self, decision: &Decision) -> Result<(), ActError> {
        match &decision.action {
            Action::Wait(Wait::Ms(ms)) => self.take(&Action::Elapse { ms: *ms }).await,
            Action::Wait(Wait::Lock { states, .. }) if states.contains(&LockState::Expired) => {
                self.skip_time(decision.took).await?;
                let has_lease = {
                    let state = self.env.state();
                    strategy::info(&state.setup.strategy.strategy).is_some_and(|info| info.has_lease)
                };
                // For a lock without a lease, do not repeat the wait for expiry: the lock never expires.
                if has_lease { self.take(&decision.action).await } else { Ok(()) }
            }
            Action::Advance(advance) => {
                let env = self.env.clone();
                *self.step += 1;
                let doing = actions::step(&env, *self.step, &decision.action);
                tokio::pin!(doing);
                // If the target gate comes after the job handler, end the handler early instead of waiting for
                // it.
                let is_after_work =
                    advance.until.as_ref().is_some_and(|gate| !matches!(gate, Gate::Send(_) | Gate::Enter));
                let began = Instant::now();
                let mut waited = false;
                loop {
                    tokio::select! {
                        done = &mut doing => return done,
                        () = sleep(POLL_INTERVAL) => {}
                    }
                    for name in advance.replica.iter().filter(|_| is_after_work) {
                        env.replicas.send_control(name, Control::EndWork)?;
                    }
                    if !waited && began.elapsed() >= FAST_FORWARD_AFTER && decision.took > FAST_FORWARD_AFTER {
                        waited = true;
                        self.skip_time(decision.took).await?;
                    }
                }
            }
            action => self.take(action).await,
        }
    }
}
