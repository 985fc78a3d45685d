//! Checks that the stage can show a run, and agrees with the judge about it.

use std::collections::BTreeSet;

use ::film::{BankRefusal, Film, Focus, Frame};
use domain::event::{Event, Kind, in_force};
use domain::judge::Judge;
use domain::outcome::{TickNote, TickResult};

/// Films each tick and each job of a finished run. Each last frame must have the judge's payments and outcome, and each
/// fault must have a frame, both in its job's film and in its tick's. The timeline is checked too.
pub fn check(log: &[Event]) -> Result<(), String> {
    let mut judge = Judge::default();
    log.iter().for_each(|event| judge.push(event));
    let results = judge.verdict().ticks;
    let film = |focus: &Focus| Film::focused(log, focus, &results).ok_or(format!("{focus:?} has no film"));
    for result in &results {
        compare(&film(&Focus::Tick(result.slot.clone()))?, &[result])?;
    }
    for job in results.iter().map(|result| &result.slot.schedule).collect::<BTreeSet<_>>() {
        let film = film(&Focus::Job(job.clone()))?;
        let is_shown = |result: &&TickResult| {
            result.slot.schedule == *job && film.frames.iter().any(|frame| frame.ticks.contains(&result.slot.fire_ms))
        };
        compare(&film, &results.iter().filter(is_shown).collect::<Vec<_>>())?;
    }
    let job = Focus::Job(Focus::opening(log, &results).job().to_owned());
    let tick = results.first().map(|result| Focus::Tick(result.slot.clone()));
    for event in in_force(log) {
        let Kind::FaultBegan { what, .. } = &event.kind else { continue };
        for from in tick.iter().chain([&job]) {
            let film = film(&Focus::at(log, event.seq, from))?;
            if !film.frames[film.frame_at(log, event.seq)].changed_faults.contains(what) {
                return Err(format!("from {from:?}, no frame shows the fault of event {}: {what}", event.seq));
            }
        }
    }
    super::timeline::check(log)
}

fn compare(film: &Film, results: &[&TickResult]) -> Result<(), String> {
    if let Some(frame) = film.frames.iter().find(|frame| !frame.caption.ends_with('.')) {
        return Err(format!("event {} has the caption {:?}", frame.seq, frame.caption));
    }
    let last = film.frames.last().ok_or("a film has no frames")?;
    let is_decided = results.iter().all(|result| result.outcome.is_some());
    let worst = results.iter().filter_map(|result| result.outcome).max().filter(|worst| is_decided || !worst.is_good());
    if last.bank.outcome != worst {
        return Err(format!("the last frame says {:?}, and the judge {results:?}", last.bank.outcome));
    }
    results.iter().try_for_each(|result| compare_tick(film, last, result))
}

fn compare_tick(film: &Film, last: &Frame, result: &TickResult) -> Result<(), String> {
    let rows = || last.bank.payments.iter().filter(|row| last.ticks[row.tick] == result.slot.fire_ms);
    let shown: BTreeSet<_> = rows().filter(|row| row.nth.is_ok()).map(|row| (row.seq, &row.replica)).collect();
    let judged: BTreeSet<_> = result.payments.iter().map(|paid| (paid.event, &paid.attempt.replica)).collect();
    if shown != judged {
        return Err(format!("{}: the bank shows {shown:?}, and the judge has {judged:?}", result.slot));
    }
    let is_missing = |note: &&TickNote| match note {
        TickNote::BothRan => !film.has_overlap(),
        TickNote::RepeatIgnored => rows().all(|row| row.nth != Err(BankRefusal::Repeat)),
        TickNote::ByFormerHolder | TickNote::TicksOverlap | TickNote::TicksSkipped => false,
    };
    result.notes.iter().find(is_missing).map_or(Ok(()), |note| Err(format!("{}: no frame shows {note:?}", result.slot)))
}
