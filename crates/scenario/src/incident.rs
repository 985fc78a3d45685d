//! The script of each [`Incident`], for any lock. The fault strikes A, and B competes with it. In a fleet, all
//! the others take the part of B, move by move, so all of them ask before any of them pays.
//!
//! A script has only moves that a learner can make in the lab, and never waits for the clock. It needs no branches,
//! because a `step` does nothing if the replica has no move left.

use domain::action::{Action, Fire, LinkSet, Milestone, NodeAction, PostgresAction};
use domain::ids::Endpoint;
use domain::incident::Incident;
use domain::setup::{Gated, Handler, Setup, restart_delay_ms};
use domain::strategy::{LockAt, SYNC_STANDBY, StrategyInfo};

use self::Actor::{A, All, B};
use crate::Scenario;

/// Who makes a move.
#[derive(Clone, Copy)]
enum Actor {
    A,
    /// Every replica but A.
    B,
    All,
}

/// The minimum lease of an own lock when its store restarts. A restart takes real time, which a short lease would not
/// outlast.
const OWN_LOCK_LEASE_FOR_RESTART_MS: u64 = 60_000;

/// The scenario of one tick with this incident. `None` if the incident cannot happen to the lock.
pub fn script(incident: Incident, base_setup: &Setup) -> Option<Scenario> {
    script_among(incident, &Setup { replicas: Vec::new(), ..base_setup.clone() }, 2)
}

/// Like [`script`], with so many replicas, but at least two. They keep their names, and the first one plays A.
pub fn script_among(incident: Incident, base_setup: &Setup, replicas: usize) -> Option<Scenario> {
    let info = base_setup.info(&base_setup.strategy).filter(|_| base_setup.allows(incident))?;
    let setup = setup_for(incident, base_setup, replicas.max(2));
    let schedule = setup.catalog().into_iter().next()?.name;
    let mut script = IncidentScript { setup, info, schedule, actions: Vec::new() };
    match incident {
        Incident::WakeTogether => script.wake_together(),
        Incident::LateTimer => script.late_timer(),
        Incident::LongJob => script.long_job(),
        Incident::CrashBeforePaying => script.crash(Milestone::Effect),
        Incident::CrashAfterPaying => script.crash(Milestone::Leave),
        Incident::LongPause => script.long_pause(),
        Incident::LostReply => script.lost_reply(),
        Incident::NetworkPartition => script.partition(),
        Incident::StoreRestarts => script.restart(*info.uses.first()?),
        Incident::StoreFailsOver => script.fail_over(),
    }
    let title = incident.title_among(&script.setup.replicas).to_owned();
    Some(Scenario::new(incident.name().to_owned(), title, script.setup, script.actions))
}

/// `base_setup`, with what the incident takes for granted: equal replicas that do not wait for a busy lock, and
/// a job that fits into its lease, unless the story needs a long one.
fn setup_for(incident: Incident, base_setup: &Setup, replicas: usize) -> Setup {
    let by_hand = Setup::by_hand();
    let mut setup = Setup {
        replicas: base_setup.replicas_resized(replicas),
        replica: Default::default(),
        gated: Gated::Yes(Vec::new()),
        cron: false,
        retry: base_setup.retry || base_setup.retries_by_itself(),
        acquire_timeout_ms: 0,
        work_ms: base_setup.work_ms.min(by_hand.work_ms),
        store_timeout_ms: base_setup.store_timeout_ms.max(by_hand.store_timeout_ms),
        node_timeout_ms: base_setup.node_timeout_ms.max(by_hand.node_timeout_ms),
        ..base_setup.clone()
    };
    setup.schedules.iter_mut().for_each(|schedule| schedule.work_ms = None);
    if incident == Incident::NetworkPartition {
        setup.renew = setup.info(&setup.strategy).is_some_and(|info| info.has_lease);
    }
    if matches!(incident, Incident::LongJob | Incident::NetworkPartition) {
        setup.handler = Handler::Stubborn;
        setup.work_ms = setup.lease_ms.next_multiple_of(1000) / 2 * 3;
    }
    if incident == Incident::StoreRestarts && setup.strategy.own().is_some() {
        setup.lease_ms = setup.lease_ms.max(OWN_LOCK_LEASE_FOR_RESTART_MS);
    }
    setup
}

struct IncidentScript {
    setup: Setup,
    info: StrategyInfo,
    schedule: String,
    actions: Vec<Action>,
}

impl IncidentScript {
    fn wake_together(&mut self) {
        if self.has_fleet() {
            self.fire_tick(All);
            self.step_until(All, Milestone::Done);
        } else {
            self.b_asks_before_a_pays();
            self.step_until(A, Milestone::Done);
        }
        self.retry(B, Milestone::Done);
    }

    fn late_timer(&mut self) {
        self.fire_tick(A);
        self.step_until(A, Milestone::Done);
        self.fire_tick(B);
        self.step_until(B, Milestone::Done);
    }

    fn long_job(&mut self) {
        self.fire_tick(All);
        self.step_until(A, Milestone::Work);
        self.step_until(B, Milestone::Work);
        self.actions.push(Action::PassLease);
        self.retry(B, Milestone::Work);
        self.step_until(A, Milestone::Done);
        self.step_until(B, Milestone::Done);
    }

    fn crash(&mut self, milestone: Milestone) {
        self.b_asks_before_a_pays();
        self.step_until(A, milestone);
        self.actions.push(Action::Kill(self.names(A)));
        if self.info.has_lease || self.setup.strategy.own().is_some() {
            self.actions.push(Action::PassLease);
        }
        self.retry(B, Milestone::Done);
    }

    fn long_pause(&mut self) {
        self.b_asks_before_a_pays();
        self.actions.extend([Action::Pause(self.names(A)), Action::PassLease]);
        self.retry(B, Milestone::Done);
        self.actions.push(Action::Resume(self.names(A)));
        self.step_until(A, Milestone::Done);
    }

    fn lost_reply(&mut self) {
        self.fire_tick(All);
        self.step_until(A, Milestone::Send);
        self.actions.push(Action::LoseReply(self.links_of_a()));
        self.step(A);
        self.step_until(B, Milestone::Done);
        self.step_until(A, Milestone::Done);
        // Most locks give back what they may have got. These may leave it in the store until it expires.
        let is_left_behind = matches!(self.info.lock_at, LockAt::Queue | LockAt::LeaseObject);
        if is_left_behind || self.setup.strategy.variant.is_some() {
            self.actions.push(Action::PassLease);
        }
        self.retry(B, Milestone::Done);
        self.retry(A, Milestone::Done);
    }

    /// A is cut off from the store during a long job, so its renewals fail. It works on, and the network is back only
    /// after the job.
    fn partition(&mut self) {
        self.fire_tick(All);
        self.step_until(A, Milestone::Work);
        self.step_until(B, Milestone::Done);
        self.actions.extend([Action::Cut(self.links_of_a()), Action::PassLease]);
        self.retry(B, Milestone::Work);
        self.step_until(A, Milestone::Leave);
        self.step_until(B, Milestone::Done);
        self.actions.push(Action::Heal { links: self.links_of_a(), drop: false });
        self.step_until(A, Milestone::Done);
    }

    fn restart(&mut self, store: Endpoint) {
        self.fire_tick(A);
        self.step_until(A, Milestone::Effect);
        if store == Endpoint::Postgres {
            self.actions.push(Action::Postgres(PostgresAction::Restart));
        } else {
            self.actions.push(Action::Node(NodeAction::Kill(store)));
            // A node that waits out the lease comes back only after this tick.
            if restart_delay_ms(&self.setup) == 0 {
                self.actions.push(Action::Node(NodeAction::Start(store)));
            }
        }
        self.b_asks_late();
    }

    fn fail_over(&mut self) {
        let (store, standby) = match self.info.uses {
            [Endpoint::Redis(node), ..] => (Endpoint::Redis(*node), Endpoint::RedisReplica(*node)),
            _ => (Endpoint::Postgres, Endpoint::PostgresReplica),
        };
        self.actions.push(Action::Cut(LinkSet { replica: Vec::new(), endpoint: vec![standby] }));
        self.fire_tick(A);
        if self.setup.strategy.variant.as_deref() == Some(SYNC_STANDBY.name) {
            // Without its standby, Postgres confirms nothing, not even the release of a failed try.
            self.step(A);
        } else {
            self.step_until(A, Milestone::Effect);
        }
        self.actions.push(Action::Failover(store));
        self.b_asks_late();
    }

    /// B gets the tick only now. If it gets the lock too, A pays first.
    fn b_asks_late(&mut self) {
        self.fire_tick(B);
        self.step_until(B, Milestone::Effect);
        self.step_until(A, Milestone::Done);
        self.step_until(B, Milestone::Done);
    }

    /// Both get the tick. A is about to pay when B asks for the lock. A fleet asks right after A.
    fn b_asks_before_a_pays(&mut self) {
        self.fire_tick(All);
        self.step_until(if self.has_fleet() { All } else { A }, Milestone::Effect);
        self.step_until(B, Milestone::Done);
    }

    fn links_of_a(&self) -> LinkSet {
        LinkSet { replica: self.names(A), endpoint: self.info.uses.to_vec() }
    }

    fn has_fleet(&self) -> bool {
        self.setup.replicas.len() > 2
    }

    fn names(&self, actor: Actor) -> Vec<String> {
        let all = &self.setup.replicas;
        match actor {
            A => all[..1].to_vec(),
            B => all[1..].to_vec(),
            All => all.clone(),
        }
    }

    fn fire_tick(&mut self, actor: Actor) {
        let to = Some(self.names(actor));
        let again = self.actions.iter().any(|action| matches!(action, Action::Fire(_)));
        self.actions.push(Action::Fire(Fire { schedule: self.schedule.clone(), to, again }));
    }

    fn retry(&mut self, actor: Actor, until: Milestone) {
        if self.setup.retry && self.info.lock_at != LockAt::Nowhere {
            self.step(actor);
            self.step_until(actor, until);
        }
    }

    fn step(&mut self, actor: Actor) {
        self.actions.push(Action::step(&self.names(actor), None));
    }

    fn step_until(&mut self, actor: Actor, until: Milestone) {
        self.actions.push(Action::step(&self.names(actor), Some(until)));
    }
}

#[cfg(test)]
mod tests {
    use domain::capability::{MissingCapabilities, MissingCapability};

    use super::*;

    #[test]
    fn every_script_is_a_valid_file_and_only_store_faults_are_left_out() {
        let mut left_out = Vec::new();
        for info in domain::strategy::ALL {
            for incident in Incident::ALL {
                let Some(scenario) = script(incident, &Setup { strategy: info.name.into(), ..Setup::by_hand() }) else {
                    left_out.push(format!("{} {}", info.name, incident.name()));
                    continue;
                };
                let text = scenario.to_toml();
                assert_eq!(Scenario::parse(&text).expect(&text).setup, scenario.setup);
                let shared = MissingCapabilities(vec![MissingCapability::OwnStores]);
                let of_script = shared.needed_by_run(&scenario.setup, scenario.steps.iter().map(|step| &step.action));
                assert_eq!(shared.needed_by_incident(&scenario.setup, incident), of_script, "{text}");
            }
        }
        left_out.sort();
        let expected = [
            "etcd-lease store-fails-over",
            "k8s-lease store-fails-over",
            "none lost-reply",
            "none network-partition",
            "none store-fails-over",
            "none store-restarts",
            "zookeeper store-fails-over",
        ];
        assert_eq!(left_out, expected);
    }

    #[test]
    fn replicas_keep_their_names() {
        let setup = Setup { replicas: vec!["us-1".into(), "eu-1".into(), "A".into()], ..Setup::by_hand() };
        for (count, names) in [(2, "us-1 eu-1"), (3, "us-1 eu-1 A"), (4, "us-1 eu-1 A B")] {
            let scenario = script_among(Incident::LongPause, &setup, count).unwrap();
            assert_eq!(scenario.setup.replicas.join(" "), names);
            assert!(scenario.steps.iter().any(|step| step.action == Action::Pause(vec!["us-1".into()])));
        }
        assert_eq!(script_among(Incident::LateTimer, &setup, 2).unwrap().title, "One timer is late");
        assert_eq!(script(Incident::LongPause, &setup).unwrap().setup.replicas, ["A", "B"]);
    }

    #[test]
    fn restart_does_not_wait_for_a_node_that_stays_away_for_a_lease() {
        let starts_the_node = |strategy: &str| {
            let setup = Setup { strategy: strategy.into(), ..Setup::by_hand() };
            let steps = script(Incident::StoreRestarts, &setup).unwrap().steps;
            steps.iter().any(|step| matches!(step.action, Action::Node(NodeAction::Start(_))))
        };
        assert!(starts_the_node("redlock"));
        assert!(!starts_the_node("redlock/delayed-restart"));
    }
}
