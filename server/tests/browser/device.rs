//! The two ways to use a page: by mouse, or only by keyboard. A test that takes an [`InputDevice`] can run both ways.

use fantoccini::actions::{InputSource, KeyAction, KeyActions};
use fantoccini::elements::{Element, ElementRef};
use serde_json::Value;

use crate::chrome::Chrome;

pub const ESCAPE: char = '\u{e00c}';
const TAB: char = '\u{e004}';
const ENTER: char = '\u{e007}';
const SHIFT: char = '\u{e008}';
const CONTROL: char = '\u{e009}';
const DOWN: char = '\u{e015}';
const UP: char = '\u{e013}';

/// The maximum number of choices that a question can have.
const MAX_CHOICES: usize = 12;
/// How many times `tab_to` tries a batch of Tab presses before it falls back to single presses.
const MAX_TAB_BATCHES: usize = 12;
/// The maximum number of elements on a page that the Tab key can focus.
const MAX_TAB_STOPS: usize = 600;

/// JavaScript helpers. `saying` finds an element by its text. `way` counts the Tab presses needed to focus an element,
/// and is negative for Shift+Tab.
const NAVIGATION: &str = "
    const saying = text => [...document.querySelectorAll('a, button, summary')].find(element =>
      element.checkVisibility() && element.textContent.replace(/\\s+/g, ' ').includes(text));
    const way = to => {
      const here = document.activeElement;
      if (!to || here === to) return to ? 0 : null;
      const stops = [...document.querySelectorAll('a[href], button, input, select, textarea, summary, [tabindex]')]
        .filter(element => element.tabIndex >= 0 && !element.disabled && element.checkVisibility())
        .filter(element => element.type !== 'radio' || element === here || element ===
          element.closest('fieldset, [role=radiogroup]').querySelector('input:checked'));
      const from = stops.indexOf(here);
      return from < 0 ? 1 : stops.indexOf(to) - from || 1;
    };
";

/// The input device that a test uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum InputDevice {
    Mouse,
    Keyboard,
}

/// A JavaScript expression for the element with this selector.
pub fn by(css: &str) -> String {
    format!("document.querySelector(\"{css}\")")
}

/// A JavaScript expression for the first link, button or summary with this text.
pub fn with_text(text: &str) -> String {
    format!("saying({})", Value::from(text))
}

impl InputDevice {
    pub async fn press(self, chrome: &Chrome, what: &str) {
        match self {
            InputDevice::Mouse => {
                chrome.element(what).await.click().await.unwrap_or_else(|error| panic!("{what}: {error}"))
            }
            InputDevice::Keyboard => {
                chrome.tab_to(what).await;
                chrome.key(ENTER).await;
            }
        }
    }

    /// Chooses an entry of the open menu.
    pub async fn choose_entry(self, chrome: &Chrome, label: &str) {
        let entries = "[...document.querySelectorAll('[role=menuitem]')]";
        let entry = format!("{entries}.find(entry => entry.querySelector('span')?.textContent === {label:?})");
        let element = chrome.element(&entry).await;
        if self == InputDevice::Mouse {
            return element.click().await.expect(label);
        }
        let index = chrome.script(&format!("return {entries}.indexOf({entry})")).await.as_u64().expect(label);
        chrome.keys(&format!("{}{ENTER}", DOWN.to_string().repeat(index as usize))).await;
    }

    /// Choose one answer of a question: a radio button.
    pub async fn choose_radio(self, chrome: &Chrome, question: &str, value: &str) {
        let answer = by(&format!("{question} input[value='{value}']"));
        if self == InputDevice::Mouse {
            return chrome.element(&answer).await.click().await.unwrap();
        }
        // Tab focuses the checked radio button, or the first if none is checked. The arrow keys then change the choice.
        let stop = format!("{} ?? {}", by(&format!("{question} input:checked")), by(&format!("{question} input")));
        chrome.tab_to(&format!("({stop})")).await;
        chrome.key(' ').await;
        for _ in 0..MAX_CHOICES {
            if chrome.script(&format!("return {answer}.checked && {answer} === document.activeElement")).await == true {
                return;
            }
            chrome.key(DOWN).await;
        }
        panic!("the arrow keys do not reach {value}");
    }

    /// Chooses an option of a `<select>` element.
    pub async fn choose(self, chrome: &Chrome, list: &str, value: &str) {
        if self == InputDevice::Mouse {
            return chrome.element(list).await.select_by_value(value).await.expect(value);
        }
        chrome.tab_to(list).await;
        let steps = format!(
            "const list = {list}; return [...list.options].findIndex(of => of.value === '{value}') - list.selectedIndex"
        );
        let steps = chrome.script(&steps).await.as_i64().expect(value);
        chrome.keys(&String::from(if steps > 0 { DOWN } else { UP }).repeat(steps.unsigned_abs() as usize)).await;
        chrome.until(&format!("the arrow keys choose {value}"), &format!("return {list}.value === '{value}'")).await;
    }

    /// Replace the content of a text field.
    pub async fn write(self, chrome: &Chrome, area: &str, text: &str) {
        match self {
            InputDevice::Mouse => chrome.element(area).await.click().await.unwrap(),
            InputDevice::Keyboard => chrome.tab_to(area).await,
        }
        chrome.held(CONTROL, "a").await;
        chrome.keys(&text.replace('\n', &ENTER.to_string())).await;
    }

    /// Selects a file in a file input. The test cannot operate the system's file dialog, so in keyboard mode it only
    /// checks that Tab reaches the input, and then sets the path directly.
    pub async fn choose_file(self, chrome: &Chrome, input: &str, path: &str) {
        if self == InputDevice::Keyboard {
            chrome.tab_to(input).await;
        }
        chrome.element(input).await.send_keys(path).await.unwrap();
    }
}

impl Chrome {
    /// Wait for an element and return it.
    async fn element(&self, what: &str) -> Element {
        let found = self.value(what, &format!("{NAVIGATION} return {what}")).await;
        let id = found.as_object().and_then(|of| of.values().next()).and_then(Value::as_str);
        let id = id.unwrap_or_else(|| panic!("{what} is not an element: {found}"));
        Element::from_element_id(self.client.clone(), ElementRef::from(id.to_owned()))
    }

    /// Press a key on the focused element.
    pub async fn key(&self, key: char) {
        self.keys(&key.to_string()).await;
    }

    /// Press several keys, one after the other.
    pub async fn keys(&self, keys: &str) {
        self.act(keys.chars().flat_map(key_down_and_up)).await;
    }

    /// Press keys while another key is held down.
    async fn held(&self, other: char, keys: &str) {
        let keys = keys.chars().flat_map(key_down_and_up);
        let all = std::iter::once(KeyAction::Down { value: other }).chain(keys);
        self.act(all.chain([KeyAction::Up { value: other }])).await;
    }

    async fn act(&self, actions: impl IntoIterator<Item = KeyAction>) {
        let keys = KeyActions::new("keyboard".to_owned());
        self.client.perform_actions(actions.into_iter().fold(keys, |all, one| all.then(one))).await.unwrap();
    }

    /// Focuses an element with Tab or Shift+Tab, whichever needs fewer presses. Checks that the focus is visible.
    pub async fn tab_to(&self, what: &str) {
        self.until(what, &format!("{NAVIGATION} return {what} != null")).await;
        for look in 0..MAX_TAB_BATCHES + MAX_TAB_STOPS {
            match self.script(&format!("{NAVIGATION} return way({what})")).await.as_i64() {
                Some(0) => {
                    let visible = "return document.activeElement.matches(':focus-visible')";
                    assert_eq!(self.script(visible).await, true, "the focus is not visible on {what}");
                    return;
                }
                // The page is re-rendering the element, so wait for it to reappear.
                None => self.until(what, &format!("{NAVIGATION} return {what} != null")).await,
                // The computed number of Tab presses can be wrong. After `MAX_TAB_BATCHES` tries, fall back to single
                // presses.
                Some(stops) => {
                    let times = if look < MAX_TAB_BATCHES { stops.unsigned_abs() as usize } else { 1 };
                    let tabs = TAB.to_string().repeat(times);
                    match stops > 0 || look >= MAX_TAB_BATCHES {
                        true => self.keys(&tabs).await,
                        false => self.held(SHIFT, &tabs).await,
                    }
                }
            }
        }
        panic!("the keyboard does not reach {what}");
    }
}

fn key_down_and_up(key: char) -> [KeyAction; 2] {
    [KeyAction::Down { value: key }, KeyAction::Up { value: key }]
}
