//! Tests of the panel that compares guards. The panel must agree with the log on which effects were accepted or
//! rejected.

use app::run::state::RunState;
use app::run::state::view::guard_panel::{GuardDecision, GuardPanel, guard_panel};
use locks::event::EffectAnswer;
use locks::guard::Guard;
use locks::setup::{Setup, SetupChange};
use sample::{Log, SETTLE, SampleAttempt, collision, dead_holder, paused_holder, rejected_effect, settle_slot};

use crate::sample;
use crate::state::page;

fn guard_panel_of(log: &Log) -> Option<GuardPanel> {
    let stage = RunState::of(&log.events);
    let now = stage.at_us;
    guard_panel(&stage, SETTLE, now)
}

fn decisions(guard_panel: &GuardPanel) -> Vec<GuardDecision> {
    guard_panel.rows.iter().map(|row| row.decision).collect()
}

#[test]
fn stale_effect_is_shown_before_it_arrives() {
    let guard_panel = guard_panel_of(&paused_holder()).unwrap();
    assert_eq!((guard_panel.replica.as_str(), guard_panel.title.as_str()), ("A", "When A’s epoch 8 arrives"));
    assert_eq!(
        decisions(&guard_panel),
        [GuardDecision::Accepts, GuardDecision::Rejects, GuardDecision::Rejects, GuardDecision::Rejects]
    );
    let why: Vec<&str> = guard_panel.rows.iter().map(|row| row.why.as_str()).collect();
    assert_eq!(why, ["checks nothing", "8 < 9, highest seen", "8 ≠ 9, current", "the slot is settled"]);
    assert!(guard_panel.rows[0].set && guard_panel.rows[1..].iter().all(|row| !row.set), "no guard is set");
}

/// The new holder has not sent an effect yet, so the sink has not seen its epoch and cannot tell that A's is stale.
#[test]
fn max_seen_accepts_a_stale_effect_until_the_newer_holder_writes() {
    let mut log = paused_holder();
    let writes = log.events.iter().position(|event| event.at_us > 5_000_000_000 + 17_900_000).unwrap();
    log.events.truncate(writes);
    let guard_panel = guard_panel_of(&log).unwrap();
    assert_eq!(
        decisions(&guard_panel),
        [GuardDecision::Accepts, GuardDecision::Accepts, GuardDecision::Rejects, GuardDecision::Accepts]
    );
    assert_eq!(guard_panel.rows[1].why, "8 ≥ 7, highest seen");
    assert_eq!(guard_panel.rows[3].why, "first of its slot");
}

#[test]
fn settled_effect_is_checked_with_the_state_of_its_time() {
    let guard_panel = guard_panel_of(&rejected_effect()).unwrap();
    assert_eq!(guard_panel.title, "When A’s epoch 8 arrived");
    assert_eq!(guard_panel.rows[2].decision, GuardDecision::Rejects, "the sink rejected it, too");
}

/// A strategy change hides earlier effects from the panel. A guard change does not, because the panel always shows the
/// decisions of all guards.
#[test]
fn effect_of_an_earlier_strategy_is_not_shown() {
    let mut log = rejected_effect();
    let change = SetupChange { guard: Some(vec![Guard::UniqueSlot]), ..SetupChange::default() };
    log.set(60_000.0, change);
    assert_eq!(guard_panel_of(&log).unwrap().title, "When A’s epoch 8 arrived");
    log.set(61_000.0, SetupChange { strategy: Some("redlock".into()), ..SetupChange::default() });
    assert_eq!(guard_panel_of(&log), None);
}

#[test]
fn decision_of_the_set_guard_is_what_the_sink_did() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), guard: vec![Guard::MaxSeen], ..Setup::live() });
    log.lease_slot(1000.0, SETTLE, &["A", "B"], 1);
    let a = log.due(6000.0, "A", SETTLE);
    let b = log.due(6001.0, "B", SETTLE);
    log.acquire(6002.0, &a, Some(2));
    log.acquire(8002.0, &b, Some(3));
    log.execute(8300.0, &b, Some(3), 1);
    log.effect_sent(8400.0, &a, Some(2));
    log.settled(8402.0, &a, Some(2), EffectAnswer::Rejected(Guard::MaxSeen), 1);
    log.effect_answered(8403.0, &a, EffectAnswer::Rejected(Guard::MaxSeen));
    let guard_panel = guard_panel_of(&log).unwrap();
    let set = guard_panel.rows.iter().find(|row| row.set).unwrap();
    assert_eq!((set.guard, set.decision), (Some(Guard::MaxSeen), GuardDecision::Rejects));
    assert_eq!(set.why, "2 < 3, highest seen");
}

#[test]
fn without_a_lock_only_guards_on_the_slot_reject() {
    let guard_panel = guard_panel_of(&collision()).unwrap();
    assert_eq!(guard_panel.title, "If B sent its effect now", "A's effect is the first of the slot");
    assert_eq!(
        decisions(&guard_panel),
        [GuardDecision::Accepts, GuardDecision::Accepts, GuardDecision::Rejects, GuardDecision::Rejects]
    );
    assert_eq!(guard_panel.rows[2].why, "the effect has no epoch");
}

#[test]
fn decision_is_unknown_if_the_grant_has_no_epoch() {
    let mut log = Log::new(Setup { strategy: "redis-set-nx".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    let b = log.due(1000.0, "B", SETTLE);
    log.enter(1001.0, &a, None);
    log.enter(3000.0, &b, None);
    log.execute(3300.0, &b, None, 1);
    log.execute(3400.0, &a, None, 2);
    let guard_panel = guard_panel_of(&log).unwrap();
    assert_eq!(
        decisions(&guard_panel),
        [GuardDecision::Accepts, GuardDecision::Unknown, GuardDecision::Unknown, GuardDecision::Rejects]
    );
}

#[test]
fn without_a_late_effect_the_panel_is_empty() {
    assert_eq!(guard_panel_of(&dead_holder()), None);
    let idle = page(&dead_holder());
    assert!(idle.contains("What each guard would do") && idle.contains("current-epoch"));
    let stage = RunState::of(&rejected_effect().events);
    let go = SampleAttempt { id: "A.1.5".parse().unwrap(), slot: settle_slot(16) };
    assert!(stage.track.effects.iter().any(|effect| effect.attempt == go.id));
    assert!(page(&rejected_effect()).contains("rejects: 8 ≠ 9, current"));
}

/// A Postgres failover loses the writes of epochs 7 and 8, so B is granted epoch 7 after A was granted epoch 8.
#[test]
fn current_epoch_is_the_latest_one_even_if_it_is_lower() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let (a, b) = (log.due(1000.0, "A", SETTLE), log.due(1000.5, "B", SETTLE));
    log.acquire(1002.0, &a, Some(8));
    log.acquire(1500.0, &b, Some(7));
    log.execute(1600.0, &b, Some(7), 1);
    log.execute(1700.0, &a, Some(8), 2);
    let current_epoch = &guard_panel_of(&log).unwrap().rows[2];
    assert_eq!((current_epoch.decision, current_epoch.why.as_str()), (GuardDecision::Rejects, "8 ≠ 7, current"));
}
