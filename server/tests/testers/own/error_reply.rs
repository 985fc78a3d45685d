//! The scenario step `error_reply`, played on the example adapter with two locks.

use std::fs;

use super::TestFolder;

const SCENARIO: &str = r#"name = "x"
    title = "Redis fails one release"
    setup = { strategy = "own/x" }
    step = [
        { error_reply = { replica = "A", endpoint = "redis-1", error = "readonly" } },
        { let_go = { replica = "A", endpoint = "redis-1" } },
        { call = { replica = "A", op = "acquire", lease_ms = 120000, lock = "mail" } },
        { error_reply = { replica = "A", endpoint = "redis-1", error = "busy", nth = 2 } },
        { call = { replica = "A", op = "acquire", lease_ms = 120000, lock = "backup" } },
        { call = { replica = "A", op = "release", lock = "mail" } },
        { assert = { redis = "EXISTS mail backup", node = "redis-1", is = 2 } },
        { call = { replica = "A", op = "release", lock = "mail" } },
        { assert = { redis = "EXISTS mail backup", node = "redis-1", is = 1 } },
    ]
    expect = { event = { kind = "fault_began", min = 1, max = 1 } }"#;

#[test]
fn only_the_numbered_request_fails_and_let_go_withdraws_the_fault() {
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("mine.py"), folder.run(0, "lock example")).unwrap();
    fs::write(folder.0.path().join("x.toml"), SCENARIO).unwrap();
    folder.run(0, "run x.toml --lock x='python3 mine.py'");
    assert!(folder.run(2, "run x.toml --strategy redis-set-nx").contains("own/NAME"));

    fs::write(folder.0.path().join("x.toml"), SCENARIO.replace("busy", "serialization")).unwrap();
    assert!(folder.run(2, "run x.toml --lock x='python3 mine.py'").contains("redis-1 never answers with"));
}

#[test]
fn errors_that_last_fail_every_request_until_let_go() {
    let scenario = r#"name = "x"
title = "Redis fails three acquires"
setup = { strategy = "own/x" }
step = [
    { error_reply = { replica = "A", endpoint = "redis-1", error = "busy", lasts = true } },
    { call = { replica = "A", op = "acquire", lease_ms = 120000, lock = "mail" } },
    { call = { replica = "A", op = "acquire", lease_ms = 120000, lock = "mail" } },
    { call = { replica = "A", op = "acquire", lease_ms = 120000, lock = "mail" } },
    { assert = { redis = "EXISTS mail", node = "redis-1", is = 0 } },
    { let_go = { replica = "A", endpoint = "redis-1" } },
    { call = { replica = "A", op = "acquire", lease_ms = 120000, lock = "mail" } },
    { assert = { redis = "EXISTS mail", node = "redis-1", is = 1 } },
]
expect = { event = { kind = "fault_began", min = 1, max = 1 } }"#;
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("mine.py"), folder.run(0, "lock example")).unwrap();
    fs::write(folder.0.path().join("x.toml"), scenario).unwrap();
    folder.run(0, "run x.toml --lock x='python3 mine.py'");
}
