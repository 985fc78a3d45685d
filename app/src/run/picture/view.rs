//! The components that draw still pictures.

use leptos::prelude::*;

use super::{Picture, Shape};
use crate::ui::hue;

#[component]
pub(crate) fn SvgPicture(picture: Picture) -> impl IntoView {
    let Picture { width, height, label, shapes } = picture;
    view! {
        <svg width=width height=height viewBox=format!("0 0 {width} {height}") role="img" aria-label=label>
            {draw_all(shapes)}
        </svg>
    }
    .into_any()
}

fn draw_all(shapes: Vec<Shape>) -> Vec<AnyView> {
    shapes.into_iter().map(draw).collect()
}

fn draw(shape: Shape) -> AnyView {
    match shape {
        Shape::Rect { area: [x, y, width, height], radius, class, hatch } => {
            let rect = |class: String, fill: Option<String>| {
                view! { <rect x=x y=y width=width height=height rx=radius fill=fill class=class /> }.into_any()
            };
            match hatch {
                Some(id) => vec![rect(class, None), rect("hatch".to_owned(), Some(format!("url(#{id})")))].into_any(),
                None => rect(class, None),
            }
        }
        Shape::Circle { x, y, radius, class } => view! { <circle cx=x cy=y r=radius class=class /> }.into_any(),
        Shape::Path { d, class } => view! { <path d=d class=class /> }.into_any(),
        Shape::Text { x, y, anchor, class, text } => {
            view! { <text x=x y=y text-anchor=anchor class=class>{text}</text> }.into_any()
        }
        Shape::Group { title, shapes } => {
            // Build the SVG `<title>` by hand, because `view!` would create an HTML `<title>` instead.
            view! { <g>{leptos::svg::title().child(title)}{draw_all(shapes)}</g> }.into_any()
        }
        Shape::TimelineMarks(svg) => view! { <g inner_html=svg></g> }.into_any(),
    }
}

/// Renders the row labels to the left of a timeline. They are hidden from screen readers, which read the timeline's
/// `aria-label` instead.
#[component]
pub(crate) fn LaneNames(replicas: Vec<String>, has_nodes: bool, sink: String) -> impl IntoView {
    let lane = |class: &'static str, name_class: String, name: String, verb: &'static str| {
        view! { <div class=class><span class=name_class>{name}</span><span class="wide-only">{verb}</span></div> }
            .into_any()
    };
    let replicas = replicas.into_iter().map(|name| lane("ln-rep", format!("rep {}", hue(&name)), name, "believes"));
    view! {
        <div class="tl-lanes" aria-hidden="true">
            <div class="ln-axis"></div>
            <div class="ln-you">"you"</div>
            {replicas.collect_view()}
            {lane("ln-store", "nm".to_owned(), "store".to_owned(), "says")}
            {has_nodes.then(|| view! { <div class="ln-nodes">"nodes"</div> })}
            {lane("ln-sink", "nm".to_owned(), sink, "took")}
            <div class="ln-judge">"judge"</div>
        </div>
    }
    .into_any()
}
