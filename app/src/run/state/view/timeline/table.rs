//! The timeline as a text table, for accessibility. Each shape on the timeline becomes one table row.

use std::cmp::Reverse;

use domain::event::EffectAnswer;

use super::{ShownSchedules, marks, overlap_periods, schedule_of, sections};
use crate::run::state::RunState;
use crate::run::state::track::Span;
use crate::ui::words;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct TableRow {
    pub lane: String,
    /// The replica whose badge is shown in this table row, if any.
    pub replica: Option<String>,
    /// Start, in seconds since the start of the run.
    pub from: String,
    /// The end, in seconds since the start of the run. Empty if the row is an instant rather than a period.
    pub to: String,
    /// The formatted duration. Empty if the row is an instant rather than a period.
    pub duration: String,
    pub what: String,
    /// Whether the row is highlighted as a safety violation.
    pub harm: bool,
}

/// The latest `max` marks, newest first.
pub fn table(run: &RunState, shown: &ShownSchedules, now_us: u64, max: usize) -> Vec<TableRow> {
    let mut rows: Vec<(u64, TableRow)> = Vec::new();
    let mut add = |lane: &str, replica: Option<&str>, span: Span, what: String, harm: bool| {
        let until = span.1.unwrap_or(now_us);
        let point = span.1 == Some(span.0);
        let at = |us: u64| words::seconds(us.saturating_sub(run.origin_us));
        rows.push((
            span.0,
            TableRow {
                lane: lane.to_owned(),
                replica: replica.map(str::to_owned),
                from: at(span.0),
                to: if point { String::new() } else { span.1.map_or_else(|| "–".to_owned(), at) },
                duration: if point { String::new() } else { words::ms(until.saturating_sub(span.0)) },
                what,
                harm,
            },
        ));
    };
    for section in sections(run, shown) {
        add(
            &section.attempt.replica,
            Some(&section.attempt.replica),
            section.span,
            shown.prefix(&section.schedule) + &marks::section_words(section),
            false,
        );
        for denied in &section.denied {
            let name = &section.attempt.replica;
            add(name, Some(name), *denied, shown.prefix(&section.schedule) + "running, but the lock is gone", false);
        }
    }
    for stop in &run.track.downtimes {
        let what = if stop.dead { "crashed" } else { "paused" };
        add(&stop.replica, Some(&stop.replica), stop.span, what.to_owned(), false);
    }
    for wait in run.track.waits.iter().filter(|wait| shown.row(&wait.schedule).is_some()) {
        let name = &wait.attempt.replica;
        add(name, Some(name), wait.span, shown.prefix(&wait.schedule) + &marks::wait_words(wait), false);
    }
    for hold in run.track.holds.iter().filter(|hold| shown.row(schedule_of(&hold.lock)).is_some()) {
        let owner = hold.owner.as_ref().map_or("unknown", |owner| owner.replica.as_str());
        let epoch = hold.epoch.map(|epoch| format!(", fencing token {epoch}")).unwrap_or_default();
        add("store", None, hold.span, format!("{}{owner} holds{epoch}", shown.prefix(schedule_of(&hold.lock))), false);
    }
    for effect in run.track.effects.iter().filter(|effect| shown.row(&effect.slot.schedule).is_some()) {
        let (what, harm) = match &effect.answer {
            EffectAnswer::Accepted => {
                let stale = run.is_stale(effect.seq);
                let word = if stale { "accepted from a former holder" } else { "accepted" };
                (format!("{word}, {}× for its tick", effect.nth), effect.nth > 1 || stale)
            }
            other => (words::answer(other), false),
        };
        let what = shown.prefix(&effect.slot.schedule) + &what;
        let span = (effect.at_us, Some(effect.at_us));
        add(&run.setup.sink.to_string(), Some(&effect.attempt.replica), span, what, harm);
    }
    for overlap in overlap_periods(run, shown) {
        let what =
            format!("{}running at once: {}", shown.prefix(schedule_of(&overlap.lock)), overlap.replicas.join(", "));
        add("judge", None, (overlap.from_us, overlap.until_us), what, true);
    }
    for cause in
        run.track.causes.iter().filter(|cause| cause.schedule.as_deref().is_none_or(|s| shown.row(s).is_some()))
    {
        let what = match &cause.schedule {
            Some(schedule) => format!("{}tick {}", shown.prefix(schedule), cause.text),
            None => cause.text.clone(),
        };
        add("you", None, (cause.at_us, Some(cause.at_us)), what, false);
    }
    rows.sort_by_key(|(at_us, _)| Reverse(*at_us));
    rows.into_iter().take(max).map(|(_, row)| row).collect()
}
