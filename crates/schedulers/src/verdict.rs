//! Judges one run of an application. A black box never says that it has given up, so a missing run is reported as "not
//! run within N s", and only after the engine has waited for the application to recover.

use std::collections::{BTreeMap, BTreeSet};

use locks::application::{Naming, Profile, Store, Trial};
use locks::event::EndReason;
use locks::outcome::{Summary, TickNote, TickOutcome, TickResult};
use serde::{Deserialize, Serialize};

use crate::check;
use crate::history::{History, Job};
use crate::words::{clock, listed, seconds};

/// A schedule has stopped if the run's last periods, this many, had no effect.
const SILENT_PERIODS: i64 = 3;

const REPEAT_AT_START: &str =
    "While the replicas started, a tick was paid more than once. That was before the fault, so it does not count here.";
const CURRENT_TIME: &str = "Each `slot` was the time of its call. If your job sends the current time, a correct retry \
     looks just like this, so send the planned time.";

/// One word of a verdict. The worst come first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Word {
    Stopped,
    Twice,
    Lost,
    Skipped,
    Gap,
    Overlap,
    Late,
    Once,
    Inconclusive,
    NotApplicable,
}

impl Word {
    pub fn name(self) -> &'static str {
        match self {
            Word::Stopped => "stopped",
            Word::Twice => "twice",
            Word::Lost => "lost",
            Word::Skipped => "skipped",
            Word::Gap => "gap",
            Word::Overlap => "overlap",
            Word::Late => "late",
            Word::Once => "once",
            Word::Inconclusive => "inconclusive",
            Word::NotApplicable => "not applicable",
        }
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Verdict {
    /// What pages and reports show. `None` if the run was inconclusive or not applicable.
    pub outcome: Option<Summary>,
    /// The result of each tick that was judged.
    pub ticks: Vec<TickResult>,
    /// How many ticks no replica began.
    pub skipped: usize,
    pub words: BTreeSet<Word>,
    /// Says what happened, in one sentence for each word.
    pub sentences: Vec<String>,
    /// What else the author should know, such as a process that exited.
    pub remarks: Vec<String>,
    /// How many repeats the bank refused because of their idempotency key.
    pub refused: usize,
    pub sends_idempotency_key: bool,
    /// Whether the time of a job's call had to decide its tick.
    pub is_by_arrival: bool,
    /// Whether a replica paid a tick that another had just finished.
    pub repeats_finished_tick: bool,
}

impl Verdict {
    pub fn inconclusive(why: impl Into<String>) -> Verdict {
        Verdict::default().with(Word::Inconclusive, why.into())
    }

    /// Returns the verdict of a fault that this set-up cannot have.
    pub fn not_applicable(trial: Trial, profile: &Profile, replicas: usize) -> Option<Verdict> {
        let why = match (trial, profile.store) {
            (
                Trial::Cut | Trial::StoreRestart | Trial::StoreEmptied | Trial::SlowStart | Trial::Failover,
                Store::None,
            ) => "The application has no store.",
            (Trial::StoreEmptied, Store::Postgres) => "Postgres keeps its data in a restart.",
            (Trial::SlowStart, _) if replicas < 2 => "This fault needs a second replica.",
            _ => return None,
        };
        Some(Verdict::default().with(Word::NotApplicable, why.to_owned()))
    }

    pub fn of(history: &History) -> Verdict {
        let verdict = match (check::flaw(history).or_else(|| history.trouble.clone()), history.watching_ms()) {
            (Some(why), _) => Verdict::inconclusive(why),
            (None, Some(watching_ms)) if history.ended == Some(EndReason::Done) => {
                Run::new(history, watching_ms).judge()
            }
            (None, _) => Verdict::inconclusive("The run was broken off."),
        };
        let mut kinds = BTreeSet::new();
        let mishaps = history.mishaps.iter().filter(|(mishap, _)| kinds.insert(*mishap)).map(|(_, text)| text);
        let remarks = mishaps.filter(|text| !verdict.sentences.iter().any(|said| said.contains(*text)));
        Verdict { remarks: remarks.cloned().collect(), ..verdict }
    }

    fn with(mut self, word: Word, sentence: String) -> Verdict {
        self.words.insert(word);
        self.sentences.push(sentence);
        self
    }

    pub fn has(&self, word: Word) -> bool {
        self.words.contains(&word)
    }

    pub fn is_measured(&self) -> bool {
        !self.has(Word::Inconclusive) && !self.has(Word::NotApplicable)
    }

    /// Whether each tick had exactly one effect, and nothing else went wrong. This is what `--require` asks for.
    pub fn is_good(&self) -> bool {
        self.words.iter().all(|word| matches!(word, Word::Once | Word::Late))
    }

    /// What stands beside the outcome. Skipped ticks have their count, if the job follows the clock.
    pub fn details(&self) -> Vec<String> {
        let Some(mut summary) = self.outcome.clone() else { return Vec::new() };
        let is_counted = self.skipped > 0 && summary.notes.remove(&TickNote::TicksSkipped);
        let skipped =
            is_counted.then(|| format!("{} tick{} skipped", self.skipped, if self.skipped == 1 { "" } else { "s" }));
        summary.details().into_iter().chain(skipped).collect()
    }

    /// The result for people, as in "paid late (both ran, 2 ticks skipped)".
    pub fn label(&self) -> String {
        match (&self.outcome, self.details().as_slice()) {
            (None, _) => self.summary(),
            (Some(summary), []) => summary.outcome.to_string(),
            (Some(summary), details) => format!("{} ({})", summary.outcome, details.join(", ")),
        }
    }

    /// The words as JSON has them, as in "twice, lost" or "once, a repeat was refused".
    pub fn summary(&self) -> String {
        let refused = (self.refused > 0).then_some("a repeat was refused");
        self.words.iter().map(|word| word.name()).chain(refused).collect::<Vec<_>>().join(", ")
    }
}

/// A run that has come to its regular end.
struct Run<'a> {
    history: &'a History,
    /// When judging began. Under a fault, that is at the first job of a new tick, because no fault strikes earlier.
    watching_ms: i64,
    judged: locks::judge::Verdict,
    jobs: Vec<Job<'a>>,
    /// The jobs of each tick that had one after judging began, with the earlier jobs of that tick.
    ticks: BTreeMap<i64, Vec<Job<'a>>>,
}

impl<'a> Run<'a> {
    fn new(history: &'a History, watching_ms: i64) -> Run<'a> {
        let jobs = history.jobs();
        let mut ticks: BTreeMap<i64, Vec<Job>> = BTreeMap::new();
        jobs.iter().for_each(|job| ticks.entry(job.tick).or_default().push(job.clone()));
        let new_ticks = ticks.values().map(|jobs| jobs[0].began_ms).filter(|began_ms| *began_ms >= watching_ms);
        let watching_ms = new_ticks.min().filter(|_| history.trial != Trial::Healthy).unwrap_or(watching_ms);
        ticks.retain(|_, jobs| jobs.iter().any(|job| job.began_ms >= watching_ms));
        Run { history, watching_ms, judged: history.judged(), jobs, ticks }
    }

    fn judge(&self) -> Verdict {
        let new_jobs = || self.jobs.iter().filter(|job| job.began_ms >= self.watching_ms);
        let is_repeat = |job: &&Job| job.is_refused && self.ticks[&job.tick].iter().any(Job::has_paid);
        let mut verdict = Verdict {
            ticks: self.results().cloned().collect(),
            skipped: self.skipped_ticks().count(),
            refused: new_jobs().filter(is_repeat).count(),
            sends_idempotency_key: self.jobs.iter().any(|job| job.has_idempotency_key),
            is_by_arrival: self.jobs.iter().any(|job| job.naming == Naming::Arrival),
            ..Verdict::default()
        };
        let twice = self.twice();
        // A repeat explains an overlap within its tick.
        let overlap = self.overlap(twice.is_none() && verdict.refused == 0);
        let findings = [
            (Word::Stopped, self.stopped()),
            (Word::Twice, twice),
            (Word::Lost, self.lost()),
            (Word::Skipped, self.skipped()),
            (Word::Gap, self.gap()),
            (Word::Overlap, overlap),
            (Word::Late, self.late()),
        ];
        for (word, sentence) in findings.into_iter().filter_map(|(word, sentence)| Some((word, sentence?))) {
            verdict = verdict.with(word, sentence);
        }
        if verdict.words.is_empty() {
            let count = self.ticks.values().filter(|jobs| jobs.iter().any(Job::has_paid)).count();
            verdict = verdict.with(Word::Once, format!("Each of {count} ticks was paid once."));
        }
        if let Some(sentence) = self.after_finish().filter(|_| verdict.has(Word::Twice)) {
            verdict.repeats_finished_tick = true;
            verdict.sentences.push(sentence);
        }
        if !verdict.has(Word::Twice) && self.all_effects().values().any(|effects| *effects > 1) {
            verdict.sentences.push(REPEAT_AT_START.to_owned());
        }
        if verdict.has(Word::Twice) && verdict.has(Word::Lost) && self.sends_current_time() {
            verdict.sentences.push(CURRENT_TIME.to_owned());
        }
        if let Some(job) = new_jobs().find(is_repeat) {
            let sentence =
                format!("{} ran the tick of {} again, and the bank ignored the repeat.", job.replica, clock(job.tick));
            verdict.sentences.push(sentence);
        }
        Verdict { outcome: Some(self.outcome(&verdict)), ..verdict }
    }

    fn period_ms(&self) -> i64 {
        self.history.profile.period_ms()
    }

    /// When the job last had an effect, if that was so long before the end that the schedule has stopped.
    fn silent_since(&self) -> Option<i64> {
        let last_ms = self.jobs.iter().flat_map(|job| job.paid_ms).copied().max()?;
        (self.history.now_ms - last_ms > SILENT_PERIODS * self.period_ms()).then_some(last_ms)
    }

    fn stopped(&self) -> Option<String> {
        let last_ms = self.silent_since()?;
        let waited = seconds(self.history.now_ms - last_ms);
        Some(format!("The job last ran at {}, and not again within {waited}.", clock(last_ms)))
    }

    fn twice(&self) -> Option<String> {
        let repeated: Vec<_> = self.effects_per_tick().into_iter().filter(|(_, effects)| *effects > 1).collect();
        let &(tick, effects) = repeated.first()?;
        let payers = self.jobs.iter().filter(|job| job.tick == tick && job.has_paid());
        let payers: BTreeSet<&str> = payers.map(|job| job.replica).collect();
        let times = if effects == 2 { "twice".to_owned() } else { format!("{effects} times") };
        let first = format!("The tick of {} was paid {times}, by {}", clock(tick), listed(payers));
        Some(first + &and_more(repeated.len(), "paid more than once"))
    }

    /// A repeat while the replicas start is not caused by a fault, so only the run without one counts it.
    fn effects_per_tick(&self) -> BTreeMap<i64, usize> {
        if self.history.trial == Trial::Healthy {
            return self.all_effects();
        }
        let judged = self.judged.effects_per_slot.iter().map(|(slot, effects)| (slot.fire_ms, *effects as usize));
        judged.filter(|(tick, _)| self.ticks.contains_key(tick)).collect()
    }

    /// The effects of each tick since the replicas were started.
    fn all_effects(&self) -> BTreeMap<i64, usize> {
        let mut effects = BTreeMap::new();
        self.jobs.iter().for_each(|job| *effects.entry(job.tick).or_default() += job.paid_ms.len());
        effects
    }

    /// Finds a repeat that is no retry: one replica finished the tick, and another began it within the same period.
    fn after_finish(&self) -> Option<String> {
        self.ticks.values().find_map(|jobs| {
            let first = jobs.iter().find(|job| job.is_complete)?;
            let rest_of_period = first.ended_ms?..first.began_ms + self.period_ms();
            let is_repeat = |job: &&Job| job.has_paid() && job.replica != first.replica;
            let second = jobs.iter().filter(is_repeat).find(|job| rest_of_period.contains(&job.began_ms))?;
            let delay = seconds(second.began_ms - rest_of_period.start);
            let tick = clock(first.tick);
            let (one, other) = (first.replica, second.replica);
            Some(format!("{one} finished the tick of {tick}, and {other} began it again {delay} later."))
        })
    }

    /// Whether each job's `slot` is the time of its call. A planned time would be older in a retry.
    fn sends_current_time(&self) -> bool {
        let is_now = |job: &Job| matches!(job.naming, Naming::Slot { given_ms } if job.began_ms - given_ms < 1500);
        self.jobs.iter().all(is_now)
    }

    /// The ticks without an effect. Leaves out a tick that the end of the run cut short, and those after the schedule
    /// stopped.
    fn unpaid(&self) -> impl Iterator<Item = i64> {
        let last_paid = self.jobs.iter().filter(|job| job.has_paid()).map(|job| job.tick).max();
        let until_ms = self.silent_since().and(last_paid).unwrap_or(self.history.now_ms - self.period_ms());
        self.judged.missed_slots.iter().map(|slot| slot.fire_ms).filter(move |tick| *tick < until_ms)
    }

    fn lost(&self) -> Option<String> {
        let lost: Vec<&Job> = self.unpaid().filter_map(|tick| self.ticks.get(&tick)?.first()).collect();
        let job = lost.first()?;
        let waited = seconds(self.history.now_ms - job.began_ms);
        let first = format!(
            "{} began the tick of {} but did not pay, and it was not run within {waited}",
            job.replica,
            clock(job.tick)
        );
        Some(first + &and_more(lost.len(), "never paid"))
    }

    fn skipped_ticks(&self) -> impl Iterator<Item = i64> {
        self.unpaid().filter(|tick| self.jobs.iter().all(|job| job.tick != *tick))
    }

    fn skipped(&self) -> Option<String> {
        let skipped: Vec<i64> = self.skipped_ticks().collect();
        let tick = skipped.first()?;
        let waited = seconds(self.history.now_ms - tick);
        let first = format!("The tick of {} was not run within {waited}", clock(*tick));
        Some(first + &and_more(skipped.len(), "skipped"))
    }

    /// Without alignment no tick is expected at a certain time, so missing runs show as a long interval.
    fn gap(&self) -> Option<String> {
        let profile = &self.history.profile;
        let is_judged = |pair: &&[Job]| !profile.is_aligned && pair[1].began_ms >= self.watching_ms;
        let gaps =
            self.jobs.windows(2).filter(is_judged).map(|pair| (pair[1].began_ms - pair[0].began_ms, pair[0].began_ms));
        let (gap_ms, from_ms) = gaps.max()?;
        let is_long = gap_ms > self.period_ms() * 3 / 2 + profile.work_ms();
        is_long.then(|| format!("After {}, no job began for {}.", clock(from_ms), seconds(gap_ms)))
    }

    /// Overlaps of different ticks count only under `long-job`. Other faults hold the job for long, and so cause them.
    fn overlap(&self, within_a_tick: bool) -> Option<String> {
        let job_at = |seq: Option<&u64>| self.jobs.iter().find(|job| Some(&job.seq) == seq);
        self.judged.overlaps.iter().filter(|found| found.certain).find_map(|found| {
            let first = job_at(found.events.first())?;
            let second = job_at(found.events.last())?;
            let (one, other) = (first.replica, second.replica);
            if first.tick == second.tick {
                return (within_a_tick && self.ticks.contains_key(&first.tick))
                    .then(|| format!("{one} and {other} ran the tick of {} at once.", clock(first.tick)));
            }
            (self.history.trial == Trial::LongJob).then(|| {
                let (next, long) = (clock(second.tick), clock(first.tick));
                format!("{other} began the tick of {next} while {one} was still running that of {long}.")
            })
        })
    }

    fn late(&self) -> Option<String> {
        let late = self.results().filter(|tick| tick.outcome == Some(TickOutcome::Late));
        let late: Vec<_> = late.filter_map(|tick| Some((tick.slot.fire_ms, tick.payments.first()?))).collect();
        let (tick, payment) = late.iter().max_by_key(|(_, payment)| payment.delay_ms)?;
        let delay = seconds(i64::try_from(payment.delay_ms).unwrap_or(i64::MAX));
        let first = format!("{} paid the tick of {} once, but {delay} late", payment.attempt.replica, clock(*tick));
        Some(first + &and_more(late.len(), "late"))
    }

    /// The judge's results for the ticks that count.
    fn results(&self) -> impl Iterator<Item = &TickResult> {
        let unpaid: BTreeSet<i64> = self.unpaid().collect();
        self.judged.ticks.iter().filter(move |tick| match tick.payments.is_empty() {
            true => unpaid.contains(&tick.slot.fire_ms),
            false => self.ticks.contains_key(&tick.slot.fire_ms),
        })
    }

    /// The outcome of the tick that the fault struck, unless another tick came to harm. Ticks that were skipped behind
    /// the struck one are only a note: a held lock skips them every ten seconds, but not in a nightly job.
    fn outcome(&self, verdict: &Verdict) -> Summary {
        let is_aimed = self.history.trial.strikes_one_tick();
        let is_new = |tick: &&TickResult| {
            self.ticks.get(&tick.slot.fire_ms).is_some_and(|jobs| jobs[0].began_ms >= self.watching_ms)
        };
        let struck = match is_aimed {
            true => verdict.ticks.iter().find(is_new).and_then(|tick| tick.outcome),
            false => verdict.ticks.iter().filter_map(|tick| tick.outcome).max(),
        };
        let harms = [
            (Word::Stopped, TickOutcome::Stopped),
            (Word::Twice, TickOutcome::Twice),
            (Word::Lost, TickOutcome::Never),
        ];
        let harm = harms.into_iter().find(|(word, _)| verdict.has(*word)).map(|(_, outcome)| outcome);
        let outcome = harm.or(struck).unwrap_or(TickOutcome::Never);
        let notes = [
            (TickNote::BothRan, verdict.ticks.iter().any(|tick| tick.notes.contains(&TickNote::BothRan))),
            (TickNote::RepeatIgnored, verdict.refused > 0),
            (TickNote::TicksOverlap, self.overlap(false).is_some()),
            (TickNote::TicksSkipped, verdict.has(Word::Skipped) || verdict.has(Word::Gap)),
        ];
        let notes = notes.into_iter().filter(|(_, holds)| *holds).map(|(note, _)| note).collect();
        let counted =
            Summary::of(verdict.ticks.iter().filter(|tick| !is_aimed || self.ticks.contains_key(&tick.slot.fire_ms)));
        match counted.filter(|counted| counted.outcome == outcome && !outcome.is_good()) {
            Some(counted) => Summary { notes, ..counted },
            None => Summary { outcome, notes, count: 1, ticks: 1 },
        }
    }
}

/// Ends a sentence about one of `count` ticks.
fn and_more(count: usize, what: &str) -> String {
    if count > 1 { format!(". In all, {count} ticks were {what}.") } else { ".".to_owned() }
}
