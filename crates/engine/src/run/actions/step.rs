//! `step`: lets a replica make its [`NextMove`], or all moves up to a [`Milestone`].
//!
//! Unlike `advance`, it returns only when the replica is at rest again, it skips long waits, and it does nothing if the
//! replica has no move. So the same steps fit every strategy.

use std::collections::BTreeMap;
use std::time::Duration;

use domain::action::{Action, Milestone, NextMove};
use domain::event::CommandName;
use domain::ids::{AttemptId, Endpoint, Gate};
use domain::machine::LockState;
use domain::setup::Setup;

use super::pass::{Waiting, gate_of, pass};
use super::pass_lease::skip_time;
use crate::clock::now_us;
use crate::protocol::control::Control;
use crate::run::adapters::wait_for_hang;
use crate::run::environment::Environment;
use crate::run::error::ActError;
use crate::run::lockstep;
use crate::run::state::{AttemptState, ReplicaState, RunState, SHORT_WAIT_MS};

/// How long a replica may take to come to rest.
const LIMIT: Duration = Duration::from_secs(20);
/// How long a single move waits for an answer that a fault or a busy lock may be holding back.
const PATIENCE_MS: u64 = 400;
/// How long another process may take to notice a mark or a closed connection.
const NOTICE_LIMIT: Duration = Duration::from_secs(2);

pub(super) async fn run(env: &Environment, name: &str, until: Option<Milestone>) -> Result<(), ActError> {
    let mover = Mover::new(env, name, until)?;
    tokio::select! {
        done = mover.run() => done,
        hang = wait_for_hang(env, name) => Err(hang),
    }
}

/// Waits until the replica is at rest, and returns whether this `step` would move it.
pub async fn has_move(env: &Environment, name: &str, until: Option<Milestone>) -> Result<bool, ActError> {
    Ok(Mover::new(env, name, until)?.next().await?.is_some())
}

/// An attempt that stays where it is until it is moved.
struct Resting {
    id: AttemptId,
    attempt: AttemptState,
    waiting: Option<Waiting>,
    next: NextMove,
}

impl Resting {
    fn gate(&self) -> Option<&Gate> {
        self.waiting.as_ref().map(|waiting| &waiting.gate)
    }
}

enum Motion {
    Busy,
    Resting(Box<Resting>),
    NoMove,
}

struct Mover<'a> {
    env: &'a Environment,
    name: &'a str,
    until: Option<Milestone>,
    setup: Setup,
}

impl<'a> Mover<'a> {
    fn new(env: &'a Environment, name: &'a str, until: Option<Milestone>) -> Result<Mover<'a>, ActError> {
        env.check(&Action::Step { replica: name.to_owned(), until })?;
        let setup = env.state().setup.of_replica(name);
        Ok(Mover { env, name, until, setup })
    }

    /// Also stops at a command that has to be repeated, because that could go on for as long as the fault lasts.
    async fn run_in_lockstep(&self) -> Result<(), ActError> {
        let unanswered = || self.env.state_watch.look(|run| run.replicas.get(self.name).map(|one| one.unanswered));
        let mut unanswered_at = None;
        while let Some(resting) = self.next().await? {
            let gate = resting.gate().cloned();
            let cannot_skip = gate.is_none() && self.until.is_some() && !self.env.can_skip_time();
            if cannot_skip || (gate.is_some() && gate == unanswered_at) {
                break;
            }
            let before = unanswered();
            self.make_move(resting).await?;
            lockstep::come_to_rest(self.env).await;
            unanswered_at = gate.filter(|_| unanswered() > before);
            if self.until.is_none() {
                break;
            }
        }
        Ok(())
    }

    async fn run(&self) -> Result<(), ActError> {
        if self.setup.is_in_lockstep() {
            return self.run_in_lockstep().await;
        }
        while let Some(resting) = self.next().await? {
            self.make_move(resting).await?;
            if self.until.is_none() {
                break;
            }
        }
        let have_noticed = |run: &RunState| {
            run.replicas.values().all(|replica| !replica.runs() || !replica.has_needless_retry()).then_some(())
        };
        self.env.state_watch.until(NOTICE_LIMIT, have_noticed).await;
        if !self.may_be_held_up() {
            // An undo compares the lock's state before each move, so the log must have it. The move stands either way.
            _ = self.env.observer.read_now().await;
        }
        Ok(())
    }

    async fn next(&self) -> Result<Option<Resting>, ActError> {
        let is_there = |resting: &Resting| {
            let is_worth_a_retry = resting.next == NextMove::Retry && resting.attempt.is_outdated;
            !is_worth_a_retry
                && self.until.is_some_and(|until| until.is_reached(&resting.attempt.progress, resting.gate()))
        };
        // A replay has just seen the run at rest, so it need not ask the replica again.
        let resting = match self.resting() {
            Some(resting) if self.env.hurry.is_some() && self.setup.is_in_lockstep() => Some(resting),
            _ => self.rest().await?,
        };
        Ok(resting.filter(|resting| !is_there(resting)))
    }

    async fn make_move(&self, resting: Resting) -> Result<(), ActError> {
        if matches!(resting.next, NextMove::Retry | NextMove::Send(CommandName::Acquire)) {
            self.wait_for_closed_sessions().await?;
        }
        // Leaving, beginning an attempt and waiting show nothing, so these moves include the command that follows.
        let includes_command = matches!(resting.next, NextMove::Release | NextMove::Retry | NextMove::Wait);
        let schedule = resting.attempt.progress.schedule().map(str::to_owned);
        let mut after = self.go_on(resting).await?;
        after = after.filter(|resting| includes_command && resting.attempt.progress.schedule() == schedule.as_deref());
        if let Some(waiting) = after.take_if(|resting| resting.next == NextMove::Wait && self.env.can_skip_time()) {
            after = self.go_on(waiting).await?;
        }
        if let Some(sending) = after.filter(|resting| matches!(resting.next, NextMove::Send(_)))
            && self.until != Some(Milestone::Send)
        {
            self.go_on(sending).await?;
        }
        Ok(())
    }

    /// Takes the attempt past its gate or its long wait, and returns where the replica rests next.
    async fn go_on(&self, resting: Resting) -> Result<Option<Resting>, ActError> {
        match resting.waiting {
            Some(waiting) => pass(self.env, waiting)?,
            None => self.skip_wait(&resting).await?,
        }
        self.rest().await
    }

    async fn skip_wait(&self, resting: &Resting) -> Result<(), ActError> {
        let Mover { env, name, .. } = *self;
        let end_ms = resting.attempt.long_wait_until_ms;
        let now_ms = now_us() / 1000 + env.state().elapsed_ms;
        let left_ms = end_ms.unwrap_or(0).saturating_sub(now_ms);
        skip_time(env, left_ms).await?;
        if resting.attempt.works_until_us.is_some() {
            env.replicas.send_control(name, Control::EndWork)?;
        }
        let is_over = |run: &RunState| {
            let attempt = run.replicas.get(name)?.attempts.get(&resting.id);
            attempt.is_none_or(|attempt| attempt.long_wait_until_ms != end_ms).then_some(())
        };
        env.state_watch.until(LIMIT, is_over).await.ok_or_else(|| self.stuck())
    }

    /// Waits until the replica is at rest. Returns `None` if it has no move, or if something holds it up.
    async fn rest(&self) -> Result<Option<Resting>, ActError> {
        if self.setup.is_in_lockstep() && self.setup.acquire_timeout_ms == 0 {
            lockstep::wait_for_answers(self.env, &[self.name.to_owned()]).await;
            return Ok(self.resting());
        }
        let may_be_held_up = self.until.is_none() && self.may_be_held_up();
        let patience = Duration::from_millis(PATIENCE_MS + self.setup.work_ms.min(SHORT_WAIT_MS));
        let passed = self.env.state().passed.clone();
        let at_rest = |run: &RunState| match motion(run.replicas.get(self.name)?, &passed) {
            Motion::Busy => None,
            // A holder whose lease is over goes on to its release without waiting for the sink.
            Motion::Resting(resting) if resting.attempt.awaits_sink() && !may_be_held_up => None,
            Motion::Resting(resting) => Some(Some(*resting)),
            Motion::NoMove => Some(None),
        };
        match self.env.state_watch.until(if may_be_held_up { patience } else { LIMIT }, at_rest).await {
            Some(resting) => Ok(resting),
            None if may_be_held_up => Ok(None),
            None => Err(self.stuck()),
        }
    }

    fn resting(&self) -> Option<Resting> {
        let passed = self.env.state().passed.clone();
        self.env.state_watch.look(|run| match motion(run.replicas.get(self.name)?, &passed) {
            Motion::Resting(resting) => Some(*resting),
            Motion::Busy | Motion::NoMove => None,
        })
    }

    fn may_be_held_up(&self) -> bool {
        let stores = self.setup.info(&self.setup.strategy).map_or(&[][..], |info| info.uses);
        let endpoints = [stores, &[Endpoint::Postgres, Endpoint::Bank]].concat();
        self.setup.acquire_timeout_ms > 0 || !self.env.reaches(self.name, &endpoints)
    }

    /// Postgres frees the lock of a closed session a moment after the close. Asking earlier would be a race.
    async fn wait_for_closed_sessions(&self) -> Result<(), ActError> {
        let info = self.setup.info(&self.setup.strategy);
        if !info.is_some_and(|info| !info.has_lease && info.lock_at.binding().is_some()) || self.may_be_held_up() {
            return Ok(());
        }
        // Behind a fault, the close itself may be stuck.
        if self
            .env
            .state_watch
            .look(|run| run.situation.links().any(|(_, to, link)| to != Endpoint::Bank && !link.passes()))
            && self.setup.is_in_lockstep()
        {
            return Ok(());
        }
        self.env.observer.read_now().await?;
        let has_no_orphan = |run: &RunState| {
            let mut attempts = run.replicas.values().flat_map(|replica| replica.attempts.values());
            let has_holder = attempts.any(|one| one.progress.granted.is_some() && one.progress.finished.is_none());
            (has_holder || run.locks.values().all(|lock| lock.state != LockState::Held)).then_some(())
        };
        self.env.state_watch.until(NOTICE_LIMIT, has_no_orphan).await;
        Ok(())
    }

    fn stuck(&self) -> ActError {
        let name = self.name;
        ActError::Inconclusive(format!("{name} is still waiting after {LIMIT:?}; end the fault that holds it up"))
    }
}

fn motion(replica: &ReplicaState, passed: &BTreeMap<AttemptId, u64>) -> Motion {
    if !replica.fired.is_empty() {
        return Motion::Busy;
    }
    let plans_retry =
        |attempt: &AttemptState| replica.retries.keys().any(|slot| attempt.progress.schedule() == Some(&slot.schedule));
    // Unfinished attempts come first, and then those with a retry.
    let by_urgency = |attempt: &AttemptState| attempt.progress.finished.map(|_| !plans_retry(attempt));
    let Some((id, attempt)) = replica.attempts.iter().min_by_key(|(_, attempt)| by_urgency(attempt)) else {
        return if replica.retries.is_empty() { Motion::NoMove } else { Motion::Busy };
    };
    let progress = &attempt.progress;
    let waiting = gate_of(id, attempt, passed);
    if waiting.is_none() && attempt.long_wait_until_ms.is_none() {
        return Motion::Busy;
    }
    match NextMove::of(progress, waiting.as_ref().map(|waiting| &waiting.gate), plans_retry(attempt)) {
        Some(next) => Motion::Resting(Box::new(Resting { id: id.clone(), attempt: attempt.clone(), waiting, next })),
        None => Motion::NoMove,
    }
}
