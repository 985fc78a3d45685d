//! Follows the size of an element, whatever changes it.

use leptos::prelude::*;
use wasm_bindgen::prelude::*;
use web_sys::{Element, ResizeObserver};

/// Keeps a signal at the width and height of an element, until it is dropped.
pub(crate) struct SizeWatch {
    observer: ResizeObserver,
    _callback: Closure<dyn Fn()>,
}

impl SizeWatch {
    pub(crate) fn new(element: &Element, size: RwSignal<(i32, i32)>) -> Option<SizeWatch> {
        let watched = element.clone();
        let callback =
            Closure::<dyn Fn()>::new(move || _ = size.try_set((watched.client_width(), watched.client_height())));
        let observer = ResizeObserver::new(callback.as_ref().unchecked_ref()).ok()?;
        observer.observe(element);
        Some(SizeWatch { observer, _callback: callback })
    }
}

impl Drop for SizeWatch {
    fn drop(&mut self) {
        self.observer.disconnect();
    }
}
