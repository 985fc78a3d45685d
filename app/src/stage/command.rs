//! The latest command that has reached the store: who sent it and why, the reply, and its gist. A button opens the whole
//! statement.

use film::WireMessage;
use leptos::prelude::*;

use super::badges::short_badge;
use super::layout::StageContext;
use super::message::{merge_messages, purpose, reply};
use crate::ui::{highlight, memo, reactive};

pub(super) fn latest_command(stage: StageContext) -> AnyView {
    let StageContext { player, track, .. } = stage;
    let latest = memo(move || {
        let animation = player.animation.read();
        let frame = animation.last_command(track, player.at.get())?;
        let last_message = frame.commands().next_back()?;
        let sender = frame.replica(&last_message.replica)?;
        let sender_messages: Vec<&WireMessage> =
            frame.commands().filter(|message| message.replica == sender.name).collect();
        Some((merge_messages(&sender_messages)?, sender.has_grant))
    });
    let heading = move || match latest.get() {
        Some((message, has_grant)) => {
            view! { {short_badge(stage, &message.replica)}<b>{purpose(&message, has_grant)}</b>{reply(&message)} }
                .into_any()
        }
        None => view! { <span class="muted">"No command yet"</span> }.into_any(),
    };
    let highlighted_html = move |text: fn(&WireMessage) -> &String| {
        move || latest.read().as_ref().map(|(message, _)| highlight::command(text(message))).unwrap_or_default()
    };
    let id = format!("statement-{track}");
    view! {
        <div class="st-command">
            <p>
                {reactive(heading)}
                <button type="button" class="link" popovertarget=id.clone() hidden=move || latest.read().is_none()>"Whole statement"</button>
            </p>
            <code inner_html=highlighted_html(|message| &message.command)></code>
            <div id=id.clone() class="panel st-statement" popover="auto" role="dialog" aria-label="The whole statement">
                <p>
                    {reactive(heading)}
                    <button type="button" class="btn btn-s" popovertarget=id.clone() popovertargetaction="hide" autofocus>"Close"</button>
                </p>
                <pre inner_html=highlighted_html(|message| &message.statement)></pre>
                <small class="muted">"The parameters are replaced by their values, and owner tokens are shortened to four characters."</small>
            </div>
        </div>
    }
    .into_any()
}
