//! The stage's view "State machine", with a fleet.

use fantoccini::key::Key;

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

async fn counts(one: &Learner, css: &str, count: usize) {
    one.until(css, &format!("return document.querySelectorAll({css:?}).length === {count}")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --full runs it"]
async fn by_mouse_three_clicks_pay_twelve_times_and_two_more_once() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    one.to_lab(&lab).await;
    for button in ["12", "No lock", "All wake together"] {
        one.press(button).await;
    }
    one.wait_for_text(".lab-said", "Paid 12 times").await;
    counts(&one, ".st-payment", 12).await;
    counts(&one, "[data-state=Executed]", 12).await;
    one.inspect("fleet-none", true).await;

    one.press("Database lease").await;
    one.press("All wake together").await;
    one.wait_for_text(".lab-said", "Paid once").await;
    one.wait_for_text("[aria-label=States]", "Skipped: B, C, D, E, F, G, H, I, J, K, L").await;
    one.wait_for_text(".fleet-title", "1 job run").await;

    one.press_selector(".fleet-marker[data-replica=K]").await;
    one.press("Its code").await;
    one.wait_for(".st-replica[data-replica=K] :focus").await;
    one.press("This run").await;
    one.press("Share").await;
    counts(&one, ".share-link input[value$='view=code']", 3).await;
    let link = one.script("return [...document.querySelectorAll('.share-link input')].pop().value").await;
    one.client.goto(link.as_str().unwrap()).await.unwrap();
    one.navigate_by(".moves .btn-main").await;
    one.wait_for("[data-ready] .st.crowded").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn keys_reach_a_replica_within_a_count_on_a_phone() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Keyboard, 390, 844).await;
    one.to_lab(&lab).await;
    one.choose_in("Sizes", &["12 replicas"]).await;
    one.wait_for("[data-ready] .counted[data-replica=L]").await;
    one.press_selector(".fleet-marker[data-replica=A]").await;
    one.key(Key::Left.into()).await;
    one.wait_for(".fleet-marker[data-replica=L][aria-pressed=true]:focus:not(.counted)").await;
    one.make_moves("L", &["acquire", "run"]).await;
    one.press_selector(".lab-pause").await;
    one.wait_for(".paused[aria-label='L (paused): Running']").await;
    one.press("Let the lease run out").await;
    one.press("Step all").await;
    counts(&one, "[data-state='Skipped']", 10).await;
    one.press("Step all").await;
    one.wait_for_text(".fleet-title", "2 in the job at once").await;
    counts(&one, ".fleet-marker.wrong", 2).await;
    one.inspect("fleet-phone", true).await;
    one.press("Undo").await;
    counts(&one, ".fleet-marker.wrong", 0).await;
    one.close().await;
}
