//! The recorded results of the recommended code: first the six nights of the finale, then the other faults.
//!
//! A *strike* is one injection of a fault. A recorded run may strike several times, at different moments.

use std::cmp::Reverse;

use course::lesson::advice::recipe::{KeySupport, Recipe, RowSource};
use course::lesson::advice::recommendation::Recommendation;
use course::lesson::advice::{JobProfile, JobStore, RunLength};
use domain::application::{Strike, Trial};
use domain::incident::Incident;
use domain::outcome::{Summary, TickNote, TickOutcome};
use leptos::prelude::*;
use scheduler_rules::verdict::{AppVerdict, FindingKind, StrikeResult};

use super::times_link;
use crate::lesson::pages::systems::RecordedApp;
use crate::ui::icons::Icon;
use crate::ui::outcome;

/// Each night of the finale, the fault of `aegis app test` that plays it, and what happens there.
const NIGHTS: [(Incident, Trial, &str); 6] = [
    (Incident::WakeTogether, Trial::Race, "A and B get the tick at once"),
    (Incident::LateTimer, Trial::LateTimer, "One replica wakes just after the other has finished"),
    (Incident::LongJob, Trial::LongJob, "It is still running when the next tick is due"),
    (Incident::CrashBeforePaying, Trial::KillInJob, "A replica dies just before it pays"),
    (Incident::CrashAfterPaying, Trial::KillAfterEffect, "A replica dies before it can finish"),
    (Incident::LongPause, Trial::Pause, "A replica freezes in the middle of its job"),
];

pub fn is_night(trial: Trial) -> bool {
    NIGHTS.iter().any(|(_, night_trial, _)| *night_trial == trial)
}

struct NightRow {
    title: &'static str,
    detail: &'static str,
    /// The chip and its notes. `None` if nothing was measured that holds for this job.
    result: Option<(Summary, Vec<String>)>,
    /// The address of the recorded run.
    path: Option<String>,
    /// The tick at which that run opens, instead of its worst.
    tick_ms: Option<i64>,
}

impl NightRow {
    fn of(recorded_app: &RecordedApp, trial: Trial) -> NightRow {
        let result = recorded_app.results.get(trial).and_then(|recorded| {
            let verdict = if is_night(trial) { recorded.verdict.nightly() } else { recorded.verdict };
            let mut summary = Summary { count: 1, ticks: 1, ..verdict.outcome.clone()? };
            if verdict.has(FindingKind::Overlap) {
                summary.outcome = summary.outcome.max(TickOutcome::Overlap);
            }
            // The finale has no strikes, so their count is left to the run's page.
            let notes =
                AppVerdict { outcome: Some(summary.clone()), strikes: Vec::new(), delay_ms: None, ..verdict }.details();
            Some((summary, notes))
        });
        let path =
            recorded_app.runs.contains(&trial).then(|| format!("/systems/{}/{}", recorded_app.name, trial.name()));
        let tick_ms = verdict(recorded_app, trial).filter(|_| is_night(trial)).and_then(struck_tick);
        NightRow { title: trial.title(), detail: trial.detail(), result, path, tick_ms }
    }

    /// Narrows the row to one strike of its run.
    fn narrowed_to(self, strike_result: &StrikeResult) -> NightRow {
        let notes =
            strike_result.kinds.contains(&FindingKind::Skipped).then_some(TickNote::TicksSkipped).into_iter().collect();
        let overlap = strike_result.kinds.contains(&FindingKind::Overlap).then_some(TickOutcome::Overlap);
        let outcome = strike_result.nightly_outcome().max(overlap.unwrap_or(TickOutcome::Once));
        let summary = Summary::single(outcome, notes);
        NightRow { result: Some((summary.clone(), summary.details())), ..self }
    }

    fn view(self) -> AnyView {
        let result = match self.result {
            Some((summary, notes)) => {
                let unbroken: Vec<String> = notes.iter().map(|note| note.replace(' ', "\u{a0}")).collect();
                outcome::with_details(&summary, &unbroken)
            }
            None => view! { <span class="oc oc-unsure"><Icon name="help" />"Not measured"</span> }.into_any(),
        };
        let content = view! { <span><b>{self.title}</b><small>{self.detail}</small></span>{result} };
        match self.path {
            Some(mut path) => {
                path.extend(self.tick_ms.map(|ms| format!("?tick={ms}")));
                view! { <li><a href=path>{content}<Icon name="right" /></a></li> }.into_any()
            }
            None => view! { <li><div>{content}</div></li> }.into_any(),
        }
    }
}

fn verdict(recorded_app: &RecordedApp, trial: Trial) -> Option<&AppVerdict> {
    Some(&recorded_app.results.faults.get(&trial)?.verdict)
}

/// The tick that a night's result is about, if the run's worst tick is one that was only held up behind it.
fn struck_tick(verdict: &AppVerdict) -> Option<i64> {
    let worst = verdict.strikes.iter().min_by_key(|strike_result| Reverse(strike_result.nightly_outcome()))?;
    worst.tick_ms.filter(|_| verdict.outcome.as_ref().is_some_and(|run| run.outcome != worst.nightly_outcome()))
}

/// The finale strikes only the replica that runs the job, but the test also one that waits for its tick. Returns the
/// worst strike of each kind, if the second ends worse than the first.
fn holder_and_waiter(verdict: &AppVerdict) -> Option<(&StrikeResult, &StrikeResult)> {
    let (waiters, holders): (Vec<_>, Vec<_>) =
        verdict.strikes.iter().partition(|strike_result| strike_result.strike == Some(Strike::AcrossTick));
    let [holder, waiter] = [holders, waiters]
        .map(|all| all.into_iter().min_by_key(|strike_result| Reverse(strike_result.nightly_outcome())));
    holder.zip(waiter).filter(|(holder, waiter)| waiter.nightly_outcome() > holder.nightly_outcome())
}

/// The rows of the nights, and those of the other faults, the worst first.
fn rows(job: &JobProfile, recorded_app: &RecordedApp) -> (Vec<NightRow>, Vec<NightRow>) {
    let mut nights = Vec::new();
    let mut others = Vec::new();
    for (night, trial, detail) in NIGHTS {
        if recorded_app.not_applicable(trial).is_some() {
            continue;
        }
        if recorded_app.profile.is_poller {
            nights.push(NightRow::of(recorded_app, trial));
            continue;
        }

        let title = match trial {
            // The finale's long job outlasts its lease, but the test's outlasts its period.
            Trial::LongJob => "Job longer than its period",
            // In the finale it is always B's timer, but the test delays each in turn.
            Trial::LateTimer => trial.title(),
            _ => night.title(),
        };
        let row = NightRow { title, detail, ..NightRow::of(recorded_app, trial) };
        let Some((holder, waiter)) = verdict(recorded_app, trial).and_then(holder_and_waiter) else {
            nights.push(row);
            continue;
        };
        let (title, detail) = match trial {
            Trial::Pause => {
                ("Pause before the tick", "A replica freezes while it waits, and wakes long after the tick")
            }
            _ => ("Crash before the tick", "A replica dies while it waits, and comes back after the tick"),
        };
        // A run opens at its worst tick, which here is the waiting replica's.
        nights.push(NightRow { tick_ms: holder.tick_ms, ..row.narrowed_to(holder) });
        others.push(NightRow { title, detail, ..NightRow::of(recorded_app, trial) }.narrowed_to(waiter));
    }
    for trial in Trial::ALL.into_iter().filter(|trial| !is_night(*trial) && *trial != Trial::Healthy) {
        match why_not_measured(job, trial) {
            Some(detail) => {
                others.push(NightRow { title: trial.title(), detail, result: None, path: None, tick_ms: None })
            }
            None if recorded_app.not_applicable(trial).is_some() => {}
            None if trial == Trial::AllDown => {
                others.push(NightRow { detail: outage_detail(job), ..NightRow::of(recorded_app, trial) })
            }
            None => others.push(NightRow::of(recorded_app, trial)),
        }
    }
    others.sort_by_key(|row| {
        let outcome = row.result.as_ref().map(|(summary, _)| summary.outcome);
        (outcome.is_some_and(|outcome| outcome.is_good()), Reverse(outcome))
    });
    (nights, others)
}

/// The test's outage lasts seconds, so its row must say what a longer one does.
fn outage_detail(job: &JobProfile) -> &'static str {
    match job.recommendation().recipe() {
        None => Trial::AllDown.detail(),
        Some(Recipe::Rows(RowSource::Outbox, _)) => "The rows wait until a pod is up again, however long that takes",
        Some(Recipe::Lease(..) | Recipe::Finale | Recipe::Rows(RowSource::Batch, _)) => {
            "The missed tick is caught up at the next start, however late"
        }
        Some(Recipe::Claim(JobStore::Postgres)) => "Only the latest missed tick is caught up, and only within an hour",
        Some(Recipe::Claim(JobStore::Redis)) => "Only the latest missed tick is caught up, and only within a minute",
    }
}

/// Why the recorded result of a fault says nothing about this job.
fn why_not_measured(job: &JobProfile, trial: Trial) -> Option<&'static str> {
    match trial {
        Trial::RollingRestart if job.run_length() != RunLength::Seconds => {
            Some("A job as long as yours may outlast the grace period, and is then killed as in a crash")
        }
        Trial::Cut | Trial::StoreRestart | Trial::StoreEmptied | Trial::Failover | Trial::ConnectionReset
            if job.recommendation() == Recommendation::ShedLock(JobStore::Redis) =>
        {
            Some("We haven’t measured ShedLock on Redis")
        }
        _ => None,
    }
}

fn method_note(job: &JobProfile, recorded_app: &RecordedApp) -> String {
    let limit = match job.run_length() {
        RunLength::Seconds => "",
        RunLength::Minutes => " We haven’t measured a job that takes minutes.",
        RunLength::Hour => " We haven’t measured a job that takes an hour.",
    };
    let age = if recorded_app.is_outdated() {
        " These results are outdated, because the test has changed since then."
    } else {
        ""
    };
    let code = job.recommendation().measured_code();
    if recorded_app.profile.is_poller {
        return format!(
            "We ran {code}, and kept adding rows during each fault. An outbox has no schedule, so a tick here is a \
             moment at which we added rows.{age}"
        );
    }
    format!("We ran {code}. The job was short, and ran every {} seconds.{limit}{age}", recorded_app.profile.period_s)
}

/// Sums up the folded rows, so that the fold hides no bad result.
fn other_faults_summary(rows: &[NightRow]) -> String {
    let bad = rows.iter().filter_map(|row| row.result.as_ref()).filter(|(summary, _)| !summary.outcome.is_good());
    let faults = rows.len();
    match bad.count() {
        0 => format!("There are {faults} more faults."),
        bad => format!("There are {faults} more faults, and {bad} of them went wrong."),
    }
}

pub(super) fn panels(job: &JobProfile, recorded_app: &RecordedApp) -> AnyView {
    let (nights, others) = rows(job, recorded_app);
    let mut results = nights.iter().filter_map(|row| row.result.as_ref());
    let skipped_note = results
        .any(|(summary, _)| summary.notes.contains(&TickNote::TicksSkipped))
        .then_some(" A tick is skipped if it comes while the job is still blocked.");
    let doubtful_note = matches!(job.recommendation().recipe(), Some(Recipe::Rows(_, KeySupport::No)))
        .then_some(" A row that is never paid here is not forgotten: it is doubtful, and waits for you to settle it.");
    let has_lock_times = !matches!(job.recommendation().recipe(), Some(Recipe::Claim(_) | Recipe::Rows(..)));
    let heading = if nights.len() == NIGHTS.len() { "Six nights, as in the finale" } else { "The nights that apply" };
    let list = |rows: Vec<NightRow>| view! { <ul>{rows.into_iter().map(NightRow::view).collect_view()}</ul> };
    view! {
        <section class="panel">
            <header><h2>{heading}</h2><small class="no-print">"Click one to watch it."</small></header>
            <p>{method_note(job, recorded_app)}{has_lock_times.then(|| times_link(job.lock_times()))}{skipped_note}{doubtful_note}</p>
            {list(nights)}
            <p class="no-print">
                "A whole recording can end worse than its night here. It also counts the ticks that were held up behind the \
                 fault, and it may repeat the fault while a replica is only waiting."
            </p>
        </section>
        <details class="panel">
            <summary><b>"What else we tried"</b><small>{other_faults_summary(&others)}</small></summary>
            <p>"These weren’t in “Fix the job”."<span class="no-print">" Click a row with an arrow to watch its recording."</span></p>
            {list(others)}
        </details>
    }
    .into_any()
}

#[cfg(test)]
mod tests {
    use course::lesson::finale;

    use super::*;

    #[test]
    fn the_nights_are_those_of_the_finale() {
        assert_eq!(NIGHTS.map(|(night, ..)| night), finale::NIGHTS);
    }
}
