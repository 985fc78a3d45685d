//! The Timeline tab: the whole run, or the ticks around the selected one if there are many.

use film::timeline::{Alignment, TickIndex, TickWindow, Timeline, TimelinePosition, Until};
use film::{Focus, StageClock};
use leptos::prelude::*;

use crate::run::components::button::when;
use crate::run::components::event_link::EventLink;
use crate::run::components::event_navigation::{EventNavigation, PlayheadPosition};
use crate::run::components::view_state::{ViewState, view_state};
use crate::run::presentation;
use crate::run::state::view::counters::{self, VerdictCounter};
use crate::stage::player::PlayMode;
use crate::timeline::{TimelineControl, TimelineRow, Timelines, ticks};
use crate::ui::icons::Icon;
use crate::ui::{client, memo, reactive, rebuilt};

/// How many ticks the timeline shows at a time, and how many on a narrow screen.
const VISIBLE_TICKS: usize = 6;
const VISIBLE_TICKS_IF_NARROW: usize = 3;
/// How many other jobs "All jobs" shows. Each of them may have three times as many ticks as the job on the stage.
const MAX_OTHER_JOBS: usize = 8;

/// The timelines of the job on the stage, and of any others.
#[derive(Clone, Default, PartialEq)]
struct ShownTimelines {
    jobs: Vec<(String, Timeline, StageClock)>,
    /// How many more jobs have ticks in that time.
    hidden_jobs: usize,
}

#[component]
pub(super) fn TimelinePanel() -> impl IntoView {
    let state = view_state();
    let visible_ticks = if client::is_narrow() { VISIBLE_TICKS_IF_NARROW } else { VISIBLE_TICKS };
    // A memo that is only tracked never runs, so the others read this one.
    let filmed_seq = memo(move || state.last_filmed_seq());
    let tick_index = memo(move || {
        filmed_seq.get();
        state.with_filmed(|log, index, _| TickIndex::of(log, index))
    });
    let selected_tick = memo(move || {
        (state.schedule.get(), tick_index.read().number(&state.focus.read(), state.with_playhead_state(|run| run.seq)))
    });
    // The window stays as it is while the selection moves within it.
    let centre_tick = RwSignal::new(selected_tick.get_untracked().1);
    let window = memo(move || tick_index.read().around(&state.schedule.read(), centre_tick.get(), visible_ticks));
    let keep_selection_in_window = move |(_, number): &(String, usize), _: Option<&_>, _| {
        if !window.read_untracked().numbers().contains(number) {
            centre_tick.set(*number);
        }
    };
    Effect::watch(move || selected_tick.get(), keep_selection_in_window, false);
    let shown = memo(move || {
        filmed_seq.get();
        let other_job_windows = if state.shows_all_schedules.get() {
            tick_index.read().beside(&window.read(), 3 * visible_ticks)
        } else {
            Vec::new()
        };
        read_timelines(state, &window.read(), &other_job_windows)
    });
    let is_selection_in_window = memo(move || {
        window.with(|window| window.numbers().is_empty() || window.numbers().contains(&selected_tick.read().1))
    });
    let shows_list = RwSignal::new(false);
    let timelines = memo(move || shown.read().jobs.iter().map(|(_, timeline, _)| timeline.clone()).collect::<Vec<_>>());
    let picture = move |jobs: Vec<String>| {
        let rows = if jobs.len() > 1 { jobs.into_iter().map(|job| job_row(state, job)).collect() } else { Vec::new() };
        view! { <Timelines timelines rows alignment=Alignment::Times control=timeline_control(state, shown, is_selection_in_window) shows_list /> }.into_any()
    };
    let hidden_jobs = move || {
        let count = Some(shown.read().hidden_jobs).filter(|count| *count > 0)?;
        Some(
            view! { <p class="tl-note">{format!("Jobs that don’t fit here: {count}. Select one above the stage to see it.")}</p> },
        )
    };
    view! {
        {toolbar(state, shows_list)}
        {paging_buttons(state, window, centre_tick, visible_ticks)}
        {rebuilt(move || shown.read().jobs.iter().map(|(job, ..)| job.clone()).collect::<Vec<_>>(), picture)}
        {reactive(hidden_jobs)}
    }
    .into_any()
}

fn read_timelines(state: ViewState, window: &TickWindow, other_job_windows: &[TickWindow]) -> ShownTimelines {
    let timeline_for_window = |window: &TickWindow| {
        let (timeline, clock) = state.with_filmed(|log, index, ticks| {
            presentation::timeline(window, log, index, ticks, &state.subject.read_value())
        })?;
        Some((window.job.clone(), timeline, clock))
    };

    let windows = [window].into_iter().chain(other_job_windows.iter().take(MAX_OTHER_JOBS));
    let jobs = windows.filter_map(timeline_for_window).collect();
    ShownTimelines { jobs, hidden_jobs: other_job_windows.len().saturating_sub(MAX_OTHER_JOBS) }
}

fn job_row(state: ViewState, job: String) -> TimelineRow {
    let name = job.clone();
    let head = view! { <h2><button type="button" on:click=move |_| state.show_job(&name)>{job}</button></h2> };
    TimelineRow { head: head.into_any(), result: ().into_any(), class: Signal::default() }
}

/// The timeline grows while the stage plays. When the stage stands, it is whole, so that any moment can be clicked.
fn timeline_control(
    state: ViewState,
    shown: Memo<ShownTimelines>,
    is_selection_in_window: Memo<bool>,
) -> TimelineControl {
    let player = state.player;
    let position = move |row: usize| {
        let (seq, at_us) = state.stage_seq_and_time().filter(|_| is_selection_in_window.get())?;
        let shown = shown.read();
        let (_, _, clock) = shown.jobs.get(row)?;
        let time_ms = clock.ms(at_us);
        Some(TimelinePosition {
            until: Until::Event(seq),
            time_ms,
            hides_rest: player.play_mode.get() != PlayMode::Paused && !player.is_at_end(),
        })
    };
    let step = move |changes: isize| {
        let next = player.at.get().checked_add_signed(changes).filter(|step| *step <= player.last());
        match (next, state.focus.get()) {
            (Some(next), _) => player.seek(next),
            (None, Focus::Tick(tick)) => state.show_neighbour(&tick, changes),
            (None, Focus::Job(_)) => {}
        }
    };
    TimelineControl {
        player,
        position: Callback::new(position),
        go_to: Callback::new(move |(row, seq, _): (usize, u64, usize)| {
            let job = shown.read_untracked().jobs.get(row).map(|(job, ..)| job.clone());
            state.seek_in_job(seq, job.as_deref());
        }),
        step: Callback::new(move |changes| untrack(|| step(changes))),
        has_clock: false,
    }
}

fn toolbar(state: ViewState, shows_list: RwSignal<bool>) -> AnyView {
    let has_jobs = move || state.with_live(|run| run.slots.len() > 1);
    view! {
        <header class="tl-bar">
            <EventNavigation />
            {when(has_jobs, move || toggle_button("All jobs", state.shows_all_schedules))}
            {state.with_live_untracked(|run| !run.is_of_application()).then(|| counters(state))}
            <span class="grow"></span>
            {toggle_button("As a list", shows_list)}
            <PlayheadPosition />
        </header>
    }
    .into_any()
}

fn toggle_button(label: &'static str, is_on: RwSignal<bool>) -> AnyView {
    let toggle = move |_| is_on.update(|is_on| *is_on = !*is_on);
    view! { <button class="btn btn-s" aria-pressed=move || is_on.get().to_string() on:click=toggle>{label}</button> }
        .into_any()
}

/// The counters that the outcome does not cover.
fn counters(state: ViewState) -> AnyView {
    let counters = memo(move || state.with_playhead_state(counters::of_lock));
    let counter = move |VerdictCounter { value, name, title, is_violation, event }| {
        view! { <span class:bad=is_violation title=title><b>{value}</b>" "{name}" "{event.map(|seq| view! { <EventLink seq /> })}</span> }
    };
    reactive(move || counters.get().into_iter().map(counter).collect_view())
}

/// The buttons that pan through a long run. They also say how much of it lies outside the picture. They stand above it,
/// because its height changes with each tick.
fn paging_buttons(
    state: ViewState,
    window: Memo<TickWindow>,
    centre_tick: RwSignal<usize>,
    visible_ticks: usize,
) -> AnyView {
    let pan = move |is_later: bool| {
        let numbers = window.read_untracked().numbers();
        let start = if is_later { numbers.end } else { numbers.start.saturating_sub(visible_ticks) };
        // The next tick of a live run would take the picture back to the present.
        state.player.play_mode.set(PlayMode::Paused);
        let max_centre = if is_later { usize::MAX } else { numbers.start.saturating_sub(1) };
        centre_tick.set((start + visible_ticks / 3).min(max_centre));
    };
    let button = move |is_later: bool| {
        let (icon, side) = if is_later { ("next", "later") } else { ("prev", "earlier") };
        let left_out = memo(move || window.with(|window| if is_later { window.left_out.1 } else { window.left_out.0 }));
        let press = move |_| {
            if left_out.get_untracked() > 0 {
                pan(is_later);
            }
        };
        view! {
            <button class="btn btn-quiet btn-s" aria-disabled=move || (left_out.get() == 0).then_some("true") on:click=press>
                <Icon name=icon small=true />{reactive(move || ticks(left_out.get(), side))}
            </button>
        }
    };

    when(
        move || window.read().left_out != (0, 0),
        move || view! { <div class="tl-pages">{button(false)}{button(true)}</div> }.into_any(),
    )
}
