//! Which part of a run the stage shows, and how that part has ended.

use domain::event::{Blame, EndReason, Event, Kind};
use domain::grading::Night;
use domain::outcome::{Summary, TickNote, TickOutcome, TickResult};
use film::timeline::{TickWindow, Timeline};
use film::{Animation, Film, Focus, LogIndex, StageClock};
use serde::{Deserialize, Serialize};

use super::heading::Subject;
use super::state::RunProjection;
use crate::ui::outcome::Chip;

/// The frame at which a page opens. The browser makes the other frames once it has the log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct InitialFrame {
    pub focus: Focus,
    pub animation: Animation,
    pub outcome_line: Option<OutcomeLine>,
}

/// The line below the stage that tells how the shown tick or run has ended.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OutcomeLine {
    pub result: Conclusion,
    /// `None` if the last frame's caption is about something more recent.
    pub sentence: Option<String>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Conclusion {
    Paid(Summary),
    /// What `/systems` calls a recorded run.
    Recorded(Chip),
    Inconclusive,
    PromiseBroken,
    NoFinding,
    /// A night of `your-lock`, whether it has passed, and the outcome of its worst tick.
    Night(Night, bool, Option<TickOutcome>),
}

#[cfg(feature = "ssr")]
impl InitialFrame {
    pub fn of(log: &[Event], run: &RunProjection, subject: &Subject) -> InitialFrame {
        let ticks = subject.ticks(run);
        let focus = match run.catalog.first().filter(|_| run.ended.is_none()) {
            Some(job) => present(run, &job.name),
            None => Focus::opening(log, &subject.opening_ticks(run)),
        };
        let mut film = Film::focused(log, &focus, ticks).unwrap_or_else(|| Film::before(&run.setup, run.wall_ms));
        let outcome_line = OutcomeLine::of(&film, &focus, run, subject);
        let frame_index = subject.first_breach().map_or(film.frames.len() - 1, |breach| film.frame_at(log, breach.seq));
        film.frames = vec![film.frames.swap_remove(frame_index)];
        film.timeline = Timeline::default();
        InitialFrame { focus, animation: Animation::of(film), outcome_line }
    }
}

/// The timeline of some ticks, or of a lock test with the promises that it broke.
pub fn timeline(
    window: &TickWindow,
    log: &[Event],
    index: &LogIndex,
    ticks: &[TickResult],
    subject: &Subject,
) -> Option<(Timeline, StageClock)> {
    let has_stopped = |summary: &Summary| summary.outcome == TickOutcome::Stopped;
    let ticks = match subject {
        Subject::Application { result, .. } if result.outcome.as_ref().is_some_and(has_stopped) => {
            &[ticks, &ticks_after_last_job(log)].concat()
        }
        _ => ticks,
    };
    let (mut timeline, clock) = window.timeline(log, index, ticks)?;
    let breaches = if let Subject::Calls(breaches) = subject { breaches.as_slice() } else { &[] };
    for (index, breach) in breaches.iter().enumerate() {
        let is_first_for_promise = breaches[..index].iter().all(|earlier| earlier.promise != breach.promise);
        if let Some(event) = log.iter().find(|event| event.seq == breach.seq).filter(|_| is_first_for_promise) {
            timeline.add_breach(breach.promise, breach.seq, clock.ms(event.at_us));
        }
    }
    Some((timeline, clock))
}

/// The judge reports a schedule that has stopped as a whole, and gives its remaining ticks no outcome.
fn ticks_after_last_job(log: &[Event]) -> Vec<TickResult> {
    let mut ticks = Vec::new();
    let due_times = log.iter().filter_map(|event| match &event.kind {
        Kind::SlotDue { slot, .. } => Some(slot.fire_ms),
        _ => None,
    });
    let last_due_ms = due_times.max();
    for event in log {
        if let Kind::SlotFired { slot, .. } = &event.kind
            && Some(slot.fire_ms) > last_due_ms
        {
            ticks.push(TickResult {
                slot: slot.clone(),
                outcome: Some(TickOutcome::Never),
                notes: Default::default(),
                payments: Vec::new(),
                is_over: true,
            });
        }
    }
    ticks
}

/// The timeline that stands for a whole run, and the name of its job. It shows the ticks around the one at which the
/// run's page opens.
#[cfg(feature = "ssr")]
pub fn timeline_of_run(log: &[Event], run: &RunProjection) -> (String, Timeline) {
    const TICKS: usize = 5;
    let subject = super::heading::RunHeading::of(log, run).subject;
    let is_uneventful = |tick: &TickResult| tick.outcome == Some(TickOutcome::Once) && tick.notes.is_empty();
    let struck_payment = struck_payment(log).filter(|_| subject.ticks(run).iter().all(is_uneventful));
    let focus = struck_payment.unwrap_or_else(|| Focus::opening(log, &subject.opening_ticks(run)));

    let index = LogIndex::of(log);
    let ticks = film::timeline::TickIndex::of(log, &index);
    let window = ticks.around(focus.job(), ticks.number(&focus, u64::MAX), TICKS);
    let timeline = timeline(&window, log, &index, subject.ticks(run), &subject);
    (window.job, timeline.map(|(timeline, _)| timeline).unwrap_or_default())
}

/// The tick or item after whose payment the first replica was killed. If all went well, no other shows the fault.
#[cfg(feature = "ssr")]
fn struck_payment(log: &[Event]) -> Option<Focus> {
    use domain::application::{Note, Trial};

    let (position, struck) = log.iter().enumerate().find_map(|(position, event)| match &event.kind {
        Kind::Application { note: Note::Strike { replica, .. } } => Some((position, replica.as_deref()?)),
        _ => None,
    })?;
    let slot = log[..position].iter().rev().find_map(|event| match &event.kind {
        Kind::EffectSent { slot, .. } if event.replica() == Some(struck) => Some(slot),
        _ => None,
    })?;
    let is_right_after_paying =
        |event: &Event| matches!(event.kind, Kind::Application { note: Note::Trial { trial: Trial::KillAfterEffect } });
    log.iter().any(is_right_after_paying).then(|| Focus::Tick(slot.clone()))
}

/// What the stage shows of a job at the end of the log: all its ticks if the lab runs by hand, and its latest tick if
/// it runs on timers.
pub fn present(run: &RunProjection, job: &str) -> Focus {
    match run.slots.get(job) {
        Some(slot) if !run.is_gated() => Focus::Tick(slot.clone()),
        _ => Focus::Job(job.to_owned()),
    }
}

/// The outcome of a tick, once it can no longer change.
pub fn final_outcome(tick: &TickResult) -> Option<TickOutcome> {
    // A bank that has ignored one repeat ignores the others too.
    let is_settled = tick.is_over || tick.notes.contains(&TickNote::RepeatIgnored);
    tick.outcome.filter(|outcome| is_settled || *outcome == TickOutcome::Twice)
}

impl OutcomeLine {
    /// The tick at which an application's run opens stands for that run. It shows the run's outcome if no single tick
    /// can, as with a stop or a gap.
    fn of_application(focus: &Focus, run: &RunProjection, subject: &Subject) -> Option<OutcomeLine> {
        let Subject::Application { result, headline, worst_tick_ms: Some(_), .. } = subject else { return None };
        let opening_tick = subject.opening_ticks(run).into_iter().max_by_key(|tick| tick.outcome)?;
        if matches!(focus, Focus::Tick(slot) if slot.fire_ms != opening_tick.slot.fire_ms) {
            return None;
        }
        let result = match (result.chip, &result.outcome) {
            (Some(chip), _) => Conclusion::Recorded(chip),
            (_, Some(summary)) if Some(summary.outcome) == opening_tick.outcome && run.trouble.is_none() => {
                return None;
            }
            (_, Some(summary)) => Conclusion::Paid(Summary::single(summary.outcome, [].into())),
            (_, None) => Conclusion::Inconclusive,
        };
        Some(OutcomeLine { result, sentence: headline.as_ref().map(|text| text.replace('`', "")) })
    }

    /// Returns the outcome line for the part of the run in `focus`, or `None` while the outcome is open. A failure of
    /// the lab, a broken promise and the verdict on a whole run come before the outcome of the ticks.
    pub fn of(film: &Film, focus: &Focus, run: &RunProjection, subject: &Subject) -> Option<OutcomeLine> {
        let has_own_verdict = matches!(subject, Subject::Night(_) | Subject::Application { .. });
        if let Some(reason) = run.verdict().lab_failure.as_ref().filter(|_| !has_own_verdict) {
            let sentence = format!("The lab itself failed, so this run says nothing about the lock: {reason}.");
            return Some(OutcomeLine { result: Conclusion::Inconclusive, sentence: Some(sentence) });
        }
        if let Some(breach) = subject.first_breach() {
            return Some(OutcomeLine { result: Conclusion::PromiseBroken, sentence: Some(breach.sentence.clone()) });
        }
        if let (Subject::Night(finding), Focus::Job(_)) = (subject, focus) {
            let outcome = run.verdict().ticks.iter().filter_map(|tick| tick.outcome).max();
            let result = Conclusion::Night(finding.night, finding.is_passed, outcome);
            return Some(OutcomeLine { result, sentence: Some(finding.summary.replace('`', "")) });
        }
        if let Some((_, problem)) = run.trouble.as_ref().filter(|(_, problem)| problem.whose == Blame::Answer) {
            return Some(OutcomeLine {
                result: Conclusion::PromiseBroken,
                sentence: Some(problem.text.replace('`', "")),
            });
        }
        if let Some(outcome_line) = OutcomeLine::of_application(focus, run, subject) {
            return Some(outcome_line);
        }

        if matches!(run.ended, Some(EndReason::Inconclusive | EndReason::LabFailed)) {
            return Some(OutcomeLine::inconclusive(
                run.trouble.as_ref().map_or("The run ended early.", |(_, problem)| &problem.text),
            ));
        }
        if matches!(subject, Subject::Calls(_)) {
            return run.ended.map(|_| OutcomeLine { result: Conclusion::NoFinding, sentence: None });
        }
        OutcomeLine::of_shown_ticks(film, focus, run, subject)
    }

    fn inconclusive(reason: &str) -> OutcomeLine {
        OutcomeLine { result: Conclusion::Inconclusive, sentence: Some(reason.to_owned()) }
    }

    /// Sums up the ticks in `focus`: the latest one while the run is live, and all of them once it has ended.
    fn of_shown_ticks(film: &Film, focus: &Focus, run: &RunProjection, subject: &Subject) -> Option<OutcomeLine> {
        let is_shown = |tick: &&TickResult| match focus {
            Focus::Job(name) => tick.slot.schedule == *name,
            Focus::Tick(slot) => tick.slot == *slot,
        };
        let ticks: Vec<&TickResult> = subject.ticks(run).iter().filter(is_shown).collect();
        if run.ended.is_none() {
            let tick = *ticks.last().filter(|tick| final_outcome(tick).is_some())?;
            let sentence = (!has_later_move(film, run)).then(|| film.outcome_sentence(tick));
            return Some(OutcomeLine { result: Conclusion::Paid(Summary::of([tick])?), sentence });
        }
        let worst = *ticks.iter().max_by_key(|tick| tick.outcome)?;
        Some(match Summary::of(ticks) {
            Some(summary) => {
                OutcomeLine { result: Conclusion::Paid(summary), sentence: Some(film.outcome_sentence(worst)) }
            }
            None => OutcomeLine::inconclusive("The run ended while a replica could still have paid the tick."),
        })
    }
}

/// Whether the learner has caused a fault since the film's ticks were over.
fn has_later_move(film: &Film, run: &RunProjection) -> bool {
    let first_finished_frame = film.frames.iter().rev().take_while(|frame| frame.bank.outcome.is_some()).last();
    let latest_move_seq = run.recent.actions.last().map_or(0, |logged| logged.seq).max(run.recent.tick_seq);
    run.is_gated() && first_finished_frame.is_some_and(|frame| latest_move_seq > frame.seq)
}

#[cfg(test)]
mod tests {
    use domain::ids::Slot;

    use super::*;

    #[test]
    fn an_ignored_repeat_shows_the_outcome_before_the_replicas_release() {
        let slot = Slot { schedule: "job".to_owned(), fire_ms: 0 };
        let outcome = Some(TickOutcome::Late);
        let mut tick = TickResult { slot, outcome, notes: [].into(), payments: Vec::new(), is_over: false };
        assert_eq!(final_outcome(&tick), None);
        tick.notes.insert(TickNote::RepeatIgnored);
        assert_eq!(final_outcome(&tick), outcome);
    }
}
