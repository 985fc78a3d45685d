//! Draws a small state machine. The current state is filled, visited states are solid, and the others are dotted.

use domain::machine::LockState::{self, Expired, Free, Held};
use domain::machine::TaskState::{
    self, Acquiring, Due, Executed, Failed, Lost, Releasing, Running, Scheduled, Skipped,
};
use film::ClaimState;
use leptos::prelude::*;

use super::marks::{classes, colour};
use crate::ui::{memo, reactive};

pub(super) struct Diagram<S: 'static> {
    name: fn(S) -> &'static str,
    label: &'static str,
    view_box: &'static str,
    height: i32,
    /// Each state with its x, y and width.
    states: &'static [(S, i32, i32, i32)],
    edges: &'static [Edge<S>],
}

struct Edge<S> {
    from: S,
    to: S,
    /// The line, followed by its arrowhead.
    path: &'static str,
    label: Option<(&'static str, i32, i32)>,
}

const fn edge<S>(from: S, to: S, path: &'static str) -> Edge<S> {
    Edge { from, to, path, label: None }
}

const fn labelled<S: Copy>(edge: Edge<S>, text: &'static str, x: i32, y: i32) -> Edge<S> {
    Edge { label: Some((text, x, y)), ..edge }
}

pub(super) const TASK: Diagram<TaskState> = Diagram {
    name: TaskState::name,
    label: "Task state",
    view_box: "0 0 350 68",
    height: 22,
    states: &[
        (Scheduled, 1, 1, 69),
        (Due, 83, 1, 36),
        (Acquiring, 132, 1, 65),
        (Running, 210, 1, 60),
        (Releasing, 283, 1, 66),
        (Skipped, 106, 45, 60),
        (Executed, 180, 45, 66),
        (Lost, 254, 45, 40),
        (Failed, 302, 45, 47),
    ],
    edges: &[
        edge(Scheduled, Due, "M70 12h12m-4-3 4 3-4 3"),
        edge(Due, Acquiring, "M119 12h12m-4-3 4 3-4 3"),
        edge(Acquiring, Running, "M197 12h12m-4-3 4 3-4 3"),
        edge(Running, Releasing, "M270 12h12m-4-3 4 3-4 3"),
        edge(Acquiring, Skipped, "M148 23v21m-3-4 3 4 3-4"),
        edge(Releasing, Failed, "M326 23v21m-3-4 3 4 3-4"),
        edge(Releasing, Lost, "M314 23v6q0 5-5 5h-30q-5 0-5 5v5m-3-4 3 4 3-4"),
        edge(Releasing, Executed, "M302 23v1q0 5-5 5h-79q-5 0-5 5v10m-3-4 3 4 3-4"),
    ],
};

/// The task of a job that has no lock.
pub(super) const PLAIN_TASK: Diagram<TaskState> = Diagram {
    name: TaskState::name,
    label: "Task state",
    view_box: "0 0 350 24",
    height: 22,
    states: &[
        (Scheduled, 1, 1, 72),
        (Due, 93, 1, 40),
        (Running, 153, 1, 62),
        (Executed, 235, 1, 66),
        (Failed, 305, 1, 44),
    ],
    edges: &[
        edge(Scheduled, Due, "M73 12h19m-4-3 4 3-4 3"),
        edge(Due, Running, "M133 12h19m-4-3 4 3-4 3"),
        edge(Running, Executed, "M215 12h19m-4-3 4 3-4 3"),
    ],
};

pub(super) const LOCK: Diagram<LockState> = Diagram {
    name: LockState::name,
    label: "Lock state",
    view_box: "0 0 282 56",
    height: 28,
    states: &[(Free, 1, 14, 50), (Held, 108, 14, 52), (Expired, 217, 14, 64)],
    edges: &[
        labelled(edge(Free, Held, "M51 22h56m-4-3 4 3-4 3"), "acquire", 79, 15),
        labelled(edge(Held, Free, "M108 34H52m4-3-4 3 4 3"), "release", 79, 49),
        labelled(edge(Held, Expired, "M160 22h56m-4-3 4 3-4 3"), "time is up", 188, 15),
        labelled(edge(Expired, Held, "M217 34h-56m4-3-4 3 4 3"), "take over", 188, 49),
    ],
};

/// A lock whose expiry plays no part.
pub(super) const PLAIN_LOCK: Diagram<LockState> = Diagram {
    name: LockState::name,
    label: "Lock state",
    view_box: "0 0 282 56",
    height: 28,
    states: &[(Free, 40, 14, 60), (Held, 182, 14, 60)],
    edges: &[
        labelled(edge(Free, Held, "M100 22h81m-4-3 4 3-4 3"), "acquire", 141, 15),
        labelled(edge(Held, Free, "M182 34h-81m4-3-4 3 4 3"), "release", 141, 49),
    ],
};

pub(super) const CLAIM: Diagram<ClaimState> = Diagram {
    name: ClaimState::name,
    label: "Claim state",
    view_box: "0 0 282 68",
    height: 22,
    states: &[
        (ClaimState::Due, 1, 1, 42),
        (ClaimState::Claimed, 65, 1, 62),
        (ClaimState::Sending, 149, 1, 62),
        (ClaimState::Done, 233, 1, 48),
        (ClaimState::Doubtful, 147, 45, 66),
        (ClaimState::Failed, 229, 45, 52),
    ],
    edges: &[
        edge(ClaimState::Due, ClaimState::Claimed, "M43 12h21m-4-3 4 3-4 3"),
        edge(ClaimState::Claimed, ClaimState::Sending, "M127 12h21m-4-3 4 3-4 3"),
        edge(ClaimState::Sending, ClaimState::Done, "M211 12h21m-4-3 4 3-4 3"),
        edge(ClaimState::Sending, ClaimState::Failed, "M200 23v4q0 5 5 5h45q5 0 5 5v7m-3-4 3 4 3-4"),
        labelled(
            edge(ClaimState::Sending, ClaimState::Doubtful, "M180 23v21m-3-4 3 4 3-4"),
            "owner is silent",
            134,
            38,
        ),
    ],
};

/// `path` names the states so far, in order. States that the diagram lacks are passed over. `owner` gives the replica
/// whose letter stands on a state.
pub(super) fn machine<S: Copy + PartialEq + Send + Sync + 'static>(
    diagram: &'static Diagram<S>,
    path: Signal<Vec<S>>,
    owner: impl Fn(S) -> Option<String> + Copy + Send + Sync + 'static,
) -> AnyView {
    let path = memo(move || {
        let mut path = path.get();
        path.retain(|state| diagram.states.iter().any(|(known, ..)| known == state));
        path
    });
    let edges = diagram.edges.iter().map(|edge| {
        let class =
            move || classes("st-edge", [("taken", path.read().windows(2).any(|two| two == [edge.from, edge.to]))]);
        let label = edge.label.map(|(text, x, y)| view! { <text x=x y=y>{text}</text> });
        view! { <g class=class><path d=edge.path />{label}</g> }.into_any()
    });
    let states = diagram.states.iter().map(|&(state, x, y, width)| {
        let class = move || {
            let path = path.read();
            classes("st-state", [("now", path.last() == Some(&state)), ("visited", path.contains(&state))])
        };
        let centre = x + width / 2;
        view! {
            <g class=class>
                <rect x=x y=y width=width height=diagram.height rx=diagram.height / 2 />
                <text x=centre y=y + diagram.height / 2 + 4>{(diagram.name)(state)}</text>
            </g>
            {reactive(move || owner(state).map(|replica| letter(&replica, centre, y)))}
        }
        .into_any()
    });
    let label = move || format!("{}: {}", diagram.label, path.read().last().copied().map_or("none yet", diagram.name));
    view! {
        <span class="st-what" aria-hidden="true">{diagram.label}</span>
        <svg class="st-machine" viewBox=diagram.view_box role="img" aria-label=label>
            {edges.collect_view()}
            {states.collect_view()}
        </svg>
    }
    .into_any()
}

fn letter(replica: &str, x: i32, y: i32) -> AnyView {
    view! {
        <g class=format!("st-owner {}", colour(replica))>
            <rect x=x - 8 y=y - 14 width="16" height="16" rx="4" />
            <text x=x y=y - 2>{replica.to_owned()}</text>
        </g>
    }
    .into_any()
}
