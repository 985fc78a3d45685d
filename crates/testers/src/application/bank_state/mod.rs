//! The bank's side of the contract with an application: it follows each job through begin, effect and end, refuses a
//! repeated idempotency key, and logs all of that. Its memory is not in a store, so no fault reaches it.
//! `rows` adds the payments that a job makes by a row in Postgres, and `order` numbers the items of a tick.

mod order;
mod rows;

use std::collections::{BTreeMap, BTreeSet};

use domain::application::{AppProblem, BankErrorTiming, Note, Profile, TickNaming};
use domain::event::{EffectAnswer, Kind, LoggedWhy, Source, Why};
use domain::guard::Guard;
use domain::ids::{AttemptId, Gate, SinkName, Slot};
use domain::item;
use domain::machine::{Outcome, TaskState};
use engine::clock::now_us;
use engine::run::log::Recorder;
use scheduler_rules::ticks::{self, SlotError, TickAssigner};
use tokio::sync::oneshot;

use self::order::{ItemOrder, Position};
use super::keys::IdempotencyKeys;
pub(super) use rows::PaymentRow;

/// The most effects and jobs, counted together, that one item may have. Calls that name none count as one item.
const MAX_CALLS_PER_ITEM: usize = 1000;
/// The same for all items together. This bounds the size of a run's log.
pub(super) const MAX_CALLS_OF_RUN: usize = 100_000;

/// A job that makes no further call for this many periods has given up, as after an error in its own code.
const MAX_SILENT_PERIODS: i64 = 2;

/// Where the bank can hold a job, by keeping back its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HoldPoint {
    BeforeWork,
    /// The job has asked for its payment, but the bank has not made it yet.
    BeforePayment,
    /// The bank has handled the payment, but the job has not learnt that yet.
    AfterPayment,
}

/// A job whose answer the bank keeps back until this is dropped.
pub(super) struct HeldJob {
    pub replica: String,
    pub job: usize,
    pub tick: i64,
    fail_sender: oneshot::Sender<()>,
}

impl HeldJob {
    /// Answers the held call with 500.
    pub(super) fn fail(self) {
        // The client may have hung up.
        _ = self.fail_sender.send(());
    }
}

struct Breakpoint {
    at: HoldPoint,
    /// Only a job of a later tick is held.
    after_tick: i64,
    /// Only the item that so many others of its tick have come before is held.
    item_index: Option<usize>,
    on_hit: oneshot::Sender<HeldJob>,
}

/// The parameters of a job's first call.
#[derive(Debug, Default, serde::Deserialize)]
pub(super) struct CallParameters {
    pub slot: Option<String>,
    pub key: Option<String>,
    pub item: Option<String>,
    pub idempotency_key: Option<String>,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    /// The caller is being killed, or the run is over. That is no mistake of the application.
    #[error("this job is over")]
    Over,
    /// The fault of this run.
    #[error("the bank answered 500")]
    Failed,
    #[error("the run has had more than {0} calls")]
    TooMany(usize),
    #[error("a tick may have at most {} items", item::MAX_PER_TICK)]
    TooManyItems,
    #[error("its `slot` is {text:?}, and {error}")]
    Slot { text: String, error: SlotError },
    #[error("{0}")]
    Request(String),
}

impl CallError {
    /// `None` if the application has made no mistake.
    pub(super) fn app_problem(&self) -> Option<AppProblem> {
        match self {
            CallError::Over | CallError::Failed => None,
            CallError::TooMany(_) | CallError::TooManyItems => Some(AppProblem::FloodsCalls),
            CallError::Slot { .. } | CallError::Request(_) => Some(AppProblem::WrongCall),
        }
    }
}

struct TrackedJob {
    began_ms: i64,
    /// Since when the job runs its own code between two calls.
    silent_since_ms: Option<i64>,
    /// Whether the job has been redirected to its next step, and has not called that yet.
    is_redirected: bool,
    attempt: AttemptId,
    slot: Slot,
    /// That of the item which it has named last.
    position: Position,
    naming: TickNaming,
    idempotency_key: Option<String>,
    /// The best answer that its calls of `/effect` have had.
    answer: Option<EffectAnswer>,
    state: JobState,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum JobState {
    Running,
    /// It has got a 500, or has been silent for long. Its attempt has ended in the log, but it may still call again.
    Failed,
    /// It has called `/end`.
    Ended,
    /// Its replica is gone, or its client has hung up.
    Dropped,
}

pub(super) struct BankState {
    recorder: Recorder,
    profile: Profile,
    /// Without alignment, each item has ticks of its own.
    tick_assigners: BTreeMap<Option<String>, TickAssigner>,
    /// The incarnation of each replica that is alive.
    live_incarnations: BTreeMap<String, u32>,
    ready_replicas: BTreeSet<String>,
    /// The tick of each item that the lab has added for a poller, by its id.
    enqueued: BTreeMap<String, i64>,
    order: ItemOrder,
    jobs: Vec<TrackedJob>,
    /// The index of each replica's first job in each batch of items.
    first_jobs: BTreeMap<(String, i64), usize>,
    attempt_count: u32,
    /// The number of calls of each schedule.
    call_counts: BTreeMap<String, usize>,
    total_call_count: usize,
    /// The rows of the last reading, by their id. `None` until the table has had one.
    rows: Option<BTreeMap<String, (AttemptId, Slot)>>,
    payment_counts: BTreeMap<Slot, u32>,
    keys: IdempotencyKeys,
    breakpoint: Option<Breakpoint>,
    /// Whether a strike has ended, and the next has not begun.
    is_recovering: bool,
    logged_problems: BTreeSet<AppProblem>,
}

impl BankState {
    pub(super) fn new(recorder: Recorder, profile: Profile) -> BankState {
        BankState {
            recorder,
            profile,
            tick_assigners: BTreeMap::new(),
            live_incarnations: BTreeMap::new(),
            ready_replicas: BTreeSet::new(),
            enqueued: BTreeMap::new(),
            order: ItemOrder::default(),
            jobs: Vec::new(),
            first_jobs: BTreeMap::new(),
            attempt_count: 0,
            call_counts: BTreeMap::new(),
            total_call_count: 0,
            rows: None,
            payment_counts: BTreeMap::new(),
            keys: IdempotencyKeys::default(),
            breakpoint: None,
            is_recovering: false,
            logged_problems: BTreeSet::new(),
        }
    }

    pub(super) fn register_replica(&mut self, replica: &str, incarnation: u32) {
        self.live_incarnations.insert(replica.to_owned(), incarnation);
    }

    /// Ends a replica's jobs without an event, and refuses its calls until it is registered again.
    pub(super) fn remove_replica(&mut self, replica: &str) {
        self.live_incarnations.remove(replica);
        self.ready_replicas.remove(replica);
        self.jobs.iter_mut().filter(|job| job.attempt.replica == replica).for_each(|job| job.state = JobState::Dropped);
    }

    /// Logs that a replica is up, unless that is known.
    pub(super) fn mark_ready(&mut self, replica: &str) -> Result<u32, CallError> {
        let incarnation = *self.live_incarnations.get(replica).ok_or(CallError::Over)?;
        if self.ready_replicas.insert(replica.to_owned()) {
            self.recorder.record(
                now_us(),
                None,
                Source::Replica { name: replica.to_owned(), incarnation },
                Kind::Ready,
            );
        }
        Ok(incarnation)
    }

    /// Begins a job, and returns its index.
    pub(super) fn begin(&mut self, replica: &str, call: CallParameters, now_ms: i64) -> Result<usize, CallError> {
        let incarnation = self.mark_ready(replica)?;
        let schedule = schedule_of(call.item.as_deref())?;
        self.count_call(&schedule)?;

        let (fire_ms, naming) = match (&call.item, self.profile.is_poller) {
            (Some(id), true) => (self.tick_of_enqueued(id)?, TickNaming::Key),
            (None, true) => (ticks::latest(&self.profile, now_ms), TickNaming::Key),
            (_, false) => self.assign_tick(&call, (replica, incarnation), now_ms)?,
        };
        let slot = Slot { schedule, fire_ms };
        let position = self.order.position(&self.profile, &slot, now_ms)?;

        self.attempt_count += 1;
        let job = TrackedJob {
            began_ms: now_ms,
            silent_since_ms: None,
            is_redirected: false,
            attempt: AttemptId { replica: replica.to_owned(), incarnation, n: self.attempt_count },
            slot,
            position,
            naming,
            idempotency_key: call.idempotency_key,
            answer: None,
            state: JobState::Running,
        };
        let job_index = self.jobs.len();
        self.jobs.push(job);
        self.first_jobs.entry((replica.to_owned(), position.batch)).or_insert(job_index);
        self.log_begin(job_index);
        Ok(job_index)
    }

    fn assign_tick(
        &mut self,
        call: &CallParameters,
        (replica, incarnation): (&str, u32),
        now_ms: i64,
    ) -> Result<(i64, TickNaming), CallError> {
        let profile = self.profile;
        let schedule = item::schedule(call.item.as_deref());
        let newest_may_be_late = !profile.is_aligned && self.follows_only_first_jobs(&schedule, replica, incarnation);

        let assigner_key = call.item.clone().filter(|_| !profile.is_aligned);
        let ticks = self.tick_assigners.entry(assigner_key).or_insert_with(|| TickAssigner::new(profile));
        ticks.newest_may_be_late = newest_may_be_late;

        let assigned = ticks.assign(call.slot.as_deref(), call.key.as_deref(), now_ms);
        let text = engine::text::shortened(call.slot.as_deref().unwrap_or_default(), 60);
        assigned.map_err(|error| CallError::Slot { text, error })
    }

    /// Call this before the item is added, because the job may be quicker than the command that adds it.
    pub(super) fn expect_item(&mut self, id: &str, tick: i64) {
        self.enqueued.insert(id.to_owned(), tick);
    }

    fn tick_of_enqueued(&self, id: &str) -> Result<i64, CallError> {
        self.enqueued.get(id).copied().ok_or_else(|| {
            CallError::Request(format!(
                "its `item` is {id:?}, which Aegis has not added. Send exactly the id that `enqueue` got, and let \
                 `setup` add no items"
            ))
        })
    }

    /// What a payment of this job is for, if it names `item`.
    fn slot_of(&self, job: &TrackedJob, item: Option<&str>) -> Result<Slot, CallError> {
        let own = item::of_slot(&job.slot);
        if own.zip(item).is_some_and(|(own, item)| own != item) {
            let text = "the job began with another `item`. To pay several items in one job, name none in /begin";
            return Err(CallError::Request(text.to_owned()));
        }

        let schedule = schedule_of(own.or(item))?;
        match (own.or(item), self.profile.is_poller) {
            (Some(id), true) => Ok(Slot { schedule, fire_ms: self.tick_of_enqueued(id)? }),
            (None, true) => {
                Err(CallError::Request("it has no `item`. Send the id that `enqueue` got in it".to_owned()))
            }
            (_, false) => Ok(Slot { schedule, fire_ms: job.slot.fire_ms }),
        }
    }

    /// Notes which item a job is about to pay.
    pub(super) fn move_to_item(&mut self, job_index: usize, item: Option<&str>, now_ms: i64) -> Result<(), CallError> {
        let Some(job) = self.running_job(job_index).ok().filter(|_| item.is_some()) else { return Ok(()) };

        let slot = self.slot_of(job, item)?;
        self.jobs[job_index].position = self.order.position(&self.profile, &slot, now_ms)?;
        Ok(())
    }

    /// Whether each job of this schedule so far was the first of its process, and the last one has come to its end. The
    /// first job after a restart does not count, because a scheduler that repeats a tick at its start must not pass.
    fn follows_only_first_jobs(&self, schedule: &str, replica: &str, incarnation: u32) -> bool {
        let mut processes = BTreeSet::new();
        let mut has_ended = false;
        for job in self.jobs.iter().filter(|job| job.slot.schedule == schedule) {
            if !processes.insert((job.attempt.replica.as_str(), job.attempt.incarnation)) {
                return false;
            }
            has_ended = job.state == JobState::Ended;
        }
        has_ended && (incarnation == 1 || processes.contains(&(replica, incarnation)))
    }

    fn log_begin(&mut self, job_index: usize) {
        let job = &self.jobs[job_index];
        let id = || job.attempt.clone();
        let lock = || job.slot.schedule.clone();
        let note = job.called_note(job.idempotency_key.as_ref().map(|key| self.keys.id_of(key)));
        self.log(job, Kind::SlotDue { attempt: id(), slot: job.slot.clone(), lock: lock(), by_timer: true });
        self.log(job, Kind::Application { note });
        self.log(job, Kind::Entered { attempt: id(), lock: lock(), epoch: None });
    }

    /// How long the replica had worked on other items of the tick when this job began. Items share the time of work, or
    /// many of them would not fit into a period.
    pub(super) fn worked_ms(&self, job_index: usize) -> i64 {
        let job = &self.jobs[job_index];
        let first = self.first_jobs.get(&(job.attempt.replica.clone(), job.position.batch));
        match first.map(|index| &self.jobs[*index]) {
            Some(first) if first.slot.schedule != job.slot.schedule => job.began_ms - first.began_ms,
            _ => 0,
        }
    }

    /// A job that asks again after a 500, or after a long silence, makes a new attempt.
    pub(super) fn resume(&mut self, job_index: usize) {
        let Some(job) = self.jobs.get_mut(job_index).filter(|job| job.state == JobState::Failed) else { return };
        self.attempt_count += 1;
        job.attempt.n = self.attempt_count;
        job.answer = None;
        job.silent_since_ms = None;
        job.state = JobState::Running;
        self.log_begin(job_index);
    }

    /// Accepts a job's effect, unless its idempotency key has been paid before.
    pub(super) fn effect(&mut self, job_index: usize, call: CallParameters) -> Result<EffectAnswer, CallError> {
        if self.job(job_index)?.state == JobState::Ended {
            return Err(CallError::Request("it called /effect after /end. Begin a new job for each run".to_owned()));
        }
        self.running_job(job_index)?;
        let job = &self.jobs[job_index];
        let attempt = job.attempt.clone();
        let slot = self.slot_of(job, call.item.as_deref())?;
        if let (Some(key), None) = (&call.idempotency_key, &job.idempotency_key) {
            let note = job.called_note(Some(self.keys.id_of(key)));
            self.log(job, Kind::Application { note });
        }
        let key = call.idempotency_key.or_else(|| job.idempotency_key.clone());
        self.count_call(&slot.schedule)?;
        let text = match &key {
            Some(key) => format!("effect, Idempotency-Key: {}", engine::text::shortened(key, 100)),
            None => "effect".to_owned(),
        };
        let answer = key.map_or(EffectAnswer::Accepted, |key| self.use_key(key, &slot));
        if self.jobs[job_index].answer != Some(EffectAnswer::Accepted) {
            self.jobs[job_index].answer = Some(answer.clone());
        }
        let sink = SinkName::Bank;
        let sent =
            Kind::EffectSent { attempt: attempt.clone(), slot: slot.clone(), sink, epoch: None, within: None, text };
        self.log(&self.jobs[job_index], sent);
        self.record_settlement(sink, attempt, slot, answer.clone());
        Ok(answer)
    }

    fn use_key(&mut self, key: String, slot: &Slot) -> EffectAnswer {
        let Err(earlier) = self.keys.pay(&key, slot) else { return EffectAnswer::Accepted };
        if let Some(warning) = earlier.warning() {
            self.log_app_problem(AppProblem::KeyReused, warning.to_owned());
        }
        EffectAnswer::Rejected(Guard::UniqueSlot)
    }

    fn record_settlement(&mut self, sink: SinkName, attempt: AttemptId, slot: Slot, answer: EffectAnswer) {
        let payment_counts = self.payment_counts.entry(slot.clone()).or_default();
        *payment_counts += u32::from(answer == EffectAnswer::Accepted);
        let lock = slot.schedule.clone();
        let settled = Kind::EffectSettled { attempt, lock, slot, epoch: None, answer, nth: *payment_counts };
        self.recorder.record(now_us(), None, Source::Sink(sink), settled);
    }

    /// Logs an event of a job, unless the job is over.
    pub(super) fn log_job_event(&self, job_index: usize, kind: impl FnOnce(AttemptId) -> Kind) {
        if let Ok(job) = self.running_job(job_index) {
            self.log(job, kind(job.attempt.clone()));
        }
    }

    pub(super) fn end(&mut self, job_index: usize) -> Result<(), CallError> {
        if self.job(job_index)?.state == JobState::Failed {
            return Ok(());
        }
        let (outcome, why) = match self.running_job(job_index)?.answer {
            Some(EffectAnswer::Accepted) => (Outcome::Executed, Why::EffectAccepted),
            Some(_) => (Outcome::Failed, Why::EffectRejected),
            None if self.uses_table() => (Outcome::Executed, Why::Unstated),
            None => (Outcome::Failed, Why::HandlerFailed),
        };
        self.finish(job_index, outcome, why.into());
        self.jobs[job_index].state = JobState::Ended;
        Ok(())
    }

    /// Ends a job whose client has closed its connection. Returns whether the job was still running.
    pub(super) fn hang_up(&mut self, job_index: usize) -> bool {
        if !self.is_running(job_index) {
            return false;
        }

        self.finish(job_index, Outcome::Failed, Why::Cancelled.into());
        self.jobs[job_index].state = JobState::Dropped;
        true
    }

    /// Ends the attempt of a job whose call is answered with 500.
    pub(super) fn fail(&mut self, job_index: usize, at: HoldPoint) {
        if self.is_running(job_index) {
            let error = if at == HoldPoint::AfterPayment {
                BankErrorTiming::AfterPaying
            } else {
                BankErrorTiming::BeforePaying
            };
            self.log_job_event(job_index, |attempt| Kind::Application { note: Note::BankFailed { attempt, error } });
            self.finish(job_index, Outcome::Failed, LoggedWhy::Other(CallError::Failed.to_string()));
            self.jobs[job_index].state = JobState::Failed;
        }
    }

    /// Notes that a job has got its answer, and makes the next call when it likes.
    pub(super) fn expect_next_call(&mut self, job_index: usize, now_ms: i64) {
        self.jobs[job_index].silent_since_ms = Some(now_ms);
    }

    pub(super) fn expect_redirect(&mut self, job_index: usize) {
        self.jobs[job_index].is_redirected = true;
    }

    pub(super) fn follow_redirect(&mut self, job_index: usize) {
        if let Some(job) = self.jobs.get_mut(job_index) {
            job.is_redirected = false;
            job.silent_since_ms = None;
        }
    }

    pub(super) fn begin_strike(&mut self) {
        self.is_recovering = false;
    }

    pub(super) fn end_strike(&mut self) {
        self.is_recovering = true;
    }

    /// Otherwise a job that never calls `/end` would seem to run for ever, and the application never to recover.
    pub(super) fn end_silent_jobs(&mut self, now_ms: i64) {
        // A job that is cancelled between two steps never follows its redirect. Its silence counts only after the
        // strike, because a paused replica cannot follow it either.
        if self.is_recovering {
            for job in self.jobs.iter_mut().filter(|job| job.is_redirected) {
                job.silent_since_ms.get_or_insert(now_ms);
            }
        }
        let limit_ms = now_ms - MAX_SILENT_PERIODS * self.profile.period_ms();
        for job_index in 0..self.jobs.len() {
            if self
                .running_job(job_index)
                .is_ok_and(|job| job.silent_since_ms.is_some_and(|since_ms| since_ms < limit_ms))
            {
                self.finish(job_index, Outcome::Failed, LoggedWhy::Other("it made no further call".to_owned()));
                self.jobs[job_index].state = JobState::Failed;
            }
        }
    }

    fn finish(&self, job_index: usize, outcome: Outcome, why: LoggedWhy) {
        let slot = self.jobs[job_index].slot.clone();
        self.log_job_event(job_index, |attempt| Kind::Left { attempt, lock: slot.schedule.clone(), why: why.clone() });
        self.log_job_event(job_index, |attempt| Kind::Task {
            attempt,
            from: TaskState::Running,
            to: TaskState::Releasing,
        });
        self.log_job_event(job_index, |attempt| Kind::Finished { attempt, slot, outcome, why });
    }

    pub(super) fn is_running(&self, job_index: usize) -> bool {
        self.running_job(job_index).is_ok()
    }

    fn job(&self, job_index: usize) -> Result<&TrackedJob, CallError> {
        self.jobs.get(job_index).ok_or_else(|| CallError::Request("no such job has begun".to_owned()))
    }

    fn running_job(&self, job_index: usize) -> Result<&TrackedJob, CallError> {
        let job = self.job(job_index)?;
        if job.state == JobState::Running { Ok(job) } else { Err(CallError::Over) }
    }

    /// Makes the bank hold the next job that reaches `at`, if its tick is after `after_tick`.
    pub(super) fn set_breakpoint(
        &mut self,
        at: HoldPoint,
        after_tick: i64,
        item_index: Option<usize>,
    ) -> oneshot::Receiver<HeldJob> {
        let (on_hit, receiver) = oneshot::channel();
        self.breakpoint = Some(Breakpoint { at, after_tick, item_index, on_hit });
        receiver
    }

    /// If this job has reached the breakpoint, holds it and returns what completes when the job may go on. It gets a
    /// value if the call must fail.
    pub(super) fn hold_at_breakpoint(&mut self, job_index: usize, at: HoldPoint) -> Option<oneshot::Receiver<()>> {
        let job = self.running_job(job_index).ok()?;
        let replica = job.attempt.replica.clone();
        let tick = job.slot.fire_ms;
        let is_hit = self.breakpoint.as_ref().is_some_and(|breakpoint| breakpoint.holds(job, at));
        let breakpoint = self.breakpoint.take_if(|_| is_hit)?;
        self.jobs[job_index].silent_since_ms = None;
        let (fail_sender, released) = oneshot::channel();
        breakpoint.on_hit.send(HeldJob { replica, job: job_index, tick, fail_sender }).ok()?;
        self.log_job_event(job_index, |attempt| Kind::GateReached {
            attempt,
            gate: at.gate(),
            text: String::new(),
            params: Vec::new(),
        });
        Some(released)
    }

    /// Logs the first problem of each kind.
    pub(super) fn log_app_problem(&mut self, app_problem: AppProblem, text: String) {
        if self.logged_problems.insert(app_problem) {
            self.recorder.note(Kind::Application { note: Note::AppProblem { app_problem, text } });
        }
    }

    fn count_call(&mut self, schedule: &str) -> Result<(), CallError> {
        self.total_call_count += 1;
        if self.total_call_count > MAX_CALLS_OF_RUN {
            return Err(CallError::TooMany(MAX_CALLS_OF_RUN));
        }
        let call_counts = self.call_counts.entry(schedule.to_owned()).or_default();
        *call_counts += 1;
        if *call_counts > MAX_CALLS_PER_ITEM { Err(CallError::TooMany(MAX_CALLS_PER_ITEM)) } else { Ok(()) }
    }

    fn log(&self, job: &TrackedJob, kind: Kind) {
        let source = Source::Replica { name: job.attempt.replica.clone(), incarnation: job.attempt.incarnation };
        self.recorder.record(now_us(), None, source, kind);
    }
}

impl TrackedJob {
    fn called_note(&self, idempotency_key_id: Option<usize>) -> Note {
        let has_idempotency_key = idempotency_key_id.is_some();
        Note::Called { attempt: self.attempt.clone(), naming: self.naming, has_idempotency_key, idempotency_key_id }
    }
}

impl Breakpoint {
    fn holds(&self, job: &TrackedJob, at: HoldPoint) -> bool {
        // A job that pays several items begins only once, so it is held just before the payment of a later one.
        let is_within_job = item::of_slot(&job.slot).is_none() && job.position.index > 0;
        let wanted = if self.at == HoldPoint::BeforeWork && is_within_job { HoldPoint::BeforePayment } else { self.at };

        let is_wanted_item =
            self.item_index.map_or(!is_within_job || self.at == at, |index| index == job.position.index);
        at == wanted && is_wanted_item && job.slot.fire_ms > self.after_tick
    }
}

fn schedule_of(item: Option<&str>) -> Result<String, CallError> {
    if item.is_some_and(|item| !item::is_valid(item)) {
        let text = format!("`item` must have 1 to {} bytes, and no control character", item::MAX_BYTES);
        return Err(CallError::Request(text));
    }
    Ok(item::schedule(item))
}

impl HoldPoint {
    /// The gate of the lab's replicas that is at the same place.
    pub(super) fn gate(self) -> Gate {
        match self {
            HoldPoint::BeforeWork | HoldPoint::BeforePayment => Gate::Effect,
            HoldPoint::AfterPayment => Gate::Leave,
        }
    }
}
