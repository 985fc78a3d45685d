//! Rules for the texts of all steps: they match the tasks, are precise about guarantees, and are not too long.

use std::collections::BTreeSet;

use course::lesson::{Check, SHORT_ROUTE, STEPS, finale, puzzle, scripts};
use film::PictureKind;

use super::{Lesson, minutes, short_route};
use crate::lesson::scenes::data::SceneData;
use crate::lesson::scenes::job_setup::StripItem;
use crate::ui::markup::term_id;

/// The allowed number of words in a lesson step, with its extras and its explanation.
const WORDS: std::ops::RangeInclusive<usize> = 500..=3700;
/// The maximum number of words that a learner must read in a lesson step before reaching its first button.
const BEFORE_FIRST_PRESS: usize = 120;

fn lesson() -> &'static Lesson {
    Lesson::get().unwrap_or_else(|problems| panic!("{}", problems.join("\n")))
}

/// Counts the words of a text, without directives and hints.
fn words(text: &str) -> usize {
    let lines = text.lines().filter(|line| !line.starts_with(":::") && !line.starts_with("? "));
    lines.flat_map(str::split_whitespace).filter(|word| word.chars().any(char::is_alphanumeric)).count()
}

#[test]
fn the_texts_open_every_scenario_and_no_other() {
    let scenes = lesson().steps.values().flat_map(|text| &text.page.scenes);
    let runs = scenes
        .filter(|scene| scene.picture != PictureKind::Test && scene.activity.is_none())
        .flat_map(|scene| &scene.runs);
    let names = runs.map(|run| run.script.clone());
    let mut unused: BTreeSet<&str> = scripts::files().map(|(name, _)| *name).collect();
    for name in names {
        assert!(scripts::find(&name).is_some(), "there is no scenario {name}");
        unused.remove(name.split('@').next().unwrap());
    }
    assert_eq!(unused, BTreeSet::new());
}

#[test]
fn steps_and_finale_take_60_minutes_at_most() {
    let steps: Vec<f64> = lesson().steps.values().map(|text| minutes::step_seconds(text) / 60.0).collect();
    assert!(steps.iter().sum::<f64>() + f64::from(minutes::OF_FINALE) <= 60.0, "{steps:.2?}");
    assert!(super::minutes() <= 60, "rounded, {steps:.2?} are too many");
    for text in lesson().steps.values() {
        let watched =
            |scene: &&SceneData| !scene.is_extra && scene.activity.is_none() && scene.picture != PictureKind::Test;
        for scene in text.page.scenes.iter().filter(watched) {
            assert!(text.sync_points[&scene.id].len() > 1, "the captions of {} are not counted", scene.id);
        }
    }
}

#[test]
fn the_short_route_keeps_its_time_and_leads_to_the_finale() {
    let mut seconds = f64::from(finale::MINUTES) * 60.0;
    let mut path = short_route::path(SHORT_ROUTE[0]);
    for (step, scene) in SHORT_ROUTE {
        assert_eq!(path, short_route::path((step, scene)));
        let text = Lesson::step(step).unwrap();
        seconds += minutes::scene_seconds(text, text.scene(scene).unwrap());
        path = short_route::next_link(step, scene).unwrap().path;
    }
    assert_eq!(path, "/lesson/fix?route=short");
    assert!(seconds <= f64::from(short_route::MINUTES) * 60.0, "{seconds}");
}

#[test]
fn no_caption_plays_at_more_than_200_words_a_minute() {
    for sync_point in lesson().steps.values().flat_map(|text| text.sync_points.values().flatten()) {
        let minutes = crate::stage::player::step_ms(&sync_point.caption) / 60_000.0;
        assert!((words(&sync_point.caption) as f64 / minutes).round() <= 200.0, "{}", sync_point.caption);
    }
}

#[test]
fn quiz_and_glossary_use_the_terms_of_the_field() {
    let quiz = format!("{:?}", Lesson::step(8).unwrap().quiz().collect::<Vec<_>>());
    for word in ["safety", "liveness", "mutual exclusion", "critical section"] {
        assert!(quiz.contains(word) && lesson().terms.iter().any(|term| term.word == word), "{word}");
    }
}

/// The quiz counts as a watched scene.
#[test]
fn the_lesson_keeps_the_learner_busy() {
    let mut hands_on = Vec::new();
    for (number, text) in &lesson().steps {
        let main = text.page.scenes.iter().filter(|scene| !scene.is_extra).map(SceneData::is_hands_on);
        assert!(main.clone().any(|is| is), "step {number} has nothing to do on the stage");
        hands_on.extend(main);
    }
    assert!(hands_on.iter().filter(|is| **is).count() >= 10, "{hands_on:?}");
    assert!(hands_on.split(|is| *is).all(|watched| watched.len() <= 3), "{hands_on:?}");
}

fn main_scenes() -> impl Iterator<Item = &'static SceneData> {
    lesson().steps.values().flat_map(|text| &text.page.scenes).filter(|scene| !scene.is_extra)
}

#[test]
fn the_main_route_has_26_tabs_at_most_and_each_opener_comes_right_before_its_scene() {
    let scenes: Vec<&SceneData> = main_scenes().collect();
    assert!(scenes.iter().filter(|scene| scene.opens.is_none()).count() <= 26);
    for pair in scenes.windows(2) {
        assert!(pair[0].opens.iter().all(|id| *id == pair[1].id && pair[1].is_hands_on()), "{}", pair[0].id);
    }
}

#[test]
fn the_strip_shows_each_setting_from_its_introduction_on_and_marks_what_differs() {
    let strip = |step: u8, scene: &str| {
        let strip = Lesson::step(step).unwrap().scene(scene).unwrap().job.as_ref().unwrap();
        let item = |item: StripItem| {
            format!("{} {}{}", item.setting.titles().0, item.value, if item.is_changed { "*" } else { "" })
        };
        strip.items(&strip.setup).into_iter().map(item).collect::<Vec<_>>().join(", ")
    };
    assert_eq!(strip(1, "two"), "");
    assert_eq!(strip(2, "way"), "Store Postgres*, Key off*");
    assert_eq!(strip(5, "early"), "Store Postgres, Retry on, Renewal off*, Check on*, Key off");
    assert_eq!(strip(5, "p"), "Store Postgres, Retry on, Renewal off, Check on, Key off");
    assert!(strip(8, "partition").starts_with("Store varies"), "the strip must not name the lock before the decision");
}

#[test]
fn each_answer_in_the_partition_is_shown_on_both_nights() {
    let text = Lesson::step(8).unwrap();
    let scene = text.scene("partition").unwrap();
    for (answer, lock) in [("yes", "Redis key"), ("no", "Row lock")] {
        let sync_points = text.sync_points_after(scene, Some(answer));
        let (last, nights) = sync_points.split_last().unwrap();
        assert!(nights.iter().all(|night| !night.caption.contains("Redis") && !night.caption.contains("row lock")));
        assert!(last.run.is_none() && last.caption.contains("A Redis key says yes"));

        let ends = nights.iter().filter(|night| night.moment == film::SyncMoment::End);
        let labels: BTreeSet<&str> = ends.map(|end| &*scene.runs[end.run.unwrap()].label).collect();
        assert!(labels.into_iter().eq(["alive", "dead"].map(|fate| format!("{lock}, A {fate}"))), "{answer}");
    }
}

/// The lines of code of each of a scene's runs. A claim has lines of its own, which are a part of that strategy.
fn code_of(scene: &SceneData) -> Vec<String> {
    let setups = match scene.puzzle() {
        Some(id) => vec![(puzzle::find(id).unwrap().setup)()],
        None => scene.runs.iter().filter_map(|run| scripts::find(&run.script)).map(|script| script.setup).collect(),
    };
    let others = setups.iter().filter(|setup| setup.strategy != "pg-claim".into());
    others.flat_map(|setup| film::StageConfig::of(setup).lines).map(|line| line.text).collect()
}

#[test]
fn the_job_gains_each_line_in_the_open_and_in_this_order() {
    let mut firsts = Vec::new();
    for code in ["tickTime()", "retryUntilDone", "markDone", "renewInBackground", "lease.valid()", "lease.fence"] {
        let first = main_scenes().find(|scene| code_of(scene).iter().any(|line| line.contains(code))).unwrap();
        assert!(first.added_code.iter().any(|added| added == code), "{} does not mark {code} as new", first.id);
        firsts.push(first.id.as_str());
    }
    assert_eq!(firsts, ["key", "crash", "crash", "lease", "early", "token"]);
    for scene in main_scenes() {
        let code = code_of(scene);
        assert!(scene.added_code.iter().all(|added| code.iter().any(|line| line.contains(added))), "{}", scene.id);
    }
}

#[test]
fn no_script_of_a_main_scene_retries_in_the_place_of_the_job() {
    for run in main_scenes().flat_map(|scene| &scene.runs).filter(|run| scripts::retries(&run.script)) {
        assert!(scripts::find(&run.script).unwrap().setup.retry, "{}", run.script);
    }
}

#[test]
fn an_introduction_brings_at_most_two_new_terms() {
    let mut known = BTreeSet::new();
    for scene in main_scenes() {
        for html in [&scene.html].into_iter().chain(scene.switch.iter().map(|switch| &switch.html)) {
            let terms = html.split("\"term-").skip(1).filter_map(|rest| rest.split('"').next());
            let new: Vec<&str> = terms.filter(|term| known.insert(*term)).collect();
            assert!(new.len() <= 2, "{}: {new:?}", scene.id);
        }
    }
    assert!(known.contains("lease"), "{known:?}");
}

#[test]
fn each_wrong_answer_in_the_quiz_has_a_reason_and_leads_to_a_scene() {
    for question in lesson().steps.values().flat_map(|text| text.quiz()) {
        assert!(question.choices.iter().all(|choice| choice.right || !choice.note.is_empty()), "{}", question.id);
        let address = question.hint.split_once("href=\"/lesson/").unwrap().1.split('"').next().unwrap();
        let (step, scene) = address.split_once("?scene=").unwrap();
        let scene = Lesson::step(step.parse().unwrap()).unwrap().scene(scene).unwrap();
        assert!(question.hint.contains(&scene.title) && !scene.is_extra, "{}", question.id);
    }
}

#[test]
fn no_scene_that_finishes_a_step_links_to_another_page() {
    for (number, text) in &lesson().steps {
        for scene in text.page.scenes.iter().filter(|scene| !scene.is_extra) {
            assert!(!(scene.html.clone() + &scene.after).contains("href="), "step {number}, {}", scene.id);
        }
    }
}

#[test]
fn texts_have_a_reasonable_length_and_start_with_something_to_do() {
    for (number, source) in STEPS.iter().map(|step| (step.number, step.text)) {
        let count = words(source);
        assert!(WORDS.contains(&count), "step {number} has {count} words");
        // Count the words up to the end of the first `:::` block, because that block renders the page's first button.
        let (before, rest) = source.split_once("\n:::").unwrap();
        let asked = rest.split(":::").next().unwrap();
        let asked: Vec<&str> = asked.lines().filter(|line| !line.starts_with(['=', '+', '@', '!'])).collect();
        let count = words(before) + words(&asked.join("\n"));
        assert!(count <= BEFORE_FIRST_PRESS, "step {number} has {count} words before the first button");
    }
}

#[test]
fn text_and_tasks_match() {
    for (number, text) in &lesson().steps {
        let step = course::lesson::step(*number).unwrap_or_else(|| panic!("step {number} has no tasks"));
        assert!(text.tasks.iter().map(|task| &task.id).eq(step.tasks.iter().map(|task| task.id)), "step {number}");
        for (task, rules) in text.tasks.iter().zip(step.tasks) {
            let name = format!("task {number}{}", task.id);
            let has_scene = step.scenes.iter().any(|scene| scene.marks().any(|(task, _)| task == rules.id));
            assert!(has_scene || text.scene(rules.tab).is_some(), "{name} has no tab");
            // Scripted scenes need no hints, and puzzles bring their own.
            let needs_hints = matches!(rules.check, Check::Matrix(_) | Check::OwnRuns(_) | Check::LearnerTest(_));
            assert!(rules.hints.iter().all(|key| task.hints(key).is_some() == needs_hints), "hints of {name}");
            assert!(task.hints.keys().all(|key| key == "*" || rules.hints.contains(&&**key)), "hints of {name}");
            let marks: BTreeSet<&str> = task.marks.keys().map(String::as_str).collect();
            let wanted = if rules.marks.len() > 1 { rules.marks.iter().copied().collect() } else { BTreeSet::new() };
            assert_eq!(marks, wanted, "marks of {name}");
        }
        let mut ids = BTreeSet::new();
        for question in text.questions() {
            assert!(ids.insert(&question.id), "step {number} has two questions {}", question.id);
            let is_decision = text.page.scenes.iter().any(|scene| scene.decision() == Some(question));
            let has_answer = (1..question.choices.len()).contains(&question.right().count());
            assert!(has_answer || is_decision, "step {number}, {}", question.id);
        }
    }
}

/// A sentence may say "safe" or "correct" only if it names the failure, as in "safe against crashes".
#[test]
fn no_text_calls_something_safe_without_saying_against_what() {
    for (number, source) in STEPS.iter().map(|step| (step.number, step.text)) {
        let text = source.replace('\n', " ");
        for sentence in text.split(['.', '?', '!', ':']) {
            let lower = sentence.to_lowercase();
            let has_word = |word: &str| lower.split(|c: char| !c.is_alphanumeric()).any(|other| other == word);
            for word in ["safe", "safely", "correct", "correctly", "secure", "guaranteed", "guarantees", "bulletproof"]
            {
                assert!(
                    !has_word(word) || has_word("against"),
                    "step {number}: {word:?} needs `against` in:{sentence}."
                );
            }
        }
    }
}

/// The scenes that finish a step use a term only after a link to its explanation, and never use the engine's own words.
#[test]
fn no_term_comes_before_its_explanation() {
    let scenes = lesson().steps.values().flat_map(|text| &text.page.scenes).filter(|scene| !scene.is_extra);
    let mut read = String::new();
    for scene in scenes {
        read += &scene.html;
        read.extend(scene.switch.iter().map(|switch| switch.html.as_str()));
        for question in scene.prediction.iter().chain(&scene.key_question) {
            read += &question.html;
            read.extend(question.choices.iter().map(|choice| format!(" {} {} ", choice.html, choice.note)));
        }
        read += &format!("{} {} ", scene.headline, scene.after);
    }
    for term in [
        "tick",
        "replica",
        "idempotency key",
        "catalog",
        "handler",
        "claim",
        "owner token",
        "done mark",
        "safety",
        "liveness",
        "lease",
        "majority",
        "ShedLock",
        "critical section",
        "mutual exclusion",
        "row lock",
    ] {
        let mut uses = read.match_indices(term).filter(|(at, _)| read[..*at].ends_with([' ', '>']));
        let (at, _) = uses.next().unwrap_or_else(|| panic!("the lesson never says {term:?}"));
        assert!(read[..at].ends_with(&format!("term-{}\">", term_id(term))), "the first {term:?} has no link");
    }
    for word in ["slot", "sink", "epoch", "guard", "effect", "grant"] {
        assert!(!read.to_lowercase().contains(&format!(" {word}")), "the lesson says {word:?}");
    }
}

#[test]
fn scenes_and_their_questions_match() {
    for (number, text) in &lesson().steps {
        let step = course::lesson::step(*number).unwrap();
        for rules in step.scenes {
            let name = format!("step {number}, scene {}", rules.id);
            let scene = text.scene(rules.id).unwrap_or_else(|| panic!("{name} has no text"));
            assert_eq!(
                rules.stop.is_some(),
                scene.key_question.is_some() || scene.strike_label.is_some(),
                "{name}: what it stops for"
            );
            let needs_caption = rules.stop.is_some() && scene.runs.len() == 1;
            assert_eq!(text.stop_captions.contains_key(rules.id), needs_caption, "{name}: the caption of its stop");
            let has_hint = scene.key_question.iter().all(|key| !key.hint.is_empty());
            assert!(has_hint || scene.decision().is_some(), "{name}: a key question needs a hint");
            let is_explained = scene.runs.len() == 1
                || scene.picture == PictureKind::Test
                || scene.runs.iter().all(|run| !run.after.is_empty());
            assert!(is_explained, "{name}: each of several runs needs its own explanation");
        }

        assert!(text.page.explanation.contains("In practice"), "step {number} has no example from a real system");
    }
}

#[test]
fn every_step_ends_with_links_to_its_sources() {
    for (number, source) in STEPS.iter().map(|step| (step.number, step.text)) {
        let last = source.lines().rfind(|line| !line.is_empty()).unwrap();
        let sources = last.strip_prefix("Sources: ").unwrap_or_else(|| panic!("step {number} ends without sources"));
        let links: Vec<&str> = sources.split("](").skip(1).collect();
        assert!(!links.is_empty(), "step {number}: sources without an address");
        assert!(links.iter().all(|link| link.starts_with("https://")), "step {number}: {links:?}");
    }
}

#[test]
fn an_invalid_text_is_reported() {
    let terms = ["slot".to_owned()];
    let problems = |body: &str| super::read::step(&STEPS[0], &format!("# T\n\n> Q?\n\n{body}"), &terms).1;
    assert_eq!(problems("A [[slot]]."), Vec::<String>::new());
    for (body, says) in [
        ("A [[slat]].", "glossary"),
        (":::picture x\n:::", "unknown embed"),
        ("[paid once](matrix:pg-lease)", "a claim must be"),
        ("[maybe](matrix:pg-lease/pause)", "a claim must be"),
        ("a <b>b</b>", "raw HTML"),
        (":::scene nine | T\nText.\n+ alone | A\n= End.\n:::", "SCENES"),
        (":::scene one | T\nText.\n+ alone | A | maybe\n! So.\n= End.\n:::", "once, twice"),
        (":::scene one | T\nText.\n+ alone | A | once\n@ A dances | B\n! So.\n= End.\n:::", "no moment"),
        (":::guesses nine\n:::", "earlier scene"),
        (":::meet nine\n+ a\n- b\n:::", "earlier scene"),
        (":::activity a | T\nText.\n= End.\n:::", "matrix, editor or quiz task"),
        (":::task a | T\nText.\n? x :: one :: two\n:::", "three hints"),
        (":::prediction p\nWhat?\n- a | b\n:::", "lacks"),
    ] {
        let found = problems(body).join("; ");
        assert!(found.contains(says), "{body}: {found:?}");
    }
}
