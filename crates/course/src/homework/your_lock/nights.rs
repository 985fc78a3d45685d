//! The steps of the nights. A step does nothing if its replica has no move, so the same steps fit right and wrong locks.

use domain::action::{Action, Direction, Fire, Links, Milestone};
use domain::event::{CommandName, RunKind};
use domain::grading::Night;
use domain::ids::Endpoint;
use domain::incident::Incident;
use domain::setup::{Gated, Handler, ReplicaSetup, Setup};
use domain::strategy::your_lock;
use scenario::{Expect, Scenario, Step};

use super::answer::Lock;

/// After this time, somebody must have taken over from a crashed holder.
const TAKEOVER_MS: u64 = 600_000;

/// After this time, a replica must have stopped waiting for the lock.
pub(super) const PATIENCE_MS: u64 = 60_000;

/// A request that is held up must not time out, even on a busy machine.
const STORE_TIMEOUT_MS: u64 = 30_000;

/// The tag of a night's run.
pub fn tag(night: Night) -> String {
    RunKind::Homework.tag(format!("{}/{}", super::EXERCISE.slug, night.number()))
}

pub fn scenario(night: Night, lock: &Lock) -> Scenario {
    let setup = Setup {
        strategy: your_lock::INFO.name.into(),
        lease_ms: lock.lease_ms,
        renew: true,
        retry: matches!(night, Night::Crash | Night::LateRenewal | Night::LongPause),
        work_ms: 20,
        store_timeout_ms: STORE_TIMEOUT_MS,
        ..Setup::by_hand()
    };
    let mut story = Story { setup, actions: Vec::new() };
    match night {
        Night::WakeTogether => story.wake_together(),
        Night::Crash => story.crash(),
        Night::LongJob => story.long_job(),
        Night::LateRenewal => story.late_renewal(),
        Night::LateRelease => story.late_release(),
        Night::BusyLock => story.busy_lock(lock.wait_ms),
        Night::LongPause => {
            let incident = scenario::incident::script(Incident::LongPause, &story.setup);
            story.actions.extend(incident.into_iter().flat_map(|incident| incident.steps).map(|step| step.action));
        }
    }
    Scenario {
        name: format!("your-lock-{}", night.number()),
        title: night.title().to_owned(),
        timed: false,
        setup: story.setup,
        steps: story.actions.into_iter().map(|action| Step { span: 0..0, action }).collect(),
        expect: Expect::default(),
        homework: None,
    }
}

struct Story {
    setup: Setup,
    actions: Vec<Action>,
}

impl Story {
    fn wake_together(&mut self) {
        self.tick(&["A", "B"]);
        self.run(&["A", "B"], Milestone::Effect);
        self.run(&["A", "B"], Milestone::Done);
    }

    fn crash(&mut self) {
        self.tick(&["A", "B"]);
        self.run(&["A", "B"], Milestone::Effect);
        self.actions.push(Action::Kill(vec!["A".to_owned()]));
        self.pass(TAKEOVER_MS, 1);
        self.step("B", 1);
        self.run(&["B"], Milestone::Done);
    }

    fn long_job(&mut self) {
        self.setup.handler = Handler::Stubborn;
        self.begin_long_job();
        self.pass(self.setup.lease_ms / 3, 4);
        self.fire(&["B"], true);
        self.run(&["B"], Milestone::Effect);
        self.run(&["A", "B"], Milestone::Done);
    }

    fn late_renewal(&mut self) {
        self.begin_long_job();
        self.hold_a();
        self.pass(self.setup.lease_ms / 3, 1);
        self.pass(self.setup.lease_ms, 1);
        self.fire(&["B"], true);
        self.run(&["B"], Milestone::Effect);
        // B uses some of its lease, so that it shows if A's script starts that lease again.
        self.pass(self.setup.lease_ms / 6, 1);
        self.let_a_go();
        self.run(&["B", "A"], Milestone::Done);
    }

    fn late_release(&mut self) {
        self.setup.replicas.push("C".to_owned());
        self.tick(&["A"]);
        self.run(&["A"], Milestone::Leave);
        self.run(&["A"], Milestone::Send);
        self.hold_a();
        self.step("A", 1);
        self.pass(self.setup.lease_ms + 1000, 1);
        self.tick(&["B", "C"]);
        self.run(&["B"], Milestone::Effect);
        self.let_a_go();
        self.run(&["C"], Milestone::Effect);
        self.run(&["B", "C"], Milestone::Done);
    }

    /// Each of B's tries stops at a gate. B moves step by step, because it would never be done with a lock that stays busy.
    fn busy_lock(&mut self, wait_ms: u64) {
        const MOVES_OF_A_JOB: usize = 5;
        self.setup.gated = Gated::Yes(vec![CommandName::Acquire]);
        self.setup.replica.entry("B".to_owned()).or_default().acquire_timeout_ms = Some(wait_ms);
        for (tries, apart_ms, rest_ms) in [(1, 10_000, 0), (3, PATIENCE_MS / 3, 240_000)] {
            self.tick(&["A"]);
            self.run(&["A"], Milestone::Effect);
            self.tick(&["B"]);
            self.step("B", 1);
            for _ in 0..tries {
                self.pass(apart_ms, 1);
                self.step("B", 1);
            }
            // A gets to renew well within each lease.
            let pieces = u64::div_ceil(rest_ms, self.setup.lease_ms / 2);
            self.pass(rest_ms / pieces.max(1), pieces as usize);
            self.run(&["A"], Milestone::Done);
            self.step("B", MOVES_OF_A_JOB);
        }
    }

    fn begin_long_job(&mut self) {
        let work_ms = Some(self.setup.lease_ms / 2 * 3);
        self.setup.replica.insert("A".to_owned(), ReplicaSetup { work_ms, ..ReplicaSetup::default() });
        self.tick(&["A"]);
        self.run(&["A"], Milestone::Work);
    }

    fn tick(&mut self, replicas: &[&str]) {
        self.fire(replicas, false);
    }

    fn fire(&mut self, replicas: &[&str], again: bool) {
        let to = Some(replicas.iter().map(|name| (*name).to_owned()).collect());
        self.actions.push(Action::Fire(Fire { schedule: self.setup.schedules[0].name.clone(), to, again }));
    }

    fn run(&mut self, replicas: &[&str], until: Milestone) {
        self.actions
            .extend(replicas.iter().map(|name| Action::Step { replica: (*name).to_owned(), until: Some(until) }));
    }

    fn step(&mut self, replica: &str, times: usize) {
        self.actions.extend(vec![Action::Step { replica: replica.to_owned(), until: None }; times]);
    }

    fn pass(&mut self, ms: u64, times: usize) {
        self.actions.extend(vec![Action::Elapse { ms }; times]);
    }

    fn hold_a(&mut self) {
        self.actions.push(Action::Hold { links: link_of_a(), what: Direction::Request, nth: None });
    }

    fn let_a_go(&mut self) {
        self.actions.push(Action::LetGo { links: link_of_a(), what: Some(Direction::Request) });
    }
}

fn link_of_a() -> Links {
    Links { replica: vec!["A".to_owned()], endpoint: vec![Endpoint::Redis(1)] }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::homework::your_lock::EXERCISE;
    use crate::homework::your_lock::answer::{LEASES_MS, WAITS_MS};

    /// An exported run contains its scenario, which an import reads again.
    #[test]
    fn every_night_is_a_valid_scenario_file() {
        for (lease_ms, wait_ms) in LEASES_MS.into_iter().zip(WAITS_MS) {
            let lock = Lock { lease_ms, wait_ms, ..Lock::read(EXERCISE.model).unwrap() };
            for night in Night::GRADED.into_iter().chain([Night::LongPause]) {
                let text = scenario(night, &lock).to_toml();
                assert!(!Scenario::parse(&text).expect(&text).steps.is_empty());
            }
        }
    }
}
