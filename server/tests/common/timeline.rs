//! Checks that the timeline of a run agrees with the judge on payments and overlaps, and with the stage on times.

use std::collections::BTreeSet;

use ::film::timeline::{
    ItemEdge, Lane, MarkKind, TickIndex, Timeline, TimelineItem, TimelinePosition, TimelineStack, Until,
};
use ::film::{Film, Focus, FrameChange, LogIndex, StoreKind, WorkloadKind, rounded_span};
use domain::application::Note;
use domain::event::{Event, Fault, Kind, ProcessName, in_force};
use domain::judge::{Job, Judge, Verdict};
use domain::outcome::TickNote;

/// The stage shows an event at most this much earlier or later than the log has it, to put causes first.
const REORDERED_MS: u64 = 600;
/// The widths of the lanes on a phone, a tablet and a laptop.
const WIDTHS: [f32; 3] = [216.0, 526.0, 1200.0];

type Checked = Result<(), String>;

fn ensure(holds: bool, problem: impl FnOnce() -> String) -> Checked {
    if holds { Ok(()) } else { Err(problem()) }
}

/// Checks the timeline of each job, and each window of it that the Timeline tab can show.
pub fn check(log: &[Event]) -> Checked {
    let mut judge = Judge::default();
    log.iter().for_each(|event| judge.push(event));
    let verdict = judge.verdict();
    let opening = Focus::opening(log, &verdict.ticks);
    let jobs: BTreeSet<&str> =
        verdict.ticks.iter().map(|tick| tick.slot.schedule.as_str()).chain([opening.job()]).collect();
    for job in jobs {
        let film = Film::focused(log, &Focus::Job(job.to_owned()), &verdict.ticks).ok_or("the log has no film")?;
        let checked = payments(&film, log, &verdict)
            .and_then(|()| overlaps(&film, log, &verdict))
            .and_then(|()| durations(&film, log))
            .and_then(|()| leases(&film))
            .and_then(|()| faults(&film, log))
            .and_then(|()| windows(job, log, &verdict));
        let story = || film.timeline.list(None).into_iter().take(60).collect::<Vec<_>>().join("\n");
        checked.map_err(|problem| format!("the timeline of {job}: {problem}\n{}", story()))?;
    }
    Ok(())
}

fn event(log: &[Event], seq: u64) -> &Event {
    &log[log.partition_point(|event| event.seq < seq)]
}

fn paid(timeline: &Timeline) -> impl Iterator<Item = (u64, Lane, MarkKind)> {
    let payments = timeline.marks.iter().filter(|mark| matches!(mark.kind, MarkKind::Paid | MarkKind::PaidAgain));
    payments.map(|mark| (mark.seq, mark.lane.clone(), mark.kind))
}

fn payments(film: &Film, log: &[Event], verdict: &Verdict) -> Checked {
    let shown: Vec<_> = paid(&film.timeline).collect();
    let ticks = &film.frames.last().unwrap().ticks;
    let own = verdict.ticks.iter().filter(|tick| tick.slot.schedule == film.config.schedule);
    let mut judged = Vec::new();
    for tick in own.filter(|tick| ticks.contains(&tick.slot.fire_ms)) {
        for (index, payment) in tick.payments.iter().enumerate() {
            let kind = if index == 0 { MarkKind::Paid } else { MarkKind::PaidAgain };
            judged.push((payment.event, Lane::Replica(payment.attempt.replica.clone()), kind));
        }
    }
    // A payment that a failover has undone stays in the picture, followed by its loss.
    let is_loss = |event: &&Event| matches!(&event.kind, Kind::Application { note: Note::RowLost { slot, .. } } if slot.schedule == film.config.schedule);
    let lost = log.iter().filter(is_loss).count();
    let is_shown = |(seq, lane, kind): &(u64, Lane, MarkKind)| {
        shown.iter().any(|one| (one.0, &one.1) == (*seq, lane) && (lost > 0 || one.2 == *kind))
    };
    ensure(judged.iter().all(is_shown) && shown.len() == judged.len() + lost, || {
        format!("it has the payments {shown:?}, and the judge {judged:?}")
    })
}

fn overlaps(film: &Film, log: &[Event], verdict: &Verdict) -> Checked {
    let Timeline { marks, .. } = &film.timeline;
    let items = film.timeline.items();
    let job = |seq: u64| items.iter().find(|item| item.kind.is_job() && marks[item.first].seq == seq);
    let bands: Vec<&TimelineItem> = items.iter().filter(|item| item.kind == MarkKind::Overlap).collect();
    for found in verdict.overlaps.iter().filter(|found| found.certain) {
        let Some((first, second)) = job(found.events[0]).zip(job(found.events[1])) else { continue };
        let has_band =
            bands.iter().any(|band| band.first <= second.first + 2 && band.last.is_none_or(|last| last > second.first));
        ensure(first.last.is_none_or(|last| last > second.first) && has_band, || format!("it lacks: {}", found.text))?;
    }
    let has_note = |note| {
        verdict.ticks.iter().any(|tick| tick.slot.schedule == film.config.schedule && tick.notes.contains(&note))
    };
    let is_whole = film.frames.last().unwrap().ticks.len() == verdict.ticks.len();
    ensure(!is_whole || !has_note(TickNote::BothRan) || !bands.is_empty(), || "it has no overlap".to_owned())?;
    for band in bands {
        let seq = marks[band.first].seq;
        let is_judged = verdict.overlaps.iter().any(|found| found.events.contains(&seq));
        // The judge does not compare the jobs of two ticks that each have their own lock. The stage does.
        let has_own_lock =
            matches!(&event(log, seq).kind, Kind::Entered { lock, .. } if Job::of_lock(lock).fire_ms.is_some());
        let is_judged = is_judged || (has_own_lock && film.has_overlap());
        // The judge knows nothing of a job that goes on after its replica's last report.
        let is_open = verdict.provisional && band.last.is_none();
        ensure(is_judged || is_open || has_note(TickNote::TicksOverlap), || {
            format!("the judge has no overlap at event {seq}")
        })?;
    }
    Ok(())
}

/// The last duration in a text, such as `3 min 20 s`, and how far it may have been rounded.
fn named_ms(text: &str) -> Option<(u64, u64)> {
    let words: Vec<&str> = text.split([' ', ',']).collect();
    let part_ms = |pair: &[&str]| {
        let units =
            [("ms", 1), ("s", 1000), ("min", 60_000), ("h", 3_600_000), ("day", 86_400_000), ("days", 86_400_000)];
        let (_, unit_ms) = units.into_iter().find(|(unit, _)| *unit == pair[1])?;
        Some((pair[0].parse::<f64>().ok()? * f64::from(unit_ms)) as u64)
    };

    let end = words.windows(2).rposition(|pair| part_ms(pair).is_some())? + 2;
    Some((words[..end].rchunks_exact(2).map_while(part_ms).sum(), 500))
}

fn durations(film: &Film, log: &[Event]) -> Checked {
    let marks = &film.timeline.marks;
    let start_ms = film.timeline.start_ms();
    let on_stage = |index: usize| film.time_ms(event(log, marks[index].seq).at_us).max(start_ms);
    ensure(marks.is_sorted_by_key(|mark| mark.time_ms), || "its time runs backwards".to_owned())?;
    for item in film.timeline.items().iter().filter(|item| item.kind != MarkKind::Hold) {
        let Some(last) = item.last.filter(|last| !marks[*last].words().is_empty()) else { continue };
        let has_length = item.kind != MarkKind::Fault || item.words[0].contains(" for ");
        let Some((ms, rounding_ms)) = named_ms(&item.words[0]).filter(|_| has_length) else { continue };
        let stage_ms = on_stage(last).abs_diff(on_stage(item.first));
        // Where a script skips time, a label leaves out what its steps really took.
        let at_ms = |index: usize| event(log, marks[index].seq).at_us / 1000;
        let skipped_ms = stage_ms.saturating_sub(at_ms(last).abs_diff(at_ms(item.first)));
        let least_ms = if skipped_ms > REORDERED_MS { skipped_ms } else { stage_ms };
        ensure(ms.clamp(least_ms, stage_ms).abs_diff(ms) <= rounding_ms + REORDERED_MS, || {
            format!("it says {:?}, but the stage's clock has moved by {stage_ms} ms", item.words[0])
        })?;
    }
    for frame in film.frames.iter().filter(|frame| frame.change == FrameChange::Resumed) {
        let Some(ms) = frame.replica(&frame.who[0]).and_then(|replica| replica.paused_ms).filter(|ms| *ms >= 1000)
        else {
            continue;
        };
        let words = format!("paused for {}", rounded_span(ms.unsigned_abs()));
        let says_so = marks
            .iter()
            .any(|mark| (mark.seq, mark.edge) == (frame.seq, ItemEdge::Ends) && mark.words().contains(&words));
        ensure(says_so, || format!("the stage says that {} was {words}", frame.who[0]))?;
    }
    Ok(())
}

/// Each lease has the length, and each expiry the time, that the store's card names.
fn leases(film: &Film) -> Checked {
    let marks = &film.timeline.marks;
    if film.config.workload == WorkloadKind::Application {
        return ensure(film.timeline.store.is_none() && marks.iter().all(|mark| mark.lane != Lane::Lock), || {
            "it shows the lock of an application".to_owned()
        });
    }
    if film.config.store == StoreKind::Claim {
        return Ok(());
    }
    for (owner, end_ms) in film.frames.iter().filter_map(|frame| frame.store.expired.as_ref()).collect::<BTreeSet<_>>()
    {
        let is_there =
            marks.iter().any(|mark| mark.kind == MarkKind::Expiry && mark.time_ms.abs_diff(*end_ms) <= REORDERED_MS);
        ensure(is_there, || {
            format!("the stage says that {owner}’s lease expired at {}", ::film::time_of_day(*end_ms))
        })?;
    }
    for hold in marks.iter().filter(|mark| (mark.kind, mark.edge) == (MarkKind::Hold, ItemEdge::Begins)) {
        let Some(((ms, rounding_ms), until_ms)) = named_ms(&hold.words()[0]).zip(hold.until_ms) else { continue };
        let lock_holders = film.frames[hold.frame..].iter().take(2).filter_map(|frame| frame.store.holder());
        let mut own = lock_holders.filter(|lock_holder| Some(&lock_holder.replica) == hold.holder.as_ref());
        let Some(lock_holder) = own.find(|lock_holder| lock_holder.since_ms.abs_diff(hold.time_ms) <= REORDERED_MS)
        else {
            continue;
        };
        let end_ms = lock_holder.end_ms().unwrap_or(until_ms);
        // One frame can show both the beginning of a lease and a change of its end.
        let changes = marks.iter().filter(|mark| (mark.item, mark.edge) == (hold.item, ItemEdge::Changes));
        if changes.filter_map(|mark| mark.until_ms).any(|ms| ms != until_ms && ms.abs_diff(end_ms) <= REORDERED_MS) {
            continue;
        }
        let stage_ms = end_ms.abs_diff(lock_holder.since_ms);
        ensure(stage_ms.abs_diff(ms) <= rounding_ms + REORDERED_MS, || {
            format!("it says {:?}, but on the stage that lease has {stage_ms} ms", hold.words()[0])
        })?;
    }
    Ok(())
}

/// Each fault that the stage shows has a mark.
fn faults(film: &Film, log: &[Event]) -> Checked {
    let marks = &film.timeline.marks;
    for frame in film.frames.iter().filter(|frame| frame.seq > 0) {
        let Event { kind: Kind::FaultBegan { what, .. }, at_us, .. } = event(in_force(log), frame.seq) else {
            continue;
        };
        let time_ms = film.time_ms(*at_us).max(film.timeline.start_ms());
        let is_marked = match what {
            // The process may report first that it has stopped.
            Fault::Pause { process: ProcessName::Replica(name) }
            | Fault::Kill { process: ProcessName::Replica(name) } => {
                let mut own = marks.iter().filter(|mark| mark.lane == Lane::Replica(name.clone()));
                own.any(|mark| {
                    matches!(mark.kind, MarkKind::Pause | MarkKind::Crash)
                        && [time_ms, frame.time_ms].iter().any(|ms| mark.time_ms.abs_diff(*ms) <= 2 * REORDERED_MS)
                })
            }
            _ => marks.iter().any(|mark| mark.seq == frame.seq && !mark.words().is_empty()),
        };
        ensure(is_marked, || format!("it lacks the fault of event {}: {what}", frame.seq))?;
    }
    Ok(())
}

/// Panning through the run shows each payment, and each window can be drawn.
fn windows(job: &str, log: &[Event], verdict: &Verdict) -> Checked {
    let index = LogIndex::of(log);
    let ticks = TickIndex::of(log, &index);
    let mut shown = BTreeSet::new();
    let mut next = Some(0);
    while let Some(number) = next {
        let window = ticks.around(job, number, 3);
        let (timeline, _) = window.timeline(log, &index, &verdict.ticks).ok_or("a window has no timeline")?;
        shown.extend(paid(&timeline).map(|(seq, ..)| seq));
        if number < 6 {
            labels(&timeline)?;
        }
        next = (window.left_out.1 > 0).then(|| window.numbers().end);
    }
    let own = verdict.ticks.iter().filter(|tick| tick.slot.schedule == job);
    let missing: Vec<u64> =
        own.flat_map(|tick| &tick.payments).map(|paid| paid.event).filter(|seq| !shown.contains(seq)).collect();
    ensure(missing.is_empty(), || format!("no window has the payments {missing:?}"))
}

/// No label covers another or leaves the picture, neither at the end nor halfway.
fn labels(timeline: &Timeline) -> Checked {
    let middle = timeline.marks.get(timeline.marks.len() / 2);
    let halfway =
        middle.map(|mark| TimelinePosition { until: Until::Event(mark.seq), time_ms: mark.time_ms, hides_rest: true });
    for width in WIDTHS {
        let stack = TimelineStack::new(std::slice::from_ref(timeline), width);
        for position in [None, halfway] {
            let labels = stack.draw(0, position).labels;
            for (index, label) in labels.iter().enumerate() {
                let left = label.x + label.offset;
                ensure(left >= -6.0 && left + label.width <= width + 1.0, || {
                    format!("{label:?} leaves {width} pixels")
                })?;
                let covers = |other: &&::film::timeline::TimelineLabel| {
                    let other_left = other.x + other.offset;
                    (other.y - label.y).abs() < 14.0
                        && other_left + 0.1 < left + label.width
                        && left + 0.1 < other_left + other.width
                };
                let covered = labels[..index].iter().find(covers);
                ensure(covered.is_none(), || format!("in {width} pixels, {label:?} covers {covered:?}"))?;
            }
        }
    }
    Ok(())
}
