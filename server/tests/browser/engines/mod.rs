//! The main pages in Firefox and in WebKit, the engine of Safari.

mod driver;

use self::driver::{Browser, Engine};
use crate::common::served::Served;
use crate::slow_link::{Handling, SlowLink};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and Firefox: scripts/test --all runs it"]
async fn walk_in_firefox() {
    walk(Engine::Firefox).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and WebKit: scripts/test --all runs it"]
async fn walk_in_webkit() {
    walk(Engine::WebKit).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and WebKit: scripts/test --all runs it"]
async fn webkit_loads_twenty_pages_with_a_late_script() {
    let lab = Served::start();
    let link = SlowLink::to(&lab).await;
    let browser = Browser::open(Engine::WebKit).await;
    for (number, path) in (1..).zip(["/", "/lesson/1", "/lab", "/homework/release", "/matrix"].repeat(4)) {
        link.set("/hydrate.js", Handling::Hold);
        link.set(".wasm", Handling::Hold);
        browser.go(&format!("{}{path}", link.url)).await;
        browser.wait_for(".page-slow", "loading").await;
        link.set("/hydrate.js", Handling::Pass);
        browser.until("performance.getEntriesByType('navigation')[0].domContentLoadedEventEnd").await;
        link.has_seen(".wasm", number).await;
        link.set(".wasm", Handling::Pass);
        browser.until("document.querySelector('[data-hydrated], .lab[data-ready]') !== null").await;
    }
    assert_eq!(link.count(".wasm"), 20);
    browser.close().await;
}

async fn walk(engine: Engine) {
    let lab = Served::start();
    let browser = Browser::open(engine).await;
    scene(&browser, &lab).await;
    puzzle(&browser, &lab).await;
    redlock(&browser, &lab).await;
    exercise(&browser, &lab).await;
    browser.close().await;
}

async fn scene(browser: &Browser, lab: &Served) {
    browser.go(&format!("{}/lesson/1?scene=two", lab.url)).await;
    assert_eq!(browser.wait_for(".term", "").await.css_value("text-decoration-style").await.unwrap(), "dotted");
    browser.until("!('oldBrowser' in document.documentElement.dataset)").await;
    browser.press(".dock button[name=choice]", "").await;
    browser.wait_for("[data-moment=keep] .st-bank", "Paid twice").await;
}

async fn make_moves(browser: &Browser, replica: &str, moves: &[&str]) {
    for name in moves {
        browser.press(&format!("[data-ready] [data-step={replica}]"), name).await;
    }
}

/// `to_payment` are the moves that bring a replica to its payment.
async fn pause_past_the_lease(browser: &Browser, to_payment: &[&str]) {
    make_moves(browser, "A", to_payment).await;
    browser.press("[data-ready] [data-replica=A] .lab-pause", "Pause").await;
    browser.press("[data-ready] .lab-lease", "").await;
    make_moves(browser, "B", &[to_payment, &["pay"]].concat()).await;
    browser.press("[data-ready] [data-replica=A] .lab-pause", "Resume").await;
    make_moves(browser, "A", &["pay"]).await;
}

async fn puzzle(browser: &Browser, lab: &Served) {
    browser.go(&format!("{}/lesson/5?scene=p", lab.url)).await;
    pause_past_the_lease(browser, &["acquire", "run", "check the lease"]).await;
    browser.wait_for(".pz-goal.won", "").await;
}

async fn redlock(browser: &Browser, lab: &Served) {
    browser.go(&format!("{}/lab", lab.url)).await;
    browser.press("[value=redlock]", "").await;
    browser.wait_for("[data-ready] .st-nodes", "").await;
    pause_past_the_lease(browser, &["acquire", "run"]).await;
    browser.wait_for(".st-bank", "Paid twice").await;
    browser.press(".lab-undo", "").await;
    browser.wait_for("[data-ready] [data-step=A]", "pay").await;
}

async fn exercise(browser: &Browser, lab: &Served) {
    const ANSWER: &str = "if redis.call('GET', KEYS[1]) == ARGV[1] then return redis.call('DEL', KEYS[1]) end return 0";
    browser.go(&format!("{}/homework/release", lab.url)).await;
    let editor = browser.wait_for(".editor.live textarea", "").await;
    editor.clear().await.unwrap();
    editor.send_keys(ANSWER).await.unwrap();
    browser.wait_for(".paint", ANSWER).await;
    browser.press("#h-grade", "").await;
    browser.wait_for(".res", "Passed").await;
}
