//! The panel "Save as a regression test". The server writes and checks the test, and the panel offers it as a file.

use leptos::prelude::*;

use crate::run::components::view_state::{Notice, ViewState};
use crate::run::data::TestFile;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::reactive;

pub(in super::super) fn panel(state: ViewState) -> AnyView {
    let result = RwSignal::new(None::<Result<TestFile, Notice>>);
    let path =
        state.api_path(&format!("regression-test?schedule={}", js_sys::encode_uri_component(&state.schedule.read())));
    leptos::task::spawn_local(
        async move { _ = result.try_set(Some(http::json("POST", &path, RequestBody::Empty).await)) },
    );
    let status = move || match &*result.read() {
        None => "Writing a test that reproduces this run's incident, and running it on real stores …".to_owned(),
        Some(Ok(_)) => "This test was just run on real stores, and it reproduced the incident.".to_owned(),
        Some(Err(why)) => format!("{}. {}", why.title, why.detail),
    };
    view! {
        <p role="status">{reactive(status)}</p>
        {reactive(move || result.get().and_then(Result::ok).map(download))}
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
