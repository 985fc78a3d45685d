//! Drives each run of a lesson scene as a learner would: predict the result, watch the run or step through it, answer
//! the question at which playback pauses, and see the result.

use app::lesson::scenes::data::{Question, SceneData};

use crate::learner::Learner;

/// A script that pauses the animation as soon as it starts, so that it cannot finish while the test inspects the page.
const PAUSE: &str = "const button = document.querySelector('.dock .pause');
    if (button?.textContent.includes('Pause') && document.querySelector('.lane .now')) button.click();
    return button?.textContent.includes('Play')";

pub async fn play(learner: &Learner, step: u8, scene: &SceneData) {
    let name = |moment: &str| format!("{step}-{}-{moment}", scene.id);
    // Accessibility checks are slow, so run them only for scenes with a question. Those scenes cover every state of the
    // page.
    let with_axe = scene.key.is_some();
    learner.at_moment("predict").await;
    learner.inspect(&name("predict"), with_axe).await;
    learner.predict(&scene.prediction.as_ref().unwrap().choices[0].value).await;
    for (index, run) in scene.runs.iter().enumerate() {
        learner.submit("open", &run.stage).await;
        if scene.is_by_hand {
            by_hand(learner, scene, &name).await;
        } else if index == 0 {
            learner.until("the picture is paused", PAUSE).await;
            learner.press("Forward").await;
            learner.until("the picture is paused", PAUSE).await;
            learner.inspect(&name("watch"), with_axe).await;
            learner.press("Skip ahead").await;
            if let Some(key) = &scene.key {
                key_question(learner, key, &name("stop")).await;
            }
        }
        learner.skip_to("keep").await;
        let is_visible =
            "return document.querySelector('.dock .btn-main').getBoundingClientRect().bottom <= innerHeight";
        learner.until("the next button is on the screen", is_visible).await;
        learner.sees(&format!(".cell[name=watch][value='{}']", run.stage)).await;
    }
    learner.inspect(&name("keep"), with_axe).await;
}

/// Opens the legend, answers the scene's main question wrongly, reloads the page, and then answers it correctly.
async fn key_question(learner: &Learner, key: &Question, name: &str) {
    learner.skip_to("stop").await;
    learner.sees(".lane.look").await;
    learner.press("Legend").await;
    learner.reads("#legend:popover-open", "A bar: A believes").await;
    learner.press_by("#legend button").await;
    learner.sees("#legend:not(:popover-open) + a").await;
    learner.answer(key, false).await;
    learner.reload().await;
    learner.sees(".dock:not(:has([name=go_on])) .reply").await;
    learner.answer(key, true).await;
    learner.inspect(name, true).await;
    learner.press("See what happens").await;
    learner.sees(".dock:not([data-moment=stop])").await;
}

async fn by_hand(learner: &Learner, scene: &SceneData, name: &impl Fn(&str) -> String) {
    match scene.id.as_str() {
        "alone" => learner.step("AAAA").await,
        "both" => {
            // The task is to make A and B overlap. That becomes impossible once A takes the lock before B has checked
            // it. The page says so, and the learner undoes the move.
            learner.step("AA").await;
            learner.reads(".dock .reply", "cannot work at the same time any more").await;
            learner.inspect(&name("step"), true).await;
            learner.submit("back", "").await;
            learner.reads(".turns [value=A]", "take the lock").await;
            learner.step("BA").await;
            key_question(learner, scene.key.as_ref().unwrap(), &name("stop")).await;
            learner.reads(".dock .reply", "You did it").await;
            learner.step("ABAB").await;
        }
        "atomic" => {
            // Running A to completion before B causes no contention, so the page asks for a retry.
            learner.step("AAABBB").await;
            learner.at_moment("retry").await;
            learner.inspect(&name("retry"), true).await;
            learner.submit("open", &scene.runs[0].stage).await;
            learner.step("BABB").await;
        }
        other => panic!("the walk lacks the moves of scene {other}"),
    }
}
