//! Helpers that drive the `/lab` page as a learner would.

use std::time::Instant;

use fantoccini::Locator;
use serde_json::Value;

use crate::chrome::{Chrome, DEFAULT_TIMEOUT};
use crate::common::served::Served;
use crate::learner::Learner;

impl Chrome {
    /// Press the link or button that contains this text.
    pub async fn press(&self, text: &str) {
        let path = format!("//*[self::a or self::button][contains(normalize-space(.), '{text}')]");
        let found = self.client.wait().for_element(Locator::XPath(&path)).await.unwrap_or_else(|error| {
            panic!("no link or button contains {text:?}: {error}");
        });
        found.click().await.unwrap();
    }

    pub async fn to_lab(&self, lab: &Served) {
        self.client.goto(&format!("{}/lab", lab.url)).await.unwrap();
        self.until_ready().await;
    }

    /// Waits until the page has its log, and the lab is neither starting nor undoing a move.
    pub async fn until_ready(&self) {
        self.until("the run's page is ready", "return hydrated()").await;
    }

    /// Sends an action to the run on the page, as a script would.
    pub async fn send_action(&self, action: &str) {
        let run = self.script("return document.querySelector('.run-id').pathname").await;
        self.fetched(&format!("/api{}/actions", run.as_str().unwrap()), "POST", action).await;
    }

    /// Reads the log until `find` returns something.
    pub async fn find_in_log<T>(&self, what: &str, find: impl Fn(&[Value]) -> Option<T>) -> T {
        let end = Instant::now() + DEFAULT_TIMEOUT;
        loop {
            if let Some(found) = find(&self.log().await) {
                return found;
            }
            assert!(Instant::now() < end, "timed out after {DEFAULT_TIMEOUT:?}, waiting for the log to show: {what}");
        }
    }

    /// All events of the run so far, from the API.
    pub async fn log(&self) -> Vec<Value> {
        let script = "const done = arguments[arguments.length - 1];
            const id = document.querySelector('.run-id').getAttribute('href').split('/').pop();
            const read = async events => {
                const more = await (await fetch(`/api/runs/${id}/log?after=${events.length}`)).json();
                const all = [...events, ...more];
                return more.length === 5000 ? read(all) : all; // An answer has 5000 events at most.
            };
            read([]).then(done, error => done(String(error)));";
        match self.client.execute_async(script, Vec::new()).await.unwrap() {
            Value::Array(events) => events,
            other => panic!("cannot read the log: {other}"),
        }
    }
}

impl Learner {
    /// Presses Step on a replica's card for each of these moves, once the button names it.
    pub async fn make_moves(&self, replica: &str, moves: &[&str]) {
        let button = format!("[data-ready] [data-step={replica}]:not([aria-disabled])");
        for name in moves {
            self.wait_for_text(&button, name).await;
            self.press_selector(&button).await;
        }
    }

    /// Opens the menu of a target, such as `Replica(A)`, and follows the entries with these labels.
    pub async fn choose_in(&self, target: &str, path: &[&str]) {
        self.press_selector(&format!("[data-menu='Of({target})']")).await;
        for label in path {
            self.device.choose_entry(self, label).await;
        }
        self.until_ready().await;
    }
}
