//! The panel with links to the run, to the moment on the stage and to the learner's moves, and with the run as a file.

use leptos::prelude::*;

use crate::run::components::view_state::ViewState;
use crate::run::data::MoveHistory;
use crate::stage::StageView;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::icons::Icon;
use crate::ui::{client, memo, reactive};

pub(in super::super) fn panel(state: ViewState) -> AnyView {
    let location = window().location();
    let origin = location.origin().unwrap_or_default();
    let id = state.id.get();
    if state.is_owner {
        let path = state.api_path("link");
        // A failure needs no notice: the event stream reports a lost connection.
        leptos::task::spawn_local(async move { _ = http::send("PUT", &path, RequestBody::Empty).await });
    }
    let seq = state.with_playhead_state(|run| run.seq);
    // Something may have run out since the last move.
    state.refresh_move_history();
    let shareable_moves =
        memo(move || Some(state.moves.get()).filter(|history| history.moves > 0 && !history.address.is_empty()));
    let run_url = format!("{origin}/runs/{id}");
    let schedule = js_sys::encode_uri_component(&state.schedule.read_untracked());
    let moment_url = format!("{run_url}?at={seq}&schedule={schedule}");
    let chosen_view = state.view.chosen.get_untracked();
    let is_local = matches!(location.hostname().as_deref(), Ok("localhost" | "127.0.0.1" | "[::1]"));
    let local_note = is_local.then(|| {
        view! {
            <p class="ink2">
                "These links work only on this machine. Send the file instead, or start the lab with "
                <code>"--host 0.0.0.0"</code>" and use the address that it prints. The lab has no login, so do that "
                "only in a network that you trust."
            </p>
        }
    });
    view! {
        <p>"Anyone with a link can watch this run, while it is live and afterwards. Nobody else can change it."</p>
        {state.is_owner.then(|| view! { <p>"They can also follow you to your next runs, until you press “End the run”."</p> })}
        {link_field("The run", StageView::link(chosen_view, &run_url))}
        {link_field("This moment", StageView::link(chosen_view, &moment_url))}
        {reactive(move || shareable_moves.get().map(|history| link_to_moves(&origin, &history, chosen_view)))}
        {local_note}
        <p><a class="btn" href=format!("/api/runs/{id}/export") download><Icon name="file" />"Export as a file"</a></p>
    }
    .into_any()
}

fn link_to_moves(origin: &str, history: &MoveHistory, chosen_view: Option<StageView>) -> AnyView {
    if history.can_replay {
        let link = link_field(
            "These moves, to play again",
            format!("{origin}{}", StageView::link(chosen_view, &history.address)),
        );
        let warning = history.warning.clone().map(|text| view! { <p class="ink2" role="note">{text}</p> });
        return (link, warning).into_any();
    }
    view! {
        <p class="ink2">"These moves don’t fit into a link. To play them again, save the run as a regression test."</p>
    }
    .into_any()
}

fn link_field(label: &'static str, link: String) -> AnyView {
    let (is_copied, text) = (RwSignal::new(false), link.clone());
    let copy = move |_| {
        client::copy_to_clipboard(&text);
        is_copied.set(true);
    };
    let name = move || if is_copied.get() { "Copied" } else { "Copy" };
    let button = client::has_clipboard().then(|| view! { <button class="btn" on:click=copy>{reactive(name)}</button> });
    let select = |event: web_sys::FocusEvent| event_target::<web_sys::HtmlInputElement>(&event).select();
    view! {
        <div class="share-link"><label>{label}<input readonly value=link on:focus=select /></label>{button}</div>
    }
    .into_any()
}
