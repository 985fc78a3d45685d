//! Builds the text of the report on a graded submission.

use course::homework::{EXERCISES, Failure, Graded, Language, Mistake, named_cases};
use domain::strategy::your_lock::Script;
use leptos::prelude::IntoAny;

use super::data::{
    AnswerKind, FailedCase, FailureDetails, NightResult, ResultKind, StoryFailure, StoryResult, SubmissionReport,
    belongs_to,
};
use super::page::ExercisePage;
use super::state::SubmissionView;
use super::{forms, lock_coverage, summary, trace};
use crate::ui::{static_html, words};

pub(super) fn report(page: &ExercisePage, attempt: &SubmissionView) -> SubmissionReport {
    let base = SubmissionReport {
        number: attempt.number,
        name: attempt.name(),
        text: forms::as_shown(page.exercise, &attempt.text),
        nights: night_results(page, attempt),
        stories: story_results(page, attempt),
        ..SubmissionReport::default()
    };
    match &attempt.graded {
        Graded::Passed { .. } if page.exercise.language == Language::Lock => SubmissionReport {
            kind: ResultKind::Passed,
            headline: "Your lock got through all six nights, and your scripts pass their test cases.".to_owned(),
            proved_html: Some(static_html(|| {
                (lock_coverage::lists(&attempt.text), lock_coverage::download(attempt.number)).into_any()
            })),
            links: vec![next_link(page)],
            notes: lock_coverage::warning(&attempt.text).into_iter().collect(),
            ..base
        },
        Graded::Passed { case_count, score, details, .. } => {
            let headline = match page.exercise.language {
                Language::Moves => "Your moves reached the goal in every part of the exercise.".to_owned(),
                Language::Choice => "Your choices passed all six stories.".to_owned(),
                Language::Toml => format!(
                    "Your state machine broke no rule in any of its {} states.",
                    words::grouped(u64::from(*case_count))
                ),
                _ => format!("Your answer passed {}.", test_cases(*case_count)),
            };
            let score = score.map(|score| format!("Score: {score} moves. Fewer are better."));
            // The details of `choose` only repeat its form.
            let details = details.clone().filter(|_| page.exercise.language != Language::Choice);
            let notes = score.into_iter().chain(details).collect();
            let cases = named_cases(page.exercise.slug, &attempt.text)
                .into_iter()
                .map(|case| (case.name, case.title))
                .collect();
            SubmissionReport { kind: ResultKind::Passed, headline, notes, cases, links: vec![next_link(page)], ..base }
        }
        // The nights say what went wrong. The failure's own words name the setting, for the command line.
        Graded::Failed(failure) if !failure.nights.is_empty() && belongs_to(&failure.test_case, "night") => {
            SubmissionReport {
                kind: ResultKind::Failed,
                headline: failure.why.clone(),
                context: "Read its timeline below, and work out what to change.".to_owned(),
                ..base
            }
        }
        Graded::Failed(failure) if page.exercise.language == Language::Choice => {
            let failed = failure.with_later().map(|failure| failure.test_case.as_str()).collect::<Vec<_>>();
            let headline = match failed.split_last() {
                Some((last, earlier @ [_, ..])) => format!("Stories {} and {last} failed.", earlier.join(", ")),
                _ => format!("Story {} failed.", failure.test_case),
            };
            SubmissionReport {
                kind: ResultKind::Failed,
                headline,
                context:
                    "Each story says what went wrong. Next time, only the stories that you change are run. If you \
                          change none, the failed ones run again."
                        .to_owned(),
                counterexample: Some(counterexample(page, attempt, failure)),
                ..base
            }
        }
        Graded::Failed(failure) => SubmissionReport {
            kind: ResultKind::Failed,
            headline: format!("{}.", failure.why.trim_end_matches('.')),
            context: match page.exercise.language {
                Language::Moves => format!("{}.", part_name(page, failure)),
                _ => test_case_title(failure),
            },
            notes: failure.later.iter().flatten().map(|later| later_note(page, later)).collect(),
            counterexample: Some(counterexample(page, attempt, failure)),
            links: run_links(page, failure),
            error_script: Script::ALL.into_iter().find(|script| {
                page.exercise.language == Language::Lock && belongs_to(&failure.test_case, script.name())
            }),
            ..base
        },
        Graded::YourError(mistake) => SubmissionReport {
            kind: ResultKind::YourError,
            headline: error_location(mistake),
            context: error_context(mistake),
            message: Some(mistake.message.clone()),
            notes: mistake.specific_code().iter().map(|code| format!("The store's error code: `{code}`")).collect(),
            error_script: mistake.script,
            error_line: mistake.line.map(|line| line as usize),
            ..base
        },
        Graded::LabFailed { why } => SubmissionReport {
            kind: ResultKind::LabFailed,
            headline: "The lab could not grade your answer.".to_owned(),
            context: "The attempt is not counted, and your draft is saved.".to_owned(),
            message: Some(why.clone()),
            ..base
        },
    }
}

fn story_results(page: &ExercisePage, attempt: &SubmissionView) -> Vec<StoryResult> {
    let AnswerKind::Stories(forms) = forms::answer_kind(page.exercise, &attempt.text) else { return Vec::new() };
    let (failures, count) = match &attempt.graded {
        Graded::Passed { .. } => (Vec::new(), forms.len()),
        Graded::Failed(failure) if failure.later.is_some() => (failure.with_later().collect(), forms.len()),
        // Grading has stopped at this story.
        Graded::Failed(failure) => (vec![&**failure], failed_check_index(page, failure).map_or(0, |index| index + 1)),
        Graded::YourError(_) | Graded::LabFailed { .. } => return Vec::new(),
    };
    let form_answer = forms::parse_answer(page.exercise, &attempt.text).unwrap_or_default();
    let results = forms.into_iter().take(count).enumerate().map(|(index, form)| {
        let choices = form
            .fields
            .into_iter()
            .filter_map(|field| Some((field.name.clone(), form_answer.fields.get(&field.name)?.clone())));
        let failure = failures.iter().find(|failure| failed_check_index(page, failure) == Some(index));
        let failure = failure.map(|failure| StoryFailure {
            why: failure.why.clone(),
            observed: failure.observed.clone(),
            run: failure.run.clone().map(|run| (run, failure.at)),
        });
        StoryResult { choices: choices.collect(), failure }
    });
    results.collect()
}

/// A night names the setting that is to blame only if an earlier attempt has failed because of it too.
fn night_results(page: &ExercisePage, attempt: &SubmissionView) -> Vec<NightResult> {
    let blamed_setting = |night: &NightResult| night.blamed.as_ref().map(|blamed| blamed.setting);
    let earlier = page.attempts.iter().filter(|other| other.number < attempt.number);
    let blamed_before: Vec<_> = earlier.flat_map(|other| other.graded.nights()).map(blamed_setting).collect();
    let nights = attempt.graded.nights().iter().cloned();
    nights
        .map(|night| if blamed_before.contains(&blamed_setting(&night)) { night } else { night.without_setting() })
        .collect()
}

/// Links to the next exercise that is not passed, or to the ending if there is none.
fn next_link(page: &ExercisePage) -> (String, String) {
    let mut later = EXERCISES
        .into_iter()
        .skip(page.exercise.number.into())
        .filter(|later| later.is_extra() == page.exercise.is_extra());
    match later.find(|exercise| page.progress.of(exercise).passed.is_none()).or_else(|| page.progress.next()) {
        Some(next) => (format!("/homework/{}", next.slug), format!("Next exercise: {}", next.title)),
        None => (summary::PATH.to_owned(), "All passed: see what you built".to_owned()),
    }
}

fn test_case_title(failure: &Failure) -> String {
    let (name, title) = (&failure.test_case, failure.title.trim_end_matches('.'));
    let is_numbered = name.trim_start_matches("seed-").starts_with(|c: char| c.is_ascii_digit()) && !name.contains(' ');
    if is_numbered {
        format!("Test case {name}: {title}.")
    } else if title == failure.why.trim_end_matches('.') {
        String::new()
    } else {
        format!("{title}.")
    }
}

/// The index of the failed check among those of the page.
fn failed_check_index(page: &ExercisePage, failure: &Failure) -> Option<usize> {
    let checks = forms::checks(page.exercise, &page.answer().text);
    checks.iter().position(|(key, _)| belongs_to(&failure.test_case, key) || failure.reason == *key)
}

/// What the page of `break` calls the part that failed.
fn part_name(page: &ExercisePage, failure: &Failure) -> String {
    failed_check_index(page, failure)
        .map_or_else(|| "An earlier part".to_owned(), |index| format!("Part {}", index + 1))
}

fn later_note(page: &ExercisePage, failure: &Failure) -> String {
    format!("{} failed too. {}.", part_name(page, failure), failure.why.trim_end_matches('.'))
}

fn counterexample(page: &ExercisePage, attempt: &SubmissionView, failure: &Failure) -> FailedCase {
    let check = failed_check_index(page, failure);
    let later =
        failure.later.as_ref().map(|all| all.iter().filter_map(|later| failed_check_index(page, later)).collect());
    let evidence = match (page.exercise.language == Language::Toml).then(|| trace::html(&attempt.text)).flatten() {
        Some(html) => FailureDetails::Trace(html),
        None if page.exercise.language.has_form() => FailureDetails::Text(String::new()),
        None if page.steps.is_empty() => FailureDetails::Text(failure.steps.clone()),
        None => FailureDetails::Steps(page.steps.clone()),
    };
    FailedCase {
        check,
        later,
        mistake: format!("The mistake: {}.", failure.headline()),
        expected: failure.expected.clone(),
        observed: failure.observed.clone(),
        evidence,
    }
}

fn run_links(page: &ExercisePage, failure: &Failure) -> Vec<(String, String)> {
    let Some(run) = &failure.run else { return Vec::new() };
    let open = match failure.at {
        0 => (format!("/runs/{run}"), "Open the run".to_owned()),
        at if failure.later.as_ref().is_some_and(|later| !later.is_empty()) => {
            (format!("/runs/{run}?at={at}"), format!("See {} on the stage", part_name(page, failure).to_lowercase()))
        }
        at => (format!("/runs/{run}?at={at}"), "See it on the stage".to_owned()),
    };
    // The run of a test case in a sandbox would only show the same steps again.
    let mut links = if page.steps.is_empty() { vec![open] } else { Vec::new() };
    // Offer a download only if `steps` is a scenario file, not a model checker's trace.
    if failure.steps.contains("[[step]]") && !page.exercise.language.has_form() {
        links.push((format!("/api/runs/{run}/scenario"), "The test case as a file".to_owned()));
    }
    links
}

/// The result in one line, for the list of submissions.
pub(super) fn summary_line(graded: &Graded) -> String {
    match graded {
        Graded::Passed { case_count, score, .. } => passed_summary_line(*case_count, *score),
        Graded::Failed(failure) => format!("failed: {}", failure.headline()),
        Graded::YourError(mistake) => format!("error in your code: {}", mistake.message),
        Graded::LabFailed { .. } => "not graded".to_owned(),
    }
}

/// Summarizes a passing submission in one line, with the number of test cases or of moves.
fn passed_summary_line(case_count: u32, score: Option<u32>) -> String {
    match score {
        None => format!("passed {}", test_cases(case_count)),
        Some(score) => format!("passed in {score} moves"),
    }
}

fn test_cases(case_count: u32) -> String {
    match case_count {
        1 => "its test case".to_owned(),
        n => format!("all {} test cases", words::grouped(u64::from(n))),
    }
}

fn error_location(mistake: &Mistake) -> String {
    if let Some(script) = mistake.script {
        let line = mistake.line.map(|line| format!(", line {line}")).unwrap_or_default();
        return format!("Your `{}`{line}.", script.name());
    }
    match (mistake.line, mistake.column) {
        (Some(line), Some(column)) => format!("Line {line}, column {column}."),
        (Some(line), None) => format!("Line {line}."),
        _ if mistake.still_running.is_some() => "Your answer did not finish.".to_owned(),
        _ => "Your answer does not run.".to_owned(),
    }
}

fn error_context(mistake: &Mistake) -> String {
    let test_case = mistake.test_case.as_ref().map(|test_case| format!("This happened in test case {test_case}."));
    let running = mistake.still_running.as_ref().map(|what| format!("Still running: {what}."));
    test_case.into_iter().chain(running).collect::<Vec<_>>().join(" ")
}
