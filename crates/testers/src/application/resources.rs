//! Looks at the replicas of the healthy run from outside. It finds out what a run needs, which decides how many others
//! go on at once, and whether the replicas use something that the lab does not control.

use std::convert::Infallible;
use std::time::Duration;

use domain::application::AppProblem;
use engine::run::environment::Environment;
use scheduler_rules::check;
use scheduler_rules::concurrency::{CORE, Concurrency, MachineResources, ResourceNeeds};
use scheduler_rules::history::History;
use scheduler_rules::owner::ProcessIds;
use tokio::time::sleep;

use super::Application;
use super::bank::AppBank;
use super::other_store::OtherStore;
use super::probe::{self, ProcessTree};
use super::queue::{AppRunQueue, cores};
use super::replicas::AppReplicas;
use super::startup::monotonic_ms;
use super::watch::LogWatcher;

/// This is no divisor of a period, so that the samples do not always miss the same moment.
const SAMPLE_INTERVAL: Duration = Duration::from_millis(430);
/// A connection to one of these ports is unlikely to carry a lock.
const WEB_PORTS: [u16; 2] = [80, 443];

pub(super) struct ResourceMonitor<'a> {
    pub env: &'a Environment,
    pub application: &'a Application,
    pub bank: &'a AppBank,
    pub replicas: &'a AppReplicas,
    pub queue: &'a AppRunQueue,
    pub watch: &'a LogWatcher,
    pub observations: ResourceObservations,
}

#[derive(Default)]
pub(super) struct ResourceObservations {
    /// When all replicas were up, and the CPU time that they had used by then.
    up: Option<(i64, Option<i64>)>,
    /// Whether a replica was connected to a store at the newest look. A session can hold a lock without any traffic.
    has_session: bool,
    shares_state: bool,
    pub pids: ProcessIds,
}

impl ResourceMonitor<'_> {
    pub(super) async fn follow(&mut self) -> Infallible {
        loop {
            sleep(SAMPLE_INTERVAL).await;
            self.check_connections().await;
            self.note_pids().await;
            let starts = self.replicas.startup().inspect(|starts| starts.clone());
            if self.observations.up.is_none()
                && starts.count() == self.application.replicas
                && starts.measured().is_some()
            {
                self.observations.up = Some((monotonic_ms(), probe::inspect(self.pids(), ProcessTree::cpu_ms).await));
            }
            // One tick is too little to tell. So the other runs wait for as long as the suspicion lasts. They also wait
            // if the job names items, because they must know which of them to expect.
            if let Some((up_ms, _)) = self.observations.up
                && starts.judging_began_ms.is_some()
                && self.queue.concurrency().is_none()
                && !self.replicas_agree_without_store(up_ms)
                && !self.watch.inspect(History::names_items)
                && let Some(concurrency) = self.concurrency().await
            {
                self.queue.open(concurrency);
            }
        }
    }

    /// Call this when the script has ended, while the replicas still run. Returns how the other runs may go on.
    pub(super) async fn finish(&mut self) -> Option<Concurrency> {
        let judging_began_ms = self.replicas.startup().inspect(|starts| starts.judging_began_ms)?;
        if self.replicas_agree_without_store(judging_began_ms) {
            self.observations.shares_state = true;
            let has_seen_enough = monotonic_ms() - judging_began_ms > self.application.profile.period_ms() * 3 / 2;
            if has_seen_enough {
                let text = check::shares_something(&self.application.profile);
                self.bank.state.lock().log_app_problem(AppProblem::SharesSomething, text);
            }
        }
        self.concurrency().await
    }

    async fn note_pids(&mut self) {
        for name in self.application.replica_names() {
            let roots = self.replicas.pids(&name);
            let descendants = probe::inspect(roots.clone(), ProcessTree::pids).await;
            self.observations.pids.entry(name).or_default().extend(roots.into_iter().chain(descendants));
        }
    }

    async fn check_connections(&mut self) {
        let mut has_session = false;
        for name in self.application.replica_names() {
            let links = self.env.links.add_adapter_ports(&name).unwrap_or_default();
            let job_url = self.bank.url(&name).parse::<hyper::Uri>().unwrap_or_default();
            for peer in probe::inspect(self.replicas.pids(&name), ProcessTree::peers).await {
                let is_local_port = |port: u16| peer.ip().is_loopback() && peer.port() == port;
                if links.values().copied().any(is_local_port) {
                    has_session = true;
                } else if !job_url.port_u16().is_some_and(is_local_port) {
                    self.observations.shares_state |= !WEB_PORTS.contains(&peer.port());
                    self.bank
                        .state
                        .lock()
                        .log_app_problem(AppProblem::OutsideConnection, check::outside_connection(&name, peer));
                }
            }
        }
        self.observations.has_session = has_session;
    }

    /// Whether each tick has had one replica, although none of them has had to do with a store since `since_ms`.
    fn replicas_agree_without_store(&self, since_ms: i64) -> bool {
        let has_traffic = self.replicas.startup().inspect(|starts| starts.traffic_ms >= Some(since_ms));
        if self.application.replicas < 2 || has_traffic || self.observations.has_session {
            return false;
        }
        self.watch.inspect(check::replicas_agree)
    }

    async fn concurrency(&self) -> Option<Concurrency> {
        let start = self.replicas.startup().inspect(|starts| starts.measured())?;
        let replicas = self.application.replicas;
        let cpu_ms =
            self.observations.up.and_then(|(_, cpu_ms)| cpu_ms).map_or(start.took_ms, |all| all / replicas as i64);
        let mut pids = self.pids();
        pids.extend(self.replicas.other_store().and_then(OtherStore::pid));
        let bytes = probe::inspect(pids, ProcessTree::bytes).await;
        let work_share = self.work_share().await.unwrap_or(0);
        let needs =
            ResourceNeeds { start, replicas, cpu_ms, work_share, bytes, shares_state: self.observations.shares_state };
        let machine = MachineResources { cores: cores(), free_bytes: probe::free_bytes() };
        tracing::debug!(?needs, ?machine, "the application's start is measured");
        Some(Concurrency::new(needs, machine, self.application.jobs))
    }

    /// The share of the CPU that a job with items has used since its replicas were up.
    async fn work_share(&self) -> Option<u32> {
        let (up_ms, cpu_at_start_ms) = self.observations.up.filter(|_| self.watch.inspect(History::names_items))?;

        let cpu_ms = probe::inspect(self.pids(), ProcessTree::cpu_ms).await? - cpu_at_start_ms?;
        u32::try_from(cpu_ms * i64::from(CORE) / (monotonic_ms() - up_ms).max(1)).ok()
    }

    fn pids(&self) -> Vec<u32> {
        self.application.replica_names().iter().flat_map(|name| self.replicas.pids(name)).collect()
    }
}
