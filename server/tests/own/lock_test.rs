//! Tests of `aegis lock test` and of the scenarios that it writes. The homework's model answer shows that a correct lock
//! has no finding.

use std::fs;

use serde_json::Value;

use super::Folder;

fn folder() -> Folder {
    let folder = Folder::new();
    fs::write(folder.0.path().join("planted.py"), include_str!("planted.py")).unwrap();
    folder
}

#[test]
fn bad_input_is_refused_before_any_run() {
    let folder = Folder::new();
    for (options, remedy) in [
        ("--junit no/report.xml -- python3 lock.py", "choose a writable file"),
        ("--record lock.py -- python3 lock.py", "choose a writable folder"),
        ("--lock redis", "choose from redis-py"),
        ("--junit report.xml -- python3 lock.py exits", "exited by itself"),
    ] {
        let text = folder.run(2, &format!("lock test {options}"));
        assert!(text.contains(remedy), "{text}");
    }
    assert!(fs::read_to_string(folder.0.path().join("report.xml")).unwrap().contains("errors=\"1\""));
}

#[test]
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
    let cells = Folder::new().cells(0, "two-steps", "--faults two-at-once,crash-behind-effect");
    let gaps: Vec<&Value> = cells.iter().map(|cell| &cell["figures"]["advice"]["gap"]).collect();
    assert_eq!(gaps, ["only-this-lock", "every-lock-of-this-kind"]);
}
