//! A user tries their own lock times: types, slides, makes a mistake, and asks for a suggestion.

use serde_json::json;

use crate::common::LIMIT;
use crate::common::served::Served;
use crate::device::{InputDevice, by};
use crate::learner::Learner;

/// Waits until the run has this result. Inconclusive runs are repeated.
async fn shows(learner: &Learner, run: &str, result: &str) {
    let script = format!(
        "document.querySelector('[aria-busy=false] .times-run:has(.oc-unsure) button')?.click();
         return {}?.textContent.includes({result:?})",
        by(&format!("[aria-busy=false]:not(:has(.oc-unsure)) [data-run={run}]:has(.tl-label) header"))
    );
    learner.until_within(LIMIT, result, &script).await;
}

async fn try_times(device: InputDevice) {
    let lab = Served::start();
    let learner = Learner::open(device, 1366, 657).await;
    learner.client.goto(&lab.url).await.unwrap();
    learner.follow("[href='/lesson/times']").await;
    shows(&learner, "slowest", "Two runs overlap").await;

    learner.write("[name=at_least]", "1h\n").await;
    learner.wait_for_text("#times-at_least-note", "ShedLock throws").await;
    learner.wait_for("[name=at_least][aria-invalid=true]:focus").await;
    learner.write("[name=at_least]", "PT10S\n").await;
    shows(&learner, "late-timer", "Paid twice").await;
    learner.wait_for_text(".times-code pre", "lockAtLeastFor = \"10s\"").await;

    let slide = "const requests = () => performance.getEntriesByType('resource').length, before = requests();
        const slider = document.querySelector('[name=at_most] + [type=range]');
        const move = (by, event) => { slider.value = +slider.value + by; slider.dispatchEvent(new Event(event, { bubbles: true })); };
        move(1, 'input');
        await Promise.resolve();
        const dragged = [document.querySelector('[name=at_most]').value, document.querySelector('.times-answer').ariaBusy, requests() - before];
        move(0, 'change'); move(3, 'input'); move(0, 'change');
        return dragged";
    assert_eq!(learner.script(slide).await, json!(["15 min", "false", 0]), "only a released slider starts runs");
    shows(&learner, "crash", "3 later ticks skipped").await;

    learner.press("Suggest times").await;
    shows(&learner, "slowest", "1 later tick skipped").await;
    learner.wait_for_text(".times-said", "is 6 min, and is renewed").await;
    let values = "return [...new FormData(document.querySelector('#times-form')).values()].slice(-3)";
    assert_eq!(learner.script(values).await, json!(["3 min", "6 min", "on"]));
    assert_eq!(learner.accessibility_problems(None).await, Vec::<String>::new());
    learner.reload().await;
    assert_eq!(learner.script(values).await, json!(["3 min", "6 min", "on"]), "the address holds the values");

    learner.press("Use 13 min").await;
    shows(&learner, "late-timer", "13 min late").await;
    shows(&learner, "late-timer", "Paid twice").await;
    learner.client.back().await.unwrap();
    shows(&learner, "late-timer", "30 s late").await;
    learner.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn by_mouse() {
    try_times(InputDevice::Mouse).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn by_keyboard() {
    try_times(InputDevice::Keyboard).await;
}

/// `scripts/shots --readme` names the file for the picture (`AEGIS_PICTURE`). Without it, this test does nothing.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/shots runs it"]
async fn picture_for_the_readme() {
    let Some(file) = std::env::var_os("AEGIS_PICTURE") else { return };
    let lab = Served::start();
    let learner = Learner::open(InputDevice::Mouse, 1440, 900).await;
    learner.client.goto(&format!("{}/lesson/times?at_least=10s", lab.url)).await.unwrap();
    shows(&learner, "late-timer", "Paid twice").await;
    shows(&learner, "slowest", "Two runs overlap").await;
    learner.redrawn().await;
    std::fs::write(file, learner.client.screenshot().await.unwrap()).unwrap();
}
