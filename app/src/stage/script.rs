//! The learner's own script and its reply. They cover the replica's listing while that script is on its way.

use film::{FrameChange, LearnerScriptCall, MessageVerb};
use leptos::prelude::*;

use super::layout::StageContext;
use crate::ui::{highlight, memo, reactive};

pub(super) fn script(stage: StageContext, names: StoredValue<Vec<String>>) -> AnyView {
    let call = memo(move || {
        let frame = stage.frame.read();
        let is_lock_message =
            matches!(frame.change, FrameChange::Sent(verb) | FrameChange::Replied(verb, _) if verb != MessageVerb::Pay);
        if !is_lock_message {
            return None;
        }
        let is_sender = |name: &String| names.read_value().contains(name) && frame.who.contains(name);
        let sender = frame.replicas.iter().find(|replica| is_sender(&replica.name))?;
        sender.script.clone()
    });
    reactive(move || call.get().map(script_card))
}

fn script_card(LearnerScriptCall { name, text, reply }: LearnerScriptCall) -> AnyView {
    let mut code = String::new();
    for (number, (line, html)) in (1..).zip(text.lines().zip(highlight::html("lua", &text).lines())) {
        // The starter's comments would take the room of the code.
        if !line.trim().is_empty() && !line.starts_with("-- ") {
            code += &format!("<span class=\"st-script-line\" data-number=\"{number}\">{html}</span>");
        }
    }
    let title = reply.map_or_else(|| format!("Sends {name}"), |reply| format!("The reply of {name}: {reply}"));
    view! { <div class="st-script"><b>{title}</b><pre inner_html=code></pre></div> }.into_any()
}
