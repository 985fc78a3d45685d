//! The homework's pictures tell things in the order in which they happened.

use std::time::Duration;

use course::homework::exercise;
use serde_json::json;

use crate::common::served::Served;
use crate::device::{InputDevice, by};
use crate::learner::Learner;

const GRADING_LIMIT: Duration = Duration::from_secs(120);

/// Has an answer graded, and waits until the exercise's page has an element that matches `css`.
async fn graded(lab: &Served, slug: &str, answer: &str, css: &str) -> Learner {
    let learner = Learner::open(InputDevice::Mouse, 1366, 657).await;
    let page = format!("{}/homework/{slug}", lab.url);
    learner.client.goto(&page).await.unwrap();
    learner.fetched(&format!("/api/homework/{slug}/grading"), "POST", answer).await;
    learner.client.goto(&page).await.unwrap();
    learner.until_within(GRADING_LIMIT, css, &format!("return {} !== null", by(css))).await;
    learner
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_payment_is_drawn_below_the_statement_that_leads_to_it() {
    let lab = Served::start();
    let learner = graded(&lab, "pay", exercise("pay").unwrap().starter, ".seq-lane-1 .seq-pay").await;
    let are_below = "return [...document.querySelectorAll('.seq li:has(.seq-pay)')].map(step => {
        const box = css => step.querySelector(css).getBoundingClientRect();
        return box('.seq-pay .seq-arrow').top > box('.seq-act').bottom;
    })";
    assert_eq!(learner.script(are_below).await, json!([true, true]));
    learner.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_ticks_of_a_replayed_night_are_paid_when_the_bank_says_so() {
    let lab = Served::start();
    let learner = graded(&lab, "your-lock", exercise("your-lock").unwrap().model, ".seventh").await;
    let night_5 = learner.script(&format!("return {}.pathname", by("[aria-label='Watch night 5']"))).await;
    learner.client.goto(&format!("{}{}", lab.url, night_5.as_str().unwrap())).await.unwrap();
    learner.wait_for(".lab[data-ready]").await;
    let in_each_frame = "const drawn = () => new Promise(requestAnimationFrame);
        const press = key => document.querySelector('[role=slider]').dispatchEvent(new KeyboardEvent('keydown', { key }));
        const seen = new Set();
        press('Home');
        await drawn();
        while (!document.querySelector('.lab[data-at-end]')) {
            const ticks = [...document.querySelectorAll('.lab-tick > :last-child')].map(tick => tick.textContent.trim());
            seen.add(`${document.querySelectorAll('.st-payment').length}: ${ticks.join(', ')}`);
            press('ArrowRight');
            await drawn();
        }
        return [...seen]";
    let expected = [
        "0: Not due yet, Not due yet",
        "0: Not paid yet, Not due yet",
        "1: Paid once, Not due yet",
        "1: Paid once, Not paid yet",
        "2: Paid once, Paid once",
    ];
    assert_eq!(learner.script(in_each_frame).await, json!(expected));
    learner.close().await;
}
