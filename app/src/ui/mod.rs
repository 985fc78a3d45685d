//! What all pages share. Nothing here knows a run, the lesson, the homework or the matrix.
//!
//! | module | what it holds |
//! |---|---|
//! | `client` | requests, timers and other services of the browser |
//! | `frame`, `missing`, `problem` | the top bar, the element around an island, and the error pages; server only |
//! | `icons`, `agreement`, `copy`, `import`, `keyed` | small components |
//! | [`outcome`] | the chip that shows how a tick was paid |
//! | [`html`] | writes markup as a string, for pictures with many shapes |
//! | `markup`, `highlight` | Markdown and source code as HTML |
//! | [`words`] | times, names and changes as text |

#[cfg(feature = "ssr")]
pub mod agreement;
pub(crate) mod client;
pub(crate) mod copy;
#[cfg(feature = "ssr")]
pub(crate) mod frame;
pub(crate) mod highlight;
pub mod html;
pub(crate) mod icons;
pub mod import;
pub(crate) mod keyed;
#[cfg(feature = "ssr")]
pub mod markup;
#[cfg(feature = "ssr")]
pub(crate) mod missing;
pub mod outcome;
#[cfg(feature = "ssr")]
pub mod problem;
pub mod words;

use std::hash::Hash;

use leptos::prelude::*;

use keyed::Keyed;

/// The links of the top bar.
pub(crate) const PAGES: [(&str, &str); 8] = [
    ("/lesson", "Lesson"),
    ("/lesson/guide", "Your job"),
    ("/diagnose", "Diagnose"),
    ("/lab", "Lab"),
    ("/matrix", "Matrix"),
    ("/systems", "Systems"),
    ("/homework", "Homework"),
    ("/runs", "Runs"),
];

/// Returns the letter (`a` to `i`) that selects a replica's colour and hatch pattern in CSS classes and SVG ids.
pub fn hue(name: &str) -> char {
    match name.as_bytes() {
        [letter @ b'A'..=b'I'] => letter.to_ascii_lowercase() as char,
        bytes => {
            let sum: u32 = bytes.iter().map(|byte| u32::from(*byte)).sum();
            char::from(b'a' + (sum % 9) as u8)
        }
    }
}

/// Renders a view to static HTML, without Leptos's hydration markers.
#[cfg(feature = "ssr")]
pub(crate) fn static_html(view: impl FnOnce() -> AnyView) -> String {
    Owner::new().with(|| view().to_html()).replace("<!>", "")
}

/// Renders text, and formats the parts between backticks as code.
pub(crate) fn with_code(text: &str) -> AnyView {
    let parts = text.split('`').map(str::to_owned).enumerate().filter(|(_, part)| !part.is_empty());
    let parts = parts.map(|(index, part)| match index % 2 {
        0 => part.into_any(),
        _ => view! { <code>{part}</code> }.into_any(),
    });
    parts.collect_view().into_any()
}

/// Like [`with_code`], for advice. If that ends with the path of a page of `/diagnose`, the path becomes a link.
pub(crate) fn advice_text(text: &str) -> AnyView {
    match text.rsplit_once(' ') {
        Some((before, path)) if path.starts_with("/diagnose") => {
            vec![with_code(&format!("{before} ")), view! { <a href=path.to_owned()>"Diagnose"</a> }.into_any()]
                .into_any()
        }
        _ => with_code(text),
    }
}

/// A part of a view that is updated when a signal that it reads changes. A bare closure does the same, but Leptos's
/// code for it is compiled anew for each closure.
pub(crate) fn reactive<V: IntoAny>(view: impl Fn() -> V + Send + 'static) -> AnyView {
    let view: Box<dyn Fn() -> AnyView + Send> = Box::new(move || view().into_any());
    view.into_any()
}

/// Like `Memo::new`, but compiled once for each type of value instead of once for each closure.
pub(crate) fn memo<T: PartialEq + Send + Sync + 'static>(value: impl Fn() -> T + Send + Sync + 'static) -> Memo<T> {
    type Compute<T> = Box<dyn Fn(Option<&T>) -> T + Send + Sync>;
    let compute: Compute<T> = Box::new(move |_| value());
    Memo::new(compute)
}

/// Builds the view anew only when `key` changes. This keeps the focus and running animations while other data changes.
pub(crate) fn rebuilt<K>(
    key: impl Fn() -> K + Send + Sync + 'static,
    build: impl Fn(K) -> AnyView + Send + Sync + 'static,
) -> AnyView
where
    K: Clone + Eq + Hash + Send + Sync + 'static,
{
    let key = memo(key);
    view! { <Keyed each=move || [key.get()] key=K::clone children=move |key| untrack(|| build(key)) /> }.into_any()
}
