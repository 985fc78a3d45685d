//! Browser tests of what could lose a homework draft: other tabs, outages, a slow or broken wasm, and earlier answers.

use course::homework::test_case::Random;
use course::homework::{acquire, release};
use fantoccini::wd::WindowHandle;
use nix::sys::signal::Signal;

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

/// Lets a test lose the requests or the replies of all tabs, and hold or break the wasm of one.
const FAULTS: &str = "const realFetch = fetch;
    window.fetch = async (request) => {
        const outage = request.url?.includes('/api/') && localStorage.outage;
        if (outage === 'request') throw new TypeError('lost');
        const response = await realFetch(request);
        if (outage === 'reply') throw new TypeError('lost');
        return response;
    };
    const gate = new Promise(open => { window.openGate = open });
    const instantiate = WebAssembly.instantiateStreaming;
    WebAssembly.instantiateStreaming = async (...all) => {
        if (sessionStorage.wasm === 'broken') throw new Error('broken on purpose');
        if (sessionStorage.wasm === 'slow') await gate;
        return instantiate(...all);
    }";
const IS_SAVED: &str = "document.getElementById('h-kept').checkVisibility({ visibilityProperty: true })
    && document.getElementById('h-kept').textContent.startsWith('Draft saved')";
const HAS_NO_COPY: &str = "!Object.keys(localStorage).some(key => key.startsWith('draft/'))";

struct Tabs {
    one: Learner,
    handles: [WindowHandle; 2],
    url: String,
}

impl Tabs {
    /// Opens the exercise in two tabs. The first one is then in front.
    async fn open(lab: &Served, exercise: &str) -> Tabs {
        let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
        let handles = [one.client.window().await.unwrap(), one.client.new_window(true).await.unwrap().handle];
        let tabs = Tabs { one, handles, url: format!("{}/homework/{exercise}", lab.url) };
        for tab in [1, 0] {
            tabs.switch_to(tab).await;
            tabs.one.before_each_page(FAULTS).await;
            tabs.go("?utm=1").await;
            tabs.one.wait_for("[data-hydrated]").await;
        }
        tabs
    }

    async fn switch_to(&self, tab: usize) {
        self.one.client.switch_to_window(self.handles[tab].clone()).await.unwrap();
    }

    async fn go(&self, query: &str) {
        self.one.client.goto(&format!("{}{query}", self.url)).await.unwrap();
    }

    /// Adds a line in the middle of an editor's text.
    async fn type_line(&self, id: &str, line: &str) {
        let script = format!(
            "const area = document.getElementById('{id}');
            area.value = area.value.replace('\\n', '\\n-- {line}\\n');
            area.dispatchEvent(new Event('input', {{ bubbles: true }}))"
        );
        self.one.script(&script).await;
    }

    async fn choose_lease(&self, index: usize) {
        let script = format!(
            "const select = document.querySelector(`[name='settings.lease_ms']`); select.selectedIndex = {index};
            select.dispatchEvent(new Event('change', {{ bubbles: true }}))"
        );
        self.one.script(&script).await;
    }

    async fn until_editor_has(&self, id: &str, text: &str) {
        self.one.until(text, &format!("return document.getElementById('{id}').value.includes('{text}')")).await;
    }

    async fn until_saved(&self) {
        self.one.until("the saved draft", &format!("return {IS_SAVED} && {HAS_NO_COPY}")).await;
    }

    /// The texts of the draft, and of all attempts and replaced drafts that its page links to.
    async fn all_texts(&self) -> String {
        self.go("").await;
        self.one.wait_for("[data-hydrated]").await;
        self.until_saved().await;
        let script =
            "const links = [...document.querySelectorAll('#h-attempts a, #h-replaced a')].map(link => link.href);
            return [location.href, ...links].flatMap(address => {
                const request = new XMLHttpRequest(); request.open('GET', address, false); request.send();
                const page = new DOMParser().parseFromString(request.responseText, 'text/html');
                return [...page.querySelectorAll('textarea')].map(area => area.value);
            }).join()";
        self.one.script(script).await.as_str().unwrap().to_owned()
    }

    async fn grade(&self, text: &str) {
        self.one.write("#h-text", text).await;
        self.one.press_selector("#h-grade").await;
        self.one.wait_for("#h-result [aria-label=Result]").await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn by_mouse_whatever_was_typed_can_be_found() {
    let lab = Served::start();
    for seed in 1..=2 {
        let tabs = Tabs::open(&lab, "release").await;
        tabs.grade("-- the first attempt\nreturn 1").await;

        let (mut random, mut typed, mut moves) = (Random::from_seed(seed), Vec::new(), Vec::new());
        for number in 0..30 {
            tabs.switch_to(usize::from(random.between(0, 1) == 1)).await;
            moves.push(make_trouble(&tabs, random.between(0, 9)).await);
            let line = format!("line {number}.");
            tabs.type_line("h-text", &line).await;
            typed.push(line);
        }

        // One tab is closed in the middle of an outage.
        tabs.one.script("localStorage.outage = 'request'").await;
        tabs.switch_to(1).await;
        tabs.one.client.close_window().await.unwrap();
        tabs.switch_to(0).await;
        tabs.one.script("delete localStorage.outage; delete sessionStorage.wasm").await;
        let found = tabs.all_texts().await;
        typed.retain(|line| !found.contains(line));
        assert!(typed.is_empty(), "seed {seed} has lost {typed:?} in {moves:?}");
        tabs.one.close().await;
    }
}

/// Leaves the tab on a page with the draft's editor. Returns what it has done.
async fn make_trouble(tabs: &Tabs, choice: i64) -> &'static str {
    let one = &tabs.one;
    let (name, script) = match choice {
        0 => ("lose requests", "localStorage.outage = 'request'"),
        1 => ("lose replies", "localStorage.outage = 'reply'"),
        2 => ("reload", "delete sessionStorage.wasm"),
        3 => ("reload slowly", "sessionStorage.wasm = 'slow'"),
        4 => ("go back", ""),
        5 => ("continue from the attempt", ""),
        6 => ("wait for the server", "delete localStorage.outage; openGate()"),
        7 => ("finish loading", "openGate()"),
        _ => ("only type", ""),
    };
    one.script(script).await;

    match choice {
        2 | 3 => one.refresh().await,
        4 => {
            tabs.go("?attempt=1").await;
            one.client.back().await.unwrap();
        }
        5 => {
            tabs.go("?attempt=1").await;
            one.script("document.querySelector('#h-other button').click()").await;
        }
        6 => one.until("the saved draft", &format!("return {IS_SAVED}")).await,
        _ => {}
    }
    one.until("the editor", "return document.readyState === 'complete' && !document.getElementById('h-text').readOnly")
        .await;
    name
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_text_is_sent_again_when_the_server_is_back() {
    let mut lab = Served::start();
    let tabs = Tabs::open(&lab, "your-lock").await;
    lab.signal(Signal::SIGTERM);
    lab.process.wait().unwrap();

    tabs.type_line("h-renew", "during the outage").await;
    tabs.one.press_selector("#h-grade").await;
    tabs.one.wait_for_text("#h-error", "Not saved").await;
    tabs.one.wait_for_text("#h-error", "Not graded").await;
    assert_eq!(tabs.one.script(&format!("return {IS_SAVED}")).await, false);

    lab.start_again();
    tabs.until_saved().await;
    tabs.one.until("no message", "return document.getElementById('h-error').textContent === ''").await;
    tabs.switch_to(1).await;
    tabs.until_editor_has("h-renew", "during the outage").await;

    // The browser has logged the requests that failed.
    tabs.one.console().await;
    tabs.one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_text_is_saved_when_its_page_is_left() {
    let lab = Served::start();
    let tabs = Tabs::open(&lab, "release").await;

    // With its timers stopped, the page never gets to its usual save.
    tabs.one.script("window.setTimeout = () => 0").await;
    tabs.type_line("h-text", "at the last moment").await;
    tabs.one.client.goto(&format!("{}/lesson", lab.url)).await.unwrap();

    let script = "const request = new XMLHttpRequest();
        request.open('GET', '/api/homework/release/draft', false); request.send();
        return request.responseText.includes('at the last moment')";
    tabs.one.until("the text on the server", script).await;
    tabs.one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_reload_never_shows_a_text_that_is_older_than_the_last_edit() {
    let lab = Served::start();
    let tabs = Tabs::open(&lab, "release").await;
    let is_shown = "document.getElementById('h-text').checkVisibility({ visibilityProperty: true })";
    tabs.one.script("localStorage.outage = 'request'; sessionStorage.wasm = 'slow'").await;
    tabs.type_line("h-text", "the last edit").await;

    tabs.one.refresh().await;
    assert_eq!(tabs.one.script(&format!("return {is_shown}")).await, false);

    tabs.one.script("delete localStorage.outage; openGate()").await;
    let text = tabs
        .one
        .value("the editor", &format!("return {is_shown} ? document.getElementById('h-text').value : null"))
        .await;
    assert!(text.as_str().unwrap().contains("the last edit"), "{text}");
    tabs.one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_text_that_is_too_long_to_be_saved_outlasts_a_reload() {
    let lab = Served::start();
    for (exercise, editor) in [("release", "h-text"), ("your-lock", "h-renew")] {
        let tabs = Tabs::open(&lab, exercise).await;
        tabs.type_line(editor, &format!("mine {}", "z".repeat(21_000))).await;
        tabs.one.wait_for_text("#h-error", "too long").await;
        tabs.one.refresh().await;
        tabs.until_editor_has(editor, "mine z").await;
        tabs.one.wait_for_text("#h-error", "too long").await;
        tabs.one.close().await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_text_outlasts_a_wasm_that_fails() {
    let lab = Served::start();
    let tabs = Tabs::open(&lab, "release").await;
    tabs.type_line("h-text", "with the wasm").await;
    tabs.until_saved().await;

    tabs.one.script("sessionStorage.wasm = 'broken'").await;
    tabs.one.refresh().await;
    tabs.type_line("h-text", "without it").await;
    assert_eq!(tabs.one.script(&format!("return {IS_SAVED}")).await, false);
    tabs.one.refresh().await;
    tabs.until_editor_has("h-text", "without it").await;
    tabs.one.press("Save the draft").await;
    tabs.until_saved().await;
    tabs.until_editor_has("h-text", "without it").await;

    tabs.one.console().await;
    tabs.one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn an_earlier_answer_is_read_only_until_the_learner_continues_from_it() {
    let lab = Served::start();
    let tabs = Tabs::open(&lab, "release").await;
    let one = &tabs.one;
    tabs.grade("return 1").await;
    one.write("#h-text", "-- new work").await;
    tabs.until_saved().await;

    tabs.go("?attempt=1").await;
    one.wait_for(".editor.live").await;
    let editor = one.client.find(fantoccini::Locator::Id("h-text")).await.unwrap();
    _ = editor.send_keys("x\t").await;
    assert_eq!(editor.prop("value").await.unwrap().unwrap(), "return 1");
    one.navigate_by("#h-other a").await;
    tabs.until_editor_has("h-text", "-- new work").await;

    one.navigate_by("#h-starter").await;
    one.navigate_by("#h-other button").await;
    assert_eq!(one.script("return document.getElementById('h-text').value").await, release::EXERCISE.starter);
    one.press_selector("#h-replaced summary").await;
    one.wait_for_text("#h-replaced li", "-- new work").await;
    one.navigate_by("#h-replaced a").await;
    one.navigate_by("#h-other button").await;
    tabs.until_editor_has("h-text", "-- new work").await;
    tabs.one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn another_tab_gets_the_result_and_a_script_that_has_passed() {
    let lab = Served::start();
    let tabs = Tabs::open(&lab, "acquire").await;
    let one = &tabs.one;
    one.write("#h-text", " ").await;
    one.press_selector("#h-grade").await;
    one.wait_for_text("#h-error", "Your answer is empty").await;
    tabs.grade("return 0").await;
    assert_eq!(one.script("return document.getElementById('h-error').textContent").await, "");

    tabs.switch_to(1).await;
    one.wait_for_text("#h-result", "attempt 1").await;
    one.client.goto(&format!("{}/homework/your-lock", lab.url)).await.unwrap();
    one.wait_for(".editor.live").await;
    tabs.choose_lease(1).await;
    tabs.until_saved().await;

    tabs.switch_to(0).await;
    let model = serde_json::json!(acquire::EXERCISE.model);
    one.script(&format!("document.getElementById('h-text').value = {model}")).await;
    tabs.type_line("h-text", "passed in another tab").await;
    one.press_selector("#h-grade").await;
    one.wait_for_text("#h-result", "Your answer passed").await;
    tabs.switch_to(1).await;
    tabs.until_editor_has("h-acquire", "passed in another tab").await;
    tabs.one.close().await;
}
