//! A small writer for markup, which escapes text by default. Pictures with many shapes, such as the timeline,
//! are written as strings, because Leptos views need almost three times as long (14 ms instead of 5 ms for 200 shapes).
//! Use components for everything else.

use html_escape::{encode_double_quoted_attribute, encode_double_quoted_attribute_to_string};

/// Markup under construction. [`Html::close`] closes the element that was opened last.
///
/// ```
/// # use app::ui::html::Html;
/// let mut html = Html::new();
/// html.open("td").attr("class", "num").text("1 < 2").close();
/// assert_eq!(html.finish(), r#"<td class="num">1 &lt; 2</td>"#);
/// ```
#[derive(Debug, Default)]
pub struct Html {
    out: String,
    open_tags: Vec<&'static str>,
    /// Whether the start tag of the last element is still open for attributes.
    is_in_start_tag: bool,
}

impl Html {
    pub fn new() -> Html {
        Html::default()
    }

    fn finish_start_tag(&mut self) {
        if self.is_in_start_tag {
            self.is_in_start_tag = false;
            self.out.push('>');
        }
    }

    pub fn open(&mut self, tag: &'static str) -> &mut Html {
        self.finish_start_tag();
        self.out.push('<');
        self.out.push_str(tag);
        self.open_tags.push(tag);
        self.is_in_start_tag = true;
        self
    }

    /// Open an element with a class. An empty class is left out.
    pub fn class(&mut self, tag: &'static str, class: &str) -> &mut Html {
        self.open(tag);
        if class.is_empty() { self } else { self.attr("class", class) }
    }

    /// Add an attribute to the element that was just opened.
    pub fn attr(&mut self, name: &'static str, value: &str) -> &mut Html {
        debug_assert!(self.is_in_start_tag, "attribute {name} must follow `open` or another attribute");
        self.out.push(' ');
        self.out.push_str(name);
        self.out.push_str("=\"");
        self.push_escaped(value);
        self.out.push('"');
        self
    }

    /// Add text, escaped.
    pub fn text(&mut self, text: &str) -> &mut Html {
        self.finish_start_tag();
        self.push_escaped(text);
        self
    }

    /// Add markup without escaping it. Text in the markup must already be escaped.
    pub fn raw(&mut self, markup: &str) -> &mut Html {
        self.finish_start_tag();
        self.out.push_str(markup);
        self
    }

    pub fn close(&mut self) -> &mut Html {
        self.finish_start_tag();
        if let Some(tag) = self.open_tags.pop() {
            self.out.push_str("</");
            self.out.push_str(tag);
            self.out.push('>');
        }
        self
    }

    /// Add a whole element with a class and a text.
    pub fn element(&mut self, tag: &'static str, class: &str, text: &str) -> &mut Html {
        self.class(tag, class).text(text).close()
    }

    /// Return the markup, after closing all open elements.
    pub fn finish(mut self) -> String {
        while !self.open_tags.is_empty() {
            self.close();
        }
        self.out
    }

    fn push_escaped(&mut self, text: &str) {
        encode_double_quoted_attribute_to_string(text, &mut self.out);
    }
}

/// Escape text for use in elements and attributes.
pub fn escaped(text: &str) -> String {
    encode_double_quoted_attribute(text).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_and_attributes_are_escaped_and_raw_is_not() {
        let mut html = Html::new();
        html.open("b").attr("title", "\"><script>").text("<i>&").close().raw("<br>");
        assert_eq!(html.finish(), "<b title=\"&quot;&gt;&lt;script&gt;\">&lt;i&gt;&amp;</b><br>");
    }

    #[test]
    fn finish_closes_open_elements() {
        let mut html = Html::new();
        html.class("ul", "").class("li", "x").text("A");
        assert_eq!(html.finish(), "<ul><li class=\"x\">A</li></ul>");
    }
}
