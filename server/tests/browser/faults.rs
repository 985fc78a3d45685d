//! Injects every kind of fault through the menus, by mouse or by keyboard. Checks that each fault appears on the page
//! and in the event log.

use fantoccini::Locator;
use fantoccini::actions::{InputSource, KeyAction, KeyActions, MOUSE_BUTTON_LEFT, MouseActions, PointerAction};
use serde_json::Value;

use crate::chrome::Chrome;
use crate::common::served::Served;

const DOWN: char = '\u{e015}';
const ENTER: char = '\u{e007}';
const ESCAPE: char = '\u{e00c}';

/// How a menu entry is chosen.
#[derive(Clone, Copy)]
enum Input {
    Mouse,
    Keys,
}

/// A test case for one fault. `path` lists the menu entries that inject the fault. `shown` is a script that returns
/// true while the page displays the fault.
struct Case {
    target: &'static str,
    input: Input,
    path: &'static [&'static str],
    shown: &'static str,
    logged_as: &'static str,
}

const CASES: [Case; 15] = [
    case("replica A", Input::Keys, &["Pause"], "return card('A').classList.contains('stopped')", "pause"),
    case("replica A", Input::Mouse, &["Continue"], "return !card('A').classList.contains('stopped')", ""),
    case("replica C", Input::Mouse, &["Kill"], "return card('C').classList.contains('dead')", "kill"),
    case("replica C", Input::Keys, &["Start"], "return !card('C').classList.contains('dead')", ""),
    case("link A postgres", Input::Mouse, &["Cut"], "return named('link A postgres').includes('cut')", "cut"),
    case(
        "link A postgres",
        Input::Keys,
        &["Heal with a reset"],
        "return !named('link A postgres').includes('cut')",
        "",
    ),
    case(
        "link B bank",
        Input::Keys,
        &["Delay", "300 ms"],
        "return named('link B bank').includes('delayed 300 ms')",
        "delay",
    ),
    case(
        "link B bank",
        Input::Mouse,
        &["Hold requests"],
        "return named('link B bank').includes('requests held')",
        "hold",
    ),
    case("link B bank", Input::Keys, &["Let requests go"], "return !named('link B bank').includes('held')", ""),
    case(
        "store redis-1",
        Input::Keys,
        &["Let its clock jump", "+ 1,000 ms"],
        "return caused('clock of redis-1')",
        "node_clock",
    ),
    case("store redis-2", Input::Mouse, &["Kill"], "return named('store redis-2').includes('dead')", "kill"),
    case("store redis-2", Input::Mouse, &["Start"], "return named('store redis-2').includes('restarted')", ""),
    case(
        "store postgres",
        Input::Keys,
        &["Restart"],
        "return named('store postgres').includes('restarted')",
        "restart",
    ),
    case("replica B", Input::Mouse, &["End its backends"], "return caused('backends of B')", "terminate"),
    case("replica B", Input::Keys, &["Shift its clock", "+ 5,000 ms"], "return caused('clock of B')", "clock"),
];

/// The failover test case. It needs a Redis primary with a standby.
const FAILOVER: Case = case(
    "store redis-1",
    Input::Mouse,
    &["Fail over"],
    "return named('store redis-1').includes('its replica took over')",
    "failover",
);

const fn case(
    target: &'static str,
    input: Input,
    path: &'static [&'static str],
    shown: &'static str,
    logged_as: &'static str,
) -> Case {
    Case { target, input, path, shown, logged_as }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn every_fault_can_be_set_by_menu_and_is_shown() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/lab?view=full", lab.url)).await.unwrap();
    chrome.until("the map", "return hydrated() && named('store redis-5') === 'redis-5: not used'").await;
    chrome.choose("Strategy", "pg-lease").await;
    for case in CASES.iter().chain([&FAILOVER]) {
        if case.logged_as == FAILOVER.logged_as {
            chrome.choose("Strategy", "redis-set-nx/wait-1").await;
            chrome.until("a failover pair", "return named('store redis-1/replica') !== ''").await;
        }
        chrome.set(case).await;
        chrome.until(&format!("{} of {} is shown", case.path.join(" "), case.target), case.shown).await;
        chrome.until("no refusal", "return document.querySelector('.notices [role=alert]') === null").await;
        chrome
            .save_screenshot(&format!(
                "fault-{}-{}",
                case.target.replace([' ', '/'], "-"),
                case.path[0].replace(' ', "-")
            ))
            .await;
        if !case.logged_as.is_empty() {
            chrome.until_logged(case.logged_as).await;
        }
    }

    // Escape closes one menu level at a time, and finally returns the focus to the element that opened the menu.
    chrome.by_keys("link A postgres", &["Delay"]).await;
    chrome.press_key(ESCAPE).await;
    chrome.until("the previous list", "return document.querySelector('.pop').textContent.includes('Cut')").await;
    chrome.press_key(ESCAPE).await;
    chrome.until("no menu", "return document.querySelector('.pop') === null").await;
    let focused = "return document.activeElement.getAttribute('data-to') === 'link A postgres'";
    chrome.until("the focus is back", focused).await;

    // While the timeline is rewound, the menu warns that its actions apply to the live run.
    chrome
        .client
        .wait()
        .for_element(Locator::Css("[aria-label^='One event back']"))
        .await
        .unwrap()
        .click()
        .await
        .unwrap();
    chrome.until("the log is loaded", "return document.querySelector('.headt').textContent.startsWith('#')").await;
    chrome.open_menu("store bank").await;
    chrome
        .until(
            "the note in the menu",
            "return document.querySelector('.pop').textContent.includes('acts on the live run, +')",
        )
        .await;
    chrome.press_key(ESCAPE).await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_lock_can_be_kept_and_a_replica_drained() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/lab?view=full", lab.url)).await.unwrap();
    chrome.until("the replicas", "return hydrated() && card('C') !== undefined").await;
    chrome.choose("Strategy", "pg-lease").await;
    chrome.until_set("strategy", &"pg-lease".into()).await;
    chrome.until("the new strategy", "return document.querySelector('.setup-b code').textContent === 'pg-lease'").await;
    chrome.by_keys("store postgres", &["Keep locks at least", "750 ms"]).await;
    chrome.until_set("lock_at_least_ms", &750.into()).await;
    chrome.save_screenshot("keep").await;

    chrome.to_replica("C", "Drain").await;
    chrome.until("C has left", "return card('C') === undefined && caused('drain C')").await;

    chrome.enter("Lease", 500).await;
    let refused = "return document.querySelector('.notices').textContent.includes('750 is above')";
    chrome.until("the refusal", refused).await;
    // The browser logs the refused request as an error.
    let console = chrome.console().await;
    assert!(console.iter().all(|line| line.contains("status of 422")), "{console:#?}");
    chrome.close().await;
}

impl Chrome {
    /// Waits until the log has a fault of this kind. The page may show a fault before `fault_began` is logged.
    async fn until_logged(&self, what: &str) {
        let began = |event: &Value| event["kind"] == "fault_began" && event["what"]["fault_kind"] == what;
        self.find_in_log(what, |log| log.iter().any(began).then_some(())).await;
    }

    async fn set(&self, case: &Case) {
        match case.input {
            Input::Mouse => {
                self.open_menu(case.target).await;
                for name in case.path {
                    let path = format!("//*[@role='menu']//button[span[.='{name}']]");
                    let item = self.client.wait().for_element(Locator::XPath(&path)).await.expect(name);
                    item.click().await.unwrap();
                }
            }
            Input::Keys => self.by_keys(case.target, case.path).await,
        }
    }

    /// Opens the menu of an element in the network diagram, or of a replica's card. Clicks a point that no other
    /// element covers.
    async fn open_menu(&self, to: &str) {
        let point = self.value(&format!("{to} can be clicked"), &format!("return point('{to}')")).await;
        let (x, y) = (point[0].as_f64().unwrap() as i64, point[1].as_f64().unwrap() as i64);
        let click = MouseActions::new("mouse".to_owned())
            .then(PointerAction::MoveTo { duration: None, x: x as f64, y: y as f64 })
            .then(PointerAction::Down { button: MOUSE_BUTTON_LEFT })
            .then(PointerAction::Up { button: MOUSE_BUTTON_LEFT });
        self.client.perform_actions(click).await.unwrap();
        self.until("the menu", "return document.querySelector('.pop [role=menuitem]') !== null").await;
    }

    /// Presses a key on the focused element. Uses no element handle, because redrawing the network diagram would make
    /// the handle stale.
    async fn press_key(&self, key: char) {
        let press = KeyActions::new("keyboard".to_owned())
            .then(KeyAction::Down { value: key })
            .then(KeyAction::Up { value: key });
        self.client.perform_actions(press).await.unwrap();
    }

    async fn by_keys(&self, to: &str, path: &[&str]) {
        self.script(&format!("target('{to}').focus()")).await;
        self.press_key(ENTER).await;
        for name in path {
            // Wait until the menu has the focus. Before that, key presses would go to the network diagram.
            let offered = format!(
                "return document.activeElement.closest('.pop') !== null
                   && [...document.querySelectorAll('.pop [role=menuitem]')].some(i => text(i) === '{name}')"
            );
            self.until(&format!("the menu offers {name}"), &offered).await;
            for _ in 0..20 {
                if self.script("return text(document.activeElement)").await == *name {
                    break;
                }
                self.press_key(DOWN).await;
            }
            self.press_key(ENTER).await;
        }
    }
}
