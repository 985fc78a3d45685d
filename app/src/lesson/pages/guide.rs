//! The last page of the lesson (`/lesson/guide`), around the recommendation for the learner's own job.
//!
//! | module | what it renders |
//! |---|---|
//! | `questions` | the form, and the next ticks |
//! | `steps` | the numbered steps, and the folded duties |
//! | [`comparison`] | the two recorded runs that show why rows are claimed |
//! | `listings` | the code of each step |
//! | [`nights`] | the recorded results of that code |

pub mod comparison;
mod listings;
pub mod nights;
mod questions;
pub(crate) mod steps;

use course::lesson::advice::name::JobName;
use course::lesson::advice::recommendation::Recommendation;
use course::lesson::advice::{JobProfile, JobWork, cron_library};
use course::lesson::times::Times;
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

/// Finds what is recorded of an application, by its name.
pub type FindRecorded = fn(&str) -> Option<&'static RecordedApp>;

/// The page's data for these answers.
pub fn job_page(job: &JobProfile, find: FindRecorded, now_ms: i64) -> JobPage {
    let tested = job.recommendation().measured_name().and_then(|name| find(&name));
    JobPage {
        query: query(job),
        questions_html: [questions::first, questions::others].map(|part| static_html(|| part(job))),
        ticks_html: static_html(|| questions::ticks(job, now_ms)),
        name_problem_html: static_html(|| questions::name_problem(job)),
        advice_html: static_html(|| advice(job, now_ms)),
        comparison: comparison::of(job.recommendation(), find),
        nights_html: tested.map(|tested| static_html(|| nights::panels(job, tested))).unwrap_or_default(),
        code: steps::code(job),
    }
}

/// All answers, as the query of an address.
pub fn query(job: &JobProfile) -> String {
    let answers = serde_json::json!(job);
    let pairs = answers.as_object().into_iter().flatten().filter_map(|(name, value)| Some((name, value.as_str()?)));
    form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish()
}

fn advice(job: &JobProfile, now_ms: i64) -> AnyView {
    let recommendation = job.recommendation();
    let exercises = matches!(job.work, JobWork::Batch | JobWork::Outbox).then(|| {
        view! {
            <p class="lede no-print">
                "To see how a claim works, write its SQL yourself in the exercises "<a href="/homework/claim">"claim"</a>
                " and "<a href="/homework/rescue">"rescue"</a>"."
            </p>
        }
    });
    view! {
        <p class="dock-k">"Our recommendation for these answers"</p>
        <h2>{recommendation.title()}</h2>
        <p class="lede">{with_code(job.why())}</p>
        {exercises}
        {warnings(job, now_ms).iter().map(|text| warning(text)).collect_view()}
    }
    .into_any()
}

fn warnings(job: &JobProfile, now_ms: i64) -> Vec<String> {
    let mut warnings = Vec::new();
    if matches!(job.recommendation(), Recommendation::NoLock | Recommendation::NoRecipe) {
        return warnings;
    }

    if let Err(error) = JobName::read(&job.name.0) {
        warnings.push(format!("The code doesn’t have your job’s name yet. {error}"));
    }
    if job.has_schedule() {
        warnings.extend(missing_schedule_warning(job));
        let changes = job.schedule().map(|schedule| schedule.clock_changes(job.recommendation().tick_source(), now_ms));
        warnings.extend(changes.ok().filter(|changes| !changes.is_empty()).map(|changes| changes.join(" ")));
    }
    warnings
}

/// Says why the code has no schedule, if it has none.
fn missing_schedule_warning(job: &JobProfile) -> Option<String> {
    let Ok(schedule) = &job.schedule() else {
        return Some("The code has no schedule yet, because we can’t read when your job runs.".to_owned());
    };
    let unsupported_feature = cron_library::write(schedule, job.language).err()?;
    Some(format!(
        "{} can’t express {unsupported_feature}, so the code has no schedule yet. Run the job every day, and have it return \
         early on the days when it shouldn’t run.",
        cron_library::name(job.language)
    ))
}

fn warning(text: &str) -> AnyView {
    view! { <p class="own-warning"><Icon name="flag" /><span>{with_code(text)}</span></p> }.into_any()
}

/// A sentence to follow one about the lock's times. The guide stays open, because only its address has the answers.
fn times_link(times: Times) -> AnyView {
    let href = times::compose::address(times);
    view! { <span class="no-print">" "<a href=href target="_blank">{course::lesson::times::TITLE}</a>" in a new tab."</span> }.into_any()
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
