//! Tests which shapes the timeline draws, and where.

use app::run::state::RunState;
use app::run::state::view::timeline::{
    Lanes, ShownSchedules, background, fitting_zoom, marks, overlap_periods, scale, table,
};
use domain::event::CommandName;
use domain::machine::{Outcome, TaskState};
use domain::setup::Setup;
use sample::{Log, SETTLE, collision, paused_holder, rejected_effect};

use crate::sample;

const WIDTH: f64 = 1314.0;
const ZOOM: f64 = 300.0;

fn settle_only() -> ShownSchedules {
    ShownSchedules::One(SETTLE.to_owned())
}

fn drawn(log: &Log) -> String {
    let run = RunState::of(&log.events);
    let now = run.at_us;
    let scale = scale(&run, &settle_only(), now, ZOOM, WIDTH);
    let lanes = Lanes::new(&run, &settle_only());
    let marks = marks(&run, &settle_only(), &scale, &lanes, (0.0, scale.x(now)), now);
    marks.into_iter().map(|mark| format!("{} {}\n", mark.id, mark.svg)).collect()
}

#[test]
fn three_replicas_inside_are_drawn_as_one_overlap() {
    let run = RunState::of(&collision().events);
    let overlap_periods = overlap_periods(&run, &settle_only());
    assert_eq!(overlap_periods.len(), 4);
    assert!(overlap_periods.iter().all(|overlap| overlap.replicas == ["A", "B", "C"]));
    assert_eq!(overlap_periods[3].until_us, None, "the last overlap has not ended");
}

/// A long run on a narrow timeline crowds many overlaps together. All must be drawn, and their labels must not collide.
#[test]
fn labels_of_many_overlaps_do_not_collide() {
    let mut log = Log::new(Setup { strategy: "none".into(), ..Setup::live() });
    for n in 0..60 {
        let at = 1000.0 + f64::from(n) * 700.0;
        let (a, b) = (log.due(at, "A", SETTLE), log.due(at, "B", SETTLE));
        log.enter(at + 1.0, &a, None);
        log.enter(at + 2.0, &b, None);
        for go in [&a, &b] {
            log.leave(at + 100.0, go, "done");
            log.finish(at + 101.0, go, TaskState::Releasing, Outcome::Executed, "done");
        }
    }
    let run = RunState::of(&log.events);
    let now = run.at_us;
    let lanes = Lanes::new(&run, &settle_only());
    for zoom in [10.0, 30.0, 60.0, 120.0, 300.0, 1200.0] {
        let scale = scale(&run, &settle_only(), now, zoom, WIDTH);
        let marks = marks(&run, &settle_only(), &scale, &lanes, (0.0, scale.x(now)), now);
        let chips = marks.iter().filter(|mark| mark.id.starts_with('w')).map(|mark| {
            let number = |name: &str| -> f64 {
                let rest = mark.svg.split_once(&format!(" {name}=\"")).unwrap().1;
                rest.split('"').next().unwrap().parse().unwrap()
            };
            (number("x"), number("x") + number("width"))
        });
        let mut chips: Vec<(f64, f64)> = chips.collect();
        chips.sort_by(|a, b| a.0.total_cmp(&b.0));
        assert!(!chips.is_empty(), "no label at zoom {zoom}");
        assert!(chips.windows(2).all(|pair| pair[0].1 <= pair[1].0), "at zoom {zoom}: {chips:?}");
        assert_eq!(marks.iter().filter(|mark| mark.id.starts_with('v')).count(), 60);
    }
}

#[test]
fn duplicate_effects_have_a_ring_and_a_number() {
    let drawn = drawn(&collision());
    assert!(drawn.contains("class=\"twice\"") && drawn.contains(">3×<"));
}

#[test]
fn section_is_hollow_once_the_store_names_another_holder() {
    let log = paused_holder();
    let run = RunState::of(&log.events);
    let section = run.track.sections.iter().find(|section| section.epoch == Some(8)).unwrap();
    assert_eq!(section.denied.len(), 1);
    let denied_from = section.denied[0].0 - run.origin_us;
    assert_eq!(denied_from, 17_504_000, "the store reported the lock as expired");
    let drawn = drawn(&log);
    assert!(drawn.contains("class=\"hollow s-a\"") && drawn.contains("lock is gone"));
    assert!(drawn.contains("class=\"frost\""), "the stopped process");
    assert!(drawn.contains("class=\"lk-exp\""), "expired, not yet free");
}

#[test]
fn reading_from_after_a_section_does_not_contradict_it() {
    use domain::machine::LockState;
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    log.acquire(1003.0, &a, Some(1));
    // The store's "lock is free" event arrives before A's `left` event, but has a later timestamp.
    log.store_says(1205.0, &a, LockState::Free, None);
    log.leave(1202.0, &a, "done");
    let section = RunState::of(&log.events).track.sections.remove(0);
    assert_eq!((section.denied, section.span.1.is_some()), (vec![], true));
}

#[test]
fn store_is_ignored_if_the_strategy_has_no_lock() {
    use domain::machine::LockState;
    let mut log = collision();
    let go = sample::SampleAttempt { id: "A.1.6".parse().unwrap(), slot: sample::settle_slot(11) };
    log.store_says(11_360.0, &go, LockState::Free, None);
    let run = RunState::of(&log.events);
    assert!(run.track.sections.iter().all(|section| section.denied.is_empty()));
}

#[test]
fn rejected_effect_names_its_guard() {
    assert!(drawn(&rejected_effect()).contains("refused for its fencing token"));
}

#[test]
fn marks_outside_the_visible_range_are_not_drawn() {
    let log = collision();
    let run = RunState::of(&log.events);
    let now = run.at_us;
    let scale = scale(&run, &settle_only(), now, ZOOM, WIDTH);
    let lanes = Lanes::new(&run, &settle_only());
    let end = scale.x(now);
    let all = marks(&run, &settle_only(), &scale, &lanes, (0.0, end), now);
    let few = marks(&run, &settle_only(), &scale, &lanes, (end - 100.0, end), now);
    assert!(few.len() < all.len() / 2);
    assert!(few.iter().all(|mark| all.iter().any(|other| other.id == mark.id)));
}

#[test]
fn finished_marks_do_not_change_while_time_passes() {
    let log = collision();
    let run = RunState::of(&log.events);
    let lanes = Lanes::new(&run, &settle_only());
    let at = |now: u64| {
        let scale = scale(&run, &settle_only(), now, ZOOM, WIDTH);
        marks(&run, &settle_only(), &scale, &lanes, (0.0, 2000.0), now)
    };
    let (early, late) = (at(run.at_us), at(run.at_us + 5_000_000));
    let open = run.track.sections.iter().filter(|section| section.span.1.is_none());
    let open: Vec<String> = open.map(|section| format!("s{}", section.seq)).collect();
    let is_closed = |id: &String| id.starts_with(['s', 'e', 'c']) && !open.contains(id);
    let closed: Vec<_> = early.iter().filter(|mark| is_closed(&mark.id)).collect();
    let same = closed.iter().filter(|mark| late.contains(mark)).count();
    assert_eq!(same, closed.len());
}

#[test]
fn table_lists_the_marks_of_the_picture_newest_first() {
    let run = RunState::of(&paused_holder().events);
    let rows = table(&run, &settle_only(), run.at_us, 60);
    assert!(rows.iter().any(|row| row.what == "running, but the lock is gone" && row.lane == "A"));
    assert!(rows.iter().any(|row| row.harm && row.what == "running at once: A, B"));
    assert!(rows.windows(2).all(|pair| pair[0].from.parse::<f64>().unwrap() >= pair[1].from.parse::<f64>().unwrap()));
}

#[test]
fn picture_is_well_formed() {
    // The markup is inserted into the page as it is, so every tag must be closed.
    for log in [collision(), paused_holder(), rejected_effect()] {
        let drawn = drawn(&log);
        assert_eq!(drawn.matches("<text").count(), drawn.matches("</text>").count());
        assert_eq!(drawn.matches("<svg").count(), drawn.matches("</svg>").count());
        assert_eq!(drawn.matches("<title").count(), drawn.matches("</title>").count());
        assert!(!drawn.contains("NaN") && !drawn.contains("inf"), "{drawn}");
    }
}

#[test]
fn rows_and_marks_name_their_schedule_if_all_are_shown() {
    let run = RunState::of(&collision().events);
    let all = ShownSchedules::All(run.catalog.iter().map(|schedule| schedule.name.clone()).collect());
    let rows = table(&run, &all, run.at_us, 200);
    assert!(rows.iter().all(|row| run.catalog.iter().any(|one| row.what.starts_with(&one.name))), "{rows:?}");
    let scale = scale(&run, &all, run.at_us, ZOOM, WIDTH);
    let end = scale.x(run.at_us);
    let drawn = marks(&run, &all, &scale, &Lanes::new(&run, &all), (0.0, end), run.at_us);
    assert!(drawn.iter().any(|mark| mark.svg.contains("<title>dispatch-orders: B is running")));
}

#[test]
fn wait_without_a_busy_answer_mentions_no_count() {
    let run = RunState::of(&paused_holder().events);
    let rows = table(&run, &settle_only(), run.at_us, 200);
    assert!(rows.iter().any(|row| row.what == "asked for the lock"));
    assert!(rows.iter().all(|row| !row.what.contains("0 ×")));
}

#[test]
fn tick_labels_do_not_cover_gaps() {
    let log = collision();
    let run = RunState::of(&log.events);
    let scale = scale(&run, &settle_only(), run.at_us, ZOOM, WIDTH);
    let lanes = Lanes::new(&run, &settle_only());
    let background = background(&run, &scale, &lanes, (0.0, scale.x(run.at_us)));
    let places =
        background.split("class=\"ax\"").filter_map(|before| before.rsplit_once("<text x=\"")?.1.split('"').next());
    let gaps: Vec<_> = scale.segments.iter().filter(|segment| segment.gap).collect();
    assert!(!gaps.is_empty());
    for x in places.map(|x| x.parse::<f64>().unwrap()) {
        assert!(gaps.iter().all(|gap| x + 18.0 < gap.x || x - 18.0 > gap.x_to), "a label at {x} lies on a gap");
    }
}

#[test]
fn stale_effect_is_marked_in_picture_and_table() {
    let mut log = paused_holder();
    let a = sample::SampleAttempt { id: "A.1.5".parse().unwrap(), slot: sample::settle_slot(16) };
    log.settled(18_300.0, &a, Some(8), domain::event::EffectAnswer::Accepted, 2);
    assert!(drawn(&log).contains(">2×<"), "the playhead would cut the whole label");
    log.due(20_000.0, "B", SETTLE);
    assert!(drawn(&log).contains(">2×, by a former holder<"));
    let run = RunState::of(&log.events);
    let rows = table(&run, &settle_only(), run.at_us, 60);
    assert!(rows.iter().any(|row| row.harm && row.what.starts_with("accepted from a former")));
}

/// A command that was delayed by the network is always drawn across the timeline's lanes. Other commands are drawn only
/// while they are selected.
#[test]
fn delayed_message_is_always_drawn_and_a_quick_one_only_if_selected() {
    use app::run::state::view::timeline::scheduled;
    use app::run::state::wire::Wire;
    use domain::action::Direction;
    use domain::event::{Kind, Source};
    use domain::ids::Endpoint;
    let mut log = paused_holder();
    let (at, sent) = (log.events.len() as u64 + 1, 18_000.0);
    let go = log.due(sent, "C", SETTLE);
    log.acquire(sent + 1.0, &go, None);
    let command = log.events.iter().rev().find_map(|event| match &event.kind {
        Kind::Sent { command, .. } => Some(command.command),
        _ => None,
    });
    let passed = |kept_us| Kind::LinkPassed {
        session: None,
        command,
        name: Some(CommandName::Acquire.into()),
        attempt: Some(go.id.clone()),
        direction: Direction::Request,
        kept_us,
    };
    let link = || Source::Link { replica: "C".to_owned(), endpoint: Endpoint::Postgres };
    let quick = log.events.clone();
    log.record(sent + 400.0, link(), passed(398_000));
    assert!(drawn(&log).contains("acquire from C to postgres, delayed 398 ms by its link"));
    log.events = quick;
    log.record(sent + 2.0, link(), passed(100));
    assert!(!drawn(&log).contains("acquire from C"), "the message was not delayed");

    let run = RunState::of(&log.events);
    let scale = scale(&run, &settle_only(), run.at_us, ZOOM, WIDTH);
    let lanes = Lanes::new(&run, &settle_only());
    let sending = log.events.iter().position(|e| e.seq > at && matches!(e.kind, Kind::Sent { .. })).unwrap();
    let picked = Wire::message(&log.events[sending..]);
    assert!(picked.as_ref().is_some_and(|row| row.answer.is_some() && row.replica == "C"));
    let shown = scheduled(&run, &settle_only(), &scale, &lanes, run.at_us, picked.as_ref());
    assert!(shown.contains("acquire from C to postgres"), "{shown}");
    assert_eq!(Wire::message(&log.events[..1]), None, "the first event sends nothing");
}

#[test]
fn a_fitted_run_fills_the_view_and_no_more() {
    let mut log = Log::new(Setup { strategy: "none".into(), ..Setup::live() });
    let attempt = log.due(1000.0, "A", SETTLE);
    log.enter(1001.0, &attempt, None);
    log.leave(41_000.0, &attempt, "done");
    let run = RunState::of(&log.events);
    for (width, head) in [(WIDTH, 1180.0), (300.0, 244.0)] {
        let zoom = fitting_zoom(&run, &settle_only(), width, head);
        let length = scale(&run, &settle_only(), run.at_us, zoom, width).x(run.at_us);
        assert!((0.75 * head..=head).contains(&length), "{length} of {head} pixels");
    }
}
