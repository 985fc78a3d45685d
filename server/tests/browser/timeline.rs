//! A timeline grows with its film, and moves it by mouse and by keyboard.

use fantoccini::key::Key;
use serde_json::json;

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

/// Clicks a label as a pointer does, whatever lies on top of it.
async fn click_label(learner: &Learner, within: &str, sign: &str) {
    point_at_label(learner, within, sign, "click").await;
}

/// Sends a mouse event to a label, with the main button held down.
async fn point_at_label(learner: &Learner, within: &str, sign: &str, event: &str) {
    let click = format!(
        "const label = document.querySelector('{within} .tl-label.is-{sign} text');
        label.scrollIntoView({{ block: 'center' }});
        const {{ x, y, width, height }} = label.getBoundingClientRect();
        return document.elementFromPoint(x + width / 2, y + height / 2).dispatchEvent(new MouseEvent('{event}', {{ bubbles: true, buttons: 1 }}))"
    );
    learner.until(sign, &click).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page, a browser and axe-core: scripts/test --full runs it"]
async fn by_mouse_and_keys_through_the_race() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    one.to_step(&lab, 6).await;
    one.to_scene("race").await;
    one.wait_for(".tl:not(:has(.tl-label))").await;
    one.script("document.querySelector('.dock .opt').click()").await;
    one.wait_for("[data-moment]:not([data-moment=predict])").await;
    one.skip_to("keep").await;
    let places = "return [...new Set([...document.querySelectorAll('.tl-label.is-crash')].map(label => label.getAttribute('x')))].length";
    assert_eq!(one.script(places).await, 1, "the four crashes stand above each other");

    click_label(&one, ".stage", "crash").await;
    one.wait_for_text(".st-caption", "A crashes before the done mark and the release.").await;
    one.wait_for(".tl:has(.tl-ahead):not(:has(.is-expiry, .is-paid-again))").await;
    one.key(Key::Right.into()).await;
    one.wait_for(".tl:has(.is-expiry) [role=slider][aria-valuetext='Its ten minutes run out.']:focus").await;
    one.wait_for_text(".tl-list", "Postgres: expires.").await;

    one.press("Redis SET NX").await;
    one.wait_for_text(".st-store", "expired").await;
    one.wait_for_text(".st-caption", "Its ten minutes run out.").await;
    one.inspect("race-stage", true).await;
    one.press("All runs").await;
    one.wait_for_text(".tl-head button:focus", "Redis SET NX").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_timeline_does_not_hide_its_cell() {
    const IN_SIGHT: &str = "const cell = document.querySelector('.og .selected');
        const { left, bottom } = cell.getBoundingClientRect();
        return document.querySelector('.og-detail .tl-label') && cell.contains(document.elementFromPoint(left + 9, bottom - 3))";
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    one.client.goto(&format!("{}/matrix", lab.url)).await.unwrap();
    one.wait_for("[data-hydrated]").await;
    one.script("document.querySelector('[value=\"pg-lease/crash-after-paying/once\"]').click()").await;
    one.until("the guessed cell", IN_SIGHT).await;
    for (width, height) in [(1366, 657), (1440, 900)] {
        one.resize(width, height).await;
        one.client.goto(&format!("{}/systems?cell=quartz/failover", lab.url)).await.unwrap();
        one.until("the cell of the address", IN_SIGHT).await;
    }
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page, a browser and axe-core: scripts/test --full runs it"]
async fn by_mouse_through_the_tab() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&lab).await;
    one.fetched("/api/lab/start", "POST", &json!({ "incident": "long-pause" }).to_string()).await;
    one.client.goto(&format!("{}/lab?tab=timeline", lab.url)).await.unwrap();
    for within in [".stage", "#tab-panel"] {
        one.wait_for_text(&format!("{within} .tl-lanes"), "pays again").await;
        one.wait_for_text(&format!("{within} .tl-label.is-pause"), "paused for 10 min").await;
    }
    for (within, sign, caption) in [(".stage", "paid-again", "A’s payment"), ("#tab-panel", "paid", "B’s payment")]
    {
        click_label(&one, within, sign).await;
        one.wait_for_text(".lab-said", caption).await;
        one.wait_for(&format!("{within} .tl:has(.tl-now):has(.is-paid-again):has([role=slider]:focus)")).await;
    }
    point_at_label(&one, ".stage", "paid-again", "mousemove").await;
    one.wait_for_text(".lab-said", "A’s payment").await;
    one.inspect("lab-timeline", true).await;

    one.press_selector(".lab-undo:not([aria-disabled])").await;
    one.until_ready().await;
    for (event, notice) in [(20, "older than the run’s last Undo"), (99_999, "no such event")] {
        one.client.goto(&format!("{}/lab?at={event}", lab.url)).await.unwrap();
        one.wait_for_text(".notices", notice).await;
    }

    let timers = json!({ "ticks": "on_timers", "set": { "every_s": 1 } });
    one.fetched("/api/lab/start", "POST", &timers.to_string()).await;
    one.client.goto(&format!("{}/lab?tab=timeline", lab.url)).await.unwrap();
    one.press_selector(".tl-pages button:first-child:not([aria-disabled])").await;
    one.wait_for(".tl-pages button:last-child:not([aria-disabled])").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_notice_of_a_late_repeat_names_its_job_and_leaves_the_timeline_free() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    one.to_lab(&lab).await;
    let timers = json!({ "ticks": "on_timers", "set": { "strategy": "none", "every_s": 2 } });
    one.fetched("/api/lab/start", "POST", &timers.to_string()).await;
    one.to_lab(&lab).await;

    one.press("Pause the next holder").await;
    one.wait_for_text(".stage", "Resume").await;
    let latest_tick = "return document.querySelector('.lab-tick:last-of-type span')?.textContent";
    let paused_in = one.value("the latest tick", latest_tick).await;
    one.until("a later tick", &format!("{latest_tick} > {paused_in}")).await;
    one.press("Resume").await;
    one.wait_for_text(".notices", "of settle-invoices was paid twice").await;

    let is_free = "scrollTo(0, 0); const box = it => document.querySelector(it).getBoundingClientRect();
        return box('.notices').top >= box('.tl-below').bottom";
    one.until("the notice is below the timeline", is_free).await;
    one.close().await;
}
