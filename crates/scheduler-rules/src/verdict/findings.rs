//! Finds what happened to the ticks of a run that has come to its regular end. Each item of a tick is looked at alone.
//!
//! ```text
//! tick  what the log has                          finding
//! 20    A and B pay                               twice
//! 30    A begins, and nobody pays                 lost
//! 40    nobody begins                             skipped
//! 50    A begins, and B pays at 57                late
//! 60    nobody begins until the run ends at 95    stopped, and not also skipped
//! ```

use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;

use domain::application::Trial;
use domain::ids::{AttemptId, Slot};
use domain::item;
use domain::outcome::{TickOutcome, TickResult};

use super::FindingKind;
use crate::history::{History, JobExecution, PaymentRecord, StoreRequest};
use crate::holds::{self, LockHold};
use crate::strikes::EARLY_MS;
use crate::wording::{join_with_and, quoted, seconds, tick_label, time_of_day};

/// A job that polls may begin up to this long after its tick without a mention.
const USUAL_DELAY_MS: i64 = 1500;

/// One departure from "once, and on time".
pub(super) struct TickFinding {
    pub kind: FindingKind,
    pub tick_ms: i64,
    /// The time that decides which strike is blamed.
    pub at_ms: i64,
    pub sentence: String,
}

/// A run's history, narrowed to the ticks that count for its verdict.
pub(super) struct JudgedRun<'a> {
    pub history: &'a History,
    /// When judging began. Under a fault, that is at the first strike or the first job of a new tick.
    pub judging_began_ms: i64,
    pub jobs: Vec<JobExecution<'a>>,
    pub holds: Vec<LockHold<'a>>,
    /// The judge's results for the ticks that count, one for each item.
    pub results: Vec<TickResult>,
    /// The earliest tick whose first job came after judging began.
    pub first_tick_ms: Option<i64>,
    overlaps: Vec<domain::judge::Finding>,
    /// Indices into `jobs`. A run can have tens of thousands of jobs, so nothing searches them for each item.
    job_by_attempt: BTreeMap<&'a AttemptId, usize>,
    first_job_by_tick_and_item: BTreeMap<(i64, Option<&'a str>), usize>,
    first_job_by_tick: BTreeMap<i64, usize>,
    /// The items that a job has named when it began.
    begun_items: BTreeSet<&'a str>,
}

impl<'a> JudgedRun<'a> {
    pub fn new(history: &'a History, judging_began_ms: i64) -> JudgedRun<'a> {
        let jobs = history.jobs();
        let mut seen_ticks = BTreeSet::new();
        let first_jobs_of_ticks: Vec<&JobExecution> =
            jobs.iter().filter(|job| seen_ticks.insert(job.tick_ms) && job.began_ms >= judging_began_ms).collect();
        let first_tick_ms = first_jobs_of_ticks.iter().map(|job| job.tick_ms).min();
        let struck_ms = history.strikes.first().map(|strike| strike.at_ms);
        let disturbed_ms = struck_ms.into_iter().chain(first_jobs_of_ticks.first().map(|job| job.began_ms)).min();
        let judging_began_ms = disturbed_ms.filter(|_| history.trial != Trial::Healthy).unwrap_or(judging_began_ms);

        let judged_ticks: BTreeSet<i64> =
            jobs.iter().filter(|job| job.began_ms >= judging_began_ms).map(|job| job.tick_ms).collect();
        // An unpaid tick does not count if the end of the run cut it short, if the schedule had stopped, or if it
        // still waits behind late ones.
        let last_paid = jobs.iter().filter(|job| job.has_paid()).map(|job| job.tick_ms).max();
        let stopped_at = last_paid.filter(|_| history.has_stopped(history.now_ms) || history.runs_behind());
        let until_ms = stopped_at.unwrap_or(history.now_ms - history.profile.period_ms());
        let mut judged = history.judged();
        judged.ticks.retain(|tick| {
            if history.profile.is_poller && item::of_slot(&tick.slot).is_none() {
                // A poller's job may begin, and find no item.
                false
            } else if tick.payments.is_empty() {
                tick.slot.fire_ms < until_ms
            } else {
                judged_ticks.contains(&tick.slot.fire_ms)
            }
        });

        // Of equal keys the last one stays, so the jobs are read backwards.
        let indexed_jobs = || jobs.iter().enumerate().rev();
        JudgedRun {
            history,
            judging_began_ms,
            job_by_attempt: indexed_jobs().map(|(index, job)| (job.attempt, index)).collect(),
            first_job_by_tick_and_item: indexed_jobs().map(|(index, job)| ((job.tick_ms, job.item), index)).collect(),
            first_job_by_tick: indexed_jobs().map(|(index, job)| (job.tick_ms, index)).collect(),
            begun_items: jobs.iter().filter_map(|job| job.item).collect(),
            jobs,
            holds: holds::all(history),
            results: judged.ticks,
            first_tick_ms,
            overlaps: judged.overlaps,
        }
    }

    /// The worst come first.
    pub fn findings(&self) -> Vec<TickFinding> {
        let mut findings = Vec::from_iter(self.stopped_finding());
        findings.extend(self.twice_findings());
        if let (Some(_), Some(last)) = (&self.history.lab_problem, self.history.strikes.last()) {
            // The lab's problem may have changed the last strike, and nobody has waited for missing ticks.
            findings.retain(|finding| finding.kind == FindingKind::Twice && finding.at_ms < last.since_ms());
            return findings;
        }
        findings.extend(self.gone_findings());
        findings.extend(self.unpaid_findings());
        findings.extend(self.gap_findings());
        findings.extend(self.same_tick_overlap_findings());
        findings.extend(self.cross_tick_overlap_finding());
        findings.extend(self.late_findings());
        findings.sort_by_key(|finding| finding.kind);
        findings
    }

    fn stopped_finding(&self) -> Option<TickFinding> {
        let at_ms = self.history.now_ms;
        let last = self.history.payments.last().filter(|_| self.history.has_stopped(at_ms))?;
        let waited = seconds(at_ms - last.at_ms);
        let sentence = format!("The job last paid at {}, and not again within {waited}.", time_of_day(last.at_ms));
        Some(TickFinding { kind: FindingKind::Stopped, tick_ms: last.slot.fire_ms, at_ms, sentence })
    }

    fn gone_findings(&self) -> impl Iterator<Item = TickFinding> {
        let at_ms = self.history.now_ms;
        let tick_ms = self.history.strikes.last().map_or(at_ms, |strike| strike.tick_ms);
        self.history.down().into_iter().map(move |name| {
            let sentence = format!("{name} never came back: it was not up when the run ended.");
            TickFinding { kind: FindingKind::Gone, tick_ms, at_ms, sentence }
        })
    }

    /// What a job's replica has asked the stores between the tick and the job.
    pub fn requests_before(&self, job: &JobExecution) -> impl Iterator<Item = &'a StoreRequest> {
        self.history.requests_in(self.window_before_job_ms(job)).filter(|request| request.replica == job.replica)
    }

    /// The locks that it was granted in that time.
    pub fn holds_of(&self, job: &JobExecution) -> Vec<&LockHold<'a>> {
        let times_ms = self.window_before_job_ms(job);
        let own = self.holds.iter().filter(|hold| hold.holder() == job.replica && times_ms.contains(&hold.grant.at_ms));
        let mut names = BTreeSet::new();
        let mut newest: Vec<&LockHold> = own.rev().filter(|hold| names.insert(&hold.lock.name)).collect();
        newest.reverse();
        newest
    }

    /// Whether the shape of each request before the job is known, so that the job can have no other lock.
    pub fn are_requests_recognised(&self, job: &JobExecution) -> bool {
        self.requests_before(job).all(|request| request.lock.is_some() || request.takes_no_lock())
    }

    /// The names of the locks with which two jobs began, if they had none in common.
    pub fn different_locks(&self, one: &JobExecution, other: &JobExecution) -> Option<[String; 2]> {
        let (holds_of_one, holds_of_other) = (self.holds_of(one), self.holds_of(other));
        let are_apart =
            holds_of_one.iter().all(|hold| holds_of_other.iter().all(|other| other.lock.name != hold.lock.name));
        let is_sure = are_apart && self.are_requests_recognised(one) && self.are_requests_recognised(other);
        is_sure.then_some([holds_of_one.last()?.name(), holds_of_other.last()?.name()])
    }

    /// From when the replicas should have asked for the tick that a finding misses.
    pub fn missed_from_ms(&self, finding: &TickFinding) -> i64 {
        let half_ms = self.history.profile.period_ms() / 2;
        match finding.kind {
            FindingKind::Stopped => self.jobs.last().map_or(finding.tick_ms, |job| job.began_ms) + half_ms,
            FindingKind::Gap => finding.tick_ms + half_ms,
            _ => finding.tick_ms - EARLY_MS,
        }
    }

    pub fn window_before_job_ms(&self, job: &JobExecution) -> RangeInclusive<i64> {
        // Without alignment, a tick may be dated by the job's own call.
        let early_ms = if self.history.profile.is_aligned { EARLY_MS } else { USUAL_DELAY_MS };
        job.tick_ms - early_ms..=job.began_ms
    }

    /// The longest delay of a tick that was paid once. Time for which the bank held a job counts only if it made the
    /// tick late.
    pub fn delay_ms(&self) -> Option<i64> {
        let profile = &self.history.profile;
        let mut delays_ms = Vec::new();
        for result in &self.results {
            let [payment] = &result.payments[..] else { continue };
            if result.outcome == Some(TickOutcome::Late) {
                delays_ms.push(i64::try_from(payment.delay_ms).unwrap_or(i64::MAX));
            } else if let Some(&index) = self.first_job_by_tick.get(&result.slot.fire_ms) {
                delays_ms.push(self.jobs[index].began_ms - result.slot.fire_ms);
            }
        }
        if !profile.is_aligned {
            let pairs = self.jobs.windows(2).filter(|pair| pair[1].began_ms >= self.judging_began_ms);
            delays_ms.extend(pairs.map(|pair| pair[1].began_ms - pair[0].began_ms - profile.period_ms()));
        }
        let is_late = self.late_findings().next().is_some();
        delays_ms.into_iter().max().filter(|ms| is_late || *ms > USUAL_DELAY_MS)
    }

    fn all_repeats(&self) -> Vec<Repeat<'a>> {
        let mut paid: BTreeMap<(i64, &Slot), Vec<&PaymentRecord>> = BTreeMap::new();
        for payment in &self.history.payments {
            paid.entry((payment.slot.fire_ms, &payment.slot)).or_default().push(payment);
        }
        let repeats = paid.into_values().filter_map(|all| match all[..] {
            [first, .., last] => Some(Repeat { first, last, all }),
            _ => None,
        });
        repeats.collect()
    }

    /// A repeat while the replicas start is not caused by a fault, so only the run without one counts it.
    fn is_counted_repeat(&self, repeat: &Repeat) -> bool {
        let began_ms = self.job_of(repeat.last).map_or(repeat.last.at_ms, |job| job.began_ms);
        self.history.trial == Trial::Healthy || began_ms >= self.judging_began_ms
    }

    pub fn repeats(&self) -> impl Iterator<Item = Repeat<'a>> {
        self.all_repeats().into_iter().filter(|repeat| self.is_counted_repeat(repeat))
    }

    pub fn repeated_during_start(&self) -> bool {
        self.all_repeats().iter().any(|repeat| !self.is_counted_repeat(repeat))
    }

    pub fn job_of(&self, payment: &PaymentRecord) -> Option<&JobExecution<'a>> {
        self.jobs.get(*self.job_by_attempt.get(&payment.attempt)?)
    }

    /// The repeats that the bank ignored because of their idempotency key.
    pub fn ignored_repeats(&self) -> impl Iterator<Item = &'a PaymentRecord> {
        let history = self.history;
        let recent = history.refusals.iter().filter(move |refusal| refusal.at_ms >= self.judging_began_ms);
        recent.filter(move |refusal| history.is_paid(&refusal.slot))
    }

    fn twice_findings(&self) -> impl Iterator<Item = TickFinding> {
        self.repeats().map(|Repeat { last, all, .. }| {
            let payers: BTreeSet<&str> = all.iter().map(|payment| payment.attempt.replica.as_str()).collect();
            let times = if all.len() == 2 { "twice".to_owned() } else { format!("{} times", all.len()) };
            let mut sentence =
                format!("The {} was paid {times}, by {}.", tick_label(&last.slot), join_with_and(payers));
            if self.history.profile.is_poller && all.len() == self.history.payments.len() {
                sentence += " No other item was paid.";
            }

            // A poller's next strike does not wait until the claim on this item has run out.
            let tick_ms = last.slot.fire_ms;
            let own_strike = self.history.strikes.iter().find(|strike| strike.tick_ms == tick_ms);
            let at_ms = match own_strike {
                Some(strike) if self.history.profile.is_poller => strike.at_ms.min(last.at_ms),
                _ => last.at_ms,
            };
            TickFinding { kind: FindingKind::Twice, tick_ms, at_ms, sentence }
        })
    }

    /// A job without an item has also begun the items of its tick, if jobs name them only when they pay.
    fn begun_by(&self, slot: &Slot) -> Option<&JobExecution<'a>> {
        let item = item::of_slot(slot).filter(|item| self.begun_items.contains(item));
        self.jobs.get(*self.first_job_by_tick_and_item.get(&(slot.fire_ms, item))?)
    }

    /// Whether no job began for the tick of this finding. A job that leaves out items has not skipped its tick.
    pub fn is_skipped_tick(&self, finding: &TickFinding) -> bool {
        let is_untouched = !self.history.names_items() || !self.first_job_by_tick.contains_key(&finding.tick_ms);
        finding.kind == FindingKind::Skipped && is_untouched && !self.history.profile.is_poller
    }

    fn unpaid_findings(&self) -> impl Iterator<Item = TickFinding> {
        self.results.iter().filter(|result| result.payments.is_empty()).map(|result| {
            let tick = tick_label(&result.slot);
            let tick_ms = result.slot.fire_ms;
            let begun_by = self.begun_by(&result.slot);
            let waited = seconds(self.history.now_ms - begun_by.map_or(tick_ms, |job| job.began_ms));
            let (kind, sentence) = match begun_by {
                Some(JobExecution { replica, .. }) => (
                    FindingKind::Lost,
                    format!("{replica} began the {tick} but did not pay, and it was not run within {waited}."),
                ),
                None => (FindingKind::Skipped, format!("The {tick} was not run within {waited}.")),
            };
            TickFinding { kind, tick_ms, at_ms: tick_ms, sentence }
        })
    }

    /// Without alignment no tick is expected at a certain time, so missing runs show as a long interval.
    fn gap_findings(&self) -> Vec<TickFinding> {
        if self.history.profile.is_aligned {
            return Vec::new();
        }
        let began: Vec<i64> = self.jobs.iter().map(|job| job.began_ms).collect();
        let mut gaps = self.gaps_between(&began, "no job began");

        let ends = BTreeSet::from_iter(began.first().into_iter().chain(began.last()).copied());
        let mut times_by_item: BTreeMap<&str, BTreeSet<i64>> =
            self.history.due_items.iter().map(|due| (due.as_str(), ends.clone())).collect();
        for payment in &self.history.payments {
            if let Some(times) = item::of_slot(&payment.slot).and_then(|name| times_by_item.get_mut(name)) {
                times.extend(self.job_of(payment).map(|job| job.began_ms));
            }
        }
        for (due, times) in times_by_item {
            gaps.extend(self.gaps_between(&Vec::from_iter(times), &format!("the item {} was not paid", quoted(due))));
        }
        gaps
    }

    fn gaps_between(&self, times_ms: &[i64], missing: &str) -> Vec<TickFinding> {
        let profile = &self.history.profile;
        let longest_ms = match self.history.trial {
            // The lab itself keeps all replicas down for half a period beyond the tick, and they must then start.
            Trial::AllDown => profile.period_ms() * 19 / 10,
            _ => profile.period_ms() * 3 / 2 + profile.work_ms(),
        };
        let gaps =
            times_ms.windows(2).filter(|pair| pair[1] >= self.judging_began_ms && pair[1] - pair[0] > longest_ms);
        let finding = |pair: &[i64]| {
            let sentence = format!("After {}, {missing} for {}.", time_of_day(pair[0]), seconds(pair[1] - pair[0]));
            TickFinding { kind: FindingKind::Gap, tick_ms: pair[0], at_ms: pair[0] + longest_ms, sentence }
        };
        gaps.map(finding).collect()
    }

    pub fn overlapping_jobs(&self) -> impl Iterator<Item = (&JobExecution<'a>, &JobExecution<'a>)> {
        let job_at = |seq: &u64| self.jobs.get(self.jobs.binary_search_by_key(seq, |job| job.seq).ok()?);
        let certain = self.overlaps.iter().filter(|found| found.certain);
        certain.filter_map(move |found| Some((job_at(found.events.first()?)?, job_at(found.events.last()?)?)))
    }

    /// A repeat explains an overlap within its tick. So does a transaction, which takes all work of the loser back.
    /// Jobs with the same idempotency key may overlap too: one that stops in time does no worse than one whose repeat is
    /// ignored.
    fn same_tick_overlap_findings(&self) -> Vec<TickFinding> {
        if self.history.pays_by_rows() {
            return Vec::new();
        }
        let ignored: BTreeSet<&Slot> = self.ignored_repeats().map(|refusal| &refusal.slot).collect();
        let unrepeated = self.results.iter().filter(|result| result.payments.len() < 2).map(|result| &result.slot);
        let unexplained: BTreeSet<&Slot> = unrepeated.filter(|slot| !ignored.contains(slot)).collect();
        let pairs = self
            .overlapping_jobs()
            .filter(|(one, other)| one.tick_and_item == other.tick_and_item && unexplained.contains(one.tick_and_item));
        let pairs = pairs.filter(|(one, other)| !one.shares_key_with(other));
        let findings = pairs.map(|(one, other)| {
            let sentence =
                format!("{} and {} ran the {} at once.", one.replica, other.replica, tick_label(one.tick_and_item));
            TickFinding { kind: FindingKind::Overlap, tick_ms: one.tick_ms, at_ms: other.began_ms, sentence }
        });
        findings.collect()
    }

    /// Overlaps of different ticks count only under `long-job`. Other faults hold the job for long, and so cause them.
    pub fn overlapping_ticks(&self) -> Option<(&JobExecution<'a>, &JobExecution<'a>)> {
        // Such jobs share the work on purpose, and only the payments of each item count.
        let profile = &self.history.profile;
        let shares_items = profile.is_poller || (profile.promise.is_some() && self.history.names_items());
        if self.history.trial != Trial::LongJob || shares_items {
            return None;
        }

        let pays_by_rows = self.history.pays_by_rows();
        let is_rolled_back = |job: &JobExecution| pays_by_rows && !job.has_paid();
        let mut pairs = self.overlapping_jobs().filter(|(one, other)| !is_rolled_back(one) && !is_rolled_back(other));
        pairs.find(|(one, other)| one.tick_ms != other.tick_ms)
    }

    fn cross_tick_overlap_finding(&self) -> Option<TickFinding> {
        let (long, next) = self.overlapping_ticks()?;
        let sentence = format!(
            "{} began the {} while {} was still running that of {}.",
            next.replica,
            tick_label(next.tick_and_item),
            long.replica,
            time_of_day(long.tick_ms)
        );
        Some(TickFinding { kind: FindingKind::Overlap, tick_ms: long.tick_ms, at_ms: next.began_ms, sentence })
    }

    /// The latest comes first.
    fn late_findings(&self) -> impl Iterator<Item = TickFinding> {
        let late = self.results.iter().filter(|tick| tick.outcome == Some(TickOutcome::Late));
        let mut late: Vec<_> = late.filter_map(|tick| Some((&tick.slot, tick.payments.first()?))).collect();
        late.sort_by_key(|(_, payment)| payment.delay_ms);
        late.into_iter().rev().map(|(slot, payment)| {
            let delay = seconds(i64::try_from(payment.delay_ms).unwrap_or(i64::MAX));
            let sentence = format!("{} paid the {} once, but {delay} late.", payment.attempt.replica, tick_label(slot));
            TickFinding { kind: FindingKind::Late, tick_ms: slot.fire_ms, at_ms: slot.fire_ms, sentence }
        })
    }
}

/// The payments of a tick, or of an item, that has more than one.
pub(super) struct Repeat<'a> {
    pub first: &'a PaymentRecord,
    pub last: &'a PaymentRecord,
    pub all: Vec<&'a PaymentRecord>,
}
