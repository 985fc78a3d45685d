//! A strategy's own machine, with all its states and transitions, for the tab Machine.

use domain::strategy::StrategyInfo;
use leptos::prelude::*;

use super::chart::{Chart, badge_width, small_badge};
use super::layout::{self, MarkerGrid};
use super::{MachineDefinition, Marker};
use crate::stage::badges::colour;
use crate::ui::{client, memo, reactive};

/// Lights the path of `selected`. `places` are the names of the replicas, each with its state.
pub(crate) fn whole(
    info: &'static StrategyInfo,
    selected: Memo<Marker>,
    places: Memo<Vec<(String, &'static str)>>,
) -> AnyView {
    let (element, room) = client::measured((1300, 0));
    let width = memo(move || room.get().0);
    let grid = move || {
        let places = places.read();
        let widest = places.iter().map(|(name, _)| badge_width(&short_name(name, &places))).max();
        MarkerGrid { count: 2, marker_width: widest.unwrap_or(0).max(badge_width("+9")) }
    };
    let machine = MachineDefinition::of_strategy(info);
    let chart = memo(move || {
        let mut chart = layout::whole(&machine, width.get(), grid());
        // Arrows to one state share a lane, where those that were taken must lie on top.
        chart.arrows.sort_by_key(|arrow| selected.read().has_taken(arrow.from, arrow.to));
        chart
    });

    let markers = memo(move || vec![selected.get()]);
    let label = format!("State machine of {}. Its transitions are listed below.", info.name);
    view! {
        <div class=move || format!("st-whole {}", colour(&selected.read().replica)) node_ref=element>
            <svg class="chart" width=move || chart.read().size.0 height=move || chart.read().size.1 role="img" aria-label=label>
                {reactive(move || chart.get().drawing(markers))}
                {reactive(move || badges(&chart.read(), grid(), &selected.read().replica, &places.read()))}
            </svg>
        </div>
    }
    .into_any()
}

fn short_name(name: &str, places: &[(String, &str)]) -> String {
    film::short_name(name, &Vec::from_iter(places.iter().map(|(name, _)| name.as_str())))
}

/// The selected replica comes first in its state, and a badge such as "+3" stands in for those that do not fit.
fn badges(chart: &Chart, grid: MarkerGrid, selected: &str, places: &[(String, &str)]) -> Vec<AnyView> {
    let mut badges = Vec::new();
    for state in &chart.states {
        let mut names = Vec::from_iter(places.iter().filter(|(_, at)| *at == state.name).map(|(name, _)| name));
        names.sort_by_key(|name| *name != selected);

        let positions = grid.positions(state, names.len());
        for (index, (x, y)) in positions.iter().enumerate() {
            let (replica, text) = if index + 1 == positions.len() && names.len() > positions.len() {
                ("", format!("+{}", names.len() - index))
            } else {
                (names[index].as_str(), short_name(names[index], places))
            };
            let (class, transform) = (format!("st-owner {}", colour(replica)), format!("translate({x} {y})"));
            badges.push(view! { <g class=class transform=transform>{small_badge(text)}</g> }.into_any());
        }
    }
    badges
}
