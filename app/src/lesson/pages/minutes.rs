//! Computes from a scene's text how long it takes a learner who makes no mistake. Code and labels on the stage count as
//! part of the picture, and captions count for as long as they are shown.

use course::lesson::finale;
use course::lesson::learner_test::{ASSERTIONS, BUGS, FAULT_POINTS, FAULTS, LearnerTest};
use course::lesson::minutes::{LearnerEffort, WORDS_PER_CONCLUSION, WORDS_PER_MOVE, words};
use course::lesson::puzzle::{self, Puzzle};
use film::{PictureKind, SyncMoment, SyncPoint};

use super::{Lesson, StepText};
use crate::lesson::scenes::data::{Activity, Question, SceneData};
use crate::stage::player::step_ms;

/// The words in the table of trade-offs. The server makes that table, and its test checks this number.
pub const TRADEOFF_WORDS: usize = 489;
/// The words that a learner reads of step 7's two recorded tests. The server's test checks this number too.
pub const APP_TEST_WORDS: usize = 215;
/// The short route leaves out the finale's last job.
pub const OF_FINALE: u8 = finale::MINUTES + finale::new_job::MINUTES;
/// The words on the button that leads on.
const NEXT_BUTTON_WORDS: usize = 4;
/// The learner tries a lease that is too short, one that is too long, and a renewed one. Each takes two clicks.
const LEASES_TRIED: usize = 3;
/// One of those tries shows this share of the scene's captions, on average.
const LEASE_CAPTION_PERCENT: usize = 75;
/// The fleet needs the four runs of its table. The guess starts one, and the others take a flip and a start each.
const FLEET_RUNS: usize = 4;
const FLEET_CLICKS: usize = 6;

/// The minutes of a step without its extras, rounded.
pub fn of_step(number: u8) -> u8 {
    (Lesson::step(number).map_or(0.0, step_seconds) / 60.0).round() as u8
}

pub(super) fn step_seconds(text: &StepText) -> f64 {
    text.page.scenes.iter().filter(|scene| !scene.is_extra).map(|scene| scene_seconds(text, scene)).sum()
}

pub(super) fn scene_seconds(text: &StepText, scene: &SceneData) -> f64 {
    let max_runs = match scene.picture {
        PictureKind::Fleet => FLEET_RUNS,
        PictureKind::Lease => 2 * LEASES_TRIED,
        _ => usize::MAX,
    };
    let results = scene.runs.iter().take(max_runs).map(|run| &run.after);
    let switch = scene.switch.iter().flat_map(|switch| [&switch.label, &switch.html]);
    let texts = [&scene.html, &scene.headline, &scene.after]
        .into_iter()
        .chain(&scene.strike_label)
        .chain(results)
        .chain(switch);
    let has_new_picture = !matches!(scene.activity, Some(Activity::Quiz(_)));
    let mut effort = LearnerEffort {
        words: NEXT_BUTTON_WORDS + texts.map(|text| words(text)).sum::<usize>(),
        clicks: 1 + usize::from(scene.strike_label.is_some()),
        pictures: usize::from(has_new_picture),
        puzzles: 0,
    };
    let mut sync_points = text.sync_points.get(&scene.id).cloned().unwrap_or_default();
    if scene.decision().is_some() {
        sync_points = text.sync_points_after(scene, None);
    }
    for question in scene.prediction.iter().chain(&scene.guesses) {
        effort.words +=
            question_words(question) + question.choices.iter().map(|choice| words(&choice.note)).sum::<usize>();
        effort.clicks += 1;
    }
    scene.key_question.iter().for_each(|question| add_question(&mut effort, question));
    match &scene.activity {
        Some(Activity::Quiz(questions)) => questions.iter().for_each(|question| add_question(&mut effort, question)),
        Some(Activity::Puzzle(id)) => puzzle::find(id).iter().for_each(|puzzle| add_puzzle(&mut effort, puzzle)),
        Some(Activity::Tradeoffs(_)) => effort.words += TRADEOFF_WORDS,
        Some(Activity::AppTests(_)) => effort.words += APP_TEST_WORDS,
        None if scene.picture == PictureKind::Test => {
            add_test_form(&mut effort);
            sync_points = LearnerTest::default().sync_points(&[]);
        }
        None if scene.picture == PictureKind::Lease => {
            effort.puzzles += 1;
            effort.clicks += 2 * LEASES_TRIED;
            let count = LEASES_TRIED * sync_points.len() * LEASE_CAPTION_PERCENT / 100;
            sync_points = sync_points.iter().cycle().take(count).cloned().collect();
        }
        None if scene.switch.is_some() => {
            effort.clicks += 2;
            sync_points = scene.runs.iter().flat_map(|run| text.sync_points_of(&scene.id, &run.script)).collect();
        }
        None if scene.picture == PictureKind::Fleet => {
            effort.clicks += FLEET_CLICKS;
            // A wave either stays out or runs, and the former has the longer captions.
            sync_points.retain(|sync_point| sync_point.moment != SyncMoment::Runs);
            sync_points = vec![sync_points; FLEET_RUNS].concat();
        }
        _ => {}
    }
    effort.seconds() + sync_points.iter().map(|SyncPoint { caption, .. }| step_ms(caption) / 1000.0).sum::<f64>()
}

fn question_words(question: &Question) -> usize {
    words(&question.html) + question.choices.iter().map(|choice| words(&choice.html)).sum::<usize>()
}

/// The learner answers, reads the reply, and goes on.
fn add_question(effort: &mut LearnerEffort, question: &Question) {
    let reply = words(&question.after) + question.right().map(|choice| words(&choice.note)).sum::<usize>();
    effort.words += question_words(question) + reply;
    effort.clicks += 2;
}

fn add_puzzle(effort: &mut LearnerEffort, puzzle: &Puzzle) {
    let moves = puzzle.approaches.first().and_then(|approach| approach.solution).map_or(0, |solution| solution().len());
    effort.words += words(puzzle.goal) + words(puzzle.situation) + moves * WORDS_PER_MOVE + WORDS_PER_CONCLUSION;
    effort.clicks += moves;
    effort.puzzles += 1;
    if let Some(remedy) = &puzzle.remedy {
        // A move that is played back has about two captions.
        effort.words += words(remedy.button) + words(remedy.title) + 2 * moves * WORDS_PER_MOVE + WORDS_PER_CONCLUSION;
        effort.clicks += 1;
    }
}

/// The learner reads all choices, moves the fault, and runs the test.
fn add_test_form(effort: &mut LearnerEffort) {
    effort.words += BUGS.iter().map(|option| words(option.text)).sum::<usize>();
    effort.words += FAULTS.iter().map(|option| words(option.text)).sum::<usize>();
    effort.words += FAULT_POINTS.iter().map(|option| words(option.text)).sum::<usize>();
    effort.words += ASSERTIONS.iter().map(|option| words(option.text)).sum::<usize>();
    effort.clicks += 2;
    effort.pictures += 1;
    effort.puzzles += 1;
}
