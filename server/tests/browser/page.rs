//! Helpers that drive the `/lab` page as a learner would.

use std::time::Instant;

use fantoccini::Locator;
use serde_json::{Value, json};

use crate::chrome::{Chrome, DEFAULT_TIMEOUT};

impl Chrome {
    /// Press the link or button that contains this text.
    pub async fn press(&self, text: &str) {
        let path = format!("//*[self::a or self::button][contains(normalize-space(.), '{text}')]");
        let found = self.client.wait().for_element(Locator::XPath(&path)).await.unwrap_or_else(|error| {
            panic!("no link or button contains {text:?}: {error}");
        });
        found.click().await.unwrap();
    }

    /// Selects a value in the set-up dropdown with this label, and waits until the run has applied it.
    pub async fn choose(&self, label: &str, value: &str) {
        let path = format!("//label[span='{label}']/select");
        let select = self.client.wait().for_element(Locator::XPath(&path)).await.expect(label);
        select.select_by_value(value).await.expect(value);
        let logged = if label == "Guard" { json!([value]) } else { json!(value) };
        self.until_set(&label.to_lowercase(), &logged).await;
        let shown = format!("{} return select.value === '{value}'", select_of(label));
        self.until(&format!("{label} shows {value}"), &shown).await;
    }

    /// Types a number into the set-up field with this label.
    pub async fn enter(&self, label: &str, value: u64) {
        let path = format!("//label[span='{label}']//input");
        let input = self.client.wait().for_element(Locator::XPath(&path)).await.expect(label);
        input.click().await.unwrap();
        input.send_keys(&format!("\u{e009}a\u{e000}{value}\n")).await.unwrap();
    }

    /// Choose an entry of a replica's menu. Uses the keyboard, because in a narrow window the cards move whenever the
    /// caption wraps, and a click can miss.
    pub async fn to_replica(&self, name: &str, entry: &str) {
        let menu = self.client.wait().for_element(Locator::Id(&format!("menu-{name}"))).await.expect(name);
        menu.send_keys("\n").await.unwrap();
        let path = format!("//*[@role='menu']//button[contains(., '{entry}')]");
        let item = self.client.wait().for_element(Locator::XPath(&path)).await.expect(entry);
        item.send_keys("\n").await.unwrap();
    }

    /// Open a tab of the inspector.
    pub async fn tab(&self, name: &str) {
        let path = format!("//*[@role='tab'][contains(., '{name}')]");
        self.client.wait().for_element(Locator::XPath(&path)).await.expect(name).click().await.unwrap();
    }

    /// Waits until all replicas have applied this value of a setting. Returns the number of the event that says so.
    pub async fn until_set(&self, key: &str, value: &Value) -> u64 {
        self.find_in_log(&format!("{key} = {value}"), |log| {
            let set = log.iter().rposition(|event| event["kind"] == "set" && event["change"][key] == *value)?;
            log[set..].iter().find(|event| event["kind"] == "step_ended")?["seq"].as_u64()
        })
        .await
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

fn select_of(label: &str) -> String {
    format!(
        "const select = [...document.querySelectorAll('label.field')]
            .find(field => field.querySelector('span').textContent === '{label}').querySelector('select');"
    )
}
