use crate::lesson::test_log::*;

/// A's request passes the link at 10 ms, and times out at 1,010 ms. The store is read from `from_ms` to `to_ms`.
fn lost_reply(from_ms: u64, to_ms: u64) -> Log {
    let mut log = Log::new("lesson/4/lost-reply", Setup::default());
    log.due(5, "A.1.1", 1).command(10, "A.1.1", "acquire", Reply::Unknown);
    log.events.last_mut().unwrap().at_us = 1_010_000;
    log.store_reports(from_ms, LockState::Held, Some("A.1.1"));
    log.events.last_mut().unwrap().until_us = Some(to_ms * 1000);
    log
}

#[test]
fn a_reading_that_overlaps_the_request_proves_that_the_store_granted_the_lock() {
    assert_eq!(lost_reply(11, 14).proved("4b").len(), 1);
    assert_eq!(lost_reply(8, 14).proved("4b").len(), 1);
    assert_eq!(lost_reply(6, 9).hint("4b"), "not-there");
}
