//! Buttons that inject a fault with one click: pause the lock holder, or trigger the same job occurrence again.

use leptos::html::Input;
use leptos::prelude::*;
use locks::setup::Handler;
use serde_json::{Value, json};

use crate::run::components::view_state::view_state;
use crate::run::state::RunState;
use crate::ui::client::http::{self, Body};
use crate::ui::icons::Icon;
use crate::ui::words;

#[component]
pub(super) fn Shortcuts(status: RwSignal<Option<String>>) -> impl IntoView {
    let state = view_state();
    let (seconds, is_busy) = (NodeRef::<Input>::new(), RwSignal::new(false));
    let send = move |route: &'static str, mut body: Value, describe: fn(&RunState, &Value) -> String| {
        if is_busy.get_untracked() {
            return;
        }
        is_busy.set(true);
        state.follow();
        body["schedule"] = state.schedule.get_untracked().into();
        leptos::task::spawn_local(async move {
            let path = format!("/api/runs/{}/{route}", state.id.get_value());
            let reply = http::json("POST", &path, Body::Json(&body.to_string())).await;
            status.set(reply.as_ref().ok().map(|reply| state.peek(|stage| describe(stage, reply))));
            state.notice.set(reply.err());
            is_busy.set(false);
        });
    };
    let pause = move |event: web_sys::SubmitEvent| {
        event.prevent_default();
        let seconds = seconds.get_untracked().map(|input| input.value_as_number() as u64);
        send("pause-holder", json!({ "seconds": seconds }), paused);
    };
    let fire = move |_| send("fire-again", json!({}), fired);
    let disabled = move || is_busy.get().then_some("true");
    view! {
        <form class="field with-scripts" on:submit=pause>
            <button class="btn btn-s" aria-disabled=disabled><Icon name="pause" small=true />"Pause the holder"</button>
            "for"
            <span class="pick pick-n">
                <input type="number" min="1" max="600" value="8" required aria-label="Seconds to pause" node_ref=seconds />
                <span class="muted">"s"</span>
            </span>
        </form>
        <button class="btn btn-s with-scripts" aria-disabled=disabled on:click=fire>
            <Icon name="redo" small=true />"Fire the same slot again"
        </button>
    }
    .into_any()
}

fn paused(stage: &RunState, reply: &Value) -> String {
    let advice = match stage.setup.handler {
        _ if !stage.uses_store() => "This run has no distributed lock. Choose a strategy to see what a lock does.",
        Handler::Stubborn | Handler::BlockingStubborn => {
            "Wait until the paused replica's lock expires, then click “Fire the same slot again”."
        }
        _ => "To see a replica pay after its lease has expired, first set the handler to “stubborn”.",
    };
    format!("Paused {}. {advice}", reply["replica"].as_str().unwrap_or_default())
}

fn fired(_: &RunState, reply: &Value) -> String {
    format!("Fired slot {} again.", words::clock(reply["fire_ms"].as_i64().unwrap_or_default()))
}
