use crate::lesson::test_log::*;

/// Builds a log in which A enters its critical section at 20 ms, is cut off from Postgres at 100 ms, and leaves at
/// `left`. B gets the lock at `granted`.
fn cut_off(left: u64, granted: u64) -> Log {
    let mut log = Log::new("lesson/6/cut", Setup { strategy: "pg-row-lock".into(), ..Setup::default() });
    let cut = Fault::Cut { replica: "A".to_owned(), endpoint: Endpoint::Postgres };
    log.due(10, "A.1.1", 1).due(11, "B.1.1", 1).granted(19, "A.1.1", &[]).entered(20, "A.1.1");
    log.left(left, "A.1.1").fault(100, 1, cut, true).granted(granted, "B.1.1", &[]);
    log
}

#[test]
fn a_bounded_row_lock_is_taken_over_soon_after_the_cut() {
    assert_eq!(cut_off(9000, 2100).proved("6d"), ["bounded"]);
    assert_eq!(cut_off(9000, 4101).hint("6d"), "next", "too late");
    assert_eq!(cut_off(9000, 90).hint("6d"), "next", "B got the lock before the cut");
    assert_eq!(cut_off(80, 2100).hint("6d"), "not-cut", "A had left before the cut");
}

/// Builds a log in which A gets the lock at 20 ms and is paused from 520 ms until `resumed`. B gets the lock at 3100
/// ms.
fn paused_until(resumed: u64) -> Log {
    let setup = Setup { strategy: "redlock".into(), lease_ms: 3000, ..Setup::default() };
    let mut log = Log::new("lesson/6/pause-at-effect@redlock", setup);
    let pause = Fault::Pause { process: ProcessName::Replica("A".to_owned()) };
    log.due(10, "A.1.1", 1).command(10, "A.1.1", "acquire", Reply::Redis(Param::Text("OK".to_owned())));
    log.granted(20, "A.1.1", &[]).entered(21, "A.1.1").fault(520, 1, pause.clone(), true).due(530, "B.1.1", 1);
    log.granted(3100, "B.1.1", &[]).entered(3101, "B.1.1").fault(resumed, 1, pause, false);
    log.left(resumed + 1, "A.1.1").left(resumed + 2, "B.1.1").finished(resumed + 3, "A.1.1", 1, Outcome::Executed);
    log
}

#[test]
fn a_pause_must_last_until_the_lease_has_expired() {
    assert_eq!(paused_until(3200).proved("6c"), ["holding"]);
    assert_eq!(paused_until(3005).hint("6c"), "short");
}

#[test]
fn both_must_read_the_row_before_either_claims_it() {
    let after = |commands: &[(&str, &str)]| {
        let mut log = Log::new("lesson/6/claim-by-hand", Setup::default());
        log.due(10, "A.1.1", 1).due(11, "B.1.1", 1);
        for (ms, (attempt, name)) in (20..).zip(commands) {
            log.command(ms, attempt, name, Reply::Rows { affected: 1, row: Vec::new() });
        }
        log
    };
    let race = [("A.1.1", "look"), ("B.1.1", "look"), ("A.1.1", "acquire"), ("B.1.1", "acquire")];
    assert_eq!(after(&race).proved("6h"), ["done"]);
    assert_eq!(after(&race[..3]).hint("6h"), "under-way");
    assert_eq!(after(&[race[0], race[2], race[1]]).hint("6h"), "too-late");
}
