//! Loads the learner's progress. Progress can be exported and imported as a file, to move it to another browser.

use std::collections::{BTreeMap, BTreeSet};

use app::homework::data::MAX_DRAFT_BYTES;
use app::lesson::pages::decision::WrittenDecision;
use app::lesson::pages::{Lesson, LessonProgress, ProofEvent};
use app::lesson::scenes::data::{MISS_SUFFIX, StoredResult};
use app::ui::import::Imported;
use chrono::{DateTime, Datelike, Utc};
use course::homework::Graded;
use course::lesson::advice::JobProfile;
use course::lesson::{Check, STEPS, finale};
use domain::format;
use engine::error::LabError;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::stored_values;
use crate::control::Control;
use crate::control::drafts::MAX_REPLACED;
use crate::control::homework_file::{MAX_SUBMISSIONS, SavedExercise, SavedHomework};
use crate::control::lesson::{AnswerRow, ProofRow};
use crate::control::progress_file::{ImportedRows, SavedMatrix};

/// The storage key of the learner's answers about their own job, on the lesson's last page.
pub(super) const JOB_KEY: &str = "lesson/job";
/// The storage key of the decision in free text that this page shows.
pub(super) const DECISION_KEY: &str = "lesson/decision";
/// The maximum length of each text field in an imported result, in bytes.
const MAX_RESULT_BYTES: usize = 100;
/// The maximum length of each field of an imported decision, in bytes.
const MAX_DECISION_BYTES: usize = 1000;
/// The maximum number of entries in each list of a file. Each costs a statement in the database.
const MAX_ENTRIES: usize = 500;
/// The maximum number of guesses, and of results, in a file's matrix.
const MAX_CELLS: usize = 10_000;
/// The maximum size of one stored value or one cell as JSON, in bytes. The largest real value is a scenario.
const MAX_VALUE_BYTES: usize = 256 * 1024;
const MAX_CELL_BYTES: usize = 16 * 1024;

/// The learner's results in one lesson step, keyed by scenario name.
pub(crate) type Results = BTreeMap<String, StoredResult>;

/// The storage key of the learner's run results in one lesson step.
pub(crate) fn results_key(step: u8) -> String {
    format!("lesson/{step}/results")
}

/// The contents of an exported progress file.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProgressFile {
    version: u32,
    answers: Vec<AnswerRow>,
    pub(crate) proofs: Vec<ProofRow>,
    /// The learner's run results, keyed by lesson step number.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) results: BTreeMap<u8, Results>,
    #[serde(default, skip_serializing_if = "WrittenDecision::is_empty")]
    decision: WrittenDecision,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    job: Option<JobProfile>,
    /// Whatever else the pages have stored, by its key.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) values: BTreeMap<String, Value>,
    #[serde(default)]
    matrix: SavedMatrix,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) homework: SavedHomework,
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
        let lesson = ProgressFile::of_lesson(control, learner).await?;

        let own_fields = lesson.values_of_own_fields();
        let mut values = control.progress(learner).await?;
        values.retain(|(key, value)| !own_fields.contains_key(key) && !value.is_null());
        let values = values.into_iter().map(portable).collect();

        let (matrix, homework) = (control.export_matrix(learner).await?, control.export_homework(learner).await?);
        Ok(ProgressFile { values, matrix, homework, ..lesson })
    }

    /// Only the answers, the proofs, and the stored values that have a field of their own.
    pub(crate) async fn of_lesson(control: &Control, learner: &str) -> Result<ProgressFile, LabError> {
        let (answers, proofs) = (control.answers(learner).await?, control.proofs(learner).await?);
        let mut results: BTreeMap<u8, Results> = BTreeMap::new();
        for step in STEPS {
            results.insert(step.number, control.lesson_value(learner, &results_key(step.number)).await?);
        }
        results.retain(|_, results| !results.is_empty());
        let decision = control.lesson_value(learner, DECISION_KEY).await?;
        let job = control.lesson_value(learner, JOB_KEY).await?;
        Ok(ProgressFile {
            version: format::VERSION,
            answers,
            proofs,
            results,
            decision,
            job,
            ..ProgressFile::default()
        })
    }

    /// Parses and validates a progress file. It may have answers, proofs and results that no page asks for.
    pub fn read(bytes: &[u8]) -> Result<ProgressFile, InvalidFile> {
        #[derive(Deserialize)]
        struct VersionHeader {
            version: u32,
        }
        // The version is checked first: another version may have other fields.
        let invalid =
            |why| InvalidFile(format!("This is not a progress file, because {why}. Export your progress again."));
        let VersionHeader { version } = engine::text::from_json(bytes).map_err(invalid)?;
        format::check(version).map_err(|newer| InvalidFile(format!("Nothing was imported, because {newer}.")))?;

        let mut file: ProgressFile = engine::text::from_json(bytes).map_err(invalid)?;
        file.check()?;

        if version < format::VERSION {
            crate::upgrade::progress(&mut file);
        }
        Ok(ProgressFile { version: format::VERSION, ..file })
    }

    fn check(&self) -> Result<(), InvalidFile> {
        check_ids("answer to question", self.answers.iter().map(|row| &row.question))?;
        check_ids("proof of task", self.proofs.iter().map(|row| &row.mark))?;
        check_ids("field of the decision", self.decision.0.keys())?;
        check_ids("stored value", self.values.keys())?;
        self.values.iter().try_for_each(|(key, value)| check_value(key, value))?;
        check_matrix(&self.matrix)?;
        self.answers.iter().try_for_each(check_answer)?;
        self.results.iter().try_for_each(|(step, results)| check_results(*step, results))?;
        if self.decision.0.values().any(|text| text.len() > MAX_DECISION_BYTES || text.contains('\0')) {
            return Err(InvalidFile("The decision is damaged. Export the progress again.".to_owned()));
        }
        self.homework.iter().try_for_each(|(slug, saved)| check_homework(slug, saved))?;
        self.proofs.iter().try_for_each(check_proof)
    }

    /// Merges the file into the learner's progress atomically. Existing entries are never overwritten.
    pub async fn add(&self, control: &Control, learner: &str) -> Result<Imported, LabError> {
        // A wrong first try belongs to its answer. It must not spoil an answer that the learner has given here.
        let answers = self.answers.iter().map(|row| (row, row.question.trim_end_matches(MISS_SUFFIX)));
        let values = self.values.clone().into_iter().map(portable).chain(self.values_of_own_fields());
        let rows = ImportedRows {
            answers: answers.collect(),
            proofs: &self.proofs,
            values: values.collect(),
            merge: stored_values::merge,
            matrix: &self.matrix,
            homework: &self.homework,
        };
        Box::pin(control.import_progress(learner, rows)).await
    }

    /// The stored values that the file has fields for, by their keys.
    fn values_of_own_fields(&self) -> BTreeMap<String, Value> {
        let results = self.results.iter().map(|(step, results)| (results_key(*step), json!(results)));
        let decision = (!self.decision.is_empty()).then(|| (DECISION_KEY.to_owned(), json!(self.decision)));
        let job = self.job.as_ref().map(|job| (JOB_KEY.to_owned(), json!(job)));
        results.chain(decision).chain(job).collect()
    }
}

fn portable((key, value): (String, Value)) -> (String, Value) {
    let value = stored_values::portable(&key, value);
    (key, value)
}

/// Whether Postgres can store the value as JSON of at most this size.
fn is_storable(value: &impl Serialize, max_bytes: usize) -> bool {
    // The first replacement keeps an escaped backslash from being read as the start of an escape.
    serde_json::to_string(value)
        .is_ok_and(|json| json.len() <= max_bytes && !json.replace("\\\\", "").contains("\\u0000"))
}

fn check_value(key: &str, value: &Value) -> Result<(), InvalidFile> {
    if is_storable(value, MAX_VALUE_BYTES) {
        return Ok(());
    }
    Err(InvalidFile(format!("The stored value {key:?} is damaged. Export the progress again.")))
}

fn check_matrix(SavedMatrix { guesses, results }: &SavedMatrix) -> Result<(), InvalidFile> {
    let is_valid = guesses.len().max(results.len()) <= MAX_CELLS
        && guesses.iter().all(|guess| is_storable(guess, MAX_CELL_BYTES) && is_plausible_time(&guess.said_at))
        && results.iter().all(|result| is_storable(result, MAX_CELL_BYTES) && is_plausible_time(&result.measured_at));
    if is_valid {
        return Ok(());
    }
    Err(InvalidFile("The matrix is damaged. Export the progress again.".to_owned()))
}

fn check_ids<'a>(what: &str, ids: impl Iterator<Item = &'a String>) -> Result<(), InvalidFile> {
    let mut seen = BTreeSet::new();
    for id in ids {
        let problem = if !is_short_text(id) {
            format!("a damaged {what}")
        } else if seen.len() == MAX_ENTRIES {
            format!("more than {MAX_ENTRIES} entries in one list")
        } else if !seen.insert(id) {
            format!("more than one {what} {id:?}")
        } else {
            continue;
        };
        return Err(InvalidFile(format!("The file has {problem}. Export the progress again.")));
    }
    Ok(())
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
        None => is_short_text(answer),
    };
    if !is_possible {
        return Err(InvalidFile(format!("{answer:?} is not a possible answer to question {question:?}.")));
    }
    match is_plausible_time(said_at) {
        true => Ok(()),
        false => Err(InvalidFile(format!("{question:?} cannot have been answered at {said_at}."))),
    }
}

fn is_short_text(text: &str) -> bool {
    text.len() <= MAX_RESULT_BYTES && !text.contains('\0')
}

fn check_proof(row: &ProofRow) -> Result<(), InvalidFile> {
    let ProofRow { mark, run, event, proved_at } = row;
    let has_valid_run_id = run.is_empty() || is_run_id(run);
    if *event < 0 || !has_valid_run_id {
        return Err(InvalidFile(format!(
            "The proof of task {mark:?} has an invalid run id ({run:?}) or event number ({event})."
        )));
    }
    if needs_run_as_proof(mark) && (run.is_empty() || *event == 0) {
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
    if course::lesson::step(step).is_none() {
        return Err(InvalidFile(format!("The lesson has no step {step}.")));
    }
    check_ids("result of scenario", results.keys())?;

    for (script, StoredResult { run, result }) in results {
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
    let is_valid_draft = |text: &str| text.len() <= MAX_DRAFT_BYTES && !text.contains('\0');
    if are_submissions_valid
        && saved.replaced.len() <= MAX_REPLACED
        && saved.replaced.iter().all(|old| is_valid_draft(&old.text) && is_plausible_time(&old.kept_at))
        && is_storable(&saved.scripts_edited_at, MAX_CELL_BYTES)
        && saved.submissions.len() <= MAX_SUBMISSIONS
        && saved.draft.as_deref().is_none_or(is_valid_draft)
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

/// Whether only a run can prove the subgoal `name`, which has the form `<lesson step>/<task>/<subgoal>`.
fn needs_run_as_proof(name: &str) -> bool {
    if finale::NIGHTS.into_iter().any(|night| finale::mark(night) == name) {
        return true;
    }

    let task = split_step(name).and_then(|(step, rest)| course::lesson::step(step)?.task(rest.split_once('/')?.0));
    task.is_some_and(|task| matches!(task.check, Check::Scenes | Check::LearnerTest(_) | Check::Puzzle(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(question: &str, mark: &str) -> ProgressFile {
        let answer = AnswerRow { question: question.into(), answer: "two".into(), late: false, said_at: Utc::now() };
        let proof = ProofRow { mark: mark.into(), run: "0".repeat(32), event: 7, proved_at: Utc::now() };
        ProgressFile { version: format::VERSION, answers: vec![answer], proofs: vec![proof], ..ProgressFile::default() }
    }

    fn read(file: &ProgressFile) -> Result<ProgressFile, InvalidFile> {
        ProgressFile::read(&serde_json::to_vec(file).unwrap())
    }

    #[test]
    fn entries_that_no_page_asks_for_are_kept_within_limits() {
        let unknown = file("1/p9", "1/z/done");
        assert_eq!(read(&unknown), Ok(unknown.clone()));

        let mut long = unknown.clone();
        long.proofs.extend((0..MAX_ENTRIES).map(|n| ProofRow { mark: n.to_string(), ..unknown.proofs[0].clone() }));
        for (file, says) in [
            (long, "more than 500 entries"),
            (file("1/\0", "1/b/done"), "a damaged answer"),
            (file("1/p1", &"x".repeat(101)), "a damaged proof"),
            (file("2/p3", "1/b/done"), "not a possible answer to question"),
        ] {
            let error = read(&file).unwrap_err().to_string();
            assert!(error.contains(says), "{says}: {error}");
        }
    }

    #[test]
    fn a_file_with_repeated_rows_is_refused() {
        let mut answers = file("1/p1", "1/b/done");
        let mut proofs = answers.clone();
        answers.answers.extend_from_within(..);
        proofs.proofs.extend_from_within(..);
        assert!(read(&answers).unwrap_err().0.contains("more than one answer to question \"1/p1\""));
        assert!(read(&proofs).unwrap_err().0.contains("more than one proof of task \"1/b/done\""));
    }

    #[test]
    fn an_invalid_file_is_refused_with_the_reason() {
        let error = |text: &str| ProgressFile::read(text.as_bytes()).unwrap_err().to_string();
        assert!(error(r#"{"version":1,"ans"#).contains("cut off"));
        assert!(error(r#"{"version":99,"chapters":[]}"#).contains("format version 99"));
        assert!(error("a picture").contains("not a progress file"));
        assert!(error(r#"{"version":1,"answers":[]}"#).contains("proofs"));
        let mut nameless = file("1/p1", "1/b/done");
        nameless.proofs[0].run.clear();
        assert!(read(&nameless).unwrap_err().to_string().contains("needs a run as proof"));
    }
}
