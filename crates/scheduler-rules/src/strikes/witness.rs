//! What the log must show for each kind of strike to count. The tester asks after each strike, and logs the answer.
//!
//! ```text
//! 19.0  B is stopped               39.0  B is stopped again
//! 20.0  A takes the lock           40.0  A takes the lock
//! 22.5  B wakes, and finds it      42.8  A ends its job, and frees the lock
//! 22.8  A ends its job             43.1  B wakes
//!       missed                           seen: only this try can show what B does with a finished tick
//! ```

mod race;

use std::collections::BTreeMap;

use domain::application::{DesignTrait, IntendedSituation, TargetStatus, TickNaming, Witness};
use domain::event::{Fault, ProcessName};

use super::{EARLY_MS, JobFailure, StrikePlan, StrikeTry};
use crate::history::{FaultPeriod, History, JobExecution, LoggedStrike};
use crate::load;

/// The witness of the newest strike. Ask when the application has recovered from it.
pub fn of(history: &History, planned: StrikePlan, strike_try: StrikeTry) -> Option<Witness> {
    let context = StrikeContext { history, strike: history.strikes.last()?, jobs: history.jobs(), strike_try };
    Some(match planned {
        StrikePlan::JobFailure(..) if context.has_unnamed_retry() => Witness::Missed(IntendedSituation::NamedRetry),
        StrikePlan::JobFailure(JobFailure::ErrorBeforePaying | JobFailure::ErrorAfterPaying, _) => {
            seen_if(history.bank_failed_ms >= Some(context.strike.at_ms), IntendedSituation::BankFailed)
        }
        StrikePlan::JobFailure(JobFailure::KillBeforePaying | JobFailure::KillAfterPaying, _)
        | StrikePlan::OutageInJob(..)
        | StrikePlan::RollingRestart
        | StrikePlan::RestartStore(_)
        | StrikePlan::FailOver(_) => {
            context.witness_in_job(context.faults_of_strike().next().map(|fault| fault.asked_ms))
        }
        StrikePlan::FlushRedis => context.witness_in_job(history.flushed_ms),
        StrikePlan::LateJobFailure(_) => context.witness_late_retry(),
        StrikePlan::OutageAcrossTick(..)
        | StrikePlan::KillAcrossTick(_)
        | StrikePlan::AllDown
        | StrikePlan::StoreAcrossTick(_) => context.witness_across_tick(),
        StrikePlan::RestartAtTick(..) => seen_if(
            context.faults_of_strike().any(|fault| fault.asked_ms <= context.strike.tick_ms),
            IntendedSituation::BeforeTick,
        ),
        StrikePlan::LateRollingRestart => context.witness_late_in_interval(),
        StrikePlan::SlowStart => context.witness_tick_during_start(),
        StrikePlan::LongJob => context.witness_long_job(),
        StrikePlan::LateTimer(_) => context.witness_late_timer(),
        StrikePlan::Race { .. } => race::witness(&context),
        StrikePlan::ResetConnections(_) => match context.strike.target {
            Some(TargetStatus::Absent) => Witness::RuledOut(DesignTrait::NoConnection),
            target => seen_if(target == Some(TargetStatus::Struck), IntendedSituation::ConnectionOpen),
        },
        StrikePlan::SingleRequests => match context.strike.target {
            Some(TargetStatus::Absent) if strike_try != StrikeTry::First => {
                Witness::RuledOut(DesignTrait::OneOffRequest)
            }
            target => seen_if(target == Some(TargetStatus::Struck), IntendedSituation::RequestStruck),
        },
    })
}

/// What the user can change so that a strike brings this about.
pub(crate) fn remedy(history: &History, strike: &LoggedStrike, situation: IntendedSituation) -> &'static str {
    let has_given_up = history.jobs_of_ticks(strike.tick_ms..=strike.tick_ms).iter().any(|job| !job.is_complete);
    match situation {
        IntendedSituation::InJob | IntendedSituation::BankFailed if has_given_up => {
            "Remove any timeout from the job's request, so that the bank can hold it."
        }
        IntendedSituation::InJob
        | IntendedSituation::BankFailed
        | IntendedSituation::LongJob
        | IntendedSituation::AcrossTick
        | IntendedSituation::BeforeTick
        | IntendedSituation::TickDuringStart
        | IntendedSituation::LateRetry
        | IntendedSituation::ConnectionOpen => "Lengthen the job's period and `period_s`, or test on an idle machine.",
        IntendedSituation::LateInInterval => "Check that `period_s` is the time between two runs.",
        IntendedSituation::NamedRetry => "Send `slot` or `key`, so that such a retry can be told from the next tick.",
        IntendedSituation::JobFinished | IntendedSituation::LockReleased => {
            "Lengthen the job's period and `period_s`, so that a tick is done within half of it."
        }
        IntendedSituation::BothRead => {
            "Remove any delay that keeps the replicas' timers apart. If they poll, let them poll more often. In \
             Quartz, lower `idleWaitTime` to 2 s."
        }
        IntendedSituation::RequestStruck => {
            "If that request comes only now and then, send it more often, or raise `recover_s`."
        }
    }
}

/// When the last job of a tick has ended, and whose it was. `None` if none has begun, or one is still running.
pub fn finished(history: &History, tick_ms: i64) -> Option<(i64, &str)> {
    let jobs = history.jobs_of_ticks(tick_ms..=tick_ms).into_iter();
    let ends: Option<Vec<_>> = jobs.map(|job| Some((job.ended_ms?, job.replica))).collect();
    ends?.into_iter().max()
}

/// When a replica sent its first request after its job, unless that is only a poll. It may free the lock.
pub fn released_ms(history: &History, replica: &str, tick_ms: i64, ended_ms: i64) -> Option<i64> {
    let period_ms = history.profile.period_ms();
    let next = history.requests_in(ended_ms..tick_ms + period_ms * 3 / 4).find(|request| request.replica == replica)?;
    let pattern = next.pattern();
    let is_poll = history.requests_in(tick_ms - period_ms / 4..ended_ms).any(|request| request.pattern() == pattern);
    if is_poll { None } else { Some(next.at_ms) }
}

/// How long after its tick the job began while nothing disturbed it.
pub fn usual_delay_ms(history: &History) -> i64 {
    let struck_ms = history.strikes.first().map_or(i64::MAX, |strike| strike.at_ms);
    let jobs = history.jobs_of_ticks(..=struck_ms);
    let Some(last) = jobs.iter().rfind(|job| job.began_ms < struck_ms) else { return 0 };

    // A tick with several items begins with the first.
    let first = jobs.iter().find(|job| job.tick_ms == last.tick_ms && history.names_items()).unwrap_or(last);
    first.began_ms - first.tick_ms
}

/// When a job began that took up this tick, or an item of it, again.
pub fn retries_ms(history: &History, tick_ms: i64) -> Vec<i64> {
    let work_ms = history.profile.work_ms();
    let is_retry_of = |job: &JobExecution, earlier: &JobExecution| {
        // Another replica's timer is only a moment behind.
        earlier.ended_ms.is_some_and(|ms| ms <= job.began_ms) || job.began_ms > earlier.began_ms + work_ms
    };

    let mut earlier_by_item: BTreeMap<Option<&str>, Vec<JobExecution>> = BTreeMap::new();
    let mut retries_ms = Vec::new();
    for job in history.jobs_of_ticks(tick_ms..=tick_ms) {
        let earlier_jobs = earlier_by_item.entry(job.item).or_default();
        if earlier_jobs.iter().any(|earlier| is_retry_of(&job, earlier)) {
            retries_ms.push(job.began_ms);
        }
        earlier_jobs.push(job);
    }
    retries_ms
}

fn seen_if(was_seen: bool, situation: IntendedSituation) -> Witness {
    if was_seen { Witness::Seen(situation) } else { Witness::Missed(situation) }
}

/// The newest strike of a run, with what is needed to find its witness.
struct StrikeContext<'a> {
    history: &'a History,
    strike: &'a LoggedStrike,
    jobs: Vec<JobExecution<'a>>,
    strike_try: StrikeTry,
}

impl StrikeContext<'_> {
    fn faults_of_strike(&self) -> impl Iterator<Item = &FaultPeriod> {
        self.history.faults.values().filter(|fault| fault.asked_ms >= self.strike.at_ms)
    }

    fn jobs_of_tick(&self) -> impl Iterator<Item = &JobExecution<'_>> {
        self.jobs.iter().filter(|job| job.tick_ms == self.strike.tick_ms)
    }

    fn next_tick_ms(&self) -> i64 {
        self.strike.tick_ms + self.history.profile.period_ms()
    }

    fn is_struck_job_running(&self, at_ms: i64) -> bool {
        self.jobs_of_tick().any(|job| {
            let is_struck = self.strike.replica.as_deref().is_none_or(|name| name == job.replica);
            is_struck && job.began_ms <= self.strike.at_ms && job.ended_ms.is_none_or(|ended_ms| at_ms <= ended_ms)
        })
    }

    fn witness_in_job(&self, fault_ms: Option<i64>) -> Witness {
        seen_if(
            fault_ms.is_some_and(|ms| ms >= self.strike.at_ms && self.is_struck_job_running(ms)),
            IntendedSituation::InJob,
        )
    }

    fn witness_across_tick(&self) -> Witness {
        let covers_tick = |fault: &FaultPeriod| {
            // A replica is stopped at once, however long it then takes to die.
            let is_instant = matches!(fault.what, Fault::Kill { process: ProcessName::Replica(_) });
            let from_ms = if is_instant { fault.asked_ms } else { fault.done_ms };
            (from_ms..fault.until_ms).contains(&self.strike.tick_ms)
        };
        seen_if(
            self.faults_of_strike().next().is_some() && self.faults_of_strike().all(covers_tick),
            IntendedSituation::AcrossTick,
        )
    }

    fn witness_late_in_interval(&self) -> Witness {
        let Some(fault) = self.faults_of_strike().next() else {
            return Witness::Missed(IntendedSituation::LateInInterval);
        };
        let least_ms = self.history.profile.period_ms() * 3 / 4;
        let last = self.jobs.iter().rfind(|job| job.began_ms <= fault.asked_ms);
        seen_if(last.is_some_and(|job| fault.asked_ms - job.tick_ms >= least_ms), IntendedSituation::LateInInterval)
    }

    fn witness_tick_during_start(&self) -> Witness {
        let has_job = |fault: &FaultPeriod| {
            self.jobs.iter().any(|job| job.is_complete && (fault.done_ms..fault.until_ms).contains(&job.began_ms))
        };
        seen_if(self.faults_of_strike().any(has_job), IntendedSituation::TickDuringStart)
    }

    fn witness_long_job(&self) -> Witness {
        if self.is_struck_job_running(self.next_tick_ms()) {
            Witness::Seen(IntendedSituation::LongJob)
        } else if self.jobs_of_tick().any(|job| !job.is_complete) {
            Witness::RuledOut(DesignTrait::CancelsJob)
        } else {
            Witness::Missed(IntendedSituation::LongJob)
        }
    }

    /// Such a job relies on its idempotency key, but its retry cannot be pushed into the next period.
    fn has_unnamed_retry(&self) -> bool {
        let relies_on_key = self.jobs_of_tick().any(|job| job.naming == TickNaming::Arrival && job.has_idempotency_key);
        self.history.profile.is_aligned && relies_on_key && !retries_ms(self.history, self.strike.tick_ms).is_empty()
    }

    fn witness_late_retry(&self) -> Witness {
        match retries_ms(self.history, self.strike.tick_ms).last() {
            None => Witness::RuledOut(DesignTrait::NoRetry),
            Some(began_ms) => seen_if(*began_ms >= self.next_tick_ms() - EARLY_MS, IntendedSituation::LateRetry),
        }
    }

    fn witness_late_timer(&self) -> Witness {
        let history = self.history;
        let tick_ms = self.strike.tick_ms;
        let Some(timer) = history.late_timers.last() else { return Witness::Missed(IntendedSituation::JobFinished) };
        let woke_ms = tick_ms + timer.late_ms;
        let Some(job) = self.jobs_of_tick().filter(|job| job.began_ms < woke_ms).last() else {
            let had_time = self.strike_try != StrikeTry::First && usual_delay_ms(history) < timer.late_ms;
            if had_time && load::starvation(history, tick_ms, woke_ms).is_none() {
                return Witness::RuledOut(DesignTrait::NoRival);
            }
            return Witness::Missed(IntendedSituation::JobFinished);
        };
        let Some(ended_ms) = job.ended_ms.filter(|_| timer.is_after_job) else {
            return Witness::Missed(IntendedSituation::JobFinished);
        };
        if released_ms(history, job.replica, tick_ms, ended_ms) >= Some(woke_ms) {
            return Witness::Missed(IntendedSituation::LockReleased);
        }
        Witness::Seen(IntendedSituation::JobFinished)
    }
}
