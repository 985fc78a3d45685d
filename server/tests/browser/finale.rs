//! A learner fixes the job, watches a night on the way, and reads how a lock can be without effect.

use crate::common::LIMIT;
use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

/// Waits until a switch is on and all nights have a result. Inconclusive nights are run again.
pub async fn scores(learner: &Learner, switch: &str, score: &str) {
    let script = format!(
        "document.querySelector('.fix[data-ready] .btn-main[value=again]')?.click();
         return !!document.querySelector('.fix[data-ready]:not(:has(.oc-unsure)) [value={switch}][aria-checked=true]')"
    );
    learner.until_within(LIMIT, switch, &script).await;
    learner.wait_for_text(".fix-score", score).await;
}

async fn turn_on(learner: &Learner, switch: &str, score: &str) {
    learner.press_selector(&format!("[role=switch][value={switch}]")).await;
    scores(learner, switch, score).await;
    assert_eq!(learner.script("return document.activeElement.value").await, switch, "the switch has lost the focus");
}

async fn next_goal(learner: &Learner, label: &str) {
    learner.wait_for_text(".fix-goal", "You did it").await;
    learner.press("Next goal").await;
    learner.wait_for_text(".fix[data-ready] #fix-goal", label).await;
    assert_eq!(learner.script("return document.activeElement.id").await, "fix-goal");
    learner.wait_for("[value=lock]:disabled").await;
}

/// Runs the last job with the finale's solution, then with a claim, and goes back to the switches.
async fn new_job(learner: &Learner) {
    learner.follow(".fix-tools [href$=new-job]").await;
    learner.press("Run it").await;
    learner.wait_for_text(".fix-review", "only one job run at a time").await;
    learner.wait_for_text(".fix-try .tl-lanes", "skips").await;
    learner.inspect("new-job", true).await;

    learner.script("document.querySelector('[name$=strategy]').value = '\"pg-claim\"'").await;
    learner.press("Run it").await;
    learner.wait_for_text(".fix-review", "The right lock depends on the job.").await;
    learner.follow(".fix-tools [href='/lesson/fix']").await;
    scores(learner, "key", "6 of 6").await;
}

async fn fix_the_job(learner: Learner) {
    let lab = Served::start();
    learner.to_step(&lab, 8).await;
    learner.follow_step("/lesson/fix").await;
    learner.wait_for("[value=key]:disabled").await;
    turn_on(&learner, "lock", "4 of 6").await;
    learner.wait_for_text(".fix-code .fix-new", "@SchedulerLock").await;
    learner.press("Hint").await;
    learner.wait_for(".fix-hint").await;
    learner.press("Show me").await;
    scores(&learner, "at-least", "5 of 6").await;
    next_goal(&learner, "Goal 2 of 3").await;
    learner.press_selector("[role=switch][value=retry]").await;
    learner.wait_for_text("[value=retry] + #fix-asks:focus", "Guess first").await;
    learner.inspect("finale-guess", true).await;
    learner.key('1').await;
    scores(&learner, "retry", "3 of 6").await;
    learner.wait_for_text("#fix-said:focus", "You guessed none").await;
    learner.wait_for_text(".fix-review", "The retry saved one night, and broke three.").await;
    learner.wait_for_text("[data-night=crash-after-paying]", "was once").await;
    learner.inspect("finale", true).await;

    learner.follow("[data-night=crash-after-paying]").await;
    learner.wait_for_text(".run-finding", "died before it marked the tick as done").await;
    let step_on =
        "document.querySelector('.st-next').click(); return document.querySelectorAll('.st-payment').length === 2";
    learner.until("the second payment", step_on).await;
    learner.inspect("night", true).await;
    learner.follow(".run-title a").await;

    learner.wait_for("[value=key]:disabled").await;
    learner.key('4').await;
    scores(&learner, "renew", "4 of 6").await;
    next_goal(&learner, "Goal 3 of 3").await;
    learner.press_selector("[role=switch][value=key]").await;
    let place = "return document.querySelector('[value=planned-tick]')?.offsetTop";
    let place_at_first = learner.value("the answers", place).await;
    for (answer, reply) in [("uuid", "generate its own UUID"), ("current-time", "minutes after A")] {
        learner.press_selector(&format!("[value={answer}]")).await;
        learner.wait_for_text(".fix:has([value=key][aria-checked=false]) .fix-asks", reply).await;
        learner.wait_for(&format!("[value={answer}][aria-pressed=true]")).await;
        assert_eq!(learner.script(place).await, place_at_first, "the reply must not move the answers");
    }
    learner.press_selector("[value=planned-tick]").await;
    scores(&learner, "key", "6 of 6").await;
    learner.inspect("finale-won", false).await;
    learner.wait_for(".steps [aria-current] .done").await;
    learner.wait_for("[value=lock]:enabled").await;
    learner.wait_for(".fix-tools [href='/matrix?guard=unique-slot']:not([hidden])").await;
    learner.wait_for_text(".fix-nights header", "9 jobs, 8 bank calls").await;
    new_job(&learner).await;
    learner.follow(".fix-tools [href$='on=key']").await;
    scores(&learner, "key", "6 of 6").await;
    learner.wait_for_text(".fix-nights header", "12 jobs, 11 bank calls").await;
    learner.wait_for_text(".fix-review", "The key alone pays every night once.").await;
    learner.follow(".fix-tools [href*='on=lock,']:not([hidden])").await;
    learner.wait_for_text(".fix-nights header", "9 jobs, 8 bank calls").await;
    learner.navigate_by(".fix-tools [href$=in-effect]").await;
    learner.wait_for_text("details[open]", "@EnableSchedulerLock").await;
    learner.follow("main a[href='/lesson/fix']").await;
    learner.client.goto(&format!("{}/lesson", lab.url)).await.unwrap();
    learner.wait_for_text(".agenda-short", "You have fixed the job").await;
    learner.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page, a browser and axe-core: scripts/test --full runs it"]
async fn by_mouse() {
    fix_the_job(Learner::open(InputDevice::Mouse, 1440, 900).await).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn on_a_phone_long_notes_leave_room_for_the_cause_and_nothing_floats_over_a_fixed_job() {
    let lab = Served::start();
    let learner = Learner::open(InputDevice::Mouse, 390, 844).await;
    learner.client.goto(&format!("{}/lesson/fix?on=lock,retry,key", lab.url)).await.unwrap();
    scores(&learner, "key", "6 of 6").await;
    learner.wait_for_text("[data-night=long-job]", "former holder").await;

    let narrowest = "return Math.min(...[...document.querySelectorAll('.fix-cause')].map(cause => cause.offsetWidth))";
    assert!(learner.script(narrowest).await.as_u64().unwrap() > 130);
    let position = "return getComputedStyle(document.querySelector('.fix-tools [href$=new-job]')).position";
    assert_ne!(learner.script(position).await, "fixed");
    learner.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page, a browser and axe-core: scripts/test --all runs it"]
async fn by_keyboard_on_a_phone() {
    fix_the_job(Learner::open(InputDevice::Keyboard, 390, 844).await).await;
}
