//! Tests of the installed program: from `cargo install --git`, from the `.deb` and from the archive. They install into
//! a temporary folder and do not change the system. `scripts/lib/installation.sh` builds the program and the packages.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use course::homework::release;
use fantoccini::Locator;
use nix::unistd::{User, getuid};
use tempfile::TempDir;

use crate::chrome::Chrome;
use crate::common::learner::{Learner, form};
use crate::common::served::Served;
use crate::common::{output_with_status, until, with_ulimit};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the packages and a browser: scripts/test --all runs it"]
async fn lab_works_after_cargo_install_from_git() {
    let root = empty_folder();
    let program = root.path().join("aegis");
    fs::copy(prepared("bin/aegis"), &program).unwrap();
    check_program(&program).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the packages and a browser: scripts/test --all runs it"]
async fn lab_works_from_the_archive() {
    let root = empty_folder();
    output_of(Command::new("tar").args(["--strip-components=1", "-xzf"]).arg(package(".tar.gz")).current_dir(&root));
    check_unit(&root.path().join("aegis.service"));
    check_program(&root.path().join("aegis")).await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the packages and a browser: scripts/test --all runs it"]
async fn lab_works_from_the_deb() {
    let (root, deb) = (empty_folder(), package(".deb"));
    let depends = output_of(Command::new("dpkg-deb").arg("--field").arg(&deb).arg("Depends"));
    assert!(depends.contains("postgresql") && depends.contains("redis-server"), "{depends}");
    output_of(Command::new("dpkg-deb").arg("--raw-extract").arg(&deb).arg(root.path()));

    // Put only fake programs in `PATH`, so that the package's scripts create no real user and delete nothing.
    let fakes = empty_folder();
    let scripts = [
        ("getent", "exit 2"),
        ("adduser", "echo adduser \"$@\""),
        ("rm", "echo rm \"$@\""),
        ("systemctl", ""),
        ("stat", "echo $OWNER"),
    ];
    for (name, script) in scripts {
        let path = fakes.path().join(name);
        fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
        fs::set_permissions(path, Permissions::from_mode(0o755)).unwrap();
    }
    let calls = output_of(Command::new(root.path().join("DEBIAN/postinst")).arg("configure").env("PATH", fakes.path()));
    assert!(calls.starts_with("adduser --system") && calls.ends_with(" aegis\n"), "{calls}");
    for (action, owner, calls) in [
        ("upgrade", "aegis", ""),
        ("remove", "aegis", ""),
        ("purge", "root", ""),
        ("purge", "aegis", "rm -rf /var/lib/aegis\n"),
    ] {
        let mut postrm = Command::new(root.path().join("DEBIAN/postrm"));
        assert_eq!(output_of(postrm.arg(action).env("OWNER", owner).env("PATH", fakes.path())), calls, "{action}");
    }

    check_unit(&root.path().join("usr/lib/systemd/system/aegis.service"));
    check_program(&root.path().join("usr/bin/aegis")).await;
}

#[test]
#[ignore = "needs the installed program: scripts/test --all runs it"]
fn lab_works_with_fifty_replicas() {
    let home = empty_folder();
    let program = home.path().join("aegis");
    fs::copy(prepared("bin/aegis"), &program).unwrap();
    let mut matrix = as_new_user(&program, "matrix --strategies redlock --faults fifty-waiters", home.path());
    let report = output_with_status(&mut matrix, 0);
    assert!(!report.contains("open files"), "{report}");
}

fn prepared(path: &str) -> PathBuf {
    Path::new(&std::env::var_os("AEGIS_INSTALLATION").expect("scripts/test should set AEGIS_INSTALLATION")).join(path)
}

/// The package with this file extension. Fails if its checksum is missing or wrong.
fn package(extension: &str) -> PathBuf {
    let folder = prepared("packages");
    let checked = output_of(Command::new("sha256sum").args(["-c", "SHA256SUMS"]).current_dir(&folder));
    let mut names = checked.lines().filter_map(|line| line.split(':').next());
    folder.join(names.find(|name| name.ends_with(extension)).expect("SHA256SUMS should list the package"))
}

/// A temporary folder that every user can read.
fn empty_folder() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    fs::set_permissions(&folder, Permissions::from_mode(0o755)).unwrap();
    folder
}

/// Runs a command that must succeed.
fn output_of(command: &mut Command) -> String {
    let output = command.output().unwrap_or_else(|error| panic!("{command:?}: {error}"));
    assert!(output.status.success(), "{command:?}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

fn check_unit(path: &Path) {
    let unit = fs::read_to_string(path).unwrap();
    assert!(unit.contains("\nUser=aegis\n") && unit.contains("\nExecStart=aegis serve\n"), "{unit}");
}

/// Builds a command that mimics a first-time user: run from the home folder, without settings, not as root, and with the
/// usual limit on open files.
fn as_new_user(program: &Path, arguments: &str, home: &Path) -> Command {
    let mut command = with_ulimit("-Sn 1024", program);
    command.args(arguments.split(' ')).current_dir(home).env_clear().env("HOME", home);
    command.envs(std::env::vars_os().filter(|(name, _)| name == "PATH" || name == "TMPDIR"));
    if getuid().is_root() {
        let user = User::from_name("nobody").unwrap().expect("the user `nobody` should exist");
        nix::unistd::chown(home, Some(user.uid), Some(user.gid)).unwrap();
        command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
    }
    command
}

async fn check_program(program: &Path) {
    let home = empty_folder();
    let version = output_of(&mut as_new_user(program, "--version", home.path()));
    assert_eq!(version, format!("aegis {} (quick build)\n", env!("CARGO_PKG_VERSION")));
    let mut doctor = as_new_user(program, "doctor --port 0", home.path());
    let report = output_of(&mut doctor);
    assert!(report.contains("part of the program") && report.ends_with("The lab can start.\n"), "{report}");
    let report = output_of(doctor.env("AEGIS_SITE", home.path()));
    assert!(report.contains("pkg/aegis.js is missing"), "{report}");

    let lab = Served::spawn(&mut as_new_user(program, "serve --port 0", home.path()), home);
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/lab", lab.url)).await.unwrap();
    chrome
        .until("the hydrated lab", "return hydrated() && document.querySelectorAll('[data-step]').length === 2")
        .await;
    chrome.until("the stylesheet", "return getComputedStyle(document.querySelector('.st')).display === 'grid'").await;
    let cookie = chrome.client.get_named_cookie("aegis_learner").await.unwrap();
    let learner = Learner { lab: &lab, cookie: format!("aegis_learner={}", cookie.value()) };
    complete_first_task(&chrome, &learner).await;
    // `close` fails the test if the browser console has any errors, such as a hydration mismatch.
    chrome.close().await;

    let graded = learner.press("/homework/release", &form(&[("do", "grade"), ("text", release::EXERCISE.model)]));
    assert_eq!(graded.status, 303, "{}", graded.body);
    assert!(learner.page("/homework").contains("1 of 10 passed"));
}

/// Completes the first lesson task by skipping the prediction and letting the scene play to its end.
async fn complete_first_task(chrome: &Chrome, learner: &Learner<'_>) {
    let is_done = || learner.page("/api/lesson/progress").contains("1/b/done");
    chrome.client.goto(&format!("{}/lesson/1?scene=two", learner.lab.url)).await.unwrap();
    chrome.until("the hydrated lesson", "return document.querySelector('#scenes[data-hydrated]') !== null").await;
    assert!(!is_done());
    chrome.client.find(Locator::Css(".dock .btn-quiet[name=open]")).await.unwrap().click().await.unwrap();
    until("the first task is done", is_done).await;
}
