//! Fills in the form of `break` for the browser, which cannot read a run's moves.

use app::homework::form_answer::FormAnswer;
use app::homework::forms;
use axum::Json;
use axum::extract::{Path, State};
use course::homework::break_it::moves::PARTS;
use course::homework::break_it::played;

use super::find_exercise;
use crate::http::App;
use crate::http::problem::ApiError;
use crate::http::runs::named_events;

pub(super) async fn of_run(
    State(app): State<App>,
    Path((name, part, run)): Path<(String, String, String)>,
) -> Result<Json<FormAnswer>, ApiError> {
    let exercise = find_exercise(&name)?;
    let part = PARTS.iter().find(|known| known.name == part).ok_or(ApiError::NotFound("part"))?;
    let events = named_events(&app, &run).await?;
    let actions = played::of_log(events.iter().map(|event| &**event));
    let actions: Vec<_> = actions.iter().map(scenario::action::to_toml_inline).collect();
    let text = format!("[{}]\nplayed = {}", part.name, serde_json::json!(actions));
    let form_answer = forms::parse_answer(exercise, &text).filter(|form_answer| !form_answer.moves.is_empty());
    form_answer
        .map(Json)
        .ok_or_else(|| ApiError::Bad("The grader cannot repeat this run's moves. Start again.".to_owned()))
}
