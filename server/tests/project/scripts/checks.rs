//! How `scripts/test` runs and reports its checks.

use std::fs;
use std::path::Path;
use std::process::Command;

use super::System;

/// Runs only the check for macOS of `scripts/test`. Returns whether it passed, and its summary.
fn macos_check(programs: &[(&str, &str)]) -> (bool, String) {
    checks("check_macos", programs)
}

fn checks(commands: &str, programs: &[(&str, &str)]) -> (bool, String) {
    System::with(programs).bash(&format!(
        "for part in checks macos; do source scripts/lib/$part.sh; done\n\
        TESTS_FOLDER=$HOME CHECKS_LOG=$HOME/log CHECKS_BEGAN=$(now_ms); {commands}; end_checks"
    ))
}

#[test]
fn macos_check_adds_its_target_or_says_that_it_was_skipped() {
    let rustc = ("rustc", "echo \"$HOME\"");
    let cargo = ("cargo", "echo \"cargo $*\"; exit 9");
    let (passed, text) = macos_check(&[rustc, cargo, ("rustup", ": >\"$HOME/libstd-1.rlib\"")]);
    assert!(!passed && text.contains("cargo check --locked --tests --target aarch64-apple-darwin"), "{text}");
    for programs in [&[rustc, cargo, ("rustup", "exit 1")][..], &[rustc, cargo]] {
        let (passed, text) = macos_check(programs);
        let skipped = text.lines().find(|line| line.starts_with("skipped"));
        assert!(passed && skipped.is_some_and(|line| line.contains("rustup target add")), "{text}");
    }
}

#[test]
fn without_cargo_leptos_its_check_is_skipped_and_says_how_to_install_it() {
    let (passed, text) = checks("source scripts/lib/leptos.sh; check_cargo_leptos", &[]);
    let skipped = text.lines().find(|line| line.starts_with("skipped"));
    assert!(passed && skipped.is_some_and(|line| line.contains("cargo install --locked cargo-leptos")), "{text}");
}

#[test]
fn job_in_the_background_fails_at_its_first_failing_command() {
    for (command, passes) in [("true", true), ("false", false)] {
        let job = format!("job() {{ echo began; {command}; echo ended; }}");
        let (passed, output) = checks(&format!("{job}; start_job job; check Other true; check_job Job job"), &[]);
        assert_eq!((passed, output.contains("began"), output.contains("ended")), (passes, true, passes), "{output}");
    }
}

const PASS: &str = "echo 'test result: ok. 1 passed'";

#[test]
fn runner_fails_if_a_program_cannot_start_or_a_test_gives_no_result() {
    let listing =
        |run: &str| format!("case $* in *--ignored*) ;; *--list*) echo 'project::doctor::a: test' ;; *) {run} ;; esac");
    for (name, program, passes, says) in [
        ("integration-1", listing(PASS), true, "1 passed; 0 failed"),
        ("integration-1", "exit 101".to_owned(), false, "could not list its tests"),
        ("integration-1", listing("exit 0"), false, "The test gave no result"),
        ("integration-1", listing("echo 'test result: ok. 0 passed'"), false, "0 passed; 1 failed"),
        ("domain-1", PASS.to_owned(), true, "1 passed"),
        ("domain-1", "exit 0".to_owned(), false, "ended without a result"),
        ("domain-1", format!("{PASS}; exit 101"), false, "1 passed"),
    ] {
        let runner = format!(r#"TEST_PARTS=short scripts/lib/test-runner.sh "$HOME/{name}""#);
        let (passed, output) = System::with(&[(name, &program)]).bash(&runner);
        assert!(passed == passes && output.contains(says), "{program}: {output}");
    }
}

/// The tests of this very program that the runner chooses with these variables.
fn chosen(variables: &str) -> Vec<String> {
    let program = std::env::current_exe().unwrap();
    let program = shlex::try_quote(program.to_str().unwrap()).unwrap();
    let fake = format!(r#"case $* in *--list*) exec {program} "$@" ;; esac; echo "$3" >>"$HOME/chosen"; {PASS}"#);
    let runner = r#"scripts/lib/test-runner.sh "$HOME/integration-1" &>/dev/null; cat "$HOME/chosen""#;
    let output = System::with(&[("integration-1", &fake)]).output_of(&format!("{variables} {runner}"));
    output.lines().map(str::to_owned).collect()
}

#[test]
fn continuous_integration_runs_every_ordinary_test_once() {
    let list = |options: &[&str]| {
        let output = Command::new(std::env::current_exe().unwrap()).args(options).output().unwrap();
        String::from_utf8(output.stdout).unwrap()
    };
    let ignored = list(&["--list", "--ignored"]);
    let short = chosen("TEST_PARTS=short");
    let rest = chosen("TEST_PARTS=rest");
    for name in list(&["--list"]).lines().filter_map(|line| line.strip_suffix(": test")) {
        let is_long = ignored.contains(&format!("{name}: test")) && !name.ends_with("_with_all_stores");
        let runs = short.iter().chain(&rest).filter(|chosen| *chosen == name).count();
        assert_eq!(runs, usize::from(!is_long), "{name}");
    }
    // The runner chooses these by name, so a rename could take a feature out of the short part.
    let features = "commands::scenarios:: data::stored:: http::scenes:: http::puzzles:: http::finale:: http::by_hand:: \
        homework::answers:: homework::moves:: http::homework:: http::fleet:: commands::schedules:: \
        testers::matrix:: testers::own:: testers::application::";
    for feature in features.split_whitespace() {
        assert!(short.iter().any(|name| name.starts_with(feature)), "the short part has no test in {feature}");
    }
}

#[test]
fn macos_runs_no_test_whose_module_reads_the_files_of_linux() {
    let chosen = chosen("OSTYPE=darwin24 TEST_PARTS='short rest homework matrix locks schedulers lab'");
    assert!(chosen.iter().any(|name| name == "http::scenes::step_1"), "{chosen:?}");
    for name in chosen {
        let mut module = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests");
        for part in name.split("::") {
            module.push(part);
            for source in [module.with_extension("rs"), module.join("mod.rs")].iter().flat_map(fs::read_to_string) {
                let needs_linux = source.contains("\"/proc") || source.contains("processes_of");
                assert!(!needs_linux, "add {name} to `needs_linux` in scripts/lib/test-runner.sh");
            }
        }
    }
}

#[test]
fn only_macos_skips_a_test_and_names_it() {
    for (program, name) in [("engine-1", "warden::limits::a"), ("integration-1", "project::scripts::build::a")] {
        let fails = format!(
            "case $* in *--ignored*) ;; *--list*) echo '{name}: test' ;; *'--skip {name}'*) {PASS} ;; *) exit 101 ;; esac"
        );
        let system = System::with(&[(program, &fails)]);
        let runner = format!(r#"TEST_PARTS=short scripts/lib/test-runner.sh "$HOME/{program}""#);
        assert!(system.output_of(&format!("OSTYPE=darwin24 {runner}")).contains(&format!("needs Linux: {name}")));
        assert!(!system.error_of(&runner).contains("skipped"));
    }
}
