//! Fits the labels of a timeline to this page, which is about the lock's times and may show many ticks.

use course::lesson::scripts::TICK_MS;
use course::lesson::times::Findings;
use film::timeline::label::{HoldEnd, Label};
use film::timeline::{Lane, MarkKind, Timeline};

pub(super) fn adapt(timeline: &mut Timeline, findings: Findings) {
    timeline.name_first_tick(TICK_MS);
    label_minimum_expiries(timeline);
    keep_skips_within_leases(timeline);
    label_skipped_ticks(timeline, findings);
}

/// A short lease is only as wide as its words. A label before the late replica's skip would push that beyond the
/// lease's end, so it is left to the run's title.
fn keep_skips_within_leases(timeline: &mut Timeline) {
    let has_mark = |kind| timeline.marks.iter().any(|mark| mark.kind == kind);
    if has_mark(MarkKind::Late) && has_mark(MarkKind::Skip) {
        timeline.marks.retain(|mark| mark.kind != MarkKind::Late);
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
            mark.label = Label::HoldEnd(HoldEnd::MinimumOver);
        }
        !is_note
    });
}

/// The first skipped tick speaks for all, because a label for each would bury the picture.
fn label_skipped_ticks(timeline: &mut Timeline, findings: Findings) {
    let unpaid = timeline.marks.iter().filter(|mark| mark.kind == MarkKind::Unpaid);
    let skipped: Vec<usize> = unpaid.map(|mark| mark.item).skip(findings.is_first_lost.into()).collect();
    for mark in timeline.marks.iter_mut().filter(|mark| skipped.contains(&mark.item)) {
        mark.label = if mark.item == skipped[0] { Label::SkippedTicks(findings.skipped) } else { Label::Unchanged };
    }
}
