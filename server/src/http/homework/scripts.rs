//! Fills in the scripts of `your-lock` from the answers that have passed their own exercises.

use app::homework::forms;
use course::homework::{Exercise, Language};
use engine::error::LabError;

use super::MAX_ATTEMPTS;
use crate::control::Control;
use crate::control::homework::Draft;

/// The text with which an exercise's page opens. In a draft of `your-lock`, a newer passing answer replaces a script
/// unless the learner has changed that script there.
pub(super) async fn opening_text(
    control: &Control,
    learner: &str,
    exercise: &Exercise,
    draft: Option<&Draft>,
) -> Result<String, LabError> {
    let text = draft.map_or(exercise.starter, |draft| &draft.text);
    if exercise.language != Language::Lock {
        return Ok(text.to_owned());
    }
    let mut form_answer = forms::parse_answer(exercise, text).unwrap_or_default();
    let final_answers = control.final_answers(learner).await?;
    for (name, script) in &mut form_answer.scripts {
        let Some(latest) = final_answers.iter().find(|answer| answer.exercise == *name && answer.is_passed) else {
            continue;
        };
        let answers = control.submissions(learner, name, MAX_ATTEMPTS).await?;
        let is_starter = course::homework::exercise(name).is_some_and(|own| own.starter == script);
        let is_unchanged = is_starter || answers.iter().any(|answer| answer.text == *script);
        if is_unchanged && draft.is_none_or(|draft| draft.saved_at < latest.submitted_at) {
            script.clone_from(&latest.text);
        }
    }
    Ok(form_answer.text())
}

/// Starting `your-lock` again replaces only its scripts.
pub(super) fn with_settings_of(draft: &str, exercise: &Exercise, text: String) -> String {
    if exercise.language != Language::Lock {
        return text;
    }
    let mut form_answer = forms::parse_answer(exercise, &text).unwrap_or_default();
    form_answer.fields.extend(forms::parse_answer(exercise, draft).unwrap_or_default().fields);
    form_answer.text()
}
