//! Tests of the `RunState` state computed from sample logs, and of the views rendered from that state.

use app::run::data::RunPage;
use app::run::state::RunState;
use app::run::state::history::History;
use app::run::state::replica::Process;
use app::run::state::setup_period::{listed, setup_periods};
use app::run::state::view::caption::{caption, strategy_note};
use app::run::state::view::card::{Card, RowAgreement, card};
use app::run::state::view::figures::{duplicates, figures};
use app::run::state::view::lock_card::{Transition, lock_card};
use app::run::state::view::rows;
use app::{Page, document};
use locks::event::{CommandName, EffectAnswer, Kind, Param, Reply, Source};
use locks::guard::Guard;
use locks::ids::{Endpoint, Token};
use locks::machine::{LockState, Outcome, TaskState};
use locks::packed::{pack_text, unpack_text};
use locks::setup::{Setup, SetupChange};
use sample::{Log, SETTLE, collision, dead_holder, paused_holder, rejected_effect};

use crate::sample;

fn at_end(log: &Log) -> (RunState, u64) {
    let stage = RunState::of(&log.events);
    let now = stage.at_us;
    (stage, now)
}

/// The page of a stored run with this log.
pub fn page(log: &Log) -> String {
    document(Page::Run(Box::new(RunPage::new("run".to_owned(), log.events.iter(), false, false))))
}

fn card_of(log: &Log, name: &str) -> Card {
    let (stage, now) = at_end(log);
    card(&stage, name, SETTLE, now)
}

#[test]
fn without_a_lock_all_replicas_overlap_and_settle() {
    let log = collision();
    for name in ["A", "B", "C"] {
        let card = card_of(&log, name);
        assert_eq!(card.believes.of.as_deref(), Some(name));
        assert_eq!((card.store.value.as_str(), card.first), ("not asked", RowAgreement::Harm));
        assert_eq!(card.state, "Running");
    }
    let (stage, now) = at_end(&log);
    let shown = caption(&stage, SETTLE, now);
    assert_eq!(shown.chip, Some("Overlap"));
    assert_eq!(shown.what, "A, B and C are inside at the same time.");
    assert_eq!(
        duplicates(&stage).unwrap(),
        "bank settled 5 slots of dispatch-orders and settle-invoices more than once"
    );
    let proof = figures(&stage)[1].event.and_then(|seq| log.events.iter().find(|event| event.seq == seq)).unwrap();
    assert!(matches!(proof.kind, Kind::EffectSettled { nth: 3, .. }), "the latest of three: {proof:?}");
    assert!(page(&log).contains("settle-invoices more than once"));
    let harmed: Vec<&str> = figures(&stage).iter().filter(|figure| figure.harm).map(|figure| figure.name).collect();
    assert!(harmed.contains(&"overlaps") && harmed.contains(&"effects per slot"), "{harmed:?}");
}

#[test]
fn cards_and_caption_follow_the_calls_of_a_scenario() {
    let mut log = Log::new(Setup { replicas: ["A", "B", "C"].map(str::to_owned).to_vec(), ..Setup::default() });
    log.call(10.0, "A", "acquire", Some(r#"{"granted":true}"#));
    log.call(20.0, "A", "release", None);
    log.call(30.0, "B", "acquire", Some(r#"{"granted":true}"#));
    log.call(40.0, "C", "acquire", Some(r#"{"granted":false}"#));
    let believes = |name| card_of(&log, name).believes;
    assert_eq!((believes("A").value.as_str(), believes("A").note.as_str()), ("holds", "release is under way"));
    assert_eq!((believes("C").value.as_str(), believes("C").note.as_str()), ("holds nothing", "acquire: refused"));
    let (stage, now) = at_end(&log);
    assert_eq!(caption(&stage, SETTLE, now).what, "A and B each believe that they hold the lock.");
    assert!(stage.has_only_calls() && !at_end(&collision()).0.has_only_calls());
}

#[test]
fn audit_marks_slots_that_several_replicas_executed() {
    let (stage, _) = at_end(&collision());
    let audit = rows::sheets(&stage, Some(SETTLE)).into_iter().find(|sheet| sheet.table.starts_with("audit")).unwrap();
    let harmed = audit.rows.iter().filter(|(_, cells)| cells.last().unwrap().harm).count();
    assert_eq!(harmed, 9, "three slots, each executed by three replicas");
}

#[test]
fn paused_holder_contradicts_the_store() {
    let log = paused_holder();
    let a = card_of(&log, "A");
    assert_eq!(a.process, Process::Stopped);
    assert_eq!((a.believes.value.as_str(), a.store.value.as_str()), ("holds epoch 8", "holds epoch 9"));
    assert!(a.believes.note.starts_with("deadline ") && a.store.note.starts_with("A expired "), "{a:?}");
    assert_eq!((a.first, a.second), (RowAgreement::Harm, RowAgreement::Equal));
    let b = card_of(&log, "B");
    assert_eq!((b.first, b.agrees()), (RowAgreement::Equal, true));
    let c = card_of(&log, "C");
    assert_eq!(
        (c.believes.value.as_str(), c.first),
        ("holds nothing", RowAgreement::Equal),
        "C believes nothing, so it cannot contradict the store"
    );

    let (stage, now) = at_end(&log);
    let shown = caption(&stage, SETTLE, now);
    assert_eq!(shown.what, "A and B are both inside.");
    assert!(shown.why.contains("cannot notice while it is stopped"), "{}", shown.why);
}

#[test]
fn expired_belief_is_harmless_until_another_replica_enters() {
    let log = paused_holder();
    let entered = |event: &&locks::event::Event| {
        event.replica() == Some("B") && matches!(event.kind, locks::event::Kind::Granted { epoch: Some(9), .. })
    };
    let until = log.events.iter().find(entered).unwrap().seq as usize - 3;
    let stage = RunState::of(&log.events[..until]);
    let a = card(&stage, "A", SETTLE, stage.at_us);
    assert_eq!((a.first, a.store.value.as_str()), (RowAgreement::Differs, "expired"));
    let lock = lock_card(&stage, SETTLE, stage.at_us);
    assert_eq!((lock.holder, lock.before.as_str()), (None, "A, epoch 8, expired"));
}

#[test]
fn rejected_effect_is_harmless() {
    let log = rejected_effect();
    let a = card_of(&log, "A");
    assert_eq!((a.state, a.first, a.second), ("Failed", RowAgreement::Equal, RowAgreement::Equal));
    assert_eq!(a.sink.note, "rejected by current-epoch");
    let (stage, now) = at_end(&log);
    assert_eq!(caption(&stage, SETTLE, now).chip, None);
    let effects = &figures(&stage)[1];
    assert_eq!((effects.value.as_str(), effects.harm), ("1", false), "counted since the strategy was changed");
}

#[test]
fn skipped_slot_does_not_hide_the_attempt_at_work() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let inside = log.due(100.0, "A", SETTLE);
    log.acquire(110.0, &inside, Some(1));
    log.enter(120.0, &inside, Some(1));
    let skipped = log.due(5100.0, "A", SETTLE);
    log.finish(5101.0, &skipped, TaskState::Due, Outcome::Skipped, "previous slot still running");
    let c = card_of(&log, "A");
    assert_eq!((c.state, c.believes.value.as_str()), ("Running", "holds epoch 1"));
}

/// A acquires the lock but pauses before its critical section. By the time A enters, the store reports B as the holder.
#[test]
fn store_contradicts_a_replica_that_enters_after_it_lost_the_lock() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let (a, b) = (log.due(1000.0, "A", SETTLE), log.due(1000.5, "B", SETTLE));
    log.acquire(1002.0, &a, Some(1));
    // Drop the events in which A enters its critical section, because A must still wait at the gate.
    log.events.retain(|event| !matches!(&event.kind, Kind::Entered { .. } | Kind::Task { to: TaskState::Running, .. }));
    for (event, seq) in log.events.iter_mut().zip(1..) {
        event.seq = seq;
    }
    log.acquire(1010.0, &b, Some(2));
    log.enter(1500.0, &a, Some(1));
    let card = card_of(&log, "A");
    assert_eq!((card.store.value.as_str(), card.first), ("holds epoch 2", RowAgreement::Harm));
}

#[test]
fn killed_holder_still_holds_the_lock_in_the_store() {
    let log = dead_holder();
    let c = card_of(&log, "C");
    assert_eq!((c.process, c.believes.value.as_str(), c.first), (Process::Dead, "nothing", RowAgreement::Differs));
    assert_eq!(c.store.value, "holds epoch 2");
    let (stage, now) = at_end(&log);
    assert_eq!(caption(&stage, SETTLE, now).what, "C is dead, but the store still lists it as the holder.");
}

#[test]
fn caption_promises_a_takeover_only_if_the_lock_expires() {
    let why = |log: &Log| {
        let (stage, now) = at_end(log);
        caption(&stage, SETTLE, now).why
    };
    let mut log = dead_holder();
    assert!(why(&log).starts_with("Others can take over in"), "{}", why(&log));
    for event in &mut log.events {
        if let Kind::StoreSays { ttl_ms, .. } = &mut event.kind {
            *ttl_ms = None;
        }
    }
    assert!(why(&log).contains("no expiry"), "{}", why(&log));
}

#[test]
fn seeking_gives_the_same_stage_as_replaying_the_log() {
    let log = rejected_effect();
    let mut history = History::default();
    log.events.iter().cloned().for_each(|event| history.push(event));
    for seq in [1, 2, 40, log.events.len() as u64] {
        assert_eq!(history.at(seq), RunState::of(&log.events[..seq as usize]), "at event {seq}");
    }
}

#[test]
fn checkpoints_do_not_change_the_stage() {
    let mut log = collision();
    for round in 0..40 {
        log.none_slot(20_000.0 + f64::from(round) * 5000.0, SETTLE, &["A", "B", "C"]);
    }
    assert!(log.events.len() > 1300, "more than one checkpoint");
    let mut history = History::default();
    log.events.iter().cloned().for_each(|event| history.push(event));
    for seq in [999, 1000, 1001, 1002, 1300] {
        assert_eq!(history.at(seq), RunState::of(&log.events[..seq as usize]), "at event {seq}");
    }
}

#[test]
fn repeated_events_are_ignored() {
    let log = paused_holder();
    let mut stage = RunState::of(&log.events);
    let before = stage.clone();
    log.events.iter().for_each(|event| stage.push(event));
    assert_eq!(stage, before);
}

#[test]
fn packed_stage_is_small_and_unpacks_unchanged() {
    let (stage, _) = at_end(&paused_holder());
    let text = pack_text(&stage);
    let mut back: RunState = unpack_text(&text).unwrap();
    back.judge();
    assert_eq!(back, stage);
    assert!(text.len() < 40_000, "{} bytes", text.len());
}

#[test]
fn stage_of_a_long_run_stays_small() {
    let mut log = collision();
    for round in 0..300 {
        log.none_slot(20_000.0 + f64::from(round) * 5000.0, SETTLE, &["A", "B", "C"]);
    }
    let (stage, _) = at_end(&log);
    assert!(stage.track.sections.len() <= 480 && stage.wire.rows.len() <= 80);
    assert_eq!(
        stage.wire.total as usize,
        log.events.iter().filter(|e| matches!(e.kind, locks::event::Kind::EffectSent { .. })).count()
    );
}

#[test]
fn lock_card_tells_overwritten_from_released() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let (a, b) = (log.due(1000.0, "A", SETTLE), log.due(1000.5, "B", SETTLE));
    log.acquire(1002.0, &a, Some(1));
    log.acquire(1010.0, &b, Some(2));
    let before = |log: &Log| {
        let (stage, now) = at_end(log);
        let lock = lock_card(&stage, SETTLE, now);
        (lock.before, lock.path)
    };
    // A never released the lock, so the state diagram highlights only B's grant and no release.
    assert_eq!(before(&log), ("A, epoch 1, overwritten".to_owned(), vec![Transition::Grant]));
    log.store_says(1020.0, &b, LockState::Free, None);
    assert_eq!(before(&log).0, "B, epoch 2, taken away");
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    log.lease_slot(1000.0, SETTLE, &["A"], 4);
    assert_eq!(before(&log), ("A, epoch 4, released".to_owned(), vec![Transition::Release]));
}

#[test]
fn caption_blames_a_missing_lock_only_without_a_strategy() {
    let why = |strategy: &str| {
        let mut log = Log::new(Setup { strategy: strategy.into(), ..Setup::live() });
        let (a, b) = (log.due(1000.0, "A", SETTLE), log.due(1000.5, "B", SETTLE));
        log.enter(1002.0, &a, None);
        log.enter(1003.0, &b, None);
        let (stage, now) = at_end(&log);
        caption(&stage, SETTLE, now).why
    };
    assert!(why("none").ends_with("no lock keeps them apart."));
    assert!(why("redis-set-nx/look-then-take").ends_with("redis-set-nx/look-then-take let them in together."));
}

#[test]
fn work_longer_than_the_lease_shows_a_warning() {
    let warns = |strategy: &str, work_ms: u64, renew: bool| {
        let strategy = strategy.into();
        let log = Log::new(Setup { strategy, work_ms, renew, lease_ms: 1500, ..Setup::live() });
        page(&log).contains("outlasts the lease")
    };
    assert!(warns("pg-lease", 1500, false) && warns("redis-set-nx/look-then-take", 4000, false));
    assert!(!warns("pg-lease", 1499, false) && !warns("pg-lease", 4000, true));
    assert!(!warns("none", 4000, false), "none has no lease");
}

/// A log in which `pg-lease` grants and releases epoch 4, and the run then switches to `strategy`.
fn changed_to(strategy: &str) -> Log {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    log.lease_slot(1000.0, SETTLE, &["A", "B", "C"], 4);
    log.set(2400.0, SetupChange { strategy: Some(strategy.into()), ..SetupChange::default() });
    log
}

#[test]
fn epoch_is_not_shown_after_a_change_of_strategy() {
    for (strategy, endpoint) in
        [("pg-row-lock", Endpoint::Postgres), ("redis-set-nx", Endpoint::Redis(1)), ("redlock", Endpoint::Redis(1))]
    {
        let mut log = changed_to(strategy);
        let (stage, now) = at_end(&log);
        let lock = lock_card(&stage, SETTLE, now);
        assert_eq!((lock.epoch.as_str(), lock.before.as_str()), ("–", "–"), "{strategy}");
        // The store reports a holder together with an epoch left over from the earlier strategy. The page must not show
        // that epoch.
        let a = log.due(3000.0, "A", SETTLE);
        let says = |epoch| Kind::StoreSays {
            lock: SETTLE.to_owned(),
            state: LockState::Held,
            token: None,
            owner: Some(a.id.clone()),
            epoch,
            ttl_ms: None,
        };
        log.record(3010.0, Source::Store(endpoint), says(Some(4)));
        let (stage, now) = at_end(&log);
        let lock = lock_card(&stage, SETTLE, now);
        assert_eq!((lock.epoch.as_str(), lock.holder.as_deref()), ("–", Some("A")), "{strategy}");
        assert!(stage.track.holds.last().is_some_and(|hold| hold.epoch.is_none()), "{strategy}");
        assert_eq!(card_of(&log, "A").store.value, "holds", "{strategy}");
    }
}

#[test]
fn store_that_was_never_read_does_not_agree_with_a_holder() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    log.acquire(1003.0, &a, Some(1));
    log.events.retain(|event| !matches!(event.kind, Kind::StoreSays { .. }));
    let (stage, now) = at_end(&log);
    assert_eq!(card(&stage, "A", SETTLE, now).first, RowAgreement::Open);
}

#[test]
fn reading_of_another_strategys_store_is_ignored() {
    let mut log = changed_to("redis-set-nx");
    let a = log.due(3000.0, "A", SETTLE);
    log.store_says(3010.0, &a, LockState::Held, Some(("t", 5, 1500)));
    let (stage, now) = at_end(&log);
    assert_eq!(lock_card(&stage, SETTLE, now).holder, None, "Postgres does not know the Redis key");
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
    let (stage, now) = at_end(&log);
    assert!(stage.track.sections.iter().all(|section| section.denied.is_empty()), "{:?}", stage.track.sections);
    assert_eq!(card(&stage, "A", SETTLE, now).first, RowAgreement::Open, "the store of pg-lease is not read any more");
    let shown = caption(&stage, SETTLE, now);
    assert_eq!((shown.chip, shown.why.contains("A began under pg-lease")), (None, true), "{}", shown.why);
}

#[test]
fn caption_names_replicas_that_began_under_an_earlier_strategy() {
    let mut log = Log::new(Setup::live());
    let a = log.due(1000.0, "A", SETTLE);
    log.enter(1001.0, &a, None);
    log.set(1100.0, SetupChange { strategy: Some("pg-lease".into()), ..SetupChange::default() });
    let b = log.due(2000.0, "B", SETTLE);
    log.acquire(2003.0, &b, Some(1));
    let (stage, now) = at_end(&log);
    let shown = caption(&stage, SETTLE, now);
    assert_eq!(shown.chip, Some("Overlap"));
    assert!(shown.why.contains("A began under none"), "{}", shown.why);
    assert!(figures(&stage).iter().all(|figure| !figure.harm), "pg-lease did not cause it");
}

/// A log in which the guard is changed during A's critical section. A's effect (epoch 8) then arrives after B has
/// acquired the lock.
fn stale_after_a_guard_change() -> Log {
    let mut log = paused_holder();
    let guard = SetupChange { guard: Some(vec![Guard::MaxSeen]), ..SetupChange::default() };
    log.set(18_000.0, guard);
    let a = sample::SampleAttempt { id: "A.1.5".parse().unwrap(), slot: sample::settle_slot(16) };
    log.settled(18_300.0, &a, Some(8), EffectAnswer::Accepted, 2);
    log
}

#[test]
fn effect_that_is_stale_after_a_guard_change_is_counted_and_marked() {
    let mut log = stale_after_a_guard_change();
    let (stage, _) = at_end(&log);
    let effect = stage.track.effects.last().unwrap().seq;
    let figures_of = |stage: &RunState| figures(stage).iter().map(|figure| figure.value.clone()).collect::<Vec<_>>();
    assert_eq!(
        figures_of(&stage)[..3],
        ["1", "2", "1"],
        "an overlap that began before the change still counts, with all effects of its slot"
    );
    assert!(stage.is_stale(effect));
    // A strategy change resets the counters, but the effect stays marked as stale.
    log.set(19_000.0, SetupChange { strategy: Some("redis-set-nx".into()), ..SetupChange::default() });
    let (stage, _) = at_end(&log);
    assert_eq!(figures_of(&stage)[..3], ["0", "0", "0"]);
    assert!(stage.is_stale(effect));
}

#[test]
fn stored_run_opens_at_the_first_finding() {
    let opening = |log: &Log| at_end(log).0.opening(&log.events);
    let log = collision();
    let seq = opening(&log).unwrap();
    let stage = RunState::of(&log.events[..seq as usize]);
    assert_eq!(caption(&stage, SETTLE, stage.at_us).chip, Some("Overlap"), "the run opens at the first finding");
    assert!(!stage.verdict.overlaps.is_empty(), "the judge has found the overlap, too");
    let later = RunState::of(&log.events[..seq as usize + 20]);
    assert!(
        later.replicas.values().any(|replica| !replica.attempts[SETTLE].is_inside()),
        "the run opens just before the end of the overlap"
    );
    let calm = changed_to("pg-lease/no-owner-check");
    let entered = calm.events.iter().find(|event| matches!(event.kind, Kind::Entered { .. })).unwrap().seq;
    assert_eq!(opening(&calm), Some(entered), "nothing was found");
    let mut lost = Log::new(Setup::live());
    let a = lost.due(1000.0, "A", SETTLE);
    lost.enter(1001.0, &a, None);
    lost.leave(1100.0, &a, "handler failed");
    lost.finish(1101.0, &a, TaskState::Releasing, Outcome::Failed, "handler failed");
    lost.record(3000.0, Source::Runner, Kind::Ended { why: locks::event::EndReason::Closed });
    assert_eq!(opening(&lost), None, "a missed slot is visible only at the end");
    assert_eq!(opening(&Log::new(Setup::live())), None, "a run without critical sections is shown at its end");
}

#[test]
fn stored_run_shows_all_strategies_and_the_verdict_on_the_whole_run() {
    let mut log = collision();
    log.set(12_000.0, SetupChange { strategy: Some("pg-lease".into()), ..SetupChange::default() });
    log.set(13_000.0, SetupChange { guard: Some(vec![Guard::MaxSeen]), ..SetupChange::default() });
    log.set(14_000.0, SetupChange { strategy: Some("redlock".into()), ..SetupChange::default() });
    log.set(15_000.0, SetupChange { guard: Some(vec![]), lease_ms: Some(900), ..SetupChange::default() });
    let (stage, _) = at_end(&log);
    assert_eq!(listed(&stage.history), "none, then pg-lease, then guard max-seen, then redlock, then guard none");
    assert_eq!(setup_periods(&log.events), stage.history);
    assert!(figures(&stage).iter().all(|figure| figure.value == "0" || figure.value == "–"), "since redlock");
    let html = page(&log);
    assert!(html.contains("none, then pg-lease") && html.contains("the most recent occurrence"), "{html}");
}

#[test]
fn process_without_a_pid_is_shown_as_starting() {
    let stage = RunState::of(&collision().events[..1]);
    assert_eq!(card(&stage, "A", SETTLE, stage.at_us).pid, "starting");
    assert_eq!(card_of(&collision(), "A").pid, "pid 48265");
}

#[test]
fn strategy_text_marks_broken_variants() {
    let how = |name: &str| {
        strategy_note(&RunState::of(&Log::new(Setup { strategy: name.into(), ..Setup::live() }).events)).unwrap()
    };
    assert!(how("pg-lease").text.contains("One row per lock") && !how("pg-lease").is_broken);
    let variant = how("pg-lease/no-owner-check");
    assert!(variant.is_broken && variant.text.contains("do not check the owner"), "{variant:?}");
}

#[test]
fn cut_count_of_missed_slots_says_at_least() {
    let mut log = Log::new(Setup::live());
    let a = log.due(1000.0, "A", SETTLE);
    log.finish(1100.0, &a, TaskState::Due, Outcome::Skipped, "cancelled");
    log.process(2000.0, "B", locks::event::ProcessState::Stopped);
    let (mut stage, _) = at_end(&log);
    stage.verdict.has_unlisted_slots = true;
    assert_eq!(figures(&stage).pop().unwrap().value, "at least 1");
}

#[test]
fn missed_slot_counts_as_harm_and_figures_have_explanations() {
    let mut log = Log::new(Setup::live());
    let a = log.due(1000.0, "A", SETTLE);
    log.finish(1100.0, &a, TaskState::Due, Outcome::Skipped, "cancelled");
    log.process(2000.0, "B", locks::event::ProcessState::Stopped);
    let (stage, _) = at_end(&log);
    let missed = figures(&stage).pop().unwrap();
    assert_eq!((missed.value.as_str(), missed.harm), ("1", true));
    let html = page(&log);
    assert!(
        html.contains("title=\"Slots that were due") && html.contains("title=\"Time from the latest fault"),
        "{html}"
    );
    assert!(html.contains("all schedules"), "{html}");
}

/// Log one round of acquire commands to five Redis nodes. A node grants the lock if its entry in `answers` is `true`.
fn try_of_five(log: &mut Log, at_ms: f64, go: &sample::SampleAttempt, answers: [bool; 5]) {
    let ask = |n: u8| locks::event::StoreCommand {
        command: locks::ids::CommandId(u32::from(n) + at_ms as u32),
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
                command: locks::ids::CommandId(1),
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
    for n in 1..=4 {
        let key = format!("x{}{SETTLE}", Param::KEY);
        let kind = Kind::Key { key, value: Some(token.0.clone()), pttl_ms: 1400 };
        log.record(1004.0, Source::Store(Endpoint::Redis(n)), kind);
    }
    let says = Kind::StoreSays {
        lock: SETTLE.to_owned(),
        state: LockState::Held,
        token: Some(token),
        owner: Some(a.id.clone()),
        epoch: None,
        ttl_ms: Some(1400),
    };
    log.record(1004.0, Source::Store(Endpoint::Redis(1)), says);
    let (stage, now) = at_end(&log);
    let busy = |name: &str| stage.replicas[name].attempts[SETTLE].busy;
    assert_eq!((busy("A"), busy("B")), (0, 1));
    let why = caption(&stage, SETTLE, now).why;
    assert!(why.contains("B was told") && !why.contains('A'), "{why}");
    let rings: Vec<usize> = stage.track.waits.iter().map(|wait| wait.busy.len()).collect();
    assert_eq!(rings, [0, 1]);
    let lock = lock_card(&stage, SETTLE, now);
    assert_eq!((lock.source.as_str(), lock.nodes.as_deref()), ("by 4 of 5 nodes", Some("1 2 3 4: a quorum")));
}

#[test]
fn row_lock_shows_its_idle_bound() {
    let mut log = Log::new(Setup { strategy: "pg-row-lock".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    let (attempt, lock, token) = (a.id.clone(), SETTLE.to_owned(), Token(String::new()));
    let nodes = vec![Endpoint::Postgres];
    let trusted_until_us = Some(5_005_500_000);
    log.replica(1001.0, "A", Kind::Granted { attempt, lock, token, epoch: None, trusted_until_us, nodes });
    log.enter(1002.0, &a, None);
    let says = Kind::StoreSays {
        lock: SETTLE.to_owned(),
        state: LockState::Held,
        token: None,
        owner: Some(a.id.clone()),
        epoch: None,
        ttl_ms: None,
    };
    log.record(1003.0, Source::Store(Endpoint::Postgres), says);
    let card = card_of(&log, "A");
    assert!(card.believes.note.starts_with("idle limit in 4,"), "{}", card.believes.note);
    assert_eq!(card.store.note, "no expiry; idle limit 4,500 ms", "the idle limit is three leases");
}

#[test]
fn caption_blames_the_earlier_strategy_for_a_slot_settled_twice() {
    let mut log = Log::new(Setup::live());
    let goes = ["A", "B"].map(|name| log.due(1000.0, name, SETTLE));
    goes.iter().for_each(|go| log.enter(1001.0, go, None));
    log.set(1100.0, SetupChange { strategy: Some("pg-lease".into()), ..SetupChange::default() });
    for (nth, go) in (1..).zip(&goes) {
        log.execute(1300.0, go, None, nth);
    }
    let (stage, now) = at_end(&log);
    let shown = caption(&stage, SETTLE, now);
    assert_eq!(shown.chip, Some("Settled twice"));
    assert!(shown.why.ends_with("A began under none."), "{}", shown.why);
    assert!(figures(&stage).iter().all(|figure| !figure.harm), "pg-lease did not cause it");
}

#[test]
fn slot_is_shown_as_unsettled_once_the_judge_finds_it_missed() {
    let log = collision();
    let due = log.events.iter().find(|event| matches!(event.kind, Kind::SlotDue { .. })).unwrap().seq as usize;
    let mut events = log.events[..due].to_vec();
    let Kind::SlotDue { attempt, slot, .. } = events.last().unwrap().kind.clone() else { unreachable!() };
    let mut last = events.last().unwrap().clone();
    (last.seq, last.at_us) = (last.seq + 1, last.at_us + 1000);
    last.kind = Kind::Finished { attempt, slot, outcome: Outcome::Skipped, why: String::new().into() };
    events.push(last.clone());
    let why = |events: &[locks::event::Event]| {
        let mut stage = RunState::of(events);
        stage.judge();
        caption(&stage, SETTLE, stage.at_us).why
    };
    assert!(why(&events).contains("is not settled yet"), "another replica may start it: {}", why(&events));
    // Add an unrelated event 600 ms later. No other replica has started the job by then.
    let kind = Kind::CatalogChanged { catalog: Vec::new() };
    let at_us = last.at_us + 600_000;
    events.push(locks::event::Event { seq: last.seq + 1, at_us, source: Source::Runner, kind, until_us: None });
    assert!(why(&events).contains("was not settled: the sink accepted no write for it"), "{}", why(&events));
}

#[test]
fn caption_shows_a_stale_effect_while_another_replica_is_inside() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    log.acquire(1003.0, &a, Some(1));
    let b = log.due(6000.0, "B", SETTLE);
    log.acquire(6003.0, &b, Some(2));
    log.execute(6100.0, &a, Some(1), 1);
    let (stage, now) = at_end(&log);
    let shown = caption(&stage, SETTLE, now);
    assert_eq!(shown.chip, Some("Stale effect"), "{shown:?}");
    assert!(shown.what.contains("accepted A’s effect"), "{}", shown.what);
    assert_eq!(
        caption(&stage, SETTLE, now + 8_000_000).chip,
        None,
        "after eight seconds, the caption shows the current situation"
    );
}
