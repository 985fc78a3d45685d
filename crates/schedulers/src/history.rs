//! What the log of an application's run says so far. The engine asks it when to go on, and the verdict is computed from
//! it. All times are wall-clock milliseconds.

use std::collections::{BTreeMap, BTreeSet};

use locks::application::{Mishap, Naming, Note, Profile, Trial};
use locks::event::{EffectAnswer, EndReason, Event, Kind, ProcessName, ProcessState, Source};
use locks::ids::{AttemptId, Endpoint};
use locks::judge::{Judge, Verdict};
use locks::log_model::Attempt;
use locks::machine::Outcome;

use crate::ticks;

/// A replica that does not call `ready` is up this long after its first request to a store.
const UP_AFTER_MS: i64 = 3000;

#[derive(Clone, Debug)]
pub struct History {
    pub profile: Profile,
    pub trial: Trial,
    /// The start of the run on the monotonic clock and on the wall clock.
    origin: (u64, i64),
    judge: Judge,
    attempts: BTreeMap<AttemptId, Tracked>,
    /// Each process that a replica has had, by name and incarnation.
    lives: BTreeMap<(String, u32), Life>,
    pub(crate) stores_used: BTreeSet<Endpoint>,
    pub(crate) mishaps: Vec<(Mishap, String)>,
    /// The first reason why the run proves nothing.
    pub(crate) trouble: Option<String>,
    watching_us: Option<u64>,
    pub(crate) healed_ms: Option<i64>,
    pub(crate) now_ms: i64,
    pub(crate) ended: Option<EndReason>,
}

#[derive(Clone, Debug, Default)]
struct Tracked {
    attempt: Attempt,
    /// How the job named its tick, and whether it sent an idempotency key.
    called: Option<(Naming, bool)>,
    /// When the bank accepted an effect of this attempt.
    paid_ms: Vec<i64>,
    is_refused: bool,
}

#[derive(Clone, Debug, Default)]
struct Life {
    first_request_ms: Option<i64>,
    is_ready: bool,
    gone_ms: Option<i64>,
}

/// One execution of the job.
#[derive(Clone, Debug)]
pub struct Job<'a> {
    pub replica: &'a str,
    pub tick: i64,
    pub began_ms: i64,
    /// `None` while the job runs.
    pub ended_ms: Option<i64>,
    pub paid_ms: &'a [i64],
    /// Whether the bank refused its effect as a repeat.
    pub is_refused: bool,
    /// Whether it made all three calls, and its effect was accepted.
    pub is_complete: bool,
    pub naming: Naming,
    pub has_idempotency_key: bool,
    /// The number of the event with which it began.
    pub(crate) seq: u64,
}

impl Job<'_> {
    pub fn has_paid(&self) -> bool {
        !self.paid_ms.is_empty()
    }
}

impl History {
    /// Reads a log. Returns `None` unless it begins like the log of an application.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Option<History> {
        let mut events = events.into_iter();
        let first = events.next()?;
        let Kind::Began { setup, wall_ms, .. } = &first.kind else { return None };
        let mut history = History {
            profile: setup.application?,
            trial: Trial::Healthy,
            origin: (first.at_us, *wall_ms),
            judge: Judge::default(),
            attempts: BTreeMap::new(),
            lives: BTreeMap::new(),
            stores_used: BTreeSet::new(),
            mishaps: Vec::new(),
            trouble: None,
            watching_us: None,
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
        match (&event.kind, &event.source) {
            (Kind::Application { note }, _) => self.push_note(note, event.at_us),
            (Kind::Process { process: ProcessName::Replica(name), incarnation, state, .. }, _) => {
                let life = self.lives.entry((name.clone(), *incarnation)).or_default();
                life.gone_ms = life.gone_ms.or((*state == ProcessState::Gone).then_some(at_ms));
            }
            (Kind::Ready, Source::Replica { name, incarnation }) => {
                self.lives.entry((name.clone(), *incarnation)).or_default().is_ready = true;
            }
            (Kind::AdapterTraffic { .. }, Source::Link { replica, endpoint }) => {
                self.stores_used.insert(*endpoint);
                if let Some((_, life)) = self.lives.iter_mut().rfind(|((name, _), _)| name == replica) {
                    life.first_request_ms.get_or_insert(at_ms);
                }
            }
            (Kind::EffectSettled { attempt, answer, .. }, _) => {
                let tracked = self.attempts.entry(attempt.clone()).or_default();
                match answer {
                    EffectAnswer::Accepted => tracked.paid_ms.push(at_ms),
                    _ => tracked.is_refused = true,
                }
            }
            (Kind::Trouble { problem }, _) => _ = self.trouble.get_or_insert_with(|| problem.text.clone()),
            (Kind::Ended { why }, _) => self.ended = Some(*why),
            (kind, _) => {
                if let Some(id) = kind.attempt() {
                    self.attempts.entry(id.clone()).or_default().attempt.apply(event);
                }
            }
        }
    }

    fn push_note(&mut self, note: &Note, at_us: u64) {
        match note {
            Note::Trial { trial } => self.trial = *trial,
            Note::Output { .. } => {}
            Note::Called { attempt, naming, has_idempotency_key } => {
                self.attempts.entry(attempt.clone()).or_default().called = Some((*naming, *has_idempotency_key));
            }
            Note::Watching => self.watching_us = Some(at_us),
            Note::Healed => self.healed_ms = Some(self.wall_ms(at_us)),
            Note::Mishap { mishap, text } => self.mishaps.push((*mishap, text.clone())),
        }
    }

    pub(crate) fn wall_ms(&self, at_us: u64) -> i64 {
        self.origin.1.saturating_add_unsigned(at_us.saturating_sub(self.origin.0) / 1000)
    }

    pub(crate) fn watching_ms(&self) -> Option<i64> {
        self.watching_us.map(|at_us| self.wall_ms(at_us))
    }

    /// The judge's findings since judging began.
    pub(crate) fn judged(&self) -> Verdict {
        self.judge.verdict_since(0, self.watching_us.unwrap_or(0))
    }

    /// All executions of the job, in the order in which they began.
    pub fn jobs(&self) -> Vec<Job<'_>> {
        let jobs = self.attempts.iter().filter_map(|(id, tracked)| {
            let entered = tracked.attempt.entered?;
            let (naming, has_idempotency_key) = tracked.called?;
            let gone_ms = self.lives.get(&(id.replica.clone(), id.incarnation)).and_then(|life| life.gone_ms);
            Some(Job {
                replica: &id.replica,
                tick: tracked.attempt.slot.as_ref()?.fire_ms,
                began_ms: self.wall_ms(entered.at_us),
                ended_ms: tracked.attempt.left_us().map(|at_us| self.wall_ms(at_us)).or(gone_ms),
                paid_ms: &tracked.paid_ms,
                is_refused: tracked.is_refused,
                is_complete: tracked.attempt.outcome() == Some(Outcome::Executed),
                naming,
                has_idempotency_key,
                seq: entered.seq,
            })
        });
        let mut jobs: Vec<Job> = jobs.collect();
        jobs.sort_by_key(|job| job.seq);
        jobs
    }

    /// The newest process of each replica that has been started.
    fn current_lives(&self) -> BTreeMap<&str, &Life> {
        self.lives.iter().map(|((name, _), life)| (name.as_str(), life)).collect()
    }

    /// The replicas that have been started, but are not up.
    pub fn down(&self) -> Vec<&str> {
        let lives = self.current_lives().into_iter();
        lives.filter(|(_, life)| !life.is_ready || life.gone_ms.is_some()).map(|(name, _)| name).collect()
    }

    /// The replicas that have not called `ready`, but have talked to a store for long enough to count as up.
    pub fn up_by_traffic(&self, now_ms: i64) -> Vec<String> {
        let is_due = |life: &Life| life.first_request_ms.is_some_and(|first_ms| first_ms + UP_AFTER_MS <= now_ms);
        let lives = self.current_lives().into_iter();
        let newly_up = lives.filter(|(_, life)| !life.is_ready && life.gone_ms.is_none() && is_due(life));
        newly_up.map(|(name, _)| name.to_owned()).collect()
    }

    /// Whether going on is pointless, because the run can no longer be judged.
    pub fn is_spoiled(&self) -> bool {
        self.trouble.is_some() || self.mishaps.iter().any(|(mishap, _)| mishap.spoils_the_run()) || self.keeps_exiting()
    }

    /// Whether the application has exited again and again before judging began.
    pub(crate) fn keeps_exiting(&self) -> bool {
        let exits = self.mishaps.iter().filter(|(mishap, _)| *mishap == Mishap::Exited).count();
        self.watching_us.is_none() && exits > 2 * self.current_lives().len()
    }

    /// Whether the job has run although the declared store has seen no request.
    pub fn bypasses_links(&self) -> bool {
        let is_unused = self.profile.store.endpoint().is_some_and(|store| !self.stores_used.contains(&store));
        is_unused && self.jobs().iter().any(|job| job.is_complete)
    }

    pub(crate) fn is_on_time(&self, job: &Job) -> bool {
        job.began_ms < job.tick + self.profile.period_ms()
    }

    /// Returns the tick of a job that has begun after `since_ms` and is complete, once no other job runs that tick.
    pub fn completed_since(&self, since_ms: i64) -> Option<i64> {
        let jobs = self.jobs();
        let is_over = |tick: i64| jobs.iter().all(|job| job.tick != tick || job.ended_ms.is_some());
        let is_new = |job: &&Job| job.is_complete && job.began_ms >= since_ms && self.is_on_time(job);
        jobs.iter().filter(is_new).map(|job| job.tick).find(|tick| is_over(*tick))
    }

    /// How many ticks in a row must run on time before the run may end.
    pub fn ticks_to_see(&self) -> i64 {
        let after_fault = if self.profile.period_s.get() >= 60 { 1 } else { 2 };
        after_fault + i64::from(self.trial == Trial::Healthy)
    }

    /// Whether the application is back to normal: all replicas are up, no job runs, and the newest ticks came after the
    /// fault and ran on time.
    pub fn has_recovered(&self, now_ms: i64) -> bool {
        let Some(healed_ms) = self.healed_ms else { return false };
        let jobs = self.jobs();
        let is_new = |job: &&Job| job.has_paid() && job.began_ms > healed_ms && self.is_on_time(job);
        let done: BTreeSet<i64> = jobs.iter().filter(is_new).map(|job| job.tick).collect();
        let period_ms = self.profile.period_ms();
        let is_steady = if self.profile.is_aligned {
            let latest = ticks::latest(&self.profile, now_ms);
            (0..self.ticks_to_see()).all(|back| done.contains(&(latest - back * period_ms)))
        } else {
            let since_ms = now_ms - self.ticks_to_see() * (period_ms + period_ms / 4);
            done.range(since_ms..).count() as i64 >= self.ticks_to_see()
        };
        is_steady && self.down().is_empty() && jobs.iter().all(|job| job.ended_ms.is_some())
    }
}
