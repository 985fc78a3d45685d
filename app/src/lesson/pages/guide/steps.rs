//! The recommendation as numbered steps, each with the file to copy, and the folded duties that follow them.

use course::lesson::advice::precautions::Precaution;
use course::lesson::advice::recipe::{
    FileRole, KEY_HEADER, Recipe, RecipeFile, RecipeLanguage, RecipeVariant, RowSource,
};
use course::lesson::advice::recommendation::Recommendation;
use course::lesson::advice::{JobProfile, JobStore};
use course::lesson::times::Times;
use leptos::prelude::*;

use super::{listings, query, times_link};
use crate::diagnose::NOT_IN_EFFECT;
use crate::lesson::job::PROJECT_PATH;
use crate::lesson::job::code::{RecipeCode, RecipeStep};
use crate::lesson::scenes::data::{Choice, RadioGroup};
use crate::ui::{static_html, with_code};

/// Each file comes after those that it needs.
const FILE_ORDER: [FileRole; 6] =
    [FileRole::Libraries, FileRole::Tables, FileRole::Helper, FileRole::Properties, FileRole::Job, FileRole::JobClass];

pub(super) fn code(job: &JobProfile) -> RecipeCode {
    let tab = |language: RecipeLanguage| Choice {
        value: language.name(),
        html: language.title().into(),
        note: String::new(),
        right: false,
    };
    let choices = RecipeLanguage::ALL.map(tab).into();
    let languages = RadioGroup { field: "language".into(), choices, chosen: job.language.name() };

    let zone = job.schedule().ok().map(|schedule| format!("\"{}\"", schedule.zone));
    let highlighted_snippets: Vec<&str> = [KEY_HEADER, "@SchedulerLock", "cron=", ".zone=", "cron:", "Cron:"]
        .into_iter()
        .chain(zone.as_deref())
        .collect();
    let (files, times) = (job.files(), job.lock_times());
    let ordered = FILE_ORDER.iter().flat_map(|role| files.iter().filter(|file| file.role == *role));
    let mut steps: Vec<RecipeStep> =
        ordered.map(|file| file_step(job.recommendation(), file, Some(times), &highlighted_snippets)).collect();

    let name = job.project_name();
    let download = name.is_some().then(|| format!("{PROJECT_PATH}?{}", query(job)));
    if let Some((name, download)) = name.zip(download.clone()) {
        steps.extend([start_step(job), test_step(job, &name, download)]);
    }
    RecipeCode { languages, steps, download, notes_html: static_html(|| duties(job)) }
}

/// The step that holds the lock's times links to the page that tries them.
pub(crate) fn file_step(
    recommendation: Recommendation,
    file: &RecipeFile,
    times: Option<Times>,
    highlighted_snippets: &[&str],
) -> RecipeStep {
    let name = file.name();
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
        (FileRole::Properties, None | Some(Recipe::Finale)) | (FileRole::Job, Some(Recipe::Lease(..)))
    );
    let help = || {
        view! { {with_code(help(recommendation, file.role, name))}{times.filter(|_| has_times).map(times_link)} }
            .into_any()
    };
    RecipeStep {
        title,
        help_html: static_html(help),
        html: listings::html(file, highlighted_snippets),
        text: file.text.clone(),
        is_job: file.role == FileRole::Job,
    }
}

fn help(recommendation: Recommendation, role: FileRole, name: &str) -> &'static str {
    match (role, recommendation.recipe()) {
        (FileRole::Libraries, _) => "Skip any that you already have.",
        (FileRole::Tables, None) => {
            "ShedLock needs the first table. The second is for other jobs that have a done mark."
        }
        (FileRole::Tables, _) if name == "rows.sql" => "This table has one row for each item, of all your jobs.",
        (FileRole::Tables, Some(Recipe::Finale)) => "One table holds the lock, and the other the done mark.",
        (FileRole::Tables, Some(Recipe::Rows(..))) => "This records which ticks have written their rows.",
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
        (FileRole::Helper, _) if name.to_lowercase().starts_with("rows") => {
            "It claims one row, calls your job with it, and records the outcome."
        }
        (FileRole::Helper, _) if name == "Locks.java" => {
            "It turns ShedLock on, with the database’s clock, and renews each lease of 30 seconds or more. It replaces \
             your own `LockProvider`."
        }
        (FileRole::Helper, _) => "This helper is both the timer and the lock, so remove your existing ones.",
        (FileRole::Properties, _) => {
            "These settings hold your schedule and the lock’s times. Those that begin with `spring.` count for all your \
             jobs, so keep only the greatest value of each."
        }
        (FileRole::Job | FileRole::Scaffolding, Some(Recipe::Rows(RowSource::Batch, _))) => {
            "Put your call in place of the one to the lab’s bank, and your query in place of the one on `merchants`. After \
             an outage it runs once for each missed tick, so select by the tick’s date. For the test, create your table \
             and a few rows in the download’s `merchants.sql`. Every tick of the test must find the same items there. \
             `examples/claim-per-row-batch/README.md` shows how, if your query changes the rows or selects by date."
        }
        (FileRole::Job | FileRole::Scaffolding, Some(Recipe::Rows(RowSource::Outbox, _))) => {
            "Call its function that adds a row wherever you now write to your outbox. Put your call in place of the one to \
             the lab’s bank. If it reads tables of your own, create and fill them in the `setup` of the download’s \
             `aegis.toml`."
        }
        (FileRole::Job | FileRole::Scaffolding, None) => {
            "If you already have the job, add just the two annotations and the first line of the method."
        }
        (FileRole::Job | FileRole::Scaffolding, Some(Recipe::Finale)) => {
            "Your work goes into `sumInvoices`. This is “Fix the job” with all five switches on, except that every run \
             checks the done mark, which also stops a late timer."
        }
        (FileRole::Job | FileRole::Scaffolding, Some(Recipe::Lease(..))) => {
            "For now it sends its payments to the lab’s bank. Replace that call with your own, and take the time from the \
             tick, never from the clock. Its lease is what ShedLock calls `lockAtMostFor`. It needs no minimum, because \
             the helper remembers which ticks are paid."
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

fn start_step(job: &JobProfile) -> RecipeStep {
    let (variable, address) = match (job.store, job.language) {
        (JobStore::Redis, _) => ("REDIS_URL", "redis://localhost:6379"),
        (_, RecipeLanguage::Java) => ("JDBC_DATABASE_URL", "jdbc:postgresql://localhost/app?user=app&password=secret"),
        _ => ("DATABASE_URL", "postgres://app:secret@localhost/app"),
    };
    let (command, in_service) = match job.language {
        RecipeLanguage::Java => ("java -jar target/app.jar", "Spring starts the job, and uses the connections it has"),
        RecipeLanguage::Python => ("PYTHONPATH=lib python3 job.py", "do what `main` does, on a thread of its own"),
        RecipeLanguage::Node if job.has_schedule() => ("node job.mjs", "start it as the end of `job.mjs` does"),
        RecipeLanguage::Node => ("node main.mjs", "call `runWorkers` with `worker`, as the download’s `main.mjs` does"),
        RecipeLanguage::Go => ("./app", "do what `main` does, in a goroutine of its own"),
    };
    let help = format!(
        "In your own service, {in_service}. The download also runs by itself, with these commands and your own address. \
         Replace the call to the lab’s bank first, because `AEGIS_JOB_URL` is set only in a test."
    );
    let (_, build) = job.language.project_file_and_command();
    let commands = format!("{build}\nexport {variable}='{address}'\n{command}\n");
    command_step("Connect and start it", static_html(|| with_code(&help)), commands)
}

fn test_step(job: &JobProfile, name: &str, download: String) -> RecipeStep {
    let help = " has all these files, and an `aegis.toml` that scales your times down. The test needs no database of \
                yours. It waits for real timeouts, so allow about ten minutes. To test again after you have put your \
                work in, keep the call to the lab’s bank whenever `AEGIS_JOB_URL` is set. In a checkout, `aegis` is the \
                full path of `scripts/aegis`.";
    let help_html =
        static_html(|| view! { <a href=download download="">"The download"</a>{with_code(help)} }.into_any());
    let (_, build) = job.language.project_file_and_command();
    let commands = format!("unzip {name}.zip && cd {name}\n{build}\naegis app test .\n");
    command_step("Test your project under real faults", help_html, commands)
}

fn command_step(title: &str, help_html: String, text: String) -> RecipeStep {
    let html = listings::lines("sh", &text, &[]).concat();
    RecipeStep { title: title.to_owned(), help_html, html, text, is_job: false }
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
        Recommendation::NoLock | Recommendation::NoRecipe => return ().into_any(),
        Recommendation::Recipe(RecipeVariant { recipe, .. }) => {
            let tasks = match recipe {
                Recipe::Rows(RowSource::Outbox, _) => "settle a row, send one again, and delete old ones",
                Recipe::Rows(RowSource::Batch, _) => "pay out a balance, settle a row, and delete old ones",
                _ => "skip a tick, run one now, and test your own copy",
            };
            with_code(&format!("`examples/{}/README.md` says how to {tasks}.", recipe.folder()))
        }
    };
    let duties = job.precautions().into_iter().map(duty).collect_view();
    view! { <h2>"What the code can’t do for you"</h2>{duties}<p>{further_reading}</p> }.into_any()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::lesson::times;

    fn steps(answers: serde_json::Value) -> Vec<RecipeStep> {
        code(&serde_json::from_value(answers).unwrap()).steps
    }

    #[test]
    fn the_steps_lead_from_the_libraries_to_the_job_its_start_and_its_test() {
        let steps = steps(json!({ "name": "export ledger" }));
        let names =
            "pom.xml schema.sql DoneMark Locks Cron Timeouts properties ExportLedgerJob ExportLedgerBank start Test";
        assert_eq!(steps.len(), names.split(' ').count());
        for (step, name) in steps.iter().zip(names.split(' ')) {
            assert!(step.title.contains(name), "{name}: {}", step.title);
        }
        assert!(steps[10].text.starts_with("unzip export-ledger.zip"));
    }

    #[test]
    fn the_start_sets_the_variable_that_the_project_reads_and_runs_what_the_test_runs() {
        for (work, store) in
            [("action", "postgres"), ("action", "redis"), ("batch", "postgres"), ("outbox", "postgres")]
        {
            for language in RecipeLanguage::ALL {
                let job =
                    serde_json::from_value(json!({ "work": work, "store": store, "language": language })).unwrap();
                let project: String = JobProfile::project(&job).into_iter().map(|file| file.text).collect();
                let start = start_step(&job).text;
                let variable = start.split("export ").nth(1).unwrap().split('=').next().unwrap();
                let program = start.split_whitespace().last().unwrap();
                assert!(project.contains(variable) && project.contains(program), "{job:?}: {start}");
            }
        }
    }

    #[test]
    fn the_step_that_holds_the_locks_times_links_to_their_page_with_the_learners_period() {
        for (answers, time) in [
            (json!({ "cron": "0 */15 * * * *" }), "lock-at-most=6m"),
            (json!({ "cron": "fixedRate 15m", "worse": "neither" }), "lock-at-most=6m"),
            (json!({ "cron": "*/15 * * * *", "language": "python" }), "\"360\""),
        ] {
            let step = steps(answers).into_iter().find(|step| step.help_html.contains(times::PATH)).unwrap();
            assert!(step.text.contains(time), "{}", step.text);
            for part in ["?period=15m", "slowest=10m", "at_least=3m", "at_most=6m", "renew=on"] {
                assert!(step.help_html.contains(part), "{}", step.help_html);
            }
        }
    }
}
