//! Tests the learner's choice for the finale's last job, and keeps the latest result. The homework knows nothing of it.

use std::collections::BTreeMap;
use std::sync::Arc;

use app::homework::forms;
use app::lesson::finale::compose;
use app::lesson::finale::data::{NewJobPage, NewJobProgress, NewJobResult};
use course::homework::Graded;
use course::homework::choose::choices::{self, LockChoice};
use course::lesson::finale::new_job::{STORY, STORY_NUMBER};
use engine::error::LabError;

use super::Finale;
use crate::tutor::TutorError;
use crate::tutor::service::bad_request;

const PROGRESS_KEY: &str = "lesson/fix/new-job";

impl Finale {
    pub async fn new_job(&self, learner: &str) -> Result<NewJobPage, TutorError> {
        let progress = self.tutor.stored(learner, PROGRESS_KEY).await?;
        Ok(compose::new_job(progress, self.tutor.lesson_progress(learner).await?.steps()))
    }

    /// `fields` are those of the story's form.
    pub async fn try_new_job(&self, learner: &str, mut fields: BTreeMap<String, String>) -> Result<(), TutorError> {
        let choice = read_choice(&mut fields)?;

        // In a task of its own, the run is cleaned up even if the learner leaves the page.
        let lab = self.tutor.0.lab.clone();
        let grading = self.tutor.0.tasks.spawn(async move { grader::grade_story(&lab, STORY_NUMBER, &choice).await });
        let (result, log) =
            match grading.await.map_err(|error| LabError::Lab(error.to_string()))?.map_err(|graded| *graded) {
                Ok(logs) => (NewJobResult::Passed, logs.into_iter().next().unwrap_or_default()),
                Err(Graded::Failed(failure)) => (
                    NewJobResult::Failed { why: failure.why, observed: failure.observed },
                    failure.evidence.into_iter().map(Arc::new).collect(),
                ),
                Err(Graded::YourError(mistake)) => return Err(TutorError::Bad(mistake.message)),
                Err(Graded::LabFailed { why }) => return Err(LabError::Lab(why).into()),
                Err(_) => return Err(TutorError::NoRun),
            };

        let run = match log.is_empty() {
            true => None,
            false => Some(self.tutor.0.archive.save(Some(learner), &log).await?),
        };
        let progress = NewJobProgress { choice: fields, result: Some(result), run };
        Ok(self.tutor.store(learner, PROGRESS_KEY, &progress).await?)
    }
}

/// Also removes the fields that the story does not have.
fn read_choice(fields: &mut BTreeMap<String, String>) -> Result<LockChoice, TutorError> {
    let story = forms::story(STORY);
    fields.retain(|name, _| story.fields.iter().any(|field| field.name == *name));

    let mut text = String::new();
    for field in &story.fields {
        let is_offered = |value: &&String| field.options.iter().any(|(offered, _)| offered == *value);
        let Some(value) = fields.get(&field.name).filter(is_offered) else {
            return Err(bad_request(&format!(
                "Choose one of the values for “{}”. The page may be outdated.",
                field.label
            )));
        };
        let (_, key) = field.name.split_once('.').unwrap_or_default();
        text += &format!("{key} = {value}\n");
    }
    choices::read_one(&text).map_err(|mistake| TutorError::Bad(mistake.message))
}
