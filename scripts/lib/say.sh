# shellcheck shell=bash
# Output of the scripts: one line when a step begins, and one with its duration when it ends.

say() { printf '%s\n' "$*"; }

complain() { printf '%s\n' "$*" >&2; }

die() {
    complain "error: $*"
    exit 1
}

# Prints the current time in milliseconds. It is exact to the millisecond with bash 5, and to the second with the bash
# 3.2 of macOS.
now_ms() {
    if [ -n "${EPOCHREALTIME:-}" ]; then
        local now=${EPOCHREALTIME/[.,]/}
        printf '%s' "$((now / 1000))"
    else
        printf '%s' "$(($(date +%s) * 1000))"
    fi
}

# duration MS: prints 830 as "0.8 s" and 83000 as "1 min 23 s".
duration() {
    local ms=$1
    if [ "$ms" -lt 60000 ]; then
        printf '%d.%d s' $((ms / 1000)) $((ms % 1000 / 100))
    else
        printf '%d min %d s' $((ms / 60000)) $((ms / 1000 % 60))
    fi
}

# step LABEL COMMAND...: runs the command in the current shell, so that any variables it sets are kept. If the command
# fails, `set -e` ends the script, and report_failed_step names the step. Do not use `step` as the condition of an `if`:
# bash ignores `set -e` there.
step() {
    local began
    STEP=$1
    shift
    say "== $STEP"
    began=$(now_ms)
    "$@"
    say "   $(duration $(($(now_ms) - began)))  $STEP"
    STEP=
}

# For `trap ... EXIT`: names the step that failed.
report_failed_step() {
    local status=$?
    if [ "$status" -ne 0 ] && [ -n "${STEP:-}" ]; then
        complain "error: \"$STEP\" failed (status $status)"
    fi
}

# quietly COMMAND...: shows the command's output only if it fails.
quietly() {
    local output status=0
    output=$("$@" 2>&1 </dev/null) || status=$?
    [ "$status" -eq 0 ] || complain "$output"
    return "$status"
}

# within SECONDS COMMAND...: runs the command, and kills it after SECONDS. Falls back to perl, because macOS has no
# `timeout`.
within() {
    if command -v timeout >/dev/null; then
        timeout "$@"
    else
        perl -e 'alarm shift; exec @ARGV' "$@"
    fi
}
