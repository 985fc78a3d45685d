//! The clickable and focusable areas of the topology map: links, stores and replica boxes. They form a separate SVG
//! layer that changes only when a label changes. Tab moves between groups, and arrow keys move within a group.

use std::fmt::Write;

use locks::ids::Endpoint;

use super::geometry::Area;
use super::{MapView, boxes, is_used, links};
use crate::run::state::menu::Target;
use crate::run::state::replica::Process;
use crate::run::state::topology::Recovery;
use crate::ui::html::escaped;

/// Render the map's click targets as SVG.
pub fn svg(view: &MapView<'_>) -> String {
    let mut out = String::new();
    let mut first = true;
    if view.geometry.has_replica_boxes {
        for (name, area) in &view.geometry.replicas {
            let process = view.stage.replicas.get(name).map(|replica| replica.process).unwrap_or_default();
            let state = process_words(process);
            let label = if state.is_empty() { format!("Replica {name}") } else { format!("Replica {name}: {state}") };
            open(&Target::Replica(name.clone()), &label, &mut first, &mut out);
            rect(*area, &mut out);
        }
    }
    first = true;
    for (replica, endpoint) in links::drawn(view) {
        let Some(curve) = view.geometry.curve(&replica, endpoint) else { continue };
        let state = links::link_words(view.stage.topology.link(&replica, endpoint));
        let name = match endpoint {
            Endpoint::RedisReplica(_) | Endpoint::PostgresReplica => format!("Replication link of {replica}"),
            endpoint => format!("Link from {replica} to {endpoint}"),
        };
        let label = if state.is_empty() { name } else { format!("{name}: {state}") };
        open(&Target::Link(replica, endpoint), &label, &mut first, &mut out);
        _ = write!(out, r#"<path d="{}"/></g>"#, curve.path());
    }
    first = true;
    for (endpoint, area) in &view.geometry.stores {
        let state = store_words(view, *endpoint);
        let label = if state.is_empty() { endpoint.to_string() } else { format!("{endpoint}: {state}") };
        open(&Target::Store(*endpoint), &label, &mut first, &mut out);
        rect(*area, &mut out);
    }
    out
}

fn process_words(process: Process) -> &'static str {
    match process {
        Process::Stopped => "paused",
        Process::Dead => "dead",
        Process::Starting => "starting",
        Process::Running => "",
    }
}

/// Describe a store's state for screen readers. The lock holder is omitted because it changes too often.
fn store_words(view: &MapView<'_>, endpoint: Endpoint) -> &'static str {
    let words = process_words(view.stage.topology.process(endpoint));
    match boxes::recent_restart(view, endpoint) {
        _ if !words.is_empty() => words,
        Some(Recovery::Promoted) => "its replica took over",
        Some(Recovery::Empty) => "restarted empty",
        Some(Recovery::Kept) => "restarted",
        None if !is_used(view.stage, endpoint) => "not used",
        None => "",
    }
}

fn open(target: &Target, label: &str, first: &mut bool, out: &mut String) {
    let tab = if std::mem::take(first) { 0 } else { -1 };
    _ = write!(
        out,
        r#"<g role="button" tabindex="{tab}" aria-haspopup="menu" data-to="{}" aria-label="{}" class="hit">"#,
        escaped(&target.to_string()),
        escaped(label)
    );
}

fn rect(area: Area, out: &mut String) {
    let Area { x, y, w, h } = area;
    _ = write!(out, r#"<rect x="{x}" y="{y}" width="{w}" height="{h}" rx="3"/></g>"#);
}
