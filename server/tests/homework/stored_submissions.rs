//! Tests that homework submissions and grades are stored, and that a failed submission is saved as a run.

use app::run::state::RunProjection;
use common::{data_dir, grade, lab};
use course::homework::{Failure, Graded, exercise};
use domain::grading::Night;
use server::control::Control;
use server::control::archive::RunArchive;
use server::control::submission::store_submission;

use crate::common;

#[tokio::test(flavor = "multi_thread")]
async fn a_failure_is_stored_as_a_run() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let (archive, exercise) = (RunArchive::new(lab.clone()), exercise("release").unwrap());
    let graded = grade(&lab, exercise, exercise.starter.as_bytes()).await;
    let (id, stored_result) =
        store_submission(&lab, &archive, "ann", exercise, exercise.starter, graded).await.unwrap();
    let Graded::Failed(failure) = &stored_result else { panic!("{stored_result:?}") };
    let run = failure.run.clone().unwrap();
    assert!(failure.evidence.is_empty());
    let log = archive.log(&run).await.unwrap();
    assert!(log.is_ended() && failure.at < log.newest());
    // The run of a failed submission can be displayed like any other run.
    let state = RunProjection::of(log.after(0).iter().map(|event| &**event));
    assert_eq!((state.trouble.map(|(seq, _)| seq), state.replicas.len()), (Some(failure.at), 3));
    assert_eq!(state.command_log.rows.len(), 1, "the command that A sent");
    let tag = format!("homework/release/{}", failure.test_case);
    let stored = Control::of(&lab).await.unwrap().load_run(&run).await.unwrap().unwrap();
    assert_eq!((stored.tag, stored.owner), (Some(tag), Some("ann".to_owned())));
    assert_eq!(
        archive.list("ann").await.unwrap()[0].counted,
        None,
        "no replica entered, so zero overlaps mean nothing"
    );

    let control = Control::of(&lab).await.unwrap();
    assert_eq!(control.submission("ann", id).await.unwrap().unwrap().graded, stored_result);
    let night =
        serde_json::json!({ "night": Night::BusyLock, "is_passed": true, "finding": "", "payments": 1, "run": run });
    let nights = vec![serde_json::from_value(night).unwrap()];
    let with_more_runs = Failure { later: Some(vec![(**failure).clone()]), nights, ..Failure::default() };
    let other_id =
        control.save_submission("ann", "choose", "", Graded::Failed(Box::new(with_more_runs)), None).await.unwrap();
    let other_runs = async || {
        let Graded::Failed(failure) = control.submission("ann", other_id).await.unwrap().unwrap().graded else {
            panic!()
        };
        [failure.nights[0].run.clone(), failure.later.unwrap()[0].run.clone()]
    };
    assert_eq!(other_runs().await, [Some(run.clone()), Some(run.clone())]);
    assert!(control.submission("bob", id).await.unwrap().is_none(), "the submission belongs to another learner");
    // Deleting the run keeps the submission's grade.
    archive.delete("ann", &run).await.unwrap();
    let Graded::Failed(failure) = control.submission("ann", id).await.unwrap().unwrap().graded else { panic!() };
    assert_eq!((failure.run, failure.test_case.as_str()), (None, "3"));
    assert_eq!(other_runs().await, [None, None], "no button leads to the deleted run");
    lab.close().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_best_answer_is_the_first_with_the_lowest_score() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let control = Control::of(&lab).await.unwrap();
    let passed = |score| Graded::Passed { case_count: 3, score: Some(score), details: None, nights: Vec::new() };
    for (text, graded) in [
        ("a", Graded::mistake("of a byte \0")),
        ("b", passed(6)),
        ("c", passed(4)),
        ("d", passed(4)),
        ("e", Graded::LabFailed { why: "no Redis".to_owned() }),
    ] {
        control.save_submission("ann", "break", text, graded, None).await.unwrap();
    }
    let progress = control.homework("ann").await.unwrap();
    assert_eq!(progress.len(), 1);
    assert_eq!((progress[0].submissions, progress[0].best, progress[0].score), (5, Some(3), Some(4)));
    assert_eq!(progress[0].schedules, Some(3));
    assert_eq!(progress[0].attempts, 4, "failures of the lab do not count");
    assert!(progress[0].passed_at.is_some());
    let latest = control.submissions("ann", "break", 2).await.unwrap();
    assert_eq!(latest.iter().map(|one| one.text.as_str()).collect::<Vec<_>>(), ["e", "d"]);
    assert_eq!(control.homework("bob").await.unwrap(), []);
    lab.close().await;
}
