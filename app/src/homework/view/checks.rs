//! The list of an exercise's checks. It marks which check is running, and which checks passed or failed.

use leptos::prelude::*;

use crate::homework::data::{AnswerKind, ResultKind, belongs_to};
use crate::homework::session::ExerciseSession;
use crate::ui::icons::Icon;
use crate::ui::{memo, reactive, with_code};

#[derive(Clone, Copy, PartialEq)]
enum CheckStatus {
    Unknown,
    Running,
    Passed,
    Failed,
    NotRun,
}

#[component]
pub(super) fn Checks(session: ExerciseSession) -> impl IntoView {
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

fn row(session: ExerciseSession, index: usize, key: String, title: &str) -> AnyView {
    let number = match session.task.read_value().answer_kind {
        // Show the check's key only if it is a number. Other keys are internal names.
        AnswerKind::Code | AnswerKind::Lock(_) => key.starts_with(|c: char| c.is_ascii_digit()).then(|| key.clone()),
        AnswerKind::Stories(_) | AnswerKind::Stage { .. } => Some((index + 1).to_string()),
    };
    let appearance = memo(move || match status(session, index, &key) {
        CheckStatus::Unknown => ("", None, ""),
        CheckStatus::Running => ("running", Some("play"), "running"),
        CheckStatus::Passed => ("", Some("check"), "passed"),
        CheckStatus::Failed => ("fail", Some("oct"), "failed"),
        CheckStatus::NotRun => ("", None, "not run"),
    });
    view! {
        <li class=move || appearance.get().0>
            <span class="row">{reactive(move || appearance.get().1.map(|name| view! { <Icon name /> }))}</span>
            <span class="n num">{number}</span>
            <span>{with_code(title)}</span>
            <span class="r">{reactive(move || appearance.get().2)}</span>
        </li>
    }
    .into_any()
}

fn status(session: ExerciseSession, index: usize, key: &str) -> CheckStatus {
    if let Some(grading) = &*session.grading.read() {
        let is_running = grading.running.iter().any(|test_case| belongs_to(&test_case.name, key));
        return if is_running { CheckStatus::Running } else { CheckStatus::Unknown };
    }
    let results = session.results.read();
    let Some(report) = &results.shown else { return CheckStatus::Unknown };
    let Some(failed_case) = &report.counterexample else {
        return if report.kind == ResultKind::Passed { CheckStatus::Passed } else { CheckStatus::Unknown };
    };
    match failed_case.check {
        None => CheckStatus::Unknown,
        Some(_) if failed_case.has_failed(index) => CheckStatus::Failed,
        Some(_) if session.task.read_value().checks_together => CheckStatus::Unknown,
        Some(failed_index) if index < failed_index || failed_case.later.is_some() => CheckStatus::Passed,
        Some(_) => CheckStatus::NotRun,
    }
}
