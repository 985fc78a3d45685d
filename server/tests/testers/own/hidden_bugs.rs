//! Locks with a bug or a gap that a careless script would call covered, or blame on the wrong fault.

use serde_json::Value;

use super::{TestFolder, results};

/// Measures one fault with the adapter `lock.py`, and checks the result.
fn cell(flags: &str, fault: &str, result: &str) -> Value {
    let status = if result == "inconclusive" { crate::common::INCONCLUSIVE } else { 0 };
    let cell = TestFolder::new().cells(status, flags, &format!("--faults {fault}")).remove(0);
    assert_eq!(cell["measured"], result, "{cell}");
    cell
}

#[test]
fn check_finds_a_wrong_unit_that_a_renewal_would_repair() {
    let text = TestFolder::new().run(1, "lock check -- python3 lock.py seconds");
    assert!(text.contains("Check that acquire sets the expiry") && !text.contains("null"), "{text}");
}

#[test]
fn check_finds_a_wrong_expiry_although_the_library_renews() {
    let text = TestFolder::new().run(1, "lock check -- python3 lock.py watchdog seconds renews-in-seconds");
    assert!(text.contains("Check that acquire sets the expiry"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn check_tests_the_expiry_that_the_librarys_renewal_sets() {
    let folder = TestFolder::new();
    let text = folder.run(1, "lock check -- python3 lock.py watchdog-on-request renews-in-seconds");
    assert!(text.contains("did not expire"), "{text}");
    assert!(folder.run(0, "lock check -- python3 lock.py watchdog").contains("has renewed expires too"));
}

#[test]
#[ignore = "scripts/test --all"]
fn race_in_the_first_use_of_a_lock_is_found() {
    assert_eq!(cell("first-unchecked", "two-at-once", "not-covered")["figures"]["effects_per_slot"], 2);
}

#[test]
#[ignore = "scripts/test --all"]
fn first_use_that_leaves_a_key_without_its_expiry_is_found() {
    assert_eq!(cell("first-expires-later", "lost-reply-to-acquire", "not-covered")["figures"]["missed_slots"], 1);
}

#[test]
#[ignore = "scripts/test --all"]
fn key_that_never_expires_covers_nothing_by_keeping_the_rival_out() {
    let faults = "--faults crash-while-holding,crash-behind-effect,pause-past-lease";
    let cells = TestFolder::new().cells(crate::common::INCONCLUSIVE, "no-lease", faults);
    assert_eq!(results(&cells), ["not-covered", "inconclusive", "inconclusive"]);
    assert!(cells[2]["inconclusive_because"].as_str().unwrap().contains("holder is killed"), "{}", cells[2]);
}

#[test]
#[ignore = "scripts/test --all"]
fn lock_that_ends_with_its_session_covers_a_pause() {
    let folder = TestFolder::new();
    std::fs::write(folder.0.path().join("lock.py"), include_str!("advisory.py")).unwrap();
    let cells = folder.cells(0, "", "--faults crash-behind-effect,pause-past-lease");
    assert_eq!(results(&cells), ["not-covered", "covered"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn check_then_set_is_found_whatever_command_checks() {
    assert_eq!(cell("rare-check", "two-at-once", "not-covered")["figures"]["effects_per_slot"], 2);
}

#[test]
#[ignore = "scripts/test --all"]
fn lock_without_a_deadline_does_not_cover_a_late_effect() {
    assert_eq!(cell("no-lease", "late-effect", "not-covered")["figures"]["effects_per_slot"], 2);
}

#[test]
#[ignore = "scripts/test --all"]
fn key_without_its_expiry_does_not_cover_a_lost_reply() {
    // With a deadline, A would skip the job after any late reply, and the slot would be missed for that reason.
    let figures = &cell("expire-later no-deadline", "lost-reply-to-acquire", "not-covered")["figures"];
    assert_eq!(figures["missed_slots"], 1);
    assert!(figures["advice"]["remedy"].as_str().unwrap().contains("in one command"), "{figures}");
}

#[test]
#[ignore = "scripts/test --all"]
fn release_that_frees_the_next_holders_lock_is_found() {
    assert_eq!(cell("look-then-del", "lost-reply-to-release", "not-covered")["figures"]["effects_per_slot"], 2);
    cell("", "lost-reply-to-release", "covered");
}

#[test]
#[ignore = "scripts/test --all"]
fn lease_that_lasts_too_long_gives_a_pause_no_chance() {
    let cell = cell("seconds", "pause-past-lease", "inconclusive");
    assert!(cell["inconclusive_because"].as_str().unwrap().contains("its unit"), "{cell}");
}

#[test]
#[ignore = "scripts/test --all"]
fn library_that_waits_for_every_node_meets_the_fault_itself() {
    for fault in ["node-memory-loss", "clock-jump"] {
        let figures = &cell("five-nodes", fault, "not-covered")["figures"];
        assert_eq!((&figures["effects_per_slot"], &figures["adapter_failures"]), (&2.into(), &Value::Null), "{fault}");
    }
}
