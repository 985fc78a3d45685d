//! A page says when it cannot work, and why.

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;
use crate::slow_link::{Handling, SlowLink};

const DIMMED: &str =
    "return [...document.querySelectorAll('.lab-step, .opt')].map(it => getComputedStyle(it).opacity < 1)";

async fn says(one: &Learner, text: &str) {
    one.until(text, &format!("return document.body.innerText.includes({text:?})")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --full runs it"]
async fn by_mouse_through_a_slow_load_a_failed_load_and_a_panic() {
    let lab = Served::start();
    let link = SlowLink::to(&lab).await;
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    let open = async |path: &str| one.client.goto(&format!("{}{path}", link.url)).await.unwrap();
    link.set(".wasm", Handling::Hold);
    for (path, is_dimmed) in [("/lesson/1?scene=two", false), ("/lab", true)] {
        open(path).await;
        says(&one, "still loading").await;
        assert_eq!(one.script(DIMMED).await[0], is_dimmed, "{path}");
    }
    link.set(".wasm", Handling::Pass);
    one.until_ready().await;
    assert_eq!(one.script(DIMMED).await[0], false);
    assert_eq!(one.script("return document.body.innerText.includes('still loading')").await, false);

    for file in [".wasm", "/aegis.js", "/load.js", "/hydrate.js"] {
        link.set(file, Handling::Drop);
        open("/lab").await;
        says(&one, "could not be loaded").await;
        link.set(file, Handling::Pass);
        one.navigate_by(".page-failed button").await;
        one.until_ready().await;
    }

    // Leptos panics if it cannot create an element.
    one.script("document.createElement = Node.prototype.cloneNode = () => { throw Error('broken on purpose') }").await;
    one.key('1').await;
    says(&one, "has stopped working").await;
    one.navigate_by(".page-crashed button").await;
    one.until_ready().await;
    assert!(one.console().await.iter().any(|line| line.contains("panicked")));

    assert_eq!(one.script("return document.body.innerText.includes('too old')").await, false);
    one.before_each_page("delete HTMLElement.prototype.popover").await;
    open("/lesson/glossary").await;
    says(&one, "Safari 17.2").await;
    one.close().await;
}
