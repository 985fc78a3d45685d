//! The short route through the lesson. Each of its links carries `route=short`, and the server remembers the last stop.

use course::lesson::{SHORT_ROUTE, finale};

use super::Lesson;
use crate::lesson::scenes::data::{RouteStop, ScenePage, ShortRouteLink};

/// What the agenda promises. A test adds up the route's scenes and the finale.
pub(crate) const MINUTES: u8 = 15;

/// Leads to the stop at which the learner has left the route.
pub const PATH: &str = "/lesson/short";

pub const FINALE: RouteStop = RouteStop { number: SHORT_ROUTE.len() + 1, count: SHORT_ROUTE.len() + 1 };

/// Stands before the story of the first scene after the steps that the route leaves out.
const SKIP_AHEAD_HTML: &str = "<p class=\"bridge\">We skip ahead. The job now takes a lock, just as it would with ShedLock, the usual choice in Spring.</p>";

pub fn path((step, scene): (u8, &str)) -> String {
    format!("/lesson/{step}?scene={scene}&route=short")
}

/// Where the route leads from this scene. `None` if the scene is not on it.
pub(super) fn next_link(step: u8, scene: &str) -> Option<ShortRouteLink> {
    let index = SHORT_ROUTE.iter().position(|stop| *stop == (step, scene))?;
    let (path, title) = stops().into_iter().nth(index + 1)?;
    Some(ShortRouteLink { from: scene.to_owned(), stop: RouteStop { number: index + 1, ..FINALE }, path, title })
}

/// The address and the title of each stop.
pub fn stops() -> Vec<(String, String)> {
    let scene_title = |(step, scene): (u8, &str)| Some(Lesson::step(step)?.scene(scene)?.title.clone());
    let titles = SHORT_ROUTE.into_iter().filter_map(scene_title).chain([finale::TITLE.to_owned()]);
    (1..).map(path_of).zip(titles).collect()
}

/// The address of the stop with this number, counted from 1.
pub fn path_of(number: usize) -> String {
    match SHORT_ROUTE.get(number.saturating_sub(1)) {
        Some(stop) => path(*stop),
        None => format!("{}?route=short", crate::lesson::finale::PATH),
    }
}

/// Puts a page on the route, which the learner may leave for another tab and rejoin. Returns the stop of the selected
/// scene, if it is one.
pub fn join(page: &mut ScenePage) -> Option<RouteStop> {
    let (step, scene_id) = (page.step, page.learner.scene.as_str());
    page.shortcuts = page.scenes.iter().filter_map(|scene| next_link(step, &scene.id)).collect();
    page.route_stops = stops();
    let follows_gap = SHORT_ROUTE.windows(2).any(|stops| stops[1] == (step, scene_id) && stops[0].0 != step);
    if let Some(scene) = page.scenes.iter_mut().find(|scene| follows_gap && scene.id == scene_id) {
        scene.html.insert_str(0, SKIP_AHEAD_HTML);
    }
    next_link(step, scene_id).map(|link| link.stop)
}
