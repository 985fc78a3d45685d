//! On the guide and the page of lock times, the form, the code and the address never disagree.

use nix::sys::signal::Signal;
use serde_json::json;

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

async fn open(lab: &Served, path: &str) -> Learner {
    let learner = Learner::open(InputDevice::Mouse, 1366, 657).await;
    learner.client.goto(&format!("{}{path}", lab.url)).await.unwrap();
    learner.wait_for("[data-hydrated]").await;
    learner
}

/// Types into a field, and returns whether the code can be reached before any answer can have come.
async fn can_copy_after_typing(learner: &Learner, name: &str, text: &str, code: &str) -> bool {
    let script = format!(
        "const input = document.querySelector('[name={name}]');
        input.value = {text:?};
        input.dispatchEvent(new Event('input', {{ bubbles: true }}));
        await new Promise(requestAnimationFrame);
        return [...document.querySelectorAll({code:?})].map(element => !element.closest('[inert]')).includes(true)"
    );
    learner.script(&script).await == json!(true)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_previous_times_cannot_be_copied() {
    let lab = Served::start();
    let learner = open(&lab, "/lesson/times").await;

    assert!(!can_copy_after_typing(&learner, "at_most", "45 min", ".times-code button").await);
    learner.wait_for_text(".times-code:not([inert]) pre", "lockAtMostFor = \"45m\"").await;
    learner.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_guide_follows_its_address_after_back_and_beside_another_tab() {
    let lab = Served::start();
    let learner = open(&lab, "/lesson/guide").await;
    let is_above_the_fold =
        "return document.querySelector('#own-ticks p').getBoundingClientRect().bottom < innerHeight";
    assert_eq!(learner.script(is_above_the_fold).await, json!(true));

    learner.press_selector("label:has([name=language][value=go])").await;
    assert!(!can_copy_after_typing(&learner, "cron", "30 6 * * *", ".recipe-step button, [download]").await);
    learner.wait_for_text(".recipe ol:not([inert])", "\"0 30 6 * * *\"").await;

    // Another tab gives other answers, which become the starting values.
    let other_tab = "await fetch('/lesson/guide', { method: 'POST', body: new URLSearchParams('work=outbox') })";
    learner.script(other_tab).await;
    learner.client.goto(&format!("{}/lesson/guide", lab.url)).await.unwrap();
    learner.wait_for("[name=work][value=outbox]:checked").await;
    assert_eq!(learner.script("return document.querySelector('[name=cron]').checkVisibility()").await, json!(false));

    learner.client.back().await.unwrap();
    for _ in ["after Back", "after a reload"] {
        learner.wait_for("[name=language][value=go]:checked").await;
        learner.wait_for_text(".recipe ol:not([inert])", "\"0 30 6 * * *\"").await;
        learner.wait_for("[download][href*='cron=30+6'][href*='language=go']").await;
        assert_eq!(learner.script("return document.querySelector('[name=cron]').value").await, json!("30 6 * * *"));
        learner.reload().await;
    }
    learner.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn what_is_typed_during_an_outage_reaches_the_code() {
    for (path, name, text, code) in
        [("/lesson/guide", "cron", "15 4 * * *", "0 15 4 * * *"), ("/lesson/times", "at_most", "45 min", "\"45m\"")]
    {
        let mut lab = Served::start();
        let learner = open(&lab, path).await;
        lab.signal(Signal::SIGTERM);
        lab.process.wait().unwrap();

        learner.write(&format!("[name={name}]"), text).await;
        learner.wait_for_text(".out-of-date [role=alert]", "out of date").await;
        learner.wait_for("[inert] pre").await;

        lab.start_again();
        learner.wait_for_text("main:not(:has([inert]))", code).await;
        // The console has the failed connections.
        learner.client.clone().close().await.unwrap();
    }
}
