//! The short route through the lesson. Nothing is stored about it: each of its links carries `route=short`.

use course::lesson::{SHORT_ROUTE, finale};

use super::Lesson;
use crate::lesson::scenes::data::Shortcut;

/// What the agenda promises. A test adds up the route's scenes and the finale.
pub(super) const MINUTES: u8 = 15;

pub(super) fn path((step, scene): (u8, &str)) -> String {
    format!("/lesson/{step}?scene={scene}&route=short")
}

/// Where the route leads from this scene. `None` if the scene is not on it.
pub fn after(step: u8, scene: &str) -> Option<Shortcut> {
    let index = SHORT_ROUTE.iter().position(|stop| *stop == (step, scene))?;
    let (path, title) = match SHORT_ROUTE.get(index + 1) {
        Some(&(step, next)) => (path((step, next)), Lesson::step(step)?.scene(next)?.title.clone()),
        None => (crate::lesson::finale::PATH.to_owned(), finale::TITLE.to_owned()),
    };
    Some(Shortcut { from: scene.to_owned(), path, title })
}
