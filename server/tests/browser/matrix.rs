//! Browser tests of the failure matrix page: predicting a result, measuring it, opening a matrix cell, and comparing
//! strategies.

use std::time::{Duration, Instant};

use fantoccini::Locator;
use fantoccini::key::Key;

use crate::chrome::Chrome;
use crate::common::served::Served;
use crate::test_pages::measure;

/// The timeout for measuring a matrix cell or running a strategy comparison.
const RUN_LIMIT: Duration = Duration::from_secs(90);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn guess_race_and_watch() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "").await;
    chrome.script("window.same = true").await;
    chrome.button("predict", "none/wake-together/once").await;
    for text in ["Paid twice", "both ran", "You said “once”"] {
        chrome.until_within(RUN_LIMIT, text, &shows("none", "wake-together", text)).await;
    }
    let watch = "document.querySelector('#cell .btn-main')?.href";
    let run = chrome.script(&format!("return {watch}")).await;
    chrome.client.find(Locator::Css("#cell [name=run]")).await.unwrap().click().await.unwrap();
    chrome.until_within(RUN_LIMIT, "another run", &format!("return {watch} && {watch} !== {run}")).await;

    chrome.client.find(Locator::Id("retry")).await.unwrap().click().await.unwrap();
    chrome.until("no result without Retry", "return !document.querySelector('.og .oc')").await;
    chrome.client.back().await.unwrap();
    chrome.until("the result with Retry", &shows("none", "wake-together", "Paid twice")).await;

    chrome.client.find(Locator::Css("#cell [name=race]")).await.unwrap().click().await.unwrap();
    let paid = "return [...document.querySelectorAll('.tl-lanes')]
        .map(run => run.querySelectorAll('.tl-label:is(.is-paid, .is-paid-again)').length).join() === '2,1,1,1,1,1'";
    chrome.until_within(RUN_LIMIT, "the race has played up to its payments", paid).await;
    chrome.until("its address, without a reload", "return window.same && location.search.includes('race=')").await;
    for width in [390, 768, 1024, 1440] {
        chrome.resize(width, 844).await;
        assert_eq!(chrome.overflow(width).await, 0, "at {width} the page is wider than the screen");
    }
    chrome.press("Watch alone").await;
    chrome.until("the run", "return location.pathname.startsWith('/runs/')").await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn phone_shows_one_fault_and_explains_a_result_in_its_cell() {
    let lab = Served::start();
    let chrome = Chrome::open(390, 844).await;
    chrome.resize(390, 844).await;
    open(&chrome, &lab, "").await;
    chrome.client.find(Locator::Css("[aria-label='Next fault']")).await.unwrap().click().await.unwrap();
    let shown = "const cells = [...document.querySelectorAll('.og td')].filter(cell => cell.offsetParent);
        return cells.length === 6 && cells[0].querySelector('#c-none-late-timer')";
    chrome.until("the second fault", shown).await;
    chrome.button("predict", "none/late-timer/twice").await;
    chrome.until_within(RUN_LIMIT, "the way to the run", &shows("none", "late-timer", "Watch the run")).await;
    assert_eq!(chrome.overflow(390).await, 0);
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn keyboard_focus_survives_every_update() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "").await;
    chrome.script("document.getElementById('c-pg-lease-wake-together').focus()").await;
    // The second Left key press is at the table's edge, and must not move the focus.
    chrome.keys(&format!("{}{}{}{}3", Key::Down, Key::Up, Key::Left, Key::Left)).await;
    until_focused(&chrome, ".selected a#c-none-wake-together:has(.oc-twice)").await;
    chrome.until("the third outcome was guessed", &shows("none", "wake-together", "You were right")).await;

    chrome.button("run-all", "all").await;
    until_focused(&chrome, "[name=cancel]").await;
    chrome.keys(&Key::Enter).await;
    until_focused(&chrome, "[name=run-all]").await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn menu_closes_on_escape_on_a_choice_and_on_a_click_outside() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "").await;
    chrome.script("document.querySelector('.mx-check summary').focus()").await;
    for key in [Key::Escape, Key::Enter] {
        chrome.keys(&format!("{}{}{}", Key::Enter, Key::Tab, Key::Tab)).await;
        until_focused(&chrome, ".mx-check .mx-menu[open] a").await;
        chrome.keys(&key).await;
        until_focused(&chrome, ".mx-check .mx-menu:not([open]) summary").await;
    }
    chrome.until("the chosen check", "return document.querySelector('#main form').action.endsWith('max-seen')").await;
    chrome.keys(&Key::Enter).await;
    until_focused(&chrome, ".mx-check .mx-menu[open] summary").await;
    chrome.client.find(Locator::Css("h1")).await.unwrap().click().await.unwrap();
    chrome.until("the menu is closed", "return !document.querySelector('.mx-menu[open]')").await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn refusal_is_shown_until_the_next_action() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "").await;
    // Run the matrix cell through the API, as another tab would, so that this page becomes stale.
    measure(&chrome, "none/wake-together").await;
    chrome.button("predict", "none/wake-together/twice").await;
    chrome.until("the page has caught up", &shows("none", "wake-together", "Paid twice")).await;
    let notice = "return document.querySelector('.mx-notice')";
    chrome.until("the reason", &format!("{notice}.textContent.includes('already seen the result')")).await;
    let console = chrome.console().await;
    assert!(console.iter().all(|line| line.contains("status of 409")), "{console:?}");
    chrome.button("predict", "pg-lease/wake-together/once").await;
    chrome.until("the notice is gone", &format!("{notice}.offsetParent === null")).await;
    chrome.close().await;
}

/// Without scripts, each button submits the page's form, and the server returns the whole page.
#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn matrix_works_without_scripts() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.forbid_scripts().await;
    chrome.client.goto(&format!("{}/matrix", lab.url)).await.unwrap();
    // Mark the old page, so that the test can wait until the form's response has replaced it. Reloading before then
    // would cancel the submission.
    chrome.script("document.body.id = 'old'").await;
    chrome.button("predict", "none/wake-together/once").await;
    chrome.client.wait().for_element(Locator::Css("body:not(#old) #main")).await.unwrap();
    let end = Instant::now() + RUN_LIMIT;
    let cell = Locator::Css("#c-none-wake-together .oc");
    while chrome.client.find(cell).await.is_err() {
        assert!(Instant::now() < end, "the cell is not measured");
        chrome.client.refresh().await.unwrap();
    }
    let opened = chrome.client.wait().for_element(Locator::Id("cell")).await.unwrap().text().await.unwrap();
    assert!(opened.contains("Watch the run") && opened.contains("Paid twice"), "{opened}");
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn table_scrolls_to_the_column_of_a_linked_cell() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "?cell=zookeeper/pause-past-lease").await;
    let is_visible = "const right = (of) => document.querySelector(of).getBoundingClientRect().right;
        return right('.og thead th:last-child') <= right('.og-box') + 1";
    chrome.until("the last column is visible", is_visible).await;

    // On a low window, the grid also scrolls down to the cell. The other columns are one click away.
    chrome.resize(1440, 500).await;
    open(&chrome, &lab, "?cell=redlock/clock-jump").await;
    let is_marked = "const cell = document.querySelector('td.selected:has(#c-redlock-clock-jump)');
        return cell.getBoundingClientRect().bottom < innerHeight";
    chrome.until("the cell is marked and visible", is_marked).await;
    let columns = "return document.querySelectorAll('.og thead th + th').length";
    assert_eq!(chrome.script(columns).await, 6);
    chrome.press("More locks").await;
    chrome.until("all strategies", &format!("{columns} === {}", domain::strategy::ALL.len())).await;
    chrome.close().await;
}

async fn open(chrome: &Chrome, lab: &Served, query: &str) {
    chrome.client.goto(&format!("{}/matrix{query}", lab.url)).await.unwrap();
    chrome.until("the matrix is hydrated", "return document.querySelector('#matrix-page[data-hydrated]')").await;
}

async fn until_focused(chrome: &Chrome, selector: &str) {
    let condition = format!("return document.activeElement.matches({selector:?})");
    chrome.until_within(RUN_LIMIT, &format!("the focus on {selector}"), &condition).await;
}

fn shows(strategy: &str, fault: &str, text: &str) -> String {
    format!("return document.getElementById('c-{strategy}-{fault}').closest('td').innerText.includes('{text}')")
}

impl Chrome {
    /// Press a button of the page's form. `name` and `value` are what it submits.
    async fn button(&self, name: &str, value: &str) {
        let selector = format!("button[name='{name}'][value='{value}']");
        self.client.wait().for_element(Locator::Css(&selector)).await.expect(&selector).click().await.unwrap();
    }
}
