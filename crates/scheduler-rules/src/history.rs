//! What the log of an application's run says so far. The engine asks it when to go on, and the verdict is computed from
//! it. All times are wall-clock milliseconds.
//!
//! A run has three phases: the replicas start, *judging* begins once a job has run while all of them were up, and then
//! the fault is played. Each single injection of the fault is a *strike*.

mod disturbances;
mod job;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeBounds;

use domain::application::{AppProblem, Note, Profile, Strike, TargetStatus, TickNaming, Trial, UntriedReason, Witness};
use domain::event::{EffectAnswer, EndReason, Event, Kind, LoggedWhy, ProcessName, ProcessState, Source, Why};
use domain::ids::{AttemptId, Endpoint, SinkName, Slot};
use domain::item;
use domain::judge::{Judge, Verdict};
use domain::lock_request::LockReader;
use domain::log_model::Attempt;

pub(crate) use self::disturbances::{ClaimReply, CpuWait, FaultPeriod, SlowRestart, StoreRequest, TransactionState};
pub use self::job::JobExecution;
use crate::ticks;

/// A schedule has stopped if the last periods, this many, had no effect.
const SILENT_PERIODS_UNTIL_STOPPED: i64 = 3;

#[derive(Clone, Debug)]
pub struct History {
    pub profile: Profile,
    pub trial: Trial,
    /// The version of the rules by which the run was played.
    pub rules: u32,
    /// Whether requests are missing from the log, as in the gallery, so that their absence proves nothing.
    pub(crate) is_excerpt: bool,
    /// The start of the run on the monotonic clock and on the wall clock.
    start_us: u64,
    start_wall_ms: i64,
    pub(crate) judge: Judge,
    attempts: BTreeMap<AttemptId, TrackedAttempt>,
    /// The attempts by their tick, so that the engine's questions about recent ticks cost no more in a long run.
    attempts_by_tick: BTreeMap<i64, Vec<AttemptId>>,
    /// The attempts that have begun, and have neither ended nor lost their process.
    running: BTreeSet<AttemptId>,
    /// Each process that a replica has had, by name and incarnation.
    processes: BTreeMap<(String, u32), ProcessTimes>,
    /// The items that are due at every tick, because `aegis.toml` lists them or the healthy run has always paid them.
    pub due_items: Vec<String>,
    /// The items that the lab has added for a poller, by the tick that stands for that time.
    pub(crate) enqueued: BTreeMap<i64, Vec<String>>,
    names_items: bool,
    /// How many payments stand, by tick and schedule.
    payment_counts: BTreeMap<i64, BTreeMap<String, usize>>,
    /// The payments that stand, in order of time.
    pub(crate) payments: Vec<PaymentRecord>,
    pub(crate) refusals: Vec<PaymentRecord>,
    /// Without those that only set up a connection or a transaction.
    pub(crate) requests: Vec<StoreRequest>,
    lock_reader: LockReader,
    /// The index of each request that awaits its reply, by replica, store, connection and number.
    unanswered_requests: BTreeMap<(String, Endpoint, u64, u64), usize>,
    /// The indices of the requests in the open transaction of each connection.
    open_transactions: BTreeMap<u64, Vec<usize>>,
    /// The newest line that a replica has written.
    pub(crate) last_output: Option<String>,
    pub(crate) faults: BTreeMap<u32, FaultPeriod>,
    /// When the bank last answered with an error, and when the lab last flushed Redis.
    pub(crate) bank_failed_ms: Option<i64>,
    pub(crate) flushed_ms: Option<i64>,
    pub(crate) cpu_waits: Vec<CpuWait>,
    pub(crate) slow_restarts: Vec<SlowRestart>,
    pub(crate) strikes: Vec<LoggedStrike>,
    pub(crate) untried: Vec<(u32, UntriedReason)>,
    pub(crate) late_timers: Vec<LateTimer>,
    pub(crate) stores_used: BTreeSet<Endpoint>,
    pub(crate) app_problems: Vec<(AppProblem, String)>,
    /// The first reason why the run proves nothing.
    pub(crate) lab_problem: Option<String>,
    judging_began_us: Option<u64>,
    pub(crate) healed_ms: Option<i64>,
    pub(crate) now_ms: i64,
    pub(crate) ended: Option<EndReason>,
}

/// An effect that the bank has accepted or refused.
#[derive(Clone, Debug)]
pub(crate) struct PaymentRecord {
    pub attempt: AttemptId,
    pub slot: Slot,
    pub at_ms: i64,
    is_row: bool,
}

/// A strike as the log has recorded it, with its target and its witness.
#[derive(Clone, Debug)]
pub(crate) struct LoggedStrike {
    pub kind: Strike,
    pub replica: Option<String>,
    pub tick_ms: i64,
    pub at_ms: i64,
    pub target: Option<TargetStatus>,
    pub target_ms: i64,
    pub witness: Option<Witness>,
    pub is_tried_again: bool,
}

impl LoggedStrike {
    /// A strike in a job comes after its tick, and others come before it.
    pub fn since_ms(&self) -> i64 {
        self.at_ms.min(self.tick_ms)
    }
}

#[derive(Clone, Debug)]
pub(crate) struct LateTimer {
    pub replica: String,
    pub late_ms: i64,
    pub is_after_job: bool,
}

#[derive(Clone, Debug, Default)]
struct TrackedAttempt {
    attempt: Attempt,
    /// How the job named its tick, and whether it sent an idempotency key.
    called: Option<(TickNaming, bool)>,
    idempotency_key_id: Option<usize>,
    /// When the bank accepted an effect of this attempt.
    paid_ms: Vec<i64>,
    is_refused: bool,
    has_called_end: bool,
}

#[derive(Clone, Debug, Default)]
struct ProcessTimes {
    started_ms: Option<i64>,
    ready_ms: Option<i64>,
    gone_ms: Option<i64>,
}

impl History {
    /// Reads a log. Returns `None` unless it begins like the log of an application.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Option<History> {
        let mut events = events.into_iter();
        let first = events.next()?;
        let Kind::Began { setup, wall_ms, tag, .. } = &first.kind else { return None };
        let due_items = setup.schedules.iter().filter_map(|schedule| item::of_schedule(&schedule.name));
        let mut history = History {
            profile: setup.application?,
            trial: Trial::Healthy,
            rules: 1,
            is_excerpt: tag.as_deref() == Some(crate::gallery::TAG),
            start_us: first.at_us,
            start_wall_ms: *wall_ms,
            judge: Judge::default(),
            attempts: BTreeMap::new(),
            attempts_by_tick: BTreeMap::new(),
            running: BTreeSet::new(),
            processes: BTreeMap::new(),
            due_items: due_items.map(str::to_owned).collect(),
            enqueued: BTreeMap::new(),
            names_items: false,
            payment_counts: BTreeMap::new(),
            payments: Vec::new(),
            refusals: Vec::new(),
            requests: Vec::new(),
            lock_reader: LockReader::default(),
            unanswered_requests: BTreeMap::new(),
            open_transactions: BTreeMap::new(),
            last_output: None,
            faults: BTreeMap::new(),
            bank_failed_ms: None,
            flushed_ms: None,
            cpu_waits: Vec::new(),
            slow_restarts: Vec::new(),
            strikes: Vec::new(),
            untried: Vec::new(),
            late_timers: Vec::new(),
            stores_used: BTreeSet::new(),
            app_problems: Vec::new(),
            lab_problem: None,
            judging_began_us: None,
            healed_ms: None,
            now_ms: *wall_ms,
            ended: None,
        };
        [first].into_iter().chain(events).for_each(|event| history.push(event));
        Some(history)
    }

    pub fn push(&mut self, event: &Event) {
        let at_ms = self.wall_ms(event.at_us);
        self.now_ms = self.now_ms.max(at_ms);
        self.judge.push(event);
        self.index(event);
        match (&event.kind, &event.source) {
            (Kind::Application { note }, _) => self.push_note(note, event.at_us),
            (Kind::Process { process: ProcessName::Replica(name), incarnation, state, .. }, _) => {
                let times = self.processes.entry((name.clone(), *incarnation)).or_default();
                times.started_ms.get_or_insert(at_ms);
                times.gone_ms = times.gone_ms.or((*state == ProcessState::Gone).then_some(at_ms));
            }
            (Kind::Ready, Source::Replica { name, incarnation }) => {
                self.processes.entry((name.clone(), *incarnation)).or_default().ready_ms = Some(at_ms);
            }
            (Kind::AdapterTraffic { .. }, _) => self.push_traffic(event),
            // The lab itself writes such a line only when it begins to leave out requests.
            (Kind::AdapterOutput { .. }, Source::Runner) => self.is_excerpt = true,
            (Kind::FaultBegan { fault, what }, _) => {
                let done_ms = self.wall_ms(event.until_us.unwrap_or(event.at_us));
                self.faults
                    .insert(*fault, FaultPeriod { what: what.clone(), asked_ms: at_ms, done_ms, until_ms: i64::MAX });
            }
            (Kind::FaultEnded { fault, .. }, _) => {
                _ = self.faults.entry(*fault).and_modify(|period| period.until_ms = at_ms)
            }
            (Kind::Outsider { .. }, _) => self.flushed_ms = Some(at_ms),
            (Kind::EffectSettled { attempt, slot, answer, .. }, source) => {
                let is_row = *source == Source::Sink(SinkName::Ledger);
                let record = PaymentRecord { attempt: attempt.clone(), slot: slot.clone(), at_ms, is_row };
                let tracked = self.attempts.entry(attempt.clone()).or_default();
                if *answer == EffectAnswer::Accepted {
                    tracked.paid_ms.push(at_ms);
                    *self.payment_count_mut(slot) += 1;
                    self.payments.push(record);
                } else {
                    tracked.is_refused = true;
                    self.refusals.push(record);
                }
            }
            (Kind::Finished { attempt, why, .. }, _) => {
                let tracked = self.attempts.entry(attempt.clone()).or_default();
                tracked.has_called_end = matches!(why, LoggedWhy::Known(why) if *why != Why::Cancelled);
                tracked.attempt.apply(event);
            }
            (Kind::Trouble { problem }, _) => _ = self.lab_problem.get_or_insert_with(|| problem.text.clone()),
            (Kind::Ended { why }, _) => self.ended = Some(*why),
            (kind, _) => {
                if let Some(id) = kind.attempt() {
                    self.attempts.entry(id.clone()).or_default().attempt.apply(event);
                }
            }
        }
    }

    fn index(&mut self, event: &Event) {
        match &event.kind {
            Kind::SlotDue { attempt, slot, .. } => {
                self.names_items |= item::of_slot(slot).is_some();
                self.attempts_by_tick.entry(slot.fire_ms).or_default().push(attempt.clone());
            }
            Kind::EffectSettled { slot, .. } => self.names_items |= item::of_slot(slot).is_some(),
            Kind::SlotFired { slot, .. } if self.profile.is_poller => {
                if let Some(name) = item::of_slot(slot) {
                    self.enqueued.entry(slot.fire_ms).or_default().push(name.to_owned());
                }
            }
            Kind::Entered { attempt, .. } => _ = self.running.insert(attempt.clone()),
            Kind::Left { attempt, .. } => _ = self.running.remove(attempt),
            Kind::Process { process: ProcessName::Replica(name), incarnation, state: ProcessState::Gone, .. } => {
                self.running.retain(|id| (&id.replica, id.incarnation) != (name, *incarnation));
            }
            _ => {}
        }
    }

    fn payment_count_mut(&mut self, slot: &Slot) -> &mut usize {
        self.payment_counts.entry(slot.fire_ms).or_default().entry(slot.schedule.clone()).or_default()
    }

    fn push_note(&mut self, note: &Note, at_us: u64) {
        let at_ms = self.wall_ms(at_us);
        match note {
            Note::Trial { trial } => self.trial = *trial,
            Note::Rules { version } => self.rules = *version,
            Note::Output { text } => self.last_output = Some(text.clone()),
            Note::BankFailed { .. } => self.bank_failed_ms = Some(at_ms),
            Note::Target { target } => {
                if let Some(strike) = self.strikes.last_mut() {
                    (strike.target, strike.target_ms) = (Some(*target), at_ms);
                }
            }
            Note::Witnessed { witness, is_tried_again } => {
                if let Some(strike) = self.strikes.last_mut() {
                    strike.witness = Some(*witness);
                    strike.is_tried_again = *is_tried_again;
                }
            }
            Note::Starved { replica, waited_ms } => {
                let ready_ms = self.current_processes().get(replica.as_str()).and_then(|times| times.ready_ms);
                let was_up = ready_ms.is_some_and(|ms| ms <= at_ms - crate::load::SAMPLE_MS);
                self.cpu_waits.push(CpuWait { replica: replica.clone(), waited_ms: *waited_ms, at_ms, was_up });
            }
            &Note::SlowRestart { ref name, took_ms, planned_ms } => {
                self.slow_restarts.push(SlowRestart { name: name.clone(), took_ms, planned_ms, at_ms });
            }
            Note::Called { attempt, naming, has_idempotency_key, idempotency_key_id } => {
                let tracked = self.attempts.entry(attempt.clone()).or_default();
                tracked.called = Some((*naming, *has_idempotency_key));
                tracked.idempotency_key_id = *idempotency_key_id;
            }
            Note::Watching => self.judging_began_us = Some(at_us),
            Note::Healed => self.healed_ms = Some(at_ms),
            Note::Strike { strike, replica, tick_ms } => {
                self.strikes.push(LoggedStrike {
                    kind: strike.clone(),
                    replica: replica.clone(),
                    tick_ms: *tick_ms,
                    at_ms,
                    target: None,
                    target_ms: at_ms,
                    witness: None,
                    is_tried_again: false,
                });
            }
            &Note::TimerLate { ref replica, late_ms, is_after_job } => {
                self.late_timers.push(LateTimer { replica: replica.clone(), late_ms, is_after_job });
            }
            Note::Untried { strikes, why } => match self.untried.iter_mut().find(|(_, other)| other == why) {
                Some((sum, _)) => *sum = sum.saturating_add(*strikes),
                None => self.untried.push((*strikes, *why)),
            },
            Note::RowLost { attempt, slot } => {
                if let Some(index) =
                    self.payments.iter().rposition(|payment| payment.attempt == *attempt && payment.slot == *slot)
                {
                    self.payments.remove(index);
                    *self.payment_count_mut(slot) -= 1;
                    self.attempts.entry(attempt.clone()).or_default().paid_ms.pop();
                }
            }
            Note::AppProblem { app_problem, text } => self.app_problems.push((*app_problem, text.clone())),
        }
    }

    pub(crate) fn wall_ms(&self, at_us: u64) -> i64 {
        self.start_wall_ms.saturating_add_unsigned(at_us.saturating_sub(self.start_us) / 1000)
    }

    pub(crate) fn judging_began_ms(&self) -> Option<i64> {
        self.judging_began_us.map(|at_us| self.wall_ms(at_us))
    }

    /// The judge's findings since judging began.
    pub(crate) fn judged(&self) -> Verdict {
        self.judge.verdict_since(0, self.judging_began_us.unwrap_or(0))
    }

    /// All executions of the job, in the order in which they began.
    pub fn jobs(&self) -> Vec<JobExecution<'_>> {
        self.jobs_of_ticks(..)
    }

    /// Like [`History::jobs`], for the ticks with these times.
    pub fn jobs_of_ticks(&self, ticks_ms: impl RangeBounds<i64>) -> Vec<JobExecution<'_>> {
        let ids = self.attempts_by_tick.range(ticks_ms).flat_map(|(_, ids)| ids);
        let jobs = ids.filter_map(|id| {
            let tracked = self.attempts.get(id)?;
            let entered = tracked.attempt.entered?;
            let (naming, has_idempotency_key) = tracked.called?;
            let gone_ms = self.processes.get(&(id.replica.clone(), id.incarnation)).and_then(|times| times.gone_ms);
            let slot = tracked.attempt.slot.as_ref()?;
            Some(JobExecution {
                replica: &id.replica,
                tick_ms: slot.fire_ms,
                item: item::of_slot(slot),
                began_ms: self.wall_ms(entered.at_us),
                ended_ms: tracked.attempt.left_us().map(|at_us| self.wall_ms(at_us)).or(gone_ms),
                paid_ms: &tracked.paid_ms,
                is_refused: tracked.is_refused,
                is_complete: tracked.has_called_end && !tracked.paid_ms.is_empty(),
                naming,
                has_idempotency_key,
                idempotency_key_id: tracked.idempotency_key_id,
                seq: entered.seq,
                attempt: id,
                tick_and_item: slot,
            })
        });
        let mut jobs: Vec<JobExecution> = jobs.collect();
        jobs.sort_by_key(|job| job.seq);
        jobs
    }

    pub fn newest_tick_ms(&self) -> Option<i64> {
        self.attempts_by_tick.keys().next_back().copied()
    }

    pub fn is_idle(&self) -> bool {
        self.running.is_empty()
    }

    /// Whether a job or a payment has named an item.
    pub fn names_items(&self) -> bool {
        self.names_items
    }

    pub fn is_paid(&self, slot: &Slot) -> bool {
        let count = self.payment_counts.get(&slot.fire_ms).and_then(|counts| counts.get(&slot.schedule));
        count.is_some_and(|count| *count > 0)
    }

    /// The newest process of each replica that has been started.
    fn current_processes(&self) -> BTreeMap<&str, &ProcessTimes> {
        self.processes.iter().map(|((name, _), times)| (name.as_str(), times)).collect()
    }

    /// The replicas that have been started, but are not up.
    pub fn down(&self) -> Vec<&str> {
        let processes = self.current_processes().into_iter();
        processes
            .filter(|(_, times)| times.ready_ms.is_none() || times.gone_ms.is_some())
            .map(|(name, _)| name)
            .collect()
    }

    /// When the process of an attempt was started.
    pub(crate) fn started_ms(&self, attempt: &AttemptId) -> Option<i64> {
        self.processes.get(&(attempt.replica.clone(), attempt.incarnation))?.started_ms
    }

    /// When the process of an attempt was up.
    pub(crate) fn ready_ms(&self, attempt: &AttemptId) -> Option<i64> {
        self.processes.get(&(attempt.replica.clone(), attempt.incarnation))?.ready_ms
    }

    /// When the first replica came up after `since_ms`.
    pub(crate) fn first_up_ms(&self, since_ms: i64) -> Option<i64> {
        self.processes.values().filter_map(|times| times.ready_ms).filter(|ms| *ms > since_ms).min()
    }

    pub fn replicas(&self) -> usize {
        self.current_processes().len()
    }

    /// How many ticks in a row were repeated up to now, all after the last strike. The newest may still be running.
    /// It is 0 if the job has repeated before any strike, or if a single replica ran until then.
    pub(crate) fn repeats_in_a_row(&self) -> usize {
        if self.trial == Trial::SlowStart && self.current_processes().len() <= 2 {
            return 0;
        }
        let (Some(first), Some(last)) = (self.strikes.first(), self.strikes.last()) else { return 0 };
        let counts = self.payment_counts.iter();
        let is_repeated: BTreeMap<i64, bool> =
            counts.map(|(tick_ms, counts)| (*tick_ms, counts.values().any(|count| *count > 1))).collect();
        if is_repeated.range(..first.since_ms()).any(|(_, is_repeated)| *is_repeated) {
            return 0;
        }
        let mut ticks_after_strike: Vec<_> =
            is_repeated.into_iter().filter(|(tick_ms, _)| *tick_ms > last.tick_ms).collect();
        ticks_after_strike
            .pop_if(|(tick_ms, is_repeated)| !*is_repeated && self.now_ms - *tick_ms < self.profile.period_ms());
        ticks_after_strike.iter().rev().take_while(|(_, is_repeated)| *is_repeated).count()
    }

    /// Whether the newest job began a period or more after its tick, although no tick dates from before the start. A
    /// job that sends the wrong `slot`, or works off a stored backlog, begins with an older one.
    pub fn runs_behind(&self) -> bool {
        let jobs = self.jobs();
        let started_ms = self.processes.values().filter_map(|times| times.started_ms).min();
        let is_late = jobs.iter().rfind(|job| job.is_complete).is_some_and(|job| !self.is_on_time(job));
        is_late && jobs.iter().all(|job| Some(job.tick_ms) > started_ms)
    }

    /// What the log says about the first problem of this kind.
    pub(crate) fn problem_text(&self, kind: AppProblem) -> Option<String> {
        self.app_problems.iter().find(|(app_problem, _)| *app_problem == kind).map(|(_, text)| text.clone())
    }

    pub fn has_reused_a_key(&self) -> bool {
        self.app_problems.iter().any(|(app_problem, _)| *app_problem == AppProblem::KeyReused)
    }

    pub fn pays_by_rows(&self) -> bool {
        !self.payments.is_empty() && self.payments.iter().all(|payment| payment.is_row)
    }

    /// Whether the last payment was so long ago that the schedule has stopped.
    pub fn has_stopped(&self, now_ms: i64) -> bool {
        let Some(last) = self.payments.last() else { return false };

        // A poller that gets no items has nothing to pay.
        let has_work = !self.profile.is_poller || self.gets_items(now_ms);
        has_work && now_ms - last.at_ms > SILENT_PERIODS_UNTIL_STOPPED * self.profile.period_ms()
    }

    pub fn has_enqueued(&self, tick_ms: i64) -> bool {
        self.enqueued.contains_key(&tick_ms)
    }

    /// Whether the lab has lately added an item that a poller has had the time to pay.
    pub(crate) fn gets_items(&self, now_ms: i64) -> bool {
        let period_ms = self.profile.period_ms();
        self.enqueued.range(now_ms - SILENT_PERIODS_UNTIL_STOPPED * period_ms..now_ms - period_ms).next().is_some()
    }

    /// Whether going on is pointless, because the run can no longer be judged.
    pub fn is_spoiled(&self) -> bool {
        self.lab_problem.is_some()
            || self.app_problems.iter().any(|(app_problem, _)| app_problem.invalidates_run())
            || self.keeps_exiting()
            || (self.enqueued.is_empty() && self.problem_text(AppProblem::EnqueueFailed).is_some())
    }

    /// Whether the application has exited again and again before judging began.
    pub(crate) fn keeps_exiting(&self) -> bool {
        let exits = self.app_problems.iter().filter(|(app_problem, _)| *app_problem == AppProblem::Exited).count();
        self.judging_began_us.is_none() && exits > 2 * self.replicas()
    }

    /// Whether the job has run although no declared store has seen a request.
    pub fn bypasses_links(&self) -> bool {
        let stores = self.profile.store;
        let is_unused = !stores.is_empty() && stores.endpoints().all(|store| !self.stores_used.contains(&store));
        is_unused && self.jobs().iter().any(|job| job.is_complete)
    }

    pub(crate) fn is_on_time(&self, job: &JobExecution) -> bool {
        job.began_ms < job.tick_ms + self.profile.period_ms()
    }

    /// Returns the tick of a job that has begun after `since_ms` and is complete, once no other job runs that tick.
    pub fn completed_since(&self, since_ms: i64) -> Option<i64> {
        let jobs = self.jobs();
        let running_ticks: BTreeSet<i64> =
            jobs.iter().filter(|job| job.ended_ms.is_none()).map(|job| job.tick_ms).collect();
        let is_new = |job: &&JobExecution| job.is_complete && job.began_ms >= since_ms && self.is_on_time(job);
        jobs.iter().filter(is_new).map(|job| job.tick_ms).find(|tick| !running_ticks.contains(tick))
    }

    /// Whether the jobs since `since_ms` have shortened a backlog by a period or more. A schedule that `setup` has stored
    /// has a long one if its run had to wait.
    pub fn is_catching_up(&self, since_ms: i64) -> bool {
        let jobs = self.jobs();
        let recent = jobs.iter().filter(|job| job.is_complete && job.began_ms >= since_ms);
        let behind_ms: Vec<i64> = recent.map(|job| job.began_ms - job.tick_ms).collect();
        let before = jobs.iter().filter(|job| job.began_ms < since_ms).map(|job| job.began_ms - job.tick_ms);
        let least_before_ms = before.chain(behind_ms.first().copied()).min();
        least_before_ms.zip(behind_ms.last()).is_some_and(|(before, now)| before - now >= self.profile.period_ms())
    }

    /// How many ticks in a row must run on time before the run may end.
    pub fn ticks_to_see(&self) -> i64 {
        let after_fault = if self.profile.period_s.get() >= 60 { 1 } else { 2 };
        after_fault + i64::from(self.trial == Trial::Healthy)
    }

    /// Whether the application is back to normal: all replicas are up, no job runs, and the newest ticks came after the
    /// fault and ran once, on time.
    pub fn has_recovered(&self, now_ms: i64) -> bool {
        let ticks = self.ticks_to_see();
        let Some(healed_ms) = self.healed_ms else { return false };
        if !self.is_idle() || !self.down().is_empty() {
            return false;
        }

        let period_ms = self.profile.period_ms();
        let jobs = self.jobs_of_ticks(now_ms - (ticks + 1) * period_ms..);
        let is_new = |job: &&JobExecution| job.has_paid() && job.began_ms > healed_ms && self.is_on_time(job);
        let mut recovered_ticks: BTreeSet<i64> = jobs.iter().filter(is_new).map(|job| job.tick_ms).collect();
        // Judging may have begun between two items of a tick.
        for job in jobs.iter().take_while(|job| Some(job.began_ms) < self.judging_began_ms()) {
            recovered_ticks.remove(&job.tick_ms);
        }
        let is_steady = if self.profile.is_aligned {
            let latest = ticks::latest(&self.profile, now_ms);
            (0..ticks)
                .map(|back| latest - back * period_ms)
                .all(|tick| recovered_ticks.contains(&tick) && self.has_due_items(tick))
                && !self.may_have_further_items(latest)
        } else {
            // Each item has ticks of its own, so those that lie close together count as one. The first jobs of two
            // replicas are half a period apart, so a limit of half a period would leave it to chance how they count.
            let mut recent = Vec::from_iter(recovered_ticks.range(now_ms - ticks * (period_ms + period_ms / 4)..));
            recent.dedup_by(|later, earlier| **later - **earlier < period_ms * 3 / 4);
            recent.len() as i64 >= ticks
        };
        is_steady && self.repeats_in_a_row() == 0
    }

    /// Whether each item that is due at this tick has been paid. Without alignment, each item has ticks of its own, so
    /// this cannot tell.
    pub fn has_due_items(&self, tick_ms: i64) -> bool {
        let mut due = self.due_items.iter().chain(self.enqueued.get(&tick_ms).into_iter().flatten());
        !self.profile.is_aligned
            || due.all(|name| self.is_paid(&Slot { schedule: item::schedule(Some(name)), fire_ms: tick_ms }))
    }

    /// No job runs between two items either. So the healthy run, which learns the items, waits for as many as the tick
    /// before had.
    fn may_have_further_items(&self, tick_ms: i64) -> bool {
        let item_count = |tick_ms| self.payment_counts.get(&tick_ms).map_or(0, BTreeMap::len);
        self.trial == Trial::Healthy && item_count(tick_ms) < item_count(tick_ms - self.profile.period_ms())
    }
}
