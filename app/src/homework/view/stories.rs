//! The form of the exercise `choose`. Each story describes a job, and the learner picks four settings for its lock. A
//! story that has failed also shows what went wrong.

use leptos::html::Select;
use leptos::prelude::*;

use super::answer::answer_form;
use crate::homework::data::{SelectField, StoryFailure, StoryForm};
use crate::homework::form_answer::FormAnswer;
use crate::homework::session::ExerciseSession;
use crate::timeline;
use crate::ui::icons::Icon;
use crate::ui::outcome::Chip;
use crate::ui::{memo, reactive};

pub(super) fn form(session: ExerciseSession, stories: Vec<StoryForm>) -> AnyView {
    let stories = stories.into_iter().enumerate().map(|(index, story_form)| story(session, index, story_form));
    let count = stories.len();
    let score = move || {
        let results = session.results.read();
        let passed = results.stories().iter().filter(|story| story.failure.is_none()).count();
        (!results.stories().is_empty())
            .then(|| view! { <b class="b ink2">{format!("{passed} of {count} stories passed")}</b> })
    };
    answer_form(session, stories.collect_view().into_any(), reactive(score))
}

fn story(session: ExerciseSession, index: usize, StoryForm { title, text, fields }: StoryForm) -> AnyView {
    let result = memo(move || session.results.read().stories().get(index).cloned());
    let is_changed = memo(move || {
        let form_answer = session.draft.form_answer.read();
        result.read().iter().flat_map(|result| &result.choices).any(|(name, value)| !form_answer.has(name, value))
    });
    let failure = memo(move || result.get()?.failure);
    let status_chip = move || match (result.get()?.failure, is_changed.get()) {
        (_, true) => Some(view! { <span class="muted">"Changed"</span> }.into_any()),
        (Some(_), false) => Some(Chip::Failed.view()),
        (None, false) => Some(Chip::Passed.view()),
    };
    let has_failed = move || failure.read().is_some() && !is_changed.get();
    let name = format!("{}. {title}.", index + 1);
    let label = name.clone();
    view! {
        <div class="hw-part hw-story" id=format!("h-story-{index}") class:fail=has_failed role="group" aria-label=label>
            <p><b class="b">{name}</b>" "{text}</p>
            <div class="hw-picks">
                {fields.into_iter().map(|field| select_field(session, field)).collect_view()}{reactive(status_chip)}
            </div>
            {reactive(move || failure.get().map(|failure| what_went_wrong(failure, is_changed)))}
        </div>
    }
    .into_any()
}

fn what_went_wrong(StoryFailure { why, observed, run }: StoryFailure, is_changed: Memo<bool>) -> AnyView {
    let note = move || is_changed.get().then_some("Before your change: ");
    let stage = run.as_ref().map(|(run, at)| {
        view! { <a class="btn btn-s" href=format!("/runs/{run}?at={at}")><Icon name="play" />"See it on the stage"</a> }
    });
    let picture =
        run.map(|(run, _)| timeline::fetched(format!("/api/runs/{run}/timeline"), Some(format!("/runs/{run}"))));
    view! {
        <div class="hw-why">
            <div class="hw-cause"><p class="grow">{reactive(note)}<b class="b">{why}</b>" "{observed}</p>{stage}</div>
            {picture}
        </div>
    }
    .into_any()
}

pub(super) fn select_field(session: ExerciseSession, SelectField { name, label, options }: SelectField) -> AnyView {
    let name = StoredValue::new(name);
    let value = move || session.draft.form_answer.read().fields.get(&*name.read_value()).cloned().unwrap_or_default();
    let choose = move |value| session.draft.fill(|form_answer| _ = form_answer.fields.insert(name.get_value(), value));
    let select = NodeRef::<Select>::new();
    // Keeps the `<select>` and the stored answer equal. `previous_run` is `Some(Some(()))` once the effect has seen the
    // element.
    Effect::new(move |previous_run: Option<Option<()>>| {
        let select = select.get()?;
        match (select.value() == value(), previous_run.flatten()) {
            (true, _) => {}
            // The learner has chosen before the page was hydrated.
            (false, None) => choose(select.value()),
            (false, Some(())) => select.set_value(&value()),
        }
        Some(())
    });
    let initial_value = untrack(value);
    let placeholder =
        initial_value.is_empty().then(|| view! { <option value="" selected disabled>"Choose …"</option> });
    let options = options.into_iter().map(|(value, text)| {
        let is_selected = value == initial_value;
        view! { <option value=value selected=is_selected>{text}</option> }
    });
    let options = options.collect_view();
    view! {
        <label class="field">
            <span>{label}</span>
            <select
                class="pick"
                name=name.get_value()
                required
                disabled=session.draft.is_read_only
                node_ref=select
                on:change=move |event| choose(event_target_value(&event))
            >
                {placeholder}{options}
            </select>
        </label>
    }
    .into_any()
}

/// An answer that cannot be changed.
pub(super) fn table(stories: &[StoryForm], form_answer: &FormAnswer) -> AnyView {
    let heads = stories.iter().take(1).flat_map(|story| &story.fields);
    let heads = heads.map(|field| view! { <th>{field.label.clone()}</th> }).collect_view();
    let row = |story: &StoryForm| {
        let cells = story.fields.iter().map(|field| view! { <td>{form_answer.label(field)}</td> }).collect_view();
        view! { <tr><td class="b">{story.title.clone()}</td>{cells}</tr> }.into_any()
    };
    let rows = stories.iter().map(row).collect_view();
    view! {
        <table class="rows"><thead><tr><th>"Story"</th>{heads}</tr></thead><tbody>{rows}</tbody></table>
    }
    .into_any()
}
