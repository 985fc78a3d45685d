//! Postgres with a standby, for failovers. The standby replicates through the link `postgres/replica`. The standby is
//! created when a run first needs it, as a copy of all data committed so far.

use std::time::Duration;

use domain::event::{Fault, ProcessName, ProcessState};
use domain::ids::Endpoint;
use domain::setup::Setup;
use domain::strategy::SYNC_STANDBY;
use sqlx::{AssertSqlSafe, ConnectOptions};
use tokio::time::{sleep, timeout};

use super::environment::Environment;
use super::error::ActionError;
use super::outsider;
use crate::arena::standby::REPLICATION;
use crate::clock::now_us;

const PRIMARY: Endpoint = Endpoint::Postgres;
const STANDBY: Endpoint = Endpoint::PostgresReplica;

const TIMEOUT: Duration = Duration::from_secs(30);
const POLL_INTERVAL: Duration = Duration::from_millis(10);

const IS_REPLICATING_SQL: &str = "select from pg_stat_replication where state = 'streaming' and sync_state = 'sync'";
const HAS_CAUGHT_UP_SQL: &str = "select from pg_stat_replication where flush_lsn >= pg_current_wal_flush_lsn()";
const PROMOTE_SQL: &str = "select pg_promote()";

/// Starts the standby if a strategy in the set-up uses synchronous replication.
pub(crate) async fn start_for(env: &Environment, setup: &Setup) -> Result<(), ActionError> {
    let is_synchronous = setup.strategy_names().any(|name| name.variant.as_deref() == Some(SYNC_STANDBY.name));
    if is_synchronous { ensure_started(env).await } else { Ok(()) }
}

/// Starts a standby unless one is running, and waits until it replicates from the primary.
pub async fn ensure_started(env: &Environment) -> Result<(), ActionError> {
    let standby = env.arena.standby().map_err(ActionError::arena)?;
    if env.stores.state(STANDBY).is_some_and(|state| state != ProcessState::Gone) {
        return Ok(());
    }
    env.stores.check_runs(PRIMARY)?;
    for setting in REPLICATION {
        execute(env, PRIMARY, &format!("alter system set {setting}")).await?;
    }
    execute(env, PRIMARY, "select pg_reload_conf()").await?;
    let port = env.links.add_replication(STANDBY, env.stores.private(PRIMARY)?.upstream()).map_err(ActionError::lab)?;
    standby.start(port).await.map_err(ActionError::arena)?;
    env.stores.record_start(STANDBY).await;
    wait_for_row(env, IS_REPLICATING_SQL).await
}

/// Waits until the standby has all that was committed so far.
pub(super) async fn wait_for_standby(env: &Environment) -> Result<(), ActionError> {
    wait_for_row(env, HAS_CAUGHT_UP_SQL).await
}

async fn wait_for_row(env: &Environment, query: &str) -> Result<(), ActionError> {
    let poll = async {
        while env.observer.execute(query).await? == 0 {
            sleep(POLL_INTERVAL).await;
        }
        Ok(())
    };
    timeout(TIMEOUT, poll)
        .await
        .map_err(|_| ActionError::Lab(format!("the Postgres standby did not start replicating within {TIMEOUT:?}")))?
}

/// Kills the primary and promotes the standby. Commits that have not reached the standby are lost. The new primary gets
/// a new standby, and faults on the replication connection are cleared.
pub(crate) async fn fail_over(env: &Environment) -> Result<(), ActionError> {
    ensure_started(env).await?;
    let (name, begun_us) = (PRIMARY.to_string(), now_us());
    let failover = Fault::Failover { node: PRIMARY };
    env.begin_fault(failover.clone(), begun_us, None);
    if env.stores.state(PRIMARY) != Some(ProcessState::Gone) {
        env.stores.kill(PRIMARY).await?;
    }
    // Clearing the faults resets the replication connection, which discards any data buffered in its link.
    env.links.clear_faults(&name, STANDBY);
    execute(env, STANDBY, PROMOTE_SQL).await?;
    outsider::note(env, STANDBY, PROMOTE_SQL, "true");
    execute(env, STANDBY, "checkpoint").await?;
    env.stores.kill(STANDBY).await?;

    let standby = env.arena.standby().map_err(ActionError::arena)?;
    let bank_server = standby.replace(env.stores.private(PRIMARY)?).await.map_err(ActionError::lab)?;
    env.bank.move_to(&bank_server);
    env.stores.start(PRIMARY).await?;
    env.end_faults(|active| match active {
        Fault::Kill { process } | Fault::Pause { process } => *process == ProcessName::Store(PRIMARY),
        Fault::Cut { endpoint, .. } | Fault::Delay { endpoint, .. } | Fault::Hold { endpoint, .. } => {
            *endpoint == STANDBY
        }
        active => *active == failover,
    });
    ensure_started(env).await?;
    env.observer.wait_for_notifications().await;
    super::lockstep::read_locks(env).await;
    env.stores.wait_for_sessions(PRIMARY, begun_us).await
}

async fn execute(env: &Environment, store: Endpoint, statement: &str) -> Result<(), ActionError> {
    let options =
        env.stores.private(store)?.superuser().ok_or_else(|| ActionError::Lab(format!("{store} is not a Postgres")))?;
    let done = async { sqlx::query(AssertSqlSafe(statement.to_owned())).execute(&mut options.connect().await?).await };
    match timeout(TIMEOUT, done).await {
        Ok(done) => done.map(drop).map_err(ActionError::lab),
        Err(_) => Err(ActionError::Inconclusive(format!("{store} did not answer {statement:?} within {TIMEOUT:?}"))),
    }
}
