//! Tests that lesson progress survives a reload, navigation and a server restart. Also checks that two learners on one
//! server are isolated.

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn learner_continues_after_interruptions_and_is_isolated() {
    let mut lab = Served::start();
    let (one, other) =
        tokio::join!(Learner::open(InputDevice::Mouse, 1440, 900), Learner::open(InputDevice::Mouse, 390, 844));
    for chrome in [&one, &other] {
        chrome.to_step(&lab, 3).await;
    }
    one.to_scene("atomic").await;
    crate::walk::puzzles::play(&one, "one-command").await;
    one.to_scene("both").await;
    one.make_moves("A", &["look"]).await;
    let has_looked = async || one.wait_for_text("[data-ready] [data-step=A]", "acquire").await;
    has_looked().await;

    // The other learner has no results, and gets a run of their own.
    other.reload().await;
    other.wait_for("#scenes:not(:has(.scene-tab .ic use[href='#i-check']))").await;
    other.make_moves("A", &["look", "acquire"]).await;

    // The page shows the same run after a reload, and after returning from another lesson step or another run.
    one.reload().await;
    has_looked().await;
    one.to_step(&lab, 4).await;
    one.client.back().await.unwrap();
    has_looked().await;
    one.to_scene("orders").await;
    one.wait_for_phase("predict").await;
    one.press_selector(".scene-tab[value=both]").await;
    has_looked().await;

    // Restart the server. The learner's progress must survive.
    lab.signal(nix::sys::signal::Signal::SIGTERM);
    lab.process.wait().unwrap();
    one.press_selector(".scene-tab[value=both]").await;
    one.wait_for_text(".puzzle [role=alert]", "not responding").await;
    lab.start_again();
    one.wait_for(".puzzle:not(:has([role=alert]))").await;
    one.wait_for_text(".scene-tab[value=atomic]", "Solved").await;
    one.make_moves("B", &["look", "acquire"]).await;
    one.make_moves("A", &["acquire"]).await;
    one.wait_for(".pz-goal.won").await;

    // While the server was down, the browser logged failed connections to the console. No other error is allowed.
    for chrome in [one, other] {
        let errors: Vec<String> = chrome.console().await.into_iter().filter(|line| line.contains("SEVERE")).collect();
        let is_expected = |line: &String| line.contains("ERR_CONNECTION") || line.contains("ERR_INCOMPLETE_CHUNKED");
        assert!(errors.iter().all(is_expected), "{}", errors.join("\n"));
        chrome.client.clone().close().await.unwrap();
    }
}
