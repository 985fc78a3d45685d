//! The browser's connection to the server (requests and event streams), and helpers for the browser's own interfaces.
//! These functions are not called when the server renders a page.

use leptos::prelude::*;
pub(crate) use size::measured;

mod changes;
pub(crate) mod http;
mod size;

pub(crate) use changes::on_change;

/// Returns `performance.now()`, in milliseconds.
pub(crate) fn performance_ms() -> f64 {
    window().performance().map_or(0.0, |performance| performance.now())
}

pub(crate) async fn sleep(ms: i32) {
    let timer = js_sys::Promise::new(&mut |resolve, _| {
        _ = window().set_timeout_with_callback_and_timeout_and_arguments_0(&resolve, ms);
    });
    _ = wasm_bindgen_futures::JsFuture::from(timer).await;
}

/// The first element that matches a CSS selector. An element of a drawing has the same methods for focus and position.
pub(crate) fn element(selector: &str) -> Option<web_sys::HtmlElement> {
    document().query_selector(selector).ok()?.map(wasm_bindgen::JsCast::unchecked_into)
}

/// Scrolls just far enough to show the first element that matches a CSS selector.
pub(crate) fn reveal(selector: &str) {
    if let Some(element) = element(selector) {
        let options = web_sys::ScrollIntoViewOptions::new();
        options.set_block(web_sys::ScrollLogicalPosition::Nearest);
        element.scroll_into_view_with_scroll_into_view_options(&options);
    }
}

/// Scrolls a box just far enough to show the first element in it that matches, with a margin of that element's height.
/// This leaves the page where it is. The Tab key stops at the box only if there is something to scroll.
pub(crate) fn reveal_within(scroller: &web_sys::HtmlElement, selector: &str) {
    let fits =
        scroller.scroll_height() <= scroller.client_height() && scroller.scroll_width() <= scroller.client_width();
    scroller.set_tab_index(if fits { -1 } else { 0 });
    if let Ok(Some(row)) = scroller.query_selector(selector) {
        let (room, row) = (scroller.get_bounding_client_rect(), row.get_bounding_client_rect());
        let hidden_below = (row.bottom() + row.height() - room.bottom()).max(0.0);
        scroller.scroll_by_with_x_and_y(0.0, hidden_below.min(row.top() - row.height() - room.top()));
    }
}

pub(crate) fn prefers_reduced_motion() -> bool {
    let query = window().match_media("(prefers-reduced-motion: reduce)");
    query.ok().flatten().is_some_and(|query| query.matches())
}

/// Whether the page has one column, as on a phone.
pub(crate) fn is_narrow() -> bool {
    let query = window().match_media("(width < 1100px)");
    query.ok().flatten().is_some_and(|query| query.matches())
}

/// Reads a query parameter from the page's URL.
pub(crate) fn query_parameter(name: &str) -> Option<String> {
    let search = window().location().search().ok()?;
    web_sys::UrlSearchParams::new_with_str(&search).ok()?.get(name)
}

/// Changes or removes one parameter of the page's address, without a new entry in the history.
pub(crate) fn set_query_parameter(name: &str, value: Option<&str>) {
    let Ok(url) = window().location().href().and_then(|address| web_sys::Url::new(&address)) else { return };
    match value {
        Some(value) => url.search_params().set(name, value),
        None => url.search_params().delete(name),
    }
    replace_address(&url.href());
}

pub(crate) fn replace_address(address: &str) {
    _ = window()
        .history()
        .and_then(|history| history.replace_state_with_url(&wasm_bindgen::JsValue::NULL, "", Some(address)));
}

/// Like [`replace_address`], but with a new entry in the history.
pub(crate) fn push_address(address: &str) {
    _ = window()
        .history()
        .and_then(|history| history.push_state_with_url(&wasm_bindgen::JsValue::NULL, "", Some(address)));
}

/// Moves the focus to the first match.
pub(crate) fn focus(selector: &str) {
    _ = element(selector).map(|element| element.focus());
}

pub(crate) fn focus_without_scrolling(element: &web_sys::HtmlElement) {
    let options = web_sys::FocusOptions::new();
    options.set_prevent_scroll(true);
    _ = element.focus_with_options(&options);
}

/// Returns `None` if the browser blocks local storage. In that case, a reload loses the drafts.
pub(crate) fn local_storage() -> Option<web_sys::Storage> {
    window().local_storage().ok()?
}

/// Browsers offer the clipboard only on localhost and over HTTPS.
pub(crate) fn has_clipboard() -> bool {
    window().is_secure_context()
}

pub(crate) fn copy_to_clipboard(text: &str) {
    if !has_clipboard() {
        return;
    }
    // Ignore a failure: the page may lack the permission, and the reader can still select the text.
    _ = window().navigator().clipboard().write_text(text);
}
