//! Which strikes make up each fault, and how long they take. Nobody can see which replica of a black box leads, so a
//! fault that depends on it strikes each replica in turn. [`witness`] says for each strike what the log must show.
//!
//! A *strike* is one injection of a fault. Its *witness* is the evidence in the log that it created the situation that
//! it aimed at.

pub mod witness;

use domain::application::{IntendedSituation, Profile, Strike, Trial};
use domain::ids::Endpoint;

use crate::requests;

/// What comes of a race can depend on who goes first, and on when the replicas poll.
const RACE_COUNT: usize = 4;
/// Some timers fire a little early.
pub const EARLY_MS: i64 = 20;

/// A strike that has missed is played again, and disturbs the application more each time.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum StrikeTry {
    #[default]
    First,
    Second,
    Last,
}

impl StrikeTry {
    /// The try that follows if this one has missed.
    pub fn next(self, missed: IntendedSituation) -> Option<StrikeTry> {
        match (self, missed) {
            // The lab can change nothing about the first, and a run has only one first start.
            (_, IntendedSituation::NamedRetry | IntendedSituation::TickDuringStart) => None,
            (StrikeTry::First, _) => Some(StrikeTry::Second),
            (StrikeTry::Second, IntendedSituation::BothRead | IntendedSituation::LockReleased) => Some(StrikeTry::Last),
            _ => None,
        }
    }
}

/// One strike of a plan. Replicas are numbered from 0.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StrikePlan {
    JobFailure(JobFailure, ItemPlace),
    /// Played only if the job names its tick, and an earlier job failure was retried within its period.
    LateJobFailure(JobFailure),
    OutageInJob(ReplicaOutage, ItemPlace),
    OutageAcrossTick(ReplicaOutage, usize),
    KillAcrossTick(usize),
    AllDown,
    RollingRestart,
    /// A deployment late in the interval of a job that does not follow the clock.
    LateRollingRestart,
    RestartAtTick(usize, BeforeTick),
    SlowStart,
    LongJob,
    LateTimer(usize),
    Race {
        first: usize,
    },
    ResetConnections(usize),
    RestartStore(Endpoint),
    StoreAcrossTick(Endpoint),
    FlushRedis,
    FailOver(Endpoint),
    /// A series of strikes, which depends on the requests that the application sends.
    SingleRequests,
}

/// Which item of a tick a strike in the job hits. A job without items has only the first.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ItemPlace {
    First,
    Middle,
    Last,
}

impl ItemPlace {
    /// The places that differ in a tick with so many items.
    fn among(items: usize) -> &'static [ItemPlace] {
        match items {
            0 | 1 => &[ItemPlace::First],
            2 => &[ItemPlace::First, ItemPlace::Last],
            _ => &[ItemPlace::First, ItemPlace::Middle, ItemPlace::Last],
        }
    }

    /// How many of a tick's items come before it.
    pub fn index(self, items: usize) -> usize {
        match self {
            ItemPlace::First => 0,
            ItemPlace::Middle => items / 2,
            ItemPlace::Last => items.saturating_sub(1),
        }
    }

    pub fn strike(self) -> Strike {
        match self {
            ItemPlace::First => Strike::InJob,
            ItemPlace::Middle => Strike::AtMiddleItem,
            ItemPlace::Last => Strike::AtLastItem,
        }
    }
}

/// What breaks off a job, so that it may be retried.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JobFailure {
    KillBeforePaying,
    KillAfterPaying,
    ErrorBeforePaying,
    ErrorAfterPaying,
}

/// How a replica is away for longer than its locks last.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaOutage {
    Paused,
    CutOff,
}

/// What a new replica does just before a tick. Code that catches up on ticks may run at either end of a start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BeforeTick {
    ComesUp,
    IsLaunched,
}

/// `items` is how many items a tick has.
pub fn plan(trial: Trial, profile: &Profile, replicas: usize, items: usize) -> Vec<StrikePlan> {
    // To take away the only replica across a tick is the fault `all-down`.
    let each_replica = || (0..replicas).filter(move |_| replicas > 1);
    let places = ItemPlace::among(items);
    let failures = |failure, at_least: usize| {
        let late = profile.is_aligned.then_some(StrikePlan::LateJobFailure(failure));
        let in_job = places.iter().cycle().take(at_least.max(places.len()));
        in_job.map(move |place| StrikePlan::JobFailure(failure, *place)).chain(late)
    };
    let outages = |outage, places: &[ItemPlace]| {
        let across_ticks = each_replica().map(move |replica| StrikePlan::OutageAcrossTick(outage, replica));
        places.iter().map(|place| StrikePlan::OutageInJob(outage, *place)).chain(across_ticks).collect()
    };
    let restarts = |moment| each_replica().map(move |replica| StrikePlan::RestartAtTick(replica, moment));
    match trial {
        Trial::Healthy => Vec::new(),
        Trial::KillInJob => {
            failures(JobFailure::KillBeforePaying, 1).chain(each_replica().map(StrikePlan::KillAcrossTick)).collect()
        }
        Trial::KillAfterEffect => failures(JobFailure::KillAfterPaying, 1).collect(),
        // If an error ends a replica's timer, the others hide that until each has had one.
        Trial::BankError => failures(JobFailure::ErrorBeforePaying, replicas).collect(),
        Trial::BankErrorAfterPaying => failures(JobFailure::ErrorAfterPaying, replicas).collect(),
        Trial::Pause => outages(ReplicaOutage::Paused, places),
        Trial::Cut => outages(ReplicaOutage::CutOff, &[ItemPlace::First]),
        Trial::StoreRestart => {
            let both_strikes = |store| [StrikePlan::RestartStore(store), StrikePlan::StoreAcrossTick(store)];
            profile.store.endpoints().flat_map(both_strikes).collect()
        }
        Trial::StoreEmptied => vec![StrikePlan::RestartStore(Endpoint::Redis(1)), StrikePlan::FlushRedis],
        Trial::Failover => profile.store.lab_managed().endpoints().map(StrikePlan::FailOver).collect(),
        Trial::RollingRestart => {
            let at_ticks = [BeforeTick::ComesUp, BeforeTick::IsLaunched].into_iter().flat_map(restarts);
            let late = (!profile.is_aligned).then_some(StrikePlan::LateRollingRestart);
            [StrikePlan::RollingRestart].into_iter().chain(late).chain(at_ticks).collect()
        }
        Trial::LongJob => vec![StrikePlan::LongJob],
        Trial::SlowStart => vec![StrikePlan::SlowStart],
        Trial::LateTimer => each_replica().map(StrikePlan::LateTimer).collect(),
        Trial::Race => (0..replicas).cycle().take(RACE_COUNT).map(|first| StrikePlan::Race { first }).collect(),
        Trial::AllDown => vec![StrikePlan::AllDown],
        Trial::ConnectionReset => (0..replicas).map(StrikePlan::ResetConnections).collect(),
        Trial::RequestFails | Trial::RequestStalls => vec![StrikePlan::SingleRequests],
    }
}

/// The first moment halfway between two ticks that is not before `earliest_ms`. One tick is at `tick_ms`.
pub fn halfway(profile: &Profile, tick_ms: i64, earliest_ms: i64) -> i64 {
    in_step(profile, tick_ms + profile.period_ms() / 2, earliest_ms)
}

/// The first moment that is a whole number of periods away from `moment_ms`, and not before `earliest_ms`.
pub fn in_step(profile: &Profile, moment_ms: i64, earliest_ms: i64) -> i64 {
    earliest_ms + (moment_ms - earliest_ms).rem_euclid(profile.period_ms())
}

/// What a run is expected to need once its replicas are up and the job has run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StrikesEstimate {
    pub ms: i64,
    /// How many times a replica is started.
    pub starts: usize,
}

pub fn estimate(trial: Trial, profile: &Profile, replicas: usize, items: usize, start_ms: i64) -> StrikesEstimate {
    let period_ms = profile.period_ms();
    let recover_ms = profile.recover_ms();
    // Each strike waits for its tick, and is followed by an undisturbed one.
    let overhead_ms = 2 * period_ms;
    let mut total = StrikesEstimate { ms: if trial == Trial::Healthy { 3 * period_ms } else { recover_ms }, starts: 0 };
    for planned in plan(trial, profile, replicas, items) {
        let (ms, starts) = match planned {
            // Only the run will show whether the job retries and gets this strike, so it always counts.
            StrikePlan::LateJobFailure(_) => (period_ms + recover_ms, 0),
            StrikePlan::JobFailure(JobFailure::KillBeforePaying, _) => (recover_ms - period_ms, 1),
            StrikePlan::JobFailure(JobFailure::ErrorBeforePaying, _) => (recover_ms - period_ms, 0),
            StrikePlan::JobFailure(JobFailure::KillAfterPaying, _)
            | StrikePlan::KillAcrossTick(_)
            | StrikePlan::SlowStart => (0, 1),
            StrikePlan::OutageInJob(..) | StrikePlan::OutageAcrossTick(..) => (recover_ms, 0),
            StrikePlan::AllDown | StrikePlan::LateRollingRestart => (0, replicas),
            StrikePlan::RollingRestart => (period_ms * replicas as i64, replicas),
            StrikePlan::RestartAtTick(..) => (0, 1),
            StrikePlan::LongJob => (2 * period_ms, 0),
            StrikePlan::SingleRequests => {
                // A typical application reaches the cap in a tick, and half of it in the other two phases.
                let strike_ms = overhead_ms + if trial == Trial::RequestStalls { recover_ms } else { period_ms };
                (strike_ms * (2 * requests::MAX_REQUESTS_PER_PHASE + 3) as i64, requests::MAX_REQUESTS_PER_PHASE + 2)
            }
            StrikePlan::JobFailure(JobFailure::ErrorAfterPaying, _)
            | StrikePlan::LateTimer(_)
            | StrikePlan::Race { .. }
            | StrikePlan::ResetConnections(_)
            | StrikePlan::RestartStore(_)
            | StrikePlan::StoreAcrossTick(_)
            | StrikePlan::FlushRedis
            | StrikePlan::FailOver(_) => (0, 0),
        };
        total.ms += overhead_ms + ms.max(0) + start_ms * starts as i64;
        total.starts += starts;
    }
    total
}

#[cfg(test)]
mod tests {
    use std::num::NonZeroU16;

    use domain::application::{Store, StoreSet};

    use super::*;

    const PROFILE: Profile = Profile::new(StoreSet::of(Store::Redis), NonZeroU16::new(10).unwrap(), 30);

    #[test]
    fn crashes_pauses_and_errors_strike_the_first_item_one_in_the_middle_and_the_last() {
        for trial in
            [Trial::KillInJob, Trial::KillAfterEffect, Trial::Pause, Trial::BankError, Trial::BankErrorAfterPaying]
        {
            for (items, expected) in [(0, &[0][..]), (1, &[0]), (2, &[0, 1]), (3, &[0, 1, 2]), (200, &[0, 100, 199])] {
                let index = |planned| match planned {
                    StrikePlan::JobFailure(_, place) | StrikePlan::OutageInJob(_, place) => Some(place.index(items)),
                    _ => None,
                };
                let struck = Vec::from_iter(plan(trial, &PROFILE, 1, items).into_iter().filter_map(index));
                assert_eq!(struck, expected, "{trial:?}");
            }
        }
    }

    #[test]
    fn each_replica_gets_a_strike_unless_it_is_the_only_one() {
        let across_ticks = [0, 1, 2].map(|replica| StrikePlan::OutageAcrossTick(ReplicaOutage::CutOff, replica));
        assert_eq!(plan(Trial::Cut, &PROFILE, 3, 0)[1..], across_ticks);
        assert_eq!(
            plan(Trial::Cut, &PROFILE, 1, 0),
            [StrikePlan::OutageInJob(ReplicaOutage::CutOff, ItemPlace::First)]
        );
        assert_eq!(plan(Trial::RollingRestart, &PROFILE, 1, 0), [StrikePlan::RollingRestart]);
    }

    #[test]
    fn each_store_restarts_but_only_those_of_the_lab_fail_over() {
        let profile = Profile { store: Store::ALL.into_iter().collect(), ..PROFILE };
        assert_eq!(plan(Trial::StoreRestart, &profile, 2, 0).len(), 6);
        assert_eq!(
            plan(Trial::Failover, &profile, 2, 0),
            [Endpoint::Postgres, Endpoint::Redis(1)].map(StrikePlan::FailOver)
        );
    }

    #[test]
    fn a_long_strike_ends_halfway_between_two_ticks() {
        let ends = [20_000, 25_000, 25_001, 50_000].map(|earliest_ms| halfway(&PROFILE, 20_000, earliest_ms));
        assert_eq!(ends, [25_000, 25_000, 35_000, 55_000]);
    }

    #[test]
    fn no_usual_fault_is_planned_to_take_over_four_minutes() {
        for trial in Trial::ALL {
            assert!(estimate(trial, &PROFILE, 2, 0, 1000).ms <= 240_000, "{trial:?}");
        }
    }
}
