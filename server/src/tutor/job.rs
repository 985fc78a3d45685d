//! The lesson's last page: the learner's answers about their own job, and the recommendation for them.

use app::lesson::job::JobPage;
use app::lesson::pages::guide::{self, Guide};
use course::lesson::advice::JobProfile;

use super::progress::{DECISION_KEY, JOB_KEY};
use super::service::{Tutor, TutorError};
use crate::application::recorded;

pub fn job_page(job: &JobProfile) -> JobPage {
    guide::job_page(job, recorded::find, chrono::Utc::now().timestamp_millis())
}

impl Tutor {
    pub async fn guide(&self, learner: &str, job: &JobProfile) -> Result<Guide, TutorError> {
        Ok(Guide {
            job: job_page(job),
            decision: self.stored(learner, DECISION_KEY).await?,
            steps: self.lesson_progress(learner).await?.steps(),
        })
    }

    pub async fn job(&self, learner: &str) -> Result<JobProfile, TutorError> {
        Ok(self.stored(learner, JOB_KEY).await?)
    }

    pub async fn describe_job(&self, learner: &str, job: &JobProfile) -> Result<(), TutorError> {
        Ok(self.store(learner, JOB_KEY, job).await?)
    }
}
