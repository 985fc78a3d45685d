//! Follows the size of an element, whatever changes it.

use leptos::html::ElementType;
use leptos::prelude::*;
use wasm_bindgen::prelude::*;
use web_sys::{Element, ResizeObserver};

/// Returns a reference to give to an element, and that element's width and height. They are `default_size` until the
/// browser has measured them.
pub(crate) fn measured<E>(default_size: (i32, i32)) -> (NodeRef<E>, RwSignal<(i32, i32)>)
where
    E: ElementType + 'static,
    E::Output: JsCast + Clone + AsRef<Element> + 'static,
{
    let (element, size) = (NodeRef::<E>::new(), RwSignal::new(default_size));
    Effect::new(move |_| element.get().map(|element| SizeWatch::new(element.as_ref(), size)));
    (element, size)
}

/// Keeps a signal at the width and height of an element, until it is dropped.
struct SizeWatch {
    observer: ResizeObserver,
    _callback: Closure<dyn Fn()>,
}

impl SizeWatch {
    fn new(element: &Element, size: RwSignal<(i32, i32)>) -> Option<SizeWatch> {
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
