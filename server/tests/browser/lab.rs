//! The lab as a newcomer uses it: by hand, with incidents, and on timers.

use crate::common::nginx::{Access, in_front_of};
use crate::common::served::Served;
use crate::device::{ESCAPE, InputDevice};
use crate::learner::Learner;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn newcomer_by_mouse() {
    newcomer(InputDevice::Mouse, 1440, 900).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn newcomer_by_keyboard() {
    newcomer(InputDevice::Keyboard, 1440, 900).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn newcomer_on_a_phone() {
    newcomer(InputDevice::Mouse, 390, 844).await;
}

/// Makes a lease pay twice, stops that with a key, finds the SQL, and shares the run.
async fn newcomer(device: InputDevice, width: u32, height: u32) {
    let lab = Served::start();
    let one = Learner::open(device, width, height).await;
    one.to_lab(&lab).await;
    pause_past_the_lease(&one).await;
    one.wait_for_text(".lab-said", "Paid twice").await;
    one.wait_for_text(".lab-said", "by a former holder").await;
    one.inspect("lab-twice", true).await;

    one.choose_in("Checks", &["Idempotency key"]).await;
    pause_past_the_lease(&one).await;
    one.wait_for_text(".lab-said", "Paid late").await;
    one.wait_for_text(".lab-said", "repeat ignored").await;

    if device == InputDevice::Keyboard {
        one.press_selector("#tab-timeline").await;
        one.key(fantoccini::key::Key::Right.into()).await;
    } else {
        one.press_selector("#tab-commands").await;
    }
    one.script("document.querySelector('.commands-list').scrollTop = 0").await;
    one.press_selector(".commands tbody button").await;
    one.wait_for_text(".commands pre", "insert into locks").await;
    one.wait_for_text(".st-bank", "No payment yet").await;
    one.inspect("lab-commands", true).await;

    if width < height {
        one.press("Set-up").await;
    }
    one.press("This run").await;
    one.press("Share").await;
    let link = one.value("the link", "return document.querySelector('.share-link input').value").await;
    one.inspect("lab-share", true).await;
    one.client.delete_all_cookies().await.unwrap();
    one.client.goto(&format!("{}?tab=commands", link.as_str().unwrap())).await.unwrap();
    one.wait_for_text("[data-ready] .run-facts", "Idempotency key").await;
    one.wait_for_text(".lab-said", "Paid late").await;
    one.wait_for_text(".commands", "repeat ignored").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page, a browser and nginx: scripts/test --all runs it"]
async fn a_lease_pays_twice_behind_nginx() {
    let lab = Served::start();
    let proxy = in_front_of(&[&lab], Access::Plain);
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&proxy).await;
    pause_past_the_lease(&one).await;
    one.wait_for_text(".lab-said", "Paid twice").await;
    one.close().await;
}

async fn pause_past_the_lease(one: &Learner) {
    one.make_moves("A", &["acquire", "run"]).await;
    one.make_moves("B", &["acquire"]).await;
    one.wait_for_text("[data-step=B]", "retry").await;
    one.wait_for_text("[data-replica=B] .st-line[data-anchor=skip]", "retryUntilDone(tick); return;will retry").await;
    one.wait_for_text(".st-command > p", "0 rows").await;
    one.press("Whole statement").await;
    one.wait_for_text(".st-statement:popover-open", "values ('settle-invoices'::text").await;
    one.key(ESCAPE).await;
    one.press_selector("[data-replica=A] .lab-pause").await;
    one.wait_for_text("[data-replica=A] header", "Paused").await;
    // On a phone, the button may lie behind the caption until the learner scrolls.
    one.script("document.querySelector('.lab-lease').scrollIntoView({ block: 'nearest' })").await;
    one.press("Let the lease run out").await;
    one.make_moves("B", &["retry", "run", "pay", "release"]).await;
    one.press("Resume").await;
    one.wait_for_text("[data-replica=A] .st-note.old", "true, 10 min").await;
    one.make_moves("A", &["pay", "release"]).await;
    one.wait_for_text(".st-marks", "tick, set by").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn incident_uses_the_lock_that_was_just_clicked_and_can_be_undone() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&lab).await;
    one.script("for (const name of ['redlock', 'pg-claim', 'crash-before-paying']) document.querySelector(`[value=${name}]`).click()").await;
    one.wait_for_text(".lab-said", "Never paid").await;
    assert_eq!(one.log().await[0]["setup"]["strategy"], "pg-claim");
    while one.script("return card('A').querySelector('.lab-crash').textContent").await == "Start" {
        one.press_selector(".lab-undo:not([aria-disabled])").await;
        one.until_ready().await;
    }
    one.choose_in("Replica(A)", &["Run to the end"]).await;
    one.wait_for_text(".lab-said", "Paid once").await;
    one.press("Next tick").await;
    one.wait_for_text(".lab-tick + .lab-tick", "Not paid yet").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn timers_fill_the_strip_and_a_tick_can_be_replayed() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&lab).await;
    one.press("Set-up").await;
    one.write(".pop label:nth-of-type(3) input", "0\n").await;
    one.wait_for_text(".notices", "from 0.1 to 600 seconds").await;
    one.write(".pop label:nth-of-type(2) input", "2\n").await;
    one.press("More replicas").await;
    one.key(ESCAPE).await;
    one.press("No lock").await;
    one.press("On timers").await;
    one.wait_for_text(".lab-tick + .lab-tick", "Paid 3 times").await;
    one.wait_for(".lab:not(:has([data-step], .lab-undo, #tab-panel))").await;
    one.press("Hold the picture").await;
    one.press_selector(".lab-tick").await;
    one.wait_for_text(".lab:has(.lab-tick:first-child[aria-pressed=true]) .lab-said", "Paid 3 times").await;
    one.inspect("lab-timers", true).await;
    one.press("Back to live").await;
    one.wait_for(".lab-tick:last-child[aria-pressed=true]").await;
    one.press("Timeline").await;
    one.press("As a list").await;
    one.wait_for_text(".tl-list:not(.sr)", "3 jobs at once").await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn small_windows_keep_the_state_machines_and_the_label_of_step() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1366, 657).await;
    one.to_lab(&lab).await;
    one.make_moves("A", &["acquire", "run"]).await;
    one.wait_for_text("[data-step=A]", "pay").await;
    let count = async |css: &str, condition: &str| {
        one.script(&format!("return [...document.querySelectorAll('{css}')].filter(it => {condition}).length")).await
    };
    for height in [657, 700] {
        one.resize(1366, height).await;
        assert_eq!(count(".st-machine", "it.checkVisibility()").await, 3, "{height}");
        assert_eq!(count(".st-card", "it.scrollHeight > it.clientHeight + 1").await, 0, "{height}");
        let is_below = "it.getBoundingClientRect().bottom + scrollY > innerHeight";
        assert_eq!(count(".st, .tl, .lab-line", is_below).await, 0, "{height}");
    }
    for width in [800, 1000, 1200] {
        one.resize(width, 700).await;
        assert_eq!(count(".lab-step, .lab-step small", "it.scrollWidth > it.clientWidth + 1").await, 0, "{width}");
    }
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_stage_keeps_its_height_through_a_tick() {
    const HEIGHT: &str = "return document.querySelector('.st').offsetHeight";
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&lab).await;
    for (width, height) in [(1440, 900), (390, 844)] {
        one.resize(width, height).await;
        one.fetched("/api/lab/start", "POST", r#"{"set":{"strategy":"pg-lease"}}"#).await;
        // With the drawer open, the stage has no room to spare.
        one.client.goto(&format!("{}/lab?tab=timeline", lab.url)).await.unwrap();
        one.until_ready().await;
        let first = one.script(HEIGHT).await;
        for next in ["acquire", "run", "pay", "release"] {
            one.make_moves("A", &[next]).await;
            one.wait_for(".lab[data-ready][data-at-end]").await;
            assert_eq!(one.script(HEIGHT).await, first, "after {next} at {width}");
        }
    }
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn undo_shows_the_earlier_picture_before_the_server_answers() {
    /// Holds each Undo back until the test calls `pass` or `refuse`.
    const HOLD: &str = "const send = fetch;
        window.fetch = request => !request.url.includes('/back') ? send(request) : new Promise(answer => {
            window.pass = () => answer(send(request));
            window.refuse = () => answer(Response.json({ detail: 'The stores are gone.' }, { status: 409 }));
        })";
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&lab).await;
    one.script(HOLD).await;
    one.press_selector(".lab-crash").await;
    one.wait_for_text(".lab-crash", "Start").await;
    for (answer, crash, pause) in [("refuse()", "Start", "Pause"), ("pass()", "Crash", "Resume")] {
        one.press_selector(".lab-undo:not([aria-disabled])").await;
        one.wait_for_text(".lab-crash", "Crash").await;
        one.press_selector(".lab-pause").await;
        one.wait_for_text(".lab-said", "Your move is waiting").await;
        one.script(answer).await;
        one.until_ready().await;
        one.wait_for_text(".lab-crash", crash).await;
        one.wait_for_text(".lab-pause", pause).await;
        if answer == "refuse()" {
            one.wait_for_text(".notices", "The stores are gone.").await;
        }
    }
    one.close().await;
}
