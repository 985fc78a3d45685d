//! Browser tests of the failure matrix page: predicting a result, measuring it, opening a matrix cell, and comparing
//! strategies.

use std::time::{Duration, Instant};

use fantoccini::Locator;
use fantoccini::key::Key;

use crate::chrome::Chrome;
use crate::common::served::Served;
use crate::places::measure;

/// The timeout for measuring a matrix cell or running a strategy comparison.
const RUN_LIMIT: Duration = Duration::from_secs(90);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn predict_reveal_and_race() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "").await;
    chrome.until("the table", "return document.querySelectorAll('.mc.un .say').length > 50").await;
    chrome.script("window.same = true").await;

    // Predict one matrix cell by mouse and one by keyboard. Neither may reload the page.
    chrome.button("predict", "none/two-at-once/covered").await;
    chrome.until("the cell is predicted", &shows("none", "two-at-once", "run to reveal")).await;
    chrome.script("document.getElementById('c-none-two-at-once').focus()").await;
    chrome.keys("\u{e014}c").await;
    chrome.until("the next cell is predicted", &shows("pg-lease", "two-at-once", "run to reveal")).await;
    chrome.until("the key's cell has the focus", "return document.activeElement.id === 'c-pg-lease-two-at-once'").await;
    chrome.keys("\u{e007}").await;
    chrome.button("run", "none/two-at-once").await;
    chrome.until_within(RUN_LIMIT, "the result of the cell", &shows("none", "two-at-once", "not covered")).await;
    chrome.until_within(RUN_LIMIT, "the cell is measured", &shows("pg-lease", "two-at-once", "covered")).await;
    let signs = "const sign = id => document.querySelector(`#c-${id} .joint`).ariaLabel;
        return sign('none-two-at-once') === 'disagrees with' && sign('pg-lease-two-at-once') === 'agrees with'";
    chrome.until("the prediction is compared with the result", signs).await;
    chrome
        .until(
            "a wrong prediction is not shown as harm",
            "return document.querySelector('.matrix .joint.harm') === null",
        )
        .await;

    // The opened matrix cell shows its run's timeline, and the event that proves the result.
    chrome.client.wait().for_element(Locator::Id("c-none-two-at-once")).await.unwrap().click().await.unwrap();
    chrome.until("the cell's timeline", "return document.querySelector('#cell svg .viol-solid') !== null").await;
    let run = chrome.script("return document.querySelector('#cell footer a').getAttribute('href')").await;
    chrome.press("Run again").await;
    let another = format!(
        "const run = document.querySelector('#cell footer a')?.getAttribute('href');
         return run && run !== {run} && document.querySelector('#cell svg .viol-solid') !== null"
    );
    chrome.until_within(RUN_LIMIT, "the cell is measured again", &another).await;
    chrome.until("the cell's address", "return location.search.includes('cell=none/two-at-once')").await;
    chrome.until("the page was not loaded again", "return window.same === true").await;
    chrome.client.back().await.unwrap();
    chrome.until("the cell is closed", "return document.getElementById('cell') === null").await;

    // The matrix keeps separate results for each guard (a sink's check against bad writes), and exports them.
    chrome.press("Highest token").await;
    chrome.until("no result for this guard", &shows("none", "two-at-once", "Covered?")).await;
    chrome.press("No check").await;
    chrome.until("the result without a guard", &shows("none", "two-at-once", "not covered")).await;
    chrome
        .script("fetch('/api/matrix/export?form=markdown').then(a => a.text()).then(t => { window.table = t; })")
        .await;
    chrome.until("a table", "return window.table.includes('| Two replicas at once | not covered')").await;

    // A strategy comparison shows all strategies on one time axis, each with its verdict.
    open(&chrome, &lab, "?race=two-at-once&cell=none/two-at-once").await;
    let two = "return document.querySelectorAll('.race-v b').length === 2";
    chrome.until("the verdicts of the measured cells", two).await;
    chrome.button("race", "two-at-once").await;
    let all = "const verdicts = [...document.querySelectorAll('.race-v b')].map(b => b.textContent);
        return verdicts.length === 5 && ['Both ran', 'One at a time'].every(word => verdicts.some(text => text.includes(word)))";
    chrome.until_within(RUN_LIMIT, "all verdicts", all).await;
    let is_over = "return document.getElementById('main').dataset.busy === 'false'";
    chrome.until_within(RUN_LIMIT, "the race ends", is_over).await;
    until_focused(&chrome, "button[name=race]").await;
    for width in [390, 768, 1024, 1440] {
        chrome.resize(width, 844).await;
        assert_eq!(chrome.overflow(width).await, 0, "at {width} the page is wider than the screen");
        chrome.save_screenshot(&format!("matrix-{width}")).await;
    }
    chrome.press("Open run at #").await;
    chrome
        .until("the run, at that event", "return document.querySelector('.caption')?.textContent.includes('inside')")
        .await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn keyboard_focus_survives_every_update() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "").await;
    chrome.script("document.getElementById('c-pg-lease-two-at-once').focus()").await;
    // The second Left key press is at the table's edge, and must not move the focus.
    chrome.keys(&format!("{}{}{}{}n", Key::Down, Key::Up, Key::Left, Key::Left)).await;
    until_focused(&chrome, "[aria-label*='you predicted not covered'] + #c-none-two-at-once").await;
    chrome.keys("c").await;
    until_focused(&chrome, "[aria-label*='you predicted covered'] + #c-none-two-at-once").await;
    chrome.keys(&Key::Enter).await;
    until_focused(&chrome, "a#c-none-two-at-once").await;
    chrome.keys(&Key::Enter).await;
    until_focused(&chrome, "a#c-none-two-at-once.open").await;
    chrome.script("document.querySelector('#cell [aria-label=Close]').focus()").await;
    chrome.keys(&Key::Enter).await;
    until_focused(&chrome, "a#c-none-two-at-once:not(.open)").await;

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
    chrome.script("document.querySelector('#race summary').focus()").await;
    for key in [Key::Escape, Key::Enter] {
        chrome.keys(&format!("{}{}", Key::Enter, Key::Tab)).await;
        until_focused(&chrome, "#race .menu[open] a").await;
        chrome.keys(&key).await;
        until_focused(&chrome, "#race .menu:not([open]) summary").await;
    }
    chrome.until("the chosen race", "return document.querySelector('[name=race]').value === 'two-at-once'").await;
    chrome.keys(&Key::Enter).await;
    until_focused(&chrome, "#race .menu[open] summary").await;
    chrome.client.find(Locator::Css("#race h2")).await.unwrap().click().await.unwrap();
    chrome.until("the menu is closed", "return !document.querySelector('.menu[open]')").await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn refusal_is_shown_until_the_next_action() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "").await;
    // Run the matrix cell through the API, as another tab would, so that this page becomes stale.
    measure(&chrome, "none/two-at-once").await;
    chrome.button("predict", "none/two-at-once/not-covered").await;
    chrome.until("the page has caught up", &shows("none", "two-at-once", "not covered")).await;
    let notice = "return document.querySelector('.mx-notice')";
    chrome.until("the reason", &format!("{notice}.textContent.includes('already seen the result')")).await;
    let console = chrome.console().await;
    assert!(console.iter().all(|line| line.contains("status of 409")), "{console:?}");
    chrome.button("predict", "pg-lease/two-at-once/covered").await;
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
    chrome.button("predict", "none/two-at-once/covered").await;
    chrome.client.wait().for_element(Locator::Css("button[name=run][value='none/two-at-once']")).await.unwrap();
    // Mark the old page, so that the test can wait until the form's response has replaced it. Reloading before then
    // would cancel the submission.
    chrome.script("document.body.id = 'old'").await;
    chrome.button("run", "none/two-at-once").await;
    chrome.client.wait().for_element(Locator::Css("body:not(#old) #main")).await.unwrap();
    let end = Instant::now() + RUN_LIMIT;
    let cell = Locator::Css("#c-none-two-at-once[href]");
    while chrome.client.find(cell).await.is_err() {
        assert!(Instant::now() < end, "the cell is not measured");
        chrome.client.refresh().await.unwrap();
    }
    chrome.client.wait().for_element(cell).await.unwrap().click().await.unwrap();
    let opened = chrome.client.wait().for_element(Locator::Id("cell")).await.unwrap().text().await.unwrap();
    assert!(opened.contains("you said") && opened.contains("not covered"), "{opened}");
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn table_scrolls_to_the_column_of_a_linked_cell() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open(&chrome, &lab, "?cell=zookeeper/pause-past-lease").await;
    let is_visible = "const right = (of) => document.querySelector(of).getBoundingClientRect().right;
        return right('.matrix thead th:last-child') <= right('.mx-g .scroll-x') + 1";
    chrome.until("the last column is visible", is_visible).await;

    // On a low window, the page also scrolls down to the cell. The other columns are one click away.
    chrome.resize(1440, 500).await;
    open(&chrome, &lab, "?cell=redlock/clock-jump").await;
    let is_marked = "const cell = document.querySelector('td.marked:has(#c-redlock-clock-jump)');
        return scrollY > 0 && cell.getBoundingClientRect().bottom < innerHeight";
    chrome.until("the cell is marked and visible", is_marked).await;
    let columns = "return document.querySelectorAll('.matrix thead code').length";
    assert_eq!(chrome.script(columns).await, 5);
    chrome.press("Show all").await;
    chrome.until("all strategies", &format!("{columns} === {}", locks::strategy::ALL.len())).await;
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
    // Compare the whole word: "not covered" contains "covered".
    format!(
        "const cell = document.getElementById('c-{strategy}-{fault}').closest('td');
         return cell.querySelector('.w')?.textContent === '{text}'"
    )
}

impl Chrome {
    /// Press a button of the page's form. `name` and `value` are what it submits.
    async fn button(&self, name: &str, value: &str) {
        let selector = format!("button[name='{name}'][value='{value}']");
        self.client.wait().for_element(Locator::Css(&selector)).await.expect(&selector).click().await.unwrap();
    }
}
