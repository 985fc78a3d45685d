//! Tests that change the catalog of schedules during a run.

use domain::event::Kind;
use engine::run::script;
use scenario::Scenario;

use super::{assert_held, run_text};

const START: &str = r#"
name = "catalog"
title = "Changes of the catalog"
setup = { strategy = "pg-lease", lease_ms = 60000, work_ms = 600000, start_time = "2027-01-01T00:30:00Z" }
schedule = [{ name = "settle-invoices", paused = true }, { name = "mail", cron = "@hourly", work_ms = 10, misfire = "skip" }]
"#;

#[tokio::test]
async fn running_attempt_finishes_and_removed_slots_are_not_missed() {
    let steps = r#"
    step = [
        { time = "2027-01-01T01:00:00Z" },
        { advance = { replica = "A", until = "enter" } },
        { advance = { replica = "B", until = "done" } },
        { schedule = { edit = "mail", work_ms = 600000 } },
        { schedule = { delete = "mail", to = "A" } },
        { advance = { replica = "A", until = "done" } },
        { time = "2027-01-01T03:30:00Z" },
    ]
    expect = { missed_slots = 0, outcomes = { A = ["executed"], B = ["skipped", "skipped", "skipped"] } }
    "#;
    let finished = run_text(&format!("{START}{steps}")).await;
    assert_held(&finished);
    let saved = Scenario::parse(&script::of_log(&finished.events).to_toml()).unwrap();
    assert_eq!(saved.setup.schedules, finished.scenario.setup.schedules);
}

#[tokio::test]
async fn paused_replica_misses_slots_and_every_s_changes_only_default_schedules() {
    let steps = r#"
    step = [
        { set = { every_s = 2 } },
        { pause = ["A", "B"] },
        { time = "2027-01-01T01:00:00Z" },
        { time = "2027-01-01T02:30:00Z" },
        { resume = "A" },
    ]
    expect = { missed_slots = 2, outcomes = { A = ["skipped", "skipped"] } }
    "#;
    let finished = run_text(&format!("{START}{steps}")).await;
    assert_held(&finished);
    let crons = finished.events.iter().rev().find_map(|event| match &event.kind {
        Kind::CatalogBound { catalog } => Some([catalog[0].cron.as_str(), catalog[1].cron.as_str()]),
        _ => None,
    });
    assert_eq!(crons, Some(["*/2 * * * * *", "@hourly"]));
}
