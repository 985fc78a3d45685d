//! The data of an exercise's page, ready for display. In its texts, backticks mark code.
//!
//! Most answers are code. The exercise `choose` has a form with *stories*, each of which describes a job that needs a
//! lock, and `break` has *parts*, which are puzzles on the stage. `your-lock` is tested by *nights*: runs with real
//! replicas and one fault each.

pub use domain::grading::{Grading, Night, NightResult, RunningSchedule};
use domain::strategy::your_lock::Script;
use serde::{Deserialize, Serialize};

use super::form_answer::FormAnswer;
use crate::run::test_case::StepLine;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExerciseData {
    pub task: ExerciseSpec,
    pub draft: DraftState,
    /// What the learner has opened in place of the draft.
    pub earlier: Option<EarlierAnswer>,
    pub grading: Option<Grading>,
    pub results: ExerciseResults,
}

/// A draft may be too long to be graded, so that a learner can shorten it later.
pub const MAX_DRAFT_BYTES: usize = 20_000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Answer {
    pub text: String,
    /// The same answer, for an exercise with a form.
    pub form: FormAnswer,
}

/// What the server has of a learner's work on one exercise.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct DraftState {
    pub answer: Answer,
    /// 0 before the first save.
    pub revision: i64,
    /// When the draft was saved, in milliseconds since the Unix epoch.
    pub saved_ms: Option<i64>,
    /// The newest one comes first.
    pub replaced: Vec<ReplacedLine>,
    pub submissions: u32,
}

/// The server's confirmation of a save.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedDraft {
    pub revision: i64,
    pub saved_ms: i64,
}

/// A text that was the draft until another tab, an earlier answer or an import replaced it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReplacedLine {
    /// As used in `?replaced=`.
    pub id: i64,
    pub date: String,
    /// The start of its first line that the draft lacks, or else of its first line.
    pub excerpt: String,
}

#[cfg(feature = "ssr")]
impl ReplacedLine {
    pub fn new(id: i64, at_ms: i64, text: &str, draft: &str) -> ReplacedLine {
        const MAX_EXCERPT_CHARS: usize = 60;
        let own_line = text
            .lines()
            .find(|line| draft.lines().all(|other| other != *line))
            .or(text.lines().next())
            .unwrap_or_default();
        let excerpt = own_line.trim().chars().take(MAX_EXCERPT_CHARS).collect();
        ReplacedLine { id, date: crate::ui::words::date(at_ms), excerpt }
    }
}

/// An attempt, a replaced draft or the starter code. It is read-only.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct EarlierAnswer {
    /// Such as "attempt 3".
    pub name: String,
    pub answer: Answer,
}

/// The parts of an exercise that are the same for every learner.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExerciseSpec {
    pub slug: String,
    /// The exercise's title and place in the course, as HTML.
    pub heading_html: String,
    /// The question, the task and the primer, as HTML.
    pub description_html: String,
    /// The required interface, the tables and the rules, as HTML.
    pub reference_html: String,
    pub answer_kind: AnswerKind,
    /// The key and title of each grading check.
    pub checks: Vec<(String, String)>,
    /// Whether all grading checks run at once instead of in order.
    pub checks_together: bool,
    pub hints: Vec<String>,
    /// The file extension of the exercise's language.
    pub extension: String,
    pub max_bytes: usize,
}

/// How the learner gives an answer.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum AnswerKind {
    Code,
    Stories(Vec<StoryForm>),
    /// Three scripts, and these settings.
    Lock(Vec<SelectField>),
    Stage {
        parts: Vec<StagePart>,
        question: SelectField,
    },
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoryForm {
    pub title: String,
    pub text: String,
    pub fields: Vec<SelectField>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StagePart {
    /// The key in [`FormAnswer::moves`].
    pub name: String,
    pub puzzle: String,
    pub title: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SelectField {
    /// The key in [`FormAnswer::fields`].
    pub name: String,
    pub label: String,
    /// The value and the label of each choice.
    pub options: Vec<(String, String)>,
}

/// Whether the test case with the id `test_case` belongs to the grading check `key`. For example, `5-2` belongs to `5`.
pub(super) fn belongs_to(test_case: &str, key: &str) -> bool {
    test_case.strip_prefix(key).is_some_and(|rest| rest.is_empty() || rest.starts_with('-'))
}

/// The parts of an exercise's page that a new submission can change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExerciseResults {
    pub exercises: Vec<ExerciseLink>,
    pub shown: Option<SubmissionReport>,
    /// The model solution. `None` until the learner has passed, or has failed three times.
    pub solution: Option<Solution>,
    /// The learner's submissions, newest first.
    pub attempts: Vec<AttemptLine>,
}

impl ExerciseResults {
    pub fn stories(&self) -> &[StoryResult] {
        self.shown.as_ref().map_or(&[], |shown| &shown.stories)
    }

    /// The index of the story to look at after a failed grading: one that has changed since `before`, if there is
    /// one, and among those a failed one.
    pub fn story_to_show(&self, before: &ExerciseResults) -> Option<usize> {
        let stories = self.stories();
        stories.iter().find(|story| story.failure.is_some())?;
        let is_unchanged =
            |index: usize| before.stories().get(index).is_some_and(|old| old.choices == stories[index].choices);
        (0..stories.len()).min_by_key(|index| (is_unchanged(*index), stories[*index].failure.is_none()))
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExerciseLink {
    pub number: u8,
    pub slug: String,
    pub title: String,
    pub is_passed: bool,
    pub is_advanced: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Solution {
    pub code: String,
    /// The same answer, for an exercise with a form.
    pub form_answer: FormAnswer,
    pub discussion_html: String,
    /// Whether the learner has passed. If not, the solution stays folded until they ask for it.
    pub is_earned: bool,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AttemptLine {
    pub number: u32,
    pub name: String,
    pub date: String,
    pub summary: String,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub enum ResultKind {
    Passed,
    Failed,
    YourError,
    #[default]
    LabFailed,
}

/// The result of one submission.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SubmissionReport {
    /// The submission's number, as used in `?attempt=`.
    pub number: u32,
    /// A label such as "attempt 3".
    pub name: String,
    /// The text that was graded.
    pub text: String,
    pub kind: ResultKind,
    pub headline: String,
    /// The sentence after the headline, such as the title of the failed test case.
    pub context: String,
    /// The error message from the store, the parser or the server.
    pub message: Option<String>,
    pub notes: Vec<String>,
    pub error_line: Option<usize>,
    /// The script that has this line or has failed its test case, if the answer has several.
    pub error_script: Option<Script>,
    pub nights: Vec<NightResult>,
    /// What a lock that has passed covers, as HTML.
    pub proved_html: Option<String>,
    pub counterexample: Option<FailedCase>,
    /// The result of each story of `choose`. After an error there are none.
    #[serde(default)]
    pub stories: Vec<StoryResult>,
    /// The name and title of each test case that can be looked at after a pass.
    pub cases: Vec<(String, String)>,
    /// The buttons below the result, as `(address, label)`.
    pub links: Vec<(String, String)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoryResult {
    /// The story's fields as they were graded, with their values.
    pub choices: Vec<(String, String)>,
    /// `None` if the story has passed.
    pub failure: Option<StoryFailure>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct StoryFailure {
    pub why: String,
    pub observed: String,
    /// The id of the run, and the event that broke the rule.
    pub run: Option<(String, u64)>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FailedCase {
    /// The index of the failed check in [`ExerciseSpec::checks`].
    pub check: Option<usize>,
    /// The later checks that failed too. `None` if they were not run.
    pub later: Option<Vec<usize>>,
    /// The kind of mistake, in a few words.
    pub mistake: String,
    pub expected: String,
    pub observed: String,
    pub evidence: FailureDetails,
}

impl FailedCase {
    pub fn has_failed(&self, check: usize) -> bool {
        self.check == Some(check) || self.later.as_ref().is_some_and(|later| later.contains(&check))
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum FailureDetails {
    /// The steps of a test case that ran in the grader's sandbox.
    Steps(Vec<StepLine>),
    /// The model checker's trace as a picture and a table, in HTML.
    Trace(String),
    /// The counterexample as a scenario file, or as steps in plain words. May be empty.
    Text(String),
}
