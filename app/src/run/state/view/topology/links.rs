//! Draws the network links on the topology map, and labels the links that have a fault.

use std::fmt::Write;

use locks::action::Direction;
use locks::ids::Endpoint;

use super::geometry::Area;
use super::labels::{LabelSpace, MapLabel};
use super::{MapView, is_used, packets};
use crate::run::state::topology::{Link, Packet};
use crate::ui::{hue, words};

/// Possible positions of a label along its line, the best one first.
const LABEL_POSITIONS: [f64; 7] = [0.5, 0.4, 0.6, 0.3, 0.7, 0.2, 0.8];

/// The network links to draw: those that the current set-up uses, and those with an injected fault.
pub(super) fn drawn(view: &MapView<'_>) -> Vec<(String, Endpoint)> {
    let stage = view.stage;
    let mut all = Vec::new();
    for (name, _) in &view.geometry.replicas {
        for (endpoint, _) in &view.geometry.stores {
            let own = endpoint.primary().is_some();
            if !own && (is_used(stage, *endpoint) || stage.topology.link(name, *endpoint).is_some()) {
                all.push((name.clone(), *endpoint));
            }
        }
    }
    for (endpoint, _) in &view.geometry.stores {
        if let Some(primary) = endpoint.primary() {
            all.push((primary.to_string(), *endpoint));
        }
    }
    all
}

/// The faults of a link as text. Empty without a fault.
pub fn link_words(link: Option<&Link>) -> String {
    let Some(link) = link else { return String::new() };
    let mut faults = Vec::new();
    if link.cut_us.is_some() {
        faults.push("cut".to_owned());
    }
    if let Some((ms, _)) = link.delay_ms {
        faults.push(format!("delayed {} ms", words::grouped(ms)));
    }
    if link.requests_us.is_some() {
        faults.push("requests held".to_owned());
    }
    if link.replies_us.is_some() {
        faults.push("replies held".to_owned());
    }
    if link.reset_us.is_some() {
        faults.push("reset".to_owned());
    }
    faults.join(", ")
}

/// Render the links as SVG lines. The output changes only when a message or a fault begins or ends.
pub fn lines(view: &MapView<'_>) -> String {
    let mut plain = String::new();
    let mut above = String::new();
    for (replica, endpoint) in drawn(view) {
        let Some(curve) = view.geometry.curve(&replica, endpoint) else { continue };
        let link = view.stage.topology.link(&replica, endpoint);
        let mut busy =
            view.stage.topology.packets.iter().filter(|packet| packet.to == endpoint && packet.replica == replica);
        let in_use = busy.any(|packet| packets::placed(view, packet).is_some());
        let fault = match link {
            Some(link) if link.cut_us.is_some() => " cut",
            Some(link) if link.delay_ms.is_some() => " delay",
            Some(link) if link.reset_us.is_some() => " reset",
            _ => "",
        };
        let (out, class) = match in_use {
            true => (&mut above, format!("w on s-{}{fault}", hue(&replica))),
            false => (&mut plain, format!("w{fault}")),
        };
        _ = write!(out, r#"<path d="{}" class="{class}"/>"#, curve.path());
    }
    plain + &above
}

/// The messages that are held back on a network link, oldest first.
fn held_back<'a>(view: &MapView<'a>, link: &Link) -> Vec<&'a Packet> {
    let of = |packet: &&Packet| packet.to == link.endpoint && packet.replica == link.replica;
    let waits = |packet: &&Packet| {
        packets::placed(view, packet)
            .is_some_and(|place| place.part == 0.5 && place.direction == Direction::Request && place.waits_us.is_some())
    };
    view.stage.topology.packets.iter().filter(of).filter(waits).collect()
}

/// The label of a link, if it has a fault.
fn label<'a>(view: &MapView<'a>, link: &Link) -> Option<MapLabel<'a>> {
    let since_text = |since: u64| words::short(view.now_us.saturating_sub(since) / 10_000 * 10_000);
    let small = view.geometry.small;
    let kept = if link.holds_back(Direction::Request) { held_back(view, link) } else { Vec::new() };
    let (icon, what, since) = match link {
        Link { cut_us: Some(since), .. } => ("cut", "cut", *since),
        Link { requests_us: Some(since), .. } => ("hand", "held", *since),
        Link { replies_us: Some(since), .. } => ("hand", "replies held", *since),
        Link { delay_ms: Some((ms, _)), .. } => {
            return Some(MapLabel {
                icon: Some("clock"),
                text: format!("{} ms", words::grouped(*ms)),
                ..MapLabel::default()
            });
        }
        Link { reset_us: Some(_), .. } => {
            return Some(MapLabel { icon: Some("x"), text: "reset".to_owned(), ..MapLabel::default() });
        }
        _ => return None,
    };
    Some(match (kept.first(), kept.len()) {
        (None, _) => MapLabel {
            icon: Some(icon),
            text: match what {
                _ if link.cut_us.is_none() && link.requests_us.is_some() => {
                    format!("requests held {}", since_text(since))
                }
                _ if small => since_text(since),
                what => format!("{what} {}", since_text(since)),
            },
            ..MapLabel::default()
        },
        (Some(first), count) => MapLabel {
            badge: Some(&first.replica),
            icon: Some(icon),
            code: if small { "" } else { &first.verb },
            text: match count {
                1 => format!("{what} {}", since_text(first.sent_us.max(since))),
                more => format!("{more} {what}"),
            },
            class: "held",
            ..MapLabel::default()
        },
    })
}

fn bounds(view: &MapView<'_>) -> Area {
    let y = view.geometry.replicas.first().map_or(0, |(_, area)| area.h) + 2;
    Area { x: 0, y, w: view.geometry.width, h: view.geometry.height }
}

fn write_labels(view: &MapView<'_>, out: &mut String) -> LabelSpace {
    let mut taken: Vec<Area> = view.geometry.stores.iter().map(|(_, area)| *area).collect();
    taken.extend(view.geometry.replicas.iter().map(|(_, area)| *area));
    let mut space = LabelSpace { taken, bounds: bounds(view) };
    for link in &view.stage.topology.links {
        let curve = view.geometry.curve(&link.replica, link.endpoint);
        if let (Some(curve), Some(label)) = (curve, label(view, link)) {
            space.put(&label, curve, &LABEL_POSITIONS, out);
        }
    }
    space
}

/// Lay out the links' fault labels, so that message labels can avoid them.
pub(super) fn space(view: &MapView<'_>) -> LabelSpace {
    write_labels(view, &mut String::new())
}

/// Render the labels of all faulty network links as SVG.
pub fn labels(view: &MapView<'_>) -> String {
    let mut out = String::new();
    write_labels(view, &mut out);
    out
}
