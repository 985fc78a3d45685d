//! The dialog with a link to the run, a link to the displayed event, and the run as a file.

use leptos::html;
use leptos::prelude::*;

use super::Modal;
use crate::run::components::view_state::{ViewState, view_state};
use crate::ui::client;
use crate::ui::icons::Icon;

#[component]
pub(super) fn Share() -> impl IntoView {
    let state = view_state();
    // The event that was displayed when the dialog opened.
    let (dialog, seq) = (NodeRef::<html::Dialog>::new(), RwSignal::new(None));
    let open = move |_| {
        seq.set(Some(state.peek(|stage| stage.seq)));
        _ = dialog.get_untracked().map(|dialog| dialog.show_modal());
    };
    view! {
        <button class="btn btn-s with-scripts" on:click=open><Icon name="link" small=true />"Share"</button>
        <Modal title="Share this run" dialog>{move || seq.get().map(|seq| links(state, seq))}</Modal>
    }
    .into_any()
}

fn links(state: ViewState, seq: u64) -> AnyView {
    let (location, id) = (window().location(), state.id.get_value());
    let run = format!("{}/runs/{id}", location.origin().unwrap_or_default());
    let schedule = js_sys::encode_uri_component(&state.schedule.read_untracked());
    let event = format!("{run}?at={seq}&schedule={schedule}");
    let is_local = matches!(location.hostname().as_deref(), Ok("localhost" | "127.0.0.1" | "[::1]"));
    let local_note = is_local.then(|| {
        view! {
            <p class="ink2">
                "These links work only on this machine. Send the file instead, or start the lab with "
                <code>"--host 0.0.0.0"</code>" and use the address that it prints."
            </p>
        }
    });
    view! {
        <p>"Anyone with a link can watch this run, while it is live and afterwards. Nobody else can change it."</p>
        {link_field("The run".to_owned(), run)}
        {link_field(format!("The run at event #{seq}"), event)}
        {local_note}
        <p><a class="btn" href=format!("/api/runs/{id}/export") download><Icon name="file" />"Export as a file"</a></p>
    }
    .into_any()
}

fn link_field(label: String, link: String) -> AnyView {
    let (is_copied, text) = (RwSignal::new(false), link.clone());
    let copy = move |_| {
        client::copy_to_clipboard(&text);
        is_copied.set(true);
    };
    let name = move || if is_copied.get() { "Copied" } else { "Copy" };
    let button = client::has_clipboard().then(|| view! { <button class="btn" on:click=copy>{name}</button> });
    let select = |event: web_sys::FocusEvent| event_target::<web_sys::HtmlInputElement>(&event).select();
    view! {
        <div class="share-link"><label>{label}<input class="pick" readonly value=link on:focus=select /></label>{button}</div>
    }
    .into_any()
}
