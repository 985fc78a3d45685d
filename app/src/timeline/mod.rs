//! Shows one timeline, or several on one axis. `film::timeline` computes the picture, and `svg` writes it.
//! `comparison` adds the stage of each run to the timelines of a scene or a race.
//!
//! The server does not know how wide the picture will be, so it draws it for three widths, and the style sheet shows
//! one of them. In the browser, a single drawing for the measured width takes their place.
//!
//! A *stack* is the layout of all timelines on their shared axis. A *lane* is one row of a timeline.

pub(crate) mod comparison;
mod svg;

use film::timeline::{Alignment, Timeline, TimelinePosition, TimelineStack};
use leptos::prelude::*;

use crate::stage::player::{AnimationPlayer, PlayMode};
use crate::ui::client;
use crate::ui::client::http::{self, RequestBody};
use crate::ui::html::Html;
use crate::ui::{memo, reactive};

/// The class of each drawing that the server makes, and the least width at which `timeline.css` shows it.
const SERVER_RENDERED_WIDTHS: [(&str, i32); 3] = [("tl-narrow", 290), ("tl-medium", 600), ("tl-wide", 900)];

/// What stands beside the lanes of one of several runs.
pub(crate) struct TimelineRow {
    pub head: AnyView,
    pub result: AnyView,
    /// More classes, by which a page points at the run.
    pub class: Signal<&'static str>,
}

/// Ties timelines to a film.
#[derive(Clone, Copy)]
pub(crate) struct TimelineControl {
    pub player: AnimationPlayer,
    /// How far the film of a run has come. `None` if it is outside of the timeline.
    pub position: Callback<usize, Option<TimelinePosition>>,
    /// Moves the film to a moment, given as its run, its event and its frame.
    pub go_to: Callback<(usize, u64, usize)>,
    /// Moves the film by one change, back or forward.
    pub step: Callback<isize>,
    /// Whether the axis has the stage's clock. The timelines must then be those of the player's tracks.
    pub has_clock: bool,
}

impl TimelineControl {
    /// Returns the control for the timelines of a player's tracks, which grow with the film. While the film is paused
    /// they are whole, so that any moment can be clicked, unless `hides_future` is set.
    pub(crate) fn of_tracks(player: AnimationPlayer, hides_future: bool) -> TimelineControl {
        let position = move |track| {
            let position = player.animation.read().position(track, player.at.get())?;
            Some(TimelinePosition {
                hides_rest: hides_future || player.play_mode.get() != PlayMode::Paused,
                ..position
            })
        };
        TimelineControl {
            player,
            position: Callback::new(position),
            go_to: Callback::new(move |(track, _, frame)| {
                let step = player.animation.read_untracked().step_of(track, frame);
                player.seek(step);
            }),
            step: Callback::new(move |steps| player.step(steps)),
            has_clock: true,
        }
    }
}

pub(crate) fn timelines_for_tracks(player: AnimationPlayer) -> Memo<Vec<Timeline>> {
    memo(move || player.animation.read().tracks.iter().map(|track| track.timeline.clone()).collect())
}

/// The timeline of a stage that shows a single run.
pub(crate) fn below_stage(
    timelines: Memo<Vec<Timeline>>,
    alignment: Signal<Alignment>,
    control: TimelineControl,
) -> AnyView {
    view! { <div class="tl-below"><Timelines timelines alignment control /></div> }.into_any()
}

#[component]
pub(crate) fn Timelines(
    timelines: Memo<Vec<Timeline>>,
    /// One for each timeline. A single timeline needs none.
    #[prop(optional)]
    rows: Vec<TimelineRow>,
    #[prop(optional, into)] alignment: Signal<Alignment>,
    #[prop(optional)] control: Option<TimelineControl>,
    /// The page of each timeline's run. Without a `control`, each moment is a link to it.
    #[prop(optional)]
    addresses: Vec<String>,
    /// Whether everybody sees the list that screen readers get.
    #[prop(optional, into)]
    shows_list: Signal<bool>,
    /// What stands above the titles of the runs.
    #[prop(optional)]
    hint: Option<AnyView>,
    /// Of several runs, the one whose stage stands above the timelines.
    #[prop(optional, into)]
    track_on_stage: Signal<Option<usize>>,
) -> impl IntoView {
    let (axis, size) = client::measured((0, 0));
    let width = memo(move || size.get().0);
    let stacks = memo(move || {
        let widths = if width.get() > 0 { vec![("", width.get())] } else { SERVER_RENDERED_WIDTHS.to_vec() };
        let stack = |width: i32| {
            TimelineStack::aligned(
                &timelines.read(),
                (width as f32 - svg::TOTAL_MARGIN_WIDTH).max(100.0),
                alignment.get(),
            )
        };
        widths.into_iter().map(|(class, width)| (class, stack(width))).collect::<Vec<_>>()
    });
    let timeline_view = TimelineView { timelines, stacks, control, shows_list, track_on_stage, axis };
    let class = if rows.is_empty() { "tl" } else { "tl tl-compares" };
    let rows: Vec<Option<TimelineRow>> =
        if rows.is_empty() { vec![None] } else { rows.into_iter().map(Some).collect() };
    let rows = rows.into_iter().enumerate().map(|(run, row)| timeline_view.row(run, row, addresses.get(run).cloned()));
    view! {
        <div class=class>
            <div class="tl-row">{hint}{timeline_view.axis()}</div>
            {rows.collect_view()}
        </div>
    }
    .into_any()
}

/// One timeline that belongs to no film.
pub(crate) fn still(timeline: Timeline, address: Option<String>) -> AnyView {
    let timelines = memo(move || vec![timeline.clone()]);
    view! { <Timelines timelines addresses=Vec::from_iter(address) /> }.into_any()
}

/// Like [`still`], for a timeline that the browser has to fetch from `path` first.
pub(crate) fn fetched(path: String, address: Option<String>) -> AnyView {
    let answer = RwSignal::new(None::<Result<Timeline, String>>);
    Effect::new(move |_| {
        let path = path.clone();
        leptos::task::spawn_local(async move {
            let fetched = http::json("GET", &path, RequestBody::Empty).await;
            // The reader may have selected something else by now.
            answer.try_set(Some(fetched.map_err(|notice| format!("{}. {}", notice.title, notice.detail))));
        });
    });
    reactive(move || match answer.get() {
        Some(Ok(timeline)) => still(timeline, address.clone()),
        Some(Err(reason)) => {
            view! { <p class="tl-note" role="alert">"The timeline could not be loaded. "{reason}</p> }.into_any()
        }
        None => view! { <p class="tl-note tl-loading">"Loading the timeline …"</p> }.into_any(),
    })
}

#[derive(Clone, Copy)]
struct TimelineView {
    timelines: Memo<Vec<Timeline>>,
    /// The layouts, each with the class of its width.
    stacks: Memo<Vec<(&'static str, TimelineStack)>>,
    control: Option<TimelineControl>,
    shows_list: Signal<bool>,
    track_on_stage: Signal<Option<usize>>,
    axis: NodeRef<leptos::html::Div>,
}

impl TimelineView {
    /// The markup of one part, for each width.
    fn markup_per_width(self, draw: impl Fn(&TimelineStack) -> String) -> String {
        let mut html = Html::new();
        for (class, stack) in self.stacks.read().iter() {
            html.class("div", class).raw(&draw(stack)).close();
        }
        html.finish()
    }

    /// The place and the reading of the stage's clock.
    fn clock(self, stack: &TimelineStack) -> Option<(f32, String)> {
        let TimelineControl { player, position, .. } = self.control.filter(|control| control.has_clock)?;
        let (track, time) = player.animation.read().now(player.at.get(), self.track_on_stage.get())?;
        Some((stack.now(track, position.run(track)?)?, format!("now {time}")))
    }

    /// With a film, the axis is the slider that stands for the whole picture.
    fn axis(self) -> AnyView {
        let element = self.axis;
        let markup = move || self.markup_per_width(|stack| svg::axis(stack, self.control.is_some(), self.clock(stack)));
        let Some(TimelineControl { player, step, .. }) = self.control else {
            return view! { <div class="tl-axis" node_ref=element inner_html=markup></div> }.into_any();
        };
        let on_key = move |event: web_sys::KeyboardEvent| {
            match event.key().as_str() {
                _ if event.ctrl_key() || event.meta_key() || event.alt_key() => return,
                "ArrowLeft" | "ArrowDown" => step.run(-1),
                "ArrowRight" | "ArrowUp" => step.run(1),
                "Home" => player.seek(0),
                "End" => player.seek(usize::MAX),
                _ => return,
            }
            event.prevent_default();
        };
        view! {
            <div
                class="tl-axis"
                role="slider"
                tabindex="0"
                aria-label="Timeline"
                aria-valuemin="0"
                aria-valuemax=move || player.last()
                aria-valuenow=move || player.at.get()
                aria-valuetext=move || player.caption()
                node_ref=element
                inner_html=markup
                on:keydown=on_key
                on:click=move |event| self.seek_to_click(0, &event)
                on:mousemove=move |event| if event.buttons() == 1 { self.seek_to_click(0, &event) }
            ></div>
        }
        .into_any()
    }

    fn seek_to_click(self, run: usize, event: &web_sys::MouseEvent) {
        let target = event_target::<web_sys::Element>(event).closest("[data-event]").ok().flatten();
        let number = |name| target.as_ref()?.get_attribute(name)?.parse::<u64>().ok();
        if let (Some(control), Some(seq), Some(frame)) = (self.control, number("data-event"), number("data-frame")) {
            control.go_to.run((run, seq, frame as usize));
            _ = self.axis.get_untracked().map(|axis| axis.focus());
        }
    }

    /// Says what the picture does not show.
    fn omissions_note(self, timeline: &Timeline) -> Option<String> {
        let mut notes = Vec::new();
        if timeline.store.is_none() && !timeline.marks.is_empty() {
            notes.push("Aegis cannot see this program’s locks in the store.".to_owned());
        }
        // A page with a film has buttons for the other ticks.
        if self.control.is_none() {
            notes.extend(other_ticks_note(timeline));
        }
        (!notes.is_empty()).then(|| notes.join(" "))
    }

    fn row(self, run: usize, row: Option<TimelineRow>, address: Option<String>) -> AnyView {
        let position = memo(move || self.control.and_then(|control| control.position.run(run)));
        let shows_now = memo(move || {
            let is_whole = position.get().is_some_and(|position| !position.hides_rest);
            is_whole || self.control.is_some_and(|control| !control.player.is_at_end())
        });
        let address = StoredValue::new(address);
        let lanes = move || {
            self.markup_per_width(|stack| {
                svg::run(stack, &stack.draw(run, position.get()), shows_now.get(), address.read_value().as_deref())
            })
        };
        let until = memo(move || position.get().filter(|position| position.hides_rest).map(|position| position.until));
        let list = move || {
            let mut html = Html::new();
            for line in self.timelines.read().get(run).map(|timeline| timeline.list(until.get())).unwrap_or_default() {
                html.element("li", "", &line);
            }
            html.finish()
        };
        let omissions_note = move || self.omissions_note(self.timelines.read().get(run)?);
        let class = row.as_ref().map(|row| row.class).unwrap_or_default();
        let head_and_result =
            row.map(|row| view! { <div class="tl-head">{row.head}</div><div class="tl-result">{row.result}</div> });
        view! {
            <div class=move || format!("tl-row {}", class.get())>
                {head_and_result}
                <div class="tl-lanes" inner_html=lanes on:click=move |event| self.seek_to_click(run, &event) on:mousemove=move |event| if event.buttons() == 1 { self.seek_to_click(run, &event) }></div>
                {reactive(move || omissions_note().map(|note| view! { <p class="tl-note">{note}</p> }))}
                <ol
                    class=move || if self.shows_list.get() { "tl-list" } else { "tl-list sr" }
                    aria-label="The timeline as a list"
                    tabindex=move || self.shows_list.get().then_some("0")
                    inner_html=list
                ></ol>
            </div>
        }
        .into_any()
    }
}

/// As in "3 earlier ticks".
pub(crate) fn ticks(count: usize, side: &str) -> String {
    format!("{count} {side} {}", if count == 1 { "tick" } else { "ticks" })
}

fn other_ticks_note(timeline: &Timeline) -> Option<String> {
    let more = match timeline.ticks_left_out {
        (0, 0) => return None,
        (earlier, 0) => ticks(earlier, "earlier"),
        (0, later) => ticks(later, "later"),
        (earlier, later) => format!("{earlier} earlier and {}", ticks(later, "later")),
    };
    Some(format!("The run also has {more}."))
}
