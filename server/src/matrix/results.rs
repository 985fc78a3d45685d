//! What one learner has in the matrix: guesses, results and unfinished runs. Runs of the lesson fill their cells.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use app::matrix::{CellResult, Guess, PendingRun, Score};
use course::lesson::scripts;
use domain::capability::MissingCapabilities;
use domain::event::RunKind;
use domain::judge;
use domain::matrix::Figures;
use engine::error::LabError;
use engine::lab::Lab;
use engine::own;
use engine::run::export::judged;

use super::outdated;
use super::queue::{MatrixQueue, parse_coverage};
use crate::control::Control;
use crate::control::archive::RunArchive;
use crate::control::matrix::{CellKey, LessonRun, MeasuredRow};

/// The cell of each lesson run that tells an incident, by the run's tag.
static LESSON_CELLS: LazyLock<BTreeMap<String, CellKey>> = LazyLock::new(|| {
    let cell = |scripts::IncidentRun { step, script, incident, strategy, guard, retry }| {
        let key = CellKey { script: incident.name().to_owned(), strategy: strategy.to_string(), guard, retry };
        (RunKind::Lesson.tag(format!("{step}/{script}")), key)
    };
    scripts::incidents().into_iter().map(cell).collect()
});

pub(super) struct LearnerResults {
    pub guesses: BTreeMap<CellKey, Guess>,
    pub measured: BTreeMap<CellKey, CellResult>,
    pub pending: BTreeMap<CellKey, PendingRun>,
    pub missing_capabilities: MissingCapabilities,
}

impl LearnerResults {
    pub async fn load(
        lab: &Lab,
        archive: &RunArchive,
        queue: &MatrixQueue,
        learner: &str,
    ) -> Result<LearnerResults, LabError> {
        let control = Control::of(lab).await?;
        // Read the jobs before the results: a job that ends in between is then shown as running, not as missing.
        let pending = queue.pending_runs(learner);
        let guesses = control.guesses(learner).await?.into_iter().collect();
        let mut measured = BTreeMap::new();
        for run in control.lesson_runs(learner).await? {
            measured.extend(lesson_result(archive, run).await);
        }
        for (key, row) in control.measured(learner).await? {
            let result = parse_result(lab, &key, row)?;
            measured.insert(key, result);
        }
        Ok(LearnerResults { guesses, measured, pending, missing_capabilities: lab.missing_capabilities() })
    }

    pub fn score(&self) -> Score {
        let correctness = self.guesses.iter().filter_map(|(key, guess)| guess.is_right(self.measured.get(key)?));
        Score { checked: correctness.clone().count(), right: correctness.filter(|is_right| *is_right).count() }
    }
}

async fn lesson_result(archive: &RunArchive, run: LessonRun) -> Option<(CellKey, CellResult)> {
    let key = LESSON_CELLS.get(&run.tag)?;
    let verdict = if run.judge < judge::VERSION {
        judged(&archive.log(&run.id).await.ok()?.after(0))
    } else {
        serde_json::from_value(run.verdict).ok()?
    };

    let figures = Figures::of(&verdict);
    let coverage = figures.coverage(key.guard.is_some());
    let result = CellResult { coverage, why: None, figures: Some(figures), run: Some(run.id), outdated: false };
    coverage.is_conclusive().then(|| (key.clone(), result))
}

fn parse_result(lab: &Lab, key: &CellKey, row: MeasuredRow) -> Result<CellResult, LabError> {
    let broken = |error: serde_json::Error| LabError::Lab(error.to_string());
    let figures = row.figures.map(serde_json::from_value).transpose().map_err(broken)?;
    let is_current = match own::find(lab, &key.strategy.as_str().into()) {
        Some(lock) => outdated::is_current_for_own_lock(key, lock, row.script_hash.as_deref()),
        None => outdated::is_current(key, row.script_hash.as_deref()),
    };
    Ok(CellResult {
        coverage: parse_coverage(&row.coverage)?,
        why: row.why,
        figures,
        run: row.run,
        outdated: !is_current,
    })
}
