//! Rules for the texts of all steps: they match the tasks, are precise about guarantees, and are not too long.

use std::collections::BTreeSet;

use course::lesson::{Check, STEPS};

use super::content::Lesson;

/// The allowed number of words in a lesson step.
const WORDS: std::ops::RangeInclusive<usize> = 600..=1800;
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
fn printed_guide_has_its_questions_and_terms() {
    let questions: usize = lesson().steps.values().map(|text| text.guide.matches("<li>").count()).sum();
    assert_eq!(questions, 5);
    for word in super::guide::TERMS {
        assert!(lesson().terms.iter().any(|term| term.word == word), "the glossary lacks {word}");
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
        let asked: Vec<&str> = asked.lines().filter(|line| !line.starts_with(['=', '+'])).collect();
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
            let mut scenes = step.scenes.iter().filter(|scene| scene.tasks.contains(&rules.id));
            assert!(scenes.clone().count() > 0 || text.scene(rules.id).is_some(), "{name} has no row in the table");
            // Tasks that the learner performs by hand need hints. Scripted scenes do not.
            let needs_hints =
                matches!(rules.check, Check::Matrix(_) | Check::OwnRuns(_)) || scenes.any(|scene| scene.is_by_hand);
            assert!(rules.hints.iter().all(|key| task.hints(key).is_some() == needs_hints), "hints of {name}");
            assert!(task.hints.keys().all(|key| key == "*" || rules.hints.contains(&&**key)), "hints of {name}");
            let marks: BTreeSet<&str> = task.marks.keys().map(String::as_str).collect();
            let wanted = if rules.marks.len() > 1 { rules.marks.iter().copied().collect() } else { BTreeSet::new() };
            assert_eq!(marks, wanted, "marks of {name}");
        }
        let mut ids = BTreeSet::new();
        for question in text.questions() {
            assert!(ids.insert(&question.id), "step {number} has two questions {}", question.id);
            let right = question.choices.iter().filter(|choice| choice.right).count();
            assert!(right == 1 || (question.several && right > 0), "step {number}, {}", question.id);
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

/// Where a step introduces a term, the first occurrence links to the glossary.
#[test]
fn new_terms_link_to_the_glossary() {
    const NEW: &[(u8, &[&str])] = &[
        (1, &["schedule", "slot", "replica", "effect", "sink", "guard"]),
        (2, &["strategy", "scope", "handler", "section"]),
        (3, &["attempt", "grant", "token", "gate"]),
        (4, &["epoch", "lease", "fault"]),
        (5, &["pause", "stubborn", "stale"]),
        (6, &["quorum", "cut", "takeover"]),
        (7, &["verdict", "seed"]),
        (8, &["max-seen"]),
    ];
    for (number, source) in STEPS.iter().map(|step| (step.number, step.text)) {
        let Some((_, terms)) = NEW.iter().find(|(step, _)| *step == number) else { continue };
        // Search only the text that readers see.
        let prose: String = source
            .lines()
            .filter(|line| !line.starts_with(":::") && !line.starts_with('%'))
            .collect::<Vec<_>>()
            .join("\n");
        for term in *terms {
            let first = prose.match_indices(term).find(|(at, _)| {
                let before = prose[..*at].chars().next_back().unwrap_or(' ');
                let after = prose[at + term.len()..].chars().next().unwrap_or(' ');
                !before.is_alphanumeric()
                    && !"-`_/".contains(before)
                    && !after.is_alphanumeric()
                    && !"-`_/".contains(after)
            });
            let (at, _) = first.unwrap_or_else(|| panic!("step {number} never says {term:?}"));
            assert!(prose[..at].ends_with("[["), "step {number}: the first {term:?} must link to the glossary");
        }
    }
}

#[test]
fn scenes_and_their_questions_match() {
    for (number, text) in &lesson().steps {
        let step = course::lesson::step(*number).unwrap();
        for rules in step.scenes {
            let name = format!("step {number}, scene {}", rules.id);
            let scene = text.scene(rules.id).unwrap_or_else(|| panic!("{name} has no text"));
            assert!(scene.prediction.is_some(), "{name} needs a prediction");
            assert_eq!(rules.stop.is_some(), scene.key.is_some(), "{name}: a stop needs a key question");
            assert!(scene.key.iter().all(|key| !key.hint.is_empty()), "{name}: a key question needs a hint");
            let is_explained = scene.runs.len() == 1 || scene.runs.iter().all(|run| !run.after.is_empty());
            assert!(is_explained, "{name}: each of several runs needs its own explanation");
        }
        assert!(step.scenes.iter().any(|scene| scene.stop.is_some()), "step {number} never stops for a question");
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
        ("[covered](matrix:pg-lease)", "a claim must be"),
        ("[maybe](matrix:pg-lease/pause)", "a claim must be"),
        ("a <b>b</b>", "raw HTML"),
        (":::scene nine | T\nText.\n+ alone | A\n= End.\n:::", "SCENES"),
        (":::activity a | T\nText.\n= End.\n:::", "matrix, editor or quiz task"),
        (":::task a | T\nText.\n? x :: one :: two\n:::", "three hints"),
        (":::prediction p\nWhat?\n- a | b\n:::", "lacks"),
    ] {
        let found = problems(body).join("; ");
        assert!(found.contains(says), "{body}: {found:?}");
    }
}
