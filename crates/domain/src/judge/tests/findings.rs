//! Tests that the judge detects each kind of violation. Overlaps are tested in `sections`.

use std::collections::BTreeMap;

use super::*;

#[test]
fn accepted_effects_are_counted_by_slot() {
    let mut log = TestLog::default();
    log.accepted(10, "A.1.1", 1, None).accepted(11, "B.1.1", 1, None).accepted(12, "A.1.2", 2, None);
    log.settled(13, "B.1.2", 2, EffectAnswer::Rejected(crate::guard::Guard::UniqueSlot));
    let verdict = log.verdict();
    assert_eq!(verdict.effects_per_slot, BTreeMap::from([(slot(1), 2), (slot(2), 1)]));
    assert_eq!(verdict.most_effects(), 2);
}

#[test]
fn an_effect_is_stale_after_a_grant_with_a_higher_epoch() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(7), Some(100)).acquired(200, "B.1.1", Some(8), Some(300));
    log.accepted(210, "A.1.1", 1, Some(7)).accepted(220, "B.1.1", 1, Some(8)).ended(400);
    let verdict = log.verdict();
    assert_eq!(
        texts(&verdict.stale_effects),
        ["the bank accepted A's payment with fencing token 7 after B had been granted s with fencing token 8"]
    );
    assert_eq!(verdict.stale_effects[0].events, [2, 3]);
}

#[test]
fn effect_accepted_before_the_newer_grant_or_rejected_is_not_stale() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(7), None).accepted(20, "A.1.1", 1, Some(7)).acquired(30, "B.1.1", Some(8), None);
    log.fenced(40, "A.1.1", 1, Some(7), EffectAnswer::Rejected(crate::guard::Guard::CurrentEpoch));
    assert_eq!(log.verdict().stale_effects, []);
}

#[test]
fn without_epochs_a_later_grant_makes_an_effect_stale() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", None, None).acquired(30, "B.1.1", None, None);
    log.accepted(40, "A.1.1", 1, None).accepted(41, "B.1.1", 1, None);
    let stale = log.verdict().stale_effects;
    assert_eq!(texts(&stale), ["the bank accepted A's payment after B had been granted s"]);
}

#[test]
fn without_grants_no_effect_is_stale() {
    let mut log = TestLog::default();
    log.entered(10, "A.1.1").entered(11, "B.1.1").accepted(20, "A.1.1", 1, None).accepted(21, "B.1.1", 1, None);
    assert_eq!(log.verdict().stale_effects, []);
}

#[test]
fn stale_effect_is_uncertain_if_its_interval_includes_the_newer_grant() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(7), None).acquired(30, "B.1.1", Some(8), None);
    log.accepted(25, "A.1.1", 1, Some(7)).until(35);
    assert!(!log.verdict().stale_effects[0].certain);
}

#[test]
fn release_of_another_attempts_grant_is_foreign() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).acquired(200, "B.1.1", Some(2), Some(400));
    log.command("release", "A.1.1", [220, 222], Some(221), 1).ended(500);
    let found = log.verdict().foreign_releases;
    assert_eq!(texts(&found), ["A's release took effect on B's grant of s"]);
    assert_eq!(found[0].events, [2, 4, 5], "the grant, the link, the answer");
}

#[test]
fn refused_release_and_release_of_the_own_grant_are_not_foreign() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).acquired(200, "B.1.1", Some(2), Some(400));
    log.command("release", "A.1.1", [220, 222], Some(221), 0);
    log.command("renew", "B.1.1", [230, 232], Some(231), 1).command("release", "B.1.1", [240, 242], Some(241), 1);
    assert_eq!(log.verdict().foreign_releases, []);
}

/// B holds the lock under lease 2, and C waits behind it. A's release names its own lease, B's lease, or the lock.
#[test]
fn release_in_etcd_is_foreign_if_it_reaches_the_holders_key() {
    for (target, foreign) in [("1", 0), ("2", 1), ("s", 1)] {
        let mut log = TestLog::default();
        log.due(1, "A.1.1", 1).due(1, "C.1.1", 1).etcd(10, "begin", "B.1.1", "60").etcd(20, "acquire", "B.1.1", "2");
        log.acquired(30, "B.1.1", None, Some(900)).at(Endpoint::Etcd);
        log.etcd(40, "acquire", "C.1.1", "3").etcd(50, "renew", "C.1.1", "3").etcd(60, "release", "A.1.1", target);
        assert_eq!(texts(&log.verdict().foreign_releases), ["A's release took effect on B's grant of s"][..foreign]);
    }
}

/// A locks Redis node 1, and B locks the other four. Then A releases node 1.
#[test]
fn release_at_a_node_outside_the_holders_quorum_is_not_foreign() {
    for (nodes, foreign) in [(2..=5, 0), (1..=5, 1)] {
        let mut log = TestLog::default();
        log.acquired(10, "A.1.1", Some(1), Some(100));
        let (attempt, lock, token) = (id("B.1.1"), "s".to_owned(), Token("B".to_owned()));
        let nodes = nodes.map(Endpoint::Redis).collect();
        let kind = Kind::Granted { attempt, lock, token, epoch: None, trusted_until_us: Some(400_000), nodes };
        log.add(200, by("B.1.1"), kind);
        log.command_to(Endpoint::Redis(1), "release", "A.1.1", [220, 222], Some(221), 1);
        assert_eq!(log.verdict().foreign_releases.len(), foreign);
    }
}

/// B holds the lock on nodes 1 to 3, but node 3 loses B's key. A then sets its own key there and releases that key.
#[test]
fn release_of_a_key_taken_after_the_node_forgot_it_is_not_foreign() {
    let node = Endpoint::Redis(3);
    for (took_at, foreign) in [(210, 0), (50, 1)] {
        let mut log = TestLog::default();
        log.command_to(node, "acquire", "B.1.1", [100, 110], Some(105), 1);
        let (attempt, lock, token) = (id("B.1.1"), "s".to_owned(), Token("B".to_owned()));
        let nodes = (1..=3).map(Endpoint::Redis).collect();
        let kind = Kind::Granted { attempt, lock, token, epoch: None, trusted_until_us: Some(900_000), nodes };
        log.add(120, by("B.1.1"), kind);
        log.due(10, "A.1.1", 1);
        log.command_to(node, "acquire", "A.1.1", [took_at, took_at + 2], Some(took_at + 1), 1);
        log.command_to(node, "release", "A.1.1", [220, 222], Some(221), 1);
        assert_eq!(log.verdict().foreign_releases.len(), foreign, "took the key at {took_at}");
    }
}

#[test]
fn release_is_judged_by_the_time_when_the_link_passed_it_on() {
    // A sends its release before B gets the lock, but the proxy delivers the release only afterwards.
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).acquired(200, "B.1.1", Some(2), Some(400));
    log.command("release", "A.1.1", [150, 302], Some(300), 1);
    assert_eq!(log.verdict().foreign_releases.len(), 1);
    // The proxy forwarded the release before B's grant, when A still held the lock.
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).acquired(200, "B.1.1", Some(2), Some(400));
    log.command("release", "A.1.1", [90, 302], Some(95), 1);
    assert_eq!(log.verdict().foreign_releases, []);
    // The log has no delivery time for the release, so the store may have run it at any time before the reply.
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).acquired(200, "B.1.1", Some(2), Some(400));
    log.command("release", "A.1.1", [150, 302], None, 1);
    assert_eq!(texts(&log.verdict().foreign_releases), ["? A's release took effect on B's grant of s"]);
}

#[test]
fn command_after_the_end_of_a_grant_is_not_foreign() {
    for by_release in [true, false] {
        let mut log = TestLog::default();
        let trusted = if by_release { 900 } else { 300 };
        log.acquired(10, "A.1.1", Some(1), None).acquired(200, "B.1.1", Some(2), Some(trusted));
        if by_release {
            log.command("release", "B.1.1", [250, 252], Some(251), 1);
        }
        log.command("renew", "A.1.1", [400, 402], Some(401), 1);
        assert_eq!(log.verdict().foreign_releases, [], "by release: {by_release}");
    }
}

#[test]
fn release_of_a_renewed_grant_is_foreign_until_its_new_end() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).acquired(200, "B.1.1", Some(2), Some(300));
    log.add(290, by("B.1.1"), Kind::Extended { attempt: id("B.1.1"), trusted_until_us: 600_000 });
    log.command("renew", "A.1.1", [400, 402], Some(401), 1);
    assert_eq!(texts(&log.verdict().foreign_releases), ["A's renew took effect on B's grant of s"]);
}

#[test]
fn grant_without_a_reply_of_the_store_does_not_count() {
    let mut log = TestLog::default();
    log.acquired(10, "B.1.1", Some(1), Some(900));
    let (attempt, lock, name) = (Some(id("A.1.1")), "s".to_owned(), "acquire".to_owned());
    let kind =
        Kind::Answered { attempt, lock, command: CommandId(1), name: name.into(), reply: Reply::Unknown, took_us: 1 };
    log.add(20, by("A.1.1"), kind).acquired(20, "A.1.1", None, Some(900)).entered(21, "A.1.1");
    log.accepted(30, "B.1.1", 1, Some(1)).command("release", "B.1.1", [40, 42], Some(41), 1).ended(50);
    assert_eq!(log.verdict().foreign_releases, []);
    assert_eq!(log.verdict().stale_effects, []);
}

fn pause(replica: &str) -> Fault {
    Fault::Pause { process: ProcessName::Replica(replica.to_owned()) }
}

#[test]
fn takeover_is_the_time_from_the_fault_to_the_next_grant_to_another_replica() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).entered(11, "A.1.1");
    log.fault(50, pause("A")).fault(51, pause("B"));
    log.acquired(170, "B.1.1", Some(2), Some(400));
    assert_eq!(log.verdict().takeover_ms, [Some(120)], "B held nothing when its fault began");
}

#[test]
fn fault_without_a_takeover_has_no_time() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).entered(11, "A.1.1").fault(50, pause("A"));
    assert_eq!(log.verdict().takeover_ms, [None]);
    // A resumes and releases the lock, so B's later grant is not a takeover.
    log.left(60, "A.1.1").command("release", "A.1.1", [61, 63], Some(62), 1).acquired(5000, "B.1.1", Some(2), None);
    assert_eq!(log.verdict().takeover_ms, [None]);
}

/// A commit releases the session's row lock, although it reports zero changed rows. It cannot release another session's
/// lock.
#[test]
fn commit_releases_the_row_lock() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", None, None).entered(11, "A.1.1").fault(50, pause("A"));
    log.left(160, "A.1.1").command("commit", "A.1.1", [161, 163], Some(162), 0).acquired(600, "B.1.1", None, None);
    assert_eq!(log.verdict().takeover_ms, [None]);
    log.command("commit", "A.1.1", [610, 612], Some(611), 0);
    assert_eq!(log.verdict().foreign_releases, []);
}

/// A replica that fails to reach a quorum releases its keys and retries. The judge must not treat that earlier release
/// as the end of the grant that the retry obtains.
#[test]
fn release_of_an_earlier_try_does_not_end_the_grant() {
    let mut log = TestLog::default();
    log.due(0, "A.1.1", 1).command("release", "A.1.1", [5, 7], Some(6), 1);
    log.acquired(10, "A.1.1", Some(1), Some(100)).entered(11, "A.1.1").fault(50, pause("A"));
    log.acquired(170, "B.1.1", Some(2), Some(400));
    assert_eq!(log.verdict().takeover_ms, [Some(120)]);
}

#[test]
fn fault_on_a_restarted_replica_does_not_count_for_its_dead_process() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(100)).entered(11, "A.1.1").process(20, "A.1.1", ProcessState::Gone);
    log.fault(21, Fault::Kill { process: ProcessName::Replica("A".to_owned()) });
    log.acquired(120, "B.1.1", Some(2), None).left(130, "B.1.1");
    log.process(140, "A.2.1", ProcessState::Started).fault(150, pause("A"));
    assert_eq!(log.verdict().takeover_ms, [Some(99)]);
}

#[test]
fn slot_is_missed_once_no_attempt_can_bring_an_effect() {
    let mut log = TestLog::default();
    log.due(0, "A.1.1", 1).due(1, "B.1.1", 1).finished(10, "A.1.1", 1, Outcome::Skipped);
    let later = |log: &mut TestLog, ms| {
        log.add(ms, Source::Runner, Kind::CatalogChanged { catalog: Vec::new() });
    };
    later(&mut log, 2000);
    assert_eq!(log.verdict().missed_slots, [], "B still works on the slot");
    log.finished(2001, "B.1.1", 1, Outcome::Failed);
    assert_eq!(log.verdict().missed_slots, [], "another replica may start the slot");
    later(&mut log, 3000);
    assert_eq!(log.verdict().missed_slots, [slot(1)]);
    log.accepted(3001, "B.1.1", 1, None);
    assert_eq!(log.verdict().missed_slots, []);
}

#[test]
fn slot_is_missed_if_its_replica_was_killed_or_the_run_ended() {
    let mut log = TestLog::default();
    log.due(0, "A.1.1", 1).process(10, "A.1.1", ProcessState::Gone).due(1000, "A.2.1", 2);
    assert_eq!(log.verdict().missed_slots, [slot(1)]);
    let (fired, lock, to) = (slot(3), "s".to_owned(), vec!["A".to_owned()]);
    log.add(1001, Source::Runner, Kind::SlotFired { slot: fired, lock, to }).ended(1002);
    assert_eq!(log.verdict().missed_slots, [slot(1), slot(2), slot(3)]);
}

#[test]
fn slot_started_early_by_a_fast_clock_is_not_missed_before_it_is_due() {
    let mut log = TestLog::default();
    let began = Kind::Began {
        run: String::new(),
        name: String::new(),
        title: String::new(),
        tag: None,
        script: String::new(),
        wall_ms: 0,
        setup: Box::default(),
        catalog: Vec::new(),
        is_live: None,
    };
    log.add(0, Source::Runner, began).due(100, "A.1.1", 5000).finished(110, "A.1.1", 5000, Outcome::Skipped);
    let later = |log: &mut TestLog, ms| {
        log.add(ms, Source::Runner, Kind::CatalogChanged { catalog: Vec::new() });
    };
    later(&mut log, 5400);
    assert_eq!(log.verdict().missed_slots, [], "the other replicas may still start the slot");
    later(&mut log, 5500);
    assert_eq!(log.verdict().missed_slots, [slot(5000)]);
}

#[test]
fn slot_interrupted_by_a_reset_is_not_missed() {
    let mut log = TestLog::default();
    log.due(0, "A.1.1", 1).finished(10, "A.1.1", 1, Outcome::Failed).due(1000, "A.1.2", 2);
    log.add(1100, Source::Runner, Kind::StepBegan { step: 1, action: Action::Reset });
    log.process(1110, "A.1.2", ProcessState::Gone).due(1200, "A.2.1", 3).process(1300, "A.2.1", ProcessState::Gone);
    log.ended(2000);
    assert_eq!(log.verdict().missed_slots, [slot(1), slot(3)]);
}

#[test]
fn outcomes_are_ordered_by_slot_and_unfinished_attempts_are_open() {
    let mut log = TestLog::default();
    log.due(0, "A.1.2", 2).due(0, "A.1.1", 1).due(0, "B.1.1", 1).due(5, "A.2.1", 2);
    log.finished(1, "A.1.2", 2, Outcome::Lost).finished(2, "A.1.1", 1, Outcome::Executed);
    let expected = BTreeMap::from([
        ("A".to_owned(), vec![Outcome::Executed, Outcome::Lost, Outcome::Open]),
        ("B".to_owned(), vec![Outcome::Open]),
    ]);
    assert_eq!(log.verdict().outcomes, expected);
}

#[test]
fn verdict_since_a_time_counts_attempts_that_began_then_or_later() {
    let mut log = TestLog::default();
    log.due(0, "A.1.1", 1).due(0, "B.1.1", 1).entered(10, "A.1.1").entered(11, "B.1.1");
    log.accepted(20, "A.1.1", 1, None).accepted(21, "B.1.1", 1, None);
    log.left(200, "A.1.1").left(200, "B.1.1");
    log.finished(201, "A.1.1", 1, Outcome::Executed).finished(201, "B.1.1", 1, Outcome::Executed);
    log.due(100, "C.1.1", 2).acquired(101, "C.1.1", Some(1), None).entered(102, "C.1.1").left(103, "C.1.1");
    log.accepted(102, "C.1.1", 2, Some(1)).finished(104, "C.1.1", 2, Outcome::Executed);
    let judge = log.judge();
    assert_eq!(judge.verdict().overlaps.len(), 3);
    let since = judge.verdict_since(100_000, 100_000);
    assert_eq!(since.overlaps, [], "A and B were due before");
    assert_eq!(since.effects_per_slot, BTreeMap::from([(slot(2), 1)]));
    assert_eq!(since.outcomes.keys().collect::<Vec<_>>(), ["C"]);
    assert_eq!(judge.verdict_since(100_001, 0), Verdict { provisional: true, ..Verdict::default() });
}

#[test]
fn restored_checkpoint_continues_like_the_original() {
    let mut log = TestLog::default();
    log.due(0, "A.1.1", 1).acquired(1, "A.1.1", Some(1), None).entered(2, "A.1.1");
    log.command("release", "A.1.1", [5, 6], Some(5), 1);
    let half = borsh::to_vec(&log.judge()).unwrap();
    let mut read: Judge = borsh::from_slice(&half).unwrap();
    assert_eq!(read, log.judge());
    let seen = log.events.len();
    log.left(10, "A.1.1").ended(20);
    log.events[seen..].iter().for_each(|event| read.push(event));
    assert_eq!(read.verdict(), log.verdict());
}
