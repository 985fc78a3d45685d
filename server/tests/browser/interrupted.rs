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
    one.to_scene("alone").await;
    one.submit("choice", "yes").await;
    one.step("AAAA").await;
    // The page saves the result automatically. Wait for that to finish.
    one.at_moment("keep").await;
    one.to_scene("both").await;
    one.press("Just run it").await;
    one.step("A").await;
    let has_looked = async || one.reads("[data-hydrated] .st-step[value=A]", "SET").await;
    has_looked().await;

    // The other learner has no answers and no results, and gets a run of their own.
    other.reload().await;
    other.sees("#scenes:not(:has(.scene-tab .ic use[href='#i-check'])) [name=predict]").await;
    other.press("Just run it").await;
    other.step("AA").await;

    // The page shows the same run after a reload, and after returning from another lesson step or another run.
    one.reload().await;
    has_looked().await;
    one.to_step(&lab, 4).await;
    one.client.back().await.unwrap();
    has_looked().await;
    one.to_scene("orders").await;
    one.at_moment("predict").await;
    one.press_by(".scene-tab[value=both]").await;
    has_looked().await;

    // Restart the server. The learner's progress must survive.
    lab.signal(nix::sys::signal::Signal::SIGTERM);
    lab.process.wait().unwrap();
    one.press_by(".scene-tab[value=both]").await;
    one.reads(".dock [role=alert]", "not answer").await;
    lab.start_again();
    one.reads(".dock:not(:has([role=alert]))", "closed early").await;
    one.reads(".scene-tab[value=alone]", "Solved").await;
    one.submit("open", "look-then-take").await;
    one.step("ABA").await;
    one.at_moment("stop").await;

    // While the server was down, the browser logged failed connections to the console. No other error is allowed.
    for chrome in [one, other] {
        let errors: Vec<String> = chrome.console().await.into_iter().filter(|line| line.contains("SEVERE")).collect();
        let is_expected = |line: &String| line.contains("ERR_CONNECTION") || line.contains("ERR_INCOMPLETE_CHUNKED");
        assert!(errors.iter().all(is_expected), "{}", errors.join("\n"));
        chrome.client.clone().close().await.unwrap();
    }
}
