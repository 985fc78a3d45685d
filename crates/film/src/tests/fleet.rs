use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::log::slot;
use super::*;

fn fleet(strategy: &str, size: usize) -> (TestLog, Vec<String>) {
    let names: Vec<String> = (10..10 + size).map(|n| format!("R{n}")).collect();
    let mut log = TestLog::new(json!({ "strategy": strategy, "replicas": names }));
    let attempts: Vec<String> = names.iter().map(|name| format!("{name}.1.1")).collect();
    for attempt in &attempts {
        log.due(10, attempt, 1).task(10, attempt, TaskState::Due);
    }
    (log, attempts)
}

#[test]
fn replicas_that_skip_share_one_frame() {
    let (mut log, attempts) = fleet("redis-set-nx", 50);
    for attempt in &attempts[1..] {
        log.command(20, attempt, "acquire", Reply::Redis(Param::Null)).task(20, attempt, TaskState::Skipped);
        log.by(20, attempt, "finished", json!({ "slot": slot(1), "outcome": "skipped", "why": "busy" }));
    }
    assert_eq!(changes(&log), [FrameChange::Due, FrameChange::FleetMove]);
    let last = last(&log);
    assert_eq!(last.caption, "R11, R12 and 47 others have to skip the tick.");
    assert_eq!(last.tallies[0].commands, 49);
    assert_eq!(MachineOutline::of("redis-set-nx").unwrap().path(&last.replicas[49]), ["Acquiring", "Skipped"]);
}

/// The replicas take turns in a seeded order, and one of them is paused at some point.
#[test]
fn any_order_gives_a_short_film_with_every_payment_the_fault_and_the_largest_overlap() {
    for seed in 0..40_u64 {
        let size = 4 + seed as usize % 21;
        let (mut log, attempts) = fleet("none", size);
        let mut turns: Vec<usize> = (0..3 * size).collect();
        turns.sort_by_key(|turn| BuildHasherDefault::<DefaultHasher>::new().hash_one((seed, *turn)));
        let mut progress = vec![0; size];
        let mut most = 0;
        for (ms, turn) in (20..).zip(turns) {
            let attempt = &attempts[turn % size];
            progress[turn % size] += 1;
            match progress[turn % size] {
                1 => log.entered(ms, attempt).task(ms, attempt, TaskState::Running),
                2 => log.paying(ms, attempt, 1).settled(ms, attempt, 1, EffectAnswer::Accepted),
                _ => log.left(ms, attempt).task(ms, attempt, TaskState::Executed).finished(
                    ms,
                    attempt,
                    1,
                    Outcome::Executed,
                ),
            };
            most = most.max(progress.iter().filter(|moves| (1..3).contains(*moves)).count());
            if turn == 0 {
                log.strike(ms, "pause", "R10");
            }
        }
        let frames = film(&log).frames;
        assert!(frames.len() <= 14, "seed {seed}: {:?}", changes(&log));
        assert_eq!(frames.iter().map(Frame::running).max(), Some(most), "seed {seed}");
        assert!(frames.iter().any(|frame| frame.shows(FrameChange::Paused, "R10")), "seed {seed}");
        assert_eq!((last(&log).bank.payments.len(), last(&log).tallies[0].jobs as usize), (size, size));
    }
}

#[test]
fn a_lock_that_may_not_follow_its_outline_has_none() {
    let has_outline = |setup| film(&TestLog::new(setup)).config.outline().is_some();
    assert!(has_outline(json!({ "strategy": "redis-set-nx" })));
    assert!(!has_outline(json!({ "strategy": "redis-set-nx/plain-del" })));
    assert!(!has_outline(json!({ "strategy": "redis-set-nx", "replica": { "B": { "strategy": "redlock" } } })));
}

#[test]
fn long_names_of_lanes_keep_what_differs() {
    let lanes = |names: [&str; 2]| {
        let mut log = TestLog::new(json!({ "strategy": "none", "replicas": names }));
        log.pays(10, &format!("{}.1.1", names[0]), 1, EffectAnswer::Accepted);
        let drawing =
            crate::timeline::TimelineStack::aligned(&[film(&log).timeline], 900.0, Default::default()).draw(0, None);
        drawing.lanes.into_iter().filter(|lane| !lane.replicas.is_empty()).map(|lane| lane.text).collect::<Vec<_>>()
    };
    assert_eq!(lanes(["eu-prod-scheduler", "us-prod-scheduler"]), ["eu", "us"]);
    assert_eq!(lanes(["api-eu-1", "api-us-1"]), ["api-eu-1", "api-us-1"]);
}
