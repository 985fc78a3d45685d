//! The form of `choose`: each story with its four choices.

use leptos::html::Select;
use leptos::prelude::*;

use super::answer::answer_form;
use crate::homework::data::{Field, StoryForm};
use crate::homework::session::Session;
use crate::homework::sheet::Sheet;
use crate::ui::icons::Icon;
use crate::ui::reactive;

pub(super) fn form(session: Session, stories: Vec<StoryForm>) -> AnyView {
    let stories = stories.into_iter().enumerate().map(|(index, one)| story(session, index, one));
    answer_form(session, stories.collect_view().into_any(), ().into_any())
}

fn story(session: Session, index: usize, StoryForm { title, text, fields }: StoryForm) -> AnyView {
    let has_failed = move || session.has_failed(index);
    let mark = move || has_failed().then(|| view! { <span class="row bad"><Icon name="oct" />"failed"</span> });
    let name = format!("{}. {title}.", index + 1);
    let label = name.clone();
    view! {
        <div class="hw-part" class:fail=has_failed role="group" aria-label=label>
            <p><b class="b">{name}</b>" "{text}</p>
            <div class="hw-picks">
                {fields.into_iter().map(|field| pick(session, field)).collect_view()}{reactive(mark)}
            </div>
        </div>
    }
    .into_any()
}

pub(super) fn pick(session: Session, Field { name, label, options }: Field) -> AnyView {
    let name = StoredValue::new(name);
    let value = move || session.sheet.read().fields.get(&*name.read_value()).cloned().unwrap_or_default();
    let choose = move |value| session.fill(|sheet| _ = sheet.fields.insert(name.get_value(), value));
    let select = NodeRef::<Select>::new();
    Effect::new(move |before: Option<Option<()>>| {
        let select = select.get()?;
        match (select.value() == value(), before.flatten()) {
            (true, _) => {}
            // The learner has chosen before the page was hydrated.
            (false, None) => choose(select.value()),
            (false, Some(())) => select.set_value(&value()),
        }
        Some(())
    });
    let first = untrack(value);
    let empty = first.is_empty().then(|| view! { <option value="" selected disabled>"Choose …"</option> });
    let options = options.into_iter().map(|(value, text)| {
        let is_selected = value == first;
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
                node_ref=select
                on:change=move |event| choose(event_target_value(&event))
            >
                {empty}{options}
            </select>
        </label>
    }
    .into_any()
}

/// An answer that cannot be changed.
pub(super) fn table(stories: &[StoryForm], sheet: &Sheet) -> AnyView {
    let heads = stories.iter().take(1).flat_map(|story| &story.fields);
    let heads = heads.map(|field| view! { <th>{field.label.clone()}</th> }).collect_view();
    let row = |story: &StoryForm| {
        let cells = story.fields.iter().map(|field| view! { <td>{sheet.label(field)}</td> }).collect_view();
        view! { <tr><td class="b">{story.title.clone()}</td>{cells}</tr> }.into_any()
    };
    let rows = stories.iter().map(row).collect_view();
    view! {
        <table class="rows"><thead><tr><th>"Story"</th>{heads}</tr></thead><tbody>{rows}</tbody></table>
    }
    .into_any()
}
