//! What a run has shown, read from its verdict, and the sentence that names the number behind it.
//!
//! The runs try out the user's ShedLock times, `lockAtLeastFor` and `lockAtMostFor`, on two replicas A and B. A tick is
//! one firing of the job's schedule.

use domain::action::Action;
use domain::event::{Event, Kind};
use domain::judge::Verdict;
use domain::log_model::RunClock;
use domain::outcome::TickNote;
use serde::Serialize;

use super::plan::TIE_BREAK_MS;
use super::{RunPlan, Times, TimesCase, ticks};
use film::span;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Findings {
    /// How many ticks were paid more than once.
    pub paid_twice: u64,
    /// Whether the jobs of two different ticks ran at the same time.
    pub overlaps: bool,
    /// Whether the first tick, whose job always begins, was never paid.
    pub is_first_lost: bool,
    /// How many later ticks the lock kept out.
    pub skipped: u64,
}

impl RunPlan {
    /// `None` if the run went otherwise than planned and its timestamps show that the machine was late.
    pub fn findings(&self, log: &[Event], verdict: &Verdict) -> Option<Findings> {
        let (first, later) = verdict.ticks.split_first()?;
        let findings = Findings {
            paid_twice: verdict.ticks.iter().filter(|tick| tick.payments.len() > 1).count() as u64,
            overlaps: verdict.ticks.iter().any(|tick| tick.notes.contains(&TickNote::TicksOverlap)),
            is_first_lost: first.payments.is_empty(),
            skipped: later.iter().filter(|tick| tick.payments.is_empty()).count() as u64 + self.unplayed_tick_count,
        };
        (findings == self.expected_findings || self.lateness_ms(log) < TIE_BREAK_MS / 2).then_some(findings)
    }

    /// How far a tick or the crash was behind its planned time, or how long the run stood still, whichever is more.
    pub(super) fn lateness_ms(&self, log: &[Event]) -> u64 {
        let is_tick = |event: &Event| matches!(event.kind, Kind::SlotFired { .. });
        let last_step = log.iter().rposition(|event| matches!(event.kind, Kind::StepEnded { .. }));
        let script = &log[..last_step.unwrap_or(log.len())];
        let played = &script[script.iter().position(is_tick).unwrap_or(script.len())..];
        let mut planned_ms = self.events.iter().map(|(ms, _)| ms - self.start_ms());

        let clock = RunClock::of(log);
        let mut lateness_ms = 0;
        for (previous, event) in played.iter().take(1).chain(played).zip(played) {
            lateness_ms = lateness_ms.max(event.at_us.saturating_sub(previous.at_us) / 1000);
            if matches!(event.kind, Kind::SlotFired { .. } | Kind::StepBegan { action: Action::Kill(_), .. }) {
                let now_ms = clock.ms_between(played[0].at_us, event.at_us);
                lateness_ms = lateness_ms.max(planned_ms.next().map_or(0, |ms| now_ms.abs_diff(ms)));
            }
        }
        lateness_ms
    }

    /// Says which number caused the findings. Code stands between backticks.
    pub fn cause(&self, findings: Findings) -> String {
        match self.case {
            TimesCase::LateTimer => explain_late_timer(&self.typed, self.renewed_run_ms(), findings),
            TimesCase::Crash => explain_crash(&self.typed, findings),
            TimesCase::Ordinary | TimesCase::Slowest => self.explain_whole_run(findings),
        }
    }

    fn explain_whole_run(&self, findings: Findings) -> String {
        let Times { period_ms, at_most_ms, is_renewed, .. } = self.typed;
        let (work_ms, late_ms) = match self.case {
            TimesCase::Ordinary => (self.typed.usual_ms, self.typed.late_ms),
            _ => (self.typed.slowest_ms, self.start_ms() / self.factor),
        };
        let at_least_ms = self.typed.minimum_after_ms(work_ms);
        let [period, at_least, at_most, work, late] = [period_ms, at_least_ms, at_most_ms, work_ms, late_ms].map(span);
        let loses_lock = !is_renewed && work_ms > at_most_ms;
        let is_skip_due_to_late_start = self.first_lock_end_ms - self.start_ms() <= self.times.period_ms;
        if findings.overlaps && work_ms > at_most_ms {
            let lease_effect = if findings.skipped > 0 { "keeps ticks out for only" } else { "ends the lock after" };
            return format!(
                "The run takes {work}, but `lockAtMostFor` {lease_effect} {at_most}, so B starts a later tick while \
                 it is still running."
            );
        }
        if findings.skipped == 0 {
            return if loses_lock {
                format!(
                    "`lockAtMostFor` ends the lock after {at_most}, so this run of {work} avoids an overlap only \
                     because no tick comes before it ends."
                )
            } else if !is_renewed && work_ms == at_most_ms {
                format!(
                    "`lockAtMostFor` is exactly the {work} that the run takes, so the lock ends a moment before the run does."
                )
            } else if at_least_ms > work_ms {
                format!(
                    "The run takes {work}, and `lockAtLeastFor` keeps the lock for {at_least}, which ends before the next tick."
                )
            } else if work_ms >= at_most_ms {
                format!(
                    "The renewals extend `lockAtMostFor` over the whole run of {work}, which ends before the next \
                     tick."
                )
            } else {
                format!("The run takes {work}, which fits into `lockAtMostFor` and ends before the next tick.")
            };
        }
        if !is_renewed && work_ms >= at_most_ms {
            return format!(
                "The run takes {work}, so it keeps ticks out for all {at_most} of `lockAtMostFor`, and then goes on \
                 without the lock. A slower run could overlap with the next one."
            );
        }
        let reason = if at_least_ms >= work_ms {
            format!("`lockAtLeastFor` keeps the lock for {at_least}")
        } else {
            format!("The run keeps the lock for the {work} that it takes")
        };
        if is_skip_due_to_late_start {
            format!("{reason}, so after a start that is {late} late, the lock is still taken at the next tick.")
        } else {
            format!("{reason}, which is longer than the period of {period}, and nobody makes up for a skipped tick.")
        }
    }
}

fn explain_late_timer(times: &Times, renewed_run_ms: Option<u64>, findings: Findings) -> String {
    let at_least = span(times.at_least_ms);
    if findings.paid_twice == 0 {
        format!(
            "`lockAtLeastFor` keeps the lock after A’s run, so it covers a timer that is less than {at_least} late."
        )
    } else if renewed_run_ms.is_some() {
        format!(
            "A’s run has renewed the lock, and `KeepAliveLockProvider` with database time then drops the minimum of \
             {at_least}. So B finds the lock free and pays the same tick again. Make `lockAtMostFor` at least twice the \
             minimum. The `Locks` class below also prevents it."
        )
    } else if times.at_least_ms == 0 {
        "Without `lockAtLeastFor`, the lock is free as soon as A is done, so B pays the same tick again.".to_owned()
    } else if times.at_least_ms == times.late_ms {
        format!(
            "`lockAtLeastFor` is exactly {at_least} too, so B needs to be only a moment later to pay the same tick again."
        )
    } else {
        format!("`lockAtLeastFor` keeps the lock for only {at_least}, so B finds it free and pays the same tick again.")
    }
}

fn explain_crash(times: &Times, findings: Findings) -> String {
    let at_most = span(times.at_most_ms);
    let since = if times.is_renewed { "A last took or renewed it" } else { "A took it" };
    let cost = match findings.skipped {
        0 => "which is in time for the next one".to_owned(),
        count => format!("which costs {}", ticks(count, "more ")),
    };
    format!("Nobody retries A’s tick, and `lockAtMostFor` frees the lock {at_most} after {since}, {cost}.")
}
