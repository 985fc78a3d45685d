//! Tests that build animation frames from small logs.

use film::RunResult;
use film::turns::{since_reset, turns};
use film::*;
use locks::action::Action;
use locks::event::Source;
use locks::ids::Gate;

use crate::lesson::scene;
use crate::lesson::test_log::*;

/// A and B work on one slot, one after the other.
fn in_turn() -> Log {
    let setup = Setup { strategy: "pg-lease".into(), ..Setup::default() };
    let mut log = Log::new("lesson/2/m2", setup);
    log.due(10, "A.1.1", 1).entered(20, "A.1.1").settled(30, "A.1.1", 1, EffectAnswer::Accepted);
    log.left(40, "A.1.1").finished(50, "A.1.1", 1, Outcome::Executed);
    log.due(60, "B.1.1", 1).entered(70, "B.1.1").settled(80, "B.1.1", 1, EffectAnswer::Accepted);
    log.left(90, "B.1.1").finished(100, "B.1.1", 1, Outcome::Executed);
    log
}

#[test]
fn each_visible_change_is_one_frame() {
    let film = Film::of(&in_turn().events);
    let captions: Vec<&str> = film.frames.iter().skip(1).map(|frame| frame.caption.as_str()).collect();
    assert_eq!(
        captions,
        [
            "A works, and believes that it has the lock.",
            "The bank: one payment, from A.",
            "A stops working.",
            "A is done.",
            "B has a slot to work on.",
            "B works, and believes that it has the lock.",
            "The bank: two payments for one slot.",
            "B stops working.",
            "B is done.",
        ]
    );
    assert!(film.frames.last().unwrap().bank.is_double);
}

#[test]
fn the_table_counts_payments_per_slot() {
    let shown = |log: &Log| scene::payments(&Film::of(&log.events), &Record::of(&log.events));
    let twice = RunResult { words: "paid twice".to_owned(), note: String::new(), is_harm: true };
    assert_eq!(shown(&in_turn()), twice);
    let mut log = Log::new("lesson/2/m1", Setup::default());
    log.due(10, "A.1.1", 1).due(10, "B.1.1", 1).entered(20, "A.1.1").entered(21, "B.1.1");
    log.settled(30, "A.1.1", 1, EffectAnswer::Accepted);
    log.settled(31, "B.1.1", 1, EffectAnswer::Rejected(Guard::UniqueSlot));
    let once = RunResult { words: "paid once".to_owned(), note: "both worked at once".to_owned(), is_harm: false };
    assert_eq!(shown(&log), once);
}

#[test]
fn retries_of_a_waiting_replica_are_not_shown() {
    let setup = Setup { strategy: "redis-set-nx".into(), ..Setup::default() };
    let mut log = Log::new("lesson/5/x", setup);
    log.due(10, "B.1.1", 1);
    for ms in [20, 30, 40] {
        log.command(ms, "B.1.1", "acquire", Reply::Redis(Param::Null));
    }
    let film = Film::of(&log.events);
    let captions: Vec<&str> = film.frames.iter().skip(1).map(|frame| frame.caption.as_str()).collect();
    assert_eq!(captions, ["B asks for the lock.", "B was told that the lock is taken."]);
}

#[test]
fn a_claim_remembers_that_its_slot_is_done() {
    let setup = Setup { strategy: "pg-claim".into(), ..Setup::default() };
    let mut log = Log::new("lesson/2/m2", setup);
    log.due(10, "A.1.1", 1).store_reports(20, LockState::Held, Some("A.1.1")).store_reports(30, LockState::Free, None);
    let film = Film::of(&log.events);
    let captions: Vec<&str> = film.frames.iter().skip(1).map(|frame| frame.caption.as_str()).collect();
    assert_eq!(captions, ["The store: A has claimed the slot.", "The store: the slot is marked as done."]);
    assert!(film.frames.last().unwrap().store.as_ref().unwrap().has_done_claim);
}

#[test]
fn keys_on_several_nodes_are_one_change_and_a_restarted_node_is_empty() {
    use locks::event::Source;
    let mut log = Log::new("lesson/6/x", Setup { strategy: "redlock".into(), ..Setup::default() });
    log.due(10, "A.1.1", 1).command(20, "A.1.1", "acquire", Reply::Redis(Param::Text("OK".to_owned())));
    for event in &mut log.events {
        if let Kind::Sent { command, .. } = &mut event.kind {
            command.params = vec![Param::Text("token".to_owned())];
        }
    }
    for node in 1..=3 {
        let key = Kind::Key { key: "lock".to_owned(), value: Some("token".to_owned()), pttl_ms: 1000 };
        log.add(30 + u64::from(node), Source::Store(Endpoint::Redis(node)), key);
    }
    for (ms, state) in [(40, ProcessState::Gone), (41, ProcessState::Started)] {
        let process = ProcessName::Store(Endpoint::Redis(3));
        log.add(ms, Source::Runner, Kind::Process { process, pid: 1, incarnation: 1, state });
    }
    let film = Film::of(&log.events);
    let shown: Vec<_> =
        film.frames.iter().skip(2).map(|frame| (frame.caption.as_str(), frame.is_holder("A"))).collect();
    assert_eq!(
        shown,
        [
            ("The store: A has 3 of 5 nodes.", true),
            ("The store: node 3 is down, A has 2 of 5 nodes.", false),
            ("The store: node 3 came back empty, A has 2 of 5 nodes.", false),
        ]
    );
}

fn captions(log: &Log) -> Vec<String> {
    Film::of(&log.events).frames.into_iter().skip(1).map(|frame| frame.caption).collect()
}

#[test]
fn a_late_reading_is_shown_before_the_answer_that_it_confirms() {
    let mut log = Log::new("lesson/5/x", Setup { strategy: "pg-lease".into(), ..Setup::default() });
    log.due(10, "A.1.1", 1).granted(20, "A.1.1", &[Endpoint::Postgres]).entered(21, "A.1.1");
    log.store_reports(25, LockState::Held, Some("A.1.1"));
    assert_eq!(captions(&log), ["The store: A holds the lock.", "A works, and believes that it has the lock."]);
    log.command(30, "A.1.1", "release", Reply::Rows { affected: 1, row: Vec::new() });
    log.finished(35, "A.1.1", 1, Outcome::Executed).store_reports(40, LockState::Free, None);
    assert_eq!(captions(&log).last().unwrap(), "A is done.");
}

#[test]
fn zero_rows_mean_a_lost_lease_but_not_a_lost_row_lock() {
    for (strategy, is_lost) in [("pg-lease", true), ("pg-row-lock", false)] {
        let mut log = Log::new("lesson/6/x", Setup { strategy: strategy.into(), ..Setup::default() });
        log.due(10, "A.1.1", 1).granted(20, "A.1.1", &[Endpoint::Postgres]);
        log.command(30, "A.1.1", "release", Reply::Rows { affected: 0, row: Vec::new() });
        assert_eq!(captions(&log).concat().contains("already lost the lock"), is_lost, "{strategy}");
    }
}

fn highlights(log: &Log) -> Vec<String> {
    let last = Film::of(&log.events).frames.pop().unwrap();
    last.highlights.into_iter().map(|Highlight { lane, text }| format!("{lane}: {text}")).collect()
}

#[test]
fn timeout_and_precautionary_release_stay_visible() {
    let mut log = Log::new("lesson/4/x", Setup { strategy: "redis-set-nx".into(), ..Setup::default() });
    log.due(10, "A.1.1", 1).command(20, "A.1.1", "acquire", Reply::Unknown).store_reports(
        25,
        LockState::Held,
        Some("A.1.1"),
    );
    log.command(30, "A.1.1", "release", Reply::Redis(Param::Int(1))).finished(40, "A.1.1", 1, Outcome::Skipped);
    assert_eq!(highlights(&log), ["A: timed out", "A: sent a release, just in case"]);
}

#[test]
fn late_release_names_the_holder_whose_lock_it_freed() {
    for (affected, expected) in [(1, "A: freed B's lock"), (0, "A: its release answered 0: no change")] {
        let mut log = Log::new("lesson/5/x", Setup { strategy: "pg-lease".into(), ..Setup::default() });
        log.due(10, "A.1.1", 1).granted(20, "A.1.1", &[Endpoint::Postgres]);
        log.store_reports(20, LockState::Held, Some("A.1.1")).store_reports(30, LockState::Expired, Some("A.1.1"));
        log.store_reports(40, LockState::Held, Some("B.1.1"));
        log.command(50, "A.1.1", "release", Reply::Rows { affected, row: Vec::new() });
        assert_eq!(highlights(&log), ["store: A's lease ran out", expected]);
    }
}

#[test]
fn payment_is_shown_right_after_its_sending_unless_another_replica_acted_in_between() {
    let last_caption = |is_disturbed| {
        let mut log = Log::new("lesson/5/x", Setup { strategy: "pg-lease".into(), ..Setup::default() });
        log.due(10, "A.1.1", 1).entered(20, "A.1.1").paying(30, "A.1.1", 1).left(31, "A.1.1");
        if is_disturbed {
            log.due(32, "B.1.1", 1);
        }
        log.settled(33, "A.1.1", 1, EffectAnswer::Accepted);
        captions(&log).pop().unwrap()
    };
    assert_eq!([false, true].map(last_caption), ["A stops working.", "The bank: one payment, from A."]);
}

fn reach(log: &mut Log, attempt: &str, gate: &str, text: &str) {
    let params = vec![Param::Key("job".to_owned()), Param::Text("c0ffee99".to_owned()), Param::Int(500)];
    let gate = gate.parse().unwrap();
    log.add(1, by(attempt), Kind::GateReached { attempt: id(attempt), gate, text: text.to_owned(), params });
}

#[test]
fn a_turn_shows_the_last_answer_and_the_next_command() {
    let mut log = Log::new("", Setup::default());
    reach(&mut log, "A.1.1", "send:look", "GET $1");
    log.command(2, "A.1.1", "look", Reply::Redis(Param::Null));
    reach(&mut log, "A.1.1", "send:acquire", "SET $1 $2 PX $3");
    reach(&mut log, "B.1.1", "done", "");
    let [a, b] = &turns(&log.events)[..] else { panic!("two replicas have a slot") };
    assert_eq!((&*a.heard, &*a.command), ("GET answered nil: the lock is free.", "SET lock c0ff… PX 500"));
    assert_eq!(a.until, Some(Gate::Effect));
    assert_eq!(b.action(), None);
}

#[test]
fn moves_before_a_reset_do_not_count() {
    let mut log = Log::new("", Setup::default());
    reach(&mut log, "B.1.1", "effect", "");
    log.add(2, Source::Runner, Kind::StepBegan { step: 3, action: Action::Reset });
    reach(&mut log, "A.2.1", "send:look", "GET $1");
    let current = since_reset(&log.events);
    assert!(matches!(current[0].kind, Kind::Began { .. }));
    assert_eq!(turns(current).iter().map(|turn| &*turn.command).collect::<Vec<_>>(), ["GET lock"]);
}
