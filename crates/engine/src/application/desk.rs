//! The bank's side of the contract with an application: it follows each job through begin, effect and end, refuses a
//! repeated idempotency key, and logs all of that. Its memory is not in a store, so no fault reaches it.

use std::collections::{BTreeMap, BTreeSet};

use locks::application::{Mishap, Naming, Note, Profile, SCHEDULE};
use locks::event::{EffectAnswer, Kind, Source, Why};
use locks::guard::Guard;
use locks::ids::{AttemptId, Gate, SinkName, Slot};
use locks::machine::{Outcome, TaskState};
use schedulers::ticks::{SlotError, Ticks};
use tokio::sync::oneshot;

use crate::clock::now_us;
use crate::run::log::Recorder;

/// The most effects and jobs, counted together, that one run may have. This bounds the size of its log.
const MAX_CALLS: usize = 1000;

/// Where a job is held: before its effect, or before it learns that the effect is done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HoldAt {
    Begin,
    Effect,
}

/// A job whose answer the bank keeps back until this is dropped.
pub(super) struct Held {
    pub replica: String,
    pub job: usize,
    _release: oneshot::Sender<()>,
}

struct Trap {
    at: HoldAt,
    /// Only a job of a later tick is held.
    after_tick: i64,
    caught: oneshot::Sender<Held>,
}

/// The parameters of a job's first call.
#[derive(Debug, Default, serde::Deserialize)]
pub(super) struct Call {
    pub slot: Option<String>,
    pub key: Option<String>,
    pub idempotency_key: Option<String>,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    /// The caller is being killed, or the run is over. That is no mistake of the application.
    #[error("this job is over")]
    Over,
    #[error("the run has had more than {MAX_CALLS} calls")]
    TooMany,
    #[error("its `slot` is {text:?}, and {error}")]
    Slot { text: String, error: SlotError },
    #[error("{0}")]
    Request(String),
}

struct Job {
    attempt: AttemptId,
    slot: Slot,
    naming: Naming,
    idempotency_key: Option<String>,
    answer: Option<EffectAnswer>,
    state: JobState,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum JobState {
    Running,
    /// It has called `/end`.
    Ended,
    /// Its replica is gone, or its client has hung up.
    Dropped,
}

pub(super) struct Desk {
    recorder: Recorder,
    ticks: Ticks,
    /// The incarnation of each replica that is alive.
    alive: BTreeMap<String, u32>,
    ready: BTreeSet<String>,
    jobs: Vec<Job>,
    calls: usize,
    effects: BTreeMap<Slot, u32>,
    /// The tick that each idempotency key has paid for.
    keys: BTreeMap<String, Slot>,
    trap: Option<Trap>,
    named: BTreeSet<Mishap>,
}

impl Desk {
    pub(super) fn new(recorder: Recorder, profile: Profile) -> Desk {
        Desk {
            recorder,
            ticks: Ticks::new(profile),
            alive: BTreeMap::new(),
            ready: BTreeSet::new(),
            jobs: Vec::new(),
            calls: 0,
            effects: BTreeMap::new(),
            keys: BTreeMap::new(),
            trap: None,
            named: BTreeSet::new(),
        }
    }

    pub(super) fn admit(&mut self, replica: &str, incarnation: u32) {
        self.alive.insert(replica.to_owned(), incarnation);
    }

    /// Ends a replica's jobs without an event, and refuses its calls until it is admitted again.
    pub(super) fn forget(&mut self, replica: &str) {
        self.alive.remove(replica);
        self.ready.remove(replica);
        self.jobs.iter_mut().filter(|job| job.attempt.replica == replica).for_each(|job| job.state = JobState::Dropped);
    }

    /// Logs that a replica is up, unless that is known.
    pub(super) fn ready(&mut self, replica: &str) -> Result<u32, Refusal> {
        let incarnation = *self.alive.get(replica).ok_or(Refusal::Over)?;
        if self.ready.insert(replica.to_owned()) {
            self.recorder.record(
                now_us(),
                None,
                Source::Replica { name: replica.to_owned(), incarnation },
                Kind::Ready,
            );
        }
        Ok(incarnation)
    }

    /// Begins a job, and returns its number.
    pub(super) fn begin(&mut self, replica: &str, call: Call, now_ms: i64) -> Result<usize, Refusal> {
        let incarnation = self.ready(replica)?;
        self.count_call()?;
        let assigned = self.ticks.assign(call.slot.as_deref(), call.key.as_deref(), now_ms);
        let text = crate::text::shortened(&call.slot.unwrap_or_default(), 60);
        let (fire_ms, naming) = assigned.map_err(|error| Refusal::Slot { text, error })?;
        let attempt = AttemptId { replica: replica.to_owned(), incarnation, n: self.jobs.len() as u32 + 1 };
        let slot = Slot { schedule: SCHEDULE.to_owned(), fire_ms };
        let has_idempotency_key = call.idempotency_key.is_some();
        let job = Job {
            attempt,
            slot,
            naming,
            idempotency_key: call.idempotency_key,
            answer: None,
            state: JobState::Running,
        };
        let id = || job.attempt.clone();
        self.log(
            &job,
            Kind::SlotDue { attempt: id(), slot: job.slot.clone(), lock: SCHEDULE.to_owned(), by_timer: true },
        );
        self.log(&job, Kind::Application { note: Note::Called { attempt: id(), naming, has_idempotency_key } });
        self.log(&job, Kind::Entered { attempt: id(), lock: SCHEDULE.to_owned(), epoch: None });
        self.jobs.push(job);
        Ok(self.jobs.len() - 1)
    }

    /// Accepts a job's effect, unless its idempotency key has been paid before.
    pub(super) fn effect(&mut self, number: usize, idempotency_key: Option<String>) -> Result<EffectAnswer, Refusal> {
        if self.jobs.get(number).is_some_and(|job| job.state == JobState::Ended) {
            return Err(Refusal::Request("it called /effect after /end. Begin a new job for each run".to_owned()));
        }
        let job = self.running(number)?;
        let (attempt, slot) = (job.attempt.clone(), job.slot.clone());
        if idempotency_key.is_some() && job.idempotency_key.is_none() {
            let note = Note::Called { attempt: attempt.clone(), naming: job.naming, has_idempotency_key: true };
            self.log(job, Kind::Application { note });
        }
        let key = idempotency_key.or_else(|| job.idempotency_key.clone());
        self.count_call()?;
        let paid_for = key.as_ref().and_then(|key| self.keys.get(key));
        let answer =
            if paid_for.is_some() { EffectAnswer::Rejected(Guard::UniqueSlot) } else { EffectAnswer::Accepted };
        if paid_for.is_some_and(|other| *other != slot) {
            let text = "Two ticks had the same idempotency key, so the bank refused the later one. Make the key from the \
                        planned time of the tick, and send that time as `slot`.";
            self.mishap(Mishap::KeyReused, text.to_owned());
        }
        let effects = self.effects.entry(slot.clone()).or_default();
        *effects += u32::from(answer == EffectAnswer::Accepted);
        let nth = *effects;
        let text = match key {
            Some(key) => {
                let text = format!("effect, Idempotency-Key: {}", crate::text::shortened(&key, 100));
                self.keys.entry(key).or_insert_with(|| slot.clone());
                text
            }
            None => "effect".to_owned(),
        };
        self.jobs[number].answer = Some(answer.clone());
        let sink = SinkName::Bank;
        let sent =
            Kind::EffectSent { attempt: attempt.clone(), slot: slot.clone(), sink, epoch: None, within: None, text };
        self.log(&self.jobs[number], sent);
        let settled =
            Kind::EffectSettled { attempt, lock: SCHEDULE.to_owned(), slot, epoch: None, answer: answer.clone(), nth };
        self.recorder.record(now_us(), None, Source::Sink(sink), settled);
        Ok(answer)
    }

    /// Logs an event of a job, unless the job is over.
    pub(super) fn report(&self, number: usize, kind: impl FnOnce(AttemptId) -> Kind) {
        if let Ok(job) = self.running(number) {
            self.log(job, kind(job.attempt.clone()));
        }
    }

    pub(super) fn end(&mut self, number: usize) -> Result<(), Refusal> {
        let (outcome, why) = match self.running(number)?.answer {
            Some(EffectAnswer::Accepted) => (Outcome::Executed, Why::EffectAccepted),
            Some(_) => (Outcome::Failed, Why::EffectRejected),
            None => (Outcome::Failed, Why::HandlerFailed),
        };
        self.finish(number, outcome, why);
        self.jobs[number].state = JobState::Ended;
        Ok(())
    }

    /// Ends a job whose client has closed its connection. Returns the replica if the job was still running.
    pub(super) fn hang_up(&mut self, number: usize) -> Option<String> {
        let replica = self.running(number).ok()?.attempt.replica.clone();
        self.finish(number, Outcome::Failed, Why::Cancelled);
        self.jobs[number].state = JobState::Dropped;
        Some(replica)
    }

    fn finish(&self, number: usize, outcome: Outcome, why: Why) {
        let slot = self.jobs[number].slot.clone();
        self.report(number, |attempt| Kind::Left { attempt, lock: SCHEDULE.to_owned(), why: why.into() });
        self.report(number, |attempt| Kind::Task { attempt, from: TaskState::Running, to: TaskState::Releasing });
        self.report(number, |attempt| Kind::Finished { attempt, slot, outcome, why: why.into() });
    }

    pub(super) fn is_running(&self, number: usize) -> bool {
        self.running(number).is_ok()
    }

    fn running(&self, number: usize) -> Result<&Job, Refusal> {
        let job = self.jobs.get(number).ok_or_else(|| Refusal::Request("no such job has begun".to_owned()))?;
        if job.state == JobState::Running { Ok(job) } else { Err(Refusal::Over) }
    }

    /// Holds the next job of a tick after `after_tick`.
    pub(super) fn set_trap(&mut self, at: HoldAt, after_tick: i64) -> oneshot::Receiver<Held> {
        let (caught, receiver) = oneshot::channel();
        self.trap = Some(Trap { at, after_tick, caught });
        receiver
    }

    /// If the trap catches this job, returns what completes when the job may go on.
    pub(super) fn catch(&mut self, number: usize, at: HoldAt) -> Option<oneshot::Receiver<()>> {
        let job = self.running(number).ok()?;
        let (replica, tick) = (job.attempt.replica.clone(), job.slot.fire_ms);
        let trap = self.trap.take_if(|trap| trap.at == at && tick > trap.after_tick)?;
        let (release, released) = oneshot::channel();
        trap.caught.send(Held { replica, job: number, _release: release }).ok()?;
        self.report(number, |attempt| Kind::GateReached {
            attempt,
            gate: at.gate(),
            text: String::new(),
            params: Vec::new(),
        });
        Some(released)
    }

    /// Logs the first mishap of each kind.
    pub(super) fn mishap(&mut self, mishap: Mishap, text: String) {
        if self.named.insert(mishap) {
            self.recorder.note(Kind::Application { note: Note::Mishap { mishap, text } });
        }
    }

    fn count_call(&mut self) -> Result<(), Refusal> {
        self.calls += 1;
        if self.calls > MAX_CALLS { Err(Refusal::TooMany) } else { Ok(()) }
    }

    fn log(&self, job: &Job, kind: Kind) {
        let source = Source::Replica { name: job.attempt.replica.clone(), incarnation: job.attempt.incarnation };
        self.recorder.record(now_us(), None, source, kind);
    }
}

impl HoldAt {
    /// The gate of the lab's replicas that is at the same place.
    pub(super) fn gate(self) -> Gate {
        match self {
            HoldAt::Begin => Gate::Effect,
            HoldAt::Effect => Gate::Leave,
        }
    }
}
