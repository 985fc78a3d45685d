//! Tests that a slot does not count as missed while its job may still take effect.

use super::*;
use crate::guard::Guard;

/// Advances the log's time to `ms` by appending an irrelevant event.
fn later(log: &mut TestLog, ms: u64) {
    log.add(ms, Source::Runner, Kind::CatalogChanged { catalog: Vec::new() });
}

/// Returns the missed slots, and the slots that may still get an effect.
fn slots(log: &TestLog) -> (Vec<Slot>, Vec<Slot>) {
    let verdict = log.verdict();
    (verdict.missed_slots, verdict.open_slots)
}

fn send_effect(log: &mut TestLog, ms: u64, attempt: &str) {
    let (sink, epoch, within, text) = (SinkName::Bank, None, None, String::new());
    log.add(ms, by(attempt), Kind::EffectSent { attempt: id(attempt), slot: slot(1), sink, epoch, within, text });
}

#[test]
fn slot_is_open_until_it_is_settled_or_missed() {
    let mut log = TestLog::default();
    log.due(0, "A.1.1", 1);
    assert_eq!(slots(&log), (vec![], vec![slot(1)]));
    log.finished(10, "A.1.1", 1, Outcome::Failed);
    assert_eq!(slots(&log), (vec![], vec![slot(1)]), "another replica may start the slot");
    later(&mut log, 1000);
    assert_eq!(slots(&log), (vec![slot(1)], vec![]));
    log.due(1001, "A.1.2", 2).accepted(1002, "A.1.2", 2, None);
    assert_eq!(slots(&log), (vec![slot(1)], vec![]), "the second slot is settled");
    log.due(1003, "A.1.3", 3).ended(1004);
    assert_eq!(slots(&log), (vec![slot(1), slot(3)], vec![]), "at the end nothing is open");
}

#[test]
fn fired_slot_is_missed_as_soon_as_all_its_replicas_have_finished() {
    let mut log = TestLog::default();
    let fire = |log: &mut TestLog, ms, to: &[&str]| {
        let to = to.iter().map(|name| (*name).to_owned()).collect();
        log.add(ms, Source::Runner, Kind::SlotFired { slot: slot(1), lock: "s".to_owned(), to });
    };
    fire(&mut log, 0, &["A", "B"]);
    log.due(1, "A.1.1", 1).finished(10, "A.1.1", 1, Outcome::Failed);
    assert_eq!(slots(&log), (vec![], vec![slot(1)]), "B has not begun");
    log.due(11, "B.1.1", 1);
    send_effect(&mut log, 12, "B.1.1");
    log.finished(13, "B.1.1", 1, Outcome::Failed);
    assert_eq!(slots(&log), (vec![], vec![slot(1)]), "B's effect may still arrive");
    log.settled(14, "B.1.1", 1, EffectAnswer::Rejected(Guard::UniqueSlot));
    assert_eq!(slots(&log), (vec![slot(1)], vec![]));
    fire(&mut log, 20, &["A"]);
    assert_eq!(slots(&log), (vec![], vec![slot(1)]), "A tries again");
    log.due(21, "A.1.2", 1).accepted(30, "A.1.2", 1, None).finished(31, "A.1.2", 1, Outcome::Executed);
    assert_eq!(slots(&log), (vec![], vec![]));
}

#[test]
fn slot_stays_open_while_a_link_holds_the_effect_of_a_killed_sender() {
    let mut log = TestLog::default();
    let hold = Fault::Hold { replica: "A".to_owned(), endpoint: Endpoint::Bank, direction: Direction::Request };
    log.due(0, "A.1.1", 1).fault(5, hold.clone());
    send_effect(&mut log, 10, "A.1.1");
    log.process(20, "A.1.1", ProcessState::Gone);
    later(&mut log, 5000);
    assert_eq!(slots(&log), (vec![], vec![slot(1)]));
    assert_eq!(log.judge().waits_until_us(), None, "time alone decides nothing");
    log.add(5001, Source::Runner, Kind::FaultEnded { fault: 1, what: hold });
    assert_eq!(slots(&log), (vec![], vec![slot(1)]), "the effect is on its way");
    assert_eq!(log.judge().waits_until_us(), Some(5_501_000));
    later(&mut log, 5501);
    assert_eq!(log.judge().waits_until_us(), None);
    assert_eq!(slots(&log), (vec![slot(1)], vec![]), "the effect would have arrived");
}

#[test]
fn slot_is_missed_after_its_effect_was_rejected() {
    let mut log = TestLog::default();
    log.fault(1, Fault::Cut { replica: "B".to_owned(), endpoint: Endpoint::Bank }).due(2, "A.1.1", 1);
    send_effect(&mut log, 10, "A.1.1");
    log.settled(11, "A.1.1", 1, EffectAnswer::Rejected(crate::guard::Guard::UniqueSlot));
    log.finished(12, "A.1.1", 1, Outcome::Failed);
    later(&mut log, 1000);
    assert_eq!(slots(&log), (vec![slot(1)], vec![]));
}
