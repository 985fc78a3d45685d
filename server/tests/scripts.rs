//! Tests of `scripts/run` and `scripts/test` on other systems, simulated by a `PATH` with fake programs.

use std::fs;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;
use std::process::Command;

/// The programs that the scripts need before they install anything. Every Linux has them.
const BASIC_PROGRAMS: [&str; 22] = [
    "awk", "bash", "cat", "chmod", "cp", "cut", "date", "dirname", "env", "find", "grep", "head", "id", "mkdir",
    "mktemp", "realpath", "rm", "sed", "sort", "tail", "tee", "timeout",
];

/// A simulated system: a folder to use as `PATH`, with basic Unix tools and a test's fake programs.
struct System(tempfile::TempDir);

impl System {
    fn with(programs: &[(&str, &str)]) -> System {
        let system = System(tempfile::tempdir().unwrap());
        let paths: Vec<_> = std::env::split_paths(&std::env::var_os("PATH").unwrap()).collect();
        for name in BASIC_PROGRAMS {
            let real = paths.iter().map(|folder| folder.join(name)).find(|path| path.is_file());
            symlink(real.unwrap_or_else(|| panic!("no {name} here")), system.0.path().join(name)).unwrap();
        }
        for (name, script) in programs {
            let path = system.0.path().join(name);
            fs::write(&path, format!("#!/bin/sh\n{script}\n")).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        }
        system
    }

    /// Run a script of the project, which must fail, and return its error output.
    fn error_of(&self, command_line: &str) -> String {
        let (script, option) = command_line.split_once(' ').unwrap_or((command_line, ""));
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scripts").join(script);
        let run = Command::new(path)
            .args(option.split_whitespace())
            .env_clear()
            .envs([("PATH", self.0.path()), ("HOME", self.0.path())])
            .output()
            .unwrap();
        assert!(!run.status.success());
        String::from_utf8(run.stderr).unwrap()
    }
}

/// Runs only the check for macOS of `scripts/test`. Returns whether it passed, and its summary.
fn macos_check(programs: &[(&str, &str)]) -> (bool, String) {
    checks("check_macos", programs)
}

fn checks(commands: &str, programs: &[(&str, &str)]) -> (bool, String) {
    let system = System::with(programs);
    let script = format!(
        "for part in all checks macos; do source scripts/lib/$part.sh; done\n\
        TESTS_FOLDER=$HOME CHECKS_LOG=$HOME/log CHECKS_BEGAN=$(now_ms); {commands}; end_checks"
    );
    let mut bash = Command::new(system.0.path().join("bash"));
    bash.args(["-euo", "pipefail", "-c", &script]).current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/.."));
    let run = bash.env_clear().envs([("PATH", system.0.path()), ("HOME", system.0.path())]).output().unwrap();
    (run.status.success(), String::from_utf8(run.stdout).unwrap())
}

/// A fake `cargo` that fails, so that these tests install and build nothing.
const CARGO: (&str, &str) = ("cargo", "echo cargo was called >&2; exit 9");
const POSTGRES: (&str, &str) = ("postgres", "echo 'postgres (PostgreSQL) 14.11 (Ubuntu 14.11-0ubuntu0.22.04.1)'");
const APT: [(&str, &str); 2] = [
    ("apt-get", "echo apt-get was called >&2; exit 9"),
    (
        "apt-cache",
        "case $2 in redis-server) echo '  Candidate: 5:6.0.16-1ubuntu1' ;; postgresql) echo '  Candidate: 14+238' ;;\n\
         npm | shellcheck | build-essential) echo '  Candidate: 9.0' ;; esac",
    ),
];

#[test]
fn ubuntu_2204_gets_instructions_for_a_newer_redis_and_a_browser() {
    let common = [CARGO, POSTGRES, ("initdb", ""), ("cc", ""), APT[0], APT[1]];
    // Redis is not installed, and the version in apt is too old.
    let errors = System::with(&common).error_of("run");
    assert!(errors.contains("Redis 6.2 or newer.") && errors.contains("packages.redis.io"), "{errors}");

    // Simulate a system on which Redis is outdated and Chromium is a snap package.
    let snap = "exec /snap/bin/chromium \"$@\"";
    let old = [("redis-server", "echo 'Redis server v=6.0.16 sha=00000000:0'"), ("chromium-browser", snap)];
    let system = System::with(&[&common[..], &old].concat());
    let errors = system.error_of("run");
    assert!(errors.contains("this machine has 6.0.16") && !errors.contains("snap"), "{errors}");
    let errors = system.error_of("test");
    assert!(errors.contains("packages.redis.io") && errors.contains("google-chrome-stable"), "{errors}");
    assert!(!errors.contains("was called"), "{errors}");
}

#[test]
fn system_without_a_package_manager_gets_the_required_version() {
    let old = [CARGO, POSTGRES, ("initdb", ""), ("cc", ""), ("redis-server", "echo 'Redis server v=5.0.7'")];
    let errors = System::with(&old).error_of("run");
    assert!(errors.contains("this machine has Redis 5.0.7, but the lab needs 6.2 or newer"), "{errors}");
}

#[test]
fn redis_62_is_accepted() {
    let good = [CARGO, POSTGRES, ("initdb", ""), ("cc", ""), ("redis-server", "echo 'Redis server v=6.2.5'")];
    let errors = System::with(&good).error_of("run");
    // The script must have started a build. Which error shows this depends on what it builds first: the frontend or, if
    // that is up to date, the server.
    let has_begun = errors.contains("compiler for wasm32") || errors.contains("cargo was called");
    assert!(has_begun && !errors.contains("Redis"), "{errors}");
}

#[test]
fn etcd_and_zookeeper_are_installed_only_on_request() {
    let system = System::with(&[CARGO, POSTGRES, ("initdb", ""), ("cc", "")]);
    assert!(system.error_of("run").contains("packages: redis-server\n"));
    assert!(system.error_of("run --all-stores").contains("packages: redis-server etcd-server zookeeper\n"));
}

#[test]
fn macos_check_adds_its_target_or_says_that_it_was_skipped() {
    let rustc = ("rustc", "echo \"$HOME\"");
    let cargo = ("cargo", "echo \"cargo $*\"; exit 9");
    let (passed, text) = macos_check(&[rustc, cargo, ("rustup", ": >\"$HOME/libstd-1.rlib\"")]);
    assert!(!passed && text.contains("cargo check --locked -p server --target aarch64-apple-darwin"), "{text}");
    for programs in [&[rustc, cargo, ("rustup", "exit 1")][..], &[rustc, cargo]] {
        let (passed, text) = macos_check(programs);
        let skipped = text.lines().find(|line| line.starts_with("skipped"));
        assert!(passed && skipped.is_some_and(|line| line.contains("rustup target add")), "{text}");
    }
}

#[test]
fn job_in_the_background_fails_at_its_first_failing_command() {
    for (command, passes) in [("true", true), ("false", false)] {
        let job = format!("job() {{ echo began; {command}; echo ended; }}");
        let (passed, output) = checks(&format!("{job}; start_job job; check Other true; check_job Job job"), &[]);
        assert_eq!((passed, output.contains("began"), output.contains("ended")), (passes, true, passes), "{output}");
    }
}
