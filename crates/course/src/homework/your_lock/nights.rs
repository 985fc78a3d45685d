//! The steps of the nights. All replicas have the learner's settings, and the same steps fit right and wrong locks.
//!
//! Each try of a waiting replica stops at a gate, so the steps decide when it asks. They never skip past the end of a
//! wait without such a try, because the replica could then get a lock that it would have given up on.
//!
//! A night is one scripted run in which real replicas use the learner's lock and meet one kind of trouble, such as a
//! crash. A gate is a point at which a replica waits until a step lets it go on.

use domain::action::{Action, Direction, Fire, LinkSet, Milestone};
use domain::event::{CommandName, Event, Kind, RunKind};
use domain::grading::Night;
use domain::guard::Guard;
use domain::ids::Endpoint;
use domain::setup::{Gated, ReplicaSetup, Setup};
use domain::strategy::your_lock;
use scenario::Scenario;

use super::answer::LockAnswer;

/// This long after a crash, somebody must have taken over.
pub(super) const TAKEOVER_MS: u64 = 600_000;

/// After this time, a replica must have stopped waiting for the lock.
pub(super) const MAX_WAIT_MS: u64 = 60_000;

/// A request that is held up must not time out, even on a busy machine.
const STORE_TIMEOUT_MS: u64 = 30_000;

/// Shorter than any wait, and than the time between two renewals.
const SHORT_GAP_MS: u64 = 10_000;

/// How far a skip goes beyond the end of a lease.
const SLACK_MS: u64 = 1000;

/// The tag of a night's run.
pub fn tag(night: Night) -> String {
    RunKind::Homework.tag(format!("{}/{}", super::EXERCISE.slug, night.id()))
}

/// What must be true for a step to be played.
#[derive(Clone, Copy, Debug)]
pub enum StepCondition {
    Always,
    /// The replica has a tick, and has neither got the lock nor given up.
    Asking(&'static str),
    /// The replica has got the lock, and has not finished.
    Holding(&'static str),
    /// Nobody has paid, and B is free to.
    Unpaid,
}

impl StepCondition {
    pub fn holds<'a>(self, mut log: impl DoubleEndedIterator<Item = &'a Event> + Clone) -> bool {
        let latest_progress = |name: &str| {
            let replica_events = log.clone().filter(|event| event.replica() == Some(name));
            replica_events
                .map(|event| &event.kind)
                .rfind(|kind| matches!(kind, Kind::SlotDue { .. } | Kind::Granted { .. } | Kind::Finished { .. }))
        };
        match self {
            StepCondition::Always => true,
            StepCondition::Asking(name) => matches!(latest_progress(name), Some(Kind::SlotDue { .. })),
            StepCondition::Holding(name) => matches!(latest_progress(name), Some(Kind::Granted { .. })),
            StepCondition::Unpaid => {
                matches!(latest_progress("B"), None | Some(Kind::Finished { .. }))
                    && !log.any(|event| matches!(event.kind, Kind::EffectSent { .. }))
            }
        }
    }
}

pub struct NightScript {
    night: Night,
    setup: Setup,
    pub steps: Vec<(StepCondition, Action)>,
}

impl NightScript {
    pub fn of(night: Night, lock: &LockAnswer) -> NightScript {
        let setup = Setup {
            strategy: your_lock::INFO.name.into(),
            lease_ms: lock.lease_ms,
            acquire_timeout_ms: lock.wait_ms,
            done_mark: lock.done_mark,
            renew: true,
            retry: false,
            work_ms: 20,
            store_timeout_ms: STORE_TIMEOUT_MS,
            gated: Gated::Yes(vec![CommandName::Acquire]),
            ..Setup::by_hand()
        };
        let mut night_script = NightScript { night, setup, steps: Vec::new() };
        match night {
            Night::WakeTogether => night_script.wake_together(),
            Night::Crash => night_script.crash(),
            Night::LongJob => night_script.long_job(),
            Night::LateRenewal => night_script.late_renewal(),
            Night::LateRelease => night_script.late_release(),
            Night::BusyLock => night_script.busy_lock(),
            Night::LongPause => night_script.long_pause(),
            Night::LostReply => night_script.lost_reply(),
            Night::LostReplyWithKey => {
                night_script.setup.guard = vec![Guard::UniqueSlot];
                night_script.lost_reply();
            }
        }
        night_script
    }

    /// The set-up, with all steps that may be played.
    pub fn scenario(&self) -> Scenario {
        let title = format!("Night {}: {}", self.night.number(), self.night.title());
        let actions = self.steps.iter().map(|(_, action)| action.clone());
        Scenario::new(format!("your-lock-{}", self.night.id()), title, self.setup.clone(), actions)
    }

    fn wake_together(&mut self) {
        self.fire_tick(&["A", "B"]);
        self.try_acquire("A", Milestone::Effect);
        self.try_acquire("B", Milestone::Effect);
        self.run_holder("A", Milestone::Done);
        self.try_acquire_until_timeout("B", 0, Milestone::Done);
    }

    /// B begins to wait shortly before the crash. So it also asks after the crash, and even the shortest lease outlasts
    /// the minute that B may wait.
    fn crash(&mut self) {
        const WAIT_BEFORE_CRASH_MS: u64 = 20_000;
        let lease_ms = self.setup.lease_ms;
        self.begin_job(lease_ms);
        self.skip_time(lease_ms / 3 - WAIT_BEFORE_CRASH_MS);
        self.fire_same_tick_on_b(StepCondition::Always);
        self.try_acquire("B", Milestone::Done);
        self.skip_time(WAIT_BEFORE_CRASH_MS);
        self.push_unconditional(Action::Kill(vec!["A".to_owned()]));

        let rest_of_wait_ms = self.setup.acquire_timeout_ms.min(MAX_WAIT_MS).saturating_sub(WAIT_BEFORE_CRASH_MS);
        self.skip_time(rest_of_wait_ms);
        self.try_acquire("B", Milestone::Done);
        self.skip_time((lease_ms + SLACK_MS).min(TAKEOVER_MS) - rest_of_wait_ms);
        self.try_acquire("B", Milestone::Done);
        self.fire_same_tick_on_b(StepCondition::Unpaid);
        self.try_acquire_until_timeout("B", 0, Milestone::Done);
    }

    fn long_job(&mut self) {
        let lease_ms = self.setup.lease_ms;
        self.begin_job(lease_ms / 2 * 3);
        for _ in 0..4 {
            self.skip_time(lease_ms / 3);
        }
        self.skip_time(lease_ms / 6 - SHORT_GAP_MS);
        self.fire_same_tick_on_b(StepCondition::Always);
        self.end_job_before_b();
    }

    fn late_renewal(&mut self) {
        let lease_ms = self.setup.lease_ms;
        self.begin_job(lease_ms / 2 * 3);
        self.hold_requests_of_a();
        self.skip_time(lease_ms / 3);
        self.skip_time(lease_ms / 3 * 2 + SLACK_MS);
        self.fire_same_tick_on_b(StepCondition::Unpaid);
        self.try_acquire_until_timeout("B", 0, Milestone::Effect);
        // B uses some of its lease, so that it shows if A's script starts that lease again.
        self.skip_time(SHORT_GAP_MS);
        self.push_unconditional(release_requests_of_a());
        self.run_holder("B", Milestone::Done);
        self.run_holder("A", Milestone::Done);
    }

    fn late_release(&mut self) {
        self.setup.replicas.push("C".to_owned());
        self.fire_tick(&["A"]);
        self.try_acquire_until_timeout("A", 0, Milestone::Leave);
        self.run_holder("A", Milestone::Send);
        self.hold_requests_of_a();
        self.steps.push((StepCondition::Holding("A"), step("A", None)));
        self.skip_time(self.setup.lease_ms + SLACK_MS);
        self.fire_tick(&["B", "C"]);
        self.try_acquire_until_timeout("B", 0, Milestone::Effect);
        self.steps.push((StepCondition::Holding("B"), release_requests_of_a()));
        self.try_acquire("C", Milestone::Effect);
        self.run_holder("B", Milestone::Done);
        self.try_acquire_until_timeout("C", 0, Milestone::Done);
    }

    fn busy_lock(&mut self) {
        const PERIOD_MS: u64 = 20_000;
        self.begin_job(PERIOD_MS + SHORT_GAP_MS);
        self.skip_time(PERIOD_MS);
        self.fire_tick(&["B"]);
        self.end_job_before_b();
    }

    fn long_pause(&mut self) {
        // After the pause, the payment races with the overdue renewal. This gate lets the payment win.
        self.setup.gated = Gated::Yes(vec![CommandName::Acquire, CommandName::Renew]);
        self.fire_tick(&["A"]);
        self.try_acquire("A", Milestone::Effect);
        self.push_unconditional(Action::Pause(vec!["A".to_owned()]));
        self.skip_time(self.setup.lease_ms + SLACK_MS);
        self.fire_same_tick_on_b(StepCondition::Unpaid);
        self.try_acquire("B", Milestone::Done);
        self.push_unconditional(Action::Resume(vec!["A".to_owned()]));
        self.run_holder("A", Milestone::Done);
    }

    /// Nobody crashes, and nobody fires the tick again: B only waits, as in the first night.
    fn lost_reply(&mut self) {
        self.fire_tick(&["A", "B"]);
        self.try_acquire("A", Milestone::Effect);
        self.try_acquire("B", Milestone::Effect);
        self.push_unconditional(Action::LoseReply(LinkSet {
            replica: vec!["A".to_owned()],
            endpoint: vec![Endpoint::Bank],
        }));
        self.run_holder("A", Milestone::Done);
        self.try_acquire("B", Milestone::Done);
    }

    fn begin_job(&mut self, work_ms: u64) {
        self.setup.replica.insert("A".to_owned(), ReplicaSetup { work_ms: Some(work_ms), ..ReplicaSetup::default() });
        self.fire_tick(&["A"]);
        self.try_acquire_until_timeout("A", 0, Milestone::Work);
    }

    /// B asks a moment before A's job ends.
    fn end_job_before_b(&mut self) {
        self.try_acquire("B", Milestone::Effect);
        self.skip_time(SHORT_GAP_MS);
        self.run_holder("A", Milestone::Done);
        self.try_acquire_until_timeout("B", SHORT_GAP_MS, Milestone::Done);
    }

    /// Gives the replica one try, and lets it run if it has the lock then.
    fn try_acquire(&mut self, name: &'static str, until: Milestone) {
        self.steps.push((StepCondition::Asking(name), step(name, None)));
        self.run_holder(name, until);
    }

    /// Like `try_acquire`, with another try at the end of the wait.
    fn try_acquire_until_timeout(&mut self, name: &'static str, waited_ms: u64, until: Milestone) {
        if let ms @ 1.. = self.setup.acquire_timeout_ms.saturating_sub(waited_ms) {
            self.steps
                .extend([step(name, None), Action::Elapse { ms }].map(|action| (StepCondition::Asking(name), action)));
        }
        self.try_acquire(name, until);
    }

    fn run_holder(&mut self, name: &'static str, until: Milestone) {
        self.steps.push((StepCondition::Holding(name), step(name, Some(until))));
    }

    fn fire_tick(&mut self, replicas: &[&str]) {
        self.push_unconditional(Action::Fire(self.fire(replicas)));
    }

    fn fire_same_tick_on_b(&mut self, condition: StepCondition) {
        self.steps.push((condition, Action::Fire(Fire { again: true, ..self.fire(&["B"]) })));
    }

    fn fire(&self, replicas: &[&str]) -> Fire {
        let to = Some(replicas.iter().map(|name| (*name).to_owned()).collect());
        Fire { schedule: self.setup.schedules[0].name.clone(), to, again: false }
    }

    fn skip_time(&mut self, ms: u64) {
        if ms > 0 {
            self.push_unconditional(Action::Elapse { ms });
        }
    }

    fn hold_requests_of_a(&mut self) {
        self.push_unconditional(Action::Hold { links: link_of_a(), what: Direction::Request, nth: None });
    }

    fn push_unconditional(&mut self, action: Action) {
        self.steps.push((StepCondition::Always, action));
    }
}

fn step(name: &str, until: Option<Milestone>) -> Action {
    Action::Step { replica: name.to_owned(), until }
}

fn release_requests_of_a() -> Action {
    Action::LetGo { links: link_of_a(), what: Some(Direction::Request) }
}

fn link_of_a() -> LinkSet {
    LinkSet { replica: vec!["A".to_owned()], endpoint: vec![Endpoint::Redis(1)] }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::homework::your_lock::EXERCISE;
    use crate::homework::your_lock::answer::{LEASES_MS, WAITS_MS};

    /// An exported run contains its scenario, which an import reads again.
    #[test]
    fn every_night_is_a_valid_scenario_file_with_one_lock_for_all() {
        for (lease_ms, wait_ms) in LEASES_MS.into_iter().zip(WAITS_MS) {
            let lock = LockAnswer { lease_ms, wait_ms, ..LockAnswer::read(EXERCISE.model).unwrap() };
            for night in Night::all() {
                let text = NightScript::of(night, &lock).scenario().to_toml();
                let setup = Scenario::parse(&text).expect(&text).setup;
                for own in setup.replicas.iter().map(|name| setup.of_replica(name)) {
                    assert_eq!(
                        (own.lease_ms, own.acquire_timeout_ms, own.done_mark, own.retry),
                        (lease_ms, wait_ms, true, false)
                    );
                }
            }
        }
    }
}
