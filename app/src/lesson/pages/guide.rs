//! The last page of the lesson (`/lesson/guide`), around the recommendation for the learner's own job.

use course::lesson::advice::{Case, Job, QUESTIONS};
use leptos::prelude::*;

use super::decision::Decision;
use crate::lesson::job::{self, CaseLine, JobPage, Recommendation};
use crate::lesson::scenes::data::{Choice, Picks, StepProgress};
use crate::lesson::scenes::view::step_bar::step_bar;
use crate::theatre::screening::Screening;

#[derive(Clone, Debug)]
pub struct Guide {
    pub job: JobPage,
    pub decision: Decision,
    pub steps: Vec<StepProgress>,
}

/// The page's data for these answers. `watched` is the case that the learner has opened, with its run.
pub fn job_page(job: Job, watched: Option<(&Case, Screening)>) -> JobPage {
    let answers = serde_json::json!(job);
    let questions = QUESTIONS.iter().map(|question| {
        let choices = question.choices.iter().map(|&(value, html, note)| Choice {
            value: value.to_owned(),
            html: html.to_owned(),
            note: note.to_owned(),
            right: false,
        });
        let chosen = answers[question.field].as_str().unwrap_or_default().to_owned();
        (question.text.to_owned(), Picks { field: question.field.to_owned(), choices: choices.collect(), chosen })
    });
    let line = |case: &Case| CaseLine { what: case.what.into(), then: case.then.into(), stage: case.stage.clone() };
    let advice = job.advice();
    let advice = Recommendation {
        title: advice.title.to_owned(),
        why: advice.why.to_owned(),
        timing: [Some(advice.timing), advice.naming].into_iter().flatten().collect::<Vec<_>>().join(" "),
        covers: advice.covers.iter().map(line).collect(),
        open: advice.open.iter().map(line).collect(),
    };
    JobPage { questions: questions.collect(), advice, watched: watched.map(|(case, run)| (line(case), run)) }
}

pub(super) fn main(guide: Guide) -> AnyView {
    view! {
        <main id="main" class="guide">
            {step_bar(&guide.steps, None)}
            {job::ROOT.render(guide.job)}
            {guide.decision.view()}
        </main>
    }
    .into_any()
}
