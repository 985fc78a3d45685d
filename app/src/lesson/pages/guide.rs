//! The last page of the lesson (`/lesson/guide`), around the recommendation for the learner's own job.
//!
//! | module | what it renders |
//! |---|---|
//! | `questions` | the form, and the next ticks |
//! | `steps` | the numbered steps, and the folded duties |
//! | `listings` | the code of each step |
//! | [`nights`] | the recorded results of that code |

mod listings;
pub mod nights;
mod questions;
mod steps;

use course::lesson::advice::schedule::{CronSchedule, TickSource};
use course::lesson::advice::{JobProfile, cron_library};
use course::lesson::times::{LONGEST_PERIOD_MS, Times};
use leptos::prelude::*;

use super::decision::WrittenDecision;
use super::systems::RecordedApp;
use crate::lesson::job::{self, JobPage};
use crate::lesson::scenes::data::StepProgress;
use crate::lesson::scenes::view::step_bar::step_bar;
use crate::lesson::times;
use crate::ui::frame::IslandRoot;
use crate::ui::icons::Icon;
use crate::ui::{static_html, with_code};

#[derive(Clone, Debug)]
pub struct Guide {
    pub job: JobPage,
    pub decision: WrittenDecision,
    pub steps: Vec<StepProgress>,
}

/// The page's data for these answers. `tested` is what was recorded of their recommendation.
pub fn job_page(job: &JobProfile, tested: Option<&RecordedApp>, now_ms: i64) -> JobPage {
    let parsed_schedule = CronSchedule::read(&job.cron.0, &job.zone.0);
    let schedule = parsed_schedule.as_ref().ok();
    JobPage {
        questions_html: static_html(|| questions::form(job)),
        ticks_html: static_html(|| questions::ticks(job, &parsed_schedule, now_ms)),
        advice_html: static_html(|| advice(job, schedule, now_ms)),
        nights_html: tested.map(|tested| static_html(|| nights::panels(job, schedule, tested))).unwrap_or_default(),
        code: steps::code(job, schedule),
    }
}

fn advice(job: &JobProfile, schedule: Option<&CronSchedule>, now_ms: i64) -> AnyView {
    let recommendation = job.recommendation();
    let clock_changes = (recommendation.tick_source() == TickSource::Spring)
        .then(|| daylight_saving_warning(schedule?, now_ms))
        .flatten();
    let warnings = missing_schedule_warning(job, schedule).into_iter().chain(clock_changes);
    view! {
        <p class="dock-k">"Our recommendation for these answers"</p>
        <h2>{recommendation.title()}</h2>
        <p class="lede">{with_code(job.why())}</p>
        {warnings.map(|text| warning(&text)).collect_view()}
    }
    .into_any()
}

/// Says why the code has no schedule, if it has none.
fn missing_schedule_warning(job: &JobProfile, schedule: Option<&CronSchedule>) -> Option<String> {
    let Some(schedule) = schedule else {
        return Some("The code has no schedule yet, because we can’t read your answer to question 5.".to_owned());
    };
    let unsupported_feature = cron_library::write(schedule, job.language).err()?;
    Some(format!(
        "{} can’t express {unsupported_feature}, so the code has no schedule yet. Run the job every day, and have it return \
         early on the days when it shouldn’t run.",
        cron_library::name(job.language)
    ))
}

fn daylight_saving_warning(schedule: &CronSchedule, now_ms: i64) -> Option<String> {
    schedule.has_clock_changes(now_ms).then(|| {
        format!(
            "The clocks change for daylight saving time in {}. Spring skips a tick that falls into the missing hour, \
             and fires twice in the repeated one. Neither a lock nor a key prevents that, so keep a daily job out of that hour, or use UTC.",
            schedule.zone
        )
    })
}

fn warning(text: &str) -> AnyView {
    view! { <p class="own-warning"><Icon name="flag" /><span>{with_code(text)}</span></p> }.into_any()
}

/// A sentence to follow one about the lock's times.
fn times_link(times: Option<Times>) -> AnyView {
    let href = times.map_or(times::PATH.to_owned(), times::compose::address);
    let ending = match times {
        Some(Times { period_ms: LONGEST_PERIOD_MS, .. }) => " with a period of a week, the longest that the lab plays.",
        _ => ".",
    };
    view! { <span class="no-print">" "<a href=href>{course::lesson::times::TITLE}</a>{ending}</span> }.into_any()
}

pub(super) fn main(guide: Guide) -> AnyView {
    view! {
        <main id="main" class="guide">
            {step_bar(&guide.steps, None, None)}
            <IslandRoot id="job"><job::JobView page=guide.job /></IslandRoot>
            {questions::zones()}
            {guide.decision.view()}
        </main>
    }
    .into_any()
}
