//! Tests of the state machine diagram and the step-by-step mode.

use fantoccini::Locator;

use crate::chrome::Chrome;
use crate::common::served::Served;

/// Defines the JavaScript function `lit`, which returns the highlighted states of the visible diagram.
const LIT: &str = "const lit = () => [...document.querySelectorAll('.mach-svg .sm-s.lit > text')]
      .filter(text => text.getClientRects().length > 0).map(text => text.textContent);";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn machine_shows_the_state_at_an_event_and_can_be_stepped() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/lab?view=full", lab.url)).await.unwrap();
    chrome.until("the stage", "return hydrated()").await;
    chrome.choose("Strategy", "pg-lease").await;

    // Each logged command links to the state that sent it, and a click highlights that state in the diagram. Read and
    // click in one script, because new commands keep arriving.
    let click = "const state = document.querySelector('.wire [data-rep]');
        window.sent = state.textContent; state.click(); return true";
    chrome.until("a command of an attempt", click).await;
    chrome
        .until("the command's state is marked", &format!("{LIT} return lit().length === 1 && lit()[0] === window.sent"))
        .await;
    chrome.until("the path to this state", "return document.querySelectorAll('.mach-a .sm-e.took').length > 0").await;
    chrome.save_screenshot("machine").await;

    // Switching the strategy changes the diagram.
    chrome
        .client
        .wait()
        .for_element(Locator::XPath("//button[contains(., 'Live is')]"))
        .await
        .unwrap()
        .click()
        .await
        .unwrap();
    chrome.choose("Strategy", "pg-row-lock").await;
    chrome
        .until("the new state machine", "return document.querySelector('.mach-svg')?.ariaLabel.includes('pg-row-lock')")
        .await;
    for (name, width, height) in [("phone", 390, 844), ("desk", 1440, 900)] {
        chrome.resize(width, height).await;
        for scheme in ["light", "dark"] {
            chrome.script(&format!("document.documentElement.dataset.theme = '{scheme}'")).await;
            chrome.script("document.querySelector('.mach').scrollIntoView()").await;
            chrome.save_screenshot(&format!("machine-{name}-{scheme}")).await;
        }
    }

    // Step by step: replicas move only after a key press.
    chrome.press("Step by step").await;
    chrome.until("the lines", "return document.querySelectorAll('.step [data-step]').length === 3").await;
    chrome
        .until(
            "a fresh lab",
            "return hydrated() && document.querySelector('.steps').textContent.includes('Fire a slot')",
        )
        .await;
    chrome.keys("f").await;
    let at = |name: &str, gate: &str| {
        format!("return document.querySelector('[data-m=\"g:{name}\"]').textContent === 'at gate {gate}'")
    };
    chrome.until("A is about to ask", &at("A", "send:acquire")).await;
    chrome.until("B is about to ask", &at("B", "send:acquire")).await;
    let next = "return document.querySelector('[data-m=\"n:A\"]').textContent.includes('for update')";
    chrome.until("the next command as it will be sent", next).await;
    chrome.save_screenshot("steps").await;
    chrome.keys("1").await;
    chrome.until("A is about to enter", &at("A", "enter")).await;
    chrome.until("B has not moved", &at("B", "send:acquire")).await;
    chrome.keys("1").await;
    chrome.until("A is about to write", &at("A", "effect")).await;
    let next = "return document.querySelector('[data-m=\"n:A\"]').textContent.startsWith('POST /settlements')";
    chrome.until("the effect as it will be sent", next).await;
    chrome.resize(390, 844).await;
    chrome.save_screenshot("steps-phone").await;
    chrome.press("Step").await;
    chrome.until("A is about to leave", &at("A", "leave")).await;
    let is_focused = "return document.activeElement.closest('.steps') !== null";
    chrome.script("document.querySelector('[data-back]').focus()").await;

    // The `z` key and the undo button each undo one move.
    let status =
        |text: &str| format!("return document.querySelector('.steps [role=status]').textContent.includes('{text}')");
    chrome.until("the number of moves", &status("4 moves.")).await;
    chrome.keys("z").await;
    chrome.until("one move less", &status("Taken back: A. 3 moves.")).await;
    chrome.until("A is about to write again", &at("A", "effect")).await;
    assert_eq!(chrome.script(is_focused).await, true, "the panel keeps the focus while it changes");
    chrome.press("Step back").await;
    chrome.until("two moves less", &status("Taken back: A. 2 moves.")).await;
    chrome.until("A is about to enter again", &at("A", "enter")).await;
    chrome.close().await;
}
