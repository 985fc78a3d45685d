//! The questions about the learner's job, and the next ticks of their schedule. `data-for` names the kinds of work for
//! which a question matters, and the style sheet hides it for the others.

use course::lesson::advice::name::JobName;
use course::lesson::advice::{JobProfile, JobQuestion, QUESTIONS, ShortText};
use domain::catalog::Dialect;
use leptos::prelude::*;
use scenario::cron::zone;

use crate::lesson::scenes::data::{Choice, RadioGroup};
use crate::lesson::scenes::view::controls::radios;
use crate::ui::with_code;

const ZONE_LIST_ID: &str = "own-zones";

/// What the job does, and when.
pub(super) fn first(job: &JobProfile) -> AnyView {
    view! {
        <h1>"Now for your own job"</h1>
        {question(job, &QUESTIONS[0])}
        <fieldset class="radios own-when" data-for="action batch">
            <legend>"When does it run?"</legend>
            <div>
                {text_field("Cron, or fixedDelay 30s", "cron", &job.cron, "own-ticks")}
                {text_field("Time zone", "zone", &job.zone, "own-ticks")}
            </div>
        </fieldset>
    }
    .into_any()
}

pub(super) fn others(job: &JobProfile) -> AnyView {
    let asked = |asked: &JobQuestion| {
        let works = if ["worse", "length"].contains(&asked.field) { "action" } else { "action batch outbox" };
        view! { <div data-for=works>{question(job, asked)}</div> }
    };
    view! {
        {QUESTIONS[1..].iter().map(asked).collect_view()}
        <fieldset class="radios own-when" data-for="action batch outbox">
            <legend>"What is it called?"</legend>
            {text_field("A name that none of your other jobs has", "name", &job.name, "own-name")}
        </fieldset>
    }
    .into_any()
}

fn question(job: &JobProfile, question: &JobQuestion) -> AnyView {
    let choices = question.choices.iter().map(|&(value, html, note)| Choice {
        value: value.to_owned(),
        html: html.to_owned(),
        note: note.to_owned(),
        right: false,
    });
    let chosen = serde_json::json!(job)[question.field].as_str().unwrap_or_default().to_owned();
    radios(question.text, &RadioGroup { field: question.field.to_owned(), choices: choices.collect(), chosen })
}

fn text_field(label: &'static str, name: &'static str, value: &ShortText, note_id: &'static str) -> AnyView {
    view! {
        <label>
            {label}
            <input type="text" name=name value=value.0.clone() list=(name == "zone").then_some(ZONE_LIST_ID)
                maxlength=ShortText::MAX_CHARS spellcheck="false" autocapitalize="off" aria-describedby=note_id />
        </label>
    }
    .into_any()
}

fn problem(field: &'static str, text: &str) -> AnyView {
    view! { <p class="bad" data-field=field>{with_code(text)}</p> }.into_any()
}

pub(super) fn name_problem(job: &JobProfile) -> AnyView {
    JobName::read(&job.name.0).err().map(|error| problem("name", &error.to_string())).into_any()
}

/// What the field for the zone suggests.
pub(super) fn zones() -> AnyView {
    let options = ["UTC"].into_iter().chain(zone::places()).map(|name| view! { <option value=name></option> });
    view! { <datalist id=ZONE_LIST_ID>{options.collect_view()}</datalist> }.into_any()
}

pub(super) fn ticks(job: &JobProfile, now_ms: i64) -> AnyView {
    let schedule = match job.schedule() {
        Ok(schedule) => schedule,
        Err(error) => return problem(if error.is_about_zone() { "zone" } else { "cron" }, &error.to_string()),
    };

    let dialect_name = if schedule.dialect == Dialect::Spring { "Spring" } else { "cron" };
    let heading = match schedule.interval_note() {
        Some(note) => format!("{note} The next three ticks are:"),
        None => format!("Read the way {dialect_name} reads it, the next three ticks are:"),
    };
    let ticks = schedule.next_ticks(job.recommendation().tick_source(), now_ms, 3);
    let ticks = ticks.into_iter().map(|tick| view! { <li>{tick}</li> });
    view! { <p>{with_code(&heading)}</p><ol>{ticks.collect_view()}</ol> }.into_any()
}
