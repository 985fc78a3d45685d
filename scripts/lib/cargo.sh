# shellcheck shell=bash
# Calls cargo in the same way for all scripts, so that the program and the tests share one build. Needs ROOT.
#
# Cargo unifies the features of all packages that a command selects, and adds those of their dev-dependencies only if it
# builds a test or an example. Other features would rebuild most crates. So the scripts select no package, which means
# all default members, and they build the example `pack` together with the program.

# Incremental compilation makes the first build slower.
export CARGO_INCREMENTAL=${CARGO_INCREMENTAL:-0}

# Prints the whole gigabytes that the machine has free, or a container's limit if that is lower. Prints nothing if the
# system does not tell.
free_gigabytes() {
    awk '/^MemAvailable:/ { bytes = $2 * 1024 } /^[0-9]+$/ && $1 < bytes { bytes = $1 } END { if (bytes) print int(bytes / 1e9) }' \
        <<<"$(cat /proc/meminfo /sys/fs/cgroup/memory.max 2>/dev/null || true)"
}

# Two builds side by side, with huge pages, take about 5 GB.
has_plenty_of_memory() {
    local free
    free=$(free_gigabytes)
    [ -z "$free" ] || [ "$free" -ge 7 ]
}

# Cargo starts one job per core, whatever the memory. The largest crate takes 3 GB, and each further job up to one more.
limit_jobs_by_memory() {
    local free jobs
    free=$(free_gigabytes)
    if [ -z "$free" ] || [ -n "${CARGO_BUILD_JOBS:-}" ]; then return; fi

    jobs=$((free > 3 ? free - 2 : 1))
    if [ "$jobs" -lt "$(nproc)" ]; then
        say "== Only $free GB of memory are free, so the compiler's jobs are limited to $jobs"
        export CARGO_BUILD_JOBS=$jobs
    fi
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
