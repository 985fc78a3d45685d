//! Ends the jobs, leases and sessions whose time a replay has used up, although their own clocks disagree (see
//! [`Deadlines`](super::state::Deadlines)). This goes on after the replay, for those of which it has used a part.

use std::collections::BTreeMap;
use std::time::Duration;

use tokio::time::sleep;

use super::environment::Environment;
use super::error::ActionError;
use super::state::{Deadline, DeadlineTarget};
use super::{backends, coordinators};
use crate::clock::now_us;
use crate::protocol::control::ControlMessage;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// A replay skips time, but a running job, an etcd lease, or a session in ZooKeeper or Postgres still follows the real
/// clock. The enforcer ends each of them at the moment when it would have ended in the original run.
#[derive(Default)]
pub(super) struct DeadlineEnforcer {
    is_watching: bool,
    /// The `set_us` of the last enforced deadline of each target, so that no deadline is enforced twice.
    enforced_set_us: BTreeMap<DeadlineTarget, u64>,
}

impl DeadlineEnforcer {
    /// From now on, enforces deadlines as real time reaches them.
    pub fn watch(&mut self, env: &Environment) {
        if std::mem::replace(&mut self.is_watching, true) {
            return;
        }
        let find_environment = env.downgrade();
        tokio::spawn(async move {
            while let Some(env) = find_environment() {
                if let Err(error) = env.enforcer.lock().await.enforce(&env).await {
                    tracing::debug!(%error, "a lease or a session could not be ended on time");
                }
                drop(env);
                sleep(POLL_INTERVAL).await;
            }
        });
    }

    pub fn ms_to_next(&self, env: &Environment) -> Option<u64> {
        let pending = self.pending_deadlines(env);
        pending.iter().map(|(_, deadline)| deadline.at_us().saturating_sub(now_us()).div_ceil(1000)).min()
    }

    /// Returns whether anything was due.
    pub async fn enforce(&mut self, env: &Environment) -> Result<bool, ActionError> {
        let mut due = self.pending_deadlines(env);
        due.retain(|(_, deadline)| deadline.repeated_us > 0 && deadline.at_us() <= now_us());
        for (target, deadline) in &due {
            self.enforced_set_us.insert(target.clone(), deadline.set_us);
            match target {
                DeadlineTarget::Job(attempt) => env
                    .replicas
                    .send_control(&attempt.replica, ControlMessage::EndWorkOf { attempt: attempt.clone() })?,
                DeadlineTarget::EtcdLease(lease) => coordinators::end_etcd_lease(env, lease).await?,
                DeadlineTarget::ZooKeeperSession(attempt) => coordinators::end_zookeeper_session(env, attempt).await?,
                DeadlineTarget::PostgresSession(name) => _ = backends::terminate_idle(env, name).await?,
            }
            env.observer.request_read();
        }
        Ok(!due.is_empty())
    }

    /// Returns the deadlines that are not enforced yet. Omits those of a store that is down, which must wait for its
    /// return.
    fn pending_deadlines(&self, env: &Environment) -> Vec<(DeadlineTarget, Deadline)> {
        env.state_watch.read(|run| {
            let pending = run.deadlines.iter().filter(|(target, deadline)| {
                self.enforced_set_us.get(target) != Some(&deadline.set_us)
                    && target.store().is_none_or(|store| run.store_runs(store))
            });
            pending.map(|(target, deadline)| (target.clone(), deadline.clone())).collect()
        })
    }
}
