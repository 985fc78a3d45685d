//! The recommendation as numbered steps, each with the file to copy, and the folded duties that follow them.

use course::lesson::advice::duties::Duty;
use course::lesson::advice::plan::Plan;
use course::lesson::advice::recipe::{File, Form, KEY_HEADER, Language, Recipe, Role};
use course::lesson::advice::schedule::Schedule;
use course::lesson::advice::{Job, Store};
use course::lesson::times::Times;
use leptos::prelude::*;

use super::{listings, times_link};
use crate::diagnose::NOT_IN_EFFECT;
use crate::lesson::job::code::{RecipeCode, RecipeStep};
use crate::lesson::scenes::data::{Choice, RadioGroup};
use crate::ui::{static_html, with_code};

/// Each file comes after those that it needs.
const ORDER: [Role; 6] = [Role::Libraries, Role::Tables, Role::Helper, Role::Properties, Role::Job, Role::Part];

pub(super) fn code(job: &Job, schedule: Option<&Schedule>) -> RecipeCode {
    let tab = |one: Language| Choice { value: one.name(), html: one.title().into(), note: String::new(), right: false };
    let choices = Language::ALL.map(tab).into();
    let languages = RadioGroup { field: "language".into(), choices, chosen: job.language.name() };
    let zone = schedule.map(|schedule| format!("\"{}\"", schedule.zone));
    let marks: Vec<&str> = [KEY_HEADER, "@SchedulerLock", "cron=", "settle.zone=", "cron:", "Cron:"]
        .into_iter()
        .chain(zone.as_deref())
        .collect();
    let (files, times) = (job.files(schedule), job.lock_times(schedule));
    let ordered: Vec<&File> = ORDER.iter().flat_map(|role| files.iter().filter(|file| file.role == *role)).collect();
    let number = |file| 1 + ordered.iter().take_while(|other| **other != file).count();
    let mut others: Vec<RecipeStep> =
        files.iter().map(|file| step(number(file), job.plan(), times, file, &marks)).collect();
    others.push(test(files.len() + 1, job.plan()));
    RecipeCode { languages, job: others.remove(0), notes_html: static_html(|| duties(job)), others }
}

fn step(number: usize, plan: Plan, times: Option<Times>, file: &File, marks: &[&str]) -> RecipeStep {
    let name = file.path.trim_start_matches("src/main/java/com/example/demo/");
    let title = match file.role {
        Role::Libraries => format!("Add the libraries to your {name}"),
        Role::Tables => format!("Run {name} once in your database"),
        Role::Helper => format!("Copy {name} once, for all your jobs"),
        Role::Properties => "Add the settings to your application.properties".to_owned(),
        Role::Job | Role::Frame => format!("Copy {name}, and put your work into it"),
        Role::Part => format!("Copy {name}, and make it call your bank"),
    };
    let has_times = matches!(
        (file.role, plan.recipe()),
        (Role::Properties, Some(Recipe::Finale)) | (Role::Job, None | Some(Recipe::Lease(..)))
    );
    let help = || view! { {with_code(help(plan, file.role, name))}{has_times.then(|| times_link(times))} }.into_any();
    RecipeStep {
        number,
        title,
        help_html: static_html(help),
        html: listings::html(file, marks),
        text: file.text.clone(),
    }
}

fn help(plan: Plan, role: Role, name: &str) -> &'static str {
    match (role, plan.recipe()) {
        (Role::Libraries, _) => "Skip any that you already have.",
        (Role::Tables, None) => "ShedLock keeps one row for each lock in this table.",
        (Role::Tables, Some(Recipe::Finale)) => "One table holds the lock, and the other the done mark.",
        (Role::Tables, Some(_)) => "The helper keeps one row for each job in this table.",
        (Role::Helper, None) if plan == Plan::ShedLock(Store::Redis) => {
            "It turns ShedLock on, and adds a scheduler that lets a running job finish during a deployment."
        }
        (Role::Helper, None) => "It turns ShedLock on, and makes it use the database’s clock.",
        (Role::Helper, Some(Recipe::Finale)) if name == "DoneMark.java" => {
            "It reads the done mark, and tells the job which ticks are still to be paid."
        }
        (Role::Helper, Some(Recipe::Finale)) => {
            "It turns ShedLock on and renews the lease. It replaces your own `LockProvider`, so all your jobs need a \
             `lockAtMostFor` of 30 seconds or more."
        }
        (Role::Helper, Some(_)) => "This helper is both the timer and the lock, so remove your existing ones.",
        (Role::Properties, None) => {
            "These settings give each job a thread, and say how long a deployment waits for it."
        }
        (Role::Properties, Some(_)) => {
            "These settings hold your schedule, the lock times, and how long a deployment waits."
        }
        (Role::Job | Role::Frame, None) => {
            "If you already have the job, add just `@SchedulerLock` and the first line of the method."
        }
        (Role::Job | Role::Frame, Some(Recipe::Finale)) => {
            "Your work goes into `sumInvoices`. This is “Fix the job” with all five switches on, except that every run \
             checks the done mark, which also stops a late timer."
        }
        (Role::Job | Role::Frame, Some(_)) => {
            "For now it sends its payments to the lab’s bank. Replace that call with your own, and take the time \
             from the tick, never from the clock."
        }
        (Role::Part, _) => {
            "For now it sends its payments to the lab’s bank. Keep the key and the timeout when you change that."
        }
    }
}

fn test(number: usize, plan: Plan) -> RecipeStep {
    let text = format!("aegis app example {} my-job\naegis app test my-job\n", plan.name());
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

fn duties(job: &Job) -> AnyView {
    let duty = |Duty { title, paragraphs }| {
        let paragraphs = paragraphs.iter().map(|text| view! { <p>{with_code(text)}</p> }).collect_view();
        view! { <details><summary>{title}</summary>{paragraphs}</details> }.into_any()
    };
    let more = match job.plan() {
        Plan::ShedLock(_) | Plan::Recipe(Form::FINALE) => {
            view! { "Then go through "<a href=NOT_IN_EFFECT>"the ways in which the lock can have no effect"</a>"." }
                .into_any()
        }
        Plan::Recipe(_) => {
            with_code("`examples/README.md` says how to skip a tick, run one now, and test your own copy.")
        }
    };
    let duties = job.duties().into_iter().map(duty).collect_view();
    view! { <h2>"What the code can’t do for you"</h2>{duties}<p>{more}</p> }.into_any()
}

#[cfg(test)]
mod tests {
    use course::lesson::advice::Worse;

    use super::*;
    use crate::lesson::times;

    #[test]
    fn the_steps_lead_from_the_libraries_to_the_job_and_its_test() {
        let RecipeCode { job, others, .. } = code(&Job::default(), None);
        let mut steps: Vec<RecipeStep> = others.into_iter().chain([job]).collect();
        steps.sort_by_key(|step| step.number);
        let names = ["pom.xml", "schema.sql", "DoneMark", "Locks", "properties", "SettleInvoices", "Bank", "test"];
        assert_eq!(steps.len(), names.len());
        for ((number, step), name) in (1..).zip(steps).zip(names) {
            assert!(step.number == number && step.title.contains(name), "{number}: {}", step.title);
        }
    }

    #[test]
    fn the_step_that_holds_the_locks_times_links_to_their_page() {
        for (job, time) in [
            (Job::default(), "settle.lock-at-most=10m"),
            (Job { worse: Worse::Neither, ..Job::default() }, "lockAtMostFor = \"30m\""),
            (Job { language: Language::Python, ..Job::default() }, "lease=timedelta"),
        ] {
            let RecipeCode { job, others, .. } = code(&job, None);
            let step = others.into_iter().chain([job]).find(|step| step.help_html.contains(times::PATH)).unwrap();
            assert!(step.text.contains(time), "{}", step.text);
        }
    }

    #[test]
    fn that_link_brings_the_learners_period_and_the_codes_times() {
        let schedule = Schedule::read("0 */5 * * * *", "UTC").unwrap();
        let help = code(&Job { worse: Worse::Neither, ..Job::default() }, Some(&schedule)).job.help_html;
        assert!(
            ["?period=5m", "slowest=10m", "at_least=1m", "at_most=30m"].iter().all(|part| help.contains(part)),
            "{help}"
        );
    }
}
