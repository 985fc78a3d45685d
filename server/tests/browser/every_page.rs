//! Checks for every page: it is never wider than the screen, and axe-core finds no serious problem.

use crate::chrome::Chrome;
use crate::common::served::Served;
use crate::test_pages::test_pages;

/// A script that lists the table cells whose CSS `display` is neither `table-cell` nor `none`.
const BROKEN_CELLS: &str = "return [...document.querySelectorAll('td, th')]
    .filter(cell => !['table-cell', 'none'].includes(getComputedStyle(cell).display))
    .map(cell => cell.className || cell.textContent.slice(0, 20)).join(', ')";

/// A script that lists the tables that are wider than their container, by the start of their text.
const CLIPPED_TABLES: &str = "return [...document.querySelectorAll('table')]
    .filter(table => table.offsetWidth > table.parentElement.offsetWidth)
    .map(table => table.textContent.slice(0, 40)).join(', ')";

/// A script that lists the texts that run down the page a few letters at a time, because their column has no width.
const SQUEEZED_TEXTS: &str = "return [...document.querySelectorAll('h1, h2, h3, p, b, li')]
    .filter(text => text.textContent.length > 10 && text.offsetWidth < 30 && text.offsetHeight > 120)
    .map(text => text.textContent.slice(0, 40)).join(', ')";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page, a browser and axe-core: scripts/test --all runs it"]
async fn every_page_fits_the_screen_and_is_accessible() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    let mut wrong = Vec::new();
    for place in test_pages(&chrome, &lab).await {
        chrome.resize(1440, 900).await;
        chrome.visit(&lab, &place).await;
        // If two stylesheets use the same class name, a table cell can get `display: grid` by mistake.
        let broken = chrome.script(BROKEN_CELLS).await;
        if broken != "" {
            wrong.push(format!("{}: not laid out as table cells: {broken}", place.name));
        }
        // The lesson's tables must fit a wide screen. Others, such as the matrix, scroll by design.
        let clipped = chrome.script(CLIPPED_TABLES).await;
        if clipped != "" && place.path.starts_with("/lesson") {
            wrong.push(format!("{}: tables are cut off at 1440: {clipped}", place.name));
        }
        for width in [1440, 1024, 768, 390] {
            chrome.resize(width, if width < 500 { 844 } else { 900 }).await;
            let over = chrome.overflow(width).await;
            if over != 0 {
                wrong.push(format!("{} at {width}: wider than the screen by {over}", place.name));
            }
            let squeezed = chrome.script(SQUEEZED_TEXTS).await;
            if squeezed != "" {
                wrong.push(format!("{} at {width}: no room for: {squeezed}", place.name));
            }
            if !matches!(width, 390 | 1440) {
                continue;
            }
            // The theme only affects contrast, so run just that axe rule for the dark theme.
            for (theme, only) in [("light", None), ("dark", Some("color-contrast"))] {
                chrome.theme(theme).await;
                let found = chrome.accessibility_problems(only).await;
                wrong.extend(found.into_iter().map(|what| format!("{} at {width}, {theme}: {what}", place.name)));
            }
        }
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    chrome.close().await;
}
