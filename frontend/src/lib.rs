//! The entry point of the browser's WebAssembly program. It hydrates what the server rendered.

// Nothing calls the islands from Rust, so this line is what links them.
use app as _;

/// Called by the page's script after the module is loaded, and before it hydrates the islands.
#[wasm_bindgen::prelude::wasm_bindgen]
pub fn hydrate() {
    console_error_panic_hook::set_once();
    leptos::mount::hydrate_islands();
}
