//! Opens the environment of a run, and starts the further stores that a set-up needs.

use std::sync::Arc;

use domain::event::{EndReason, RunKind};
use domain::ids::Endpoint;
use domain::setup::{Setup, StrategyName};
use domain::strategy;
use domain::strategy::pg_advisory::SHARED_SESSION;

use super::environment::{Environment, RunSpec};
use super::error::ActionError;
use super::pooler::Pooler;
use super::{coordinators, postgres_pair, redis_nodes, redis_pair};
use crate::arena::Arena;
use crate::arena::budget::Reservation;
use crate::lab::Lab;
use crate::starts::StartPriority;

impl Environment {
    /// Starts everything that the run needs, logs the `began` event, and returns when all replicas are ready.
    pub async fn open(lab: &Lab, mut spec: RunSpec, reservation: Reservation) -> Result<Environment, ActionError> {
        let own_locks = crate::own::all(lab);
        spec.setup.own_locks = own_locks.iter().map(|lock| (lock.name.clone(), lock.profile.clone())).collect();
        super::adapters::check(&spec.setup)?;
        let priority = match RunKind::of(spec.tag.as_deref()) {
            Some(RunKind::Matrix | RunKind::Race) => StartPriority::Background,
            Some(RunKind::Homework) if !spec.live => StartPriority::Grading,
            Some(RunKind::Lesson | RunKind::Homework | RunKind::Search) | None => StartPriority::Interactive,
        };
        let _start_permit = lab.starts.acquire(priority).await;
        let arena = lab.arena_with_nodes(&spec.setup.node, redis_nodes::used_by(&spec.setup));
        let arena = Arc::new(Box::pin(arena).await.map_err(ActionError::arena)?);
        check_observable(&arena, &spec.setup)?;
        let programs = own_locks.iter().map(|lock| (lock.name.clone(), lock.program.clone())).collect();
        let env = Box::pin(Environment::in_arena(arena, spec, reservation, programs)).await;
        env.map_err(|error| error.or_full_disk(lab.data_dir().root()))?.start_or_end().await
    }

    /// Starts the run's remaining stores and its replicas. Ends the run if that fails.
    pub(super) async fn start_or_end(self) -> Result<Environment, ActionError> {
        match Box::pin(self.start_processes(&self.spec.setup)).await {
            Ok(()) => Ok(self),
            Err(error) => {
                // Ending the run frees space, so look at the disk first.
                let error = error.or_full_disk(self.arena.folder());
                self.end(EndReason::LabFailed).await;
                Err(error)
            }
        }
    }

    /// Starts the same run once more, with stores, replicas and a log of its own.
    pub async fn open_again(
        &self,
        lab: &Lab,
        setup: Setup,
        reservation: Reservation,
    ) -> Result<Environment, ActionError> {
        let id = self.state().id.clone();
        Environment::open(lab, RunSpec { id, setup, ..self.spec.clone() }, reservation).await
    }

    async fn start_processes(&self, setup: &Setup) -> Result<(), ActionError> {
        for node in &self.spec.replicated_nodes {
            redis_pair::ensure_started(self, *node).await?;
        }
        start_for(self, setup).await?;
        self.start_replicas(setup).await
    }
}

/// Starts the standbys, etcd, ZooKeeper and the pooler, as far as the set-up needs them.
pub(super) async fn start_for(env: &Environment, setup: &Setup) -> Result<(), ActionError> {
    if let Some(node) = replicated_node(setup) {
        redis_pair::ensure_started(env, node).await?;
    }
    coordinators::start_for(env, setup).await?;
    postgres_pair::start_for(env, setup).await?;
    let is_pooled = setup.strategy_names().any(|name| name.variant.as_deref() == Some(SHARED_SESSION));
    if is_pooled && env.state().pooler.is_none() {
        let pooler = Pooler::start(&env.arena, &env.links).await?;
        env.state().pooler = Some(pooler);
    }
    Ok(())
}

/// Returns the Redis node that needs a standby, or `None` if no strategy in `setup` waits for replication.
fn replicated_node(setup: &Setup) -> Option<u8> {
    let replica_strategies = setup.replica.values().filter_map(|replica| replica.strategy.as_ref());
    let waits_for_replication = |name: &StrategyName| name.variant.as_deref() == Some(strategy::WAITS_FOR_REPLICA);
    replica_strategies.chain([&setup.strategy]).any(waits_for_replication).then_some(1)
}

/// Refuses a Redis-based strategy if the shared Redis nodes send no keyspace notifications. Without them, the observer
/// would miss lock changes and the verdict would be wrong.
pub(super) fn check_observable(arena: &Arena, setup: &Setup) -> Result<(), ActionError> {
    let replica_strategies = setup.replica.values().filter_map(|replica| replica.strategy.as_ref());
    let mut infos = replica_strategies.chain([&setup.strategy]).filter_map(|name| strategy::info(&name.strategy));
    let uses_redis = infos.any(|info| info.uses.iter().any(|endpoint| matches!(endpoint, Endpoint::Redis(_))));
    match arena.why_unobservable() {
        Some(why) if uses_redis => Err(ActionError::BadValue(why.to_owned())),
        _ => Ok(()),
    }
}
