//! The editor: a plain text area in a form. For syntax highlighting, the browser makes the text transparent and shows a
//! coloured copy behind it.

use domain::strategy::your_lock::Script;
use leptos::ev::KeyboardEvent;
use leptos::html::Textarea;
use leptos::prelude::*;
use wasm_bindgen::prelude::wasm_bindgen;
use web_sys::HtmlTextAreaElement;

use super::answer::answer_form;
use crate::homework::indent::{self, EditorKey};
use crate::homework::session::ExerciseSession;
use crate::ui::html::escaped;
use crate::ui::icons::Icon;
use crate::ui::{highlight, memo, reactive, words};

const MIN_ROWS: usize = 8;

#[wasm_bindgen]
extern "C" {
    /// `execCommand` is the only way to edit a text area without clearing its undo history.
    #[wasm_bindgen(js_namespace = document, js_name = execCommand)]
    fn exec_command(command: &str, show_ui: bool, value: &str);
}

#[component]
pub(super) fn Editor(session: ExerciseSession) -> impl IntoView {
    let (file, command) = session.task.with_value(|task| match task.slug.as_str() {
        "own-lock" => ("the name of your lock".to_owned(), "aegis grade own-lock -- COMMAND".to_owned()),
        slug => (format!("{slug}.{}", task.extension), format!("aegis grade {slug} {slug}.{}", task.extension)),
    });
    let starter = format!("{}?text=starter", session.path());
    let body = view! {
        <header class="panel-h">
            <h2><label for="h-text"><code>{file}</code></label></h2>
            <span class="grow"></span>
            <a class="btn btn-s" id="h-starter" href=starter hidden=session.draft.is_read_only>
                <Icon name="undo" />"Reset to the starter code"
            </a>
        </header>
        <div class="ed-b"><CodeArea session /></div>
    };
    answer_form(session, body.into_any(), command_and_size(session, command))
}

#[component]
pub(super) fn CodeArea(
    session: ExerciseSession,
    /// The script that this editor holds. Without it, the editor holds the whole answer.
    #[prop(optional)]
    script: Option<Script>,
) -> impl IntoView {
    let area = NodeRef::<Textarea>::new();
    let is_hydrated = RwSignal::new(false);
    let tab_moves_focus = StoredValue::new(false);
    let text = memo(move || match script {
        Some(script) => session.draft.form_answer.read().scripts.get(script.name()).cloned().unwrap_or_default(),
        None => session.draft.text.get(),
    });
    let edit = move |text| match script {
        Some(script) => {
            session.draft.fill(|form_answer| _ = form_answer.scripts.insert(script.name().to_owned(), text))
        }
        None => session.draft.edit(text),
    };
    area.on_load(move |area| {
        // The learner may have typed before the page was hydrated.
        if area.value() != *text.read_untracked() {
            edit(area.value());
        }
        is_hydrated.set(true);
    });
    // Only a draft that is restored, or comes from another tab, differs from what the learner has typed.
    Effect::new(move |_| {
        if let Some(area) = area.get().filter(|area| is_hydrated.get() && area.value() != *text.read()) {
            area.set_value(&text.read());
        }
    });
    let extension = if script.is_some() { "lua".to_owned() } else { session.task.read_value().extension.clone() };
    let comment_start = indent::comment_marker(&extension);
    let code = move || {
        let html = highlight::html(&extension, &text.read());
        lines_html(session, script, html.split('\n'))
    };
    let (id, name, min_rows) = match script.map(Script::name) {
        Some(script) => (format!("h-{script}"), format!("scripts.{script}"), 2),
        None => ("h-text".to_owned(), "text".to_owned(), MIN_ROWS),
    };
    let keys_id = format!("{id}-keys");
    let described_by = keys_id.clone();
    // Add a leading line break, because HTML parsers drop the first one in a text area.
    let initial = format!("\n{}", escaped(&text.read_untracked()));
    view! {
        <div class="editor" class:live=is_hydrated>
            <pre class="paint" aria-hidden="true" inner_html=code></pre>
            <textarea
                id=id
                name=name
                rows=move || text.read().split('\n').count().max(min_rows)
                readonly=session.draft.is_read_only
                spellcheck="false"
                autocomplete="off"
                autocapitalize="off"
                aria-describedby=described_by
                node_ref=area
                on:input=move |event| edit(event_target_value(&event))
                on:keydown=move |event| handle_key(session, tab_moves_focus, comment_start, &event)
                inner_html=initial
            ></textarea>
        </div>
        <p class="sr" id=keys_id>
            "Tab indents. To leave the editor with Tab, press Escape first. Control+Slash turns lines into comments. \
             Control+Enter submits the answer."
        </p>
    }
    .into_any()
}

/// Wraps each line of HTML in an element, and marks the line with the error.
fn lines_html<'a>(session: ExerciseSession, script: Option<Script>, lines: impl Iterator<Item = &'a str>) -> String {
    let error_line = session
        .results
        .read()
        .shown
        .as_ref()
        .filter(|shown| shown.error_script == script)
        .and_then(|shown| shown.error_line);
    let marked = error_line.filter(|_| !session.is_outdated.get());
    let class = |number| if marked == Some(number) { "ln mark" } else { "ln" };
    lines.zip(1..).map(|(line, number)| format!("<span class=\"{}\">{line}</span>", class(number))).collect()
}

/// Handles a key press in the editor. Escape sets `tab_moves_focus`, so that the next Tab leaves the editor.
fn handle_key(
    session: ExerciseSession,
    tab_moves_focus: StoredValue<bool>,
    comment_start: &str,
    event: &KeyboardEvent,
) {
    let (key, should_move_focus) = (event.key(), tab_moves_focus.get_value());
    if key != "Shift" {
        tab_moves_focus.set_value(key == "Escape");
    }
    match (key.as_str(), event.ctrl_key() || event.meta_key()) {
        _ if session.draft.is_read_only || event.is_composing() || event.alt_key() => return,
        ("Enter", true) => session.submit(),
        ("Enter", false) => apply_key(&event_target(event), EditorKey::Enter, comment_start),
        ("/", true) => apply_key(&event_target(event), EditorKey::CtrlSlash, comment_start),
        ("Tab", false) if !should_move_focus => apply_key(
            &event_target(event),
            if event.shift_key() { EditorKey::ShiftTab } else { EditorKey::Tab },
            comment_start,
        ),
        _ => return,
    }
    event.prevent_default();
}

fn apply_key(area: &HtmlTextAreaElement, key: EditorKey, comment_start: &str) {
    let (Ok(Some(start)), Ok(Some(end))) = (area.selection_start(), area.selection_end()) else { return };
    let Some(edit) = indent::edit(&area.value(), start as usize..end as usize, key, comment_start) else { return };
    _ = area.set_selection_range(edit.replaced.start as u32, edit.replaced.end as u32);
    replace_selection(&edit.inserted);
    _ = area.set_selection_range(edit.selection.start as u32, edit.selection.end as u32);
}

fn replace_selection(text: &str) {
    exec_command(if text.is_empty() { "delete" } else { "insertText" }, false, text);
}

fn command_and_size(session: ExerciseSession, command: String) -> AnyView {
    let max_bytes = session.task.read_value().max_bytes;
    let bytes = move || session.draft.text.read().len();
    // The footer has little room, and the size matters only near the limit.
    let size = move || {
        (bytes() > max_bytes / 2)
            .then(|| format!("{} of {} bytes", words::grouped(bytes() as u64), words::grouped(max_bytes as u64)))
    };
    let is_too_long = move || bytes() > max_bytes;
    view! {
        <span class="hide-s"><code>{command}</code></span>
        <span class="num hide-s" class:bad=is_too_long id="h-size">{reactive(size)}</span>
    }
    .into_any()
}
