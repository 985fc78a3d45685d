//! The dialog "Save as a regression test". The server writes and checks the test, and the dialog offers it as a file.

use leptos::html;
use leptos::prelude::*;

use super::Modal;
use crate::run::components::view_state::{Notice, view_state};
use crate::run::data::TestFile;
use crate::ui::client::http::{self, Body};

#[component]
pub(super) fn SaveTest() -> impl IntoView {
    let state = view_state();
    let (dialog, is_pending) = (NodeRef::<html::Dialog>::new(), StoredValue::new(false));
    let result = RwSignal::new(None::<Result<TestFile, Notice>>);
    let open = move |_| {
        _ = dialog.get_untracked().map(|dialog| dialog.show_modal());
        if is_pending.get_value() {
            return;
        }
        is_pending.set_value(true);
        result.set(None);
        leptos::task::spawn_local(async move {
            let schedule = js_sys::encode_uri_component(&state.schedule.read_untracked());
            let path = format!("/api/runs/{}/regression-test?schedule={schedule}", state.id.get_value());
            result.set(Some(http::json("POST", &path, Body::Empty).await));
            is_pending.set_value(false);
        });
    };
    let status = move || match &*result.read() {
        None => "Writing a test that reproduces this run's incident, and running it on real stores …".to_owned(),
        Some(Ok(_)) => "This test was just run on real stores, and it reproduced the incident.".to_owned(),
        Some(Err(why)) => format!("{}. {}", why.title, why.detail),
    };
    view! {
        <button class="btn btn-s with-scripts" on:click=open>"Save as a regression test"</button>
        <Modal title="Regression test" dialog>
            <p role="status">{status}</p>
            {move || result.get().and_then(Result::ok).map(download)}
        </Modal>
    }
    .into_any()
}

fn download(TestFile { name, text }: TestFile) -> AnyView {
    let href = format!("data:application/toml;charset=utf-8,{}", js_sys::encode_uri_component(&text));
    let command = format!("aegis run {name}");
    view! {
        <p><a class="btn btn-main" href=href download=name>"Download"</a>" and run it with "<code>{command}</code></p>
        <pre class="code" id="regression-test" tabindex="0" role="group" aria-label="The test">{text}</pre>
    }
    .into_any()
}
