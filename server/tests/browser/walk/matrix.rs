//! Drives the activities of lesson steps 6 and 8 on the failure matrix page: comparing strategies, predicting results,
//! and measuring results with a guard. A guard is a check by which the sink rejects bad writes.

use std::time::Duration;

use crate::learner::Learner;

/// The timeout for measuring a few matrix cells, or for comparing several strategies under one fault.
const MEASURE_LIMIT: Duration = Duration::from_secs(120);

const RACE_IS_SHOWN: &str = "return document.querySelector('#race').getBoundingClientRect().top < innerHeight - 100";

/// Runs a strategy comparison for each of three faults. Before each one, predicts the results of four strategies.
pub async fn races(one: &Learner) {
    for race in ["two-at-once", "crash-while-holding", "pause-past-lease"] {
        one.wait_for(".dock:not(:has([name=finish]))").await;
        one.in_new_tab(&format!(".lede a[href$='race={race}']"), async || {
            one.until("the race is on the screen", RACE_IS_SHOWN).await;
            for strategy in ["pg-lease", "pg-claim", "redis-set-nx", "redlock"] {
                predict(one, strategy, race).await;
            }
            one.until_within(MEASURE_LIMIT, "the guessed runs", "return document.querySelector('[name=race]')").await;
            one.press_selector("button[name=race]").await;
            let over = "return document.querySelector('[data-busy=false]:not(:has(.mx-guess))') !== null";
            one.until_within(MEASURE_LIMIT, &format!("the race {race}"), over).await;
        })
        .await;
    }
}

/// Checks the table of strategy costs. Call [`races`] first: the table needs its predictions and runs.
pub async fn costs(one: &Learner) {
    let bars = format!(
        "return document.querySelectorAll('#l-costs tbody tr').length === {}
            && document.querySelectorAll('#l-costs rect').length > 10",
        domain::strategy::ALL.len()
    );
    one.until("the costs as bars", &bars).await;
}

pub async fn lock_and_guard(one: &Learner) {
    one.in_new_tab(".lede a[href^='/matrix']", async || measure_with_guard(one).await).await;
}

async fn measure_with_guard(one: &Learner) {
    one.press_selector(".mx-check summary").await;
    one.press_selector("#main a[href*='guard=current-epoch']").await;
    one.wait_for("#main form[action*='guard=current-epoch']").await;
    let faults = ["crash-while-holding", "pause-past-lease", "work-longer-than-lease", "cut-off"];
    for fault in faults {
        predict(one, "pg-lease", fault).await;
    }
    let shown = faults.map(|fault| format!("#c-pg-lease-{fault} .oc")).join(",");
    let shown = format!("return document.querySelectorAll(\"{shown}\").length === 4");
    one.until_within(MEASURE_LIMIT, "four cells behind the guard", &shown).await;
}

/// Guesses that the tick is paid once, which also runs the cell.
async fn predict(one: &Learner, strategy: &str, fault: &str) {
    one.press_selector(&format!("button[name=predict][value='{strategy}/{fault}/once']")).await;
    let kept = format!("return document.querySelector('#c-{strategy}-{fault} .mx-said') !== null");
    one.until("the prediction is kept", &kept).await;
}
