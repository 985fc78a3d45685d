//! Shows the progress of grading, and then the result. Each kind of result has its own colour, icon and name.

use leptos::prelude::*;

use super::code_block;
use crate::homework::data::{AnswerKind, FailedCase, FailureDetails, Grading, ResultKind, SubmissionReport};
use crate::homework::session::ExerciseSession;
use crate::run::components::sequence::Sequence;
use crate::ui::icons::Icon;
use crate::ui::{reactive, with_code};

/// The CSS class, icon and name of a result's label.
fn label(kind: ResultKind) -> (&'static str, &'static str, &'static str) {
    match kind {
        ResultKind::Passed => ("chip res-passed", "check", "Passed"),
        ResultKind::Failed => ("viol-chip", "oct", "Failed"),
        ResultKind::YourError => ("chip", "file", "Error in your code"),
        ResultKind::LabFailed => ("chip", "sliders", "Not graded"),
    }
}

#[component]
pub(super) fn ResultPanel(session: ExerciseSession) -> impl IntoView {
    let nights =
        matches!(session.task.read_value().answer_kind, AnswerKind::Lock(_)).then(|| super::nights::graded(session));
    let progress = move || session.grading.get().map(progress);
    let shown = move || session.results.read().shown.clone().filter(|_| !session.is_grading.get());
    let announcement = move || match session.is_grading.get() {
        true => Some("Grading"),
        false => session.results.read().shown.as_ref().map(|shown| label(shown.kind).2),
    };
    view! {
        <div id="h-result" tabindex="-1">
            {reactive(move || session.is_interrupted.get().then(interrupted))}
            {reactive(progress)}{reactive(move || shown().map(|shown| report(session, shown)))}{nights}
        </div>
        <p class="sr" role="status">{reactive(announcement)}</p>
    }
    .into_any()
}

fn interrupted() -> AnyView {
    let (class, icon, name) = label(ResultKind::LabFailed);
    view! {
        <section class="panel res" id="h-interrupted" role="alert">
            <header class="res-h">
                <span class=class><Icon name=icon />{name}</span>
                <p>
                    <b class="b">"The server stopped during grading, or could not store the result."</b>
                    " This attempt does not count. Grade your answer again."
                </p>
            </header>
        </section>
    }
    .into_any()
}

fn progress(Grading { running, done, total, is_reducing, place, .. }: Grading) -> AnyView {
    let activity = match running.first() {
        _ if is_reducing => {
            "A randomly generated test failed. The grader is removing steps that do not affect the failure …".to_owned()
        }
        Some(schedule) => format!("Running: {}", schedule.title),
        None if done == 0 => match place {
            Some(place) => format!("Other answers are being graded. You are number {place} in the queue."),
            None => "Waiting for the stores …".to_owned(),
        },
        None => "Finishing …".to_owned(),
    };
    let remaining = (total > 0 && !is_reducing).then(|| format!("{} of {total} left", total.saturating_sub(done)));
    view! {
        <section class="panel res" id="h-grading" aria-label="Grading">
            <header class="res-h">
                <span class="chip"><Icon name="clock" />"Grading"</span>
                <p>{activity}<span class="without-scripts">" (reload this page to see the result)"</span></p>
                <span class="num nw">{remaining}</span>
            </header>
            <progress aria-label="Test cases done" max=total.max(1) value=done></progress>
        </section>
    }
    .into_any()
}

fn report(session: ExerciseSession, report: SubmissionReport) -> AnyView {
    let kind = report.kind;
    let (class, icon, kind_name) = label(kind);
    let warning = "This result is for an earlier version of your answer. Grade again to check your changes.";
    let outdated =
        move || session.is_outdated.get().then(|| view! { <p class="res-old"><Icon name="clock" />{warning}</p> });
    let notes = report.notes.iter().map(|note| view! { <p class="ink2">{with_code(note)}</p> }).collect_view();
    let button = if kind == ResultKind::Passed { "btn btn-main" } else { "btn" };
    let links =
        report.links.into_iter().map(|(href, text)| view! { <a class=button href=href>{text}</a> }).collect_view();
    let footer = view! { <footer class="res-f">{links}</footer> }.into_any();
    let ending = match report.proved_html {
        Some(proved) => super::nights::ungraded(&report.nights, proved, footer),
        None => footer,
    };
    view! {
        <section class=if kind == ResultKind::Failed { "panel res harm" } else { "panel res" } id="h-report" aria-label="Result">
            {reactive(outdated)}
            <header class="res-h">
                <span class=class><Icon name=icon />{kind_name}</span>
                <p><b class="b">{with_code(&report.headline)}</b>" "<span class="ink2">{report.context}</span></p>
                <span class="muted num nw hide-s">{report.name}</span>
            </header>
            {report.counterexample.filter(|_| report.stories.is_empty()).map(failure)}
            <div class="res-m">{report.message.map(|message| view! { <samp>{message}</samp> })}{notes}</div>
            {ending}
            {super::cases::viewer(session, report.text, report.cases)}
        </section>
    }
    .into_any()
}

fn failure(FailedCase { mistake, expected, observed, evidence, .. }: FailedCase) -> AnyView {
    let evidence = match evidence {
        FailureDetails::Steps(steps) => view! { <Sequence steps mistake /> }.into_any(),
        FailureDetails::Trace(html) => view! { <div inner_html=html></div> }.into_any(),
        FailureDetails::Text(text) if text.is_empty() => ().into_any(),
        FailureDetails::Text(text) => {
            view! { <h3>"The test case"</h3>{code_block("The test case", "toml", &text)} }.into_any()
        }
    };
    view! {
        <div class="res-b">
            <div class="res-w">{evidence}</div>
            <div class="res-x">
                <div class="xo"><h3>"expected"</h3><p>{with_code(&expected)}</p></div>
                <div class="xo"><h3>"observed"</h3><p>{with_code(&observed)}</p></div>
            </div>
        </div>
    }
    .into_any()
}
