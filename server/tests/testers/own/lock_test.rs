//! Tests of the scripted strikes of `aegis lock test`, with one planted bug for each store. The homework's model answer
//! shows that a correct lock has no finding.

use std::fs;

use serde_json::Value;

use super::TestFolder;
use crate::common::learner::Learner;
use crate::common::served::Served;

fn folder() -> TestFolder {
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("planted.py"), include_str!("planted.py")).unwrap();
    folder
}

/// Tests a lock with one bug, and returns the only finding.
fn finding(folder: &TestFolder, options: &str, lock: &str) -> Value {
    let report = folder.lock_test(1, &format!("--only strikes {options} -- python3 -S planted.py {lock}"));
    assert_eq!(report["findings"].as_array().unwrap().len(), 1, "{report:#}");
    report["findings"][0].clone()
}

fn assert_says(finding: &Value, parts: &[&str]) {
    assert!(parts.iter().all(|part| finding.to_string().contains(part)), "{finding:#}");
}

#[test]
#[ignore = "scripts/test --all"]
fn release_in_two_requests_is_found_and_its_run_and_regression_test_work() {
    let folder = folder();
    let found = finding(&folder, "--junit report.xml", "redis look-then-del");
    assert_says(&found, &["hands-off", "Request 2 of A's release (`DEL`)", "freed B's lock", "in one script"]);
    let report = folder.read("report.xml");
    assert!(report.contains(r#"failures="1" errors="0""#), "{report}");

    let file = found["scenario"].as_str().unwrap();
    assert!(
        folder
            .run(1, &format!("run {file} --lock mine='python3 planted.py redis look-then-del'"))
            .contains("FAIL promise")
    );
    folder.run(0, &format!("run {file} --lock mine='python3 planted.py redis'"));

    // A later test leaves the regression test as it is.
    fs::write(file, "# edited").unwrap();
    let again = finding(&folder, "", "redis look-then-del");
    assert!(again["scenario"] != found["scenario"] && again["run"] != found["run"], "{again:#}");
    assert_eq!(fs::read_to_string(file).unwrap(), "# edited");

    let path = found["run"].as_str().unwrap().strip_prefix("http://localhost:3000").unwrap();
    let lab = Served::spawn(&mut folder.command("serve --port 0"), folder.0);
    let answer = lab.get(path);
    let location = answer.header("location").unwrap();
    assert!(location.contains("?at=") && Learner::new(&lab).page(location).contains("Your lock “mine”"), "{location}");
}

#[test]
#[ignore = "scripts/test --all"]
fn repeated_release_that_reports_a_loss_is_found_and_can_be_allowed() {
    let folder = folder();
    let args = "--only strikes --allow truthful --junit report.xml -- python3 -S planted.py redis repeats-release";
    let report = folder.lock_test(0, args);
    assert_says(
        super::finding(&report, "truthful"),
        &["reset after request 1 of A's release", "ran the release twice"],
    );
    assert!(folder.read("report.xml").contains(r#"tests="7" skipped="1" failures="0" errors="0""#));
}

#[test]
#[ignore = "scripts/test --all"]
fn retry_that_takes_over_an_old_lease_is_found() {
    let found = finding(&folder(), "", "redis knows-its-token");
    assert_says(&found, &["one-holder", "A tried again after the reply", "set the expiry anew"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn wrong_quorum_count_is_found() {
    let text = folder().run(1, "lock test --jobs 8 --budget 0 -- python3 -S planted.py quorum half-is-enough");
    assert!(
        ["BROKEN one-holder", "of the five nodes", "three of five", "minority of the nodes"]
            .iter()
            .all(|part| text.contains(part)),
        "{text}"
    );
}

#[test]
#[ignore = "scripts/test --all"]
fn session_lock_that_is_lost_silently_in_a_reconnect_is_found() {
    assert_says(&finding(&folder(), "", "postgres"), &["truthful", "connection was reset", "After a reconnect"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn node_in_zookeeper_that_outlives_its_holder_is_found() {
    assert_says(&finding(&folder(), "", "zookeeper"), &["freed", "was killed", "create /lock", "ephemeral node"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn look_and_write_in_etcd_is_found() {
    assert_says(
        &finding(&folder(), "", "etcd"),
        &["one-holder", "of A's acquire", "Put settle-invoices", "one atomic step"],
    );
}

/// Tests `watchdog.py` with these bugs.
fn watchdog_report(folder: &TestFolder, status: i32, bugs: &str) -> Value {
    folder.lock_test(status, &format!("--only strikes --record runs -- python3 -S watchdog.py {bugs}"))
}

#[test]
#[ignore = "scripts/test --all"]
fn bugs_that_need_a_lasting_condition_are_found() {
    let report = watchdog_report(&TestFolder::with_watchdog(), 1, "grows no-timeout retries-for-ever");
    assert_says(super::finding(&report, "freed"), &["must not add", r#""tries":4"#]);
    assert_says(super::finding(&report, "truthful"), &["cut off for ten leases", "No renewal got through"]);
    assert_says(super::finding(&report, "wakes-up"), &["kept answering A with errors", "after every try"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn watchdog_that_renews_a_grant_which_its_waiter_gave_up_is_found() {
    let report = watchdog_report(&TestFolder::with_watchdog(), 1, "forgets-late-grant");
    assert_says(
        super::finding(&report, "freed"),
        &["of A's wait for the lock", "went on renewing", "report the grant"],
    );
}

#[test]
#[ignore = "scripts/test --all"]
fn renewal_that_falls_behind_on_a_slow_link_is_found() {
    let report = watchdog_report(&TestFolder::with_watchdog(), 1, "falls-behind");
    assert_says(super::finding(&report, "truthful"), &["stayed slow", "fell behind", "must not add"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn nothing_is_found_in_a_correct_watchdog_and_its_traceback_is_a_warning() {
    let folder = TestFolder::with_watchdog();
    let report = watchdog_report(&folder, 0, "traceback");
    assert_eq!(report["conditions"].as_array().unwrap().len(), 5, "{report:#}");
    let warning = &report["warnings"][0];
    assert_says(warning, &["traceback", "watchdog.py"]);
    engine::run::export::Export::read(folder.read(warning["run"].as_str().unwrap()).as_bytes()).unwrap();
}

#[test]
fn bad_input_is_refused_before_any_run() {
    let folder = TestFolder::new();
    for (options, remedy) in [
        ("--junit no/report.xml -- python3 lock.py", "choose a writable file"),
        ("--junit lock.py -- python3 lock.py", "is not a report"),
        ("--record lock.py -- python3 lock.py", "choose a writable folder"),
        ("--budget 5m -- python3 lock.py", "without a unit"),
        ("--budget 86401 -- python3 lock.py", "0 to 86400"),
        ("--seed -1 -- python3 lock.py", "a whole number from 0"),
        ("--jobs 0 -- python3 lock.py", "1 or more"),
        ("--only Histories --budget 0 -- python3 lock.py", "raise the budget"),
        ("--allow quiet,wakeup -- python3 lock.py", "choose from one-holder, hands-off"),
        ("--allow quiet freed -- python3 lock.py", "with commas"),
        ("python3 missing.py --json", "--json goes to the adapter"),
        ("--lock redis", "choose from redis-py"),
        ("--lock mine='python3 lock.py'", "aegis lock test -- python3 lock.py"),
        ("--junit report.xml -- python3 lock.py exits", "exited by itself"),
    ] {
        let text = folder.run(2, &format!("lock test {options}"));
        assert!(text.contains(remedy), "{text}");
    }
    assert!(folder.read("report.xml").contains("errors=\"1\""));
}

#[test]
#[ignore = "scripts/test --all"]
fn a_scenario_with_calls_checks_a_promise() {
    let folder = folder();
    let scenario = r#"name = "x"
        title = "A dies between its two requests"
        setup = { strategy = "own/x" }
        step = [
            { hold = { replica = "A", endpoint = "redis-1", what = "reply", nth = 1 } },
            { call = { replica = "A", op = "acquire", lease_ms = 100 } },
            { kill = "A" },
            { let_go = { replica = "A", endpoint = "redis-1" } },
            { wait = { ms = 1000 } },
            { call = { replica = "B", op = "renew", lease_ms = 100 } },
            { call = { replica = "B", op = "acquire", lease_ms = 100, background = true } },
            { wait = { answer = "B" } },
        ]
        expect = { promises = "freed", event = { kind = "sent", name = "renew", max = 0 } }"#;
    fs::write(folder.0.path().join("x.toml"), scenario).unwrap();
    fs::write(folder.0.path().join("no-hold.toml"), scenario.replace(", nth = 1", "")).unwrap();
    assert!(folder.run(2, "run no-hold.toml --strategy pg-lease").contains("own/NAME"));
    folder.run(0, "run x.toml --lock x='python3 planted.py redis'");
    // On a busy machine a broken promise is undecided, which is exit code 3.
    let output = folder.command("run x.toml --lock x='python3 planted.py redis expire-later'").output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(text.contains("FAIL promise freed") && text.contains("ok   event sent"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn matrix_tells_a_bug_from_the_gap_of_a_kind() {
    let cells = TestFolder::new().cells(0, "two-steps", "--faults two-at-once,crash-behind-effect");
    let gaps: Vec<&Value> = cells.iter().map(|cell| &cell["figures"]["advice"]["gap"]).collect();
    assert_eq!(gaps, ["only-this-lock", "every-lock-of-this-kind"]);
}

#[test]
fn a_renewal_that_reports_a_lost_lock_as_held_does_not_pass_hands_off() {
    let folder = folder();
    let scenario = r#"name = "x"
        title = "A renews after B has taken over"
        setup = { strategy = "own/x" }
        step = [
            { call = { replica = "A", op = "acquire", lease_ms = 500 } },
            { call = { replica = "B", op = "acquire", lease_ms = 60000, wait_ms = 20000 } },
            { call = { replica = "A", op = "renew", lease_ms = 120000 } },
        ]
        expect = { promises = "hands-off" }"#;
    fs::write(folder.0.path().join("x.toml"), scenario).unwrap();
    folder.run(0, "run x.toml --lock x='python3 lock.py'");
    assert!(folder.run(3, "run x.toml --lock x='python3 lock.py idle-renew'").contains("breaks `truthful`"));
}
