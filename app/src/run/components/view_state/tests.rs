//! Checks that the displayed metrics agree with the run's one-sentence summary after every event, and that each metric
//! links to the right event.

#[path = "../../../../tests/sample/mod.rs"]
mod sample;

use locks::event::EffectAnswer;
use locks::guard::Guard;
use locks::setup::{Setup, SetupChange};

use super::*;
use crate::run::state::view::caption::{Caption, caption};
use crate::run::state::view::figures::{Figure, figures};
use sample::{Log, SETTLE};

// The position of each metric in the list that `figures` returns.
const OVERLAPS: usize = 0;
const EFFECTS: usize = 1;
const STALE: usize = 2;

/// Returns the state of a page that has loaded `events`.
fn open(events: &[Event]) -> ViewState {
    let state = ViewState::new(RunPage::new(String::new(), events.iter(), true, true));
    state.push_log_page(events.to_vec());
    state.finish_log();
    state
}

fn shown(state: ViewState) -> (Caption, Vec<Figure>) {
    state.peek(|stage| (caption(stage, &state.schedule.get_untracked(), stage.at_us), figures(stage)))
}

/// Seeks to the event that a metric links to, and asserts that the metric is unchanged. Returns the caption at that
/// event.
fn follow_link(log: &Log, figure: usize) -> Caption {
    Owner::new().with(|| {
        let state = open(&log.events);
        let before = shown(state).1.remove(figure);
        state.show_event(before.event.expect("the figure should have a link"));
        let (caption, after) = shown(state);
        assert_eq!(after[figure].value, before.value, "{}", before.name);
        caption
    })
}

#[test]
fn figures_count_a_violation_as_soon_as_the_caption_names_it() {
    let mut log = Log::new(Setup::live());
    log.none_slot(1000.0, SETTLE, &["A", "B"]);
    Owner::new().with(|| {
        let state = open(&log.events[..1]);
        let mut checked = Vec::new();
        for event in &log.events[1..] {
            state.extend(vec![event.clone()]);
            let (caption, figures) = shown(state);
            let Some(chip) = caption.chip else { continue };
            let figure = if chip == "Overlap" { OVERLAPS } else { EFFECTS };
            assert!(figures[figure].harm, "event {}: {caption:?}, but {:?}", event.seq, figures[figure]);
            checked.push(figure);
        }
        checked.dedup();
        assert_eq!(checked, [OVERLAPS, EFFECTS]);
    });
}

#[test]
fn link_shows_the_latest_overlap_in_its_schedule() {
    let mut log = Log::new(Setup::live());
    log.none_slot(1000.0, SETTLE, &["A", "B"]);
    log.none_slot(3000.0, "dispatch-orders", &["B", "C"]);
    assert_eq!(follow_link(&log, OVERLAPS).what, "B and C are both inside.");
}

#[test]
fn link_shows_the_slot_with_the_most_effects() {
    let mut log = Log::new(Setup::live());
    log.none_slot(1000.0, SETTLE, &["A", "B", "C"]);
    log.none_slot(6000.0, SETTLE, &["A", "B"]);
    assert!(follow_link(&log, EFFECTS).why.starts_with("A, B and C each posted it"));
}

#[test]
fn links_include_events_that_arrived_late() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let [a, b] = ["A", "B"].map(|name| log.due(1000.0, name, SETTLE));
    log.settled(3100.0, &a, Some(1), EffectAnswer::Accepted, 1);
    log.acquire(3000.0, &b, Some(2));
    log.acquire(1002.0, &a, Some(1));
    assert_eq!(follow_link(&log, STALE).chip, Some("Stale effect"));
    assert_eq!(follow_link(&log, OVERLAPS).chip, Some("Overlap"));
}

#[test]
fn link_stays_within_the_period_that_the_figure_counts() {
    let mut log = sample::collision();
    log.set(11_400.0, SetupChange { guard: Some(vec![Guard::UniqueSlot]), ..SetupChange::default() });
    assert_eq!(follow_link(&log, OVERLAPS).chip, Some("Overlap"));
}
