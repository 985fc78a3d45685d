//! The page `/systems`: measured schedulers, the families of locks, the real systems in each, and the
//! strategies' commands side by side.

use leptos::prelude::*;
use locks::event::CommandName;
use locks::strategy::{self, Info, LockAt};
use schedulers::gallery::{Gallery, Results};

use crate::ui::html::Html;
use crate::ui::markup::{Claim, Markup};

const MEASURED: &str = include_str!("../../../../server/applications/measured.json");

/// Returns the page's HTML, its claims about which strategy covers which fault, and any markup errors.
pub fn text() -> (String, Vec<Claim>, Vec<String>) {
    let (mut claims, mut problems) = (Vec::new(), Vec::new());
    let html = Markup { terms: &[] }.html(include_str!("systems.md"), &mut problems, &mut claims);
    let gallery: Gallery = serde_json::from_str(MEASURED).unwrap_or_default();
    let html =
        gallery.iter().fold(html, |html, (name, results)| html.replace(&format!("{{{name}}}"), &listed(results)));
    if html.contains('{') {
        problems.push("a scheduler has no recorded results".to_owned());
    }
    (html, claims, problems)
}

/// The results of one scheduler. They replace its name in braces.
fn listed(results: &Results) -> String {
    let mut html = Html::new();
    html.class("dl", "systems-results");
    for (result, faults) in results.by_result() {
        html.open("div").element("dt", "", &result).element("dd", "", &faults.join(", ")).close();
    }
    html.close().element("span", "ink2", &format!("Last measured on {}", results.date));
    html.finish()
}

pub(super) fn main() -> AnyView {
    let rows = strategy::ALL.iter().copied().filter(|info| !info.uses.is_empty()).map(commands).collect_view();
    let headings = ["Strategy", "Acquire", "Hold", "Release"].map(|name| view! { <th scope="col">{name}</th> });
    view! {
        <main id="main" class="plain systems">
            <h1>"The locks of real systems"</h1>
            <div class="systems-text" inner_html=text().0></div>
            <div class="scroll-x" tabindex="0" role="group" aria-label="Commands of each strategy">
                <table class="systems-commands">
                    <thead><tr>{headings.collect_view()}</tr></thead>
                    <tbody>{rows}</tbody>
                </table>
            </div>
        </main>
    }
    .into_any()
}

fn commands(info: &'static Info) -> AnyView {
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
