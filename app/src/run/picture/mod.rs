//! Still pictures of finished runs. The server computes a picture as a list of shapes, and a component draws the list,
//! so the browser needs neither the run's log nor the layout code.
//!
//! | module | what it holds |
//! |---|---|
//! | `timeline` | the timeline of a whole run, in the style of the live timeline; server only |
//! | `strip` | a compact timeline for one strategy in the strategy comparison; server only |
//! | `quorum` | which replica's token each Redis node held, for multi-node locks; server only |
//! | `view` | the components |

use serde::{Deserialize, Serialize};

#[cfg(feature = "ssr")]
pub mod quorum;
#[cfg(feature = "ssr")]
pub mod strip;
#[cfg(feature = "ssr")]
pub mod timeline;
pub(crate) mod view;

/// An SVG picture. All lengths are in pixels.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Picture {
    pub width: f64,
    pub height: f64,
    /// The text for screen readers.
    pub label: String,
    /// The shapes in drawing order: later shapes cover earlier ones.
    pub shapes: Vec<Shape>,
}

/// A timeline picture and the labels of its rows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Timeline {
    pub replicas: Vec<String>,
    /// Whether the timeline has a row for the Redis nodes of a multi-node lock.
    pub has_nodes: bool,
    pub sink: String,
    pub picture: Picture,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Shape {
    /// `area` is x, y, width and height. `hatch` is the id of a pattern in `page/marks.svg`, drawn over the rectangle.
    Rect {
        area: [f64; 4],
        radius: u8,
        class: String,
        hatch: Option<String>,
    },
    Circle {
        x: f64,
        y: f64,
        radius: f64,
        class: String,
    },
    Path {
        d: String,
        class: String,
    },
    Text {
        x: f64,
        y: f64,
        anchor: String,
        class: String,
        text: String,
    },
    Group {
        title: String,
        shapes: Vec<Shape>,
    },
    /// Raw SVG from the live timeline's renderer, which produces strings for speed.
    TimelineMarks(String),
}

#[cfg(feature = "ssr")]
impl Shape {
    fn rect(area: [f64; 4], class: &str) -> Shape {
        Shape::Rect { area: area.map(rounded), radius: 0, class: class.to_owned(), hatch: None }
    }

    fn hatched(area: [f64; 4], radius: u8, class: &str, hatch: &str) -> Shape {
        Shape::Rect { area: area.map(rounded), radius, class: class.to_owned(), hatch: Some(hatch.to_owned()) }
    }

    fn circle(x: f64, y: f64, radius: f64, class: &str) -> Shape {
        Shape::Circle { x: rounded(x), y: rounded(y), radius, class: class.to_owned() }
    }

    fn path(d: String, class: &str) -> Shape {
        Shape::Path { d, class: class.to_owned() }
    }

    fn horizontal_line(from: f64, to: f64, y: f64, class: &str) -> Shape {
        Shape::path(format!("M{from:.1} {y:.1}H{to:.1}"), class)
    }

    fn text(x: f64, y: f64, anchor: &str, class: &str, text: &str) -> Shape {
        let (anchor, class, text) = (anchor.to_owned(), class.to_owned(), text.to_owned());
        Shape::Text { x: rounded(x), y: rounded(y), anchor, class, text }
    }
}

/// Rounds to two decimals. More precision would be invisible and only enlarge the HTML.
#[cfg(feature = "ssr")]
fn rounded(pixels: f64) -> f64 {
    (pixels * 100.0).round() / 100.0
}
