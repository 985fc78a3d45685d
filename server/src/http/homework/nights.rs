//! Leads from one night of `your-lock` to the next. A run does not know its submission, so that is looked up here.

use axum::extract::{Path, State};
use axum::response::{IntoResponse, Redirect};
use course::homework::your_lock::EXERCISE;
use domain::grading::{Night, NightResult};

use super::{App, Learner, load};
use crate::http::pages::PageResult;

/// Goes to the exercise instead if the next night has not ended yet, or if the run is somebody else's.
pub(super) async fn next(State(app): State<App>, Path(run): Path<String>, learner: Learner) -> PageResult {
    let page = load(&app, &learner, &EXERCISE).await?;
    let nights_in_progress = page.grading.iter().map(|grading| grading.nights.as_slice());
    let mut nights_per_submission =
        nights_in_progress.chain(page.attempts.iter().map(|attempt| attempt.graded.nights()));
    match nights_per_submission.find_map(|nights| run_after(nights, &run)) {
        Some(next) => Ok(Redirect::to(&format!("/runs/{next}?play=1")).into_response()),
        None => Ok(Redirect::to("/homework/your-lock#h-result").into_response()),
    }
}

fn run_after<'a>(nights: &'a [NightResult], run: &str) -> Option<&'a str> {
    let night = nights.iter().find(|result| result.run.as_deref() == Some(run))?.night;
    let next = Night::all().skip_while(|earlier| *earlier != night).nth(1)?;
    nights.iter().find(|result| result.night == next)?.run.as_deref()
}
