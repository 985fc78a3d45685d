//! Takes the last move of a live session back: empties the stores, starts new replicas, and repeats all earlier moves.
//!
//! Repeating is quick. Work that had ended is ended at once, and time that had passed is skipped with `elapse`. Only a
//! wait that no clock of the run measures, such as the timeout of a command, takes its full time. The event log
//! continues, and the repeated moves are written to it as ordinary steps.

use std::time::Duration;

use locks::action::{Action, Wait};
use locks::ids::Gate;
use locks::machine::LockState;
use locks::setup::SetupChange;
use locks::strategy;
use tokio::time::{Instant, sleep};

use super::actions;
use super::decisions::{Decision, Decisions, Position};
use super::environment::Environment;
use super::error::ActError;
use crate::protocol::control::Control;

/// How long replicas may take to reach their earlier position before time is skipped.
const PATIENCE: Duration = Duration::from_millis(60);
/// How often the position is checked, because not every change causes an event.
const POLL_INTERVAL: Duration = Duration::from_millis(5);
/// The time limit for reaching an earlier position.
const LIMIT: Duration = Duration::from_secs(5);

/// Executes and numbers steps.
pub struct StepRunner<'a> {
    pub env: &'a Environment,
    /// The number of the latest step.
    pub step: &'a mut u32,
}

impl StepRunner<'_> {
    async fn take(&mut self, action: &Action) -> Result<(), ActError> {
        *self.step += 1;
        actions::step(self.env, *self.step, action).await
    }

    /// Repeats all decisions except the last one, and returns the last one. Afterwards `decisions` contains the
    /// repeated ones, also after an error.
    pub async fn undo_last(&mut self, decisions: &mut Decisions) -> Result<Decision, ActError> {
        let Some(last) = decisions.made.pop() else { return Err(ActError::NothingToTakeBack) };
        let earlier = std::mem::take(&mut decisions.made);
        self.restore_start(decisions).await?;
        for decision in earlier {
            self.reach(&decision.before, decision.thought).await?;
            self.repeat(&decision).await?;
            decisions.made.push(decision);
        }
        self.reach(&last.before, last.thought).await?;
        Ok(last)
    }

    /// Restores the set-up and the replicas from before the first decision, with empty stores.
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
        let missing: Vec<String> =
            decisions.from.replicas.iter().filter(|name| !now.replicas.contains(name)).cloned().collect();
        if !missing.is_empty() {
            self.take(&Action::Add(missing)).await?;
        }
        Ok(())
    }

    /// Brings the run to the position in which the next decision was made. `after`: how long this took the first time.
    async fn reach(&mut self, position: &Position, after: Duration) -> Result<(), ActError> {
        let began = Instant::now();
        let mut waited = false;
        loop {
            let at = self.env.state_watch.look(Position::of);
            if position.is_reached(&at) {
                return Ok(());
            }
            for name in position.lagging(&at) {
                // In the recorded position the work was already done, so finish it now.
                self.env.replicas.tell(name, Control::EndWork)?;
            }
            if !waited && began.elapsed() >= PATIENCE {
                waited = true;
                self.skip_time(after).await?;
            }
            if began.elapsed() >= LIMIT {
                let behind: Vec<&str> = position.lagging(&at).collect();
                return Err(ActError::Inconclusive(format!(
                    "undo failed: the earlier moves were replayed, but {} did not reach its earlier state",
                    if behind.is_empty() { "the lock".to_owned() } else { behind.join(", ") }
                )));
            }
            let reached = |run: &_| position.is_reached(&Position::of(run)).then_some(());
            self.env.state_watch.until(POLL_INTERVAL, reached).await;
        }
    }

    /// Moves all clocks of the run forward.
    async fn skip_time(&mut self, time: Duration) -> Result<(), ActError> {
        match u64::try_from(time.as_millis()) {
            // Step 0 means that no user asked for it. Such steps are left out when the session is saved or raced.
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
                // Without a lease nothing expires, so skipping the time is enough.
                if has_lease { self.take(&decision.action).await } else { Ok(()) }
            }
            Action::Advance(advance) => {
                let env = self.env.clone();
                *self.step += 1;
                let doing = actions::step(&env, *self.step, &decision.action);
                tokio::pin!(doing);
                // A gate after the work is reached only when the work has ended, so end the work now.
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
                        env.replicas.tell(name, Control::EndWork)?;
                    }
                    if !waited && began.elapsed() >= PATIENCE && decision.took > PATIENCE {
                        waited = true;
                        self.skip_time(decision.took).await?;
                    }
                }
            }
            action => self.take(action).await,
        }
    }
}
