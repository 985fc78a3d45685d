# shellcheck shell=bash
# Helper functions for scripts/test. They keep going when a check fails, count the passed and failed tests, and make
# sure that no process is left running. Needs say.sh.

CHECK_LINES=()
REASONS=
PASSED=0
FAILED=0

# Creates the tests' temporary folder. A process counts as started by a test if the folder's path is in its environment,
# or if its working directory is inside the folder. The path is short, because Unix socket paths have a length limit.
# The folder is world-writable, because Postgres runs as another user.
begin_checks() {
    TESTS_FOLDER=$(mktemp -d /tmp/aegis.XXXXXX)
    chmod 1777 "$TESTS_FOLDER"
    CHECKS_LOG=$(mktemp)
    CHECKS_BEGAN=$(now_ms)
    trap 'report_failed_step; clear_checks' EXIT
}

clear_checks() {
    left_over | while read -r pid; do kill -9 "$pid" 2>/dev/null || true; done
    rm -rf "$TESTS_FOLDER" "$CHECKS_LOG"
}

# in_tests_folder COMMAND...: runs the command with the tests' TMPDIR. Leftover processes are recognised by that
# variable, so the script's own processes must not have it.
in_tests_folder() { env "TMPDIR=$TESTS_FOLDER" "$@"; }

# check LABEL COMMAND...: runs the command, shows its output, and then counts the tests in it.
check() {
    local label=$1 began time status mark=ok passed failed
    shift
    say "== $label"
    began=$(now_ms)
    # The command runs in a subshell, and not as part of a condition (`if`, `&&`, `||`), where bash would ignore
    # `set -e`.
    set +e
    (
        set -e
        "$@"
    ) 2>&1 </dev/null | tee "$CHECKS_LOG"
    status=${PIPESTATUS[0]}
    set -e
    time=$(duration $(($(now_ms) - began)))
    read -r passed failed < <(count_tests "$CHECKS_LOG")
    if [ "$status" -ne 0 ]; then
        REASONS+=$(failure_reasons "$CHECKS_LOG")$'\n'
        mark=FAILED
        complain "error: \"$label\" failed (status $status)"
        # A check without tests, or whose tests did not build, counts as one failure.
        [ "$failed" -gt 0 ] || failed=1
    fi
    PASSED=$((PASSED + passed))
    FAILED=$((FAILED + failed))
    CHECK_LINES+=("$(printf '%-7s %14s  %s' "$mark" "$time" "$label")")
    say "   $time  $label"
}

# start_job FUNCTION: runs the function in the background, and keeps its output for `check_job`. With the tests' TMPDIR,
# its processes end when the script does.
start_job() {
    TMPDIR=$TESTS_FOLDER "$1" >"$TESTS_FOLDER/$1.log" 2>&1 </dev/null &
    echo $! >"$TESTS_FOLDER/$1.pid"
}

# check_job LABEL FUNCTION: waits for that job, and reports it as a check.
check_job() {
    local status=0
    say "== Waiting for: $1"
    wait "$(cat "$TESTS_FOLDER/$2.pid")" || status=$?
    check "$1 (in the background)" replay "$TESTS_FOLDER/$2.log" "$status"
}

# replay LOG STATUS
replay() {
    cat "$1"
    return "$2"
}

# skip LABEL REASON: lists a check that cannot run on this machine. It counts neither as passed nor as failed.
skip() {
    say "== $1"
    say "   skipped: $2"
    CHECK_LINES+=("$(printf '%-7s %14s  %s' skipped '' "$1: $2")")
}

# failure_reasons LOG: prints each failed test, where it panicked, and the first lines of its message.
failure_reasons() {
    sed 's/\x1b\[[0-9;]*m//g' "$1" | awk '
        /^FAILED +[0-9]+ s / { lines = 1 }
        / panicked at / { lines = 4 }
        /stack backtrace:|^ *note: run with/ { lines = 0 }
        lines > 0 { print substr($0, 1, 500); lines-- }'
}

# count_tests LOG: prints "PASSED FAILED", read from the summaries of the test programs.
count_tests() {
    sed 's/\x1b\[[0-9;]*m//g' "$1" | awk '
        /^test result: / {
            for (i = 2; i <= NF; i++) {
                if ($i ~ /^passed/) passed += $(i - 1)
                if ($i ~ /^failed/) failed += $(i - 1)
            }
        }
        END { print passed + 0, failed + 0 }'
}

# Prints the pids of test processes that still run. Needs /proc, so it finds nothing on macOS.
left_over() {
    [ -d /proc/self ] || return 0
    # Ignore errors: a process may end while the commands read its files.
    {
        grep -lzx "TMPDIR=$TESTS_FOLDER" /proc/[0-9]*/environ || true
        find /proc/[0-9]*/cwd -maxdepth 0 -lname "$TESTS_FOLDER*" || true
    } 2>/dev/null | cut -d / -f 3 | sort -un
}

# Waits up to five seconds for the tests' processes to exit. If any are still running, lists them and fails.
nothing_left_running() {
    local tries=50
    while [ -n "$(left_over)" ] && [ "$tries" -gt 0 ]; do
        tries=$((tries - 1))
        sleep 0.1
    done
    [ -n "$(left_over)" ] || return 0
    complain "tests left these processes running:"
    left_over | while read -r pid; do
        complain "  $pid $(tr '\0' ' ' <"/proc/$pid/cmdline")"
    done
    return 1
}

# Prints the reasons of all failures, so that nobody has to search for them, and then all checks with their results.
# Fails if any test or check failed.
list_checks() {
    if [[ $REASONS == *[![:space:]]* ]]; then
        say "== Why tests failed"
        say "$REASONS"
    fi
    say "== In $(duration $(($(now_ms) - CHECKS_BEGAN)))"
    printf '%s\n' "${CHECK_LINES[@]}"
    [ "$FAILED" -eq 0 ]
}

# Like `list_checks`, with the total of the tests.
end_checks() {
    list_checks || true
    say "$PASSED passed, $FAILED failed"
    [ "$FAILED" -eq 0 ]
}
