//! The lesson's last page: the learner's answers about their own job, and the run of the case that they have opened.

use app::lesson::job::JobPage;
use app::lesson::pages::decision::Decision;
use app::lesson::pages::guide::{self, Guide};
use app::theatre::screening::Screening;
use course::lesson::advice::Job;
use film::{Picture, Show};

use super::line::Driver;
use super::progress::{DECISION_KEY, JOB_KEY};
use super::scenes::TakenRun;
use super::service::{Tutor, TutorError, bad};

/// The storage key of the run that the page shows.
const RUN_KEY: &str = "lesson/guide/run";

impl Tutor {
    pub async fn guide(&self, learner: &str) -> Result<Guide, TutorError> {
        Ok(Guide {
            job: self.job_page(learner).await?,
            decision: self.stored(learner, DECISION_KEY).await?,
            steps: self.lesson_progress(learner).await?.steps(),
        })
    }

    pub async fn job_page(&self, learner: &str) -> Result<JobPage, TutorError> {
        let (job, run): (Job, TakenRun) = (self.stored(learner, JOB_KEY).await?, self.stored(learner, RUN_KEY).await?);
        let cases = job.advice().recipe.cases();
        let Some(case) = cases.iter().find(|case| case.script == run.script) else {
            return Ok(guide::job_page(job, None));
        };
        let mut recording = self.recording(learner, &run, Picture::Stages, true).await?;
        recording.expect(case.ending);
        let screening = Screening { run: run.id, show: Show::of(recording.film), status: recording.status };
        Ok(guide::job_page(job, Some((case, screening))))
    }

    pub async fn describe_job(&self, learner: &str, job: Job) -> Result<(), TutorError> {
        Ok(self.store(learner, JOB_KEY, &job).await?)
    }

    /// Runs one case of the learner's recommendation. An empty `script` goes back to the recommendation.
    pub async fn see_case(&self, learner: &str, script: &str) -> Result<(), TutorError> {
        let cases = self.stored::<Job>(learner, JOB_KEY).await?.advice().recipe.cases();
        let run = match cases.iter().find(|case| case.script == script) {
            Some(case) => self.start(learner, "end", vec![case.script.clone()], Driver::Script)?.pop(),
            None if script.is_empty() => None,
            None => return Err(bad("Your recommendation has no such run. Reload the page.")),
        };
        Ok(self.store(learner, RUN_KEY, &run.unwrap_or_default()).await?)
    }

    pub async fn decide(&self, learner: &str, decision: &Decision) -> Result<(), TutorError> {
        decision.check().map_err(|error| TutorError::Bad(error.to_string()))?;
        Ok(self.store(learner, DECISION_KEY, decision).await?)
    }
}
