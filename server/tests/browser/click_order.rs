//! Clicks keep their order on a slow link.

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;
use crate::slow_link::{Handling, SlowLink};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --full runs it"]
async fn by_mouse_and_keys_in_the_lab() {
    let lab = Served::start();
    let link = SlowLink::to(&lab).await;
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.client.goto(&format!("{}/lab", link.url)).await.unwrap();
    one.until_ready().await;
    one.make_moves("A", &["acquire"]).await;
    one.wait_for_text("[data-ready] [data-step=A]", "run").await;

    link.set("/actions", Handling::Hold);
    one.keys("2z").await;
    link.has_seen("/actions", 2).await;
    one.wait_for_text(".lab-queued", "Your click is queued").await;
    // Events arrive meanwhile.
    let run = one.script("return document.querySelector('.run-id').pathname").await;
    let cookie = one.client.get_named_cookie("aegis_learner").await.unwrap().stripped().to_string();
    let script = crate::common::learner::Learner { lab: &lab, cookie };
    script.post(
        &format!("/api{}/actions", run.as_str().unwrap()),
        &serde_json::json!({ "clock": { "replica": "A", "shift_ms": 1000 } }),
    );
    one.wait_for_text(".lab-said", "clock").await;
    assert_eq!(link.count("/back"), 0);
    link.set("/actions", Handling::Pass);
    one.wait_for_text("[data-ready] [data-step=B]", "acquire").await;
    one.wait_for_text("[data-step=A]", "run").await;
    one.until("no click waits", "return !document.querySelector('.lab-queued.on')").await;

    one.keys("112").await;
    one.wait_for_text("[data-ready] [data-step=B]", "retry").await;
    link.set("/back", Handling::Hold);
    one.keys("zzzzzzz").await;
    one.wait_for_text("[data-step=A]", "acquire").await;
    link.set("/back", Handling::Pass);
    one.wait_for("[data-ready] .lab-undo[aria-disabled]").await;
    assert_eq!([link.count("/back"), link.count("/back?count=4")], [3, 1]);

    link.set("/actions", Handling::Hold);
    one.keys("12").await;
    one.press_selector("[value=redlock]").await;
    one.wait_for("[data-ready] .st-nodes").await;
    one.wait_for(".lab-undo[aria-disabled]").await;
    assert_eq!(link.count("/actions"), 6);

    // The lease's button is still disabled, and A is not yet paused, when they are used.
    one.keys("11p").await;
    one.press_selector(".lab-lease[aria-disabled]").await;
    one.keys("c2221").await;
    link.set("/actions", Handling::Pass);
    one.wait_for_text(".st-bank", "Paid twice").await;
    // The held move was meant for the previous run, which refuses it.
    assert!(one.console().await.iter().all(|line| !line.contains("SEVERE") || line.contains("404")));
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn undo_passes_over_a_waiting_click_that_is_no_move() {
    let lab = Served::start();
    let link = SlowLink::to(&lab).await;
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.client.goto(&format!("{}/lab", link.url)).await.unwrap();
    one.until_ready().await;
    // The second time, there is one Undo more than there are moves.
    for (round, undos) in [(1, "z"), (2, "zz")] {
        link.set("/actions", Handling::Hold);
        one.press_selector(".lab-crash").await;
        link.has_seen("/actions", round).await;
        one.keys(&format!("1{undos}")).await;
        link.set("/actions", Handling::Pass);
        link.has_seen("/back?count=1", round).await;
        one.wait_for("[data-ready] .lab-undo[aria-disabled]").await;
        one.wait_for_text("[data-ready] [data-step=A]", "acquire").await;
        one.wait_for(".notices:not(:has(.msg-b))").await;
    }
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_puzzle_keeps_the_order_and_joins_undos() {
    let lab = Served::start();
    let link = SlowLink::to(&lab).await;
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.client.goto(&format!("{}/lesson/5?scene=p", link.url)).await.unwrap();
    one.until_ready().await;
    for (keys, moves) in [("1112z", 3), ("2zzz", 1)] {
        link.set("/api/puzzles", Handling::Hold);
        one.keys(keys).await;
        link.set("/api/puzzles", Handling::Pass);
        one.until_ready().await;
        assert_eq!(one.script("return document.querySelectorAll('.tl-label.is-move').length").await, moves, "{keys}");
    }
    assert_eq!(link.count("count=3"), 1);
    one.wait_for_text("[data-step=A]", "run").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_puzzle_draws_its_idle_stage_while_it_starts() {
    /// Holds back the request that starts the session, until the test calls `pass`.
    const HOLD: &str = "{ const send = fetch, gate = new Promise(open => window.pass = open);
        window.fetch = async (request, ...more) => {
            if (await request.clone?.().text() === '\"open\"') await gate;
            return send(request, ...more) } }";
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    one.before_each_page(HOLD).await;
    one.client.goto(&format!("{}/lesson/6?scene=p", lab.url)).await.unwrap();
    one.wait_for_text(".pz:not([data-ready]) .st.of-code .st-nodes", "Node 5").await;
    one.script("window.pass()").await;
    one.wait_for_text("[data-ready] [data-step=B]", "acquire").await;
    one.close().await;
}
