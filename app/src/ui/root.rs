//! Roots: the parts of a page that the browser hydrates. The server renders a root's component and embeds its data as
//! JSON next to it, so that the browser starts from the same state without another request.

use leptos::prelude::*;

pub(crate) struct Root<T> {
    /// The HTML id, and also the CSS class, of the element that is hydrated.
    pub id: &'static str,
    pub view: fn(T) -> AnyView,
}

#[cfg(feature = "ssr")]
impl<T: serde::Serialize> Root<T> {
    pub(crate) fn render(&self, data: T) -> AnyView {
        // Escape `<`, because `</script` in the JSON would close the surrounding `<script>` element.
        let json = serde_json::to_string(&data).unwrap_or_default().replace('<', "\\u003c");
        let html = (self.view)(data).to_html();
        view! {
            <div id=self.id class=self.id data-root inner_html=html></div>
            <script type="application/json" id=format!("{}-data", self.id) inner_html=json></script>
        }
        .into_any()
    }
}

#[cfg(feature = "hydrate")]
impl<T: serde::de::DeserializeOwned + 'static> Root<T> {
    /// Hydrates this component if the page contains it, and then sets `data-hydrated` on its element.
    pub(crate) fn hydrate(&self) {
        use wasm_bindgen::JsCast;
        let Some(element) = document().get_element_by_id(self.id) else { return };
        let json = document().get_element_by_id(&format!("{}-data", self.id)).and_then(|data| data.text_content());
        match serde_json::from_str(&json.unwrap_or_default()) {
            Ok(data) => {
                let view = self.view;
                leptos::mount::hydrate_from(element.clone().unchecked_into(), move || view(data)).forget();
                _ = element.set_attribute("data-hydrated", "");
            }
            Err(error) => panic!("cannot read the data of this page: {error}"),
        }
    }
}
