//! Tests of `call` steps that name their lock.

use std::fs;

use super::TestFolder;

#[test]
#[ignore = "scripts/test --all"]
fn one_process_gets_two_names_only_if_its_adapter_takes_several() {
    let folder = TestFolder::new();
    let scenario = r#"name = "x"
        title = "A holds two locks, and releases one"
        setup = { strategy = "own/x" }
        step = [
            { call = { replica = "A", op = "acquire", lease_ms = 120000 } },
            { call = { replica = "A", op = "release", lock = "mail" } },
            { call = { replica = "A", op = "acquire", lock = "mail", lease_ms = 120000 } },
            { call = { replica = "A", op = "release" } },
            { call = { replica = "B", op = "acquire", lease_ms = 120000 } },
            { call = { replica = "B", op = "acquire", lock = "mail", lease_ms = 120000 } },
            { call = { replica = "B", op = "release" } },
            { call = { replica = "B", op = "release", lock = "mail" } },
        ]
        [expect]
        promises = ["one-holder", "freed"]
        event = [
            { kind = "sent", name = "acquire", lock = "mail", min = 2 },
            { kind = "sent", name = "release", lock = "mail", max = 0 },
            { kind = "sent", name = "release", min = 2 },
        ]"#;
    fs::write(folder.0.path().join("x.toml"), scenario).unwrap();
    fs::write(folder.0.path().join("bad.toml"), scenario.replace("mail", "the mail")).unwrap();
    fs::write(folder.0.path().join("mine.py"), folder.run(0, "lock example")).unwrap();
    folder.run(0, "run x.toml --lock x='python3 mine.py'");
    assert!(folder.run(2, "run bad.toml --lock x='python3 mine.py'").contains("is not a lock's name"));
    let output = folder.command("run x.toml --lock x='python3 lock.py'").output().unwrap();
    assert!(String::from_utf8_lossy(&output.stdout).contains("several_locks"), "{output:?}");
}
