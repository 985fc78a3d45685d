//! Prepares the recorded run that the start page replays: its timeline, and its captions with their times.
//!
//! The run is a real one. To record it again, with a built lab:
//!
//! ```sh
//! aegis run server/scenarios/start-collision.toml --record target/recorded
//! mv target/recorded/*.json app/src/run/page/start/collision.json
//! ```

use std::sync::LazyLock;

use locks::event::Event;
use serde::Deserialize;

use super::replay::{Replay, TimedCaption};
use crate::run::picture::timeline::{FinishedRun, active_period};
use crate::run::stage::Stage;
use crate::run::stage::view::caption::{Caption, caption};
use crate::ui::words;

/// The picture's width on wide screens, in pixels. `PHONE_WIDTH` is the width on phones.
const DESKTOP_WIDTH: f64 = 478.0;
const PHONE_WIDTH: f64 = 300.0;
/// The minimum duration of a caption. Briefer captions are dropped, because nobody could read them.
const READABLE_US: u64 = 50_000;

/// A file written by `aegis run --record`. Only the events are deserialized.
#[derive(Deserialize)]
struct Recorded {
    events: Vec<Event>,
}

/// The start page's replay, built on first use. `collision.json` is compiled in, and a test checks that it is valid.
pub(super) static REPLAY: LazyLock<Option<Replay>> = LazyLock::new(|| {
    let recorded: Recorded = serde_json::from_str(include_str!("collision.json")).ok()?;
    let run = FinishedRun::of(&recorded.events);
    let (begin_us, end_us) = run.shown_period();
    // Time zero on the timeline's axis is the run's first activity.
    let (zero_us, _) = active_period(&run.stage);
    let timed = |(at_us, caption): (u64, Caption)| TimedCaption {
        at_ms: at_us.saturating_sub(begin_us) as f64 / 1000.0,
        time: format!("{} s", words::seconds(at_us.saturating_sub(zero_us))),
        violation: caption.chip.map(str::to_owned),
        what: caption.what,
        why: caption.why,
    };
    Some(Replay {
        title: format!("Strategy {}", run.stage.setup.strategy),
        date: words::date(run.stage.wall_ms),
        duration_ms: (end_us - begin_us) as f64 / 1000.0,
        wide: run.timeline(DESKTOP_WIDTH, run.stage.title.clone()),
        narrow: run.timeline(PHONE_WIDTH, run.stage.title.clone()),
        captions: captions(&recorded.events).into_iter().map(timed).collect(),
    })
});

/// Returns a run's captions, each with its start time.
fn captions(events: &[Event]) -> Vec<(u64, Caption)> {
    let mut stage = Stage::default();
    let mut captions: Vec<(u64, Caption)> = Vec::new();
    for event in events {
        stage.push(event);
        stage.judge();
        let Some(schedule) = stage.slots.keys().next().cloned() else { continue };
        if stage.ended.is_some() {
            break;
        }
        let now = caption(&stage, &schedule, stage.at_us);
        if captions.last().is_some_and(|(_, last)| *last == now) {
            continue;
        }
        if captions.last().is_some_and(|(since, _)| stage.at_us - since < READABLE_US) {
            captions.pop();
        }
        captions.push((stage.at_us, now));
    }
    captions
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn captions_of_the_recorded_run_show_the_collision_in_order() {
        let replay = REPLAY.as_ref().expect("collision.json contains no valid run");
        assert!(replay.captions.is_sorted_by_key(|caption| caption.at_ms));
        let texts: Vec<&str> = replay.captions.iter().map(|caption| caption.what.as_str()).collect();
        let position = |part: &str| {
            texts.iter().position(|text| text.contains(part)).unwrap_or_else(|| panic!("{part}: {texts:?}"))
        };
        assert!(position("A is inside") < position("A and B are both inside"));
        assert!(position("A and B are both inside") < position("settled twice"));
        assert!(replay.captions.iter().all(|caption| caption.at_ms > 0.0 && caption.at_ms < replay.duration_ms));
    }

    #[test]
    fn figure_is_complete_without_a_script() {
        let page = crate::document(crate::Page::Start);
        let figure = &page[page.find("<figure").unwrap()..page.find("</figure>").unwrap()];
        for part in ["class=\"twice\"", "overlap ", "settled twice", "class=\"viol-chip\""] {
            assert!(figure.contains(part), "{part} is not in {figure}");
        }
        assert!(!figure.contains("upcoming") && !figure.contains("playing"), "parts are hidden: {figure}");
        assert!(!figure.contains("style="), "the content security policy forbids inline styles");
    }
}
