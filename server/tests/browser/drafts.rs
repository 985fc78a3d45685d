//! Browser tests of what could overwrite a homework draft: a second window, or another answer in its place.

use course::homework::release;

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

    // Grading replaces the draft too, even one that only the browser has.
    open("?text=starter").await;
    one.script("localStorage.removeItem('draft/release/saved')").await;
    one.press_selector("#h-grade").await;
    one.wait_for("#h-result [aria-label=Result]").await;
    open("").await;
    assert_eq!(one.script("return document.getElementById('h-text').value").await, release::EXERCISE.starter);

    open("?attempt=1").await;
    assert_eq!(one.script(warns).await, true);
    one.write("#h-text", "return 2").await;
    one.wait_for_text("#h-kept", "Draft saved").await;
    assert_eq!(one.script(warns).await, false);
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_long_form_keeps_its_warning_in_view_and_back_mixes_in_no_old_setting() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 390, 844).await;
    let lease = "[name='settings.lease_ms']";
    let choose_lease = async |index: usize| {
        let choose = format!(
            "const select = document.querySelector(`{lease}`); select.selectedIndex = {index};
            select.dispatchEvent(new Event('change', {{ bubbles: true }}))"
        );
        one.script(&choose).await;
        one.wait_for_text("#h-kept", "Draft saved").await;
    };
    one.client.goto(&format!("{}/homework/your-lock", lab.url)).await.unwrap();
    one.wait_for(".editor.live").await;
    choose_lease(1).await;
    one.navigate_by("a[href='?text=starter']").await;
    one.wait_for(".editor.live").await;
    let warns = "document.getElementById('h-renew').scrollIntoView({ block: 'start', behavior: 'instant' });
        return document.elementFromPoint(195, 15).closest('#h-other') !== null";
    assert_eq!(one.script(warns).await, true);

    choose_lease(2).await;
    one.client.back().await.unwrap();
    let is_newest = format!(
        "return document.getElementById('h-other').hidden && document.querySelector('.editor.live') !== null
            && document.getElementById('h-kept').textContent !== '' && document.querySelector(`{lease}`).selectedIndex === 2"
    );
    one.until("the newest setting", &is_newest).await;
    one.close().await;
}

/// The page's scripts reach the second window as `other`.
async fn open_twice(one: &Learner, url: &str) {
    one.client.goto(url).await.unwrap();
    one.wait_for("[data-hydrated]").await;
    one.script("window.other = open(location.href)").await;
    one.until("the other window", "return !!other.document.querySelector('[data-hydrated]')").await;
}
