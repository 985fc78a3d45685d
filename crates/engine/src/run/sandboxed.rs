//! Runs whose replicas send a learner's scripts to a private Redis. The caller watches the scripts, and ends the run.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use domain::action::Action;
use domain::event::Param;
use domain::ids::Endpoint;
use domain::strategy::your_lock::Scripts;
use redis::aio::MultiplexedConnection;
use scenario::Scenario;

use super::environment::{Environment, RunSpec};
use super::error::ActionError;
use super::log::new_run_id;
use super::runner::script_hash;
use super::state::{AttemptState, RunState};
use super::{actions, observer};
use crate::arena::SandboxConfig;
use crate::lab::Lab;
use crate::starts::StartPriority;

/// How long a replica may take to become quiescent after a step.
const QUIESCENCE_TIMEOUT: Duration = Duration::from_secs(20);

pub async fn open(lab: &Lab, scenario: &Scenario, scripts: Scripts, tag: String) -> Result<Environment, ActionError> {
    let spec = RunSpec {
        id: new_run_id(),
        name: scenario.name.clone(),
        title: scenario.title.clone(),
        tag: Some(tag),
        script: script_hash(scenario),
        setup: scenario.setup.clone(),
        replicated_nodes: BTreeSet::new(),
        live: false,
    };
    let _start_permit = lab.starts.acquire(StartPriority::Grading).await;
    let arena =
        lab.sandbox_arena(SandboxConfig { scripts, key: lock_key(scenario) }).await.map_err(ActionError::arena)?;
    Box::pin(Environment::in_arena(Arc::new(arena), spec, lab.new_reservation(), BTreeMap::new()))
        .await?
        .start_or_end()
        .await
}

/// Plays a run's steps one by one, so that the caller can choose each by what has happened.
pub struct SandboxPlayer<'a> {
    env: &'a Environment,
    redis: MultiplexedConnection,
    key: String,
    step_count: u32,
}

impl<'a> SandboxPlayer<'a> {
    pub async fn new(env: &'a Environment, scenario: &Scenario) -> Result<SandboxPlayer<'a>, ActionError> {
        let redis = env.arena.connect_redis(1).await.map_err(ActionError::lab)?;
        Ok(SandboxPlayer { env, redis, key: lock_key(scenario), step_count: 0 })
    }

    /// When this returns, the log has each reply that the step has caused, and the lock's key.
    pub async fn play(&mut self, action: &Action) -> Result<(), ActionError> {
        let env = self.env;
        self.step_count += 1;
        actions::step(env, self.step_count, action).await?;
        for name in env.replicas.names().iter().filter(|name| env.runs(name)) {
            wait_until_quiescent(env, name).await?;
        }
        observer::keys::read(&mut self.redis, 1, &self.key, &env.recorder, &mut BTreeSet::new())
            .await
            .map_err(ActionError::lab)
    }
}

fn lock_key(scenario: &Scenario) -> String {
    format!("{}{}", Param::KEY, scenario.setup.catalog()[0].name)
}

/// Unlike `lockstep`, this leaves a request on a held link, where it can still arrive late.
async fn wait_until_quiescent(env: &Environment, name: &str) -> Result<(), ActionError> {
    env.replicas.flush(name).await;
    let is_link_held = !env.reaches(name, &[Endpoint::Redis(1)]);
    let is_quiescent = |run: &RunState| {
        let replica = run.replicas.get(name)?;
        let is_waiting =
            |attempt: &AttemptState| !attempt.gate_stops.is_empty() || attempt.long_wait_until_ms.is_some();
        let is_idle = replica.pending_slots.is_empty() && replica.attempts.values().all(is_waiting);
        let is_at_rest = if replica.commands.is_empty() { is_idle } else { is_link_held };
        is_at_rest.then_some(())
    };
    let reached = env.state_watch.until(QUIESCENCE_TIMEOUT, is_quiescent).await;
    reached
        .ok_or_else(|| ActionError::Inconclusive(format!("{name} was still busy {QUIESCENCE_TIMEOUT:?} after a step")))
}
