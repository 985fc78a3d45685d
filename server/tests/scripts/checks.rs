//! How `scripts/test` runs and reports its checks.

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
