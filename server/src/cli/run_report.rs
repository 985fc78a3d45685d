//! Renders the report of `aegis run` as text or JSON. A report shows the run's outcome and the judge's counts. For each
//! expectation, it shows the observed value and the first event that violated the expectation.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Write};
use std::sync::Arc;

use domain::action::Action;
use domain::event::{Event, Fault, Kind, ProcessName};
use domain::judge::{Finding, Verdict};
use domain::machine::Outcome as LockOutcome;
use domain::outcome::TickOutcome;
use domain::setup::Gated;
use engine::run::runner::{Finished, RunOutcome};
use scenario::cron::timetable::parse_time;
use scenario::cron::zone::Zone;
use scenario::narrate::sentence;
use scenario::{ExpectationResult, Scenario};
use serde_json::{Value, json};

/// The report of a run as text.
pub fn text(file: &str, run: &Finished) -> String {
    let mut text = String::new();
    // Writing to a string cannot fail.
    let _ = write_text(&mut text, file, run);
    text
}

fn write_text(out: &mut String, file: &str, run: &Finished) -> fmt::Result {
    let label = OutcomeLabel::of(run).words().to_uppercase();
    writeln!(out, "{label:12}  {file}  {}{}", run.scenario.name, conditions(&run.scenario))?;
    if let Some(why) = inconclusive_reason(run) {
        writeln!(out, "    {why}")?;
    }
    // Figures and expectations would read like a verdict on the lock.
    if matches!(run.outcome, RunOutcome::LabFailed(_)) {
        return Ok(());
    }
    if !run.events.is_empty() && run.scenario.homework.is_none() {
        if matches!(run.outcome, RunOutcome::Held | RunOutcome::Failed) {
            write_result(out, run)?;
        }
        writeln!(out, "    {}", counts_in_words(&run.verdict))?;
    }
    for failure in engine::run::adapters::failures(&run.events) {
        writeln!(out, "    {failure}")?;
    }
    for name in killed_by_drain(&run.events) {
        writeln!(out, "    {name} was killed, because it had not finished when the grace time of `drain` ended.")?;
    }
    for check in &run.checks {
        let mark = if check.holds { "ok  " } else { "FAIL" };
        writeln!(out, "    {mark} {}: wanted {}, observed {}", check.title(), check.expected, check.observed)?;
        if let Some((event, first)) = breaking_event(run, check).zip(run.events.first()) {
            writeln!(out, "         first broken by event {}: {}", event.seq, sentence(event, first))?;
        }
    }
    Ok(())
}

fn write_result(out: &mut String, run: &Finished) -> fmt::Result {
    let mut summary = run.verdict.summary();
    if let Some(start_ms) = run.scenario.setup.start_time.as_deref().and_then(|time| parse_time(time).ok()) {
        writeln!(out, "    title: {}", run.scenario.title)?;
        write_payments(out, run, start_ms)?;
        // A wrong timer adds or loses whole ticks. Each of them is "paid once", which would read as a pass.
        summary = summary.filter(|summary| summary.outcome != TickOutcome::Once || !summary.notes.is_empty());
    }
    // Steps may have added replicas.
    let replicas = run.scenario.setup.replicas.len().max(run.verdict.outcomes.len());
    match summary {
        Some(summary) => writeln!(out, "    {}", summary.words_among(replicas)),
        None => Ok(()),
    }
}

/// Lists the payments of each schedule in a run on a scripted clock, with their ticks in the schedule's time zone.
fn write_payments(out: &mut String, run: &Finished, start_ms: i64) -> fmt::Result {
    let mut end_ms = start_ms;
    let mut zones = BTreeMap::new();
    for event in &run.events {
        match &event.kind {
            Kind::TimeSet { time_ms } => end_ms = end_ms.max(*time_ms),
            Kind::CatalogBound { catalog } => {
                zones.extend(catalog.iter().map(|schedule| (&schedule.name, &schedule.time_zone)))
            }
            _ => {}
        }
    }
    for (name, zone) in zones {
        let Ok(zone) = Zone::parse(zone) else { continue };
        let paid = run.verdict.effects_per_slot.iter().filter(|(slot, _)| slot.schedule == *name);
        let ticks: Vec<i64> = paid.flat_map(|(slot, count)| (0..*count).map(|_| slot.fire_ms)).collect();
        let noun = if ticks.len() == 1 { "payment" } else { "payments" };
        writeln!(
            out,
            "    {name} made {} {noun} from {} to {}",
            ticks.len(),
            zone.format(start_ms),
            zone.format(end_ms)
        )?;
        for fire_ms in ticks.iter().take(MAX_LISTED_PAYMENTS) {
            writeln!(out, "         for the tick of {}", zone.format(*fire_ms))?;
        }
        if ticks.len() > MAX_LISTED_PAYMENTS {
            writeln!(out, "         and {} more", ticks.len() - MAX_LISTED_PAYMENTS)?;
        }
    }
    Ok(())
}

/// The replicas that were killed during a `drain` step.
fn killed_by_drain(events: &[Arc<Event>]) -> Vec<&str> {
    let mut killed = Vec::new();
    let mut is_draining = false;
    for event in events {
        match &event.kind {
            Kind::StepBegan { action, .. } => is_draining = matches!(action, Action::Drain(_)),
            Kind::FaultBegan { what: Fault::Kill { process: ProcessName::Replica(name) }, .. } if is_draining => {
                killed.push(name.as_str());
            }
            _ => {}
        }
    }
    killed
}

/// Formats the strategy and guards for a report's heading, such as ` under pg-lease, check none`. Returns an empty
/// string for a homework run, which uses the learner's code instead of a strategy.
pub fn conditions(scenario: &Scenario) -> String {
    if scenario.homework.is_some() {
        return String::new();
    }
    let strategies: Vec<String> = scenario.strategies().into_iter().map(ToString::to_string).collect();
    let guards: Vec<String> = scenario.setup.guard.iter().map(ToString::to_string).collect();
    let guards = if guards.is_empty() { "none".to_owned() } else { guards.join(" + ") };
    format!(" under {}, check {guards}", strategies.join(", then "))
}

/// The report of a run as one JSON object.
pub fn json(file: &str, run: &Finished) -> Value {
    json!({
        "file": file,
        "name": run.scenario.name,
        "strategy": run.scenario.setup.strategy,
        "guard": run.scenario.setup.guard,
        "outcome": OutcomeLabel::of(run).in_json(),
        "why": inconclusive_reason(run),
        "verdict": run.verdict,
        "adapter_failures": engine::run::adapters::failures(&run.events),
        "checks": run.checks.iter().map(|check| json!({
            "what": check.what,
            "wanted": check.expected,
            "observed": check.observed,
            "held": check.holds,
            "broken_by": breaking_event(run, check),
        })).collect::<Vec<_>>(),
    })
}

/// The note printed for a run whose scenario has no expectations.
const NO_EXPECTATIONS_NOTE: &str =
    "the scenario has no expectations, so this run proves nothing; add them under [expect] (see `aegis format`)";

/// The note printed for a run whose scenario has neither expectations nor gates that force the order of events.
const NO_GATES_NOTE: &str =
    "the scenario has no expectations and does not force an order of events, so this run proves nothing";

/// The maximum number of outcomes that a report lists for one replica. Above this, it shows only counts.
const MAX_LISTED_OUTCOMES: usize = 8;

/// The maximum number of payments that a report lists for one schedule.
const MAX_LISTED_PAYMENTS: usize = 8;

/// The summary line for several runs: how many met their expectations, and which did not.
pub fn summary_line(runs: usize, held: usize, others: &[String]) -> String {
    let others = if others.is_empty() { String::new() } else { format!("; the others: {}", others.join(", ")) };
    format!("{held} of {runs} runs held{others}")
}

/// The result of a run, as the reports name it.
#[derive(Clone, Copy, strum::IntoStaticStr)]
#[strum(serialize_all = "snake_case")]
pub enum OutcomeLabel {
    Ran,
    Held,
    Failed,
    BadScenario,
    Inconclusive,
    LabFailed,
    Interrupted,
}

impl OutcomeLabel {
    pub fn of(run: &Finished) -> OutcomeLabel {
        match run.outcome {
            RunOutcome::Held if !run.scenario.expects_something() => OutcomeLabel::Ran,
            RunOutcome::Held => OutcomeLabel::Held,
            RunOutcome::Failed => OutcomeLabel::Failed,
            RunOutcome::BadScenario(_) => OutcomeLabel::BadScenario,
            RunOutcome::Inconclusive(_) | RunOutcome::NotApplicable(_) => OutcomeLabel::Inconclusive,
            RunOutcome::LabFailed(_) => OutcomeLabel::LabFailed,
            RunOutcome::Interrupted => OutcomeLabel::Interrupted,
        }
    }

    pub fn words(self) -> String {
        self.in_json().replace('_', " ")
    }

    /// The value of the field `outcome`. Programs rely on it.
    fn in_json(self) -> &'static str {
        self.into()
    }
}

/// Why the run proves nothing, if that is so.
fn inconclusive_reason(run: &Finished) -> Option<&str> {
    match &run.outcome {
        RunOutcome::Held if run.scenario.expects_something() => None,
        RunOutcome::Held if run.scenario.setup.gated == Gated::No => Some(NO_GATES_NOTE),
        RunOutcome::Held => Some(NO_EXPECTATIONS_NOTE),
        RunOutcome::Failed | RunOutcome::Interrupted => None,
        RunOutcome::BadScenario(why)
        | RunOutcome::Inconclusive(why)
        | RunOutcome::NotApplicable(why)
        | RunOutcome::LabFailed(why) => Some(why),
    }
}

fn counts_in_words(verdict: &Verdict) -> impl Display {
    let mut text = format!(
        "overlaps {}, payments per tick {}, payments by a former holder {}, foreign releases {}, unpaid ticks {}",
        count_with_undecided(&verdict.overlaps),
        verdict.most_effects(),
        count_with_undecided(&verdict.stale_effects),
        count_with_undecided(&verdict.foreign_releases),
        verdict.missed_in_words(),
    );
    for (replica, outcomes) in &verdict.outcomes {
        let _ = write!(text, "; {replica} {}", outcomes_in_words(outcomes));
    }
    text
}

/// Lists the outcomes of a replica's attempts. A long list is summarized as one count per outcome.
fn outcomes_in_words(outcomes: &[LockOutcome]) -> String {
    if outcomes.len() <= MAX_LISTED_OUTCOMES {
        return outcomes.iter().map(|outcome| outcome.name()).collect::<Vec<_>>().join(", ");
    }
    let mut counts = BTreeMap::new();
    outcomes.iter().for_each(|outcome| *counts.entry(outcome.name()).or_insert(0) += 1);
    counts.iter().map(|(name, count)| format!("{count} {name}")).collect::<Vec<_>>().join(", ")
}

fn count_with_undecided(findings: &[Finding]) -> String {
    let certain = findings.iter().filter(|finding| finding.certain).count();
    match findings.len() - certain {
        0 => certain.to_string(),
        undecided => format!("{certain} (and {undecided} undecided)"),
    }
}

fn breaking_event<'a>(run: &'a Finished, check: &ExpectationResult) -> Option<&'a Arc<Event>> {
    let seq = check.first_event?;
    run.events.iter().find(|event| event.seq == seq)
}
