//! Fills in the scripts of `your-lock` from the answers that have passed their own exercises. A script follows its
//! exercise until the learner edits it in `your-lock`. Each script counts by itself.

use std::collections::BTreeMap;

use app::homework::forms;
use chrono::Utc;
use course::homework::{Exercise, Language};
use domain::strategy::your_lock::Script;
use engine::error::LabError;

use super::MAX_ATTEMPTS;
use crate::control::Control;
use crate::control::drafts::{Draft, ScriptTimes};
use crate::control::homework::Submission;

/// The learner's answers to the exercise of each script, newest first. Other exercises than `your-lock` have none.
pub(super) struct ScriptAnswers {
    exercise: &'static Exercise,
    by_script: BTreeMap<&'static str, Vec<Submission>>,
}

impl ScriptAnswers {
    pub async fn load(control: &Control, learner: &str, exercise: &'static Exercise) -> Result<Self, LabError> {
        let mut by_script = BTreeMap::new();
        if exercise.language == Language::Lock {
            for name in Script::ALL.map(Script::name) {
                by_script.insert(name, control.submissions(learner, name, MAX_ATTEMPTS).await?);
            }
        }
        Ok(ScriptAnswers { exercise, by_script })
    }

    /// The text with which the exercise's page opens.
    pub fn opening_text(&self, draft: Option<&Draft>) -> String {
        let text = draft.map_or(self.exercise.starter, |draft| &draft.text);
        if self.by_script.is_empty() {
            return text.to_owned();
        }

        let mut form_answer = forms::parse_answer(self.exercise, text).unwrap_or_default();
        for (name, script) in &mut form_answer.scripts {
            let Some(latest) = self.passes_since_edit(name, draft).next() else { continue };
            let is_starter = course::homework::exercise(name).is_some_and(|own| own.starter == script);
            if is_starter || self.answers(name).any(|answer| answer.text == *script) {
                script.clone_from(&latest.text);
            }
        }
        form_answer.text()
    }

    /// When each script was last edited, once `text` has replaced `draft`.
    pub fn script_times(&self, draft: Option<&Draft>, text: &str) -> ScriptTimes {
        let scripts = |text| forms::parse_answer(self.exercise, text).unwrap_or_default().scripts;
        let old_scripts = scripts(draft.map_or(self.exercise.starter, |draft| &draft.text));

        let mut times = draft.map(|draft| draft.scripts_edited_at.0.clone()).unwrap_or_default();
        for (name, script) in scripts(text) {
            let was_filled_in = self.passes_since_edit(&name, draft).any(|pass| pass.text == script);
            if old_scripts.get(&name) != Some(&script) && !was_filled_in {
                times.insert(name, Utc::now());
            }
        }
        times
    }

    /// Starting `your-lock` again replaces only the scripts of the `draft`.
    pub fn starter(&self, draft: &str) -> String {
        let text = self.opening_text(None);
        if self.by_script.is_empty() {
            return text;
        }

        let mut form_answer = forms::parse_answer(self.exercise, &text).unwrap_or_default();
        form_answer.fields.extend(forms::parse_answer(self.exercise, draft).unwrap_or_default().fields);
        form_answer.text()
    }

    fn answers(&self, script: &str) -> impl Iterator<Item = &Submission> {
        self.by_script.get(script).into_iter().flatten()
    }

    fn passes_since_edit(&self, script: &str, draft: Option<&Draft>) -> impl Iterator<Item = &Submission> {
        let edited_at = draft.and_then(|draft| draft.scripts_edited_at.get(script).copied());
        self.answers(script).filter(move |answer| answer.graded.is_passed() && edited_at < Some(answer.submitted_at))
    }
}
