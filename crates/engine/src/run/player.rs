//! Makes and records the moves of a live session. Undo, idle labs, links and puzzles repeat moves with the same player.
//!
//! A replay leaves out the time in which the learner was thinking. So if a move finds that something has run out in that
//! time, the time is first recorded as an action of its own, in the list and in the log. A replay skips no other time.

use std::time::Duration;

use domain::action::{Action, Advance, Milestone, NodeAction, Wait};
use domain::event::Kind;
use domain::ids::{Endpoint, Gate};
use domain::machine::LockState;
use domain::setup::{Gated, Setup};
use tokio::time::{Instant, timeout};

use super::actions;
use super::decisions::{Cue, Decision, Decisions, Position, Recorded};
use super::environment::{Environment, Hurry};
use super::error::ActError;
use super::state::{AttemptState, RunState};
use crate::clock::now_us;
use crate::protocol::control::Control;

/// The longest that a replay really waits, where time cannot be skipped. It covers the timeout of a payment.
pub const MAX_WAIT_MS: u64 = 30_000;
/// How long a replica may take to answer an action. One that a lock or a fault holds up gets no reply.
const REPLY_LIMIT: Duration = Duration::from_millis(500);
/// A replay fails if the replicas need this much longer to reach a recorded state than they had the first time.
const LIMIT: Duration = Duration::from_secs(5);
/// How often a replay tells a replica to end its job, which may not have begun yet.
const POLL_INTERVAL: Duration = Duration::from_millis(5);

pub struct Player {
    pub decisions: Decisions,
    /// The number under which the latest action was logged.
    pub step: u32,
    began_us: u64,
    /// When the latest action ended.
    rested_us: u64,
    /// Leases that expired up to this moment will also expire in a replay.
    covered_us: u64,
}

impl Player {
    /// The steps are numbered from after `step`.
    pub fn new(from: Setup, step: u32) -> Player {
        let now_us = now_us();
        Player { decisions: Decisions::new(from), step, began_us: now_us, rested_us: now_us, covered_us: now_us }
    }

    /// Records the time since the latest action, if it has changed the run. Call this before a learner's move.
    pub fn record_time(&mut self, env: &Environment) {
        let setup = env.state().setup.clone();
        let mut finishers = Vec::new();
        if setup.is_in_lockstep() && env.can_skip_time() {
            finishers = env.state_watch.look(|run| self.finishers(run));
        }
        let needed_ms = env.state_watch.look(|run| self.time_needed_ms(run, &setup, &finishers));
        // `elapse` ends no job and renews no lease, but the move "finish the job" does both.
        for replica in finishers {
            self.record(env, Action::Step { replica, until: Some(Milestone::Effect) });
        }
        let Some(needed_ms) = needed_ms else { return };
        // The timers of a user's library do not follow skipped time.
        let has_own_lock = setup.strategy_names().any(|name| name.own().is_some());
        if needed_ms <= MAX_WAIT_MS && (has_own_lock || !env.can_skip_time()) {
            self.record(env, Action::Wait(Wait::Ms(needed_ms)));
        } else if env.can_skip_time() {
            self.record(
                env,
                Action::Elapse { ms: needed_ms.max(ms_since(self.rested_us)).min(Setup::MAX_DURATION_MS) },
            );
        }
    }

    fn record(&mut self, env: &Environment, action: Action) {
        env.recorder.note(Kind::TimePassed { action: action.clone() });
        self.decisions.made.push(Decision::listed(action));
        self.rested_us = now_us();
        self.covered_us = self.rested_us;
    }

    /// The replicas whose only job has ended by itself since the latest action.
    fn finishers(&self, run: &RunState) -> Vec<String> {
        let has_finished = |one: &AttemptState| {
            one.way_us.end > self.rested_us && one.at.iter().any(|(gate, _)| *gate == Gate::Effect)
        };
        let finishers = run
            .replicas
            .iter()
            .filter(|(_, replica)| replica.attempts.len() == 1 && replica.attempts.values().all(has_finished));
        finishers.map(|(name, _)| name.clone()).collect()
    }

    /// How much time a replay must let pass to get to where the run has got by itself.
    fn time_needed_ms(&self, run: &RunState, setup: &Setup, finishers: &[String]) -> Option<u64> {
        if setup.gated == Gated::No || run.latest_lock.is_none() {
            return None;
        }
        let lease_ms = setup.replicas.iter().map(|name| setup.of_replica(name).lease_ms).max()?;
        let has_lease = setup.info(&setup.strategy).is_some_and(|info| info.has_lease);
        // Skipped time would take the lock from a holder that has kept it.
        let is_renewed = run.renewed_us > self.rested_us && ms_since(run.renewed_us) < lease_ms;
        let was_seen =
            run.locks.values().any(|lock| lock.state == LockState::Expired && lock.since_us > self.covered_us);
        // Nobody sees a lease expire in a store that is down, or on a minority of the nodes.
        let is_certain = !is_renewed && ms_since(self.rested_us) >= lease_ms;
        let reply_us = if setup.is_in_lockstep() { 0 } else { REPLY_LIMIT.as_micros() as u64 };
        if has_lease && (was_seen || is_certain) {
            // The lease may have run out over several moves. etcd and Kubernetes count it in whole seconds.
            return Some(lease_ms.next_multiple_of(1000).min(ms_since(self.began_us)));
        }
        // A wait has ended, or a request has timed out.
        let others = run.replicas.iter().filter(|(name, _)| !is_renewed && !finishers.contains(name));
        let ways = others.flat_map(|(_, replica)| replica.attempts.values()).map(|attempt| &attempt.way_us);
        ways.filter(|way| way.start > 0 && way.end > self.rested_us + reply_us)
            .map(|way| way.end.saturating_sub(way.start) / 1000 + 1)
            .max()
    }

    /// Where the run stands now.
    pub fn present(&self, env: &Environment) -> Recorded {
        let before = env.state_watch.look(Position::of);
        let thinking_time = Duration::from_millis(ms_since(self.rested_us));
        Recorded { before, thinking_time, newest_fire_ms: env.state().newest_fire_ms }
    }

    /// Waits for the action's cue, takes it, and records it.
    pub async fn play(&mut self, env: &Environment, Decision { action, cue }: Decision) -> Result<(), ActError> {
        wait_for(env, &cue).await?;
        let present = self.present(env);
        let elapsed_ms = env.state().elapsed_ms;
        self.step += 1;
        match &cue {
            Cue::Recorded(recorded) => hurry(env, self.step, &action, recorded.newest_fire_ms).await?,
            Cue::Now | Cue::Replies | Cue::Time => actions::step(env, self.step, &action).await?,
        }
        self.rested_us = now_us();
        let is_jump = matches!(action, Action::Node(NodeAction::ClockShift { .. } | NodeAction::Wipe(_)));
        if is_jump || matches!(action, Action::Wait(_)) || env.state().elapsed_ms > elapsed_ms {
            self.covered_us = self.rested_us;
        }
        let cue = match cue {
            Cue::Now | Cue::Replies => {
                Cue::Recorded(Recorded { newest_fire_ms: env.state().newest_fire_ms, ..present })
            }
            Cue::Time | Cue::Recorded(_) => cue,
        };
        if action == Action::Reset {
            self.decisions = Decisions::new(env.state().setup.clone());
        } else {
            self.decisions.made.push(Decision { action, cue });
        }
        Ok(())
    }

    /// Makes the moves in a new run, and waits for `end`. Returns the player of that run.
    pub async fn repeat(&self, env: &Environment, moves: &[Decision], end: &Cue) -> Result<Player, ActError> {
        let mut player = Player::new(self.decisions.from.clone(), self.step);
        for decision in moves {
            player.play(env, decision.clone()).await?;
        }
        wait_for(env, end).await?;
        player.decisions.opening = self.decisions.opening;
        player.rested_us = now_us();
        Ok(player)
    }
}

fn ms_since(at_us: u64) -> u64 {
    now_us().saturating_sub(at_us) / 1000
}

pub async fn wait_for(env: &Environment, cue: &Cue) -> Result<(), ActError> {
    match cue {
        Cue::Recorded(recorded) => return reach(env, recorded).await,
        Cue::Replies | Cue::Time if !env.is_in_lockstep() => {
            env.state_watch.until(REPLY_LIMIT, |run| run.has_all_replies().then_some(())).await;
        }
        Cue::Now | Cue::Replies | Cue::Time => {}
    }
    Ok(())
}

async fn reach(env: &Environment, Recorded { before, thinking_time, .. }: &Recorded) -> Result<(), ActError> {
    let until = Instant::now() + LIMIT + Duration::from_millis(MAX_WAIT_MS).min(*thinking_time);
    let is_there = |run: &RunState| before.is_reached(&Position::of(run)).then_some(());
    while env.state_watch.until(POLL_INTERVAL, is_there).await.is_none() {
        let now = env.state_watch.look(Position::of);
        let behind: Vec<&str> = before.lagging(&now).collect();
        if Instant::now() >= until {
            let lagging = if behind.is_empty() { "the lock or the bank".to_owned() } else { behind.join(", ") };
            return Err(ActError::Inconclusive(format!(
                "when the earlier moves were made again, {lagging} ended up in another state"
            )));
        }
        // In the original run, their jobs had finished by now.
        behind.iter().try_for_each(|name| env.replicas.send_control(name, Control::EndWork))?;
    }
    Ok(())
}

/// Takes an action without waiting for jobs, and in lockstep also without waiting for timeouts and delayed payments.
async fn hurry(env: &Environment, step: u32, action: &Action, fire_ms: i64) -> Result<(), ActError> {
    let mut env = env.clone();
    env.hurry = Some(Hurry { fire_ms });
    let is_in_lockstep = env.is_in_lockstep();
    let past_their_job = match action {
        Action::Advance(Advance { replica, until: Some(Gate::Effect | Gate::Leave | Gate::Done), .. })
            if !is_in_lockstep =>
        {
            &replica[..]
        }
        _ => &[],
    };
    env.links.lift_delays(|to| is_in_lockstep && to == Endpoint::Bank);
    let interval = if past_their_job.is_empty() { LIMIT } else { POLL_INTERVAL };
    let mut taking = Box::pin(actions::step(&env, step, action));
    loop {
        if let Ok(result) = timeout(interval, &mut taking).await {
            env.links.lift_delays(|_| false);
            return result;
        }
        past_their_job.iter().try_for_each(|name| env.replicas.send_control(name, Control::EndWork))?;
    }
}
