//! The end of the homework (`/homework/proved`): what the learner has built, what it covers, and one next step.

use course::homework::{EXERCISES, Exercise, your_lock};
use leptos::prelude::*;

use super::content::ExerciseText;
use super::forms::duration_label;
use super::lock_coverage;
use super::state::{HomeworkProgress, PassedAnswers};
use super::view::code_block;

pub const PATH: &str = "/homework/proved";

#[derive(Clone, Debug, Default)]
pub struct HomeworkSummary {
    pub progress: HomeworkProgress,
    pub answers: PassedAnswers,
}

pub(crate) fn main(HomeworkSummary { progress, answers }: &HomeworkSummary) -> AnyView {
    let lock = answers.get(your_lock::EXERCISE.slug).map(String::as_str);
    let lists = lock.map(|lock| {
        view! {
            <section>
                <h2>"Know which failure your lock covers"</h2>{lock_coverage::lists(lock)}
                <p>
                    "In Spring you would not write the lock yourself. The page "<a class="hw-step" href="/lesson/guide">"Your own job"</a>
                    " has a tested job with ShedLock, a retry and an idempotency key."
                </p>
            </section>
        }
    });
    let rows: Vec<_> =
        EXERCISES.into_iter().filter_map(|exercise| passed_exercise_item(exercise, progress, answers)).collect();
    let rows = (!rows.is_empty()).then(|| view! { <section><h2>"Your answers"</h2><ul>{rows}</ul></section> });
    view! {
        <main class="plain hw-end" id="main">
            <h1>"What you built"</h1>
            <p class="hw-end-lead">{lead_paragraph(lock, answers)}</p>
            {lists}
            <section class="panel hw-next"><h2>"Your next step"</h2>{next_step(progress)}</section>
            {rows}
            {(progress.next().is_some() && progress.has_begun()).then(|| view! { <p>{download_button("btn")}</p> })}
        </main>
    }
    .into_any()
}

fn lead_paragraph(lock: Option<&str>, answers: &PassedAnswers) -> String {
    let mut sentences = Vec::new();
    if let Some(lock) = lock.and_then(lock_coverage::read) {
        let wait = match lock.wait_ms {
            0 => "no wait".to_owned(),
            ms => format!("a wait of {}", duration_label(ms)),
        };
        let mark = if lock.done_mark { "a done mark" } else { "no done mark" };
        sentences.push(format!(
            "You built a Redis lock from three scripts of your own. With a lease of {}, {wait} and {mark}, it got real \
             replicas through six bad nights.",
            duration_label(lock.lease_ms)
        ));
    }
    let has_passed = |slug| answers.contains_key(slug);
    if has_passed("lease") && has_passed("fence") {
        sentences.push("In Postgres, you built a lease whose fencing token stops a former holder.".to_owned());
    }
    if has_passed("pay") {
        sentences.push("Your idempotency key lets the bank ignore a repeated payment.".to_owned());
    }
    if lock.is_none() {
        sentences.push("Once your lock has passed exercise 4, this page shows which failures it covers.".to_owned());
    }
    sentences.join(" ")
}

fn next_step(progress: &HomeworkProgress) -> AnyView {
    if let Some(next) = progress.next() {
        let question = ExerciseText::of(next.slug).map(|text| text.question.clone());
        let label = format!("Exercise {}: {}", next.number, next.title);
        let href = format!("/homework/{}", next.slug);
        return view! { <p inner_html=question></p><p><a class="btn btn-main" href=href>{label}</a></p> }.into_any();
    }
    view! {
        <p>
            "Run your lock in a real job. The download has a small Python program that puts your three scripts \
             together with the wait, the renewal, the done mark and the idempotency key. Open "
            <code>"your-lock/README.md"</code>" in it, and let "<code>"aegis app test"</code>" try to break the job."
        </p>
        <p>{download_button("btn btn-main")}</p>
    }
    .into_any()
}

fn download_button(class: &'static str) -> AnyView {
    view! { <a class=class href="/api/homework/answers.zip" download>"Download all your answers"</a> }.into_any()
}

/// A passed exercise with what it has shown, and the learner's code if it has some.
fn passed_exercise_item(
    exercise: &'static Exercise,
    progress: &HomeworkProgress,
    answers: &PassedAnswers,
) -> Option<AnyView> {
    let text = answers.get(exercise.slug)?;
    let score = progress.of(exercise).passed?.score.map(|score| format!(" You needed {score} moves."));
    let code = exercise.language.needs_sandbox().then(|| {
        let code = code_block(exercise.title, exercise.language.extension(), text.trim());
        view! { <details><summary>"Your code"</summary>{code}</details> }
    });
    let title = format!("{}. {}", exercise.number, exercise.title);
    let href = format!("/homework/{}", exercise.slug);
    Some(view! { <li><h3><a href=href>{title}</a></h3><p>{takeaway(exercise.slug)}{score}</p>{code}</li> }.into_any())
}

/// What a passed exercise has shown. The extras have none.
fn takeaway(slug: &str) -> Option<&'static str> {
    Some(match slug {
        "acquire" => "One atomic step takes the lock and sets its expiry, so a crash cannot leave it held for ever.",
        "release" => "A release checks the token first, because the lock may belong to somebody else by now.",
        "renew" => "A renewal extends only the holder’s own lease, and tells the holder when it has lost the lock.",
        "your-lock" => "The lock keeps replicas apart, and the done mark remembers that a tick was paid.",
        "lease" => {
            "Only the database’s clock decides when a lease ends, and each new holder gets a higher fencing token."
        }
        "optimistic" => "A claim needs no waiting: of all replicas that try the same update, only one changes the row.",
        "pay" => "A repeat carries the same idempotency key as the first try, so the bank can recognise it.",
        "fence" => "Checking the fencing token and writing are one atomic step, so no takeover can come in between.",
        "break" => "Five Redis nodes do not stop a former holder. Only a check at the bank does.",
        "choose" => {
            "There is no best lock. The choice depends on which faults can happen and what a second payment costs."
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use course::homework::counted;

    use super::*;
    use crate::homework::{BestPass, ExerciseProgress};
    use crate::ui::static_html;

    fn page(passed: impl Iterator<Item = &'static Exercise>) -> String {
        let mut summary = HomeworkSummary::default();
        for exercise in passed {
            let progress = ExerciseProgress { attempts: 1, passed: Some(BestPass::default()) };
            summary.progress.exercises.insert(exercise.slug.to_owned(), progress);
            summary.answers.insert(exercise.slug.to_owned(), exercise.model.to_owned());
        }
        static_html(|| main(&summary))
    }

    #[test]
    fn no_other_answer_puts_a_check_mark_on_a_gap() {
        let html = page(counted());
        let gaps = html.split_once("proved-no").unwrap().1.split_once("</ul>").unwrap().0;
        let icon = |name| static_html(|| view! { <crate::ui::icons::Icon name /> }.into_any());
        assert_eq!([gaps.matches(&icon("x")).count(), gaps.matches(&icon("check")).count()], [3, 0], "{gaps}");
        assert!(gaps.contains("Exercises 5 and 8 close this gap with another lock"), "{gaps}");
    }

    #[test]
    fn the_page_offers_one_next_step_whatever_has_passed() {
        for (passed, step) in [(0, "/homework/acquire"), (4, "/homework/lease"), (10, "/api/homework/answers.zip")] {
            let html = page(counted().take(passed));
            let steps: Vec<_> = html.split("<a ").filter(|link| link.contains("btn-main")).collect();
            assert!(matches!(steps[..], [only] if only.contains(step)), "{html}");
            assert_eq!(html.contains("You built a Redis lock"), passed >= 4, "{html}");
            assert!(!html.contains("steps"), "{html}");
        }
    }

    #[test]
    fn every_exercise_but_the_extras_has_a_takeaway() {
        assert!(EXERCISES.iter().all(|exercise| takeaway(exercise.slug).is_some() != exercise.is_extra()));
    }
}
