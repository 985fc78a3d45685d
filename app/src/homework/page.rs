//! Prepares the data of an exercise's page from the exercise and the learner's submissions.

use course::homework::{EXERCISES, Exercise};
use leptos::prelude::*;

use super::content::ExerciseText;
use super::data::{
    Answer, AttemptLine, DraftState, EarlierAnswer, ExerciseData, ExerciseLink, ExerciseResults, ExerciseSpec, Grading,
    Solution,
};
use super::list::step_link;
use super::state::{HomeworkProgress, SubmissionView};
use super::view::ExerciseView;
use super::{forms, result};
use crate::run::test_case::StepLine;
use crate::ui::frame::IslandRoot;
use crate::ui::{static_html, words};

const ATTEMPTS_BEFORE_SOLUTION: u32 = 3;

#[derive(Clone, Debug)]
pub struct ExercisePage {
    pub exercise: &'static Exercise,
    /// The learner's progress with all exercises.
    pub progress: HomeworkProgress,
    pub draft: DraftState,
    /// What the learner has opened in place of the draft.
    pub earlier: Option<EarlierAnswer>,
    /// The submission whose result is shown.
    pub shown: Option<SubmissionView>,
    /// All submissions, newest first.
    pub attempts: Vec<SubmissionView>,
    /// The steps of the test case that the displayed submission (`shown`) failed. Empty if they are not available.
    pub steps: Vec<StepLine>,
    pub grading: Option<Grading>,
}

pub(crate) fn main(page: &ExercisePage) -> AnyView {
    let data = page.data();
    view! { <IslandRoot id="exercise"><ExerciseView data /></IslandRoot> }.into_any()
}

impl ExercisePage {
    pub fn results(&self) -> ExerciseResults {
        let is_passed = |exercise| self.progress.of(exercise).passed.is_some();
        let exercises = EXERCISES.map(|exercise| ExerciseLink {
            number: exercise.number,
            slug: exercise.slug.to_owned(),
            title: exercise.title.to_owned(),
            is_passed: is_passed(exercise),
            is_advanced: exercise.is_extra(),
        });
        let attempts = self.attempts.iter().map(|attempt| AttemptLine {
            number: attempt.number,
            name: attempt.name(),
            date: words::date(attempt.at_ms),
            summary: result::summary_line(&attempt.graded),
        });
        let has_passed = is_passed(self.exercise);
        let is_solution_offered = has_passed || self.progress.of(self.exercise).attempts >= ATTEMPTS_BEFORE_SOLUTION;
        let solution = ExerciseText::of(self.exercise.slug).filter(|_| is_solution_offered).map(|text| Solution {
            is_earned: has_passed,
            code: self.exercise.model.to_owned(),
            form_answer: forms::parse_answer(self.exercise, self.exercise.model).unwrap_or_default(),
            discussion_html: text.discussion.clone(),
        });
        ExerciseResults {
            exercises: exercises.into(),
            shown: self.shown.as_ref().map(|shown| result::report(self, shown)),
            solution,
            attempts: attempts.collect(),
        }
    }

    /// What the editor or the form shows.
    pub(super) fn answer(&self) -> &Answer {
        self.earlier.as_ref().map_or(&self.draft.answer, |earlier| &earlier.answer)
    }

    fn data(&self) -> ExerciseData {
        ExerciseData {
            task: exercise_spec(
                self.exercise,
                ExerciseText::of(self.exercise.slug).unwrap_or(&ExerciseText::default()),
                &self.answer().text,
            ),
            draft: self.draft.clone(),
            earlier: self.earlier.clone(),
            grading: self.grading.clone(),
            results: self.results(),
        }
    }
}

fn exercise_spec(exercise: &Exercise, text: &ExerciseText, answer: &str) -> ExerciseSpec {
    ExerciseSpec {
        slug: exercise.slug.to_owned(),
        heading_html: static_html(|| heading(exercise)),
        description_html: static_html(|| description(text)),
        reference_html: static_html(|| reference(text)),
        answer_kind: forms::answer_kind(exercise, answer),
        checks: forms::checks(exercise, answer),
        checks_together: text.checks_run_together,
        hints: exercise.hints.map(str::to_owned).into(),
        extension: exercise.language.extension().to_owned(),
        max_bytes: exercise.language.max_bytes(),
    }
}

fn heading(exercise: &Exercise) -> AnyView {
    let level = if exercise.is_extra() { "Extra exercise" } else { "Exercise" };
    let position = format!("{level} {} · {} min · ", exercise.number, exercise.minutes);
    view! { <p class="eyebrow">{position}{step_link(exercise)}</p><h1>{exercise.title}</h1> }.into_any()
}

fn description(text: &ExerciseText) -> AnyView {
    let primer =
        prose(&text.primer).map(|primer| view! { <section class="primer"><h2>"Good to know"</h2>{primer}</section> });
    view! { <p class="question" inner_html=text.question.clone()></p>{prose(&text.task)}{primer} }.into_any()
}

fn reference(text: &ExerciseText) -> AnyView {
    let terms = text.contract.iter().cloned().map(|(name, html)| view! { <dt>{name}</dt><dd inner_html=html></dd> });
    let contract = (!text.contract.is_empty()).then(|| view! { <dl class="contract">{terms.collect_view()}</dl> });
    let rules = prose(&text.rules)
        .map(|rules| view! { <details class="rules"><summary>"Rules for edge cases"</summary>{rules}</details> });
    (prose(&text.tables), contract, rules).into_any()
}

fn prose(html: &str) -> Option<AnyView> {
    (!html.is_empty()).then(|| view! { <div class="prose" inner_html=html.to_owned()></div> }.into_any())
}
