//! The list of exercises with the learner's progress (`/homework`).

use course::homework::{EXERCISES, Exercise, Language};
use leptos::prelude::*;

use super::content::Text;
use super::state::{ExerciseProgress, HomeworkProgress, Passed};
use super::view::number_mark;
use crate::ui::import::PROGRESS;

pub(crate) fn main(progress: &HomeworkProgress) -> AnyView {
    let next = progress.next().map(|next| {
        let has_begun = progress.exercises.values().any(|exercise_progress| exercise_progress.attempts > 0);
        let label = if has_begun { format!("Continue with exercise {}", next.number) } else { "Begin".to_owned() };
        view! { <a class="btn btn-main btn-l" href=format!("/homework/{}", next.slug)>{label}</a> }
    });
    view! {
        <main class="plain agenda" id="main">
            <h1>"Homework"</h1>
            <p class="ink2">
                "Write a lock and have it tested. The tests force races on real Postgres and Redis, explore every \
                 interleaving of a model, and inject faults. The result is either “no violation in N test cases”, or \
                 the test case (the order of events) that broke your lock."
            </p>
            <p class="row">
                {next}
                <a class="btn" href="/lesson/certificate">"What you proved"</a>
                <span class="muted num">{format!("{} of {} passed", progress.passed(), EXERCISES.len())}</span>
            </p>
            <ol class="agenda-l">
                {EXERCISES.iter().map(|exercise| row(exercise, &progress.of(exercise))).collect_view()}
            </ol>
            <p class="ink2">"To continue in another browser, export your homework and lesson progress as one file."</p>
            {PROGRESS.render(())}
        </main>
    }
    .into_any()
}

fn row(exercise: &Exercise, exercise_progress: &ExerciseProgress) -> AnyView {
    view! {
        <li class="panel">
            {number_mark(exercise.number, exercise_progress.passed.is_some())}
            <div class="grow">
                <h2><a href=format!("/homework/{}", exercise.slug)>{exercise.title}</a></h2>
                <p class="ink2">{Text::of(exercise.slug).map(|text| text.plain.as_str())}</p>
            </div>
            <span class="hw-s num">
                <span>{status(exercise_progress)}</span>
                <span class="muted">{written_in(exercise.language)}</span>
            </span>
        </li>
    }
    .into_any()
}

/// Formats the learner's progress on an exercise, such as "passed, 2 attempts".
fn status(exercise_progress: &ExerciseProgress) -> String {
    let attempts = match exercise_progress.attempts {
        0 => String::new(),
        1 => ", 1 attempt".to_owned(),
        n => format!(", {n} attempts"),
    };
    match &exercise_progress.passed {
        Some(Passed { score: Some(score), .. }) => format!("passed, best {score}{attempts}"),
        Some(_) => format!("passed{attempts}"),
        None if exercise_progress.attempts > 0 => format!("not passed yet{attempts}"),
        None => "not started".to_owned(),
    }
}

/// Describes which language a submission is written in and how it is graded.
pub(super) fn written_in(language: Language) -> &'static str {
    match language {
        Language::Lua => "Lua on Redis",
        Language::Sql => "SQL on Postgres",
        Language::Toml => "a table, checked in every interleaving",
        Language::Expression => "expressions, checked by properties",
        Language::Program => "a program, in any language",
        Language::Moves => "moves on a real lab",
        Language::Choice => "choices, tested with fault scripts",
    }
}
