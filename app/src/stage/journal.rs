//! The body of a card whose replica has no listing: what an application has done, or the calls to a user's lock.

use film::{JournalEntry, JournalEntryKind, ProgramJournal, ReplicaSnapshot, Tail, WorkloadKind, seconds, time_of_day};
use leptos::prelude::*;

use super::badges::classes;
use super::layout::StageContext;
use crate::ui::icons::Icon;
use crate::ui::reactive;

pub(super) fn application(stage: StageContext, replica: Memo<ReplicaSnapshot>) -> AnyView {
    let block = |title: &'static str, journal_tail: fn(&ProgramJournal) -> &Tail| {
        let rows = move || rows(stage, journal_tail(&replica.read().journal));
        view! { <div class="st-block"><p class="st-label">{title}</p>{reactive(rows)}</div> }.into_any()
    };
    view! {
        <div class="st-journal">
            {block("Last store commands", |journal| &journal.traffic)}
            {block("Last output", |journal| &journal.output)}
            {block("Its job", |journal| &journal.job)}
        </div>
    }
    .into_any()
}

pub(super) fn calls(stage: StageContext, replica: Memo<ReplicaSnapshot>) -> AnyView {
    let content = move || {
        let journal_tail = replica.get().journal.traffic;
        let remark = match journal_tail.earlier {
            0 => journal_tail.entries.is_empty().then(|| "No call yet".to_owned()),
            1 => Some("1 earlier line is in the drawer".to_owned()),
            count => Some(format!("{count} earlier lines are in the drawer")),
        };
        (rows(stage, &journal_tail), remark.map(|text| view! { <p class="st-empty">{text}</p> }))
    };
    view! { <div class="st-journal">{reactive(content)}</div> }.into_any()
}

fn rows(stage: StageContext, journal_tail: &Tail) -> AnyView {
    journal_tail.entries.iter().map(|entry| row(stage, entry.clone())).collect_view().into_any()
}

fn row(stage: StageContext, JournalEntry { seq, time_ms, kind, text, result, times }: JournalEntry) -> AnyView {
    let (class, icon) = match kind {
        JournalEntryKind::Call => ("st-entry is-call", None),
        JournalEntryKind::Line => ("st-entry is-line", None),
        JournalEntryKind::Stuck => ("st-entry is-stuck", Some("cut")),
        JournalEntryKind::Pause => ("st-entry is-pause", Some("snow")),
        JournalEntryKind::Crash => ("st-entry is-crash", Some("power")),
    };
    let time = match (stage.workload(), kind) {
        (WorkloadKind::Calls, JournalEntryKind::Call) => seconds(time_ms),
        (WorkloadKind::Calls, _) => String::new(),
        _ => time_of_day(time_ms)[5..8].to_owned(),
    };
    let title = text.clone();
    let repeats = (times > 1).then(|| view! { <small>{format!("×{times}")}</small> });
    view! {
        <p class=move || classes(class, [("here", icon.is_none() && stage.frame.read().seq == seq)])>
            <small>{time}</small>
            {icon.map(|icon| view! { <Icon name=icon /> })}
            <code title=title>{text}</code>
            {repeats}
            {result.map(|text| view! { <span class=classes("st-note", [("old", kind == JournalEntryKind::Call)])>{text}</span> })}
        </p>
    }
    .into_any()
}
