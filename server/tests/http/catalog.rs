//! Tests of `aegis serve --catalog`.

use serde_json::json;

use crate::common;
use crate::common::learner::Learner;
use crate::common::served::{Served, serve};

#[test]
fn lab_starts_with_the_catalog_and_keeps_its_changes_in_step_by_step_mode() {
    let data = common::data_dir();
    let file = data.path().join("jobs.toml");
    std::fs::write(&file, "[[schedule]]\nname = 'backup'\ncron = '@yearly'\n").unwrap();
    let lab = Served::spawn(serve(data.path(), 0).arg("--catalog").arg(file), data);
    let learner = Learner::new(&lab);
    let is_accepted = |action| learner.post(&format!("/api/runs/{}/actions", learner.live_run()), &action).status < 300;
    assert!(is_accepted(json!({ "schedule": { "add": "mail", "cron": "@yearly" } })));
    assert_eq!(learner.press("/lab", "gated=true").status, 303);
    let exists = ["backup", "mail", "settle-invoices"].map(|name| is_accepted(json!({ "fire": { "schedule": name } })));
    assert_eq!(exists, [true, true, false]);
}

#[test]
fn lab_warns_about_an_expression_that_another_dialect_reads_differently() {
    let data = common::data_dir();
    let file = data.path().join("jobs.toml");
    let errors = data.path().join("stderr");
    std::fs::write(&file, "[[schedule]]\nname = 'noon'\ncron = '0 0 12 ? * 7'\n").unwrap();
    let mut command = serve(data.path(), 0);
    command.arg("--catalog").arg(file).stderr(std::fs::File::create(&errors).unwrap());
    let _lab = Served::spawn(&mut command, data);
    let errors = std::fs::read_to_string(errors).unwrap();
    assert!(errors.contains("warning: schedule noon: Quartz reads this expression differently"), "{errors}");
}
