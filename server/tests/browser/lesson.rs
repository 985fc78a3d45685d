//! Tests of features that all lesson steps share: term definitions, explanations and forms without JavaScript. Also
//! tests the guide at the end of the lesson.

use app::lesson::pages::Lesson;
use app::lesson::scenes::decision::MAX_CHARS;
use serde_json::{Map, Value, json};

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

/// The bytes that the page has loaded, apart from the wasm. `scripts/bench` measures that in a release build.
const TRANSFERRED: &str = "const all = [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')];
    return all.filter(entry => !/[/]events|[.]wasm/.test(entry.name)).map(entry => entry.transferSize).reduce((a, b) => a + b, 0)";
/// The maximum number of bytes that a lesson page may download.
const MAX_BYTES: u64 = 250_000;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn terms_and_explanation_open_in_place() {
    const ESCAPE: char = '\u{e00c}';
    let lab = Served::start();
    let one = Learner::open(InputDevice::Keyboard, 1440, 900).await;
    one.to_step(&lab, 1).await;
    let bytes = one.script(TRANSFERRED).await.as_u64().unwrap();

    one.press_by("[popovertarget=term-slot]").await;
    one.reads("#term-slot:popover-open", "One logical firing").await;
    one.inspect("term", true).await;
    one.key(ESCAPE).await;
    one.sees("body:not(:has(:popover-open)) [popovertarget=term-slot]:focus").await;

    one.press("Explanation").await;
    one.reads(":popover-open details:not([open]) summary", "gives away").await;
    one.key(ESCAPE).await;

    // The animation plays to its end without further input, and the run's result is saved.
    one.press("Run without an answer").await;
    one.sees(".dock[data-moment=keep]:focus").await;
    assert!((1000..MAX_BYTES).contains(&bytes), "{bytes} bytes transferred");
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn click_while_a_result_is_saved_is_not_lost() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Keyboard, 1440, 900).await;
    one.to_step(&lab, 1).await;
    let hold_saving = "const send = window.fetch;
        window.fetch = async request => {
            const form = await request.clone().text();
            if (form.includes('seen')) await new Promise(go => window.letGo = go);
            return send(request);
        }";
    one.script(hold_saving).await;
    one.press("Run without an answer").await;
    one.until("the result is being saved", "return window.letGo").await;
    let next = &Lesson::step(1).unwrap().page.scenes[1].id;
    one.press_by(&format!("button[name=scene][value={next}]")).await;
    one.script("window.letGo()").await;
    one.at_moment("predict").await;
    one.sees(".cell[name=watch][value=alone]").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn scene_with_moves_and_a_question_works_without_scripts() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.forbid_scripts().await;
    one.client.goto(&format!("{}/lesson/3", lab.url)).await.unwrap();
    let (a, b) = (".turns [value=A]", ".turns [value=B]");
    let until_question = [".found-t[value=both]", ".btn-quiet[name=open]", a, b, a, ".dock [value=overwrite]"];
    for button in until_question.into_iter().chain(["[name=go_on]", a, b, a, b, "[name=seen]"]) {
        one.navigate_by(button).await;
    }
    let cell = one.script("return document.querySelector('.cell[name=watch]').textContent").await;
    assert!(cell.as_str().unwrap().contains("both got in"), "{cell}");
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn decision_is_saved_and_the_fullest_guide_prints_on_one_page() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_step(&lab, 8).await;
    assert_eq!(one.fetched("/api/lesson/progress", "POST", &full_progress().to_string()).await, Value::Null);
    one.reload().await;
    one.follow("#l-steps a[href='/lesson/guide']").await;
    one.write("[name=job]", "</textarea><b>mail").await;
    one.reads("#decision [role=status]", "Saved.").await;
    one.reload().await;
    one.reads(".decision-text", "Job: </textarea><b>mail. Cost").await;
    assert_eq!(one.script("return document.querySelector('[name=job]').value").await, "</textarea><b>mail");

    let pdf = one.client.print(fantoccini::wd::PrintConfiguration::default()).await.unwrap();
    let pdf = String::from_utf8_lossy(&pdf);
    assert_eq!(pdf.matches("/Type /Page").count() - pdf.matches("/Type /Pages").count(), 1);
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn unsaved_decision_is_not_called_saved_and_survives_leaving_the_page() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_step(&lab, 8).await;
    one.follow("#l-steps a[href='/lesson/guide']").await;
    one.write("[name=job]", "mail").await;
    one.reads("#decision [role=status]", "Saved.").await;

    // Replace `fetch`, so that all further requests hang.
    one.script("window.fetch = () => new Promise(() => {})").await;
    one.write("[name=lock]", "last words").await;
    one.reads("#decision [role=status]", "Saving").await;
    one.reload().await;
    let is_stored = "fetch('/lesson/guide').then(page => page.text()).then(text => text.includes('last words'))";
    one.until("the text is stored", &format!("{is_stored}.then(is => window.found ||= is); return window.found")).await;
    one.close().await;
}

/// Builds a progress file with a result for every run, and a `decision` text of the maximum length.
fn full_progress() -> Value {
    let result = json!({ "run": "0".repeat(32), "result": { "words": "only A got in", "note": "paid twice" } });
    let tables = Lesson::get().unwrap().steps.iter().map(|(number, text)| {
        let runs = text.page.scenes.iter().flat_map(|scene| &scene.runs);
        (number.to_string(), runs.map(|run| (run.stage.clone(), result.clone())).collect::<Value>())
    });
    let text = "word ".repeat(MAX_CHARS / 5);
    let decision = json!({ "job": text, "cost": text, "lock": text, "check": text, "open": text });
    json!({ "version": 1, "answers": [], "proofs": [], "results": tables.collect::<Map<_, _>>(), "decision": decision })
}
