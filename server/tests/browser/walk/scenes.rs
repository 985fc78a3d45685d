//! Drives a lesson scene as a learner would: predict the result, watch the runs, answer the
//! question at which the scene stops, and see the result.

use app::lesson::scenes::data::{Question, SceneData};
use film::PictureKind;

use crate::device::{InputDevice, by};
use crate::learner::Learner;

/// A script that pauses the run after its first change, so that it cannot finish while the test inspects the page.
const PAUSE: &str = "const button = document.querySelector('.dock .pause');
    const slider = document.querySelector('[role=slider]');
    if (button?.textContent.includes('Pause') && slider.ariaValueMax > 1) button.click();
    return button?.textContent.includes('Play')";

/// What the last picture of a scene must show, and where.
const EVIDENCE: [(&str, &str, &str); 20] = [
    ("2-way", ".way-part.audit.here", "02:00 EXECUTED"),
    ("4-flow", ".flow-commands", "NX"),
    ("4-flow", ".flow-commands li:last-child", "'executed'"),
    ("5-crash", ".st-line.added", "retryUntilDone"),
    ("5-lease", ".tl-row:last-child", "B waited 8 min"),
    ("6-calm", ".tl-row:nth-child(2)", "Paid twice"),
    ("6-votes", ".tl-row:last-child", "3 of 5 nodes"),
    ("8-partition", ".dock [name=scene][value=switches]", "Set the faults"),
    ("2-next", ".tl-row.picked", "Lock the handler"),
    ("2-combined", ".tl-row:last-child .tl-lanes", "never paid"),
    ("4-stores", ".tl-row:nth-child(2) .st-store", "lost its keys"),
    ("4-stores", ".tl-row:nth-child(2) .st-row", "lock:settle-invoices"),
    ("4-stores", ".tl-row:last-child .st-store", "kept its rows"),
    ("4-request", ".st-pill.late", "acquire"),
    ("4-payment", ".to-bank .st-pill.lost", "accepted"),
    ("5-release", ".st-store", "A’s release freed B’s lock"),
    ("5-deploy", ".tl-row:last-child .tl-lanes", "shuts down"),
    ("8-token", ".st-check", "A’s 1 < highest seen 2"),
    ("6-cut", ".tl-lanes .tl-label.is-fault", "cut off"),
    ("7-kills", ".st-caption", " s, "),
];

pub async fn play(learner: &Learner, step: u8, scene: &SceneData) {
    let name = |moment: &str| format!("{step}-{}-{moment}", scene.id);
    // Accessibility checks are slow, so run them only for scenes that show something that no other scene has.
    let with_axe = scene.key_question.is_some()
        || scene.picture != PictureKind::Stages
        || ["partition", "race"].contains(&&*scene.id);
    learner.wait_for_phase("predict").await;
    learner.wait_for(".dock .lede").await;
    learner.inspect(&name("predict"), with_axe).await;
    if scene.picture == PictureKind::Switches {
        return partition(learner).await;
    }
    match &scene.prediction {
        Some(question) => learner.submit("choice", &question.choices[0].value).await,
        None if scene.picture == PictureKind::Test => own_test(learner, &name).await,
        None if scene.picture == PictureKind::Lease => learner.press("Run both nights").await,
        None => learner.submit("open", &scene.runs[0].script).await,
    }
    learner.wait_for("[data-moment]:not([data-moment=keep], [data-moment=predict])").await;
    if let Some(strike) = &scene.strike_label {
        learner.skip_to("stop").await;
        learner.inspect(&name("stop"), true).await;
        learner.press(strike).await;
        learner.wait_for(".scene-layout:not([data-moment=stop])").await;
    } else if scene.decision().is_some() {
        decide(learner, &name).await;
    } else if let Some(key) = &scene.key_question {
        learner.until("the picture is paused", PAUSE).await;
        learner.press_selector(".st-next").await;
        learner.inspect(&name("watch"), with_axe).await;
        key_question(learner, key, &name("stop")).await;
    }
    learner.skip_to("keep").await;
    match scene.picture {
        PictureKind::Fleet => fleet(learner).await,
        PictureKind::Flow | PictureKind::Crash => with_switch(learner, scene).await,
        PictureKind::Lease => lease(learner).await,
        PictureKind::Overview => one_machine(learner, scene).await,
        _ => {}
    }
    for (.., css, text) in EVIDENCE.iter().filter(|(id, ..)| *id == format!("{step}-{}", scene.id)) {
        learner.wait_for_text(css, text).await;
    }
    let is_visible = "return document.querySelector('.dock .btn-main').getBoundingClientRect().bottom <= innerHeight";
    learner.until("the next button is on the screen", is_visible).await;
    next_is_at_the_bottom_right(learner).await;
    learner.inspect(&name("keep"), with_axe).await;
}

pub async fn next_is_at_the_bottom_right(learner: &Learner) {
    let script = "const next = document.querySelector('.btn-next');
        const [button, panel] = [next, next.closest('.panel')].map(part => part.getBoundingClientRect());
        return panel.right - button.right < 24 && panel.bottom - button.bottom < 16";
    learner.until("Next is at the bottom right", script).await;
}

/// A stays hidden, and nothing names the lock, until the learner has answered.
async fn decide(learner: &Learner, name: &impl Fn(&str) -> String) {
    learner.skip_to("stop").await;
    learner.wait_for_text(".seat [data-replica=A]", "Alive or dead?").await;
    learner.wait_for_text(".seat .st-store", "silent for 10 min").await;
    let text = learner.script("return document.querySelector('.scene-layout > .stage').innerText").await.to_string();
    assert!(!["Redis", "Postgres", "renew"].iter().any(|word| text.contains(word)), "{text}");
    assert!(text.contains("acquire"), "B's request is on its wire: {text}");
    learner.inspect(&name("stop"), true).await;

    learner.submit("choice", "no").await;
    learner.wait_for_text(".seat [data-replica=A]", "Dead").await;
}

async fn one_machine(learner: &Learner, scene: &SceneData) {
    learner.submit("watch", &scene.runs[3].script).await;
    learner.wait_for_text(".of-machine .fleet-title", "Optimistic claim").await;
    learner.press("Back to all runs").await;
    learner.skip_to("keep").await;
}

/// Answers the scene's main question wrongly, reloads the page, and then answers it correctly.
async fn key_question(learner: &Learner, key: &Question, name: &str) {
    learner.skip_to("stop").await;
    learner.wait_for(".stage .look").await;
    learner.answer(key, false).await;
    learner.reload().await;
    learner.wait_for(".dock:not(:has([name=go_on])) .reply").await;
    learner.answer(key, true).await;
    learner.inspect(name, true).await;
    learner.press("See what happens").await;
    learner.wait_for(".scene-layout:not([data-moment=stop])").await;
}

/// Runs a test whose fault comes too early, and then starts one that catches the bug.
async fn own_test(learner: &Learner, name: &impl Fn(&str) -> String) {
    learner.submit("test", "run").await;
    learner.skip_to("keep").await;
    learner.wait_for_text(".dock .reply", "nobody held the lock").await;
    learner.inspect(&name("miss"), true).await;
    learner.submit("test", "show").await;
    learner.pick("gap", "work").await;
    learner.wait_for_text(".test-code:has(details:not([open]))", "runUntilJob(A);").await;
    learner.submit("test", "run").await;
    // The marker has left the first statement.
    learner.wait_for(".test-code .here:nth-child(n + 3)").await;
}

/// The guess has started the run with the lock alone.
async fn fleet(learner: &Learner) {
    learner.wait_for_text(".nights .lede", "The answer was “Three times”").await;
    learner.wait_for_text(".nights td[aria-current]", "Paid 3 times").await;
    for (switch, script, jobs) in [
        ("Idempotency key", "late@pg-lease+unique-slot", "3"),
        ("Lock", "late@none+unique-slot", "12"),
        ("Idempotency key", "late@none", "12"),
    ] {
        learner.press(switch).await;
        run_to_the_end(learner, script).await;
        learner.wait_for_text(".nights tr:has([aria-current]) .nights-jobs", jobs).await;
        learner.wait_for_text(".fleet-title", &format!("{jobs} calls to the bank")).await;
    }
}

async fn run_to_the_end(learner: &Learner, script: &str) {
    learner.submit("open", script).await;
    learner.wait_for_phase("watch").await;
    learner.skip_to("keep").await;
}

/// The first run has ended.
async fn with_switch(learner: &Learner, scene: &SceneData) {
    learner.wait_for(".stage:not(:has(.added)) + .dock:not(:has([name=scene]))").await;
    learner.press(&scene.switch.as_ref().unwrap().label).await;
    if scene.picture == PictureKind::Crash {
        learner.wait_for_text(".of-code .st-line.added", "retryUntilDone").await;
    }
    run_to_the_end(learner, &scene.runs[1].script).await;
}

/// Both nights have run with the slider's first lease, of twenty minutes.
async fn lease(learner: &Learner) {
    const LEFT: char = '\u{e012}';
    const RIGHT: char = '\u{e014}';
    let slide = async |key, count| {
        match learner.device {
            InputDevice::Keyboard => learner.tab_to(&by(".lease-slider input")).await,
            InputDevice::Mouse => _ = learner.script(&format!("{}.focus()", by(".lease-slider input"))).await,
        }
        for _ in 0..count {
            learner.key(key).await;
        }
    };
    learner.wait_for_text(".lease:not(:has([role=switch])) .lede", "too long").await;
    learner.wait_for_text(".lease tbody", "B waited 20 min").await;
    learner.wait_for_text(".nights-goals", "Expired while A’s task is still Running").await;
    slide(LEFT, 5).await;
    run_to_the_end(learner, "lease-slow-5").await;
    learner.wait_for_text(".nights-goals", "Safety").await;
    learner.press("Renew the lease").await;
    learner.wait_for_text(".st-line.added", "renewInBackground").await;
    match learner.device {
        InputDevice::Keyboard => slide(RIGHT, 1).await,
        InputDevice::Mouse => learner.press_selector(".lease thead th:nth-child(4)").await,
    }
    run_to_the_end(learner, "lease-slow-8-renewed").await;
}

async fn partition(learner: &Learner) {
    for (switches, script, outcome) in [
        (&["Cut A off"][..], "night-cut", "Paid twice"),
        (&["Row lock", "Crash A"], "night-cut-dead@pg-row-lock/no-bound", "Never paid"),
    ] {
        learner.wait_for(".nights:not(:has(a.btn-main))").await;
        for switch in switches {
            learner.press(switch).await;
        }
        learner.wait_for_text(".st-store", if script.contains("row-lock") { "Postgres" } else { "Redis" }).await;
        learner.wait_for_text(".nights .lede", "FOR UPDATE NOWAIT").await;
        learner.wait_for(".nights:not(:has([aria-current]))").await;
        run_to_the_end(learner, script).await;
        learner.wait_for_text(".nights td[aria-current]", outcome).await;
        learner.wait_for(".to-store.from-0.cut .st-break").await;
        learner.wait_for_text(".tl-lanes", "cut off").await;
        learner.wait_for_text(".st-replica .st-listing", "retryUntilDone").await;
        learner.inspect(&format!("8-switches-{outcome}"), true).await;
    }
}
