# shellcheck shell=bash
# Calls cargo in the same way for all scripts, so that the program and the tests share one build. Needs ROOT.
#
# Cargo unifies the features of all packages that a command selects, and adds those of their dev-dependencies only if it
# builds a test or an example. Other features would rebuild most crates. So the scripts select no package, which means
# all default members, and they build the example `pack` together with the program.

# Incremental compilation makes the first build slower.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}

# Two builds side by side, with huge pages, take about 5 GB. Reads what the machine has free, and a container's limit.
has_plenty_of_memory() {
    awk -v needed=7e9 '/^MemAvailable:/ && $2 * 1024 < needed || /^[0-9]+$/ && $1 < needed { exit 1 }' \
        <<<"$(cat /proc/meminfo /sys/fs/cgroup/memory.max 2>/dev/null || true)"
}

# with_huge_pages COMMAND...: huge pages save the compiler many page faults. Only for builds: Redis reads the same
# variable.
with_huge_pages() {
    if [ -d /sys/kernel/mm/transparent_hugepage ] && has_plenty_of_memory; then
        MALLOC_CONF=thp:always,metadata_thp:always "$@"
    else
        "$@"
    fi
}

# Version 0.3.11 needs Rust 1.96, which is newer than the oldest that builds Aegis.
# shellcheck disable=SC2034 # For the messages of scripts/dev and scripts/test.
INSTALL_CARGO_LEPTOS='cargo install --locked cargo-leptos@0.3.10'

CARGO_OPTIONS=(--locked --target-dir "$ROOT/target")

# native_cargo SUBCOMMAND ...: builds for this machine.
native_cargo() { with_huge_pages cargo "$1" "${CARGO_OPTIONS[@]}" "${@:2}"; }
