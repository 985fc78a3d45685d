//! Plays two jobs at random, by hand and on timers, and compares what the pages say about the run.

use app::run::data::ComparedRun;
use app::run::state::view::rows;
use domain::event::in_force;
use domain::ids::Slot;
use domain::log_model::RunClock;
use film::TickName;
use film::timeline::label::Label;
use film::timeline::{ItemEdge, MarkKind, TickIndex};
use serde_json::{Value, json};

use super::*;

const OTHER_JOB: &str = "backup";
/// The stage shows an event at most this much earlier or later than the log has it, to put causes first.
const REORDERED_MS: u64 = 600;

#[tokio::test(flavor = "multi_thread")]
async fn all_pages_agree_on_times_and_outcomes() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let archive = RunArchive::new(lab.clone());
    let sessions = Sessions::new(lab.clone(), archive.clone(), Limits::default());

    let is_plain = |seed: &u64| {
        let lock = lock_of(*seed);
        let is_common = lock.has_lease && !lock.uses.iter().any(|store| store.is_coordinator());
        is_common && !seed.is_multiple_of(SHORT_LEASE_EVERY) && !seed.is_multiple_of(FLEET_EVERY)
    };
    for (number, seed) in (1..).filter(is_plain).take(6).enumerate() {
        let mut game = if number % 2 == 0 {
            Box::pin(play_by_hand(&sessions, seed)).await
        } else {
            Box::pin(play_on_timers(&sessions, seed)).await
        };
        game.receive();
        game.live.close().await;

        let stored = archive.log(&game.live.id()).await.unwrap().after(0);
        let log: Vec<Event> = stored.iter().map(|event| Event::clone(event)).collect();
        let listed = archive.list(game.live.owner()).await.unwrap().remove(0);
        let compared = ComparedRun::new(listed.id, &log, listed.outcome);

        let checked = std::panic::catch_unwind(AssertUnwindSafe(|| {
            assert_eq!(compared.outcome, compared.state.whole_verdict().summary());
            crate::common::film::check(&log).unwrap_or_else(|problem| panic!("{problem}"));
            check_times(&log, &compared.state);
        }));
        assert!(checked.is_ok(), "seed {seed}:\n  {}", game.transcript.join("\n  "));
    }
    lab.close().await;
}

async fn play_by_hand(sessions: &Sessions, seed: u64) -> RandomSession {
    let mut game = RandomSession::begin(sessions, seed).await;
    let _watching = game.live.watch();
    game.act(json!({ "schedule": { "add": OTHER_JOB, "cron": "@yearly" } })).await;

    for number in 0..16 {
        game.picture_at_rest().await;
        match controls::next_tick(&game.state, OTHER_JOB) {
            Some(tick) if number % 4 == 1 => game.act(controls::request(&tick)).await,
            _ if number % 4 == 2 => game.act(json!({ "elapse": { "ms": 61_000 * number } })).await,
            _ => {
                let action = game.choose();
                game.act(controls::request(&action)).await;
            }
        }
        if number == 7 {
            Box::pin(game.live.undo()).await.expect("Undo fails");
        }
    }
    game.picture_at_rest().await;
    game
}

async fn play_on_timers(sessions: &Sessions, seed: u64) -> RandomSession {
    let start = json!({ "ticks": "on_timers", "set": { "strategy": lock_of(seed).name, "every_s": 1, "work_ms": 20 } });
    let live = sessions.start(&format!("learner-{seed}"), serde_json::from_value(start).unwrap()).await.unwrap();
    let mut game = RandomSession::on(live, StdRng::seed_from_u64(seed));
    let _watching = game.live.watch();

    // The second job's first tick comes after a crash and a skip.
    game.act(json!({ "kill": "B" })).await;
    game.act(json!({ "elapse": { "ms": 600_000 } })).await;
    game.act(json!({ "schedule": { "add": OTHER_JOB, "cron": "* * * * * *" } })).await;

    for _ in 0..3 {
        game.wait_for_timers().await;
        let fault = controls::crash_or_start(&game.state, "B").unwrap();
        let skip = Action::Elapse { ms: game.random.random_range(1000..900_000) };
        let action = pick(&mut game.random, vec![fault, skip]);
        game.act(controls::request(&action)).await;
    }
    game.wait_for_timers().await;
    game
}

impl RandomSession {
    async fn act(&mut self, action: Value) {
        self.transcript.push(action.to_string());
        self.live.act(read_json(&action).unwrap()).await.expect("the move fails");
        self.receive();
    }

    async fn wait_for_timers(&mut self) {
        let mut changes = self.live.log().changed();
        let before = self.state.slots.clone();
        while [JOB, OTHER_JOB].iter().any(|job| self.state.slots.get(*job) == before.get(*job)) {
            timeout(LIMIT, changes.changed()).await.expect("no timer fires").unwrap();
            self.receive();
        }
    }
}

/// The row of ticks, the tables and the log ask the run's state. Each film and each timeline must agree with them.
fn check_times(log: &[Event], run: &RunProjection) {
    let clock = run.clock();
    let index = LogIndex::of(log);
    let ticks = TickIndex::of(log, &index);
    let results = run.whole_verdict().ticks;
    let check_event = |place: &str, seq: u64, time_ms: i64| {
        let event = &log[seq as usize - 1];
        let distance_ms = time_ms.abs_diff(clock.time_ms(event.at_us));
        assert!(distance_ms <= REORDERED_MS, "{place} is {distance_ms} ms off at {event:?}");
    };

    for result in &results {
        let slot = &result.slot;
        check_tick_time(log, clock, slot);

        for focus in [Focus::Tick(slot.clone()), Focus::Job(slot.schedule.clone())] {
            let film = Film::indexed(log, &index, &focus, &results).unwrap();
            let last = film.frames.last().unwrap();
            let tick = last.ticks.iter().position(|fire_ms| *fire_ms == slot.fire_ms).unwrap();
            assert_eq!(last.tick_times[tick], clock.tick_ms(slot), "{focus:?}");
            last.bank.payments.iter().for_each(|payment| check_event("the bank", payment.seq, payment.time_ms));
        }

        let window = ticks.around(&slot.schedule, ticks.number(&Focus::Tick(slot.clone()), 0), 1);
        let (timeline, _) = window.timeline(log, &index, &results).unwrap();
        let name = Label::Tick(TickName::At(clock.tick_ms(slot)));
        assert!(timeline.marks.iter().any(|mark| mark.label == name), "{slot}: {:#?}", timeline.list(None));

        let is_point = |kind| matches!(kind, MarkKind::Paid | MarkKind::Crash | MarkKind::Skip);
        for mark in timeline.marks.iter().filter(|mark| is_point(mark.kind) && mark.edge == ItemEdge::Begins) {
            check_event("the timeline", mark.seq, mark.time_ms);
        }
    }
}

/// A tick's time is that of its first event, skips included, and the log names it by that time.
fn check_tick_time(log: &[Event], clock: &RunClock, slot: &Slot) {
    let is_first = |event: &&Event| matches!(&event.kind, Kind::SlotFired { slot: own, .. } | Kind::SlotDue { slot: own, .. } if own == slot);
    let first = in_force(log).iter().find(is_first).unwrap();
    let tick_ms = clock.tick_ms(slot);
    // A skip may begin between the moment at which a timer is due and the replica's report of it.
    let due_us = clock.log_time_us(slot.fire_ms).filter(|due_us| first.at_us.abs_diff(*due_us) < 1_000_000);
    let is_near = |at_us| clock.time_ms(at_us).abs_diff(tick_ms) < 10_000;
    assert!(
        is_near(first.at_us) || due_us.is_some_and(is_near),
        "{slot} is named {tick_ms}, but begins with {first:?}"
    );

    let line = rows::log_line(first, clock);
    assert!(line.text.contains(&film::time_of_day(tick_ms)[..8]), "{line:?}");
}
