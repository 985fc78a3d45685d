//! A keyed list that is compiled once. Leptos's `For` is compiled anew for each use, with its diff and its effect.

use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::sync::Arc;

use leptos::prelude::*;

struct KeyedRow {
    key_hash: u64,
    build: Box<dyn FnOnce() -> AnyView + Send>,
}

/// Shows a view for each item, and keeps that view for as long as the list has an item with the same key.
#[component]
pub(crate) fn Keyed<T, I, K, V>(
    each: impl Fn() -> I + Send + 'static,
    key: impl Fn(&T) -> K + Send + 'static,
    children: impl Fn(T) -> V + Send + Sync + 'static,
) -> AnyView
where
    T: Send + 'static,
    I: IntoIterator<Item = T>,
    K: Hash,
    V: IntoAny,
{
    let children = Arc::new(children);
    let row = move |item| {
        let children = children.clone();
        let key_hash = BuildHasherDefault::<DefaultHasher>::new().hash_one(key(&item));
        KeyedRow { key_hash, build: Box::new(move || children(item).into_any()) }
    };
    list(Box::new(move || each().into_iter().map(&row).collect()))
}

fn list(rows: Box<dyn Fn() -> Vec<KeyedRow> + Send>) -> AnyView {
    view! { <For each=rows key=|row| row.key_hash children=|row| (row.build)() /> }.into_any()
}
