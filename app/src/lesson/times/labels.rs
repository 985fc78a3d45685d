//! Fits the labels of a timeline to this page, which is about the lock's times and may show many ticks.

use course::lesson::times::Findings;
use film::timeline::{Lane, MarkKind, Timeline};

const PLANNED_TIME: &str = "02:00";

pub(super) fn adapt(timeline: &mut Timeline, findings: Findings) {
    label_first_tick_with_planned_time(timeline);
    label_minimum_expiries(timeline);
    keep_skips_within_leases(timeline);
    label_skipped_ticks(timeline, findings);
}

/// A timeline names a tick after the moment at which it fires, and the first one comes late.
fn label_first_tick_with_planned_time(timeline: &mut Timeline) {
    let time = film::time_of_day(timeline.start_ms());
    let [with_seconds, without_seconds] = ["hh:mm:ss", "hh:mm"].map(|form| &time[..form.len()]);
    let Some(first_tick) = timeline.marks.first().map(|mark| mark.item) else { return };
    for mark in &mut timeline.marks {
        for words in &mut mark.words {
            *words = words.replace(with_seconds, PLANNED_TIME);
            if mark.item == first_tick {
                *words = words.replace(without_seconds, PLANNED_TIME);
            }
        }
    }
}

/// A short lease is only as wide as its words. A label before the late replica's skip would push that beyond the
/// lease's end, so it is left to the run's title.
fn keep_skips_within_leases(timeline: &mut Timeline) {
    let has_mark = |kind| timeline.marks.iter().any(|mark| mark.kind == kind);
    if has_mark(MarkKind::Late) && has_mark(MarkKind::Skip) {
        timeline.marks.retain(|mark| mark.kind != MarkKind::Late);
        for hold in timeline.marks.iter_mut().filter(|mark| mark.kind == MarkKind::Hold) {
            hold.words.retain(|words| words.contains(' '));
        }
    }
}

/// A lock that is kept after its run ends by an expiry too, which would look like the work of `lockAtMostFor`. The note
/// that says so rarely has room here, so the expiry says it instead.
fn label_minimum_expiries(timeline: &mut Timeline) {
    let mut is_lock_kept = false;
    timeline.marks.retain_mut(|mark| {
        let is_note = mark.lane == Lane::Lock && mark.kind == MarkKind::Note;
        is_lock_kept |= is_note;
        if mark.kind == MarkKind::Expiry && std::mem::take(&mut is_lock_kept) {
            mark.words = ["lockAtLeastFor ends", "minimum ends", "ends"].map(str::to_owned).into();
        }
        !is_note
    });
}

/// The first skipped tick speaks for all, because a label for each would bury the picture.
fn label_skipped_ticks(timeline: &mut Timeline, findings: Findings) {
    let unpaid = timeline.marks.iter().filter(|mark| mark.kind == MarkKind::Unpaid);
    let skipped: Vec<usize> = unpaid.map(|mark| mark.item).skip(findings.is_first_lost.into()).collect();
    let count = findings.skipped;
    let words = match count {
        1 => ["this tick is skipped".to_owned(), "skipped".to_owned()],
        _ => [format!("{count} ticks are skipped"), format!("{count} skipped")],
    };
    for mark in timeline.marks.iter_mut().filter(|mark| skipped.contains(&mark.item)) {
        mark.words = if mark.item == skipped[0] { words.to_vec() } else { Vec::new() };
    }
}
