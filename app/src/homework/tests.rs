//! Tests the wording of the exercise texts and the rendering of the homework pages.

use course::homework::{EXERCISES, Exercise, Failure, Graded, Mistake, exercise};

use super::content::{self, ExerciseText};
use super::data::{Answer, DraftState};
use super::data::{Grading, RunningSchedule};
use super::page::{self, ExercisePage};
use super::state::{BestPass, ExerciseProgress, HomeworkProgress, SubmissionView};
use crate::ui::static_html;

fn shown(slug: &str, text: &str, graded: Option<Graded>) -> ExercisePage {
    let exercise = exercise(slug).unwrap();
    let passed = graded.as_ref().is_some_and(Graded::is_passed);
    let shown =
        graded.map(|graded| SubmissionView { number: 4, counted: Some(3), at_ms: 0, graded, text: text.to_owned() });
    let exercise_progress = ExerciseProgress { attempts: 2, passed: passed.then(BestPass::default) };
    ExercisePage {
        exercise,
        progress: HomeworkProgress { exercises: [(slug.to_owned(), exercise_progress)].into() },
        draft: DraftState { answer: super::forms::answer(exercise, text), ..DraftState::default() },
        earlier: None,
        attempts: shown.clone().into_iter().collect(),
        shown,
        steps: Vec::new(),
        grading: None,
    }
}

fn render(page: &ExercisePage) -> String {
    static_html(|| page::main(page))
}

fn failure() -> Failure {
    Failure {
        test_case: "3".to_owned(),
        title: "A's key has expired, B holds".to_owned(),
        reason: "freed another's".to_owned(),
        why: "B's key is gone".to_owned(),
        expected: "0".to_owned(),
        observed: "1 <b>".to_owned(),
        steps: "[[step]]\n".to_owned(),
        evidence: Vec::new(),
        at: 57,
        run: Some("d90a".to_owned()),
        ..Failure::default()
    }
}

#[test]
fn every_exercise_has_a_complete_text() {
    let texts = ExerciseText::all().unwrap_or_else(|problems| panic!("{}", problems.join("\n")));
    for exercise in EXERCISES {
        assert!(texts.contains_key(exercise.slug), "{}", exercise.slug);
    }
}

#[test]
fn an_invalid_text_is_reported() {
    for (text, says) in [
        ("# Wrong", "first line must be"),
        ("# Break it\n\n> Q?\n\n:::hint\n:::", "unknown embed"),
        ("# Break it\n\n> Q?\n\n:::contract\na\n:::", "the form `name | description`"),
        ("# Break it\n\n> Q?\n\na <b>", "raw HTML"),
        ("# Break it\n\n> Q?\n\na", "has no discussion"),
    ] {
        let found = content::read("break", text).1.join("; ");
        assert!(found.contains(says), "{text}: {found}");
    }
}

/// A passed test proves nothing in general, so exercise texts must not call a lock "safe" or "correct".
#[test]
fn no_text_calls_something_safe_or_correct() {
    for Exercise { slug, text: source, .. } in EXERCISES {
        let lower = source.to_lowercase();
        for word in ["safe", "safely", "correct", "correctly", "secure", "guaranteed", "guarantees", "bulletproof"] {
            assert!(!lower.split(|c: char| !c.is_alphanumeric()).any(|other| other == word), "{slug}: {word:?}");
        }
    }
}

#[test]
fn each_result_is_shown_with_its_own_words() {
    let page = |graded| render(&shown("release", "return 1", Some(graded)));
    let passed = page(Graded::passed(212));
    assert!(passed.contains("Your answer passed all 212 test cases.") && passed.contains("Model answer"), "{passed}");
    let failed = page(Graded::Failed(Box::new(failure())));
    assert!(failed.contains("href=\"/runs/d90a?at=57\"") && failed.contains("1 &lt;b&gt;"), "{failed}");
    assert!(failed.contains("class=\"fail\"") && failed.contains("not run"), "{failed}");
    let mistake = Mistake { message: "')' expected".to_owned(), line: Some(4), ..Mistake::default() };
    let error = render(&shown("release", "a\nb\nc\nd", Some(Graded::YourError(mistake))));
    assert!(error.contains("Line 4.") && error.contains("ln mark\">d<"), "{error}");
    let lab = page(Graded::LabFailed { why: "redis-server did not start".to_owned() });
    assert!(lab.contains("The attempt is not counted"), "{lab}");
    // The result is named twice: in its label and in the screen reader announcement.
    for (html, word) in [(&passed, "Passed"), (&failed, "Failed"), (&error, "Error in your code"), (&lab, "Not graded")]
    {
        for other in ["Passed", "Failed", "Error in your code", "Not graded"] {
            let times = html.matches(&format!(">{other}<")).count();
            assert_eq!(times, if other == word { 2 } else { 0 }, "{other} on the page of {word}");
        }
    }
    for html in [&failed, &error, &lab] {
        assert!(!html.contains("Model answer"), "the model answer is shown before the exercise was passed");
    }
}

#[test]
fn a_violation_of_keep_is_shown_as_picture_and_table() {
    let starter = exercise("keep").unwrap().starter;
    let graded = course::homework::keep::grade(starter);
    let html = render(&shown("keep", starter, Some(graded)));
    assert!(html.contains("<svg width=\"472\"") && html.contains("8 moves"), "{html}");
    assert_eq!(html.matches("<td class=\"num\">").count(), 16, "eight moves, with number and tick");
    assert!(html.contains("A reads <code>zero</code>: it continues in Holding"), "{html}");
}

#[test]
fn the_list_shows_the_progress() {
    let mut progress = HomeworkProgress::default();
    let html = static_html(|| super::list::main(&progress));
    assert!(html.contains(">Begin<") && html.contains("0 of 10 passed"), "{html}");
    progress
        .exercises
        .insert("acquire".to_owned(), ExerciseProgress { attempts: 2, passed: Some(BestPass::default()) });
    let passed = Some(BestPass { score: Some(9), ..BestPass::default() });
    progress.exercises.insert("break".to_owned(), ExerciseProgress { attempts: 1, passed });
    let html = static_html(|| super::list::main(&progress));
    assert!(html.contains(">Continue with exercise 2"), "{html}");
    assert!(html.contains("passed, 2 attempts") && html.contains("passed in 9 moves, 1 attempt"), "{html}");
}

#[test]
fn a_result_says_when_it_is_for_another_text() {
    let page = shown("release", "return 1", Some(Graded::passed(1)));
    assert!(!render(&page).contains("for an earlier version"));
    assert!(
        render(&ExercisePage {
            draft: DraftState {
                answer: Answer { text: "return 2".to_owned(), ..Answer::default() },
                ..DraftState::default()
            },
            ..page
        })
        .contains("for an earlier version")
    );
}

#[test]
fn progress_replaces_the_previous_result() {
    let running = vec![RunningSchedule { name: "10-2".to_owned(), title: "two locks".to_owned() }];
    let grading = Some(Grading { running, done: 11, total: 225, ..Grading::default() });
    let html = render(&ExercisePage { grading, ..shown("release", "return 1", Some(Graded::passed(1))) });
    assert!(html.contains("Running: two locks") && html.contains("214 of 225 left"), "{html}");
    assert_eq!((html.matches(">running<").count(), html.matches("res-passed").count()), (1, 0));
}

#[test]
fn a_pass_links_to_the_next_open_exercise() {
    let next_after_lease = |open: &[&str]| {
        let mut page = shown("lease", "", Some(Graded::passed(1)));
        for exercise in EXERCISES.iter().filter(|exercise| !open.contains(&exercise.slug)) {
            page.progress.exercises.entry(exercise.slug.to_owned()).or_default().passed = Some(BestPass::default());
        }
        page.results().shown.unwrap().links.remove(0).0
    };
    assert_eq!(next_after_lease(&["release", "fence"]), "/homework/fence");
    assert_eq!(next_after_lease(&["release"]), "/homework/release");
    assert_eq!(next_after_lease(&["claim"]), "/homework/proved");
}

#[test]
fn the_page_source_has_no_solution_before_a_pass_and_no_markup_from_the_learner() {
    let html = render(&shown("release", "</textarea></script><img>", Some(Graded::mistake("<img>"))));
    assert!(!html.contains("<img>") && !html.contains("Redis runs a script whole"), "{html}");
}

fn failed_in(schedule: &str) -> Graded {
    Graded::Failed(Box::new(Failure { test_case: schedule.to_owned(), ..failure() }))
}

#[test]
fn every_story_has_its_result_unless_the_grading_stopped_before_it() {
    let page = |graded| render(&shown("choose", exercise("choose").unwrap().starter, graded));
    let counts =
        |html: &str| ["passed", "failed", "not run"].map(|word| html.matches(&format!("\"r\">{word}<")).count());
    let html = page(Graded::of_unpassed([failed_in("2"), failed_in("5")]));
    assert_eq!(counts(&html), [4, 2, 0]);
    assert!(html.contains("Stories 2 and 5 failed."), "{html}");
    assert_eq!(counts(&page(Some(failed_in("2")))), [1, 1, 4]);
    let unsure = Graded::of_unpassed([failed_in("2"), Graded::LabFailed { why: String::new() }]);
    assert_eq!(counts(&page(unsure)), [0, 0, 0]);
}

#[test]
fn after_a_grading_the_page_shows_the_story_that_was_changed() {
    let starter = exercise("choose").unwrap().starter;
    let mut form_answer = super::forms::parse_answer(exercise("choose").unwrap(), starter).unwrap();
    form_answer.set("story6.lease_ms".to_owned(), "30000".to_owned());
    let results = |text: &str, failed: &[&str]| {
        let graded = Graded::of_unpassed(failed.iter().map(|story| failed_in(story)));
        shown("choose", text, graded.or(Some(Graded::passed(11)))).results()
    };
    let first = results(starter, &["2", "6"]);
    assert_eq!(first.story_to_show(&shown("choose", starter, None).results()), Some(1));
    assert_eq!(results(&form_answer.text(), &["2"]).story_to_show(&first), Some(5));
    assert_eq!(results(&form_answer.text(), &[]).story_to_show(&first), None);
}

#[test]
fn break_shows_its_first_part_only_for_an_answer_that_has_it() {
    let model = exercise("break").unwrap().model;
    let new = render(&shown("break", model, Some(failed_in("3"))));
    assert!(!new.contains("SET NX") && new.contains("Part 2."), "{new}");
    assert!(new.contains("2. Now the job uses the database lease"), "{new}");
    let answer = format!("[part1]\nmoves = ['A until effect', 'elapse', 'B done', 'A done']\n{model}");
    let old = render(&shown("break", &answer, Some(failed_in("3"))));
    assert!(old.contains("<li>Let the lease run out.</li>") && old.contains("Part 3."), "{old}");
    let passed = render(&shown("break", &answer, Some(Graded::passed(3))));
    assert!(!passed.contains("not solved") && !passed.contains("earlier version"), "{passed}");
}

#[test]
fn the_texts_call_the_banks_checks_as_the_pages_do() {
    for Exercise { slug, text, .. } in EXERCISES {
        for guard in domain::guard::Guard::ALL {
            assert!(!text.contains(&guard.to_string()), "{slug}: {guard}");
        }
    }
}

#[test]
fn the_solution_is_offered_folded_after_three_failed_attempts() {
    let mut page = shown("release", "return 1", Some(failed_in("3")));
    assert_eq!(page.results().solution, None);
    page.progress.exercises.entry("release".to_owned()).or_default().attempts = 3;
    assert!(!page.results().solution.unwrap().is_earned);
}

#[test]
fn any_script_comes_back_from_the_file_of_a_lock_as_it_was() {
    let lock = exercise("your-lock").unwrap();
    let mut form_answer = super::forms::parse_answer(lock, lock.model).unwrap();
    assert_eq!(form_answer.text(), lock.model);
    for seed in 0..300 {
        let mut random = course::homework::test_case::Random::from_seed(seed);
        let parts = ["'", "'", "\"", "\\", "\n", "\t", "\x7f", "\x01", "ü", "[settings]", "#", "a"];
        form_answer.set("scripts.release".to_owned(), (0..seed % 7).map(|_| random.choose(&parts)).collect());
        assert_eq!(super::forms::parse_answer(lock, &form_answer.text()).as_ref(), Some(&form_answer));
    }
}
