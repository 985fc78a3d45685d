//! Drives a lesson scene as a learner would: predict the result, watch the runs or step through them, answer the
//! question at which the scene stops, and see the result.

use app::lesson::scenes::data::{Question, SceneData};
use film::Picture;

use crate::learner::Learner;

/// A script that pauses the run after its first change, so that it cannot finish while the test inspects the page.
const PAUSE: &str = "const button = document.querySelector('.dock .pause');
    const scrubber = document.querySelector('.st-scrubber input');
    if (button?.textContent.includes('Pause') && scrubber.max > 1) button.click();
    return button?.textContent.includes('Play')";

pub async fn play(learner: &Learner, step: u8, scene: &SceneData) {
    let name = |moment: &str| format!("{step}-{}-{moment}", scene.id);
    // Accessibility checks are slow, so run them only for scenes that show something that no other scene has.
    let with_axe = scene.key.is_some() || scene.picture != Picture::Stages || ["renew", "race"].contains(&&*scene.id);
    learner.at_moment("predict").await;
    learner.inspect(&name("predict"), with_axe).await;
    match &scene.prediction {
        Some(question) => learner.submit("choice", &question.choices[0].value).await,
        None if scene.picture == Picture::Test => own_test(learner, &name).await,
        None => learner.submit("open", &scene.runs[0].script).await,
    }
    if scene.picture == Picture::ByHand {
        by_hand(learner, scene, &name).await;
    } else if let Some(key) = &scene.key {
        learner.until("the picture is paused", PAUSE).await;
        learner.press_by(".st-next").await;
        learner.inspect(&name("watch"), with_axe).await;
        key_question(learner, key, &name("stop")).await;
    }
    learner.skip_to("keep").await;
    let is_visible = "return document.querySelector('.dock .btn-main').getBoundingClientRect().bottom <= innerHeight";
    learner.until("the next button is on the screen", is_visible).await;
    learner.inspect(&name("keep"), with_axe).await;
}

/// Answers the scene's main question wrongly, reloads the page, and then answers it correctly.
async fn key_question(learner: &Learner, key: &Question, name: &str) {
    learner.skip_to("stop").await;
    learner.sees(".theatre .look").await;
    learner.answer(key, false).await;
    learner.reload().await;
    learner.sees(".dock:not(:has([name=go_on])) .reply").await;
    learner.answer(key, true).await;
    learner.inspect(name, true).await;
    learner.press("See what happens").await;
    learner.sees(".playhouse:not([data-moment=stop])").await;
}

/// Runs a test whose fault comes too early, and then starts one that catches the bug.
async fn own_test(learner: &Learner, name: &impl Fn(&str) -> String) {
    learner.submit("test", "run").await;
    learner.skip_to("keep").await;
    learner.reads(".dock .reply", "nobody held the lock").await;
    learner.inspect(&name("miss"), true).await;
    learner.submit("test", "show").await;
    learner.pick("gap", "work").await;
    learner.reads(".test-file pre", "until = \"enter\"").await;
    learner.reads(".dock .reply", "as it starts the job").await;
    learner.submit("test", "run").await;
}

async fn by_hand(learner: &Learner, scene: &SceneData, name: &impl Fn(&str) -> String) {
    match scene.id.as_str() {
        "alone" => learner.step("AAAA").await,
        "key" => {
            learner.step("AA").await;
            learner.reads(".dock .reply", "came first").await;
            learner.inspect(&name("step"), true).await;
            learner.submit("back", "").await;
            learner.step("BBA").await;
        }
        "turn" => {
            learner.step("AB").await;
            learner.reads(".dock .reply", "has skipped").await;
            learner.reads(".dock h2", "Get this tick paid twice").await;
            learner.inspect(&name("step"), false).await;
            learner.submit("solve", &scene.runs[0].script).await;
            learner.at_moment("watch").await;
        }
        "version" => {
            learner.step("AA").await;
            learner.reads(".dock .reply", "won’t even try").await;
            learner.inspect(&name("step"), false).await;
            learner.submit("back", "").await;
            learner.step("BBAB").await;
        }
        "both" => {
            // The task is to make A and B overlap. That becomes impossible once A takes the lock before B has checked
            // it. The page says so, and the learner undoes the move.
            learner.step("AA").await;
            learner.reads(".dock .reply", "run at the same time any more").await;
            learner.inspect(&name("step"), true).await;
            learner.submit("back", "").await;
            learner.reads(".st-step[value=A]", "SET").await;
            learner.step("BA").await;
            learner.at_moment("stop").await;
            key_question(learner, scene.key.as_ref().unwrap(), &name("stop")).await;
            learner.reads(".dock .reply", "That’s it").await;
            learner.step("ABAB").await;
        }
        "atomic" => {
            // Running A to completion before B causes no contention, so the page asks for a retry.
            learner.step("AAABBB").await;
            learner.at_moment("retry").await;
            learner.reads(".dock h2", "You found another way to pay twice").await;
            learner.inspect(&name("retry"), true).await;
            learner.submit("open", &scene.runs[0].script).await;
            learner.step("BABB").await;
        }
        other => panic!("the walk lacks the moves of scene {other}"),
    }
}
