//! Browser tests of the homework pages: wrong and correct submissions, keyboard-only use, drafts that survive a reload,
//! and use without JavaScript.

use std::time::Duration;

use course::homework::{acquire, keep, redlock, release, renew};
use fantoccini::Locator;
use serde_json::json;

use crate::chrome::Chrome;
use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;
use crate::slow_link::{Handling, SlowLink};
use crate::walk::puzzles;

/// Time limit for grading on real stores.
const GRADING_LIMIT: Duration = Duration::from_secs(150);
const ESCAPE: &str = "\u{e00c}";
const TAB: &str = "\u{e004}";
const CONTROL_ENTER: &str = "\u{e009}\u{e007}";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn table_exercise_fails_then_passes() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/homework", lab.url)).await.unwrap();
    let listed =
        format!("return document.querySelectorAll('.agenda-l li').length === {}", course::homework::EXERCISES.len());
    chrome.until("the list", &listed).await;
    chrome.save_screenshot("homework-list").await;
    chrome.press("Keep it, or let go").await;
    chrome.until("the editor", LIVE).await;

    // Submit the starter code unchanged. The page shows the shortest path to a violation, as a table and as a diagram.
    chrome.press("Grade").await;
    chrome.until("the answer failed", "return document.querySelector('#h-result .viol-chip') !== null").await;
    chrome
        .until("the eight moves of the violation", "return document.querySelectorAll('#h-moves tbody tr').length === 8")
        .await;
    chrome.until("the picture", "return document.querySelector('#h-result svg text') !== null").await;
    chrome.until("the focus on the result", "return document.activeElement.id === 'h-result'").await;
    chrome.save_screenshot("homework-keep-failed").await;
    check_no_box_scrolls(&chrome).await;
    for (name, width, height) in [("phone", 390, 844), ("desk", 1440, 900)] {
        chrome.resize(width, height).await;
        for scheme in ["light", "dark"] {
            chrome.refresh().await;
            chrome.until("the page", LIVE).await;
            chrome.theme(scheme).await;
            chrome.save_screenshot(&format!("homework-{name}-{scheme}")).await;
            assert_eq!(chrome.overflow(width).await, 0, "the exercise at {width} is wider than the screen");
        }
    }

    // Without a safety margin, A and B overlap in the critical section. The result links to that overlap in the run.
    chrome.write(&keep::EXERCISE.model.replace("margin = 1", "margin = 0")).await;
    chrome.press("Grade").await;
    chrome
        .until("the ten moves of the violation", "return document.querySelectorAll('#h-moves tbody tr').length === 10")
        .await;
    chrome.press("See it on the stage").await;
    chrome.until("the run", "return location.pathname.startsWith('/runs/') && hydrated()").await;
    let both = "return document.querySelector('.st').textContent.includes('2 in the job')
        && document.querySelector('.run-title h1').textContent.includes('from the model checker')
        && !/Never paid|Inconclusive/.test(document.querySelector('.stage').textContent)";
    chrome.until("both inside", both).await;
    chrome.save_screenshot("homework-keep-run").await;
    chrome.client.back().await.unwrap();
    chrome.until("the editor again", LIVE).await;

    chrome.write(" ").await;
    chrome.press("Grade").await;
    let is_refused = "return document.querySelector('#h-error').textContent.startsWith('Your answer is empty')";
    chrome.until("the refusal of an empty answer", is_refused).await;

    // Submit code with a typo. The page shows the error's line and column, and highlights that line.
    chrome.write(&keep::EXERCISE.model.replace("zero = \"Stopped\"", "zero = \"Stoped\"")).await;
    chrome.press("Grade").await;
    chrome
        .until(
            "the position of the error",
            "return document.querySelector('#h-result b')?.textContent === 'Line 12, column 8.'",
        )
        .await;
    chrome.until("the marked line", "return document.querySelector('.paint .mark:nth-child(12)') !== null").await;
    chrome.save_screenshot("homework-keep-error").await;

    chrome.write(keep::EXERCISE.model).await;
    chrome.press("Grade").await;
    chrome
        .until("the answer passed", "return document.querySelector('#h-result .res-passed')?.textContent === 'Passed'")
        .await;
    chrome.until("the discussion", "return document.querySelector('#h-after .prose') !== null").await;
    chrome
        .until("the tick in the bar", "return document.querySelector('#h-bar [aria-current] .sn.done') !== null")
        .await;
    chrome.until("four attempts", "return document.querySelectorAll('#h-attempts li').length === 4").await;
    chrome.save_screenshot("homework-keep-passed").await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn exercise_can_be_done_by_keyboard_only() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/homework/redlock", lab.url)).await.unwrap();
    chrome.until("the editor", LIVE).await;
    let area = chrome.client.wait().for_element(Locator::Id("h-text")).await.unwrap();
    area.click().await.unwrap();
    area.send_keys(CONTROL_ENTER).await.unwrap();
    chrome.until("the answer failed", "return document.querySelector('#h-result .viol-chip') !== null").await;

    // Tab indents the selected lines. Ctrl+Z undoes that. Enter starts a new line with the same indentation.
    chrome.write("a\n  b").await;
    for (keys, expected) in [
        ("\u{e009}a\u{e000}\u{e004}", "  a\n    b"),          // Ctrl+A, Tab
        ("\u{e009}z", "a\n  b"),                              // Ctrl+Z
        ("\u{e009}\u{e010}\u{e000}\u{e007}c", "a\n  b\n  c"), // Ctrl+End, Enter, c
        ("(\u{e007}d\u{e009}/", "a\n  b\n  c(\n    # d"),     // (, Enter, d, Ctrl+/
    ] {
        area.send_keys(keys).await.unwrap();
        chrome.until(expected, &format!("return document.getElementById('h-text').value === {expected:?}")).await;
    }
    chrome.press("Reset to the starter code").await;
    chrome.until("the starter code", "return !!document.getElementById('h-other')").await;
    chrome.press("Continue from here").await;
    chrome.until("the editor", "return !!document.querySelector('.editor.live textarea:not([readonly])')").await;
    let area = chrome.client.find(Locator::Id("h-text")).await.unwrap();

    // Tab indents. After Escape, Tab moves the focus out of the editor.
    area.click().await.unwrap();
    chrome.script("document.getElementById('h-text').setSelectionRange(0, 0)").await;
    area.send_keys(TAB).await.unwrap();
    chrome.until("the line is indented", "return document.getElementById('h-text').value.startsWith('  quorum')").await;
    chrome.until("the focus is still in the editor", "return document.activeElement.id === 'h-text'").await;
    area.send_keys(ESCAPE).await.unwrap();
    area.send_keys(TAB).await.unwrap();
    chrome.until("the focus has left the editor", "return document.activeElement.id !== 'h-text'").await;

    // The draft is still there after a reload.
    chrome
        .until("the draft is saved", "return document.getElementById('h-kept').textContent.startsWith('Draft saved')")
        .await;
    chrome.refresh().await;
    chrome
        .until("the draft is restored", "return document.getElementById('h-text').value.startsWith('  quorum')")
        .await;

    chrome.until("the editor", LIVE).await;
    chrome.write(redlock::EXERCISE.model).await;
    let area = chrome.client.wait().for_element(Locator::Id("h-text")).await.unwrap();
    area.send_keys(CONTROL_ENTER).await.unwrap();
    chrome
        .until("the answer passed", "return document.querySelector('#h-result .res-passed')?.textContent === 'Passed'")
        .await;
    chrome.save_screenshot("homework-redlock-passed").await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn exercise_on_a_real_store_fails_then_passes() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/homework", lab.url)).await.unwrap();
    chrome.press("Release only if it is yours").await;
    chrome.until("the editor", LIVE).await;
    chrome.press("Grade").await;
    chrome
        .until_within(
            GRADING_LIMIT,
            "the answer failed",
            "return document.querySelector('#h-result .viol-chip') !== null",
        )
        .await;
    chrome
        .until("the third schedule failed", "return document.querySelector('.sched .fail .n')?.textContent === '3'")
        .await;
    chrome.until("the failing step", "return document.querySelector('#h-result .seq .fail') !== null").await;
    chrome.save_screenshot("homework-release-failed").await;

    assert_eq!(chrome.script(WHO).await, "A,,B,A");

    chrome.write(release::EXERCISE.model).await;
    chrome.until("the result is marked as old", "return document.querySelector('.res-old') !== null").await;
    // Grading continues after the learner leaves the page that started it.
    chrome.fetched("/api/homework/release/grading", "POST", release::EXERCISE.model).await;
    chrome.refresh().await;
    let passed = "return document.querySelector('#h-result .res-passed')?.textContent === 'Passed'";
    chrome.until_within(GRADING_LIMIT, "the answer passed", passed).await;
    let listed = release::EXERCISE.text.split(":::").find_map(|part| {
        let rows = part.strip_prefix("cases\n")?;
        Some(rows.lines().count())
    });
    let all = format!("return document.querySelectorAll('.sched .r').length === {}", listed.unwrap());
    chrome.until("all schedules are listed", &all).await;
    chrome.save_screenshot("homework-release-passed").await;
    chrome.press("Show it").await;
    chrome
        .until(
            "the first test case",
            "return document.querySelector('.seq')?.textContent.includes('DEL lock:settle → 1')",
        )
        .await;
    chrome.press("Next exercise").await;
    chrome.until("the next exercise", "return location.pathname === '/homework/renew'").await;
    chrome.close().await;
}

/// The remaining exercises, each with the number of the test case that its starter code fails.
const OTHERS: [(&str, &str); 7] = [
    ("acquire", "1"),
    ("optimistic", "1"),
    ("lease", "5"),
    ("claim", "3"),
    ("fence", "3"),
    ("pay", "3"),
    ("rescue", "2"),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn all_other_exercises_fail_then_pass() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    for (number, (slug, fails_in)) in (1..).zip(OTHERS) {
        chrome.client.goto(&format!("{}/homework/{slug}", lab.url)).await.unwrap();
        chrome.until("the editor", LIVE).await;
        chrome.press("Grade").await;
        let failed = "return document.querySelector('#h-result .viol-chip') !== null";
        chrome.until_within(GRADING_LIMIT, &format!("{slug} failed"), failed).await;
        let there = format!("return document.querySelector('.sched .fail .n')?.textContent === '{fails_in}'");
        chrome.until(&format!("{slug} failed in {fails_in}"), &there).await;
        chrome.save_screenshot(&format!("homework-{slug}-failed")).await;
        check_no_box_scrolls(&chrome).await;
        check_code_is_beside(&chrome, "#h-result .seq .fail").await;
        if slug == "lease" {
            check_run_of_sessions(&chrome).await;
        }
        chrome.write(course::homework::exercise(slug).unwrap().model).await;
        chrome.press("Grade").await;
        let passed = "return document.querySelector('#h-result .res-passed')?.textContent === 'Passed'";
        chrome.until_within(GRADING_LIMIT, &format!("{slug} passed"), passed).await;
        chrome.save_screenshot(&format!("homework-{slug}-passed")).await;
        let done = format!("return document.querySelectorAll('#h-bar .sn.done').length === {number}");
        chrome.until(&format!("{number} are done"), &done).await;
    }
    chrome.close().await;
}

/// Opens the run of a failed homework submission, in which database sessions act instead of replicas. Checks that the
/// page lists what each session did and highlights the violation.
async fn check_run_of_sessions(chrome: &Chrome) {
    let open =
        "location.href = '/runs/' + document.querySelector('#h-result a[href$=scenario]').pathname.split('/')[3]";
    chrome.script(open).await;
    chrome.until("the run", SESSIONS).await;
    let broken = "return document.querySelector('.seq .fail .viol')?.textContent.includes('that clock was wrong')";
    chrome.until("the step that broke the rule", broken).await;
    assert_eq!(chrome.script(WHO).await, "A,B", "the session of each step");
    assert_eq!(chrome.script("return document.querySelector('main button') === null").await, true, "only the picture");
    assert_eq!(chrome.overflow(1440).await, 0, "wider than the screen");
    chrome.save_screenshot("homework-run-of-sessions").await;
    chrome.press("Back to the exercise").await;
    chrome.until("the editor again", LIVE).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn exercise_works_without_scripts() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.forbid_scripts().await;
    chrome.client.goto(&format!("{}/homework/keep", lab.url)).await.unwrap();
    let area = chrome.client.wait().for_element(Locator::Id("h-text")).await.unwrap();
    area.send_keys("# mine\n").await.unwrap();
    chrome.press("Save the draft").await;
    // The form reloads the page. Wait for the new text, because the old page has the same element.
    let kept = Locator::XPath("//*[@id='h-kept'][starts-with(normalize-space(.), 'Draft saved')]");
    chrome.client.wait().for_element(kept).await.unwrap();
    chrome.press("Grade").await;
    let failed = chrome.client.wait().for_element(Locator::Css("#h-result .viol-chip")).await.unwrap();
    assert_eq!(failed.text().await.unwrap(), "Failed");
    let area = chrome.client.wait().for_element(Locator::Id("h-text")).await.unwrap();
    let text = area.prop("value").await.unwrap().unwrap();
    assert!(text.ends_with("# mine\n"), "{text}");
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn break_is_played_on_the_stage() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.client.goto(&format!("{}/homework/break", lab.url)).await.unwrap();
    puzzles::play(&one, "break-redlock").await;
    one.wait_for("#h-part-0 .done").await;
    one.press("Continue").await;
    one.wait_for_text("#h-form", "Crash node 3.").await;
    one.press_selector("[value*=written][type=radio]").await;
    grade_form(&one, "Failed").await;
    one.wait_for("[role=radiogroup].fail").await;
    check_all_is_in_view(&one).await;
    one.reload().await;
    one.press_selector("[value*=lock-row][type=radio]").await;
    grade_form(&one, "Passed").await;
    one.wait_for_text("#h-after", "Let the clock of node 3 jump.").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn choose_is_a_form() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.client.goto(&format!("{}/homework/choose", lab.url)).await.unwrap();
    one.wait_for("[data-hydrated]").await;
    grade_form(&one, "Failed").await;
    one.wait_for_text(".hw-story.fail", "Redlock needs 5 independent nodes").await;
    one.until("six failed stories", "return document.querySelectorAll('.hw-part.fail').length === 6").await;
    let drawn =
        "return [...document.querySelectorAll('.hw-story')].map(story => +!!story.querySelector('.tl')).join('')";
    one.until("a timeline for each story that ran", &format!("{drawn} === '011111'")).await;
    assert_eq!(one.overflow(1440).await, 0);
    for (name, label) in [
        ("story1.strategy", "Redis SET NX"),
        ("story2.guard", "Current fencing token"),
        ("story3.guard", "Idempotency key"),
        ("story4.lease_ms", "1.5 s"),
        ("story4.renew", "On"),
        ("story5.strategy", "Optimistic claim"),
        ("story6.strategy", "Redlock"),
    ] {
        let select = one.client.find(Locator::Css(&format!("[name='{name}']"))).await.unwrap();
        select.select_by_label(label).await.unwrap();
    }
    // The last choice survives even if it has not reached the server yet.
    one.reload().await;
    one.wait_for_text("[name='story6.strategy'] :checked", "Redlock").await;
    grade_form(&one, "Passed").await;
    one.wait_for_text("#h-after table", "Optimistic claim").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn own_scripts_pay_twice_on_the_stage_and_then_pass() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    one.client.goto(&format!("{}/homework/your-lock", lab.url)).await.unwrap();
    one.until("the editors", LIVE).await;
    one.write_in("h-acquire", acquire::EXERCISE.model).await;
    one.write_in("h-renew", "\nreturn 1 != 2").await;
    grade(&one, "Error in your code").await;
    one.wait_for_text(".editor:has(#h-renew) .mark", "!=").await;
    one.write_in("h-renew", renew::EXERCISE.model).await;
    grade(&one, "Failed").await;
    one.wait_for_text(".lock-nights", "paid twice").await;
    one.wait_for(".night.selected .tl").await;
    check_no_box_scrolls(&one).await;
    check_code_is_beside(&one, ".night.selected").await;
    one.press_selector("[aria-label='Watch night 5']").await;
    one.wait_for(".lab[data-ready]").await;
    one.wait_for_text(".lab-said", "the tick fires on A").await;
    let step_to_reply = "const card = document.querySelector('.st-script')?.textContent ?? '';
        if (card.includes('The reply of your release: 1') && card.includes('EXISTS')) return true;
        document.body.dispatchEvent(new KeyboardEvent('keydown', { key: 'ArrowRight', bubbles: true }))";
    one.until("the script and its reply", step_to_reply).await;
    one.press("On to night 6").await;
    one.wait_for_text("[data-ready] h1", "Night 6").await;
    one.press("Where it went wrong").await;
    one.wait_for_text(".lab-said", "Redis tells B no").await;
    one.press("To the result").await;
    one.until("the editors", LIVE).await;

    one.write_in("h-release", release::EXERCISE.model).await;
    for (name, label) in [("lease_ms", "1 min"), ("wait_ms", "30 s"), ("done_mark", "On")] {
        let select = one.client.find(Locator::Css(&format!("[name='settings.{name}']"))).await.unwrap();
        select.select_by_label(label).await.unwrap();
    }
    grade(&one, "Passed").await;
    let is_told = "return document.querySelector('main').innerText.includes('Paid twice')";
    assert_eq!(one.script(is_told).await, false, "the seventh night waits for the guess");
    one.resize(1366, 657).await;
    one.script("document.querySelector('.seventh').scrollIntoView({ block: 'end', behavior: 'instant' })").await;
    one.script("document.querySelector('[name=guess]').click()").await;
    one.until("the seventh night", is_told).await;
    let is_in_view = "return document.querySelector('#h-told .night').getBoundingClientRect().bottom <= innerHeight";
    one.until("the seventh night in view", is_in_view).await;
    one.wait_for_text("#h-told .night.selected .tl", "pays again").await;
    one.press_selector("[aria-label='Watch night 5']").await;
    one.wait_for(".lab[data-ready]").await;
    one.press("Back to the exercise").await;
    one.until("the earlier guess", "return document.querySelector('[name=guess]')?.checked").await;
    one.until("the seventh night again", is_told).await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_grading_that_a_crash_interrupts_says_so_where_its_result_would_be() {
    let mut lab = Served::start();
    let link = SlowLink::to(&lab).await;
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    one.client.goto(&format!("{}/homework/your-lock", link.url)).await.unwrap();
    one.until("the editors", LIVE).await;
    one.write_in("h-acquire", "\nreturn 1 != 2").await;
    grade(&one, "Error in your code").await;

    one.write_in("h-acquire", acquire::EXERCISE.model).await;
    // No request of the page fails, as in a background tab that sleeps through the restart.
    let polls = "GET /api/homework/your-lock/grading";
    let before = link.count(polls);
    link.set(polls, Handling::Hold);
    one.press_selector("#h-grade").await;
    link.has_seen(polls, before + 1).await;
    lab.process.kill().unwrap();
    lab.process.wait().unwrap();
    lab.start_again();
    link.set(polls, Handling::Pass);

    one.wait_for_text("#h-result:not(:has(#h-report)) [role=alert]", "The server stopped during grading").await;
    let is_in_view = "const box = document.querySelector('#h-interrupted').getBoundingClientRect();
        return box.top >= 0 && box.bottom <= innerHeight";
    one.until("the message in view", is_in_view).await;
    one.write_in("h-acquire", "\nreturn 1 != 2").await;
    grade(&one, "Error in your code").await;
    one.wait_for("#h-result:not(:has([role=alert]))").await;
    one.client.clone().close().await.unwrap();
}

async fn grade(one: &Learner, expected: &str) {
    let before = one.script("return document.querySelectorAll('#h-attempts li').length").await;
    one.press_selector("#h-grade").await;
    let result = format!(
        "return document.querySelectorAll('#h-attempts li').length > {before}
            && document.querySelector('#h-result [aria-label=Result]')?.textContent"
    );
    let result = one.value_within(GRADING_LIMIT, "the result", &result).await;
    assert!(result.as_str().unwrap().starts_with(expected), "{result}");
}

async fn grade_form(one: &Learner, expected: &str) {
    grade(one, expected).await;
    assert_eq!(one.script("return document.querySelector('main :is(textarea, pre)') === null").await, true, "no TOML");
}

async fn check_no_box_scrolls(chrome: &Chrome) {
    let scrolling = "return [...document.querySelectorAll('main *:not(.sr, select, .ed-b)')]
        .filter(box => box instanceof HTMLElement && getComputedStyle(box).overflow !== 'visible')
        .filter(box => box.scrollHeight > box.clientHeight + 1 || box.scrollWidth > box.clientWidth + 1)
        .map(box => box.className || box.id)";
    for (width, height) in [(390, 844), (1366, 657), (1440, 900)] {
        chrome.resize(width, height).await;
        assert_eq!(chrome.script(scrolling).await, json!([]), "at {width}");
        assert_eq!(chrome.overflow(width).await, 0, "at {width}");
    }
}

/// Checks that the editor and its button are in view beside this part of a failure, on a laptop too.
async fn check_code_is_beside(chrome: &Chrome, failure: &str) {
    let hidden = format!(
        "const failure = document.querySelector('{failure}');
        failure.scrollIntoView({{ block: 'center', behavior: 'instant' }});
        return ['.ed-b', '#h-grade'].filter(css => {{
            const box = document.querySelector(css).getBoundingClientRect();
            return box.top < 0 || box.bottom > innerHeight || box.left < failure.getBoundingClientRect().right;
        }})"
    );
    for (width, height) in [(1366, 657), (1440, 900)] {
        chrome.resize(width, height).await;
        assert_eq!(chrome.script(&hidden).await, json!([]), "at {width}");
    }
}

/// Checks that the task, the answer, the longest hint and the result fit a window of 1440×900 together.
async fn check_all_is_in_view(chrome: &Chrome) {
    let below = "document.querySelector('.hw-hints label:last-of-type').click();
        return ['article.hw-t', '#h-form', '.hw-hints', '#h-result']
            .filter(css => document.querySelector(css).getBoundingClientRect().bottom + scrollY > 900)";
    assert_eq!(chrome.script(below).await, json!([]), "below the fold");
}

/// A script that returns who made each step of a test case.
const WHO: &str =
    "return [...document.querySelectorAll('.seq li')].map(step => step.querySelector('.st-badge')?.textContent).join()";

/// A script that returns true once a run page lists the run's database sessions.
const SESSIONS: &str = "return location.pathname.startsWith('/runs/') && document.querySelector('.seq') !== null";

/// A script that returns true once the editor is hydrated.
const LIVE: &str = "return document.querySelector('.editor.live .paint .ln') !== null";

impl Chrome {
    /// Replace the content of the editor, as by pasting.
    async fn write(&self, text: &str) {
        self.write_in("h-text", text).await;
    }

    async fn write_in(&self, id: &str, text: &str) {
        let script = "const area = document.getElementById(arguments[1]); area.focus(); area.select();
            document.execCommand('insertText', false, arguments[0]);";
        self.client.execute(script, vec![json!(text), json!(id)]).await.unwrap();
    }
}
