//! Tests of the `RunProjection` state computed from sample logs, and of the views rendered from that state.

use app::run::data::RunPage;
use app::run::state::RunProjection;
use app::run::state::controls::step_label;
use app::run::state::history::SeekableLog;
use app::run::state::setup_period::{listed, setup_periods};
use app::run::state::view::rows;
use app::{Page, document};
use domain::action::{Action, NodeAction};
use domain::event::{EffectAnswer, Kind, Source};
use domain::guard::Guard;
use domain::ids::{Endpoint, Gate};
use domain::machine::{LockState, Outcome, TaskState};
use domain::packed::{pack_text, unpack_text};
use domain::setup::{Handler, Setup, SetupChange};
use sample::{SETTLE, SampleLog, collision, paused_holder, rejected_effect};

use crate::sample;

/// The page of a stored run with this log.
pub fn page(log: &SampleLog) -> String {
    document(Page::Run(Box::new(RunPage::new("run".to_owned(), &log.events, false, false))), None)
}

#[test]
fn audit_marks_slots_that_several_replicas_executed() {
    let run = RunProjection::of(&collision().events);
    let audit =
        rows::data_tables(&run, Some(SETTLE)).into_iter().find(|sheet| sheet.table.starts_with("audit")).unwrap();
    let harmed = audit.rows.iter().filter(|(_, cells)| cells.last().unwrap().is_violation).count();
    assert_eq!(harmed, 9, "three slots, each executed by three replicas");
}

#[test]
fn a_frequent_job_does_not_push_out_the_audit_rows_of_a_rare_one() {
    let mut log = SampleLog::new(Setup::live());
    log.none_slot(1000.0, "backup", &["A"]);
    for tick in 1..=40 {
        log.none_slot(f64::from(tick) * 5000.0, SETTLE, &["A"]);
    }

    let run = RunProjection::of(&log.events);
    let count = |job| rows::data_tables(&run, job).iter().find(|it| it.table.starts_with("audit")).unwrap().rows.len();
    assert_eq!([Some("backup"), Some(SETTLE), None].map(count), [1, 24, 24]);
}

#[test]
fn the_payment_of_an_expired_holder_says_that_it_also_sets_the_done_mark() {
    let label = |retry, handler, skipped_ms| {
        let mut log = SampleLog::new(Setup { strategy: "pg-lease".into(), retry, handler, ..Setup::by_hand() });
        let a = log.due(100.0, "A", SETTLE);
        log.acquire(110.0, &a, Some(1));
        let at_gate = Kind::GateReached { attempt: a.id, gate: Gate::Effect, text: String::new(), params: Vec::new() };
        log.replica(120.0, "A", at_gate);
        log.step(130.0, Action::Elapse { ms: skipped_ms });
        step_label(&RunProjection::of(&log.events), "A")
    };

    assert_eq!(label(true, Handler::Cooperative, 2000), "pay, mark done");
    assert_eq!(label(true, Handler::Cooperative, 1000), "pay");
    assert_eq!(label(true, Handler::Stubborn, 2000), "pay");
    assert_eq!(label(false, Handler::Cooperative, 2000), "pay");
}

#[test]
fn the_move_after_a_payment_names_the_done_mark_only_if_the_bank_has_paid() {
    let label = |answer| {
        let mut log = SampleLog::new(Setup { strategy: "pg-lease".into(), retry: true, ..Setup::by_hand() });
        let a = log.due(100.0, "A", SETTLE);
        log.acquire(110.0, &a, Some(1));
        log.effect_sent(120.0, &a, Some(1));
        log.effect_answered(130.0, &a, answer);
        let at_gate = Kind::GateReached { attempt: a.id, gate: Gate::Leave, text: String::new(), params: Vec::new() };
        log.replica(140.0, "A", at_gate);
        step_label(&RunProjection::of(&log.events), "A")
    };

    assert_eq!(label(EffectAnswer::Accepted), "mark done, release");
    assert_eq!(label(EffectAnswer::Rejected(Guard::UniqueSlot)), "mark done, release");
    assert_eq!(label(EffectAnswer::Unknown), "release");
}

#[test]
fn a_job_with_done_marks_has_one_row_for_each_marked_tick() {
    let rows = |log: &SampleLog| {
        let sheets = rows::data_tables(&RunProjection::of(&log.events), Some(SETTLE));
        sheets.into_iter().find(|sheet| sheet.table.starts_with("done marks")).map(|sheet| sheet.rows)
    };
    assert_eq!(rows(&collision()), None);
    let mut log = SampleLog::new(Setup { strategy: "redis-set-nx".into(), done_mark: true, ..Setup::by_hand() });
    assert_eq!(rows(&log), Some(Vec::new()));
    for (at_ms, name) in [(100.0, "B"), (200.0, "A")] {
        let attempt = log.due(at_ms, name, SETTLE).id;
        log.replica(at_ms, name, Kind::MarkedDone { attempt, slot: sample::settle_slot(0) });
    }
    let writers: Vec<_> = rows(&log).unwrap().into_iter().map(|(_, cells)| cells[2].replica.clone()).collect();
    assert_eq!(writers, [Some("B".to_owned())]);
}

#[test]
fn the_jump_of_a_clock_is_told_in_the_words_of_the_stage() {
    let mut log = SampleLog::new(Setup::by_hand());
    log.step(100.0, Action::Node(NodeAction::ClockShift { clock_shift: Endpoint::Redis(1), ms: 600_000 }));
    log.step(200.0, Action::Clock { replica: vec!["A".to_owned()], shift_ms: -2000 });
    let moves: Vec<String> =
        RunProjection::of(&log.events).recent.actions.into_iter().map(|cause| cause.text).collect();
    assert_eq!(moves, ["set the clock of node 1 ahead by 10 min", "set the clock of A back by 2 s"]);
}

#[test]
fn skipped_slot_does_not_hide_the_attempt_at_work() {
    let mut log = SampleLog::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let inside = log.due(100.0, "A", SETTLE);
    log.acquire(110.0, &inside, Some(1));
    log.enter(120.0, &inside, Some(1));
    let skipped = log.due(5100.0, "A", SETTLE);
    log.finish(5101.0, &skipped, TaskState::Due, Outcome::Skipped, "previous slot still running");
    assert!(RunProjection::of(&log.events).replicas["A"].attempts[SETTLE].is_inside());
}

#[test]
fn a_lease_runs_out_only_once() {
    let may_have_lease = |log: &SampleLog| RunProjection::of(&log.events).may_have_lease();
    let mut log = SampleLog::new(Setup::by_hand());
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
fn no_lease_runs_out_after_its_holder_has_released_it() {
    let mut log = SampleLog::new(Setup { strategy: "pg-lease".into(), ..Setup::by_hand() });
    let first = log.due(100.0, "A", SETTLE);
    log.due(101.0, "B", SETTLE);
    log.acquire(110.0, &first, Some(1));
    log.enter(120.0, &first, Some(1));
    log.leave(130.0, &first, "done");
    log.store_says(140.0, &first, LockState::Free, None);
    assert!(!RunProjection::of(&log.events).may_have_lease());
}

#[test]
fn seeking_gives_the_same_state_as_replaying_the_log() {
    let log = rejected_effect();
    let mut history = SeekableLog::default();
    log.events.iter().cloned().for_each(|event| history.push(event));
    for seq in [1, 2, 40, log.events.len() as u64] {
        assert_eq!(history.at(seq), RunProjection::of(&log.events[..seq as usize]), "at event {seq}");
    }
}

#[test]
fn checkpoints_do_not_change_the_state() {
    let mut log = collision();
    for round in 0..40 {
        log.none_slot(20_000.0 + f64::from(round) * 5000.0, SETTLE, &["A", "B", "C"]);
    }
    assert!(log.events.len() > 1300, "more than one checkpoint");
    let mut history = SeekableLog::default();
    log.events.iter().cloned().for_each(|event| history.push(event));
    for seq in [999, 1000, 1001, 1002, 1300] {
        assert_eq!(history.move_to(seq, Some(history.at(1002))), history.at(seq), "from event 1002 to {seq}");
        assert_eq!(history.at(seq), RunProjection::of(&log.events[..seq as usize]), "at event {seq}");
    }
}

#[test]
fn repeated_events_are_ignored() {
    let log = paused_holder();
    let mut run = RunProjection::of(&log.events);
    let before = run.clone();
    log.events.iter().for_each(|event| run.push(event));
    assert_eq!(run, before);
}

#[test]
fn packed_state_is_small_and_unpacks_unchanged() {
    let run = RunProjection::of(&paused_holder().events);
    let text = pack_text(&run);
    let back: RunProjection = unpack_text(&text).unwrap();
    assert_eq!(back, run);
    assert!(text.len() < 40_000, "{} bytes", text.len());
}

#[test]
fn state_of_a_long_run_stays_small() {
    let mut log = collision();
    for round in 0..300 {
        log.none_slot(20_000.0 + f64::from(round) * 5000.0, SETTLE, &["A", "B", "C"]);
    }
    let run = RunProjection::of(&log.events);
    assert!(run.recent.effects.len() <= 480 && run.command_log.rows.len() <= 80);
    assert_eq!(
        run.command_log.total as usize,
        log.events.iter().filter(|e| matches!(e.kind, domain::event::Kind::EffectSent { .. })).count()
    );
}

/// A log in which `pg-lease` grants and releases epoch 4, and the run then switches to `strategy`.
fn changed_to(strategy: &str) -> SampleLog {
    let mut log = SampleLog::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    log.lease_slot(1000.0, SETTLE, &["A", "B", "C"], 4);
    log.set(2400.0, SetupChange { strategy: Some(strategy.into()), ..SetupChange::default() });
    log
}

#[test]
fn reading_of_another_strategys_store_is_ignored() {
    let mut log = changed_to("redis-set-nx");
    let a = log.due(3000.0, "A", SETTLE);
    log.store_says(3010.0, &a, LockState::Held, Some(("t", 5, 1500)));
    let run = RunProjection::of(&log.events);
    assert!(run.locks.is_empty(), "Postgres does not know the Redis key");
}

#[test]
fn stored_run_shows_all_strategies_and_checks() {
    let mut log = collision();
    log.set(12_000.0, SetupChange { strategy: Some("pg-lease".into()), ..SetupChange::default() });
    log.set(13_000.0, SetupChange { guard: Some(vec![Guard::MaxSeen]), ..SetupChange::default() });
    log.set(14_000.0, SetupChange { strategy: Some("redlock".into()), ..SetupChange::default() });
    log.set(15_000.0, SetupChange { guard: Some(vec![]), lease_ms: Some(900), ..SetupChange::default() });
    let run = RunProjection::of(&log.events);
    assert_eq!(listed(&run.setup_periods), "none, then pg-lease, then guard max-seen, then redlock, then guard none");
    assert_eq!(setup_periods(&log.events), run.setup_periods);
    let html = page(&log);
    assert!(
        html.contains("No lock, then Database lease, then Redlock") && html.contains("token, then No check"),
        "{html}"
    );
}

#[test]
fn time_that_an_undo_repeats_counts_once() {
    const MINUTE: f64 = 60_000.0;
    let mut log = SampleLog::new(Setup::by_hand());
    log.due(1000.0, "A", SETTLE);
    let undone = Kind::Undone { wall_ms: 0, setup: Box::new(Setup::by_hand()), catalog: Vec::new() };
    log.record(7.0 * MINUTE, Source::Runner, undone);
    log.record(7.0 * MINUTE + 1.0, Source::Runner, Kind::TimeRepeated { ms: 7 * 60_000 });
    log.step(7.0 * MINUTE + 2.0, Action::Elapse { ms: 10 * 60_000 });
    log.record(8.0 * MINUTE, Source::Runner, Kind::Ended { why: domain::event::EndReason::Closed });
    assert_eq!(RunProjection::of(&log.events).ms_with_skips(), 18 * 60_000);
}

#[test]
fn stored_run_names_its_set_up_and_outcome_and_has_no_controls() {
    let mut log = SampleLog::new(Setup::default());
    log.none_slot(1000.0, SETTLE, &["A", "B"]);
    log.record(9000.0, Source::Runner, Kind::Ended { why: domain::event::EndReason::Done });
    let html = page(&log);
    for text in ["No lock", "Bank’s check", "Retry", "Paid twice", "both ran", "aria-label=\"Timeline\""] {
        assert!(html.contains(text), "{text}");
    }
    for text in ["Every 5 s", "lab-crash", "id=\"tab-panel"] {
        assert!(!html.contains(text), "{text}");
    }
}
