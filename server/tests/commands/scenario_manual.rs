//! Tests that the example in `docs/reference/scenarios.md` behaves as that document describes.

use domain::guard::Guard;
use engine::run::runner::{RunOutcome, run};
use scenario::{FORMAT, Scenario};

use crate::common;

fn example() -> Scenario {
    let (_, from_example) = FORMAT.split_once("## Example").unwrap();
    let (_, from_file) = from_example.split_once("```toml\n").unwrap();
    let (file, _) = from_file.split_once("```").unwrap();
    Scenario::parse(file).unwrap_or_else(|problems| panic!("{problems:#?}"))
}

#[tokio::test]
async fn example_holds_with_the_guard_and_fails_without() {
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let guarded = example();
    assert_eq!(guarded.setup.guard, [Guard::CurrentEpoch]);
    let finished = run(&lab, &guarded, None).await;
    assert_eq!(finished.outcome, RunOutcome::Held, "{:#?}", finished.checks);
    let mut open = guarded.clone();
    open.setup.guard.clear();
    assert_eq!(run(&lab, &open, None).await.outcome, RunOutcome::Failed);
    lab.close().await;
}
