//! Jobs that pay several items at each tick. The designs are functions of `designs.sh`.

use serde_json::Value;

use super::strikes::{REDIS, application};
use super::{TestFolder, assert_says, result_of};

fn promising(design: &str, variables: &str) -> TestFolder {
    let folder = application(&format!("{REDIS}\npromise = 'exactly-once'"), design);
    folder.edit("aegis.toml", "bash designs.sh", &format!("env {variables} bash designs.sh"));
    folder
}

/// Where each strike of a fault hit, with its outcome.
fn strikes(report: &Value, fault: &str) -> Vec<String> {
    let strikes = result_of(report, fault)["strikes"].as_array().unwrap().iter();
    let at_items = strikes.filter(|strike| strike["strike"] != "late_retry");
    at_items.map(|strike| format!("{} {}", strike["strike"], strike["outcome"]).replace('"', "")).collect()
}

#[test]
fn items_that_a_crash_loses_are_missed_without_a_list() {
    let folder = application(REDIS, "claimed_batch");
    let report = folder.test(0, "--faults kill-after-effect --record runs");
    assert_eq!(strikes(&report, "kill-after-effect"), ["in_job never", "at_middle_item never", "at_last_item once"]);

    // The log alone gives the same verdict.
    let file = folder.read(result_of(&report, "kill-after-effect")["run"].as_str().unwrap());
    let events = engine::run::export::Export::read(file.as_bytes()).unwrap().events;
    let history = scheduler_rules::history::History::of(events.iter().map(|event| &**event)).unwrap();
    assert_eq!(scheduler_rules::verdict::AppVerdict::of(&history).summary(), "skipped");
}

#[test]
#[ignore = "scripts/test --all"]
fn only_a_strike_at_a_later_item_finds_a_retry_that_abandons_its_tick() {
    // One job fails before it has named an item, so its retry is the first try of each, and comes within the period.
    for (variables, first) in [("STYLE=", "in_job late"), ("STYLE=one-job", "in_job once")] {
        let report = promising("abandoned_batch", variables).test(1, "--faults bank-error");
        let expected = [first, "at_middle_item never", "at_last_item never"];
        assert_eq!(strikes(&report, "bank-error"), expected, "{report:#}");
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn a_retry_that_pays_the_rest_keeps_its_promise() {
    for variables in ["STYLE=", "STYLE=one-job"] {
        let text = promising("leased_batch", variables).run(0, "app test --faults kill-in-job,kill-after-effect,pause");
        assert!(text.starts_with("PASSED: The promise exactly-once held in all 3 runs."), "{text}");
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn items_that_vary_prove_no_promise_that_forbids_a_miss() {
    let text = promising("varying_batch", "").run(3, "app test --faults healthy");
    assert_says(&text, &["does not show that it holds", "could not judge whether a tick was complete"]);
    assert!(!text.contains("was paid once"), "{text}");
}

/// One `curl` sends all items, so that the time is the bank's.
#[test]
#[ignore = "scripts/test --all"]
fn a_tick_may_have_a_thousand_items_and_no_more() {
    let folder = TestFolder::example();
    folder.edit("app.sh", "PERIOD=4", "PERIOD=10").edit("aegis.toml", "period_s = 4", "period_s = 10");
    folder.edit("app.sh", "run?slot=$1", "run?slot=$1&item=invoice-[1-1000]").edit(
        "app.sh",
        "-fsSL",
        "-fsSL --fail-early",
    );

    let report = folder.test(0, "--faults healthy,kill-after-effect --record runs");
    assert_says(&result_of(&report, "healthy")["sentences"].to_string(), &["Each item of"]);
    assert_says(&result_of(&report, "kill-after-effect")["sentences"].to_string(), &["1498 items were skipped"]);
    let file = folder.read(result_of(&report, "kill-after-effect")["run"].as_str().unwrap());
    engine::run::export::Export::read(file.as_bytes()).unwrap();

    folder.edit("app.sh", "1-1000", "1-1001");
    assert_says(&folder.run(1, "app check"), &["at most 1000 items"]);
}
