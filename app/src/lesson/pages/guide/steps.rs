//! The recommendation as numbered steps, each with the file to copy, and the folded duties that follow them.

use course::lesson::advice::precautions::Precaution;
use course::lesson::advice::recipe::{FileRole, KEY_HEADER, Recipe, RecipeFile, RecipeLanguage, RecipeVariant};
use course::lesson::advice::recommendation::Recommendation;
use course::lesson::advice::schedule::CronSchedule;
use course::lesson::advice::{JobProfile, JobStore};
use course::lesson::times::Times;
use leptos::prelude::*;

use super::{listings, times_link};
use crate::diagnose::NOT_IN_EFFECT;
use crate::lesson::job::code::{RecipeCode, RecipeStep};
use crate::lesson::scenes::data::{Choice, RadioGroup};
use crate::ui::{static_html, with_code};

/// Each file comes after those that it needs.
const FILE_ORDER: [FileRole; 6] =
    [FileRole::Libraries, FileRole::Tables, FileRole::Helper, FileRole::Properties, FileRole::Job, FileRole::JobClass];

pub(super) fn code(job: &JobProfile, schedule: Option<&CronSchedule>) -> RecipeCode {
    let tab = |language: RecipeLanguage| Choice {
        value: language.name(),
        html: language.title().into(),
        note: String::new(),
        right: false,
    };
    let choices = RecipeLanguage::ALL.map(tab).into();
    let languages = RadioGroup { field: "language".into(), choices, chosen: job.language.name() };
    let zone = schedule.map(|schedule| format!("\"{}\"", schedule.zone));
    let highlighted_snippets: Vec<&str> = [KEY_HEADER, "@SchedulerLock", "cron=", "settle.zone=", "cron:", "Cron:"]
        .into_iter()
        .chain(zone.as_deref())
        .collect();
    let (files, times) = (job.files(schedule), job.lock_times(schedule));
    let ordered: Vec<&RecipeFile> =
        FILE_ORDER.iter().flat_map(|role| files.iter().filter(|file| file.role == *role)).collect();
    let step_number = |file| 1 + ordered.iter().take_while(|other| **other != file).count();
    let mut others: Vec<RecipeStep> = files
        .iter()
        .map(|file| file_step(step_number(file), job.recommendation(), times, file, &highlighted_snippets))
        .collect();
    others.push(test_step(files.len() + 1, job.recommendation()));
    RecipeCode { languages, job: others.remove(0), notes_html: static_html(|| duties(job)), others }
}

fn file_step(
    number: usize,
    recommendation: Recommendation,
    times: Option<Times>,
    file: &RecipeFile,
    highlighted_snippets: &[&str],
) -> RecipeStep {
    let name = file.path.trim_start_matches("src/main/java/com/example/demo/");
    let title = match file.role {
        FileRole::Libraries => format!("Add the libraries to your {name}"),
        FileRole::Tables => format!("Run {name} once in your database"),
        FileRole::Helper => format!("Copy {name} once, for all your jobs"),
        FileRole::Properties => "Add the settings to your application.properties".to_owned(),
        FileRole::Job | FileRole::Scaffolding => format!("Copy {name}, and put your work into it"),
        FileRole::JobClass => format!("Copy {name}, and make it call your bank"),
    };
    let has_times = matches!(
        (file.role, recommendation.recipe()),
        (FileRole::Properties, Some(Recipe::Finale)) | (FileRole::Job, None | Some(Recipe::Lease(..)))
    );
    let help = || {
        view! { {with_code(help(recommendation, file.role, name))}{has_times.then(|| times_link(times))} }.into_any()
    };
    RecipeStep {
        number,
        title,
        help_html: static_html(help),
        html: listings::html(file, highlighted_snippets),
        text: file.text.clone(),
    }
}

fn help(recommendation: Recommendation, role: FileRole, name: &str) -> &'static str {
    match (role, recommendation.recipe()) {
        (FileRole::Libraries, _) => "Skip any that you already have.",
        (FileRole::Tables, None) => "ShedLock keeps one row for each lock in this table.",
        (FileRole::Tables, Some(Recipe::Finale)) => "One table holds the lock, and the other the done mark.",
        (FileRole::Tables, Some(_)) => "The helper keeps one row for each job in this table.",
        (FileRole::Helper, None) if recommendation == Recommendation::ShedLock(JobStore::Redis) => {
            "It turns ShedLock on, and adds a scheduler that lets a running job finish during a deployment."
        }
        (FileRole::Helper, _) if name == "Cron.java" => {
            "It works out the ticks and their keys, also on the days when the clocks change."
        }
        (FileRole::Helper, _) if name == "Timeouts.java" => {
            "It keeps the lock’s statements from waiting for ever, and leaves your own as they are."
        }
        (FileRole::Helper, _) if name == "DoneMark.java" => {
            "It reads the done mark, and tells the job which ticks are still to be paid."
        }
        (FileRole::Helper, None | Some(Recipe::Finale)) => {
            "It turns ShedLock on, with the database’s clock, and renews each lease of 30 seconds or more. It replaces \
             your own `LockProvider`."
        }
        (FileRole::Helper, Some(_)) => "This helper is both the timer and the lock, so remove your existing ones.",
        (FileRole::Properties, None) => {
            "These settings give each job a thread, and say how long a deployment waits for it."
        }
        (FileRole::Properties, Some(_)) => {
            "These settings hold your schedule, the lock times, and how long a deployment waits."
        }
        (FileRole::Job | FileRole::Scaffolding, None) => {
            "If you already have the job, add just `@SchedulerLock` and the first line of the method."
        }
        (FileRole::Job | FileRole::Scaffolding, Some(Recipe::Finale)) => {
            "Your work goes into `sumInvoices`. This is “Fix the job” with all five switches on, except that every run \
             checks the done mark, which also stops a late timer."
        }
        (FileRole::Job | FileRole::Scaffolding, Some(_)) => {
            "For now it sends its payments to the lab’s bank. Replace that call with your own, and take the time \
             from the tick, never from the clock."
        }
        (FileRole::JobClass, _) => {
            "For now it sends its payments to the lab’s bank. Keep the key and the timeout when you change that."
        }
    }
}

fn test_step(number: usize, recommendation: Recommendation) -> RecipeStep {
    let text = format!("aegis app example {} my-job\naegis app test my-job\n", recommendation.name());
    let help = "This writes our version into a folder, and runs it under real faults. In a checkout, the command is \
                `scripts/aegis`.";
    RecipeStep {
        number,
        title: "Repeat our test".to_owned(),
        help_html: static_html(|| with_code(help)),
        html: listings::lines("sh", &text, &[]).concat(),
        text,
    }
}

fn duties(job: &JobProfile) -> AnyView {
    let duty = |Precaution { title, paragraphs }| {
        let paragraphs = paragraphs.iter().map(|text| view! { <p>{with_code(text)}</p> }).collect_view();
        view! { <details><summary>{title}</summary>{paragraphs}</details> }.into_any()
    };
    let further_reading = match job.recommendation() {
        Recommendation::ShedLock(_) | Recommendation::Recipe(RecipeVariant::FINALE) => {
            view! { "Then go through "<a href=NOT_IN_EFFECT>"the ways in which the lock can have no effect"</a>"." }
                .into_any()
        }
        Recommendation::Recipe(_) => {
            with_code("`examples/README.md` says how to skip a tick, run one now, and test your own copy.")
        }
    };
    let duties = job.precautions().into_iter().map(duty).collect_view();
    view! { <h2>"What the code can’t do for you"</h2>{duties}<p>{further_reading}</p> }.into_any()
}

#[cfg(test)]
mod tests {
    use course::lesson::advice::WorstFailure;

    use super::*;
    use crate::lesson::times;

    #[test]
    fn the_steps_lead_from_the_libraries_to_the_job_and_its_test() {
        let RecipeCode { job, others, .. } = code(&JobProfile::default(), None);
        let mut steps: Vec<RecipeStep> = others.into_iter().chain([job]).collect();
        steps.sort_by_key(|step| step.number);
        let names = [
            "pom.xml",
            "schema.sql",
            "DoneMark",
            "Locks",
            "Cron",
            "Timeouts",
            "properties",
            "SettleInvoices",
            "Bank",
            "test",
        ];
        assert_eq!(steps.len(), names.len());
        for ((number, step), name) in (1..).zip(steps).zip(names) {
            assert!(step.number == number && step.title.contains(name), "{number}: {}", step.title);
        }
    }

    #[test]
    fn the_step_that_holds_the_locks_times_links_to_their_page() {
        for (job, time) in [
            (JobProfile::default(), "settle.lock-at-most=10m"),
            (JobProfile { worst_failure: WorstFailure::Neither, ..JobProfile::default() }, "lockAtMostFor = \"30m\""),
            (JobProfile { language: RecipeLanguage::Python, ..JobProfile::default() }, "lease=timedelta"),
        ] {
            let RecipeCode { job, others, .. } = code(&job, None);
            let step = others.into_iter().chain([job]).find(|step| step.help_html.contains(times::PATH)).unwrap();
            assert!(step.text.contains(time), "{}", step.text);
        }
    }

    #[test]
    fn that_link_brings_the_learners_period_and_the_codes_times() {
        let schedule = CronSchedule::read("0 */5 * * * *", "UTC").unwrap();
        let help = code(&JobProfile { worst_failure: WorstFailure::Neither, ..JobProfile::default() }, Some(&schedule))
            .job
            .help_html;
        assert!(
            ["?period=5m", "slowest=10m", "at_least=1m", "at_most=30m"].iter().all(|part| help.contains(part)),
            "{help}"
        );
        for (cron, query) in [("0 0 2 * * *", "?period=24h"), ("0 0 0 1 * *", "?period=168h")] {
            let steps = code(&JobProfile::default(), Some(&CronSchedule::read(cron, "UTC").unwrap())).others;
            assert!(steps.iter().any(|step| step.help_html.contains(query)), "{cron}");
            let names_the_week = steps.iter().any(|step| step.help_html.contains("a period of a week"));
            assert_eq!(names_the_week, query.ends_with("168h"), "{cron}");
        }
    }
}
