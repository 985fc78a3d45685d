//! The protocol check names a cause only if further tries bear it out. The bugs are planted in `watchdog.py`.

use super::TestFolder;

fn check(status: i32, bug: &str) -> String {
    TestFolder::with_watchdog().run(status, &format!("lock check -- python3 -S watchdog.py {bug}"))
}

#[test]
fn a_token_may_be_random_bytes() {
    assert!(check(0, "").contains("follows the protocol"));
}

#[test]
#[ignore = "scripts/test --all"]
fn a_minimum_time_is_named_only_if_the_release_shows_one() {
    for (flag, seen) in [("minimum", "has only set a new end"), ("frees-later", "came free later")] {
        let text = TestFolder::new().run(2, &format!("lock test -- python3 lock.py {flag}"));
        assert!(text.contains(seen) && text.contains("lockAtLeastFor"), "{text}");
    }
    let text = check(1, "keeps");
    assert!(text.contains("does not free the lock") && !text.contains("lockAtLeastFor"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_release_that_frees_nothing_breaks_a_promise() {
    let report = TestFolder::new().lock_test(1, "-- python3 lock.py other-token");
    let remedy = super::finding(&report, "freed")["remedy"].as_str().unwrap();
    assert!(remedy.contains("answered `0`") && remedy.contains("same token"), "{report:#}");
}

#[test]
#[ignore = "scripts/test --all"]
fn several_locks_is_named_only_if_two_names_always_fail() {
    assert!(check(1, "keeps-send-reminders keeps-count-stock keeps-purge-carts").contains("several_locks"));
    for bug in ["keeps-send-reminders", "keeps-rotate-keys"] {
        let text = check(1, bug);
        assert!(text.contains("B did not get it") && !text.contains("several_locks"), "{text}");
    }
}

#[test]
fn a_finding_says_whose_request_it_quotes() {
    for (bug, replica) in [("plain-del", "A"), ("seconds", "B")] {
        let text = TestFolder::new().run(1, &format!("lock check -- python3 lock.py {bug}"));
        let quoted = text.lines().find_map(|line| line.strip_prefix("    replica:  "));
        assert_eq!(quoted, Some(replica), "{text}");
    }
}

#[test]
fn a_second_holder_is_not_followed_by_false_causes() {
    let text = TestFolder::new().run(1, "lock check -- python3 lock.py same-owner");
    let wrong = Vec::from_iter(text.lines().filter(|line| line.starts_with("WRONG")));
    assert_eq!(wrong, ["WRONG  The lock had two holders: replica B got it while replica A held it."], "{text}");
}
