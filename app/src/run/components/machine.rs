//! Renders a strategy's state machine and marks each replica's current state. The machine has three layouts:
//! a horizontal diagram, a vertical diagram and a list.

use domain::event::Event;
use domain::strategy::{self, StrategyInfo, label_in_words};
use leptos::prelude::*;

use super::event_link::EventLink;
use super::view_state::ViewState;
use crate::run::machine::{DrawnArrow, MachineDrawing, MachineTrace, Orientation, Positions, StateBox, TransitionRow};
use crate::stage::badges::badge;
use crate::ui::keyed::Keyed;
use crate::ui::{hue, memo, reactive};

/// The width available for replica badges inside a state's box, in pixels. Badges overlap if they do not fit.
const BADGES_WIDTH: f64 = 44.0;

/// Caches the replicas' state histories, so that only new events are read while the playhead moves forward.
#[derive(Default)]
struct TraceCache {
    schedule: String,
    events_read: usize,
    trace: MachineTrace,
}

impl TraceCache {
    fn trace(&mut self, events: &[Event], schedule: String) -> MachineTrace {
        if schedule != self.schedule || events.len() < self.events_read {
            *self = TraceCache { schedule, ..TraceCache::default() };
        }
        events[self.events_read..].iter().for_each(|event| self.trace.push(event, &self.schedule));
        self.events_read = events.len();
        self.trace.clone()
    }
}

/// The positions as of the event at the playhead.
pub(super) fn positions(state: ViewState) -> Memo<Positions> {
    let cache = StoredValue::new(TraceCache::default());
    memo(move || {
        let (seq, schedule) = (state.with_playhead_state(|run| run.seq as usize), state.schedule.get());
        let trace = state.with_log(|events| cache.write_value().trace(events.get(..seq).unwrap_or_default(), schedule));
        Positions::new(trace, &state.selected_replica.get().unwrap_or_default())
    })
}

/// Renders the state machine. Clicking a replica's button stores the replica's name in `selected`.
#[component]
pub(super) fn StateMachine(positions: Memo<Positions>, selected: RwSignal<Option<String>>) -> impl IntoView {
    let strategy = memo(move || positions.read().strategy);
    let machine = move |info: &'static StrategyInfo| {
        let items = info.transitions.iter().map(|&transition| view! { <TransitionItem transition positions /> });
        view! {
            <ReplicaBar positions selected />
            <div class="mach-a"><Diagram info orientation=Orientation::Across positions /></div>
            <div class="mach-d"><Diagram info orientation=Orientation::Down positions /></div>
            <ol class="mach-t">{items.collect_view()}</ol>
        }
    };
    reactive(move || strategy.get().and_then(strategy::info).map(machine))
}

/// Renders the state machine as of the end of `events`, without a browser. Returns an empty string if the run has no
/// replica or its strategy is unknown.
#[cfg(feature = "ssr")]
pub fn html<'a>(events: impl IntoIterator<Item = &'a Event>, schedule: &str, chosen: &str) -> String {
    let positions = Positions::new(MachineTrace::of(events, schedule), chosen);
    if positions.strategy.is_none() {
        return String::new();
    }
    crate::ui::static_html(|| {
        let positions = memo(move || positions.clone());
        view! { <StateMachine positions selected=RwSignal::new(None) /> }.into_any()
    })
}

/// Renders a button per replica, labelled with its current state. A click highlights that replica's path in the
/// diagram.
#[component]
fn ReplicaBar(positions: Memo<Positions>, selected: RwSignal<Option<String>>) -> impl IntoView {
    let button = move |name: String| {
        let replica = StoredValue::new(name.clone());
        let pressed = move || (positions.read().selected == *replica.read_value()).to_string();
        view! {
            <button class="btn btn-s who-b" aria-pressed=pressed on:click=move |_| selected.set(Some(replica.get_value()))>
                {badge(&name)}
                <span>{reactive(move || label_in_words(&positions.read().status(&replica.read_value())))}</span>
            </button>
        }
    };
    let variant = memo(move || positions.read().variant());
    view! {
        <div class="tab-bar">
            <Keyed each=move || positions.read().replicas() key=String::clone children=button />
            <span class="muted">
                {reactive(move || positions.read().legend())}
                {reactive(move || {
                    variant.get().map(|variant| view! { <span>" "<b>{variant.name}</b>{format!(": {}", variant.text)}</span> })
                })}
            </span>
        </div>
    }
    .into_any()
}

/// Draws the diagram in two layers. The bottom layer has every transition in grey. The top layer highlights taken and
/// hovered transitions, so grey lines never cover them.
#[component]
fn Diagram(info: &'static StrategyInfo, orientation: Orientation, positions: Memo<Positions>) -> impl IntoView {
    let MachineDrawing { width, height, arrows, states } = MachineDrawing::new(info.transitions, orientation);
    let lines: String = arrows.iter().map(|arrow| arrow.line.as_str()).collect();
    let heads: String = arrows.iter().map(|arrow| arrow.head.as_str()).collect();
    let label = format!("State machine of {strategy}; its transitions are listed below", strategy = info.name);
    view! {
        <svg class="mach-svg" width=width height=height viewBox=format!("0 0 {width} {height}") role="img" aria-label=label>
            <path d=lines class="sm-l"></path>
            <path d=heads class="sm-h"></path>
            {arrows.into_iter().map(|arrow| view! { <TransitionArrow arrow positions /> }).collect_view()}
            {states.into_iter().map(|state| view! { <State state positions /> }).collect_view()}
        </svg>
    }
    .into_any()
}

#[component]
fn TransitionArrow(arrow: DrawnArrow, positions: Memo<Positions>) -> impl IntoView {
    let (from, on, to) = arrow.transition;
    view! {
        <g class=move || positions.read().transition_class(from, to)>
            <path d=arrow.line.clone() class="sm-p"></path>
            <path d=arrow.line class="sm-l took"></path>
            <path d=arrow.head class="sm-h"></path>
            <title>{label_in_words(&format!("{from} → {to}: {on}"))}</title>
        </g>
    }
    .into_any()
}

#[component]
fn State(state: StateBox, positions: Memo<Positions>) -> impl IntoView {
    let StateBox { name, key, corner: (x, y), size: (width, height) } = state;
    let replicas = memo(move || positions.read().replicas_in(key));
    let badges = move || {
        let replicas = replicas.get();
        let count = replicas.len() as f64;
        let distance = (BADGES_WIDTH / count).min(14.0);
        let first = (width - (count - 1.0) * distance) / 2.0;
        let badge = |(index, name): (usize, String)| view! { <StateBadge name x=first + index as f64 * distance /> };
        replicas.into_iter().enumerate().map(badge).collect_view()
    };
    view! {
        <g class=move || positions.read().state_class(key) transform=format!("translate({x:.1} {y:.1})")>
            <rect width=width height=height rx="5"></rect>
            <text x=width / 2.0 y="13" text-anchor="middle">{label_in_words(name)}</text>
            {reactive(badges)}
        </g>
    }
    .into_any()
}

#[component]
fn StateBadge(name: String, x: f64) -> impl IntoView {
    let hue = hue(&name);
    view! {
        <g class="mb" transform=format!("translate({x:.1} 18)")>
            <rect x="-6" width="12" height="12" rx="2" class=format!("rep-fill c-{hue}")></rect>
            <rect x="-6" width="12" height="12" rx="2" fill=format!("url(#h{hue})")></rect>
            <text y="9.5" class=format!("rep-ink c-{hue}") text-anchor="middle">{name}</text>
        </g>
    }
    .into_any()
}

/// Renders a transition as a list item. A taken transition also shows a count and links to its latest event.
#[component]
fn TransitionItem(transition: TransitionRow, positions: Memo<Positions>) -> impl IntoView {
    let (from, on, to) = transition;
    let taken = memo(move || positions.read().taken(from, to).map(|taken| (taken.seq, taken.times)));
    let link = move || taken.get().map(|(seq, _)| view! { <EventLink seq /> });
    let times = move || taken.get().filter(|(_, times)| *times > 1).map(|(_, times)| format!(" {times}×"));
    view! {
        <li class=move || positions.read().transition_class(from, to)>
            <span class="num">{reactive(link)}{reactive(times)}</span>
            <span><b>{label_in_words(&format!("{from} → {to}"))}</b>{format!(" {}", label_in_words(on))}</span>
        </li>
    }
    .into_any()
}
