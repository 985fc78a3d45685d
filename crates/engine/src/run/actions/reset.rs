//! `reset`: ends every fault, starts any stopped store, empties all stores, and restarts every replica. The run keeps
//! its event log.

use domain::event::ProcessState;
use domain::ids::Endpoint;

use crate::protocol::done_marks::DoneMarks;
use crate::protocol::skipped_time::SkippedTime;
use crate::run::aliases::Aliases;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::{coordinators, keys, outsider, postgres_pair, redis_pair};

/// Generates the statements that empty the tables of strategies and sinks. Strategy tables use `delete`, so that
/// triggers report each removed row. `audit` and `ledger` are truncated.
const GENERATE_EMPTY_TABLES_SQL: &str = "\
select case when table_name in ('audit', 'ledger') then 'truncate ' else 'delete from ' end || quote_ident(table_name)
  from information_schema.tables
 where table_schema = 'public' and table_type = 'BASE TABLE' and table_name not in ('schedules', '_sqlx_migrations')
 order by table_name";

const RECREATE_ADAPTER_SCHEMA_SQL: &str = "\
do $$ begin
    drop schema aegis_adapter cascade;
    create schema aegis_adapter;
    grant usage, create on schema aegis_adapter to aegis_adapter;
end $$";

pub(super) async fn run(env: &Environment) -> Result<(), ActionError> {
    for name in env.replicas.names() {
        env.replicas.discard(&name).await?;
    }
    repair_stores(env).await?;
    env.end_faults(|_| true);
    let setup = {
        let mut state = env.state();
        state.latest_fired_slots.clear();
        state.passed_gate_stops.clear();
        state.clock_shifts_ms.clear();
        state.aliases = Aliases::default();
        state.elapsed_ms = 0;
        state.repeated_ms = 0;
        state.pending_ageing_ms.clear();
        state.setup.clone()
    };
    SkippedTime::default().write(env.arena.folder()).map_err(ActionError::lab)?;
    empty_stores(env).await?;
    env.start_replicas(&setup).await?;
    wait_for_standbys(env).await?;
    env.observer.read_now().await
}

/// Restarts killed stores, resumes paused ones, and ends faults on the connections to standbys.
async fn repair_stores(env: &Environment) -> Result<(), ActionError> {
    let states = env.state_watch.read(|state| state.stores.clone());
    for (store, state) in states {
        match state {
            ProcessState::Stopped => env.stores.resume(store).await?,
            ProcessState::Gone => env.stores.start(store).await?,
            ProcessState::Started | ProcessState::Continued => {}
        }
    }
    env.links.clear_faults(&Endpoint::Postgres.to_string(), Endpoint::PostgresReplica);
    for node in 1..=Endpoint::REDIS_NODES {
        let (endpoint, link) = (Endpoint::Redis(node), Endpoint::RedisReplica(node));
        if let Some(upstream) = env.arena.upstream(endpoint) {
            env.links.set_upstream(endpoint, upstream);
        }
        env.links.clear_faults(&endpoint.to_string(), link);
    }
    Ok(())
}

/// Waits until the standbys are empty too. Otherwise a failover could bring back a lock from before the reset.
async fn wait_for_standbys(env: &Environment) -> Result<(), ActionError> {
    for store in env.state_watch.read(|state| state.stores.clone()).into_keys() {
        match store {
            Endpoint::PostgresReplica => postgres_pair::wait_for_standby(env).await?,
            Endpoint::RedisReplica(node) => redis_pair::wait_for_standby(env, node).await?,
            _ => {}
        }
    }
    Ok(())
}

async fn empty_stores(env: &Environment) -> Result<(), ActionError> {
    for statement in env.observer.rows(GENERATE_EMPTY_TABLES_SQL).await? {
        env.observer.execute(&statement).await?;
        outsider::note(env, Endpoint::Postgres, statement, "done");
    }
    env.observer.execute(RECREATE_ADAPTER_SCHEMA_SQL).await?;
    coordinators::delete_all(env).await?;
    DoneMarks::of_arena(env.arena.folder()).clear().map_err(ActionError::lab)?;
    env.bank.clear().await.map_err(ActionError::lab)?;
    for node in env.arena.started_nodes() {
        keys::delete_all(env, Endpoint::Redis(node)).await?;
    }
    Ok(())
}
