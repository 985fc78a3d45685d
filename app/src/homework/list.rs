//! The list of exercises with the learner's progress (`/homework`).

use course::homework::{EXERCISES, Exercise, Language, counted};
use leptos::prelude::*;

use super::content::ExerciseText;
use super::state::{BestPass, ExerciseProgress, HomeworkProgress};
use super::view::number_mark;
use crate::ui::frame::IslandRoot;
use crate::ui::import::ProgressFile;

pub(crate) fn main(progress: &HomeworkProgress) -> AnyView {
    let next = progress.next().map(|next| {
        let label =
            if progress.has_begun() { format!("Continue with exercise {}", next.number) } else { "Begin".to_owned() };
        view! { <a class="btn btn-main btn-l" href=format!("/homework/{}", next.slug)>{label}</a> }
    });
    let parts =
        EXERCISES.chunk_by(|one, next| one.group() == next.group()).map(|part| rows(part, progress)).collect_view();
    view! {
        <main class="plain agenda" id="main">
            <h1>"Homework"</h1>
            <p class="ink2">
                "Build a lock, run it in real replicas, and find out which failures it covers. Your code is tested \
                 on real Postgres and Redis, under forced races. The first three parts need only the lesson and your browser."
            </p>
            <p class="row">
                {next}
                <a class="btn" href=super::summary::PATH>"What you built"</a>
                <span class="muted num">{format!("{} of {} passed", progress.passed(), counted().count())}</span>
            </p>
            {parts}
            <p class="ink2">"To continue in another browser, export your homework and lesson progress as one file."</p>
            <IslandRoot id="progress-file"><ProgressFile /></IslandRoot>
        </main>
    }
    .into_any()
}

fn rows(exercises: &[&Exercise], progress: &HomeworkProgress) -> AnyView {
    let rows = exercises.iter().map(|exercise| row(exercise, &progress.of(exercise))).collect_view();
    let note = exercises[0]
        .is_extra()
        .then(|| view! { <p class="ink2">"These go deeper, and don’t count towards the total above."</p> });
    view! { <h2 class="hw-level">{exercises[0].group().title()}</h2>{note}<ol class="agenda-l">{rows}</ol> }.into_any()
}

pub(super) fn step_link(exercise: &Exercise) -> Option<AnyView> {
    let label = format!("Step {}: {}", exercise.step, course::lesson::step(exercise.step)?.title());
    Some(view! { <a class="hw-step" href=format!("/lesson/{}", exercise.step)>{label}</a> }.into_any())
}

fn row(exercise: &Exercise, exercise_progress: &ExerciseProgress) -> AnyView {
    view! {
        <li class="panel">
            {number_mark(exercise.number, exercise_progress.passed.is_some())}
            <div class="grow">
                <h3><a href=format!("/homework/{}", exercise.slug)>{exercise.title}</a></h3>
                <p class="ink2">{ExerciseText::of(exercise.slug).map(|text| text.plain_question.as_str())}</p>
            </div>
            <span class="hw-s num">
                <span>{status(exercise_progress)}</span>
                <span class="muted">{format!("{} min · {}", exercise.minutes, written_in(exercise.language))}</span>
                {step_link(exercise)}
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
        Some(BestPass { score: Some(score), .. }) => format!("passed in {score} moves{attempts}"),
        Some(_) => format!("passed{attempts}"),
        None if exercise_progress.attempts > 0 => format!("not passed yet{attempts}"),
        None => "not started".to_owned(),
    }
}

/// Describes which language a submission is written in.
fn written_in(language: Language) -> &'static str {
    match language {
        Language::Lua => "Lua on Redis",
        Language::Sql => "SQL on Postgres",
        Language::Toml => "a state machine",
        Language::Expression => "formulas",
        Language::Program => "a program, needs a terminal",
        Language::Lock => "your scripts in real replicas",
        Language::Moves => "on the stage",
        Language::Choice => "a form",
    }
}
