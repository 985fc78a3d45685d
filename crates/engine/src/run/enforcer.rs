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

const INTERVAL: Duration = Duration::from_millis(50);

#[derive(Default)]
pub(super) struct DeadlineEnforcer {
    is_watching: bool,
    /// When each deadline that it has enforced had been set.
    enforced: BTreeMap<DeadlineTarget, u64>,
}

impl DeadlineEnforcer {
    /// From now on, enforces deadlines as real time reaches them.
    pub fn watch(&mut self, env: &Environment) {
        if std::mem::replace(&mut self.is_watching, true) {
            return;
        }
        let upgrade = env.downgrade();
        tokio::spawn(async move {
            while let Some(env) = upgrade() {
                if let Err(error) = env.enforcer.lock().await.enforce(&env).await {
                    tracing::debug!(%error, "a lease or a session could not be ended on time");
                }
                drop(env);
                sleep(INTERVAL).await;
            }
        });
    }

    pub fn ms_to_next(&self, env: &Environment) -> Option<u64> {
        self.open(env).iter().map(|(_, deadline)| deadline.at_us().saturating_sub(now_us()).div_ceil(1000)).min()
    }

    /// Returns whether anything was due.
    pub async fn enforce(&mut self, env: &Environment) -> Result<bool, ActionError> {
        let mut due = self.open(env);
        due.retain(|(_, deadline)| deadline.repeated_us > 0 && deadline.at_us() <= now_us());
        for (what, deadline) in &due {
            self.enforced.insert(what.clone(), deadline.set_us);
            match what {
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

    /// Leaves out the deadlines of a store that is down, which have to wait for its return.
    fn open(&self, env: &Environment) -> Vec<(DeadlineTarget, Deadline)> {
        env.state_watch.read(|run| {
            let open = run.deadlines.iter().filter(|(what, deadline)| {
                self.enforced.get(what) != Some(&deadline.set_us)
                    && what.store().is_none_or(|store| run.store_runs(store))
            });
            open.map(|(what, deadline)| (what.clone(), deadline.clone())).collect()
        })
    }
}
