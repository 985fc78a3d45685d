//! The page on which a learner waits while all labs are in use. It opens the lab as soon as one is free.

use leptos::html::Form;
use leptos::prelude::*;

use crate::run::data::QueuePage;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::client::sleep;
use crate::ui::reactive;

const POLL_MS: i32 = 1500;

#[island]
pub(crate) fn QueueView(page: QueuePage) -> impl IntoView {
    let QueuePage { position, labs, path, fields } = page;
    // The position in the waiting queue. `None` while the server is not responding.
    let position = RwSignal::new(Some(position));
    let (form, is_post) = (NodeRef::<Form>::new(), !fields.is_empty());
    form.on_load(move |form| {
        leptos::task::spawn_local(async move {
            while position.get_untracked() != Some(0) {
                sleep(POLL_MS).await;
                position.set(http::json("POST", "/api/lab/line", RequestBody::Empty).await.ok());
            }
            _ = if is_post { form.submit() } else { window().location().reload() };
        });
    });
    let status = move || match position.get() {
        Some(0) => "Your lab is starting …".to_owned(),
        Some(position) => format!("You are number {position} in line."),
        None => "The server is not responding. Trying again …".to_owned(),
    };
    let in_use = if labs == 1 { "The only lab is in use.".to_owned() } else { format!("All {labs} labs are in use.") };
    let fields = fields.into_iter().map(|(name, value)| view! { <input type="hidden" name=name value=value /> });
    view! {
        <main id="main" class="plain">
            <h1>"Waiting for a lab"</h1>
            <p class="line-position" role="status">{reactive(status)}</p>
            <p class="ink2">{in_use}" Keep this page open: your lab starts by itself when it is your turn."</p>
            <form class="line-links" method=if is_post { "post" } else { "get" } action=path node_ref=form>
                {fields.collect_view()}
                <button class="btn without-scripts">"Check now"</button>
                <a class="btn" href="/lesson" target="_blank">"Open the lesson in a new tab"</a>
                <a class="btn" href="/homework" target="_blank">"Open the homework in a new tab"</a>
            </form>
        </main>
    }
    .into_any()
}
