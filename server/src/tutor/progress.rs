//! Loads the learner's progress. Progress can be exported and imported as a file, to move it to another browser.

use std::collections::{BTreeMap, BTreeSet};

use app::lesson::pages::decision::WrittenDecision;
use app::lesson::pages::{Lesson, LessonProgress, ProofEvent};
use app::lesson::scenes::data::StoredResult;
use chrono::{DateTime, Datelike, Utc};
use course::homework::Graded;
use course::lesson::advice::JobProfile;
use course::lesson::{Check, STEPS, finale, legacy};
use engine::error::LabError;
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::control::Control;
use crate::control::homework_file::{MAX_SUBMISSIONS, SavedExercise, SavedHomework};
use crate::control::lesson::{AnswerRow, ProofRow};

/// The version of the file format.
const VERSION: u32 = 1;

/// The storage key of the learner's answers about their own job, on the lesson's last page.
pub(super) const JOB_KEY: &str = "lesson/job";
/// The storage key of what the learner wrote on that page in earlier releases.
pub(super) const DECISION_KEY: &str = "lesson/decision";
/// The maximum length of each text field in an imported result, in bytes.
const MAX_RESULT_BYTES: usize = 100;

/// The learner's results in one lesson step, keyed by scenario name.
pub(super) type Results = BTreeMap<String, StoredResult>;

/// The storage key of the learner's run results in one lesson step.
pub(super) fn results_key(step: u8) -> String {
    format!("lesson/{step}/results")
}

/// The contents of an exported progress file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProgressFile {
    version: u32,
    answers: Vec<AnswerRow>,
    proofs: Vec<ProofRow>,
    /// The learner's run results, keyed by lesson step number.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    results: BTreeMap<u8, Results>,
    #[serde(default, skip_serializing_if = "WrittenDecision::is_empty")]
    decision: WrittenDecision,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    job: Option<JobProfile>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    homework: SavedHomework,
}

/// Why a file cannot be imported.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidFile(String);

/// Loads the learner's answers, and the references to log events that prove progress on lesson tasks.
pub async fn lesson_progress(control: &Control, learner: &str) -> Result<LessonProgress, LabError> {
    let (answers, proofs) = (control.answers(learner).await?, control.proofs(learner).await?);
    let answer = |row: AnswerRow| (row.question, row.answer);
    let proof = |row: ProofRow| (row.mark, ProofEvent { run: row.run, event: row.event.unsigned_abs() });
    Ok(LessonProgress {
        answers: answers.into_iter().map(answer).collect(),
        proofs: proofs.into_iter().map(proof).collect(),
    })
}

impl ProgressFile {
    pub async fn of(control: &Control, learner: &str) -> Result<ProgressFile, LabError> {
        let (answers, proofs) = (control.answers(learner).await?, control.proofs(learner).await?);
        let mut results: BTreeMap<u8, Results> = BTreeMap::new();
        for step in STEPS {
            results.insert(step.number, control.lesson_value(learner, &results_key(step.number)).await?);
        }
        results.retain(|_, results| !results.is_empty());
        let decision = control.lesson_value(learner, DECISION_KEY).await?;
        let job = control.lesson_value(learner, JOB_KEY).await?;
        let homework = control.export_homework(learner).await?;
        Ok(ProgressFile { version: VERSION, answers, proofs, results, decision, job, homework })
    }

    /// Parses and validates a progress file. Rejects questions, tasks and runs that the lesson does not have.
    pub fn read(bytes: &[u8]) -> Result<ProgressFile, InvalidFile> {
        #[derive(Deserialize)]
        struct VersionHeader {
            version: u32,
        }
        // The version is checked first: another version may have other fields.
        let invalid =
            |why| InvalidFile(format!("This is not a progress file, because {why}. Export your progress again."));
        let VersionHeader { version } = engine::text::from_json(bytes).map_err(invalid)?;
        if version != VERSION {
            return Err(InvalidFile(format!(
                "This file has version {version}, and only version {VERSION} can be imported."
            )));
        }
        let file: ProgressFile = engine::text::from_json(bytes).map_err(invalid)?;
        file.check()?;
        Ok(file)
    }

    fn check(&self) -> Result<(), InvalidFile> {
        check_unique("answer to question", self.answers.iter().map(|row| &row.question))?;
        check_unique("proof of task", self.proofs.iter().map(|row| &row.mark))?;
        self.answers.iter().try_for_each(check_answer)?;
        self.results.iter().try_for_each(|(step, results)| check_results(*step, results))?;
        self.decision.check().map_err(|error| InvalidFile(error.to_string()))?;
        self.homework.iter().try_for_each(|(slug, saved)| check_homework(slug, saved))?;
        self.proofs.iter().try_for_each(check_proof)
    }

    /// Merges the file into the learner's progress atomically. Existing entries are never overwritten.
    pub async fn add(&self, control: &Control, learner: &str) -> Result<(), LabError> {
        let results = self.results.iter().map(|(step, results)| (results_key(*step), json!(results)));
        let job = self.job.as_ref().map(|job| (JOB_KEY.to_owned(), json!(job)));
        let values: Vec<_> = results.chain([(DECISION_KEY.to_owned(), json!(self.decision))]).chain(job).collect();
        control.import_progress(learner, &self.answers, &self.proofs, &values, &self.homework).await
    }
}

/// Each row costs a statement in the database. Without repeats, a file has no more rows than the lesson has ids.
fn check_unique<'a>(what: &str, mut ids: impl Iterator<Item = &'a String>) -> Result<(), InvalidFile> {
    let mut seen = BTreeSet::new();
    match ids.find(|id| !seen.insert(*id)) {
        Some(id) => Err(InvalidFile(format!("The file has more than one {what} {id:?}. Export the progress again."))),
        None => Ok(()),
    }
}

fn check_answer(row: &AnswerRow) -> Result<(), InvalidFile> {
    let AnswerRow { question, answer, said_at, .. } = row;
    let lesson_question = split_step(question).and_then(|(step, id)| {
        Lesson::step(step)?
            .questions()
            .find(|lesson_question| lesson_question.id == id || lesson_question.miss_id() == id)
    });
    let is_possible = match lesson_question {
        Some(lesson_question) => lesson_question.accepts(&answer.split(',').collect::<Vec<_>>()),
        None if legacy::is_retired_question(question) => is_short_text(answer),
        None => return Err(InvalidFile(format!("The lesson has no question {question:?}."))),
    };
    if !is_possible {
        return Err(InvalidFile(format!("{answer:?} is not a possible answer to question {question:?}.")));
    }
    match is_plausible_time(said_at) {
        true => Ok(()),
        false => Err(InvalidFile(format!("{question:?} cannot have been answered at {said_at}."))),
    }
}

pub(super) fn is_short_text(text: &str) -> bool {
    text.len() <= MAX_RESULT_BYTES && !text.contains('\0')
}

fn check_proof(row: &ProofRow) -> Result<(), InvalidFile> {
    let ProofRow { mark, run, event, proved_at } = row;
    let needs_run = needs_run_as_proof(mark)
        .ok_or_else(|| InvalidFile(format!("The lesson has no task goal with the id {mark:?}.")))?;
    let has_valid_run_id = run.is_empty() || is_run_id(run);
    if *event < 0 || !has_valid_run_id {
        return Err(InvalidFile(format!(
            "The proof of task {mark:?} has an invalid run id ({run:?}) or event number ({event})."
        )));
    }
    if needs_run && (run.is_empty() || *event == 0) {
        return Err(InvalidFile(format!(
            "Task {mark:?} needs a run as proof, but the run id or event number is missing from the file."
        )));
    }
    match is_plausible_time(proved_at) {
        true => Ok(()),
        false => Err(InvalidFile(format!("{mark:?} cannot have been proved at {proved_at}."))),
    }
}

fn check_results(step: u8, results: &Results) -> Result<(), InvalidFile> {
    for (script, StoredResult { run, result }) in results {
        if Lesson::step(step).and_then(|text| text.scene_of(script)).is_none() {
            return Err(InvalidFile(format!("Step {step} of the lesson has no scenario named {script:?}.")));
        }
        if !is_run_id(run) || !is_short_text(&result.words) || !is_short_text(&result.note) {
            return Err(InvalidFile(format!(
                "The result of scenario {script:?} is damaged. Export the progress again."
            )));
        }
    }
    Ok(())
}

fn check_homework(slug: &str, saved: &SavedExercise) -> Result<(), InvalidFile> {
    let exercise = course::homework::exercise(slug)
        .ok_or_else(|| InvalidFile(format!("The homework has no exercise {slug:?}.")))?;
    let is_valid_text = |text: &str| text.len() <= exercise.language.max_bytes() && !text.contains('\0');
    let are_submissions_valid = saved.submissions.iter().all(|submission| {
        // The number of passed test cases must fit in an `i32`, because the database reads it as one.
        let overflows =
            matches!(submission.graded, Graded::Passed { case_count, .. } if i32::try_from(case_count).is_err());
        is_valid_text(&submission.text) && is_plausible_time(&submission.submitted_at) && !overflows
    });
    if are_submissions_valid
        && saved.submissions.len() <= MAX_SUBMISSIONS
        && saved.draft.as_deref().is_none_or(is_valid_text)
    {
        return Ok(());
    }
    Err(InvalidFile(format!("The saved answers to exercise {slug:?} are invalid. Export the progress again.")))
}

fn is_run_id(text: &str) -> bool {
    text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Splits an id such as `1/p1` into the step number and the remainder.
fn split_step(name: &str) -> Option<(u8, &str)> {
    let (step, rest) = name.split_once('/')?;
    Some((number(step)?, rest))
}

/// Parses the number of an existing lesson step. Rejects non-canonical forms such as `01`.
pub fn number(text: &str) -> Option<u8> {
    STEPS.iter().map(|step| step.number).find(|number| number.to_string() == text)
}

fn is_plausible_time(at: &DateTime<Utc>) -> bool {
    (2000..=2200).contains(&at.year())
}

/// Returns whether only a run can prove the subgoal that `name` refers to, or `None` if the name is unknown. The name
/// has the form `<lesson step>/<task>/<subgoal>`.
fn needs_run_as_proof(name: &str) -> Option<bool> {
    if legacy::is_retired_mark(name) || finale::NIGHTS.into_iter().any(|night| finale::mark(night) == name) {
        return Some(true);
    }
    let (step, rest) = split_step(name)?;
    let (task, mark) = rest.split_once('/')?;
    let task = course::lesson::step(step)?.task(task)?;
    task.marks.contains(&mark).then_some(!matches!(task.check, Check::Matrix(_) | Check::OwnRuns(_) | Check::Quiz(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(question: &str, mark: &str) -> ProgressFile {
        let answer = AnswerRow { question: question.into(), answer: "two".into(), late: false, said_at: Utc::now() };
        let proof = ProofRow { mark: mark.into(), run: "0".repeat(32), event: 7, proved_at: Utc::now() };
        ProgressFile { version: VERSION, answers: vec![answer], proofs: vec![proof], ..ProgressFile::default() }
    }

    fn read(file: &ProgressFile) -> Result<ProgressFile, InvalidFile> {
        ProgressFile::read(&serde_json::to_vec(file).unwrap())
    }

    #[test]
    fn a_file_with_unknown_questions_or_marks_is_refused() {
        let good = file("1/p1", "1/a/done");
        assert_eq!(read(&good), Ok(good.clone()));
        for (question, mark, says) in [
            ("1/p9", "1/a/done", "no question \"1/p9\""),
            ("8/quiz-11", "1/a/done", "no question"),
            ("8/quiz-10", "fix/paid/lost-reply", "no task"),
            ("01/p1", "1/a/done", "no question"),
            ("2/p1", "1/a/done", "not a possible answer to question"),
            ("1/p1", "1/z/done", "no task goal with the id \"1/z/done\""),
            ("1/p1", "1/a/other", "no task"),
            ("1/p1", "+1/a/done", "no task"),
        ] {
            let error = read(&file(question, mark)).unwrap_err().to_string();
            assert!(error.contains(says), "{question}, {mark}: {error}");
        }
    }

    #[test]
    fn a_file_with_repeated_rows_is_refused() {
        let mut answers = file("1/p1", "1/a/done");
        let mut proofs = answers.clone();
        answers.answers.extend_from_within(..);
        proofs.proofs.extend_from_within(..);
        assert!(read(&answers).unwrap_err().0.contains("more than one answer to question \"1/p1\""));
        assert!(read(&proofs).unwrap_err().0.contains("more than one proof of task \"1/a/done\""));
    }

    #[test]
    fn an_invalid_file_is_refused_with_the_reason() {
        let other = ProgressFile { version: 2, ..file("1/p1", "1/a/done") };
        assert!(read(&other).unwrap_err().to_string().contains("version 2"));
        let error = |text: &str| ProgressFile::read(text.as_bytes()).unwrap_err().to_string();
        assert!(error(r#"{"version":1,"ans"#).contains("cut off"));
        assert!(error("a picture").contains("not a progress file"));
        assert!(error(r#"{"version":1,"answers":[]}"#).contains("proofs"));
        let mut nameless = file("1/p1", "1/a/done");
        nameless.proofs[0].run.clear();
        assert!(read(&nameless).unwrap_err().to_string().contains("needs a run as proof"));
    }
}
