//! Command-line tests of user-supplied locks ("own locks"), using the adapter `lock.py`.

mod check;
mod error_reply;
mod hidden_bugs;
mod histories;
mod homework;
mod lock_test;
mod names;
mod pages;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::process::Command;

use serde_json::Value;
use tempfile::TempDir;

use crate::common;

/// A temporary folder that contains `lock.py`. Commands use it as both their data folder and their working directory.
struct TestFolder(TempDir);

impl TestFolder {
    fn new() -> TestFolder {
        let folder = common::data_dir();
        fs::write(folder.path().join("lock.py"), include_str!("lock.py")).unwrap();
        TestFolder(folder)
    }

    fn with_watchdog() -> TestFolder {
        let folder = TestFolder::new();
        fs::write(folder.0.path().join("watchdog.py"), include_str!("watchdog.py")).unwrap();
        folder
    }

    fn command(&self, args: &str) -> Command {
        let mut command = Command::new(common::aegis());
        command.args(shlex::split(args).unwrap()).current_dir(self.0.path());
        command.env("AEGIS_DATA_DIR", self.0.path()).env("AEGIS_TEST_SECRET", "1").env("AEGIS_LOG", "error");
        command
    }

    /// Runs `aegis`, and returns its output. Checks the exit code, and that no process is left.
    fn run(&self, status: i32, args: &str) -> String {
        let text = common::output_with_status(&mut self.command(args), status);
        assert_eq!(common::processes_of(self.0.path()), [], "{args}");
        text
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.path().join(file)).unwrap()
    }

    /// Runs `aegis lock test`, and returns its JSON report.
    fn lock_test(&self, status: i32, args: &str) -> Value {
        let text = self.run(status, &format!("lock test --jobs 8 --json {args}"));
        serde_json::from_str(text.lines().next().unwrap()).unwrap()
    }

    /// Runs `aegis matrix` on the adapter `lock.py`, passing it `flags`. Returns the matrix cells of the JSON report.
    fn cells(&self, status: i32, flags: &str, options: &str) -> Vec<Value> {
        let text =
            self.run(status, &format!("matrix --json --lock x='python3 lock.py {flags}' --strategies own/x {options}"));
        serde_json::from_str::<Value>(text.lines().next().unwrap()).unwrap()["cells"].as_array().unwrap().clone()
    }
}

fn finding<'a>(report: &'a Value, promise: &str) -> &'a Value {
    let found = report["findings"].as_array().unwrap().iter().find(|finding| finding["promise"] == promise);
    found.unwrap_or_else(|| panic!("{promise} is not broken: {report:#}"))
}

fn results(cells: &[Value]) -> Vec<&str> {
    cells.iter().map(|cell| cell["measured"].as_str().unwrap()).collect()
}

#[test]
fn example_passes_the_check() {
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("mine.py"), folder.run(0, "lock example")).unwrap();
    assert!(folder.run(0, "lock check -- python3 mine.py").contains("late release leaves B's lock alone"));
}

#[test]
#[ignore = "scripts/test --all"]
fn check_accepts_a_lock_that_expires_by_the_lease_of_the_requester() {
    let text = TestFolder::new().run(0, "lock check -- python3 lock.py askers-lease no-renew");
    assert!(text.contains("B takes over an expired lease"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn check_explains_common_mistakes_of_a_first_adapter() {
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("repr.py"), "while input(): print({'ok': True}, flush=True)").unwrap();
    for (name, text) in [
        ("crlf.py", "#!/usr/bin/python3\r\n"),
        ("bom.py", "\u{feff}#!/usr/bin/env python3\n"),
        ("missing.py", "#!/no/such/python\n"),
    ] {
        let script = folder.0.path().join(name);
        fs::write(&script, text).unwrap();
        fs::set_permissions(script, fs::Permissions::from_mode(0o755)).unwrap();
    }
    for (command, remedy) in [
        ("repr.py", "a program on the PATH"),
        ("./repr.py", "chmod +x"),
        ("python3 repr.py", "not valid JSON"),
        ("./crlf.py", "Unix line end"),
        ("./bom.py", "byte order mark"),
        ("./missing.py", "an existing interpreter"),
    ] {
        let output = folder.command(&format!("lock check -- {command}")).output().unwrap();
        let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
        assert!(!output.status.success() && text.contains(remedy) && !text.contains(".."), "{command}: {text}");
    }
}

#[test]
fn adapter_that_cannot_be_measured_still_leaves_a_junit_report() {
    let folder = TestFolder::new();
    folder.run(2, "matrix --lock x='python3 lock.py exits' --strategies x --junit report.xml");
    assert!(folder.read("report.xml").contains("errors=\"1\""));
}

#[test]
fn matrix_ends_with_a_bug_that_no_cell_shows() {
    for (flag, has_bug) in [("plain-del", true), ("", false)] {
        let command = format!("matrix --lock x='python3 lock.py {flag}' --strategies x --faults crash-while-holding");
        let text = TestFolder::new().run(0, &command);
        assert_eq!(text.lines().last().unwrap().starts_with("own/x has a bug"), has_bug, "{text}");
    }
}

const DEFECTS: [(&str, &str); 5] = [
    ("hangs", "hangs"),
    ("exits", "exited by itself"),
    ("floods", "floods its output"),
    ("half-line", "half a line"),
    ("out-of-turn", "out of turn"),
];

#[test]
#[ignore = "scripts/test --all"]
fn check_names_each_defect_and_shows_the_lines() {
    let folder = TestFolder::new();
    let mistakes = [
        ("plain-del", "late release freed B's lock"),
        ("idle-renew", "A renewed the lock while B"),
        ("typo", "unknown field"),
    ];
    for (flag, message) in DEFECTS.into_iter().chain(mistakes) {
        let text = folder.run(1, &format!("lock check -- python3 lock.py {flag}"));
        assert!([message, r#"sent:     {"op":"#, "expected: {"].iter().all(|part| text.contains(part)), "{text}");
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn adapter_that_fails_during_a_run_is_named_and_not_covered() {
    let folder = TestFolder::new();
    for (flag, message) in DEFECTS {
        let cells = folder.cells(1, &format!("later {flag}"), "--require crash-while-holding");
        assert!(cells[0]["figures"]["adapter_failures"].to_string().contains(message), "{}", cells[0]);
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn adapter_that_ignores_signals_and_leaves_children_is_named_and_killed() {
    let text = TestFolder::new()
        .run(0, "matrix --lock x='python3 lock.py stubborn' --strategies x --faults crash-while-holding");
    assert!(text.contains("ignores SIGTERM") && text.contains("leaves child processes behind"), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn held_links_find_races_after_a_handshake() {
    let folder = TestFolder::new();
    let options = "--require two-at-once,pause-while-acquiring,lost-reply-to-acquire --junit report.xml";
    assert_eq!(results(&folder.cells(0, "", options)), ["covered"; 3]);
    let cells = folder.cells(1, "two-steps late-count", options);
    assert_eq!(results(&cells), ["not-covered"; 3]);
    let report = folder.read("report.xml");
    assert!(
        ["failures=\"3\"", "one atomic command", "valid_until_ms"].iter().all(|part| report.contains(part)),
        "{report}"
    );
}

#[test]
#[ignore = "scripts/test --all"]
fn epoch_guard_works_only_with_a_fence() {
    let folder = TestFolder::new();
    let options = "--faults pause-past-lease --guards none,current-epoch";
    assert_eq!(results(&folder.cells(0, "fence", options)), ["not-covered", "covered"]);
    let cells = folder.cells(1, "", "--require pause-past-lease --guards current-epoch");
    assert!(cells[0].to_string().contains("reports no fence"), "{}", cells[0]);
}

#[test]
#[ignore = "scripts/test --all"]
fn durations_of_the_users_job_decide_the_result() {
    let folder = TestFolder::new();
    let faults = "--faults pause-past-lease,work-longer-than-lease";
    assert_eq!(
        results(&folder.cells(0, "", &format!("{faults} --lease-ms 30000 --work-ms 4000 --pause-ms 4000"))),
        ["covered"; 2]
    );
    assert_eq!(results(&folder.cells(0, "", &format!("{faults} --lease-ms 4000"))), ["not-covered"; 2]);
}

#[test]
fn scenario_needs_the_lock_from_the_command_line_and_sees_its_holder() {
    let folder = TestFolder::new();
    let scenario = r#"name = "x"
        title = "x"
        setup = { strategy = "own/x", lease_ms = 60000 }
        step = [
            { fire = { schedule = "settle-invoices" } },
            { advance = { replica = "B", until = "effect", limit_ms = 30000 } },
            { wait = { event = { kind = "adapter_traffic", replica = "B", text = "OK" } } },
            { assert = { lock = { holder = "B" } } },
        ]"#;
    fs::write(folder.0.path().join("x.toml"), scenario).unwrap();
    assert!(folder.run(2, "run x.toml").contains("--lock x="));
    fs::write(folder.0.path().join("locks.toml"), "\u{feff}[locks]\r\nX = 'python3 lock.py'\r\n").unwrap();
    folder.run(0, "run x.toml --locks locks.toml");
}

#[tokio::test]
async fn adapter_may_create_tables_but_cannot_read_those_of_the_lab() {
    use sqlx::ConnectOptions;
    let arena = common::OwnArena::open().await;
    let mut connection = arena.postgres_options().username("aegis_adapter").password("").connect().await.unwrap();
    sqlx::raw_sql("create table locks (id int); insert into locks values (1)").execute(&mut connection).await.unwrap();
    let error = sqlx::raw_sql("select from public.lock_epochs").execute(&mut connection).await.unwrap_err();
    assert!(error.to_string().contains("permission denied"), "{error}");
    arena.close().await;
}

#[test]
#[ignore = "scripts/test --all"]
fn zookeeper_starts_for_an_adapter_that_names_it() {
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("lock.py"), include_str!("zookeeper.py")).unwrap();
    assert_eq!(results(&folder.cells(0, "", "--faults two-at-once,coordinator-data-loss")), ["covered", "not-covered"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn late_answer_without_a_fault_is_inconclusive() {
    assert_eq!(results(&TestFolder::new().cells(3, "later slow", "--faults two-at-once")), ["inconclusive"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn requirement_fails_if_the_check_found_a_mistake_or_nothing_was_tested() {
    let folder = TestFolder::new();
    assert_eq!(results(&folder.cells(1, "plain-del", "--require two-at-once --junit report.xml")), ["covered"]);
    let report = folder.read("report.xml");
    assert!(report.contains("failures=\"1\"") && report.contains("late release"), "{report}");
    assert_eq!(results(&folder.cells(1, "", "--require postgres-restart")), ["not-applicable"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn renewal_covers_long_work_and_is_named_in_the_report() {
    let options = "--strategies x --require work-longer-than-lease --lease-ms 6000 --renew";
    let text = TestFolder::new().run(0, &format!("matrix --lock x='python3 lock.py' {options}"));
    assert!(text.contains("Measured with a lease of 6000 ms, renewal."), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn adapter_that_cannot_renew_is_told_so() {
    let options = "--strategies x --require work-longer-than-lease --lease-ms 6000 --renew";
    let text = TestFolder::new().run(1, &format!("matrix --lock x='python3 lock.py no-renew' {options}"));
    assert!(text.contains("Implement renew") && !text.contains("measure that with --renew"), "{text}");
}
