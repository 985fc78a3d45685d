//! `elapse`: skips time. All expiry times in the stores move earlier, and the lease clocks of all replicas move ahead
//! by the same amount. A learner who steps through a run can thus make a long lease expire without waiting.

use std::path::Path;

use domain::action::Action;
use domain::event::ProcessState;
use domain::ids::Endpoint;

use crate::protocol::control::ControlMessage;
use crate::protocol::skipped_time::SkippedTime;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::{coordinators, keys, lockstep, outsider};

/// Generates one `update` per strategy table that moves its timestamps back by `$1` milliseconds. Key columns,
/// `fire_at`, the catalog, `audit` and `ledger` are left unchanged.
///
/// This reads Postgres's own catalog, because a new session takes long to plan a query on `information_schema`.
pub(super) const GENERATE_SHIFT_SQL: &str = "\
select format('update %I set %s', t.relname,
              string_agg(format('%1$I = %1$I - interval ''1 millisecond'' * $1', c.attname), ', ' order by c.attnum))
  from pg_class t join pg_attribute c on c.attrelid = t.oid
 where t.relnamespace = 'public'::regnamespace and t.relkind in ('r', 'p') and c.atttypid = 'timestamptz'::regtype
   and t.relname not in ('schedules', 'audit', 'ledger', '_sqlx_migrations')
   and c.attname <> 'fire_at'
   and not exists (
       select from pg_constraint k
        where k.conrelid = t.oid and k.contype in ('p', 'u', 'f') and c.attnum = any(k.conkey))
 group by t.relname order by t.relname";

pub(super) async fn run(env: &Environment, ms: u64) -> Result<(), ActionError> {
    env.check(&Action::Elapse { ms })?;
    let shift_ms = i64::try_from(ms).map_err(ActionError::lab)?;
    let clocks = StoppedClocks::stop(env, ms)?;
    shift_rows(env, shift_ms).await?;
    for node in env.arena.started_nodes().into_iter().map(Endpoint::Redis).filter(|node| !is_dead_node(env, *node)) {
        keys::shift_expiries(env, node, shift_ms).await?;
    }
    coordinators::elapse(env, ms).await?;
    restart_clocks(env, clocks).await
}

/// Skips the time of a sleep wherever that is left to do. Postgres and Redis follow the wall clock, and have done it.
pub(super) async fn after_sleep(env: &Environment, skipped_ms: u64) -> Result<(), ActionError> {
    let clocks = StoppedClocks::stop(env, skipped_ms)?;
    if env.can_skip_time() {
        coordinators::elapse(env, skipped_ms).await?;
    }

    // Even if the lease clocks have counted the sleep, the timers that wait for them may not have.
    for name in env.replicas.names().iter().filter(|name| skipped_ms == 0 && !env.is_gone(name)) {
        env.replicas.send_control(name, ControlMessage::Elapsed)?;
    }
    restart_clocks(env, clocks).await
}

async fn restart_clocks(env: &Environment, mut clocks: StoppedClocks<'_>) -> Result<(), ActionError> {
    if !env.is_in_lockstep() {
        clocks.restart(|_| true)?;
    }
    for name in env.replicas.names().into_iter().filter(|name| !env.is_gone(name)) {
        if env.is_in_lockstep() {
            // Timers are due on several replicas now. They take turns, so that chance does not decide who is first.
            clocks.restart(|other| *other == name)?;
            env.sync_clocks(&name).await?;
            lockstep::wait_for_answers(env, &[name]).await;
        } else {
            env.sync_clocks(&name).await?;
        }
    }
    // The time has passed, even if a dead node cannot be read.
    _ = env.observer.read_now().await;
    Ok(())
}

/// Keeps replicas from reading their lease clocks while the stores are moved to a new time. A restarted clock shows the
/// new time. Dropping this value restarts all clocks.
pub(super) struct StoppedClocks<'a> {
    arena_folder: &'a Path,
    time: SkippedTime,
}

impl<'a> StoppedClocks<'a> {
    pub fn stop(env: &'a Environment, skipped_ms: u64) -> Result<StoppedClocks<'a>, ActionError> {
        let total_ms = env.state().elapsed_ms + skipped_ms;
        let repeated_ms = env.state().repeated_ms;
        let time = SkippedTime { total_ms, repeated_ms, waiting: env.replicas.names() };
        time.write(env.arena.folder()).map_err(ActionError::lab)?;
        env.state().elapsed_ms = total_ms;
        Ok(StoppedClocks { arena_folder: env.arena.folder(), time })
    }

    pub fn restart(&mut self, should_restart: impl Fn(&String) -> bool) -> Result<(), ActionError> {
        self.time.waiting.retain(|name| !should_restart(name));
        self.time.write(self.arena_folder).map_err(ActionError::lab)
    }
}

impl Drop for StoppedClocks<'_> {
    fn drop(&mut self) {
        if let Err(error) = self.restart(|_| true) {
            tracing::error!(%error, "the replicas' lease clocks could not be restarted");
        }
    }
}

/// A killed Redis node has lost its keys, so it has no expiries to move.
fn is_dead_node(env: &Environment, store: Endpoint) -> bool {
    matches!(store, Endpoint::Redis(_)) && env.stores.state(store) == Some(ProcessState::Gone)
}

async fn shift_rows(env: &Environment, shift_ms: i64) -> Result<(), ActionError> {
    let statements: Vec<String> = env.observer.rows(GENERATE_SHIFT_SQL).await?;
    for statement in statements {
        let statement = statement.replace("$1", &shift_ms.to_string());
        let affected = env.observer.execute(&statement).await?;
        outsider::note(env, Endpoint::Postgres, statement, format!("{affected} rows"));
    }
    Ok(())
}
