//! The printable certificate. It says what each finished step has shown, and folds away the runs that prove it.

use std::collections::BTreeSet;

use course::homework::{EXERCISES, counted};
use course::lesson::{Check, LessonStep, STEPS, finale};
use leptos::prelude::*;

use super::content::Lesson;
use super::state::{LessonProgress, ProofEvent};
use crate::homework::{BestPass, HomeworkProgress, summary};
use crate::ui::icons::Icon;
use crate::ui::words;

/// What each step has shown.
const TAKEAWAYS: [&str; STEPS.len()] = [
    "Every replica has its own timer, so a second replica runs each tick a second time.",
    "A lock keeps replicas apart while it is held. It doesn’t remember that a tick was paid.",
    "Mutual exclusion needs one atomic step. If you check first and write afterwards, both replicas can get into the \
     critical section.",
    "A timeout is neither a yes nor a no. Your command may have arrived, and the lock may be yours.",
    "A lease frees the lock of a dead holder, but a holder that was only paused can wake up and still pay.",
    "A claim pays at most once, and a lease with a retry at least once. Five nodes change neither.",
    "A test of a lock has to force the bad order of events, and then count the payments.",
    "In a partition, a lock gives up safety or liveness. Know which failure your lock covers, and leave the rest to \
     the bank: a fencing token stops a former holder, and an idempotency key stops a repeat.",
];

const FINALE_TAKEAWAY: &str =
    "The lock saves work, the retry makes sure that the tick is paid, and the key makes a repeat harmless.";

#[derive(Clone, Debug, Default)]
pub struct CertificateData {
    pub progress: LessonProgress,
    /// The ids of the runs that still exist on this server. The certificate links only to these.
    pub existing_runs: BTreeSet<String>,
    pub homework: HomeworkProgress,
    /// The current time, in milliseconds since the Unix epoch.
    pub at_ms: i64,
}

pub(super) fn main(data: &CertificateData) -> AnyView {
    let done_step_count = STEPS.iter().filter(|step| data.progress.is_step_done(step)).count();
    let passed_count = data.homework.passed();
    let summary_text = format!(
        "You completed {done_step_count} of {} steps of the guided lesson and {passed_count} of {} homework exercises, as of {} \
         (UTC).",
        STEPS.len(),
        counted().count(),
        words::date(data.at_ms)
    );
    let homework = homework_section(&data.homework);
    let mut sections: Vec<AnyView> =
        STEPS.iter().zip(TAKEAWAYS).filter_map(|(step, takeaway)| step_section(step, takeaway, data)).collect();
    sections.extend(finale_section(data));
    let is_empty = sections.is_empty() && homework.is_none();
    let empty_notice =
        || view! { <p>"Nothing yet."</p> <p><a class="btn btn-main" href="/lesson">"To the lesson"</a></p> };
    view! {
        <main id="main" class="plain cert">
            <h1>"What was proved"</h1>
            <p class="ink2">{summary_text}</p>
            {is_empty.then(empty_notice)}
            {sections}
            {homework}
            <p class="muted">
                "The verdict “No violation” applies only to the runs named here. Proofs that were imported from a file \
                 have not been checked."
            </p>
        </main>
    }
    .into_any()
}

/// A list with a tick before each item. `None` if there are no items.
fn checklist(items: impl Iterator<Item = AnyView>) -> Option<AnyView> {
    let items: Vec<_> = items.map(|item| view! { <li><Icon name="check" /> <div>{item}</div></li> }).collect();
    (!items.is_empty()).then(|| view! { <ul>{items}</ul> }.into_any())
}

fn section(title: String, takeaway: &'static str, tasks: AnyView) -> AnyView {
    view! {
        <section>
            <h2>{title}</h2>
            <p class="takeaway">{takeaway}</p>
            <details><summary>"What you did, and the proof"</summary>{tasks}</details>
        </section>
    }
    .into_any()
}

fn step_section(step: &LessonStep, takeaway: &'static str, data: &CertificateData) -> Option<AnyView> {
    let done = step.tasks.iter().filter(|task| data.progress.is_done(step.number, task));
    let items = done.filter_map(|task| {
        let text = Lesson::step(step.number)?.task(task.id)?;
        let proofs = task.marks.iter().filter_map(|mark| {
            let source = proof_source(data, data.progress.proof(step.number, task.id, mark)?, task.check);
            let mark = text.marks.get(*mark).map(|html| view! { ": " <span inner_html=html.clone()></span> });
            Some(view! { <p class="ev num">{source} {mark}</p> })
        });
        Some(view! { <p>{text.title.clone()}</p> {proofs.collect_view()} }.into_any())
    });
    let items = items.chain(other_proofs(step, data));
    let takeaway = if data.progress.is_step_done(step) { takeaway } else { "You have begun this step." };
    Some(section(format!("{}. {}", step.number, step.title()), takeaway, checklist(items)?))
}

/// The runs behind those proofs of the step that none of its tasks asks for.
fn other_proofs(step: &LessonStep, data: &CertificateData) -> Option<AnyView> {
    let prefix = format!("{}/", step.number);
    let mut proofs = BTreeSet::new();
    for (mark, proof) in &data.progress.proofs {
        let Some((task, _)) = mark.strip_prefix(&prefix).and_then(|rest| rest.split_once('/')) else { continue };
        if step.task(task).is_none() {
            proofs.insert(proof);
        }
    }
    if proofs.is_empty() {
        return None;
    }

    let line = |proof| view! { <p class="ev num">{proof_source(data, proof, Check::Scenes)}</p> };
    Some(view! { <p>"Other runs that you watched"</p> {proofs.into_iter().map(line).collect_view()} }.into_any())
}

fn finale_section(data: &CertificateData) -> Option<AnyView> {
    let nights = finale::NIGHTS.into_iter().map(|night| {
        let source = proof_source(data, data.progress.proofs.get(&finale::mark(night))?, Check::Scenes);
        Some(view! { <p class="ev num">{source} ": " {night.title()}</p> })
    });
    let nights: Vec<_> = nights.collect::<Option<_>>()?;
    let item = view! { <p>"Six bad nights, each paid exactly once"</p> {nights} }.into_any();
    Some(section(finale::TITLE.to_owned(), FINALE_TAKEAWAY, checklist(std::iter::once(item))?))
}

/// The exercises that the learner passed.
fn homework_section(homework_progress: &HomeworkProgress) -> Option<AnyView> {
    let items = EXERCISES.into_iter().filter_map(|exercise| {
        let BestPass { best, score, .. } = homework_progress.of(exercise).passed?;
        let attempt = best.map(|number| format!("?attempt={number}#h-result")).unwrap_or_default();
        let path = format!("/homework/{}{attempt}", exercise.slug);
        let score = score.map(|score| format!(", passed in {score} moves"));
        Some(view! { <p><a href=path>{exercise.title}</a>{score}</p> }.into_any())
    });
    checklist(items).map(|list| {
        view! {
            <section id="homework">
                <h2>"Homework"</h2>{list}<p><a class="btn" href=summary::PATH>"What you built"</a></p>
            </section>
        }
        .into_any()
    })
}

fn proof_source(data: &CertificateData, ProofEvent { run, event }: &ProofEvent, check: Check) -> AnyView {
    let id = view! { <code>{run.clone()}</code> };
    match (event, check) {
        (0, Check::Scenes | Check::LearnerTest(_) | Check::Puzzle(_)) => {
            "completed, but the id of the run was not saved".into_any()
        }
        (0, Check::Matrix(_)) => "predicted or measured on the failure matrix".into_any(),
        (0, Check::OwnRuns(_)) => "by running your own scenario".into_any(),
        (0, Check::Quiz(_)) => "answered in the quiz".into_any(),
        _ if data.existing_runs.contains(run) => {
            view! { "run " <a href=format!("/runs/{run}?at={event}")>{id}</a> {format!(", event #{event}")} }.into_any()
        }
        _ => view! { "run " {id} {format!(", event #{event}; not on this server")} }.into_any(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ui::static_html;

    #[test]
    fn a_finished_step_leads_with_its_takeaway() {
        let takeaways =
            [(3, "needs one atomic step"), (6, "A claim pays at most once"), (8, "which failure your lock")];
        for step in STEPS {
            let mut data = CertificateData::default();
            for task in step.tasks {
                let marks = task.marks.iter().map(|mark| format!("{}/{}/{mark}", step.number, task.id));
                data.progress.proofs.extend(marks.map(|mark| (mark, ProofEvent { run: "d90a".to_owned(), event: 7 })));
            }
            let html = static_html(|| main(&data));
            let (open, folded) = html.split_once("<details>").unwrap();
            assert!(!open.contains("d90a") && folded.contains("d90a"), "{html}");
            for (number, takeaway) in takeaways {
                assert_eq!(html.contains(takeaway), number == step.number, "{takeaway} in {html}");
            }
        }
    }
}
