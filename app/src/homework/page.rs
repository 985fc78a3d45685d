//! Prepares the data of an exercise's page from the exercise and the learner's submissions.

use course::homework::{EXERCISES, Exercise};
use leptos::prelude::*;

use super::content::Text;
use super::data::{AttemptLine, ExerciseData, ExerciseLink, Grading, Results, Solution, Task};
use super::list::written_in;
use super::result;
use super::state::{HomeworkProgress, SubmissionView};
use super::view::{ROOT, changed_parts};
use crate::run::test_case::StepLine;
use crate::ui::{static_html, words};

#[derive(Clone, Debug)]
pub struct ExercisePage {
    pub exercise: &'static Exercise,
    /// The learner's progress with all exercises.
    pub progress: HomeworkProgress,
    /// The text in the editor.
    pub text: String,
    /// When the draft was saved, in milliseconds since the Unix epoch.
    pub kept_ms: Option<i64>,
    /// The submission whose result is shown.
    pub shown: Option<SubmissionView>,
    /// All submissions, newest first.
    pub attempts: Vec<SubmissionView>,
    /// The steps of the test case that the displayed submission (`shown`) failed. Empty if they are not available.
    pub steps: Vec<StepLine>,
    pub grading: Option<Grading>,
}

pub(crate) fn main(page: &ExercisePage) -> AnyView {
    ROOT.render(page.data())
}

impl ExercisePage {
    /// Renders only the parts of the page that a submission changes.
    pub fn parts(&self) -> String {
        static_html(|| changed_parts(self.data()))
    }

    pub fn results(&self) -> Results {
        let is_passed = |exercise| self.progress.of(exercise).passed.is_some();
        let exercises = EXERCISES.map(|exercise| ExerciseLink {
            number: exercise.number,
            slug: exercise.slug.to_owned(),
            title: exercise.title.to_owned(),
            is_passed: is_passed(exercise),
        });
        let attempts = self.attempts.iter().map(|attempt| AttemptLine {
            number: attempt.number,
            name: attempt.name(),
            date: words::date(attempt.at_ms),
            summary: result::summary_line(&attempt.graded),
        });
        let solution = Text::of(self.exercise.slug)
            .filter(|_| is_passed(self.exercise))
            .map(|text| Solution { code: self.exercise.model.to_owned(), discussion_html: text.discussion.clone() });
        Results {
            exercises: exercises.into(),
            shown: self.shown.as_ref().map(|shown| result::report(self, shown)),
            solution,
            attempts: attempts.collect(),
        }
    }

    fn data(&self) -> ExerciseData {
        ExerciseData {
            task: task(self.exercise, Text::of(self.exercise.slug).unwrap_or(&Text::default())),
            text: self.text.clone(),
            saved_ms: self.kept_ms,
            grading: self.grading.clone(),
            results: self.results(),
        }
    }
}

fn task(exercise: &Exercise, text: &Text) -> Task {
    Task {
        slug: exercise.slug.to_owned(),
        description_html: static_html(|| description(exercise, text)),
        checks: text.schedules.clone(),
        checks_together: text.together,
        hints: exercise.hints.map(str::to_owned).into(),
        starter: exercise.starter.to_owned(),
        extension: exercise.language.extension().to_owned(),
        max_bytes: exercise.language.max_bytes(),
    }
}

fn description(exercise: &Exercise, text: &Text) -> AnyView {
    let position = format!("Exercise {} of {}, {}", exercise.number, EXERCISES.len(), written_in(exercise.language));
    let contract = text.contract.iter().cloned().map(|(name, html)| view! { <dt>{name}</dt><dd inner_html=html></dd> });
    let rules = (!text.rules.is_empty()).then(|| {
        view! { <details class="rules"><summary>"Rules for edge cases"</summary><div class="prose" inner_html=text.rules.clone()></div></details> }
    });
    view! {
        <header class="hw-h"><p class="eyebrow">{position}</p><h1>{exercise.title}</h1></header>
        <p class="question" inner_html=text.question.clone()></p>
        <div class="prose" inner_html=text.task.clone()></div>
        <dl class="contract">{contract.collect_view()}</dl>
        {rules}
    }
    .into_any()
}
