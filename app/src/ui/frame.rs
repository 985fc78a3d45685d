//! The parts that every page shares: the top bar, the "Skip to content" link, and the SVG symbols used in pictures.

use leptos::prelude::*;

use super::PAGES;
use super::icons::Icon;

/// Icons, hatches and other SVG definitions. Pictures refer to them by id.
pub(crate) const SYMBOLS: &str = include_str!("../run/page/marks.svg");

/// Renders the top bar and highlights the link whose path is `here`. `frame.js` handles the buttons.
pub(crate) fn bar(here: &'static str) -> AnyView {
    let links = PAGES
        .map(|(path, name)| view! { <a href=path aria-current=(path == here).then_some("page")>{name}</a> }.into_any());
    view! {
        <svg class="defs" aria-hidden="true" inner_html=SYMBOLS></svg>
        <a class="skip" href="#main">
            "Skip to content"
        </a>
        <header class="topbar">
            <a class="brand" href="/" aria-label="Aegis, to the start">
                <svg viewBox="0 0 18 20" aria-hidden="true" inner_html=SHIELD></svg>
                "Aegis"
            </a>
            <nav class="nav" aria-label="Pages">{links}</nav>
            <span class="grow"></span>
            <button class="btn btn-quiet btn-ic" id="theme-b" aria-label="Switch between light and dark (t)">
                <Icon name="sun" />
            </button>
            <button class="btn btn-quiet btn-ic" id="help-b" aria-label="Help: all keys (?)">
                <Icon name="help" />
            </button>
        </header>
    }
    .into_any()
}

/// The notices of a page that cannot work, or not yet. `status.js` decides which of them shows.
pub(crate) fn status() -> AnyView {
    let problem = |class: &'static str, text: &'static str| {
        view! { <p class=format!("page-problem {class}")><Icon name="oct" />{text}<button class="btn btn-main page-reload">"Reload"</button></p> }
            .into_any()
    };
    view! {
        <p class="page-problem old-browser" role="alert">
            "This browser is too old for Aegis, so parts of the page may not work. Please use at least Chrome or Edge \
             120, Firefox 125, or Safari 17.2."
        </p>
        <div role="status">
            <p class="page-slow"><Icon name="clock" />"This page is still loading …"</p>
        </div>
        <div class="page-problems" role="alert">
            {problem("page-failed", "A part of this page could not be loaded. Check your connection, and try again.")}
            {problem("page-crashed", "This page has stopped working because of an error in Aegis. Your progress is saved.")}
        </div>
    }
    .into_any()
}

/// The element around an island. Its buttons look disabled while a slow page loads, and `hydrate.js` sets
/// `data-hydrated` on it. `id` is also its CSS class.
#[component]
pub(crate) fn IslandRoot(id: &'static str, children: Children) -> AnyView {
    view! { <div id=id class=id data-root>{children()}</div> }.into_any()
}

/// The logo: a shield with the sign "≠".
const SHIELD: &str = concat!(
    r#"<path d="M9 1 16.5 3.6v5.9c0 4.5-3 7.7-7.5 9.4-4.5-1.7-7.5-4.9-7.5-9.4V3.6Z" fill="none" stroke="currentColor" "#,
    r#"stroke-width="1.6" stroke-linejoin="round"/><path d="M5.2 8.6h7.6M5.2 11.4h7.6M11 5.8 7 14.2" "#,
    r#"stroke="currentColor" stroke-width="1.5" stroke-linecap="round"/>"#
);
