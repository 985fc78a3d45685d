//! A list of all pages of the lab, with some content on each. Used by tests that check every page, and for screenshots.

use std::time::Duration;

use serde_json::{Value, json};

use crate::chrome::Chrome;
use crate::common::served::Served;

/// A recorded run, imported so that the list of runs is not empty.
const RECORDED: &str = include_str!("../../../app/src/home/collision.json");
/// Time limit for measuring a cell of the matrix.
const MEASURE_LIMIT: Duration = Duration::from_secs(90);

/// The URL-encoded actions that the page `/lab/moves` replays: fire a job, then advance replica A by one step.
const MOVES: &str = "fire+%3D+%7B+schedule+%3D+%22settle-invoices%22+%7D%3B+A";

/// Answers to all questions of `/diagnose`, whose result has timelines.
const ANSWERS: &str = "symptom=twice&runner=spring&process=other&gap=minutes&often=sometimes&first=slow&before=nothing\
                       &lock=shedlock&during=gone";

pub struct TestPage {
    pub name: &'static str,
    pub path: String,
    /// A script that returns true once the page is fully rendered.
    pub whole: &'static str,
    /// A script that prepares the loaded page for checks and screenshots.
    pub first: &'static str,
    /// True if the page has an error status, which the browser reports in its console.
    pub refused: bool,
}

const HEADING: &str = "return document.querySelector('main h1') !== null";
const EDITOR: &str = "return document.querySelector('.editor.live .paint .ln') !== null";
const TIMELINES: &str = "return document.querySelector('[data-hydrated] [aria-busy=false] .tl-label') !== null";
const STAGE: &str = "return hydrated()";

/// Creates sample data (stored runs, a measured matrix cell and submissions), and returns the list of all pages.
pub async fn test_pages(chrome: &Chrome, lab: &Served) -> Vec<TestPage> {
    chrome.client.goto(&format!("{}/runs", lab.url)).await.unwrap();
    let (a, b) = (import(chrome).await, import(chrome).await);
    measure(chrome, "none/two-at-once").await;
    submit(chrome, "keep", course::homework::keep::EXERCISE.starter).await;
    submit(chrome, "redlock", course::homework::redlock::EXERCISE.model).await;
    let place = |name, path: String, whole| TestPage { name, path, whole, first: "", refused: false };
    let refused = |name, path: &str| TestPage { refused: true, ..place(name, path.to_owned(), HEADING) };
    vec![
        place("start", "/".to_owned(), HEADING),
        TestPage {
            first: "document.getElementById('help-b').click()",
            ..place("help", "/".to_owned(), "return document.getElementById('help') !== null")
        },
        place("drawer", format!("/runs/{a}?tab=timeline"), STAGE),
        place("lab", "/lab".to_owned(), STAGE),
        TestPage {
            first: "document.querySelector('[data-menu=Setup]').click()",
            ..place("menu", "/lab".to_owned(), STAGE)
        },
        place("moves", format!("/lab/moves?do={MOVES}"), HEADING),
        place("matrix", "/matrix".to_owned(), HEADING),
        place("cell", "/matrix?cell=none/two-at-once".to_owned(), HEADING),
        place("race", "/matrix?race=two-at-once".to_owned(), HEADING),
        place("runs", "/runs".to_owned(), HEADING),
        place("run", format!("/runs/{a}"), STAGE),
        place("compare", format!("/runs/compare?run={a}&run={b}"), HEADING),
        place("choose", format!("/runs/compare?run={a}"), HEADING),
        place("agenda", "/lesson".to_owned(), HEADING),
        place("step", "/lesson/1".to_owned(), HEADING),
        place("own-test", "/lesson/7?scene=test".to_owned(), HEADING),
        place("editor", "/lesson/7?scene=a".to_owned(), HEADING),
        place("quiz", "/lesson/8?scene=d".to_owned(), HEADING),
        place("costs", "/lesson/8?scene=a".to_owned(), HEADING),
        place("finale", "/lesson/fix?on=lock,retry".to_owned(), "return !!document.querySelector('.fix[data-ready]')"),
        place("night", "/lesson/fix/long-pause?on=lock,retry".to_owned(), HEADING),
        place("diagnose", "/diagnose".to_owned(), HEADING),
        place("question", "/diagnose?symptom=twice&process=other".to_owned(), HEADING),
        place("look", "/diagnose?symptom=never&runner=spring&lock=shedlock&ask=look".to_owned(), HEADING),
        place("likeliest", format!("/diagnose?{ANSWERS}"), HEADING),
        place("causes", "/diagnose/twice".to_owned(), HEADING),
        place("own-lock", "/own-lock".to_owned(), HEADING),
        place("times", "/lesson/times?fill=suggestion".to_owned(), TIMELINES),
        place("guide", "/lesson/guide".to_owned(), HEADING),
        TestPage {
            first: "document.getElementById('explanation').showPopover(); document.querySelector('#explanation summary').click()",
            ..place("explanation", "/lesson/2".to_owned(), HEADING)
        },
        place("homework", "/homework".to_owned(), HEADING),
        place("failed", "/homework/keep".to_owned(), EDITOR),
        place("passed", "/homework/redlock".to_owned(), EDITOR),
        place("your-lock", "/homework/your-lock".to_owned(), EDITOR),
        place("exercise", "/homework/claim".to_owned(), EDITOR),
        place("built", "/homework/proved".to_owned(), HEADING),
        place("systems", "/systems".to_owned(), HEADING),
        place("no-application", "/app".to_owned(), HEADING),
        place("glossary", "/lesson/glossary".to_owned(), HEADING),
        place("certificate", "/lesson/certificate".to_owned(), HEADING),
        refused("problem", "/matrix?guard=luck"),
        refused("missing", "/no-such-page"),
    ]
}

/// Import the recorded run for this learner, and return its id.
pub async fn import(chrome: &Chrome) -> String {
    let made = chrome.fetched("/api/runs/import", "POST", RECORDED).await;
    made["run"].as_str().unwrap_or_else(|| panic!("the run was not imported: {made}")).to_owned()
}

/// Submits a prediction for a matrix cell, starts the cell's run, and waits for the result.
pub async fn measure(chrome: &Chrome, cell: &str) {
    chrome.fetched("/api/matrix/predictions", "POST", &json!({ "cell": cell, "covered": true }).to_string()).await;
    let begun = chrome.fetched("/api/matrix/runs", "POST", &json!({ "cell": cell }).to_string()).await;
    assert_eq!(begun["started"], 1, "{begun}");
    let measured = format!(
        "if (!window.asking) {{
           window.asking = true;
           fetch('/api/matrix').then(answer => answer.json()).then(({{ cells }}) => {{
             window.asking = false;
             window.measured = cells.find(({{ cell }}) => cell === '{cell}').measured;
           }});
         }}
         return window.measured"
    );
    chrome.until_within(MEASURE_LIMIT, "the result of the cell", &measured).await;
}

async fn submit(chrome: &Chrome, exercise: &str, text: &str) {
    let script = "const [exercise, text, done] = arguments, body = new URLSearchParams({ text, do: 'grade' });
        fetch(`/homework/${exercise}`, { method: 'POST', body })
          .then(answer => done(answer.status), error => done(String(error)));";
    let status = chrome.client.execute_async(script, vec![json!(exercise), json!(text)]).await.expect(exercise);
    assert_eq!(status, json!(200), "{exercise}");
}

impl Chrome {
    /// Calls `fetch` inside the page, and returns the JSON response.
    pub async fn fetched(&self, path: &str, method: &str, body: &str) -> Value {
        let script = "const [path, method, body, done] = arguments;
            fetch(path, { method, body, headers: { 'content-type': 'application/json' } })
              .then(answer => answer.text()).then(text => done(text ? JSON.parse(text) : null), error => done(String(error)));";
        let arguments = vec![json!(path), json!(method), json!(body)];
        self.client.execute_async(script, arguments).await.expect(path)
    }

    /// Opens a page, waits until it has loaded, and runs its preparation script.
    pub async fn visit(&self, lab: &Served, place: &TestPage) {
        self.client.goto(&format!("{}{}", lab.url, place.path)).await.unwrap();
        self.until(place.name, place.whole).await;
        if place.refused {
            let mut output = self.console().await;
            // The console also holds the browser's remarks on earlier pages.
            output.retain(|line| !line.starts_with("\"INFO\""));
            assert!(output.iter().all(|line| line.contains("Failed to load resource")), "{}: {output:?}", place.name);
        }
        self.script(place.first).await;
    }

    /// Switch to the light or dark theme, and wait until the colours have changed.
    pub async fn theme(&self, theme: &str) {
        self.script(&format!("document.documentElement.dataset.theme = '{theme}'")).await;
        let changed = "return !document.getAnimations().some(a => a.transitionProperty === 'background-color')";
        self.until("the colours have changed", changed).await;
    }
}
