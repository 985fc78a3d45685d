//! Tests of `aegis doctor`.

use crate::common;

use std::net::TcpListener;
use std::process::{Command, Output};

use common::{aegis, data_dir, with_ulimit};

fn doctor(arguments: &[&str]) -> (i32, String) {
    let mut command = Command::new(aegis());
    let databases = ["AEGIS_DATABASE_URL", "DATABASE_URL", "AEGIS_POSTGRES_URL", "AEGIS_REDIS_URLS"];
    for name in ["AEGIS_HOST", "AEGIS_PORT", "AEGIS_DATA_DIR"].into_iter().chain(databases) {
        command.env_remove(name);
    }
    let Output { status, stdout, .. } = command.arg("doctor").args(arguments).output().unwrap();
    (status.code().unwrap(), String::from_utf8(stdout).unwrap())
}

/// Runs `aegis doctor`, and returns its line about `what`.
fn finding(doctor: &mut Command, what: &str) -> String {
    let text = String::from_utf8(doctor.output().unwrap().stdout).unwrap();
    text.lines().find(|line| line.contains(what)).unwrap_or_else(|| panic!("{what} is not in\n{text}")).to_owned()
}

#[test]
fn complete_machine_has_no_problems_and_a_missing_page_is_found() {
    let data = data_dir();
    let folder = data.path().to_str().unwrap();
    let page = data_dir();
    let site = page.path().to_str().unwrap();
    let (status, text) = doctor(&["--data-dir", folder, "--port", "0", "--site-root", site]);
    assert_eq!(status, 0, "scenarios run without pages: {text}");
    let mut lacking: Vec<&str> = text.lines().filter(|line| line.starts_with("lacking")).collect();
    // etcd and ZooKeeper are optional.
    lacking.retain(|line| !line.contains("--all-stores"));
    assert_eq!(lacking.len(), 1, "{text}");
    assert!(lacking[0].contains("aegis.js is missing") && lacking[0].contains("AEGIS_SITE"), "{text}");

    std::fs::create_dir(page.path().join("pkg")).unwrap();
    for file in ["pkg/aegis.js", "pkg/aegis.wasm", "pkg/aegis.css"] {
        let (_, text) = doctor(&["--data-dir", folder, "--port", "0", "--site-root", site]);
        assert!(text.contains(&format!("{file} is missing")), "{text}");
        std::fs::write(page.path().join(file), "").unwrap();
    }
    let (status, text) = doctor(&["--data-dir", folder, "--port", "0", "--site-root", site]);
    assert_eq!(status, 0, "{text}");
    assert!(!text.contains("is missing"), "{text}");
    for wanted in ["postgres", "redis", folder, "The lab can start"] {
        assert!(text.contains(wanted), "{wanted} is not in\n{text}");
    }
}

#[test]
fn problems_are_reported_with_the_option_that_helps() {
    let data = data_dir();
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port().to_string();
    let file = data.path().join("file");
    std::fs::write(&file, "").unwrap();
    let (status, text) = doctor(&["--data-dir", file.to_str().unwrap(), "--port", &port]);
    assert_eq!(status, 1, "{text}");
    let problems: Vec<&str> = text.lines().filter(|line| line.starts_with("problem")).collect();
    assert_eq!(problems.len(), 2, "{text}");
    assert!(problems[0].contains("cannot be used for the lab's data"), "{text}");
    assert!(problems[1].contains(&port) && problems[1].contains("--port"), "{text}");
}

#[test]
fn allowed_hosts_are_checked() {
    let data = data_dir();
    let doctor = |hosts: &str| {
        let folder = data.path().to_str().unwrap();
        let arguments = ["doctor", "--data-dir", folder, "--port", "0", "--allowed-hosts", hosts];
        let Output { status, stdout, stderr } = Command::new(aegis()).args(arguments).output().unwrap();
        (status.code(), String::from_utf8(stdout).unwrap() + &String::from_utf8(stderr).unwrap())
    };
    let (status, text) = doctor("lab.example");
    assert_eq!(status, Some(0), "{text}");
    assert!(text.contains("127.0.0.1, [::1], lab.example"), "{text}");
    let (status, text) = doctor("http://lab.example:3000");
    assert_eq!(status, Some(2), "{text}");
    assert!(text.contains("write only the host name"), "{text}");
}

#[test]
fn wrong_database_address_is_explained() {
    let data = data_dir();
    let arguments = ["doctor", "--data-dir", data.path().to_str().unwrap(), "--port", "0"];
    let absent = format!("postgres://me:secret@localhost/app?host={}", data.path().display());
    for (variable, url, state, wanted) in [
        ("AEGIS_DATABASE_URL", "mysql://me:secret@localhost/app", "problem", "postgres://user:password@host:5432/"),
        ("AEGIS_DATABASE_URL", &absent, "problem", "AEGIS_DATABASE_URL (postgres://me@localhost/app)"),
        ("DATABASE_URL", "mysql://me:secret@localhost/app", "ok", "DATABASE_URL is ignored"),
        ("DATABASE_URL", &absent, "problem", "env -u DATABASE_URL"),
        ("DATABASE_URL", "", "ok", "a private Postgres"),
    ] {
        let line = finding(Command::new(aegis()).args(arguments).env(variable, url), "control plane");
        assert!(line.starts_with(state) && line.contains(wanted) && !line.contains("secret"), "{url}: {line}");
    }
}

#[test]
fn only_a_low_hard_limit_on_open_files_is_reported() {
    let data = data_dir();
    let arguments = ["doctor", "--data-dir", data.path().to_str().unwrap(), "--port", "0"];
    let soft = finding(with_ulimit("-Sn 1024", &aegis()).args(arguments), "open files");
    assert!(soft.starts_with("ok"), "{soft}");
    let hard = finding(with_ulimit("-n 1024", &aegis()).args(arguments), "open files");
    assert!(hard.starts_with("lacking") && hard.contains("only 1024 files") && hard.contains("ulimit -Hn"), "{hard}");
}

#[test]
fn version_names_the_kind_of_build() {
    // Cargo names the program's folder after the profile.
    let program = aegis();
    let kind = program.parent().unwrap().file_name().unwrap().to_str().unwrap().trim_end_matches("-build");
    let version = common::output_with_status(Command::new(&program).arg("--version"), 0);
    assert_eq!(version, format!("aegis {} ({kind} build)\n", env!("CARGO_PKG_VERSION")));
}
