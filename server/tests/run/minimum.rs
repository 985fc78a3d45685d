//! Tests of `lock_at_least_ms` under a strategy that replaces the one in the file.

use engine::run::runner::{RunOutcome, run};
use scenario::Scenario;

use super::common;

#[tokio::test]
async fn a_strategy_that_cannot_keep_its_lock_does_not_ignore_the_minimum() {
    let mut scenario = Scenario::parse(include_str!("../../../scenarios/kept-lock.toml")).unwrap();
    scenario.setup.strategy = "pg-advisory".into();
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let outcome = run(&lab, &scenario, None).await.outcome;
    lab.close().await;
    let cause = "`lock_at_least_ms` does not work with `pg-advisory`";
    assert!(matches!(&outcome, RunOutcome::NotApplicable(why) if why.starts_with(cause)), "{outcome:?}");
}
