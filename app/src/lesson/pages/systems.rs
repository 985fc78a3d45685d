//! The page `/systems`: measured schedulers, the families of locks, the real systems in each, and the
//! strategies' commands side by side.

mod measured;

use domain::event::CommandName;
use domain::strategy::{self, LockAt, StrategyInfo};
use leptos::prelude::*;

pub(crate) use self::measured::chip;
pub use self::measured::{RecordedApp, grid};
use crate::application::gallery::{self, GalleryGrid};
use crate::ui::frame::IslandRoot;
use crate::ui::markup::{Markup, MatrixClaim};

/// Returns the page's HTML, its claims about which strategy covers which fault, and any markup errors.
pub fn text() -> (String, Vec<MatrixClaim>, Vec<String>) {
    let (mut claims, mut problems) = (Vec::new(), Vec::new());
    let mut html = Markup { terms: &[] }.html(include_str!("systems.md"), &mut problems, &mut claims);
    // The grid links to the row that describes a scheduler.
    for name in measured::names() {
        let plain = format!("<code>{name}</code>");
        if !html.contains(&plain) {
            problems.push(format!("the scheduler {name} is not described"));
        }
        html = html.replacen(&plain, &format!("<code id=\"{name}\">{name}</code>"), 1);
    }
    (html, claims, problems)
}

pub(super) fn main(grid: GalleryGrid) -> AnyView {
    let intro = intro(grid.facts.clone());
    let gallery = view! { <IslandRoot id="gallery-grid"><gallery::Gallery grid /></IslandRoot> };
    view! { <main id="main"><div class="mx-page systems-top">{intro}{gallery}</div>{tables()}</main> }.into_any()
}

fn intro(facts: Vec<(String, String)>) -> AnyView {
    let facts = facts.into_iter().map(|(name, value)| view! { <div><dt>{name}</dt><dd>{value}</dd></div> });
    view! {
        <header class="mx-intro">
            <div class="grow">
                <h1>"How do real schedulers pay?"</h1>
                <p>"Each cell comes from a real run. A fault may strike several times, and you see the worst outcome."</p>
            </div>
            <dl class="run-facts">{facts.collect_view()}</dl>
            <a class="btn" href="/app">"Test your own application"</a>
        </header>
    }
    .into_any()
}

fn tables() -> AnyView {
    let rows = strategy::ALL.iter().copied().filter(|info| !info.uses.is_empty()).map(commands).collect_view();
    let headings = ["Strategy", "Acquire", "Hold", "Release"].map(|name| view! { <th scope="col">{name}</th> });
    view! {
        <div class="plain systems">
            <div class="systems-text" inner_html=text().0></div>
            <div class="scroll-x" tabindex="0" role="group" aria-label="Commands of each strategy">
                <table class="systems-commands">
                    <thead><tr>{headings.collect_view()}</tr></thead>
                    <tbody>{rows}</tbody>
                </table>
            </div>
        </div>
    }
    .into_any()
}

fn commands(info: &'static StrategyInfo) -> AnyView {
    let acquire: &[CommandName] = match info.lock_at {
        LockAt::ZooKeeperQueue => &[CommandName::Begin, CommandName::Acquire, CommandName::Look, CommandName::Wait],
        _ => &[CommandName::Begin, CommandName::Acquire],
    };
    let hold = info
        .command(None, CommandName::Renew)
        .unwrap_or("-- Keep the connection open.\n-- The lab sets an idle timeout of three leases.");
    let release = info.command(None, CommandName::Complete).unwrap_or(info.text_of(None, CommandName::Release));
    let texts = [info.texts(None, acquire).join("\n\n"), hold.to_owned(), release.to_owned()];
    let cells = texts.map(|text| view! { <td><pre>{text}</pre></td> }).collect_view();
    view! { <tr><th scope="row"><code>{info.name}</code></th>{cells}</tr> }.into_any()
}
