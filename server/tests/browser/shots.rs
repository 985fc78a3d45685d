//! Screenshots of every page in both themes and two sizes. `scripts/shots` sets the folder for them (`AEGIS_SHOTS`).
//! Without it, this test does nothing.

use std::time::Duration;

use serde_json::json;

use crate::chrome::Chrome;
use crate::common::served::Served;
use crate::test_pages::{measure, test_pages};

/// A desktop screen and a phone.
const SIZES: [(&str, u32, u32); 2] = [("d", 1440, 900), ("m", 390, 844)];
/// How long to wait for the live lab page to show an expected state.
const EVENT_LIMIT: Duration = Duration::from_secs(40);
/// The timeout for slow operations: starting nine replicas, or running a strategy comparison.
const LONG: Duration = Duration::from_secs(120);

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/shots runs it"]
async fn every_page_in_both_themes_and_sizes() {
    if std::env::var_os("AEGIS_SHOTS").is_none() {
        return;
    }
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;

    shoot_lab(&chrome, &lab).await;
    for place in
        test_pages(&chrome, &lab).await.into_iter().filter(|place| !matches!(place.name, "lab" | "matrix" | "cell"))
    {
        chrome.resize(1440, 900).await;
        chrome.visit(&lab, &place).await;
        chrome.shoot(place.name).await;
    }
    shoot_stage(&chrome, &lab).await;
    shoot_matrix(&chrome, &lab).await;
    chrome.close().await;
}

/// Takes screenshots of the lab at its start, after an incident, with the drawer, and with nine replicas on timers.
async fn shoot_lab(chrome: &Chrome, lab: &Served) {
    chrome.to_lab(lab).await;
    chrome.shoot("lab-start").await;
    chrome.press("Long pause").await;
    chrome
        .until_within(EVENT_LIMIT, "the outcome", "return document.querySelector('.lab-said .oc-twice') !== null")
        .await;
    chrome.shoot("lab-end").await;
    chrome.press("Commands").await;
    chrome.shoot("lab-drawer").await;

    let nine = json!({ "set": { "strategy": "redlock" }, "replicas": 9, "ticks": "on_timers" });
    chrome.fetched("/api/lab/start", "POST", &nine.to_string()).await;
    chrome.to_lab(lab).await;
    chrome.until_within(LONG, "three ticks", "return document.querySelectorAll('.lab-tick .oc').length >= 3").await;
    chrome.shoot("lab-nine").await;
}

/// Takes screenshots of the lesson where a node of Redlock has forgotten its holder.
async fn shoot_stage(chrome: &Chrome, lab: &Served) {
    chrome.client.goto(&format!("{}/lesson/6?scene=node", lab.url)).await.unwrap();
    chrome.press("Just run it").await;
    chrome.until_within(LONG, "the question", "return document.querySelector('[data-moment=stop]') !== null").await;
    chrome.shoot("stage").await;
}

/// Takes screenshots of the failure matrix page with some results, an opened cell, and a strategy comparison.
async fn shoot_matrix(chrome: &Chrome, lab: &Served) {
    for cell in ["pg-lease/pause-past-lease", "redlock/two-at-once", "pg-row-lock/crash-while-holding"] {
        measure(chrome, cell).await;
    }
    chrome.fetched("/api/matrix/runs", "POST", &json!({ "race": "pause-past-lease" }).to_string()).await;
    let page = format!("{}/matrix?cell=pg-lease/pause-past-lease", lab.url);
    chrome.client.goto(&page).await.unwrap();
    chrome.until_within(LONG, "the race", "return document.getElementById('main').dataset.busy === 'false'").await;
    chrome.shoot("matrix").await;
    chrome.client.goto(&format!("{page}#race")).await.unwrap();
    chrome.shoot("race").await;
}

impl Chrome {
    /// Take screenshots of the current page in each size and theme.
    async fn shoot(&self, name: &str) {
        for (size, width, height) in SIZES {
            self.resize(width, height).await;
            self.script("document.querySelector(':target')?.scrollIntoView()").await;
            for theme in ["light", "dark"] {
                self.theme(theme).await;
                self.redrawn().await;
                self.save_screenshot(&format!("{name}-{size}-{theme}")).await;
            }
        }
        self.resize(1440, 900).await;
        self.theme("light").await;
    }
}
