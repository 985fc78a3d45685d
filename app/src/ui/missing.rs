//! The 404 page.

use leptos::prelude::*;

/// The server sends this page with status 404.
pub(crate) fn page() -> AnyView {
    view! {
        <main id="main" class="plain">
            <h1>"There is no such page"</h1>
            <p class="ink2">"The address may be mistyped, or the run may have been deleted."</p>
            <p class="row">
                <a class="btn btn-main" href="/lab">
                    "Open the lab"
                </a>
                <a class="btn" href="/runs">
                    "See stored runs"
                </a>
            </p>
        </main>
    }
    .into_any()
}
