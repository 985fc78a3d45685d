//! How the scripts build the page beside the program.

use super::System;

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
fn build_fails_if_either_compiler_does() {
    for memory in [PLENTY, LITTLE[0]] {
        assert!(!build(memory, "false", "true").0);
        assert!(!build(memory, "true", "false").0);
    }
}
