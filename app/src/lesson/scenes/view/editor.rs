//! The editor in which the learner writes and runs a scenario.

use leptos::html;
use leptos::prelude::*;

use super::controls::{MAIN_BUTTON, QUIET_BUTTON, submit};
use crate::lesson::scenes::data::{EditorRun, EditorRunState};
use crate::lesson::scenes::state::SceneState;
use crate::ui::client::local_storage;
use crate::ui::html::escaped;
use crate::ui::icons::Icon;
use crate::ui::import::import_button;
use crate::ui::{memo, reactive};

/// The key of the draft in the browser's local storage.
const DRAFT_KEY: &str = "own";

pub(super) fn editor(state: SceneState, example: String, strategies: Vec<String>) -> AnyView {
    let editor_run = memo(move || state.learner.read().own.clone());
    let (script, strategy) = match editor_run.get_untracked() {
        Some(editor_run) => (editor_run.script, editor_run.strategy),
        None => (example.clone(), "pg-lease".to_owned()),
    };
    let textarea = NodeRef::<html::Textarea>::new();
    Effect::new(move |_| {
        if let Some((textarea, draft)) =
            textarea.get().zip(local_storage().and_then(|storage| storage.get_item(DRAFT_KEY).ok()?))
        {
            textarea.set_value(&draft);
        }
    });
    let restore_example = move |_| {
        save_draft(&example);
        textarea.get_untracked().inspect(|textarea| textarea.set_value(&example));
    };
    view! {
        <form id="editor" class="panel own" method="post" action=state.address()>
            <header class="tool-h">
                <h2><label for="own-t">"Your scenario"</label></h2>
                <span class="grow"></span>
                {submit(QUIET_BUTTON, "save", "own", "Save as file")}
                {import_button("Import a run", "/api/runs/import", state.remote.error, Callback::new(move |_| state.remote.refresh()))}
            </header>
            <textarea
                id="own-t"
                class="code"
                name="script"
                required
                spellcheck="false"
                autocomplete="off"
                node_ref=textarea
                on:input=|event| save_draft(&event_target_value(&event))
                inner_html=escaped(&script)
            ></textarea>
            <div id="l-own" class="own-r" role="status" tabindex="0">{reactive(move || outcome(editor_run.get()))}</div>
            <p class="acts">
                {strategy_list(strategies, &strategy)} {submit(MAIN_BUTTON, "run", "own", "Run it")}
                <span class="grow"></span>
                <button class=QUIET_BUTTON name="clear" formnovalidate on:click=restore_example>"Restore the example"</button>
            </p>
        </form>
    }
    .into_any()
}

fn strategy_list(strategies: Vec<String>, selected: &str) -> AnyView {
    let options = strategies.iter().map(|name| {
        view! { <option value=name.clone() selected={name == selected}>{name.clone()}</option> }
    });
    view! {
        <label class="field">
            <span>"Strategy"</span>
            <select class="pick mono" name="strategy">{options.collect_view()}</select>
        </label>
    }
    .into_any()
}

fn outcome(editor_run: Option<EditorRun>) -> AnyView {
    match editor_run.map(|editor_run| (editor_run.strategy, editor_run.state)) {
        None | Some((_, EditorRunState::NotRun)) => {
            view! { <p class="muted">"The verdict of your run will appear here."</p> }.into_any()
        }
        Some((strategy, EditorRunState::Running)) => view! {
            <p>{format!("Your scenario is running with the strategy {strategy}. The time limit is three minutes.")}</p>
            <button class="btn" name="clear" formnovalidate>"Stop the run"</button>
        }
        .into_any(),
        Some((_, EditorRunState::Refused(why))) => {
            view! { <p class="b">"The scenario was not run."</p> <pre>{why}</pre> }.into_any()
        }
        Some((strategy, EditorRunState::Finished { exit, outcome, checks, run })) => view! {
            <p class="b">{format!("With {strategy}: {outcome}.")}</p>
            <ul>{checks.into_iter().map(expectation).collect_view()}</ul>
            <p class="muted">{format!("In a terminal, “aegis run” would exit with status {exit}.")}</p>
            {run.map(|run| view! { <a href=format!("/runs/{run}") target="_blank">"Watch the run in a new tab"</a> })}
        }
        .into_any(),
    }
}

fn expectation((name, expected, observed, holds): (String, String, String, bool)) -> AnyView {
    let (icon, verdict) = if holds { ("check", "held") } else { ("x", "failed") };
    let text = format!(" {name} {verdict}: expected {expected}, observed {observed}");
    view! { <li><Icon name=icon small=true /> {text}</li> }.into_any()
}

fn save_draft(text: &str) {
    _ = local_storage().map(|storage| storage.set_item(DRAFT_KEY, text));
}
