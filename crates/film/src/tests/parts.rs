//! Runs with many ticks, jobs or replicas, of which the stage shows a part.

use super::log::{JOB, slot};
use super::*;

fn tick(log: &TestLog, n: i64) -> Film {
    Film::focused(&log.events, &Focus::Tick(slot(n)), &log.results()).unwrap()
}

#[test]
fn a_long_run_is_whole_and_opens_at_its_worst_tick() {
    let mut log = under("none");
    for n in 1..=100_u32 {
        log.pays(u64::from(n) * 1000, &format!("A.1.{n}"), n.into(), EffectAnswer::Accepted);
    }
    log.pays(200_000, "B.1.1", 70, EffectAnswer::Accepted).ended(300_000);
    assert_eq!(last(&log).bank.payments.len(), 101);
    assert_eq!(Focus::opening(&log.events, &log.results()), Focus::Tick(slot(70)));
    assert_eq!([69, 70].map(|n| tick(&log, n).frames.len()), [6, 11]);
    for event in log.events.iter().filter(|event| matches!(event.kind, Kind::EffectSent { .. })).step_by(20) {
        let focus = Focus::at(&log.events, event.seq, &Focus::Tick(slot(3)));
        let film = Film::focused(&log.events, &focus, &[]).unwrap();
        assert_eq!(film.frames[film.frame_at(&log.events, event.seq)].seq, event.seq);
    }
}

#[test]
fn a_tick_opens_with_what_earlier_ticks_have_left() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).strike(20, "pause", "A").due(1000, "B.1.1", 2);
    let opening = &tick(&log, 2).frames[0];
    assert!(opening.replicas[0].is_paused() && opening.replicas[0].is_running && opening.store.is_held_by("A"));
}

#[test]
fn the_index_leaves_out_only_what_the_film_does_not_need() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).strike(20, "pause", "A");
    for n in 2..=5_u32 {
        log.pays(u64::from(n) * 1000, &format!("B.1.{n}"), n.into(), EffectAnswer::Accepted);
    }
    let whole: Vec<_> = log.events.iter().collect();
    for n in 1..=5 {
        let focus = Focus::Tick(slot(n));
        assert!(crate::LogIndex::of(&log.events).part_with(&log.events, &[slot(n)]).len() < whole.len());
        assert_eq!(Some(tick(&log, n)), Film::of_part(&whole, log.judge().clock(), &focus, &log.results()), "tick {n}");
    }
}

#[test]
fn a_film_leaves_out_other_jobs_and_what_was_undone() {
    let mut log = under("pg-lease");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).step(100, json!("reset")).holds(200, "B.2.1", 2);
    log.json(300, "store postgres", "store_says", json!({ "lock": "mail", "state": "held", "owner": "A.2.1" }));
    assert!(last(&log).store.is_held_by("B") && last(&log).bank.payments.is_empty());
    assert_eq!(Focus::at(&log.events, 2, &Focus::Job(JOB.into())), Focus::Tick(slot(1)));
}

#[test]
fn each_tick_has_the_listing_of_its_own_set_up() {
    let mut log = under("none");
    let nightly = domain::catalog::Schedule::new(JOB, "0 0 2 * * *");
    let setup =
        json!({ "strategy": "pg-lease", "schedules": [nightly], "replica": { "B": { "handler": "stubborn" } } });
    log.due(10, "A.1.1", 1).json(20, "runner", "set", json!({ "change": {}, "setup": setup })).due(30, "B.1.1", 2);
    assert!(!tick(&log, 1).config.has_lock());
    let config = tick(&log, 2).config;
    assert_eq!(config.lines[0].text, r#"@Scheduled(cron = "0 0 2 * * *")"#);
    assert_eq!(["A", "B"].map(|name| config.of_replica(name).has_line(Anchor::Check)), [true, false]);
}

#[test]
fn cards_go_to_pinned_then_faulted_replicas_then_the_holder() {
    let mut log = TestLog::new(json!({ "strategy": "pg-lease", "replicas": ["A", "B", "C", "D", "E"] }));
    log.holds(10, "C.1.1", 1).strike(20, "pause", "C").strike(30, "kill", "D").holds(4000, "E.1.1", 1);
    let names = |letters: &str| letters.chars().map(String::from).collect::<Vec<_>>();
    let card_replicas =
        |pinned, seated| last(&log).card_replicas(&film(&log).config, &names(pinned), &names(seated)).concat();
    assert_eq!(
        [card_replicas("", ""), card_replicas("", "AC"), card_replicas("B", "CE"), card_replicas("ABD", "")],
        ["CE", "EC", "CB", "BD"]
    );
    assert_eq!(card_replicas("A", "CE"), "AC", "A is never on the right");
    let Film { config, frames, .. } = film(&log);
    assert_eq!(frames[0].card_replicas(&config, &[], &names("CE")), ["A", "B"]);
}

#[test]
fn every_strategy_has_a_title() {
    for info in domain::strategy::ALL {
        assert!(strategy_title(info.name).is_some(), "{}", info.name);
    }
}
