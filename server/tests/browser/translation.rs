//! A translated page stays current. No real translator works offline, so scripts imitate them, and translate to capitals.

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;
use crate::slow_link::{Handling, SlowLink};

/// Ways to replace a text node: Chrome's `font` elements, a plain node, and a sentence that is put together anew.
const TRANSLATORS: [&str; 3] = [
    "const font = document.createElement('font'); font.append(text); node.replaceWith(font)",
    "node.before(text); node.parentNode.removeChild(node)",
    "const font = document.createElement('font'); font.append(text);
     node.parentNode.replaceChildren(...[...node.parentNode.childNodes].map(other => other === node ? font : other))",
];

/// Opens a page, and has it translated before its program runs, and from then on.
async fn open_translated(one: &Learner, link: &SlowLink, path: &str, replace: &str) {
    link.set(".wasm", Handling::Hold);
    one.client.goto(&format!("{}{path}", link.url)).await.unwrap();
    one.script(&format!(
        "const translate = () => {{
            const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT), nodes = [];
            while (walker.nextNode()) nodes.push(walker.currentNode);
            for (const node of nodes) {{
                const text = node.data.toUpperCase();
                if (text !== node.data && !node.parentElement.closest('script, svg, [translate=no]')) {{ {replace} }}
            }}
        }};
        translate();
        setInterval(translate, 50)"
    ))
    .await;
    link.set(".wasm", Handling::Pass);
    one.wait_for("[data-page=ready]").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --full runs it"]
async fn by_mouse_in_the_finale() {
    let lab = Served::start();
    let link = SlowLink::to(&lab).await;
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    const RESULTS: &str = "[...document.querySelectorAll('[data-night] .oc')].map(it => it.textContent.trim()).join()";
    open_translated(&one, &link, "/lesson/fix", TRANSLATORS[0]).await;
    one.wait_for_text(".fix-score", "1 OF 6").await;
    one.press_selector("[role=switch][value=lock]").await;
    crate::finale::scores(&one, "lock", "4 OF 6").await;
    one.wait_for_text(".fix-code", "@SchedulerLock").await;
    let translated =
        one.value("the results", &format!("const all = {RESULTS}; return !/[a-z]/.test(all) && all")).await;
    one.reload().await;
    assert_eq!(translated, one.script(&format!("return {RESULTS}.toUpperCase()")).await);
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn captions_follow_and_code_and_values_stay() {
    let lab = Served::start();
    let link = SlowLink::to(&lab).await;
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    const CAPTION: &str = "document.querySelector('.lab-said').textContent.trim().toUpperCase()";
    for translator in TRANSLATORS {
        open_translated(&one, &link, "/lab", translator).await;
        one.press("START AGAIN").await;
        one.make_moves("A", &["ACQUIRE", "RUN", "PAY"]).await;
        one.wait_for_text(".st-row", "expires_at").await;
        one.press_selector(".lab-lease").await;
        one.make_moves("B", &["ACQUIRE", "RUN", "PAY", "RELEASE"]).await;
        one.make_moves("A", &["RELEASE"]).await;
        one.until_ready().await;
        // The outcome appears with B's payment, and makes way for the captions of each release. So one script both waits
        // for the last move and reads the caption.
        let events = one.log().await.len();
        let outcome = format!(
            "return document.querySelector('.lab[data-at-end]').dataset.seq >= {events}
                && document.querySelector('.lab-said').textContent.includes('PAID TWICE') && {CAPTION}"
        );
        let translated = one.value("the outcome", &outcome).await;
        one.refresh().await;
        one.until("the same caption without translation", &format!("return {CAPTION} === {translated}")).await;

        open_translated(&one, &link, "/homework/release", translator).await;
        one.write("#h-text", "return nothing").await;
        one.press_selector("#h-grade").await;
        one.wait_for_text(".res", "THE").await;
        one.wait_for_text(".paint", "return nothing").await;
    }
    one.close().await;
}
