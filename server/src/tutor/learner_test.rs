//! The test that the learner builds in a step: stores the choices, and fills the form with them.

use app::lesson::scenes::data::{Choice, RadioGroup, SceneData, TestForm};
use course::lesson::learner_test::{ASSERTIONS, BUGS, FAULT_POINTS, FAULTS, FormOption, LearnerTest};
use course::lesson::{LessonStep, scripts};
use engine::error::LabError;
use film::{PictureKind, StageConfig};

use super::service::{Tutor, TutorError, bad_request, text};

/// The storage key of the learner's test. The value is the name of its first run.
const TEST_KEY: &str = "lesson/test";

/// The fields of the form, in the order of [`LearnerTest::of`].
pub const FIELDS: [&str; 4] = ["bug", "strike", "gap", "promise"];

impl Tutor {
    pub async fn learner_test(&self, learner: &str) -> Result<LearnerTest, LabError> {
        Ok(LearnerTest::of_script(&self.stored::<String>(learner, TEST_KEY).await?).unwrap_or_default())
    }

    /// Stores the form's choices, and shows the form.
    pub async fn build_test(&self, learner: &str, step: &LessonStep, ids: [&str; 4]) -> Result<(), TutorError> {
        let scene = test_scene(step)?;
        let learner_test =
            LearnerTest::of(ids).ok_or_else(|| bad_request("Choose one answer in each of the four groups."))?;
        self.store(learner, TEST_KEY, &learner_test.scripts()[0]).await?;
        self.clear(learner, step, &scene.id).await
    }

    /// Shows the form in the place of the test's runs.
    pub async fn show_test_form(&self, learner: &str, step: &LessonStep) -> Result<(), TutorError> {
        self.clear(learner, step, &test_scene(step)?.id).await
    }

    /// Runs the stored test under the broken lock and under the correct one.
    pub async fn run_test(&self, learner: &str, step: &'static LessonStep) -> Result<(), TutorError> {
        self.open(learner, step, &test_scene(step)?.runs.first().ok_or(TutorError::NoRun)?.script).await
    }
}

pub(super) fn test_scene(step: &LessonStep) -> Result<&'static SceneData, TutorError> {
    let scene = text(step)?.page.scenes.iter().find(|scene| scene.picture == PictureKind::Test);
    scene.ok_or_else(|| bad_request("This step has no test to build. Step 7 has one."))
}

pub(super) fn form(learner_test: &LearnerTest) -> TestForm {
    fn radio_group<T>(field: &str, options: &[FormOption<T>], chosen: &FormOption<T>) -> RadioGroup {
        let choice =
            |option: &FormOption<T>| Choice { value: option.id.into(), html: option.text.into(), ..Choice::default() };
        RadioGroup {
            field: field.to_owned(),
            choices: options.iter().map(choice).collect(),
            chosen: chosen.id.to_owned(),
        }
    }
    let [bug, strike, gap, promise] = FIELDS;
    let mut config =
        scripts::find(&learner_test.scripts()[0]).map(|scenario| StageConfig::of(&scenario.setup)).unwrap_or_default();
    config.add_retry();
    TestForm {
        bug: radio_group(bug, &BUGS, learner_test.bug),
        strike: radio_group(strike, &FAULTS, learner_test.fault),
        gap: radio_group(gap, &FAULT_POINTS, learner_test.point),
        promise: radio_group(promise, &ASSERTIONS, learner_test.assertion),
        lines: config.lines,
        below: FAULT_POINTS.iter().map(|point| point.value.next_line).collect(),
        script: learner_test.scripts()[0].clone(),
        file: learner_test.file(),
    }
}
