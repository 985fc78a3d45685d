//! What a timeline marks, and where it draws it.

use domain::action::Action;
use domain::event::{Kind, Source};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::log::JOB;
use super::*;
use crate::timeline::{
    Alignment, Drawing, ItemEdge, Lane, MarkKind, TickIndex, Timeline, TimelinePosition, TimelineStack, Until,
};

const WIDTH: f32 = 800.0;
const PHONE_WIDTH: f32 = 216.0;

fn timeline(log: &TestLog) -> Timeline {
    film(log).timeline
}

fn as_text(log: &TestLog) -> String {
    timeline(log).list(None).join("\n")
}

fn drawing(log: &TestLog) -> Drawing {
    TimelineStack::new(&[timeline(log)], WIDTH).draw(0, None)
}

/// The time of day at which each item of a kind begins.
fn times(log: &TestLog, kind: MarkKind) -> Vec<String> {
    let marks = timeline(log).marks.into_iter().filter(|mark| (mark.kind, mark.edge) == (kind, ItemEdge::Begins));
    marks.map(|mark| time_of_day(mark.time_ms)).collect()
}

fn places(drawing: &Drawing, kind: MarkKind) -> Vec<f32> {
    let shapes = drawing.shapes.iter().filter(|shape| shape.kind == kind).map(|shape| shape.x.start);
    let labels = drawing.labels.iter().filter(|label| label.kind == kind).map(|label| label.x);
    if kind.is_bar() || shapes.clone().next().is_some() { shapes.collect() } else { labels.collect() }
}

fn elapse(ms: u64) -> serde_json::Value {
    json!({ "elapse": { "ms": ms } })
}

#[test]
fn an_expiry_stands_at_its_own_time_after_a_longer_skip() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).step(100, elapse(600_000)).store_reports(110, LockState::Expired, None);
    assert_eq!(times(&log, MarkKind::Expiry), ["00:01:03.0"]);
    assert_eq!(times(&log, MarkKind::Unlocked), ["00:01:03.0"]);
}

#[test]
fn moves_are_named_in_order_however_long_the_learner_thought() {
    let places = |thought_ms: u64, alignment| {
        let mut log = under("pg-lease");
        let mut moves = Vec::new();
        let mut begin = |log: &TestLog, who: &str, label: &str| {
            moves.push((log.events.len() as u64 + 1, Some(who.to_owned()), label.to_owned()));
        };
        log.due(5, "A.1.1", 1);
        begin(&log, "A", "acquire");
        log.holds(10, "A.1.1", 1);
        begin(&log, "A", "pause");
        log.strike(20, "pause", "A");
        begin(&log, "B", "crash");
        log.strike(thought_ms, "kill", "B");
        // A move may change nothing that the timeline shows.
        begin(&log, "A", "wait");
        let timeline = Track::from(film(&log)).timeline_with(moves.into_iter());
        let drawing = TimelineStack::aligned(&[timeline], WIDTH, alignment).draw(0, None);
        let names: Vec<_> = drawing.labels.iter().filter(|label| label.kind == MarkKind::Move).collect();
        let texts: Vec<&str> = names.iter().map(|label| label.text.as_str()).collect();
        assert_eq!(texts, ["1. A: acquire", "2. A: pause", "3. B: crash", "4. A: wait"]);
        assert!(names.windows(2).all(|two| two[0].y == two[1].y && two[0].x + two[0].width <= two[1].x), "{names:?}");
        let crash = places(&drawing, MarkKind::Crash)[0];
        assert!(names[2].x <= crash && crash <= names[3].x, "a move stands before what it causes");
        names.iter().map(|label| label.x as i32).collect::<Vec<_>>()
    };
    assert_eq!(places(2000, Alignment::Order), places(2900, Alignment::Order));
    places(90_000, Alignment::Order);
    places(90_000, Alignment::Moments);
}

#[test]
fn a_bar_ends_close_to_the_move_that_ends_it() {
    let crash = json!({ "fault_kind": "kill", "process": { "store": "redis-1" } });
    let mut log = under("redis-set-nx");
    log.holds(10, "A.1.1", 1);
    let restart = (log.events.len() as u64 + 1, None, "restart".to_owned());
    log.fault(20, &crash).heal(30, &crash).store_reports(40, LockState::Free, None);
    let timeline = Track::from(film(&log)).timeline_with([restart].into_iter());
    let drawing = TimelineStack::aligned(&[timeline], WIDTH, Alignment::Order).draw(0, None);
    let hold = drawing.shapes.iter().find(|shape| shape.kind == MarkKind::Hold).unwrap();
    let before = places(&drawing, MarkKind::Move)[0] - hold.x.start;
    assert!(before > (hold.x.end - hold.x.start) / 2.0, "{before} of {:?}", hold.x);
}

#[test]
fn a_tick_is_not_called_unpaid_while_its_job_goes_on() {
    for (fault, is_unpaid) in [(None, false), (Some("kill"), true)] {
        let mut log = under("pg-lease");
        log.holds(10, "A.1.1", 1);
        if let Some(fault) = fault {
            log.strike(20, fault, "A");
        }
        let story = as_text(log.ended(100));
        assert_eq!(story.contains("never paid"), is_unpaid, "{story}");
    }
}

#[test]
fn a_lease_that_is_shortened_says_so() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).store_reports(20, LockState::Held, Some("A.1.1"));
    if let Kind::StoreSays { ttl_ms, .. } = &mut log.events.last_mut().unwrap().kind {
        *ttl_ms = Some(1000);
    }
    assert!(as_text(&log).contains("A’s lease, 3 s cut to 1 s"), "{}", as_text(&log));
}

#[test]
fn a_redis_key_names_its_fencing_token_if_the_bank_checks_that() {
    for (guard, read_ms, is_named) in [(&["max-seen"][..], 11, true), (&["max-seen"], 5000, true), (&[], 11, false)] {
        let mut log = TestLog::new(json!({ "strategy": "redis-set-nx", "guard": guard }));
        log.due(10, "A.1.1", 1).by(12, "A.1.1", "granted", json!({ "token": "a", "epoch": 7, "nodes": ["redis-1"] }));
        let story = as_text(log.store_reports(read_ms, LockState::Held, Some("A.1.1")));
        assert!(story.contains("A’s key") && story.contains("token 7") == is_named, "read at {read_ms} ms: {story}");
    }
}

#[test]
fn a_release_without_a_job_is_named_once() {
    let mut log = under("redis-set-nx");
    log.due(10, "A.1.1", 1).store_reports(11, LockState::Held, Some("A.1.1"));
    log.command(20, "A.1.1", "release", Reply::Unknown).command(30, "A.1.1", "release", Reply::Unknown);
    let story = as_text(log.holds(100, "B.1.1", 1).command(200, "B.1.1", "release", Reply::Unknown));
    assert!(story.contains("A: releases the unused lock") && story.matches("unused").count() == 1, "{story}");
}

#[test]
fn a_lost_reply_is_named_before_the_release_that_it_causes() {
    let mut log = under("redis-set-nx");
    log.due(10, "A.1.1", 1).store_reports(11, LockState::Held, Some("A.1.1"));
    log.command(1000, "A.1.1", "acquire", Reply::Unknown).command(1100, "A.1.1", "release", Reply::Unknown);
    let story = as_text(log.finished(1200, "A.1.1", 1, Outcome::Skipped));
    let order =
        ["A: gets no answer in time, so it cleans up", "A: skips"].map(|words| story.find(words).expect(&story));
    assert!(order.is_sorted(), "{story}");
}

#[test]
fn a_job_is_without_its_lock_only_once_the_lab_has_seen_the_lock_end_or_pass() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).step(100, elapse(1000));
    assert!(times(&log, MarkKind::Unlocked).is_empty());
    log.holds(200, "B.1.1", 1);
    let story = as_text(&log);
    assert!(story.contains("A: without the lock") && !story.contains("B: without the lock"), "{story}");
    assert!(story.contains("overwritten by B") && story.contains("two jobs at once"), "{story}");
}

#[test]
fn a_running_lease_shows_what_is_left_and_a_lock_without_an_expiry_is_left_open() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).step(111, elapse(1900));
    let rest = |log: &TestLog| drawing(log).shapes.into_iter().find(|shape| shape.is_ahead).unwrap();
    let says = |log: &TestLog, words: &str| drawing(log).labels.iter().any(|label| label.text == words);
    assert!(says(&log, "1 s left") && !rest(&log).is_open, "{:#?}", drawing(&log).labels);
    for event in &mut log.events {
        if let Kind::StoreSays { ttl_ms, .. } = &mut event.kind {
            *ttl_ms = None;
        }
    }
    assert!(says(&log, "still held") && rest(&log).is_open, "{:#?}", drawing(&log).labels);
}

#[test]
fn every_kind_of_fault_is_named() {
    for (kind, words) in [
        ("pause", "Postgres: Postgres is frozen"),
        ("kill", "Postgres: Postgres crashes"),
        ("restart", "Postgres: Postgres restarts"),
        ("cut", "A: cut off from the bank"),
        ("delay", "A: 200 ms delay to the bank"),
        ("hold", "A: replies from the bank are stuck"),
        ("lose_reply", "A: its next reply from the bank gets lost"),
        ("error_reply", "A: the bank answers with BUSY"),
        ("clock", "A: its clock is 2 s behind"),
        ("node_clock", "the clock of Redis jumps 2 s back"),
        ("failover", "Redis fails over"),
        ("terminate", "A: Postgres ends its sessions"),
    ] {
        let fault = fault_of_kind(kind);
        let mut log = under("pg-lease");
        log.holds(10, "A.1.1", 1).fault(20, &fault);
        assert!(as_text(&log).contains(words), "{words:?} is not in {}", as_text(&log));
        assert_eq!(drawing(&log).missing_labels, 0, "{kind}");
    }
}

#[test]
fn a_request_that_gets_stuck_is_named_once() {
    let mut log = under("redis-set-nx");
    log.holds(10, "A.1.1", 1).command(15, "A.1.1", "renew", Reply::Unknown);
    for endpoint in ["redis-1", "bank"] {
        log.fault(20, &json!({ "fault_kind": "cut", "replica": "A", "endpoint": endpoint }));
    }
    assert!(!as_text(&log).contains("stuck"));
    for (ms, command) in [(30, "renew"), (40, "renew"), (50, "release")] {
        log.command(ms, "A.1.1", command, Reply::Unknown);
    }
    let story = as_text(log.paying(60, "A.1.1", 1));
    for request in ["renewal", "release", "payment"] {
        assert_eq!(story.matches(&format!("A: its {request} gets stuck")).count(), 1, "{story}");
    }
}

#[test]
fn a_renewal_after_the_expiry_is_not_named_as_stuck() {
    let mut log = under("redis-set-nx");
    log.holds(10, "A.1.1", 1).fault(20, &json!({ "fault_kind": "cut", "replica": "A", "endpoint": "redis-1" }));
    log.step(100, elapse(600_000)).store_reports(110, LockState::Expired, None);
    let story = as_text(log.command(120, "A.1.1", "renew", Reply::Unknown));
    assert!(story.contains("A: without the lock") && !story.contains("stuck"), "{story}");
}

#[test]
fn an_overlap_reaches_only_from_one_of_its_jobs_to_the_other() {
    for (one, other) in [("A", "B"), ("B", "C")] {
        let mut log = TestLog::new(json!({ "strategy": "pg-lease", "replicas": ["A", "B", "C"] }));
        let drawing = drawing(log.holds(10, &format!("{one}.1.1"), 1).holds(20, &format!("{other}.1.1"), 1));
        let band = drawing.shapes.iter().find(|shape| shape.kind == MarkKind::Overlap).unwrap();
        let covered = drawing.lanes.iter().filter(|lane| (band.y..band.y + band.height).contains(&lane.y));
        assert_eq!(covered.flat_map(|lane| &lane.replicas).collect::<Vec<_>>(), [one, other]);
        let labels: Vec<_> = drawing.labels.iter().filter(|label| label.kind == MarkKind::Overlap).collect();
        assert!(labels.len() == 1 && labels[0].y > band.y - 20.0, "{labels:?} is far from {band:?}");
    }
}

#[test]
fn a_late_renewal_is_blamed_only_if_the_holder_has_sent_none() {
    for holder_renews in [false, true] {
        let mut log = under("redis-set-nx");
        log.holds(10, "A.1.1", 1).sent(20, "A.1.1", "renew", Endpoint::Redis(1));
        log.holds(4000, "B.1.1", 1);
        if holder_renews {
            log.sent(5000, "B.1.1", "renew", Endpoint::Redis(1));
        }
        let story = as_text(log.store_reports(6000, LockState::Held, Some("B.1.1")));
        assert_eq!(story.contains("extended by A’s renewal"), !holder_renews, "{story}");
    }
}

#[test]
fn a_pause_lasts_as_long_as_on_the_stage() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).strike(20, "pause", "A").step(30, elapse(600_000));
    log.process(1093, "A.1.1", domain::event::ProcessState::Continued);
    assert!(as_text(&log).contains("A: paused for 10 min"), "{}", as_text(&log));
}

#[test]
fn a_clock_that_is_set_back_makes_a_break_and_the_axis_goes_on() {
    let mut log = under("none");
    log.pays(10, "A.1.1", 60, EffectAnswer::Accepted).step(100, elapse(1_800_000));
    log.add(200, Source::Runner, Kind::TimeSet { time_ms: 3_600_000 });
    log.pays(210, "B.1.1", 60, EffectAnswer::Accepted).step(300, elapse(1_800_000));
    let drawing = drawing(&log);
    let order = [MarkKind::Paid, MarkKind::ClockSet, MarkKind::PaidAgain].map(|kind| places(&drawing, kind)[0]);
    assert!(order[0] < order[1] && order[1] < order[2], "{order:?}");
    assert!(as_text(&log).contains("01:00:00.0: clock set back to 01:00"), "{}", as_text(&log));
    let times = TimelineStack::new(&[timeline(&log)], WIDTH).times();
    assert!(times.is_sorted_by(|a, b| a.0 < b.0), "{times:?}");
    assert_eq!(times.iter().filter(|(_, text)| text == "01:10").count(), 2, "{times:?}");
}

/// The timelines of all jobs on one axis, with that of [`JOB`] first.
fn all_jobs(log: &TestLog) -> Vec<Timeline> {
    let index = LogIndex::of(&log.events);
    let ticks = TickIndex::of(&log.events, &index);
    let window = ticks.around(JOB, 0, 6);
    let windows = [vec![window.clone()], ticks.beside(&window, 6)].concat();
    windows.iter().map(|window| window.timeline(&log.events, &index, &[]).unwrap().0).collect()
}

#[test]
fn on_timers_all_jobs_count_a_skip() {
    for (first, second) in [(JOB, "backup"), ("backup", JOB)] {
        let mut log = TestLog::new(json!({ "strategy": "none", "cron": true }));
        log.job = first;
        log.pays(60_000, "A.1.1", 1, EffectAnswer::Accepted).step(61_000, elapse(600_000));
        log.pays(120_000, "A.1.2", 2, EffectAnswer::Accepted);
        log.job = second;
        let all = all_jobs(log.pays(180_000, "A.1.3", 3, EffectAnswer::Accepted));
        let story = all.iter().flat_map(|timeline| timeline.list(None)).collect::<Vec<_>>().join("\n");
        for time in ["00:01", "00:12", "00:13"] {
            assert!(story.contains(&format!("{time}:00.0: {time} tick")), "{story}");
        }
        assert_eq!(all[0].start_ms().abs_diff(all[1].start_ms()), 720_000);
    }
}

#[test]
fn a_crash_before_a_skip_keeps_its_time_in_a_job_that_begins_after_it() {
    let mut log = TestLog::new(json!({ "strategy": "none", "cron": true }));
    log.by_timer = true;
    log.strike(30_000, "kill", "B").step(31_000, elapse(600_000)).pays(60_000, "A.1.1", 1, EffectAnswer::Accepted);

    assert_eq!(times(&log, MarkKind::Crash), ["00:00:30.0"]);
    assert_eq!(film(&log).frames.last().unwrap().tick_name(0), "00:11");
}

#[test]
fn a_busy_machine_changes_no_words_of_a_script() {
    let story = |lag_ms: u64| {
        let mut log = TestLog::new(json!({ "strategy": "none", "gated": { "yes": [] }, "lockstep": true }));
        log.due(10, "A.1.1", 1).entered(11, "A.1.1").left(12 + lag_ms, "A.1.1");
        log.step(20 + lag_ms, elapse(60_000)).due(30 + lag_ms, "B.1.1", 2).entered(31 + lag_ms, "B.1.1");
        log.step(40 + lag_ms, elapse(64_000)).left(50 + 2 * lag_ms, "B.1.1");
        timeline(&log).items().iter().map(|item| item.words[0].clone()).collect::<Vec<_>>()
    };

    assert_eq!(story(0), ["00:01 tick", "runs the job", "00:02 tick", "runs the job for 64 s"]);
    assert_eq!(story(2400), story(0));
}

#[test]
fn a_lease_runs_out_while_the_machine_sleeps() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).json(110, "runner", "slept", json!({ "ms": 660_000, "skipped_ms": 660_000 }));
    log.store_reports(120, LockState::Expired, None);

    assert!(as_text(&log).contains("00:01:00.1: this machine sleeps for 11 min."), "{}", as_text(&log));
    assert_eq!(times(&log, MarkKind::Expiry), ["00:01:03.0"]);
    assert_says(&log, "This machine has slept for 11 min");
}

#[test]
fn the_stage_is_at_the_end_of_a_stall() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).json(110, "runner", "slept", json!({ "ms": 20_000, "skipped_ms": 0 }));

    assert_eq!(crate::time_of_day(film(&log).frames.last().unwrap().time_ms), "00:01:20.1");
}

#[test]
fn timers_that_stop_are_no_new_set_up() {
    let story = |change: serde_json::Value| {
        let mut log = under("none");
        log.pays(10, "A.1.1", 1, EffectAnswer::Accepted);
        as_text(log.json(20, "runner", "set", json!({ "change": change, "setup": { "strategy": "none" } })))
    };

    assert!(story(json!({ "cron": false })).ends_with("the timers stop."));
    assert!(story(json!({ "cron": false, "lease_ms": 5000 })).ends_with("new set-up."));
}

#[test]
fn by_hand_an_earlier_job_keeps_its_durations_beside_a_later_one() {
    let mut log = under("none");
    log.job = "backup";
    log.due(10, "A.1.1", 1).entered(11, "A.1.1").strike(20, "pause", "A").step(30, elapse(600_000));
    log.process(40, "A.1.1", domain::event::ProcessState::Continued);
    log.job = JOB;
    let story = all_jobs(log.pays(100, "B.1.1", 1, EffectAnswer::Accepted))[1].list(None).join("\n");
    assert!(story.contains("A: paused for 10 min"), "{story}");
}

#[test]
fn minutes_are_to_scale_and_milliseconds_keep_their_order() {
    let mut log = under("none");
    for (index, attempt) in (0u64..).zip(["A.1.1", "A.1.2", "A.1.3"]) {
        log.pays(10 + index * 100, attempt, 1 + index.cast_signed(), EffectAnswer::Accepted);
        log.step(50 + index * 100, elapse(600_000 * (1 + 2 * index)));
    }
    let drawing = drawing(&log);
    let (ticks, payments) = (places(&drawing, MarkKind::Tick), places(&drawing, MarkKind::Paid));
    let ratio = (ticks[2] - ticks[1]) / (ticks[1] - ticks[0]);
    assert!((2.2..=3.0).contains(&ratio), "{ticks:?}");
    assert!(ticks.iter().zip(payments).all(|(tick, payment)| payment >= tick + 4.0), "{drawing:#?}");
}

#[test]
fn a_phone_names_a_short_retry_and_at_least_two_times() {
    for minutes in 1..=30 {
        let mut log = under("pg-lease");
        log.holds(10, "A.1.1", 1).strike(20, "kill", "A").step(30, elapse(minutes * 60_000));
        let stack = TimelineStack::new(&[timeline(log.pays(100, "B.1.1", 1, EffectAnswer::Accepted))], PHONE_WIDTH);
        assert!(stack.draw(0, None).labels.iter().any(|label| label.kind == MarkKind::Retry), "{}", as_text(&log));
        assert!(stack.times().len() >= 2, "{minutes} min: {:?}", stack.times());
    }
}

#[test]
fn a_crowded_ending_gets_room_even_if_its_words_do_not_fit() {
    let mut log = under("none");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).step(100, elapse(3_600_000));
    for n in 2..=7u64 {
        log.pays(n * 100, &format!("A.1.{n}"), n.cast_signed(), EffectAnswer::Accepted);
    }
    let ticks = places(&drawing(&log), MarkKind::Tick);
    assert!((0.45 * WIDTH..0.68 * WIDTH).contains(&ticks[1]), "{ticks:?}");
}

#[test]
fn the_axis_says_where_it_is_zoomed_in() {
    let mut log = under("none");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).strike(20, "kill", "A").step(30, elapse(600_000));
    let zooms = TimelineStack::new(&[timeline(&log)], WIDTH).zooms();
    let [crate::timeline::Zoom { x: zoom, label: Some((_, label)) }] = zooms.as_slice() else { panic!("{zooms:?}") };
    assert!(label.ends_with("under 1 s"), "{label}");
    assert!(zoom.contains(&places(&drawing(&log), MarkKind::Paid)[0]) && zoom.end < WIDTH / 4.0, "{zoom:?}");
}

#[test]
fn compared_runs_line_up_in_spite_of_noise() {
    let run = |noise_ms: u64| {
        let mut log = under("none");
        log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).step(100 + noise_ms, elapse(5000));
        timeline(log.pays(110 + 2 * noise_ms, "B.1.1", 1, EffectAnswer::Accepted))
    };
    let stack = TimelineStack::new(&[run(0), run(200)], WIDTH);
    let [calm, busy] = [0, 1].map(|run| places(&stack.draw(run, None), MarkKind::PaidAgain));
    assert_eq!((calm.len(), &calm), (1, &busy));
}

#[test]
fn only_runs_of_one_script_line_up_across_seconds() {
    let run = |paid_ms: u64| {
        let mut log = under("none");
        log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).pays(paid_ms, "B.1.1", 1, EffectAnswer::Accepted);
        log
    };
    for (times_ms, alignment, is_lined_up, is_scaled) in [
        ([20_000, 21_000], Alignment::Moments, true, true),
        ([20_000, 21_000], Alignment::Times, false, true),
        ([300, 1900], Alignment::Moments, true, false),
    ] {
        let stack = TimelineStack::aligned(&times_ms.map(|ms| timeline(&run(ms))), WIDTH, alignment);
        let [early, late] = [0, 1].map(|run| places(&stack.draw(run, None), MarkKind::PaidAgain)[0]);
        assert_eq!((early == late, stack.is_scaled()), (is_lined_up, is_scaled), "{times_ms:?} by {alignment:?}");
    }
    assert!(timeline(&run(300)).has_same_ticks_and_faults(&timeline(&run(900))));
    assert!(!timeline(&run(300)).has_same_ticks_and_faults(&timeline(run(300).strike(400, "kill", "A"))));
}

#[test]
fn replicas_of_a_fleet_that_do_the_same_share_a_lane() {
    let names = ["A", "B", "C", "D", "E", "F", "G", "H"];
    let mut log = TestLog::new(json!({ "strategy": "pg-lease", "replicas": names }));
    log.holds(10, "A.1.1", 1);
    for attempt in names[1..].iter().map(|name| format!("{name}.1.1")) {
        log.due(20, &attempt, 1).finished(30, &attempt, 1, Outcome::Skipped);
    }
    let lanes = |log: &TestLog| drawing(log).lanes.into_iter().map(|lane| lane.text).collect::<Vec<_>>();
    assert_eq!(lanes(&log), ["A", "Postgres", "B–H"]);
    assert!(drawing(&log).labels.iter().any(|label| label.kind == MarkKind::Skip && label.text.ends_with("×7")));
    assert_eq!(lanes(log.strike(40, "kill", "H")), ["A", "Postgres", "H", "B–G"]);
}

#[test]
fn the_done_mark_of_a_shared_lane_follows_its_last_job() {
    let names = ["A", "B", "C", "D"];
    let attempts = names.map(|name| format!("{name}.1.1"));
    let mut log = TestLog::new(json!({ "strategy": "none", "replicas": names }));
    for attempt in &attempts {
        log.due(10, attempt, 1).entered(10, attempt);
    }
    for (ms, attempt) in (1000..).step_by(100).zip(&attempts) {
        log.left(ms, attempt).by(ms, attempt, "marked_done", json!({ "slot": log::slot(1) }));
    }
    let drawing = drawing(&log);
    let job = drawing.shapes.iter().find(|shape| shape.kind == MarkKind::Job).unwrap();
    let label = drawing.labels.iter().find(|label| label.text.ends_with("done mark ×4")).unwrap();
    assert!(label.x >= job.x.end, "{label:?} lies on {job:?}");
}

#[test]
fn the_first_ticks_of_a_long_run_keep_every_replica_of_a_fleet() {
    let names: Vec<String> = ('A'..='X').map(String::from).collect();
    let mut log = TestLog::new(json!({ "strategy": "none", "replicas": names }));
    for tick in 1..=30i64 {
        let ms = tick.cast_unsigned() * 100;
        for attempt in names.iter().map(|name| format!("{name}.1.{tick}")) {
            log.due(ms, &attempt, tick).finished(ms, &attempt, tick, Outcome::Skipped);
        }
    }
    let index = LogIndex::of(&log.events);
    let window = TickIndex::of(&log.events, &index).around(JOB, 0, 5);
    let (timeline, _) = window.timeline(&log.events, &index, &log.results()).unwrap();
    assert_eq!(timeline.items().iter().filter(|item| item.kind == MarkKind::Skip).count(), 5 * 24);
    assert_eq!(timeline.ticks_left_out, (0, 25));
}

#[test]
fn a_window_counts_the_ticks_that_it_leaves_out() {
    let mut log = under("none");
    for n in 1..=20u64 {
        log.pays(n * 100, &format!("A.1.{n}"), n.cast_signed(), EffectAnswer::Accepted);
    }
    let index = LogIndex::of(&log.events);
    let ticks = TickIndex::of(&log.events, &index);
    for (number, left_out) in [(0, (0, 14)), (10, (8, 6)), (19, (14, 0)), (99, (14, 0))] {
        let (timeline, _) = ticks.around(JOB, number, 6).timeline(&log.events, &index, &log.results()).unwrap();
        assert_eq!(timeline.ticks_left_out, left_out);
        assert_eq!(timeline.marks.iter().filter(|mark| mark.kind == MarkKind::Paid).count(), 6, "around {number}");
    }
}

#[test]
fn a_window_marks_a_pause_that_began_earlier_and_leaves_out_the_hold_of_the_next_tick() {
    let mut log = under("pg-lease");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).strike(20, "pause", "A").step(30, elapse(60_000));
    log.pays(100, "B.1.2", 2, EffectAnswer::Accepted).store_reports(199, LockState::Held, Some("B.1.3"));
    log.holds(200, "B.1.3", 3);
    let index = LogIndex::of(&log.events);
    let window = TickIndex::of(&log.events, &index).around(JOB, 1, 1);
    let list = window.timeline(&log.events, &index, &log.results()).unwrap().0.list(None);
    assert!(list[0].starts_with("Before ") && list[0].ends_with("A: paused."), "{list:#?}");
    assert!(list.last().unwrap().ends_with("B: pays."), "{list:#?}");
}

#[test]
fn a_window_does_not_take_the_release_of_a_later_tick_for_a_loss() {
    for (kept_us, holds) in [(3, 0), (60_000_000, 1)] {
        let mut log = under("pg-lease");
        log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).holds(100, "B.1.2", 2);
        log.command(110, "B.1.2", "release", Reply::Unknown).store_reports(111, LockState::Free, None);
        let passed = json!({ "attempt": "A.1.1", "direction": "request", "kept_us": kept_us });
        log.json(120, "link A postgres", "link_passed", passed);
        let index = LogIndex::of(&log.events);
        let window = TickIndex::of(&log.events, &index).around(JOB, 0, 1);
        let (timeline, _) = window.timeline(&log.events, &index, &log.results()).unwrap();
        let count = |kind| timeline.items().iter().filter(|item| item.kind == kind).count();
        assert_eq!((count(MarkKind::Hold), count(MarkKind::Loss)), (holds, 0), "{:#?}", timeline.list(None));
    }
}

#[test]
fn even_the_shortest_words_of_a_late_payment_name_its_tick() {
    let mut log = under("none");
    log.due(10, "A.1.1", 1).entered(11, "A.1.1").pays(100, "B.1.1", 2, EffectAnswer::Accepted);
    log.paying(200, "A.1.1", 1).settled(201, "A.1.1", 1, EffectAnswer::Accepted);
    let payments = timeline(&log).marks.into_iter().filter(|mark| mark.kind == MarkKind::Paid);
    assert_eq!(payments.map(|mark| mark.words().pop().unwrap()).collect::<Vec<_>>(), ["pays", "pays for 00:01"]);
}

#[test]
fn an_animation_that_ends_early_keeps_nothing_of_the_ending() {
    let mut log = under("none");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).pays(100, "B.1.1", 1, EffectAnswer::Accepted).ended(200);
    let mut animation = Animation::of(film(&log));
    let whole = TimelineStack::new(&[animation.tracks[0].timeline.clone()], WIDTH);
    let paid_again =
        animation.tracks[0].timeline.marks.iter().find(|mark| mark.kind == MarkKind::PaidAgain).unwrap().frame;
    let shown = |step| places(&whole.draw(0, animation.position(0, step)), MarkKind::PaidAgain).len();
    assert_eq!((shown(paid_again - 1), shown(paid_again)), (0, 1));
    animation.end_at(paid_again - 1);
    let sent = serde_json::to_string(&animation.tracks[0].timeline).unwrap();
    assert!(sent.contains("\"Paid\"") && !sent.contains("PaidAgain") && !sent.contains("\"is_again\":true"), "{sent}");
}

/// Plays one of a few moves for each triple of a move, a replica and a time.
fn played(moves: &[(u8, usize, u64)]) -> TestLog {
    let mut log = TestLog::new(json!({ "strategy": "pg-lease", "replicas": ["A", "B", "C"] }));
    log.holds(1, "A.1.1", 1);
    for (index, (kind, replica, skipped_ms)) in (2u64..).zip(moves) {
        let (ms, name) = (index * 10, ["A", "B", "C"][*replica]);
        let (attempt, tick) = (format!("{name}.1.{index}"), index.cast_signed() / 8 + 1);
        let cut = json!({ "fault_kind": "cut", "replica": name, "endpoint": "postgres" });
        match kind {
            0 => log.holds(ms, &attempt, tick),
            1 => log.pays(ms, &attempt, tick, EffectAnswer::Accepted),
            2 => log.due(ms, &attempt, tick).finished(ms, &attempt, tick, Outcome::Skipped),
            3 => log.strike(ms, "pause", name),
            4 => log.strike(ms, "kill", name),
            5 => log.fault(ms, &cut),
            6 => log.heal(ms, &cut),
            7 => log.store_reports(ms, LockState::Expired, None),
            8 => log.add(ms, Source::Runner, Kind::TimeSet { time_ms: skipped_ms.cast_signed() }),
            _ => log.add(ms, Source::Runner, Kind::StepBegan { step: 1, action: Action::Elapse { ms: *skipped_ms } }),
        };
    }
    log
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    /// An imported log may have any times.
    #[test]
    fn time_runs_forwards_and_no_label_covers_another(
        moves in prop::collection::vec((0..10u8, 0..3usize, prop_oneof![8 => 0..900_000u64, 1 => any::<u64>()]), 0..24),
        width in 200..1300u16,
        seq in 0..120u64,
    ) {
        let timeline = timeline(&played(&moves));
        prop_assert!(timeline.marks.is_sorted_by_key(|mark| mark.time_ms));
        prop_assert!(timeline.marks.iter().any(|mark| mark.lane == Lane::Lock));
        let position = TimelinePosition { until: Until::Event(seq), time_ms: timeline.start_ms(), hides_rest: true };
        let stack = TimelineStack::new(&[timeline], f32::from(width));
        prop_assert!(stack.moments(0).is_sorted_by(|a, b| a.0 <= b.0));
        prop_assert!(stack.times().is_sorted_by(|a, b| a.0 < b.0));
        for labels in [None, Some(position)].map(|position| stack.draw(0, position).labels) {
            for (index, label) in labels.iter().enumerate() {
                let left = label.x + label.offset;
                prop_assert!(left >= -6.0 && left + label.width <= f32::from(width) + 1.0, "{:?}", label);
                for other in labels[..index].iter().filter(|other| (other.y - label.y).abs() < 14.0) {
                    let other_left = other.x + other.offset;
                    let is_apart = other_left + other.width <= left + 0.1 || left + label.width <= other_left + 0.1;
                    prop_assert!(is_apart, "{:?} covers {:?}", label, other);
                }
            }
        }
    }
}
