//! The list of an exercise's checks. It marks which check is running, and which checks passed or failed.

use leptos::prelude::*;

use crate::homework::data::{Input, ResultKind, belongs_to};
use crate::homework::session::Session;
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive, with_code};

#[derive(Clone, Copy, PartialEq)]
enum Status {
    Unknown,
    Running,
    Passed,
    Failed,
    NotRun,
}

#[component]
pub(super) fn Checks(session: Session) -> impl IntoView {
    let task = session.task.read_value();
    let rows = task.checks.iter().enumerate().map(|(index, (key, title))| row(session, index, key.clone(), title));
    let note =
        move || (session.is_outdated.get() && !session.is_grading.get()).then_some(" (results before your changes)");
    view! {
        <section id="h-sched">
            <h2>{if task.checks_together { "What must hold" } else { "Checked, in this order" }}{reactive(note)}</h2>
            <ol class="sched">{rows.collect_view()}</ol>
        </section>
    }
    .into_any()
}

fn row(session: Session, index: usize, key: String, title: &str) -> AnyView {
    let number = match session.task.read_value().input {
        // Show the check's key only if it is a number. Other keys are internal names.
        Input::Code | Input::Lock(_) => key.starts_with(|c: char| c.is_ascii_digit()).then(|| key.clone()),
        Input::Stories(_) | Input::Stage { .. } => Some((index + 1).to_string()),
    };
    let look = memo(move || match status(session, index, &key) {
        Status::Unknown => ("", None, ""),
        Status::Running => ("running", Some("play"), "running"),
        Status::Passed => ("", Some("check"), "passed"),
        Status::Failed => ("fail", Some("oct"), "failed"),
        Status::NotRun => ("", None, "not run"),
    });
    view! {
        <li class=move || look.get().0>
            <span class="row">{reactive(move || look.get().1.map(|name| view! { <Icon name /> }))}</span>
            <span class="n num">{number}</span>
            <span>{with_code(title)}</span>
            <span class="r">{reactive(move || look.get().2)}</span>
        </li>
    }
    .into_any()
}

fn status(session: Session, index: usize, key: &str) -> Status {
    if let Some(grading) = &*session.grading.read() {
        let is_running = grading.running.iter().any(|schedule| belongs_to(&schedule.name, key));
        return if is_running { Status::Running } else { Status::Unknown };
    }
    let results = session.results.read();
    let Some(report) = &results.shown else { return Status::Unknown };
    let Some(found) = &report.counterexample else {
        return if report.kind == ResultKind::Passed { Status::Passed } else { Status::Unknown };
    };
    match found.check {
        None => Status::Unknown,
        Some(_) if found.has_failed(index) => Status::Failed,
        Some(_) if session.task.read_value().checks_together => Status::Unknown,
        Some(failed) if index < failed || found.later.is_some() => Status::Passed,
        Some(_) => Status::NotRun,
    }
}
