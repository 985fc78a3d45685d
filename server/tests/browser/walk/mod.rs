//! Walks through every run and activity of the lesson, including learner mistakes and page reloads. Each test runs once
//! by mouse, and once by keyboard. The walk by keyboard includes the extras.

mod editor;
mod matrix;
pub mod puzzles;
mod scenes;

use app::lesson::pages::Lesson;
use app::lesson::scenes::data::{Activity, SceneData};

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

macro_rules! walks {
    ($($name:ident: $steps:expr, $size:expr;)*) => {$(
        mod $name {
            use super::*;

            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "needs the page and a browser: scripts/test --full runs it"]
            async fn by_mouse() {
                walk(InputDevice::Mouse, $steps, $size).await;
            }

            #[tokio::test(flavor = "multi_thread")]
            #[ignore = "needs the page and a browser: scripts/test --all runs it"]
            async fn by_keyboard() {
                walk(InputDevice::Keyboard, $steps, DESKTOP).await;
            }
        }
    )*};
}

const DESKTOP: (u32, u32) = (1440, 900);
const PHONE: (u32, u32) = (390, 844);

// Lesson steps 6 and 8 share a test, because step 8 needs the matrix results from step 6.
walks! {
    steps_1_and_2: &[1, 2], DESKTOP;
    steps_3_and_4: &[3, 4], DESKTOP;
    step_5: &[5], PHONE;
    steps_6_and_8: &[6, 8], DESKTOP;
    step_7: &[7], DESKTOP;
}

async fn walk(device: InputDevice, steps: &[u8], (width, height): (u32, u32)) {
    let lab = Served::start();
    let learner = Learner::open(device, width, height).await;
    learner.to_step(&lab, 1).await;
    for &step in steps {
        learner.follow_step(&format!("/lesson/{step}")).await;
        first_answer_is_near(&learner).await;
        let scenes = Lesson::step(step).unwrap().page.scenes.iter();
        for (index, scene) in scenes.filter(|scene| !scene.is_extra || device == InputDevice::Keyboard).enumerate() {
            if scene.is_extra {
                learner.to_scene(&scene.id).await;
            } else if index > 0 {
                learner.press_selector(&format!(":is(.dock, .puzzle) .btn-main[name=scene][value={}]", scene.id)).await;
                learner.until(&scene.id, &format!("return location.search === '?scene={}'", scene.id)).await;
            }
            match &scene.activity {
                None => scenes::play(&learner, step, scene).await,
                Some(Activity::Puzzle(id)) => {
                    puzzles::play(&learner, id).await;
                    learner.wait_for_text(&format!(".scene-tab[value={}]", scene.id), "Solved").await;
                    scenes::next_is_at_the_bottom_right(&learner).await;
                }
                Some(Activity::Tradeoffs(_)) => {
                    guess(&learner, scene).await;
                    tradeoffs(&learner).await;
                    learner.inspect("tradeoffs", true).await;
                }
                Some(Activity::AppTests(_)) => {
                    guess(&learner, scene).await;
                    learner.wait_for_text(".app-tests section:first-child samp", "FAILED").await;
                    learner.wait_for_text(".app-tests section:last-child samp", "PASSED").await;
                    learner.inspect("app-tests", true).await;
                }
                Some(_) => activity(&learner, step, &scene.id).await,
            }
        }
        let is_done = "#l-steps [aria-current] .sn.done";
        learner.wait_for(is_done).await;
        if let Some(exercise) = Lesson::step(step).unwrap().page.exercises.first() {
            let last = Lesson::step(step).unwrap().page.scenes.iter().rfind(|scene| scene.table().is_some());
            if let Some(last) = last {
                learner.to_scene(&last.id).await;
            }
            learner.wait_for(&format!(":is(.dock, .puzzle) a[href='{}']", exercise.path)).await;
        }
        learner.reload().await;
        learner.wait_for(is_done).await;
    }
    learner.close().await;
}

/// Each guess shows its own cell, and only the last shows the rest.
async fn guess(learner: &Learner, scene: &SceneData) {
    const SHOWN: &str = "[...document.querySelectorAll('.guessed .oc')]
        .filter(chip => chip.checkVisibility({ visibilityProperty: true })).length";
    for (index, guess) in scene.guesses.iter().enumerate() {
        learner.wait_for(&format!(".dock [name=predict][value={}]", guess.id)).await;
        learner.until("only the guessed cells", &format!("return {SHOWN} === {index}")).await;
        learner.inspect(&guess.id, index == 0).await;
        learner.submit("choice", &guess.choices[1].value).await;
    }
    learner.wait_for_phase("keep").await;
    learner.until("the whole table", &format!("return {SHOWN} > 20")).await;
    scenes::next_is_at_the_bottom_right(learner).await;
}

async fn tradeoffs(learner: &Learner) {
    let shown = "return [...document.querySelectorAll('.tradeoffs a[href$=\"pg-lease/crash-before-paying\"]')]
        .filter(link => link.checkVisibility()).map(link => link.textContent).join()";
    for outcome in ["Paid late", "Never paid"] {
        assert_eq!(learner.script(shown).await, outcome);
        match learner.device {
            InputDevice::Mouse => learner.press_selector(".to-switch label").await,
            InputDevice::Keyboard => {
                learner.tab_to(&crate::device::by(".to-switch input")).await;
                learner.key(' ').await;
            }
        }
    }
}

async fn first_answer_is_near(learner: &Learner) {
    learner.wait_for(".dock:focus, .pz[data-ready] .pz-goal:focus").await;
    for _ in 0..6 {
        learner.key('\u{e004}').await;
        if learner.script("return document.activeElement.matches('.dock :is(.opt, .btn-main), .lab-step')").await
            == true
        {
            return;
        }
    }
    panic!("the first answer is more than six presses of Tab away");
}

async fn activity(learner: &Learner, step: u8, task: &str) {
    learner.wait_for_phase("activity").await;
    match (step, task) {
        (6, "a") => matrix::races(learner).await,
        (7, "a") => editor::holds_and_fails(learner).await,
        (7, "b") => editor::command_line(learner).await,
        (7, "c") => editor::same_seed_twice(learner).await,
        (8, "a") => matrix::costs(learner).await,
        (8, "c") => matrix::lock_and_guard(learner).await,
        (8, "d" | "q") => quiz(learner, step, task).await,
        _ => panic!("the walk lacks activity {step}{task}"),
    }
    learner.wait_for(".dock [name=finish]").await;
    learner.inspect(&format!("{step}-{task}"), true).await;
    learner.submit("finish", task).await;
    learner.wait_for_phase("keep").await;
}

/// Skips the first question of the main quiz. Answers each of the others first wrongly, then correctly.
async fn quiz(learner: &Learner, step: u8, task: &str) {
    let scene = Lesson::step(step).unwrap().scene(task).unwrap();
    if !scene.is_extra {
        learner.press("Skip this question").await;
    }
    for question in scene.quiz().iter().skip(usize::from(!scene.is_extra)) {
        learner.wait_for(&format!(".dock:not(:has([name=finish])) [value={}]", question.id)).await;
        learner.answer(question, false).await;
        learner.wait_for(".quiz-again a").await;
        learner.answer(question, true).await;
        learner.wait_for_text(".dock-k", "0 right on the first try").await;
        learner.wait_for(".quiz:not(:has(.quiz-again))").await;
        if !learner.script("return document.querySelector('.dock [name=finish]') !== null").await.as_bool().unwrap() {
            learner.press("Next question").await;
        }
    }
}
