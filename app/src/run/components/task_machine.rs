//! The picture of a task's state machine: the path so far in dark lines, the current state in the replica's colour, the
//! rest grey.

use leptos::prelude::*;
use locks::machine::TaskState;

/// The task's non-final states, each with its x coordinate in the diagram.
const LINE: [(TaskState, f64); 5] = [
    (TaskState::Scheduled, 24.0),
    (TaskState::Due, 75.0),
    (TaskState::Acquiring, 125.0),
    (TaskState::Running, 175.0),
    (TaskState::Releasing, 224.0),
];
/// The final states, each with its vertical position.
const ENDS: [(TaskState, f64); 4] =
    [(TaskState::Executed, 5.5), (TaskState::Skipped, 17.0), (TaskState::Lost, 28.5), (TaskState::Failed, 40.0)];

/// Draws a task's state machine. `path` lists the visited states and ends with the current one.
#[component]
pub(super) fn TaskMachine(path: Memo<Vec<TaskState>>, hue: char) -> impl IntoView {
    let current = move || path.read().last().copied().unwrap_or(TaskState::Scheduled);
    let class = move |base: &'static str, state: TaskState| {
        move || match (current() == state, path.read().contains(&state)) {
            (true, _) => format!("{base} lit"),
            (_, true) => format!("{base} took"),
            _ => base.to_owned(),
        }
    };
    let on_line = move |(state, x): (TaskState, f64)| {
        view! {
            <circle cx=x cy="15" r="4.5" class=class("sm-n", state)></circle>
            <text x=x y="37" class=class("sm-t", state) text-anchor="middle">{state.name()}</text>
        }
        .into_any()
    };
    let at_end = move |(state, y): (TaskState, f64)| {
        view! {
            <circle cx="262" cy=y r="2.8" class="sm-n"></circle>
            <text x="270" y=y + 3.5 class=class("sm-t", state)>{state.name()}</text>
        }
        .into_any()
    };
    let label = move || format!("Task: {}", current().name());
    view! {
        <svg class="tsm" viewBox="0 0 322 46" preserveAspectRatio="xMinYMid meet" role="img" aria-label=label>
            <path d="M24 15H252M258 5.5H252V40H258M252 17H258M252 28.5H258" class="sm-l"></path>
            <path d=move || taken_lines(&path.read()) class="sm-l took"></path>
            {LINE.map(on_line).collect_view()}
            {ENDS.map(at_end).collect_view()}
            <g transform=move || marker_transform(current())>
                <circle r="8" class="sm-n lit" vector-effect="non-scaling-stroke"></circle>
                <circle r="4.5" class=format!("f-{hue}")></circle>
            </g>
        </svg>
    }
    .into_any()
}

/// The SVG path of the transitions that the task has taken.
fn taken_lines(path: &[TaskState]) -> String {
    let (last, x) = LINE.into_iter().rfind(|(state, _)| path.contains(state)).unwrap_or(LINE[0]);
    match ENDS.into_iter().find(|(state, _)| path.contains(state)) {
        Some((_, y)) if last == TaskState::Releasing => format!("M24 15H252V{y}H258"),
        Some((TaskState::Skipped, y)) => format!("M24 15H{x}V2.5H246V{y}H258"),
        _ => format!("M24 15H{x}"),
    }
}

/// Returns the SVG transform that moves the marker to the current state. The marker is smaller on final states.
fn marker_transform(current: TaskState) -> Option<String> {
    let position = |states: &[(TaskState, f64)]| states.iter().find(|(state, _)| *state == current).map(|(_, at)| *at);
    let on_line = position(&LINE).map(|x| format!("translate({x} 15)"));
    on_line.or_else(|| position(&ENDS).map(|y| format!("translate(262 {y}) scale(.5)")))
}
