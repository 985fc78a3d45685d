//! Browser tests of what could overwrite a homework draft: a second window, or another answer in its place.

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

const CHOOSE_REDLOCK: &str = "const select = other.document.querySelector(`[name='story6.strategy']`);
    select.value = [...select.options].find(option => option.text === 'Redlock').value;
    select.dispatchEvent(new other.Event('change', { bubbles: true }))";

/// A second window plays the old page of a reload, which can still save after the server has made the new one.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_draft_that_is_saved_while_the_page_loads_is_shown() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    let hold_hydration = "const gate = new Promise(open => { window.openGate = open });
        const instantiate = WebAssembly.instantiateStreaming;
        WebAssembly.instantiateStreaming = (...all) => gate.then(() => instantiate(...all))";
    one.before_each_page(hold_hydration).await;
    one.client.goto(&format!("{}/homework/choose", lab.url)).await.unwrap();
    assert_eq!(
        one.script("window.other = open(location.href); return !!document.querySelector('[data-hydrated]')").await,
        false
    );
    one.until("the old page", "return !!other.document.querySelector('[data-hydrated]')").await;
    one.script(CHOOSE_REDLOCK).await;
    one.until("the saved draft", "return other.document.body.textContent.includes('Draft saved')").await;
    one.script("other.close(); openGate()").await;
    one.wait_for_text("[name='story6.strategy'] :checked", "Redlock").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn an_edit_keeps_what_was_typed_in_another_window() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    open_twice(&one, &format!("{}/homework/release", lab.url)).await;
    let write = "const area = other.document.getElementById('h-text');
        area.value = '-- from the other window';
        area.dispatchEvent(new other.Event('input', { bubbles: true }))";
    one.script(write).await;
    one.wait_for_text("#h-kept", "Draft saved").await;
    let append = "const area = document.getElementById('h-text');
        area.value += ', and from this one';
        area.dispatchEvent(new Event('input', { bubbles: true }))";
    one.script(append).await;
    let has_both = "document.getElementById('h-text').value === '-- from the other window, and from this one'";
    one.until("both edits in the other window", &format!("return other.{has_both}")).await;
    one.wait_for_text("#h-kept", "Draft saved").await;
    one.script("other.close(); localStorage.clear()").await;
    one.reload().await;
    assert_eq!(one.script(&format!("return {has_both}")).await, true, "the server should have both edits");

    // A page gets no event for its own change of the storage, just as it gets none while it is in the history.
    one.script("localStorage['draft/release'] = '-- missed'; dispatchEvent(new Event('pageshow'))").await;
    one.until("the missed edit", "return document.getElementById('h-text').value === '-- missed'").await;

    open_twice(&one, &format!("{}/homework/choose", lab.url)).await;
    one.script(CHOOSE_REDLOCK).await;
    one.wait_for_text("[name='story6.strategy'] :checked", "Redlock").await;
    one.script("other.close()").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn another_answer_warns_until_it_has_replaced_the_draft() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    let open = async |query: &str| {
        one.client.goto(&format!("{}/homework/release{query}", lab.url)).await.unwrap();
        one.wait_for(".editor.live").await;
    };
    let warns = "return document.getElementById('h-other').checkVisibility()";
    open("").await;
    one.write("#h-text", "return 1").await;
    one.press_selector("#h-grade").await;
    one.wait_for("#h-result [aria-label=Result]").await;
    one.write("#h-text", "-- new work").await;
    one.wait_for_text("#h-kept", "Draft saved").await;
    assert_eq!(one.script(warns).await, false);

    open("?text=starter").await;
    assert_eq!(one.script(warns).await, true);
    one.navigate_by("#h-other a").await;
    assert_eq!(one.script("return document.getElementById('h-text').value").await, "-- new work");

    open("?attempt=1").await;
    assert_eq!(one.script(warns).await, true);
    one.write("#h-text", "return 2").await;
    one.wait_for_text("#h-kept", "Draft saved").await;
    assert_eq!(one.script(warns).await, false);
    one.close().await;
}

/// The page's scripts reach the second window as `other`.
async fn open_twice(one: &Learner, url: &str) {
    one.client.goto(url).await.unwrap();
    one.wait_for("[data-hydrated]").await;
    one.script("window.other = open(location.href)").await;
    one.until("the other window", "return !!other.document.querySelector('[data-hydrated]')").await;
}
