//! Tests that lesson, lab and matrix give the same outcome for each lock, check, retry setting and fault that they share.

use course::lesson::scripts;
use domain::guard::Guard;
use domain::incident::Incident;
use domain::outcome::Summary;
use domain::setup::Setup;
use engine::lab::Lab;
use engine::run::runner::{RunOutcome, run};
use scenario::Scenario;
use serde_json::json;
use testers::matrix::cell::Cell;
use testers::matrix::faults;

use super::by_hand::Run;
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::{self, Part, TRIES};

const SAMPLE: usize = 3;

async fn played(lab: &Lab, scenario: &Scenario) -> Summary {
    for _ in 0..TRIES {
        let finished = run(lab, scenario, None).await;
        if finished.outcome == RunOutcome::Held {
            return finished.verdict.summary().unwrap();
        }
        assert!(matches!(finished.outcome, RunOutcome::Inconclusive(_)), "{}: {:?}", scenario.name, finished.outcome);
    }
    panic!("{} stays inconclusive", scenario.name)
}

/// Plays the incident in the matrix and in the lab, and returns the result on which they agree.
async fn shared(lab: &Lab, learner: &Learner<'_>, incident: Incident, setup: &Setup) -> Summary {
    let fault = faults::find(incident.name()).unwrap();
    let cell = Cell::new(fault, setup.strategy.clone(), setup.guard.first().copied()).with_retry(setup.retry);
    let in_matrix = played(lab, &cell.trial().unwrap().unwrap().scenario).await;
    let set = json!({ "strategy": setup.strategy, "guard": setup.guard, "retry": setup.retry });
    let in_lab = Run::start(learner, json!({ "set": set, "incident": incident })).summary();
    assert_eq!(in_lab, in_matrix, "lab and matrix: {incident:?} {set}");
    in_matrix
}

async fn compare_with_the_lesson(part: Part) {
    let served = Served::start();
    let learner = Learner::new(&served);
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let mut differences = Vec::new();
    for told in part.of(SAMPLE, scripts::incidents()) {
        let guard = told.guard.into_iter().collect();
        let setup = Setup { strategy: told.strategy.clone(), guard, retry: told.retry, ..Setup::by_hand() };
        let elsewhere = shared(&lab, &learner, told.incident, &setup).await;
        let in_lesson = played(&lab, &scripts::find(told.script).unwrap()).await;
        if in_lesson.outcome != elsewhere.outcome {
            differences.push(format!("{}: {in_lesson} in the lesson, but {elsewhere} elsewhere", told.script));
        }
    }
    lab.close().await;
    assert!(differences.is_empty(), "{differences:#?}");
}

#[tokio::test]
async fn a_sample_of_the_lesson_ends_as_in_lab_and_matrix() {
    compare_with_the_lesson(Part::Sample).await;
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn the_rest_of_the_lesson_ends_as_in_lab_and_matrix() {
    compare_with_the_lesson(Part::Rest).await;
}

/// The lab plays the matrix's scripts move by move. Each lock meets each incident, and the checks and Retry take turns.
#[tokio::test]
#[ignore = "scripts/test --all"]
async fn lab_and_matrix_agree_beyond_the_lesson() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let mut guards = [vec![], vec![Guard::UniqueSlot], vec![Guard::MaxSeen]].into_iter().cycle();
    for (row, incident) in Incident::ALL.into_iter().enumerate() {
        for (column, info) in domain::strategy::ALL.iter().enumerate() {
            let retry = (row + column).is_multiple_of(2);
            let setup = Setup { strategy: info.name.into(), guard: guards.next().unwrap(), retry, ..Setup::by_hand() };
            if setup.allows(incident) {
                shared(&lab, &learner, incident, &setup).await;
            }
        }
        guards.next();
    }
    lab.close().await;
}
