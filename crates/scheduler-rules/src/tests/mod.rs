//! Tests on written logs. `server/tests/application` tests real applications.

mod advice;
mod check;
mod items;
mod manifest;
mod owner;
mod releases;
mod report;
mod requirement;
mod spellings;
mod ticks;
mod unexplained;
mod verdict;
mod witness;

use std::collections::BTreeMap;
use std::num::NonZeroU16;
use std::ops::Range;

use domain::action::Direction;
use domain::application::{
    AppProblem, BankErrorTiming, Note, Profile, SCHEDULE, Store, StoreSet, Strike, TickNaming, Trial,
};
use domain::catalog::Schedule;
use domain::event::{EffectAnswer, EndReason, Fault, Kind, ProcessName, ProcessState, Source, Why};
use domain::guard::Guard;
use domain::ids::{AttemptId, Endpoint, SinkName, Slot};
use domain::item;
use domain::machine::Outcome;
use domain::setup::Setup;
use domain::test_log;

use crate::advice::AppAdvice;
use crate::history::History;
use crate::requirement::Requirement;
use crate::verdict::AppVerdict;
use crate::version::RULES;

/// When the logs begin: 00:00:00 on some day.
const START_MS: i64 = 1_798_761_600_000;

pub(crate) const PROFILE: Profile = Profile::new(StoreSet::of(Store::None), NonZeroU16::new(10).unwrap(), 30);

pub(crate) const UNALIGNED: Profile = Profile { is_aligned: false, ..PROFILE };

/// How a job ends.
#[derive(Clone, Copy, PartialEq)]
enum JobEnd {
    Pays,
    Refused,
    Cancelled,
}

/// A log under construction. Times are in seconds since `START_MS`.
#[derive(Clone)]
struct LogBuilder {
    profile: Profile,
    events: Vec<(f64, Source, Kind)>,
    jobs: u32,
    /// The connection of the next requests.
    connection: u64,
    /// The replica whose next jobs run in its second process.
    restarted: Option<&'static str>,
    /// The item of the next jobs.
    item: Option<&'static str>,
    /// The items that are due at every tick.
    due: &'static [&'static str],
    /// How the next jobs name their tick, given its time.
    naming: fn(i64) -> TickNaming,
}

fn ms(at_s: f64) -> i64 {
    START_MS + (at_s * 1000.0) as i64
}

fn slot(tick_s: f64) -> Slot {
    Slot { schedule: SCHEDULE.to_owned(), fire_ms: ms(tick_s) }
}

fn planned(given_ms: i64) -> TickNaming {
    TickNaming::Slot { given_ms }
}

fn replica(name: &str) -> Source {
    Source::Replica { name: name.to_owned(), incarnation: 1 }
}

impl LogBuilder {
    /// A and B have been started.
    fn started(profile: Profile, trial: Trial) -> LogBuilder {
        let mut log = LogBuilder {
            profile,
            events: Vec::new(),
            jobs: 0,
            connection: 1,
            restarted: None,
            item: None,
            due: &[],
            naming: |_| TickNaming::Arrival,
        };
        log.note(0.0, Note::Trial { trial }).note(0.0, Note::Rules { version: RULES });
        for name in ["A", "B"] {
            let process = ProcessName::Replica(name.to_owned());
            let started = Kind::Process { process, pid: 1, incarnation: 1, state: ProcessState::Started };
            log.events.push((0.0, Source::Runner, started));
        }
        log
    }

    fn named(mut self, naming: fn(i64) -> TickNaming) -> LogBuilder {
        self.naming = naming;
        self
    }

    fn up(profile: Profile, trial: Trial) -> LogBuilder {
        let mut log = LogBuilder::started(profile, trial);
        log.events.extend(["A", "B"].map(|name| (1.0, replica(name), Kind::Ready)));
        log
    }

    /// A has run the tick at 10 s, and judging has begun.
    fn watched(profile: Profile, trial: Trial) -> LogBuilder {
        let mut log = LogBuilder::up(profile, trial);
        log.on_time(&[10.0]).note(11.5, Note::Watching).note(11.5, Note::Healed);
        log
    }

    fn note(&mut self, at_s: f64, note: Note) -> &mut LogBuilder {
        self.events.push((at_s, Source::Runner, Kind::Application { note }));
        self
    }

    fn app_problem(&mut self, app_problem: AppProblem, text: &str) -> &mut LogBuilder {
        self.note(2.0, Note::AppProblem { app_problem, text: text.to_owned() })
    }

    fn on_time(&mut self, ticks_s: &[f64]) -> &mut LogBuilder {
        ticks_s.iter().for_each(|tick_s| _ = self.job("A", *tick_s, *tick_s..tick_s + 1.0, JobEnd::Pays));
        self
    }

    fn job(&mut self, name: &str, tick_s: f64, span: Range<f64>, job_end: JobEnd) -> &mut LogBuilder {
        self.jobs += 1;
        let incarnation = 1 + u32::from(self.restarted == Some(name));
        let attempt = AttemptId { replica: name.to_owned(), incarnation, n: self.jobs };
        let schedule = item::schedule(self.item);
        let lock = || schedule.clone();
        let slot = |tick_s| Slot { schedule: lock(), fire_ms: ms(tick_s) };
        let has_idempotency_key = job_end == JobEnd::Refused;
        let naming = (self.naming)(ms(tick_s));
        let called = Note::Called { attempt: attempt.clone(), naming, has_idempotency_key, idempotency_key_id: None };
        let begin = [
            Kind::SlotDue { attempt: attempt.clone(), slot: slot(tick_s), lock: lock(), by_timer: true },
            Kind::Application { note: called },
            Kind::Entered { attempt: attempt.clone(), lock: lock(), epoch: None },
        ];
        self.events.extend(begin.map(|kind| (span.start, replica(name), kind)));
        if job_end != JobEnd::Cancelled {
            let answer = if job_end == JobEnd::Pays {
                EffectAnswer::Accepted
            } else {
                EffectAnswer::Rejected(Guard::UniqueSlot)
            };
            let attempt = attempt.clone();
            let settled =
                Kind::EffectSettled { attempt, lock: lock(), slot: slot(tick_s), epoch: None, answer, nth: 1 };
            self.events.push((span.end, Source::Sink(SinkName::Bank), settled));
        }
        let outcome = if job_end == JobEnd::Pays { Outcome::Executed } else { Outcome::Failed };
        let end = [
            Kind::Left { attempt: attempt.clone(), lock: lock(), why: Why::Unstated.into() },
            Kind::Finished { attempt, slot: slot(tick_s), outcome, why: Why::Unstated.into() },
        ];
        self.events.extend(end.map(|kind| (span.end, replica(name), kind)));
        self
    }

    /// Ends the log. Adds the ticks that the engine expects.
    fn until(&self, end_s: f64) -> History {
        let mut events = self.events.clone();
        let is_watched = events.iter().any(|(_, _, kind)| *kind == Kind::Application { note: Note::Watching });
        let ticks = (2..).map(|nth| f64::from(nth) * 10.0).take_while(|tick_s| *tick_s <= end_s);
        for tick_s in ticks.filter(|_| is_watched && self.profile.is_aligned && !self.profile.is_poller) {
            let fired = Kind::SlotFired { slot: slot(tick_s), lock: SCHEDULE.to_owned(), to: Vec::new() };
            events.push((tick_s, Source::Runner, fired));
        }
        events.sort_by(|one, other| one.0.total_cmp(&other.0));
        events.retain(|(at_s, ..)| *at_s <= end_s);
        events.push((end_s, Source::Runner, Kind::Ended { why: EndReason::Done }));
        let schedules = self.due.iter().map(|due| Schedule::new(&item::schedule(Some(due)), "@every 10s")).collect();
        let began = Kind::Began {
            run: String::new(),
            name: String::new(),
            title: String::new(),
            tag: None,
            script: String::new(),
            wall_ms: START_MS,
            setup: Box::new(Setup { application: Some(self.profile), schedules, ..Setup::default() }),
            catalog: Vec::new(),
            is_live: None,
        };
        events.insert(0, (0.0, Source::Runner, began));
        let mut log = Vec::new();
        for (at_s, source, kind) in events {
            test_log::push(&mut log, (at_s * 1e6) as u64, source, kind);
        }
        History::of(&log).unwrap()
    }

    fn strike(&mut self, tick_s: f64, strike: Strike, replica: &str) -> &mut LogBuilder {
        let at_s = if strike == Strike::InJob { tick_s + 0.05 } else { tick_s - 1.0 };
        self.note(at_s, Note::Strike { strike, replica: Some(replica.to_owned()), tick_ms: ms(tick_s) })
    }

    fn item(&mut self, item: &'static str) -> &mut LogBuilder {
        self.item = Some(item);
        self
    }

    fn request(&mut self, at_s: f64, replica: &str, text: &str) -> &mut LogBuilder {
        let is_sql = crate::requests::begins_with_any(text, "update select insert delete begin commit");
        let endpoint = if is_sql { Endpoint::Postgres } else { Endpoint::Redis(1) };
        let source = Source::Link { replica: replica.to_owned(), endpoint };
        let text = text.to_owned();
        let kind = Kind::AdapterTraffic {
            connection: self.connection,
            nth: 1,
            direction: Direction::Request,
            text,
            is_held: false,
        };
        self.events.push((at_s, source, kind));
        self
    }

    /// Answers the request that was added last.
    fn reply(&mut self, text: &str) -> &mut LogBuilder {
        let (at_s, source, _) = self.events.last().unwrap().clone();
        let text = text.to_owned();
        let kind = Kind::AdapterTraffic {
            connection: self.connection,
            nth: 1,
            direction: Direction::Reply,
            text,
            is_held: false,
        };
        self.events.push((at_s, source, kind));
        self
    }

    fn fault(&mut self, span: Range<f64>, what: Fault) -> &mut LogBuilder {
        let fault = self.events.len() as u32;
        self.events.push((span.start, Source::Runner, Kind::FaultBegan { fault, what: what.clone() }));
        self.events.push((span.end, Source::Runner, Kind::FaultEnded { fault, what }));
        self
    }

    /// Starts a second process of a replica, which is up at the end of `span`.
    fn restart(&mut self, name: &'static str, span: Range<f64>) -> &mut LogBuilder {
        let process = ProcessName::Replica(name.to_owned());
        let started = Kind::Process { process, pid: 2, incarnation: 2, state: ProcessState::Started };
        self.events.push((span.start, Source::Runner, started));
        self.events.push((span.end, Source::Replica { name: name.to_owned(), incarnation: 2 }, Kind::Ready));
        self.restarted = Some(name);
        self
    }

    fn bank_fails(&mut self, at_s: f64) -> &mut LogBuilder {
        let attempt = AttemptId { replica: "A".to_owned(), incarnation: 1, n: self.jobs };
        self.note(at_s, Note::BankFailed { attempt, error: BankErrorTiming::AfterPaying })
    }

    fn verdict(&self) -> AppVerdict {
        AppVerdict::of(&self.until(82.0))
    }
}

const TICKS: [f64; 7] = [20.0, 30.0, 40.0, 50.0, 60.0, 70.0, 80.0];

fn ticks_but(missing: &[f64]) -> Vec<f64> {
    TICKS.into_iter().filter(|tick| !missing.contains(tick)).collect()
}

fn without(trial: Trial, missing: &[f64]) -> LogBuilder {
    let mut log = LogBuilder::watched(PROFILE, trial);
    log.on_time(&ticks_but(missing));
    log
}

fn cut_thrice(missing: &[f64]) -> LogBuilder {
    let mut log = without(Trial::Cut, missing);
    log.strike(20.0, Strike::InJob, "A").strike(40.0, Strike::AcrossTick, "A").strike(60.0, Strike::AcrossTick, "B");
    log
}

fn sentences(verdicts: &BTreeMap<Trial, AppVerdict>) -> Vec<String> {
    AppAdvice::of(verdicts, &PROFILE, 2, Requirement::Default, "").sentences()
}

#[track_caller]
fn assert_report_has(trial: Trial, verdict: AppVerdict, parts: &[&str]) {
    let own = [verdict.label(), verdict.sentences.join(" "), verdict.remarks.join(" ")].join(" ");
    let verdicts = [(trial, verdict)].into();
    let text = own + &Requirement::Default.conclusion(&verdicts).text + &sentences(&verdicts).join(" ");
    assert!(parts.iter().all(|part| text.contains(part)), "{parts:?} in {text}");
}

fn with_items(due: &'static [&'static str], missing_a: &[f64], missing_b: &[f64]) -> LogBuilder {
    let mut log = LogBuilder { due, ..LogBuilder::up(PROFILE, Trial::Pause) };
    log.item("a").on_time(&[10.0]).on_time(&ticks_but(missing_a)).item("b").on_time(&ticks_but(missing_b));
    log.note(11.5, Note::Watching).note(11.5, Note::Healed);
    log
}

/// Like [`without`], for a job that sends `slot`.
fn named(trial: Trial, missing: &[f64]) -> LogBuilder {
    let mut log = LogBuilder::up(PROFILE, trial).named(planned);
    log.on_time(&[10.0]).note(11.5, Note::Watching).note(11.5, Note::Healed).on_time(&ticks_but(missing));
    log
}

fn kill(name: &str) -> Fault {
    Fault::Kill { process: ProcessName::Replica(name.to_owned()) }
}

fn pause(name: &str) -> Fault {
    Fault::Pause { process: ProcessName::Replica(name.to_owned()) }
}

fn sigterm(name: &str) -> Fault {
    Fault::Restart { process: ProcessName::Replica(name.to_owned()) }
}

fn hold(name: &str) -> Fault {
    Fault::Hold { replica: name.to_owned(), endpoint: Endpoint::Redis(1), direction: Direction::Request }
}
