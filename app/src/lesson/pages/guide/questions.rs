//! The questions about the learner's job, and the next ticks of their schedule.

use course::lesson::advice::schedule::{CronSchedule, ScheduleError, TickSource};
use course::lesson::advice::{JobProfile, JobQuestion, QUESTIONS, ShortText};
use domain::catalog::Dialect;
use leptos::prelude::*;
use scenario::cron::zone;

use crate::lesson::scenes::data::{Choice, RadioGroup};
use crate::lesson::scenes::view::controls::radios;
use crate::ui::with_code;

const ZONE_LIST_ID: &str = "own-zones";

pub(super) fn form(job: &JobProfile) -> AnyView {
    let answers = serde_json::json!(job);
    let question = |(number, question): (u8, &JobQuestion)| {
        let choices = question.choices.iter().map(|&(value, html, note)| Choice {
            value: value.to_owned(),
            html: html.to_owned(),
            note: note.to_owned(),
            right: false,
        });
        let chosen = answers[question.field].as_str().unwrap_or_default().to_owned();
        let group = RadioGroup { field: question.field.to_owned(), choices: choices.collect(), chosen };
        radios(&format!("{number}. {}", question.text), &group)
    };
    view! {
        <h1>"Now for your own job"</h1>
        <p class="lede">"We’ve filled in a typical job. Change the answers until they fit yours."</p>
        {(1..).zip(&QUESTIONS).map(question).collect_view()}
        <fieldset class="radios own-when">
            <legend>{format!("{}. When does it run?", QUESTIONS.len() + 1)}</legend>
            <div>{text_field("Cron expression", "cron", &job.cron, None)}{text_field("Time zone", "zone", &job.zone, Some(ZONE_LIST_ID))}</div>
        </fieldset>
    }
    .into_any()
}

fn text_field(label: &'static str, name: &'static str, value: &ShortText, list: Option<&'static str>) -> AnyView {
    view! {
        <label>
            {label}
            <input type="text" name=name value=value.0.clone() list=list maxlength=ShortText::MAX_CHARS
                spellcheck="false" autocapitalize="off" aria-describedby="own-ticks" />
        </label>
    }
    .into_any()
}

/// What the field for the zone suggests.
pub(super) fn zones() -> AnyView {
    let options = ["UTC"].into_iter().chain(zone::places()).map(|name| view! { <option value=name></option> });
    view! { <datalist id=ZONE_LIST_ID>{options.collect_view()}</datalist> }.into_any()
}

pub(super) fn ticks(job: &JobProfile, parsed_schedule: &Result<CronSchedule, ScheduleError>, now_ms: i64) -> AnyView {
    let schedule = match parsed_schedule {
        Ok(schedule) => schedule,
        Err(error) => {
            let field = if error.is_about_zone() { "zone" } else { "cron" };
            return view! { <p class="bad" data-field=field>{with_code(&error.to_string())}</p> }.into_any();
        }
    };
    let tick_source = job.recommendation().tick_source();
    let dialect_name = if schedule.dialect == Dialect::Spring { "Spring" } else { "cron" };
    let ticks = schedule.next_ticks(tick_source, now_ms, 3).into_iter().map(|tick| view! { <li>{tick}</li> });
    let daylight_saving_note = (tick_source == TickSource::Helper && schedule.has_clock_changes(now_ms))
        .then(|| view! { <p>"A daily tick fires exactly once, even on the days when the clocks change."</p> });
    view! { <p>{format!("Read the way {dialect_name} reads it, the next three ticks are:")}</p><ol>{ticks.collect_view()}</ol>{daylight_saving_note} }
        .into_any()
}
