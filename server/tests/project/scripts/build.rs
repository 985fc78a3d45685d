//! How the scripts build the page beside the program.

use std::fs;
use std::process::Command;

use super::System;
use crate::common;

/// Calls `build_page` with these commands in place of the two compilers. `memory` is what the kernel's files say.
fn build(memory: &str, page: &str, program: &str) -> (bool, String) {
    let system = System::with(&[]);
    let (passed, output) = system.bash(&format!(
        r#"cd; ROOT=$HOME PAGE_STAMP=stamp; mkfifo gate
        cat() {{ echo '{memory}'; }}; compile_frontend() {{ {page}; }}; program() {{ {program}; }}; pack_page() {{ :; }}
        build_page program || exit"#
    ));
    assert_eq!(system.path("stamp").exists(), passed, "only a complete build counts as fresh: {output}");
    (passed, output)
}

const PLENTY: &str = "MemAvailable: 16000000 kB\nmax";
const LITTLE: [&str; 2] = ["MemAvailable: 3000000 kB\nmax", "MemAvailable: 16000000 kB\n4000000000"];

#[test]
fn page_and_program_are_built_side_by_side_only_with_enough_memory() {
    // Each waits at the gate for the other.
    assert!(build(PLENTY, "timeout 60 head gate", "timeout 60 tee gate").0);
    for memory in LITTLE {
        assert_eq!(build(memory, "page=built", "echo $page"), (true, "built\n".to_owned()));
    }
}

#[test]
fn jobs_are_limited_by_the_memory_unless_the_user_has_chosen() {
    let jobs = |memory: &str, chosen: &str| {
        let output = System::with(&[]).output_of(&format!(
            r#"cat() {{ echo '{memory}'; }}; nproc() {{ echo 8; }}; CARGO_BUILD_JOBS={chosen}
            limit_jobs_by_memory >/dev/null; echo "${{CARGO_BUILD_JOBS:-all}}""#
        ));
        output.trim().to_owned()
    };

    assert_eq!([PLENTY, LITTLE[0], LITTLE[1], ""].map(|memory| jobs(memory, "")), ["all", "1", "2", "all"]);
    assert_eq!(jobs(LITTLE[0], "5"), "5");
}

/// Cargo lists the program's sources beside it. The page has its own list.
#[test]
fn docker_gets_every_source_of_the_build() {
    let root = fs::canonicalize(concat!(env!("CARGO_MANIFEST_DIR"), "/..")).unwrap();
    let copied: Vec<&str> =
        include_str!("../../../../.dockerignore").lines().filter_map(|line| line.strip_prefix('!')).collect();
    let Ok(listed) = fs::read_to_string(root.join("target/debug/aegis.d")) else {
        // Only `cargo build` writes it, which scripts/test calls first.
        assert!(std::env::var_os("TEST_PARTS").is_none(), "cargo has not listed the sources");
        return;
    };

    let sources = listed.split_whitespace().skip(1).chain(include_str!("../../../../frontend/sources.txt").lines());
    let mut missing = Vec::new();
    for source in sources.filter_map(|source| fs::canonicalize(root.join(source)).ok()) {
        let Ok(source) = source.strip_prefix(&root) else { continue };
        if !source.starts_with("target") && !copied.iter().any(|path| source.starts_with(path)) {
            missing.push(source.to_owned());
        }
    }
    assert!(missing.is_empty(), "add these to .dockerignore: {missing:?}");
}

#[test]
fn build_fails_if_either_compiler_does() {
    for memory in [PLENTY, LITTLE[0]] {
        assert!(!build(memory, "false", "true").0);
        assert!(!build(memory, "true", "false").0);
    }
}

#[test]
fn a_second_build_waits_for_the_first() {
    // The first build ends when the second has printed its first line.
    let output = System::with(&[]).output_of(
        r#"cd; ROOT=$HOME; mkfifo began gate
        first() { echo >began; head -n 1 gate; echo first; }
        one_build_at_a_time first &
        read -r <began
        one_build_at_a_time echo second 2>&1 | { read -r line; echo "$line" >gate; cat; }
        wait"#,
    );
    assert_eq!(output, "== Waiting for another build in this checkout\nfirst\nsecond\n");
}

const RUSTC: (&str, &str) = ("rustc", r#"echo "$HOME""#);

#[test]
fn download_of_the_wasm_target_is_shown_and_has_no_time_limit() {
    let system = System::with(&[RUSTC, ("rustup", r#"echo downloading >&2; : >"$HOME/libstd-1.rlib""#)]);
    // Any time limit has run out at once.
    assert!(system.output_of("timeout() { return 124; }; get_wasm_toolchain").contains("downloading"));
}

#[test]
fn missing_wasm_target_ends_with_the_command_for_this_system() {
    const RUSTUP: &str = "rustup target add wasm32-unknown-unknown\n";
    for (program, says, command) in [
        (("rustup", "echo invalid peer certificate >&2; exit 1"), "invalid peer certificate", RUSTUP),
        (("dnf", ""), "Run", "sudo dnf install rust-std-static-wasm32-unknown-unknown\n"),
        (("pacman", ""), "Run", "sudo pacman -S --needed rust-wasm\n"),
        (("brew", ""), "Install rustup", RUSTUP),
        (("apt-get", ""), "Install rustup", RUSTUP),
    ] {
        let errors = System::with(&[RUSTC, program]).error_of("get_wasm_toolchain");
        assert!(errors.contains(says) && errors.ends_with(command), "{errors}");
    }
}

/// Users of the mold linker have such a setting.
#[test]
fn personal_rustflags_do_not_replace_those_of_the_repository() {
    let system = System::with(&[]);
    system.write("crate/.cargo/config.toml", include_str!("../../../../.cargo/config.toml"));
    system.write("crate/Cargo.toml", "[package]\nname = 'empty'\nedition = '2024'\n[workspace]");
    system.write("crate/src/lib.rs", "const _: () = assert!(cfg!(erase_components) && cfg!(personal));");
    system.write(".cargo/config.toml", "[target.'cfg(unix)']\nrustflags = ['--cfg', 'personal']");
    let mut cargo = Command::new(env!("CARGO"));
    cargo.args(["check", "--offline", "--target-dir", "target"]).current_dir(system.path("crate"));
    common::output_with_status(cargo.env_remove("RUSTFLAGS").env_remove("CARGO_BUILD_BUILD_DIR"), 0);
}

/// A checkout with a fresh page, whose cargo builds a program that prints its own path.
fn checkout() -> System {
    let system = System::with(&[
        ("cargo", "mkdir -p target/debug; rm -f target/debug/aegis; cp built target/debug/aegis"),
        ("built", r#"echo "ran $0""#),
        ("cc", ""),
    ]);
    system.output_of(r#"cp -R scripts "$HOME"; echo 'page_is_fresh() { :; }' >>"$HOME/scripts/lib/bundle.sh""#);
    system
}

#[test]
fn debug_build_runs_under_its_own_name_and_never_replaces_a_release_build() {
    let system = checkout();
    system.write("target/release/aegis", "release");
    assert!(system.output_of("cd; scripts/aegis --version").ends_with("/target/debug/aegis\n"));
    assert_eq!(fs::read_to_string(system.path("target/release/aegis")).unwrap(), "release");
}

#[test]
fn each_profile_builds_its_own_program_with_the_same_wasm_and_packer() {
    let system = System::with(&[("cargo", r#"echo "cargo $*""#), ("cc", ""), RUSTC]);
    system.write("libstd-1.rlib", "");
    system.output_of(r#"cp -R scripts "$HOME""#);
    for (options, program) in [
        ("--release", "--release -p server --bin aegis"),
        ("--profile=release", "--release -p server --bin aegis"),
        ("--profile quick-build", "--profile quick-build --example pack --bin aegis"),
    ] {
        let output = system.output_of(&format!("cd; scripts/build {options}"));
        for call in
            [program, "frontend --profile wasm-release", "--profile quick-build --example pack -- ", "--compress"]
        {
            assert!(output.contains(call), "{options} lacks {call}: {output}");
        }
    }
    assert!(system.error_of("cd; scripts/build --profile fast").contains("release or quick-build"));
}

/// Runs `scripts/dev` with these programs. Returns whether it succeeded, and its output.
fn dev(programs: &[(&str, &str)], options: &str) -> (bool, String) {
    let system = System::with(programs);
    // The script finds this file in place of the functions that would install things.
    system.write("scripts/lib/all.sh", "source \"$REAL/scripts/lib/all.sh\"; set_up() { :; }; add_target() { :; }");
    system.bash(&format!(r#"cp scripts/dev "$HOME/scripts"; REAL=$PWD "$HOME/scripts/dev" {options}"#))
}

#[test]
fn dev_tells_cargo_leptos_the_port_or_says_how_to_install_it() {
    let cargo = ("cargo", r#"echo "$* at $LEPTOS_SITE_ADDR and $LEPTOS_RELOAD_PORT""#);
    for (options, ports) in [
        ("--port 4000 --labs 2", "127.0.0.1:4000 and 4001"),
        ("--port=3001", "127.0.0.1:3001 and 3002"),
        ("--labs 2", " and "),
    ] {
        let expected = format!("leptos watch -- {options} at {ports}\n");
        assert_eq!(dev(&[cargo, ("cargo-leptos", "")], options), (true, expected));
    }
    let (passed, output) = dev(&[cargo], "");
    assert!(!passed && output.contains("cargo install --locked cargo-leptos"), "{output}");
}
