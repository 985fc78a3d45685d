//! Replays a recorded run at its original speed: reveals the timeline from left to right, and shows each caption at its
//! time. Without JavaScript, or if the user prefers reduced motion, everything is visible at once.

use leptos::html;
use leptos::prelude::*;
use serde::{Deserialize, Serialize};
use wasm_bindgen::prelude::*;
use web_sys::{HtmlElement, IntersectionObserver, IntersectionObserverEntry, IntersectionObserverInit};

use crate::run::picture::Timeline;
use crate::run::picture::view::{LaneNames, SvgPicture};
use crate::ui::client::{performance_ms, prefers_reduced_motion};
use crate::ui::icons::Icon;
use crate::ui::root::Root;

pub(crate) const ROOT: Root<Replay> = Root { id: "replay", view: replay };

/// The replay starts once this fraction of its element is in the viewport.
const VISIBLE_PART: f64 = 0.4;

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct Replay {
    pub title: String,
    pub date: String,
    pub duration_ms: f64,
    pub wide: Timeline,
    pub narrow: Timeline,
    pub captions: Vec<TimedCaption>,
}

#[derive(Clone, Serialize, Deserialize)]
pub(crate) struct TimedCaption {
    /// When the caption appears, from the start of the replay.
    pub at_ms: f64,
    /// The time printed beside the caption, in seconds since the zero of the timeline's axis.
    pub time: String,
    pub violation: Option<String>,
    pub what: String,
    pub why: String,
}

#[derive(Clone, Copy)]
struct Player {
    duration_ms: f64,
    position_ms: RwSignal<f64>,
    /// The value of `performance.now()` when playback started. `None` while stopped.
    started_ms: StoredValue<Option<f64>>,
}

impl Player {
    fn play_from_start(self) {
        let is_playing = self.started_ms.get_value().is_some();
        self.started_ms.set_value(Some(performance_ms()));
        if !is_playing {
            self.advance();
        }
    }

    fn advance(self) {
        let Some(started_ms) = self.started_ms.get_value() else { return };
        let position_ms = (performance_ms() - started_ms).min(self.duration_ms);
        self.position_ms.set(position_ms);
        if position_ms < self.duration_ms {
            request_animation_frame(move || self.advance());
        } else {
            self.started_ms.set_value(None);
        }
    }

    /// The fraction of the replay that has played, from 0 to 1.
    fn progress(self) -> f64 {
        self.position_ms.get() / self.duration_ms
    }
}

fn replay(Replay { title, date, duration_ms, wide, narrow, captions }: Replay) -> AnyView {
    let player = Player { duration_ms, position_ms: RwSignal::new(duration_ms), started_ms: StoredValue::new(None) };
    let figure = NodeRef::<html::Figure>::new();
    Effect::new(move |_| {
        if let Some(figure) = figure.get().filter(|_| !prefers_reduced_motion()) {
            player.position_ms.set(0.0);
            once_visible(&figure, move || player.play_from_start());
        }
    });
    // The content security policy forbids style attributes in server-rendered HTML, so set `--progress` in the browser.
    Effect::new(move |_| {
        if let Some(figure) = figure.get() {
            _ = HtmlElement::style(&figure).set_property("--progress", &format!("{:.2}%", player.progress() * 100.0));
        }
    });
    let captions = captions.into_iter().map(|caption| view! { <CaptionLine player caption /> });
    view! {
        <figure class=move || if player.progress() < 1.0 { "panel playing" } else { "panel" } node_ref=figure>
            <ReplayHeader player title date />
            <div class="hide-s"><RevealedTimeline timeline=wide /></div>
            <div class="show-s"><RevealedTimeline timeline=narrow /></div>
            <ol class="replay-captions">{captions.collect_view()}</ol>
        </figure>
    }
    .into_any()
}

#[component]
fn ReplayHeader(player: Player, title: String, date: String) -> impl IntoView {
    view! {
        <figcaption class="panel-h">
            <h2>{title}</h2>
            <span class="src hide-s">{format!("recorded {date}")}</span>
            <span class="grow"></span>
            <button class="btn btn-quiet btn-s" on:click=move |_| player.play_from_start()>
                <Icon name="redo" small=true />
                "Play again"
            </button>
        </figcaption>
    }
    .into_any()
}

#[component]
fn RevealedTimeline(timeline: Timeline) -> impl IntoView {
    let Timeline { replicas, has_nodes, sink, picture } = timeline;
    view! {
        <div class="tl">
            <LaneNames replicas has_nodes sink />
            <div class="tl-scroll ltr"><div class="replay-picture"><SvgPicture picture /></div></div>
        </div>
    }
    .into_any()
}

#[component]
fn CaptionLine(player: Player, caption: TimedCaption) -> impl IntoView {
    let TimedCaption { at_ms, time, violation, what, why } = caption;
    let chip = violation.map(|name| view! { <span class="viol-chip"><Icon name="oct" />{name}</span> }.into_any());
    view! {
        <li class=move || if player.position_ms.get() < at_ms { "upcoming" } else { "" }>
            <span class="num muted">{time}</span>
            <p>{chip}<b>{what}</b>{format!(" {why}")}</p>
        </li>
    }
    .into_any()
}

fn once_visible(element: &HtmlElement, then: impl Fn() + 'static) {
    let callback = move |entries: Vec<IntersectionObserverEntry>, observer: IntersectionObserver| {
        if entries.iter().any(IntersectionObserverEntry::is_intersecting) {
            observer.disconnect();
            then();
        }
    };
    let callback = Closure::<dyn Fn(_, _)>::new(callback).into_js_value();
    let options = IntersectionObserverInit::new();
    options.set_threshold(&VISIBLE_PART.into());
    if let Ok(observer) = IntersectionObserver::new_with_options(callback.unchecked_ref(), &options) {
        observer.observe(element);
    }
}
