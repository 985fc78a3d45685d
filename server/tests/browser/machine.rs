//! The lab's keys, and the strategy's own state machine in the drawer.

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn keys_make_moves_and_a_command_leads_to_its_state() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&lab).await;
    one.press("Row lock").await;
    one.wait_for_text("[data-step=A]", "acquire").await;
    for (key, button, text) in [
        ('1', "step", "run"),
        ('p', "pause", "Resume"),
        ('c', "pause", "Pause"),
        ('k', "crash", "Start"),
        ('z', "step", "run"),
    ] {
        one.key(key).await;
        one.wait_for_text(&format!("[data-ready] [data-replica=A] .lab-{button}"), text).await;
    }

    one.press("State machine").await;
    one.wait_for(".fleet-marker[aria-label='A: Running']").await;
    one.key('2').await;
    one.wait_for(".fleet-marker[aria-label='B: Skipped'] .c-b[style*=offset-path]").await;
    one.press_selector("#tab-commands").await;
    let state =
        one.value("the command's state", "return document.querySelector('.commands-text .link').textContent").await;
    one.press_selector(".commands-text .link").await;
    one.wait_for_text(".st-whole [aria-label*=pg-row-lock] .st-state.now", state.as_str().unwrap()).await;
    one.wait_for(".st-whole .st-edge.taken").await;
    one.wait_for(".mach-t .took .link").await;

    let transitions = domain::strategy::info("pg-row-lock").unwrap().transitions.len();
    for part in [".st-whole .st-edge", ".mach-t li"] {
        assert_eq!(one.value(part, &format!("return document.querySelectorAll('{part}').length")).await, transitions);
    }

    one.press_selector(".who-b").await;
    one.wait_for_text(".mach", "The path of A").await;
    let state = one.value("A's state", "return document.querySelector('.who-b > :last-child').textContent").await;
    one.wait_for_text(".st-whole.c-a .st-state.now", state.as_str().unwrap()).await;
    one.close().await;
}
