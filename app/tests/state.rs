//! Tests of the `RunState` state computed from sample logs, and of the views rendered from that state.

use app::run::data::RunPage;
use app::run::state::RunState;
use app::run::state::history::History;
use app::run::state::setup_period::{listed, setup_periods};
use app::run::state::view::rows;
use app::{Page, document};
use domain::action::Action;
use domain::event::{CommandName, Kind, Param, Reply, Source};
use domain::guard::Guard;
use domain::ids::{Endpoint, Token};
use domain::machine::{LockState, Outcome, TaskState};
use domain::packed::{pack_text, unpack_text};
use domain::setup::{Setup, SetupChange};
use sample::{Log, SETTLE, collision, paused_holder, rejected_effect};

use crate::sample;

/// The page of a stored run with this log.
pub fn page(log: &Log) -> String {
    document(Page::Run(Box::new(RunPage::new("run".to_owned(), &log.events, false, false))))
}

#[test]
fn audit_marks_slots_that_several_replicas_executed() {
    let run = RunState::of(&collision().events);
    let audit = rows::sheets(&run, Some(SETTLE)).into_iter().find(|sheet| sheet.table.starts_with("audit")).unwrap();
    let harmed = audit.rows.iter().filter(|(_, cells)| cells.last().unwrap().harm).count();
    assert_eq!(harmed, 9, "three slots, each executed by three replicas");
}

#[test]
fn skipped_slot_does_not_hide_the_attempt_at_work() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let inside = log.due(100.0, "A", SETTLE);
    log.acquire(110.0, &inside, Some(1));
    log.enter(120.0, &inside, Some(1));
    let skipped = log.due(5100.0, "A", SETTLE);
    log.finish(5101.0, &skipped, TaskState::Due, Outcome::Skipped, "previous slot still running");
    assert_eq!(RunState::of(&log.events).replicas["A"].attempts[SETTLE].id, inside.id);
}

#[test]
fn a_lease_runs_out_only_once() {
    let may_have_lease = |log: &Log| RunState::of(&log.events).may_have_lease();
    let mut log = Log::new(Setup::by_hand());
    let first = log.due(100.0, "A", SETTLE);
    let second = log.due(101.0, "B", SETTLE);
    assert!(!may_have_lease(&log));
    log.acquire(110.0, &first, Some(1));
    assert!(may_have_lease(&log));
    log.step(200.0, Action::PassLease);
    log.store_says(210.0, &first, LockState::Expired, None);
    assert!(!may_have_lease(&log));
    log.acquire(300.0, &second, Some(2));
    assert!(may_have_lease(&log));
}

#[test]
fn seeking_gives_the_same_state_as_replaying_the_log() {
    let log = rejected_effect();
    let mut history = History::default();
    log.events.iter().cloned().for_each(|event| history.push(event));
    for seq in [1, 2, 40, log.events.len() as u64] {
        assert_eq!(history.at(seq), RunState::of(&log.events[..seq as usize]), "at event {seq}");
    }
}

#[test]
fn checkpoints_do_not_change_the_state() {
    let mut log = collision();
    for round in 0..40 {
        log.none_slot(20_000.0 + f64::from(round) * 5000.0, SETTLE, &["A", "B", "C"]);
    }
    assert!(log.events.len() > 1300, "more than one checkpoint");
    let mut history = History::default();
    log.events.iter().cloned().for_each(|event| history.push(event));
    for seq in [999, 1000, 1001, 1002, 1300] {
        assert_eq!(history.move_to(seq, Some(history.at(1002))), history.at(seq), "from event 1002 to {seq}");
        assert_eq!(history.at(seq), RunState::of(&log.events[..seq as usize]), "at event {seq}");
    }
}

#[test]
fn repeated_events_are_ignored() {
    let log = paused_holder();
    let mut run = RunState::of(&log.events);
    let before = run.clone();
    log.events.iter().for_each(|event| run.push(event));
    assert_eq!(run, before);
}

#[test]
fn packed_state_is_small_and_unpacks_unchanged() {
    let run = RunState::of(&paused_holder().events);
    let text = pack_text(&run);
    let back: RunState = unpack_text(&text).unwrap();
    assert_eq!(back, run);
    assert!(text.len() < 40_000, "{} bytes", text.len());
}

#[test]
fn state_of_a_long_run_stays_small() {
    let mut log = collision();
    for round in 0..300 {
        log.none_slot(20_000.0 + f64::from(round) * 5000.0, SETTLE, &["A", "B", "C"]);
    }
    let run = RunState::of(&log.events);
    assert!(run.track.sections.len() <= 480 && run.wire.rows.len() <= 80);
    assert_eq!(
        run.wire.total as usize,
        log.events.iter().filter(|e| matches!(e.kind, domain::event::Kind::EffectSent { .. })).count()
    );
}

/// A log in which `pg-lease` grants and releases epoch 4, and the run then switches to `strategy`.
fn changed_to(strategy: &str) -> Log {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    log.lease_slot(1000.0, SETTLE, &["A", "B", "C"], 4);
    log.set(2400.0, SetupChange { strategy: Some(strategy.into()), ..SetupChange::default() });
    log
}

#[test]
fn reading_of_another_strategys_store_is_ignored() {
    let mut log = changed_to("redis-set-nx");
    let a = log.due(3000.0, "A", SETTLE);
    log.store_says(3010.0, &a, LockState::Held, Some(("t", 5, 1500)));
    let run = RunState::of(&log.events);
    assert!(run.locks.is_empty(), "Postgres does not know the Redis key");
}

#[test]
fn reading_of_another_strategys_store_contradicts_no_section() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    log.acquire(1003.0, &a, Some(1));
    log.set(1200.0, SetupChange { strategy: Some("redis-set-nx".into()), ..SetupChange::default() });
    let free = Kind::StoreSays {
        lock: SETTLE.to_owned(),
        state: LockState::Free,
        token: None,
        owner: None,
        epoch: None,
        ttl_ms: None,
    };
    log.record(1210.0, Source::Store(Endpoint::Redis(1)), free);
    let run = RunState::of(&log.events);
    assert!(run.track.sections.iter().all(|section| section.denied.is_empty()), "{:?}", run.track.sections);
}

#[test]
fn stored_run_shows_all_strategies_and_checks() {
    let mut log = collision();
    log.set(12_000.0, SetupChange { strategy: Some("pg-lease".into()), ..SetupChange::default() });
    log.set(13_000.0, SetupChange { guard: Some(vec![Guard::MaxSeen]), ..SetupChange::default() });
    log.set(14_000.0, SetupChange { strategy: Some("redlock".into()), ..SetupChange::default() });
    log.set(15_000.0, SetupChange { guard: Some(vec![]), lease_ms: Some(900), ..SetupChange::default() });
    let run = RunState::of(&log.events);
    assert_eq!(listed(&run.history), "none, then pg-lease, then guard max-seen, then redlock, then guard none");
    assert_eq!(setup_periods(&log.events), run.history);
    let html = page(&log);
    assert!(
        html.contains("No lock, then Database lease, then Redlock") && html.contains("token, then No check"),
        "{html}"
    );
}

/// Log one round of acquire commands to five Redis nodes. A node grants the lock if its entry in `answers` is `true`.
fn try_of_five(log: &mut Log, at_ms: f64, go: &sample::SampleAttempt, answers: [bool; 5]) {
    let ask = |n: u8| domain::event::StoreCommand {
        command: domain::ids::CommandId(u32::from(n) + at_ms as u32),
        name: CommandName::Acquire.into(),
        to: Endpoint::Redis(n),
        session: format!("{SETTLE}/lock"),
        text: "SET $1 $2 NX PX $3".to_owned(),
        params: Vec::new(),
        timeout_ms: 100,
        binding: None,
    };
    let (attempt, lock) = (Some(go.id.clone()), SETTLE.to_owned());
    for n in 1..=5 {
        let kind = Kind::Sent { attempt: attempt.clone(), lock: lock.clone(), command: ask(n) };
        log.replica(at_ms, &go.id.replica, kind);
    }
    for (n, granted) in (1..=5).zip(answers) {
        let reply = Reply::Redis(if granted { Param::Text("OK".to_owned()) } else { Param::Null });
        let kind = Kind::Answered {
            attempt: attempt.clone(),
            lock: lock.clone(),
            command: ask(n).command,
            name: CommandName::Acquire.into(),
            reply,
            took_us: 900,
        };
        log.replica(at_ms + 1.0, &go.id.replica, kind);
    }
}

#[test]
fn waiter_in_etcd_or_zookeeper_is_busy_while_another_is_in_front() {
    let text = |text: &str| Param::Text(text.to_owned());
    let etcd = |now, first| vec![Param::Int(now), text("token"), Param::Int(first)];
    let zookeeper = [vec![text("a-1"), Param::Int(8)], vec![text("b-0"), text("a-1")], vec![text("a-1")]];
    for (strategy, rows, busy) in
        [("etcd-lease", [etcd(8, 7), etcd(9, 7), etcd(10, 8)], 2), ("zookeeper", zookeeper, 1)]
    {
        let mut log = Log::new(Setup { strategy: strategy.into(), ..Setup::live() });
        let a = log.due(1000.0, "A", SETTLE);
        for (name, row) in ["acquire", "look", "look"].into_iter().zip(rows) {
            let kind = Kind::Answered {
                attempt: Some(a.id.clone()),
                lock: SETTLE.to_owned(),
                command: domain::ids::CommandId(1),
                name: name.to_owned().into(),
                reply: Reply::Rows { affected: 1, row },
                took_us: 1,
            };
            log.replica(1001.0, "A", kind);
        }
        assert_eq!(RunState::of(&log.events).replicas["A"].attempts[SETTLE].busy, busy, "{strategy}");
    }
}

#[test]
fn quorum_request_counts_as_one_try_and_the_winner_is_not_busy() {
    let mut log = Log::new(Setup { strategy: "redlock".into(), ..Setup::live() });
    let (a, b) = (log.due(1000.0, "A", SETTLE), log.due(1000.0, "B", SETTLE));
    try_of_five(&mut log, 1001.0, &a, [true, true, true, true, false]);
    let nodes: Vec<Endpoint> = (1..=4).map(Endpoint::Redis).collect();
    let token = Token("33e1aaaaaaaaaaaafc".to_owned());
    let lock = SETTLE.to_owned();
    let (attempt, epoch, trusted_until_us) = (a.id.clone(), None, Some(5_002_450_000));
    log.replica(1002.5, "A", Kind::Granted { attempt, lock, token: token.clone(), epoch, trusted_until_us, nodes });
    log.enter(1003.0, &a, None);
    try_of_five(&mut log, 1001.2, &b, [false; 5]);
    let run = RunState::of(&log.events);
    let busy = |name: &str| run.replicas[name].attempts[SETTLE].busy;
    assert_eq!((busy("A"), busy("B")), (0, 1));
    let rings: Vec<usize> = run.track.waits.iter().map(|wait| wait.busy.len()).collect();
    assert_eq!(rings, [0, 1]);
}

#[test]
fn stored_run_names_its_set_up_and_outcome_and_has_no_controls() {
    let mut log = Log::new(Setup::default());
    log.none_slot(1000.0, SETTLE, &["A", "B"]);
    log.record(9000.0, Source::Runner, Kind::Ended { why: domain::event::EndReason::Done });
    let html = page(&log);
    for text in ["No lock", "Bank’s check", "Retry", "Paid twice", "both ran", "Position in the run"] {
        assert!(html.contains(text), "{text}");
    }
    for text in ["Every 5 s", "lab-crash", "id=\"tab-panel"] {
        assert!(!html.contains(text), "{text}");
    }
}
